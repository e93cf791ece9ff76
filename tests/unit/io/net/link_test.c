/* Links on real sockets: node 1 dials node 2, each on a loop of its own. */
#include "io/net/link_private.h"
#include "io/net/port_listen.h"

#include "base/bytes.h"
#include "base/mem.h"
#include "base/must.h"
#include "lib/backstage.h"
#include "lib/fixture.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <sys/mman.h>

enum { DATA_BYTES = 24 << 20, FRAMES_MAX = 1000, NEVER_MS = 3600000 };

struct end {
    int32_t node;
    const char *secret;
    const char *old_secret;
    const char *_Atomic cluster_id;
    bool always_tls;
    bool may_rest;
    int64_t tick_ms;

    struct link_names *names;
    struct link_hub *hub;
    struct link *link;
    struct link_frame *frames[FRAMES_MAX];
    atomic_int frame_count;
    atomic_bool was_up;
    atomic_bool is_encrypted;
    atomic_int fault;
    struct why why;
    atomic_bool is_closed;
};

static struct end dialler;
static struct end acceptor;
static struct link_port *port;
static uint16_t port_number;
static uint8_t *data;
static int data_fd; /* a file with the same bytes */
static atomic_int released;

static void end_identify(void *arg, struct link_identity *self)
{
    struct end *end = arg;

    self->node = end->node;
    str_copy(str_of(end->cluster_id), self->cluster_id, UUID_TEXT_BYTES);
}

static void end_up(void *arg, struct link *link)
{
    struct end *end = arg;

    must(link_peer(link)->node == 3 - end->node);
    end->link = link;
    end->is_encrypted = link_is_encrypted(link);
    end->was_up = true;
}

static bool end_may_rest(const struct link *link)
{
    return dialler.may_rest;
}

static void end_frame(void *arg, struct link *link, struct link_frame *frame)
{
    struct end *end = arg;

    end->frames[end->frame_count] = frame;
    end->frame_count++;
}

static void end_closed(void *arg, struct link *link, enum link_fault fault)
{
    struct end *end = arg;

    link_explain(link, &end->why);
    end->fault = (int)fault;
}

static void end_open(void *arg)
{
    struct end *end = arg;
    struct link_hub_options options = {.loop = loop_current(),
                                       .names = link_names_new(),
                                       .secret = str_of(end->secret),
                                       .always_tls = end->always_tls,
                                       .tick_ms = end->tick_ms,
                                       .identify = end_identify,
                                       .may_rest = end_may_rest,
                                       .up = end_up,
                                       .frame = end_frame,
                                       .closed = end_closed,
                                       .arg = end};
    struct port_listen where = {.host = "127.0.0.1"};
    int fd;

    end->names = options.names;
    end->hub = link_hub_open(&options);
    link_hub_set_secrets(end->hub, options.secret, str_of(end->old_secret));
    if (end == &acceptor) {
        must(port_listen(&where, &fd, &port_number, NULL) == ERR_NONE);
        port = link_port_open(end->hub, fd);
    }
}

/* Frames outlive their hub here. */
static void end_hub_closed(void *arg)
{
    struct end *end = arg;

    for (int i = 0; i < end->frame_count; i++) {
        link_frame_free(end->frames[i]);
    }
    link_names_free(end->names);
    end->is_closed = true;
}

static void end_close(void *arg)
{
    struct end *end = arg;

    link_port_close(end == &acceptor ? port : NULL);
    link_hub_close(end->hub, end_hub_closed, end);
}

static int plain(void **state)
{
    dialler = (struct end){
        .node = 1, .secret = "s", .cluster_id = "", .tick_ms = NEVER_MS};
    acceptor = (struct end){
        .node = 2, .secret = "s", .cluster_id = "", .tick_ms = NEVER_MS};
    released = 0;
    return 0;
}

static int tls(void **state)
{
    plain(state);
    dialler.always_tls = acceptor.always_tls = true;
    return 0;
}

static int teardown(void **state)
{
    backstage_run(1, end_close, &dialler);
    backstage_run(0, end_close, &acceptor);
    UNTIL(dialler.is_closed && acceptor.is_closed);
    return 0;
}

static void open_both(void)
{
    backstage_run(0, end_open, &acceptor);
    backstage_run(1, end_open, &dialler);
}

static void dial(void *host)
{
    char address[64];

    snprintf(address, sizeof(address), "%s:%u", (char *)host, port_number);
    dialler.fault = LINK_OK;
    dialler.link = link_dial(
        dialler.hub, &(struct link_target){.node = 2, .address = address});
}

