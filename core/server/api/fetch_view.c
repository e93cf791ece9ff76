/* fetch_view.c - the partitions of views in a Fetch.
 *
 * 1. The step "read" visits the partitions in rounds. In each round, a view
 *    thread scans one more range of each partition of a view.
 * 2. The rounds end at the end of the logs, or at the limits of an answer.
 * 3. At the end of the logs and without a match, the request waits. It keeps
 *    its position, and scans only the new batches afterwards.
 * 4. fetch_view_finish() ends each partition with a marker, if it needs one.
 *
 * If a partition's first range passes unchanged, it stays pinned and leaves by
 * sendfile, as that of a topic does. That ends the partition's scan.
 *
 * A halted partition must not starve the others. Its bytes do not count for the
 * limit of an answer, and it goes to the end of its session. A topic whose
 * plugin fails gets a scan that is halted from the start.
 *
 * A topic is scanned as its own view in two cases: to hide uncommitted records,
 * and to make a pipeline's worker or SQL wait for a disabled plugin.
 *
 * A scan holds for one version of the view, of its source's serializers and of
 * the roles. After a change, the answer leaves the scan out, and the consumer's
 * next fetch repeats it. */
#include "server/api/fetch_private.h"

#include "server/api/authorize.h"
#include "server/api/session.h"
#include "server/api/client_quota.h"
#include "plugin/render/render_view.h"
#include "plugin/route/route.h"
#include "io/loop/view_work.h"
#include "plugin/view/skip_marker_core.h"
#include "plugin/view/view_skips.h"

enum {
    /* The partitions of a request share its limit in ranges of this size. */
    FETCH_RANGE_BYTES_MIN = 64 << 10,
    FETCH_RANGE_BYTES_MAX = 1 << 20,
    /* Nothing wakes a request when a halted view could go on. So it is answered
     * after this time, and the consumer asks again. */
    FETCH_HALT_MS = 500,
    FETCH_ZSTD_VERSION = 10, /* KIP-110 */
};

enum fetch_scan_state {
    FETCH_SCAN_MORE,   /* the log has more */
    FETCH_SCAN_AT_END, /* until the log grows */
    FETCH_SCAN_HALTED, /* this request cannot get past the next record */
    FETCH_SCAN_DONE,   /* the consumer should ask again at once */
};

/* The batches that one range has given. */
struct fetch_piece {
    struct str batches;
    struct fetch_piece *earlier;
};

/* One partition of a view. */
struct fetch_scan {
    struct arena_cleanup cleanup;
    struct topic *view;    /* a reference; it is the first of the versions */
    uint64_t source_index; /* of the source's serializers */
    int64_t auth_version;
    enum fetch_scan_state state;
    enum err err; /* of the batch behind the scanned ones */
    struct skip_scan covered;
    int64_t shown_end; /* behind the last shown record, or the fetch offset */
    int64_t shown_count;
    int32_t overruns;           /* of the record behind the scanned ones */
    struct fetch_piece *pieces; /* the latest first */
    uint32_t bytes;             /* of the pieces, or of the item's range */
};

/* The state that all scans of a request share. */
struct fetch_views {
    struct fetch *fetch;
    struct render_view render; /* at a view thread */
    struct work work;
    int64_t log_end; /* that the reader could reach when the range was read */
    struct plugin_context reader;
    int64_t reader_version; /* of its roles; -1: it is not set */
    struct arena pieces;
    int64_t until_ms;
    size_t scanned_bytes; /* without ranges that halted at their start */
    size_t shown_bytes;
    bool is_full;    /* the first batch of a partition did not fit */
    bool has_worked; /* since the last wait */
};

int64_t fetch_view_next_offset(const struct fetch_item *item)
{
    return item->scan->state == FETCH_SCAN_HALTED
               ? INT64_MAX
               : item->scan->covered.scanned_end;
}

/* How far the reader may read. */
static int64_t fetch_view_log_end(const struct fetch_item *item)
{
    return MIN(item->limit, fetch_is_stable(item) ? item->stable_offset
                                                  : item->high_watermark);
}

