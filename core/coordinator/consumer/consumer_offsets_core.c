/* consumer_offsets_core.c - see consumer_offsets_core.h. */
#include "coordinator/consumer/consumer_offsets_core.h"

#include "coordinator/consumer/consumer_private.h"

/* The first versions that know member epochs. */
enum { CONSUMER_COMMIT_VERSION = 9, CONSUMER_TXN_COMMIT_VERSION = 6 };

static enum err consumer_offsets_stale(const struct consumer_commit *commit)
{
    return commit->is_transactional &&
                   commit->version < CONSUMER_TXN_COMMIT_VERSION
               ? ERR_ILLEGAL_GENERATION
               : ERR_STALE_MEMBER_EPOCH;
}

/* Producers from before KIP-447 name no member. */
static bool consumer_offsets_is_anonymous(const struct consumer_commit *commit)
{
    return commit->is_transactional && commit->epoch == -1 &&
           commit->member_id.len == 0 && str_is_null(commit->instance_id);
}

enum err consumer_offsets_check_commit(const struct consumer_group *group,
                                       struct consumer_commit *commit)
{
    const struct consumer_member *member =
        map_find(&group->by_id, commit->member_id);

    commit->ahead = NULL;
    if ((commit->epoch < 0 && group->members_count == 0) ||
        consumer_offsets_is_anonymous(commit)) {
        return ERR_NONE;
    }
    if (member == NULL) {
        return ERR_UNKNOWN_MEMBER_ID;
    }
    if (consumer_is_classic(member)) {
        return commit->epoch == member->record.epoch ? ERR_NONE
                                                     : ERR_ILLEGAL_GENERATION;
    }
    if (!commit->is_transactional &&
        commit->version < CONSUMER_COMMIT_VERSION) {
        return ERR_UNSUPPORTED_VERSION;
    }
    if (member->record.is_away || commit->epoch > member->record.epoch) {
        return consumer_offsets_stale(commit);
    }
    if (commit->epoch < member->record.epoch) {
        commit->ahead = member;
    }
    return ERR_NONE;
}

enum err consumer_offsets_check_partition(const struct consumer_commit *commit,
                                          struct uuid topic_id, int32_t index)
{
    const struct consumer_partitions *owned;
    int32_t at;

    if (commit->ahead == NULL) {
        return ERR_NONE;
    }
    owned = &commit->ahead->record.owned;
    at = consumer_partitions_find(owned, topic_id, index);
    return at >= 0 && owned->items[at].epoch <= commit->epoch
               ? ERR_NONE
               : consumer_offsets_stale(commit);
}

enum err consumer_offsets_check_fetch(const struct consumer_group *group,
                                      struct str member_id, int32_t epoch)
{
    const struct consumer_member *member;

    if (str_is_null(member_id) && epoch < 0) {
        return ERR_NONE;
    }
    member = map_find(&group->by_id, member_id);
    if (member == NULL) {
        return ERR_UNKNOWN_MEMBER_ID;
    }
    if (epoch == member->record.epoch && !member->record.is_away) {
        return ERR_NONE;
    }
    if (!consumer_is_classic(member)) {
        return ERR_STALE_MEMBER_EPOCH;
    }
    /* A classic member of @platformatic/kafka sends its id without an epoch. */
    return epoch < 0 ? ERR_NONE : ERR_ILLEGAL_GENERATION;
}

bool consumer_offsets_are_in_use(const struct consumer_group *group,
                                 struct uuid topic_id)
{
    return group->unmatched_count > 0 ||
           consumer_topics_find(group, topic_id) != NULL;
}
