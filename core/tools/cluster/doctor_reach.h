/* doctor_reach.h - from the name of a server to the address that answers. */
#ifndef CLI_OPS_DOCTOR_REACH_H
#define CLI_OPS_DOCTOR_REACH_H

#include "tools/client/connection.h"

enum { DOCTOR_ADDRESSES_MAX = 8, DOCTOR_ADDRESS_BYTES = 64 };

/* "127.0.0.1", "::1" */
struct doctor_address {
    char text[DOCTOR_ADDRESS_BYTES];
};

/* Names of hosts: those of this machine, or what a test says. */
struct doctor_names {
    /* Gives the addresses in the order in which clients try them. 0: there are
     * none, and *reason says why. */
    size_t (*resolve)(void *arg, const char *host,
                      struct doctor_address out[DOCTOR_ADDRESSES_MAX],
                      const char **reason);
    void *arg;
};

/* By getaddrinfo(). */
size_t doctor_names_resolve(void *arg, const char *host,
                            struct doctor_address out[DOCTOR_ADDRESSES_MAX],
                            const char **reason);

struct doctor_reach {
    struct doctor_address list[DOCTOR_ADDRESSES_MAX + 1];
    size_t count;       /* 0: no such host, ... */
    const char *reason; /* ... and why */
    /* The place of the one that accepts connections. is_other: the host does
     * not have this address, which is of this machine as well. */
    size_t open;
    bool is_open;
    bool is_other;
    int error; /* errno of the first one; 0: it does not answer at all */
    struct connection connection; /* to the last that was tried */
};

/* Tries the addresses of the host, up to the first that accepts. If none does
 * and all are of this machine, 127.0.0.1 and ::1 are tried, too. */
void doctor_reach(struct doctor_reach *reach, const struct doctor_names *names,
                  struct str host, uint16_t port, const volatile bool *stop);
/* Closes the connection. */
void doctor_reach_end(struct doctor_reach *reach);

#endif
