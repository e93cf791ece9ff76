/* link_address.h - from "HOST:PORT" to socket addresses, without blocking. */
#ifndef NET_LINK_ADDRESS_H
#define NET_LINK_ADDRESS_H

#include "io/net/link_handshake.h"

#include <netinet/in.h>

enum { LINK_ADDRESSES_MAX = 4 };

struct link_name {
    char host[LINK_ADDRESS_BYTES]; /* without brackets */
    uint16_t port;
};

union link_address {
    struct sockaddr any;
    struct sockaddr_in v4;
    struct sockaddr_in6 v6;
};

struct link_addresses {
    union link_address items[LINK_ADDRESSES_MAX];
    uint32_t count;
    int error; /* of getaddrinfo() */
};

/* False: the text is not HOST:PORT. */
MUST_USE bool link_address_split(const char *text, struct link_name *out);
/* False: the host is not an IP address. */
MUST_USE bool link_address_parse(const struct link_name *name,
                                 union link_address *out);
/* Looks the name up. Gives a socket on which one struct link_addresses will
 * arrive, or -1 with errno set. Closing the socket cancels. */
int link_address_resolve(const struct link_name *name);
bool link_address_is_loopback(const union link_address *address);
/* The IP address, without the port. */
void link_address_text(const union link_address *address,
                       char text[LINK_ADDRESS_BYTES]);

#endif
