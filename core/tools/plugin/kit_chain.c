/* kit_chain.c - the plugins that `plugin run`, `bench` and `replay` try. */
#include "tools/plugin/kit_chain.h"

#include "tools/cli/cli_private.h"
#include "tools/cli/print.h"
#include "tools/plugin/option_json.h"
#include "plugin/host/review.h"

/* The plugins that the config has for the topic or group, in their order. */
struct kit_declared {
    const struct settings_plugin *items[KIT_CHAIN_MAX];
    int32_t count;
    int32_t partitions;     /* 0: the config has no such topic */
    struct attachment live; /* has only the two keys of the topic */
};

static void kit_chain_declare(struct kit_declared *declared,
                              const struct settings_plugin *plugin)
{
    if (plugin != NULL && !str_is_null(plugin->spec.plugin)) {
        declared->items[declared->count++] = plugin;
    }
}

/* The group's router if a topic is named too, or else its assignor; or NULL. */
static const struct settings_plugin *
kit_chain_find_of_group(const struct kit_chain *chain)
{
    const struct settings_lineup *all = chain->settings->assignors;
    enum attachment_stage stage =
        str_is_null(chain->topic) ? ATTACHMENT_ASSIGNOR : ATTACHMENT_ROUTER;
    const struct settings_plugin *best = NULL;

    for (int32_t i = 0; all != NULL && i < all->count; i++) {
        struct str pattern = all->items[i].spec.pattern;

        if (all->items[i].spec.stage != stage) {
            continue;
        }
        if (str_eq(pattern, chain->group)) {
            return &all->items[i];
        }
        if (attachment_matches(pattern, chain->group) &&
            (best == NULL || pattern.len > best->spec.pattern.len)) {
            best = &all->items[i];
        }
    }
    return best;
}

/* The declared view that --topic names. NULL: none. */
static const struct settings_view *
kit_chain_find_view(const struct kit_chain *chain)
{
    return chain->settings == NULL || str_is_null(chain->topic)
               ? NULL
               : settings_find_view(chain->settings, chain->topic);
}

/* partitions: -1 if they are not declared. serializers: may be NULL. */
static void
kit_chain_list_serializers(const struct kit_chain *chain, int32_t partitions,
                           const struct settings_lineup *serializers,
                           struct kit_declared *out)
{
    out->partitions =
        partitions >= 0 ? partitions : chain->settings->defaults.partitions;
    for (int32_t i = 0; serializers != NULL && i < serializers->count; i++) {
        kit_chain_declare(out, &serializers->items[i]);
    }
}

static void kit_chain_list(const struct kit_chain *chain,
                           struct kit_declared *out)
{
    const struct settings_topic *topic =
        settings_find_topic(chain->settings, chain->topic);
    const struct settings_view *view = kit_chain_find_view(chain);

    if (!str_is_null(chain->group)) {
        kit_chain_declare(out, kit_chain_find_of_group(chain));
    } else if (topic != NULL) {
        kit_chain_list_serializers(chain, topic->partitions, topic->serializers,
                                   out);
        kit_chain_declare(out, topic->partitioner);
        kit_chain_declare(out, topic->shadow);
        if (topic->partitioner != NULL) {
            out->live.keep_order = topic->partitioner->spec.keep_order;
            out->live.active_partitions =
                topic->partitioner->spec.active_partitions;
        }
    } else if (view != NULL) {
        kit_chain_list_serializers(chain, view->source_partitions,
                                   view->serializers, out);
    }
}

/* Reads the config without running its plugins: those of other topics may be
 * broken, or need secrets. Returns false if the command must end. */
static bool kit_chain_read(struct kit_chain *chain, const struct args *args,
                           struct kit_declared *out)
{
    struct settings_input input = {.config_path = args_value(args, "config"),
                                   .skips_broken_plugins = true,
                                   .skips_plugin_checks = true};
    bool is_optional = chain->may_skip_config && args->operand_count > 0 &&
                       input.config_path == NULL;
    const char *outcome =
        is_optional ? "the config's options are not used" : "nothing was run";
    const char *subject = str_is_null(chain->group) ? chain->topic.ptr : "";

    if (settings_open(&input, outcome, &chain->settings)) {
        chain->settings = NULL;
        return is_optional;
    }
    for (const struct settings_skipped *at = chain->settings->skipped;
         at != NULL; at = at->next) {
        if (strcmp(at->topic, subject) == 0) {
            settings_tell(chain->settings->skipped_report, outcome);
            return is_optional;
        }
    }
    kit_chain_list(chain, out);
    return true;
}

static void kit_chain_take_source(struct kit *kit)
{
    const struct settings_plugin *plugin = kit->declared;
    size_t count = (size_t)plugin->spec.files_count;

    kit->name = plugin->spec.plugin;
    kit->files.items = arena_array(&kit->arena, count, sizeof(*plugin->files));
    kit->files.count = plugin->spec.files_count;
    memcpy(kit->files.items, plugin->files, count * sizeof(*plugin->files));
}

