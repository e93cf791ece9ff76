/* group_offsets.c - the verb group.offsets: what a group has committed, beside
 * where its partitions begin and end, to choose other offsets by.
 *
 *   controller_catch_up: all brokers must list the same partitions
 *   group_listing_fill: the partitions, and their numbers as of this turn
 *   listing_search, only with "time": finds records on a reader thread
 *   listing_searched: repeats the searches that need the store
 *   listing_head, listing_row: the answer
 *
 * The answer begins with a row for the group. */
#include "server/admin/groups.h"

#include "coordinator/group/correct.h"
#include "io/loop/read_work.h"
#include "metadata/model/pipeline_core.h"
#include "metadata/state/status_core.h"
#include "server/admin/live.h"
#include "storage/log/log_job.h"

/* A search that waits for the store; in the arena of the call. */
struct listing_wait {
    struct log_time_job search;
    struct group_listing *listing;
    struct group_listed *item;
};

/* Whether members keep the listed offsets from changing. */
static enum err listing_check(const struct group_listing *o, struct why *why)
{
    const struct admin_options *options = o->call->options;
    const struct topics *topics =
        &controller_state(options->controller)->topics;
    enum err err = ERR_NONE;

    if (o->count == 0 ||
        (!o->undo && jsontree_member(o->call->request, "delete")->whole == 0)) {
        return correct_check_group(options->coordinator, o->group_id, why);
    }
    for (size_t i = 0; !err && i < o->count; i++) {
        if (i == 0 || !str_eq(o->items[i].topic, o->items[i - 1].topic)) {
            err = correct_check_unread(options->coordinator, o->group_id,
                                       topics_find(topics, o->items[i].topic),
                                       why);
        }
    }
    return err;
}

/* How long ago a consumer that still runs without a membership has committed
 * one of the listed offsets; -1: there is none. */
static int64_t listing_find_lone_reader(const struct group_listing *o)
{
    struct controller *controller = o->call->options->controller;
    struct status_reader reader = {
        .state = controller_state(controller),
        .group_id = o->group_id,
        .now_ms = env_wall_ms(loop_env(controller_loop(controller)))};
    int64_t last_ms = -1;

    for (size_t i = 0; i < o->count; i++) {
        const struct topic *topic =
            topics_find(&reader.state->topics, o->items[i].topic);

        reader.source = topics_resolve(&reader.state->topics, topic);
        reader.offset = topic == NULL
                            ? NULL
                            : offsets_find(&reader.state->offsets, o->group_id,
                                           topic->id, o->items[i].partition);
        if (reader.offset != NULL && status_commits_alone(&reader)) {
            last_ms = MAX(last_ms, reader.offset->committed_at_ms);
        }
    }
    return last_ms < 0 ? -1 : MAX(reader.now_ms - last_ms, (int64_t)0);
}

/* The group itself. refusal: why it cannot be changed now. */
static void listing_head(const struct group_listing *o)
{
    struct admin_call *call = o->call;
    const struct state *state = controller_state(call->options->controller);
    const struct correction *last =
        corrections_find(&state->corrections, o->group_id);
    struct why why = {{0}};
    bool refused = listing_check(o, &why) != ERR_NONE;
    bool exists = groups_find(&state->groups, o->group_id) != NULL ||
                  offsets_find_group(&state->offsets, o->group_id) != NULL;
    int64_t lone_ms = listing_find_lone_reader(o);
    struct str pipeline = pipeline_of_group(o->group_id);
    bool has_pipeline =
        !str_is_null(pipeline) &&
        pipelines_find(state->topics.pipelines, pipeline) != NULL;
    bool has_state =
        has_pipeline &&
        image_find_topic(controller_image(call->options->controller),
                         arena_printf(&call->arena,
                                      "%.*s" PIPELINE_STATE_SUFFIX,
                                      STR_ARG(pipeline))) != NULL;

    ADMIN_ROW(
        call, JSON_TEXT("group", o->group_id), JSON_BOOL("exists", exists),
        JSON_WORD("refusal", refused ? why.text : NULL),
        JSON_WORD("last_change",
                  last == NULL ? NULL : correction_kind_name(last->kind)),
        JSON_NUMBER_OR_NULL("changed_at", last == NULL ? -1 : last->at_ms),
        JSON_NUMBER("lost", o->lost),
        JSON_IF(lone_ms >= 0, JSON_NUMBER("lone_commit_ms", lone_ms)),
        JSON_IF(has_pipeline, JSON_TEXT("pipeline", pipeline)),
        JSON_IF(has_state, JSON_BOOL("has_state", true)));
}

