/* plugin_test_verb.c - plugin test: runs the tests beside plugins.
 *
 * The tests of x.lua are in x_test.lua. Both names stand for the plugin, so
 * that "plugins/" with all its files can be given. */
#include "base/jsonwrite.h"
#include "base/trace.h"
#include "tools/cli/cli_private.h"
#include "tools/cli/print.h"
#include "tools/plugin/kit.h"
#include "tools/plugin/kit_schemas.h"
#include "tools/plugin/plugin_verb.h"
#include "plugin/host/trial.h"
#include "plugin/lua/source.h"
#include <inttypes.h>
#include <stdio.h>

struct test_job {
    const char *file; /* of the tests that run */
    int64_t passed;
    int64_t failed;
    int64_t without; /* plugins that have no file of tests */
    struct decoder decoder;
    bool json;
};

/* A line for a test, or for what stopped the file (name null). */
static void test_print(struct test_job *job, struct str name, struct str why)
{
    bool passed = str_is_null(why);

    job->passed += passed;
    job->failed += !passed;
    if (job->json) {
        JSON_ROW(stdout, JSON_WORD("file", job->file), JSON_TEXT("test", name),
                 JSON_BOOL("passed", passed), JSON_TEXT("error", why));
    } else {
        fputs(passed ? "  passed  " : "  FAILED  ", stdout);
        print_field(stdout, name);
        if (!passed) {
            fputs(str_is_null(name) ? "" : "\n          ", stdout);
            print_text(stdout, why);
        }
        fputc('\n', stdout);
    }
    fflush(stdout);
}

/* Says that a plugin has no file of tests, which is not a failed test. */
static void test_print_missing(struct test_job *job)
{
    job->without++;
    if (job->json) {
        JSON_ROW(stdout, JSON_WORD("file", job->file), JSON_NULL("test"),
                 JSON_NULL("passed"),
                 JSON_WORD("error", "the file does not exist"));
        return;
    }
    fputs("  does not exist: write tests there, as `tidemark plugin new NAME` "
          "does\n",
          stdout);
}

/* trial_run()'s report. */
static void test_report(void *arg, const struct trial_case *result)
{
    test_print(arg, result->name, result->why);
}

/* Reads x_test.lua. Errors: those of source_read(). */
static enum err test_read(struct kit *kit, struct plugin_file *test,
                          struct why *why)
{
    enum err err;

    test->name = arena_printf(&kit->arena, "%s/%s_test.lua", kit->folder.ptr,
                              kit->name.ptr);
    err = source_read(disk_real(), test->name.ptr, PLUGIN_FILE_BYTES_MAX,
                      &kit->arena, &test->text, why);
    return err ? why_wrap(why, err, "%s", test->name.ptr) : ERR_NONE;
}

/* The tests of one plugin. */
static void test_one(struct test_job *job, struct kit *kit)
{
    struct trial_spec spec = {.plugin = {.topic = STR_LIT("test"),
                                         .generation = 1,
                                         .time_factor = kit->time_factor,
                                         .logs_all = true,
                                         .kind = PLUGIN_ANY_KIND},
                              .decoder = job->decoder};
    struct why why = {{0}};
    enum err err = test_read(kit, &spec.test, &why);

    job->file = spec.test.name.ptr;
    if (!job->json) {
        printf("%s\n", job->file);
    }
    if (!err) {
        spec.plugin.files = kit->files.items;
        spec.plugin.files_count = kit->files.count;
        err = trial_run(&spec, test_report, job, &why);
    }
    if (err == ERR_NOT_FOUND) {
        test_print_missing(job);
    } else if (err) {
        test_print(job, STR_NULL, str_of(why.text));
    }
}

/* Whether an earlier operand stands for the same plugin. */
static bool test_is_done(const struct args *args, size_t at)
{
    struct str plugin = kit_plugin_of(args->arena, args->operands[at]);

    for (size_t i = 0; i < at; i++) {
        if (str_eq(kit_plugin_of(args->arena, args->operands[i]), plugin)) {
            return true;
        }
    }
    return false;
}

int plugin_verb_test(const struct args *args)
{
    struct test_job job = {.json = args_has(args, "json")};
    struct cli cli = {.args = args};
    struct kit_schemas schemas;
    int32_t time_factor = kit_read_time_factor(args);

    job.decoder = kit_schemas_open(&schemas, args, NULL, STR_LIT("test"));
    trace_level_set(TRACE_DEBUG);
    for (size_t i = 0; i < args->operand_count; i++) {
        struct kit kit = {.time_factor = time_factor};
        struct why why = {{0}};

        if (test_is_done(args, i)) {
            continue;
        }
        if (kit_find(&kit, kit_plugin_of(args->arena, args->operands[i]).ptr,
                     &why)) {
            job.file = args->operands[i];
            test_print(&job, STR_NULL, str_of(why.text));
        } else {
            test_one(&job, &kit);
        }
        kit_free(&kit);
    }
    if (!job.json) {
        printf("%" PRId64 " passed, %" PRId64 " failed", job.passed,
               job.failed);
        if (job.without > 0) {
            printf(", %" PRId64 " plugin%s without tests", job.without,
                   job.without == 1 ? "" : "s");
        }
        fputc('\n', stdout);
    }
    cli_take_code(&cli,
                  job.failed == 0 && job.passed > 0 ? ARGS_DONE : ARGS_FAILED);
    kit_schemas_close(&schemas, &cli);
    return cli_end(&cli);
}
