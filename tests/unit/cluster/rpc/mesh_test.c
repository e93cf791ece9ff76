/* Three meshes in one process, on real sockets. Nodes 1 and 2 list each other;
 * node 3 lists both, but neither lists it. */
#include "cluster/rpc/mesh.h"

#include "base/mem.h"
#include "base/must.h"
#include "lib/backstage.h"
#include "lib/fixture.h"
#include "storage/log/log.h"

#include <stdio.h>
#include <sys/mman.h>

enum { NODES = 3, ECHO = 0, PARK, REFUSE, RANGE };

struct node {
    struct mesh *mesh;
    int32_t id;
    atomic_bool is_stopped;
    atomic_int states[NODES + 1];
    atomic_int messages;
    atomic_int gone;
    struct mesh_request *_Atomic parked;
};

struct question {
    struct mesh_call call;
    struct str body;
    char reply[64];
    char early[64];
    atomic_int earlies;
    atomic_bool is_done;
};

static struct node nodes[NODES + 1];
static struct mesh_peer peers[NODES];
static int file_fd;

static void node_gone(struct mesh_request *request)
{
    ((struct node *)request->context)->gone++;
}

/* Replies "FROM on LOOP: BODY.", or with a range of the file as BODY. */
static void node_reply(void *arg)
{
    struct mesh_request *request = arg;
    struct arena *arena = &request->arena;
    struct writer *writer = mesh_reply_begin(request);
    struct log_range range = {.fd = file_fd, .position = 2, .bytes = 4};
    struct str head = arena_printf(arena, "%d on %u: ", request->from,
                                   loop_index(loop_current()));

    writer_raw(writer, head.ptr, head.len);
    if (request->kind == RANGE) {
        struct wire_records body = mesh_splice_range(arena, &range);

        writer_splice(writer, body.bytes, body.splice);
    } else {
        writer_raw(writer, request->body.ptr, request->body.len);
    }
    writer_u8(writer, '.');
    mesh_reply(request);
}

static void node_request(void *arg, struct mesh_request *request)
{
    struct node *node = arg;

    if (request->kind == PARK) {
        request->context = node;
        request->gone = node_gone;
        node->parked = request;
    } else if (request->kind == REFUSE) {
        mesh_refuse(request, ERR_NOT_LEADER);
    } else {
        node_reply(request);
    }
}

/* Messages are numbered by their kind. */
static void node_message(void *arg, int32_t from, uint8_t kind, struct str body)
{
    struct node *node = arg;

    must(from == 1 && kind == node->messages);
    node->messages++;
}

static void node_changed(void *arg, int32_t peer, enum mesh_state state)
{
    struct node *node = arg;

    must(node->states[peer] != (int)state);
    must(mesh_state(node->mesh, peer, MESH_CONTROL) == state);
    node->states[peer] = (int)state;
}

static void node_start(void *arg)
{
    struct node *node = arg;
    struct mesh_handler handler = {
        .message = node_message, .request = node_request, .arg = node};
    struct mesh_config config = {.peers = peers,
                                 .peer_count = (size_t)MAX(node->id, 2),
                                 .secret = STR_LIT("secret")};

    node->mesh = mesh_new(backstage_loops(), node->id);
    must(mesh_configure(node->mesh, &config, NULL) == ERR_NONE);
    mesh_handle(node->mesh, MESH_RAFT, &handler);
    handler.on_any_loop = true;
    mesh_handle(node->mesh, MESH_FETCH, &handler);
    mesh_handle(node->mesh, MESH_CONTROL,
                &(struct mesh_handler){.changed = node_changed, .arg = node});
}

static void node_stop(void *arg)
{
    struct node *node = arg;

    mesh_stop(node->mesh, backstage_raise, &node->is_stopped);
}

static void start(int32_t id)
{
    mesh_free(nodes[id].mesh);
    nodes[id] = (struct node){.id = id};
    backstage_run(0, node_start, &nodes[id]);
}

static void stop(int32_t id)
{
    if (nodes[id].mesh != NULL && !nodes[id].is_stopped) {
        backstage_run(0, node_stop, &nodes[id]);
        UNTIL(nodes[id].is_stopped);
    }
}

static int setup(void **state)
{
    start(1);
    start(2);
    UNTIL(nodes[1].states[2] == MESH_UP);
    return 0;
}

static int teardown(void **state)
{
    for (int32_t id = 1; id <= NODES; id++) {
        stop(id);
        mesh_free(nodes[id].mesh);
        nodes[id].mesh = NULL;
    }
    return 0;
}

static void question_done(struct mesh_call *call)
{
    struct question *question = container_of(call, struct question, call);

    if (call->err == ERR_NONE) {
        str_copy(call->reply, question->reply, sizeof(question->reply));
    }
    mesh_call_end(call);
    question->is_done = true;
}

