/* client_settings.h - the settings that a new user pastes into its clients. */
#ifndef CLI_SECURITY_CLIENT_SETTINGS_H
#define CLI_SECURITY_CLIENT_SETTINGS_H

#include "base/jsonwrite.h"
#include "tools/security/security_client.h"

struct client_settings {
    const char *user;
    const char *password; /* or a placeholder */
    const char *server;   /* NULL: no Kafka listener accepts a password */
    const char *servers;  /* that one and those of the other brokers */
    const char *protocol; /* Kafka's security.protocol */
    const char *mechanism;
    const char *ca;         /* NULL: not the cluster's own CA */
    bool needs_certificate; /* the listener has a client_ca */
    bool has_console;       /* it accepts a password, but no Kafka client */
};

/* Asks the broker for its listeners, and fills in all but user and password. */
void client_settings_ask(struct security_client *job,
                         struct client_settings *out);
/* Prints a block for each client. settings: with a server. */
void client_settings_print(const struct client_settings *settings,
                           struct arena *arena);
/* Adds the members "server", "ca" and "settings". */
void client_settings_write_json(struct json *row,
                                const struct client_settings *settings,
                                struct arena *arena);

#endif
