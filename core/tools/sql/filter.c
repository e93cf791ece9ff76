/* filter.c - see filter.h. */
#include "tools/sql/filter.h"

#include "metadata/model/attachment_core.h"
#include "base/mem.h"
#include "coordinator/consumer/embedded_core.h"
#include "metadata/model/label_core.h"
#include "tools/sql/table_rules.h"

#include <sqlite3.h>

struct filter {
    struct sql_source filtered;
    const struct sql_source *source;
    const struct sql_viewer *viewer;
    sqlite3 *stored;
    sqlite3 *copy;
    bool reads_topics; /* the query that runs */
    bool reads_groups;
};

/* --- rows of the broker --- */

struct filter_answer {
    const struct sql_viewer *viewer;
    void (*row)(void *arg, const struct jsontree *row);
    void *arg;
};

/* A copy of the row whose "assignment" and "target" lack the hidden topics. */
static struct jsontree filter_assignment(const struct jsontree *row,
                                         const struct sql_viewer *viewer,
                                         struct arena *arena)
{
    struct jsontree copy = *row;

    for (struct jsontree **at = &copy.first; *at != NULL; at = &(*at)->next) {
        struct jsontree *member = ARENA_NEW(arena, struct jsontree);
        struct jsontree **end = &member->first;

        *member = **at;
        *at = member;
        if (!str_eq(member->name, STR_LIT("assignment")) &&
            !str_eq(member->name, STR_LIT("target"))) {
            continue;
        }
        for (const struct jsontree *topic = member->first; topic != NULL;
             topic = topic->next) {
            if (row_topic_is_shown(topic->name, viewer)) {
                *end = ARENA_NEW(arena, struct jsontree);
                **end = *topic;
                end = &(*end)->next;
            }
        }
        *end = NULL;
    }
    return copy;
}

static void filter_row(void *arg, const struct jsontree *row)
{
    const struct filter_answer *answer = arg;
    struct row_names names = {0};
    struct arena arena = {0};
    struct jsontree shown = *row;

    for (const struct jsontree *at = row->first; at != NULL; at = at->next) {
        row_names_take(&names, at->name, at->text);
    }
    if (!row_names_are_shown(&names, answer->viewer)) {
        return;
    }
    if (jsontree_member(row, "assignment")->first != NULL ||
        jsontree_member(row, "target")->first != NULL) {
        shown = filter_assignment(row, answer->viewer, &arena);
    }
    answer->row(answer->arg, &shown);
    arena_reset(&arena);
}

/* struct sql_source's ask */
static enum err filter_ask(void *arg, struct str request,
                           void (*row)(void *row_arg,
                                       const struct jsontree *row),
                           void *row_arg, struct why *why)
{
    const struct filter *filter = arg;
    struct filter_answer answer = {filter->viewer, row, row_arg};

    return filter->source->ask(filter->source->arg, request, filter_row,
                               &answer, why);
}

const struct sql_source *filter_source(const struct filter *filter)
{
    return &filter->filtered;
}

/* --- stored rows --- */

/* Found once for a table, because it can have a million rows. */
struct filter_column {
    struct str name;   /* as row_names_take() knows it */
    bool is_resource;  /* row_names_take() needs it */
    bool names_change; /* config_history.name */
    bool names_config; /* topic_configs.name */
    int view_of;       /* the column with a view's source, if this column tells
                          about that source; otherwise -1 */
};

/* A table that is being copied. */
struct filter_table {
    const struct table_rule *rule;
    sqlite3_stmt *row;
    sqlite3_stmt *insert;
    struct filter_column *columns;
    int count;
    bool has_configs; /* each row has a config of a topic or group */
};

static void filter_find_columns(struct filter_table *table, struct arena *arena)
{
    bool is_history = strcmp(table->rule->table, "config_history") == 0;
    bool is_configs = strcmp(table->rule->table, "topic_configs") == 0;

    table->has_configs = is_history || is_configs ||
                         strcmp(table->rule->table, "group_configs") == 0;
    table->count = sqlite3_column_count(table->row);
    table->columns =
        arena_array(arena, (size_t)table->count, sizeof(*table->columns));
    for (int i = 0; i < table->count; i++) {
        struct filter_column *column = &table->columns[i];
        struct str name =
            arena_str(arena, str_of(sqlite3_column_name(table->row, i)));
        bool is_name = str_eq(name, STR_LIT("name"));

        column->name =
            is_name && table->rule->name_is_topic ? STR_LIT("topic") : name;
        column->is_resource = row_names_need(column->name);
        column->names_change = is_name && is_history;
        column->names_config = is_name && is_configs;
        column->view_of = str_eq(name, STR_LIT("view_of")) ? i : -1;
        if (str_eq(name, STR_LIT("view_definition"))) {
            column->view_of = i - 1; /* it follows view_of */
        }
    }
}

