/* settings_acls.c - security.acls. An entry gives one ACL for each of its
 * principals, names, hosts and operations:
 *
 *   { principal = "User:shop", topic = "orders*", allow = { "write" } } */
#include "config/settings/settings_policy.h"

/* Looking for a similar name reads all users. */
enum { ACLS_TYPO_CHECKS_MAX = 200 };

#define ACLS_EXAMPLE                                                           \
    "{ principal = \"User:shop\", topic = \"orders*\", allow = { \"write\" } " \
    "}"

struct acls_texts {
    struct str *items;
    size_t count;
};

struct acls_taken {
    struct policy_taken *policy;
    const char **users; /* the declared names */
    size_t users_count;
    struct map checked; /* principals */
    size_t count;       /* of ACLs, with those that are written twice */

    const struct setting_given *entry;
    struct setting_given slots[ACL_FIELDS];
    struct acls_texts texts[ACL_FIELDS];
};

static bool acls_has(const struct acls_taken *a, size_t field)
{
    return a->slots[field].source != SETTING_NOT_GIVEN;
}

/* ACL_OPERATION_UNKNOWN after a complaint. */
static enum acl_operation acls_find_operation(struct acls_taken *a,
                                              size_t field, struct str word)
{
    const char *names[ACL_TWO_PHASE_COMMIT + 1];
    enum acl_operation operation = wanted_operation_of(word.ptr);
    size_t count = 0;
    const char *nearest;

    if (operation != ACL_OPERATION_UNKNOWN) {
        return operation;
    }
    for (int i = ACL_ALL; i <= ACL_TWO_PHASE_COMMIT; i++) {
        names[count++] = acl_operation_name((enum acl_operation)i);
    }
    nearest = str_eq(word, STR_LIT("produce")) ? "write"
              : str_eq(word, STR_LIT("consume"))
                  ? "read"
                  : complaint_nearest(word, names, count);
    settings_fields_refuse(
        a->policy->work, &a->slots[field],
        nearest == NULL ? "unknown operation \"%.*s\": write one such as "
                          "\"read\", \"write\", \"describe\" or \"%s\""
                        : "unknown operation \"%.*s\"; did you mean \"%s\"?",
        STR_ARG(word), nearest == NULL ? "all" : nearest);
    return ACL_OPERATION_UNKNOWN;
}

/* False after a complaint. */
static bool acls_take_operations(struct acls_taken *a, struct acl acl,
                                 size_t field)
{
    struct why why = {""};

    acl.permission = field == ACL_FIELD_ALLOW ? ACL_ALLOW : ACL_DENY;
    for (size_t i = 0; i < a->texts[field].count; i++) {
        acl.operation = acls_find_operation(a, field, a->texts[field].items[i]);
        if (acl.operation == ACL_OPERATION_UNKNOWN) {
            return false;
        }
        if (++a->count > AUTH_ACLS_MAX) {
            settings_fields_refuse(
                a->policy->work, a->entry,
                "a cluster can have %d ACLs: use roles, and prefixes "
                "such as \"orders*\"",
                AUTH_ACLS_MAX);
            return false;
        }
        if (wanted_check_acl(&acl, &why) != ERR_NONE) {
            settings_fields_refuse(a->policy->work, a->entry, "%s", why.text);
            return false;
        }
        (void)settings_policy_take(
            a->policy, a->entry,
            (struct auth_change){.kind = AUTH_ADD_ACL, .acl = acl});
    }
    return true;
}

/* A principal need not be a declared user, so a similar name only warns. */
static void acls_warn_of_typo(struct acls_taken *a, struct str principal)
{
    struct settings_work *work = a->policy->work;
    struct auth_change user = {.kind = AUTH_ADD_USER};
    const char *nearest;

    if (strncmp(principal.ptr, "User:", strlen("User:")) != 0) {
        return;
    }
    user.name = str_of(principal.ptr + strlen("User:"));
    if (user.name.len < 2 || map_count(&a->checked) >= ACLS_TYPO_CHECKS_MAX ||
        map_find(&a->policy->keys, wanted_key(&user, work->complaints.arena)) ||
        map_put(&a->checked, principal, a) != NULL) {
        return;
    }
    nearest = complaint_nearest(user.name, a->users, a->users_count);
    if (nearest != NULL) {
        complaint_add(&work->warnings, a->entry->value->place, a->entry->path,
                      "the file has no user \"%s\"; did you mean \"User:%s\"? "
                      "If not, add [\"%s\"] = {} to the users",
                      user.name.ptr, nearest, user.name.ptr);
    }
}

