/* job_sql.c - the verb sql: runs queries with the rights of the caller. */
#include "tools/job/job_private.h"

#include "tools/client/ask.h"
#include "server/admin/jobs.h"
#include "base/array.h"
#include "base/jsonwrite.h"
#include "base/map.h"
#include "tools/sql/mistake.h"
#include "tools/sql/sql_ask.h"
#include "metadata/db/db.h"
#include "security/acl/authorizer_core.h"
#include "tools/sql/sql_out.h"
#include "tools/sql/sql_remote.h"
#include "tools/sql/tokens.h"
#include "tools/sql/viewer.h"
#include "tools/sql/sql_bounds.h"

enum { QUERY_MEMORY_BYTES_MIN = 1 << 20, QUERY_PART_BYTES = 32 << 10 };

/* The last decision about one kind of name. Tables are sorted by name, so the
 * next row often has the same one. */
struct query_decision {
    char name[256];
    size_t bytes; /* 0: there is none */
    bool is_allowed;
};

struct query {
    struct job *job;
    struct sql_source broker;
    const struct auth *auth;
    struct query_decision topic;
    struct query_decision group;
    struct query_decision transactional_id;
    /* The requests to sql.require that have passed -> their bool "stored". */
    struct map granted;
    int64_t rows_left;
    bool has_long_row;
    bool is_stale;      /* the caller was told so */
    enum err last_ask;  /* the result of the engine's last question */
    struct sql *sql;    /* while it runs */
    struct sql_out out; /* with "format"; otherwise out.out is NULL */
};

/* --- struct sql_source --- */

static void query_tell_stale(struct query *query)
{
    if (!query->is_stale) {
        query->is_stale = true;
        JSON_WRITE(query->job->rows.out, JSON_BOOL("stale", true));
        (void)job_end_row(query->job);
    }
}

static enum err query_ask(void *arg, struct str request,
                          void (*row)(void *row_arg,
                                      const struct jsontree *row),
                          void *row_arg, struct why *why)
{
    struct query *query = arg;
    struct sql_source broker = sql_ask_source(query->job->folder);

    query->last_ask = broker.ask(broker.arg, request, row, row_arg, why);
    if (sql_ask_was_stale()) {
        query_tell_stale(query);
    }
    return query->last_ask;
}

/* --- struct sql_viewer --- */

static bool query_may_describe(void *arg, enum acl_resource resource,
                               struct str name)
{
    struct query *query = arg;
    struct query_decision *last = resource == ACL_TOPIC ? &query->topic
                                  : resource == ACL_GROUP
                                      ? &query->group
                                      : &query->transactional_id;
    struct access access = {ACL_DESCRIBE, resource, name};

    if (last->bytes == 0 || !str_eq(name, str_sub(last->name, last->bytes))) {
        last->is_allowed =
            authorizer_decide(query->auth, &query->job->principal, &access)
                .is_allowed;
        last->bytes = name.len <= sizeof(last->name) ? name.len : 0;
        if (last->bytes > 0) {
            memcpy(last->name, name.ptr, last->bytes);
        }
    }
    return last->is_allowed;
}

static bool query_may_describe_configs(void *arg, enum acl_resource resource,
                                       struct str name)
{
    struct query *query = arg;
    struct access access = {ACL_DESCRIBE_CONFIGS, resource, name};

    return authorizer_decide(query->auth, &query->job->principal, &access)
        .is_allowed;
}

/* A row of sql.require */
static void query_take_stored(void *is_stored, const struct jsontree *row,
                              struct str text)
{
    (void)text;
    *(bool *)is_stored = jsontree_member(row, "stored")->whole != 0;
}

/* is_masked: out, only for a topic. */
static enum err query_require(struct query *query, const char *member,
                              struct str value, bool *is_masked,
                              struct why *why)
{
    struct memtext request;
    bool *is_stored;
    enum err err = ERR_NONE;

    JSON_WRITE(memtext_open(&request), JSON_WORD("verb", "sql.require"),
               JSON_TEXT(member, value));
    is_stored = map_find(&query->granted, memtext_get(&request));
    if (is_stored == NULL) {
        is_stored = ARENA_NEW(&query->job->arena, bool);
        err = ask(query->job->folder, memtext_get(&request), query_take_stored,
                  is_stored, why);
    }
    if (!err) {
        (void)map_put(&query->granted, memtext_get(&request), is_stored);
    }
    *is_masked = !*is_stored;
    memtext_free(&request);
    return err;
}

static enum err query_require_cluster(void *arg, enum acl_operation operation,
                                      const char *table, struct why *why)
{
    enum err err =
        query_require(arg, "operation", str_of(acl_operation_name(operation)),
                      &(bool){false}, why);

    return err ? why_wrap(why, err, "cannot read the table %s", table)
               : ERR_NONE;
}

static enum err query_require_records(void *arg, struct str topic,
                                      bool *is_masked, struct why *why)
{
    enum err err = query_require(arg, "topic", topic, is_masked, why);

    return err ? why_wrap(why, err, "cannot read the records") : ERR_NONE;
}

