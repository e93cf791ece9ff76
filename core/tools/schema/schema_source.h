/* schema_source.h - reads the subjects of another registry into memory. */
#ifndef SCHEMA_SCHEMA_SOURCE_H
#define SCHEMA_SCHEMA_SOURCE_H

#include "base/map.h"
#include "tools/schema/schema_client.h"
#include "tools/schema/schema_remote.h"

struct source_version {
    struct str subject;
    int64_t number;
    int64_t id;
    const struct jsontree *tree; /* the source's answer */
    bool is_deleted;
    bool is_blocked; /* neither it nor its referrers can be copied */
    bool is_ordered; /* private */
};

struct source_subject {
    struct str name;               /* empty: the defaults */
    const struct jsontree *config; /* the answer of /config; may be empty */
    struct str mode;               /* may be null */
    struct str level;              /* may be null */
};

/* A part of the source that could not be read. */
struct source_omission {
    struct str item;
    const char *reason;
};

struct schema_source {
    struct cli *cli;
    struct arena *arena; /* that of args; it holds all items */
    struct schema_remote remote;
    struct source_version **versions;
    size_t version_count;
    struct source_subject *subjects; /* the defaults, then the readable ones */
    size_t subject_count;
    size_t name_count; /* of all subjects */
    struct source_omission *omissions;
    size_t omission_count;
    bool may_hide; /* there are signs that its lists are incomplete */
    /* False: the level NONE may mean that a subject has none, as in Apicurio.
     */
    bool shows_unset_levels;

    struct map by_key;   /* private from here on; all requested versions */
    struct map by_name;  /* whether a requested subject is readable */
    size_t longest_page; /* of versions */
};

/* Reads the listed subjects of the registry that the command line names. A
 * refused item becomes an omission, and any other error fails the command. */
void schema_source_read(struct cli *cli, struct schema_source *source);
void schema_source_fini(struct schema_source *source);

/* Reads a version and its subject, unless they are known.
 * link: an object with "subject" and "version", such as a reference. */
void schema_source_add(struct schema_source *source,
                       const struct jsontree *link);
/* NULL: the version is unknown. An unreadable version has only is_blocked. */
struct source_version *schema_source_find(struct schema_source *source,
                                          const struct jsontree *link);
/* Adds an omission. */
void schema_source_omit(struct schema_source *source, struct str item,
                        const char *reason);
/* Puts each version after those that it refers to. Call it once. */
void schema_source_sort(struct schema_source *source);

/* Names a version in a message. */
struct str schema_source_name(struct arena *arena, struct str subject,
                              int64_t number);
/* Shows on stderr that a step of the import has reached an item, from 1. */
void schema_source_progress(const char *step, size_t item, size_t count);

#endif
