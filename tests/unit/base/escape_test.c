/* Escapes, and the standard streams that apply them. */
#include "base/escape.h"
#include "base/streams.h"

#include "lib/fixture.h"
#include <sys/wait.h>
#include <unistd.h>

static void controls_are_spelled_out_and_letters_stay(void **state)
{
    static const char *const cases[][2] = {
        {"", ""},
        {"a\\b \xc3\xa4\xe6\x9d\xb1\xf0\x9f\x98\x80",
         "a\\b \xc3\xa4\xe6\x9d\xb1\xf0\x9f\x98\x80"},
        {"a\nb\tc\rd", "a\\nb\\tc\\x0dd"},
        {"\x1b]0;x\a", "\\x1b]0;x\\x07"},
        {"\x7f\xc2\x80\xc2\x9f\xc2\xa0", "\\u007f\\u0080\\u009f\xc2\xa0"},
        {"\xe2\x80\xae\xe2\x80\xac\xe2\x81\xa6\xe2\x81\xa9",
         "\\u202e\\u202c\\u2066\\u2069"},
        {"\xd8\x9c\xe2\x80\x8f\xe2\x80\xa8", "\\u061c\\u200f\\u2028"},
        {"\x9b\xc0\x9b\xe2\x80", "\\x9b\\xc0\\x9b\\xe2\\x80"},
    };
    struct arena arena = {0};

    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        struct str once = escape_text(&arena, str_of(cases[i][0]));

        assert_string_equal(once.ptr, cases[i][1]);
        assert_string_equal(escape_text(&arena, once).ptr, cases[i][1]);
    }
    assert_string_equal(escape_text(&arena, STR_LIT("a\0b")).ptr, "a\\x00b");
    arena_reset(&arena);
}

static void width_counts_the_columns_of_a_terminal(void **state)
{
    assert_int_equal(escape_width(STR_NULL), 0);
    assert_int_equal(escape_width(STR_LIT("\xc3\xa4")), 1);
    assert_int_equal(escape_width(STR_LIT("a\xcc\x88")), 1);
    assert_int_equal(escape_width(STR_LIT("\xe6\x9d\xb1\xf0\x9f\x98\x80")), 4);
    assert_int_equal(escape_width(STR_LIT("\x1b\n\xc2\x9b")), 12);
}

/* Runs print() in a child whose stdout and stderr are one pipe. */
static void assert_printed(void (*print)(void), const char *expected)
{
    char text[200] = "";
    size_t count = 0;
    ssize_t bytes;
    int ends[2];
    int status;
    pid_t child;

    assert_int_equal(pipe(ends), 0);
    fflush(NULL);
    child = fork();
    if (child == 0) {
        dup2(ends[1], STDOUT_FILENO);
        dup2(ends[1], STDERR_FILENO);
        streams_open();
        print();
        _exit(fflush(stdout));
    }
    close(ends[1]);
    while ((bytes = read(ends[0], text + count, sizeof(text) - 1 - count)) >
           0) {
        count += (size_t)bytes;
    }
    close(ends[0]);
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_int_equal(status, 0);
    assert_string_equal(text, expected);
}

static void print_byte_by_byte(void)
{
    for (const char *at = "\xe6\x9d\xb1\xc2\x9b\xe6\x9d\t\xe0\x80\x80\x1b\n";
         *at != '\0'; at++) {
        fputc(*at, stderr);
    }
}

static void a_character_may_span_several_writes(void **state)
{
    assert_printed(print_byte_by_byte,
                   "\xe6\x9d\xb1\\u009b\\xe6\\x9d\t\\xe0\\x80\\x80\\x1b\n");
}

static void print_report_then_data(void)
{
    printf("%s", "\x1b[2J");
    streams_control(stdout, "\x1b[0m");
    puts("\r");
    streams_allow_exact();
    puts("\r\xff");
}

static void only_our_own_sequences_and_data_pass(void **state)
{
    assert_printed(print_report_then_data, "\\x1b[2J\x1b[0m\\x0d\n\r\xff\n");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(controls_are_spelled_out_and_letters_stay),
        cmocka_unit_test(width_counts_the_columns_of_a_terminal),
        cmocka_unit_test(a_character_may_span_several_writes),
        cmocka_unit_test(only_our_own_sequences_and_data_pass),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
