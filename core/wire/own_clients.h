/* own_clients.h - the client ids of Tidemark's tools for operators. Any client
 * can send them, so they must give no rights. */
#ifndef WIRE_OWN_CLIENTS_H
#define WIRE_OWN_CLIENTS_H

#define OWN_CLIENT_CLI     "tidemark-cli"
#define OWN_CLIENT_CONSOLE "console"
#define OWN_CLIENT_SQL     "tidemark-sql"
/* Reads dead letters for people. */
#define OWN_CLIENT_DLQ "tidemark-dlq"
/* The client ids of `dlq replay` begin with this. */
#define OWN_CLIENT_REPLAY "tidemark-replay-"

/* With these acks, the Produce of a replay passes the topic's plugins, and
 * stores nothing. Older brokers refuse the number, so they store nothing too.
 */
enum { OWN_CLIENT_DRY_ACKS = -2 };

#endif
