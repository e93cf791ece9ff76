/* mirror_fault.h - why a mirror does not copy a topic, and the members that
 * carry this from a worker to its broker and to the command line. Any thread.
 *
 * Faults with the same cause and subject are one problem, whatever their texts
 * say. Each function allocates its result in the arena, with all texts. */
#ifndef WORKERS_MIRROR_FAULT_H
#define WORKERS_MIRROR_FAULT_H

#include "base/jsontree.h"
#include "base/jsonwrite.h"

/* A cause that gives way to any other, because it does not know the reason. */
#define MIRROR_NO_PROGRESS "no_progress"
/* The only cause that applies to a promoted topic. */
#define MIRROR_LATE_WRITES "late_writes"

#define MIRROR_MASKED "the copy has masked values"
#define MIRROR_MASKED_REMEDY                                                   \
    "for a standby, first declare the mask here too. Then add the mirror's "   \
    "user to its `except` at the source, delete the topic here to copy it "    \
    "anew, and run `tidemark apply`"

/* With all but the first, the copying goes on, and the fault is a warning. */
enum mirror_severity {
    MIRROR_WAITS,
    MIRROR_UNSAFE,  /* a problem, and a promotion needs --force */
    MIRROR_WARNING, /* `doctor` reports it too */
    MIRROR_NOTE,    /* only `mirror status` and `mirror promote` show it */
    MIRROR_SEVERITIES,
};

struct mirror_fault {
    const char *cause; /* a fixed word, such as "no_leader", or an err_name() */
    const char *subject; /* such as an address or a group; NULL: none */
    const char *text;
    const char *remedy; /* NULL: none */
    int32_t partition;  /* -1: none in particular */
    enum mirror_severity severity;
    const struct mirror_fault *next; /* in a list of warnings */
};

struct mirror_fault *mirror_fault_new(struct arena *arena, const char *cause,
                                      const char *subject, const char *text,
                                      const char *remedy);
/* fault: NULL gives NULL. */
struct mirror_fault *mirror_fault_copy(struct arena *arena,
                                       const struct mirror_fault *fault);
/* For the message of code that mirrors share with others, such as the Kafka
 * client. If it has the form "text; remedy", the two are shown apart. */
struct mirror_fault *mirror_fault_of_message(struct arena *arena,
                                             const char *cause,
                                             const char *subject,
                                             const char *message);

/* The fault that says more; `a` if they are alike. Both may be NULL. */
const struct mirror_fault *mirror_fault_choose(const struct mirror_fault *a,
                                               const struct mirror_fault *b);

/* "partition 3: text; remedy". fault: NULL gives null. */
struct str mirror_fault_line(struct arena *arena,
                             const struct mirror_fault *fault);
/* Adds that line as "problem", and the fault's members. fault: may be NULL. */
void mirror_fault_write(struct json *row, const struct mirror_fault *fault);
/* NULL: the row has no problem. */
struct mirror_fault *mirror_fault_read(struct arena *arena,
                                       const struct jsontree *row);

/* Adds a copy of each warning in `more` whose cause and subject are new. */
void mirror_warnings_add(struct arena *arena, const struct mirror_fault **list,
                         const struct mirror_fault *more);
/* The first warning that makes a promotion unsafe, or NULL. */
const struct mirror_fault *
mirror_warnings_find_unsafe(const struct mirror_fault *list);
/* Adds the member "warnings", unless the list is empty. */
void mirror_warnings_write(struct json *row, const struct mirror_fault *list);
const struct mirror_fault *mirror_warnings_read(struct arena *arena,
                                                const struct jsontree *row);

#endif
