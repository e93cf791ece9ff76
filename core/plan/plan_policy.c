/* plan_policy.c - adds the declared security to a plan, and warns of the
 * clients that it would harm. */
#include "plan/plan_look_private.h"

#include "policy/policy_loss_core.h"
#include "policy/policy_text.h"
#include "security/authorizer_core.h"

/* Each client costs a pass over all ACLs. */
enum { POLICY_CLIENTS_MAX = 2000 };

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

/* The row of security.caller. */
static void policy_take_caller(void *arg, const struct jsontree *row)
{
    struct policy_look *look = arg;
    struct arena arena = {0};
    struct principal caller = policy_read_principal(row, &arena);

    if (policy_loss_locks_out(&look->loss, &caller)) {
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
    (void)!look->asker->ask(look, STR_LIT("{\"verb\":\"security.caller\"}"),
                            policy_take_caller, own, &why);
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

void plan_look_at_policy(const struct plan_look *look, bool allow_delete,
                         struct plan *plan)
{
    const struct settings *settings = look->settings;
    const struct auth_wanted *wanted = settings->security.wanted;
    struct policy_plan *policy = &plan->policy;
    struct policy_look own = {.plan = plan, .end = &policy->warnings};

    *policy = policy_compare(wanted, look->state.auth,
                             wanted->has_table || settings->strict
                                 ? POLICY_OF_ANY_FILE
                                 : POLICY_OF_THIS_FILE,
                             allow_delete, &plan->arena);
    plan->blocked += policy->counts[POLICY_BLOCKED];
    plan->blocked_users =
        settings->strict ? policy_count_blocked_users(policy) : 0;
    plan->strays += settings->strict ? policy->declarable : 0;
    if (policy->count > 0 &&
        look->state.schema_version < STATE_SCHEMA_OF_FEATURES) {
        policy->error = arena_printf(
            &plan->arena,
            "needs feature level %d, and the cluster is at %d: upgrade all "
            "brokers, and remove cluster.max_feature_level",
            STATE_SCHEMA_OF_FEATURES, (int)look->state.schema_version);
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
    if (policy_may_take_rights(policy)) {
        policy_warn_of_losses(&own, look);
    }
}
