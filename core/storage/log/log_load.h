/* log_load.h - loads into the page cache the files that a truncation reads. */
#ifndef LOG_LOG_LOAD_H
#define LOG_LOG_LOAD_H

#include "storage/log/log_private.h"

/* Caller's memory, in use until done. The log must live so long. */
struct log_load {
    struct log *log;
    int64_t from;                        /* the first offset that is needed */
    int64_t to;                          /* the last one */
    void (*done)(struct log_load *load); /* later, on the owner loop */
    bool stops;                          /* the caller may set it at any time */
    struct segment *segment;             /* read-only; NULL: it does not run */
    struct work work;                    /* private from here on */
    uint64_t position;
    uint64_t end; /* 0: the segment was not looked at yet */
};

/* Ignores errors, because the reader meets them again. */
void log_load_start(struct log_load *load);

#endif
