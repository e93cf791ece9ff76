/* units.c - sizes and durations as people write them. */
#include "base/units.h"
#include "base/why.h"
#include <inttypes.h>
#include <strings.h>

struct unit {
    const char *name;
    int64_t factor;
    const char *words; /* other names, each with a space behind it */
};

/* From the largest to the smallest: that is how they are printed. */
static const struct unit units_sizes[] = {
    {"TiB", INT64_C(1) << 40, ""},
    {"GiB", 1 << 30, ""},
    {"MiB", 1 << 20, ""},
    {"KiB", 1 << 10, ""},
    {"TB", INT64_C(1000000000000), ""},
    {"GB", 1000000000, ""},
    {"MB", 1000000, ""},
    {"KB", 1000, ""},
    {"B", 1, "byte bytes "},
    {NULL, 0, ""},
};

static const struct unit units_durations[] = {
    {"d", 86400000, "day days "},
    {"h", 3600000, "hour hours hr hrs "},
    {"m", 60000, "minute minutes min mins "},
    {"s", 1000, "second seconds sec secs "},
    {"ms", 1, "millisecond milliseconds msec msecs "},
    {NULL, 0, ""},
};

/* Only read: "7d" is printed as it is. */
static const struct unit units_weeks[] = {
    {"w", 604800000, "week weeks "},
    {NULL, 0, ""},
};

/* Whether text is the unit's name, or one of its words, in either case. */
static bool units_is(const struct unit *unit, struct str text)
{
    const char *word = unit->words;

    if (text.len == strlen(unit->name) &&
        strncasecmp(text.ptr, unit->name, text.len) == 0) {
        return true;
    }
    while (word[0] != '\0') {
        size_t bytes = strcspn(word, " ");

        if (text.len == bytes && strncasecmp(text.ptr, word, bytes) == 0) {
            return true;
        }
        word += bytes + 1;
    }
    return false;
}

/* A whole number and one of the units; false for all else, overflow too. */
static bool units_parse(struct str text, const struct unit *units, int64_t *out)
{
    size_t digits = 0;
    struct str unit;
    int64_t number;

    while (digits < text.len && text.ptr[digits] >= '0' &&
           text.ptr[digits] <= '9') {
        digits++;
    }
    unit = str_sub(text.ptr + digits, text.len - digits);
    while (unit.len > 0 && unit.ptr[0] == ' ') {
        unit = str_sub(unit.ptr + 1, unit.len - 1);
    }
    if (digits == 0 || !str_to_i64(str_sub(text.ptr, digits), &number)) {
        return false;
    }
    for (; units->name != NULL; units++) {
        if (units_is(units, unit)) {
            return !__builtin_mul_overflow(number, units->factor, out);
        }
    }
    return false;
}

bool units_size(struct str text, int64_t *bytes)
{
    return str_to_i64(text, bytes) || units_parse(text, units_sizes, bytes);
}

bool units_duration(struct str text, int64_t *ms)
{
    if (str_eq(text, STR_LIT("0"))) {
        *ms = 0;
        return true;
    }
    return units_parse(text, units_durations, ms) ||
           units_parse(text, units_weeks, ms);
}

enum err units_check_months(struct str text, struct why *why)
{
    int64_t ms;

    if (text.len == 0 || text.ptr[text.len - 1] != 'M' ||
        !units_duration(text, &ms)) {
        return ERR_NONE;
    }
    return why_set(why, ERR_INVALID,
                   "\"%.*s\" means minutes, not months: write %" PRId64
                   "m for minutes, or %" PRId64 "d",
                   STR_ARG(text), ms / 60000, ms / 60000 * 30);
}

static bool units_ends_with(struct str text, struct str end)
{
    return text.len >= end.len &&
           memcmp(text.ptr + text.len - end.len, end.ptr, end.len) == 0;
}

bool units_named(struct str name, struct str text, int64_t *out)
{
    return (units_ends_with(name, STR_LIT(".ms")) &&
            units_duration(text, out)) ||
           (units_ends_with(name, STR_LIT(".bytes")) && units_size(text, out));
}

const char *units_named_hint(struct str name)
{
    if (str_eq(name, STR_LIT("retention.ms"))) {
        return " (or text such as \"7d\", with ms, s, m, h, d or w; -1 is "
               "forever)";
    }
    if (units_ends_with(name, STR_LIT(".ms"))) {
        return " (or text such as \"7d\", with ms, s, m, h, d or w)";
    }
    return units_ends_with(name, STR_LIT(".bytes"))
               ? " (or text such as \"64MiB\")"
               : "";
}

static const char *units_text(struct arena *arena, int64_t number,
                              const struct unit *units)
{
    while (units->factor > 1 &&
           (number < units->factor || number % units->factor != 0)) {
        units++;
    }
    return arena_printf(arena, "%" PRId64 "%s", number / units->factor,
                        units->name)
        .ptr;
}

const char *units_size_text(struct arena *arena, int64_t bytes)
{
    return units_text(arena, bytes, units_sizes);
}

const char *units_duration_text(struct arena *arena, int64_t ms)
{
    return units_text(arena, ms, units_durations);
}

static const char *units_readable(struct arena *arena, int64_t number,
                                  const struct unit *units)
{
    const struct unit *unit;

    for (unit = units; unit->name != NULL; unit++) {
        if (number % unit->factor == 0 && number / unit->factor < 1000) {
            return units_text(arena, number, unit);
        }
    }
    for (unit = units; unit->factor > number;) {
        unit++;
    }
    return number % unit->factor == 0
               ? units_text(arena, number, unit)
               : arena_printf(arena, "about %.1f%s",
                              (double)number / (double)unit->factor, unit->name)
                     .ptr;
}

const char *units_size_readable(struct arena *arena, int64_t bytes)
{
    return units_readable(arena, bytes, units_sizes);
}

const char *units_duration_readable(struct arena *arena, int64_t ms)
{
    return units_readable(arena, ms, units_durations);
}

const char *units_duration_about(struct arena *arena, int64_t ms)
{
    int64_t unit_ms = ms >= 3600000 ? 3600000
                      : ms >= 60000 ? 60000
                      : ms >= 1000  ? 1000
                                    : 1;

    return units_duration_text(arena, ms - ms % unit_ms);
}

const char *units_size_about(struct arena *arena, int64_t bytes)
{
    static const char *const units[] = {"bytes", "KiB", "MiB", "GiB", "TiB"};
    double size = (double)bytes;
    size_t unit = 0;

    while (size >= 1024 && unit + 1 < ARRAY_COUNT(units)) {
        size /= 1024;
        unit++;
    }
    return arena_printf(arena, unit == 0 ? "%.0f %s" : "%.1f %s", size,
                        units[unit])
        .ptr;
}
