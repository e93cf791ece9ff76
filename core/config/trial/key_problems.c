/* key_problems.c - see key_problems.h. */
#include "config/trial/key_problems.h"

#include "base/array.h"
#include "config/trial/key_copies_core.h"
#include "config/trial/plan_look_private.h"
#include "config/plan/plan_private.h"
#include "config/plan/plan_warnings.h"
#include "config/trial/streams_apps_core.h"

#include <stdlib.h>

/* All tables share these limits. */
enum {
    TABLES_RECORDS = 200000,
    TABLES_BYTES = 32 << 20,
    TABLE_END_RECORDS_MIN = 20, /* at each end of a partition */
};

struct finder {
    struct plan_look *look;
    struct map streams; /* from streams_apps_find() */
    struct map topics;  /* that are sampled now */
    struct arena *arena;
    struct key_problems found;
};

static void finder_add(struct finder *finder, struct str text,
                       struct str remedy)
{
    *ARRAY_PUSH_LEAN(finder->arena, finder->found.items, finder->found.count) =
        (struct key_problem){text, remedy};
}

/* --- Kafka Streams --- */

/* The running applications that take the topic's keys as they are. */
static size_t finder_list_streams(const struct finder *finder, struct str topic,
                                  struct str **out)
{
    size_t count = 0;

    *out = NULL;
    for (const struct streams_app *app = map_find(&finder->streams, topic);
         app != NULL; app = app->next) {
        if (app->is_running && !app->repartitions) {
            *ARRAY_PUSH_LEAN(finder->arena, *out, count) = app->group_id;
        }
    }
    plan_sort_names(*out, count);
    return count;
}

static void finder_check_source(void *arg, const struct look_topic *used)
{
    struct finder *finder = arg;
    const struct topic *topic = used->topic;
    struct plan_spread spread =
        plan_keys_spread(finder->look, used, map_count(&finder->topics));
    struct str *groups;
    size_t count = finder_list_streams(finder, topic->name, &groups);

    if (spread.stray > 0) {
        finder_add(
            finder,
            arena_printf(
                finder->arena,
                "topic \"%s\": its partitioner %s does not put %d of the last "
                "%d keys where Java's clients do, so joins and aggregations by "
                "key can be wrong in %s",
                topic->name.ptr, topic->partitioner->plugin.ptr, spread.stray,
                spread.keys,
                plan_streams_text(groups, count, finder->arena).ptr),
            STR_LIT(PLAN_STREAMS_REMEDY));
    }
}

static void finder_check_sources(struct finder *finder)
{
    const struct state *state = &finder->look->state;
    struct str name;
    void *apps;

    streams_apps_find(state, finder->arena, &finder->streams);
    for (size_t at = 0; map_next(&finder->streams, &at, &name, &apps);) {
        struct topic *topic = topics_find(&state->topics, name);
        struct str *groups;

        if (topic_has_partitioner(topic) &&
            topic->partitioner->mode == ATTACHMENT_LIVE &&
            finder_list_streams(finder, name, &groups) > 0) {
            (void)map_put(&finder->topics, name, topic);
        }
    }
    plan_usage_each(finder->look, &finder->topics, finder_check_source, finder);
    map_fini(&finder->topics);
    map_fini(&finder->streams);
}

/* --- compacted topics and lookups --- */

struct table_reader {
    struct key_copies copies;
    int32_t partition;
    int64_t records_left;
    int64_t next_offset;
};

/* peek's each */
static bool table_take(void *arg, const struct batch_header *batch,
                       const struct record *record)
{
    struct table_reader *reader = arg;

    if (!str_is_null(record->key)) {
        key_copies_add(&reader->copies,
                       &(struct key_copies_record){
                           .key = record->key,
                           .partition = reader->partition,
                           .timestamp_ms = record_timestamp(batch, record),
                           .is_tombstone = str_is_null(record->value)});
    }
    reader->next_offset = batch->base_offset + record->offset_delta + 1;
    return --reader->records_left > 0;
}

/* A moved key's old value is among the first records of its former partition,
 * and its new value among the last ones of another. So both ends are read.
 * shares: of the limits, for each end. */
