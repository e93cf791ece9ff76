/* Regular expressions of clients. */
#include "base/regex.h"

#include "lib/fixture.h"
#include <regex.h>

static struct arena arena;
static int64_t now_ns;

static int teardown(void **state)
{
    arena_reset(&arena);
    return 0;
}

static int64_t cpu_ns(void)
{
    return now_ns;
}

static struct regex_search search_of(const char *expression)
{
    struct regex_search search = {.cpu_ns = cpu_ns};
    struct why why;

    if (regex_compile(str_of(expression), &arena, &search.regex, &why)) {
        fail_msg("%s: %s", expression, why.text);
    }
    return search;
}

static enum regex_result match(const char *expression, const char *name)
{
    struct regex_search search = search_of(expression);

    return regex_match(&search, str_of(name));
}

static const char *repeated(const char *piece, int count)
{
    size_t bytes = strlen(piece);
    char *text = arena_alloc(&arena, bytes * (size_t)count + 1);

    for (size_t i = 0; i < bytes * (size_t)count; i++) {
        text[i] = piece[i % bytes];
    }
    return text;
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
        {"(^orders.*)|(^billing)", "orders.dlq", "billing2"},
        {"a|abc", "abc", "ab"},
        {"a$\\n?", "a", "a\n"},
        {"(?i)a(?-i:b)", "Ab", "AB"},
        {"(?P<x>a)(?<y>b)", "ab", "a"},
        {"\\pL+\\p{^Greek}\\x41\\x{e9}+", "é1Aéé", "éαAé"},
        {"[[:alpha:]][[:^digit:][]+", "a[b", "a1"},
        {"[\\w-.]+", "a-.", "a,"},
        {"[\\--/]", ".", "a"},
        {"a{,2}{", "a{,2}{", "aa"},
        {"\\Aa\\b \\Bé\\z", "a é", "a"},
        {"[[:a](b):]", "ab:]", "a"},
        {".*", "é", "\xff"},
        {"^*a$?\\b+", "a", "aa"},
        {"a\\b?b", "ab", "a"},
        {"(?P<1a>a)(?<a_name_of_more_than_thirty_two_bytes>b)", "ab", "a"},
        {"\\s+", " \t\n\f\r", "\v"},
        {"[\\s-a]+", " -a", "\v"},
        {"\\S[\\S][^\\s]", "\v\v\v", "\v \v"},
        {"\\v[\\t-\\v]", "\v\n", "\n\n"},
        {"a{01}b{1,02}", "a{01}b{1,02}", "ab"},
        {"(?i)(a)\\p{Lu}[\\p{Lu}]", "aéB", "a1B"},
        {"(?i)\\P{Lu}\\p{^Lu}", "11", "1a"},
        {"((?i)a)(?i:b)\\p{Lu}", "ABC", "ABc"},
        {"(?i)(?s-i)\\p{Lu}", "A", "a"},
        {"(?m)a\\n^", "a\n", "a"},
    };

    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        if (match(cases[i][0], cases[i][1]) != REGEX_MATCH ||
            match(cases[i][0], cases[i][2]) != REGEX_NO_MATCH) {
            fail_msg("%s", cases[i][0]);
        }
    }
}

static void check_refused(const char *expression, const char *reason)
{
    struct regex *regex;
    struct why why = {""};

    if (regex_compile(str_of(expression), &arena, &regex, &why) !=
            ERR_INVALID_REGULAR_EXPRESSION ||
        strstr(why.text, reason) == NULL) {
        fail_msg("%s: %s", expression, why.text);
    }
}

static void wrong_unsupported_and_huge_patterns_are_refused(void **state)
{
    static const char *const cases[][2] = {
        {"(", "missing closing parenthesis"},
        {")", "unmatched closing parenthesis"},
        {"[a", "without its \"]\""},
        {"[b-a]", "out of order"},
        {"[\\t-\\s]", "ends with a set"},
        {"*", "write \".*\""},
        {"a**", "at byte 3, "},
        {"a++", "of a repetition"},
        {"a{2}+", "of a repetition"},
        {"\\", "escape"},
        {"(a)\\1", "back reference"},
        {"(a)\\g1", "back reference"},
        {"(?<n>a)\\k<n>", "back reference"},
        {"(?P<n>a)(?P=n)", "group"},
        {"a\\K", "escape"},
        {"\\C", "escape"},
        {"[\\Q]\\E]", "escape"},
        {"(?=a)a", "lookaround"},
        {"(?!b)a", "lookaround"},
        {"a(?<=a)", "lookaround"},
        {"a(?<!b)", "lookaround"},
        {"(\\Q\\E?=a)a", "repetition of nothing"},
        {"(*pla:a)a", "repetition of nothing"},
        {"(*UCP)a", "repetition of nothing"},
        {"a(?R)?", "recursion"},
        {"(a)(?1)", "recursion"},
        {"(a)(?-1)", "recursion"},
        {"(?<n>a)(?&n)", "recursion"},
        {"(?>a)", "group"},
        {"(?x)a", "group"},
        {"(a)(?(1)b)", "group"},
        {"a{2,1}", "out of order"},
        {"a{9999}", "more than 1000"},
        {"((ab){999}){999}", "too large"},
        {"\xff", "not UTF-8"},
    };

    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        check_refused(cases[i][0], cases[i][1]);
    }
    check_refused(repeated("a", REGEX_BYTES_MAX + 1), "shorten it to 4096");
    check_refused(repeated("(", 2000), "too deeply nested");
    assert_int_equal(match(repeated("a", REGEX_BYTES_MAX), "a"),
                     REGEX_NO_MATCH);
    assert_int_equal(match(repeated("{+", REGEX_BYTES_MAX / 2), "{"),
                     REGEX_NO_MATCH);
}

