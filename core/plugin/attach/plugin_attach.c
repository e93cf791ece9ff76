/* plugin_attach.c - the steps of an attachment, each a change of its own.
 *
 * plugin_attach_steps[] has them in order. Each looks at the state anew, on the
 * control loop: it makes its command, refuses, or finds that there is nothing
 * to write, which plugin_attach_skip() says. Two calls may meet: where one
 * finds that the other has just made what it wanted to make, it takes that. */
#include "plugin/attach/plugin_attach.h"

#include "metadata/model/feature_core.h"
#include "plugin/attach/internal_topics.h"
#include "plugin/host/plugin_files.h"
#include "plugin/host/traits_core.h"
#include "plugin/lua/data_file.h"
#include "plugin/view/view_read.h"

/* How often others may be faster with the next generation of a plugin. */
enum { PLUGIN_ATTACH_TRIES_MAX = 100 };

static struct plugin_attach *plugin_attach_of(struct controller_change *change)
{
    return container_of(change, struct plugin_attach, change);
}

/* What this step would write is there. */
static enum err plugin_attach_skip(struct controller_change *change)
{
    change->check_only = true;
    return ERR_NONE;
}

static int32_t plugin_attach_count(const struct plugin_attach *attach)
{
    return attach->spec != NULL ? 1 : attach->lineup->count;
}

static struct str plugin_attach_name(const struct plugin_attach *attach)
{
    return attach->spec != NULL ? attach->spec->topic : attach->lineup->topic;
}

/* Refuses a plugin that an older broker could not run. That broker
 * would apply on_error to every record, and so place records differently. */
static enum err plugin_attach_check_level(const struct attachment_spec *spec,
                                          const struct state *state,
                                          struct why *why)
{
    const char *reason =
        state->schema_version < STATE_SCHEMA_OF_MANIFESTS
            ? traits_find_new_function(spec->files, spec->files_count)
            : NULL;

    if (spec->level > state->schema_version) {
        (void)feature_require(state->schema_version, spec->level, why,
                              "for %s, %.*s needs", spec->level_reason,
                              STR_ARG(spec->plugin));
        return ERR_INVALID_CONFIG;
    }
    if (reason != NULL) {
        (void)feature_require(state->schema_version, STATE_SCHEMA_OF_MANIFESTS,
                              why, "for %s, %.*s needs", reason,
                              STR_ARG(spec->plugin));
        return ERR_INVALID_CONFIG;
    }
    for (int32_t i = 0; state->schema_version < STATE_SCHEMA_OF_MANIFESTS &&
                        i < spec->files_count;
         i++) {
        struct str key = traits_find_new_key(spec->files[i].text);

        if (!str_is_null(key)) {
            (void)feature_require(state->schema_version,
                                  STATE_SCHEMA_OF_MANIFESTS, why,
                                  "for its key `%.*s`, %.*s needs",
                                  STR_ARG(key), STR_ARG(spec->plugin));
            return ERR_INVALID_CONFIG;
        }
    }
    for (int32_t i = 0;
         state->schema_version < REGISTRY_LEVEL && i < spec->files_count; i++) {
        if (plugin_files_names_schemas(spec->files[i].text)) {
            (void)feature_require(state->schema_version, REGISTRY_LEVEL, why,
                                  "for tm.schema, %.*s needs",
                                  STR_ARG(spec->plugin));
            return ERR_INVALID_CONFIG;
        }
    }
    if (state->schema_version >= STATE_SCHEMA_OF_FEATURES) {
        return ERR_NONE;
    }
    if (spec->stage == ATTACHMENT_SHADOW_PARTITIONER) {
        reason = "its use as a shadow_partitioner";
    }
    for (int32_t i = 0; i < spec->files_count && reason == NULL; i++) {
        if (plugin_files_names_formats(spec->files[i].text)) {
            reason = "Protobuf, Avro or MessagePack's extensions";
        }
    }
    if (data_file_has_binary(spec->options)) {
        reason = "a binary file as an option";
    }
    if (reason == NULL) {
        return ERR_NONE;
    }
    (void)feature_require(state->schema_version, STATE_SCHEMA_OF_FEATURES, why,
                          "for %s, %.*s needs", reason, STR_ARG(spec->plugin));
    return ERR_INVALID_CONFIG;
}

/* The state stores the definition without reading it. */
static enum err plugin_attach_check_view(const struct state *state,
                                         struct str name,
                                         const struct view_wanted *wanted,
                                         struct why *why)
{
    struct arena arena = {0};
    struct topic_view view;
    enum err err;

