/* lag_changes.c - fuzzes the readers of history.db's changes.
 *
 * The input is read as changes, as a copy, as the last sample, and as one
 * state, because no checksum would fit. The rows of that state must survive
 * being written again. */
#include "base/must.h"
#include "server/lag_history/lag_draft_core.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes);

static void fuzz_last_sample(struct str bytes)
{
    struct lag_draft draft = {0};
    struct lag_draft_row rows[2];
    struct writer out;

    lag_draft_add_topic(&draft, &(struct lag_draft_topic){.name = STR_LIT("t"),
                                                          .created_at = 1,
                                                          .count = 2});
    for (int32_t i = 0; i < 2; i++) {
        rows[i] = lag_draft_make_row(&draft, draft.topics[0], i, 10);
    }
    lag_draft_add_group(&draft, STR_LIT("g"), rows, 2);
    lag_draft_recall(&draft, bytes);
    writer_init(&out, &draft.arena, 64);
    lag_draft_write(&draft, true, &out);
    lag_draft_fini(&draft);
}

/* The state gets a checksum, so that the readers of changes see it. */
static void fuzz_copy(struct str bytes)
{
    struct lag_copy_span span = {1, 2, 1};
    struct arena arena = {0};
    struct lag_copy copy;
    struct writer cut;
    struct writer w;

    writer_init(&cut, &arena, 64);
    must(!lag_copy_read(bytes, &arena, &copy) ||
         lag_changes_cut(copy.changes, 1, 2, &cut));
    writer_init(&w, &arena, 64);
    lag_copy_begin(&w, &(struct lag_copy){.spans = &span, .count = 1});
    for (int64_t at_ms = 0; at_ms < 4; at_ms++) {
        lag_change_write(&w, &(struct lag_change){.at_ms = at_ms,
                                                  .taken_ms = at_ms,
                                                  .state = bytes});
    }
    must(!lag_copy_read(writer_output(&w), &arena, &copy) ||
         lag_changes_cut(copy.changes, 1, 2, &cut));
    arena_reset(&arena);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes)
{
    struct lag_rows rows = lag_rows_of(str_sub(data, bytes));
    struct arena arena = {0};
    struct lag_change change;
    struct reader r;

    fuzz_last_sample(str_sub(data, bytes));
    fuzz_copy(str_sub(data, bytes));
    reader_init(&r, data, bytes);
    while (lag_change_read(&r, &change)) {
        must(change.state.len < bytes);
    }
    while (lag_rows_next(&rows)) {
        struct lag_rows again;
        struct writer w;

        writer_init(&w, &arena, 64);
        lag_state_begin_kind(&w, rows.kind, rows.group_id);
        lag_row_write(&w, &rows.row, NULL);
        again = lag_rows_of(writer_output(&w));
        must(lag_rows_next(&again) && str_eq(again.row.topic, rows.row.topic));
        must(memcmp(again.row.values, rows.row.values,
                    sizeof(rows.row.values)) == 0);
        must(again.kind == rows.kind &&
             again.row.is_resting == rows.row.is_resting);
        lag_row_complete(&again.row, rows.row.values);
        arena_reset(&arena);
    }
    return 0;
}