static void a_large_pattern_matches_unless_it_is_also_ambiguous(void **state)
{
    const char *name = repeated("a", 249);

    assert_int_equal(match("(a*){300}[bc]", name), REGEX_TOO_COMPLEX);
    assert_int_equal(match("(a+)+b|(a|aa)*c", name), REGEX_NO_MATCH);
    assert_int_equal(match(".*[a-z]+.*\\w{2,}", name), REGEX_MATCH);
    assert_int_equal(match(".*[a-z]{1,200}", name), REGEX_MATCH);
    assert_int_equal(match(".*[a-z]{1,200}\\d", name), REGEX_NO_MATCH);
    assert_int_equal(match(repeated("a|abc|", 680), "abc"), REGEX_MATCH);
    assert_int_equal(match(repeated("a|abc|", 680), "ab"), REGEX_NO_MATCH);
    assert_int_equal(match(repeated("(^a+)|", 680), name), REGEX_MATCH);
    assert_int_equal(match(repeated("(^.*\\d.*)|", 400), name), REGEX_NO_MATCH);
}

static void the_clock_is_read_after_each_match_of_a_large_pattern(void **state)
{
    struct regex_search search = search_of(repeated("ab|", 1000));

    assert_int_equal(regex_match(&search, STR_LIT("ab")), REGEX_MATCH);
    now_ns += 1000000000;
    assert_int_equal(regex_match(&search, STR_LIT("ab")), REGEX_TOO_SLOW);
}

/* Returns how many names it matched, if each takes so long. */
static int count_in_time(int64_t name_ns, int names)
{
    struct regex_search search = search_of("a.*");
    int count = 0;

    while (count < names &&
           regex_match(&search, STR_LIT("an-id-0001")) == REGEX_MATCH) {
        now_ns += name_ns;
        count++;
    }
    assert_int_equal(regex_match(&search, STR_LIT("a")),
                     count < names ? REGEX_TOO_SLOW : REGEX_MATCH);
    return count;
}

static void the_work_of_all_matches_is_bounded(void **state)
{
    assert_in_range(count_in_time(1000000, 10000), 300, 500);
}

static void a_simple_pattern_matches_any_number_of_texts(void **state)
{
    assert_int_equal(count_in_time(1900, 300000), 300000);
}

// NOLINTNEXTLINE(misc-no-recursion): depth bounds it
static const char *random_expression(uint64_t *seed, int depth)
{
    static const char *const atoms[] = {"a",   "b",    "-",     ".",
                                        "\\.", "[ab]", "[^a-]", "[.-b]"};
    static const char *const repeats[] = {"",  "",    "",     "*",    "+",
                                          "?", "{2}", "{2,}", "{0,2}"};
    const char *out = "";

    do {
        const char *atom =
            depth < 2 && fixture_random(seed) % 4 == 0
                ? arena_printf(&arena, "(%s)",
                               random_expression(seed, depth + 1))
                      .ptr
                : atoms[fixture_random(seed) % ARRAY_COUNT(atoms)];
        const char *bar =
            *out != '\0' && fixture_random(seed) % 3 == 0 ? "|" : "";

        out = arena_printf(&arena, "%s%s%s%s", out, bar, atom,
                           repeats[fixture_random(seed) % ARRAY_COUNT(repeats)])
                  .ptr;
    } while (fixture_random(seed) % 2 == 0);
    return out;
}

/* Every second pattern is too large for the DFA matcher. */
static void random_patterns_agree_with_the_c_library(void **state)
{
    uint64_t seed = 22;
    int matched = 0;
    int refused = 0;

    for (int i = 0; i < 500; i++) {
        const char *expression = random_expression(&seed, 0);
        struct regex_search search =
            search_of(arena_printf(&arena, "%s%s", repeated("x|", i % 2 * 200),
                                   expression)
                          .ptr);
        regex_t reference;

        assert_int_equal(regcomp(&reference,
                                 arena_printf(&arena, "^(%s)$", expression).ptr,
                                 REG_EXTENDED | REG_NOSUB),
                         0);
        for (size_t k = 0; k < 30; k++) {
            char name[8] = "";
            enum regex_result result;
            bool is_match;

            for (size_t at = 0; at < k % 6; at++) {
                name[at] = "aab.-"[fixture_random(&seed) % 5];
            }
            is_match = regexec(&reference, name, 0, NULL, 0) == 0;
            result = regex_match(&search, str_of(name));
            if (result == REGEX_TOO_COMPLEX && i % 2 == 1) {
                refused++;
                break;
            }
            if (result != (is_match ? REGEX_MATCH : REGEX_NO_MATCH)) {
                fail_msg("%s on %s", expression, name);
            }
            matched += is_match;
        }
        regfree(&reference);
        arena_reset(&arena);
    }
    assert_in_range(matched, 1500, 13500);
    assert_in_range(refused, 0, 5);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_pattern_matches_whole_texts),
        cmocka_unit_test(wrong_unsupported_and_huge_patterns_are_refused),
        cmocka_unit_test(a_large_pattern_matches_unless_it_is_also_ambiguous),
        cmocka_unit_test(the_clock_is_read_after_each_match_of_a_large_pattern),
        cmocka_unit_test(the_work_of_all_matches_is_bounded),
        cmocka_unit_test(a_simple_pattern_matches_any_number_of_texts),
        cmocka_unit_test(random_patterns_agree_with_the_c_library),
    };

    return cmocka_run_group_tests(tests, NULL, teardown);
}
