/* plan_policy.c - adds the declared security to a plan, and finds the
 * clients that it would harm, and those that it would give hidden data. */
#include "config/trial/plan_look_private.h"

#include "config/plan/exposure_core.h"
#include "config/plan/plan_private.h"
#include "config/plan/policy_loss_core.h"
#include "config/plan/policy_order_core.h"
#include "config/plan/policy_text.h"
#include "config/plan/policy_views_core.h"
#include "metadata/model/feature_core.h"

/* Each client costs a pass over all ACLs. */
enum { POLICY_CLIENTS_MAX = 2000 };
/* ACLs and users, times the views whose readers are checked. */
enum { POLICY_VIEW_CHECKS_MAX = 2000000 };

struct policy_look {
    struct plan *plan;
    struct policy_loss loss;
    struct policy_warning **end;
    struct map clients; /* that were looked at */
    size_t omitted;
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

/* Such a reader gets nothing new from the view, so this is only a hint. */
static void policy_warn_of_views(struct policy_look *own,
                                 const struct plan_look *look)
{
    struct plan *plan = own->plan;
    struct policy_loss rights =
        policy_loss_open(look->state.auth, &plan->policy);
    struct policy_readers all = {0};
    size_t checks = 0;

    if (authorizer_mode(rights.after) == AUTH_MODE_ENFORCE) {
        all = policy_views_readers(rights.after, &plan->arena);
    }
    for (size_t i = 0; i < plan->count && checks <= POLICY_VIEW_CHECKS_MAX;
         i++) {
        const struct plan_item *item = &plan->items[i];
        struct str readers;

        if (item->kind != PLAN_VIEW) {
            continue;
        }
        checks += all.count;
        readers = policy_views_bypassers(&all, item->name, item->view.source,
                                         &plan->arena);
        if (readers.len > 0) {
            (void)policy_warn(
                own,
                arena_printf(&plan->arena,
                             "%s may read the view %.*s and also its source "
                             "%.*s, so the view hides nothing from them",
                             readers.ptr, STR_ARG(item->name),
                             STR_ARG(item->view.source)));
        }
    }
    policy_loss_close(&rights);
}

static void policy_find_reveals(struct policy_look *own,
                                const struct state *state)
{
    struct dataflow flow = dataflow_of(state, NULL, 0);
    struct plan_warnings found = exposure_of_policy(
        &flow, state->auth, &own->plan->policy, NULL, &own->plan->arena);

    for (size_t i = 0; i < found.count; i++) {
        policy_warn(own, found.texts[i])->reveals = true;
    }
    dataflow_fini(&flow);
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
    if (policy_count_changes(&plan->policy) > 0) {
        policy_find_reveals(&own, &look->state);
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
        policy_warn(
            own,
            STR_LIT("your own login changes, so rights are revoked only after "
                    "views and serializers have changed: for a moment, former "
                    "readers may see more; apply the revocations first"))
            ->reveals = true;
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
