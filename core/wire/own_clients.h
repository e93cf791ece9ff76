/* own_clients.h - the client ids of Tidemark's tools for operators. Any client
 * can send them, so they must give no rights. */
#ifndef WIRE_OWN_CLIENTS_H
#define WIRE_OWN_CLIENTS_H

#define OWN_CLIENT_CLI     "tidemark-cli"
#define OWN_CLIENT_CONSOLE "console"
#define OWN_CLIENT_SQL     "tidemark-sql"

#endif
