/* The gates of a partition, as transcripts: events in, effects as text.
 *
 *   admit A 1        batch A passes the gate of serial 1
 *   refuse A ERROR
 *   join A           a Join for batch A; joined() answers the latest one
 *   closed 1 e3      serial 1 is closed; its markers have epoch 3
 *   mark commit e3   marked() reports the latest write
 *   confirm ERROR    the answer to ask() */
#include "cluster/replica/gate_core.h"

#include "base/mem.h"
#include "base/must.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

enum { CLIENT = 7, OTHER = 8, OWNER = 99, DEADLINE_MS = 1000 };

static struct gates gates;
static struct gate_batch batches[26];
static struct gate_question questions[4];
static uint64_t join_ticket;
static uint64_t mark_ticket;

static int describe(const struct gate_effect *effect, char *into, size_t bytes)
{
    char name =
        effect->batch == NULL ? 0 : (char)('A' + (effect->batch - batches));

    switch (effect->kind) {
    case GATE_ANSWER:
        must(effect->batch != NULL);
        return effect->err != ERR_NONE
                   ? snprintf(into, bytes, "refuse %c %s; ", name,
                              err_name(effect->err))
                   : snprintf(into, bytes, "admit %c %d; ", name,
                              (int)effect->batch->serial);
    case GATE_JOIN:
        join_ticket = effect->ticket;
        return snprintf(into, bytes, "join %c; ", name);
    case GATE_CLOSED:
        return snprintf(into, bytes, "closed %d e%d; ", (int)effect->txn.serial,
                        effect->txn.epoch);
    case GATE_MARK:
        mark_ticket = effect->ticket;
        return snprintf(into, bytes, "mark %s e%d; ",
                        effect->txn.state == GATE_COMMIT ? "commit" : "abort",
                        effect->txn.epoch);
    case GATE_CONFIRM:
        return snprintf(into, bytes, "confirm %s; ", err_name(effect->err));
    }
    return 0;
}

static const char *effects(void)
{
    static char text[1024];
    struct gate_effect effect;
    int at = 0;

    while (gates_next_effect(&gates, &effect)) {
        at += describe(&effect, text + at, sizeof(text) - (size_t)at);
    }
    text[MAX(at - 2, 0)] = '\0';
    return text;
}

#define expect(event, text)                                                    \
    do {                                                                       \
        event;                                                                 \
        assert_string_equal(effects(), text);                                  \
    } while (0)

static struct gate_txn txn(enum gate_state state, int64_t serial, int16_t epoch)
{
    return (struct gate_txn){.producer_id = CLIENT,
                             .serial = serial,
                             .owner = OWNER,
                             .epoch = epoch,
                             .state = state};
}

static void change(enum gate_state state, int64_t serial, int16_t epoch)
{
    struct gate_txn changed = txn(state, serial, epoch);

    gates_change(&gates, &changed);
}

static void load(enum gate_state state, int64_t serial, int16_t epoch)
{
    struct gate_txn loaded = txn(state, serial, epoch);

    gates_load(&gates, &loaded, 1);
}

static void arrive(char name, struct gate_batch batch)
{
    batch.deadline_ms = DEADLINE_MS;
    batches[name - 'A'] = batch;
    gates_arrive(&gates, &batches[name - 'A']);
}

static void produce(char name, int16_t epoch)
{
    arrive(name, (struct gate_batch){
                     .producer_id = CLIENT, .epoch = epoch, .owner = OWNER});
}

static void part(char name, int64_t serial, int16_t epoch)
{
    arrive(name, (struct gate_batch){
                     .producer_id = CLIENT, .epoch = epoch, .serial = serial});
}

static void joined(enum err err)
{
    gates_joined(&gates, CLIENT, join_ticket, err);
}

static void marked(int64_t end_offset)
{
    gates_marked(&gates, CLIENT, mark_ticket, end_offset);
}

static void ask(int index, int64_t serial)
{
    questions[index] = (struct gate_question){
        .producer_id = CLIENT, .serial = serial, .deadline_ms = DEADLINE_MS};
    gates_ask(&gates, &questions[index]);
}

