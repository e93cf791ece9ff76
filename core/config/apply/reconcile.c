/* reconcile.c - runs rounds until no selected item is left:
 *
 *   reconcile_round: compares, and picks the items of the earliest phase
 *   reconcile_try, on a plugin thread: do the plugins fit their topics?
 *   steps_preflight, in a reload: can every broker load them?
 *   reconcile_subjects, once: the schemas
 *   reconcile_policy_start_early, once: the revocations that must come first
 *   steps_run_start -> reconcile_ran: counts, logs, starts the next round
 *
 * Each round compares again. So if another broker was first, the item vanishes
 * or is selected anew against that broker's change. */
#include "config/apply/reconcile_private.h"

#include "base/escape.h"
#include "base/mem.h"
#include "base/trace.h"
#include "config/apply/step_of_item.h"
#include "config/apply/steps_preflight.h"
#include "config/settings/settings_create.h"
#include "config/plan/policy_order_core.h"

enum {
    RECONCILE_RETRY_MS = 20,
    RECONCILE_CONFLICTS_MAX = 100,
    RECONCILE_CREATOR_ROUNDS = 25,
};

static void reconcile_round(struct reconcile *reconcile);

static const struct state *reconcile_state(const struct reconcile *reconcile)
{
    return controller_state(reconcile->options.controller);
}

static bool reconcile_is_start(const struct reconcile *reconcile)
{
    return reconcile->options.occasion == RECONCILE_SINGLE_START ||
           reconcile->options.occasion == RECONCILE_CLUSTER_START;
}

/* Whether a topic that does not exist must not be created. */
static bool reconcile_stays_deleted(const struct reconcile *reconcile,
                                    struct str name)
{
    const struct reconcile_topic *topic = map_find(&reconcile->topics, name);

    return topic == NULL ||
           (topic->deleted_at > 0 &&
            topic->deleted_at > declared_since(reconcile->options.declared,
                                               name, DECLARED_TOPIC));
}

/* The settings have warned of it. The topic still gets its serializers, because
 * a client may create it. */
static bool reconcile_has_months(const struct plan_item *item)
{
    return (item->kind == PLAN_CREATE || item->kind == PLAN_CONFIGS) &&
           item->topic.wanted != NULL && item->topic.wanted->has_months;
}

/* Whether the item belongs to a run at another feature level. */
static bool reconcile_is_of_other_level(const struct reconcile *reconcile,
                                        const struct plan_item *item)
{
    int awaited = reconcile->result.awaited_level;

    switch (item->resource) {
    case RESOURCE_VIEW:
        return awaited == STATE_SCHEMA_OF_FEATURES;
    case RESOURCE_PIPELINE:
        return awaited > 0;
    case RESOURCE_GROUPS:
        if (reconcile->options.settings->has_queues) {
            return awaited > 0;
        }
        break;
    case RESOURCE_TOPIC:
    case RESOURCE_DEFAULTS:
        break;
    }
    return reconcile->options.only_views;
}

static enum reconcile_action reconcile_judge(const struct reconcile *reconcile,
                                             const struct plan_item *item)
{
    bool stays_deleted = item->kind != PLAN_ERROR && plan_item_is_new(item) &&
                         reconcile_stays_deleted(reconcile, item->name);
    bool creates = item->kind == PLAN_CREATE ||
                   (plan_item_has_definition(item) && plan_item_is_new(item));
    enum reconcile_age age =
        stays_deleted ? RECONCILE_OUTDATED : RECONCILE_UNSET;
    enum reconcile_action action;

    if (map_find(&reconcile->finished[item->kind], item->name) != NULL ||
        (stays_deleted && !creates) || reconcile_has_months(item) ||
        reconcile_is_of_other_level(reconcile, item)) {
        return RECONCILE_IGNORE;
    }
    if (!creates &&
        (plan_item_is_partitioner(item) || plan_item_has_lineup(item))) {
        age = reconcile_plugin_age(item, reconcile_state(reconcile),
                                   reconcile->options.declared);
    }
    action =
        reconcile_select(reconcile->options.occasion, item->kind,
                         map_find(&reconcile->topics, item->name) != NULL, age);
    /* Only `tidemark apply` has flags. */
    return action == RECONCILE_RUN && item->needs != NULL ? RECONCILE_WARN
                                                          : action;
}

