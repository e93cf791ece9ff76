/* What --from and --to accept. */
#include "tools/client/place.h"

#include "lib/fixture.h"

enum { NOW_MS = 1000000000 };

struct expected {
    const char *text;
    enum place_kind kind;
    int64_t number;
};

static void check(const struct expected *cases, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        struct why why = {{0}};
        struct place found;

        if (place_parse(cases[i].text, NOW_MS, &found, &why)) {
            fail_msg("%s: %s", cases[i].text, why.text);
        }
        if (found.kind != cases[i].kind || found.number != cases[i].number) {
            fail_msg("%s: %lld", cases[i].text, (long long)found.number);
        }
    }
}

static void words_offsets_and_durations(void **state)
{
    static const struct expected cases[] = {
        {"first", PLACE_TIME, PLACE_FIRST},
        {"earliest", PLACE_TIME, PLACE_FIRST},
        {"end", PLACE_TIME, PLACE_END},
        {"latest", PLACE_TIME, PLACE_END},
        {"0", PLACE_OFFSET, 0},
        {"12", PLACE_OFFSET, 12},
        {"1766069190123", PLACE_OFFSET, 1766069190123}, /* or a time */
        {"-100", PLACE_LAST, 100},
        {"10s", PLACE_TIME, NOW_MS - 10000},
        {"99d", PLACE_TIME, 0},
    };

    check(cases, ARRAY_COUNT(cases));
}

static void times_as_people_and_programs_write_them(void **state)
{
    static const int64_t ms = 1797547565000; /* 2026-12-17 22:46:05 UTC */
    const struct expected cases[] = {
        {"2026-12-17 22:46:05", PLACE_TIME, ms},
        {"2026-12-17T22:46:05", PLACE_TIME, ms},
        {"2026-12-17T22:46:05Z", PLACE_TIME, ms},
        {"2026-12-17 22:46:05 UTC", PLACE_TIME, ms},
        {"2026-12-17T23:46:05+01:00", PLACE_TIME, ms},
        {"2026-12-17 23:46:05 +0100", PLACE_TIME, ms},
        {"2026-12-17T17:16:05-05:30", PLACE_TIME, ms},
        {"2026-12-18T00:46:05+02", PLACE_TIME, ms},
        {"2026-12-17T22:46:05.5Z", PLACE_TIME, ms + 500},
        {"2026-12-17 22:46:05,123", PLACE_TIME, ms + 123},
        {"2026-12-17T22:46:05.123000", PLACE_TIME, ms + 123},
        /* The record of millisecond 123 is earlier than this. */
        {"2026-12-17T22:46:05.123456789+00:00", PLACE_TIME, ms + 124},
        {"2026-12-17T22:46", PLACE_TIME, ms - 5000},
        {"2026-12-17T22:46Z", PLACE_TIME, ms - 5000},
        {"2026-12-17", PLACE_TIME, 1797465600000},
        {"1970-1-2", PLACE_TIME, 86400000},
        {"1969-12-31", PLACE_TIME, 0},
        {"2028-02-29", PLACE_TIME, 1835395200000},
    };

    check(cases, ARRAY_COUNT(cases));
}

static void anything_else_is_refused(void **state)
{
    static const char *const texts[] = {
        "",
        "soon",
        "-",
        "--5",
        "+5",
        "1.5",
        "1970-13-01",
        "2026-02-29",
        "2026-12-17 25:00",
        "2026-12-17 22:60:00",
        "2026-12-17 22:46:05.",
        "2026-12-17T22:46:05+1",
        "2026-12-17T22:46:05+01:00x",
        "2026-12-17T",
        "17.12.2026",
        "12/17/2026",
    };

    for (size_t i = 0; i < ARRAY_COUNT(texts); i++) {
        struct why why = {{0}};
        struct place found;

        if (place_parse(texts[i], NOW_MS, &found, &why) != ERR_INVALID) {
            fail_msg("%s was accepted", texts[i]);
        }
        assert_non_null(strstr(why.text, "expected first, end"));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(words_offsets_and_durations),
        cmocka_unit_test(times_as_people_and_programs_write_them),
        cmocka_unit_test(anything_else_is_refused),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
