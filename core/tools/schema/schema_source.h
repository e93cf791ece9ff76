/* schema_source.h - reads all of another registry into memory, with GETs. */
#ifndef SCHEMA_SCHEMA_SOURCE_H
#define SCHEMA_SCHEMA_SOURCE_H

#include "tools/schema/schema_client.h"

struct source_version {
    struct str subject;
    int64_t number;
    int64_t id;
    const struct jsontree *tree; /* the source's answer */
    bool is_deleted;
    bool is_ordered; /* private */
};

struct source_subject {
    struct str name;               /* empty: the defaults */
    const struct jsontree *config; /* the answer of /config; may be empty */
    struct str mode;               /* may be null */
    const char *refusal; /* why its versions were not read; NULL: they were */
};

struct schema_source {
    struct source_version **versions; /* each after those that it refers to */
    size_t version_count;
    struct source_subject *subjects; /* the defaults first */
    size_t subject_count;
    int64_t highest_id;
};

/* Reads the registry that the command line names, into the arena of args. Any
 * error fails the command. */
void schema_source_read(struct cli *cli, struct schema_source *out);

/* Shows on stderr that a step of the import has reached an item, from 1. */
void schema_source_progress(const char *step, size_t item, size_t count);

#endif
