/* nil_sites.c - see nil_sites.h. Lua has accepted the source, so its nesting is
 * bounded. */
#include "plugin/lua/nil_sites.h"

#include "base/array.h"
#include "plugin/lua/lexer.h"

#include <stdlib.h>

enum { SITES_TARGET_BYTES_MAX = 400 }; /* a longer target is not watched */

struct sites_walk {
    struct nil_sites *sites;
    const char *file;
    struct lexer now;
    struct lexer last; /* the token before */
    bool is_literal;   /* it ends a value that a bracket would not call */
    bool is_optional;  /* it ends `or nil`, perhaps with brackets */
};

static void sites_step(struct sites_walk *walk);

void nil_sites_insert(struct nil_sites *sites, const char *at, const char *text)
{
    size_t order = sites->insertions_count;

    *ARRAY_PUSH_LEAN(sites->arena, sites->insertions, sites->insertions_count) =
        (struct nil_insertion){at, text, order};
}

static bool sites_is_sign(const struct lexer *token, const char *signs)
{
    return token->kind == LEXER_SIGN && strchr(signs, token->sign) != NULL;
}

/* words: each with a blank on both sides. */
static bool sites_is_word(const struct lexer *token, const char *words)
{
    char padded[12] = " ";

    if (token->kind != LEXER_NAME || token->text.len > sizeof(padded) - 3) {
        return false;
    }
    memcpy(padded + 1, token->text.ptr, token->text.len);
    padded[token->text.len + 1] = ' ';
    return strstr(words, padded) != NULL;
}

/* Whether an expression may end with the token. */
static bool sites_ends_operand(const struct lexer *token)
{
    if (token->kind == LEXER_SIGN) {
        return sites_is_sign(token, ")]}") || token->at - token->begin == 3;
    }
    return !sites_is_word(token,
                          " and or not return in if elseif while until ");
}

static void sites_next(struct sites_walk *walk)
{
    const struct lexer *now = &walk->now;

    walk->is_literal =
        now->kind == LEXER_NUMBER ||
        sites_is_word(now, " end true false nil ") ||
        (now->kind == LEXER_TEXT && !sites_ends_operand(&walk->last)) ||
        (sites_is_sign(now, "~") && sites_ends_operand(now));
    walk->is_optional =
        lexer_is_sign(now, ')')
            ? walk->is_optional
            : lexer_is_word(now, "nil") && lexer_is_word(&walk->last, "or");
    walk->last = walk->now;
    lexer_next(&walk->now);
}

static bool sites_opens_statement(const struct sites_walk *walk)
{
    return walk->is_literal && lexer_is_sign(&walk->now, '(');
}

/* Whether the token follows a whole expression: it closes or separates
 * something, or begins a statement. */
static bool sites_is_behind(const struct sites_walk *walk)
{
    const struct lexer *now = &walk->now;

    return sites_is_sign(now, ",;)]}") || sites_opens_statement(walk) ||
           (sites_is_sign(now, "~") && now->begin[0] == ':') ||
           (now->kind == LEXER_NAME && sites_ends_operand(&walk->last) &&
            !sites_is_word(now, " and or "));
}

static void sites_skip_expression(struct sites_walk *walk)
{
    int depth = 0;

    while (walk->now.kind != LEXER_END &&
           (depth > 0 || !sites_is_behind(walk))) {
        depth += sites_is_sign(&walk->now, "([") ||
                 sites_is_word(&walk->now, " function if do ");
        depth -=
            sites_is_sign(&walk->now, ")]") || lexer_is_word(&walk->now, "end");
        sites_step(walk);
    }
}

/* Puts "CALL(NUMBER, ARGUMENTS" before an expression and `close` behind it.
 * False: it cannot be nil by mistake. */
static bool sites_watch(struct sites_walk *walk, const char *call,
                        const char *arguments, const char *close)
{
    struct nil_sites *sites = walk->sites;
    struct lexer first = walk->now;
    bool is_computed = sites_is_sign(&first, "(~") ||
                       (first.kind == LEXER_NAME &&
                        !sites_is_word(&first, " true false function not "));

    sites_skip_expression(walk);
    if (!is_computed || walk->is_optional ||
        lexer_is_word(&walk->last, "nil")) {
        return false;
    }
    nil_sites_insert(
        sites, first.begin,
        arena_printf(sites->arena, "%s(%zu, %s", call, sites->count, arguments)
            .ptr);
    nil_sites_insert(sites, walk->last.at, close);
    *ARRAY_PUSH_LEAN(sites->arena, sites->items,
                     sites->count) = (struct nil_site){
        .place = {walk->file, first.line},
        .source = str_sub(first.begin, (size_t)(walk->last.at - first.begin))};
    return true;
}

