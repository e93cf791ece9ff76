/* Pending offsets in the state, and the tables of transactions. */
#include "metadata/db/db.h"
#include "unit/coordinator/txn/transcript.h"
#include <sqlite3.h>

/* The offset of group "g" in a partition such as "T0"; -1: none. */
static int64_t committed(void **state, const char *name)
{
    const struct world *w = *state;
    struct txn_partition partition = world_partition(name);
    const struct offset *offset = offsets_find(
        &w->state.offsets, STR_LIT("g"), partition.topic_id, partition.index);

    return offset == NULL ? -1 : offset->offset;
}

static struct str oldest_idle(const struct state *state)
{
    const struct transaction *oldest =
        transactions_next_idle(&state->transactions, NULL);

    return oldest == NULL ? STR_LIT("") : oldest->id;
}

/* Writes all rows so far to a new meta.db, edits it, and loads it. */
static enum err reload(void **state, const char *edit)
{
    struct world *w = *state;
    char folder[FIXTURE_PATH_BYTES];
    struct state loaded;
    const char *path;
    struct file *file;
    sqlite3 *sql;
    enum err err;

    fixture_folder(folder);
    path = arena_printf(&w->arena, "%s/meta.db", folder).ptr;
    state_store_digest(&w->state, &w->rows);
    assert_int_equal(file_open(disk_real(), path, FILE_CREATE, &file, NULL),
                     ERR_NONE);
    file_close(file);
    assert_int_equal(db_write_file(path, &w->rows, &w->state, NULL), ERR_NONE);
    assert_int_equal(sqlite3_open(path, &sql), SQLITE_OK);
    assert_int_equal(sqlite3_exec(sql, edit, NULL, NULL, NULL), SQLITE_OK);
    sqlite3_close(sql);
    err = db_read_state(path, &loaded, NULL);
    if (err == ERR_NONE) {
        assert_int_equal(state_digest(&loaded), state_digest(&w->state));
        assert_int_equal(loaded.transactions.open_bytes,
                         w->state.transactions.open_bytes);
        assert_int_equal(loaded.transactions.active_count,
                         w->state.transactions.active_count);
        assert_true(str_eq(oldest_idle(&loaded), oldest_idle(&w->state)));
        state_fini(&loaded);
    }
    fixture_remove(folder);
    return err;
}

static void store(void **state, const char *line)
{
    DO(line);
    assert_int_equal(((struct world *)*state)->steps_count, 1);
    DO("store");
}

static void offsets_move_with_the_commit_and_go_with_an_abort(void **state)
{
    const struct world *w = *state;

    store(state, "offsets a 0.0 v2 T0=5 T1=6");
    store(state, "offsets a 0.0 v2 T0=7");
    store(state, "add a 0.0 U0");
    assert_int_equal(committed(state, "T0"), -1);
    store(state, "commit a 0.0");
    assert_int_equal(committed(state, "T0"), 7);
    assert_int_equal(committed(state, "T1"), 6);
    assert_false(transactions_has_group(&w->state.transactions, STR_LIT("g")));
    DO("ended a");
    store(state, "wait 10");
    store(state, "offsets a 0.0 v2 T0=9");
    store(state, "abort a 0.0");
    assert_int_equal(committed(state, "T0"), 7);
    assert_int_equal(w->state.transactions.open_bytes, 0);
}

static void a_later_commit_reset_or_deletion_wins(void **state)
{
    DO("! commit g -1 T:0:1 T:1:1 T:2:1 U:0:1");
    store(state, "offsets a 0.0 v2 T0=5 T1=5 T2=5 U0=5");
    DO("! commit g -1 T:0:2 U:0:2");
    DO("! correct reset g -1 T:1:1:1");
    DO("! uncommit g -1 T:2 by=alice");
    store(state, "offsets a 0.0 v2 U0=6");
    assert_int_equal(reload(state, ""), ERR_NONE);
    store(state, "commit a 0.0");
    assert_int_equal(committed(state, "T0"), 2);
    assert_int_equal(committed(state, "T1"), 1);
    assert_int_equal(committed(state, "T2"), -1);
    assert_int_equal(committed(state, "U0"), 6);
}

static void a_deleted_group_does_not_come_back(void **state)
{
    store(state, "offsets a 0.0 v2 T0=5");
    DO("! ungroup g -1 alice");
    assert_int_equal(reload(state, ""), ERR_NONE);
    store(state, "commit a 0.0");
    assert_int_equal(committed(state, "T0"), -1);
}