/* The phase of a selected item; RECONCILE_PHASES: it cannot run now. */
static enum reconcile_phase
reconcile_phase_of(const struct reconcile *reconcile,
                   const struct plan_item *item)
{
    if (item->kind == PLAN_CREATE) {
        return RECONCILE_TOPICS;
    }
    if (item->kind == PLAN_PIPELINE) {
        return RECONCILE_PIPELINES;
    }
    if (item->kind == PLAN_VIEW && plan_item_is_new(item)) {
        return RECONCILE_VIEWS;
    }
    if (plan_item_is_new(item)) {
        return item->kind == PLAN_LINEUP ? RECONCILE_SERIALIZERS
                                         : RECONCILE_PHASES;
    }
    return reconcile->options.occasion == RECONCILE_RELOAD &&
                   map_find(&reconcile->topics, item->name) == NULL
               ? RECONCILE_FIRST
               : RECONCILE_PLUGINS;
}

/* A new topic gets its kept partitioner, unless the file has a newer one that
 * the plan accepts. */
static bool reconcile_prefers_kept(const struct reconcile *reconcile,
                                   const struct plan *plan, struct str name)
{
    for (size_t i = 0; i < plan->count; i++) {
        if (plan->items[i].kind == PLAN_ERROR &&
            str_eq(plan->items[i].name, name) &&
            str_eq(str_of(plan->items[i].part), STR_LIT("partitioner"))) {
            return true;
        }
    }
    if (topics_find_partitioner(&reconcile_state(reconcile)->topics, name,
                                ATTACHMENT_PARTITIONER) == NULL) {
        return false;
    }
    for (size_t i = 0; i < plan->count; i++) {
        const struct plan_item *item = &plan->items[i];

        if (item->kind == PLAN_PLUGIN && str_eq(item->name, name)) {
            return reconcile_judge(reconcile, item) != RECONCILE_RUN;
        }
    }
    return true;
}

static void reconcile_add(struct reconcile *reconcile, const struct plan *plan,
                          const struct plan_item *item)
{
    struct steps_run *run = &reconcile->run;
    struct reconcile_change *change = &reconcile->changes[run->count];
    const struct topics *topics = &reconcile_state(reconcile)->topics;
    const struct topic *topic =
        topics_find(topics, plan_item_stored_topic(item));
    const struct reconcile_topic *missing =
        map_find(&reconcile->topics, item->name);
    const struct attachment *before = item->topic.partitioner.attached;
    struct why why;

    change->step = &run->steps[run->count++];
    *change->step = step_of_item(item, &reconcile->round);
    change->kind = item->kind;
    change->owner = plan_item_owner(item);
    change->partitions =
        topic == NULL
            ? 0
            : plan_item_partitions(item, topic, topic->partitions_count);
    if (plan_item_has_lineup(item)) {
        change->plugins = item->lineup->items;
        change->plugins_count = item->lineup->count;
        change->before_count = lineup_count(item->lineup_now);
        before = lineup_at(item->lineup_now, 0);
    } else if (plan_item_is_partitioner(item)) {
        change->plugins = item->topic.partitioner.wanted;
        change->plugins_count = 1;
        change->before_count = before != NULL;
    } else if (missing->lacks_serializers) {
        change->step->err = ERR_INVALID;
        change->step->error =
            STR_LIT("serializers could not be stored, see above");
    } else if (reconcile_prefers_kept(reconcile, plan, item->name)) {
        settings_create_add_partitioner(NULL, &reconcile->round,
                                        &change->step->to.create);
    } else {
        change->plugins = item->topic.wanted->partitioner;
        change->plugins_count = change->plugins != NULL;
    }
    if (plan_must_wait(plan_change_of(item, topics), &reconcile->unapplied,
                       &why)) {
        change->step->err = ERR_INVALID;
        change->step->error = arena_str(&reconcile->round, str_of(why.text));
    }
    change->before = arena_array(&reconcile->round,
                                 (size_t)change->before_count, sizeof(*before));
    for (int32_t i = 0; i < change->before_count; i++) {
        change->before[i] = attachment_copy(&before[i], &reconcile->round);
    }
}

/* Notes the views, and the topics' serializers, that the settings have skipped
 * because of an error. The plan has no items for them. */
