/* plan_look.c - what the state of a cluster does not tell about a difference.
 *
 * Each question costs a pass over a table or a folder, so it is asked only if
 * the plan has an item of its kind. */
#include "config/trial/plan_look_private.h"

#include "base/mem.h"
#include "cluster/controller/plugin_attach_core.h"
#include "io/loop/cluster_time.h"

enum err plan_look_open(struct plan_look *look, const char *folder,
                        struct settings *settings,
                        const struct plan_asker *asker, struct why *why)
{
    char *path = mem_printf("%s/meta.db", folder);
    struct topic_settings defaults = settings_topic_defaults(settings);
    enum err err = ERR_NONE;

    *look = (struct plan_look){.folder = folder,
                               .settings = settings,
                               .now_ms = cluster_time_now_ms(),
                               .asker = asker};
    if (asker != NULL) {
        err = plan_running_read(look, settings, &defaults, why);
    }
    state_init(&look->state, &defaults);
    if (err == ERR_NONE) {
        err = asker != NULL ? asker->open_meta(folder, &look->db, why)
                            : db_open_reader(path, &look->db, why);
    }
    mem_free(path);
    if (err == ERR_NONE) {
        err = db_load(look->db, &look->state, why);
        look->registry = registry_ref(look->state.registry);
    }
    if (err != ERR_NONE) {
        plan_look_close(look);
    }
    return err;
}

void plan_look_close(struct plan_look *look)
{
    if (look->db != NULL) {
        db_abandon(look->db);
    }
    registry_unref(look->registry);
    look->registry = NULL;
    state_fini(&look->state);
    map_fini(&look->legacy);
    arena_reset(&look->arena);
}

struct subjects_plan plan_look_at_subjects(struct plan_look *look,
                                           bool allow_delete)
{
    registry_unref(look->registry);
    look->registry = NULL;
    return subjects_compare(
        &(struct subjects_input){.settings = look->settings,
                                 .registry = look->state.registry,
                                 .level = (int)look->state.schema_version,
                                 .allow_delete = allow_delete,
                                 .lacks_mirrors = plan_look_lacks_mirrors(look),
                                 .after = &look->registry},
        &look->arena);
}

/* A plugin was loaded with the partitions that the file gives the topic. Where
 * it says nothing, the topic has its own. */
static void look_try_plugin(const struct plan_look *look,
                            struct plan_item *item, struct arena *arena)
{
    const struct topic *topic =
        topics_find(&look->state.topics, plan_item_stored_topic(item));
    struct settings_owner owner = plan_item_owner(item);
    const struct settings_lineup *lineup = item->lineup;
    struct why why = {{0}};

    if (topic != NULL &&
        settings_try_plugins(
            look->settings, &owner,
            lineup == NULL ? item->topic.partitioner.wanted : lineup->items,
            lineup == NULL ? 1 : lineup->count,
            plan_item_partitions(
                item, topic, MAX(topic->partitions_count, owner.partitions)),
            &why) != ERR_NONE) {
        item->kind = PLAN_ERROR;
        item->why = arena_printf(arena, "%s", why.text);
    }
}

/* So that a trial reads fields as the plugin will. */
static void look_note_legacy_fields(struct plan_look *look,
                                    const struct plan_item *item)
{
    for (size_t i = 0; i < item->chain_count; i++) {
        const struct plan_plugin *pair = &item->chain[i];
        uintptr_t address = (uintptr_t)pair->wanted;
        char digest[PLUGIN_ATTACH_DIGEST_BYTES];

        if (pair->source == NULL || pair->digest == NULL ||
            !pair->attached->has_legacy_fields) {
            continue;
        }
        plugin_attach_digest(pair->source->files, pair->source->files_count,
                             digest);
        if (attachment_spec_keeps_legacy_fields(
                &pair->wanted->spec, pair->attached, look->state.plugins,
                strcmp(digest, pair->digest) != 0)) {
            (void)map_put(&look->legacy, str_sub(&address, sizeof(address)),
                          look);
        }
    }
}

void plan_look_at(void *arg, struct plan_item *items, size_t count,
                  struct arena *arena)
{
    struct plan_look *look = arg;

    for (size_t i = 0; i < count; i++) {
        if (plan_item_is_partitioner(&items[i]) ||
            plan_item_has_lineup(&items[i])) {
            look_try_plugin(look, &items[i], arena);
        }
        look_note_legacy_fields(look, &items[i]);
        plan_narrow_check(look, &items[i], arena);
        plan_tier_check(look, &items[i], arena);
        plan_slips_warn(look, &items[i], arena);
    }
    plan_memory_warn(look, items, count, arena);
    plan_look_at_history(look, items, count, arena);
    plan_look_at_usage(look, items, count, arena);
    plan_held_guard(look, items, count, arena);
}
