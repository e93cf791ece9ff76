/* tryout.h - the limits and the log of a plugin that somebody tries while they
 * type. Such a plugin is often broken, and its next version comes soon. */
#ifndef CLI_PLUGIN_TRYOUT_H
#define CLI_PLUGIN_TRYOUT_H

#include "base/arena.h"
#include "base/jsonwrite.h"
#include "base/trace.h"
#include "wire/batch.h"

enum { TRYOUT_RECORDS_MAX = 1000, TRYOUT_LOG_LINES_MAX = 10 };

/* Zero is ready for tryout_begin(). */
struct tryout {
    int64_t overruns; /* raise it when the plugin runs out of time or memory */
    int64_t begun_ns; /* private from here on */
    size_t bytes;
    struct {
        enum trace_level level;
        struct str text;
    } lines[TRYOUT_LOG_LINES_MAX];
    int32_t lines_count;
    int64_t lines_left_out;
    struct arena arena;
};

/* Collects the log of all plugins until tryout_end(). */
void tryout_begin(struct tryout *tryout);
void tryout_end(struct tryout *tryout);
/* Adds the lines since the last call, if any, as the member "log". */
void tryout_write_log(struct json *row, struct tryout *tryout);
/* Counts a record that is next. False: a limit was reached before it, which
 * this has printed as the row {"stopped":REASON}. */
MUST_USE bool tryout_admit(struct tryout *tryout, const struct record *record);

#endif
