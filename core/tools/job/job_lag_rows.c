/* job_lag_rows.c - reads the rows of `lag` for a sample.
 *
 * The view costs microseconds a row, so only the groups that need its rules go
 * through it: those with members, queues, pipelines, and the readers of views.
 * The rows of all others are their stored offsets. A group that consumers have
 * joined also has a row for each other partition of those topics. */
#include "tools/job/job_lag_private.h"

#include "base/array.h"
#include "io/loop/clock.h"
#include "metadata/model/pipeline_core.h"

/* Below feature level 8 there is no view_of, and the outer query supplies it.
 */
#define ROWS_VIEWS                                                             \
    "(select name from (select (select name from main.topics where name = "    \
    "t.name and view_of is not null) as name from main.topics t, (select "     \
    "null as view_of)) where name is not null)"

#define ROWS_TOPICS                                                            \
    "select name, created_at, partitions, name in " ROWS_VIEWS                 \
    " from main.topics order by name"

/* The second column is an enum rows_class. */
#define ROWS_CLASSES                                                           \
    "select group_id, iif(protocol_type = 'share', 3, 1) from main.groups "    \
    "where protocol_type in ('consumer', 'share') "                            \
    "union all select distinct group_id, 2 from main.group_members "           \
    "union all select distinct group_id, 2 from main.offsets "                 \
    "where group_id glob '" PIPELINE_ID_PREFIX "*' "                           \
    "union all select distinct group_id, 2 from main.offsets "                 \
    "where exists " ROWS_VIEWS " and topic in " ROWS_VIEWS " "                 \
    "union all select distinct group_id, 3 from queue_positions"

#define ROWS_STORED                                                            \
    "select group_id, topic, partition, \"offset\" from main.offsets "         \
    "order by 1, 2, 3"

/* The values have the order of enum lag_value. Only a position that differs
 * from the offset needs the view's behind_ms. */
#define ROWS_VIEWED                                                            \
    "select group_id, topic, partition, \"offset\", end_offset, lag, lost, "   \
    "%s, now() from lag %.*s order by 1, 2, 3"
#define ROWS_BEHIND                                                            \
    "case when topic in " ROWS_VIEWS " or \"offset\" is null and group_id in " \
    "(select group_id from main.groups where protocol_type = 'share') "        \
    "then behind_ms end"

enum { ROWS_FILTER_BYTES_MAX = 512 << 10 }; /* half of the longest query */

enum {
    COLUMN_GROUP,
    COLUMN_TOPIC,
    COLUMN_PARTITION,
    COLUMN_VALUES,
    COLUMN_NOW = COLUMN_VALUES + LAG_VALUES,
};

/* The highest one of a group counts. */
enum rows_class { ROWS_PLAIN, ROWS_JOINED, ROWS_NEEDS_VIEW, ROWS_QUEUE };

struct rows_builder {
    struct lag_draft *draft;
    struct arena arena;
    struct map classes; /* group id -> enum rows_class */
    /* The names of the groups for the view, as SQL. SQLite looks up only
     * constant names in the stored tables, and reads all rows otherwise. */
    struct writer names;
    bool is_viewed; /* the running query is ROWS_VIEWED */
    int64_t taken_ms;

    struct str group_id; /* of the last row; null: there was none */
    enum rows_class class;
    struct lag_draft_topic *topic; /* NULL: it is not known */
    int32_t next_index;            /* behind the last row's partition */
    struct lag_draft_row *items;   /* of that group */
    size_t count;
    size_t capacity;
};

/* struct sql_sink's columns. The query has its snapshot of the offsets. */
static void rows_begin(void *arg, const struct str *names, size_t count)
{
    struct rows_builder *rows = arg;

    (void)names;
    (void)count;
    rows->taken_ms = clock_now_us() / 1000 + 1;
    rows->group_id = STR_NULL;
    rows->topic = NULL;
    rows->count = 0;
}

static bool rows_take_topic(void *arg, const struct sql_value *values,
                            size_t count)
{
    (void)count;
    lag_draft_add_topic(
        ((struct rows_builder *)arg)->draft,
        &(struct lag_draft_topic){.name = values[0].bytes,
                                  .created_at = values[1].whole,
                                  .count = (int32_t)values[2].whole,
                                  .is_view = values[3].whole != 0});
    return true;
}

/* The name goes in as bytes, so it needs no quoting. */
static void rows_add_name(struct writer *names, struct str id)
{
    static const char digits[] = "0123456789abcdef";
    struct str begin =
        writer_total(names) == 0 ? STR_LIT("cast(x'") : STR_LIT(",cast(x'");

    writer_raw(names, begin.ptr, begin.len);
    for (size_t i = 0; i < id.len; i++) {
        writer_u8(names, (uint8_t)digits[(uint8_t)id.ptr[i] >> 4]);
        writer_u8(names, (uint8_t)digits[(uint8_t)id.ptr[i] & 15]);
    }
    writer_raw(names, "' as text)", strlen("' as text)"));
}

static bool rows_take_class(void *arg, const struct sql_value *values,
                            size_t count)
{
    struct rows_builder *rows = arg;
    enum rows_class *class = map_find(&rows->classes, values[0].bytes);
    enum rows_class found = (enum rows_class)values[1].whole;

    (void)count;
    if (class == NULL) {
        class = ARENA_NEW(&rows->arena, enum rows_class);
        (void)map_put(&rows->classes, values[0].bytes, class);
    }
    if (*class < ROWS_NEEDS_VIEW && found >= ROWS_NEEDS_VIEW) {
        rows_add_name(&rows->names, values[0].bytes);
    }
    *class = MAX(*class, found);
    return true;
}

