/* mirror_view.c - see mirror_view.h. */
#include "server/workers/mirror_view.h"

#include "server/workers/workers_private.h"

enum { VIEW_STALE_MS = 15000 };

struct view_list {
    struct workers *workers;
    struct arena *arena;
    int32_t self;
    bool is_controller;
    int64_t stale_ms; /* reports from before this wall time are stale */
    struct mirror_view *first;
};

const char *mirror_view_state_name(const struct mirror_view *view)
{
    return view->state == MIRROR_WAITING ? "waiting"
                                         : mirror_state_name(view->state);
}

struct json mirror_view_begin_row(const struct mirror_view *view, FILE *out)
{
    return JSON_BEGIN(out, JSON_TEXT("mirror", view->mirror),
                      JSON_TEXT("topic", view->topic),
                      JSON_WORD("state", mirror_view_state_name(view)),
                      JSON_NULL_IF(view->state != MIRROR_COPYING,
                                   JSON_NUMBER("lag", view->lag)),
                      JSON_NUMBER_OR_NULL("seen_at", view->seen_at_ms),
                      JSON_TEXT("problem", view->problem),
                      JSON_NUMBER_OR_NULL("last_lag", view->lag),
                      JSON_NUMBER_OR_NULL("offsets", view->offsets),
                      JSON_BOOL("has_copy", view->has_copy));
}

struct str mirror_view_failure(struct workers *workers, struct str mirror,
                               struct arena *arena)
{
    const struct mirror_worker *worker = workers_find_mirror(workers, mirror);
    int32_t self = controller_node_id(workers->task.controller);

    if (worker == NULL) {
        return arena_printf(arena,
                            "broker %d lacks this mirror; add it to `mirrors` "
                            "in that broker's config and send it SIGHUP, or "
                            "run `tidemark mirror promote %.*s --force`",
                            self, STR_ARG(mirror));
    }
    return worker->failure == NULL
               ? STR_NULL
               : arena_printf(arena, "on broker %d, %s", self, worker->failure);
}

/* The problem that all topics of a mirror share on this broker. */
static struct str view_shared_problem(const struct view_list *list,
                                      struct str mirror)
{
    struct str failure =
        mirror_view_failure(list->workers, mirror, list->arena);
    const struct mirror_status *status;

    if (!str_is_null(failure)) {
        return failure;
    }
    status = &workers_find_mirror(list->workers, mirror)->status;
    if (list->is_controller && status->failed.row != NULL) {
        return jsontree_bytes(status->failed.row, "problem", list->arena);
    }
    if ((list->is_controller ? status->round : status->waiting).at_ms <
        list->stale_ms) {
        return arena_printf(list->arena,
                            "broker %d has no recent report from its worker; "
                            "if this lasts, check that the source answers",
                            list->self);
    }
    return STR_NULL;
}

/* Adds a waiting view with the results of the last round. */
static struct mirror_view *view_add(struct view_list *list, struct str mirror,
                                    struct str topic)
{
    struct mirror_worker *worker = workers_find_mirror(list->workers, mirror);
    const struct mirror_finding *found =
        worker == NULL ? NULL : map_find(&worker->status.round.topics, topic);
    struct mirror_view *view = ARENA_NEW(list->arena, struct mirror_view);

    *view = (struct mirror_view){.mirror = arena_str(list->arena, mirror),
                                 .topic = arena_str(list->arena, topic),
                                 .lag = found == NULL ? -1 : found->lag,
                                 .offsets = found == NULL ? -1 : found->offsets,
                                 .seen_at_ms =
                                     found == NULL ? -1 : found->seen_at_ms,
                                 .next = list->first};
    if (found != NULL && list->is_controller) {
        view->problem = arena_str(list->arena, found->problem);
    }
    return list->first = view;
}

/* Decides about a topic that is being adopted or copied. */
static void view_judge(const struct view_list *list, struct mirror_view *view,
                       const struct topic *topic, struct str shared)
{
    bool is_involved = list->is_controller;

    for (int32_t i = 0; i < topic->partitions_count && !is_involved; i++) {
        is_involved = topic->partitions[i].leader == list->self;
    }
    if (is_involved && !str_is_null(shared)) {
        view->problem = shared;
    } else if (is_involved && str_is_null(view->problem)) {
        const struct mirror_worker *worker =
            workers_find_mirror(list->workers, view->mirror);
        const struct mirror_finding *found =
            map_find(&worker->status.waiting.topics, topic->name);

        view->problem =
            arena_str(list->arena, found ? found->problem : STR_NULL);
    }
    if (!list->is_controller || !str_is_null(view->problem) || view->lag < 0 ||
        view->state != MIRROR_COPYING) {
        view->state = MIRROR_WAITING;
    }
}

static void view_add_copy(struct topic *topic, void *arg)
{
    struct view_list *list = arg;
    struct mirror_config config;
    struct mirror_view *view;
    struct str shared;

    if (topic->settings.mirror == MIRROR_NONE) {
        return;
    }
    config = topic_mirror(topic);
    shared = view_shared_problem(list, config.name);
    view = view_add(list, config.name, topic->name);
    view->has_copy = true;
    view->state = config.state;
    if (config.state == MIRROR_COPYING || mirror_is_adopting(&config)) {
        view_judge(list, view, topic, shared);
    } else if (config.state == MIRROR_STOPPED) {
        view->problem = arena_printf(
            list->arena,
            "%.*s; keep the copy with `tidemark mirror promote %s %s --force`, "
            "or delete the topic here to copy it anew",
            STR_ARG(config.reason), view->mirror.ptr, view->topic.ptr);
    } else if (!str_is_null(shared)) {
        view->problem = STR_NULL; /* a promoted topic needs no source */
    }
}

/* Adds the chosen topics that have no copy, and the mirror itself. */
static void view_add_rest(struct view_list *list, const struct image *image,
                          const struct mirror_worker *worker)
{
    struct str problem = view_shared_problem(list, worker->name);
    bool has_round = list->is_controller && str_is_null(problem);
    const struct map *chosen = &worker->status.round.topics;
    struct str name;
    void *row;

    for (size_t at = 0; has_round && map_next(chosen, &at, &name, &row);) {
        const struct topic *topic = image_find_topic(image, name);

        if (topic == NULL || !str_eq(topic_mirror(topic).name, worker->name)) {
            (void)view_add(list, worker->name, name);
        }
    }
    for (struct mirror_view *at = list->first; at != NULL; at = at->next) {
        if (str_eq(at->mirror, worker->name)) {
            return;
        }
    }
    view_add(list, worker->name, STR_NULL)->problem =
        has_round ? STR_LIT("no topic of the source matches; check `topics` "
                            "and `except`, and the rights of the mirror's user")
                  : problem;
}

struct mirror_view *mirror_view_list(struct workers *workers,
                                     struct arena *arena)
{
    const struct controller *controller = workers->task.controller;
    const struct image *image = controller_image(controller);
    struct view_list list = {.workers = workers,
                             .arena = arena,
                             .self = controller_node_id(controller),
                             .is_controller = controller_term(controller) > 0,
                             .stale_ms = env_wall_ms(workers->task.env) -
                                         VIEW_STALE_MS};

    image_each_topic(image, view_add_copy, &list);
    for (size_t i = 0; workers_mirror_at(workers, i) != NULL; i++) {
        view_add_rest(&list, image, workers_mirror_at(workers, i));
    }
    return list.first;
}
