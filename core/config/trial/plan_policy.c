/* plan_policy.c - adds the declared security to a plan, and warns of the
 * clients that it would harm, and of views and masks that would hide nothing.
 */
#include "config/trial/plan_look_private.h"

#include "config/plan/exposure_core.h"
#include "config/plan/plan_private.h"
#include "config/plan/policy_loss_core.h"
#include "config/plan/policy_order_core.h"
#include "config/plan/policy_text.h"
#include "config/plan/policy_views_core.h"
#include "metadata/model/feature_core.h"
#include "plugin/view/topic_view_core.h"

/* Each client costs a pass over all ACLs. */
enum { POLICY_CLIENTS_MAX = 2000 };
/* ACLs and users, times the views whose readers are checked. */
enum { POLICY_VIEW_CHECKS_MAX = 2000000, POLICY_VIEWS_SHOWN = 10 };

struct policy_look {
    struct plan *plan;
    struct policy_loss loss;
    struct policy_warning **end;
    struct map clients; /* that were looked at */
    size_t omitted;
    struct policy_readers readers;
    struct policy_readers changed_readers;
    size_t bypassed; /* unchanged views that get readers of their source */
    int64_t checks;  /* of the readers of views */
};

static struct policy_warning *policy_warn(struct policy_look *look,
                                          struct str text)
{
    struct policy_warning *warning =
        ARENA_NEW(&look->plan->arena, struct policy_warning);

    warning->text = arena_str(&look->plan->arena, text);
    *look->end = warning;
    look->end = &warning->next;
    return warning;
}

static struct principal policy_read_principal(const struct jsontree *row,
                                              struct arena *arena)
{
    struct principal principal = {
        .name = jsontree_member(row, "principal")->text,
        .address =
            principal_parse_address(jsontree_member(row, "address")->text)};
    const struct jsontree *first = jsontree_member(row, "roles")->first;
    struct str *roles;
    size_t count = 0;

    for (const struct jsontree *at = first; at != NULL; at = at->next) {
        count++;
    }
    principal.roles = roles = arena_array(arena, count, sizeof(*roles));
    for (const struct jsontree *at = first; at != NULL; at = at->next) {
        roles[principal.roles_count++] = at->text;
    }
    return principal;
}

static void policy_check_client(struct policy_look *look,
                                const struct jsontree *row, struct arena *arena)
{
    struct principal client = policy_read_principal(row, arena);
    struct str host = jsontree_member(row, "address")->text;
    struct str id = jsontree_member(row, "client_id")->text;
    struct str mechanism = jsontree_member(row, "mechanism")->text;
    struct policy_warning *warning;
    const char *port;
    struct str text;

    if (client.name.len == 0 || !client.address.is_known) {
        return;
    }
    port = memrchr(host.ptr, ':', host.len);
    host.len = port == NULL ? host.len : (size_t)(port - host.ptr);
    if (map_put(&look->clients,
                arena_printf(arena, "%.*s %.*s %.*s", STR_ARG(host),
                             STR_ARG(client.name), STR_ARG(id)),
                look) != NULL) {
        return;
    }
    if (map_count(&look->clients) > POLICY_CLIENTS_MAX) {
        look->omitted++;
        return;
    }
    text = policy_loss_of_client(
        &look->loss, &client,
        mechanism.len > 0 && !str_eq(mechanism, STR_LIT("OAUTHBEARER")), arena);
    if (!str_is_null(text)) {
        warning = policy_warn(look, text);
        warning->principal = arena_str(&look->plan->arena, client.name);
        warning->address = arena_str(&look->plan->arena, host);
        warning->client_id = arena_str(&look->plan->arena, id);
    }
}

/* A row of live.connections. */
static void policy_take_client(void *arg, const struct jsontree *row)
{
    struct arena arena = {0};

    policy_check_client(arg, row, &arena);
    arena_reset(&arena);
}

struct policy_caller {
    struct principal principal;
    struct arena *arena;
};