static struct lag_draft_row *rows_append(struct rows_builder *rows,
                                         int32_t index, int64_t offset)
{
    struct lag_draft_row *row =
        ARRAY_PUSH(&rows->arena, rows->items, rows->count, rows->capacity);

    *row = lag_draft_make_row(rows->draft, rows->topic, index, offset);
    rows->next_index = index + 1;
    return row;
}

/* Adds the partitions without an offset, up to this one. */
static void rows_fill(struct rows_builder *rows, int32_t end)
{
    while (rows->class == ROWS_JOINED && rows->topic != NULL &&
           rows->next_index < MIN(end, rows->topic->count)) {
        (void)rows_append(rows, rows->next_index, LAG_NULL);
    }
}

static void rows_end_group(struct rows_builder *rows)
{
    rows_fill(rows, INT32_MAX);
    lag_draft_add_group(rows->draft, rows->group_id, rows->items, rows->count);
    rows->topic = NULL;
    rows->count = 0;
}

static int64_t rows_number(const struct sql_value *value)
{
    return value->kind == SQL_WHOLE ? value->whole : LAG_NULL;
}

static const int64_t *rows_copy_values(struct rows_builder *rows,
                                       const struct sql_value *values)
{
    int64_t *copy = arena_array(&rows->draft->arena, LAG_VALUES, sizeof(*copy));

    for (int i = 0; i < LAG_VALUES; i++) {
        copy[i] = rows_number(&values[COLUMN_VALUES + i]);
    }
    if (copy[LAG_UNREAD_AT] > 0) {
        copy[LAG_UNREAD_AT] =
            MAX(values[COLUMN_NOW].whole - copy[LAG_UNREAD_AT], (int64_t)1);
    }
    return copy;
}

/* A partition that was created since the topics were read is left out. */
static bool rows_take_row(void *arg, const struct sql_value *values,
                          size_t count)
{
    struct rows_builder *rows = arg;
    struct str id = values[COLUMN_GROUP].bytes;
    struct str name = values[COLUMN_TOPIC].bytes;
    int32_t index = (int32_t)values[COLUMN_PARTITION].whole;
    struct lag_draft_row *row;

    (void)count;
    if (str_is_null(rows->group_id) || !str_eq(id, rows->group_id)) {
        const enum rows_class *class = map_find(&rows->classes, id);

        rows_end_group(rows);
        rows->group_id = arena_str(&rows->arena, id);
        rows->class = class == NULL ? ROWS_PLAIN : *class;
    }
    if ((rows->class >= ROWS_NEEDS_VIEW) != rows->is_viewed) {
        return true;
    }
    if (rows->topic == NULL || !str_eq(name, rows->topic->name)) {
        rows_fill(rows, INT32_MAX);
        rows->topic = lag_draft_find_topic(rows->draft, name);
        rows->next_index = 0;
    }
    if (rows->topic == NULL || index < 0 || index >= rows->topic->count) {
        return true;
    }
    rows_fill(rows, index);
    row = rows_append(rows, index, rows_number(&values[COLUMN_VALUES]));
    if (rows->is_viewed &&
        (rows->class == ROWS_QUEUE || rows->topic->is_view)) {
        row->values = rows_copy_values(rows, values);
    }
    return true;
}

static enum err rows_run(struct rows_builder *rows, struct sql *sql,
                         struct str text,
                         bool (*take)(void *, const struct sql_value *, size_t),
                         struct why *why)
{
    struct sql_sink sink = {rows_begin, take, rows, NULL};
    struct sql_mistake mistake;
    enum err err = sql_run(sql, text, &sink, &mistake);

    if (err) {
        *why = mistake.why;
    } else {
        rows_end_group(rows);
    }
    return err;
}

static enum err rows_read_view(struct rows_builder *rows, struct sql *sql,
                               const char *behind, struct why *why)
{
    struct str names = writer_output(&rows->names);
    struct str filter =
        names.len > ROWS_FILTER_BYTES_MAX
            ? STR_LIT("")
            : arena_printf(&rows->arena, "where group_id in (%.*s)",
                           STR_ARG(names));

    rows->draft->groups = NULL;
    rows->draft->groups_count = 0;
    return rows_run(
        rows, sql,
        arena_printf(&rows->arena, ROWS_VIEWED, behind, STR_ARG(filter)),
        rows_take_row, why);
}

enum err job_lag_read_rows(struct sql *sql, struct lag_draft *draft,
                           int64_t *taken_ms, struct why *why)
{
    struct rows_builder rows = {.draft = draft, .is_viewed = true};
    enum err err;

    writer_init(&rows.names, &rows.arena, 4096);
    err = rows_run(&rows, sql, STR_LIT(ROWS_TOPICS), rows_take_topic, why);
    err =
        err ? err
            : rows_run(&rows, sql, STR_LIT(ROWS_CLASSES), rows_take_class, why);
    /* One damaged batch fails behind_ms, and must not cost the offsets. */
    if (!err && writer_total(&rows.names) > 0 &&
        rows_read_view(&rows, sql, ROWS_BEHIND, why) != ERR_NONE) {
        err = rows_read_view(&rows, sql, "null", why);
    }
    rows.is_viewed = false;
    err = err ? err
              : rows_run(&rows, sql, STR_LIT(ROWS_STORED), rows_take_row, why);
    *taken_ms = rows.taken_ms;
    map_fini(&rows.classes);
    arena_reset(&rows.arena);
    return err;
}
