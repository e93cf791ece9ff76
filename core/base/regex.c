/* regex.c - compiles a pattern to a program, and runs all its paths at once.
 *
 * Jumps are relative, so a part of a program can be moved and copied.
 *
 * Source: Thompson, "Regular expression search algorithm", 1968. */
#include "base/regex.h"

#include <ctype.h>
#include <string.h>

enum {
    CHAR_MAX_CODE = 0x10FFFF,
    DEPTH_MAX = 32,
    RANGES_MAX = 3 * REGEX_SIZE_MAX, /* "\W" has five in two bytes */
    STEPS_MAX = 100 * 1000 * 1000,   /* beside those for each byte of text */
    STEPS_A_BYTE = 16,
    UNBOUNDED = -1,
};

enum regex_op { OP_SET, OP_FORK, OP_JUMP, OP_BEGIN, OP_END };

struct regex_range {
    int32_t low;
    int32_t high;
};

struct regex_instruction {
    enum regex_op op;
    int32_t distance; /* of a jump; a fork also goes on to the next */
    int32_t first;    /* of a set's ranges */
    int32_t count;
    bool is_negated;
};

/* The places that the text so far leads to. Place `count` is the match. */
struct regex_places {
    int32_t items[REGEX_SIZE_MAX + 1];
    int32_t count;
};

struct regex {
    struct regex_instruction program[REGEX_SIZE_MAX];
    int32_t count;
    struct regex_range ranges[RANGES_MAX];
    int32_t ranges_count;

    struct str rest; /* of the pattern, while it is compiled */
    bool is_quoting; /* between \Q and \E */
    bool failed;

    struct regex_places places[2];
    uint64_t seen[REGEX_SIZE_MAX + 1]; /* the round that last had the place */
    uint64_t round;
    uint64_t steps;
    uint64_t text_bytes;
};

/* Takes one character of UTF-8 from a text that is not empty. */
static int32_t regex_take_char(struct str *text)
{
    const uint8_t *bytes = (const uint8_t *)text->ptr;
    int32_t code = bytes[0];
    size_t count = 1;

    if (code >= 0xC0) {
        size_t wanted = code >= 0xF0 ? 4 : code >= 0xE0 ? 3 : 2;

        code &= 0x7F >> wanted;
        while (count < MIN(wanted, text->len) && bytes[count] >> 6 == 2) {
            code = code << 6 | (bytes[count++] & 0x3F);
        }
    }
    *text = str_sub(bytes + count, text->len - count);
    return MIN(code, (int32_t)CHAR_MAX_CODE);
}

/* --- compiling --- */

static bool regex_is_at(const struct regex *re, const char *word)
{
    size_t bytes = strlen(word);

    return re->rest.len >= bytes && memcmp(re->rest.ptr, word, bytes) == 0;
}

static bool regex_skip(struct regex *re, const char *word)
{
    size_t bytes = strlen(word);

    if (!regex_is_at(re, word)) {
        return false;
    }
    re->rest = str_sub(re->rest.ptr + bytes, re->rest.len - bytes);
    return true;
}

static int32_t regex_next(struct regex *re)
{
    re->failed = re->failed || re->rest.len == 0;
    return re->failed ? 0 : regex_take_char(&re->rest);
}

static void regex_insert(struct regex *re, int32_t at,
                         struct regex_instruction instruction)
{
    re->failed = re->failed || re->count == REGEX_SIZE_MAX;
    if (!re->failed) {
        memmove(&re->program[at + 1], &re->program[at],
                (size_t)(re->count++ - at) * sizeof(instruction));
        re->program[at] = instruction;
    }
}

static void regex_insert_op(struct regex *re, int32_t at, enum regex_op op,
                            int32_t distance)
{
    regex_insert(re, at,
                 (struct regex_instruction){.op = op, .distance = distance});
}

static void regex_add_range(struct regex *re, int32_t low, int32_t high)
{
    re->failed = re->failed || low > high;
    if (!re->failed) {
        re->ranges[re->ranges_count++] = (struct regex_range){low, high};
    }
}

