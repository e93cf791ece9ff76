/* verdicts.h - sums up a plugin's decisions for `plugin bench` and `plugin
 * replay`. */
#ifndef CLI_PLUGIN_VERDICTS_H
#define CLI_PLUGIN_VERDICTS_H

#include "base/jsonwrite.h"
#include "tools/plugin/decide.h"

/* Zero has counted nothing. */
struct verdicts {
    int64_t records;
    int64_t fates[CHAIN_FATES];
    struct why reasons[CHAIN_FATES]; /* the first of each fate */
    int64_t changed[DECIDE_PARTS];
    int64_t failed;
    int64_t withheld; /* without a failure */
    struct why first_withheld;
    int64_t sent_bytes; /* of values */
    int64_t stored_bytes;
    int64_t moved;
    bool is_of_router; /* set by the caller */
    int64_t with_key;
    int64_t with_at;
    int64_t with_to;
};

void verdicts_add(struct verdicts *verdicts, const struct decision *decision);
/* The config setting for a serializer that changes keys. */
#define VERDICTS_KEY_NOTE "needs allow_key_change = true in config.lua"

/* Prints a table. error: the first failure, if there is one. */
void verdicts_print(const struct verdicts *verdicts, const char *error,
                    struct arena *arena);
/* Adds the same numbers to a JSON object. */
void verdicts_write_json(struct json *row, const struct verdicts *verdicts,
                         const char *error);
/* Prints a line for each verdict that a partitioner gave. */
void verdicts_print_refused(const struct verdicts *verdicts,
                            struct arena *arena);
/* Adds them to a JSON object, if there are any. */
void verdicts_write_refused_json(struct json *row,
                                 const struct verdicts *verdicts);

#endif