/* NULL: no declared plugin has this name. */
static const struct settings_plugin *
kit_chain_find_named(const struct kit_declared *declared, struct str name)
{
    for (int32_t i = 0; i < declared->count; i++) {
        if (str_eq(declared->items[i]->spec.plugin, name)) {
            return declared->items[i];
        }
    }
    return NULL;
}

/* A name means the declared file. A path may be its next version, and gets its
 * options too. */
static enum err kit_chain_find_operand(struct kit_chain *chain,
                                       const char *operand,
                                       const struct kit_declared *declared,
                                       struct why *why)
{
    struct kit *kit = &chain->kits[chain->count++];
    enum err err = ERR_NONE;

    kit->declared = kit_chain_find_named(declared, str_of(operand));
    if (kit->declared != NULL) {
        kit_chain_take_source(kit);
    } else {
        err = kit_find(kit, operand, why);
        kit->declared = kit_chain_find_named(declared, kit->name);
    }
    if (!err && kit->declared != NULL) {
        fprintf(stderr, "note: %s has the options and settings of %s\n",
                kit->name.ptr, chain->settings->config_path);
    }
    return err;
}

/* Takes the declared plugins that act on records: shadows do not. */
static enum err kit_chain_find_all(struct kit_chain *chain,
                                   const struct kit_declared *declared,
                                   struct why *why)
{
    const char *config = chain->settings->config_path;
    bool is_group = !str_is_null(chain->group);

    for (int32_t i = 0; i < declared->count; i++) {
        struct str mode = declared->items[i]->spec.words.mode;

        if (str_is_null(mode) || str_eq(mode, STR_LIT("live"))) {
            chain->kits[chain->count].declared = declared->items[i];
            kit_chain_take_source(&chain->kits[chain->count++]);
        }
    }
    if (chain->count > 0) {
        return ERR_NONE;
    }
    if (config == NULL) {
        return why_set(why, ERR_NOT_FOUND,
                       "there is no config.lua here: pass --config FILE, or "
                       "name a plugin");
    }
    return why_set(why, ERR_NOT_FOUND,
                   "%s declares no live plugin for the %s \"%s\": check the "
                   "name, or name a plugin",
                   config, is_group ? "group" : "topic",
                   is_group ? chain->group.ptr : chain->topic.ptr);
}

/* Sets the kit's attachment. A shadow that is named runs as if it were live,
 * and a plugin that is not declared may change keys. */
static enum err kit_chain_settle(struct kit *kit, struct why *why)
{
    struct attachment *out = &kit->attachment;
    enum err err;

    if (kit->declared == NULL) {
        *out = (struct attachment){.flags = ATTACHMENT_ALLOWS_KEY_CHANGE};
        return ERR_NONE;
    }
    *out = (struct attachment){.stage = kit->declared->spec.stage,
                               .flags = kit->declared->spec.flags};
    err = attachment_read_words(&kit->declared->spec.words, out, why);
    out->mode = ATTACHMENT_LIVE;
    return err;
}

/* A partitioner gets only the active partitions. The kind of a plugin that is
 * not declared is known only after a first load. */
static enum err kit_chain_load(struct kit *kit, struct str options,
                               const struct decide *decide, struct why *why)
{
    int32_t first = kit->declared == NULL ||
                            attachment_is_partitioner(kit->declared->spec.stage)
                        ? decide->active
                        : decide->partitions;
    enum err err = kit_load(kit, options, first, why);

    if (err || first == decide->partitions ||
        plugin_program_manifest(kit->program)->kind_id == PLUGIN_PARTITIONER) {
        return err;
    }
    plugin_program_unref(kit->program);
    kit->program = NULL;
    return kit_load(kit, options, decide->partitions, why);
}

/* given: the JSON object of --option. Returns false after a report. */
static bool kit_chain_start(struct kit *kit, struct str given,
                            const struct decide *decide)
{
    struct complaints found = {.arena = &kit->arena};
    struct str options = given;
    struct why why = {{0}};

    if (kit->declared != NULL && !str_is_null(kit->declared->spec.options)) {
        options = kit->declared->spec.options;
        if (!str_eq(given, STR_LIT("{}"))) {
            options = option_json_merge(&kit->arena, options, given);
        }
    }
    if (kit_chain_settle(kit, &why) ||
        kit_chain_load(kit, options, decide, &why) ||
        plugin_open(kit->program, &kit->plugin, &why)) {
        print_text(stderr, kit_report(kit, &why));
        return false;
    }
    review_program(kit->program, &found, &found);
    kit_warn(&found);
    return true;
}

static void kit_chain_hand_over(const struct kit_chain *chain,
                                struct decide *decide)
{
    const struct settings_view *view = kit_chain_find_view(chain);

    for (int32_t i = 0; i < chain->count; i++) {
        kit_hand_over(&chain->kits[i], decide);
    }
    if (view != NULL && decide->serializers_count > 0) {
        decide->view = view->view;
    }
    decide->is_declared = chain->kits[0].declared != NULL;
    decide->group = chain->group;
    decide->context = kit_context(chain->topic);
}

