/* json_field.c - see json_field.h. It reads strict JSON itself, and passes all
 * other input to SQLite, which may accept it: JSON5, blobs, deep nesting. */
#include "tools/sql/json_field.h"

#include "base/jsonpath.h"
#include "base/must.h"
#include "tools/sql/field_types.h"

enum {
    FIELD_SHORT_BYTES = 128,
    FIELD_DIGITS_MAX = 18, /* always fit into an int64_t */
};

static const char field_digits[] = "0123456789";

/* ---- paths ---- */

/* The bytes of the index at the start of the text: [7] or [#-7]; 0: none. */
static size_t path_index_bytes(const char *at)
{
    size_t start = strncmp(at, "[#-", 3) == 0 ? 3 : 1;
    size_t digits = *at == '[' ? strspn(at + start, field_digits) : 0;

    return digits > 0 && digits < 10 && at[start + digits] == ']'
               ? start + digits + 1
               : 0;
}

/* The same for a name, with or without double quotes. */
static size_t path_name_bytes(const char *at)
{
    size_t bytes = strcspn(at + (*at == '"'), *at == '"' ? "\"" : ".[\"");

    if (*at != '"') {
        return bytes;
    }
    return bytes > 0 && at[bytes + 1] == '"' ? bytes + 2 : 0;
}

/* Whether the text is a list of steps, such as .a[0]."b.c" */
static bool path_are_steps(const char *at)
{
    while (*at != '\0') {
        size_t bytes =
            *at == '.' ? path_name_bytes(++at) : path_index_bytes(at);

        if (bytes == 0) {
            return false;
        }
        at += bytes;
    }
    return true;
}

/* Whether a short path is such a list without the first dot. */
static bool path_is_nested(const char *path)
{
    return *path != '\0' && *path != '.' &&
           path_are_steps(path + path_name_bytes(path));
}

bool json_field_is_path(const char *path)
{
    if (*path == '\0' || strchr(path, '\\') != NULL) {
        return false;
    }
    if (*path == '$') {
        return path_are_steps(path + 1);
    }
    return path_is_nested(path) || strchr(path, '"') == NULL;
}

/* ---- strict JSON ---- */

/* Returns the field as JSON, or null. path: NULL only checks the text. */
static struct str field_search(struct jsonpath_search *search, struct str json,
                               const char *path)
{
    const struct jsonscan_value *found = &search->value;
    size_t quote;

    search->is_sql = true;
    jsonpath_search(search, json, str_of(path == NULL ? "" : path));
    search->is_checked |= !search->failed;
    quote = found->kind == JSONSCAN_TEXT;
    if (path == NULL) {
        return STR_LIT("0");
    }
    return str_is_null(found->text)
               ? STR_NULL
               : str_sub(found->text.ptr - quote, found->text.len + 2 * quote);
}

bool json_field_find(struct str json, const char *path, bool *is_checked,
                     struct str *out)
{
    struct jsonpath_search search = {.is_checked = *is_checked};

    *out = field_search(&search, json, path);
    *is_checked = search.is_checked;
    return !search.failed && !(str_is_null(*out) && search.saw_dot);
}

/* SQLite allocates twice for a text without a NUL, if a function reads it. */
void json_field_result(sqlite3_context *context, struct str text)
{
    char copy[FIELD_SHORT_BYTES];

    if (str_copy(text, copy, sizeof(copy))) {
        sqlite3_result_text(context, copy, -1, SQLITE_TRANSIENT);
    } else {
        sqlite3_result_text64(context, text.ptr, text.len, SQLITE_TRANSIENT,
                              SQLITE_UTF8);
    }
}

/* Sets the result. False: the text is for SQLite to read. */
static bool field_scan(struct json_fields *fields, sqlite3_context *context,
                       struct str json, const char *path, bool *is_checked)
{
    struct jsonpath_search search = {.is_checked = *is_checked};
    struct str found = field_search(&search, json, path);

    if (search.failed) {
        return false;
    }
    *is_checked = true;
    if (!str_is_null(found)) {
        json_field_result(context, found);
    } else if (search.saw_dot && fields->warning->text[0] == '\0') {
        const char *steps = path + 1 + (path[1] == '.');

        if (!str_is_null(field_search(&search, json, steps))) {
            (void)why_set(fields->warning, ERR_INVALID,
                          "'%.80s' misses a field whose name contains a dot; "
                          "write ->> '%.80s', or put that name in double "
                          "quotes",
                          path, steps);
        }
    }
    return true;
}

