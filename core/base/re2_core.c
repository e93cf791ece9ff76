/* re2_core.c - see re2_core.h.
 *
 * A character that stands for itself gets a backslash if it is punctuation. So
 * PCRE2 cannot take it for the start of something else. */
#include "base/re2_core.h"

#include "base/text.h"

enum {
    RE2_REPEAT_MAX = 1000,
    RE2_GROWTH = 4, /* "{+" becomes "(?:\{)+" */
};

#define RE2_DIGITS  "0123456789"
#define RE2_HEX     RE2_DIGITS "abcdefABCDEF"
#define RE2_LETTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"

/* The end of the output, which a repetition would apply to. */
enum re2_last { RE2_NOTHING, RE2_CHARACTER, RE2_ANCHOR, RE2_GROUP };

struct re2 {
    const char *at;
    const char *end;
    char *out;
    enum re2_last last;
    char *character;     /* where that begins in the output */
    const char *mistake; /* NULL: none so far */
    size_t depth;        /* the number of open groups */
    bool *ignores_case;  /* for each depth */
};

static bool re2_is_at(const struct re2 *r, const char *set)
{
    return r->at < r->end && *r->at != '\0' && strchr(set, *r->at) != NULL;
}

/* Moves over the characters of the set; returns how many there were. */
static size_t re2_skip_all(struct re2 *r, const char *set)
{
    const char *from = r->at;

    while (re2_is_at(r, set)) {
        r->at++;
    }
    return (size_t)(r->at - from);
}

static bool re2_skip_one(struct re2 *r, const char *set)
{
    bool is_there = re2_is_at(r, set);

    r->at += is_there;
    return is_there;
}

static bool re2_skip(struct re2 *r, const char *word)
{
    size_t bytes = strlen(word);
    bool is_there =
        (size_t)(r->end - r->at) >= bytes && memcmp(r->at, word, bytes) == 0;

    r->at += is_there ? bytes : 0;
    return is_there;
}

/* Writes the input from `from` up to the current place. */
static void re2_copy(struct re2 *r, const char *from)
{
    memcpy(r->out, from, (size_t)(r->at - from));
    r->out += r->at - from;
}

static void re2_write(struct re2 *r, const char *text)
{
    r->out = mempcpy(r->out, text, strlen(text));
}

static void re2_literal(struct re2 *r)
{
    const char *from = r->at;

    if ((uint8_t)*from < 0x80 && !re2_is_at(r, RE2_DIGITS RE2_LETTERS)) {
        *r->out++ = '\\';
    }
    r->at += text_character(str_sub(from, (size_t)(r->end - from)));
    re2_copy(r, from);
}

/* Moves over "{NAME}". */
static bool re2_skip_braces(struct re2 *r, const char *set)
{
    return re2_skip(r, "{") && re2_skip_all(r, set) > 0 && re2_skip(r, "}");
}

/* Behind a backslash. Takes an escape that has another meaning in PCRE2, if one
 * is next. */
static bool re2_replace_escape(struct re2 *r, bool is_in_class)
{
    bool ignores_case = r->ignores_case[r->depth];

    if (re2_skip(r, "v")) {
        re2_write(r, "\v");
    } else if (re2_skip(r, "s")) {
        re2_write(r, is_in_class ? "\t\n\f\r " : "[\t\n\f\r ]");
    } else if (re2_skip(r, "S")) {
        re2_write(r, is_in_class ? "\\S\v" : "[\\S\v]");
    } else if (ignores_case &&
               (re2_skip(r, "p{Lu}") || re2_skip(r, "P{^Lu}"))) {
        re2_write(r, "\\p{L&}");
    } else if (ignores_case &&
               (re2_skip(r, "P{Lu}") || re2_skip(r, "p{^Lu}"))) {
        re2_write(r, "\\P{L&}");
    } else {
        return false;
    }
    return true;
}

