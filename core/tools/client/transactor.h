/* transactor.h - the transactions of one transactional id.
 *
 * It uses only the protocol of KIP-890: a transaction begins with its first
 * write, and each commit raises the epoch, so the broker refuses late requests.
 * Senders take part through sender_options.transactor.
 *
 * Each call retries for a minute. After an error, the outcome is unknown. */
#ifndef CLIENT_TRANSACTOR_H
#define CLIENT_TRANSACTOR_H

#include "tools/client/member.h"

struct transactor {
    struct client *client; /* borrowed, as are the texts */
    struct str id;         /* also the group whose offsets it commits */
    int32_t timeout_ms;
    int64_t producer_id; /* out */
    int16_t epoch;       /* out */
    int32_t coordinator; /* private */
};

/* Fences earlier producers with this id, and aborts their transaction. */
MUST_USE enum err transactor_init(struct transactor *transactor,
                                  struct why *why);
/* Commits the flushed records with these offsets. One of the two must exist.
 * offsets: each names its topic; those of one topic follow each other. */
MUST_USE enum err transactor_commit(struct transactor *transactor,
                                    const struct member_offset *offsets,
                                    int32_t count, struct why *why);
/* The last call after a failure. Tries once to abort, so that readers need not
 * wait for the timeout. */
void transactor_abandon(struct transactor *transactor);
/* Commits without offsets, or aborts. The next transaction can follow. */
MUST_USE enum err transactor_end(struct transactor *transactor, bool commits,
                                 struct why *why);

#endif
