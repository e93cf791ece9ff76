/* A sealed secret opens only with its key and for its owner. */
#include "security/acl/seal.h"

#include "lib/fixture.h"

static void keys_are_bound_to_key_user_and_mechanism(void **state)
{
    const char clear[SEAL_PASSWORD_BYTES_MAX] = "the two keys";
    struct seal_key key =
        seal_key_of(STR_LIT("0123456789abcdef0123456789abcdef"));
    struct seal_key other =
        seal_key_of(STR_LIT("X123456789abcdef0123456789abcdef"));
    struct auth_change change = {.kind = AUTH_SET_PASSWORD,
                                 .name = STR_LIT("a"),
                                 .password.mechanism = AUTH_SCRAM_SHA_512,
                                 .secret = str_sub(clear, sizeof(clear))};
    uint8_t out[SEAL_PASSWORD_BYTES_MAX];
    struct arena arena = {0};
    struct str ca;

    assert_int_equal(seal_change(&key, &change, &arena, NULL), ERR_NONE);
    assert_null(
        memmem(change.secret.ptr, change.secret.len, clear, strlen(clear)));
    assert_int_equal(seal_open_password(&key, change.name, AUTH_SCRAM_SHA_512,
                                        change.secret, out, NULL),
                     ERR_NONE);
    assert_memory_equal(out, clear, sizeof(clear));
    assert_int_equal(seal_open_password(&other, change.name, AUTH_SCRAM_SHA_512,
                                        change.secret, out, NULL),
                     ERR_DAMAGED);
    assert_int_equal(seal_open_password(&key, STR_LIT("b"), AUTH_SCRAM_SHA_512,
                                        change.secret, out, NULL),
                     ERR_DAMAGED);
    assert_int_equal(seal_open_password(&key, change.name, AUTH_SCRAM_SHA_256,
                                        change.secret, out, NULL),
                     ERR_DAMAGED);
    assert_int_equal(seal_open_password(&(struct seal_key){0}, change.name,
                                        AUTH_SCRAM_SHA_512, change.secret, out,
                                        NULL),
                     ERR_NOT_FOUND);
    assert_int_equal(
        seal_open_ca(&key, &(struct auth){.ca_sealed_key = change.secret},
                     &arena, &ca, NULL),
        ERR_DAMAGED);
    arena_reset(&arena);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(keys_are_bound_to_key_user_and_mechanism),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