static struct fetch_views *fetch_view_new_views(struct fetch *f)
{
    struct fetch_views *views = ARENA_NEW(f->r->arena, struct fetch_views);

    views->fetch = f;
    views->reader_version = -1;
    views->pieces.budget = f->r->arena->budget;
    return views;
}

static void fetch_view_release(struct arena_cleanup *cleanup)
{
    topic_unref(container_of(cleanup, struct fetch_scan, cleanup)->view);
}

/* NULL: it has been deleted. */
static const struct topic *fetch_view_find(const struct fetch_item *item)
{
    return lookup_topic(
        item->fetch->r,
        &(struct lookup_topic){.id = item->topic_id, .by_id = true});
}

static struct fetch_scan *fetch_view_new_scan(struct fetch_item *item,
                                              const struct topic *view)
{
    struct api_request *r = item->fetch->r;
    struct fetch_scan *scan = ARENA_NEW(r->arena, struct fetch_scan);
    int64_t offset = item->wish->fetch_offset;

    scan->view = topic_ref((struct topic *)(uintptr_t)view);
    scan->source_index = lineup_index(lookup_resolve(r, view)->serializers);
    scan->auth_version = authorize_auth(r)->version;
    scan->covered = (struct skip_scan){.view_id = view->id,
                                       .partition = item->wish->partition,
                                       .fetch_offset = offset,
                                       .scanned_end = offset};
    scan->shown_end = offset;
    scan->cleanup.run = fetch_view_release;
    arena_on_reset(r->arena, &scan->cleanup);
    return scan;
}

/* The view's source. NULL: a version has changed since the scan began. */
static const struct topic *fetch_view_source(const struct fetch_item *item)
{
    const struct api_request *r = item->fetch->r;
    const struct fetch_scan *scan = item->scan;
    const struct topic *source = lookup_resolve(r, scan->view);

    return fetch_view_find(item) == scan->view && !topic_is_view(source) &&
                   lineup_index(source->serializers) == scan->source_index &&
                   authorize_auth(r)->version == scan->auth_version
               ? source
               : NULL;
}

static void fetch_view_halt(struct fetch_item *item)
{
    struct fetch *f = item->fetch;

    item->scan->state = FETCH_SCAN_HALTED;
    f->views->has_worked = true;
    f->deadline_ms =
        MIN(f->deadline_ms, env_now_ms(fetch_env(f)) + FETCH_HALT_MS);
}

void fetch_view_hold(struct fetch_item *item)
{
    struct fetch *f = item->fetch;
    const struct topic *topic = fetch_view_find(item);

    if (topic != NULL) {
        f->views = f->views != NULL ? f->views : fetch_view_new_views(f);
        item->scan = fetch_view_new_scan(item, topic);
        item->has_halted = true;
        fetch_view_halt(item);
    }
}

/* Sets the state in which a range has left the scan. */
static void fetch_view_judge(struct fetch_item *item,
                             const struct render_view *render)
{
    struct fetch_scan *scan = item->scan;

    scan->err = render->err;
    scan->overruns += render->halt == CHAIN_HALT_OVERRUN;
    if (render->err || render->is_full || item->range.bytes > 0 ||
        (render->halt != CHAIN_HALT_NONE && scan->bytes > 0)) {
        scan->state = FETCH_SCAN_DONE; /* no batch comes in two parts */
    } else if (render->halt == CHAIN_HALT_OVERRUN) {
        scan->state = FETCH_SCAN_MORE;
    } else if (render->halt != CHAIN_HALT_NONE) {
        item->has_halted = true;
        fetch_view_halt(item);
    } else {
        scan->state = scan->covered.scanned_end < item->fetch->views->log_end
                          ? FETCH_SCAN_MORE
                          : FETCH_SCAN_AT_END;
    }
}

