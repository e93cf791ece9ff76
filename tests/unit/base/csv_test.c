/* Cells of CSV in each style, and back. */
#include "base/csv.h"

#include "lib/fixture.h"
#include <stdlib.h>

static void assert_cell(struct str text, enum csv_style style,
                        const char *expected)
{
    struct arena arena = {0};
    struct csv_reader reader = {.separator = ',', .arena = &arena};
    char *written;
    FILE *out = open_memstream(&written, &reader.rest.len);
    struct csv_cell cell;

    csv_write_text(out, text, style);
    fclose(out);
    assert_string_equal(written, expected);
    reader.rest.ptr = written;
    cell = csv_read_cell(&reader);
    assert_true(cell.is_last && !cell.is_broken && reader.rest.len == 0);
    assert_true(str_eq(csv_decode(cell.text, style, &arena), text));
    free(written);
    arena_reset(&arena);
}

static void formulas_get_an_apostrophe_and_numbers_do_not(void **state)
{
    static const char *const cases[][3] = {
        /* the text, raw, safe */
        {"=1+1", "=1+1", "'=1+1"},
        {"+1+1", "+1+1", "'+1+1"},
        {"-2+3", "-2+3", "'-2+3"},
        {"@SUM(A1)", "@SUM(A1)", "'@SUM(A1)"},
        {"-", "-", "'-"},
        {"-1e", "-1e", "'-1e"},
        {"\t=1", "\t=1", "\"'\t=1\""},
        {"\r\n=1", "\"\r\n=1\"", "\"'\r\n=1\""},
        {" =1", "\" =1\"", "\"' =1\""},
        {"\xef\xbc\x9dx", "\xef\xbc\x9dx", "'\xef\xbc\x9dx"},
        {"=f(\"a\",1)", "\"=f(\"\"a\"\",1)\"", "\"'=f(\"\"a\"\",1)\""},
        {"a;=1", "a;=1", "\"a;=1\""},
        {"'=1", "'=1", "''=1"},
        {"'a", "'a", "'a"},
        {"'-5", "'-5", "'-5"},
        {"-5", "-5", "-5"},
        {"+1.5e-3", "+1.5e-3", "+1.5e-3"},
        {"a=1", "a=1", "a=1"},
        {"", "\"\"", "\"\""},
    };

    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        assert_cell(str_of(cases[i][0]), CSV_RAW, cases[i][1]);
        assert_cell(str_of(cases[i][0]), CSV_SAFE, cases[i][2]);
        assert_cell(str_of(cases[i][0]), CSV_SPREADSHEET, cases[i][2]);
    }
}

static void a_spreadsheet_gets_bytes_in_base64(void **state)
{
    assert_cell(STR_LIT("\xff\0"), CSV_SPREADSHEET, "base64:/wA=");
    assert_cell(STR_LIT("=\x1b"), CSV_SPREADSHEET, "base64:PRs=");
    assert_cell(STR_LIT("\xc2\x9b"), CSV_SPREADSHEET, "base64:wps=");
    assert_cell(STR_LIT("base64:"), CSV_SPREADSHEET, "base64:YmFzZTY0Og==");
    assert_cell(STR_LIT("\xc2\xb5\n"), CSV_SPREADSHEET, "\"\xc2\xb5\n\"");
    assert_cell(STR_LIT("=\x1b\xff"), CSV_SAFE, "'=\x1b\xff");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(formulas_get_an_apostrophe_and_numbers_do_not),
        cmocka_unit_test(a_spreadsheet_gets_bytes_in_base64),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
