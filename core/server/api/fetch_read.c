/* fetch_read.c - the step of a Fetch that reads its partitions, in order.
 *
 * A partition usually gives a range of a file. If its topic has a codec or an
 * on_fetch(), a plugin thread renders that range, and the step continues with
 * the next partition afterwards. So the limits apply to the bytes that the
 * client gets. Partitions that need a scan go to fetch_view.c. */
#include "server/api/fetch_private.h"

#include "metadata/model/pipeline_core.h"
#include "server/api/authorize.h"
#include "server/api/session.h"
#include "plugin/attach/plugin_manager.h"
#include "plugin/render/render.h"
#include "plugin/render/replay_core.h"
#include "plugin/route/route.h"
#include "plugin/view/skip_marker_core.h"
#include "storage/log/compact_batch_core.h"
#include "wire/own_clients.h"

enum { FETCH_PAUSE_MS = 10 }; /* while plugins load or memory is short */
enum { FETCH_TAKES_EMPTY_VERSION = 5 }; /* kafka-python 2.0 sends version 4 */

struct fetch_render {
    struct fetch *fetch;
    struct render render;
    struct work work;
    struct env_timer timer;
    int64_t until_ms;
    size_t bytes; /* rendered so far */
};

void fetch_read_fail(struct fetch_item *item, enum err err)
{
    item->err = err;
    item->high_watermark = -1;
    item->stable_offset = -1;
    item->log_start = -1;
}

void fetch_read_drop(struct fetch_item *item)
{
    log_range_unpin(&item->range);
    aborted_list_fini(&item->aborted);
    item->range.bytes = 0;
    item->listed_count = 0;
}

bool fetch_read_waits_for_plugins(const struct fetch *f)
{
    return lookup_is_by_worker(f->r) ||
           str_eq(f->r->client_id, STR_LIT(OWN_CLIENT_SQL));
}

/* How many bytes the partition may add to the answer. */
static uint32_t fetch_read_room(const struct fetch *f,
                                const struct fetch_item *item)
{
    uint32_t most = fetch_limit(f, f->body.max_bytes);

    return MIN(most - MIN(most, f->read_bytes),
               (uint32_t)MAX(item->wish->max_bytes, 0));
}

static void fetch_read_render_run(struct work *work)
{
    render_run(&container_of(work, struct fetch_render, work)->render);
}

static void fetch_read_render_done(struct work *work)
{
    struct fetch *f = container_of(work, struct fetch_render, work)->fetch;
    const struct render *render = &f->render->render;
    struct fetch_item *item = &f->items[f->next_item++];
    struct lookup_topic named = fetch_topic(item);
    struct lookup_partition found;

    plugin_set_unref(render->plugins);
    log_range_unpin(&item->range);
    aborted_list_fini(&item->aborted);
    item->rendered = render->batches.ptr;
    item->is_masked = render->is_masked;
    item->range.bytes = (uint32_t)render->batches.len;
    item->range.end_offset = render->end_offset;
    f->read_bytes += item->range.bytes;
    f->render->bytes += item->range.bytes;
    if (render->err == ERR_POLICY_VIOLATION && !render->is_for_mirror) {
        /* Consumers would give up at this error, so they get no records. The
         * time of a plugin that loops must not starve the other partitions. */
        fetch_view_hold(item);
        f->render->until_ms = env_now_ms(fetch_env(f)) + FETCH_RENDER_MS;
    } else if (render->err) {
        fetch_read_fail(item, render->err);
    } else if (item->range.bytes > 0 &&
               !lookup_replica(f->r, &named, render->partition, &found)) {
        replica_note_fetch(found.replica, item->wish->fetch_offset,
                           &item->range);
    }
    flow_resume(&f->r->flow, ERR_NONE);
}

static void fetch_read_look_again(struct env_timer *timer)
{
    struct fetch *f = container_of(timer, struct fetch_render, timer)->fetch;

    flow_resume(&f->r->flow, ERR_NONE);
}

static struct fetch_render *fetch_read_new_render(struct fetch *f)
{
    struct fetch_render *state = ARENA_NEW(f->r->arena, struct fetch_render);

    state->fetch = f;
    state->timer.fire = fetch_read_look_again;
    state->until_ms = env_now_ms(fetch_env(f)) + FETCH_RENDER_MS;
    f->rendered.budget = f->r->arena->budget;
    f->has_waited = true;
    return state;
}

