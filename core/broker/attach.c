/* attach.c - gives topics the plugins that the settings name.
 *
 *  1. attach_collect(): the topics that the settings say something about.
 *  2. attach_try(), on a plugin thread: the plugins of topics that have other
 *     partitions than the settings say.
 *  3. attach_round(), twice: first one topic of each plugin, which stores its
 *     source, then the others, which find it. */
#include "broker/attach.h"

#include "attach/plugin_attach.h"
#include "base/map.h"
#include "base/trace.h"

/* A partitioner, the serializers of a topic, or the assignors. */
struct attach_topic {
    struct attach *attach;
    const struct settings_topic *wanted;   /* NULL: the assignors */
    const struct settings_plugin *plugins; /* lineup.count of them */
    bool is_partitioner;
    bool is_unguarded;  /* the topic exists, and these are its first serializers
                         */
    int32_t partitions; /* that the topic has; 0: there is none */
    bool is_first;      /* of those with one of its plugins */
    bool is_wrong;      /* why says how */
    struct why why;
    struct plugin_attach change;
    struct plugin_attach_spec spec;
    struct plugin_attach_lineup lineup; /* a partitioner is its only item */
};

static void attach_end(struct attach *attach)
{
    arena_reset(&attach->arena);
    attach->done(attach);
}

static void attach_tell(const struct attach_topic *topic, const struct why *why)
{
    const struct author *by = &topic->lineup.by;

    topic->attach->failed++;
    if (topic->is_unguarded) {
        topic->attach->unguarded = topic->lineup.topic.ptr;
    }
    if (topic->wanted == NULL) {
        trace(TRACE_ERROR, "%s:%d: groups: %s", by->file.ptr, by->line,
              why->text);
    } else {
        trace(TRACE_ERROR, "%s:%d: topics.%s.%s: %s", by->file.ptr, by->line,
              topic->wanted->name,
              topic->is_partitioner ? "partitioner" : "serializers", why->text);
    }
}

/* is: the topic in the state, or NULL. seen: the plugins of earlier calls. */
static void attach_add(struct attach *attach,
                       const struct settings_topic *wanted,
                       const struct topic *is,
                       const struct settings_lineup *lineup, struct map *seen)
{
    struct attach_topic *topic = &attach->topics[attach->count++];
    struct str name = wanted == NULL ? STR_LIT("") : str_of(wanted->name);
    struct attachment_spec *items =
        arena_array(&attach->arena, (size_t)lineup->count, sizeof(*items));

    for (int32_t i = 0; i < lineup->count; i++) {
        items[i] = lineup->items[i].spec;
        topic->is_first |= map_put(seen, items[i].plugin, topic) == NULL;
    }
    topic->attach = attach;
    topic->wanted = wanted;
    topic->plugins = lineup->items;
    topic->is_partitioner = wanted != NULL && lineup != wanted->serializers;
    if (topic->is_partitioner) {
        topic->spec = (struct plugin_attach_spec){name, items[0]};
    }
    topic->is_unguarded = is != NULL && !topic->is_partitioner &&
                          lineup->count > 0 &&
                          lineup_count(is->serializers) == 0;
    topic->partitions = is == NULL ? 0 : is->partitions_count;
    topic->lineup = (struct plugin_attach_lineup){
        .topic = name,
        .items = items,
        .count = lineup->count,
        .has_dead_letters = lineup->has_dead_letters,
        .dead_letter_retention_ms = lineup->dead_letter_retention_ms,
        .by = {.file = str_of(lineup->file), .line = lineup->line}};
}

static void attach_collect_topic(struct attach *attach,
                                 const struct settings_topic *wanted,
                                 struct map *seen)
{
    const struct state *state = controller_state(attach->controller);
    const struct topic *is = topics_find(&state->topics, str_of(wanted->name));
    const struct settings_plugin *plugin = wanted->partitioner;

    if (wanted->absent || attach->is_before_creation != (is == NULL)) {
        return;
    }
    if (wanted->serializers != NULL) {
        attach_add(attach, wanted, is, wanted->serializers, seen);
    }
    if (plugin != NULL && is != NULL &&
        (attach->only == NULL || (is->partitioner == NULL &&
                                  map_find(attach->only, is->name) != NULL))) {
        struct settings_lineup alone = {.items = plugin,
                                        .count = 1,
                                        .file = plugin->spec.by.file.ptr,
                                        .line = plugin->spec.by.line};

        attach_add(attach, wanted, is, &alone, seen);
    }
}