static void reconcile_note_skipped(struct reconcile *reconcile)
{
    const struct settings *settings = reconcile->options.settings;
    const struct topics *topics = &reconcile_state(reconcile)->topics;

    for (const struct settings_skipped *at = settings->skipped; at != NULL;
         at = at->next) {
        struct lineage_node node = {.resource = RESOURCE_TOPIC,
                                    .name = str_of(at->topic)};
        const struct settings_topic *wanted =
            settings_find_topic(settings, node.name);
        const struct topic *stored = topics_find(topics, node.name);

        if (stored != NULL && topic_is_view(stored)) {
            node.resource = RESOURCE_VIEW;
            node.source = stored->view_of;
            plan_unapplied_add(&reconcile->unapplied, node);
        } else if (wanted != NULL && wanted->serializers == NULL) {
            plan_unapplied_add(&reconcile->unapplied, node);
        }
    }
}

/* Notes the stored views that differ from the file, and the serializers that
 * still differ after this round. phases: one for each item. */
static void reconcile_note_unapplied(struct reconcile *reconcile,
                                     const struct plan *plan,
                                     const enum reconcile_phase *phases)
{
    plan_unapplied_clear(&reconcile->unapplied);
    reconcile_note_skipped(reconcile);
    for (size_t i = 0; i < plan->count; i++) {
        const struct plan_item *item = &plan->items[i];

        if ((item->resource == RESOURCE_VIEW && !plan_item_is_new(item)) ||
            (item->kind == PLAN_LINEUP && phases[i] != reconcile->phase)) {
            plan_unapplied_add_item(&reconcile->unapplied, item);
        }
    }
}

/* Whether a guard keeps the broker from a change that it would make otherwise.
 */
static bool reconcile_is_refused(const struct reconcile *reconcile,
                                 const struct plan_item *item)
{
    struct plan_item allowed = *item;

    if (item->kind == PLAN_ERROR) {
        return item->resource != RESOURCE_TOPIC ||
               str_eq(str_of(item->part), STR_LIT("partitioner")) ||
               str_eq(str_of(item->part), STR_LIT("dead_letter"));
    }
    allowed.needs = NULL;
    return reconcile_judge(reconcile, &allowed) == RECONCILE_RUN;
}

/* Each round notes a refusal again, because its own steps may have ended it. */
static void reconcile_report(struct reconcile *reconcile,
                             const struct plan_item *item, size_t *warnings)
{
    struct str reason = item->kind == PLAN_ERROR ? item->why : item->reveals;

    if (!reconcile->has_warned) {
        reconcile_log_difference(item, warnings);
    }
    if (reconcile_is_refused(reconcile, item)) {
        controller_note_refusal(
            reconcile->options.controller, item->name,
            arena_printf(&reconcile->round, "%s %.*s: %s",
                         resource_noun(item->resource), STR_ARG(item->name),
                         reason.len > 0
                             ? escape_text(&reconcile->round, reason).ptr
                             : "it would delete records"));
    }
}

/* Makes the steps of the earliest phase that has selected items. The first call
 * also warns about the items that are not selected. */
static void reconcile_pick(struct reconcile *reconcile, const struct plan *plan)
{
    struct arena *arena = &reconcile->round;
    enum reconcile_phase *phases =
        arena_array(arena, plan->count, sizeof(*phases));
    size_t counts[RECONCILE_PHASES + 1] = {0};
    size_t warnings = 0;
    size_t count;

    reconcile->phase = RECONCILE_PIPELINES;
    for (size_t i = 0; i < plan->count; i++) {
        const struct plan_item *item = &plan->items[i];
        enum reconcile_action action = reconcile_judge(reconcile, item);

        if (action == RECONCILE_WARN) {
            reconcile_report(reconcile, item, &warnings);
        }
        if (action == RECONCILE_RUN && !reconcile->has_warned) {
            reconcile_log_warnings(item);
        }
        phases[i] = action == RECONCILE_RUN
                        ? reconcile_phase_of(reconcile, item)
                        : RECONCILE_PHASES;
        counts[phases[i]]++;
        reconcile->phase = MIN(reconcile->phase, phases[i]);
    }
    reconcile_log_remedy(reconcile->options.settings, warnings);
    reconcile->has_warned = true;

    reconcile_note_unapplied(reconcile, plan, phases);
    count = counts[reconcile->phase];
    reconcile->changes = arena_array(arena, count, sizeof(*reconcile->changes));
    reconcile->run.steps = arena_array(arena, count, sizeof(struct step));
    reconcile->run.count = 0;
    for (size_t i = 0; i < plan->count; i++) {
        if (phases[i] == reconcile->phase) {
            reconcile_add(reconcile, plan, &plan->items[i]);
        }
    }
}

