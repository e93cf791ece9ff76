/* plan_usage.c - who uses the topics that would go, or get more partitions.
 *
 * Clients place a record by the hash of its key and the number of partitions.
 * With another number some keys go to another partition, where their records
 * lose the order with the older ones. How many, the latest records tell. */
#include "plan/plan_look_private.h"

#include "base/mem.h"
#include "base/murmur2.h"
#include "inspect/peek.h"

enum {
    USAGE_RECORDS = 10000,   /* that are read of a topic ... */
    USAGE_RECORDS_MIN = 100, /* ... but fewer of many topics */
    USAGE_RECORDS_IN_ALL = 200000,
    USAGE_BYTES_IN_ALL = 128 << 20,
};

/* A topic with an item. */
struct usage_topic {
    struct plan_item *item;
    const struct topic *topic;
    struct plan_partition *partitions;
};

/* Whether the clients decide where records go: a plugin that does so has its
 * own rules. */
static bool usage_is_by_clients(const struct topic *topic)
{
    return topic->partitioner == NULL ||
           str_is_null(topic->partitioner->plugin) ||
           topic->partitioner->mode != ATTACHMENT_LIVE;
}

void plan_look_take(struct plan_look *look,
                    const struct plan_partition *partition)
{
    struct usage_topic *used = map_find(&look->used, partition->topic);

    if (used == NULL || partition->index < 0 ||
        partition->index >= used->topic->partitions_count) {
        return;
    }
    used->item->last_read_ms =
        MAX(used->item->last_read_ms, partition->last_read_ms);
    if (partition->is_follower) {
        return;
    }
    used->partitions[partition->index] = *partition;
    if (partition->bytes >= 0) {
        used->item->bytes = MAX(used->item->bytes, 0) + partition->bytes;
    }
}

/* Groups that have read topics which would go. */
static void usage_count_groups(struct plan_look *look)
{
    const struct offsets_group *group;
    size_t at = 0;

    while (offsets_next(&look->state.offsets, &at, &group)) {
        for (int32_t i = 0; i < group->count; i++) {
            const struct offsets_topic *read = &group->topics[i];
            const struct topic *topic =
                topics_find_id(&look->state.topics, read->topic_id);
            struct usage_topic *used =
                topic == NULL ? NULL : map_find(&look->used, topic->name);

            if (used == NULL) {
                continue;
            }
            used->item->groups++;
            for (int32_t j = 0; j < read->count; j++) {
                used->item->last_read_ms = MAX(used->item->last_read_ms,
                                               read->items[j].committed_at_ms);
            }
        }
    }
}

/* peek_records()'s */
static bool usage_count_key(void *arg, const struct record *record)
{
    struct plan_item *item = arg;

    if (!str_is_null(record->key)) {
        item->keys++;
        item->keys_moved += murmur2_partition(record->key, item->from) !=
                            murmur2_partition(record->key, item->to);
    }
    return true;
}

/* Reads the latest records: of each partition so large a part as of the whole
 * topic, so that busy partitions count more. */
static void usage_count_keys(const struct plan_look *look,
                             const struct usage_topic *used, int64_t records,
                             uint64_t bytes)
{
    int32_t count = used->topic->partitions_count;
    int64_t all = 0;

    for (int32_t i = 0; i < count; i++) {
        all += used->partitions[i].end - used->partitions[i].start;
    }
    for (int32_t i = 0; i < count && all > 0; i++) {
        const struct plan_partition *p = &used->partitions[i];
        double part = (double)(p->end - p->start) / (double)all;
        int64_t wanted = all <= records
                             ? p->end - p->start
                             : (int64_t)(part * (double)records + 0.5);
        char *folder = mem_printf("%s/log/%.*s-%d", look->folder,
                                  STR_ARG(used->topic->name), (int)i);
        struct peek peek = {.folder = folder,
                            .from = MAX(p->end - wanted, p->start),
                            .to = p->end,
                            .bytes_max = (uint64_t)(part * (double)bytes),
                            .each = usage_count_key,
                            .arg = used->item};

        if (peek.from < peek.to) {
            /* What cannot be read does not count. */
            (void)!peek_records(disk_real(), &peek, NULL);
        }
        mem_free(folder);
    }
}

static size_t usage_collect(struct plan_look *look, struct plan_item *items,
                            size_t count, struct arena *arena)
{
    size_t growing = 0;

    for (size_t i = 0; i < count; i++) {
        struct usage_topic *used;

        if (items[i].kind != PLAN_DELETE && items[i].kind != PLAN_PARTITIONS) {
            continue;
        }
        used = ARENA_NEW(arena, struct usage_topic);
        used->item = &items[i];
        used->topic = topics_find(&look->state.topics, items[i].topic);
        used->partitions =
            arena_array(arena, (size_t)used->topic->partitions_count,
                        sizeof(used->partitions[0]));
        (void)map_put(&look->used, items[i].topic, used);
        growing += items[i].kind == PLAN_PARTITIONS;
    }
    return growing;
}

static void usage_ask(struct plan_look *look, struct arena *arena)
{
    struct str *names =
        arena_array(arena, map_count(&look->used), sizeof(*names));
    size_t count = 0;
    size_t at = 0;
    struct str name;
    void *used;

    while (map_next(&look->used, &at, &name, &used)) {
        names[count++] = name;
    }
    look->ask(look, names, count);
}

void plan_look_at_usage(struct plan_look *look, struct plan_item *items,
                        size_t count)
{
    struct arena arena = {0};
    size_t growing = usage_collect(look, items, count, &arena);
    struct str name;
    size_t at = 0;
    void *value;

    if (map_count(&look->used) > 0 && look->ask != NULL) {
        usage_ask(look, &arena);
    }
    if (map_count(&look->used) > growing) {
        usage_count_groups(look);
    }
    while (map_next(&look->used, &at, &name, &value)) {
        struct usage_topic *used = value;
        int64_t records = USAGE_RECORDS_IN_ALL / (int64_t)MAX(growing, 1);

        if (used->item->kind == PLAN_PARTITIONS &&
            usage_is_by_clients(used->topic)) {
            usage_count_keys(
                look, used, MIN(MAX(records, USAGE_RECORDS_MIN), USAGE_RECORDS),
                USAGE_BYTES_IN_ALL / MAX(growing, 1));
        }
    }
    map_fini(&look->used);
    arena_reset(&arena);
}