/* The row of security.caller. */
static void policy_take_caller(void *arg, const struct jsontree *row)
{
    struct policy_caller *caller = arg;
    struct principal told = policy_read_principal(row, caller->arena);

    caller->principal = principal_copy(&told, caller->arena);
}

struct principal plan_policy_caller(const struct plan_look *look,
                                    struct arena *arena)
{
    struct policy_caller caller = {
        {.name = STR_LIT(""), .is_admin_socket = true}, arena};
    struct why why = {""};

    if (look->asker->ask(look, STR_LIT("{\"verb\":\"security.caller\"}"),
                         policy_take_caller, &caller, &why) != ERR_NONE) {
        return (struct principal){.name = STR_LIT("")};
    }
    return caller.principal;
}

static void policy_check_caller(struct policy_look *look,
                                const struct plan_look *cluster)
{
    struct arena arena = {0};
    struct principal caller = plan_policy_caller(cluster, &arena);

    if (caller.name.len > 0 && policy_loss_locks_out(&look->loss, &caller)) {
        (void)policy_warn(
            look, arena_printf(&arena,
                               "this locks you out: %.*s would lose its login "
                               "or alter on the cluster, so the next `apply` "
                               "must run as another user, or on the machine of "
                               "a broker",
                               STR_ARG(caller.name)));
    }
    arena_reset(&arena);
}

static void policy_warn_of_losses(struct policy_look *own,
                                  const struct plan_look *look)
{
    struct arena *arena = &own->plan->arena;
    struct why why = {""};

    own->loss = policy_loss_open(look->state.auth, &own->plan->policy);
    policy_check_caller(own, look);
    if (look->asker->ask(
            look, STR_LIT("{\"verb\":\"live.connections\",\"broker\":\"all\"}"),
            policy_take_client, own, &why) != ERR_NONE) {
        (void)policy_warn(own, arena_printf(arena,
                                            "not all connected clients were "
                                            "checked: %s",
                                            why.text));
    }
    if (own->omitted > 0) {
        (void)policy_warn(own, arena_printf(arena,
                                            "%zu more clients were not checked",
                                            own->omitted));
    }
    policy_loss_close(&own->loss);
    map_fini(&own->clients);
}

/* is_changed: the plan creates or changes the view. Otherwise only new readers
 * of both get a warning. */
static void policy_warn_of_view(struct policy_look *own, struct str name,
                                const struct topic_view *view, bool is_changed)
{
    struct arena *arena = &own->plan->arena;
    const struct auth *before = own->loss.before;
    bool names_all = is_changed || authorizer_mode(before) != AUTH_MODE_ENFORCE;
    const struct policy_readers *candidates =
        names_all ? &own->readers : &own->changed_readers;
    struct str readers;

    if (authorizer_mode(own->loss.after) != AUTH_MODE_ENFORCE) {
        if (is_changed && view->where.needs_reader) {
            (void)policy_warn(
                own,
                arena_printf(arena,
                             "ACLs are not enforced, so each reader of the "
                             "view %.*s may also read its source %.*s",
                             STR_ARG(name), STR_ARG(view->from)));
        }
        return;
    }
    own->checks += (int64_t)candidates->count;
    if (own->checks > POLICY_VIEW_CHECKS_MAX) {
        return;
    }
    readers = policy_views_bypassers(candidates, names_all ? NULL : before,
                                     name, view->from, arena);
    if (readers.len > 0 &&
        (is_changed || ++own->bypassed <= POLICY_VIEWS_SHOWN)) {
        (void)policy_warn(
            own, arena_printf(arena,
                              "%s may read the view %.*s and also its source "
                              "%.*s, so the view hides nothing from them",
                              readers.ptr, STR_ARG(name), STR_ARG(view->from)));
    }
}

static void policy_warn_of_new_view(struct policy_look *own,
                                    const struct settings_view *view)
{
    struct arena *arena = &own->plan->arena;
    const struct acl *acl =
        own->checks > POLICY_VIEW_CHECKS_MAX ||
                authorizer_mode(own->loss.after) != AUTH_MODE_ENFORCE
            ? NULL
            : policy_views_find_prefix(&own->readers, own->loss.before,
                                       str_of(view->name), view->view->from);

    if (acl != NULL) {
        (void)policy_warn(
            own, arena_printf(arena,
                              "%.*s may not read %s, but gets the new view %s "
                              "through the ACL for \"%.*s\"",
                              STR_ARG(acl->principal), view->view->from.ptr,
                              view->name, STR_ARG(acl_name_text(acl, arena))));
    }
}