/* Behind a backslash. Returns whether it stands for a set, as \d does. */
static bool re2_escape(struct re2 *r, bool is_in_class)
{
    const char *from = r->at - 1;
    bool is_set = re2_is_at(r, "dDsSwWpP");
    bool is_known;

    if (re2_replace_escape(r, is_in_class)) {
        return is_set;
    }
    if (re2_skip_one(r, "pP")) {
        is_known = re2_skip_one(r, RE2_LETTERS) ||
                   re2_skip_braces(r, RE2_LETTERS "^_");
    } else if (re2_skip(r, "x")) {
        is_known = re2_skip_one(r, RE2_HEX) ? re2_skip_one(r, RE2_HEX)
                                            : re2_skip_braces(r, RE2_HEX);
    } else if (re2_is_at(r, RE2_DIGITS RE2_LETTERS)) {
        is_known = re2_skip_one(r, "dDwWafnrt");
    } else {
        is_known = r->at < r->end && (uint8_t)*r->at < 0x80;
        r->at += is_known;
    }
    if (!is_known) {
        r->mistake = "an unsupported escape, such as a back reference";
    }
    re2_copy(r, from);
    return is_set;
}

/* Takes one character or set of a class. Returns whether it is a set. */
static bool re2_class_item(struct re2 *r)
{
    const char *from = r->at;

    if (re2_skip(r, "\\")) {
        return re2_escape(r, true);
    }
    if (re2_skip(r, "[:")) {
        (void)re2_skip(r, "^");
        if (re2_skip_all(r, RE2_LETTERS) > 0 && re2_skip(r, ":]")) {
            re2_copy(r, from);
            return true;
        }
        r->at = from;
    }
    re2_literal(r);
    return false;
}

/* Behind "[". */
static void re2_class(struct re2 *r)
{
    const char *from = r->at - 1;

    (void)re2_skip(r, "^");
    re2_copy(r, from);
    while (r->at < r->end && r->mistake == NULL) {
        if (!re2_class_item(r) && r->end - r->at > 1 && r->at[1] != ']' &&
            re2_skip(r, "-")) {
            *r->out++ = '-';
            if (re2_class_item(r)) {
                r->mistake = "a range that ends with a set";
            }
        }
        if (re2_skip(r, "]")) {
            *r->out++ = ']';
            return;
        }
    }
    if (r->mistake == NULL) {
        r->mistake = "a \"[\" without its \"]\"";
    }
}

/* Moves over flags such as "s-i". Returns whether case is ignored after them.
 */
static bool re2_skip_flags(struct re2 *r)
{
    bool ignores_case = r->ignores_case[r->depth];
    bool is_on = true;

    while (re2_skip_one(r, "imsU-")) {
        is_on = is_on && r->at[-1] != '-';
        ignores_case = r->at[-1] == 'i' ? is_on : ignores_case;
    }
    return ignores_case;
}

/* Behind "(". It drops a group's name, because PCRE2 allows fewer names. */
static void re2_group(struct re2 *r)
{
    const char *from = r->at;
    bool ignores_case = r->ignores_case[r->depth];
    bool is_known = true;

    *r->out++ = '(';
    if (re2_skip(r, "?P<") || re2_skip(r, "?<")) {
        is_known =
            re2_skip_all(r, RE2_DIGITS RE2_LETTERS "_") > 0 && re2_skip(r, ">");
    } else if (re2_skip(r, "?")) {
        ignores_case = re2_skip_flags(r);
        is_known = re2_skip_one(r, ":)");
        re2_copy(r, from);
    }
    if (!is_known) {
        r->mistake = "an unsupported group, such as lookaround or recursion";
    }
    r->depth += r->at[-1] != ')';
    r->ignores_case[r->depth] = ignores_case;
    r->last = RE2_NOTHING;
}

/* Moves over a number of repetitions; returns -1 if there is none. A number
 * has no leading zeros. */
static int re2_skip_count(struct re2 *r)
{
    int count = re2_is_at(r, RE2_DIGITS) ? 0 : -1;

    if (re2_skip(r, "0")) {
        return 0;
    }
    while (re2_skip_one(r, RE2_DIGITS)) {
        count = MIN(count * 10 + (r->at[-1] - '0'), RE2_REPEAT_MAX + 1);
    }
    return count;
}