/* --- struct sql_sink --- */

static struct job *query_job; /* for query_warn(), which gets no argument */

static void query_columns(void *arg, const struct str *names, size_t count)
{
    struct query *query = arg;

    sql_remote_write_columns(query->job->rows.out, names, count);
    query->has_long_row |= !job_end_row(query->job);
}

static bool query_row(void *arg, const struct sql_value *values, size_t count)
{
    struct query *query = arg;

    sql_remote_write_row(query->job->rows.out, values, count);
    query->has_long_row |= !job_end_row(query->job);
    return query->rows_left-- > 0 && !query->has_long_row;
}

static void query_warn(enum sql_warning kind, const char *text)
{
    sql_remote_write_warning(query_job->rows.out, kind, text);
    (void)job_end_row(query_job);
}

/* --- the sink for "format" --- */

/* The warnings of the query so far. Each is sent once. */
static struct {
    struct query_warning {
        enum sql_warning kind;
        const char *text; /* in the job's arena */
    } * all;
    size_t count;
    size_t sent_count;
} query_warnings;

static void query_gather_warning(enum sql_warning kind, const char *text)
{
    struct arena *arena = &query_job->arena;

    for (size_t i = 0; i < query_warnings.count; i++) {
        if (strcmp(query_warnings.all[i].text, text) == 0) {
            return;
        }
    }
    *ARRAY_PUSH_LEAN(arena, query_warnings.all, query_warnings.count) =
        (struct query_warning){kind, arena_printf(arena, "%s", text).ptr};
}

static void query_send_warnings(void)
{
    struct json row;
    struct json list;

    if (query_warnings.sent_count == query_warnings.count) {
        return;
    }
    row = JSON_BEGIN(query_job->rows.out, JSON_NONE);
    list = jsonwrite_array(&row, "warnings");
    while (query_warnings.sent_count < query_warnings.count) {
        struct query_warning *at =
            &query_warnings.all[query_warnings.sent_count++];

        JSON_ADD(&list,
                 JSON_OBJECT(NULL, JSON_WORD("warning", at->text),
                             JSON_WORD("kind", sql_warning_name(at->kind))));
    }
    jsonwrite_end(&list);
    jsonwrite_end(&row);
    (void)job_end_row(query_job);
}

static ssize_t query_send_part(void *arg, const char *bytes, size_t count)
{
    struct query *query = arg;

    /* After the first MiB, a warning can no longer become a status. */
    if (query->sql != NULL) {
        sql_warn(query->sql, query_gather_warning);
        query_send_warnings();
    }
    job_send_text(query->job, "body", str_sub(bytes, count));
    return (ssize_t)count;
}

static void query_format_columns(void *arg, const struct str *names,
                                 size_t count)
{
    sql_out_columns(arg, names, count);
}

static bool query_format_row(void *arg, const struct sql_value *values,
                             size_t count)
{
    (void)count;
    return sql_out_row(arg, values);
}

/* Requires exactly one query, and cuts the text at its end. */
static enum err query_take_only(struct str *text, struct why *why)
{
    struct str rest = *text;
    struct token token;
    bool is_empty = true;
    bool has_ended = false;

    while ((token = token_take(&rest)).kind != TOKEN_END) {
        if (!token_is(token, ";")) {
            if (has_ended) {
                return why_set(why, ERR_INVALID,
                               "the request has several queries; send each one "
                               "in a request of its own");
            }
            is_empty = false;
        } else if (!is_empty && !has_ended) {
            has_ended = true;
            text->len = (size_t)(rest.ptr - text->ptr);
        }
    }
    return is_empty ? why_set(why, ERR_INVALID,
                              "the request has no query; send it as the "
                              "content of a POST, or as query in the URL")
                    : ERR_NONE;
}

static enum err query_open_format(struct query *query, struct str format,
                                  struct str *text, struct why *why)
{
    bool is_json = str_eq(format, STR_LIT("json"));
    bool is_raw = str_eq(format, STR_LIT("raw_csv"));
    FILE *out;

    if (!is_json && !is_raw && !str_eq(format, STR_LIT("csv"))) {
        return why_set(why, ERR_INVALID,
                       "\"format\" must be json, csv or raw_csv");
    }
    out = fopencookie(query, "w",
                      (cookie_io_functions_t){.write = query_send_part});
    must(out != NULL);
    setvbuf(out, arena_raw(&query->job->arena, QUERY_PART_BYTES), _IOFBF,
            QUERY_PART_BYTES);
    query->out =
        (struct sql_out){.out = out,
                         .format = is_json ? SQL_FORMAT_JSON : SQL_FORMAT_CSV,
                         .csv_style = is_raw ? CSV_RAW : CSV_SAFE,
                         .is_array = is_json,
                         .rows_max = INT64_MAX};
    return query_take_only(text, why);
}

/* --- the query --- */