static void policy_warn_of_views(struct policy_look *own,
                                 const struct plan_look *look)
{
    const struct plan *plan = own->plan;
    bool changes_rights = policy_count_changes(&plan->policy) > 0;
    struct map changed = {0};
    struct topic *stored;

    own->loss = policy_loss_open(look->state.auth, &plan->policy);
    own->readers =
        policy_views_readers(own->loss.after, NULL, &own->plan->arena);
    own->changed_readers =
        policy_views_readers(own->loss.after, &plan->policy, &own->plan->arena);
    for (size_t i = 0; i < plan->count; i++) {
        if (plan->items[i].kind == PLAN_VIEW) {
            (void)map_put(&changed, plan->items[i].name, own);
        }
    }
    for (size_t i = 0; i < look->settings->view_count; i++) {
        const struct settings_view *view = &look->settings->views[i];
        bool is_changed = map_find(&changed, str_of(view->name)) != NULL;

        if (is_changed &&
            topics_find(&look->state.topics, str_of(view->name)) == NULL) {
            policy_warn_of_new_view(own, view);
        }
        if (!view->absent && (is_changed || changes_rights)) {
            policy_warn_of_view(own, str_of(view->name), view->view,
                                is_changed);
        }
    }
    for (size_t at = 0; changes_rights &&
                        topics_next_view(&look->state.topics, &at, &stored);) {
        if (settings_find_view(look->settings, stored->name) == NULL) {
            policy_warn_of_view(own, stored->name,
                                &(struct topic_view){.from = stored->view_of},
                                false);
        }
    }
    if (own->checks > POLICY_VIEW_CHECKS_MAX) {
        (void)policy_warn(
            own, STR_LIT("the readers of further views were not checked"));
    }
    if (own->bypassed > POLICY_VIEWS_SHOWN) {
        (void)policy_warn(
            own, arena_printf(&own->plan->arena,
                              "%zu more views get readers of their source",
                              own->bypassed - POLICY_VIEWS_SHOWN));
    }
    map_fini(&changed);
    policy_loss_close(&own->loss);
}

static void policy_warn_of_roles(struct policy_look *own,
                                 const struct state *state)
{
    const struct policy_plan *policy = &own->plan->policy;
    struct arena *arena = &own->plan->arena;
    struct map roles = {0};

    for (size_t i = 0; i < policy_count_changes(policy); i++) {
        const struct auth_change *change = &policy->items[i].change;
        struct str topic = change->kind == AUTH_ADD_ROLE &&
                                   map_put(&roles, change->role, own) == NULL
                               ? plan_find_unmasked(state, change->role)
                               : STR_NULL;

        if (!str_is_null(topic)) {
            (void)policy_warn(
                own,
                arena_printf(arena,
                             "%.*s gets the role %.*s, which reads without "
                             "a mask, for example in %.*s",
                             STR_ARG(change->name), STR_ARG(change->role),
                             STR_ARG(topic)));
        }
    }
    map_fini(&roles);
}

/* Only a user that exists already gets this warning, because a new one is meant
 * to be an administrator. */
static void policy_warn_of_superusers(struct policy_look *own,
                                      const struct exposure_side *before,
                                      const struct exposure_side *after)
{
    struct arena *arena = &own->plan->arena;
    bool hides = false;

    for (size_t i = 0; i < before->flow.count; i++) {
        hides |= before->flow.nodes[i]->masks.count > 0 ||
                 before->flow.nodes[i]->resource == RESOURCE_VIEW;
    }
    for (int32_t i = 0; hides && i < auth_count(before->auth, AUTH_USERS);
         i++) {
        struct principal user = {
            .name = arena_printf(arena, "User:%.*s",
                                 STR_ARG(auth_user_at(before->auth, i)->name))};

        if (authorizer_is_superuser(after->auth, &user) &&
            !authorizer_is_superuser(before->auth, &user)) {
            (void)policy_warn(
                own, arena_printf(
                         arena,
                         "as a superuser, %s can read past masks and views: "
                         "give it ACLs instead, unless it is an administrator",
                         user.name.ptr));
        }
    }
}

