/* The audit log's rows: merged, bounded, expired. */
#include "security/audit/audit_db.h"

#include "lib/fixture.h"
#include "io/loop/file.h"
#include <stdio.h>

enum { MINUTE = 60000, DAY = 1440 * MINUTE, KIND_BYTES = 100000 };

struct world {
    char folder[FIXTURE_PATH_BYTES];
    char path[FIXTURE_PATH_BYTES + 16];
    struct audit_db db;
    struct audit_batch batch;
};

static int setup(void **state)
{
    static struct world w;

    fixture_folder(w.folder);
    snprintf(w.path, sizeof(w.path), "%s/audit.db", w.folder);
    w.db = (struct audit_db){
        .path = w.path, .retention_ms = DAY, .kind_bytes_max = KIND_BYTES};
    *state = &w;
    return 0;
}

static int teardown(void **state)
{
    struct world *w = *state;

    audit_db_close(&w->db);
    audit_batch_clear(&w->batch);
    fixture_remove(w->folder);
    return 0;
}

static void add(struct world *w, enum audit_kind kind, const char *address,
                int64_t at_ms)
{
    audit_batch_add(
        &w->batch,
        &(struct audit_event){.kind = kind, .address = str_of(address)}, at_ms);
}

static void flood(struct world *w, enum audit_kind kind, int count,
                  int64_t at_ms)
{
    for (int i = 0; i < count; i++) {
        char address[16];

        snprintf(address, sizeof(address), "%d", i);
        add(w, kind, address, at_ms);
    }
}

static void write_batch(struct world *w, int64_t now_ms)
{
    assert_int_equal(audit_db_write(&w->db, &w->batch, now_ms, NULL), ERR_NONE);
    audit_batch_clear(&w->batch);
}

struct totals {
    int rows;
    int64_t events;
};

static struct totals read_all(struct world *w, enum audit_kind kind,
                              int64_t now_ms)
{
    struct audit_page page = {.kind = kind};
    struct totals totals = {0};

    do {
        assert_int_equal(audit_db_read(&w->db, &page, now_ms, NULL), ERR_NONE);
        for (int32_t i = 0; i < page.count; i++) {
            totals.rows++;
            totals.events += page.events[i].count;
        }
    } while (page.count > 0);
    arena_reset(&page.arena);
    return totals;
}

static void equal_events_of_a_minute_share_a_row(void **state)
{
    struct world *w = *state;

    add(w, AUDIT_DENIED, "[::1]:5000", 1);
    add(w, AUDIT_DENIED, "[::1]:5001", 2);
    assert_true(str_eq(w->batch.first->event.address, STR_LIT("::1")));
    write_batch(w, 2);
    audit_db_close(&w->db);
    add(w, AUDIT_DENIED, "::1", MINUTE - 1);
    add(w, AUDIT_DENIED, "::1", MINUTE);
    write_batch(w, MINUTE);
    assert_int_equal(read_all(w, AUDIT_DENIED, MINUTE).rows, 2);
    assert_int_equal(read_all(w, AUDIT_DENIED, MINUTE).events, 4);
}

static void a_flood_is_counted_in_bounded_memory(void **state)
{
    struct world *w = *state;
    int64_t events = 0;

    flood(w, AUDIT_LOGIN_FAILED, 20000, 1);
    assert_true(arena_used_bytes(&w->batch.arena) < AUDIT_BATCH_BYTES);
    for (const struct audit_row *row = w->batch.first; row != NULL;
         row = row->next) {
        events += row->event.count;
    }
    assert_int_equal(events, 20000);
    add(w, AUDIT_DENIED, "10.0.0.7:1", 1);
    assert_true(str_eq(w->batch.last->event.address, STR_LIT("10.0.0.7")));
}

static void a_flood_pushes_out_only_its_own_kind(void **state)
{
    struct world *w = *state;

    add(w, AUDIT_CHANGE, NULL, 1);
    for (int64_t minute = 0; minute < 3; minute++) {
        flood(w, AUDIT_LOGIN_FAILED, 300, minute * MINUTE);
        write_batch(w, minute * MINUTE);
        audit_db_close(&w->db);
    }
    assert_in_range(read_all(w, AUDIT_LOGIN_FAILED, 0).rows, 300,
                    KIND_BYTES / 256);
    assert_int_equal(read_all(w, AUDIT_CHANGE, 0).rows, 1);
}