/* A broker of a cluster starts even if it could not attach serializers. It must
 * not store unchecked records then, also if a client creates the topic. */
static void reconcile_bar_unguarded(const struct reconcile *reconcile)
{
    const struct topics *topics = &reconcile_state(reconcile)->topics;
    struct str name;
    void *value;
    size_t at = 0;

    while (map_next(&reconcile->finished[PLAN_LINEUP], &at, &name, &value)) {
        const struct settings_topic *wanted =
            settings_find_topic(reconcile->options.settings, name);

        if (wanted != NULL && wanted->serializers->count > 0 &&
            topics_find_lineup(topics, name) == NULL &&
            map_find(&reconcile->ordered, name) == NULL) {
            plugin_manager_bar(reconcile->options.plugins, name);
            trace(TRACE_ERROR,
                  "topic \"%s\" refuses records until it has its serializers, "
                  "or until you remove them and send SIGHUP",
                  wanted->name);
        }
    }
}

/* With the defaults, a declared queue could skip, drop or reorder records. */
static void reconcile_bar_queues(const struct reconcile *reconcile)
{
    const struct settings *settings = reconcile->options.settings;
    const struct lineup *now = state_assignors(reconcile_state(reconcile));
    bool lacks = settings->has_queues && !lineup_has_queues(now);
    bool failed =
        settings->assignors == NULL ||
        map_find(&reconcile->finished[PLAN_LINEUP], STR_LIT("")) != NULL;

    if (lacks && failed) {
        trace(TRACE_ERROR, "share groups get no records until `groups` is "
                           "applied: correct the error above, and send SIGHUP");
    }
    controller_await_queues(
        reconcile->options.controller,
        lacks && (failed || reconcile->result.awaited_level > 0)
            ? lineup_index(now) + 1
            : 0);
}

static void reconcile_settled(void *arg)
{
    struct reconcile *reconcile = arg;

    for (size_t i = 0; i < PLAN_KINDS; i++) {
        map_fini(&reconcile->finished[i]);
    }
    map_fini(&reconcile->topics);
    map_fini(&reconcile->ordered);
    map_fini(&reconcile->changed);
    arena_reset(&reconcile->round);
    arena_reset(&reconcile->arena);
    if (reconcile->result.is_refused ||
        reconcile->options.occasion == RECONCILE_AUTO_CREATE) {
        plan_unapplied_clear(&reconcile->unapplied);
        reconcile->options.done(reconcile->options.arg, &reconcile->result);
    } else {
        reconcile_policy_start(&reconcile->options, &reconcile->result,
                               reconcile->unapplied);
    }
    mem_free(reconcile);
}

static void reconcile_end(struct reconcile *reconcile)
{
    if (reconcile_is_start(reconcile)) {
        reconcile_bar_unguarded(reconcile);
    } else if (reconcile->options.occasion == RECONCILE_RELOAD &&
               reconcile->result.errors == 0) {
        plugin_manager_lift_bars(reconcile->options.plugins);
    }
    if (reconcile->options.occasion != RECONCILE_AUTO_CREATE &&
        !reconcile->result.is_refused) {
        reconcile_bar_queues(reconcile);
    }
    plugin_manager_settle(reconcile->options.plugins, reconcile_settled,
                          reconcile);
}

static void reconcile_fail_topic(const struct reconcile *reconcile,
                                 const struct step *step)
{
    const struct reconcile_options *options = &reconcile->options;
    struct why why;

    (void)why_set(&why, step->err, "cannot create topic \"%s\" of %s: %s",
                  step->topic.ptr, reconcile_log_path(options->settings),
                  step->error.ptr);
    if (reconcile_is_start(reconcile)) {
        options->failed(options->failed_arg, &why);
    } else {
        trace(TRACE_ERROR, "%s", why.text);
    }
}

