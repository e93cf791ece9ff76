/* consumer_store_core.h - what is stored of a consumer group, and how a new
 * coordinator continues from it.
 *
 * A delta has the members that changed or left since the last one. It must be
 * applied as a whole: one member may take a partition that another has freed.
 * The target is not stored. */
#ifndef CONSUMER_CONSUMER_STORE_CORE_H
#define CONSUMER_CONSUMER_STORE_CORE_H

#include "coordinator/consumer/consumer_group_core.h"

/* Apply it in this order: is_whole, left, members. */
struct consumer_delta {
    bool is_share;
    int32_t epoch;
    struct str assignor;    /* its name, for SQL; null without members */
    uint64_t topics_digest; /* both tell the next coordinator of changes */
    uint64_t assignor_digest;
    bool is_whole;    /* delete all stored members, also classic ones */
    struct str *left; /* delete these ids; some may not be stored */
    int32_t left_count;
    struct str *expired; /* members of a share group whose locks should end */
    int32_t expired_count;
    struct consumer_record *members; /* add or replace these */
    int32_t members_count;
};

/* Asks to store a group that no member has joined. */
void consumer_store_create(struct consumer_group *group, int64_t now_ms,
                           struct consumer_effects *out);
/* Takes all changes so far. Call it once for each effects->store, as late as
 * possible, and later consumer_store_end(). The delta lies in the arena. */
struct consumer_delta consumer_store_begin(struct consumer_group *group,
                                           struct arena *arena);
/* Releases the answers that waited. After an error, which may mean that the
 * outcome is unknown, all held answers fail: with ERR_NOT_COORDINATOR if err is
 * that, else with ERR_COORDINATOR_NOT_AVAILABLE. The group keeps its changes,
 * and soon asks to be stored whole. */
void consumer_store_end(struct consumer_group *group, enum err err,
                        int64_t now_ms, struct consumer_effects *out);
/* Fails all held answers in the same way, before the group is closed. */
void consumer_store_abandon(struct consumer_group *group, enum err err,
                            struct consumer_effects *out);

/* Opens a stored group; all sessions start anew. stored: the last delta's
 * numbers with all members; it is copied. A group that was stable keeps its
 * epoch and its assignments, unless its topics or its assignor have changed. */
struct consumer_group *
consumer_store_load(struct str id, const struct consumer_delta *stored,
                    const struct consumer_context *context, int64_t now_ms,
                    struct consumer_effects *out);

#endif