/* Whether the store gets fields that a mask hides from the topic's readers. */
static bool policy_exposes_to_store(const struct dataflow_node *node,
                                    bool is_tiered)
{
    for (size_t i = 0; is_tiered && node != NULL && i < node->masks.count;
         i++) {
        if (node->masks.items[i].at_fetch) {
            return true;
        }
    }
    return false;
}

static void policy_warn_of_store(struct policy_look *own,
                                 const struct topics *topics,
                                 const struct dataflow *before,
                                 const struct dataflow *after)
{
    struct plan *plan = own->plan;
    struct config_changes changes = config_changes_of(
        topics, (struct plan_item *)(uintptr_t)plan->items, plan->count);

    for (size_t i = 0; i < after->count; i++) {
        const struct dataflow_node *node = after->nodes[i];
        const struct topic *topic = topics_find(topics, node->name);

        if (node->resource == RESOURCE_TOPIC &&
            policy_exposes_to_store(
                node, config_changes_apply(&changes, node->name).is_tiered) &&
            !policy_exposes_to_store(dataflow_find(before, node->name),
                                     topic != NULL &&
                                         topic->settings.is_tiered)) {
            (void)policy_warn(
                own,
                arena_printf(&plan->arena,
                             "the store gets the records of %s unmasked, so "
                             "its readers can read the masked fields: limit "
                             "the access to the folder or bucket, or mask "
                             "with on = \"produce\"",
                             node->name.ptr));
        }
    }
    config_changes_fini(&changes);
}

static void policy_warn_of_exposure(struct policy_look *own,
                                    const struct plan_look *look)
{
    const struct state *state = &look->state;
    struct plan *plan = own->plan;
    struct policy_loss rights = policy_loss_open(state->auth, &plan->policy);
    struct exposure_side before = {dataflow_of(state, NULL, 0), rights.before};
    struct exposure_side after = {dataflow_of(state, plan->items, plan->count),
                                  rights.after};
    struct plan_warnings found;

    plan_stored_note_keys(look, plan, &before.flow, &after.flow);
    found = exposure_compare(&before, &after, &plan->arena);
    for (size_t i = 0; i < found.count; i++) {
        (void)policy_warn(own, found.texts[i]);
    }
    policy_warn_of_superusers(own, &before, &after);
    policy_warn_of_store(own, &state->topics, &before.flow, &after.flow);
    dataflow_fini(&before.flow);
    dataflow_fini(&after.flow);
    policy_loss_close(&rights);
}

void plan_policy_warn(const struct plan_look *look, struct plan *plan)
{
    struct policy_look own = {.plan = plan, .end = &plan->policy.warnings};

    while (*own.end != NULL) {
        own.end = &(*own.end)->next;
    }
    if (policy_may_take_rights(&plan->policy)) {
        policy_warn_of_losses(&own, look);
    }
    policy_warn_of_views(&own, look);
    policy_warn_of_roles(&own, &look->state);
    if (plan_has_changes(plan)) {
        policy_warn_of_exposure(&own, look);
    }
}

/* Whether the plan adds an ACL that no broker would look at. */
static bool policy_adds_idle_acl(const struct policy_plan *policy,
                                 const struct auth *auth)
{
    enum auth_mode mode = authorizer_mode(auth);
    bool adds = false;

    for (size_t i = 0; i < policy_count_changes(policy); i++) {
        const struct auth_change *change = &policy->items[i].change;

        adds |= change->kind == AUTH_ADD_ACL;
        mode = change->kind == AUTH_SET_MODE ? change->mode : mode;
    }
    return adds && mode == AUTH_MODE_OFF;
}