/* Takes \d, \w, \s or their capitals, if one is next. */
static bool regex_add_named(struct regex *re)
{
    int letter = re->rest.len > 1 && regex_is_at(re, "\\")
                     ? (unsigned char)re->rest.ptr[1]
                     : 0;
    const char *pairs = tolower(letter) == 'd'   ? "09"
                        : tolower(letter) == 'w' ? "09AZ__az"
                        : tolower(letter) == 's' ? "\t\n\f\r  "
                                                 : NULL;
    int32_t from = 0;

    if (pairs == NULL) {
        return false;
    }
    re->rest = str_sub(re->rest.ptr + 2, re->rest.len - 2);
    for (; *pairs != '\0'; pairs += 2) {
        if (islower(letter)) {
            regex_add_range(re, pairs[0], pairs[1]);
        } else {
            regex_add_range(re, from, pairs[0] - 1);
            from = pairs[1] + 1;
        }
    }
    if (isupper(letter)) {
        regex_add_range(re, from, CHAR_MAX_CODE);
    }
    return true;
}

/* A character that stands for itself, perhaps after a backslash. */
static int32_t regex_literal(struct regex *re)
{
    bool is_escaped = !re->is_quoting && regex_skip(re, "\\");
    int32_t code = regex_next(re);

    re->failed = re->failed || (is_escaped && (code > 0x7F || isalnum(code)));
    return code;
}

/* After "[" and "^". */
static void regex_add_class(struct regex *re)
{
    do {
        re->failed = re->failed || regex_is_at(re, "[:");
        if (!regex_add_named(re)) {
            int32_t low = regex_literal(re);
            bool is_range = !regex_is_at(re, "-]") && regex_skip(re, "-");

            regex_add_range(re, low, is_range ? regex_literal(re) : low);
        }
    } while (!re->failed && !regex_skip(re, "]"));
}

/* Anything that matches one character. */
static void regex_set(struct regex *re)
{
    struct regex_instruction set = {.op = OP_SET, .first = re->ranges_count};

    if (!re->is_quoting && regex_skip(re, ".")) {
        set.is_negated = true;
        regex_add_range(re, '\n', '\n');
    } else if (!re->is_quoting && regex_skip(re, "[")) {
        set.is_negated = regex_skip(re, "^");
        regex_add_class(re);
    } else if (re->is_quoting || !regex_add_named(re)) {
        int32_t code = regex_literal(re);

        regex_add_range(re, code, code);
    }
    set.count = re->ranges_count - set.first;
    regex_insert(re, re->count, set);
}

static int32_t regex_number(struct regex *re)
{
    int32_t number = UNBOUNDED;

    while (!re->failed && re->rest.len > 0 &&
           isdigit((unsigned char)re->rest.ptr[0])) {
        number = MAX(number, 0) * 10 + regex_next(re) - '0';
        re->failed = number > REGEX_SIZE_MAX;
    }
    return number;
}

/* Takes a repetition, if one is next. */
static bool regex_bounds(struct regex *re, int32_t *min, int32_t *max)
{
    *min = regex_is_at(re, "+") ? 1 : 0;
    *max = regex_is_at(re, "?") ? 1 : UNBOUNDED;
    if (regex_skip(re, "{")) {
        *min = regex_number(re);
        *max = regex_skip(re, ",") ? regex_number(re) : *min;
        re->failed = re->failed || !regex_skip(re, "}") || *min < 0 ||
                     (*max != UNBOUNDED && *max < *min);
    } else if (!regex_skip(re, "*") && !regex_skip(re, "+") &&
               !regex_skip(re, "?")) {
        return false;
    }
    (void)regex_skip(re, "?"); /* a lazy one matches the same texts */
    return true;
}

/* Repeats the end of the program, from `start` on. */
static void regex_repeat(struct regex *re, int32_t start, int32_t min,
                         int32_t max)
{
    int32_t size = re->count - start;
    int32_t copies = max == UNBOUNDED ? MAX(min, 1) : max;

    for (int32_t i = 0; i < (copies - 1) * size && !re->failed; i++) {
        regex_insert(re, re->count, re->program[start + i]);
    }
    if (copies == 0) {
        re->count = start;
    }
    if (max == UNBOUNDED) {
        regex_insert_op(re, re->count, OP_FORK, -size);
    }
    for (int32_t i = copies - 1; i >= min && !re->failed; i--) {
        int32_t at = start + i * size;

        regex_insert_op(re, at, OP_FORK, re->count + 1 - at);
    }
}

static void regex_choice(struct regex *re, int depth);