static void question_early(struct mesh_call *call, struct str body)
{
    struct question *question = container_of(call, struct question, call);

    str_copy(body, question->early, sizeof(question->early));
    question->earlies++;
}

static void question_start(void *arg)
{
    struct question *question = arg;

    question->call.done = question_done;
    question->call.early = question_early;
    if (question->body.len > MESH_BODY_BYTES_MAX) {
        writer_splice(mesh_call_begin(&question->call),
                      (int32_t)question->body.len, NULL);
    } else if (question->body.len > 0) {
        writer_raw(mesh_call_begin(&question->call), question->body.ptr,
                   question->body.len);
    }
    mesh_call(nodes[1].mesh, &question->call);
    must(!question->is_done);
}

static void question_cancel(void *arg)
{
    mesh_call_end(&((struct question *)arg)->call);
}

/* Node 1 calls from its second loop. The result holds until the next call. */
static const struct question *ask(struct mesh_call call, struct str body)
{
    static struct question question;

    question = (struct question){.call = call, .body = body};
    backstage_run(1, question_start, &question);
    UNTIL(question.is_done);
    return &question;
}

#define ASK(...) ask((struct mesh_call){__VA_ARGS__}, STR_LIT("hi"))

static void park(struct question *question)
{
    *question = (struct question){.call = {.to = 2, .kind = PARK}};
    backstage_run(1, question_start, question);
    UNTIL(nodes[2].parked != NULL);
}

static void a_call_gets_its_reply_or_its_refusal(void **state)
{
    assert_string_equal(ASK(.to = 2)->reply, "1 on 0: hi.");
    assert_string_equal(ASK(.to = 2, .kind = RANGE)->reply, "1 on 0: file.");
    assert_int_equal(ASK(.to = 2, .kind = REFUSE)->call.err, ERR_NOT_LEADER);
    assert_int_equal(ASK(.to = 2, .purpose = MESH_ASK)->call.err,
                     ERR_BROKER_NOT_AVAILABLE);
}

static void the_shard_chooses_the_loop_of_the_handler(void **state)
{
    assert_string_equal(ASK(.to = 2, .purpose = MESH_FETCH, .shard = 3)->reply,
                        "1 on 1: hi.");
    assert_string_equal(ASK(.to = 2, .purpose = MESH_FETCH, .shard = 2)->reply,
                        "1 on 0: hi.");
    assert_string_equal(ASK(.to = 2, .shard = 1)->reply, "1 on 0: hi.");
}

static void a_call_that_cannot_leave_says_so(void **state)
{
    struct str huge = str_sub("", MESH_BODY_BYTES_MAX + 1);

    assert_int_equal(ask((struct mesh_call){.to = 2}, huge)->call.err,
                     ERR_TOO_LARGE);
    stop(2);
    for (int32_t to = 1; to <= NODES; to++) { /* itself, down, unknown */
        const struct mesh_call *call = &ASK(.to = to)->call;

        assert_int_equal(call->err, ERR_NETWORK_EXCEPTION);
        assert_false(call->was_sent);
    }
}

static void a_reply_overtakes_a_parked_call(void **state)
{
    struct question parked;

    park(&parked);
    assert_string_equal(ASK(.to = 2)->reply, "1 on 0: hi.");
    assert_false(parked.is_done);
    backstage_run(0, node_reply, nodes[2].parked);
    UNTIL(parked.is_done);
    assert_string_equal(parked.reply, "1 on 0: .");
}

static void node_reply_early(void *request)
{
    mesh_reply_early(request, STR_LIT("soon"));
}

static void early_replies_leave_the_call_open(void **state)
{
    struct question parked;

    park(&parked);
    backstage_run(0, node_reply_early, nodes[2].parked);
    backstage_run(0, node_reply_early, nodes[2].parked);
    UNTIL(parked.earlies == 2);
    assert_string_equal(parked.early, "soon");
    assert_false(parked.is_done);
    backstage_run(0, node_reply, nodes[2].parked);
    UNTIL(parked.is_done);
    assert_string_equal(parked.reply, "1 on 0: .");
}

static void node_drop_body(void *request)
{
    mesh_drop_body(request);
}

static void an_open_call_needs_no_memory_for_its_body(void **state)
{
    struct budget budget = {0};
    struct question parked = {
        .call = {.to = 2, .kind = PARK, .budget = &budget},
        .body = STR_LIT("large")};

    backstage_run(0, question_start, &parked);
    UNTIL(nodes[2].parked != NULL && budget.used_bytes == 0);
    assert_ptr_equal(parked.call.body.budget, &budget);
    backstage_run(0, node_drop_body, nodes[2].parked);
    backstage_run(0, node_reply, nodes[2].parked);
    UNTIL(parked.is_done);
    assert_string_equal(parked.reply, "1 on 0: .");
}