/* ---- all other input ---- */

/* The field of ?1 at the path ?2, ?3 or ?4; with ?5, only its syntax. */
static const char field_finder[] =
    "select case when ?5 then iif(json_valid(?1), '0', '?') "
    "else coalesce(?1 -> ?2, ?1 -> ?3, ?1 -> ?4) end";

/* Prepares the statement at its first use. False: it has set an error. */
static bool field_prepare(sqlite3_context *context, const char *text,
                          sqlite3_stmt **query)
{
    if (*query == NULL &&
        sqlite3_prepare_v2(sqlite3_context_db_handle(context), text, -1, query,
                           NULL) != SQLITE_OK) {
        sqlite3_result_error_code(
            context, sqlite3_errcode(sqlite3_context_db_handle(context)));
    }
    return *query != NULL;
}

/* Binds a text of sqlite3_mprintf(). */
static int field_bind_printed(sqlite3_stmt *query, int place, char *text)
{
    return text == NULL
               ? SQLITE_NOMEM
               : sqlite3_bind_text(query, place, text, -1, sqlite3_free);
}

/* The full path in which each name of digits is an index; NULL without memory.
 * path: path_is_nested() accepts it. */
static char *field_print_indexed(const char *path)
{
    sqlite3_str *text = sqlite3_str_new(NULL);

    sqlite3_str_appendall(text, "$");
    while (*path != '\0') {
        bool is_name = *path != '[';
        const char *step = path + (*path == '.');
        size_t bytes = is_name ? path_name_bytes(step) : path_index_bytes(step);
        bool is_digits = bytes < 10 && strspn(step, field_digits) == bytes;

        sqlite3_str_appendall(text, is_digits ? "[" : is_name ? "." : "");
        sqlite3_str_append(text, step, (int)bytes);
        sqlite3_str_appendall(text, is_digits ? "]" : "");
        path = step + bytes;
    }
    return sqlite3_str_finish(text);
}

/* Binds a short path in its meanings: as one name, as a list of names, and with
 * its numbers as indexes. */
static int field_bind_path(sqlite3_stmt *query, const char *path)
{
    int rc = SQLITE_OK;

    if (path == NULL) {
        return sqlite3_bind_int(query, 5, 1);
    }
    if (*path == '$') {
        return sqlite3_bind_text(query, 2, path, -1, SQLITE_STATIC);
    }
    if (strchr(path, '"') == NULL) {
        rc = field_bind_printed(query, 2, sqlite3_mprintf("$.\"%s\"", path));
    }
    if (rc == SQLITE_OK && path_is_nested(path)) {
        rc = field_bind_printed(
            query, 3, sqlite3_mprintf(*path == '[' ? "$%s" : "$.%s", path));
        rc = rc ? rc : field_bind_printed(query, 4, field_print_indexed(path));
    }
    return rc;
}

/* Runs the statement, and sets the result. rc: of binding its parameters. */
static void field_ask(const struct json_fields *fields, sqlite3_stmt *query,
                      sqlite3_context *context, int rc)
{
    sqlite3 *db = sqlite3_db_handle(query);

    rc = rc == SQLITE_OK ? sqlite3_step(query) : rc;
    if (rc == SQLITE_ROW) {
        sqlite3_result_value(context, sqlite3_column_value(query, 0));
    } else if (rc != SQLITE_ERROR) {
        sqlite3_result_error_code(context, rc);
    } else if (query == fields->finder &&
               strcmp(sqlite3_errmsg(db), "malformed JSON") == 0) {
        sqlite3_result_text(context, "?", -1, SQLITE_STATIC);
    } else {
        sqlite3_result_error(context, sqlite3_errmsg(db), -1);
    }
    sqlite3_reset(query);
    sqlite3_clear_bindings(query);
}

void json_field_give(struct json_fields *fields, sqlite3_context *context,
                     struct str json, bool is_text, const char *path,
                     bool *is_checked)
{
    int rc;

    if ((is_text && field_scan(fields, context, json, path, is_checked)) ||
        !field_prepare(context, field_finder, &fields->finder)) {
        return;
    }
    rc = is_text ? sqlite3_bind_text64(fields->finder, 1, json.ptr, json.len,
                                       SQLITE_STATIC, SQLITE_UTF8)
                 : sqlite3_bind_blob64(fields->finder, 1, json.ptr, json.len,
                                       SQLITE_STATIC);
    field_ask(fields, fields->finder, context,
              rc ? rc : field_bind_path(fields->finder, path));
}

