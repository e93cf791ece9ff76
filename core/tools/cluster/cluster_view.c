/* cluster_view.c - see cluster_view.h. */
#include "tools/cluster/cluster_view.h"

#include "tools/client/ask.h"
#include "tools/client/ask_files.h"
#include "metadata/db/db.h"
#include <stdlib.h>

static void view_take_quorum(void *arg, const struct jsontree *row,
                             struct str text)
{
    struct cluster_view *view = arg;

    (void)text;
    if (!view->is_running) { /* the first row */
        view->is_running = true;
        view->self = (int32_t)jsontree_number(row, "self");
        view->controller = (int32_t)jsontree_number(row, "controller");
        view->has_peers = jsontree_member(row, "has_peers")->whole != 0;
    } else if (view->members_count < CLUSTER_MEMBERS_MAX) {
        view->members[view->members_count++] = (struct cluster_member){
            .id = (int32_t)jsontree_number(row, "id"),
            .is_voter = jsontree_member(row, "voter")->whole != 0,
            .is_reachable = jsontree_member(row, "reachable")->whole != 0,
            .is_silent = jsontree_member(row, "silent")->whole != 0,
            .has_lost_disk = jsontree_member(row, "lost_disk")->whole != 0};
    }
}

static int view_compare(const void *a, const void *b)
{
    const struct cluster_partition *x = a;
    const struct cluster_partition *y = b;

    return x->topic == y->topic ? x->index - y->index
                                : str_cmp(x->topic->name, y->topic->name);
}

static void view_list_partitions(struct cluster_view *view)
{
    const struct topics *topics = &view->state.topics;
    struct topic *topic;

    view->partitions =
        arena_array(&view->arena, (size_t)topics_partitions_count(topics) + 1,
                    sizeof(*view->partitions));
    for (size_t at = 0; topics_next(topics, &at, &topic);) {
        for (int32_t i = 0; !topic->is_lanes && i < topic->partitions_count;
             i++) {
            view->partitions[view->partitions_count++] =
                (struct cluster_partition){
                    .topic = topic, .index = i, .is = &topic->partitions[i]};
        }
    }
    qsort(view->partitions, view->partitions_count, sizeof(*view->partitions),
          view_compare);
}

static enum err view_load(struct cluster_view *view, struct why *why)
{
    struct topic_settings defaults;
    struct db *db = NULL;
    enum err err = ask_open_meta(view->folder, &db, why);

    if (err) {
        return err;
    }
    topic_settings_init(&defaults);
    state_init(&view->state, &defaults);
    err = db_load(db, &view->state, why);
    db_abandon(db);
    if (!err && view->state.brokers == NULL) {
        err = why_set(why, ERR_NOT_FOUND, "the cluster has not formed yet");
    }
    if (err) {
        state_fini(&view->state);
        return err;
    }
    view->is_loaded = true;
    view_list_partitions(view);
    return ERR_NONE;
}

enum err cluster_view_read(struct cluster_view *view, struct why *why)
{
    struct why unused;
    struct str quorum = STR_LIT("{\"verb\":\"cluster.quorum\"}");
    /* Unlike a sync, this verb needs no disk. */
    bool is_stalled =
        !view->is_running && !ask_is_remote(view->folder) &&
        ask(view->folder, quorum, NULL, NULL, &unused) == ERR_TIMEOUT;
    enum err err = is_stalled ? why_set(why, ERR_TIMEOUT, "%s", unused.text)
                              : ask_sync(view->folder, why);
    /* The broker answers, but its meta.db is behind: slow, full or locked. */
    bool waits_for_disk =
        (err == ERR_TIMEOUT || err == ERR_INVALID) && !is_stalled;
    enum err next = ERR_NONE;

    cluster_view_close(view);
    view->is_stalled = is_stalled;
    if (!err || err == ERR_NOT_CONTROLLER || waits_for_disk) {
        next = ask(view->folder, quorum, view_take_quorum, view, why);
    }
    err = next ? next : err;
    if (next || (err && !waits_for_disk)) {
        view->controller = -1;
    }
    /* meta.db needs the higher right, so its denial is the one to report. */
    next = view_load(view, err && err != ERR_DENIED ? &unused : why);
    return err ? err : next;
}

