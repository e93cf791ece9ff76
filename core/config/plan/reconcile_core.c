/* reconcile_core.c - the table of occasions, and the age of a declaration. */
#include "config/plan/reconcile_core.h"

#include "config/plan/plan_private.h"

/* Each age is the highest that the occasion carries out; 0: none. */
static const struct reconcile_rule {
    enum reconcile_age create;      /* a topic, a view or a pipeline */
    enum reconcile_age partitioner; /* of an existing topic */
    enum reconcile_age lineup;      /* likewise; views; assignors; security */
    enum reconcile_age new_partitioner; /* of a new topic */
    enum reconcile_age new_lineup;
    enum reconcile_action otherwise;
} reconcile_rules[] = {
    [RECONCILE_SINGLE_START] = {.create = RECONCILE_EDITED,
                                .partitioner = RECONCILE_EDITED,
                                .lineup = RECONCILE_EDITED,
                                .new_partitioner = RECONCILE_EDITED,
                                .new_lineup = RECONCILE_EDITED,
                                .otherwise = RECONCILE_WARN},
    [RECONCILE_RELOAD] = {.create = RECONCILE_EDITED,
                          .partitioner = RECONCILE_EDITED,
                          .lineup = RECONCILE_EDITED,
                          .new_partitioner = RECONCILE_EDITED,
                          .new_lineup = RECONCILE_EDITED,
                          .otherwise = RECONCILE_WARN},
    [RECONCILE_CLUSTER_START] = {.create = RECONCILE_EDITED,
                                 .lineup = RECONCILE_UNSET,
                                 .new_partitioner = RECONCILE_EDITED,
                                 .new_lineup = RECONCILE_EDITED,
                                 .otherwise = RECONCILE_WARN},
    [RECONCILE_AUTO_CREATE] = {.new_partitioner = RECONCILE_UNSET,
                               .new_lineup = RECONCILE_UNSET,
                               .otherwise = RECONCILE_IGNORE},
    [RECONCILE_APPLY] = {.otherwise = RECONCILE_RUN},
};

enum reconcile_action reconcile_select(enum reconcile_occasion occasion,
                                       enum plan_kind kind, bool is_new,
                                       enum reconcile_age age)
{
    const struct reconcile_rule *rule = &reconcile_rules[occasion];
    const enum reconcile_age highest[PLAN_KINDS] = {
        [PLAN_CREATE] = rule->create,
        [PLAN_PLUGIN] = is_new ? rule->new_partitioner : rule->partitioner,
        [PLAN_SHADOW] = is_new ? rule->new_partitioner : rule->partitioner,
        [PLAN_LINEUP] = is_new ? rule->new_lineup : rule->lineup,
        [PLAN_PIPELINE] = is_new ? rule->create : rule->lineup,
        [PLAN_VIEW] = is_new ? rule->create : rule->lineup};

    if (kind == PLAN_UNMANAGED) {
        return RECONCILE_IGNORE;
    }
    if (kind == PLAN_ERROR && rule->otherwise == RECONCILE_RUN) {
        return RECONCILE_WARN;
    }
    return age <= highest[kind] ? RECONCILE_RUN : rule->otherwise;
}

/* Whether the pair only updates a plugin to edited code. An edited plugin file
 * must not replace the plugins or the options that an apply has chosen. */
static bool reconcile_updates_source(const struct plan_plugin *pair,
                                     bool is_edited)
{
    return is_edited && pair->wanted != NULL && pair->source != NULL &&
           plan_plugin_matches(pair);
}

/* Whether one plugin may change in a list that does not count as edited. */
static bool reconcile_may_replace(const struct plan_item *item,
                                  const struct plan_plugin *pair,
                                  const struct declared *declared)
{
    const struct lineup *now = item->lineup_now;
    enum declared_part source;

    if (pair->wanted == NULL) {
        return false;
    }
    /* After an upgrade, an edit cannot be told from a later apply. To append a
     * serializer is then safer than to leave out a new mask. */
    if (pair->attached == NULL) {
        return declared->is_first && item->resource == RESOURCE_TOPIC &&
               now->count > 0;
    }
    source =
        declared_item_source((int32_t)(pair->wanted - item->lineup->items));
    return reconcile_updates_source(
        pair, declared_since(declared, item->name, source) >= now->index);
}

static bool reconcile_lineup_is_edited(const struct plan_item *item,
                                       const struct declared *declared)
{
    const struct lineup *now = item->lineup_now;
    bool has_new_source = declared_since(declared, item->name,
                                         DECLARED_LINEUP_SOURCE) >= now->index;

    if (declared_since(declared, item->name, DECLARED_LINEUP) >= now->index) {
        return true;
    }
    if (plan_item_has_definition(item) &&
        !str_eq(item->definition_now, item->definition)) {
        return false;
    }
    for (size_t i = 0; i < item->plugins_count; i++) {
        if (!reconcile_may_replace(item, &item->plugins[i], declared)) {
            return false;
        }
    }
    return now->dead_letter_retention_ms ==
               item->lineup->dead_letter_retention_ms &&
           (has_new_source ||
            now->has_dead_letters == item->lineup->has_dead_letters);
}

