/* settings_users.c - security.users:
 *
 *   shop = { password = secret("file:shop.pw"), roles = { "eu" } }
 *   old = { state = "absent" } */
#include "config/settings/settings_policy.h"

#include "base/bytes.h"
#include "base/digest.h"
#include "security/sasl/credentials.h"

enum { USERS_HASH_ITERATIONS = 4096 };

#define USERS_EXAMPLE "{ password = secret(\"file:shop.pw\") }"

/* As slow to guess from as the keys in the metadata. */
static uint64_t users_hash_password(const struct wanted_item *item,
                                    struct arena *arena)
{
    struct str salt =
        arena_printf(arena, "declared:%.*s", STR_ARG(item->change.name));
    uint8_t hash[DIGEST_SHA256_BYTES];

    digest_pbkdf2(DIGEST_SHA256, item->password, salt, USERS_HASH_ITERATIONS,
                  hash);
    return bytes_get_u64(hash);
}

void settings_users_take_password(struct settings_work *work,
                                  const struct setting_given *given,
                                  struct wanted_item *item)
{
    struct value reference = *given->value;
    struct why why = {""};

    if (reference.kind != VALUE_SECRET) {
        settings_fields_refuse(
            work, given,
            "a password does not belong in the config: put it into a "
            "file and write secret(\"file:%.*s.pw\"), or write "
            "secret(\"env:NAME\")",
            STR_ARG(item->change.name));
        return;
    }
    settings_secret_anchor(work, &reference);
    item->change.kind = AUTH_SET_PASSWORD;
    item->reference = arena_str(&work->out->arena, reference.text);
    if (!work->input->reads_secrets) {
        return;
    }
    if (credentials_resolve(item->reference.ptr, work->env, &work->out->arena,
                            &item->password, &why) != ERR_NONE) {
        settings_fields_refuse(work, given, "%s", why.text);
    }
}

static void users_take_roles(struct policy_taken *p,
                             const struct setting_given *given, struct str name)
{
    struct str *roles = NULL;
    size_t count = settings_fields_take_texts(
        p->work, given, &settings_of_user[USER_ROLES], &roles);

    if (count > AUTH_ROLES_MAX) {
        settings_fields_refuse(p->work, given,
                               "a user can have %d roles, not %zu",
                               AUTH_ROLES_MAX, count);
        return;
    }
    for (size_t i = 0; i < count; i++) {
        if (strncmp(roles[i].ptr, "Role:", strlen("Role:")) == 0) {
            settings_fields_refuse(p->work, given,
                                   "write \"%s\", without \"Role:\"",
                                   roles[i].ptr + strlen("Role:"));
        } else {
            (void)settings_policy_take(
                p, given,
                (struct auth_change){
                    .kind = AUTH_ADD_ROLE, .name = name, .role = roles[i]});
        }
    }
}

static void users_take_user(struct policy_taken *p,
                            const struct setting_given *entry, struct str name)
{
    struct setting_given slots[USER_FIELDS] = {0};
    struct user_given user = {0};
    struct wanted_item *item;

    if (strncmp(name.ptr, "User:", strlen("User:")) == 0) {
        settings_fields_refuse(p->work, entry,
                               "write \"%s\", without \"User:\"",
                               name.ptr + strlen("User:"));
        return;
    }
    if (!settings_fields_take(p->work, entry, USERS_EXAMPLE, settings_of_user,
                              USER_FIELDS, slots) ||
        !settings_store(p->work, &settings_of_user[USER_STATE],
                        &slots[USER_STATE], &user)) {
        return;
    }
    item = settings_policy_take(
        p, entry,
        (struct auth_change){.kind = user.state == 0 ? AUTH_ADD_USER
                                                     : AUTH_REMOVE_USER,
                             .name = name});
    if (item == NULL || user.state != 0) {
        return;
    }
    if (slots[USER_PASSWORD].source != SETTING_NOT_GIVEN) {
        settings_users_take_password(p->work, &slots[USER_PASSWORD], item);
    }
    if (item->password.len > 0) {
        item->password_hash =
            users_hash_password(item, p->work->complaints.arena);
    }
    users_take_roles(p, &slots[USER_ROLES], name);
}

void settings_users_take(struct policy_taken *p)
{
    const struct setting_given *users =
        settings_given(p->work, "security.users");

    if (users->source == SETTING_NOT_GIVEN ||
        users->value->kind == VALUE_MISSING) {
        return;
    }
    if (users->value->kind != VALUE_MAP) {
        settings_fields_refuse(
            p->work, users, "%s users by name, such as { shop = %s }",
            users->source == SETTING_FROM_SET
                ? "cannot be given with --set: in config.lua, write"
                : "expected",
            USERS_EXAMPLE);
        return;
    }
    for (size_t i = 0; i < users->value->table.count; i++) {
        struct setting_given entry = settings_fields_entry(p->work, users, i);

        users_take_user(
            p, &entry,
            arena_str(&p->work->out->arena, users->value->table.keys[i]));
    }
}