// NOLINTNEXTLINE(misc-no-recursion): DEPTH_MAX bounds it
static void regex_atom(struct regex *re, int depth)
{
    if (re->is_quoting) {
        regex_set(re);
        re->is_quoting = !regex_skip(re, "\\E");
    } else if (regex_skip(re, "(?:") || regex_skip(re, "(")) {
        regex_choice(re, depth + 1);
        re->failed = re->failed || !regex_skip(re, ")");
    } else if (regex_skip(re, "^")) {
        regex_insert_op(re, re->count, OP_BEGIN, 0);
    } else if (regex_skip(re, "$")) {
        regex_insert_op(re, re->count, OP_END, 0);
    } else {
        re->failed = re->failed || regex_is_at(re, "*") ||
                     regex_is_at(re, "+") || regex_is_at(re, "?") ||
                     regex_is_at(re, "{");
        regex_set(re);
    }
}

/* Branches with "|" between them, up to a ")" or the end. */
// NOLINTNEXTLINE(misc-no-recursion): DEPTH_MAX bounds it
static void regex_choice(struct regex *re, int depth)
{
    int32_t start = re->count;
    int32_t jump = -1; /* over the branch that is being read */
    int32_t min;
    int32_t max;

    re->failed = re->failed || depth > DEPTH_MAX;
    while (!re->failed && re->rest.len > 0 &&
           (re->is_quoting || !regex_is_at(re, ")"))) {
        int32_t atom = re->count;

        if (!re->is_quoting && regex_skip(re, "\\Q")) {
            re->is_quoting = !regex_skip(re, "\\E");
        } else if (!re->is_quoting && regex_skip(re, "|")) {
            regex_insert_op(re, start, OP_FORK, re->count - start + 2);
            jump = re->count;
            regex_insert_op(re, jump, OP_JUMP, 1);
        } else {
            regex_atom(re, depth);
            if (!re->is_quoting && regex_bounds(re, &min, &max)) {
                regex_repeat(re, atom, min, max);
            }
        }
        if (jump >= 0 && !re->failed) {
            re->program[jump].distance = re->count - jump;
        }
    }
}

struct regex *regex_compile(struct str pattern, struct arena *arena)
{
    struct regex *re = ARENA_NEW(arena, struct regex);

    re->rest = pattern;
    re->failed = pattern.len > REGEX_SIZE_MAX;
    regex_choice(re, 0);
    return re->failed || re->rest.len > 0 ? NULL : re;
}

/* --- matching --- */

static void regex_reach(struct regex *re, struct regex_places *places,
                        int32_t at)
{
    if (re->seen[at] != re->round) {
        re->seen[at] = re->round;
        places->items[places->count++] = at;
    }
}

/* Adds the places that these lead to without a character. */
static void regex_follow(struct regex *re, struct regex_places *places,
                         bool is_begin, bool is_end)
{
    for (int32_t i = 0; i < places->count; i++) {
        int32_t at = places->items[i];
        enum regex_op op = at < re->count ? re->program[at].op : OP_SET;

        if (op == OP_FORK || op == OP_JUMP) {
            regex_reach(re, places, at + re->program[at].distance);
        }
        if (op == OP_FORK || (op == OP_BEGIN && is_begin) ||
            (op == OP_END && is_end)) {
            regex_reach(re, places, at + 1);
        }
    }
    re->steps += (uint64_t)places->count;
}

static bool regex_accepts(struct regex *re, int32_t at, int32_t code)
{
    const struct regex_instruction *set = &re->program[at];
    bool is_in = false;

    if (at == re->count || set->op != OP_SET) {
        return false;
    }
    for (int32_t i = set->first; i < set->first + set->count; i++) {
        is_in |= re->ranges[i].low <= code && code <= re->ranges[i].high;
    }
    re->steps += (uint64_t)set->count;
    return is_in != set->is_negated;
}

bool regex_matches(struct regex *re, struct str text)
{
    struct regex_places *now = &re->places[0];

    re->text_bytes += regex_is_spent(re) ? 0 : text.len;
    re->round++;
    now->count = 0;
    regex_reach(re, now, 0);
    regex_follow(re, now, true, text.len == 0);
    while (text.len > 0 && now->count > 0 && !regex_is_spent(re)) {
        struct regex_places *next = &re->places[now == &re->places[0]];
        int32_t code = regex_take_char(&text);

        re->round++;
        next->count = 0;
        for (int32_t i = 0; i < now->count; i++) {
            if (regex_accepts(re, now->items[i], code)) {
                regex_reach(re, next, now->items[i] + 1);
            }
        }
        regex_follow(re, next, false, text.len == 0);
        now = next;
    }
    return text.len == 0 && re->seen[re->count] == re->round;
}

bool regex_is_spent(const struct regex *re)
{
    return re->steps > STEPS_MAX + re->text_bytes * STEPS_A_BYTE;
}
