/* Tables and JSON; the strategy "range". */
#include "tools/cli/print.h"
#include "tools/client/assign.h"

#include "lib/fixture.h"
#include <stdlib.h>
#include <string.h>

static char *printed;
static size_t printed_bytes;
static FILE *out;

static int setup(void **state)
{
    out = open_memstream(&printed, &printed_bytes);
    return out == NULL;
}

static int teardown(void **state)
{
    fclose(out);
    free(printed);
    return 0;
}

static const char *text(void)
{
    fflush(out);
    return printed;
}

static void columns_are_as_wide_as_they_must_be(void **state)
{
    struct arena arena = {0};
    struct print_table table = {
        .arena = &arena, .titles = {"NAME", "COUNT", "MORE"}, .columns = 3};
    struct str first[] = {STR_LIT("a-long-name"), STR_LIT("7"), STR_LIT("x")};
    struct str second[] = {STR_LIT("\xc3\xa4"), STR_LIT("1,234,567"),
                           STR_LIT("12")};

    print_table_add(&table, first);
    print_table_add(&table, second);
    print_table_out(&table, out);
    assert_string_equal(text(), "NAME             COUNT  MORE\n"
                                "a-long-name          7  x\n"
                                "\xc3\xa4            1,234,567  12\n");
    arena_reset(&arena);
}

static void a_table_without_rows_is_its_titles(void **state)
{
    struct arena arena = {0};
    struct print_table table = {
        .arena = &arena, .titles = {"A", "B"}, .columns = 2};

    print_table_out(&table, out);
    assert_string_equal(text(), "A  B\n");
    arena_reset(&arena);
}

static void numbers_are_grouped(void **state)
{
    struct arena arena = {0};

    assert_string_equal(print_number(&arena, 0).ptr, "0");
    assert_string_equal(print_number(&arena, 999).ptr, "999");
    assert_string_equal(print_number(&arena, 1000).ptr, "1,000");
    assert_string_equal(print_number(&arena, 1234567).ptr, "1,234,567");
    assert_string_equal(print_number(&arena, -123456).ptr, "-123,456");
    arena_reset(&arena);
}

static void range_gives_stretches_and_the_first_ones_get_more(void **state)
{
    int32_t first;
    int32_t count;
    int32_t next = 0;

    for (int32_t i = 0; i < 3; i++) {
        assign_stretch(7, 3, i, &first, &count);
        assert_int_equal(first, next);
        assert_int_equal(count, i == 0 ? 3 : 2);
        next += count;
    }
    assert_int_equal(next, 7);
    assign_stretch(1, 2, 1, &first, &count);
    assert_int_equal(count, 0);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(columns_are_as_wide_as_they_must_be),
        TEST(a_table_without_rows_is_its_titles),
        TEST(numbers_are_grouped),
        TEST(range_gives_stretches_and_the_first_ones_get_more),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