static void a_call_times_out(void **state)
{
    const struct mesh_call *call;

    do {
        call = &ASK(.to = 2, .kind = PARK, .timeout_ms = 20)->call;
        assert_int_equal(call->err, ERR_REQUEST_TIMED_OUT);
    } while (!call->was_sent);
    UNTIL(nodes[2].parked != NULL);
    backstage_run(0, node_reply, nodes[2].parked);
    assert_string_equal(ASK(.to = 2, .kind = RANGE)->reply, "1 on 0: file.");
}

static void the_reply_to_a_cancelled_call_is_dropped(void **state)
{
    struct question parked;

    park(&parked);
    backstage_run(1, question_cancel, &parked);
    backstage_run(0, node_reply, nodes[2].parked);
    assert_string_equal(ASK(.to = 2)->reply, "1 on 0: hi.");
    assert_false(parked.is_done);
}

static void a_stop_fails_calls_and_the_handler_hears_of_it(void **state)
{
    struct question parked;

    park(&parked);
    stop(1);
    assert_true(parked.is_done);
    assert_int_equal(parked.call.err, ERR_STOPPING);
    assert_int_equal(ASK(.to = 2)->call.err, ERR_STOPPING);
    UNTIL(nodes[2].gone == 1);
    backstage_run(0, node_reply, nodes[2].parked);
}

static void a_peer_that_returns_is_dialled_again(void **state)
{
    struct mesh_request *request;
    struct question parked;

    park(&parked);
    request = nodes[2].parked;
    stop(2);
    UNTIL(parked.is_done && nodes[1].states[2] == MESH_CLOSED);
    assert_int_equal(parked.call.err, ERR_NETWORK_EXCEPTION);
    assert_true(parked.call.was_sent);
    start(2);
    backstage_run(0, node_reply, request); /* its mesh was freed */
    UNTIL(nodes[1].states[2] == MESH_UP);
    assert_string_equal(ASK(.to = 2)->reply, "1 on 0: hi.");
}

static void send_until_full(void *count)
{
    struct str body = str_sub(mem_zalloc(1 << 20), 1 << 20);
    uint8_t *sent = count;

    while (mesh_send(nodes[1].mesh, 2, MESH_RAFT, *sent, body)) {
        ++*sent;
    }
    mem_free((void *)body.ptr);
}

static void messages_keep_their_order_and_the_queue_is_bounded(void **state)
{
    uint8_t sent = 0;

    backstage_run(0, send_until_full, &sent);
    assert_int_equal(sent, MESH_QUEUE_BYTES_MAX >> 20);
    UNTIL(nodes[2].messages == sent);
}

static void name_members(void *arg)
{
    mesh_set_peer(nodes[1].mesh, 2, peers[2].address);
    mesh_set_peer(nodes[1].mesh, 3, peers[2].address);
}

static void addresses_come_from_config_membership_and_links(void **state)
{
    char address[MESH_ADDRESS_BYTES];

    assert_false(mesh_address(nodes[1].mesh, 3, address));
    start(3);
    UNTIL(nodes[3].states[1] == MESH_UP);
    assert_string_equal(ASK(.to = 3)->reply, "1 on 0: hi.");
    assert_int_equal(nodes[1].states[3], MESH_UNKNOWN);
    backstage_run(0, name_members, NULL);
    UNTIL(nodes[1].states[3] == MESH_UP);
    assert_true(mesh_address(nodes[1].mesh, 2, address));
    assert_string_equal(address, peers[1].address);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_call_gets_its_reply_or_its_refusal),
        TEST(the_shard_chooses_the_loop_of_the_handler),
        TEST(a_call_that_cannot_leave_says_so),
        TEST(a_reply_overtakes_a_parked_call),
        TEST(early_replies_leave_the_call_open),
        TEST(an_open_call_needs_no_memory_for_its_body),
        TEST(a_call_times_out),
        TEST(the_reply_to_a_cancelled_call_is_dropped),
        TEST(a_stop_fails_calls_and_the_handler_hears_of_it),
        TEST(a_peer_that_returns_is_dialled_again),
        TEST(messages_keep_their_order_and_the_queue_is_bounded),
        TEST(addresses_come_from_config_membership_and_links),
    };
    static char addresses[NODES][32];
    int pid = getpid();

    /* Loopback addresses of this process alone: a port stays ours while its
     * node is down. */
    for (int i = 0; i < NODES; i++) {
        snprintf(addresses[i], sizeof(addresses[i]), "127.%d.%d.%d:%u", 200 + i,
                 pid >> 8 & 255, pid & 255, fixture_port());
        peers[i] = (struct mesh_peer){i + 1, addresses[i]};
    }
    file_fd = memfd_create("range", 0);
    must(write(file_fd, "a file", 6) == 6);
    return cmocka_run_group_tests(tests, backstage_open, backstage_close);
}