static void other_changes_do_not_push_out_those_of_security(void **state)
{
    struct world *w = *state;
    struct audit_page page = {.kind = AUDIT_CHANGE, .principal = STR_LIT("a")};

    audit_batch_add(
        &w->batch,
        &(struct audit_event){.kind = AUDIT_CHANGE,
                              .principal = page.principal,
                              .request = STR_LIT("change_security")},
        1);
    for (int round = 0; round < 2; round++) {
        flood(w, AUDIT_CHANGE, 600, round * MINUTE);
        write_batch(w, MINUTE);
        audit_db_close(&w->db);
    }
    assert_in_range(read_all(w, AUDIT_CHANGE, 0).rows, 300, KIND_BYTES / 256);
    assert_int_equal(audit_db_read(&w->db, &page, 0, NULL), ERR_NONE);
    assert_int_equal(page.count, 1);
    arena_reset(&page.arena);
}

static void busy_clients_do_not_push_out_a_rare_need(void **state)
{
    struct world *w = *state;
    struct audit_page page = {.kind = AUDIT_WOULD_DENY};

    add(w, AUDIT_WOULD_DENY, "weekly", 1);
    for (int64_t minute = 0; minute < 60; minute++) {
        flood(w, AUDIT_WOULD_DENY, 20, minute * MINUTE);
        if (minute % 2 == 1) {
            write_batch(w, minute * MINUTE);
        }
    }
    assert_in_range(read_all(w, AUDIT_WOULD_DENY, 0).rows, 200,
                    KIND_BYTES / 256);
    assert_int_equal(audit_db_read(&w->db, &page, 0, NULL), ERR_NONE);
    assert_true(str_eq(page.events[0].address, STR_LIT("weekly")));
    arena_reset(&page.arena);
}

static void the_limit_counts_the_escapes_of_json(void **state)
{
    struct world *w = *state;
    char text[1001] = "";

    memset(text, 1, 1000);
    add(w, AUDIT_LOGIN_FAILED, text, 1);
    assert_true(audit_row_bytes(w->batch.first) > 6000);
}

static void a_deleted_file_is_created_again(void **state)
{
    struct world *w = *state;

    add(w, AUDIT_LOGIN, NULL, 1);
    write_batch(w, 1);
    assert_int_equal(disk_remove(disk_real(), w->path, NULL), ERR_NONE);
    add(w, AUDIT_DENIED, NULL, 1);
    write_batch(w, 1);
    audit_db_close(&w->db);
    assert_int_equal(read_all(w, AUDIT_DENIED, 1).rows, 1);
}

static void expired_rows_are_hidden_and_then_deleted(void **state)
{
    struct world *w = *state;

    add(w, AUDIT_LOGIN, NULL, 1);
    write_batch(w, 1);
    assert_int_equal(read_all(w, AUDIT_LOGIN, DAY).rows, 1);
    assert_int_equal(read_all(w, AUDIT_LOGIN, DAY + 2).rows, 0);
    write_batch(w, DAY + 2);
    assert_int_equal(read_all(w, AUDIT_LOGIN, 1).rows, 0);
}

static void a_damaged_file_is_replaced(void **state)
{
    struct world *w = *state;
    char rubbish[4096] = "not a database";

    assert_int_equal(
        disk_replace(disk_real(), w->path, rubbish, sizeof(rubbish), NULL),
        ERR_NONE);
    add(w, AUDIT_LOGIN, NULL, 1);
    assert_int_equal(audit_db_write(&w->db, &w->batch, 1, NULL), ERR_DAMAGED);
    write_batch(w, 1);
    assert_int_equal(read_all(w, AUDIT_LOGIN, 1).rows, 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(equal_events_of_a_minute_share_a_row,
                                        setup, teardown),
        cmocka_unit_test_setup_teardown(a_flood_is_counted_in_bounded_memory,
                                        setup, teardown),
        cmocka_unit_test_setup_teardown(a_flood_pushes_out_only_its_own_kind,
                                        setup, teardown),
        cmocka_unit_test_setup_teardown(
            expired_rows_are_hidden_and_then_deleted, setup, teardown),
        cmocka_unit_test_setup_teardown(
            other_changes_do_not_push_out_those_of_security, setup, teardown),
        cmocka_unit_test_setup_teardown(
            busy_clients_do_not_push_out_a_rare_need, setup, teardown),
        cmocka_unit_test_setup_teardown(the_limit_counts_the_escapes_of_json,
                                        setup, teardown),
        cmocka_unit_test_setup_teardown(a_deleted_file_is_created_again, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(a_damaged_file_is_replaced, setup,
                                        teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
