/* params.c - see params.h. */
#include "tools/sql/params.h"

#include "base/jsonscan.h"
#include "base/memtext.h"
#include "base/text.h"
#include "tools/sql/tokens.h"

struct param {
    struct str name; /* without the colon */
    struct jsonscan_value value;
    bool is_used;
    struct param *next;
};

static struct str params_unescape(struct str text, struct arena *arena)
{
    char *bytes = arena_raw(arena, text.len);

    return str_sub(bytes, jsonscan_unescape(text, bytes));
}

static struct param *params_find(struct param *list, struct str name)
{
    while (list != NULL && !str_eq(list->name, name)) {
        list = list->next;
    }
    return list;
}

static enum err params_read(struct str text, struct arena *arena,
                            struct param **list, struct why *why)
{
    struct jsonscan scan = {.at = text.ptr, .end = text.ptr + text.len};
    struct jsonscan_value name;
    struct jsonscan_value value;

    if (!text_is_utf8(text) || !jsonscan_read(&scan, &value) ||
        !jsonscan_ends(&scan) || value.kind != JSONSCAN_OBJECT) {
        return why_set(why, ERR_INVALID,
                       "params is not a JSON object such as "
                       "{\"g\":\"billing\"}; with curl, pass it by "
                       "--url-query");
    }
    scan = (struct jsonscan){.at = value.text.ptr,
                             .end = value.text.ptr + value.text.len};
    while (jsonscan_next(&scan, &name, &value)) {
        struct param *param = ARENA_NEW(arena, struct param);
        const char *fault = NULL;

        *param = (struct param){.name = params_unescape(name.text, arena),
                                .value = value,
                                .next = *list};
        if (params_find(*list, param->name) != NULL) {
            fault = "occurs twice";
        } else if (value.kind == JSONSCAN_OBJECT ||
                   value.kind == JSONSCAN_ARRAY) {
            fault = "is not a single value; pass a list as a text with JSON in "
                    "it, and write: in (select value from json_each(:list))";
        } else if (value.kind == JSONSCAN_TEXT &&
                   jsonscan_has_half_pair(value.text)) {
            fault = "has half of a surrogate pair, which is not a character";
        }
        if (fault != NULL) {
            return why_set(why, ERR_INVALID, "\"%.*s\" in params %s",
                           STR_ARG(param->name), fault);
        }
        *list = param;
    }
    return ERR_NONE;
}

static bool params_is_one(struct token token)
{
    return token.kind == TOKEN_WORD &&
           strchr("?:@#$", token.text.ptr[0]) != NULL;
}

/* SQLite takes a number that is a whole term of ORDER BY or GROUP BY for the
 * position of a column, and ignores a text there. rest: follows the BY. */
static enum err params_check_terms(struct str rest, struct why *why)
{
    struct token operand = {0};
    int operands = 0;

    for (int depth = 0; depth >= 0;) {
        struct token token = token_take(&rest);

        depth += token_is(token, "(") - token_is(token, ")");
        if (token.kind == TOKEN_END || token.kind == TOKEN_UNCLOSED ||
            (depth == 0 && token_is(token, "; having window order limit union "
                                           "except intersect"))) {
            depth = -1;
        }
        if (depth < 0 || (depth == 0 && token_is(token, ","))) {
            if (operands == 1 && params_is_one(operand)) {
                return why_set(why, ERR_INVALID,
                               "the parameter %.*s is a value, and cannot "
                               "choose a column in ORDER BY or GROUP BY; write "
                               "the column into the query",
                               STR_ARG(operand.text));
            }
            operands = 0;
        } else if (token_is(token, "collate nulls")) {
            (void)token_take(&rest);
        } else if (!token_is(token, "( ) + - asc desc")) {
            operand = token;
            operands++;
        }
    }
    return ERR_NONE;
}

static void params_write_text(FILE *out, struct str text)
{
    /* Such a key or value is a blob in `records` too. */
    if (memchr(text.ptr, '\0', text.len) != NULL) {
        fputs("x'", out);
        for (size_t i = 0; i < text.len; i++) {
            fprintf(out, "%02x", (uint8_t)text.ptr[i]);
        }
        fputc('\'', out);
        return;
    }
    fputc('\'', out);
    for (size_t i = 0; i < text.len; i++) {
        if (text.ptr[i] == '\'') {
            fputc('\'', out);
        }
        fputc(text.ptr[i], out);
    }
    fputc('\'', out);
}

/* The blanks keep the constant apart from its neighbours: 1-:n must not become
 * the comment in 1--5. */
static enum err params_write(FILE *out, struct param *list, struct str token,
                             struct why *why)
{
    struct param *param =
        params_find(list, str_sub(token.ptr + 1, token.len - 1));
    struct arena arena = {0};

    if (token.ptr[0] != ':') {
        return why_set(why, ERR_INVALID,
                       "write the parameter %.*s as :NAME, and give its value "
                       "in params",
                       STR_ARG(token));
    }
    if (param == NULL) {
        return why_set(
            why, ERR_INVALID,
            "the parameter %.*s has no value; add \"%.*s\" to params",
            STR_ARG(token), (int)token.len - 1, token.ptr + 1);
    }
    param->is_used = true;
    fputc(' ', out);
    if (param->value.kind == JSONSCAN_TEXT) {
        params_write_text(out, params_unescape(param->value.text, &arena));
    } else { /* JSON's numbers, true, false and null are SQL too */
        fprintf(out, "%.*s", STR_ARG(param->value.text));
    }
    fputc(' ', out);
    arena_reset(&arena);
    return ERR_NONE;
}

static enum err params_replace(FILE *out, struct param *list, struct str rest,
                               struct why *why)
{
    enum err err = ERR_NONE;

    while (!err && rest.len > 0) {
        const char *start = rest.ptr;
        struct token token = token_take(&rest);

        fwrite(start, 1, (size_t)(token.text.ptr - start), out);
        if (params_is_one(token)) {
            err = params_write(out, list, token.text, why);
        } else {
            fwrite(token.text.ptr, 1, token.text.len, out);
            err = token_is(token, "by") ? params_check_terms(rest, why)
                                        : ERR_NONE;
        }
        if (!err && ftello(out) > PARAMS_QUERY_BYTES_MAX) {
            err = why_set(why, ERR_INVALID,
                          "with its parameters, the query exceeds 1 MiB");
        }
    }
    return err;
}

enum err params_insert(struct str query, struct str params, struct arena *arena,
                       struct str *out, struct why *why)
{
    struct param *list = NULL;
    struct memtext text;
    enum err err = params_read(params, arena, &list, why);

    (void)memtext_open(&text);
    err = err ? err : params_replace(text.out, list, query, why);
    *out =
        err || list == NULL ? STR_NULL : arena_str(arena, memtext_get(&text));
    memtext_free(&text);
    for (; !err && list != NULL; list = list->next) {
        if (!list->is_used) {
            err = why_set(why, ERR_INVALID,
                          "params has \"%.*s\", but the query has no parameter "
                          ":%.*s outside of quotes and comments",
                          STR_ARG(list->name), STR_ARG(list->name));
        }
    }
    return err;
}
