/* tryout.c - the limits and the log of a plugin that somebody tries. */
#include "tools/plugin/tryout.h"

#include "plugin/lua/watchdog.h"
#include "plugin/tm/tm_log.h"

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

void tryout_write_log(struct json *row, struct tryout *tryout)
{
    static const char *const levels[] = {[TRACE_ERROR] = "error",
                                         [TRACE_WARN] = "warn",
                                         [TRACE_INFO] = "info",
                                         [TRACE_DEBUG] = "debug"};
    struct json log;

    if (tryout->lines_count == 0) {
        return;
    }
    log = jsonwrite_array(row, "log");
    for (int32_t i = 0; i < tryout->lines_count; i++) {
        JSON_ADD(&log,
                 JSON_OBJECT(NULL,
                             JSON_WORD("level", levels[tryout->lines[i].level]),
                             JSON_TEXT("text", tryout->lines[i].text)));
    }
    jsonwrite_end(&log);
    JSON_ADD(row, JSON_NUMBER("log_left_out", tryout->lines_left_out));
    tryout->lines_count = 0;
    tryout->lines_left_out = 0;
    arena_reset(&tryout->arena);
}

bool tryout_admit(struct tryout *tryout, const struct record *record)
{
    struct str reason;

    if (tryout->overruns >= TRYOUT_OVERRUNS_MAX) {
        reason = arena_printf(&tryout->arena,
                              "the plugin ran out of time or memory %d times",
                              TRYOUT_OVERRUNS_MAX);
    } else if (watchdog_cpu_ns() - tryout->begun_ns >=
               TRYOUT_CPU_SECONDS * INT64_C(1000000000)) {
        reason = arena_printf(&tryout->arena,
                              "the run has used its %d s of processor time",
                              TRYOUT_CPU_SECONDS);
    } else if (tryout->bytes >= TRYOUT_BYTES_MAX) {
        reason = arena_printf(&tryout->arena,
                              "the run has read its %d MiB of records",
                              TRYOUT_BYTES_MAX >> 20);
    } else {
        tryout->bytes +=
            record->key.len + record->value.len + record->headers.len;
        return true;
    }
    JSON_ROW(stdout, JSON_TEXT("stopped", reason));
    return false;
}
