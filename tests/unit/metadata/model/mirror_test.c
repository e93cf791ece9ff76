/* The stored text of a mirrored topic's state. */
#include "lib/fixture.h"
#include "metadata/model/mirror_core.h"

static void expect(const char *words, enum mirror_state wanted)
{
    struct arena arena = {0};
    struct str text =
        arena_printf(&arena, "m AAAAAAAAAAAAAAAAAAAAAQ %s", words);
    struct mirror_config config = mirror_config_parse(text);

    assert_int_equal(config.state, wanted);
    assert_true(mirror_is_read_only(config.state));
    assert_string_equal(mirror_config_text(&config, &arena).ptr, text.ptr);
    arena_reset(&arena);
}

static void an_adoption_is_stored_as_a_stop(void **state)
{
    expect("stopped the mirror is adopting the empty topic", MIRROR_ADOPTING);
    expect("stopped the source was truncated", MIRROR_STOPPED);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_adoption_is_stored_as_a_stop),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