static void reconcile_fail_plugins(struct reconcile *reconcile,
                                   const struct reconcile_change *change)
{
    const struct step *step = change->step;
    struct reconcile_topic *missing = map_find(&reconcile->topics, step->topic);
    struct why why;

    reconcile->result.errors++;
    reconcile_log_error(change);
    if (step->kind != STEP_LINEUP || step->resource != RESOURCE_TOPIC) {
        return;
    }
    if (missing != NULL) {
        missing->lacks_serializers = true;
    }
    if (reconcile_is_start(reconcile) && change->partitions > 0 &&
        change->before_count == 0) {
        (void)why_set(&why, ERR_INVALID,
                      "topic \"%s\" did not get its serializers: correct the "
                      "error above, or remove them",
                      step->topic.ptr);
        reconcile->options.failed(reconcile->options.failed_arg, &why);
    }
}

/* Counts and logs a step that will not be tried again. */
static void reconcile_finish(struct reconcile *reconcile,
                             const struct reconcile_change *change)
{
    const struct step *step = change->step;
    enum plan_kind kind = change->kind;
    struct reconcile_result *result = &reconcile->result;

    map_put(&reconcile->finished[kind], step->topic, reconcile);
    if (step->kind == STEP_CREATE) {
        /* The step also fails if only the topic's dead letters are missing. */
        if (step->err != ERR_NONE &&
            topics_find(&reconcile_state(reconcile)->topics, step->topic) ==
                NULL) {
            reconcile_fail_topic(reconcile, step);
            return;
        }
        result->topics++;
    }
    if (step->err == ERR_KEEPS_ORDER) {
        map_put(&reconcile->ordered, step->topic, reconcile);
        trace(TRACE_WARN, "%s: %s; it keeps its %s until then",
              reconcile_log_path(reconcile->options.settings), step->error.ptr,
              step->kind == STEP_LINEUP ? "serializers" : "partitioner");
    } else if (step->err != ERR_NONE) {
        reconcile_fail_plugins(reconcile, change);
    } else if (step->kind != STEP_CREATE || step->has_changed) {
        result->partitioners += step->kind != STEP_LINEUP;
        result->views += kind == PLAN_VIEW;
        result->pipelines += kind == PLAN_PIPELINE;
        result->lineups +=
            kind == PLAN_LINEUP && reconcile->phase != RECONCILE_SERIALIZERS;
        reconcile_log_change(change);
    }
}

/* Whether the step failed because another change of its topic came first. */
static bool reconcile_is_conflict(const struct step *step)
{
    return step->is_outdated || step->err == ERR_BUSY ||
           step->err == ERR_TOPIC_ALREADY_EXISTS;
}

static bool reconcile_may_retry(const struct reconcile *reconcile,
                                const struct step *step)
{
    if (step->err == ERR_NOT_CONTROLLER || step->err == ERR_UNKNOWN_OUTCOME) {
        return reconcile_is_start(reconcile) &&
               !*reconcile->options.is_stopping;
    }
    return step->is_left_out ||
           (reconcile_is_conflict(step) &&
            reconcile->conflicts < RECONCILE_CONFLICTS_MAX);
}

static void reconcile_retry(struct env_timer *timer)
{
    reconcile_round(container_of(timer, struct reconcile, retry));
}

/* Lets another change finish, and then compares again. */
static void reconcile_yield(struct reconcile *reconcile)
{
    reconcile->conflicts++;
    env_timer_set(reconcile->env, &reconcile->retry, RECONCILE_RETRY_MS);
}

static void reconcile_ran(struct steps_run *run)
{
    struct reconcile *reconcile = container_of(run, struct reconcile, run);
    struct reconcile_result *result = &reconcile->result;
    bool has_conflict = false;

    for (size_t i = 0; i < run->count; i++) {
        if (reconcile_may_retry(reconcile, &run->steps[i])) {
            has_conflict |= reconcile_is_conflict(&run->steps[i]);
        } else {
            reconcile_finish(reconcile, &reconcile->changes[i]);
        }
    }
    result->is_refused =
        reconcile->phase == RECONCILE_FIRST && result->errors > 0 &&
        result->partitioners + result->lineups + result->views +
                result->rights + result->schemas ==
            0;
    if (result->is_refused) {
        reconcile_end(reconcile);
    } else if (has_conflict) {
        reconcile_yield(reconcile);
    } else {
        reconcile_round(reconcile);
    }
}

