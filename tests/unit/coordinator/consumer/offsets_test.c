/* Commits and fetches of offsets.
 * transcript.h says how the tests read. */
#include "unit/coordinator/consumer/transcript.h"

static void tools_commit_only_to_an_empty_group_but_always_fetch(void **state)
{
    replay("0 commit -\n"
           "    ok\n"
           "0 join m\n"
           "    m is at 1 with nothing, back in 100 ms\n"
           "    epoch 2: a member joined\n"
           "0 commit -\n"
           "    UNKNOWN_MEMBER_ID\n"
           "0 commit - txn\n"
           "    ok\n"
           "0 fetch -\n"
           "    ok\n");
}

static void a_commit_needs_a_member_and_version_9(void **state)
{
    replay(ONE_STABLE "0 commit m epoch=2\n"
                      "    ok\n"
                      "0 commit m epoch=2 v=8\n"
                      "    UNSUPPORTED_VERSION\n"
                      "0 commit m epoch=3\n"
                      "    STALE_MEMBER_EPOCH\n"
                      "0 commit m epoch=-1\n"
                      "    STALE_MEMBER_EPOCH\n"
                      "0 commit n epoch=2\n"
                      "    UNKNOWN_MEMBER_ID\n"
                      "0 commit n epoch=2 txn\n"
                      "    UNKNOWN_MEMBER_ID\n");
}

static void
an_older_epoch_commits_partitions_that_were_owned_since_then(void **state)
{
    replay(TWO_STABLE "0 commit m epoch=2 of=a0\n"
                      "    ok\n"
                      "0 commit m epoch=1 of=a0\n"
                      "    STALE_MEMBER_EPOCH\n"
                      "0 commit m epoch=2 of=a2\n"
                      "    STALE_MEMBER_EPOCH\n"
                      "0 commit n epoch=2 of=a2\n"
                      "    STALE_MEMBER_EPOCH\n"
                      "0 beat n epoch=-1\n"
                      "    n is at -1\n"
                      "    epoch 4: a member left\n"
                      "0 beat m epoch=3\n"
                      "    m is at 4 with a0 a1 a2 a3\n"
                      "0 commit m epoch=2 of=a2\n"
                      "    STALE_MEMBER_EPOCH\n");
}

static void a_member_commits_the_partitions_that_it_revokes(void **state)
{
    replay(TWO_STABLE "0 beat m epoch=3 names=\n"
                      "    m is at 3 with nothing, back in 100 ms\n"
                      "    epoch 4: a member changed its subscription\n"
                      "0 commit m epoch=3 of=a0\n"
                      "    ok\n"
                      "0 commit m epoch=2 of=a0\n"
                      "    ok\n");
}

static void
a_stale_epoch_in_a_transaction_is_an_illegal_generation_before_version_6(
    void **state)
{
    replay(TWO_STABLE "0 commit m epoch=3 txn v=3\n"
                      "    ok\n"
                      "0 commit m epoch=2 of=a0 txn\n"
                      "    ok\n"
                      "0 commit m epoch=2 of=a2 txn\n"
                      "    ILLEGAL_GENERATION\n"
                      "0 commit m epoch=4 txn\n"
                      "    ILLEGAL_GENERATION\n"
                      "0 commit m epoch=4 txn v=6\n"
                      "    STALE_MEMBER_EPOCH\n");
}

static void
a_member_that_was_removed_cannot_commit_with_its_old_epoch(void **state)
{
    replay(ONE_STABLE "0 join n\n"
                      "    n is at 2 with nothing, back in 100 ms\n"
                      "    epoch 3: a member joined\n"
                      "0 manual plans\n"
                      "0 beat m epoch=-1\n"
                      "    m is at -1\n"
                      "    epoch 4: a member left\n"
                      "    uniform plans epoch 4 (leave)\n"
                      "0 join m\n"
                      "    m is at 4 with nothing, back in 100 ms\n"
                      "    epoch 5: a member joined\n"
                      "0 commit m epoch=2\n"
                      "    STALE_MEMBER_EPOCH\n");
}

static void a_fetch_needs_the_exact_epoch(void **state)
{
    replay(TWO_STABLE "0 fetch m epoch=3\n"
                      "    ok\n"
                      "0 fetch m epoch=2\n"
                      "    STALE_MEMBER_EPOCH\n"
                      "0 fetch o epoch=3\n"
                      "    UNKNOWN_MEMBER_ID\n");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(tools_commit_only_to_an_empty_group_but_always_fetch),
        cmocka_unit_test(a_commit_needs_a_member_and_version_9),
        cmocka_unit_test(
            an_older_epoch_commits_partitions_that_were_owned_since_then),
        cmocka_unit_test(a_member_commits_the_partitions_that_it_revokes),
        cmocka_unit_test(
            a_stale_epoch_in_a_transaction_is_an_illegal_generation_before_version_6),
        cmocka_unit_test(
            a_member_that_was_removed_cannot_commit_with_its_old_epoch),
        cmocka_unit_test(a_fetch_needs_the_exact_epoch),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