/* With short ticks, a busy machine may need more than one attempt. */
static void bring_up(void)
{
    while (!dialler.was_up) {
        backstage_run(1, dial, "127.0.0.1");
        UNTIL(dialler.was_up || dialler.fault != LINK_OK);
        assert_true(dialler.was_up || dialler.fault >= LINK_CLOSED);
    }
}

static void count_release(struct link_send *send)
{
    released++;
}

static void send_frame(void *send)
{
    ((struct link_send *)send)->header.type = LINK_MESSAGE;
    ((struct link_send *)send)->release = count_release;
    link_send(dialler.link, send);
}

static void expect_frame(int index, size_t bytes)
{
    UNTIL(acceptor.frame_count > index);
    assert_int_equal(acceptor.frames[index]->header.bytes, bytes);
    assert_true(memcmp(acceptor.frames[index]->body, data, bytes) == 0);
}

/* ---- frames ---- */

static void dial_and_send_many(void *host)
{
    dial(host);
    for (uint32_t i = 0; i < FRAMES_MAX; i++) {
        struct link_header header = {
            .type = LINK_REPLY, .kind = 7, .code = -1, .id = i};

        link_send_copy(dialler.link, header, str_sub(data, (size_t)i * 37));
    }
}

static void frames_wait_for_name_and_proof_and_keep_their_order(void **state)
{
    open_both();
    backstage_run(1, dial_and_send_many, "localhost");
    for (int i = 0; i < FRAMES_MAX; i++) {
        expect_frame(i, (size_t)i * 37);
        assert_int_equal(acceptor.frames[i]->header.id, i);
    }
    assert_int_equal(acceptor.frames[0]->header.kind, 7);
    assert_int_equal(acceptor.frames[0]->header.code, -1);
    assert_int_equal(acceptor.is_encrypted, dialler.always_tls);
}

static void memory_and_file_ranges_make_one_body(void **state)
{
    static struct part parts[1500];
    static struct link_send send = {.parts = parts,
                                    .part_count = ARRAY_COUNT(parts)};
    uint64_t seed = 1;
    size_t at = 0;

    for (size_t i = 0; i < ARRAY_COUNT(parts); i++) {
        uint64_t most = i < 600 ? 4 : i % 100 == 0 ? 1 << 20 : 17000;

        parts[i] =
            (struct part){.ptr = i % 3 == 0 ? data + at : NULL,
                          .bytes = (uint32_t)(fixture_random(&seed) % most),
                          .fd = data_fd,
                          .position = at};
        at += parts[i].bytes;
    }
    open_both();
    bring_up();
    backstage_run(1, send_frame, &send);
    expect_frame(0, at);
    UNTIL(released == 1);
}

static void a_range_beyond_its_file_closes_the_link(void **state)
{
    struct part part = {
        .bytes = 100000, .fd = data_fd, .position = DATA_BYTES - 10};
    struct link_send send = {.parts = &part, .part_count = 1};

    open_both();
    bring_up();
    backstage_run(1, send_frame, &send);
    UNTIL(dialler.fault == LINK_CLOSED && acceptor.fault == LINK_CLOSED);
    assert_int_equal(released, 1);
    assert_int_equal(acceptor.frame_count, 0);
}

static void withdraw_two_once_begun(void *arg)
{
    struct link_send *sends = arg;

    if (sends[0].sent_bytes > 0) {
        link_withdraw(dialler.link, &sends[1]);
        link_withdraw(dialler.link, &sends[0]);
    }
}

/* Runs on the acceptor's loop, which therefore does not read meanwhile. */
static void send_three_and_withdraw_two(void *arg)
{
    struct link_send *sends = arg;

    for (int i = 0; i < 3; i++) {
        backstage_run(1, send_frame, &sends[i]);
    }
    while (released < 2) {
        backstage_run(1, withdraw_two_once_begun, sends);
    }
    memset((void *)sends[0].parts[0].ptr, 0, DATA_BYTES);
}

static void a_withdrawn_frame_arrives_whole_or_not_at_all(void **state)
{
    void *lent = mem_dup(data, DATA_BYTES);
    struct part parts[] = {{.ptr = lent, .bytes = DATA_BYTES},
                           {.ptr = data, .bytes = 1},
                           {.ptr = data, .bytes = 2}};
    struct link_send sends[] = {{.parts = &parts[0], .part_count = 1},
                                {.parts = &parts[1], .part_count = 1},
                                {.parts = &parts[2], .part_count = 1}};

    open_both();
    bring_up();
    backstage_run(0, send_three_and_withdraw_two, sends);
    mem_free(lent);
    expect_frame(0, DATA_BYTES);
    expect_frame(1, 2);
    UNTIL(released == 3);
}

/* ---- refusals ---- */

