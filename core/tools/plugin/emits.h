/* emits.h - prints and counts the calls of a processor, for `plugin run`,
 * `bench` and `replay`. */
#ifndef CLI_PLUGIN_EMITS_H
#define CLI_PLUGIN_EMITS_H

#include "base/jsonwrite.h"
#include "tools/cli/print.h"
#include "tools/plugin/decide.h"

/* Zero prints a table, and has counted nothing. */
struct emits {
    bool is_json;
    bool is_of_topic; /* the line of a decision is an offset */
    int64_t records;  /* private from here on */
    int64_t timers;
    int64_t emitted;
    int64_t dead_letters;
    int64_t failed;
    struct print_table table;
    struct arena arena; /* of its rows */
    int32_t rows;
};

/* Only counts a call. */
void emits_count(struct emits *emits, const struct decision *decision);
/* A decide.take that counts and prints. Rows may wait for emits_flush(). */
void emits_take(void *arg, const struct decision *decision);
/* Prints the waiting rows, and frees them. */
void emits_flush(struct emits *emits);
/* Flushes, and prints the counts unless is_json is set. Warns on stderr if
 * timers are left. */
void emits_end(struct emits *emits, const struct decide *decide, FILE *out);
/* Adds the counts to a JSON object. */
void emits_write_counts(struct json *row, const struct emits *emits);
/* Adds one call to a JSON object. is_for_page: cuts fields and emits short. */
void emits_write_call(struct json *row, const struct decision *decision,
                      bool is_for_page);

#endif
