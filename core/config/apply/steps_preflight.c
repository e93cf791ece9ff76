/* steps_preflight.c - lists the plugins to load, and has a few of them loaded
 * at one time, each on all brokers at once. */
#include "config/apply/steps_preflight.h"

#include "plugin/attach/plugin_preflight.h"
#include "base/mem.h"
#include "base/must.h"
#include "config/plan/plan_steps.h"
#include "config/apply/steps_ask.h"
#include "config/apply/steps_narrow.h"

#include <stdlib.h>

/* Plugin threads also serve producers, and a request can have megabytes. */
enum { PREFLIGHT_RUNNING_MAX = 4 };

/* A topic, or the groups, as the steps leave it. */
struct preflight_topic {
    int32_t partitions;
    struct str active_partitions; /* as in struct attachment */
    bool exists;
    bool gets_partitioner;
    bool gets_shadow;
    bool gets_lineup;
    bool has_failed;
    bool has_live_failure; /* of a plugin that is not the shadow_partitioner */
};

struct preflight {
    struct steps_run *run;
    void (*done)(struct steps_run *run);
    struct arena arena;
    struct map topics;
    struct plugin_sources *sources; /* a reference; NULL: there are none */
    struct list waiting;            /* jobs */
    uint32_t running;
    struct str silence; /* not null: a broker did not answer, so jobs fail */
};

/* One plugin. */
struct preflight_job {
    struct list node;
    struct preflight *preflight;
    struct step *step;
    struct plugin_preflight here;
    char *request;      /* open_memstream()'s */
    uint32_t pending;   /* brokers */
    int32_t failures;   /* likewise */
    int32_t failed_id;  /* the lowest id among them ... */
    struct str problem; /* ... and its reason */
};

struct preflight_peer {
    struct steps_ask ask;
    struct preflight_job *job;
};

static void preflight_next(struct preflight *preflight);

static const struct state *preflight_state(const struct preflight *preflight)
{
    return controller_state(preflight->run->options.controller);
}

static struct preflight_topic *preflight_topic(struct preflight *preflight,
                                               const struct step *step)
{
    struct preflight_topic *found = map_find(&preflight->topics, step->topic);
    const struct topic *topic;

    if (found != NULL) {
        return found;
    }
    topic = topics_find(&preflight_state(preflight)->topics, step->topic);
    found = ARENA_NEW(&preflight->arena, struct preflight_topic);
    found->exists = topic != NULL;
    if (step_sets_view(step) || step->pipeline != NULL) {
        struct step source = {.topic = step->pipeline != NULL
                                           ? step->pipeline->sources[0]
                                           : step->view_of,
                              .declared_partitions = step->declared_partitions};

        found->partitions = preflight_topic(preflight, &source)->partitions;
    } else if (topic != NULL) {
        found->partitions =
            topics_resolve(&preflight_state(preflight)->topics, topic)
                ->partitions_count;
        if (topic->partitioner != NULL) {
            found->active_partitions = arena_str(
                &preflight->arena, topic->partitioner->active_partitions);
        }
    } else if (step->declared_partitions > 0) {
        found->partitions = step->declared_partitions;
    } else if (resource_has_name(step->resource)) {
        found->partitions = preflight->run->options.topic_defaults.partitions;
    }
    map_put(&preflight->topics, step->topic, found);
    return found;
}

static void preflight_note_step(struct preflight *preflight,
                                const struct step *step)
{
    struct preflight_topic *topic = preflight_topic(preflight, step);

    topic->gets_partitioner |= step_is_partitioner(step);
    topic->gets_shadow |= step_is_shadow(step);
    topic->gets_lineup |= step->kind == STEP_LINEUP;
    if (step_is_partitioner(step)) {
        topic->active_partitions = step->to.attach.wanted.active_partitions;
    } else if (step->kind == STEP_CREATE) {
        topic->active_partitions =
            step->to.create.partitioner.active_partitions;
    }
    if (step->kind == STEP_PARTITIONS) {
        topic->partitions = step->to.grow.partitions;
    } else if (step->kind == STEP_CREATE && step->to.create.partitions > 0) {
        topic->partitions = step->to.create.partitions;
    }
}

static void preflight_add(struct preflight *preflight, struct step *step,
                          struct attachment_spec spec)
{
    const struct preflight_topic *topic = preflight_topic(preflight, step);
    struct attachment live = {.active_partitions = topic->active_partitions};
    struct preflight_job *job;