static int set_up(void **state)
{
    gates_init(&gates);
    return 0;
}

/* Nothing may wait at the end of a test. */
static int tear_down(void **state)
{
    assert_false(gates_need_tick(&gates));
    expect(gates_end(&gates, ERR_STOPPING), "");
    gates_fini(&gates);
    return 0;
}

static void a_transaction_from_join_to_complete(void **state)
{
    expect(change(GATE_OPEN, 1, 3), "");
    expect(produce('A', 3), "admit A 1");
    assert_int_equal(gates_open_serial(&gates, CLIENT), 1);
    assert_int_equal(gates_open_serial(&gates, OTHER), 0);
    expect(change(GATE_COMMIT, 1, 3), "closed 1 e3; mark commit e3");
    assert_int_equal(gates_open_serial(&gates, CLIENT), 0);
    expect(ask(0, 1), "");
    expect(marked(10), "");
    expect(gates_advance(&gates, 9), "");
    expect(gates_advance(&gates, 10), "confirm NONE");
    expect(ask(0, 1), "confirm NONE");
    expect(change(GATE_NONE, 0, 0), "");
    assert_int_equal(map_count(&gates.by_client), 0);
}

static void held_batches_pass_in_order_when_the_gate_opens(void **state)
{
    expect(produce('A', 0), "join A");
    expect(produce('B', 0), "");
    expect(change(GATE_OPEN, 1, 0), "admit A 1; admit B 1");
    expect(joined(ERR_NONE), "");
}

static void a_join_decides_only_about_its_own_batch(void **state)
{
    uint64_t first;

    expect(produce('A', 0), "join A");
    expect(produce('B', 0), "");
    first = join_ticket;
    expect(joined(ERR_NONE), "refuse A INVALID_TXN_STATE; join B");
    expect(gates_joined(&gates, CLIENT, first, ERR_NONE), "");
    expect(joined(ERR_INVALID_PRODUCER_EPOCH),
           "refuse B INVALID_PRODUCER_EPOCH");
    assert_int_equal(map_count(&gates.by_client), 0);
}

static void no_batch_overtakes_one_that_will_be_retried(void **state)
{
    expect(produce('A', 0), "join A");
    expect(produce('B', 0), "");
    expect(joined(ERR_NOT_ENOUGH_REPLICAS),
           "refuse A NOT_ENOUGH_REPLICAS; refuse B NOT_ENOUGH_REPLICAS");
}

static void a_held_batch_delays_only_its_own_client(void **state)
{
    const struct gate_txn other = {
        .producer_id = OTHER, .serial = 5, .state = GATE_OPEN};

    expect(produce('A', 0), "join A");
    expect(gates_change(&gates, &other), "");
    expect(arrive('B', (struct gate_batch){.producer_id = OTHER}), "admit B 5");
    expect(change(GATE_OPEN, 1, 0), "admit A 1");
}

static void the_next_epoch_waits_until_the_last_one_is_complete(void **state)
{
    expect(change(GATE_OPEN, 1, 0), "");
    expect(change(GATE_COMMIT, 1, 1), "closed 1 e1; mark commit e1");
    expect(produce('A', 0), "refuse A INVALID_PRODUCER_EPOCH");
    expect(produce('B', 1), "join B");
    expect(change(GATE_NONE, 0, 0), "");
    expect(change(GATE_OPEN, 2, 1), "admit B 2");
}

static void a_late_batch_of_the_same_epoch_is_refused(void **state)
{
    expect(load(GATE_ABORT, 1, 0), "mark abort e0");
    expect(produce('A', 0), "join A");
    expect(joined(ERR_NONE), "refuse A INVALID_TXN_STATE");
}

static void another_transactional_id_cannot_use_the_gate(void **state)
{
    expect(change(GATE_OPEN, 1, 0), "");
    expect(arrive('A', (struct gate_batch){.producer_id = CLIENT, .owner = 1}),
           "refuse A INVALID_PRODUCER_ID_MAPPING");
}

