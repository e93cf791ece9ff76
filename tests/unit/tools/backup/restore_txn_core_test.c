/* restore_txn_core_test.c - the metadata knows producer 7 at transaction 5. */
#include "tools/backup/restore_txn_core.h"
#include "unit/metadata/state/replication.h"
#include "metadata/model/mirror_core.h"
#include "wire/lane_id.h"

enum { CLIENT = 7, SERIAL = 5, EPOCH = 3, NEXT_ID = 100 };

static struct restore_txns begin(struct world *w, enum txn_state state)
{
    struct restore_txns txns = {.state = &w->state,
                                .partition = {world_id('T'), 0},
                                .leader_epoch = EPOCH};
    struct txn_head head = txn_head_none();
    struct transaction *known;

    world_init(w, 1);
    w->state.schema_version = STATE_SCHEMA_OF_FEATURES;
    w->state.producer_id_next = NEXT_ID;
    head.producer = head.writer = (struct txn_producer){CLIENT, 0};
    head.serial = SERIAL;
    head.state = state;
    known = transactions_put(&w->state.transactions, STR_LIT("id"), &head);
    if (txn_state_is_active(state)) {
        transactions_add_partition(&w->state.transactions, known,
                                   txns.partition);
    }
    return txns;
}

static bool is_commit(const uint8_t *batch)
{
    struct control_marker marker;
    struct batch_header h;

    assert_int_equal(batch_parse(batch, MARKER_BYTES, &h), ERR_NONE);
    assert_true(marker_parse(batch, &h, &marker));
    return marker.type == CONTROL_COMMIT;
}

/* Notes a COMMIT marker. Returns whether it still is one. */
static bool commit(struct restore_txns *txns, int64_t producer_id,
                   int32_t serial, int32_t leader_epoch)
{
    uint8_t batch[MARKER_BYTES];
    struct batch_header h;

    marker_write(batch, producer_id, 0,
                 &(struct control_marker){CONTROL_COMMIT, serial, 0});
    batch_set_base_offset(batch, txns->end);
    batch_set_leader_epoch(batch, leader_epoch);
    assert_int_equal(batch_parse(batch, sizeof(batch), &h), ERR_NONE);
    restore_txns_note(txns, batch, &h);
    return is_commit(batch);
}

static void put(struct restore_txns *txns, int64_t producer_id)
{
    restore_txns_note(txns, NULL,
                      &(struct batch_header){.base_offset = txns->end,
                                             .attributes = BATCH_TRANSACTIONAL,
                                             .producer_id = producer_id});
}

static void only_commits_before_the_metadata_stay(void **unused)
{
    for (enum txn_state state = 0; state < TXN_STATES; state++) {
        struct world w = {0};
        struct restore_txns txns = begin(&w, state);

        assert_true(commit(&txns, CLIENT, SERIAL - 1, EPOCH));
        assert_int_equal(commit(&txns, CLIENT, SERIAL, EPOCH),
                         state != TXN_ONGOING);
        assert_false(commit(&txns, lane_id_of(2, CLIENT), SERIAL + 1, EPOCH));
        assert_true(commit(&txns, CLIENT, INT32_MAX, EPOCH)); /* it wrapped */
        assert_true(commit(&txns, NEXT_ID - 1, 1, EPOCH));    /* forgotten */
        assert_false(commit(&txns, NEXT_ID, 1, EPOCH));
        assert_true(commit(&txns, NEXT_ID, 1, EPOCH - 1)); /* Kafka's */
        assert_true(commit(&txns, MIRROR_PRODUCER_BITS, 1, EPOCH));
        assert_true(commit(&txns, lane_id_of(2, CLIENT) | MIRROR_PRODUCER_BITS,
                           SERIAL + 1, EPOCH));
        restore_txns_fini(&txns);
        world_fini(&w);
    }
}

static void only_a_decided_commit_is_completed(void **unused)
{
    for (int i = 0; i < 2 * TXN_STATES; i++) {
        struct world w = {0};
        struct restore_txns txns = begin(&w, i / 2);
        uint8_t marker[MARKER_BYTES];

        txns.is_incomplete = i % 2;
        put(&txns, lane_id_of(1, CLIENT));
        (void)commit(&txns, CLIENT, SERIAL, EPOCH);
        put(&txns, CLIENT);
        assert_true(restore_txns_close(&txns, marker));
        assert_int_equal(bytes_get_i64(marker), 3);
        assert_int_equal(is_commit(marker), i == 2 * TXN_PREPARE_COMMIT);
        assert_true(restore_txns_close(&txns, marker));
        assert_false(is_commit(marker));
        assert_false(restore_txns_close(&txns, marker));
        restore_txns_fini(&txns);
        world_fini(&w);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_commits_before_the_metadata_stay),
        cmocka_unit_test(only_a_decided_commit_is_completed),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