static struct str filter_bytes(sqlite3_stmt *row, int column)
{
    const void *bytes = sqlite3_column_blob(row, column);

    return str_sub(bytes == NULL ? "" : bytes,
                   (size_t)sqlite3_column_bytes(row, column));
}

/* Whether this value of config_history.name stands for a plugin or a view. Such
 * a row has its options or its source, and so needs the right of the plugin
 * tables. */
static bool filter_is_plugin_change(struct str name)
{
    return str_eq(name, STR_LIT("partitioner")) ||
           str_eq(name, STR_LIT("shadow_partitioner")) ||
           str_eq(name, STR_LIT("serializers")) ||
           str_eq(name, STR_LIT("processor")) ||
           str_eq(name, STR_LIT("pipeline")) || str_eq(name, STR_LIT("view")) ||
           attachment_matches(STR_LIT("assignor *"), name) ||
           attachment_matches(STR_LIT("queue *"), name);
}

bool filter_shows_config(const struct sql_viewer *viewer,
                         enum acl_resource resource, struct str name,
                         bool is_label)
{
    return viewer == NULL || is_label || viewer->may_alter_cluster ||
           viewer->may_describe_configs(viewer->arg, resource, name);
}

static bool filter_shows_row(const struct filter *filter,
                             const struct filter_table *table)
{
    struct row_names names = {0};
    bool is_label = false; /* it needs only the right to describe the topic */

    for (int i = 0; i < table->count; i++) {
        const struct filter_column *column = &table->columns[i];
        int type =
            column->is_resource || column->names_change || column->names_config
                ? sqlite3_column_type(table->row, i)
                : SQLITE_NULL;

        if (type != SQLITE_TEXT && type != SQLITE_BLOB) {
            continue;
        }
        if (column->names_change && !filter->viewer->may_alter_cluster &&
            filter_is_plugin_change(filter_bytes(table->row, i))) {
            return false;
        }
        is_label |=
            column->names_config && label_is(filter_bytes(table->row, i));
        row_names_take(&names, column->name, filter_bytes(table->row, i));
    }
    if (table->has_configs &&
        !filter_shows_config(
            filter->viewer, str_is_null(names.group_id) ? ACL_TOPIC : ACL_GROUP,
            str_is_null(names.group_id) ? names.topic : names.group_id,
            is_label)) {
        return false;
    }
    return row_names_are_shown(&names, filter->viewer);
}

/* A consumer's assignment with only the shown topics, which `lag` needs. It
 * lacks the user data, which may name any topic. Empty: no topic is left. */
static struct str filter_stored_assignment(const struct filter *filter,
                                           struct str bytes,
                                           struct arena *arena)
{
    struct consumer_protocol_assignment assignment;
    int32_t count = 0;
    struct writer w;

    if (!embedded_read_assignment(bytes, arena, &assignment)) {
        return STR_LIT("");
    }
    for (int32_t i = 0; i < assignment.assigned_partitions_count; i++) {
        if (row_topic_is_shown(assignment.assigned_partitions[i].topic,
                               filter->viewer)) {
            assignment.assigned_partitions[count++] =
                assignment.assigned_partitions[i];
        }
    }
    assignment.assigned_partitions_count = count;
    assignment.user_data = STR_NULL;
    writer_init(&w, arena, 64);
    writer_i16(&w, 0);
    consumer_protocol_assignment_encode(&w, 0, &assignment);
    return count == 0 ? STR_LIT("") : writer_output(&w);
}

/* Bytes can hold anything, such as sealed keys, or topics in the subscription
 * of a member. So they are hidden unless a rule here shows them. */
static struct str filter_shown_bytes(const struct filter *filter,
                                     const struct table_rule *rule,
                                     sqlite3_stmt *row, int column,
                                     struct arena *arena)
{
    struct str bytes = filter_bytes(row, column);
    bool is_member = strcmp(rule->table, "group_members") == 0;

    if ((is_member && filter->viewer->is_superuser) ||
        strcmp(rule->table, "plugin_errors") == 0) {
        return bytes;
    }
    return is_member &&
                   strcmp(sqlite3_column_name(row, column), "assignment") == 0
               ? filter_stored_assignment(filter, bytes, arena)
               : STR_LIT("");
}

/* Whether the column tells about the source of a view, and the viewer may not
 * describe that source. */