/* Takes the result of a range, and releases the range unless it is sent. */
static void fetch_view_keep(struct fetch_item *item,
                            const struct render_view *render)
{
    struct fetch_views *views = item->fetch->views;
    struct fetch_scan *scan = item->scan;

    if (render->scanned_end > scan->covered.scanned_end) {
        scan->covered.scanned_end = render->scanned_end;
        scan->covered.leader_epoch = render->leader_epoch;
        scan->overruns = 0;
    }
    if (render->batches == NULL && render->bytes > 0) {
        aborted_list_fini(&item->aborted);
        item->range.bytes = render->bytes;
    } else {
        fetch_read_drop(item);
    }
    if (render->batches != NULL) {
        struct fetch_piece *piece =
            ARENA_NEW(&views->pieces, struct fetch_piece);

        *piece = (struct fetch_piece){str_sub(render->batches, render->bytes),
                                      scan->pieces};
        scan->pieces = piece;
    }
    if (render->bytes > 0) {
        scan->covered.sent_end = render->sent_end;
        scan->shown_end = render->shown_end;
        scan->shown_count += render->shown_count;
        scan->bytes += render->bytes;
        views->shown_bytes += render->bytes;
        item->fetch->read_bytes += render->bytes;
    }
}

/* Lag leaves out the stretch behind the last shown record, also while this
 * request still waits. */
static void fetch_view_note_skipped(const struct fetch_item *item)
{
    const struct api_request *r = item->fetch->r;
    const struct fetch_scan *scan = item->scan;
    struct view_skips_place place = {
        .view = scan->view,
        .source = fetch_view_source(item),
        .partition = item->wish->partition,
        .reader = view_skips_reader(api_principal(r)->name)};

    if (item->is_view && place.source != NULL &&
        scan->shown_end < scan->covered.scanned_end) {
        view_skips_note(replicas_view_skips(r->api->options.replicas), &place,
                        scan->shown_end, scan->covered.scanned_end);
    }
}

/* Whether the record at the fetch offset must be tried again in this request.
 * The next request would not know of the overruns, and never get past it. */
static bool fetch_view_must_retry(const struct fetch_scan *scan)
{
    return scan->state == FETCH_SCAN_MORE && scan->overruns > 0 &&
           scan->covered.scanned_end == scan->covered.fetch_offset;
}

static void fetch_view_run(struct work *work)
{
    render_view_run(&container_of(work, struct fetch_views, work)->render);
}

static void fetch_view_done(struct work *work)
{
    struct fetch_views *views = container_of(work, struct fetch_views, work);
    const struct render_view *render = &views->render;
    struct fetch *f = views->fetch;
    struct fetch_item *item = &f->items[f->next_item];

    render_view_release(render);
    views->has_worked = true;
    if (render->halt == CHAIN_HALT_NONE || render->scanned_end > 0) {
        views->scanned_bytes += render->scanned_bytes;
    }
    if (f->quota.rate > 0) {
        client_quota_fetched(f->r, f->quota, (int64_t)render->scanned_bytes);
    }
    fetch_view_keep(item, render);
    fetch_view_judge(item, render);
    fetch_view_note_skipped(item);
    views->is_full |= render->is_full && item->scan->bytes == 0;
    /* A retry comes at once, before other partitions fill the answer. */
    f->next_item += !fetch_view_must_retry(item->scan);
    flow_resume(&f->r->flow, ERR_NONE);
}

/* How many bytes of batches the scan may add. A marker may follow them. */
static uint32_t fetch_view_room(const struct fetch_item *item)
{
    const struct fetch *f = item->fetch;
    int64_t room =
        MIN((int64_t)fetch_limit(f, f->body.max_bytes) - f->read_bytes,
            (int64_t)item->wish->max_bytes - item->scan->bytes);

    room = MIN(room, FETCH_RENDER_BYTES_MAX - (int64_t)f->views->shown_bytes);
    return (uint32_t)MAX(room - MARKER_BYTES, (int64_t)0);
}

static struct render_view fetch_view_describe(struct fetch_item *item)
{
    struct fetch *f = item->fetch;
    struct fetch_views *views = f->views;
    const struct fetch_scan *scan = item->scan;

