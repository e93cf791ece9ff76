/* mirror_status.c - see mirror_status.h. */
#include "server/workers/workers_private.h"

#include "base/array.h"
#include "metadata/model/mirror_core.h"
#include "metadata/model/mirror_facts_core.h"

const char *const mirror_status_names[] = {"waiting", "copying", "stopped",
                                           "promoted"};

struct mirror_walk {
    struct workers *workers;
    struct arena *arena;
    struct arena_cleanup cleanup;
    const struct image *image; /* a reference */
    int32_t self;
    bool is_controller;
    const struct topic **copies; /* that are still to come */
    size_t count;
    struct mirror_status *rest; /* those without a copy */
};

struct json mirror_status_begin_row(const struct mirror_status *it, FILE *out)
{
    struct json row = JSON_BEGIN(
        out, JSON_TEXT("mirror", it->mirror), JSON_TEXT("topic", it->topic),
        JSON_WORD("state", mirror_status_names[it->state]),
        JSON_NULL_IF(it->state != MIRROR_IS_COPYING,
                     JSON_NUMBER("lag", it->lag)),
        JSON_NUMBER_OR_NULL("seen_at", it->seen_at_ms));

    mirror_fault_write(&row, it->problem);
    JSON_ADD(&row, JSON_NUMBER_OR_NULL("last_lag", it->lag),
             JSON_NUMBER_OR_NULL("offsets", it->offsets),
             JSON_BOOL("has_copy", it->has_copy));
    mirror_warnings_write(&row, it->warnings);
    return row;
}

/* The problem that all topics of a mirror share on this broker. */
static const struct mirror_fault *
walk_shared_problem(const struct mirror_walk *walk, struct str mirror)
{
    struct mirror_worker *worker = mirror_workers_find(walk->workers, mirror);
    const struct mirror_fault *failure =
        mirror_workers_failure(walk->workers, mirror, walk->arena);
    const struct mirror_row *row;

    if (failure != NULL) {
        return failure;
    }
    row = walk->is_controller ? &worker->round.last : &worker->waiting.last;
    if (row->problem == NULL &&
        row->fresh_until_ms <= env_now_ms(walk->workers->task.env)) {
        const char *self =
            arena_printf(walk->arena, "broker %d", walk->self).ptr;

        return mirror_fault_new(
            walk->arena, "no_report", self,
            arena_printf(walk->arena, "%s has no recent report from its worker",
                         self)
                .ptr,
            "if this lasts, check that the source answers");
    }
    return mirror_fault_copy(walk->arena, row->problem);
}

/* A waiting topic with the results of the last round. */
static struct mirror_status *walk_new(const struct mirror_walk *walk,
                                      struct str mirror, struct str topic)
{
    static const struct mirror_report none;
    struct mirror_worker *worker = mirror_workers_find(walk->workers, mirror);
    struct mirror_finding found =
        mirror_report_find(worker == NULL ? &none : &worker->round, topic);
    struct mirror_status *it = ARENA_NEW(walk->arena, struct mirror_status);

    *it = (struct mirror_status){.mirror = arena_str(walk->arena, mirror),
                                 .topic = arena_str(walk->arena, topic),
                                 .lag = found.lag,
                                 .offsets = found.offsets,
                                 .seen_at_ms = found.seen_at_ms,
                                 .next = walk->rest};
    if (walk->is_controller) {
        it->problem = mirror_fault_copy(walk->arena, found.problem);
        mirror_warnings_add(walk->arena, &it->warnings, found.warnings);
    }
    return it;
}

static bool walk_is_involved(const struct mirror_walk *walk,
                             const struct topic *topic)
{
    bool is_involved = walk->is_controller;

    for (int32_t i = 0; i < topic->partitions_count && !is_involved; i++) {
        is_involved = topic->partitions[i].leader == walk->self;
    }
    return is_involved;
}

/* Adds the warnings that follow from the stored facts. A promoted topic keeps
 * them until the mirror is removed. */
static void walk_add_warnings(const struct mirror_walk *walk,
                              const struct topic *topic,
                              struct mirror_status *it)
{
    const struct sorted_list *list =
        &controller_state(walk->workers->task.controller)->mirror_facts;
    const char *mirror = it->mirror.ptr;
    bool is_copy = mirror_is_read_only(topic->settings.mirror);
    const char *last =
        is_copy ? NULL
                : arena_printf(walk->arena,
                               "repair the records if you need to, and remove "
                               "\"%s\" from `mirrors`",
                               mirror)
                      .ptr;
    /* A masked copy may be meant, unless it takes the place of its source. */
    struct mirror_fault masked = {.cause = "masked",
                                  .subject = last,
                                  .text = MIRROR_MASKED,
                                  .remedy = last ? last : MIRROR_MASKED_REMEDY,
                                  .partition = -1,
                                  .severity =
                                      is_copy ? MIRROR_NOTE : MIRROR_WARNING};
    struct mirror_fault overtaken = {
        .cause = "overtaken",
        .subject = last,
        .text = "the copy was behind for longer than delete.retention.ms, so "
                "it may still hold aborted records, and keys that the source "
                "has deleted",
        .remedy = last ? last
                       : "delete the topic here to copy it anew, or accept "
                         "that by promoting it with --force",
        .partition = -1,
        .severity = is_copy ? MIRROR_UNSAFE : MIRROR_WARNING};
    int32_t place = mirror_facts_seek(list, topic->id, 0);
    const struct command_note_copies_partition *facts;