static bool filter_hides_source(const struct filter *filter,
                                const struct filter_table *table, int column)
{
    int of = table->columns[column].view_of;

    return of >= 0 && sqlite3_column_type(table->row, of) == SQLITE_TEXT &&
           !row_topic_is_shown(filter_bytes(table->row, of), filter->viewer);
}

/* The bound bytes stay valid until the next row is read or the arena is reset.
 */
static int filter_bind(const struct filter *filter,
                       const struct filter_table *table, int i,
                       struct arena *arena)
{
    sqlite3_value *value = sqlite3_column_value(table->row, i);
    int type = sqlite3_value_type(value);
    struct str bytes;

    if (type == SQLITE_BLOB) {
        bytes = filter_shown_bytes(filter, table->rule, table->row, i, arena);
        return sqlite3_bind_blob64(table->insert, i + 1, bytes.ptr, bytes.len,
                                   SQLITE_STATIC);
    }
    if (filter_hides_source(filter, table, i)) {
        return sqlite3_bind_text(table->insert, i + 1, "", 0, SQLITE_STATIC);
    }
    if (type == SQLITE_TEXT) {
        bytes = filter_bytes(table->row, i);
        return sqlite3_bind_text64(table->insert, i + 1, bytes.ptr, bytes.len,
                                   SQLITE_STATIC, SQLITE_UTF8);
    }
    return sqlite3_bind_value(table->insert, i + 1, value);
}

static int filter_insert(const struct filter *filter,
                         const struct filter_table *table)
{
    struct arena arena = {0};
    int rc = SQLITE_OK;

    for (int i = 0; i < table->count && rc == SQLITE_OK; i++) {
        rc = filter_bind(filter, table, i, &arena);
    }
    if (rc == SQLITE_OK) {
        (void)sqlite3_step(table->insert);
        rc = sqlite3_reset(table->insert);
    }
    arena_reset(&arena);
    return rc;
}

/* Makes SQLite read only the rows of the viewer's only_topic and only_group.
 * Tables are sorted by these names, so the size of the cluster matters little.
 */
static int filter_narrow(const struct filter *filter,
                         struct filter_table *table)
{
    struct str topic = filter->viewer->only_topic;
    struct str group = filter->viewer->only_group;
    sqlite3_str *text = sqlite3_str_new(filter->stored);
    const char *or_view = "";
    int rc;

    sqlite3_str_appendf(text, "%s where 1", sqlite3_sql(table->row));
    for (int i = 0; i < table->count; i++) {
        struct str name = table->columns[i].name;

        if (!str_is_null(group) && str_eq(name, STR_LIT("group_id"))) {
            sqlite3_str_appendall(text, " and group_id = ?2");
        } else if (!str_is_null(topic) && str_eq(name, STR_LIT("topic")) &&
                   !table->rule->name_is_topic) {
            sqlite3_str_appendall(text, " and topic = ?1");
        } else if (table->columns[i].view_of == i &&
                   row_topic_is_shown(topic, filter->viewer)) {
            or_view = " or view_of = ?1";
        }
    }
    if (!str_is_null(topic) && table->rule->name_is_topic) {
        sqlite3_str_appendf(text, " and (name in (?1, ?1 || '.dlq')%s)",
                            or_view);
    }
    sqlite3_finalize(table->row);
    table->row = NULL;
    rc = sqlite3_str_errcode(text);
    rc = rc ? rc
            : sqlite3_prepare_v2(filter->stored, sqlite3_str_value(text), -1,
                                 &table->row, NULL);
    sqlite3_free(sqlite3_str_finish(text));
    for (int i = 1; !rc && i <= sqlite3_bind_parameter_count(table->row); i++) {
        struct str name = i == 1 ? topic : group;

        rc = sqlite3_bind_text64(table->row, i, name.ptr, name.len,
                                 SQLITE_STATIC, SQLITE_UTF8);
    }
    return rc;
}

static int filter_prepare(const struct filter *filter,
                          struct filter_table *table, struct arena *arena)
{
    const char *name = table->rule->table;
    struct str query = arena_printf(arena, "select * from \"%s\"", name);
    int rc =
        sqlite3_prepare_v2(filter->stored, query.ptr, -1, &table->row, NULL);
    sqlite3_str *text = sqlite3_str_new(filter->copy);

