/* live_topics.c - finds and sorts topics on a disk thread: there may be a
 * hundred thousand, and no turn of the control loop may take that long. */
#include "server/admin/live.h"

#include "base/must.h"

#include <stdlib.h>

struct live_search {
    struct admin_call *call;
    struct live_topics topics;
    const struct image *image;    /* a reference */
    const struct jsontree *names; /* NULL: all topics */
    void (*next)(struct admin_call *call, const struct live_topics *topics);
    struct arena_cleanup cleanup;
    struct work work;
};

/* topic: may be NULL. */
static void live_search_keep(struct live_topics *topics,
                             const struct topic *topic)
{
    if (topic != NULL && (topics->has_views || !topic_is_view(topic))) {
        topics->items[topics->count++] = topic;
    }
}

static void live_search_add(struct topic *topic, void *arg)
{
    live_search_keep(arg, topic);
}

static int live_search_compare(const void *a, const void *b)
{
    return str_cmp((*(const struct topic *const *)a)->name,
                   (*(const struct topic *const *)b)->name);
}

/* Sorts the topics; one that was named twice stays once. */
static void live_search_sort(struct live_topics *topics)
{
    size_t kept = 0;

    if (topics->count == 0) {
        return;
    }
    qsort((void *)topics->items, topics->count, sizeof(topics->items[0]),
          live_search_compare);
    for (size_t i = 1; i < topics->count; i++) {
        if (topics->items[i] != topics->items[kept]) {
            topics->items[++kept] = topics->items[i];
        }
    }
    topics->count = kept + 1;
}

/* How many topics there can be at most. */
static size_t live_search_room(const struct image *image,
                               const struct jsontree *names)
{
    size_t count = 0;

    if (names == NULL) {
        return (size_t)image->topics_count;
    }
    for (const struct jsontree *at = names->first; at != NULL; at = at->next) {
        count++;
    }
    return MAX(count, (size_t)1);
}

struct live_topics live_sort_topics(const struct image *image,
                                    const struct jsontree *names,
                                    bool has_views, struct arena *arena)
{
    struct live_topics topics = {
        .image = image,
        .has_views = has_views,
        .items = (const struct topic **)arena_array(
            arena, live_search_room(image, names), sizeof(topics.items[0]))};

    if (names == NULL) {
        image_each_topic(image, live_search_add, &topics);
    } else if (names->kind == JSONTREE_TEXT) {
        live_search_keep(&topics, image_find_topic(image, names->text));
    } else {
        for (const struct jsontree *at = names->first; at != NULL;
             at = at->next) {
            live_search_keep(&topics, image_find_topic(image, at->text));
        }
    }
    live_search_sort(&topics);
    return topics;
}

/* On a disk thread. The call's arena is this job's as long as it runs. */
static void live_search_run(struct work *work)
{
    struct live_search *search = container_of(work, struct live_search, work);

    search->topics =
        live_sort_topics(search->image, search->names, search->topics.has_views,
                         &search->call->arena);
}

static void live_search_done(struct work *work)
{
    struct live_search *search = container_of(work, struct live_search, work);

    search->next(search->call, &search->topics);
}

static void live_search_free(struct arena_cleanup *cleanup)
{
    image_unref(container_of(cleanup, struct live_search, cleanup)->image);
}

/* Whether the member is a text or an array of texts. */
static bool live_search_accepts(const struct jsontree *names)
{
    if (names->kind != JSONTREE_ARRAY) {
        return names->kind == JSONTREE_TEXT;
    }
    for (const struct jsontree *at = names->first; at != NULL; at = at->next) {
        if (at->kind != JSONTREE_TEXT) {
            return false;
        }
    }
    return true;
}

void live_find_topics(struct admin_call *call, bool has_views,
                      void (*next)(struct admin_call *call,
                                   const struct live_topics *topics))
{
    struct controller *controller = call->options->controller;
    const struct jsontree *names = admin_member(call, "topic");
    struct live_search *search;

    if (names != NULL && !live_search_accepts(names)) {
        admin_fail(call, "\"topic\" must be a text or an array of texts");
        return;
    }
    search = ARENA_NEW(&call->arena, struct live_search);
    search->call = call;
    search->names = names;
    search->topics.has_views = has_views;
    search->next = next;
    search->image = image_ref(controller_image(controller));
    search->cleanup.run = live_search_free;
    arena_on_reset(&call->arena, &search->cleanup);
    search->work = (struct work){.run = live_search_run,
                                 .done = live_search_done,
                                 .key = (uint64_t)(uintptr_t)search};
    env_work(loop_env(controller_loop(controller)), &search->work);
}