static void attach_collect(struct attach *attach)
{
    const struct settings *settings = attach->settings;
    struct map seen = {0};
    size_t room = 1;

    for (size_t i = 0; i < settings->topic_count; i++) {
        room += settings->topics[i].partitioner != NULL;
        room += settings->topics[i].serializers != NULL;
    }
    attach->topics = arena_array(&attach->arena, room, sizeof(*attach->topics));
    for (size_t i = 0; i < settings->topic_count; i++) {
        attach_collect_topic(attach, &settings->topics[i], &seen);
    }
    if (settings->assignors != NULL && !attach->is_before_creation) {
        attach_add(attach, NULL, NULL, settings->assignors, &seen);
    }
    map_fini(&seen);
    if (attach->only != NULL) {
        map_fini(attach->only);
    }
}

static void attach_tell_change(const struct attach_topic *topic)
{
    const struct settings_plugin *plugins = topic->plugins;
    const char *name = topic->lineup.topic.ptr;

    if (topic->lineup.count == 0 && topic->wanted == NULL) {
        trace(TRACE_INFO, "no group has an assignor any more");
    } else if (topic->lineup.count == 0) {
        trace(TRACE_INFO, "topic \"%s\" has no serializers any more", name);
    }
    for (int32_t i = 0; i < topic->lineup.count; i++) {
        const struct settings_plugin *p = &plugins[i];

        if (topic->wanted == NULL) {
            trace(TRACE_INFO, "groups \"%s\" have the assignor %s",
                  p->spec.pattern.ptr,
                  str_is_null(p->spec.plugin) ? "of their members"
                                              : p->spec.plugin.ptr);
        } else if (str_is_null(p->spec.plugin)) {
            trace(TRACE_INFO, "topic \"%s\" has no partitioner any more", name);
        } else {
            trace(TRACE_INFO, "topic \"%s\" has the %s %s, mode %s", name,
                  attachment_stage_name(p->spec.stage), p->spec.plugin.ptr,
                  p->spec.words.mode.ptr);
        }
    }
}

static void attach_round(struct attach *attach);

static void attach_end_one(struct attach *attach)
{
    if (--attach->pending > 0) {
        return;
    }
    if (attach->is_first_round) {
        attach->is_first_round = false;
        attach_round(attach);
        return;
    }
    attach_end(attach);
}

static void attach_changed(struct plugin_attach *change)
{
    struct attach_topic *topic =
        container_of(change, struct attach_topic, change);
    struct attach *attach = topic->attach;

    if ((change->err == ERR_NOT_CONTROLLER ||
         change->err == ERR_UNKNOWN_OUTCOME) &&
        attach->is_stopping != NULL && !*attach->is_stopping) {
        plugin_attach_start(change, attach->env);
        return;
    }
    if (change->err != ERR_NONE) {
        attach_tell(topic, &change->why);
    } else if (change->changed) {
        attach->changed += topic->is_partitioner;
        attach->changed_lineups += !topic->is_partitioner;
        attach_tell_change(topic);
    }
    attach_end_one(attach);
}

static void attach_round(struct attach *attach)
{
    bool is_first = attach->is_first_round;

    attach->pending = 1; /* this function's own */
    for (size_t i = 0; i < attach->count; i++) {
        struct attach_topic *topic = &attach->topics[i];

        if (topic->is_first == is_first && !topic->is_wrong) {
            attach->pending++;
            topic->change = (struct plugin_attach){
                .controller = attach->controller,
                .spec = topic->is_partitioner ? &topic->spec : NULL,
                .lineup = &topic->lineup,
                .keeps_lineup = attach->keeps_lineups && !topic->is_partitioner,
                .done = attach_changed};
            plugin_attach_start(&topic->change, attach->env);
        }
    }
    attach_end_one(attach);
}

static void attach_try(struct work *work)
{
    struct attach *attach = container_of(work, struct attach, work);

    for (size_t i = 0; i < attach->count; i++) {
        struct attach_topic *topic = &attach->topics[i];

        topic->is_wrong =
            topic->partitions > 0 &&
            settings_try_plugins(attach->settings, topic->wanted,
                                 topic->plugins, topic->lineup.count,
                                 topic->partitions, &topic->why) != ERR_NONE;
    }
}

static void attach_tried(struct work *work)
{
    struct attach *attach = container_of(work, struct attach, work);

    for (size_t i = 0; i < attach->count; i++) {
        if (attach->topics[i].is_wrong) {
            attach_tell(&attach->topics[i], &attach->topics[i].why);
        }
    }
    if (attach->failed > 0 && attach->is_strict) {
        attach_end(attach);
        return;
    }
    attach->is_first_round = true;
    attach_round(attach);
}

void attach_topics(struct attach *attach)
{
    attach_collect(attach);
    if (attach->count == 0) {
        attach_end(attach);
        return;
    }
    attach->work.run = attach_try;
    attach->work.done = attach_tried;
    attach->work.key = (uint64_t)(uintptr_t)attach;
    env_compute(attach->env, &attach->work);
}
