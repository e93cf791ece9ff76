/* The embedded files of `plugin new`. */
#include "tools/plugin/plugin_templates.h"

#include "lib/fixture.h"

#include <string.h>

static void each_kind_has_its_source_and_its_tests(void **state)
{
    static const char *const kinds[][3] = {
        {"partitioner", "  partition = ", "p:partition("},
        {"serializer", "  on_produce = ", "p:produce("},
        {"view", "  on_fetch = ", "p:fetch("},
        {"assignor", "  assign = ", "p:assign("},
        {"router", "  route = ", "p:route("},
    };
    struct plugin_template found;

    for (size_t i = 0; i < ARRAY_COUNT(kinds); i++) {
        assert_true(plugin_templates_find(kinds[i][0], &found));
        assert_non_null(strstr(found.source, kinds[i][1]));
        assert_non_null(strstr(found.tests, kinds[i][2]));
    }
}

static void other_parts_of_a_path_are_not_kinds(void **state)
{
    static const char *const words[] = {"", "vie", "view_test", "view.lua",
                                        "templates/view"};
    struct plugin_template found;

    for (size_t i = 0; i < ARRAY_COUNT(words); i++) {
        assert_false(plugin_templates_find(words[i], &found));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_kind_has_its_source_and_its_tests),
        cmocka_unit_test(other_parts_of_a_path_are_not_kinds),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
