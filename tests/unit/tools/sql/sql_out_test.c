/* Rows of queries as a table, JSON and CSV; words that complete a query. */
#include "tools/sql/sql_complete.h"
#include "tools/sql/sql_out.h"

#include "lib/fixture.h"
#include <stdlib.h>

static char *printed;
static size_t printed_bytes;
static FILE *stream;

static int setup(void **state)
{
    stream = open_memstream(&printed, &printed_bytes);
    return stream == NULL;
}

static int teardown(void **state)
{
    fclose(stream);
    free(printed);
    return 0;
}

/* A constant, which STR_LIT() is not. */
#define LITERAL(text)                                                          \
    {                                                                          \
        "" text, sizeof(text) - 1                                              \
    }
#define WHOLE(number)                                                          \
    {                                                                          \
        .kind = SQL_WHOLE, .whole = (number)                                   \
    }
#define REAL(number)                                                           \
    {                                                                          \
        .kind = SQL_REAL, .real = (number)                                     \
    }
#define TEXT(text)                                                             \
    {                                                                          \
        .kind = SQL_TEXT, .bytes = LITERAL(text)                               \
    }
#define BYTES(text)                                                            \
    {                                                                          \
        .kind = SQL_BYTES, .bytes = LITERAL(text)                              \
    }
#define NOTHING                                                                \
    {                                                                          \
        .kind = SQL_NULL                                                       \
    }

enum { COLUMNS = 5 };

static const struct str names[COLUMNS] = {LITERAL("topic"), LITERAL("n"),
                                          LITERAL("topic"), LITERAL("a \"b\""),
                                          LITERAL("made_at")};
static const struct sql_value rows[][COLUMNS] = {
    {TEXT("a,\"b\"\n"), WHOLE(INT64_MAX), NOTHING, REAL(0.1), WHOLE(1000)},
    {TEXT(""), WHOLE(-1), TEXT("\x1b[31m\xc2\x9b\xc3\xa4"), REAL(3), NOTHING},
    {TEXT(" x"), WHOLE(0), BYTES("\xff\0"), REAL(1e300), WHOLE(1500)},
};

static const char *print(enum sql_format format, size_t width)
{
    struct sql_out out = {
        .out = stream, .format = format, .rows_max = 10, .width = width};

    sql_out_columns(&out, names, COLUMNS);
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        assert_true(sql_out_row(&out, rows[i]));
    }
    sql_out_end(&out, false);
    fflush(stream);
    return printed;
}

static void a_table_shows_times_and_no_control_characters(void **state)
{
    assert_string_equal(
        print(SQL_FORMAT_TABLE, 0),
        "topic                      n  topic             a \"b\"  made_at\n"
        "a,\"b\"\\n  9223372036854775807  -                   0.1  "
        "1970-01-01T00:00:01.000Z\n"
        "                          -1  \\x1b[31m\\u009b\xc3\xa4     3.0  -\n"
        " x                         0  \\xff\\x00         1e+300  "
        "1970-01-01T00:00:01.500Z\n");
}

static void
a_table_too_wide_for_the_terminal_has_a_line_for_each_value(void **state)
{
    static const char expected[] = "topic    a,\"b\"\\n\n"
                                   "n        9223372036854775807\n"
                                   "topic    -\n"
                                   "a \"b\"    0.1\n"
                                   "made_at  1970-01-01T00:00:01.000Z\n"
                                   "\n"
                                   "topic    \n"
                                   "n        -1\n";

    assert_memory_equal(print(SQL_FORMAT_TABLE, 70), expected,
                        sizeof(expected) - 1);
}

