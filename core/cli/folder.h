/* folder.h - the data folder of the broker on this machine that a command asks:
 * where its admin.sock is. */
#ifndef CLI_FOLDER_H
#define CLI_FOLDER_H

#include "base/args.h"
#include "base/why.h"
#include "client/client.h"

/* The folder that --data names, else that of --server, else that of the config;
 * from mem_. NULL: it has said on stderr what is wrong. */
char *folder_find(const struct args *args);
/* The same, without a look at --server. */
char *folder_of_config(const struct args *args);
/* The folder of the first broker of the list that runs on this machine; from
 * mem_. NULL: why has the reason. */
char *folder_of_server(const char *servers, struct why *why);
/* Opens a client for the cluster of the broker with this folder.
 * Errors: those of ask_sync(), db_read_state() and client_open(). */
MUST_USE enum err folder_connect(const char *folder, struct client **out,
                                 struct why *why);

#endif
