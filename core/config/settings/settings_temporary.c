/* settings_temporary.c - the settings of `serve --temporary`.
 *
 * Tests often use the config of production for its topics and plugins. Their
 * broker must not take its ports, join its cluster, run its mirrors or become
 * the owner of its store. It keeps the schema registry, on a free port. */
#include "config/settings/settings_take.h"

#include "base/synonym.h"

static bool settings_declares_registry(const struct settings_work *work)
{
    for (size_t i = 0; i < work->listener_count; i++) {
        const struct value *value =
            work->listeners[i].fields[LISTENER_REGISTRY].value;

        if (value != NULL && (value->kind == VALUE_BOOL
                                  ? value->flag
                                  : value->kind == VALUE_TEXT &&
                                        synonym_means(value->text, "true"))) {
            return true;
        }
    }
    return false;
}

static void settings_drop_tier(struct settings_work *work)
{
    bool has_tier = false;

    for (size_t i = 0; i < settings_scalar_count; i++) {
        if (strncmp(settings_scalars[i].path, "tier.", strlen("tier.")) == 0) {
            has_tier |= work->scalars[i].source != SETTING_NOT_GIVEN;
            work->scalars[i] = (struct setting_given){0};
        }
    }
    if (has_tier) {
        complaint_add(
            &work->warnings, (struct value_place){work->input->config_path, 0},
            NULL,
            "a temporary broker ignores the table tier; declared "
            "topics tier to its data folder, or to --set tier.folder=FOLDER");
    }
}

void settings_take_temporary(struct settings_work *work)
{
    bool has_ignored = work->listener_count > 0;

    for (size_t i = 0; i < settings_scalar_count; i++) {
        if (strncmp(settings_scalars[i].path, "cluster.", strlen("cluster.")) ==
                0 ||
            strcmp(settings_scalars[i].path, "mirrors") == 0) {
            has_ignored |= work->scalars[i].source != SETTING_NOT_GIVEN;
            work->scalars[i] = (struct setting_given){0};
        }
    }
    if (has_ignored) {
        complaint_add(
            &work->warnings, (struct value_place){work->input->config_path, 0},
            NULL,
            "a temporary broker ignores the tables listeners and "
            "cluster; --set still changes them. It runs no mirrors, and "
            "serves a declared registry on a free port");
    }
    settings_drop_tier(work);
    work->keeps_registry = settings_declares_registry(work);
    memset(work->listeners, 0, sizeof(work->listeners));
    work->listener_count = 0;
    work->out->is_temporary = true;
    if (!work->input->reads_secrets) {
        return; /* a plan would report the values below as not in force */
    }
    settings_take_set(work, "listeners.1.bind=127.0.0.1:0");
    settings_take_set(work, "coordinator.initial_rebalance_delay=0");
}
