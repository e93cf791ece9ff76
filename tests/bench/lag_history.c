/* lag_history.c - fills a history.db with the last week.
 *
 *   lag_history FILE GROUPS PARTITIONS UNUSED
 *
 * Each partition of the busy groups changes in each sample, and has a lag of
 * its number plus 1. The unused groups rest in the same topic, and the broker
 * misses one sample every three hours. */
#include "base/must.h"
#include "server/lag_history/lag_db.h"
#include "server/lag_history/lag_draft_core.h"

#include <stdlib.h>
#include <time.h>

enum {
    MINUTE_MS = 60000,
    WEEK_MS = 7 * 1440 * MINUTE_MS,
    MISS_EVERY_MS = 180 * MINUTE_MS,
};

struct week {
    long groups;
    int32_t partitions;
    long unused;
    struct str resting; /* the states of the unused groups */
};

static void add_groups(struct lag_draft *draft, const struct week *week,
                       int64_t at_ms, long busy, long unused)
{
    struct lag_draft_row *rows =
        arena_array(&draft->arena, (size_t)week->partitions, sizeof(*rows));

    lag_draft_add_topic(draft,
                        &(struct lag_draft_topic){.name = STR_LIT("orders"),
                                                  .created_at = 1,
                                                  .count = week->partitions});
    for (long g = -unused; g < busy; g++) {
        for (int32_t p = 0; p < week->partitions; p++) {
            int64_t *mark;

            rows[p] = lag_draft_make_row(draft, draft->topics[0], p,
                                         at_ms / 1000 + MIN(g, 0L) * 1000);
            rows[p].unread_at = at_ms - 100;
            mark = rows[p].partition->mark.values;
            mark[LAG_OFFSET] = 0;
            mark[LAG_END_OFFSET] = mark[LAG_RECORDS] = at_ms / 1000 + p + 1;
        }
        lag_draft_add_group(draft,
                            g < 0
                                ? arena_printf(&draft->arena, "pod-%032ld", -g)
                                : arena_printf(&draft->arena, "g%04ld", g),
                            rows, (size_t)week->partitions);
        draft->groups[draft->groups_count - 1].has_moved = g >= 0;
    }
}

/* Drafting all unused groups for each sample would take too long. So their
 * states are made once, and the totals count only a stand-in. */
static struct str make_resting(const struct week *week, int64_t at_ms,
                               struct arena *arena)
{
    struct lag_draft draft = {0};
    struct writer groups;
    struct writer all;
    struct reader r;

    add_groups(&draft, week, at_ms, 0, week->unused);
    writer_init(&all, arena, 4096);
    lag_draft_write(&draft, true, &all);
    writer_init(&groups, arena, 4096);
    reader_init(&r, all.start, writer_total(&all));
    for (long g = 1; g < week->unused; g++) {
        writer_bytes(&groups, true, false, reader_bytes(&r, true));
    }
    lag_draft_fini(&draft);
    return writer_output(&groups);
}

static void store_sample(struct lag_db *db, const struct week *week,
                         int64_t at_ms)
{
    struct lag_db_update update = {.now_ms = at_ms, .is_compact = true};
    struct lag_draft draft = {0};
    struct writer sample;

    add_groups(&draft, week, at_ms, week->groups, MIN(week->unused, 1L));
    writer_init(&sample, &draft.arena, week->resting.len + (1 << 16));
    writer_varlong(&sample, at_ms);
    writer_raw(&sample, week->resting.ptr, week->resting.len);
    lag_draft_write(&draft, true, &sample);
    update.sample = writer_output(&sample);
    must(lag_db_write(db, &update, NULL) == ERR_NONE);
    lag_draft_fini(&draft);
}

int main(int argc, char **argv)
{
    struct lag_db db = {
        .every_ms = MINUTE_MS, .keep_ms = WEEK_MS, .bytes_max = 256 << 20};
    int64_t at_ms = (int64_t)time(NULL) / 60 * MINUTE_MS - WEEK_MS;
    struct arena arena = {0};
    struct week week;

    must(argc == 5);
    db.path = argv[1];
    week = (struct week){.groups = strtol(argv[2], NULL, 10),
                         .partitions = (int32_t)strtol(argv[3], NULL, 10),
                         .unused = strtol(argv[4], NULL, 10)};
    week.resting = make_resting(&week, at_ms, &arena);
    for (; at_ms <= (int64_t)time(NULL) * 1000; at_ms += MINUTE_MS) {
        if (week.unused == 0 || at_ms % MISS_EVERY_MS != 0) {
            store_sample(&db, &week, at_ms);
        }
    }
    lag_db_close(&db);
    arena_reset(&arena);
    return 0;
}