    /* The image is read after the log, so it has the schema of every record. */
    if (views->reader_version != scan->auth_version ||
        views->reader.decoder.registry !=
            controller_image(f->r->api->options.controller)->registry) {
        views->reader_version = scan->auth_version;
        views->reader = api_plugin_context(f->r, STR_NULL);
    }
    return (struct render_view){
        .view = scan->view,
        .reader = views->reader,
        .partition = item->wish->partition,
        .range = &item->range,
        .aborted = item->aborted,
        .first_offset = scan->covered.scanned_end,
        .is_last_try = scan->overruns + 1 >= RENDER_VIEW_TRIES,
        .waits_for_plugins =
            topic_is_view(scan->view) || fetch_read_waits_for_plugins(f),
        .needs_values = lookup_is_by_worker(f->r),
        .takes_zstd = f->r->version >= FETCH_ZSTD_VERSION,
        .max_bytes = fetch_view_room(item),
        .whole_first = f->read_bytes == 0,
        .takes_range = scan->bytes == 0,
        .now_ms = env_now_ms(fetch_env(f)),
        .arena = &views->pieces};
}

/* Hands the pinned range to a view thread. False: it cannot be scanned now. */
static bool fetch_view_start(struct fetch_item *item)
{
    struct fetch *f = item->fetch;
    struct fetch_views *views = f->views;
    struct render_view *render = &views->render;
    /* The image is read after the log, so it has the codec of every batch. */
    const struct topic *source = fetch_view_source(item);

    if (source == NULL) {
        item->scan->state = FETCH_SCAN_DONE;
        return false;
    }
    *render = fetch_view_describe(item);
    if (!render_view_prepare(render,
                             controller_image(f->r->api->options.controller),
                             route_plugins(f->r->api->options.route), source)) {
        render_view_release(render);
        fetch_view_halt(item);
        return false;
    }
    f->has_waited = true;
    views->work = (struct work){.run = fetch_view_run,
                                .done = fetch_view_done,
                                .key = (uint64_t)(uintptr_t)views};
    view_work_submit(conn_loop(f->r->request->conn), &views->work);
    return true;
}

/* Pins the batches behind the scanned ones, and has them scanned. */
static enum flow_verdict fetch_view_scan(struct fetch_item *item)
{
    struct fetch *f = item->fetch;
    struct fetch_scan *scan = item->scan;
    uint32_t bytes = MIN(MAX(FETCH_RENDER_BYTES_MAX / f->item_count,
                             (uint32_t)FETCH_RANGE_BYTES_MIN),
                         (uint32_t)FETCH_RANGE_BYTES_MAX);
    struct fetch_want want = {scan->covered.scanned_end, bytes, true};

    f->views->log_end = fetch_view_log_end(item);
    if (!fetch_load(item, want, &scan->err)) {
        return FLOW_AGAIN;
    }
    scan->state = scan->err ? FETCH_SCAN_DONE : FETCH_SCAN_AT_END;
    if (f->load.gap_end > want.offset) {
        scan->covered.scanned_end = f->load.gap_end;
        scan->covered.leader_epoch =
            log_epoch_of(replica_log(item->replica), f->load.gap_end - 1);
        scan->state = FETCH_SCAN_DONE;
    }
    if (item->range.bytes > 0 && fetch_view_start(item)) {
        return FLOW_AGAIN;
    }
    fetch_read_drop(item);
    return FLOW_NEXT;
}

/* Whether this answer may scan another range of the partition. */
static bool fetch_view_may_scan(const struct fetch_item *item)
{
    const struct fetch *f = item->fetch;
    const struct fetch_views *views = f->views;
    int64_t most = FETCH_RENDER_BYTES_MAX;

    if (f->is_gone || views->is_full ||
        (f->read_bytes > 0 && fetch_view_room(item) == 0)) {
        return false;
    }
    if (f->quota.rate > 0) {
        most = MIN(most, quota_burst_bytes(f->quota));
    }
    return (!views->has_worked && views->scanned_bytes == 0) ||
           f->load.is_ready || fetch_view_must_retry(item->scan) ||
           ((int64_t)views->scanned_bytes < most &&
            env_now_ms(fetch_env(f)) < views->until_ms);
}

enum flow_verdict fetch_view_read(struct fetch_item *item)
{
    struct fetch *f = item->fetch;