static void json_keeps_every_value(void **state)
{
    assert_string_equal(
        print(SQL_FORMAT_JSON, 0),
        "{\"topic\":\"a,\\\"b\\\"\\n\",\"n\":9223372036854775807,"
        "\"topic_2\":null,\"a \\\"b\\\"\":0.1,\"made_at\":1000}\n"
        "{\"topic\":\"\",\"n\":-1,\"topic_2\":\"\\u001b[31m\xc2\x9b\xc3\xa4\","
        "\"a \\\"b\\\"\":3.0,\"made_at\":null}\n"
        "{\"topic\":\" x\",\"n\":0,\"topic_2_base64\":\"/wA=\","
        "\"a \\\"b\\\"\":1e+300,\"made_at\":1500}\n");
}

static void csv_is_quoted_where_it_must_be(void **state)
{
    static const char expected[] =
        "topic,n,topic,\"a \"\"b\"\"\",made_at\n"
        "\"a,\"\"b\"\"\n\",9223372036854775807,,0.1,1000\n"
        "\"\",-1,\x1b[31m\xc2\x9b\xc3\xa4,3.0,\n"
        "\" x\",0,\"\xff\0\",1e+300,1500\n";

    (void)print(SQL_FORMAT_CSV, 0);
    assert_int_equal(printed_bytes, sizeof(expected) - 1);
    assert_memory_equal(printed, expected, printed_bytes);
}

static void rows_end_at_their_limit(void **state)
{
    struct sql_out out = {
        .out = stream, .format = SQL_FORMAT_CSV, .rows_max = 1};

    sql_out_columns(&out, names, COLUMNS);
    assert_true(sql_out_row(&out, rows[0]));
    assert_false(out.is_cut);
    assert_false(sql_out_row(&out, rows[1]));
    assert_true(out.is_cut);
    sql_out_end(&out, false);
}

static void later_rows_follow_below_the_first_thousand(void **state)
{
    struct sql_out out = {
        .out = stream, .format = SQL_FORMAT_TABLE, .rows_max = 3000};
    const struct sql_value one = WHOLE(7);
    size_t lines = 0;

    sql_out_columns(&out, names, 1);
    for (int i = 0; i < 2500; i++) {
        assert_true(sql_out_row(&out, &one));
    }
    sql_out_end(&out, false);
    fflush(stream);
    for (const char *at = printed; (at = strchr(at, '\n')) != NULL; at++) {
        lines++;
    }
    assert_int_equal(lines, 2501);
    assert_string_equal(printed + printed_bytes - 12, "    7\n    7\n");
}

static const char *complete(const char *line, const char *typed)
{
    struct arena arena = {0};
    struct str all = arena_printf(&arena, "%s%s", line, typed);

    fseek(stream, 0, SEEK_SET);
    for (const struct sql_word *word = sql_complete(
             page_tables(&arena), all, str_of(line), str_of(typed), &arena);
         word != NULL; word = word->next) {
        fprintf(stream, "%s ", word->text.ptr);
    }
    fputc('\0', stream);
    fflush(stream);
    arena_reset(&arena);
    return printed;
}

static void words_fit_their_place(void **state)
{
    assert_string_equal(complete("", "SEL"), "select ");
    assert_string_equal(complete("select * from ", "m"),
                        "members migrations mirror_partitions mirrors ");
    assert_string_equal(complete("select * from lag where ", "beh"),
                        "behind_ms ");
    assert_string_equal(complete("select * from lag where ", "client"), "");
    assert_string_equal(complete("select ", "client_s"), "");
    assert_string_equal(complete("select ", "software_"), "software_version ");
    assert_string_equal(complete(".", "s"), "schema ");
    assert_string_equal(complete(".schema ", "la"),
                        "lag lag_history lag_status ");
    assert_string_equal(complete("select 1 from lag l where l.", "o"),
                        "offset owner ");
}

int main(void)
{
#define CASE(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        CASE(a_table_shows_times_and_no_control_characters),
        CASE(a_table_too_wide_for_the_terminal_has_a_line_for_each_value),
        CASE(json_keeps_every_value),
        CASE(csv_is_quoted_where_it_must_be),
        CASE(rows_end_at_their_limit),
        CASE(later_rows_follow_below_the_first_thousand),
        CASE(words_fit_their_place),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
