/* plugin_set.c - loads a set, and reuses the plugins that run already. */
#include "plugin/attach/plugin_set.h"

#include "base/mem.h"
#include "base/trace.h"
#include "plugin/attach/checker_core.h"
#include "plugin/host/traits_core.h"

static int32_t plugin_set_places(const struct lineup *lineup)
{
    return lineup_count(lineup) + lineup_codecs_count(lineup);
}

/* One block: the struct, then its runners. */
static struct plugin_set *plugin_set_new(struct uuid topic_id,
                                         struct lineup *lineup)
{
    struct plugin_set *set =
        mem_zalloc(sizeof(*set) +
                   (size_t)plugin_set_places(lineup) * sizeof(struct runner *));

    atomic_init(&set->refs, 1);
    set->topic_id = topic_id;
    set->lineup = lineup_ref(lineup);
    set->items = (struct runner **)(set + 1);
    set->codecs = set->items + lineup_count(lineup);
    return set;
}

struct plugin_set *plugin_set_ref(struct plugin_set *set)
{
    if (set != NULL) {
        atomic_fetch_add(&set->refs, 1);
    }
    return set;
}

void plugin_set_unref(struct plugin_set *set)
{
    struct runner *runner;
    int32_t at = 0;

    if (set == NULL || atomic_fetch_sub(&set->refs, 1) != 1) {
        return;
    }
    while ((runner = plugin_set_next(set, &at)) != NULL) {
        runner_unref(runner);
    }
    plugin_set_unref(set->masks);
    lineup_unref(set->lineup);
    mem_free(set);
}

struct runner *plugin_set_next(const struct plugin_set *set, int32_t *at)
{
    struct runner *runner = NULL;

    while (set != NULL && runner == NULL &&
           *at < 2 + plugin_set_places(set->lineup)) {
        runner = *at == 0   ? set->partitioner
                 : *at == 1 ? set->shadow
                            : set->items[*at - 2];
        ++*at;
    }
    return runner;
}

/* Whether the runner is that of the attachment. Both may be NULL. */
static bool plugin_set_is_current(const struct runner *runner,
                                  const struct attachment *a)
{
    return (runner == NULL ? 0 : runner_attachment(runner)->index) ==
           (a == NULL || str_is_null(a->plugin) ? 0 : a->index);
}

bool plugin_set_fits(const struct plugin_set *set, const struct topic *topic)
{
    if (set == NULL) {
        return !topic_has_plugins(topic);
    }
    return lineup_index(set->lineup) == lineup_index(topic->serializers) &&
           plugin_set_is_current(set->partitioner, topic->partitioner) &&
           plugin_set_is_current(set->shadow, topic->shadow) &&
           (set->partitioner == NULL ||
            set->partitions == topic->partitions_count);
}

static bool plugin_set_has(const struct plugin_set *set,
                           const struct runner *runner)
{
    const struct runner *other;
    int32_t at = 0;

    do {
        other = plugin_set_next(set, &at);
    } while (other != NULL && other != runner);
    return other != NULL;
}

static bool plugin_set_runs(const struct runner *runner,
                            const struct attachment *a)
{
    return runner_attachment(runner)->index == a->index &&
           attachment_is_same(runner_attachment(runner), a);
}

/* The loaded runner of the same attachment, or else of its forerunner. */
static struct runner *plugin_set_find_before(const struct plugin_set_load *load,
                                             const struct plugin_set *set,
                                             const struct attachment *a)
{
    struct runner *found = NULL;
    struct runner *runner;
    int32_t at = 0;

    while ((runner = plugin_set_next(load->before, &at)) != NULL) {
        const struct attachment *old = runner_attachment(runner);

        if (runner_program(runner) == NULL || old->stage != a->stage ||
            !str_eq(old->pattern, a->pattern) ||
            (!attachment_is_partitioner(a->stage) &&
             !str_eq(old->plugin, a->plugin)) ||
            plugin_set_has(set, runner)) {
            continue;
        }
        if (plugin_set_runs(runner, a)) {
            return runner;
        }
        found = found == NULL ? runner : found;
    }
    return found;
}

