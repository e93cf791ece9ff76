/* reconcile_policy.c - brings the security of a broker's own config into the
 * metadata:
 *
 *   policy_round: takes the stored facts of this moment
 *   policy_select, on a plugin thread: compares, selects, salts passwords
 *   policy_change_start -> policy_changed: after a conflict, the next round */
#include "config/apply/reconcile_private.h"

#include "base/escape.h"
#include "base/mem.h"
#include "base/trace.h"
#include "config/apply/policy_change.h"
#include "config/plan/exposure_core.h"
#include "config/plan/policy_password.h"
#include "config/plan/policy_text.h"
#include "config/plan/policy_order_core.h"
#include "metadata/model/feature_core.h"

enum {
    POLICY_RETRY_MS = 50,
    POLICY_CONFLICTS_MAX = 20,
    POLICY_WARNINGS_MAX = 20, /* further differences are only counted */
};

struct reconcile_policy {
    struct reconcile_options options;
    struct reconcile_result result;
    struct env *env;
    struct env_timer retry;
    int conflicts;
    struct plan_unapplied unapplied;
    /* Not NULL: it makes only the changes that come before these topics. */
    const struct map *changed;

    const struct auth *auth; /* of this round, as are the following */
    struct why reveals;      /* why it leaves out an item; empty: it does not */
    struct seal_key seal;
    struct arena arena;
    struct work work;
    struct policy_change change;
};

static void policy_round(struct reconcile_policy *own);

static void policy_end(struct reconcile_policy *own)
{
    /* The note lasts until the next change, so it follows those of this run. */
    if (own->changed == NULL && own->reveals.text[0] != '\0') {
        controller_note_refusal(own->options.controller, STR_NULL,
                                str_of(own->reveals.text));
    }
    own->result.auth_version = own->options.auth_version;
    own->options.done(own->options.arg, &own->result);
    plan_unapplied_clear(&own->unapplied);
    mem_free(own);
}

static enum reconcile_action policy_judge(const struct reconcile_policy *own,
                                          const struct policy_item *item)
{
    return reconcile_select_policy(own->options.occasion, item, own->auth,
                                   own->options.declared,
                                   own->options.auth_version);
}

/* Salting is slow. A password that a file has set and that was not edited since
 * counts as stored: a start or SIGHUP would not set it anyway. */
static bool policy_may_differ(const struct reconcile_policy *own,
                              const struct auth_change *change)
{
    const struct auth_password *stored = auth_find_password(
        auth_find_user(own->auth, change->name), AUTH_SCRAM_SHA_256);

    return stored == NULL || !stored->origin.is_declared ||
           reconcile_policy_is_edited(change, own->options.declared,
                                      own->options.auth_version);
}

static struct auth_wanted policy_check_passwords(struct reconcile_policy *own)
{
    struct auth_wanted wanted = *own->options.settings->security.wanted;
    struct wanted_item *items =
        arena_array(&own->arena, wanted.count, sizeof(*items));

    for (size_t i = 0; i < wanted.count; i++) {
        struct wanted_item *item = &items[i];

        *item = wanted.items[i];
        item->is_stored = true;
        if (item->change.kind == AUTH_SET_PASSWORD &&
            policy_may_differ(own, &item->change)) {
            /* After an error it differs, and policy_can_seal() says why. */
            (void)!policy_password_check(own->auth, &own->seal, item, NULL);
        }
    }
    wanted.items = items;
    return wanted;
}

/* A missing key must not hold up revocations. */
static bool policy_can_seal(const struct reconcile_policy *own,
                            const struct policy_item *item)
{
    if (own->auth->seal_id == own->seal.id || own->auth->seal_id == 0) {
        return true;
    }
    trace(TRACE_ERROR,
          "cannot set the password of user \"%s\": this broker lacks the right "
          "%s; copy it from another broker or a backup, restart, and run "
          "`tidemark apply`",
          item->change.name.ptr, SEAL_KEY_FILE);
    return false;
}

static void policy_warn(struct reconcile_policy *own,
                        const struct policy_item *item, size_t *warnings)
{
    if (own->conflicts > 0 || own->changed != NULL) {
        return;
    }
    if (item->change.kind == AUTH_REMOVE_USER) {
        trace(TRACE_WARN,
              "user \"%s\" is declared absent, but it still exists and can "
              "log in: run `tidemark apply --allow-delete`",
              escape_text(&own->arena, item->change.name).ptr);
    } else if ((*warnings)++ < POLICY_WARNINGS_MAX) {
        trace(TRACE_WARN, "%c %s: %s (not applied)", policy_mark(item),
              policy_subject(item, &own->arena).ptr,
              policy_text(item, &own->arena).ptr);
    }
}

