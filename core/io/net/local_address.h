/* local_address.h - the address of a Unix socket in a folder.
 *
 * An address has room for some 100 bytes; a longer path is reached through the
 * folder, which stays open meanwhile. Any thread. */
#ifndef NET_LOCAL_ADDRESS_H
#define NET_LOCAL_ADDRESS_H

#include "base/err.h"
#include <sys/socket.h>
#include <sys/un.h>

struct local_address {
    struct sockaddr_un address;
    int folder_fd; /* private; -1: none */
};

/* Errors: ERR_NOT_FOUND (no such folder), ERR_DENIED, ERR_SYSTEM. */
MUST_USE enum err local_address_open(const char *folder, const char *name,
                                     struct local_address *out,
                                     struct why *why);
/* When the address has been used. */
void local_address_close(struct local_address *address);

#endif
