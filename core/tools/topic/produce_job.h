/* produce_job.h - the state of `produce`, which its files share. */
#ifndef TOPIC_PRODUCE_JOB_H
#define TOPIC_PRODUCE_JOB_H

#include "tools/cli/cli.h"
#include "tools/cli/record_encoder.h"
#include "tools/topic/csv_input.h"

struct produce_job {
    struct cli cli;
    struct sender *sender; /* NULL while CSV is checked */
    struct input input;
    struct csv_input csv; /* its input is NULL without --csv */
    struct record_encoder encoder;
    const char *source;    /* of the lines; NULL: values are given instead */
    bool sends_plain_json; /* and produce_warn_of_format() has not run yet */
    bool has_matched_keys;
    int64_t refused;      /* by the topic, with --csv or --encode */
    int64_t from_line;    /* earlier lines are left out */
    int64_t added;        /* records */
    int64_t written_line; /* this line and all before it are acknowledged */
    int64_t shown_ms;
    int64_t begun_ms;     /* since 1970 */
    int64_t retention_ms; /* by timestamps; -1: none or unknown */
    bool has_retention;   /* it is asked for at the first older record */
    bool has_expired;     /* the last record was refused for its age */
    char *file; /* the bytes of --file, from mem_; NULL: it is not given */
    size_t file_bytes;
};

/* produce_schemas.c */
/* For --encode and --csv: finds the topic's schemas. It refuses CSV that would
 * reach a topic of Avro or Protobuf as JSON. */
MUST_USE enum err produce_find_schemas(struct produce_job *job,
                                       struct why *why);
/* Warns once if plain JSON was sent to a topic that has another format. */
void produce_warn_of_format(struct produce_job *job, bool has_failed);

/* produce_keys.c: chooses the version of TOPIC-key that the topic's latest keys
 * have. It warns if new keys would still differ from them. */
void produce_match_keys(struct produce_job *job);

/* produce_report.c: prints the notes, the warnings and the result. */
void produce_report(const struct produce_job *job);

#endif
