/* Messages of Lua, taken apart. */
#include "plugin/host/message.h"

#include "lib/fixture.h"

static void a_message_names_its_place(void **state)
{
    struct message m =
        message_split(STR_LIT("plugins/by-country.lua:12: no field: x"));

    assert_true(str_eq(m.file, STR_LIT("plugins/by-country.lua")));
    assert_int_equal(m.line, 12);
    assert_true(str_eq(m.text, STR_LIT("no field: x")));
    m = message_split(STR_LIT("plugins/x.lua: api: is missing"));
    assert_true(str_eq(m.file, STR_LIT("plugins/x.lua")));
    assert_int_equal(m.line, 0);
    assert_true(str_eq(m.text, STR_LIT("api: is missing")));
}

static void a_text_without_a_place_stays_whole(void **state)
{
    static const char *const texts[] = {"out of memory",
                                        "",
                                        "x.lua:",
                                        "the file x.lua:12 is old",
                                        "x.lua:12:no blank",
                                        "cannot read x.lua: no rights"};

    for (size_t i = 0; i < ARRAY_COUNT(texts); i++) {
        struct message m = message_split(str_of(texts[i]));

        assert_true(str_is_null(m.file));
        assert_int_equal(m.line, 0);
        assert_true(str_eq(m.text, str_of(texts[i])));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_message_names_its_place),
        cmocka_unit_test(a_text_without_a_place_stays_whole),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