    err = view_read(wanted->definition, &arena, &view, why);
    if (err == ERR_NONE && !str_eq(view.from, wanted->from)) {
        err = why_set(why, ERR_INVALID, "the definition names another source");
    }
    if (err == ERR_NONE) {
        err = topic_view_check_level(&view, state->schema_version, why);
    }
    arena_reset(&arena);
    if (err != ERR_NONE) {
        return why_wrap(why, ERR_INVALID_CONFIG, "view \"%.*s\"",
                        STR_ARG(name));
    }
    return view_set_check(state, name, wanted, why);
}

/* As much of the wanted processor as decides about the internal topics. */
static struct attachment
plugin_attach_processor(const struct plugin_attach_lineup *lineup)
{
    return lineup->count == 0
               ? (struct attachment){0}
               : (struct attachment){.plugin = lineup->items->plugin,
                                     .flags = lineup->items->flags};
}

/* Whether the topic may have the plugins. Only a partitioner needs it to exist.
 */
static enum err plugin_attach_check(const struct plugin_attach *attach,
                                    const struct state *state, struct why *why)
{
    const struct attachment_spec *spec =
        attach->spec == NULL ? NULL : &attach->spec->wanted;
    struct str name = plugin_attach_name(attach);
    const struct topic *topic = topics_find(&state->topics, name);
    enum err err = ERR_NONE;

    if (spec == NULL && attach->lineup->pipeline.len > 0) {
        struct attachment processor = plugin_attach_processor(attach->lineup);

        return state_check_pipeline(
            state, name, attach->lineup->pipeline,
            attach->lineup->count > 0 ? &processor : NULL, why);
    }
    if (spec == NULL) {
        if (attach->lineup->view != NULL) {
            err = plugin_attach_check_view(state, name, attach->lineup->view,
                                           why);
        } else if (attach->lineup->count > 0) {
            err = state_allows_plugins(state, name, false, why);
        }
        for (int32_t i = 0; i < attach->lineup->count && err == ERR_NONE; i++) {
            err = attach->lineup->items[i].stage == ATTACHMENT_ROUTER
                      ? state_allows_queues(state, why)
                      : plugin_attach_allows_item(
                            name, attach->lineup->items[i].flags, why);
        }
        return err;
    }
    if (topic == NULL) {
        return str_is_null(spec->plugin) &&
                       topics_find_kept(&state->topics, name) != NULL
                   ? ERR_NONE
                   : why_set(why, ERR_UNKNOWN_TOPIC_OR_PARTITION,
                             "there is no topic \"%.*s\"", STR_ARG(name));
    }
    if (topic_is_view(topic) ? topic_check_writable(topic, why)
                             : state_allows_plugins(state, name, false, why)) {
        return ERR_POLICY_VIOLATION;
    }
    return str_is_null(spec->plugin)
               ? ERR_NONE
               : plugin_attach_allows(name, &topic->settings, spec->is_by_key,
                                      why);
}

/* The attachment that the spec asks for; generation 0: it is not stored yet. */
static enum err plugin_attach_read(const struct attachment_spec *spec,
                                   const struct state *state,
                                   struct attachment *out, struct why *why)
{
    *out = (struct attachment){
        .stage = spec->stage, .pattern = spec->pattern, .queue = spec->queue};
    if (str_is_null(spec->plugin)) {
        return ERR_NONE;
    }
    out->generation = plugin_attach_generation(spec, state->plugins);
    out->plugin = spec->plugin;
    out->options = spec->options;
    out->keep = spec->keep;
    out->narrow = spec->narrow;
    out->keep_order = spec->keep_order;
    out->active_partitions = spec->active_partitions;
    out->flags = spec->flags;
    return attachment_read_words(&spec->words, out, why);
}

static enum err plugin_attach_put(struct plugin_attach *attach,
                                  const struct state *state, struct why *why)
{
    int32_t count = attach->keeps_lineup ? 0 : plugin_attach_count(attach);

    for (; attach->item < count; attach->item++) {
        const struct attachment_spec *spec =
            attach->spec != NULL ? &attach->spec->wanted
                                 : &attach->lineup->items[attach->item];
        struct attachment wanted;
        enum err err = plugin_attach_read(spec, state, &wanted, why);

        if (err != ERR_NONE) {
            return err;
        }
        if (!str_is_null(spec->plugin) && wanted.generation == 0) {
            attach->change.command = plugin_attach_source_command(
                spec, state->plugins, attach->at_ms, &attach->change.arena);
            return ERR_NONE;
        }
    }
    return plugin_attach_skip(&attach->change);
}

static enum err plugin_attach_pipeline_topics(struct plugin_attach *attach,
                                              const struct state *state,
                                              struct why *why)
{
    const struct plugin_attach_lineup *lineup = attach->lineup;
    struct internal_topics wanted;
    struct pipeline pipeline;

