/* dlq_verb.h - the verbs of `tidemark dlq`. */
#ifndef CLI_PLUGIN_DLQ_VERB_H
#define CLI_PLUGIN_DLQ_VERB_H

#include "base/args.h"
#include "base/jsonwrite.h"
#include "tools/client/receiver.h"
#include "tools/client/schema_lookup.h"

extern const struct args_group dlq_commands;

/* Each gives its exit code. */
int dlq_verb_list(const struct args *args);
int dlq_verb_reasons(const struct args *args);
int dlq_verb_show(const struct args *args);
int dlq_verb_replay(const struct args *args);

/* The verbs dlq.show and dlq.replay: the commands for a page. Records are cut,
 * and the request may have a fix, see kit_sent.h. */
int dlq_verb_show_sent(const struct args *args, const struct jsontree *request);
int dlq_verb_replay_sent(const struct args *args,
                         const struct jsontree *request);

/* Adds the place of a dead letter, and this record.
 * bytes_max: as for shown_record(). */
void dlq_verb_write_json(struct json *row, int32_t partition, int64_t offset,
                         const struct batch_record *record,
                         struct schema_lookup *schemas, size_t bytes_max);
/* Prints an indented line, unless the text is null. */
void dlq_verb_print_line(const char *title, struct str text);
/* Prints the reason, if any, and the record as indented lines. */
void dlq_verb_print(struct str reason, const struct batch_record *record,
                    struct schema_lookup *schemas);

#endif
