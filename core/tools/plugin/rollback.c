/* rollback.c - see rollback.h. */
#include "tools/plugin/rollback.h"

#include "base/must.h"
#include "tools/cli/print.h"
#include "plugin/view/view_read.h"

#include <inttypes.h>

static void rollback_note(struct rollback *rollback,
                          const struct stored_use *use, const char *text)
{
    struct stored_plugin *stored = rollback->stored;

    print_text(
        stderr,
        arena_printf(
            &stored->arena, "note: %s: %s\n",
            stored_plugin_subject(stored, use->topic, use->attachment).ptr,
            text));
}

/* Declares the target. The history has the functions that it had when it ran.
 */
static enum err rollback_declare(struct rollback *rollback,
                                 const struct stored_use *use,
                                 struct rollback_target *target,
                                 struct settings_plugin *out, struct why *why)
{
    const struct attachment *now = use->attachment;
    struct attachment *a = &target->attachment;
    enum err err;

    if (target->is_untried) {
        a->flags &= ATTACHMENT_ALLOWS_KEY_CHANGE | ATTACHMENT_ALLOWS_UNASSIGNED;
    }
    err = stored_plugin_declare(rollback->stored, a, out, why);
    err = err ? err
              : stored_plugin_describe(rollback->stored, use->topic, out, why);
    if (err) {
        return err;
    }
    if (!target->is_untried) {
        out->spec.flags = a->flags;
    } else if ((out->spec.flags & ATTACHMENT_HAS_CODEC) != 0 &&
               out->spec.flags != now->flags) {
        return why_set(
            why, ERR_INVALID,
            "generation %" PRId32
            " encodes values, which needs the checks of `tidemark apply`: save "
            "it with `tidemark plugin show`, and declare it",
            a->generation);
    } else {
        rollback_note(rollback, use,
                      "the history has no options for this generation, so the "
                      "present ones stay");
    }
    if ((now->flags & ATTACHMENT_HAS_CODEC) != 0) {
        rollback_note(rollback, use,
                      "only new records are affected: each stored record is "
                      "decoded by the generation that encoded it");
    }
    return ERR_NONE;
}

/* *out: the earlier version of the use; NULL: it stays as it is. */
static enum err rollback_take(struct rollback *rollback,
                              const struct stored_use *use,
                              const struct settings_plugin **out,
                              struct why *why)
{
    struct stored_plugin *stored = rollback->stored;
    struct rollback_target target;
    struct settings_plugin *plugin;
    enum err err;

    *out = NULL;
    if (use->attachment->stage == ATTACHMENT_CODEC ||
        !stored_plugin_is_selected(rollback->args, use->topic,
                                   use->attachment) ||
        (use->topic.len > 0 && use->attachment->stage != ATTACHMENT_PROCESSOR &&
         topics_find(&stored->look.state.topics, use->topic) == NULL)) {
        return ERR_NONE;
    }
    rollback->selected++;
    if (!rollback_choose(&rollback->wish, use->topic, use->attachment,
                         stored->changes, &target)) {
        if (rollback->wish.change == 0) {
            rollback_note(rollback, use, "no earlier version is recorded");
        }
        return ERR_NONE;
    }
    rollback->found++;
    if (attachment_is_same(&target.attachment, use->attachment)) {
        return ERR_NONE;
    }
    plugin = ARENA_NEW(&stored->arena, struct settings_plugin);
    *out = plugin;
    err = rollback_declare(rollback, use, &target, plugin, why);
    return err ? why_wrap(
                     why, err, "%s",
                     stored_plugin_subject(stored, use->topic, use->attachment)
                         .ptr)
               : ERR_NONE;
}

/* The stored lineup as a declaration, with *items to change it. */
static struct settings_lineup *
rollback_copy_lineup(struct stored_plugin *stored, const struct lineup *now,
                     struct settings_plugin **items)
{
    struct settings_lineup *lineup =
        ARENA_NEW(&stored->arena, struct settings_lineup);

    *items = arena_array(&stored->arena, (size_t)now->count, sizeof(**items));
    for (int32_t i = 0; i < now->count; i++) {
        must(stored_plugin_declare(stored, &now->items[i], &(*items)[i],
                                   NULL) == ERR_NONE);
    }
    *lineup = (struct settings_lineup){
        .items = *items,
        .count = now->count,
        .has_dead_letters = now->has_dead_letters,
        .dead_letter_retention_ms = now->dead_letter_retention_ms};
    return lineup;
}

/* Declares the earlier versions of the uses of one topic, or of all groups. */
static enum err rollback_take_topic(struct rollback *rollback,
                                    const struct stored_use *uses, size_t count,
                                    struct settings_topic *out, struct why *why)
{
    const struct lineup *now =
        topics_find_lineup(&rollback->stored->look.state.topics, uses->topic);
    struct settings_lineup *lineup = NULL;
    struct settings_plugin *items = NULL;

    for (const struct stored_use *use = uses; use < uses + count; use++) {
        enum attachment_stage stage = use->attachment->stage;
        const struct settings_plugin *plugin;
        enum err err = rollback_take(rollback, use, &plugin, why);

        if (err) {
            return err;
        }
        if (stage == ATTACHMENT_PARTITIONER) {
            out->partitioner = plugin;
        } else if (stage == ATTACHMENT_SHADOW_PARTITIONER) {
            out->shadow = plugin;
        } else if (plugin != NULL) {
            if (lineup == NULL) {
                lineup = rollback_copy_lineup(rollback->stored, now, &items);
            }
            items[use->attachment - now->items] = *plugin;
            lineup->has_dead_letters |=
                stage == ATTACHMENT_SERIALIZER && settings_may_divert(plugin);
        }
    }
    out->serializers = lineup;
    return ERR_NONE;
}

