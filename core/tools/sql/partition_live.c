/* partition_live.c - partitions as the broker tells them, kept for a query. */
#include "tools/sql/partition_live.h"

#include "base/jsonwrite.h"
#include "base/map.h"
#include "base/mem.h"
#include "base/must.h"
#include "tools/sql/remote_disk.h"

#include <sqlite3.h>
#include <stdio.h>

enum {
    LIVE_LOG_START, /* places in live_names */
    LIVE_HIGH_WATERMARK,
    LIVE_STABLE_OFFSET,
    LIVE_RECORDS_END,
    LIVE_MARKERS_END,
    LIVE_GAPS_END,
    LIVE_BYTES,
    LIVE_LOCAL_START,
    LIVE_TIERED_END,
    LIVE_TIERED_BYTES,
    LIVE_NEWEST_AT,
    LIVE_LAST_READ_AT,
    LIVE_OPENED_END,
    LIVE_LOWEST_READ,
    LIVE_COLUMNS,
    LIVE_TOPICS_SINGLY = 4,       /* then all of them are asked for */
    LIVE_PARTITIONS_MAX = 1 << 20 /* of a topic: a larger index is a mistake */
};

#define NAME(text)                                                             \
    {                                                                          \
        text, sizeof(text) - 1                                                 \
    }
static const struct str live_names[LIVE_COLUMNS] = {
    NAME("log_start"),    NAME("high_watermark"), NAME("last_stable_offset"),
    NAME("records_end"),  NAME("markers_end"),    NAME("gaps_end"),
    NAME("bytes"),        NAME("local_start"),    NAME("tiered_end"),
    NAME("tiered_bytes"), NAME("newest_at"),      NAME("last_read_at"),
    NAME("opened_end"),   NAME("lowest_read")};

/* What live_cells of an unknown value hold. */
#define LIVE_UNKNOWN INT64_MIN

struct live_partition {
    int64_t cells[LIVE_COLUMNS];
    int64_t leader;
    bool is_remote;        /* the local copy lacks committed records */
    bool has_older_broker; /* one of its copies cannot tier */
};

struct live_topic {
    struct str name;
    struct str view_of;
    struct live_partition *partitions; /* by index */
    int64_t count;
    int64_t capacity;
    bool
        is_whole; /* rows that come later are ignored: a query sees one state */
};

/* A function, as SQLite hands it to live_call(). */
struct live_function {
    struct partition_live *live;
    size_t column;
};

struct partition_live {
    const struct sql_source *source;
    struct live_function functions[LIVE_COLUMNS];
    struct arena arena;
    struct map topics;       /* -> struct live_topic, in the arena */
    struct live_topic *last; /* rows of a topic come one after the other */
    struct map disks;        /* node id -> struct remote_disk, in disks_arena */
    struct arena disks_arena;
    size_t asked;
    bool has_all;
    bool has_unknown_lag;
};

static struct live_topic *live_add_topic(struct partition_live *live,
                                         struct str name)
{
    struct live_topic *topic = map_find(&live->topics, name);

    if (topic == NULL) {
        topic = ARENA_NEW(&live->arena, struct live_topic);
        topic->name = arena_str(&live->arena, name);
        (void)map_put(&live->topics, name, topic);
    }
    return topic;
}

/* Room for the partition; what lies between is unknown. */
static struct live_partition *live_add_partition(struct partition_live *live,
                                                 struct live_topic *topic,
                                                 int64_t index)
{
    if (index >= topic->capacity) {
        int64_t capacity = MAX(topic->capacity * 2, index + 1);
        struct live_partition *partitions =
            arena_array(&live->arena, (size_t)capacity, sizeof(partitions[0]));

        for (int64_t i = 0; i < topic->count; i++) {
            partitions[i] = topic->partitions[i];
        }
        topic->partitions = partitions;
        topic->capacity = capacity;
    }
    for (; topic->count <= index; topic->count++) {
        for (size_t i = 0; i < LIVE_COLUMNS; i++) {
            topic->partitions[topic->count].cells[i] = LIVE_UNKNOWN;
        }
    }
    return &topic->partitions[index];
}

/* In a cluster, each copy has a row, and the local row comes last. Offsets and
 * sizes are the leader's. Reads count from all copies: they may have led. */