/* Rights that have outlived their users count as one user. */
static size_t policy_count_blocked_users(const struct policy_plan *policy)
{
    size_t count = 0;

    for (size_t i = 0; i < policy->count; i++) {
        count += policy->items[i].action == POLICY_BLOCKED &&
                 policy->items[i].change.kind == AUTH_REMOVE_USER;
    }
    return count > 0 ? count : policy->counts[POLICY_BLOCKED] > 0;
}

/* A caller that the early changes lock out could not change the topics. */
static void policy_put_in_order(struct policy_look *own,
                                const struct plan_look *look)
{
    struct policy_plan *policy = &own->plan->policy;
    struct map changed = policy_order_find_changed(own->plan, &look->state);
    struct policy_plan early;
    struct principal caller;

    policy_order(policy, look->state.auth, &changed);
    map_fini(&changed);
    if (policy->early_count == 0) {
        return;
    }
    early = policy_order_slice(policy, 0, policy->early_count);
    caller = plan_policy_caller(look, &own->plan->arena);
    own->loss = policy_loss_open(look->state.auth, &early);
    if (policy_loss_ends_session(&own->loss, &caller)) {
        policy->early_count = 0;
        (void)policy_warn(
            own,
            STR_LIT("your own login changes, so rights are revoked only after "
                    "views and serializers have changed: for a moment, former "
                    "readers may see more; apply the revocations first"));
    }
    policy_loss_close(&own->loss);
}

/* A row of live.problems. */
static void policy_take_problem(void *arg, const struct jsontree *row)
{
    struct policy_look *own = arg;

    if (str_eq(jsontree_member(row, "problem")->text, STR_LIT("login"))) {
        (void)policy_warn(
            own, arena_printf(&own->plan->arena, "%.*s; %.*s",
                              STR_ARG(jsontree_member(row, "text")->text),
                              STR_ARG(jsontree_member(row, "remedy")->text)));
    }
}

struct policy_plan plan_policy_compare(const struct plan_look *look,
                                       bool allow_delete, struct arena *arena)
{
    const struct auth_wanted *wanted = look->settings->security.wanted;

    return policy_compare(wanted, look->state.auth,
                          wanted->has_table || look->settings->strict
                              ? POLICY_OF_ANY_FILE
                              : POLICY_OF_THIS_FILE,
                          allow_delete, arena);
}

void plan_look_at_policy(const struct plan_look *look, bool allow_delete,
                         struct plan *plan)
{
    const struct settings *settings = look->settings;
    struct policy_plan *policy = &plan->policy;
    struct policy_look own = {.plan = plan, .end = &policy->warnings};

    *policy = plan_policy_compare(look, allow_delete, &plan->arena);
    plan->blocked += policy->counts[POLICY_BLOCKED];
    plan->blocked_users =
        settings->strict ? policy_count_blocked_users(policy) : 0;
    plan->strays += settings->strict ? policy->declarable : 0;
    if (policy->count > 0 &&
        look->state.schema_version < STATE_SCHEMA_OF_FEATURES) {
        struct why why;

        (void)feature_require(look->state.schema_version,
                              STATE_SCHEMA_OF_FEATURES, &why, "needs");
        policy->error = arena_str(&plan->arena, str_of(why.text));
        plan->kinds[PLAN_ERROR]++;
        return;
    }
    if (policy->withheld > 0) {
        policy->error = policy_withheld_text(policy, &plan->arena);
        plan->kinds[PLAN_ERROR]++;
        return;
    }
    if (policy_adds_idle_acl(policy, look->state.auth)) {
        (void)policy_warn(&own,
                          STR_LIT("the mode is \"off\", so ACLs do not limit "
                                  "clients: write mode = \"audit\" or "
                                  "\"enforce\""));
    }
    if (authorizer_mode(look->state.auth) == AUTH_MODE_ENFORCE &&
        policy_count_changes(policy) == 0) {
        (void)!look->asker->ask(look, STR_LIT("{\"verb\":\"live.problems\"}"),
                                policy_take_problem, &own, NULL);
    }
    policy_put_in_order(&own, look);
    plan_policy_warn(look, plan);
}
