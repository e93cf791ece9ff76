/* The stored facts of security: their order, their sharing and their changes.
 */
#include "metadata/model/auth_change_core.h"

#include "lib/fixture.h"
#include <stdio.h>

static struct acl acl_of(const char *name, const char *host)
{
    struct acl acl = {.resource = ACL_TOPIC,
                      .principal = STR_LIT("User:a"),
                      .host = str_of(host),
                      .operation = ACL_READ,
                      .permission = ACL_ALLOW};

    acl_set_name(&acl, str_of(name));
    return acl;
}

static bool changes(struct auth *auth, struct auth_change change)
{
    struct auth_effect effect;

    assert_int_equal(auth_apply(auth, &change, &effect, NULL), ERR_NONE);
    sorted_list_item_unref(effect.before);
    sorted_list_item_unref(effect.after);
    return effect.has_changed;
}

static struct auth_change password_change(const char *salt, int64_t old_end_ms)
{
    return (struct auth_change){
        .kind = AUTH_SET_PASSWORD,
        .name = STR_LIT("a"),
        .password = {AUTH_SCRAM_SHA_256, 4096, str_of(salt), old_end_ms},
        .secret = STR_LIT("sealed")};
}

enum { NAMES = 1000 };

static void assert_has_exactly(const struct auth *auth, const bool *is_there)
{
    int32_t place = 0;

    for (int i = 0; i < NAMES; i++) {
        char name[16];
        struct acl acl;

        snprintf(name, sizeof(name), "%04d", i);
        acl = acl_of(name, "*");
        assert_int_equal(auth_seek_acl(auth, &acl), place);
        assert_ptr_equal(auth_find_acl(auth, &acl),
                         is_there[i] ? auth_acl_at(auth, place++) : NULL);
    }
    assert_int_equal(auth_count(auth, AUTH_ACLS), place);
}

static void random_changes_keep_the_order_and_spare_older_copies(void **state)
{
    struct auth *auth = auth_new();
    bool is_there[NAMES] = {0};
    uint32_t random = 1;

    for (int round = 1; round <= 40; round++) {
        struct auth *draft = auth_draft(auth, round);
        bool was_there[NAMES];

        memcpy(was_there, is_there, sizeof(is_there));
        for (int i = 0; i < 500; i++) {
            bool adds = round <= 8 || (round <= 16 && i % 2 == 0);
            uint32_t at = ((random = random * 1103515245 + 12345) >> 8) % NAMES;
            char name[16];

            snprintf(name, sizeof(name), "%04u", at);
            assert_int_equal(
                changes(draft,
                        (struct auth_change){.kind = adds ? AUTH_ADD_ACL
                                                          : AUTH_REMOVE_ACL,
                                             .acl = acl_of(name, "*")}),
                is_there[at] != adds);
            is_there[at] = adds;
        }
        assert_has_exactly(draft, is_there);
        assert_has_exactly(auth, was_there);
        auth_unref(auth);
        auth = draft;
    }
    auth_unref(auth);
}

static void a_full_list_refuses_only_new_items(void **state)
{
    struct auth *auth = auth_new();
    struct auth_change change = {.kind = AUTH_ADD_SUPERUSER};
    char name[32];

    for (int i = 0; i <= AUTH_SUPERUSERS_MAX; i++) {
        snprintf(name, sizeof(name), "User:%d", i);
        change.name = str_of(name);
        assert_int_equal(auth_apply(auth, &change, NULL, NULL),
                         i < AUTH_SUPERUSERS_MAX ? ERR_NONE
                                                 : ERR_POLICY_VIOLATION);
    }
    change.name = STR_LIT("User:7");
    change.origin.is_declared = true;
    assert_true(changes(auth, change));
    auth_unref(auth);
}

static void only_a_declared_mode_lowers_the_stored_one(void **state)
{
    struct auth *auth = auth_new();
    struct auth_change change = {.kind = AUTH_SET_MODE,
                                 .mode = AUTH_MODE_ENFORCE};

    assert_true(changes(auth, change));
    change.mode = AUTH_MODE_OFF;
    assert_false(changes(auth, change));
    change.origin.is_declared = true;
    change.condition = AUTH_IF_ABSENT;
    assert_false(changes(auth, change));
    change.condition = AUTH_ALWAYS;
    assert_true(changes(auth, change));
    assert_int_equal(auth->mode, AUTH_MODE_OFF);
    auth_unref(auth);
}

static int64_t end_ms(const struct auth *auth, int64_t id)
{
    return auth_password_end_ms(auth, STR_LIT("a"), AUTH_SCRAM_SHA_256, id);
}

static void a_login_ends_with_its_password(void **state)
{
    struct auth_change other_salt = password_change("pepper", 500);
    struct auth *auth = auth_new();

    auth->version = 1;
    assert_true(changes(auth, password_change("salt", 0)));
    assert_int_equal(end_ms(auth, 1), INT64_MAX);
    auth->version = 2;
    assert_int_equal(auth_apply(auth, &other_salt, NULL, NULL), ERR_BUSY);
    assert_true(changes(auth, password_change("salt", 500)));
    assert_int_equal(end_ms(auth, 1), 500);
    assert_int_equal(end_ms(auth, 2), INT64_MAX);
    auth->version = 3;
    assert_true(changes(auth, (struct auth_change){.kind = AUTH_REMOVE_USER,
                                                   .name = STR_LIT("a")}));
    assert_int_equal(end_ms(auth, 2), 0);
    assert_true(changes(auth, password_change("salt", 500)));
    assert_int_equal(end_ms(auth, 2), 0);
    auth_unref(auth);
}

static void the_first_ca_stays(void **state)
{
    struct auth *auth = auth_new();
    struct auth_change change = {.kind = AUTH_SET_CA,
                                 .certificate = STR_LIT("first"),
                                 .secret = STR_LIT("key")};

    assert_true(changes(auth, change));
    change.certificate = STR_LIT("second");
    assert_false(changes(auth, change));
    assert_string_equal(auth->ca_certificate.ptr, "first");
    auth_unref(auth);
}

static bool host_has(const char *host, const char *address)
{
    struct acl_network network;
    struct acl_network client;

    assert_true(acl_network_parse(str_of(address), &client));
    return acl_network_parse(str_of(host), &network) &&
           acl_network_has(&network, client.address);
}

static void hosts_are_addresses_or_networks(void **state)
{
    assert_true(host_has("*", "::1"));
    assert_true(host_has("10.0.0.7", "::ffff:10.0.0.7"));
    assert_true(host_has("10.0.0.0/9", "10.127.255.255"));
    assert_false(host_has("10.0.0.0/9", "10.128.0.0"));
    assert_true(host_has("fd00::/8", "fd12::1"));
    assert_false(host_has("0.0.0.0/0", "::1"));
    assert_false(host_has("10.0.0.7/33", "10.0.0.7"));
    assert_false(host_has("10.0.0.7/", "10.0.0.7"));
    assert_false(host_has("localhost", "127.0.0.1"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(random_changes_keep_the_order_and_spare_older_copies),
        cmocka_unit_test(a_full_list_refuses_only_new_items),
        cmocka_unit_test(only_a_declared_mode_lowers_the_stored_one),
        cmocka_unit_test(a_login_ends_with_its_password),
        cmocka_unit_test(the_first_ca_stays),
        cmocka_unit_test(hosts_are_addresses_or_networks),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