/* The settings have loaded each plugin with the declared number of partitions.
 * An existing topic may have another number. */
static void reconcile_try(struct work *work)
{
    struct reconcile *reconcile = container_of(work, struct reconcile, work);

    for (size_t i = 0; i < reconcile->run.count; i++) {
        const struct reconcile_change *change = &reconcile->changes[i];
        struct why why = {""};

        if (change->partitions > 0 &&
            settings_try_plugins(reconcile->options.settings, &change->owner,
                                 change->plugins, change->plugins_count,
                                 change->partitions, &why) != ERR_NONE) {
            change->step->err = ERR_INVALID;
            change->step->error =
                arena_str(&reconcile->round, str_of(why.text));
        }
    }
}

/* A start goes on after a failure, because its topics need their serializers.
 */
static void reconcile_revoked(void *arg, const struct reconcile_result *early)
{
    struct reconcile *reconcile = arg;

    map_fini(&reconcile->changed);
    reconcile->result.rights = early->rights;
    reconcile->options.auth_version = early->auth_version;
    if (early->is_refused && !reconcile_is_start(reconcile)) {
        reconcile->result.is_refused = true;
        reconcile->result.errors++;
        reconcile_end(reconcile);
    } else {
        steps_run_start(&reconcile->run);
    }
}

static void reconcile_run_steps(struct reconcile *reconcile)
{
    if (reconcile->result.is_refused) {
        reconcile_end(reconcile);
    } else if (map_count(&reconcile->changed) > 0) {
        struct reconcile_options options = reconcile->options;

        options.done = reconcile_revoked;
        options.arg = reconcile;
        reconcile_policy_start_early(&options, &reconcile->changed);
    } else {
        steps_run_start(&reconcile->run);
    }
}

/* A plugin that cannot be loaded refuses a whole reload. */
static void reconcile_run(struct steps_run *run)
{
    struct reconcile *reconcile = container_of(run, struct reconcile, run);

    for (size_t i = 0; i < reconcile->run.count; i++) {
        if (reconcile->phase == RECONCILE_FIRST &&
            reconcile->run.steps[i].err != ERR_NONE) {
            reconcile_fail_plugins(reconcile, &reconcile->changes[i]);
            reconcile->result.is_refused = true;
        }
    }
    reconcile_subjects(reconcile, reconcile_run_steps);
}

/* A start or a client does not wait for other brokers. It must attach a topic's
 * first serializers even if one of those cannot load them. */
static void reconcile_preflight(struct reconcile *reconcile)
{
    if (reconcile->options.occasion == RECONCILE_RELOAD) {
        steps_preflight(&reconcile->run, reconcile_run);
    } else {
        reconcile_run(&reconcile->run);
    }
}

static void reconcile_tried(struct work *work)
{
    reconcile_preflight(container_of(work, struct reconcile, work));
}

/* In a new cluster, another broker may have just created a topic, and attaches
 * its shadow next, or below level 10 its partitioner. This broker should not be
 * ready before that. */
static bool reconcile_awaits_creator(const struct reconcile *reconcile,
                                     const struct plan *plan)
{
    if (reconcile->options.occasion != RECONCILE_CLUSTER_START ||
        controller_starts(reconcile->options.controller) > 1 ||
        reconcile->conflicts >= RECONCILE_CREATOR_ROUNDS) {
        return false;
    }
    for (size_t i = 0; i < plan->count; i++) {
        const struct plan_item *item = &plan->items[i];

        if (plan_item_is_partitioner(item) &&
            item->topic.partitioner.attached == NULL &&
            reconcile_judge(reconcile, item) == RECONCILE_WARN) {
            return true;
        }
    }
    return false;
}