/* Only `tidemark apply --allow-reveal` gives hidden data a new reader. */
static struct policy_plan policy_drop_reveals(struct reconcile_policy *own,
                                              struct policy_plan selected,
                                              size_t *warnings)
{
    bool *is_revealing = arena_array(&own->arena, selected.count, sizeof(bool));
    struct plan_warnings found = {0};
    size_t count = 0;

    if (policy_count_changes(&selected) > 0) {
        found = exposure_of_policy(own->options.flow_before, own->auth,
                                   &selected, is_revealing, &own->arena);
    }
    for (size_t i = 0; i < selected.count; i++) {
        if (is_revealing[i]) {
            policy_warn(own, &selected.items[i], warnings);
        } else {
            selected.items[count++] = selected.items[i];
        }
    }
    for (size_t i = 0;
         own->conflicts == 0 && own->changed == NULL && i < found.count; i++) {
        trace(TRACE_WARN, "%s; that needs `tidemark apply --allow-reveal`",
              escape_text(&own->arena, found.texts[i]).ptr);
    }
    own->reveals.text[0] = '\0';
    if (found.count > 0) {
        (void)why_set(&own->reveals, ERR_INVALID, "security: %s",
                      escape_text(&own->arena, found.texts[0]).ptr);
    }
    return policy_order_slice(&selected, 0, count);
}

static void policy_prepare(struct reconcile_policy *own,
                           struct policy_plan selected)
{
    if (own->changed != NULL) {
        policy_order(&selected, own->auth, own->changed);
        selected.count = selected.early_count;
    }
    for (size_t i = 0; i < selected.count; i++) {
        if (selected.items[i].change.kind == AUTH_SET_PASSWORD) {
            policy_password_make_keys(&selected.items[i], &own->arena);
        }
    }
    own->change.items = selected.items;
    own->change.count = selected.count;
}

static void policy_select(struct work *work)
{
    struct reconcile_policy *own =
        container_of(work, struct reconcile_policy, work);
    struct auth_wanted wanted = policy_check_passwords(own);
    struct policy_plan plan = policy_compare(
        &wanted, own->auth, POLICY_OF_ANY_CONFIG, false, &own->arena);
    struct str missing_user = STR_NULL; /* its roles follow it */
    struct policy_plan selected;
    size_t warnings = 0;
    size_t count = 0;

    for (size_t i = 0; i < plan.count; i++) {
        struct policy_item *item = &plan.items[i];
        enum reconcile_action action = policy_judge(own, item);
        bool is_password = item->change.kind == AUTH_SET_PASSWORD;

        /* Adding a role would create the user. */
        if (item->change.kind == AUTH_ADD_ROLE &&
            str_eq(item->change.name, missing_user)) {
            action = RECONCILE_WARN;
        }
        if (action == RECONCILE_RUN &&
            plan_must_wait((struct plan_change){.security = item},
                           &own->unapplied, NULL)) {
            action = RECONCILE_WARN;
        }
        if (action == RECONCILE_WARN) {
            if (item->action == POLICY_ADD &&
                (is_password || item->change.kind == AUTH_ADD_USER)) {
                missing_user = item->change.name;
            }
            policy_warn(own, item, &warnings);
        } else if (action == RECONCILE_RUN &&
                   (!is_password || policy_can_seal(own, item))) {
            plan.items[count++] = *item;
        }
    }
    selected = policy_drop_reveals(own, policy_order_slice(&plan, 0, count),
                                   &warnings);
    if (plan.withheld > 0 && own->conflicts == 0 && own->changed == NULL) {
        trace(TRACE_ERROR, "%s: %s", reconcile_log_path(own->options.settings),
              policy_withheld_text(&plan, &own->arena).ptr);
    }
    if (warnings > 0) {
        trace(TRACE_WARN,
              "the stored security differs from %s in %zu item%s: `tidemark "
              "plan` shows them, `tidemark apply` changes them; if the cluster "
              "is right, update the file instead",
              reconcile_log_path(own->options.settings), warnings,
              warnings == 1 ? "" : "s");
    }
    policy_prepare(own, selected);
}

