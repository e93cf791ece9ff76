/* empty_list.h - tells missing rights from an empty cluster. */
#ifndef CLI_EMPTY_LIST_H
#define CLI_EMPTY_LIST_H

#include "tools/cli/cli.h"

/* Prints a note on stderr if the client's user may describe nothing of the
 * kind. noun: "topic" or "group". It asks for nothing that could be denied, so
 * the audit log stays as it is. */
void empty_list_explain(struct cli *cli, const char *noun);

#endif