    if (str_is_null(spec.plugin)) {
        return;
    }
    job = ARENA_NEW(&preflight->arena, struct preflight_job);
    job->preflight = preflight;
    job->step = step;
    job->here.spec = spec;
    job->here.topic =
        step->pipeline != NULL ? step->pipeline->sources[0] : step->topic;
    job->here.partitions =
        attachment_is_partitioner(spec.stage)
            ? attachment_active_count(&live, topic->partitions)
            : topic->partitions;
    list_push(&preflight->waiting, &job->node);
}

/* a: may be NULL. */
static void preflight_add_stored(struct preflight *preflight, struct step *step,
                                 const struct attachment *a)
{
    if (a != NULL) {
        preflight_add(
            preflight, step,
            attachment_spec_copy(a, preflight->sources, &preflight->arena));
    }
}

/* The plugins that a growing topic keeps. */
static void preflight_add_attached(struct preflight *preflight,
                                   struct step *step)
{
    const struct preflight_topic *after = preflight_topic(preflight, step);
    const struct topic *topic =
        topics_find(&preflight_state(preflight)->topics, step->topic);

    if (topic == NULL) {
        return;
    }
    if (!after->gets_partitioner) {
        preflight_add_stored(preflight, step, topic->partitioner);
    }
    if (!after->gets_shadow) {
        preflight_add_stored(preflight, step, topic->shadow);
    }
    for (int32_t i = 0;
         !after->gets_lineup && i < lineup_count(topic->serializers); i++) {
        preflight_add_stored(preflight, step, &topic->serializers->items[i]);
    }
}

static void preflight_add_step(struct preflight *preflight, struct step *step)
{
    const struct attachment_spec *specs;
    int32_t count = step_plugins(step, &specs);

    for (int32_t i = 0; i < count; i++) {
        preflight_add(preflight, step, specs[i]);
    }
    if (step->kind == STEP_CREATE) {
        preflight_add(preflight, step, step->to.create.partitioner);
    }
    if (step->kind == STEP_PARTITIONS) {
        preflight_add_attached(preflight, step);
    }
}

static void preflight_refuse(struct preflight *preflight, struct step *step,
                             struct str error)
{
    if (step->err == ERR_NONE) {
        struct preflight_topic *topic = preflight_topic(preflight, step);

        step->err = ERR_INVALID_CONFIG;
        step->error = arena_str(preflight->run->arena, error);
        topic->has_failed = true;
        topic->has_live_failure |=
            step_has_plugins(step) && !step_is_shadow(step);
    }
}

static struct str preflight_error(const struct preflight_job *job)
{
    struct arena *arena = &job->preflight->arena;
    const struct attachment_spec *spec = &job->here.spec;
    int32_t others = job->failures - 1;

    return arena_printf(
        arena, "broker %d%s cannot load the %s %.*s%s: %.*s", job->failed_id,
        others == 0 ? "" : arena_printf(arena, " (and %d more)", others).ptr,
        attachment_stage_name(spec->stage), STR_ARG(spec->plugin),
        job->step->kind != STEP_PARTITIONS
            ? ""
            : arena_printf(arena, " with %d partitions", job->here.partitions)
                  .ptr,
        STR_ARG(job->problem));
}

/* One broker has ended its load. problem: NULL if it has not failed. */
static void preflight_count(struct preflight_job *job, int32_t broker_id,
                            const char *problem)
{
    struct preflight *preflight = job->preflight;

    if (problem != NULL &&
        (job->failures++ == 0 || broker_id < job->failed_id)) {
        job->failed_id = broker_id;
        job->problem = arena_str(&preflight->arena, str_of(problem));
    }
    if (--job->pending > 0) {
        return;
    }
    if (job->failures > 0) {
        preflight_refuse(preflight, job->step, preflight_error(job));
    }
    free(job->request);
    preflight->running--;
    preflight_next(preflight);
}

static void preflight_loaded_here(struct plugin_preflight *here)
{
    struct preflight_job *job = container_of(here, struct preflight_job, here);

    preflight_count(job,
                    controller_node_id(job->preflight->run->options.controller),
                    here->err == ERR_NONE ? NULL : here->why.text);
}

