/* filter.c - see filter.h. */
#include "sql/filter.h"

#include "base/mem.h"
#include "consumer/embedded_core.h"
#include "sql/table_rules.h"

#include <sqlite3.h>

struct filter {
    struct sql_source filtered;
    const struct sql_source *source;
    const struct sql_viewer *viewer;
    sqlite3 *stored;
    sqlite3 *copy;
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
    const struct str assignor = STR_LIT("assignor");

    return str_eq(name, STR_LIT("partitioner")) ||
           str_eq(name, STR_LIT("shadow_partitioner")) ||
           str_eq(name, STR_LIT("serializers")) ||
           str_eq(name, STR_LIT("view")) ||
           str_eq(str_sub(name.ptr, MIN(name.len, assignor.len)), assignor);
}

static bool filter_shows_row(const struct filter *filter,
                             const struct table_rule *rule, sqlite3_stmt *row)
{
    struct row_names names = {0};

    for (int i = 0; i < sqlite3_column_count(row); i++) {
        int type = sqlite3_column_type(row, i);
        struct str column = str_of(sqlite3_column_name(row, i));
        bool is_name = str_eq(column, STR_LIT("name"));

        if (type != SQLITE_TEXT && type != SQLITE_BLOB) {
            continue;
        }
        if (is_name && !filter->viewer->may_alter_cluster &&
            strcmp(rule->table, "config_history") == 0 &&
            filter_is_plugin_change(filter_bytes(row, i))) {
            return false;
        }
        row_names_take(
            &names, is_name && rule->name_is_topic ? STR_LIT("topic") : column,
            filter_bytes(row, i));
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
 * describe that source. view_definition follows view_of. */
static bool filter_hides_source(const struct filter *filter, sqlite3_stmt *row,
                                int column)
{
    int of = column -
             (strcmp(sqlite3_column_name(row, column), "view_definition") == 0);

    return strcmp(sqlite3_column_name(row, of), "view_of") == 0 &&
           sqlite3_column_type(row, of) == SQLITE_TEXT &&
           !row_topic_is_shown(filter_bytes(row, of), filter->viewer);
}

static int filter_insert(const struct filter *filter,
                         const struct table_rule *rule, sqlite3_stmt *row,
                         sqlite3_stmt *insert)
{
    struct arena arena = {0};
    int rc = SQLITE_OK;

    for (int i = 0; i < sqlite3_column_count(row) && rc == SQLITE_OK; i++) {
        if (sqlite3_column_type(row, i) == SQLITE_BLOB) {
            struct str bytes = filter_shown_bytes(filter, rule, row, i, &arena);

            rc = sqlite3_bind_blob64(insert, i + 1, bytes.ptr, bytes.len,
                                     SQLITE_TRANSIENT);
        } else if (filter_hides_source(filter, row, i)) {
            rc = sqlite3_bind_text(insert, i + 1, "", 0, SQLITE_STATIC);
        } else {
            rc =
                sqlite3_bind_value(insert, i + 1, sqlite3_column_value(row, i));
        }
    }
    arena_reset(&arena);
    if (rc == SQLITE_OK) {
        (void)sqlite3_step(insert);
        rc = sqlite3_reset(insert);
    }
    return rc;
}

static int filter_prepare(const struct filter *filter, const char *table,
                          sqlite3_stmt **select, sqlite3_stmt **insert)
{
    char *query = mem_printf("select * from \"%s\"", table);
    int rc = sqlite3_prepare_v2(filter->stored, query, -1, select, NULL);
    sqlite3_str *text = sqlite3_str_new(filter->copy);

    sqlite3_str_appendf(text, "insert into main.\"%s\" values (?", table);
    for (int i = 1; i < sqlite3_column_count(*select); i++) {
        sqlite3_str_appendall(text, ", ?");
    }
    sqlite3_str_appendall(text, ")");
    rc = rc ? rc : sqlite3_str_errcode(text);
    rc = rc ? rc
            : sqlite3_prepare_v2(filter->copy, sqlite3_str_value(text), -1,
                                 insert, NULL);
    sqlite3_free(sqlite3_str_finish(text));
    mem_free(query);
    return rc;
}

static enum err filter_fill(const struct filter *filter,
                            const struct table_rule *rule, struct why *why)
{
    sqlite3_stmt *select = NULL;
    sqlite3_stmt *insert = NULL;
    int rc = filter_prepare(filter, rule->table, &select, &insert);

    while (rc == SQLITE_OK && (rc = sqlite3_step(select)) == SQLITE_ROW) {
        rc = filter_shows_row(filter, rule, select)
                 ? filter_insert(filter, rule, select, insert)
                 : SQLITE_OK;
    }
    sqlite3_finalize(insert);
    sqlite3_finalize(select);
    return rc == SQLITE_DONE
               ? ERR_NONE
               : why_set(why, rc == SQLITE_NOMEM ? ERR_TOO_LARGE : ERR_DISK,
                         "could not fill table \"%s\": %s", rule->table,
                         sqlite3_errstr(rc));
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
    return err || !is_stored ? err : filter_fill(filter, rule, why);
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
