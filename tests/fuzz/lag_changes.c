/* lag_changes.c - fuzzes the readers of history.db's changes.
 *
 * The input is read as changes, and as one state, because no checksum would
 * fit. The rows of that state must survive being written again. */
#include "base/must.h"
#include "server/lag_history/lag_sample_core.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes)
{
    struct lag_rows rows = lag_rows_of(str_sub(data, bytes));
    struct arena arena = {0};
    struct lag_change change;
    struct reader r;

    reader_init(&r, data, bytes);
    while (lag_change_read(&r, &change)) {
        must(change.state.len < bytes);
    }
    while (lag_rows_next(&rows)) {
        struct lag_rows again;
        struct writer w;

        writer_init(&w, &arena, 64);
        lag_state_begin(&w, rows.group_id);
        lag_row_write(&w, &rows.row, NULL);
        again = lag_rows_of(writer_output(&w));
        must(lag_rows_next(&again) && str_eq(again.row.topic, rows.row.topic));
        must(memcmp(again.row.values, rows.row.values,
                    sizeof(rows.row.values)) == 0);
        arena_reset(&arena);
    }
    return 0;
}