static void preflight_loaded_there(struct steps_ask *ask)
{
    struct preflight_peer *peer = container_of(ask, struct preflight_peer, ask);
    struct preflight *preflight = peer->job->preflight;

    if (ask->outcome == STEPS_ASK_SILENT) {
        preflight->silence =
            arena_str(&preflight->arena, str_of(ask->why.text));
        preflight_refuse(preflight, peer->job->step, preflight->silence);
    }
    preflight_count(peer->job, ask->to,
                    ask->outcome == STEPS_ASK_REFUSED ? ask->why.text : NULL);
    mem_free(peer);
}

static struct str preflight_write_request(struct preflight_job *job)
{
    size_t bytes = 0;
    FILE *out = open_memstream(&job->request, &bytes);

    must(out != NULL);
    plan_step_write_load(job->here.topic, job->here.partitions, &job->here.spec,
                         out);
    must(fclose(out) == 0);
    return str_sub(job->request, bytes);
}

static void preflight_begin(struct preflight_job *job)
{
    const struct steps_options *options = &job->preflight->run->options;
    const struct brokers *brokers = preflight_state(job->preflight)->brokers;
    struct str request = STR_NULL;

    job->pending = 1;
    for (int32_t i = 0; i < brokers->count; i++) {
        const struct broker *broker = &brokers->items[i];
        struct preflight_peer *peer;

        if (broker->state != BROKER_LIVE ||
            broker->id == controller_node_id(options->controller)) {
            continue;
        }
        if (str_is_null(request)) {
            request = preflight_write_request(job);
        }
        peer = MEM_NEW(struct preflight_peer);
        peer->job = job;
        peer->ask = (struct steps_ask){.controller = options->controller,
                                       .to = broker->id,
                                       .request = request,
                                       .done = preflight_loaded_there};
        job->pending++;
        steps_ask_start(&peer->ask);
    }
    job->here.done = preflight_loaded_here;
    plugin_preflight_start(&job->here, options->plugins);
}

static void preflight_end(void *arg)
{
    struct preflight *preflight = arg;
    struct steps_run *run = preflight->run;
    void (*done)(struct steps_run *) = preflight->done;

    for (size_t i = 0; i < run->count; i++) {
        preflight_topic(preflight, &run->steps[i])->has_failed |=
            run->steps[i].kind == STEP_ATTACH && run->steps[i].err != ERR_NONE;
    }
    for (size_t i = 0; i < run->count; i++) {
        struct step *step = &run->steps[i];
        const struct preflight_topic *topic = preflight_topic(preflight, step);

        /* A new partitioner may depend on the output of new serializers. */
        if ((topic->has_live_failure && step_has_plugins(step)) ||
            (topic->has_failed &&
             (!topic->exists || step->kind == STEP_PARTITIONS))) {
            preflight_refuse(
                preflight, step,
                STR_LIT("left out, because a plugin of this topic failed"));
        }
    }
    plugin_sources_unref(preflight->sources);
    map_fini(&preflight->topics);
    arena_reset(&preflight->arena);
    mem_free(preflight);
    done(run);
}

static void preflight_next(struct preflight *preflight)
{
    struct list *node;

    while (preflight->running < PREFLIGHT_RUNNING_MAX &&
           (node = list_pop(&preflight->waiting)) != NULL) {
        struct preflight_job *job =
            container_of(node, struct preflight_job, node);

        if (!str_is_null(preflight->silence)) {
            preflight_refuse(preflight, job->step, preflight->silence);
        } else if (job->step->err == ERR_NONE) {
            preflight->running++;
            preflight_begin(job);
        }
    }
    if (preflight->running == 0) {
        steps_narrow(preflight->run, preflight_end, preflight);
    }
}

void steps_preflight(struct steps_run *run, void (*done)(struct steps_run *run))
{
    struct preflight *preflight = MEM_NEW(struct preflight);
    struct plugin_sources *sources =
        controller_state(run->options.controller)->plugins;

    preflight->run = run;
    preflight->done = done;
    preflight->sources = sources == NULL ? NULL : plugin_sources_ref(sources);
    list_init(&preflight->waiting);
    for (size_t i = 0; i < run->count; i++) {
        preflight_note_step(preflight, &run->steps[i]);
    }
    for (size_t i = 0; i < run->count; i++) {
        preflight_add_step(preflight, &run->steps[i]);
    }
    preflight_next(preflight);
}