    while (
        (is_copy || mirror_workers_find(walk->workers, it->mirror) != NULL) &&
        (facts = mirror_facts_at(list, place++, topic->id)) != NULL) {
        mirror_warnings_add(walk->arena, &it->warnings,
                            facts->is_masked ? &masked : NULL);
        mirror_warnings_add(walk->arena, &it->warnings,
                            facts->is_overtaken ? &overtaken : NULL);
    }
}

static struct mirror_status *walk_judge(const struct mirror_walk *walk,
                                        const struct topic *topic)
{
    struct mirror_config config = topic_mirror(topic);
    struct mirror_status *it = walk_new(walk, config.name, topic->name);
    const struct mirror_fault *shared = walk_shared_problem(walk, config.name);

    it->has_copy = true;
    if (config.state == MIRROR_PROMOTED) {
        it->warnings = NULL; /* those of the round were about a promotion */
    }
    walk_add_warnings(walk, topic, it);
    if (config.state == MIRROR_PROMOTED) { /* it needs no source */
        it->state = MIRROR_IS_PROMOTED;
        it->problem =
            shared == NULL && it->problem != NULL &&
                    strcmp(it->problem->cause, MIRROR_LATE_WRITES) == 0
                ? it->problem
                : NULL;
    } else if (config.state == MIRROR_STOPPED) {
        const char *reason = arena_str(walk->arena, config.reason).ptr;

        it->state = MIRROR_IS_STOPPED;
        it->problem =
            mirror_fault_new(walk->arena, "stopped", reason, reason,
                             arena_printf(walk->arena, MIRROR_STOP_REMEDY,
                                          it->mirror.ptr, it->topic.ptr)
                                 .ptr);
    } else if (walk_is_involved(walk, topic)) {
        it->problem = shared == NULL ? it->problem : shared;
        if (shared == NULL) {
            struct mirror_finding own = mirror_report_find(
                &mirror_workers_find(walk->workers, config.name)->waiting,
                topic->name);

            it->problem = mirror_fault_choose(
                it->problem, mirror_fault_copy(walk->arena, own.problem));
        }
        if (walk->is_controller && it->problem == NULL && it->lag >= 0 &&
            config.state == MIRROR_COPYING) {
            it->state = MIRROR_IS_COPYING;
        }
    }
    return it;
}

/* Adds the chosen topics that have no copy, or else the mirror itself. */
static void walk_add_rest(struct mirror_walk *walk,
                          const struct mirror_worker *worker)
{
    struct str mirror = str_of(worker->name);
    const struct mirror_fault *problem = walk_shared_problem(walk, mirror);
    bool has_round = walk->is_controller && problem == NULL;
    const struct map *chosen = &worker->round.last.topics;
    bool has_topic = false;
    struct str name;
    void *value;

    for (size_t at = 0; has_round && map_next(chosen, &at, &name, &value);) {
        const struct mirror_finding *found = value;
        const struct topic *topic;

        if (found->seen_at_ms == 0) {
            continue; /* the round has measured its copy */
        }
        topic = image_find_topic(walk->image, name);
        if (topic == NULL || !str_eq(topic_mirror(topic).name, mirror)) {
            walk->rest = walk_new(walk, mirror, name);
            has_topic = true;
        }
    }
    for (size_t i = 0; i < walk->count && !has_topic; i++) {
        has_topic = str_eq(topic_mirror(walk->copies[i]).name, mirror);
    }
    if (!has_topic) {
        walk->rest = walk_new(walk, mirror, STR_NULL);
        walk->rest->problem =
            has_round && map_count(chosen) == 0
                ? mirror_fault_new(walk->arena, "no_match", NULL,
                                   "no topic of the source matches",
                                   "check `topics` and `except`, and the "
                                   "rights of the mirror's user")
                : problem;
    }
}

static void walk_add_copy(struct topic *topic, void *arg)
{
    struct mirror_walk *walk = arg;

    if (topic->settings.mirror != MIRROR_NONE) {
        *ARRAY_PUSH_LEAN(walk->arena, walk->copies, walk->count) = topic;
    }
}

static void walk_end(struct arena_cleanup *cleanup)
{
    image_unref(container_of(cleanup, struct mirror_walk, cleanup)->image);
}

struct mirror_walk *mirror_status_walk(struct workers *workers,
                                       struct arena *arena)
{
    const struct controller *controller = workers->task.controller;
    struct mirror_walk *walk = ARENA_NEW(arena, struct mirror_walk);

    *walk =
        (struct mirror_walk){.workers = workers,
                             .arena = arena,
                             .cleanup.run = walk_end,
                             .image = image_ref(controller_image(controller)),
                             .self = controller_node_id(controller),
                             .is_controller = controller_term(controller) > 0};
    arena_on_reset(arena, &walk->cleanup);
    image_each_topic(walk->image, walk_add_copy, walk);
    for (struct mirror_worker *it = workers->mirrors; it; it = it->next) {
        if (it->is_wanted) {
            walk_add_rest(walk, it);
        }
    }
    return walk;
}

struct mirror_status *mirror_status_next(struct mirror_walk *walk)
{
    struct mirror_status *it = walk->rest;

    if (it != NULL) {
        walk->rest = it->next;
    } else if (walk->count > 0) {
        it = walk_judge(walk, walk->copies[--walk->count]);
    }
    return it;
}
