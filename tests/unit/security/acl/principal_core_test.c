/* principal_core_test.c - a principal as stored bytes, and back. */
#include "security/acl/principal_core.h"

#include "lib/fixture.h"

static void a_stored_principal_keeps_its_roles_and_its_address(void **state)
{
    const struct str roles[] = {STR_LIT("eu"), STR_LIT("billing")};
    struct principal shop = {
        .name = STR_LIT("User:shop"),
        .roles = roles,
        .roles_count = 2,
        .address = principal_parse_address(STR_LIT("10.1.2.3:5000")),
        .has_logged_in = true};
    struct arena arena = {0};
    struct str bytes = principal_encode(&shop, &arena);
    struct principal read;

    assert_true(principal_decode(bytes, &arena, &read));
    assert_true(str_eq(read.name, shop.name));
    assert_int_equal(read.roles_count, 2);
    assert_true(str_eq(read.roles[1], roles[1]));
    assert_memory_equal(&read.address, &shop.address, sizeof(read.address));
    assert_true(read.has_logged_in && !read.is_admin_socket);
    while (bytes.len-- > 0) {
        assert_false(principal_decode(bytes, &arena, &read));
    }
    arena_reset(&arena);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_stored_principal_keeps_its_roles_and_its_address),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