/* A field without a key may give several values, so it gets no brackets. */
static bool sites_field(struct sites_walk *walk)
{
    struct lexer second = walk->now;

    lexer_next(&second);
    if (lexer_is_sign(&walk->now, '[')) {
        sites_next(walk);
        sites_skip_expression(walk);
    } else if (walk->now.kind != LEXER_NAME || !lexer_is_sign(&second, '=')) {
        return sites_watch(walk, NIL_CALL_FIELD, "", ")");
    }
    sites_next(walk);
    sites_next(walk);
    return sites_watch(walk, NIL_CALL_FIELD, "(", "))");
}

static void sites_table(struct sites_walk *walk)
{
    struct nil_sites *sites = walk->sites;
    bool is_argument = sites_ends_operand(&walk->last); /* f{ ... } */
    const char *begin = walk->now.begin;
    bool is_watched = false;

    while (walk->now.kind != LEXER_END && !lexer_is_sign(&walk->now, '}')) {
        sites_next(walk); /* '{', or a separator */
        is_watched |= sites_field(walk);
    }
    sites_next(walk);
    walk->is_literal = !is_argument;
    if (!is_watched) {
        return;
    }
    nil_sites_insert(sites, begin,
                     is_argument ? "(" NIL_CALL_TABLE : " " NIL_CALL_TABLE);
    if (is_argument) {
        nil_sites_insert(sites, walk->last.at, ")");
    }
}

/* `a.b[c]`: the table a.b and the key c, as Lua source. */
struct sites_target {
    struct str table; /* null: it is a plain name */
    struct str key;   /* null: it has a call, or cannot be copied */
    bool is_name;     /* the key follows a dot */
    bool runs_once;   /* the table has such a key */
};

/* A copy must not move the line numbers, and is kept as a C string. */
static bool sites_can_copy(struct str source)
{
    return memchr(source.ptr, '\n', source.len) == NULL &&
           memchr(source.ptr, '\r', source.len) == NULL &&
           memchr(source.ptr, '\0', source.len) == NULL;
}

/* Reads `[...]`, and ends on its last token. */
static struct str sites_read_key(struct sites_walk *walk, const char *limit)
{
    const char *begin = walk->now.at;
    bool has_call = false;
    struct str key;

    for (int depth = 1; depth > 0 && walk->now.at < limit;) {
        sites_next(walk);
        depth +=
            lexer_is_sign(&walk->now, '[') - lexer_is_sign(&walk->now, ']');
        has_call |=
            sites_is_sign(&walk->now, "({") ||
            (walk->now.kind == LEXER_TEXT && sites_ends_operand(&walk->last));
    }
    if (has_call || walk->now.begin < begin) {
        return STR_NULL;
    }
    key = str_sub(begin, (size_t)(walk->now.begin - begin));
    return sites_can_copy(key) ? key : STR_NULL;
}

/* Reads names and keys, and ends behind them. False: they are too long. */
static bool sites_read_target(struct sites_walk *walk, struct sites_target *out)
{
    const struct lexer first = walk->now;
    const char *limit =
        first.begin + MIN(first.end - first.begin, SITES_TARGET_BYTES_MAX);

    *out = (struct sites_target){.key = first.text};
    sites_next(walk);
    while (sites_is_sign(&walk->now, ".[") && walk->now.at < limit) {
        out->table =
            str_sub(first.begin, (size_t)(walk->last.at - first.begin));
        out->runs_once |= str_is_null(out->key);
        out->is_name = walk->now.sign == '.';
        if (out->is_name) {
            sites_next(walk);
        }
        out->key = out->is_name ? walk->now.text : sites_read_key(walk, limit);
        sites_next(walk);
    }
    return first.kind == LEXER_NAME && walk->last.at < limit;
}

