/* quorum_image_test.c - images: asked for once, and installed safely. */
#include "unit/cluster/quorum/script.h"

static unsigned images_asked;

static void count_image(void *network, uint64_t to)
{
    assert_int_equal(to, 3);
    images_asked++;
}

static struct str label_of(struct one_node *n, uint64_t index, int32_t term)
{
    struct stable_checkpoint c = {
        .index = index, .term = term, .command_index = index};

    c.voters = members_at(n->quorum, 1, &c.voters_index);
    return stable_encode_checkpoint(&c, &n->arena);
}

static enum err begin(struct one_node *n, uint64_t index, int32_t term)
{
    uint64_t command_index;

    return quorum_install_begin(n->quorum, label_of(n, index, term),
                                &command_index);
}

/* The node has entries 2 to 4 of term 3, which are not committed. */
static struct one_node *following(void **state)
{
    struct one_node *n = opened(state);
    uint32_t number = 1;
    struct raft_entry entries[] = {command(3, &number), command(3, &number),
                                   command(3, &number)};

    tell_append(n, (struct append){.from = 2,
                                   .term = 3,
                                   .prev_index = 1,
                                   .prev_term = 1,
                                   .entries = entries,
                                   .count = 3});
    one_settle(n);
    one_close(n); /* raises the mark */
    return opened(state);
}

/* Node 3 is empty, and refuses some heartbeats. */
static void refuse_heartbeats(struct one_node *n)
{
    for (int i = 0; i < 4; i++) {
        one_settle(n);
        acknowledge(n, 2);
        tell_appended(n, 3, 2, quorum_last(n->quorum), 0);
    }
}

static void g6_a_member_is_sent_one_image_at_a_time(void **state)
{
    struct one_node *n = *state;
    struct one_ask ask;
    struct str label;

    n->options.send_image = count_image;
    n->options.limits.no_trailing = true;
    one_propose(leading(state), &ask, 1);
    one_settle(n);
    acknowledge(n, 2);
    quorum_checkpoint(n->quorum, NULL, NULL);
    end_turn(n);
    refuse_heartbeats(n);
    assert_int_equal(images_asked, 1);
    assert_int_equal(quorum_image_label(n->quorum, 0, &n->arena, &label),
                     ERR_BUSY);
    assert_int_equal(
        quorum_image_label(n->quorum, ask.index, &n->arena, &label), ERR_NONE);
    quorum_image_sent(n->quorum, 3);
    refuse_heartbeats(n);
    assert_int_equal(images_asked, 2);
}

static void g6_one_image_is_installed_at_a_time(void **state)
{
    struct one_node *n = following(state);

    assert_int_equal(begin(n, 50, 4), ERR_NONE);
    assert_int_equal(begin(n, 60, 4), ERR_BUSY);
    quorum_install_end(n->quorum, false);
    end_turn(n);
    assert_int_equal(quorum_last(n->quorum), 4);
    assert_int_equal(begin(n, 60, 4), ERR_NONE);
}

static void an_image_never_replaces_a_log_that_contains_it(void **state)
{
    struct one_node *n = following(state);
    uint64_t index;

    assert_int_equal(begin(n, 3, 3), ERR_EXISTS);
    assert_int_equal(quorum_install_begin(n->quorum, STR_LIT("TQC1"), &index),
                     ERR_MALFORMED);
}

/* The node starts with its log ending at index, and takes the next entry. */
static void check_goes_on(void **state, uint64_t index, uint64_t term)
{
    struct one_node *n = opened(state);
    uint32_t number = 2;
    struct raft_entry entry = command(9, &number);

    assert_int_equal(quorum_last(n->quorum), index);
    tell_append(n, (struct append){.from = 2,
                                   .term = 9,
                                   .prev_index = index,
                                   .prev_term = term,
                                   .commit = index + 1,
                                   .entries = &entry,
                                   .count = 1});
    one_settle(n);
    assert_int_equal(n->index_of[number], index + 1);
    one_die(n, 0);
    assert_int_equal(quorum_last(opened(state)->quorum), index + 1);
}

/* The power fails at a call to the disk. False: the install had ended. */
static bool install_until(uint64_t call, uint64_t seed, uint64_t index,
                          int32_t term)
{
    void *state = one_make(3);
    struct one_node *n = following(&state);
    bool is_replaced;
    bool was_cut;

    trace_level_set((enum trace_level) - 1);
    n->fault.for_good = true;
    fault_arm(&n->fault, call);
    is_replaced = begin(n, index, term) == ERR_NONE;
    if (is_replaced) {
        n->applied = n->durable = index;
        quorum_install_end(n->quorum, true);
    }
    end_turn(n);
    was_cut = n->fault.failed > 0;
    one_die(n, seed);
    check_goes_on(&state, is_replaced ? index : 4,
                  is_replaced ? (uint64_t)term : 3);
    one_free(n);
    return was_cut;
}

static void a_crash_at_each_step_of_an_install_leaves_old_or_new(void **state)
{
    uint64_t call = 1;

    /* Beyond the log's end, and inside it with a lower term. */
    for (; install_until(call, 0, 50, 4); call++) {
        (void)install_until(call, call, 50, 4);
        (void)install_until(call, 0, 3, 2);
        (void)install_until(call, call, 3, 2);
    }
    assert_true(call > 15);
}

static void a_crash_before_the_machine_has_the_image_keeps_the_log(void **state)
{
    struct one_node *n = following(state);

    assert_int_equal(begin(n, 50, 4), ERR_NONE);
    one_die(n, 0);
    check_goes_on(state, 4, 3);
    assert_false(disk_exists(&n->fault.disk, "/quorum/install"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        ONE(g6_a_member_is_sent_one_image_at_a_time),
        ONE(g6_one_image_is_installed_at_a_time),
        ONE(an_image_never_replaces_a_log_that_contains_it),
        ONE(a_crash_at_each_step_of_an_install_leaves_old_or_new),
        ONE(a_crash_before_the_machine_has_the_image_keeps_the_log),
    };

    return cmocka_run_group_tests_name("quorum/quorum_image", tests, NULL,
                                       NULL);
}