static bool policy_may_retry(struct reconcile_policy *own)
{
    enum err err = own->change.err;

    if (*own->options.is_stopping) {
        return false;
    }
    if (own->change.is_outdated) {
        /* The other change may be a revocation, which is newer than the file.
         */
        own->options.auth_version =
            controller_state(own->options.controller)->auth->version;
        return ++own->conflicts < POLICY_CONFLICTS_MAX;
    }
    return (err == ERR_NOT_CONTROLLER || err == ERR_UNKNOWN_OUTCOME) &&
           own->options.occasion != RECONCILE_RELOAD;
}

static void policy_fail(struct reconcile_policy *own)
{
    struct why why;

    (void)why_set(&why, own->change.err, "cannot store the security of %s: %s",
                  reconcile_log_path(own->options.settings),
                  own->change.why.text);
    if (own->options.occasion == RECONCILE_RELOAD) {
        trace(TRACE_ERROR, "%s; `tidemark apply` tries again", why.text);
    } else if (!*own->options.is_stopping) {
        own->options.failed(own->options.failed_arg, &why);
    }
}

static void policy_changed(struct policy_change *change)
{
    struct reconcile_policy *own =
        container_of(change, struct reconcile_policy, change);

    for (size_t i = 0; i < change->done_count; i++) {
        own->result.rights += change->items[i].action != POLICY_ADOPT;
    }
    auth_unref(own->auth);
    arena_reset(&own->arena);
    if (change->err != ERR_NONE && policy_may_retry(own)) {
        env_timer_set(own->env, &own->retry, POLICY_RETRY_MS);
        return;
    }
    if (change->err != ERR_NONE) {
        own->result.is_refused = own->changed != NULL;
        policy_fail(own);
    }
    policy_end(own);
}

static void policy_selected(struct work *work)
{
    struct reconcile_policy *own =
        container_of(work, struct reconcile_policy, work);

    if (own->change.count == 0) {
        policy_changed(&own->change);
    } else {
        policy_change_start(&own->change);
    }
}

static void policy_round(struct reconcile_policy *own)
{
    struct controller *controller = own->options.controller;

    own->auth = auth_ref(controller_state(controller)->auth);
    own->seal = controller_image(controller)->seal;
    own->change = (struct policy_change){.controller = controller,
                                         .done = policy_changed};
    own->work = (struct work){.run = policy_select,
                              .done = policy_selected,
                              .key = (uint64_t)(uintptr_t)own};
    env_compute(own->env, &own->work);
}

static void policy_retry(struct env_timer *timer)
{
    policy_round(container_of(timer, struct reconcile_policy, retry));
}

static void policy_warn_of_level(const struct settings *settings, int level)
{
    struct why why;

    if (feature_require(level, STATE_SCHEMA_OF_FEATURES, &why,
                        "security needs")) {
        trace(TRACE_WARN, "%s; until then, %s", why.text,
              settings_has_login(settings)
                  ? "listeners with a login let nobody in"
                  : "it has no effect");
    }
}

static struct reconcile_policy *
policy_new(const struct reconcile_options *options)
{
    struct reconcile_policy *own = MEM_NEW(struct reconcile_policy);

    own->options = *options;
    own->env = loop_env(controller_loop(options->controller));
    own->retry.fire = policy_retry;
    return own;
}

void reconcile_policy_start_early(const struct reconcile_options *options,
                                  const struct map *changed)
{
    struct reconcile_policy *own = policy_new(options);

    own->changed = changed;
    policy_round(own);
}

void reconcile_policy_start(const struct reconcile_options *options,
                            const struct reconcile_result *so_far,
                            struct plan_unapplied unapplied)
{
    const struct state *state = controller_state(options->controller);
    struct reconcile_policy *own = policy_new(options);
    bool declares = options->settings->security.wanted->count > 0;

    own->result = *so_far;
    own->unapplied = unapplied;
    if (declares && state->schema_version < STATE_SCHEMA_OF_FEATURES) {
        policy_warn_of_level(options->settings, (int)state->schema_version);
        own->result.awaited_level = STATE_SCHEMA_OF_FEATURES;
        policy_end(own);
    } else if (declares || state->auth->version > 0) {
        policy_round(own);
    } else {
        policy_end(own);
    }
}
