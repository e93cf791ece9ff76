/* dlq_readers.h - the other readers that get a queue's replayed jobs.
 *
 * Unlike a record that a serializer has set aside, a job was in its topic
 * before. So the topic's other readers get it twice. */
#ifndef DLQ_DLQ_READERS_H
#define DLQ_DLQ_READERS_H

#include "tools/dlq/dlq_topic.h"

/* Zero is valid. Its texts are in the arena of the struct dlq_topic. */
struct dlq_readers {
    int64_t jobs;
    struct str owner; /* the group of all these jobs; null: there are several */
    struct str *groups; /* sorted */
    int32_t groups_count;
    bool is_incomplete; /* a broker has not answered */
};

/* Counts a letter that is sent, if a queue wrote it. */
void dlq_readers_note(struct dlq_readers *readers, struct dlq_topic *dlq,
                      const struct record *letter);
/* If there are jobs, finds the groups and pipelines that read the topic or
 * its views, as far as the caller may describe them. */
void dlq_readers_ask(struct dlq_readers *readers, struct dlq_topic *dlq);
void dlq_readers_print(const struct dlq_readers *readers, bool is_dry);

#endif
