/* lag_history.c - fills a history.db with the last week of busy groups.
 *
 *   lag_history FILE GROUPS PARTITIONS
 *
 * Each partition changes in each sample, and has a lag of its number plus 1. */
#include "base/must.h"
#include "server/lag_history/lag_db.h"

#include <stdlib.h>
#include <time.h>

enum { MINUTE_MS = 60000, WEEK_MS = 7 * 1440 * MINUTE_MS };

static struct str sample_at(int64_t at_ms, long groups, long partitions,
                            struct arena *arena)
{
    struct lag_row row = {.topic = STR_LIT("orders"), .topic_created_at = 1};
    struct writer sample;

    writer_init(&sample, arena, 1 << 16);
    writer_varlong(&sample, at_ms);
    for (long g = 0; g < groups; g++) {
        struct writer state;

        writer_init(&state, arena, 1024);
        lag_state_begin(&state, arena_printf(arena, "g%04ld", g));
        for (row.partition = 0; row.partition < partitions; row.partition++) {
            row.values[LAG_OFFSET] = at_ms / 1000;
            row.values[LAG_RECORDS] = row.partition + 1;
            row.values[LAG_END_OFFSET] = at_ms / 1000 + row.partition + 1;
            row.values[LAG_UNREAD_AT] = at_ms - 100;
            lag_row_write(&state, &row, row.partition == 0 ? NULL : &row);
        }
        writer_bytes(&sample, true, false, writer_output(&state));
    }
    return writer_output(&sample);
}

int main(int argc, char **argv)
{
    struct lag_db db = {
        .every_ms = MINUTE_MS, .keep_ms = WEEK_MS, .bytes_max = 256 << 20};
    int64_t at_ms = (int64_t)time(NULL) / 60 * MINUTE_MS - WEEK_MS;

    must(argc == 4);
    db.path = argv[1];
    for (; at_ms <= (int64_t)time(NULL) * 1000; at_ms += MINUTE_MS) {
        struct arena arena = {0};
        struct lag_db_update update = {
            .sample = sample_at(at_ms, strtol(argv[2], NULL, 10),
                                strtol(argv[3], NULL, 10), &arena),
            .now_ms = at_ms};

        must(lag_db_write(&db, &update, NULL) == ERR_NONE);
        arena_reset(&arena);
    }
    lag_db_close(&db);
    return 0;
}