static void table_read(const struct plan_look *look,
                       const struct look_topic *used, int64_t shares,
                       struct table_reader *reader)
{
    const struct look_partition *p = &used->partitions[reader->partition];
    int64_t records = MAX(TABLES_RECORDS / shares, TABLE_END_RECORDS_MIN);
    struct arena arena = {0};
    struct peek peek = {.folder = plan_look_folder(look, used->topic,
                                                   reader->partition, &arena),
                        .from = p->local_start,
                        .to = p->stable_end,
                        .skips_aborted = true,
                        .bytes_max = (uint64_t)(TABLES_BYTES / shares),
                        .each = table_take,
                        .arg = reader};

    reader->next_offset = p->local_start;
    for (int end = 0; end < 2 && p->disk != NULL && peek.from < peek.to;
         end++) {
        reader->records_left = records;
        if (peek_records(p->nearest, &peek, NULL) != ERR_NONE) {
            break;
        }
        peek.from = MAX(reader->next_offset, peek.to - records);
    }
    arena_reset(&arena);
}

static void finder_check_table(void *arg, const struct look_topic *used)
{
    struct finder *finder = arg;
    const struct topic *topic = used->topic;
    int64_t shares =
        2 * (int64_t)map_count(&finder->topics) * topic->partitions_count;
    struct table_reader reader = {0};
    struct key_copies_counts counts;

    for (; reader.partition < topic->partitions_count; reader.partition++) {
        table_read(finder->look, used, shares, &reader);
    }
    counts = key_copies_finish(&reader.copies);
    if (counts.outdated == 0) {
        return;
    }
    finder_add(
        finder,
        arena_printf(finder->arena,
                     "topic \"%s\": %d of %d sampled keys %s an old value in "
                     "another partition than %s newest record%s, so readers of "
                     "this table can end with old values",
                     topic->name.ptr, counts.outdated, counts.keys,
                     counts.outdated == 1 ? "has" : "have",
                     counts.outdated == 1 ? "its" : "their",
                     counts.deleted == 0
                         ? ""
                         : arena_printf(finder->arena, " (a deletion for %d)",
                                        counts.deleted)
                               .ptr),
        arena_printf(finder->arena,
                     "copy each key's newest record to a new topic, and give "
                     "all producers one rule, such as the partitioner murmur2; "
                     "`tidemark sql \"select key from records where topic = "
                     "'%s' group by key having count(distinct partition) > "
                     "1\"` lists the keys",
                     topic->name.ptr));
}

/* The tasks of Kafka Streams have a partition each, and may use equal keys.
 * topic: may be NULL. */
static void finder_add_table(struct finder *finder, const struct topic *topic)
{
    if (topic != NULL && topic->partitions_count > 1 &&
        !streams_apps_own_topic(topic->name)) {
        (void)map_put(&finder->topics, topic->name, (void *)(uintptr_t)topic);
    }
}

static void finder_check_tables(struct finder *finder)
{
    const struct topics *topics = &finder->look->state.topics;
    struct topic *topic;

    for (size_t at = 0; topics_next(topics, &at, &topic);) {
        if (!topic->is_lanes &&
            (topic->settings.cleanup_policy & TOPIC_CLEANUP_COMPACT) != 0) {
            finder_add_table(finder, topic);
        }
    }
    for (int32_t i = 0; i < pipelines_count(topics->pipelines); i++) {
        const struct pipeline *pipeline = topics->pipelines->items[i];

        for (int32_t j = 0; j < pipeline->lookups_count; j++) {
            finder_add_table(
                finder, topics_resolve(
                            topics, topics_find(topics, pipeline->lookups[j])));
        }
    }
    plan_usage_each(finder->look, &finder->topics, finder_check_table, finder);
    map_fini(&finder->topics);
}

static int finder_compare(const void *a, const void *b)
{
    return str_cmp(((const struct key_problem *)a)->text,
                   ((const struct key_problem *)b)->text);
}

struct key_problems key_problems_find(struct plan_look *look,
                                      struct arena *arena)
{
    struct finder finder = {.look = look, .arena = arena};

    finder_check_sources(&finder);
    finder_check_tables(&finder);
    if (finder.found.count > 0) {
        qsort(finder.found.items, finder.found.count,
              sizeof(*finder.found.items), finder_compare);
    }
    return finder.found;
}