/* Moves over {n}, {n,} or {n,m}. Any other "{" stands for itself. */
static bool re2_skip_bounds(struct re2 *r, bool *is_endless)
{
    const char *from = r->at;
    int min = re2_skip(r, "{") ? re2_skip_count(r) : -1;
    int max = re2_skip(r, ",") ? re2_skip_count(r) : min;

    if (min < 0 || !re2_skip(r, "}")) {
        r->at = from;
        return false;
    }
    if (MAX(min, max) > RE2_REPEAT_MAX) {
        r->mistake = "more than 1000 repetitions";
    }
    *is_endless = max < 0;
    return true;
}

/* In "a+", the matcher counts the characters and keeps one state for each
 * count. So ".*a+" would fill the workspace on a long name, but ".*(?:a)+" does
 * not. And PCRE2 repeats an anchor only in a group. */
static void re2_group_character(struct re2 *r)
{
    struct str open = STR_LIT("(?:");

    memmove(r->character + open.len, r->character,
            (size_t)(r->out - r->character));
    memcpy(r->character, open.ptr, open.len);
    r->out += open.len;
    *r->out++ = ')';
}

/* Takes a repetition, if one is next. */
static bool re2_repetition(struct re2 *r)
{
    const char *from = r->at;
    bool is_counted = re2_is_at(r, "+");

    if (!re2_skip_one(r, "*+?") && !re2_skip_bounds(r, &is_counted)) {
        return false;
    }
    (void)re2_skip(r, "?");
    if (r->last == RE2_NOTHING) {
        r->mistake = "a repetition of nothing, or of a repetition (for any "
                     "text, write \".*\")";
    } else if (r->last == RE2_ANCHOR ||
               (r->last == RE2_CHARACTER && is_counted)) {
        re2_group_character(r);
    }
    re2_copy(r, from);
    r->last = RE2_NOTHING;
    return true;
}

static void re2_begin_character(struct re2 *r)
{
    r->last = RE2_CHARACTER;
    r->character = r->out;
}

static void re2_character(struct re2 *r)
{
    re2_begin_character(r);
    if (re2_skip(r, "\\")) {
        (void)re2_escape(r, false);
    } else if (re2_skip(r, "[")) {
        re2_class(r);
    } else if (re2_skip(r, ".")) {
        *r->out++ = '.';
    } else {
        re2_literal(r);
    }
}

static void re2_next(struct re2 *r)
{
    const char *from = r->at;

    if (re2_skip(r, "\\Q")) {
        while (r->at < r->end && !re2_skip(r, "\\E")) {
            re2_begin_character(r);
            re2_literal(r);
        }
    } else if (re2_skip(r, "(")) {
        re2_group(r);
    } else if (re2_skip_one(r, ")|")) {
        r->last = *from == ')' ? RE2_GROUP : RE2_NOTHING;
        r->depth -= *from == ')' && r->depth > 0;
        re2_copy(r, from);
    } else if (re2_skip_one(r, "^$") || re2_skip(r, "\\A") ||
               re2_skip(r, "\\z") || re2_skip(r, "\\b") || re2_skip(r, "\\B")) {
        r->last = RE2_ANCHOR;
        r->character = r->out;
        re2_copy(r, from);
    } else if (!re2_repetition(r)) {
        re2_character(r);
    }
}

enum err re2_translate(struct str expression, struct arena *arena,
                       struct str *out, struct why *why)
{
    const char *start = expression.len == 0 ? "" : expression.ptr;
    char *room = arena_raw(arena, RE2_GROWTH * expression.len + 1);
    struct re2 r = {.at = start,
                    .end = start + expression.len,
                    .out = room,
                    .ignores_case =
                        arena_array(arena, expression.len + 1, sizeof(bool))};

    if (!text_is_utf8(expression)) {
        return why_set(why, ERR_INVALID_REGULAR_EXPRESSION,
                       "the regular expression is not UTF-8");
    }
    while (r.at < r.end) {
        size_t position = (size_t)(r.at - start) + 1;

        re2_next(&r);
        if (r.mistake != NULL) {
            return why_set(why, ERR_INVALID_REGULAR_EXPRESSION,
                           "at byte %zu, the regular expression has %s: use "
                           "the syntax of RE2",
                           position, r.mistake);
        }
    }
    *out = str_sub(room, (size_t)(r.out - room));
    return ERR_NONE;
}
