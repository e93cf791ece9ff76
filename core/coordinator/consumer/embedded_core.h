/* embedded_core.h - the consumer protocol that classic members embed in
 * JoinGroup and SyncGroup. Pure; any thread. */
#ifndef CONSUMER_EMBEDDED_CORE_H
#define CONSUMER_EMBEDDED_CORE_H

#include "wire/consumer_protocol.h"

/* Whether the broker may assign partitions to members of this protocol. Others,
 * such as those of Streams and Connect, say more than partitions.
 * Errors: ERR_INVALID. */
MUST_USE enum err embedded_check_protocol(struct str type, struct str protocol,
                                          struct why *why);
/* Whether its members keep reading during a rebalance (KIP-429). */
bool embedded_is_cooperative(struct str protocol);
/* `sticky` or `cooperative-sticky`. */
bool embedded_is_sticky(struct str protocol);
/* out: in the arena and in bytes. False: the bytes are not a subscription. */
MUST_USE bool
embedded_read_subscription(struct str bytes, bool is_cooperative,
                           struct arena *arena,
                           struct consumer_protocol_subscription *out);
/* out: in the arena and in bytes. No bytes assign no partition. False: the
 * bytes are not of the consumer protocol, or exceed 1 MiB. */
MUST_USE bool
embedded_read_assignment(struct str bytes, struct arena *arena,
                         struct consumer_protocol_assignment *out);

#endif
