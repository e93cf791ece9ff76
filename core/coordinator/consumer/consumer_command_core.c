/* consumer_command_core.c - see consumer_command_core.h. */
#include "coordinator/consumer/consumer_command_core.h"

/* Of a group in a command, beside its texts; of the length of a text. */
enum { CONSUMER_COMMAND_HEAD_BYTES = 52, CONSUMER_COMMAND_LENGTH_BYTES = 4 };

static struct str consumer_command_write(const struct consumer_record *record,
                                         struct arena *arena)
{
    const struct consumer_profile *profile = &record->profile;
    struct command_member_record out = {
        .member_id = profile->id,
        .instance_id = profile->instance_id,
        .rack = profile->rack,
        .client_id = profile->client.id,
        .client_host = profile->client.host,
        .principal = profile->client.principal,
        .assignor = profile->assignor,
        .expression = profile->expression,
        .protocol = profile->protocol,
        .names = (struct str *)profile->names,
        .names_count = profile->names_count,
        .session_timeout_ms = profile->session_timeout_ms,
        .rebalance_timeout_ms = profile->rebalance_timeout_ms,
        .epoch = record->epoch,
        .previous_epoch = record->previous_epoch,
        .is_waiting = record->is_waiting,
        .is_away = record->is_away,
        .owned =
            arena_array(arena, (size_t)record->owned.count, sizeof(*out.owned)),
        .owned_count = record->owned.count};

    for (int32_t i = 0; i < out.owned_count; i++) {
        const struct consumer_partition *p = &record->owned.items[i];

        out.owned[i] = (struct command_member_record_partition){
            p->topic_id, p->index, p->epoch, p->is_revoking};
    }
    return stored_record_write(&out, arena);
}

size_t consumer_command_from_delta(struct str group_id,
                                   const struct consumer_delta *delta,
                                   struct arena *arena,
                                   struct command_change_groups_group *out)
{
    size_t bytes =
        CONSUMER_COMMAND_HEAD_BYTES + group_id.len + delta->assignor.len;

    *out = (struct command_change_groups_group){
        .group_id = arena_str(arena, group_id),
        .is_share = delta->is_share,
        .epoch = delta->epoch,
        .assignor = delta->assignor,
        .topics_digest = (int64_t)delta->topics_digest,
        .assignor_digest = (int64_t)delta->assignor_digest,
        .is_whole = delta->is_whole,
        .left = delta->left,
        .left_count = delta->left_count,
        .expired = delta->expired,
        .expired_count = delta->expired_count,
        .members = arena_array(arena, (size_t)delta->members_count,
                               sizeof(*out->members)),
        .members_count = delta->members_count};
    for (int32_t i = 0; i < delta->left_count; i++) {
        bytes += CONSUMER_COMMAND_LENGTH_BYTES + delta->left[i].len;
    }
    for (int32_t i = 0; i < delta->expired_count; i++) {
        bytes += CONSUMER_COMMAND_LENGTH_BYTES + delta->expired[i].len;
    }
    for (int32_t i = 0; i < delta->members_count; i++) {
        out->members[i].record =
            consumer_command_write(&delta->members[i], arena);
        bytes += CONSUMER_COMMAND_LENGTH_BYTES + out->members[i].record.len;
    }
    return bytes;
}

static struct consumer_record
consumer_command_read(const struct command_member_record *in,
                      struct arena *arena)
{
    struct consumer_record out = {
        .profile = {.id = in->member_id,
                    .instance_id = in->instance_id,
                    .rack = in->rack,
                    .client = {in->client_id, in->client_host, in->principal},
                    .assignor = in->assignor,
                    .expression = in->expression,
                    .protocol = in->protocol,
                    .names = in->names,
                    .names_count = in->names_count,
                    .session_timeout_ms = in->session_timeout_ms,
                    .rebalance_timeout_ms = in->rebalance_timeout_ms},
        .epoch = in->epoch,
        .previous_epoch = in->previous_epoch,
        .is_waiting = in->is_waiting,
        .is_away = in->is_away,
        .owned = {arena_array(arena, (size_t)in->owned_count,
                              sizeof(*out.owned.items)),
                  in->owned_count}};

    for (int32_t i = 0; i < in->owned_count; i++) {
        const struct command_member_record_partition *p = &in->owned[i];

        out.owned.items[i] = (struct consumer_partition){
            p->topic_id, p->index, p->epoch, p->is_revoking};
    }
    return out;
}

/* No coordinator stores an unreadable record, or an instance id twice. Such a
 * member is left out, because it would stop every coordinator that loads it. */
struct consumer_delta
consumer_command_to_delta(const struct stored_group *stored,
                          struct arena *arena)
{
    struct consumer_delta delta = {
        .is_share = stored->type == GROUP_TYPE_SHARE,
        .epoch = stored->generation,
        .assignor = stored->protocol,
        .topics_digest = (uint64_t)stored->topics_digest,
        .assignor_digest = (uint64_t)stored->assignor_digest,
        .is_whole = true,
        .members = arena_array(arena, (size_t)stored->members_count,
                               sizeof(*delta.members))};
    struct map instances = {0};

    for (int32_t i = 0; i < stored->members_count; i++) {
        struct command_member_record record;

        if (stored_record_read(stored->members[i].record, arena, &record) &&
            (str_is_null(record.instance_id) ||
             map_put(&instances, record.instance_id, &delta) == NULL)) {
            delta.members[delta.members_count++] =
                consumer_command_read(&record, arena);
        }
    }
    map_fini(&instances);
    return delta;
}