    filter_find_columns(table, arena);
    sqlite3_str_appendf(text, "insert into main.\"%s\" values (?", name);
    for (int i = 1; i < table->count; i++) {
        sqlite3_str_appendall(text, ", ?");
    }
    sqlite3_str_appendall(text, ")");
    rc = rc ? rc : sqlite3_str_errcode(text);
    rc = rc ? rc
            : sqlite3_prepare_v2(filter->copy, sqlite3_str_value(text), -1,
                                 &table->insert, NULL);
    sqlite3_free(sqlite3_str_finish(text));
    return rc ? rc : filter_narrow(filter, table);
}

static enum err filter_fill(const struct filter *filter,
                            const struct table_rule *rule, struct why *why)
{
    struct filter_table table = {.rule = rule};
    struct arena arena = {0};
    int rc = filter_prepare(filter, &table, &arena);

    while (rc == SQLITE_OK && (rc = sqlite3_step(table.row)) == SQLITE_ROW) {
        rc = filter_shows_row(filter, &table) ? filter_insert(filter, &table)
                                              : SQLITE_OK;
    }
    sqlite3_finalize(table.insert);
    sqlite3_finalize(table.row);
    arena_reset(&arena);
    return rc == SQLITE_DONE
               ? ERR_NONE
               : why_set(why, rc == SQLITE_NOMEM ? ERR_TOO_LARGE : ERR_DISK,
                         "could not fill table \"%s\": %s", rule->table,
                         sqlite3_errstr(rc));
}

static bool filter_has_column(const struct filter *filter, const char *table,
                              bool is_stored, const char *column)
{
    return sqlite3_table_column_metadata(
               filter->copy, is_stored ? "main" : "temp", table, column, NULL,
               NULL, NULL, NULL, NULL) == SQLITE_OK;
}

enum err filter_admit(struct filter *filter, const char *table, bool is_stored,
                      struct why *why)
{
    const struct sql_viewer *viewer = filter->viewer;
    const struct table_rule *rule = table_rule_find(table);
    enum err err = ERR_NONE;

    if (rule == NULL) {
        return why_set(why, ERR_DENIED,
                       "the table \"%s\" can be read only on the machine of a "
                       "broker",
                       table);
    }
    if (rule->operation != ACL_OPERATION_UNKNOWN) {
        err = viewer->require_cluster(viewer->arg, rule->operation, table, why);
    }
    filter->reads_topics |=
        rule->name_is_topic ||
        filter_has_column(filter, table, is_stored, "topic");
    filter->reads_groups |=
        filter_has_column(filter, table, is_stored, "group_id");
    return err || !is_stored ? err : filter_fill(filter, rule, why);
}

bool filter_hides_all(const struct filter *filter, struct why *note)
{
    bool topics = filter->reads_topics && filter->viewer->describes_no_topic;
    bool groups = filter->reads_groups && filter->viewer->describes_no_group;

    (void)why_set(note, ERR_DENIED,
                  "this user may describe no %s, so the query sees none; an "
                  "administrator can grant that with `tidemark acl allow`",
                  topics && groups ? "topic and no group"
                  : topics         ? "topic"
                                   : "group");
    return topics || groups;
}

void filter_forget(struct filter *filter)
{
    filter->reads_topics = filter->reads_groups = false;
}

static int filter_copy_schema(const struct filter *filter)
{
    sqlite3_stmt *schema = NULL;
    int rc = sqlite3_prepare_v2(filter->stored,
                                "select sql from sqlite_schema where sql not "
                                "null and name not glob 'sqlite_*' order by "
                                "rowid",
                                -1, &schema, NULL);

    while (rc == SQLITE_OK && (rc = sqlite3_step(schema)) == SQLITE_ROW) {
        rc = sqlite3_exec(filter->copy,
                          (const char *)sqlite3_column_text(schema, 0), NULL,
                          NULL, NULL);
    }
    sqlite3_finalize(schema);
    return rc;
}

enum err filter_open(struct sqlite3 *stored, struct sqlite3 *copy,
                     const struct sql_source *source,
                     const struct sql_viewer *viewer, struct filter **out,
                     struct why *why)
{
    struct filter *filter = MEM_NEW(struct filter);
    int rc;

    *filter = (struct filter){.filtered = {.data_folder = source->data_folder,
                                           .ask = filter_ask,
                                           .arg = filter},
                              .source = source,
                              .viewer = viewer,
                              .stored = stored,
                              .copy = copy};
    *out = filter;
    rc = filter_copy_schema(filter);
    return rc == SQLITE_DONE
               ? ERR_NONE
               : why_set(why, ERR_DISK, "could not open the tables: %s",
                         sqlite3_errstr(rc));
}

void filter_close(struct filter *filter)
{
    if (filter != NULL) {
        sqlite3_close(filter->stored);
        mem_free(filter);
    }
}