static void acls_expand(struct acls_taken *a, enum acl_resource resource,
                        const struct acls_texts *names)
{
    const struct acls_texts *principals = &a->texts[ACL_FIELD_PRINCIPAL];
    const struct acls_texts *hosts = &a->texts[ACL_FIELD_HOST];
    struct acl acl = {.resource = resource, .host = STR_LIT("*")};

    for (size_t i = 0; i < principals->count; i++) {
        acl.principal = principals->items[i];
        acls_warn_of_typo(a, acl.principal);
        for (size_t j = 0; j < names->count * MAX(hosts->count, 1U); j++) {
            acl_set_name(&acl, names->items[j % names->count]);
            if (hosts->count > 0) {
                acl.host = hosts->items[j / names->count];
            }
            if (!acls_take_operations(a, acl, ACL_FIELD_DENY) ||
                !acls_take_operations(a, acl, ACL_FIELD_ALLOW)) {
                return;
            }
        }
    }
}

/* The field that names the resource; ACL_FIELDS after a complaint. */
static size_t acls_find_resource(struct acls_taken *a)
{
    const struct setting_given *cluster = &a->slots[ACL_FIELD_CLUSTER];
    size_t found = ACL_FIELDS;
    size_t count = 0;

    for (size_t i = ACL_FIELD_TOPIC; i <= ACL_FIELD_CLUSTER; i++) {
        found = acls_has(a, i) ? i : found;
        count += acls_has(a, i);
    }
    if (count != 1) {
        settings_fields_refuse(
            a->policy->work, a->entry,
            "needs exactly one of topic, group, transactional_id and "
            "cluster = true: write an entry for each resource");
        return ACL_FIELDS;
    }
    if (found == ACL_FIELD_CLUSTER &&
        (cluster->value->kind != VALUE_BOOL || !cluster->value->flag)) {
        settings_fields_refuse(a->policy->work, cluster,
                               "write cluster = true");
        return ACL_FIELDS;
    }
    return found;
}

/* An empty list is refused: it would silently drop a denial, or its limit. */
static bool acls_take_texts(struct acls_taken *a)
{
    bool is_good = true;

    for (size_t i = 0; i < ACL_FIELDS; i++) {
        const struct setting_given *slot = &a->slots[i];

        a->texts[i].count = 0;
        if (i == ACL_FIELD_CLUSTER || !acls_has(a, i)) {
            continue;
        }
        a->texts[i].count = settings_fields_take_texts(
            a->policy->work, slot, &settings_of_acl[i], &a->texts[i].items);
        is_good = is_good && a->texts[i].count > 0;
        if (value_is_table(slot->value) && slot->value->table.count == 0) {
            settings_fields_refuse(
                a->policy->work, slot, "is empty: write %s = %s",
                settings_of_acl[i].path, settings_of_acl[i].example);
        }
    }
    return is_good;
}

static void acls_take_entry(struct acls_taken *a)
{
    struct str cluster = STR_LIT(ACL_CLUSTER_NAME);
    size_t field;

    memset(a->slots, 0, sizeof(a->slots));
    if (!settings_fields_take(a->policy->work, a->entry, ACLS_EXAMPLE,
                              settings_of_acl, ACL_FIELDS, a->slots) ||
        !acls_take_texts(a)) {
        return;
    }
    if (!acls_has(a, ACL_FIELD_PRINCIPAL) ||
        (!acls_has(a, ACL_FIELD_ALLOW) && !acls_has(a, ACL_FIELD_DENY))) {
        settings_fields_refuse(
            a->policy->work, a->entry, "needs %s, as in %s",
            acls_has(a, ACL_FIELD_PRINCIPAL) ? "allow or deny" : "principal",
            ACLS_EXAMPLE);
        return;
    }
    field = acls_find_resource(a);
    if (field == ACL_FIELD_CLUSTER) {
        acls_expand(a, ACL_CLUSTER, &(struct acls_texts){&cluster, 1});
    } else if (field != ACL_FIELDS) {
        acls_expand(a, acl_resource_of(str_of(settings_of_acl[field].path)),
                    &a->texts[field]);
    }
}

void settings_acls_take(struct policy_taken *p)
{
    const struct setting_given *list = settings_given(p->work, "security.acls");
    size_t count = settings_fields_count_entries(p->work, list, ACLS_EXAMPLE);
    struct acls_taken a = {.policy = p};

    a.users = (const char **)arena_array(p->work->complaints.arena, p->count,
                                         sizeof(*a.users));
    for (size_t i = 0; i < p->count; i++) {
        enum auth_change_kind kind = p->items[i].change.kind;

        if (kind == AUTH_ADD_USER || kind == AUTH_SET_PASSWORD) {
            a.users[a.users_count++] = p->items[i].change.name.ptr;
        }
    }
    for (size_t i = 0; i < count && a.count <= AUTH_ACLS_MAX; i++) {
        struct setting_given entry = settings_fields_entry(p->work, list, i);

        a.entry = &entry;
        acls_take_entry(&a);
    }
    map_fini(&a.checked);
}
