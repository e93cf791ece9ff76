/* sites.c - see sites.h. It finds the fields in these forms:
 *
 *   tm.emit { value = x }
 *   emit({ ["value"] = x })
 *   local out = { key = k }; out.value = x; tm.emit(out) */
#include "plugin/tm/sites.h"

#include "base/array.h"
#include "plugin/lua/lexer.h"

/* Each call may cost a pass over its file. */
enum { SITES_MAX = 256 };

unsigned sites_field(struct str name)
{
    static const char *const names[] = {"value", "key",       "headers",
                                        "topic", "timestamp", "partition"};

    for (size_t i = 0; i < ARRAY_COUNT(names); i++) {
        if (str_eq(name, str_of(names[i]))) {
            return 1U << i;
        }
    }
    return 0;
}

static struct lexer sites_begin(struct str source)
{
    struct lexer at;

    lexer_init(&at, str_is_null(source) ? STR_LIT("") : source);
    lexer_next(&at);
    return at;
}

static bool sites_is_at(const struct lexer *at, const char *signs)
{
    return at->kind == LEXER_SIGN && strchr(signs, at->sign) != NULL;
}

/* Moves behind the token if it is one of the signs. */
static bool sites_skip(struct lexer *at, const char *signs)
{
    bool is_there = sites_is_at(at, signs);

    if (is_there) {
        lexer_next(at);
    }
    return is_there;
}

/* Moves behind any token, and tells whether it was this name or text. */
static bool sites_take(struct lexer *at, struct str text)
{
    bool is_same = (at->kind == LEXER_NAME || at->kind == LEXER_TEXT) &&
                   str_eq(at->text, text);

    lexer_next(at);
    return is_same;
}

/* Moves to the end of an argument or of a table's field, and returns it. */
static struct str sites_read_expression(struct lexer *at)
{
    const char *begin = at->begin;
    const char *end = begin;

    for (int depth = 0;
         at->kind != LEXER_END && (depth > 0 || !sites_is_at(at, ",;)}"));
         lexer_next(at)) {
        depth += sites_is_at(at, "({[") - sites_is_at(at, ")}]");
        end = at->at;
    }
    return str_sub(begin, (size_t)(end - begin));
}

/* Notes the field if `at` is the start of NAME = or ["NAME"] =. */
static void sites_read_field(struct site *site, struct lexer at)
{
    enum lexer_kind kind = sites_skip(&at, "[") ? LEXER_TEXT : LEXER_NAME;
    unsigned field = at.kind == kind ? sites_field(at.text) : 0;

    lexer_next(&at);
    (void)sites_skip(&at, "]");
    if (!sites_skip(&at, "=")) {
        return;
    }
    site->named |= field;
    if (field == SITE_TOPIC) {
        site->topic = sites_read_expression(&at);
    }
}

static void sites_read_table(struct site *site, struct lexer *at)
{
    while (sites_skip(at, "{,;")) {
        sites_read_field(site, *at);
        (void)sites_read_expression(at);
    }
}

/* Reads the last table that the variable got before the call, and the fields
 * that were added without a condition. */
static void sites_read_variable(struct site *site, const struct lexer *name)
{
    struct lexer at = sites_begin(site->source);
    const struct site empty = *site;
    bool is_certain = false;

    while (at.kind != LEXER_END && at.begin < name->begin) {
        is_certain &= !lexer_is_word(&at, "then");
        if (!sites_take(&at, name->text)) {
            continue;
        }
        if (sites_skip(&at, "=")) {
            *site = empty;
            sites_read_table(site, &at);
            is_certain = true;
        } else if (is_certain && sites_skip(&at, ".") &&
                   !lexer_is_word(&at, "topic")) {
            sites_read_field(site, at);
        }
    }
}

/* at: the name of the function. False: it is not called here. */
static bool sites_read_call(struct site *site, struct lexer at)
{
    bool has_bracket;

    lexer_next(&at);
    has_bracket = sites_skip(&at, "(");
    if (site->kind != SITE_EMIT) {
        site->topic = has_bracket
                          ? sites_read_expression(&at)
                          : str_sub(at.begin, (size_t)(at.at - at.begin));
        return has_bracket || at.kind == LEXER_TEXT;
    }
    if (lexer_is_sign(&at, '{')) {
        sites_read_table(site, &at);
        return true;
    }
    site->is_open = true;
    if (has_bracket && at.kind == LEXER_NAME) {
        sites_read_variable(site, &at);
    }
    return has_bracket;
}

void sites_add(struct sites *sites, struct str file, struct str source,
               struct arena *arena)
{
    static const char *const names[] = {[SITE_EMIT] = "emit",
                                        [SITE_FORWARD] = "forward",
                                        [SITE_LOOKUP] = "lookup"};

    for (struct lexer at = sites_begin(source);
         at.kind != LEXER_END && sites->count < SITES_MAX; lexer_next(&at)) {
        for (size_t i = 0; i < ARRAY_COUNT(names); i++) {
            struct site site = {.kind = (enum site_kind)i,
                                .file = file,
                                .source = source,
                                .line = at.line};

            if (lexer_is_word(&at, names[i]) && sites_read_call(&site, at)) {
                *ARRAY_PUSH_LEAN(arena, sites->items, sites->count) = site;
                sites->named |= site.named;
            }
        }
    }
}

static bool sites_fits(const struct site *site, unsigned given,
                       struct str topic)
{
    struct lexer at = sites_begin(site->topic);
    bool has_other_topic = at.kind == LEXER_TEXT && !at.escaped &&
                           !sites_take(&at, topic) && at.kind == LEXER_END;

    return site->is_open || ((given & ~site->named) == 0 && !has_other_topic);
}

struct site sites_find_emit(const struct sites *sites, struct str file,
                            int line, unsigned given, struct str topic)
{
    struct site found = {0};

    for (size_t i = 0; i < sites->count; i++) {
        const struct site *site = &sites->items[i];

        if (site->line == line && site->kind == SITE_EMIT &&
            str_eq(site->file, file) && sites_fits(site, given, topic)) {
            found = found.line == 0 ? *site : found;
            found.named &= site->named;
        }
    }
    return found;
}

/* Adds each TEXT of NAME = "TEXT" in Lua, or of "NAME": "TEXT" in JSON. */
static void sites_add_assigned(struct str source, struct str name,
                               struct map *topics)
{
    struct lexer at = sites_begin(source);

    while (at.kind != LEXER_END) {
        if (sites_take(&at, name) && sites_skip(&at, "=:") &&
            at.kind == LEXER_TEXT) {
            (void)map_put(topics, at.text, topics);
        }
    }
}

static void sites_add_topics(const struct site *site, struct str options,
                             struct map *topics)
{
    bool is_operand = false; /* of a call, an index or a comparison */

    for (struct lexer at = sites_begin(site->topic); at.kind != LEXER_END;
         lexer_next(&at)) {
        if (at.kind == LEXER_TEXT && !is_operand) {
            (void)map_put(topics, at.text, topics);
        } else if (at.kind == LEXER_NAME) {
            sites_add_assigned(site->source, at.text, topics);
            sites_add_assigned(options, at.text, topics);
        }
        is_operand = at.kind == LEXER_SIGN;
    }
}

void sites_list_topics(const struct sites *sites, bool is_of_lookups,
                       struct str options, struct map *topics)
{
    for (size_t i = 0; i < sites->count; i++) {
        if ((sites->items[i].kind == SITE_LOOKUP) == is_of_lookups) {
            sites_add_topics(&sites->items[i], options, topics);
        }
    }
}
