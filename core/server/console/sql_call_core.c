/* sql_call_core.c - see sql_call_core.h. tools/sql/sql_remote.h has the lines
 * of the verb. */
#include "server/console/sql_call_core.h"

#include "base/base64.h"
#include "base/jsonscan.h"
#include "base/jsonwrite.h"
#include "base/text.h"
#include "server/admin/admin_protocol.h"
#include "server/admin/sql_warning.h"

#define SQL_CALL_BODY "{\"text\":\"body\",\"base64\":\""

enum sql_option {
    OPTION_QUERY,
    OPTION_PARAMS,
    OPTION_FORMAT,
    OPTION_WARNINGS,
    OPTIONS
};

static bool sql_call_begins(struct str text, const char *start)
{
    return text.len >= strlen(start) &&
           memcmp(text.ptr, start, strlen(start)) == 0;
}

/* --- the URL --- */

/* -1: the text has no hexadecimal digit at this position. */
static int sql_call_digit(struct str text, size_t at)
{
    int c = at < text.len ? text.ptr[at] : 0;

    return c >= '0' && c <= '9'                     ? c - '0'
           : (c | 0x20) >= 'a' && (c | 0x20) <= 'f' ? (c | 0x20) - 'a' + 10
                                                    : -1;
}

/* Decodes a value of a form. Null: a % lacks its two digits. */
static struct str sql_call_unescape(struct str text, struct arena *arena)
{
    char *bytes = arena_raw(arena, text.len);
    size_t count = 0;

    for (size_t i = 0; i < text.len; i++) {
        int high = sql_call_digit(text, i + 1);
        int low = sql_call_digit(text, i + 2);

        if (text.ptr[i] != '%') {
            bytes[count++] = (char)(text.ptr[i] == '+' ? ' ' : text.ptr[i]);
        } else if (high < 0 || low < 0) {
            return STR_NULL;
        } else {
            bytes[count++] = (char)(high * 16 + low);
            i += 2;
        }
    }
    return str_sub(bytes, count);
}

/* item: NAME=VALUE */
static enum err sql_call_read_option(struct str item, struct arena *arena,
                                     struct str values[OPTIONS],
                                     struct why *why)
{
    static const char *const names[OPTIONS] = {"query", "params", "format",
                                               "warnings"};
    struct str name = http_list_next(&item, '=');

    for (int i = 0; i < OPTIONS; i++) {
        if (!str_eq(name, str_of(names[i]))) {
            continue;
        }
        if (!str_is_null(values[i])) {
            return why_set(why, ERR_INVALID, "the URL has %s twice", names[i]);
        }
        values[i] = sql_call_unescape(item, arena);
        return !str_is_null(values[i]) && text_is_utf8(values[i])
                   ? ERR_NONE
                   : why_set(why, ERR_INVALID,
                             "%s in the URL is not percent-encoded UTF-8; "
                             "write %% as %%25, or use curl's --url-query",
                             names[i]);
    }
    return why_set(why, ERR_INVALID,
                   "the URL has the unknown option \"%.*s\"; there are query, "
                   "params, format and warnings, and an & in a value is %%26",
                   (int)MIN(name.len, (size_t)100), name.ptr);
}

/* list: "allow", or kinds with commas between them; null: none. */
static enum err sql_call_read_kinds(struct str list, unsigned *accepted,
                                    struct why *why)
{
    enum sql_warning kind;

    if (str_eq(list, STR_LIT("allow"))) {
        *accepted = ~0U;
        return ERR_NONE;
    }
    while (list.len > 0) {
        if (!sql_warning_find(http_list_next(&list, ','), &kind)) {
            return why_set(why, ERR_INVALID,
                           "warnings must be allow, or a list of the kinds "
                           "query, rights, leader, gap and stale, such as "
                           "warnings=gap,leader");
        }
        *accepted |= 1U << kind;
    }
    return ERR_NONE;
}

static enum err sql_call_read_url(struct str rest, struct arena *arena,
                                  struct sql_asked *out, struct why *why)
{
    struct str values[OPTIONS] = {0};
    enum err err = ERR_NONE;

    (void)http_list_next(&rest, '?');
    while (!err && rest.len > 0) {
        struct str item = http_list_next(&rest, '&');

        err = item.len == 0 ? ERR_NONE
                            : sql_call_read_option(item, arena, values, why);
    }
    *out = (struct sql_asked){.query = values[OPTION_QUERY],
                              .params = values[OPTION_PARAMS],
                              .format = str_is_null(values[OPTION_FORMAT])
                                            ? STR_LIT("json")
                                            : values[OPTION_FORMAT]};
    out->is_csv = str_eq(out->format, STR_LIT("csv")) ||
                  str_eq(out->format, STR_LIT("raw_csv"));
    if (!err && !out->is_csv && !str_eq(out->format, STR_LIT("json"))) {
        return why_set(why, ERR_INVALID, "format must be json, csv or raw_csv");
    }
    return err ? err
               : sql_call_read_kinds(values[OPTION_WARNINGS], &out->accepted,
                                     why);
}