/* NULL: it cannot be loaded. */
static struct plugin_program *
plugin_set_load_program(const struct plugin_set_load *load,
                        const struct attachment *a, const struct runner *before,
                        struct why *why)
{
    const struct plugin_source *source =
        plugin_sources_find(load->sources, a->plugin, a->generation);
    struct plugin_program *program = NULL;
    struct plugin_spec spec = {
        .options = a->options,
        .topic = load->topic == NULL ? STR_NULL : load->topic->name,
        .partitions = load->topic == NULL ? 0 : load->topic->partitions_count,
        .node_id = load->node_id,
        .generation = a->generation,
        .time_factor = load->time_factor,
        .has_legacy_fields = a->has_legacy_fields,
        .before = before == NULL ? NULL : runner_program(before)};

    if (load->topic != NULL && attachment_is_partitioner(a->stage)) {
        spec.partitions = load->topic->active_count;
    }
    if (load->is_of_masks) {
        spec.topic = load->lineup->topic;
    }
    runner_specify(a->stage, load->memory_bytes, &spec);
    if (runner_load_program(source->files, source->files_count, spec, &program,
                            why) != ERR_NONE) {
        return NULL;
    }
    return program;
}

static struct runner *plugin_set_load_runner(const struct plugin_set_load *load,
                                             const struct plugin_set *set,
                                             const struct attachment *a)
{
    static const char *const outcomes[] = {
        [ATTACHMENT_PARTITIONER] =
            "its producers wait, unless on_error gives records another place",
        [ATTACHMENT_SERIALIZER] = "no record passes its check",
        [ATTACHMENT_ASSIGNOR] = "the members assign partitions themselves",
        [ATTACHMENT_ROUTER] = "its queues wait",
        [ATTACHMENT_CODEC] = "its records cannot be decoded",
        [ATTACHMENT_SHADOW_PARTITIONER] = "it fails for every record"};
    struct runner *before = plugin_set_find_before(load, set, a);
    struct why why = {""};
    struct runner_spec spec = {
        .attachment = a,
        .subject = load->topic == NULL ? a->pattern : load->topic->name,
        .problem = why.text,
        .errors = load->errors};

    /* A shadow's counts start again when it is compared with a new partitioner.
     */
    if (before != NULL && plugin_set_runs(before, a) &&
        load->before->partitions == set->partitions &&
        (a->stage != ATTACHMENT_SHADOW_PARTITIONER ||
         load->before->partitioner == set->partitioner)) {
        return runner_ref(before);
    }
    spec.program = plugin_set_load_program(load, a, before, &why);
    if (spec.program == NULL) {
        trace(TRACE_ERROR, "%s \"%s\": its %s %s cannot run, so %s: %s",
              load->topic == NULL ? "group" : "topic", spec.subject.ptr,
              attachment_stage_name(a->stage), a->plugin.ptr,
              outcomes[a->stage], why.text);
    }
    return runner_new(&spec);
}

/* Whether it may change a produced record. `redact` does not count. */
static bool plugin_set_may_change(const struct attachment *a,
                                  const struct plugin_sources *sources)
{
    const struct plugin_source *source;

    if (a->mode != ATTACHMENT_LIVE ||
        (a->flags & ATTACHMENT_HAS_ON_PRODUCE) == 0 ||
        traits_of_name(a->plugin).hides) {
        return false;
    }
    source = plugin_sources_find(sources, a->plugin, a->generation);
    return !checker_only_checks(source->files, source->files_count);
}

