/* Where an installed program finds what belongs to it. */
#include "io/loop/installed.h"

#include "base/mem.h"
#include "lib/fixture.h"

static void the_place_of_the_program_decides(void **state)
{
    static const struct {
        const char *program;
        const char *plugins;
        const char *config;
    } cases[] = {
        {"/usr/bin/tidemark", "/usr/share/tidemark/plugins",
         "/etc/tidemark/config.lua"},
        {"/usr/local/bin/tidemark", "/usr/local/share/tidemark/plugins",
         "/etc/tidemark/config.lua"},
        {"/opt/tm/bin/tidemark", "/opt/tm/share/tidemark/plugins",
         "/opt/tm/etc/tidemark/config.lua"},
        {"/tmp/root/usr/bin/tidemark", "/tmp/root/usr/share/tidemark/plugins",
         "/tmp/root/etc/tidemark/config.lua"},
        {"/bin/tidemark", "/share/tidemark/plugins",
         "/etc/tidemark/config.lua"},
    };
    char *plugins;
    char *config;

    (void)state;
    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        assert_true(installed_paths(cases[i].program, &plugins, &config));
        assert_string_equal(plugins, cases[i].plugins);
        assert_string_equal(config, cases[i].config);
        mem_free(plugins);
        mem_free(config);
    }
}

static void a_program_that_was_built_here_is_not_installed(void **state)
{
    char *plugins;
    char *config;

    (void)state;
    assert_false(installed_paths("/home/me/tidemark/build/tidemark", &plugins,
                                 &config));
    assert_false(installed_paths("tidemark", &plugins, &config));
    assert_null(installed_find());
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_place_of_the_program_decides),
        cmocka_unit_test(a_program_that_was_built_here_is_not_installed),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
