/* source.h - where live tables get their rows: the running broker.
 *
 * The command line makes one and hands it to the engine, so that this folder
 * knows SQLite and not how to reach a broker. */
#ifndef SQL_SOURCE_H
#define SQL_SOURCE_H

#include "base/err.h"
#include "base/jsontree.h"

struct sql_source {
    const char *data_folder; /* of the broker; borrowed */
    /* Sends a request, a JSON object such as {"verb":"live.partitions"}, and
     * calls row for each row of the answer, which is valid until row returns.
     * The raw bytes behind a row with "attached" are that row's text.
     * Errors: no broker runs with this folder, or it refuses; why says so. */
    enum err (*ask)(void *arg, struct str request,
                    void (*row)(void *row_arg, const struct jsontree *row),
                    void *row_arg, struct why *why);
    void *arg;
    bool is_remote; /* its files cannot be read, so it runs the queries */
};

#endif