    if (item->scan == NULL) {
        const struct topic *view = fetch_view_find(item);

        if (view == NULL ||
            item->wish->fetch_offset >= fetch_view_log_end(item)) {
            return FLOW_NEXT;
        }
        f->views = f->views != NULL ? f->views : fetch_view_new_views(f);
        item->scan = fetch_view_new_scan(item, view);
    }
    if (item->scan->state > FETCH_SCAN_AT_END) {
        return FLOW_NEXT;
    }
    if (item->scan->covered.scanned_end >= fetch_view_log_end(item)) {
        item->scan->state = FETCH_SCAN_AT_END;
        return FLOW_NEXT;
    }
    if (!f->views->has_worked) {
        f->views->until_ms = env_now_ms(fetch_env(f)) + FETCH_RENDER_MS;
    }
    if (!fetch_view_may_scan(item)) {
        item->scan->state = FETCH_SCAN_DONE;
        /* If halted partitions took all the time, the consumer would spin. */
        if (f->views->scanned_bytes == 0) {
            fetch_view_halt(item);
        }
        return FLOW_NEXT;
    }
    return fetch_view_scan(item);
}

enum fetch_view_step fetch_view_decide(struct fetch *f)
{
    bool is_due = f->read_bytes > 0 || f->is_gone || !f->views->has_worked ||
                  env_now_ms(fetch_env(f)) >= f->deadline_ms;

    for (uint32_t i = 0; i < f->item_count; i++) {
        const struct fetch_item *item = &f->items[i];

        if (item->scan == NULL) {
            continue;
        }
        if (item->scan->state == FETCH_SCAN_MORE && !item->err &&
            item->diverging_epoch == -1) {
            return FETCH_VIEW_SCAN;
        }
        is_due |= item->scan->state == FETCH_SCAN_DONE;
    }
    f->views->has_worked = false;
    return is_due ? FETCH_VIEW_ANSWER : FETCH_VIEW_WAIT;
}

/* Gives the item its pieces and a marker in one run of bytes. marker: may be
 * empty. */
static void fetch_view_join(struct fetch_item *item, struct str marker)
{
    size_t at = item->scan->bytes;
    char *bytes = arena_raw(&item->fetch->rendered, at + marker.len);

    item->rendered = bytes;
    item->range.bytes = (uint32_t)(at + marker.len);
    memcpy(bytes + at, marker.ptr, marker.len);
    for (const struct fetch_piece *piece = item->scan->pieces; piece != NULL;
         piece = piece->earlier) {
        at -= piece->batches.len;
        memcpy(bytes + at, piece->batches.ptr, piece->batches.len);
    }
}

static void fetch_view_finish_item(struct fetch_item *item)
{
    const struct api_request *r = item->fetch->r;
    const struct fetch_scan *scan = item->scan;
    uint8_t marker[MARKER_BYTES];
    bool has_marker;

    (void)fetch_look(item, 1);
    if (item->err != ERR_NONE || item->diverging_epoch != -1 ||
        fetch_view_source(item) == NULL) {
        fetch_read_drop(item);
        return;
    }
    if (scan->covered.scanned_end == scan->covered.fetch_offset) {
        if (scan->err) {
            fetch_read_fail(item, scan->err);
        }
        return;
    }
    has_marker = skip_marker_write(session_skip_client(r), r->version,
                                   &scan->covered, marker);
    if (item->range.bytes == 0) { /* a range ends with the last scanned batch */
        fetch_view_join(item, str_sub(marker, has_marker ? MARKER_BYTES : 0));
    }
    /* The source's counter of sent records gets the shown ones. */
    item->range.end_offset = item->wish->fetch_offset + scan->shown_count;
    replica_note_fetch(item->replica, item->wish->fetch_offset, &item->range);
}

void fetch_view_finish(struct fetch *f)
{
    f->rendered.budget = f->r->arena->budget;
    for (uint32_t i = 0; i < f->item_count; i++) {
        if (f->items[i].scan != NULL) {
            fetch_view_finish_item(&f->items[i]);
        }
    }
    /* The quota has counted the scanned bytes in their place. */
    f->read_bytes -= (uint32_t)f->views->shown_bytes;
    arena_reset(&f->views->pieces);
}
