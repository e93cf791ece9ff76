/* live_partitions.c - the verb live.partitions.
 *
 * All numbers are published by the partitions' loops, so nobody is asked. */
#include "server/admin/live.h"

#include "metadata/model/mirror_core.h"

#include <stdlib.h>

struct live_partitions {
    const struct live_topics *topics;
    size_t at;
    int32_t partition;
};

/* Whether offsets may lack their records, as after a compaction here or at the
 * source of a mirror. */
static bool live_may_have_gaps(const struct topic *topic)
{
    return !topic_is_view(topic) &&
           ((topic->settings.cleanup_policy & TOPIC_CLEANUP_COMPACT) != 0 ||
            topic->settings.mirror != MIRROR_NONE);
}

static void live_partitions_write(struct admin_call *call,
                                  const struct topic *topic, int32_t partition,
                                  struct replica *replica)
{
    struct replica_stats stats = {.log_start = -1,
                                  .local_start = -1,
                                  .tiered_end = -1,
                                  .high_watermark = -1,
                                  .last_stable_offset = -1,
                                  .bytes = -1,
                                  .newest_at_ms = -1,
                                  .last_read_at_ms = -1,
                                  .opened_end = -1,
                                  .lowest_read = -1};
    const char *role = "none";
    int64_t records_end = -1;

    if (replica != NULL) {
        role = replica_leads(replica) ? "leader" : "follower";
        stats = replica_stats(replica);
        records_end = replica_records_end(replica, stats.high_watermark);
    } else if (call->is_relayed) {
        return; /* the asking broker lists every partition */
    }
    if (topic_is_view(topic)) {
        stats.bytes = -1;
    }
    ADMIN_ROW(
        call, JSON_TEXT("topic", topic->name),
        JSON_IF(topic_is_view(topic), JSON_TEXT("view_of", topic->view_of)),
        JSON_NUMBER("partition", partition),
        JSON_NUMBER_OR_NULL("log_start", stats.log_start),
        JSON_NUMBER_OR_NULL("high_watermark", stats.high_watermark),
        JSON_NUMBER_OR_NULL("bytes", stats.bytes),
        JSON_NUMBER_OR_NULL("newest_at", stats.newest_at_ms),
        JSON_NUMBER_OR_NULL("last_read_at", stats.last_read_at_ms),
        JSON_NUMBER_OR_NULL("opened_end", stats.opened_end),
        JSON_NUMBER_OR_NULL("lowest_read", stats.lowest_read),
        JSON_NUMBER_OR_NULL("last_stable_offset", stats.last_stable_offset),
        JSON_NUMBER_OR_NULL("records_end", records_end),
        JSON_NUMBER_OR_NULL("local_start", stats.local_start),
        JSON_IF(stats.tiered_end >= 0,
                JSON_NUMBER("tiered_end", stats.tiered_end),
                JSON_NUMBER("tiered_bytes", stats.tiered_bytes)),
        JSON_IF(stats.markers_end > 0,
                JSON_NUMBER("markers_end", stats.markers_end)),
        JSON_IF(live_may_have_gaps(topic),
                JSON_NUMBER_OR_NULL("gaps_end", stats.high_watermark)),
        JSON_IF(call->names_broker, JSON_WORD("role", role),
                JSON_BOOL("local", !call->is_relayed)));
}

/* admin_rows()'s row. A partition that could not be opened has nulls; those of
 * a topic that was deleted meanwhile are left out. */
static bool live_partitions_row(struct admin_call *call)
{
    struct live_partitions *p = call->own;
    const struct replicas *replicas = call->options->replicas;
    const struct topic *topic;
    const struct topic *source;

    if (p->at == p->topics->count) {
        return false;
    }
    topic = p->topics->items[p->at];
    source = image_resolve(p->topics->image, topic);
    if (image_find_topic_id(controller_image(call->options->controller),
                            topic->id) != NULL) {
        live_partitions_write(
            call, topic, p->partition,
            replicas_find(replicas, source->id, p->partition));
        p->partition++;
    } else {
        p->partition = source->partitions_count;
    }
    if (p->partition == source->partitions_count) {
        p->partition = 0;
        p->at++;
    }
    return true;
}

/* NULL: none of them has records in the store. */
static const struct topic *
live_partitions_find_stored(const struct live_topics *topics)
{
    for (size_t at = 0; at < topics->count; at++) {
        const struct topic *source =
            image_resolve(topics->image, topics->items[at]);

        for (int32_t i = 0; i < source->partitions_count; i++) {
            if (tier_has_objects(source->partitions[i].tier)) {
                return topics->items[at];
            }
        }
    }
    return NULL;
}

/* Only SQL asks for views. An older one would read the files alone, and leave
 * the stored records out. */
static void live_partitions_begin(struct admin_call *call,
                                  const struct live_topics *topics)
{
    struct live_partitions *p = ARENA_NEW(&call->arena, struct live_partitions);
    const struct topic *stored =
        jsontree_member(call->request, "views")->whole != 0 &&
                jsontree_member(call->request, "tiers")->whole == 0
            ? live_partitions_find_stored(topics)
            : NULL;

    if (stored != NULL) {
        admin_fail(call,
                   "topic \"%s\" is tiered, and this program is too old to "
                   "read the store: use the broker's version of tidemark",
                   stored->name.ptr);
        return;
    }
    p->topics = topics;
    call->own = p;
    admin_rows(call, live_partitions_row, admin_done);
}

void live_partitions(struct admin_call *call)
{
    live_find_topics(call, jsontree_member(call->request, "views")->whole != 0,
                     live_partitions_begin);
}