    if (!pipeline_read(lineup->topic, lineup->pipeline, &attach->change.arena,
                       &pipeline)) {
        return plugin_attach_skip(&attach->change); /* it is being deleted */
    }
    pipeline.processor = plugin_attach_processor(lineup);
    wanted = internal_topics_of_pipeline(&pipeline, state);
    if (wanted.topic == NULL) { /* its source was a copy, and is deleted */
        return plugin_attach_skip(&attach->change);
    }
    wanted.committed = lineup->committed;
    wanted.committed_count = lineup->committed_count;
    wanted.by = lineup->by;
    wanted.new_id = attach->topic_id;
    wanted.at_ms = attach->at_ms;
    return internal_topics_prepare(&wanted, &attach->change, state, why);
}

static enum err plugin_attach_internal_topics(struct plugin_attach *attach,
                                              const struct state *state,
                                              struct why *why)
{
    const struct topic *topic =
        topics_find(&state->topics, plugin_attach_name(attach));
    const struct plugin_attach_lineup *lineup = attach->lineup;
    struct internal_topics wanted;

    if (attach->spec == NULL && lineup->pipeline.len > 0) {
        return plugin_attach_pipeline_topics(attach, state, why);
    }
    if (topic == NULL || topic_is_view(topic)) {
        return plugin_attach_skip(&attach->change);
    }
    wanted = internal_topics_of(topic);
    if (attach->spec != NULL) {
        wanted.has_lanes = !str_is_null(attach->spec->wanted.plugin);
        wanted.has_dead_letters =
            attach->spec->wanted.stage == ATTACHMENT_PARTITIONER &&
            str_eq(attach->spec->wanted.words.on_error, STR_LIT("dead_letter"));
        wanted.by = attach->spec->wanted.by;
    } else if (!attach->keeps_lineup) {
        wanted.has_lanes = lineup->count > 0;
        wanted.has_dead_letters = lineup->has_dead_letters;
        wanted.alters_retention =
            wanted.retention_ms != lineup->dead_letter_retention_ms;
        wanted.retention_ms = lineup->dead_letter_retention_ms;
        wanted.by = lineup->by;
    }
    wanted.alters_retention |= attach->spec == NULL && wanted.retention_ms != 0;
    wanted.new_id = attach->topic_id;
    wanted.at_ms = attach->at_ms;
    return internal_topics_prepare(&wanted, &attach->change, state, why);
}

static struct command plugin_attach_detach_kept(struct plugin_attach *attach)
{
    const struct attachment_spec *spec = &attach->spec->wanted;
    struct command command = {
        .type = COMMAND_DETACH_KEPT,
        .detach_kept = {.topic = attach->spec->topic,
                        .stage = str_of(attachment_stage_name(spec->stage)),
                        .at_ms = attach->at_ms}};

    AUTHOR_COPY(&command.detach_kept.by, &spec->by);
    return command;
}

static enum err plugin_attach_partitioner(struct plugin_attach *attach,
                                          const struct state *state,
                                          struct why *why)
{
    struct controller_change *change = &attach->change;
    const struct attachment_spec *spec = &attach->spec->wanted;
    const struct topic *topic =
        topics_find(&state->topics, attach->spec->topic);
    const struct attachment *now = topics_find_partitioner(
        &state->topics, attach->spec->topic, spec->stage);
    const struct attachment none = {.stage = spec->stage};
    struct attachment wanted;
    enum err err = plugin_attach_read(spec, state, &wanted, why);

    attach->differs = !attachment_is_same(&wanted, now == NULL ? &none : now);
    change->check_only = !attach->differs || attach->only_prepares;
    change->command = topic == NULL
                          ? plugin_attach_detach_kept(attach)
                          : plugin_attach_command(spec, wanted.generation,
                                                  topic->id, attach->at_ms);
    if (topic != NULL) {
        change->command.attach_plugin.switch_of = attach->switch_of;
    }
    return err;
}