static void expect_refusal(enum link_fault fault, const char *words)
{
    open_both();
    backstage_run(1, dial_and_send_many, "127.0.0.1");
    UNTIL(dialler.fault != LINK_OK);
    assert_int_equal(dialler.fault, fault);
    assert_non_null(strstr(dialler.why.text, words));
    assert_false(dialler.was_up || acceptor.was_up);
    assert_int_equal(acceptor.frame_count, 0);
}

static void a_wrong_secret_is_refused(void **state)
{
    dialler.secret = "another";
    expect_refusal(LINK_WRONG_SECRET, "the same cluster.secret");
}

static void two_wrong_secrets_are_refused(void **state)
{
    dialler.secret = "another";
    dialler.old_secret = "a third";
    acceptor.old_secret = "a fourth";
    expect_refusal(LINK_WRONG_SECRET, "the same cluster.secret");
}

static void a_dialler_falls_back_and_keeps_its_frames(void **state)
{
    dialler.secret = "new";
    dialler.old_secret = "s";
    frames_wait_for_name_and_proof_and_keep_their_order(state);
}

static void an_acceptor_takes_its_old_secret(void **state)
{
    acceptor.secret = "new";
    acceptor.old_secret = "s";
    frames_wait_for_name_and_proof_and_keep_their_order(state);
}

static void an_acceptor_with_two_secrets_takes_the_new_one(void **state)
{
    acceptor.old_secret = "old";
    frames_wait_for_name_and_proof_and_keep_their_order(state);
}

static void a_wrong_node_is_refused(void **state)
{
    acceptor.node = 3;
    expect_refusal(LINK_WRONG_NODE, "node 1 dialled node 2 and reached node 3");
}

static void another_cluster_is_refused(void **state)
{
    dialler.cluster_id = "A";
    acceptor.cluster_id = "B";
    expect_refusal(LINK_WRONG_CLUSTER, "cluster B, this node to cluster A");
}

static void a_node_that_requires_tls_refuses_a_plain_link(void **state)
{
    acceptor.always_tls = true;
    expect_refusal(LINK_NEEDS_TLS, "cluster.always_tls");
}

static void accept_as_from_afar(void *fd)
{
    struct sockaddr_storage from = {.ss_family = AF_INET};

    inet_pton(AF_INET, "192.0.2.1", &((struct sockaddr_in *)&from)->sin_addr);
    link_accept(acceptor.hub, *(int *)fd, &from);
}

static void a_plain_link_from_beyond_loopback_is_refused(void **state)
{
    struct port_listen where = {.host = "127.0.0.1"};
    int listener;
    int fd;

    open_both();
    must(port_listen(&where, &listener, &port_number, NULL) == ERR_NONE);
    backstage_run(1, dial, "127.0.0.1");
    UNTIL((fd = accept4(listener, NULL, NULL, SOCK_NONBLOCK)) >= 0);
    close(listener);
    backstage_run(0, accept_as_from_afar, &fd);
    UNTIL(dialler.fault == LINK_NEEDS_TLS);
}

/* ---- time and strangers ---- */

static void a_silent_link_is_closed(void **state)
{
    dialler.tick_ms = 200; /* an emulator needs that long for a handshake */
    open_both();
    bring_up();
    UNTIL(dialler.fault == LINK_SILENT);
}

static void tick(void *arg)
{
    struct end *end = arg;

    end->link->timer.fire(&end->link->timer);
}

static bool is_resting;

static void look(void *arg)
{
    is_resting = ((struct end *)arg)->link->rest_ticks > 0;
}

static bool rests(struct end *end)
{
    backstage_run(end == &dialler, look, end);
    return is_resting;
}

/* The first tick of each end still sees the frames of the handshake. */
static void bring_to_rest(void)
{
    dialler.may_rest = true;
    open_both();
    bring_up();
    backstage_run(0, tick, &acceptor);
    backstage_run(1, tick, &dialler);
    backstage_run(1, tick, &dialler);
    UNTIL(rests(&dialler) && rests(&acceptor));
}

/* No answer can arrive between these ticks, as if the link were cut. */
static void tick_until_closed(void *count)
{
    for (; dialler.link->stage == STAGE_UP; ++*(int *)count) {
        tick(&dialler);
    }
}

static void expect_silence_after(int ticks)
{
    int count = 0;

    backstage_run(1, tick_until_closed, &count);
    assert_int_equal(count, ticks + 1);
    UNTIL(dialler.fault == LINK_SILENT);
}

static void a_silent_link_is_closed_after_its_rest(void **state)
{
    bring_to_rest();
    expect_silence_after(LINK_REST_TICKS + LINK_SILENT_TICKS);
}

