/* random_json.h - seeded JSON texts and paths, and jansson's reading of them.
 *
 * The names and values are few, so that random paths and tests often hit. */
#ifndef VIEW_RANDOM_JSON_H
#define VIEW_RANDOM_JSON_H

#include "base/memtext.h"
#include "quoted.h"

#include <jansson.h>

#define PICK(seed, items) (items)[fixture_random(seed) % ARRAY_COUNT(items)]

static const char *const random_scalars[] = {
    "null",
    "true",
    "false",
    "0",
    "-0",
    "-0.0",
    "1",
    "100",
    "1e2",
    "100.0",
    "2.5",
    "25e-1",
    "-7",
    "\"\"",
    "\"1\"",
    "\"ann\"",
    "\"\\u0061nn\"",
    "\"anna\"",
    "\"eu\"",
    "\"é\"",
    "\"\\u00e9\"",
    "\"a\\\"n\"",
    "\"n\\u0000\"",
    "\"\\ud83d\\ude00n\"",
};

static inline bool random_chance(uint64_t *seed, unsigned one_in)
{
    return fixture_random(seed) % one_in == 0;
}

// NOLINTNEXTLINE(misc-no-recursion): depth bounds it
static inline void random_value(FILE *out, uint64_t *seed, int depth)
{
    /* Two spellings of each name. */
    static const char *const names[][2] = {
        {"a", "\\u0061"}, {"b", "\\u0062"}, {"0", "\\u0030"}, {"é", "\\u00E9"}};
    static const char *const blanks[] = {"", "", "", " ", "\r\n\t"};
    bool is_object = !random_chance(seed, 4);
    uint64_t count = fixture_random(seed) % 5;
    uint64_t name = fixture_random(seed);

    fputs(PICK(seed, blanks), out);
    if (depth == 3 ||
        (depth == 0 ? random_chance(seed, 30) : !random_chance(seed, 3))) {
        fputs(PICK(seed, random_scalars), out);
        return;
    }
    fputc(is_object ? '{' : '[', out);
    for (uint64_t i = 0; i < count; i++) {
        fputs(i > 0 ? "," : "", out);
        if (is_object) {
            name += !random_chance(seed, 25);
            fprintf(out, "\"%s\"%s:", names[name % 4][random_chance(seed, 4)],
                    PICK(seed, blanks));
        }
        random_value(out, seed, depth + 1);
    }
    fprintf(out, "%s%c", PICK(seed, blanks), is_object ? '}' : ']');
}

/* One text in five is cut off or has a wrong byte. */
static inline struct str random_json(uint64_t *seed)
{
    static const char wrong[] = "{}[]\",:\\ x\n\xff";
    struct memtext text;
    struct str json;

    random_value(memtext_open(&text), seed, 0);
    json = arena_str(&arena, memtext_get(&text));
    memtext_free(&text);
    if (random_chance(seed, 10)) {
        json.len = fixture_random(seed) % json.len;
    } else if (random_chance(seed, 9)) {
        ((char *)json.ptr)[fixture_random(seed) % json.len] =
            wrong[fixture_random(seed) % strlen(wrong)];
    }
    return json;
}

static inline const char *random_path(uint64_t *seed)
{
    static const char *const names[] = {"a", "b", "a", "b", "é", "0", "1"};
    const char *path = PICK(seed, names);

    for (int i = 0; i < 2 && random_chance(seed, 3); i++) {
        path = arena_printf(&arena, "%s.%s", path, PICK(seed, names)).ptr;
    }
    return path;
}

struct reference {
    json_t *json;      /* NULL: not an object or array; json_decref() it */
    bool has_repeats;  /* anywhere; `json` has the last value */
    bool is_undecided; /* half a surrogate pair, which only jansson refuses */
};

static inline struct reference reference_read(struct str text)
{
    json_error_t error;
    struct reference out = {
        .json = json_loadb(text.ptr, text.len, JSON_ALLOW_NUL, &error)};
    json_t *strict = json_loadb(text.ptr, text.len,
                                JSON_ALLOW_NUL | JSON_REJECT_DUPLICATES, NULL);

    out.has_repeats = out.json != NULL && strict == NULL;
    out.is_undecided =
        out.json == NULL && strstr(error.text, "invalid Unicode") != NULL;
    json_decref(strict);
    return out;
}

#endif