/* A browser remembers HTTP Basic, and adds it to the requests of any page. Only
 * an address that its user has typed has no Origin and the site "none". */
int sql_call_read(const struct http_request *request, struct arena *arena,
                  struct sql_asked *out, struct why *why)
{
    struct str site = request->fields[HTTP_FIELD_SEC_FETCH_SITE];

    if (!str_is_null(request->fields[HTTP_FIELD_ORIGIN]) ||
        (!str_is_null(site) && !http_text_is(site, "none"))) {
        (void)why_set(why, ERR_DENIED,
                      "/sql does not serve web pages, and the request has "
                      "Origin or Sec-Fetch-Site: send it from a server");
        return 403;
    }
    return sql_call_read_url(request->target, arena, out, why) ? 400 : 200;
}

/* --- the query --- */

/* Editors and PowerShell add a byte-order mark, or save UTF-16. */
static struct str sql_call_decode(struct str content, struct arena *arena)
{
    struct text text = {.keeps_cr = true};
    char *bytes = arena_raw(arena, TEXT_ROOM(content.len) + TEXT_ROOM(0));
    size_t count = text_decode(&text, content.ptr, content.len, bytes);

    return str_sub(bytes, count + text_decode_end(&text, bytes + count));
}

/* Takes a member of the content into *query or *params. */
static enum err sql_call_read_member(struct str name,
                                     struct jsonscan_value value,
                                     struct jsonscan_value *query,
                                     struct str *params, struct why *why)
{
    bool is_query = str_eq(name, STR_LIT("query"));

    if (!is_query && !str_eq(name, STR_LIT("params"))) {
        return why_set(why, ERR_INVALID,
                       "the content has the unknown member \"%.*s\"; it takes "
                       "query and params, and other options go into the URL",
                       (int)MIN(name.len, (size_t)100), name.ptr);
    }
    if (!str_is_null(is_query ? query->text : *params)) {
        return why_set(why, ERR_INVALID, "the request has \"%.*s\" twice",
                       STR_ARG(name));
    }
    if (is_query) {
        *query = value;
    } else {
        /* The job refuses all but an object. */
        *params = value.kind == JSONSCAN_OBJECT ? value.text : STR_LIT("[]");
    }
    return ERR_NONE;
}

/* If the content in *query is SQL_CALL_JSON, replaces it by its query. No query
 * begins with a brace. */
static enum err sql_call_unwrap(struct str *query, struct str *params,
                                struct arena *arena, struct why *why)
{
    struct jsonscan scan = {.at = query->ptr, .end = query->ptr + query->len};
    struct jsonscan_value text = {.text = STR_NULL};
    struct jsonscan_value name;
    struct jsonscan_value value;
    struct jsonscan_level level;
    enum err err = ERR_NONE;
    char *bytes;

    if (!jsonscan_enter(&scan, &level) || !level.is_object) {
        return ERR_NONE;
    }
    while (!err && jsonscan_member(&scan, &level, &name) &&
           jsonscan_read(&scan, &value)) {
        err = sql_call_read_member(name.text, value, &text, params, why);
    }
    if (err) {
        return err;
    }
    if (scan.failed || !jsonscan_ends(&scan)) {
        return why_set(why, ERR_INVALID,
                       "the content begins with {, but is not JSON; send the "
                       "query itself, or " SQL_CALL_JSON);
    }
    if (text.kind != JSONSCAN_TEXT || jsonscan_has_half_pair(text.text)) {
        return why_set(why, ERR_INVALID,
                       "the content needs a text as \"query\", without half a "
                       "surrogate pair");
    }
    bytes = arena_raw(arena, text.text.len);
    *query = str_sub(bytes, jsonscan_unescape(text.text, bytes));
    return ERR_NONE;
}

enum err sql_call_line(const struct sql_asked *asked, struct str content,
                       struct arena *arena, struct str *line, struct why *why)
{
    struct str query = str_is_null(asked->query)
                           ? sql_call_decode(content, arena)
                           : asked->query;
    struct str params = asked->params;

    if (!str_is_null(asked->query) && content.len > 0) {
        return why_set(why, ERR_INVALID,
                       "the request has a query in its URL and a content: send "
                       "only one of them");
    }
    if (!text_is_utf8(query)) {
        return why_set(why, ERR_INVALID,
                       "line %d of the query is not UTF-8: encode it as UTF-8",
                       text_line_at(query, text_utf8(query)));
    }
    if (sql_call_begins(query, "query=")) {
        return why_set(why, ERR_INVALID,
                       "send the query itself as the content, or " SQL_CALL_JSON
                       ", but not a form");
    }
    if (content.len > 0 && sql_call_unwrap(&query, &params, arena, why)) {
        return ERR_INVALID;
    }
    /* Escapes could make the line six times as long as the query. */
    *line = arena_printf(arena, "%s\n",
                         JSON_PRINT(arena, JSON_WORD("verb", "sql"),
                                    JSON_BASE64("query_base64", query),
                                    JSON_TEXT("format", asked->format),
                                    JSON_OPTIONAL(JSON_TEXT("params", params)))
                             .ptr);
    return ERR_NONE;
}

