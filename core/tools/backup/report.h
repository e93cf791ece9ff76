/* report.h - how a backup or a restore tells its caller what it is doing. */
#ifndef BACKUP_REPORT_H
#define BACKUP_REPORT_H

#include "base/base.h"

#define REPORT_DELETED                                                         \
    "the topic was deleted during the backup, which lacks its records"

struct report {
    /* Called often. phase: "checking", "copying" or "restoring". In bytes. */
    void (*progress)(void *arg, const char *phase, int64_t done, int64_t total);
    /* subject: a partition or a file. A problem makes the command fail. */
    void (*note)(void *arg, bool is_problem, const char *subject,
                 const char *text);
    void *arg;
};

/* The contents of a backup. */
struct report_summary {
    int64_t began_ms;
    int64_t partitions; /* without journals */
    int64_t incomplete; /* partitions */
    int64_t lacking;    /* partitions that lost records during the run */
    int64_t bytes;
    int64_t copied_bytes; /* by this run */
    int64_t newest_ms;    /* of a restore from the store: its newest record */
    bool has_store;       /* of a restore: its cluster had one */
};

/* A state that a restore can choose. */
struct report_state {
    struct report_summary summary;
    int64_t dropped;     /* its offsets that the next state lacks */
    const char *most_in; /* the partition with most of them; NULL: none */
};

#endif