/* admin_rows()'s row */
static bool listing_row(struct admin_call *call)
{
    struct group_listing *o = call->own;
    const struct group_listed *item;

    if (o->written == o->count) {
        return false;
    }
    item = &o->items[o->written++];
    ADMIN_ROW(
        call, JSON_TEXT("topic", item->topic),
        JSON_NUMBER("partition", item->partition),
        JSON_NUMBER_OR_NULL("committed", item->committed),
        JSON_IF(item->queue_next > item->committed,
                JSON_NUMBER("queue_next", item->queue_next)),
        JSON_NUMBER_OR_NULL("first", item->first),
        JSON_NUMBER_OR_NULL("end", item->end),
        JSON_IF(item->stable < item->end,
                JSON_NUMBER_OR_NULL("stable", item->stable)),
        JSON_IF(item->barrier > 0, JSON_NUMBER("barrier", item->barrier)),
        JSON_IF(o->time != NULL, JSON_NUMBER_OR_NULL("found", item->found)),
        JSON_IF(o->undo, JSON_NUMBER_OR_NULL("before", item->before)));
    return true;
}

/* On a reader thread. */
static void listing_search(struct work *work)
{
    struct group_listing *o = container_of(work, struct group_listing, work);

    for (size_t i = 0; i < o->count; i++) {
        struct group_listed *item = &o->items[i];
        struct log_found found;

        if (item->log != NULL) {
            item->err = log_find_time(item->log, o->time->whole, &found, NULL);
            item->found = item->err == ERR_NONE ? found.offset : -1;
        }
    }
}

static void listing_end_search(struct group_listing *o)
{
    const char *failure = NULL;

    if (--o->searches_count > 0) {
        return;
    }
    for (size_t i = 0; i < o->count; i++) {
        struct group_listed *item = &o->items[i];

        if (failure == NULL && item->err != ERR_NONE) {
            failure = live_explain_read(item->log, item->err);
        }
        group_listed_unpin(item);
    }
    if (failure != NULL) {
        admin_fail(o->call, "could not search for the time: %s", failure);
        return;
    }
    listing_head(o);
    admin_rows(o->call, listing_row, admin_done);
}

static void listing_waited(struct log_time_job *search)
{
    struct listing_wait *wait =
        container_of(search, struct listing_wait, search);

    wait->item->err = search->err;
    wait->item->found = search->err == ERR_NONE ? search->found.offset : -1;
    listing_end_search(wait->listing);
}

/* The first pass has started the loads of all partitions. */
static void listing_searched(struct work *work)
{
    struct group_listing *o = container_of(work, struct group_listing, work);

    o->searches_count = 1;
    for (size_t i = 0; i < o->count; i++) {
        struct listing_wait *wait;

        if (o->items[i].err != ERR_LOADING) {
            continue;
        }
        wait = ARENA_NEW(&o->call->arena, struct listing_wait);
        *wait = (struct listing_wait){.search = {.log = o->items[i].log,
                                                 .timestamp_ms = o->time->whole,
                                                 .done = listing_waited},
                                      .listing = o,
                                      .item = &o->items[i]};
        o->searches_count++;
        log_time_job_submit(&wait->search);
        log_job_limit_wait(&wait->search.job, LIVE_STORE_WAIT_MS);
    }
    listing_end_search(o);
}

/* Without a controller, the broker answers with what it knows. */
static void listing_caught_up(struct controller_barrier *barrier)
{
    struct group_listing *o =
        container_of(barrier, struct group_listing, barrier);

    if (!group_listing_fill(o)) {
        return;
    }
    o->work = (struct work){.run = listing_search, .done = listing_searched};
    if (o->time != NULL) {
        read_work_submit(&o->work);
    } else {
        listing_searched(&o->work);
    }
}

void admin_group_offsets(struct admin_call *call)
{
    struct group_listing *o = ARENA_NEW(&call->arena, struct group_listing);
    const struct jsontree *undo = admin_member(call, "undo");

    o->call = call;
    o->group_id = admin_text(call, "group");
    o->time = admin_member(call, "time");
    o->undo = undo != NULL && undo->whole != 0;
    call->own = o;
    if (o->group_id.len == 0 ||
        (o->time != NULL && o->time->kind != JSONTREE_WHOLE)) {
        admin_fail(call, "\"group\" must be a text, and \"time\" a number of "
                         "milliseconds since 1970");
        return;
    }
    if (!admin_require(call,
                       (struct access){ACL_DESCRIBE, ACL_GROUP, o->group_id})) {
        return;
    }
    o->barrier.controller = call->options->controller;
    o->barrier.done = listing_caught_up;
    controller_catch_up(&o->barrier);
}
