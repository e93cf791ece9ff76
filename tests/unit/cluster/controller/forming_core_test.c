/* forming_core_test.c - who founds a cluster, who joins, and who is refused. */
#include "cluster/controller/forming_core.h"
#include "lib/fixture.h"

#define NEW_DISK(node) ((uint64_t)5 << 32 | quorum_id(node))

static struct forming_peer empty(int32_t node)
{
    return (struct forming_peer){.node_id = node,
                                 .address = "host:9093",
                                 .is_listed = true,
                                 .has_answered = true,
                                 .answer.id = (int64_t)quorum_id(node)};
}

static struct forming_peer leader(int32_t node, int32_t term)
{
    struct forming_peer peer = empty(node);

    peer.answer.has_data = true;
    peer.answer.term = term;
    peer.answer.leader = peer.answer.id;
    return peer;
}

static void expect(int32_t node, const struct forming_peer peers[2],
                   enum forming_action action, const char *words)
{
    struct forming_view view = {
        .id = NEW_DISK(node), .peers = peers, .peers_count = 2};
    struct forming_plan plan = forming_decide(&view);

    assert_int_equal(plan.action, action);
    assert_non_null(strstr(plan.why.text, words));
}

static void the_lowest_node_founds_when_every_peer_is_empty(void **state)
{
    struct forming_peer peers[] = {empty(3), empty(2)};

    expect(1, peers, FORMING_FOUND, "");
    expect(4, peers, FORMING_WAIT, "node 2 to form");
    peers[0].has_answered = false;
    expect(1, peers, FORMING_WAIT, "waiting for node 3 at host:9093");
}

static void two_empty_nodes_do_not_outvote_one_with_data(void **state)
{
    struct forming_peer peers[] = {empty(2), empty(3)};
    struct forming_view view = {
        .id = quorum_id(1), .has_data = true, .peers = peers, .peers_count = 2};

    assert_int_equal(forming_decide(&view).action, FORMING_WAIT);
    peers[1].answer.has_data = true;
    expect(1, peers, FORMING_WAIT, "node 3 has the cluster's data");
    assert_non_null(strstr(forming_decide(&view).why.text, "data folder"));
    peers[0].answer.has_data = true;
    assert_null(strstr(forming_decide(&view).why.text, "data folder"));
}

static void nodes_with_different_lists_found_nothing(void **state)
{
    struct forming_peer peers[] = {empty(2), empty(3)};
    int64_t digest = forming_digest(forming_digest(0, 1), 4);

    assert_true(digest == forming_digest(forming_digest(0, 4), 1));
    assert_true(digest != forming_digest(forming_digest(0, 2), 3));
    peers[1].answer.peers = digest;
    expect(1, peers, FORMING_WAIT, "node 3, which has other nodes");
}

static void a_node_follows_the_verdict_of_the_newest_leader(void **state)
{
    struct forming_peer peers[] = {leader(2, 4), leader(3, 5)};

    peers[0].answer.verdict = FORMING_REMOVED;
    expect(1, peers, FORMING_JOIN, "node 3");
    peers[1].answer.verdict = FORMING_ID_IN_USE;
    expect(1, peers, FORMING_REFUSED, "node.id=1");
    peers[1].has_answered = false;
    expect(1, peers, FORMING_LEFT, "empty data folder");
}

static void a_node_between_two_clusters_joins_neither(void **state)
{
    struct forming_peer peers[] = {leader(2, 4), leader(3, 5)};

    peers[0].answer.cluster_id = STR_LIT("one");
    peers[1].answer.cluster_id = STR_LIT("another");
    expect(1, peers, FORMING_WAIT, "different clusters");
}

static void a_node_with_the_id_of_the_leader_is_refused(void **state)
{
    struct forming_peer peers[] = {leader(2, 4), empty(3)};

    peers[0].answer.leader = (int64_t)quorum_id(1);
    expect(1, peers, FORMING_REFUSED, "node.id=1");
}

/* The leader of term 7 has one other member. */
static void expect_step(struct quorum_member other, struct member_hello hello,
                        struct forming_admission wanted)
{
    struct forming_cluster cluster = {
        .members = {{.id = quorum_id(1), .address = "one", .votes = true},
                    other},
        .count = 2,
        .peers_count = 2,
        .term = 7};
    struct forming_admission step = forming_admit(&cluster, &hello);

    assert_int_equal(step.verdict, wanted.verdict);
    assert_int_equal(step.id, wanted.id);
    assert_true(step.id == 0 || step.kind == wanted.kind);
}

#define SAYS(what) ((struct forming_admission){.verdict = (what)})
#define TRIES(what, member)                                                    \
    ((struct forming_admission){.kind = (what), .id = (member)})

static void a_new_disk_replaces_only_a_silent_member(void **state)
{
    struct quorum_member old = {.id = quorum_id(2), .address = "two"};
    struct member_hello hello = {.id = (int64_t)NEW_DISK(2),
                                 .address = STR_LIT("two")};

    expect_step(old, hello, SAYS(FORMING_ASK_AGAIN)); /* a young term */
    old.stored = 9;
    expect_step(old, hello, SAYS(FORMING_ID_IN_USE));
    old.silent_ms = FORMING_SILENT_MS;
    expect_step(old, hello, TRIES(QUORUM_REMOVE, old.id));
}

