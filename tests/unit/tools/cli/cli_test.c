/* The frame of a command: failures, exit codes and the question. */
#include "tools/cli/cli.h"

#include "base/memtext.h"
#include "lib/fixture.h"
#include "tools/cli/folder.h"
#include "base/must.h"
#include <fcntl.h>
#include <unistd.h>

#define SEE_HELP "\n(see: tidemark wipe --help)\n"

static const struct args_option options[] = {{"yes", NULL, ""},
                                             {"count", "N", ""}};
static const struct args_command command = {
    .name = "wipe", .options = options, .option_count = ARRAY_COUNT(options)};

static struct arena arena;
static struct args_given given;
static struct args args;
static struct cli cli;
static struct memtext said;
static FILE *real_stderr;
static int keyboard = -1;

static int setup(void **state)
{
    args = (struct args){.command = &command, .given = &given, .arena = &arena};
    cli = (struct cli){.args = &args};
    real_stderr = stderr;
    stderr = memtext_open(&said);
    return freopen("/dev/null", "r", stdin) == NULL;
}

static int teardown(void **state)
{
    stderr = real_stderr;
    memtext_free(&said);
    arena_reset(&arena);
    if (keyboard >= 0) {
        close(keyboard);
        keyboard = -1;
    }
    return 0;
}

static void give(size_t option, const char *value)
{
    given = (struct args_given){&options[option], value};
    args.given_count = 1;
}

/* Makes standard input a terminal on which this text was typed. */
static void type(const char *text)
{
    keyboard = posix_openpt(O_RDWR | O_NOCTTY);
    assert_true(keyboard >= 0 && unlockpt(keyboard) == 0);
    assert_non_null(freopen(ptsname(keyboard), "r", stdin));
    assert_int_equal(write(keyboard, text, strlen(text)), strlen(text));
}

static void assert_ends(int code, const char *text)
{
    assert_int_equal(cli_end(&cli), code);
    assert_string_equal(memtext_get(&said).ptr, text);
}

static void later_steps_do_nothing_after_a_failure(void **state)
{
    give(1, "x");
    cli_fail(&cli, "%d is broken", 1);
    cli_fail(&cli, "2 is broken");
    cli_misuse(&cli, "3 is wrong");
    assert_int_equal(cli_number(&cli, "count", 1, 9, 5), 5);
    assert_false(cli_take_code(&cli, ARGS_MISUSED));
    assert_false(cli_open_client(&cli));
    assert_false(cli_find_place(&cli));
    assert_false(cli_agree(&cli, "nothing was wiped", "wipe?"));
    assert_ends(ARGS_FAILED, "tidemark: 1 is broken\n");
}

static void check_reports_each_error_and_keeps_the_first_code(void **state)
{
    cli_misuse(&cli, "wrong");
    assert_false(cli_check(&cli, why_set(&cli.why, ERR_DISK, "broken")));
    assert_true(cli_check(&cli, ERR_NONE));
    assert_ends(ARGS_MISUSED,
                "tidemark wipe: wrong" SEE_HELP "tidemark: broken\n");
}

static void a_number_outside_its_range_is_misuse(void **state)
{
    assert_int_equal(cli_number(&cli, "count", 1, 9, 5), 5);
    give(1, "7");
    assert_int_equal(cli_number(&cli, "count", 1, 9, 5), 7);
    assert_int_equal(cli_number(&cli, "count", 1, 6, 5), 5);
    assert_ends(ARGS_MISUSED, "tidemark wipe: --count: expected a whole number "
                              "from 1 to 6, got \"7\"" SEE_HELP);
}

static void yes_needs_no_terminal(void **state)
{
    give(0, NULL);
    assert_false(cli_must_ask(&cli));
    assert_true(cli_require_terminal(&cli, ""));
    assert_true(cli_agree(&cli, "nothing was wiped", "wipe?"));
    assert_ends(ARGS_DONE, "");
}

static void a_question_without_a_terminal_is_misuse(void **state)
{
    assert_false(cli_agree(&cli, "nothing was wiped", "wipe?"));
    assert_ends(ARGS_MISUSED, "tidemark wipe: nothing was wiped, as there is "
                              "no terminal to ask on: say --yes" SEE_HELP);
}

static void each_question_reads_a_line_and_only_y_agrees(void **state)
{
    type("yes\n\n");
    assert_true(cli_agree(&cli, "nothing was wiped", "wipe?"));
    assert_false(cli_agree(&cli, "nothing was wiped", "all?"));
    assert_ends(ARGS_FAILED, "wipe? [y/N] all? [y/N] nothing was wiped\n");
}

static bool warns_of(const char *config)
{
    FILE *file = tmpfile();
    size_t before = memtext_get(&said).len;

    must(file != NULL);
    fputs(config, file);
    fflush(file);
    folder_warn_of_other_broker(
        arena_printf(&arena, "/proc/self/fd/%d", fileno(file)).ptr);
    fclose(file);
    return memtext_get(&said).len > before;
}

static void a_config_with_another_address_gets_a_warning(void **state)
{
    assert_false(warns_of("topics = {}"));
    assert_false(warns_of("listeners = { { bind = '127.0.0.1:9092' } }"));
    assert_false(warns_of("listeners = { { bind = env 'NOT_SET' } }"));
    assert_true(warns_of("listeners = { { bind = '127.0.0.1:9099' } }"));
    assert_true(warns_of("listeners = { { bind = '127.0.0.2:9092' } }"));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(later_steps_do_nothing_after_a_failure),
        TEST(check_reports_each_error_and_keeps_the_first_code),
        TEST(a_number_outside_its_range_is_misuse),
        TEST(a_config_with_another_address_gets_a_warning),
        TEST(yes_needs_no_terminal),
        TEST(a_question_without_a_terminal_is_misuse),
        TEST(each_question_reads_a_line_and_only_y_agrees),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
