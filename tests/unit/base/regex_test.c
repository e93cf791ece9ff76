/* Regular expressions of clients. */
#include "base/regex.h"

#include "lib/fixture.h"

static bool matches(const char *pattern, const char *text)
{
    struct arena arena = {0};
    struct regex *re = regex_compile(str_of(pattern), &arena);
    bool is_match;

    assert_non_null(re);
    is_match = regex_matches(re, str_of(text));
    arena_reset(&arena);
    return is_match;
}

static void a_pattern_matches_whole_texts(void **state)
{
    /* A pattern, a text that it matches, and one that it does not. */
    static const char *const cases[][3] = {
        {"", "", "a"},
        {"shop", "shop", "shop-1"},
        {"^shop-.*$", "shop-1", "my-shop-1"},
        {"a^b|c", "c", "ab"},
        {"caf.", "café", "caf\n"},
        {"a|bc|", "", "abc"},
        {"(a|bc|d)+?x", "bcadx", "x"},
        {"(?:ab){2,3}", "ababab", "abababab"},
        {"a{2,}b{0}", "aaa", "a"},
        {"(a*)*b?", "aab", "abb"},
        {"[]a-cé-]+", "]bé-", "d"},
        {"[^\\d.]\\.\\w\\S", "a._é", "1._é"},
        {"\\Qa.(|\\E+", "a.(||", "ab(|"},
    };

    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        if (!matches(cases[i][0], cases[i][1]) ||
            matches(cases[i][0], cases[i][2])) {
            fail_msg("%s", cases[i][0]);
        }
    }
}

static void wrong_unsupported_and_huge_patterns_are_refused(void **state)
{
    static const char *const patterns[] = {
        "(",  ")",      "[a",      "[b-a]",      "*",           "a**",
        "\\", "(a)\\1", "\\pL",    "(?i)a",      "[[:alpha:]]", "a{2,1}",
        "a{", "a{,2}",  "a{9999}", "(a{99}){99}"};
    struct arena arena = {0};

    for (size_t i = 0; i < ARRAY_COUNT(patterns); i++) {
        if (regex_compile(str_of(patterns[i]), &arena) != NULL) {
            fail_msg("%s", patterns[i]);
        }
    }
    arena_reset(&arena);
}

static void the_work_of_all_matches_is_bounded(void **state)
{
    struct arena arena = {0};
    struct regex *re = regex_compile(STR_LIT("(a*){300}b"), &arena);
    char text[4096];

    memset(text, 'a', sizeof(text));
    assert_false(regex_matches(re, str_sub(text, sizeof(text))));
    assert_false(regex_is_spent(re));
    for (int i = 0; i < 100; i++) {
        assert_false(regex_matches(re, str_sub(text, sizeof(text))));
    }
    assert_true(regex_is_spent(re));
    arena_reset(&arena);
}

/* The texts are as long as a million transactional ids. */
static void a_simple_pattern_matches_any_number_of_texts(void **state)
{
    struct arena arena = {0};
    struct regex *re = regex_compile(STR_LIT("a.*"), &arena);
    char text[4096];

    memset(text, 'a', sizeof(text));
    for (int i = 0; i < 7000; i++) {
        assert_true(regex_matches(re, str_sub(text, sizeof(text))));
    }
    assert_false(regex_is_spent(re));
    arena_reset(&arena);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_pattern_matches_whole_texts),
        cmocka_unit_test(wrong_unsupported_and_huge_patterns_are_refused),
        cmocka_unit_test(the_work_of_all_matches_is_bounded),
        cmocka_unit_test(a_simple_pattern_matches_any_number_of_texts),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