static void view_take_size(void *arg, const struct jsontree *row,
                           struct str text)
{
    struct cluster_view *view = arg;
    struct cluster_partition *p =
        cluster_view_find(view, jsontree_member(row, "topic")->text,
                          jsontree_number(row, "partition"));
    int32_t broker = (int32_t)jsontree_number(row, "broker");
    int64_t bytes = jsontree_number(row, "bytes");

    (void)text;
    if (p == NULL || bytes < 0) {
        return;
    }
    if (p->replica_bytes == NULL) {
        p->replica_bytes = arena_array(
            &view->arena, (size_t)p->is->replicas_count, sizeof(int64_t));
    }
    for (int32_t i = 0; i < p->is->replicas_count; i++) {
        if (p->is->replicas[i] == broker) {
            p->replica_bytes[i] = bytes;
        }
    }
    if (broker == p->is->leader) {
        p->bytes = bytes;
    } else if (!cluster_partition_is_in_sync(p, broker) &&
               bytes > p->spare_bytes) {
        p->spare_bytes = bytes;
        p->spare_broker = broker;
    }
}

static void view_take_room(void *arg, const struct jsontree *row,
                           struct str text)
{
    const struct cluster_view *view = arg;
    const struct brokers *brokers = view->state.brokers;
    const struct broker *broker =
        brokers_find(brokers, (int32_t)jsontree_number(row, "broker_id"));

    (void)text;
    if (broker != NULL) {
        view->disks[broker - brokers->items] = (struct cluster_disk){
            .room_bytes = jsontree_number(row, "copy_room_bytes"),
            .owed_bytes = MAX(jsontree_number(row, "headroom_bytes") -
                                  jsontree_number(row, "free_bytes"),
                              INT64_C(0))};
    }
}

void cluster_view_measure(struct cluster_view *view)
{
    int32_t count = view->state.brokers->count;

    view->disks =
        arena_array(&view->arena, (size_t)count, sizeof(*view->disks));
    for (int32_t i = 0; i < count; i++) {
        view->disks[i].room_bytes = -1;
    }
    (void)!ask(view->folder, STR_LIT("{\"verb\":\"live.partitions\"}"),
               view_take_size, view, NULL);
    (void)!ask(view->folder, STR_LIT("{\"verb\":\"live.disks\"}"),
               view_take_room, view, NULL);
}

struct cluster_disk cluster_view_disk(const struct cluster_view *view,
                                      int32_t id)
{
    const struct broker *broker = brokers_find(view->state.brokers, id);

    return broker == NULL || view->disks == NULL
               ? (struct cluster_disk){.room_bytes = -1}
               : view->disks[broker - view->state.brokers->items];
}

void cluster_view_close(struct cluster_view *view)
{
    if (view->is_loaded) {
        state_fini(&view->state);
    }
    arena_reset(&view->arena);
    *view = (struct cluster_view){
        .folder = view->folder, .self = -1, .controller = -1};
}

struct cluster_member cluster_view_member(const struct cluster_view *view,
                                          int32_t id)
{
    for (int32_t i = 0; i < view->members_count; i++) {
        if (view->members[i].id == id) {
            return view->members[i];
        }
    }
    return (struct cluster_member){.id = id};
}

enum err cluster_view_tell_missing(const struct cluster_view *view,
                                   const char *name, int64_t index,
                                   struct why *why)
{
    const struct topic *topic = topics_find(&view->state.topics, str_of(name));

    if (topic != NULL && topic_is_view(topic)) {
        return why_set(why, ERR_INVALID,
                       "\"%s\" is a view, which stores no records: name its "
                       "source \"%s\" instead",
                       name, topic->view_of.ptr);
    }
    return why_set(why, ERR_INVALID,
                   "there is no partition \"%s-%d\": see `tidemark topic list`",
                   name, (int)index);
}

struct cluster_partition *cluster_view_find(const struct cluster_view *view,
                                            struct str topic, int64_t index)
{
    struct cluster_partition key = {.topic =
                                        topics_find(&view->state.topics, topic),
                                    .index = (int32_t)index};

    if (key.topic == NULL || index < 0 || index > INT32_MAX) {
        return NULL;
    }
    return bsearch(&key, view->partitions, view->partitions_count, sizeof(key),
                   view_compare);
}