static void reconcile_round(struct reconcile *reconcile)
{
    struct plan *plan =
        plan_new(&(struct plan_input){.settings = reconcile->options.settings,
                                      .state = reconcile_state(reconcile),
                                      .is_for_broker = true,
                                      .look = reconcile_guard_held,
                                      .arg = &reconcile->options});

    arena_reset(&reconcile->round);
    if (reconcile_awaits_creator(reconcile, plan)) {
        plan_free(plan);
        reconcile_yield(reconcile);
        return;
    }
    if (!reconcile->has_warned &&
        reconcile->options.occasion != RECONCILE_AUTO_CREATE &&
        reconcile_state(reconcile)->schema_version >=
            STATE_SCHEMA_OF_FEATURES) {
        reconcile->changed =
            policy_order_find_changed(plan, reconcile_state(reconcile));
    }
    reconcile_pick(reconcile, plan);
    plan_free(plan);
    if (reconcile->run.count == 0) {
        reconcile_subjects(reconcile, reconcile_end);
    } else if (reconcile->phase == RECONCILE_TOPICS) {
        reconcile_preflight(reconcile);
    } else {
        reconcile->work = (struct work){.run = reconcile_try,
                                        .done = reconcile_tried,
                                        .key = (uint64_t)(uintptr_t)reconcile};
        env_compute(reconcile->env, &reconcile->work);
    }
}

void reconcile_start(const struct reconcile_options *options)
{
    struct reconcile *reconcile = MEM_NEW(struct reconcile);
    int level = (int)controller_state(options->controller)->schema_version;

    reconcile->options = *options;
    if (options->occasion == RECONCILE_RELOAD) {
        controller_forget_refusal(options->controller);
    }
    if (options->occasion != RECONCILE_AUTO_CREATE) {
        reconcile_append_alerts(&reconcile->options);
        reconcile_watch_exposure(&reconcile->options);
    }
    reconcile->env = loop_env(controller_loop(options->controller));
    reconcile->unapplied.cause = PLAN_NOT_SELECTED;
    reconcile->retry.fire = reconcile_retry;
    reconcile->run = (struct steps_run){
        .options = {.controller = options->controller,
                    .plugins = options->plugins,
                    .net = options->net,
                    .topic_defaults =
                        settings_create_defaults(options->settings)},
        .arena = &reconcile->round,
        .done = reconcile_ran};
    reconcile->has_subjects = options->occasion != RECONCILE_AUTO_CREATE &&
                              options->settings->subject_count > 0;
    if (reconcile->has_subjects && level < REGISTRY_LEVEL) {
        reconcile_log_level(options->settings, "schemas", REGISTRY_LEVEL,
                            level);
        reconcile->result.awaited_level = REGISTRY_LEVEL;
        reconcile->has_subjects = false;
    }
    if (reconcile->has_subjects && options->awaits_source) {
        trace(TRACE_INFO,
              "the schemas of %s wait until the source of each new mirror has "
              "answered, so that they get its ids",
              reconcile_log_path(options->settings));
        reconcile->result.awaits_source = true;
        reconcile->has_subjects = false;
    }
    if (options->occasion != RECONCILE_AUTO_CREATE &&
        options->settings->pipeline_count > 0 &&
        level < STATE_SCHEMA_OF_PIPELINES) {
        reconcile_log_level(options->settings, "pipelines",
                            STATE_SCHEMA_OF_PIPELINES, level);
        reconcile->result.awaited_level = STATE_SCHEMA_OF_PIPELINES;
    }
    if (options->occasion != RECONCILE_AUTO_CREATE &&
        options->settings->has_queues && level < STATE_SCHEMA_OF_QUEUES) {
        reconcile_log_level(options->settings, "queues", STATE_SCHEMA_OF_QUEUES,
                            level);
        trace(TRACE_WARN, "until then, no change of `groups` is applied, and "
                          "the stored assignors stay in use");
        reconcile->result.awaited_level = STATE_SCHEMA_OF_QUEUES;
    }
    if (options->occasion != RECONCILE_AUTO_CREATE &&
        options->settings->view_count > 0 && level < STATE_SCHEMA_OF_FEATURES) {
        reconcile_log_level(options->settings, "views",
                            STATE_SCHEMA_OF_FEATURES, level);
        reconcile->result.awaited_level = STATE_SCHEMA_OF_FEATURES;
    }
    if (options->occasion != RECONCILE_AUTO_CREATE) {
        reconcile_log_topic_levels(options->settings, level);
    }
    reconcile_find_missing(reconcile, reconcile_round);
}