/* now: the last attachment or detachment of the partitioner or the shadow. */
static bool reconcile_partitioner_is_edited(const struct plan_item *item,
                                            const struct declared *declared,
                                            const struct attachment *now)
{
    bool is_shadow = item->kind == PLAN_SHADOW;
    enum declared_part part =
        is_shadow ? DECLARED_SHADOW : DECLARED_PARTITIONER;
    bool has_new_source =
        declared_since(declared, item->name, declared_source_of(part)) >=
        now->index;

    return declared_since(declared, item->name, part) >= now->index ||
           reconcile_updates_source(&item->topic.partitioner, has_new_source);
}

/* Stored assignors must not keep a cluster from getting its first queues. */
static bool reconcile_adds_first_queues(const struct plan_item *item)
{
    bool adds = item->plugins_count > 0 && !lineup_has_queues(item->lineup_now);

    for (size_t i = 0; adds && i < item->plugins_count; i++) {
        const struct settings_plugin *wanted = item->plugins[i].wanted;

        adds = wanted != NULL && wanted->spec.stage == ATTACHMENT_ROUTER;
    }
    return adds;
}

enum reconcile_age reconcile_plugin_age(const struct plan_item *item,
                                        const struct state *state,
                                        const struct declared *declared)
{
    const struct attachment *now =
        !plan_item_is_partitioner(item)
            ? NULL
            : topics_find_partitioner(
                  &state->topics, item->name,
                  item->topic.partitioner.wanted->spec.stage);
    bool is_edited;

    if (plan_item_has_lineup(item) && item->lineup_now != NULL) {
        is_edited = reconcile_lineup_is_edited(item, declared);
    } else if (now != NULL) {
        is_edited = reconcile_partitioner_is_edited(item, declared, now);
    } else {
        return RECONCILE_UNSET;
    }
    if (is_edited && reconcile_adds_first_queues(item)) {
        return RECONCILE_UNSET;
    }
    return is_edited ? RECONCILE_EDITED : RECONCILE_OUTDATED;
}

bool reconcile_policy_is_edited(const struct auth_change *change,
                                const struct declared *declared,
                                int64_t auth_version)
{
    uint64_t since;

    return declared_policy_since(declared, change, &since) &&
           since >= (uint64_t)auth_version;
}

enum reconcile_action reconcile_select_policy(enum reconcile_occasion occasion,
                                              const struct policy_item *item,
                                              const struct auth *auth,
                                              const struct declared *declared,
                                              int64_t auth_version)
{
    const struct reconcile_rule *rule = &reconcile_rules[occasion];
    enum reconcile_age age = RECONCILE_OUTDATED;
    uint64_t since;

    if (item->action == POLICY_BLOCKED) {
        return RECONCILE_WARN;
    }
    /* An item that this file never had came from another one. */
    if (item->action == POLICY_UNMANAGED ||
        (item->action == POLICY_REMOVE &&
         !declared_policy_since(declared, &item->change, &since))) {
        return RECONCILE_IGNORE;
    }
    if (item->action == POLICY_ADOPT) {
        return rule->lineup >= RECONCILE_EDITED ? RECONCILE_RUN
                                                : RECONCILE_IGNORE;
    }
    /* The item is also missing if the broker runs without its file. */
    if (item->action == POLICY_REMOVE &&
        !declared_policy_is_revoked(declared, &item->change)) {
        return rule->otherwise;
    }
    if (!policy_was_set(auth, &item->change)) {
        age = RECONCILE_UNSET;
    } else if (reconcile_policy_is_edited(&item->change, declared,
                                          auth_version)) {
        age = RECONCILE_EDITED;
    }
    return age <= rule->lineup ? RECONCILE_RUN : rule->otherwise;
}

enum reconcile_action reconcile_select_alert(enum reconcile_occasion occasion,
                                             const struct alert_item *item,
                                             const struct declared *declared)
{
    uint64_t since = declared_since(declared, item->rule.name, DECLARED_ALERT);
    enum reconcile_age age = item->index == 0 ? RECONCILE_UNSET
                             : since >= (uint64_t)item->index
                                 ? RECONCILE_EDITED
                                 : RECONCILE_OUTDATED;

    return item->action == ALERT_CREATE || item->action == ALERT_CHANGE
               ? reconcile_select(occasion, PLAN_PIPELINE,
                                  item->action == ALERT_CREATE, age)
               : reconcile_rules[occasion].otherwise;
}
