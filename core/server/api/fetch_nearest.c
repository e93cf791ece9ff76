/* fetch_nearest.c - a Fetch that names the consumer's rack (KIP-392).
 *
 * The leader redirects it to a follower in that rack. A follower that cannot
 * serve it redirects it to the leader, and gives no error of its own: after
 * OFFSET_OUT_OF_RANGE, librdkafka and aiokafka would reset their position.
 *
 * Until the answer, a redirect is an item with an error and a `preferred`
 * broker. So it ends the wait, reads nothing and is news for a session. */
#include "server/api/directory.h"
#include "server/api/fetch_private.h"
#include "server/api/nearest_core.h"
#include "server/api/session.h"

/* After a redirect without effect, a leader serves the client itself for this
 * time, and another broker answers NOT_LEADER_OR_FOLLOWER. */
enum { FETCH_LEADER_PAUSE_MS = 30000, FETCH_FOLLOWER_PAUSE_MS = 1000 };

void fetch_nearest_begin(struct fetch *f)
{
    const struct api_options *options = &f->r->api->options;
    const struct image *image = controller_image(options->controller);
    const struct broker *self = brokers_find(image->brokers, options->node_id);
    struct directory directory;

    if (self == NULL || self->rack.len == 0 || f->body.replica_id >= 0 ||
        f->body.replica_state.replica_id >= 0 ||
        image->feature_level < STATE_SCHEMA_OF_AGREEMENTS) {
        return;
    }
    directory_load(&directory, f->r);
    f->near =
        arena_array(f->r->arena, (size_t)directory.count, sizeof(*f->near));
    for (int32_t i = 0; i < directory.count; i++) {
        const struct directory_broker *broker = &directory.brokers[i];

        if (str_eq(broker->rack, f->body.rack_id)) {
            f->near[f->near_count++] = broker->id;
            f->is_near |= broker->id == self->id;
        }
    }
}

/* NULL: the item may not be redirected now. */
static struct nearest_redirect *fetch_nearest_permit(struct fetch_item *item,
                                                     int pause_ms)
{
    const struct fetch *f = item->fetch;
    int64_t offset = item->wish->fetch_offset;
    int64_t now_ms = env_now_ms(fetch_env(f));
    struct nearest_redirect *last = nearest_find(
        session_nearest_client(f->r), item->topic_id, item->wish->partition);

    return nearest_may_redirect(last, offset, now_ms, pause_ms) ? last : NULL;
}

void fetch_nearest_lead(struct fetch_item *item,
                        const struct topic_partition *partition)
{
    const struct fetch *f = item->fetch;
    int32_t id = nearest_choose(partition, item->wish->partition, f->near,
                                f->near_count);

    /* An in-sync follower has all offsets up to the high watermark. */
    if (id >= 0 && !f->is_near && !item->is_view &&
        item->wish->fetch_offset <= item->high_watermark &&
        fetch_nearest_permit(item, FETCH_LEADER_PAUSE_MS) != NULL) {
        item->preferred = id;
        item->err = ERR_NOT_LEADER_OR_FOLLOWER;
    }
}

void fetch_nearest_follow(struct fetch_item *item,
                          const struct lookup_partition *found)
{
    const struct fetch *f = item->fetch;
    const struct api_options *options = &f->r->api->options;
    const struct topic_partition *partition = found->partition;
    int32_t epoch = item->wish->current_leader_epoch;

    /* With another epoch, the error makes the client refresh its metadata. */
    if (found->view != NULL || f->must_refresh || partition->leader < 0 ||
        partition->leader == options->node_id ||
        (epoch >= 0 && epoch != partition->leader_epoch)) {
        return;
    }
    item->topic_id = found->topic->id;
    item->preferred = partition->leader;
    /* A broker that is cut off from the majority may have outdated ACLs. */
    if (f->is_near && controller_may_lead(options->controller) &&
        found->replica != NULL && replica_serves(found->replica)) {
        item->err = ERR_NONE;
    }
}

void fetch_nearest_answer(struct fetch_item *item,
                          struct fetch_response_partition *out)
{
    const struct api_request *r = item->fetch->r;
    struct nearest_redirect *last;

    if (item->err == ERR_NONE) {
        /* After -1, this client would return to the leader. */
        if (str_eq(conn_software(r->request->conn), STR_LIT("kafka-python"))) {
            out->preferred_read_replica = r->api->options.node_id;
        }
    } else if ((last = fetch_nearest_permit(item, FETCH_FOLLOWER_PAUSE_MS))) {
        last->is_sent = true;
        last->offset = item->wish->fetch_offset;
        out->error_code = ERR_NONE;
        out->preferred_read_replica = item->preferred;
    } else {
        out->error_code = ERR_NOT_LEADER_OR_FOLLOWER;
    }
}