static void live_merge(struct live_partition *p, const int64_t *cells,
                       const struct jsontree *row)
{
    struct str role = jsontree_member(row, "role")->text;
    int64_t *own = p->cells;

    if ((str_is_null(role) || str_eq(role, STR_LIT("leader"))) &&
        cells[LIVE_HIGH_WATERMARK] >= own[LIVE_HIGH_WATERMARK]) {
        memcpy(own, cells, (LIVE_NEWEST_AT + 1) * sizeof(*own));
        p->leader = jsontree_number(row, "broker");
    }
    own[LIVE_LAST_READ_AT] =
        MAX(own[LIVE_LAST_READ_AT], cells[LIVE_LAST_READ_AT]);
    own[LIVE_OPENED_END] = MAX(own[LIVE_OPENED_END], cells[LIVE_OPENED_END]);
    if (own[LIVE_LOWEST_READ] < 0 ||
        (cells[LIVE_LOWEST_READ] >= 0 &&
         cells[LIVE_LOWEST_READ] < own[LIVE_LOWEST_READ])) {
        own[LIVE_LOWEST_READ] = cells[LIVE_LOWEST_READ];
    }
    /* Above its own high watermark, a follower may hold records that were never
     * committed. */
    p->is_remote = !str_is_null(role) &&
                   (jsontree_member(row, "local")->whole == 0 ||
                    cells[LIVE_HIGH_WATERMARK] < own[LIVE_HIGH_WATERMARK] ||
                    cells[LIVE_LOG_START] > own[LIVE_LOG_START]);
}

/* struct sql_source's row */
static void live_row(void *arg, const struct jsontree *row)
{
    struct partition_live *live = arg;
    struct str topic = STR_NULL;
    struct live_topic *of;
    int64_t cells[LIVE_COLUMNS];
    int64_t index = -1;

    for (size_t i = 0; i < LIVE_COLUMNS; i++) {
        cells[i] = LIVE_UNKNOWN;
    }
    for (const struct jsontree *at = row->first; at != NULL; at = at->next) {
        if (str_eq(at->name, STR_LIT("topic"))) {
            topic = at->text;
        } else if (str_eq(at->name, STR_LIT("partition"))) {
            index = at->whole;
        }
        for (size_t i = 0; i < LIVE_COLUMNS; i++) {
            if (at->kind == JSONTREE_WHOLE && str_eq(at->name, live_names[i])) {
                cells[i] = at->whole;
            }
        }
    }
    if (str_is_null(topic) || index < 0 || index >= LIVE_PARTITIONS_MAX) {
        return;
    }
    if (cells[LIVE_STABLE_OFFSET] == LIVE_UNKNOWN) { /* an older broker */
        cells[LIVE_STABLE_OFFSET] = cells[LIVE_HIGH_WATERMARK];
        cells[LIVE_RECORDS_END] = cells[LIVE_HIGH_WATERMARK];
    }
    of = live_add_topic(live, topic);
    if (!of->is_whole) {
        struct live_partition *p = live_add_partition(live, of, index);

        if (cells[LIVE_LOG_START] != LIVE_UNKNOWN) {
            p->has_older_broker |= cells[LIVE_LOCAL_START] == LIVE_UNKNOWN;
            cells[LIVE_LOCAL_START] =
                MAX(cells[LIVE_LOCAL_START], cells[LIVE_LOG_START]);
            cells[LIVE_TIERED_BYTES] = MAX(cells[LIVE_TIERED_BYTES], 0);
        }
        if (str_is_null(of->view_of)) {
            of->view_of =
                arena_str(&live->arena, jsontree_member(row, "view_of")->text);
        }
        live_merge(p, cells, row);
    }
}

/* Asks for the topic, or for all that are not known yet. */
static enum err live_ask(struct partition_live *live, struct str name,
                         struct why *why)
{
    const struct sql_source *source = live->source;
    struct live_topic *topic;
    enum err err;

    if (live->asked == LIVE_TOPICS_SINGLY) {
        live->has_all = true;
        return source->ask(
            source->arg,
            STR_LIT(
                "{\"verb\":\"live.partitions\",\"views\":true,\"tiers\":true}"),
            live_row, live, why);
    }
    live->asked++;
    err = source->ask(
        source->arg,
        JSON_PRINT(&live->arena, JSON_WORD("verb", "live.partitions"),
                   JSON_BOOL("views", true), JSON_BOOL("tiers", true),
                   JSON_TEXT("topic", name)),
        live_row, live, why);
    topic = live_add_topic(live, name);
    topic->is_whole = true;
    return err;
}

/* The topic; NULL: the broker does not know it. */
static enum err live_find(struct partition_live *live, struct str name,
                          struct live_topic **out, struct why *why)
{
    enum err err = ERR_NONE;

    if (live->last == NULL || !str_eq(live->last->name, name)) {
        live->last = map_find(&live->topics, name);
        if (live->last == NULL && !live->has_all) {
            err = live_ask(live, name, why);
            live->last = map_find(&live->topics, name);
        }
    }
    *out = live->last;
    return err;
}