static enum err plugin_attach_items(struct plugin_attach *attach,
                                    const struct state *state, struct why *why)
{
    struct controller_change *change = &attach->change;
    struct command_set_lineup *command = &change->command.set_lineup;
    const struct plugin_attach_lineup *lineup = attach->lineup;
    const struct lineup *now =
        topics_find_lineup(&state->topics, lineup->topic);
    bool is_same =
        lineup_count(now) == lineup->count &&
        str_eq(now == NULL ? STR_NULL : now->pipeline, lineup->pipeline) &&
        (now == NULL ||
         (now->has_dead_letters == lineup->has_dead_letters &&
          now->dead_letter_retention_ms == lineup->dead_letter_retention_ms));
    enum err err = ERR_NONE;

    change->command.type = COMMAND_SET_LINEUP;
    *command = (struct command_set_lineup){
        .topic = lineup->topic,
        .items = arena_array(&change->arena, (size_t)lineup->count,
                             sizeof(*command->items)),
        .items_count = lineup->count,
        .pipeline = lineup->pipeline,
        .has_dead_letters = lineup->has_dead_letters,
        .dead_letter_retention_ms = lineup->dead_letter_retention_ms,
        .switch_of = attach->switch_of,
        .at_ms = attach->at_ms};
    AUTHOR_COPY(&command->by, &lineup->by);
    for (int32_t i = 0; i < lineup->count && err == ERR_NONE; i++) {
        const struct attachment_spec *spec = &lineup->items[i];
        struct attachment a;

        err = plugin_attach_read(spec, state, &a, why);
        is_same = is_same && attachment_is_same(&a, lineup_at(now, i));
        command->items[i] = (struct command_set_lineup_item){
            .pattern = a.pattern,
            .queue = a.queue,
            .plugin = a.plugin,
            .generation = a.generation,
            .options = a.options,
            .mode = spec->words.mode,
            .on_error = spec->words.on_error,
            .on_fetch_error = spec->words.on_fetch_error,
            .flags = a.flags};
    }
    change->check_only = is_same || attach->keeps_lineup;
    return err;
}

static enum err plugin_attach_view(struct plugin_attach *attach,
                                   const struct state *state, struct why *why)
{
    struct controller_change *change = &attach->change;
    const struct view_wanted *wanted = attach->lineup->view;
    const struct topic *now =
        topics_find(&state->topics, attach->lineup->topic);
    enum err err = plugin_attach_items(attach, state, why);

    if (!attach->keeps_lineup &&
        (now == NULL || !str_eq(now->view_definition, wanted->definition))) {
        change->check_only = false;
    }
    return err != ERR_NONE ? err
                           : view_set_wrap(state, wanted, attach->topic_id,
                                           &change->arena, &change->command);
}

static enum err plugin_attach_attach(struct plugin_attach *attach,
                                     const struct state *state, struct why *why)
{
    if (attach->spec != NULL) {
        return plugin_attach_partitioner(attach, state, why);
    }
    return attach->lineup->view != NULL
               ? plugin_attach_view(attach, state, why)
               : plugin_attach_items(attach, state, why);
}

static enum err (*const plugin_attach_steps[])(struct plugin_attach *attach,
                                               const struct state *state,
                                               struct why *why) = {
    plugin_attach_put,
    plugin_attach_internal_topics,
    plugin_attach_attach,
};

/* Makes the command of the first step that has something to write. */
static enum err plugin_attach_prepare(struct controller_change *change,
                                      const struct state *state,
                                      struct why *why)
{
    struct plugin_attach *attach = plugin_attach_of(change);
    enum err err = plugin_attach_check(attach, state, why);

    for (int32_t i = 0; i < plugin_attach_count(attach) && !err; i++) {
        err = plugin_attach_check_level(attach->spec != NULL
                                            ? &attach->spec->wanted
                                            : &attach->lineup->items[i],
                                        state, why);
    }
    change->check_only = true;
    for (size_t i = 0; i < ARRAY_COUNT(plugin_attach_steps) &&
                       err == ERR_NONE && change->check_only;
         i++) {
        change->check_only = false;
        attach->is_last = i + 1 == ARRAY_COUNT(plugin_attach_steps);
        err = plugin_attach_steps[i](attach, state, why);
    }
    return err;
}

static void plugin_attach_next(struct plugin_attach *attach);

static void plugin_attach_stepped(struct controller_change *change)
{
    struct plugin_attach *attach = plugin_attach_of(change);
    enum err err = change->err;
    bool is_view = attach->lineup != NULL && attach->lineup->view != NULL;
    bool was_overtaken = err == ERR_EXISTS || err == ERR_INVALID_PARTITIONS ||
                         (err == ERR_TOPIC_ALREADY_EXISTS && !is_view);

    controller_change_end(change);
    if (err == ERR_NONE
            ? !attach->is_last
            : was_overtaken && ++attach->tries < PLUGIN_ATTACH_TRIES_MAX) {
        plugin_attach_next(attach);
        return;
    }
    attach->err = err;
    attach->why = change->why;
    attach->changed = err == ERR_NONE && !change->check_only;
    attach->done(attach);
}

static void plugin_attach_next(struct plugin_attach *attach)
{
    attach->topic_id = env_uuid(attach->env);
    attach->change =
        (struct controller_change){.controller = attach->controller,
                                   .expect = attach->expect,
                                   .expect_arg = attach->expect_arg,
                                   .prepare = plugin_attach_prepare,
                                   .done = plugin_attach_stepped};
    controller_change(&attach->change);
}

void plugin_attach_start(struct plugin_attach *attach, struct env *env)
{
    attach->env = env;
    attach->at_ms = env_wall_ms(env);
    attach->item = 0;
    attach->tries = 0;
    plugin_attach_next(attach);
}