static void a_new_node_is_added_then_promoted_and_may_move(void **state)
{
    struct quorum_member other = {.id = quorum_id(3), .address = "two"};
    struct member_hello hello = {.id = (int64_t)NEW_DISK(2),
                                 .address = STR_LIT("two")};
    struct quorum_member own = {
        .id = NEW_DISK(2), .address = "two", .stored = 9};

    expect_step(other, hello, SAYS(FORMING_ADDRESS_IN_USE));
    other.address = "three";
    expect_step(other, hello, TRIES(QUORUM_ADD, own.id));
    expect_step(own, hello, TRIES(QUORUM_PROMOTE, own.id));
    own.votes = true;
    expect_step(own, hello, SAYS(FORMING_ASK_AGAIN));
    hello.address = STR_LIT("elsewhere");
    expect_step(own, hello, SAYS(FORMING_ID_IN_USE)); /* a copied folder */
    hello.is_following = true;
    expect_step(own, hello, TRIES(QUORUM_ADD, own.id));
}

static void a_node_with_data_that_is_not_a_member_stays_out(void **state)
{
    struct quorum_member other = {.id = quorum_id(3), .address = "three"};
    struct member_hello hello = {.id = (int64_t)quorum_id(2),
                                 .address = STR_LIT("two"),
                                 .term = 7,
                                 .has_data = true};

    expect_step(other, hello, SAYS(FORMING_REMOVED));
    other.id = NEW_DISK(2);
    other.silent_ms = FORMING_SILENT_MS;
    expect_step(other, hello, SAYS(FORMING_REMOVED));
    hello.term = 8;
    expect_step(other, hello, SAYS(FORMING_ASK_AGAIN));
}

static void an_unreached_disk_replaces_nobody(void **state)
{
    struct quorum_member old = {
        .id = quorum_id(2), .address = "two", .silent_ms = FORMING_SILENT_MS};
    struct member_hello hello = {.id = (int64_t)NEW_DISK(2),
                                 .address = STR_LIT("two"),
                                 .is_unreached = true};

    expect_step(old, hello, SAYS(FORMING_ASK_AGAIN));
}

static void an_old_folder_is_removed_and_joins_again(void **state)
{
    struct quorum_member own = {
        .id = quorum_id(2), .address = "two", .votes = true, .stored = 9};
    struct member_hello hello = {.id = (int64_t)own.id,
                                 .address = STR_LIT("two"),
                                 .has_data = true,
                                 .is_outdated = true};
    struct forming_peer peers[] = {leader(1, 4), empty(3)};

    expect_step(own, hello, TRIES(QUORUM_REMOVE, own.id));
    assert_int_equal(forming_readmit(&own), FORMING_ID_IN_USE);
    assert_int_equal(forming_readmit(&(struct quorum_member){0}),
                     FORMING_REPLACED);
    peers[0].answer.verdict = FORMING_REPLACED;
    expect(2, peers, FORMING_REJOIN, "keeps its records");
    peers[0].is_diverged = true;
    expect(2, peers, FORMING_DIVERGED, "stays out");
}

static void a_starting_voter_trusts_only_possible_leaders(void **state)
{
    struct forming_peer peers[] = {empty(2), empty(3)};
    struct forming_view view = {
        .id = quorum_id(1), .last = 5, .peers = peers, .peers_count = 2};

    peers[0].answer.last = 7;
    peers[1].answer.last = peers[1].answer.applied = 9;
    assert_false(forming_trusts(&view, 2)); /* both lack applied entries */
    assert_true(forming_trusts(&view, 3));
    view.is_outdated = true;
    assert_false(forming_trusts(&view, 3));
    view.is_excused = true;
    assert_true(forming_trusts(&view, 3));
    peers[1].has_answered = false;
    assert_false(forming_trusts(&view, 3));
    assert_true(forming_trusts(&view, 2));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_lowest_node_founds_when_every_peer_is_empty),
        cmocka_unit_test(two_empty_nodes_do_not_outvote_one_with_data),
        cmocka_unit_test(nodes_with_different_lists_found_nothing),
        cmocka_unit_test(a_node_follows_the_verdict_of_the_newest_leader),
        cmocka_unit_test(a_node_between_two_clusters_joins_neither),
        cmocka_unit_test(a_node_with_the_id_of_the_leader_is_refused),
        cmocka_unit_test(an_unreached_disk_replaces_nobody),
        cmocka_unit_test(an_old_folder_is_removed_and_joins_again),
        cmocka_unit_test(a_starting_voter_trusts_only_possible_leaders),
        cmocka_unit_test(a_new_disk_replaces_only_a_silent_member),
        cmocka_unit_test(a_new_node_is_added_then_promoted_and_may_move),
        cmocka_unit_test(a_node_with_data_that_is_not_a_member_stays_out),
    };

    return cmocka_run_group_tests_name("cluster/forming_core", tests, NULL,
                                       NULL);
}
