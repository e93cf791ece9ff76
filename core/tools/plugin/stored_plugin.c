/* stored_plugin.c - see stored_plugin.h. */
#include "tools/plugin/stored_plugin.h"

#include "tools/client/ask.h"
#include "base/mem.h"
#include "base/must.h"
#include "tools/plan/planned.h"
#include "config/settings/machine.h"
#include "config/settings/settings_stored.h"

#include <inttypes.h>
#include <stdlib.h>

/* Only counts while stored->uses is NULL. a: may be NULL. */
static void stored_add_use(struct stored_plugin *stored, struct str topic,
                           const struct attachment *a)
{
    if (a == NULL || !str_eq(a->plugin, stored->name)) {
        return;
    }
    if (stored->uses != NULL) {
        stored->uses[stored->uses_count] = (struct stored_use){topic, a};
    }
    stored->uses_count++;
}

static void stored_add_uses(struct stored_plugin *stored)
{
    const struct topics *topics = &stored->look.state.topics;
    const struct lineup *lineup;
    struct topic *topic;
    size_t at = 0;

    stored->uses_count = 0;
    while (topics_next(topics, &at, &topic)) {
        stored_add_use(stored, topic->name, topic->partitioner);
        stored_add_use(stored, topic->name, topic->shadow);
    }
    at = 0;
    while ((lineup = topics_next_lineup(topics, &at)) != NULL) {
        for (int32_t i = 0; lineup_at(lineup, i) != NULL; i++) {
            stored_add_use(stored, lineup->topic, lineup_at(lineup, i));
        }
    }
}

static int stored_compare_uses(const void *a, const void *b)
{
    const struct stored_use *left = a;
    const struct stored_use *right = b;
    int order = str_cmp(left->topic, right->topic);

    order = order != 0
                ? order
                : (int)left->attachment->stage - (int)right->attachment->stage;
    return order != 0
               ? order
               : str_cmp(left->attachment->pattern, right->attachment->pattern);
}

static enum err stored_refuse_name(const struct stored_plugin *stored,
                                   struct why *why)
{
    const struct plugin_sources *all = stored->look.state.plugins;
    struct args_guess guess = {.typed = stored->name};

    for (int32_t i = 0; all != NULL && i < all->count; i++) {
        args_guess(&guess, all->items[i]->name, all->items[i]->name);
    }
    if (!str_is_null(guess.nearest)) {
        return why_set(
            why, ERR_NOT_FOUND,
            "the cluster has no plugin \"%.*s\"; did you mean \"%.*s\"?",
            STR_ARG(stored->name), STR_ARG(guess.nearest));
    }
    return why_set(why, ERR_NOT_FOUND,
                   "the cluster has no plugin \"%.*s\": `tidemark plugin list` "
                   "shows the names",
                   STR_ARG(stored->name));
}

static enum err stored_read(struct stored_plugin *stored, struct why *why)
{
    const struct state *state = &stored->look.state;

    if (plugin_sources_find(state->plugins, stored->name, 0) == NULL) {
        return stored_refuse_name(stored, why);
    }
    stored_add_uses(stored);
    stored->uses = arena_array(&stored->arena, stored->uses_count + 1,
                               sizeof(*stored->uses));
    stored_add_uses(stored);
    qsort(stored->uses, stored->uses_count, sizeof(*stored->uses),
          stored_compare_uses);
    return state->schema_version < STATE_SCHEMA_OF_FEATURES
               ? ERR_NONE
               : db_read_plugin_changes(stored->look.db, stored->name,
                                        &stored->arena, &stored->changes, why);
}

bool stored_plugin_open(struct cli *cli, bool needs_broker,
                        struct stored_plugin *out)
{
    const struct settings_input input = {.machine_bytes =
                                             machine_memory_bytes("")};
    char *report;
    enum err err;

    *out = (struct stored_plugin){.name = str_of(cli->args->operands[0])};
    if (!cli_find_place(cli)) {
        return false;
    }
    must(settings_load(&input, &out->settings, &report) == ERR_NONE);
    mem_free(report);
    needs_broker |= ask_is_remote(cli->place);
    err = ask_sync(cli->place, &cli->why);
    if (!err ||
        (!needs_broker && (err == ERR_CLOSED || err == ERR_NOT_CONTROLLER))) {
        err = plan_look_open(&out->look, cli->place, out->settings,
                             needs_broker ? &planned_asker : NULL, &cli->why);
        out->look.is_remote = ask_is_remote(cli->place);
    }
    if (err) {
        settings_free(out->settings);
    } else if ((err = stored_read(out, &cli->why)) != ERR_NONE) {
        stored_plugin_close(out);
    }
    return cli_check(cli, err);
}

void stored_plugin_close(struct stored_plugin *stored)
{
    plan_look_close(&stored->look);
    settings_free(stored->settings);
    arena_reset(&stored->arena);
}

bool stored_plugin_is_selected(const struct args *args, struct str topic,
                               const struct attachment *a)
{
    const char *wanted_topic = args_value(args, "topic");
    const char *wanted_group = args_value(args, "group");

    if (wanted_topic == NULL && wanted_group == NULL) {
        return true;
    }
    return topic.len > 0 ? str_eq(topic, str_of(wanted_topic))
                         : str_eq(a->pattern, str_of(wanted_group));
}

struct str stored_plugin_subject(struct stored_plugin *stored, struct str topic,
                                 const struct attachment *a)
{
    if (a->stage == ATTACHMENT_SHADOW_PARTITIONER) {
        return arena_printf(&stored->arena, "%.*s (shadow)", STR_ARG(topic));
    }
    if (a->stage == ATTACHMENT_PROCESSOR) {
        return arena_printf(&stored->arena, "pipeline %.*s", STR_ARG(topic));
    }
    return topic.len > 0 ? topic
                         : arena_printf(&stored->arena, "groups %.*s",
                                        STR_ARG(a->pattern));
}

enum err stored_plugin_find_source(const struct stored_plugin *stored,
                                   struct str name, int64_t generation,
                                   const struct plugin_source **out,
                                   struct why *why)
{
    *out = plugin_sources_find(stored->look.state.plugins, name,
                               (int32_t)generation);
    return *out != NULL ? ERR_NONE
                        : why_set(why, ERR_NOT_FOUND,
                                  "generation %" PRId64
                                  " of \"%.*s\" is not stored: `tidemark "
                                  "plugin history %.*s` lists the stored ones",
                                  generation, STR_ARG(name), STR_ARG(name));
}

enum err stored_plugin_declare(struct stored_plugin *stored,
                               const struct attachment *a,
                               struct settings_plugin *out, struct why *why)
{
    const struct plugin_source *source;
    enum err err;

    *out = (struct settings_plugin){.spec = attachment_spec_of(a)};
    if (str_is_null(a->plugin)) {
        return ERR_NONE; /* groups that are exempt */
    }
    err = stored_plugin_find_source(stored, a->plugin, a->generation, &source,
                                    why);
    if (err) {
        return err;
    }
    *out = settings_stored_plugin(a, source, &stored->arena);
    return ERR_NONE;
}

enum err stored_plugin_describe(struct stored_plugin *stored, struct str topic,
                                struct settings_plugin *plugin, struct why *why)
{
    return settings_stored_describe(
        plugin, topics_find(&stored->look.state.topics, topic),
        stored->settings->limits.plugin_memory_bytes, &stored->arena, why);
}