/* plugins: of the fetched topic; the result borrows a name. */
static struct render_replay fetch_read_replay(const struct api_request *r,
                                              const struct plugin_set *plugins)
{
    const struct lineup *letters = plugins->lineup;
    bool is_show = str_eq(r->client_id, STR_LIT(OWN_CLIENT_DLQ));
    const struct image *image = controller_image(r->api->options.controller);
    struct str name = topic_name_without_dlq(letters->topic);
    struct access alter = access_to_cluster(ACL_ALTER);
    struct access read = {ACL_READ, ACL_TOPIC, letters->topic};
    struct render_replay replay = {.is_covered = true};
    const struct topic *target;

    if (str_is_null(name) ||
        !(is_show ||
          attachment_matches(STR_LIT(REPLAY_CLIENT "*"), r->client_id))) {
        return replay;
    }
    target = image_find_topic(image, name);
    /* Masks hold in every mode of security, so the mode is ignored here. */
    replay.may_read_stored =
        authorizer_decide(authorize_auth(r), api_principal(r), &alter)
            .is_allowed &&
        authorizer_decide(authorize_auth(r), api_principal(r), &read)
            .is_allowed;
    if (is_show) {
        return (struct render_replay){.shows_unreadable =
                                          replay.may_read_stored};
    }
    if (plugins->masks != NULL) {
        replay.mask = plugins->masks->lineup->items[0].plugin;
    }
    for (int32_t i = 0; replay.is_covered && i < letters->count; i++) {
        const struct attachment *mask = &letters->items[i];

        if (mask->mode == ATTACHMENT_LIVE &&
            (mask->flags & ATTACHMENT_HAS_ON_FETCH) != 0) {
            replay.mask = mask->plugin;
            replay.is_covered =
                target != NULL &&
                replay_covers(target->serializers, mask, image->plugins);
        }
    }
    return replay;
}

/* plugins: a reference, which is taken. */
static void fetch_read_start_render(struct fetch *f, struct fetch_item *item,
                                    struct plugin_set *plugins)
{
    struct fetch_render *state = f->render;

    state->render = (struct render){
        .plugins = plugins,
        .context = api_plugin_context(f->r, plugins->lineup->topic),
        .partition = item->wish->partition,
        .range = &item->range,
        .first_offset = item->wish->fetch_offset,
        .aborted = item->aborted,
        .replay = fetch_read_replay(f->r, plugins),
        .max_bytes = MIN(fetch_read_room(f, item),
                         (uint32_t)(FETCH_RENDER_BYTES_MAX - state->bytes)),
        .whole_first = f->read_bytes == 0,
        .is_for_mirror = lookup_is_by_mirror(f->r),
        .now_ms = env_now_ms(fetch_env(f)),
        .arena = &f->rendered};
    state->work = (struct work){.run = fetch_read_render_run,
                                .done = fetch_read_render_done,
                                .key = (uint64_t)(uintptr_t)state};
    env_compute(fetch_env(f), &state->work);
}

/* Has the range rendered, or drops it: stored bytes never reach the client. */
static enum flow_verdict fetch_read_render(struct fetch *f,
                                           struct fetch_item *item,
                                           const struct topic *topic)
{
    struct plugin_set *plugins;

    if (fetch_read_waits_for_plugins(f)) {
        fetch_read_drop(item);
        return fetch_view_read(item);
    }
    if (f->render == NULL) {
        f->render = fetch_read_new_render(f);
    } else if (f->render->bytes >= FETCH_RENDER_BYTES_MAX ||
               env_now_ms(fetch_env(f)) >= f->render->until_ms) {
        fetch_read_drop(item);
        return FLOW_NEXT;
    }
    plugins =
        plugin_manager_find(route_plugins(f->r->api->options.route), topic->id);
    if (plugins != NULL && plugin_set_fits(plugins, topic) &&
        render_has_memory(f->rendered.budget)) {
        fetch_read_start_render(f, item, plugins);
        return FLOW_AGAIN;
    }
    plugin_set_unref(plugins);
    fetch_read_drop(item);
    if (f->read_bytes > 0 || budget_is_over(f->rendered.budget)) {
        return FLOW_NEXT;
    }
    env_timer_set(fetch_env(f), &f->render->timer, FETCH_PAUSE_MS);
    return FLOW_AGAIN;
}

/* A mirror's copy can end with batches that have no records, and kafka-python 2
 * fails on such an answer. Replaces it with a skip marker for the first batch.
 * The range is loaded, so its header is read from memory. */
static bool fetch_read_skip_empty(struct fetch *f, struct fetch_item *item)
{
    struct log_range first = item->range;
    uint8_t header[BATCH_HEADER_BYTES];
    struct batch_header h;
    uint8_t *marker;

    first.bytes = sizeof(header);
    if (f->r->version >= FETCH_TAKES_EMPTY_VERSION ||
        item->range.bytes % sizeof(header) != 0 ||
        log_range_read(&first, header, NULL) ||
        batch_parse(header, sizeof(header), &h) || h.record_count > 0) {
        return false;
    }
    marker = arena_raw(f->r->arena, MARKER_BYTES);
    if (!skip_marker_write(
            session_skip_client(f->r), f->r->version,
            &(struct skip_scan){.view_id = item->topic_id,
                                .partition = item->wish->partition,
                                .leader_epoch = h.leader_epoch,
                                .fetch_offset = item->wish->fetch_offset,
                                .scanned_end = batch_last_offset(&h) + 1},
            marker)) {
        return false;
    }
    fetch_read_drop(item);
    item->rendered = (const char *)marker;
    item->range.bytes = MARKER_BYTES;
    f->read_bytes += MARKER_BYTES;
    return true;
}

