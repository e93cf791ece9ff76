/* sql_remote.c - see sql_remote.h. */
#include "tools/sql/sql_remote.h"

#include "base/base64.h"
#include "base/jsonwrite.h"
#include "base/memtext.h"
#include "base/text.h"

/* --- the broker's end --- */

void sql_remote_write_columns(FILE *out, const struct str *names, size_t count)
{
    JSON_WRITE(out, JSON_TEXTS("columns", names, count));
}

static void remote_write_value(struct json *list, const struct sql_value *value)
{
    char real[sizeof("-1.2345678901234567e-308")];

    if (value->kind == SQL_NULL) {
        JSON_ADD(list, JSON_NULL(NULL));
    } else if (value->kind == SQL_WHOLE) {
        JSON_ADD(list, JSON_NUMBER(NULL, value->whole));
    } else if (value->kind == SQL_REAL) {
        snprintf(real, sizeof(real), "%.17g", value->real);
        JSON_ADD(list, JSON_OBJECT(NULL, JSON_WORD("real", real)));
    } else if (value->kind == SQL_TEXT && text_is_utf8(value->bytes)) {
        JSON_ADD(list, JSON_TEXT(NULL, value->bytes));
    } else {
        const char *name = value->kind == SQL_TEXT ? "text_base64" : "base64";

        JSON_ADD(list, JSON_OBJECT(NULL, JSON_BASE64(name, value->bytes)));
    }
}

void sql_remote_write_row(FILE *out, const struct sql_value *values,
                          size_t count)
{
    struct json row = JSON_BEGIN(out, JSON_NONE);
    struct json list = jsonwrite_array(&row, "row");
    bool has_times = false;

    for (size_t i = 0; i < count; i++) {
        remote_write_value(&list, &values[i]);
        has_times |= values[i].is_time;
    }
    jsonwrite_end(&list);
    if (has_times) {
        list = jsonwrite_array(&row, "times");
        for (size_t i = 0; i < count; i++) {
            JSON_ADD(&list, JSON_IF(values[i].is_time, JSON_NUMBER(NULL, i)));
        }
        jsonwrite_end(&list);
    }
    jsonwrite_end(&row);
}

void sql_remote_write_warning(FILE *out, enum sql_warning kind,
                              const char *text)
{
    JSON_WRITE(out, JSON_WORD("warning", text),
               JSON_WORD("kind", sql_warning_name(kind)));
}

void sql_remote_write_mistake(FILE *out, enum err err,
                              const struct sql_mistake *mistake)
{
    JSON_WRITE(out, JSON_WORD("mistake", mistake->why.text),
               JSON_IF(mistake->at != SIZE_MAX, JSON_NUMBER("at", mistake->at)),
               JSON_BOOL("is_denied", err == ERR_DENIED),
               JSON_WORD("code", err_name(err)));
}

/* --- the caller's end --- */

struct remote_answer {
    const struct sql_sink *sink;
    struct sql_mistake *mistake;
    size_t columns_count;
    bool wants_rows; /* of the present query */
    enum err err;
};

static size_t remote_count(const struct jsontree *array)
{
    size_t count = 0;

    for (const struct jsontree *at = array->first; at != NULL; at = at->next) {
        count++;
    }
    return count;
}

static void remote_take_columns(struct remote_answer *answer,
                                const struct jsontree *columns,
                                struct arena *arena)
{
    struct str *names =
        arena_array(arena, remote_count(columns), sizeof(*names));
    size_t count = 0;

    for (const struct jsontree *at = columns->first; at; at = at->next) {
        names[count++] = arena_printf(arena, "%.*s", STR_ARG(at->text));
    }
    answer->columns_count = count;
    answer->wants_rows = true;
    answer->sink->columns(answer->sink->arg, names, count);
}

/* False: it is not a value. */
static bool remote_read_value(const struct jsontree *value, struct arena *arena,
                              struct sql_value *out)
{
    const struct jsontree *inner = value->first;

