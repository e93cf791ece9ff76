/* The changed lines of texts, and the changed members of JSON values. */
#include "base/diff_json_core.h"

#include "lib/fixture.h"

static struct arena arena;

static int teardown(void **state)
{
    arena_reset(&arena);
    return 0;
}

static const char *show(const struct diff *diff)
{
    const char *text = "";

    for (size_t i = 0; i < diff->count; i++) {
        const struct diff_change *c = &diff->changes[i];
        struct str from = str_is_null(c->from) ? STR_LIT("-") : c->from;
        struct str to = str_is_null(c->to) ? STR_LIT("-") : c->to;

        text = arena_printf(&arena, "%s%s:%d %.*s > %.*s\n", text, c->path.ptr,
                            (int)c->line, STR_ARG(from), STR_ARG(to))
                   .ptr;
    }
    return text;
}

static struct jsonscan_value parse(const char *text)
{
    struct jsonscan scan = {.at = text, .end = text + strlen(text)};
    struct jsonscan_value value;

    assert_true(jsonscan_read(&scan, &value));
    return value;
}

static void expect_json(const char *from, const char *to, const char *expected)
{
    struct diff diff = {.arena = &arena, .count_max = 10};
    struct jsonscan_value a = parse(from);
    struct jsonscan_value b = parse(to);

    diff_json(&diff, STR_LIT("o"), &a, &b);
    assert_string_equal(show(&diff), expected);
}

static void lines_have_the_numbers_of_their_own_text(void **state)
{
    struct diff diff = {.arena = &arena, .count_max = 3};

    diff_lines(&diff, STR_LIT("f"), STR_LIT("a\nb\nc\nd\ne"),
               STR_LIT("\n\na\nB\nc\nd\ne\nf\ng\n"));
    assert_string_equal(show(&diff), "f:2 b > -\nf:4 - > B\nf:8 - > f\n");
    assert_int_equal(diff.omitted, 1);
}

static void json_changes_are_named_by_their_path(void **state)
{
    expect_json(
        "{\"a\":{\"x\":1,\"y\":[1,2]},\"b\":true}",
        "{\"c\": { \"k\" : \"a \\\" b\" }, \"a\":{\"y\":[1,3],\"x\":1}}",
        "o.a.y[2]:0 2 > 3\no.b:0 true > -\n"
        "o.c:0 - > {\"k\":\"a \\\" b\"}\n");
    expect_json("[1,2,3]", "[0,1,2,3]", "o[1]:0 - > 0\n");
    expect_json("[]", "{}", "o:0 [] > {}\n");
    expect_json("\"1\"", "1", "o:0 \"1\" > 1\n");
}

static void strings_are_compared_as_json_or_by_lines(void **state)
{
    expect_json("\"{\\\"a\\\": 1}\"", "\"{\\n\\\"a\\\": 2}\"", "o.a:0 1 > 2\n");
    expect_json("{\"a\":1}", "\"{ \\\"a\\\": 1 }\"", "");
    expect_json("\"a\\nb\"", "\"a\\nc\"", "o:2 b > -\no:2 - > c\n");
    expect_json("\"\"", "\"{\"", "o:0 \"\" > \"{\"\n");
}

enum { ITEMS_MAX = 1500 };

struct edits {
    bool is_edited[2][ITEMS_MAX];
    size_t count;
};

static void note(void *arg, bool is_added, size_t index)
{
    struct edits *edits = arg;

    edits->is_edited[is_added][index] = true;
    edits->count++;
}

/* Checks that the items without an edit are equal. Returns the edits' number.
 */
static size_t count_edits(struct diff_items from, struct diff_items to)
{
    struct edits edits = {0};
    size_t j = 0;
    size_t kept = 0;

    diff_sequences(from, to, note, &edits);
    for (size_t i = 0; i < from.count; i++) {
        while (j < to.count && edits.is_edited[1][j]) {
            j++;
        }
        if (!edits.is_edited[0][i]) {
            assert_true(j < to.count && str_eq(from.items[i], to.items[j]));
            j++;
            kept++;
        }
    }
    assert_int_equal(edits.count, from.count + to.count - 2 * kept);
    return edits.count;
}

/* The sequence whose items are the bits of number below its highest one. */
static struct diff_items bits(unsigned number, struct str *room)
{
    size_t count = 0;

    for (; number > 1; number >>= 1) {
        room[count++] = str_of((number & 1) != 0 ? "1" : "0");
    }
    return (struct diff_items){room, count};
}

static size_t longest_common(struct diff_items a, struct diff_items b)
{
    size_t table[8][8] = {{0}};

    for (size_t i = 0; i < a.count; i++) {
        for (size_t j = 0; j < b.count; j++) {
            table[i + 1][j + 1] = str_eq(a.items[i], b.items[j])
                                      ? table[i][j] + 1
                                      : MAX(table[i][j + 1], table[i + 1][j]);
        }
    }
    return table[a.count][b.count];
}

static void all_short_sequences_get_the_fewest_edits(void **state)
{
    struct str room[2][8];

    for (unsigned i = 1; i < 128; i++) {
        for (unsigned j = 1; j < 128; j++) {
            struct diff_items a = bits(i, room[0]);
            struct diff_items b = bits(j, room[1]);

            assert_int_equal(count_edits(a, b),
                             a.count + b.count - 2 * longest_common(a, b));
        }
    }
}

static void very_different_sequences_keep_their_common_ends(void **state)
{
    static struct str items[2][ITEMS_MAX];

    for (size_t i = 0; i < ITEMS_MAX; i++) {
        items[0][i] = STR_LIT("a");
        items[1][i] = str_of(i < 10 || i >= ITEMS_MAX - 10 ? "a" : "b");
    }
    assert_int_equal(count_edits((struct diff_items){items[0], ITEMS_MAX},
                                 (struct diff_items){items[1], ITEMS_MAX}),
                     2 * (ITEMS_MAX - 20));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(lines_have_the_numbers_of_their_own_text),
        cmocka_unit_test(json_changes_are_named_by_their_path),
        cmocka_unit_test(strings_are_compared_as_json_or_by_lines),
        cmocka_unit_test(all_short_sequences_get_the_fewest_edits),
        cmocka_unit_test(very_different_sequences_keep_their_common_ends),
    };

    return cmocka_run_group_tests(tests, NULL, teardown);
}