/* The source that gives the table again. */
static struct str sites_repeat(struct nil_sites *sites, struct str table,
                               bool runs_once)
{
    if (!runs_once && sites_can_copy(table)) {
        return table;
    }
    nil_sites_insert(sites, table.ptr, NIL_CALL_LAST "(");
    nil_sites_insert(sites, table.ptr + table.len, ")");
    return STR_LIT(NIL_CALL_LAST "()");
}

/* ahead: on the bracket behind table.insert. False: it is not watched. */
static bool sites_append(struct sites_walk *walk, struct sites_walk ahead)
{
    struct sites_target list;
    const char *begin;
    struct str arguments;

    sites_next(&ahead);
    begin = ahead.now.begin;
    if (!sites_read_target(&ahead, &list) || !lexer_is_sign(&ahead.now, ',')) {
        return false;
    }
    list.table = sites_repeat(walk->sites,
                              str_sub(begin, (size_t)(ahead.last.at - begin)),
                              list.runs_once || str_is_null(list.key));
    arguments =
        arena_printf(walk->sites->arena, "%.*s, nil, ", STR_ARG(list.table));
    *walk = ahead;
    while (lexer_is_sign(&walk->now, ',')) {
        sites_next(walk);
        (void)sites_watch(walk, NIL_CALL_ENTRY, arguments.ptr, ")");
    }
    sites_next(walk);
    return true;
}

/* False: no assignment to a table begins here. */
static bool sites_assignment(struct sites_walk *walk)
{
    struct sites_walk ahead = *walk;
    struct sites_target target;
    const char *quote;
    struct str key;

    if (!sites_read_target(&ahead, &target) || str_is_null(target.table)) {
        return false;
    }
    if (!lexer_is_sign(&ahead.now, '=')) {
        return lexer_is_sign(&ahead.now, '(') &&
               str_eq(target.table, STR_LIT("table")) &&
               str_eq(target.key, STR_LIT("insert")) &&
               sites_append(walk, ahead);
    }
    *walk = ahead;
    sites_next(walk);
    target.table = sites_repeat(walk->sites, target.table, target.runs_once);
    quote = target.is_name ? "\"" : "";
    key = str_is_null(target.key) ? STR_LIT("nil") : target.key;
    (void)sites_watch(walk, NIL_CALL_ENTRY,
                      arena_printf(walk->sites->arena, "%.*s, %s%.*s%s, (",
                                   STR_ARG(target.table), quote, STR_ARG(key),
                                   quote)
                          .ptr,
                      "))");
    return true;
}

/* Moves over a token, a whole constructor or a whole assignment. */
static void sites_step(struct sites_walk *walk)
{
    /* The bracket must not call the result of an inserted call. */
    if (sites_opens_statement(walk)) {
        nil_sites_insert(walk->sites, walk->now.begin, ";");
    }
    if (lexer_is_sign(&walk->now, '{')) {
        sites_table(walk);
    } else if (walk->now.kind != LEXER_NAME ||
               sites_is_sign(&walk->last, ".:,") || !sites_assignment(walk)) {
        sites_next(walk);
    }
}

void nil_sites_scan(struct nil_sites *sites, struct str source,
                    const char *file)
{
    struct sites_walk walk = {.sites = sites, .file = file};

    lexer_init(&walk.now, source);
    sites_next(&walk);
    while (walk.now.kind != LEXER_END) {
        sites_step(&walk);
    }
}

static int sites_order(const void *a, const void *b)
{
    const struct nil_insertion *left = a;
    const struct nil_insertion *right = b;

    if (left->at != right->at) {
        return left->at < right->at ? -1 : 1;
    }
    return (left->order > right->order) - (left->order < right->order);
}

void nil_sites_rewrite(struct nil_sites *sites, struct str source, FILE *out)
{
    const char *at = source.ptr;

    if (sites->insertions_count > 0) {
        qsort(sites->insertions, sites->insertions_count,
              sizeof(*sites->insertions), sites_order);
    }
    for (size_t i = 0; i < sites->insertions_count; i++) {
        const struct nil_insertion *insertion = &sites->insertions[i];

        fwrite(at, 1, (size_t)(insertion->at - at), out);
        fputs(insertion->text, out);
        at = insertion->at;
    }
    fwrite(at, 1, (size_t)(source.ptr + source.len - at), out);
    sites->insertions = NULL;
    sites->insertions_count = 0;
}