    if (value->kind == JSONTREE_WHOLE) {
        *out = (struct sql_value){.kind = SQL_WHOLE, .whole = value->whole};
    } else if (value->kind == JSONTREE_TEXT) {
        *out = (struct sql_value){.kind = SQL_TEXT, .bytes = value->text};
    } else if (inner == NULL || inner->kind != JSONTREE_TEXT) {
        return value->kind == JSONTREE_NULL;
    } else if (str_eq(inner->name, STR_LIT("real"))) {
        out->kind = SQL_REAL;
        out->real = strtod(arena_str(arena, inner->text).ptr, NULL);
    } else {
        out->kind =
            str_eq(inner->name, STR_LIT("base64")) ? SQL_BYTES : SQL_TEXT;
        return base64_read(inner->text, arena, &out->bytes);
    }
    return true;
}

static void remote_take_values(struct remote_answer *answer,
                               const struct jsontree *row, struct arena *arena)
{
    size_t count = answer->columns_count;
    struct sql_value *values = arena_array(arena, count, sizeof(*values));
    const struct jsontree *at = row->first->first;

    for (size_t i = 0; i < count; i++, at = at->next) {
        if (at == NULL || !remote_read_value(at, arena, &values[i])) {
            answer->err = why_set(&answer->mistake->why, ERR_MALFORMED,
                                  "the broker sent a row that does not fit the "
                                  "columns");
            return;
        }
    }
    for (at = jsontree_member(row, "times")->first; at; at = at->next) {
        if ((uint64_t)at->whole < count) {
            values[at->whole].is_time = true;
        }
    }
    answer->wants_rows = answer->sink->row(answer->sink->arg, values, count);
}

static void remote_take_row(void *arg, const struct jsontree *row)
{
    struct remote_answer *answer = arg;
    const struct jsontree *first = row->first;
    struct arena arena = {0};

    if (first == NULL || answer->err) {
        return;
    }
    if (str_eq(first->name, STR_LIT("row")) && answer->wants_rows) {
        remote_take_values(answer, row, &arena);
    } else if (str_eq(first->name, STR_LIT("columns"))) {
        remote_take_columns(answer, first, &arena);
    } else if (str_eq(first->name, STR_LIT("warning")) && answer->sink->warn) {
        enum sql_warning kind = SQL_WARNING_QUERY; /* from an older broker */

        (void)sql_warning_find(jsontree_member(row, "kind")->text, &kind);
        answer->sink->warn(
            kind, arena_printf(&arena, "%.*s", STR_ARG(first->text)).ptr);
    } else if (str_eq(first->name, STR_LIT("mistake"))) {
        answer->mistake->at = (size_t)jsontree_number(row, "at");
        answer->err = why_set(
            &answer->mistake->why,
            jsontree_member(row, "is_denied")->whole ? ERR_DENIED : ERR_INVALID,
            "%.*s", STR_ARG(first->text));
    }
    arena_reset(&arena);
}

enum err sql_remote_run(const struct sql_options *options, struct str text,
                        const struct sql_sink *sink,
                        struct sql_mistake *mistake)
{
    struct remote_answer answer = {.sink = sink, .mistake = mistake};
    struct memtext request;
    struct why why = {""};
    enum err err;

    JSON_WRITE(memtext_open(&request), JSON_WORD("verb", "sql"),
               JSON_BYTES("query", text.len == 0 ? STR_LIT("") : text),
               JSON_NUMBER("timeout_ms", options->timeout_ms),
               JSON_NUMBER("memory_bytes", options->memory_bytes),
               JSON_NUMBER("rows", options->rows_max));
    err = options->source->ask(options->source->arg, memtext_get(&request),
                               remote_take_row, &answer, &why);
    memtext_free(&request);
    if (err && !answer.err) {
        mistake->why = why;
    }
    return answer.err ? answer.err : err;
}
