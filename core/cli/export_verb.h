/* export_verb.h - the part of `tidemark export` that reads a broker's files. */
#ifndef CLI_EXPORT_VERB_H
#define CLI_EXPORT_VERB_H

#include "export/export.h"

/* Prints the cluster of the broker with this folder, and returns the exit code.
 * export: has only its patterns. */
int export_verb_local(const char *folder, struct export *export, bool is_json);

#endif