/* A view or a pipeline keeps its definition, and gets earlier plugins. */
static void rollback_declare_topic(struct stored_plugin *stored,
                                   struct settings_topic topic)
{
    struct settings *settings = stored->settings;
    const struct topics *topics = &stored->look.state.topics;
    struct str name = str_of(topic.name);
    const struct topic *now = topics_find(topics, name);
    const struct pipeline *pipeline = pipelines_find(topics->pipelines, name);

    if (pipeline != NULL) {
        settings->pipelines[settings->pipeline_count++] =
            (struct settings_pipeline){
                .name = topic.name,
                .source_partitions = -1,
                .pipeline = pipeline,
                .definition = topics_find_lineup(topics, name)->pipeline,
                .processor = topic.serializers};
    } else if (now == NULL || !topic_is_view(now)) {
        settings->topics[settings->topic_count++] = topic;
    } else if (view_read_topic(now) != NULL) {
        settings->views[settings->view_count++] =
            (struct settings_view){.name = topic.name,
                                   .source_partitions = -1,
                                   .view = view_read_topic(now),
                                   .definition = now->view_definition,
                                   .serializers = topic.serializers};
    }
}

/* Gives stored->settings the topics, views and assignors that go back. */
static enum err rollback_declare_all(struct rollback *rollback, struct why *why)
{
    struct stored_plugin *stored = rollback->stored;
    struct settings *settings = stored->settings;
    enum err err = ERR_NONE;
    size_t end;

    settings->topics = arena_array(&stored->arena, stored->uses_count + 1,
                                   sizeof(*settings->topics));
    settings->views = arena_array(&stored->arena, stored->uses_count + 1,
                                  sizeof(*settings->views));
    settings->pipelines = arena_array(&stored->arena, stored->uses_count + 1,
                                      sizeof(*settings->pipelines));
    for (size_t first = 0; first < stored->uses_count && !err; first = end) {
        struct str name = stored->uses[first].topic;
        struct settings_topic topic = {
            .name = name.ptr, .partitions = -1, .replication_factor = -1};

        end = first + 1;
        while (end < stored->uses_count &&
               str_eq(stored->uses[end].topic, name)) {
            end++;
        }
        err = rollback_take_topic(rollback, &stored->uses[first], end - first,
                                  &topic, why);
        if (name.len == 0) {
            settings->assignors = topic.serializers;
        } else if (settings_has_partitioners(&topic) ||
                   topic.serializers != NULL) {
            rollback_declare_topic(stored, topic);
        }
    }
    return err;
}

static enum err rollback_refuse(const struct rollback *rollback,
                                struct why *why)
{
    struct str name = rollback->stored->name;

    if (rollback->selected == 0) {
        return why_set(why, ERR_NOT_FOUND,
                       "no %stopic or group uses \"%.*s\": `tidemark plugin "
                       "list` shows the plugins in use",
                       args_has(rollback->args, "topic") ||
                               args_has(rollback->args, "group")
                           ? "such "
                           : "",
                       STR_ARG(name));
    }
    if (rollback->wish.change > 0) {
        return why_set(why, ERR_NOT_FOUND,
                       "change %" PRId64
                       " attached no plugin where \"%.*s\" runs now: see "
                       "`tidemark plugin history %.*s`",
                       rollback->wish.change, STR_ARG(name), STR_ARG(name));
    }
    return why_set(why, ERR_NOT_FOUND,
                   "there is nothing to go back to: choose a generation of "
                   "`tidemark plugin history %.*s` with --generation, or "
                   "remove the plugin with `tidemark apply`",
                   STR_ARG(name));
}

enum err rollback_plan(struct rollback *rollback, struct why *why)
{
    struct stored_plugin *stored = rollback->stored;
    enum err err = rollback_declare_all(rollback, why);
    struct plan_item *items;

    if (err || rollback->found == 0) {
        return err ? err : rollback_refuse(rollback, why);
    }
    stored->look.allow_reveal = args_has(rollback->args, "allow-reveal");
    /* As for a broker: the limits of the cluster are not known here. */
    rollback->whole =
        plan_new(&(struct plan_input){.settings = stored->settings,
                                      .state = &stored->look.state,
                                      .allow_reveal = stored->look.allow_reveal,
                                      .is_for_broker = true});
    items =
        arena_array(&stored->arena, rollback->whole->count + 1, sizeof(*items));
    rollback->plan.items = items;
    for (size_t i = 0; i < rollback->whole->count; i++) {
        const struct plan_item *item = &rollback->whole->items[i];

        if (plan_item_is_partitioner(item) || plan_item_has_lineup(item)) {
            items[rollback->plan.count++] = *item;
            rollback->plan.kinds[item->kind]++;
        }
    }
    plan_look_at_usage(&stored->look, items, rollback->plan.count,
                       &stored->arena);
    return ERR_NONE;
}

void rollback_fini(struct rollback *rollback)
{
    plan_free(rollback->whole);
}