static void a_frame_ends_the_rest_of_both_ends(void **state)
{
    struct link_send send = {0};

    bring_to_rest();
    backstage_run(1, send_frame, &send);
    expect_frame(0, 0);
    assert_false(rests(&acceptor));
    expect_silence_after(LINK_SILENT_TICKS);
}

static void a_new_secret_ends_the_rest(void **state)
{
    bring_to_rest();
    link_hub_set_secrets(dialler.hub, STR_LIT("new"), STR_LIT("s"));
    expect_silence_after(LINK_SILENT_TICKS);
}

static void the_owner_can_end_the_rest(void **state)
{
    bring_to_rest();
    dialler.may_rest = false;
    expect_silence_after(LINK_SILENT_TICKS);
}

static void a_ping_reveals_a_cluster_that_formed_later(void **state)
{
    dialler.tick_ms = LINK_TICK_MS;
    acceptor.cluster_id = "B";
    open_both();
    bring_up();
    dialler.cluster_id = "A";
    UNTIL(acceptor.fault == LINK_WRONG_CLUSTER);
}

static void expect_end(int fd)
{
    uint8_t byte;

    assert_false(fixture_receive(fd, &byte, 1));
    close(fd);
}

static void a_stranger_has_a_deadline(void **state)
{
    acceptor.tick_ms = 5;
    open_both();
    expect_end(fixture_dial(port_number));
}

static void a_stranger_may_send_only_small_handshake_frames(void **state)
{
    uint8_t heads[][LINK_HEADER_BYTES] = {
        {[4] = LINK_HANDSHAKE}, {[4] = LINK_MESSAGE}, {[4] = LINK_PING}};

    bytes_put_u32(heads[0], LINK_HANDSHAKE_BYTES + 1);
    open_both();
    for (size_t i = 0; i < ARRAY_COUNT(heads); i++) {
        int fd = fixture_dial(port_number);

        assert_true(fixture_send(fd, heads[i], LINK_HEADER_BYTES));
        expect_end(fd);
    }
    assert_int_equal(acceptor.frame_count, 0);
}

static void idle_strangers_make_room_for_a_peer(void **state)
{
    int fds[LINK_STRANGERS_MAX];

    open_both();
    for (size_t i = 0; i < ARRAY_COUNT(fds); i++) {
        fds[i] = fixture_dial(port_number);
    }
    bring_up();
    expect_end(fds[0]);
    for (size_t i = 1; i < ARRAY_COUNT(fds); i++) {
        close(fds[i]);
    }
}

#define TEST(name, setup)                                                      \
    {                                                                          \
#name " (" #setup ")", name, setup, teardown, NULL                     \
    }
#define BOTH(name) TEST(name, plain), TEST(name, tls)

int main(void)
{
    const struct CMUnitTest tests[] = {
        BOTH(frames_wait_for_name_and_proof_and_keep_their_order),
        BOTH(memory_and_file_ranges_make_one_body),
        BOTH(a_range_beyond_its_file_closes_the_link),
        BOTH(a_withdrawn_frame_arrives_whole_or_not_at_all),
        BOTH(a_wrong_secret_is_refused),
        BOTH(two_wrong_secrets_are_refused),
        BOTH(a_dialler_falls_back_and_keeps_its_frames),
        BOTH(an_acceptor_takes_its_old_secret),
        BOTH(an_acceptor_with_two_secrets_takes_the_new_one),
        BOTH(a_wrong_node_is_refused),
        BOTH(another_cluster_is_refused),
        TEST(a_node_that_requires_tls_refuses_a_plain_link, plain),
        TEST(a_plain_link_from_beyond_loopback_is_refused, plain),
        BOTH(a_silent_link_is_closed),
        BOTH(a_silent_link_is_closed_after_its_rest),
        BOTH(a_frame_ends_the_rest_of_both_ends),
        TEST(a_new_secret_ends_the_rest, plain),
        TEST(the_owner_can_end_the_rest, plain),
        TEST(a_ping_reveals_a_cluster_that_formed_later, plain),
        TEST(a_stranger_has_a_deadline, plain),
        TEST(a_stranger_may_send_only_small_handshake_frames, plain),
        TEST(idle_strangers_make_room_for_a_peer, plain),
    };
    uint64_t seed = 2;

    data = mem_alloc(DATA_BYTES);
    for (size_t at = 0; at < DATA_BYTES; at += 8) {
        bytes_put_u64(data + at, fixture_random(&seed));
    }
    data_fd = memfd_create("data", 0);
    must(write(data_fd, data, DATA_BYTES) == DATA_BYTES);
    return cmocka_run_group_tests(tests, backstage_open, backstage_close);
}