static void the_append_needs_the_gate_that_admitted_it(void **state)
{
    expect(change(GATE_OPEN, 1, 0), "");
    assert_int_equal(gates_check(&gates, CLIENT, 0, 1), ERR_NONE);
    expect(change(GATE_ABORT, 1, 0), "closed 1 e0; mark abort e0");
    assert_int_equal(gates_check(&gates, CLIENT, 0, 1), ERR_INVALID_TXN_STATE);
    expect(change(GATE_NONE, 0, 0), "");
    assert_int_equal(gates_check(&gates, CLIENT, 0, 1), ERR_INVALID_TXN_STATE);
    expect(change(GATE_OPEN, 2, 0), "");
    assert_int_equal(gates_check(&gates, CLIENT, 0, 1), ERR_INVALID_TXN_STATE);
    assert_int_equal(gates_check(&gates, CLIENT, 0, 0), ERR_INVALID_TXN_STATE);
    expect(change(GATE_ABORT, 2, 1), "closed 2 e1; mark abort e1");
    assert_int_equal(gates_check(&gates, CLIENT, 0, 2),
                     ERR_INVALID_PRODUCER_EPOCH);
}

static void a_part_enters_only_its_own_transaction(void **state)
{
    expect(part('A', 2, 0), "join A");
    expect(change(GATE_OPEN, 1, 0), "");
    expect(change(GATE_COMMIT, 1, 0), "closed 1 e0; mark commit e0");
    expect(change(GATE_OPEN, 2, 0), "admit A 2");
    expect(part('B', 1, 0), "refuse B INVALID_TXN_STATE");
    expect(change(GATE_ABORT, 2, 0), "closed 2 e0; mark abort e0");
    expect(part('C', 2, 0), "refuse C INVALID_TXN_STATE");
    expect(change(GATE_NONE, 0, 0), "");
    expect(part('D', 2, 0), "join D");
    expect(change(GATE_OPEN, 3, 0), "refuse D INVALID_TXN_STATE");
}

static void held_batches_and_questions_time_out(void **state)
{
    expect(load(GATE_COMMIT, 1, 1), "mark commit e1");
    expect(produce('A', 1), "join A");
    expect(ask(0, 1), "");
    assert_true(gates_need_tick(&gates));
    expect(gates_tick(&gates, DEADLINE_MS - 1), "");
    expect(gates_tick(&gates, DEADLINE_MS),
           "refuse A NOT_ENOUGH_REPLICAS; confirm REQUEST_TIMED_OUT");
    expect(joined(ERR_NONE), "");
}

static void held_batches_are_bounded(void **state)
{
    struct gate_batch *many = mem_zalloc(GATES_HELD_MAX * sizeof(*many));
    struct gate_effect effect;
    int refused = 0;

    expect(change(GATE_OPEN, 1, 0), "");
    for (int i = 0; i < GATES_HELD_MAX; i++) {
        many[i].producer_id = 100 + i;
        gates_arrive(&gates, &many[i]);
        assert_true(gates_next_effect(&gates, &effect));
        assert_int_equal(effect.kind, GATE_JOIN);
    }
    expect(arrive('A', (struct gate_batch){.producer_id = OTHER}),
           "refuse A NOT_ENOUGH_REPLICAS");
    expect(produce('B', 0), "admit B 1");
    gates_tick(&gates, 0);
    while (gates_next_effect(&gates, &effect)) {
        refused += effect.err == ERR_NOT_ENOUGH_REPLICAS;
    }
    assert_int_equal(refused, GATES_HELD_MAX);
    mem_free(many);
}

static void markers_that_fail_are_written_later(void **state)
{
    expect(load(GATE_ABORT, 1, 0), "mark abort e0");
    expect(marked(-1), "");
    expect(ask(0, 1), "");
    expect(gates_advance(&gates, 100), "");
    expect(gates_tick(&gates, 0), "mark abort e0");
    expect(gates_tick(&gates, 0), "");
    expect(marked(100), "confirm NONE");
}

static void no_marker_is_written_into_the_next_transaction(void **state)
{
    expect(load(GATE_ABORT, 1, 0), "mark abort e0");
    expect(marked(-1), "");
    expect(change(GATE_NONE, 0, 0), "");
    expect(change(GATE_OPEN, 2, 0), "");
    expect(gates_tick(&gates, 0), "");
}

