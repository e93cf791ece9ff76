/* Consumer groups of KIP-848 in the shell: the order of stores and answers, and
 * stops at awkward moments. */
#include "unit/coordinator/group/node.h"

#include "security/acl/principal_core.h"

enum { COMMITS = 40, NOTE_BYTES = 30000 }; /* several batches */

struct beat {
    struct node_ask *ask;
    struct coordinator_consumer_heartbeat in;
    struct principal principal;
    struct str topic;
};

static int32_t epoch_of_a;

static void beat_done(struct coordinator_ask *of)
{
    struct beat *beat = container_of(of, struct beat, in.ask);

    node_say(beat->ask->node, "%s beats: %s\n", beat->ask->name,
             err_name(of->err));
    if (of->err == ERR_NONE && beat->ask->name[0] == 'a') {
        epoch_of_a = beat->in.response.member_epoch;
    }
    node_ask_end(beat->ask);
}

/* A heartbeat that can be changed before it is sent. */
static struct coordinator_consumer_heartbeat *
beat_new(struct node *node, const char *who, int32_t epoch, bool later)
{
    struct node_ask *ask = node_ask_new(node, who, later);
    struct beat *beat = ARENA_NEW(&ask->arena, struct beat);

    *beat = (struct beat){.ask = ask,
                          .principal = principal_anonymous(STR_LIT("::1")),
                          .topic = STR_LIT("topic")};
    beat->in = (struct coordinator_consumer_heartbeat){
        .ask = node_ask_head(ask, "g", beat_done),
        .request = {.group_id = STR_LIT("g"),
                    .member_id = str_of(who),
                    .member_epoch = epoch,
                    .rebalance_timeout_ms = 1800000,
                    .subscribed_topic_names = &beat->topic,
                    .subscribed_topic_names_count = 1},
        .client_id = STR_LIT("test"),
        .client_host = STR_LIT("/host"),
        .principal = &beat->principal};
    if (epoch == 0) { /* later, another loop may be reading the id */
        node_member(node, who)[0] = who[0];
    }
    return &beat->in;
}

static void beat(struct node *node, const char *who, int32_t epoch)
{
    coordinator_consumer_heartbeat(beat_new(node, who, epoch, false));
}

static void order_script(struct node *node)
{
    static char note[NOTE_BYTES];

    switch (node->step) {
    case 1:
        beat(node, "a", 0);
        break;
    case 2:
        for (int i = 0; i < COMMITS; i++) {
            struct node_ask *ask =
                node_commit_new(node, "g", "a", epoch_of_a, i);

            ask->partitions[0].metadata = str_sub(note, sizeof(note));
            ask->commit.version = 9;
            committed_commit(&ask->commit);
        }
        beat(node, "a", -1);
        break;
    default:
        node_end(node);
    }
}

/* Otherwise the next owner could fetch an older offset. */
static void a_delta_follows_all_earlier_commits(void **state)
{
    struct node *node = MEM_NEW(struct node);
    const char *text;

    node_init(node);
    node->options.offset_metadata_bytes = NOTE_BYTES;
    text = node_run(node, order_script);
    assert_true(node->index_end - node->index_begin > 4);
    assert_string_equal(strstr(text + 1, "a beats"), "a beats: NONE\n");
    assert_null(strstr(text, "commits: U"));
    assert_int_equal(node->hosted_end, 0);
    node_fini(node);
    mem_free(node);
}

static void quiet_script(struct node *node)
{
    if (node->step == 1) {
        beat(node, "a", 0);
    } else if (node->step < 100) {
        beat(node, "a", epoch_of_a);
    } else {
        node_end(node);
    }
}

static void heartbeats_store_only_the_join_and_the_assignment(void **state)
{
    struct node *node = MEM_NEW(struct node);

    node_init(node);
    assert_null(strstr(node_run(node, quiet_script), "MEMBER"));
    assert_in_range(node->index_end - node->index_begin, 1, 2);
    node_fini(node);
    mem_free(node);
}

/* The stop meets a store, and a plan or a match, that are due or under way. */
static void stop_script(struct node *node)
{
    struct coordinator_consumer_heartbeat *second =
        beat_new(node, "b", 0, true);

    second->request.subscribed_topic_regex = STR_LIT("t.*");
    coordinator_consumer_heartbeat(beat_new(node, "a", 0, true));
    coordinator_consumer_heartbeat(second);
    node_end(node);
}

static void a_stop_answers_all_held_heartbeats(void **state)
{
    struct node *node = MEM_NEW(struct node);
    const char *text;

    node_init(node);
    text = node_run(node, stop_script);
    assert_non_null(strstr(text, "a beats: "));
    assert_non_null(strstr(text, "b beats: "));
    node_fini(node);
    mem_free(node);
}

static void gone_script(struct node *node)
{
    struct coordinator_consumer_heartbeat *join;

    switch (node->step) {
    case 1:
        join = beat_new(node, "a", 0, false);
        coordinator_consumer_heartbeat(join);
        coordinator_gone(&join->ask);
        break;
    case 2:
        node->len = 0; /* the first answer may have come before the close */
        beat(node, "a", -1);
        break;
    case 3:
        beat(node, "a", 1);
        break;
    default:
        node_end(node);
    }
}

static void a_member_stays_when_its_connection_closes(void **state)
{
    node_play(gone_script, "a beats: NONE\na beats: UNKNOWN_MEMBER_ID\n");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_delta_follows_all_earlier_commits),
        cmocka_unit_test(heartbeats_store_only_the_join_and_the_assignment),
        cmocka_unit_test(a_stop_answers_all_held_heartbeats),
        cmocka_unit_test(a_member_stays_when_its_connection_closes),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