/* sqlite3_create_function()'s function */
static void live_call(sqlite3_context *context, int count,
                      sqlite3_value **values)
{
    const struct live_function *function = sqlite3_user_data(context);
    const unsigned char *text = sqlite3_value_text(values[0]);
    struct str name = str_sub(text, (size_t)sqlite3_value_bytes(values[0]));
    int64_t index = sqlite3_value_int64(values[1]);
    struct live_topic *topic;
    struct why why = {{0}};

    (void)count;
    if (text == NULL) {
        return; /* NULL */
    }
    if (live_find(function->live, name, &topic, &why) != ERR_NONE) {
        sqlite3_result_error(context, why.text, -1);
        return;
    }
    if (topic != NULL && index >= 0 && index < topic->count &&
        topic->partitions[index].cells[function->column] != LIVE_UNKNOWN) {
        sqlite3_result_int64(context,
                             topic->partitions[index].cells[function->column]);
    } else if (function->column == LIVE_RECORDS_END) {
        function->live->has_unknown_lag = true; /* only `lag` reads it */
    }
}

/* live_note_unknown(): NULL */
static void live_note_unknown(sqlite3_context *context, int count,
                              sqlite3_value **values)
{
    (void)count;
    (void)values;
    ((struct partition_live *)sqlite3_user_data(context))->has_unknown_lag =
        true;
}

static struct disk *live_disk(struct partition_live *live, int64_t broker_id)
{
    struct str key = str_sub(&broker_id, sizeof(broker_id));
    struct remote_disk *remote = map_find(&live->disks, key);

    if (remote == NULL) {
        remote = ARENA_NEW(&live->disks_arena, struct remote_disk);
        *remote = remote_disk_of(live->source, broker_id);
        (void)map_put(&live->disks, key, remote);
    }
    return &remote->disk;
}

enum err partition_live_range(struct partition_live *live, struct str topic,
                              int64_t partition, struct partition_range *out,
                              struct why *why)
{
    struct live_topic *of = NULL;
    enum err err = live_find(live, topic, &of, why);
    const struct live_partition *p;

    if (err) {
        return err;
    }
    if (of == NULL || partition < 0 || partition >= of->count) {
        return ERR_NOT_FOUND;
    }
    p = &of->partitions[partition];
    out->log_start = MAX(p->cells[LIVE_LOG_START], -1);
    out->high_watermark = MAX(p->cells[LIVE_HIGH_WATERMARK], -1);
    out->records_end = MAX(p->cells[LIVE_RECORDS_END], -1);
    out->stable_offset = MAX(p->cells[LIVE_STABLE_OFFSET], -1);
    out->local_start = MAX(p->cells[LIVE_LOCAL_START], -1);
    out->tiered_end = MAX(p->cells[LIVE_TIERED_END], -1);
    out->can_tier = !p->has_older_broker;
    out->remote = p->is_remote ? live_disk(live, p->leader) : NULL;
    out->view_of = of->view_of;
    out->remote_id = p->is_remote ? p->leader : -1;
    return ERR_NONE;
}

struct partition_live *partition_live_open(struct sqlite3 *db,
                                           const struct sql_source *source)
{
    struct partition_live *live = MEM_NEW(struct partition_live);

    live->source = source;
    for (size_t i = 0; i < LIVE_COLUMNS; i++) {
        char name[64];

        live->functions[i] = (struct live_function){live, i};
        snprintf(name, sizeof(name), "live_%s", live_names[i].ptr);
        must(sqlite3_create_function(
                 db, name, 2, SQLITE_UTF8 | SQLITE_INNOCUOUS,
                 &live->functions[i], live_call, NULL, NULL) == SQLITE_OK);
    }
    must(sqlite3_create_function(db, "live_note_unknown", 0,
                                 SQLITE_UTF8 | SQLITE_INNOCUOUS, live,
                                 live_note_unknown, NULL, NULL) == SQLITE_OK);
    return live;
}

bool partition_live_take_unknown_lag(struct partition_live *live)
{
    bool was_unknown = live->has_unknown_lag;

    live->has_unknown_lag = false;
    return was_unknown;
}

void partition_live_forget(struct partition_live *live)
{
    map_fini(&live->topics);
    arena_reset(&live->arena);
    live->topics = (struct map){0};
    live->last = NULL;
    live->asked = 0;
    live->has_all = false;
    live->has_unknown_lag = false;
}

void partition_live_close(struct partition_live *live)
{
    if (live != NULL) {
        partition_live_forget(live);
        map_fini(&live->disks);
        arena_reset(&live->disks_arena);
        mem_free(live);
    }
}
