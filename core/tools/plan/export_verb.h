/* export_verb.h - the part of `tidemark export` that reads a broker's files. */
#ifndef CLI_EXPORT_VERB_H
#define CLI_EXPORT_VERB_H

#include "tools/cli/cli.h"
#include "tools/plan/export.h"

/* Prints the cluster of the broker with this folder.
 * export: has only its patterns. */
void export_verb_local(struct cli *cli, const char *folder,
                       struct export *export, bool is_json);

#endif