/* Reads the ACLs as they are now, and tells the caller if they may be old. */
static enum err query_read_rights(struct query *query, struct why *why)
{
    struct job *job = query->job;
    const char *path = arena_printf(&job->arena, "%s/meta.db", job->folder).ptr;
    enum err err = ask_sync(job->folder, why);

    if (err == ERR_NOT_CONTROLLER) {
        query_tell_stale(query);
        err = ERR_NONE;
    }
    return err ? err : db_read_auth(path, &query->auth, why);
}

static enum err query_run(struct query *query, struct str text,
                          int64_t memory_bytes, struct sql_mistake *mistake)
{
    struct access alter = access_to_cluster(ACL_ALTER);
    struct sql_viewer viewer = {
        .may_describe = query_may_describe,
        .may_describe_configs = query_may_describe_configs,
        .require_cluster = query_require_cluster,
        .require_records = query_require_records,
        .arg = query,
        .may_alter_cluster =
            authorizer_decide(query->auth, &query->job->principal, &alter)
                .is_allowed,
        .is_superuser =
            authorizer_is_superuser(query->auth, &query->job->principal),
        .describes_no_topic = !authorizer_allows_any(
            query->auth, &query->job->principal, ACL_DESCRIBE, ACL_TOPIC),
        .describes_no_group = !authorizer_allows_any(
            query->auth, &query->job->principal, ACL_DESCRIBE, ACL_GROUP),
        .describes_all_groups = authorizer_allows_all(
            query->auth, &query->job->principal, ACL_DESCRIBE, ACL_GROUP),
        .only_topic = jsontree_member(query->job->request, "only_topic")->text,
        .only_group = jsontree_member(query->job->request, "only_group")->text};
    struct sql_options options = {.source = &query->broker,
                                  .memory_bytes = memory_bytes,
                                  .viewer = &viewer};
    struct sql_sink sink = {query_columns, query_row, query, query_warn};
    enum err err;

    if (query->out.out != NULL) {
        struct str params =
            jsontree_member(query->job->request, "params")->text;

        options.params = str_is_null(params) ? STR_LIT("{}") : params;
        sink = (struct sql_sink){query_format_columns, query_format_row,
                                 &query->out, query_gather_warning};
    }
    err = sql_open(&options, &query->sql, &mistake->why);
    err = err ? err : sql_run(query->sql, text, &sink, mistake);
    sql_close(query->sql);
    query->sql = NULL;
    query_send_warnings();
    /* SQLite reports a refusal of the broker like a mistake in the query. */
    if (err == ERR_INVALID && query->last_ask != ERR_NONE) {
        err = query->last_ask == ERR_DENIED ? ERR_DENIED : ERR_CLOSED;
    }
    if (!err && query->has_long_row) {
        err = why_set(&mistake->why, ERR_INVALID,
                      "a row is too large for another machine: select fewer "
                      "columns, or parts of them with substr()");
    }
    return err;
}

/* At the broker's limit, --memory does not help. */
static void query_correct_remedy(struct why *why)
{
    char *remedy = strstr(why->text, MISTAKE_MEMORY_REMEDY);

    if (remedy != NULL) {
        snprintf(remedy, sizeof(why->text) - (size_t)(remedy - why->text),
                 "; the limit for other machines is %d MiB: ask for less, or "
                 "run it on the machine of a broker",
                 (int)(sql_bounds_default_memory() >> 20));
    }
}

void job_sql(struct job *job)
{
    struct str text = jsontree_bytes(job->request, "query", &job->arena);
    struct str format = jsontree_member(job->request, "format")->text;
    int64_t rows = jsontree_number(job->request, "rows");
    int64_t bytes = jsontree_number(job->request, "memory_bytes");
    struct query query = {
        .job = job,
        .broker = {.data_folder = job->folder, .ask = query_ask, .arg = &query},
        .rows_left = rows > 0 ? rows : INT64_MAX};
    struct sql_mistake mistake = {.at = SIZE_MAX};
    enum err err = str_is_null(text)
                       ? why_set(&mistake.why, ERR_INVALID,
                                 "the request needs a text as \"query\"")
                       : ERR_NONE;

    query_job = job;
    if (!err && !str_is_null(format)) {
        err = query_open_format(&query, format, &text, &mistake.why);
    }
    err = err ? err : query_read_rights(&query, &mistake.why);
    bytes = bytes <= 0 ? sql_bounds_default_memory()
                       : MIN(MAX(bytes, (int64_t)QUERY_MEMORY_BYTES_MIN),
                             sql_bounds_default_memory());
    err = err ? err : query_run(&query, text, bytes, &mistake);
    if (err == ERR_TOO_LARGE && bytes == sql_bounds_default_memory()) {
        query_correct_remedy(&mistake.why);
    }
    if (err) {
        sql_remote_write_mistake(job->rows.out, err, &mistake);
        (void)job_end_row(job);
    }
    if (query.out.out != NULL) {
        sql_out_end(&query.out, err != ERR_NONE);
        must(fclose(query.out.out) == 0);
    }
    auth_unref(query.auth);
    map_fini(&query.granted);
}
