/* settings_guard.c - cluster.id, which ties a config to one cluster. */
#include "config/settings/settings_private.h"

#include "base/uuid.h"

void settings_check_guard(struct settings_work *work)
{
    const struct setting_given *given = settings_given(work, "cluster.id");
    struct uuid id;

    /* An empty variable of the environment must not turn the guard off. */
    if (given->source != SETTING_NOT_GIVEN &&
        given->value->kind == VALUE_TEXT &&
        !uuid_parse(str_of(work->out->cluster.id), &id)) {
        complaint_add(&work->complaints, given->value->place, given->path,
                      "%s is not the id of a cluster: copy the 22 characters "
                      "from the first line of `tidemark cluster status`",
                      value_show(work->complaints.arena, given->value).ptr);
    }
}

enum err settings_allow_cluster(const struct settings *settings,
                                const char *cluster_id, struct why *why)
{
    const char *place = "cluster.id";

    if (settings->cluster.id[0] == '\0' ||
        strcmp(settings->cluster.id, cluster_id) == 0) {
        return ERR_NONE;
    }
    for (size_t i = 0; i < settings->origin_count; i++) {
        if (strcmp(settings->origins[i].name, "cluster.id") == 0) {
            place = settings->origins[i].text;
        }
    }
    return why_set(why, ERR_INVALID,
                   "%s: this config is for the cluster %s, but the broker "
                   "belongs to the cluster %s: use another config or broker, "
                   "or change cluster.id",
                   place, settings->cluster.id, cluster_id);
}
