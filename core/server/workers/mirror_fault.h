/* mirror_fault.h - why a mirror does not copy a topic, and the members that
 * carry this from a worker to its broker and to the command line. Any thread.
 *
 * Faults with the same cause and subject are one problem, whatever their texts
 * say. Each function allocates its result in the arena, with all texts. */
#ifndef WORKERS_MIRROR_FAULT_H
#define WORKERS_MIRROR_FAULT_H

#include "base/jsontree.h"
#include "base/jsonwrite.h"

struct mirror_fault {
    const char *cause; /* a fixed word, such as "no_leader", or an err_name() */
    const char *subject; /* such as an address or a group; NULL: none */
    const char *text;
    const char *remedy; /* NULL: none */
    int32_t partition;  /* -1: none in particular */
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

/* "partition 3: text; remedy". fault: NULL gives null. */
struct str mirror_fault_line(struct arena *arena,
                             const struct mirror_fault *fault);
/* Adds that line as "problem", and the fault's members. fault: may be NULL. */
void mirror_fault_write(struct json *row, const struct mirror_fault *fault);
/* NULL: the row has no problem. */
struct mirror_fault *mirror_fault_read(struct arena *arena,
                                       const struct jsontree *row);

#endif