static void earlier_markers_confirm_no_later_transaction(void **state)
{
    uint64_t first;

    expect(load(GATE_COMMIT, 1, 0), "mark commit e0");
    first = mark_ticket;
    expect(change(GATE_OPEN, 2, 0), "");
    expect(ask(0, 2), "confirm INVALID_TXN_STATE");
    expect(change(GATE_COMMIT, 2, 0), "closed 2 e0; mark commit e0");
    expect(ask(0, 1), "confirm INVALID_TXN_STATE");
    expect(ask(0, 2), "");
    expect(gates_marked(&gates, CLIENT, first, 5), "");
    expect(gates_advance(&gates, 5), "");
    expect(marked(7), "");
    expect(gates_advance(&gates, 7), "confirm NONE");
}

static void gates_end_with_the_leader_epoch(void **state)
{
    expect(load(GATE_COMMIT, 1, 1), "mark commit e1");
    expect(gates_advance(&gates, 50), "");
    expect(produce('A', 1), "join A");
    expect(ask(0, 1), "");
    expect(gates_end(&gates, ERR_NOT_LEADER_OR_FOLLOWER),
           "refuse A NOT_LEADER_OR_FOLLOWER; confirm NOT_LEADER_OR_FOLLOWER");
    expect(joined(ERR_NONE), "");
    expect(marked(5), "");

    expect(load(GATE_COMMIT, 1, 1), "mark commit e1");
    expect(ask(0, 1), "");
    expect(marked(6), ""); /* the log was cut meanwhile */
    expect(gates_advance(&gates, 6), "confirm NONE");
}

static void a_snapshot_replaces_the_gates(void **state)
{
    expect(load(GATE_OPEN, 1, 0), "");
    expect(load(GATE_OPEN, 1, 0), "");
    expect(load(GATE_COMMIT, 1, 0), "closed 1 e0; mark commit e0");
    expect(load(GATE_COMMIT, 1, 0), "");
    expect(produce('A', 0), "join A");
    expect(load(GATE_OPEN, 2, 0), "admit A 2");
    expect(gates_load(&gates, NULL, 0), "closed 2 e0");
    assert_int_equal(map_count(&gates.by_client), 0);
}

static void an_open_transaction_without_a_gate_is_aborted(void **state)
{
    expect(assert_true(gates_abort_orphan(&gates, CLIENT, 4)), "mark abort e4");
    expect(assert_false(gates_abort_orphan(&gates, CLIENT, 4)), "");
    expect(marked(-1), "");
    expect(gates_load(&gates, NULL, 0), "");
    expect(gates_tick(&gates, 0), "mark abort e4");
    expect(marked(3), "");
    assert_int_equal(map_count(&gates.by_client), 0);

    expect(load(GATE_OPEN, 1, 4), "");
    expect(assert_false(gates_abort_orphan(&gates, CLIENT, 4)), "");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_transaction_from_join_to_complete),
        TEST(held_batches_pass_in_order_when_the_gate_opens),
        TEST(a_join_decides_only_about_its_own_batch),
        TEST(no_batch_overtakes_one_that_will_be_retried),
        TEST(a_held_batch_delays_only_its_own_client),
        TEST(the_next_epoch_waits_until_the_last_one_is_complete),
        TEST(a_late_batch_of_the_same_epoch_is_refused),
        TEST(another_transactional_id_cannot_use_the_gate),
        TEST(the_append_needs_the_gate_that_admitted_it),
        TEST(a_part_enters_only_its_own_transaction),
        TEST(held_batches_and_questions_time_out),
        TEST(held_batches_are_bounded),
        TEST(markers_that_fail_are_written_later),
        TEST(no_marker_is_written_into_the_next_transaction),
        TEST(earlier_markers_confirm_no_later_transaction),
        TEST(gates_end_with_the_leader_epoch),
        TEST(a_snapshot_replaces_the_gates),
        TEST(an_open_transaction_without_a_gate_is_aborted),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