/* --principal and --role */
static void kit_chain_set_client(const struct args *args,
                                 struct plugin_context *context)
{
    size_t count;
    const char *const *given = args_values(args, "role", &count);
    struct str *roles = arena_array(args->arena, count, sizeof(*roles));

    if (args_has(args, "principal")) {
        context->principal = str_of(args_value(args, "principal"));
    }
    for (size_t i = 0; i < count; i++) {
        roles[i] = str_of(given[i]);
    }
    context->roles = roles;
    context->roles_count = (int32_t)count;
}

/* Gives decide the topic's own checks, or says that the config lacks it. */
static void kit_chain_add_checks(struct kit_chain *chain, struct decide *decide)
{
    const struct settings_topic *topic =
        settings_find_topic(chain->settings, chain->topic);

    if (topic == NULL) {
        fprintf(stderr,
                "warning: the config does not declare the topic \"%s\", so no "
                "options or settings come from it\n",
                chain->topic.ptr);
        return;
    }
    topic_checks_init(&chain->checks, chain->settings, topic);
    decide->checks = &chain->checks;
}

/* Checks the command line, and reads --option. Returns the exit code so far. */
static int kit_chain_check(const struct kit_chain *chain,
                           const struct args *args, struct str *options)
{
    bool has_subject = !str_is_null(chain->topic) || !str_is_null(chain->group);
    size_t count;
    const char *const *given = args_values(args, "option", &count);
    struct why why = {{0}};

    if (args->operand_count == 0 && !has_subject) {
        return args_misused(args->command,
                            "FILE is missing: name a plugin, or pass --topic "
                            "TOPIC for the plugins of a declared topic");
    }
    if (args_has(args, "config") && !has_subject) {
        return args_misused(args->command, "--config needs --topic TOPIC");
    }
    if (chain->encodes && str_is_null(chain->topic)) {
        return args_misused(args->command, "--encode needs --topic TOPIC");
    }
    if (args->operand_count == 0 && count > 0) {
        return args_misused(args->command,
                            "--option needs the name of its plugin");
    }
    if (args_has(args, "principal") &&
        strncmp(args_value(args, "principal"), "User:", 5) != 0) {
        return args_misused(args->command,
                            "--principal: expected User:NAME, got \"%s\"",
                            args_value(args, "principal"));
    }
    if (option_json(given, count, args->arena, options, &why)) {
        return args_misused(args->command, "--option: %s", why.text);
    }
    return ARGS_DONE;
}

/* False: the config is strict, and the JSON of an --option repeats a name. */
static bool kit_chain_check_repeats(const struct kit_chain *chain,
                                    const struct args *args)
{
    size_t count;
    const char *const *given = args_values(args, "option", &count);

    return option_json_check_repeats(
        given, count, chain->settings != NULL && chain->settings->strict);
}

int kit_chain_open(struct kit_chain *chain, const struct args *args,
                   struct decide *decide)
{
    struct kit_declared declared = {.count = 0};
    struct why why = {{0}};
    struct str options = STR_NULL;
    int code = kit_chain_check(chain, args, &options);
    int32_t time_factor;

    if (code != ARGS_DONE) {
        return code;
    }
    if ((!str_is_null(chain->topic) || !str_is_null(chain->group)) &&
        !kit_chain_read(chain, args, &declared)) {
        return ARGS_FAILED;
    }
    if (!kit_chain_check_repeats(chain, args)) {
        return ARGS_FAILED;
    }
    if (decide->partitions == 0 && str_is_null(chain->group) &&
        !kit_partitions(args, declared.partitions, &decide->partitions)) {
        return ARGS_MISUSED;
    }
    decide->active =
        attachment_active_count(&declared.live, decide->partitions);
    decide->keeps_order = !str_is_null(declared.live.keep_order);
    if (args->operand_count > 0
            ? kit_chain_find_operand(chain, args->operands[0], &declared, &why)
            : kit_chain_find_all(chain, &declared, &why)) {
        return cli_failed(&why);
    }
    if (chain->wants_checks && chain->settings != NULL &&
        kit_chain_find_view(chain) == NULL) {
        kit_chain_add_checks(chain, decide);
    }
    time_factor = chain->settings != NULL
                      ? chain->settings->limits.plugin_time_factor
                      : kit_read_time_factor(args);
    for (int32_t i = 0; i < chain->count; i++) {
        chain->kits[i].time_factor = time_factor;
        chain->kits[i].topic = chain->topic;
        chain->kits[i].logs_all = chain->logs_all;
        chain->kits[i].settings = chain->settings;
        if (!kit_chain_start(&chain->kits[i], options, decide)) {
            return ARGS_FAILED;
        }
    }
    kit_chain_hand_over(chain, decide);
    kit_chain_set_client(args, &decide->context);
    return ARGS_DONE;
}

void kit_chain_free(struct kit_chain *chain)
{
    for (int32_t i = 0; i < chain->count; i++) {
        kit_free(&chain->kits[i]);
    }
    settings_free(chain->settings);
}
