/* dlq_verb.h - the verbs of `tidemark dlq`. */
#ifndef CLI_PLUGIN_DLQ_VERB_H
#define CLI_PLUGIN_DLQ_VERB_H

#include "base/args.h"
#include "client/receiver.h"

extern const struct args_group dlq_commands;

/* Each gives its exit code. */
int dlq_verb_list(const struct args *args);
int dlq_verb_show(const struct args *args);
int dlq_verb_replay(const struct args *args);

/* Opens a JSON object with the place of a dead letter and this record. */
void dlq_verb_begin_json(int32_t partition, int64_t offset,
                         const struct batch_record *record);
/* Prints the reason, if any, and the record as indented lines. */
void dlq_verb_print(struct str reason, const struct batch_record *record);

#endif