/* ---- the functions ---- */

/* Null for a value of another type, and without memory. */
static struct str field_text(sqlite3_value *value)
{
    const unsigned char *text = sqlite3_value_type(value) == SQLITE_TEXT
                                    ? sqlite3_value_text(value)
                                    : NULL;

    return text == NULL ? STR_NULL
                        : str_sub(text, (size_t)sqlite3_value_bytes(value));
}

static void field_call(sqlite3_context *context, int count,
                       sqlite3_value **values)
{
    struct json_fields *fields = sqlite3_user_data(context);
    struct str json = field_text(values[0]);
    const char *path = field_text(values[1]).ptr;
    bool is_path = path != NULL && json_field_is_path(path);
    bool is_checked = false;

    (void)count;
    if (is_path && !str_is_null(json)) {
        json_field_give(fields, context, json, true, path, &is_checked);
    } else if (field_prepare(context, field_finder, &fields->finder)) {
        sqlite3_stmt *query = fields->finder;
        int rc = sqlite3_bind_value(query, 1, values[0]);

        field_ask(fields, query, context,
                  rc        ? rc
                  : is_path ? field_bind_path(query, path)
                            : sqlite3_bind_value(query, 2, values[1]));
    }
}

/* Sets the result for a simple field. False: SQLite must convert it. */
static bool field_convert(sqlite3_context *context, sqlite3_value *field,
                          struct str text)
{
    struct jsonscan scan = {.at = text.ptr};
    struct jsonscan_value it;

    if (str_is_null(text)) {
        return sqlite3_value_type(field) == SQLITE_NULL;
    }
    scan.end = text.ptr + text.len;
    if (!jsonscan_read(&scan, &it) || !jsonscan_ends(&scan)) {
        return false;
    }
    if (it.kind == JSONSCAN_TEXT && !it.is_escaped) {
        sqlite3_result_text64(context, it.text.ptr, it.text.len,
                              SQLITE_TRANSIENT, SQLITE_UTF8);
    } else if (it.kind == JSONSCAN_NUMBER && !it.is_integer) {
        sqlite3_result_double(context, sqlite3_value_double(field));
    } else if (it.kind == JSONSCAN_NUMBER && text.len <= FIELD_DIGITS_MAX) {
        sqlite3_result_int64(context, sqlite3_value_int64(field));
    } else if (it.kind == JSONSCAN_TRUE || it.kind == JSONSCAN_FALSE) {
        sqlite3_result_int(context, it.kind == JSONSCAN_TRUE);
    } else {
        return it.kind == JSONSCAN_NULL;
    }
    return true;
}

static void field_call_value(sqlite3_context *context, int count,
                             sqlite3_value **values)
{
    struct json_fields *fields = sqlite3_user_data(context);
    struct str text = field_text(values[0]);

    if (count > 1 && text.len > 0 && text.ptr[0] == ' ' &&
        field_type_give(context, text,
                        (enum field_use)sqlite3_value_int(values[1]),
                        fields->warning)) {
        return;
    }
    if (count > 2 && field_type_give_day(context, text, fields->warning)) {
        return;
    }
    if (!field_convert(context, values[0], text) &&
        field_prepare(context, "select ?1 ->> '$'", &fields->converter)) {
        field_ask(fields, fields->converter, context,
                  sqlite3_bind_value(fields->converter, 1, values[0]));
    }
}

void json_field_register(sqlite3 *db, struct json_fields *fields)
{
    int flags = SQLITE_UTF8 | SQLITE_INNOCUOUS | SQLITE_DETERMINISTIC;

    must(sqlite3_create_function(db, "json_field", 2, flags, fields, field_call,
                                 NULL, NULL) == SQLITE_OK);
    for (int count = 1; count <= 3; count++) {
        must(sqlite3_create_function(db, "json_field_value", count, flags,
                                     fields, field_call_value, NULL,
                                     NULL) == SQLITE_OK);
    }
}

void json_field_fini(struct json_fields *fields)
{
    sqlite3_finalize(fields->finder);
    sqlite3_finalize(fields->converter);
}