/* A read of the store steps over lost blocks and batches without records. If
 * the log ends with them, the client needs a batch to get past them. */
static void fetch_read_skip_gap(struct fetch *f, struct fetch_item *item)
{
    int64_t offset = item->wish->fetch_offset;
    int32_t count = (int32_t)MIN(f->load.gap_end - offset, INT32_MAX);
    int32_t epoch = log_epoch_of(replica_log(item->replica), offset);
    uint8_t *batch = arena_raw(f->r->arena, MARKER_BYTES);

    if (f->r->version >= FETCH_TAKES_EMPTY_VERSION) {
        compact_header(&(struct batch_header){.base_offset = offset,
                                              .leader_epoch = epoch,
                                              .last_offset_delta = count - 1,
                                              .producer_id = -1,
                                              .producer_epoch = -1,
                                              .base_sequence = -1},
                       batch);
        item->range.bytes = BATCH_HEADER_BYTES;
    } else if (skip_marker_write(
                   session_skip_client(f->r), f->r->version,
                   &(struct skip_scan){.view_id = item->topic_id,
                                       .partition = item->wish->partition,
                                       .leader_epoch = epoch,
                                       .fetch_offset = offset,
                                       .scanned_end = offset + count},
                   batch)) {
        item->range.bytes = MARKER_BYTES;
    } else {
        return;
    }
    item->rendered = (const char *)batch;
    f->read_bytes += item->range.bytes;
}

static bool fetch_read_needs_plugins(const struct fetch *f,
                                     const struct topic *topic)
{
    const struct route *route = f->r->api->options.route;

    /* A mirror's worker compares its copy with the source. */
    return route != NULL &&
           plugin_manager_changes_reads(route_plugins(route), topic) &&
           str_is_null(principal_mirror(api_principal(f->r)));
}

/* Reads a partition that needs no scan. */
static enum flow_verdict fetch_read_range(struct fetch *f,
                                          struct fetch_item *item)
{
    struct fetch_want want = {.offset = item->wish->fetch_offset,
                              .max_bytes = fetch_read_room(f, item),
                              .whole_first = f->read_bytes == 0};
    const struct topic *topic;
    enum err err;

    if (!fetch_load(item, want, &err)) {
        return FLOW_AGAIN;
    }
    if (err) {
        fetch_read_fail(item, err);
        return FLOW_NEXT;
    }
    /* They may have moved since the look: no record lies above them. */
    fetch_note_ends(item);
    if (item->range.bytes == 0) {
        if (want.whole_first && f->load.gap_end > want.offset) {
            fetch_read_skip_gap(f, item);
        }
        return FLOW_NEXT;
    }
    /* The image is read after the log, so it has the codec of every batch. */
    topic = lookup_topic(
        f->r, &(struct lookup_topic){.id = item->topic_id, .by_id = true});
    if (topic == NULL) {
        fetch_read_drop(item);
    } else if (topic->settings.mirror && fetch_read_skip_empty(f, item)) {
        return FLOW_NEXT;
    } else if (fetch_read_needs_plugins(f, topic)) {
        return fetch_read_render(f, item, topic);
    } else {
        replica_note_fetch(item->replica, item->wish->fetch_offset,
                           &item->range);
        f->read_bytes += item->range.bytes;
        aborted_list_fini(&item->aborted);
    }
    return FLOW_NEXT;
}

static enum flow_verdict fetch_read_item(struct fetch *f,
                                         struct fetch_item *item)
{
    if (item->scan == NULL &&
        (f->reads_only_scans ||
         (f->read_bytes > 0 &&
          f->read_bytes >= fetch_limit(f, f->body.max_bytes)))) {
        return FLOW_NEXT;
    }
    if (f->has_waited) {
        fetch_look(item, 1); /* its replica is of an earlier turn */
    }
    if (item->err != ERR_NONE || item->diverging_epoch != -1) {
        return FLOW_NEXT;
    }
    item->rendered = NULL; /* a request with views may read an item again */
    if (item->is_view || item->hides_uncommitted || item->scan != NULL) {
        return fetch_view_read(item);
    }
    return fetch_read_range(f, item);
}

enum flow_verdict fetch_read(struct fetch *f)
{
    if (f->has_waited) {
        fetch_authorize(f);
    }
    for (; f->next_item < f->item_count; f->next_item++) {
        if (fetch_read_item(f, &f->items[f->next_item]) == FLOW_AGAIN) {
            return FLOW_AGAIN;
        }
        fetch_load_discard(f);
    }
    return FLOW_NEXT;
}