static void of_two_transactions_the_later_offset_wins(void **state)
{
    store(state, "init b");
    store(state, "offsets a 0.0 v2 T0=5");
    store(state, "offsets b 1.0 v2 T0=6 T1=6");
    store(state, "offsets a 0.0 v2 T1=7");
    store(state, "commit b 1.0");
    assert_int_equal(committed(state, "T1"), 6);
    assert_int_equal(reload(state, ""), ERR_NONE);
    store(state, "commit a 0.0");
    assert_int_equal(committed(state, "T0"), 6);
    assert_int_equal(committed(state, "T1"), 7);
}

static void a_topic_is_deleted_under_an_open_transaction(void **state)
{
    store(state, "offsets a 0.0 v2 T0=5 U0=5");
    store(state, "add a 0.0 T0");
    DO("add a 0.0 T1");
    DO("! untopic T");
    DO("! topic t V 3");
    SAY("store", "a: ok");
    assert_int_equal(reload(state, ""), ERR_NONE);
    DO("commit a 0.0");
    SAY("store", "a: 0.0; ask 1 of 0 #1");
    assert_int_equal(committed(state, "U0"), 5);
    assert_int_equal(committed(state, "T0"), -1);
    assert_int_equal(committed(state, "V0"), -1);
}

static void the_tables_give_back_each_state(void **state)
{
    static const char *const lines[] = {
        "add a 0.0 U2 T1", "offsets a 0.0 T0=5", "commit a 0.0 v2", "wait 10",
        "init a 0.1",      "add a 0.2 T1",       "wait 60000",      "wait 10",
        "wait 1000000"};

    for (size_t i = 0; i < ARRAY_COUNT(lines); i++) {
        if (strcmp(lines[i], "wait 10") == 0) {
            DO("ended a");
        }
        store(state, lines[i]);
        assert_int_equal(reload(state, ""), ERR_NONE);
    }
    assert_int_equal(
        transactions_count(&((struct world *)*state)->state.transactions), 0);
}

static void the_oldest_id_is_still_the_first_after_a_load(void **state)
{
    store(state, "init b");
    DO("wait 1");
    store(state, "init a");
    assert_int_equal(reload(state, ""), ERR_NONE);
}

static void edited_tables_are_refused(void **state)
{
    static const char *const edits[] = {
        "update transactions set state = 'PrepareCommit'",
        "update transactions set state = 'other'",
        "delete from transactions",
        "delete from transaction_partitions",
        "update transaction_partitions set topic_id = 'x'",
        "update transaction_offsets set \"offset\" = 6"};

    store(state, "add a 0.0 T0");
    store(state, "offsets a 0.0 T0=5");
    for (size_t i = 0; i < ARRAY_COUNT(edits); i++) {
        assert_int_equal(reload(state, edits[i]), ERR_DAMAGED);
    }
}

static void a_walk_over_all_ids_survives_their_changes(void **state)
{
    struct transactions_cursor cursor = {0};
    struct txn_head head = txn_head_none();
    struct transactions all;
    char seen[8] = "";

    transactions_init(&all);
    for (const char *id = "abcde"; *id != '\0'; id++) {
        head.producer.id++;
        (void)transactions_put(&all, str_sub(id, 1), &head);
    }
    seen[0] = transactions_step(&all, &cursor)->id.ptr[0];
    head.producer.id++;
    (void)transactions_put(&all, STR_LIT("a"), &head);
    seen[1] = transactions_step(&all, &cursor)->id.ptr[0];
    transactions_remove(&all, transactions_find(&all, STR_LIT("b")));
    transactions_remove(&all, transactions_find(&all, STR_LIT("c")));
    head.producer.id++;
    head.state = TXN_ONGOING;
    (void)transactions_put(&all, STR_LIT("d"), &head);
    seen[2] = transactions_step(&all, &cursor)->id.ptr[0];
    seen[3] = transactions_step(&all, &cursor)->id.ptr[0];
    assert_null(transactions_step(&all, &cursor));
    assert_string_equal(seen, "abde");
    transactions_fini(&all);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        WORLD_TEST(offsets_move_with_the_commit_and_go_with_an_abort),
        WORLD_TEST(a_later_commit_reset_or_deletion_wins),
        WORLD_TEST(a_deleted_group_does_not_come_back),
        WORLD_TEST(of_two_transactions_the_later_offset_wins),
        WORLD_TEST(a_topic_is_deleted_under_an_open_transaction),
        WORLD_TEST(the_tables_give_back_each_state),
        WORLD_TEST(the_oldest_id_is_still_the_first_after_a_load),
        WORLD_TEST(edited_tables_are_refused),
        cmocka_unit_test(a_walk_over_all_ids_survives_their_changes),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