/* --- the answer --- */

/* What the warnings of one line of the verb lead to; in the arena. */
struct sql_verdict {
    const char *fields;  /* lines for the header */
    const char *refused; /* the texts of the warnings that may not pass */
    unsigned needed;     /* a bit for the kind of each of those */
};

static void sql_call_judge(const struct sql_asked *asked, enum sql_warning kind,
                           struct str warning, struct arena *arena,
                           struct sql_verdict *verdict)
{
    char *plain = arena_alloc(arena, warning.len + 1);

    if (!sql_warning_is_harmless(kind) && !(asked->accepted & 1U << kind)) {
        verdict->refused =
            arena_printf(arena, "%s%s%.*s", verdict->refused,
                         verdict->needed ? ". Also: " : "", STR_ARG(warning))
                .ptr;
        verdict->needed |= 1U << kind;
        return;
    }
    /* A warning may quote a record, so a header gets only printable ASCII. */
    for (size_t i = 0; i < warning.len; i++) {
        uint8_t byte = (uint8_t)warning.ptr[i];

        plain[i] = (char)(byte >= ' ' && byte <= '~' ? byte : '?');
    }
    verdict->fields =
        arena_printf(arena,
                     "%sTidemark-Warning: %s\r\nTidemark-Warning-Kind: %s\r\n",
                     verdict->fields, plain, sql_warning_name(kind))
            .ptr;
}

/* row: with "warnings" or "stale". */
static int sql_call_warn(const struct sql_asked *asked,
                         const struct jsontree *row, struct arena *arena,
                         struct str *text)
{
    struct sql_verdict verdict = {"", "", 0};
    struct str kinds = STR_LIT("");

    if (str_eq(row->first->name, STR_LIT("stale"))) {
        sql_call_judge(
            asked, SQL_WARNING_STALE,
            STR_LIT("the tables may be out of date; " ADMIN_NO_CONTROLLER),
            arena, &verdict);
    }
    for (const struct jsontree *at = jsontree_member(row, "warnings")->first;
         at != NULL; at = at->next) {
        enum sql_warning kind = SQL_WARNING_QUERY;

        (void)sql_warning_find(jsontree_member(at, "kind")->text, &kind);
        sql_call_judge(asked, kind, jsontree_member(at, "warning")->text, arena,
                       &verdict);
    }
    if (verdict.needed == 0) {
        *text = str_of(verdict.fields);
        return SQL_CALL_FIELD;
    }
    for (enum sql_warning kind = 0; kind < SQL_WARNINGS; kind++) {
        if ((asked->accepted | verdict.needed) & 1U << kind) {
            kinds = arena_printf(arena, "%s%s%s", kinds.ptr,
                                 kinds.len ? "," : "", sql_warning_name(kind));
        }
    }
    *text = arena_printf(
        arena, "warning: %s; put warnings=%s in the URL to get the rows anyway",
        verdict.refused, kinds.ptr);
    return 422;
}

static int sql_call_take_row(const struct sql_asked *asked,
                             const struct jsontree *row, struct arena *arena,
                             struct str *text)
{
    const struct jsontree *first = row->first;
    struct str code = jsontree_member(row, "code")->text;
    bool is_mistake = str_eq(first->name, STR_LIT("mistake"));

    if (is_mistake || str_eq(first->name, STR_LIT("error"))) {
        *text = first->text;
        if (str_eq(code, str_of(err_name(ERR_DENIED)))) {
            return 403;
        }
        /* The line of the request is right, so an "error" is about a limit. */
        return is_mistake && str_eq(code, str_of(err_name(ERR_INVALID))) ? 400
                                                                         : 503;
    }
    if (str_eq(first->name, STR_LIT("warnings")) ||
        str_eq(first->name, STR_LIT("stale"))) {
        return sql_call_warn(asked, row, arena, text);
    }
    return str_eq(first->name, STR_LIT("done")) ? 200 : 0;
}

int sql_call_take(const struct sql_asked *asked, struct str line,
                  struct arena *arena, struct str *text)
{
    size_t around = strlen(SQL_CALL_BODY "\"}");
    struct jsontree *row;

    *text = STR_LIT("");
    if (line.len == 0 || line.ptr[line.len - 1] == ASK_CANCEL) {
        return 0;
    }
    /* This runs on the control loop, so the body skips the JSON parser. */
    if (line.len >= around && sql_call_begins(line, SQL_CALL_BODY)) {
        if (base64_read(
                str_sub(line.ptr + strlen(SQL_CALL_BODY), line.len - around),
                arena, text)) {
            return 0;
        }
    } else if (jsontree_parse_row(line, arena, &row, NULL) == ERR_NONE &&
               row->first != NULL) {
        return sql_call_take_row(asked, row, arena, text);
    }
    *text = STR_LIT("the query's process sent a malformed line");
    return 503;
}
