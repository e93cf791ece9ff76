/* tryout.c - the limits and the log of a plugin that somebody tries. */
#include "cli_plugin/tryout.h"

#include "cli/print.h"
#include "script/watchdog.h"
#include "tm/tm_log.h"
#include <inttypes.h>

enum {
    TRYOUT_OVERRUNS_MAX = 3,
    TRYOUT_CPU_SECONDS = 2,
    TRYOUT_BYTES_MAX = 32 << 20,
};

/* tm_log_cb */
static void tryout_take_line(void *arg, enum trace_level level, struct str text)
{
    struct tryout *tryout = arg;

    if (tryout->lines_count == TRYOUT_LOG_LINES_MAX) {
        tryout->lines_left_out++;
        return;
    }
    tryout->lines[tryout->lines_count].level = level;
    tryout->lines[tryout->lines_count++].text = arena_str(&tryout->arena, text);
}

void tryout_begin(struct tryout *tryout)
{
    tryout->begun_ns = watchdog_cpu_ns();
    tm_log_divert(tryout_take_line, tryout);
}

void tryout_end(struct tryout *tryout)
{
    tm_log_divert(NULL, NULL);
    arena_reset(&tryout->arena);
}

void tryout_print_log(struct tryout *tryout)
{
    static const char *const levels[] = {[TRACE_ERROR] = "error",
                                         [TRACE_WARN] = "warn",
                                         [TRACE_INFO] = "info",
                                         [TRACE_DEBUG] = "debug"};

    if (tryout->lines_count == 0) {
        return;
    }
    fputs(",\"log\":[", stdout);
    for (int32_t i = 0; i < tryout->lines_count; i++) {
        printf("%s{\"level\":\"%s\",\"text\":", i == 0 ? "" : ",",
               levels[tryout->lines[i].level]);
        print_json_text(stdout, tryout->lines[i].text);
        fputc('}', stdout);
    }
    printf("],\"log_left_out\":%" PRId64, tryout->lines_left_out);
    tryout->lines_count = 0;
    tryout->lines_left_out = 0;
    arena_reset(&tryout->arena);
}

bool tryout_admit(struct tryout *tryout, const struct record *record)
{
    if (tryout->overruns >= TRYOUT_OVERRUNS_MAX) {
        printf("{\"stopped\":\"the plugin ran out of time or memory %d "
               "times\"}\n",
               TRYOUT_OVERRUNS_MAX);
    } else if (watchdog_cpu_ns() - tryout->begun_ns >=
               TRYOUT_CPU_SECONDS * INT64_C(1000000000)) {
        printf("{\"stopped\":\"the run has used its %d s of processor "
               "time\"}\n",
               TRYOUT_CPU_SECONDS);
    } else if (tryout->bytes >= TRYOUT_BYTES_MAX) {
        printf("{\"stopped\":\"the run has read its %d MiB of records\"}\n",
               TRYOUT_BYTES_MAX >> 20);
    } else {
        tryout->bytes +=
            record->key.len + record->value.len + record->headers.len;
        return true;
    }
    return false;
}