/* Only a plugin that declares `hides` is a mask on produce. NULL: no masks. */
static struct plugin_set *
plugin_set_pick_masks(const struct plugin_set_load *load,
                      const struct lineup *origin)
{
    struct attachment *items =
        mem_alloc(LINEUP_SERIALIZERS_MAX * sizeof(*items));
    struct lineup masks = {.topic = origin->topic, .items = items};
    bool is_changed = false;
    bool follows_change = false;
    struct lineup *lineup;
    struct plugin_set *set;

    for (int32_t i = 0; i < origin->count; i++) {
        struct attachment a = origin->items[i];

        if (!traits_of_stored(&a, load->sources).hides) {
            is_changed |= plugin_set_may_change(&a, load->sources);
            a.flags &= ~ATTACHMENT_RUNS_ON_PRODUCE;
        }
        if (a.mode == ATTACHMENT_LIVE &&
            (a.flags & (ATTACHMENT_HAS_ON_PRODUCE | ATTACHMENT_HAS_ON_FETCH))) {
            items[masks.count++] = a;
            follows_change |= is_changed;
        }
    }
    lineup = masks.count == 0 ? NULL : lineup_new(&masks);
    mem_free(items);
    if (lineup == NULL) {
        return NULL;
    }
    set = plugin_set_new(load->topic->id, lineup);
    set->partitions = load->topic->partitions_count;
    /* Each on_fetch() follows every on_produce(). */
    set->follows_change =
        follows_change ||
        (is_changed && (lineup->flags & ATTACHMENT_HAS_ON_FETCH) != 0);
    lineup_unref(lineup);
    return set;
}

/* NULL: the origin of this depth has no masks. */
static struct plugin_set *plugin_set_load_masks(struct plugin_set_load load,
                                                int32_t depth)
{
    const struct lineup *origin = load.origins.items[depth - 1];
    struct plugin_set *set =
        origin == NULL ? NULL : plugin_set_pick_masks(&load, origin);

    if (set == NULL) {
        return NULL;
    }
    while (load.before != NULL && load.before->depth != depth) {
        load.before = load.before->masks;
    }
    load.lineup = set->lineup;
    load.is_of_masks = true;
    set->depth = depth;
    for (int32_t i = 0; i < set->lineup->count; i++) {
        set->items[i] =
            plugin_set_load_runner(&load, set, &set->lineup->items[i]);
    }
    return set;
}

static void plugin_set_prepare_letters(const struct plugin_set_load *load,
                                       struct plugin_set *set)
{
    while (set->before_change < lineup_count(load->lineup) &&
           !plugin_set_may_change(&load->lineup->items[set->before_change],
                                  load->sources)) {
        set->before_change++;
    }
    for (int32_t depth = 1; depth <= load->origins.count; depth++) {
        set->masks = plugin_set_load_masks(*load, depth);
        set = set->masks != NULL ? set->masks : set;
    }
}

struct plugin_set *plugin_set_load(const struct plugin_set_load *load)
{
    const struct topic *topic = load->topic;
    struct plugin_set *set = plugin_set_new(
        topic == NULL ? PLUGIN_SET_OF_GROUPS : topic->id, load->lineup);
    const struct attachment *a;

    set->partitions = topic == NULL ? 0 : topic->partitions_count;
    if (topic != NULL && set->lineup == NULL &&
        !str_is_null(topic_name_without_dlq(topic->name))) {
        /* Its readers take the topic's name from there. */
        set->lineup = lineup_new(&(struct lineup){.topic = topic->name});
    }
    if (topic != NULL) {
        plugin_set_prepare_letters(load, set);
    }
    if (topic != NULL && topic_has_partitioner(topic)) {
        set->partitioner =
            plugin_set_load_runner(load, set, topic->partitioner);
    }
    if (topic != NULL && topic_has_shadow(topic)) {
        set->shadow = plugin_set_load_runner(load, set, topic->shadow);
    }
    for (int32_t i = 0; (a = lineup_at(load->lineup, i)) != NULL; i++) {
        if (!str_is_null(a->plugin)) {
            set->items[i] = plugin_set_load_runner(load, set, a);
        }
    }
    return set;
}
