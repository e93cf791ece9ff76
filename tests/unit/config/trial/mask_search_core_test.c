/* mask_search_core_test.c - which fields a masked path has or nearly has. */
#include "config/trial/mask_search_core.h"

#include "lib/fixture.h"

static void a_path_is_found_or_near_or_absent(void **state)
{
    static const struct {
        const char *path;
        const char *json;
        const char *result; /* "found", the near field, or empty */
    } cases[] = {
        {"email", "{\"id\":{},\"email\":1}", "found"},
        {"cards.no", "[{\"cards\":[[],{\"no\":1}]}]", "found"},
        {"user/email", "{\"user\":{\"email\":1}}", "found"},
        {"user.email", "{\"user.em\\u0061il\":1}", "found"},
        {"email", "{\"user\":{\"email\":1}}", "user.email"},
        {"usr.email", "{\"user\":[{\"email\":1}]}", "user.email"},
        {"user.email", "{\"user\":1,\"email\":1}", "email"},
        {"emial", "{\"email\":1}", "email"},
        {"card_no", "{\"cardNo\":1}", "cardNo"},
        {"name", "{\"date\":1,\"text\":\"name\"}", ""},
        {"id", "{\"ip\":1}", ""},
        {"email", "{\"secret\":{\"email\":1}}", ""},
        {"email", "{\"a\":NaN", ""},
        {"email", "", ""},
    };
    const struct str hidden = STR_LIT("secret");
    struct arena arena = {0};

    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        struct mask_search search = {.path = str_of(cases[i].path),
                                     .hidden = &hidden,
                                     .hidden_count = 1};
        bool is_found =
            mask_search_value(&search, str_of(cases[i].json), &arena);
        const char *near = str_is_null(search.near) ? "" : search.near.ptr;

        assert_string_equal(is_found ? "found" : near, cases[i].result);
    }
    arena_reset(&arena);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_path_is_found_or_near_or_absent),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
