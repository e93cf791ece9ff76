/* The commands and versions that each feature level may write. */
#include "metadata/model/command_core.h"

#include "base/bytes.h"
#include "lib/fixture.h"
#include "metadata/state/state_core.h"

/* By type: the newest version that a program of level 7 reads. */
static const int16_t versions_of_level_7[] = {
    -1, 0, 0, 3, 2, 1, 0, 0, 1, 1, 0, 1, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0};

static const enum command_type types[] = {
#define COMMAND_TYPE(number, TYPE, ...) COMMAND_##TYPE,
    COMMANDS(COMMAND_TYPE)
#undef COMMAND_TYPE
};

static void level_7_gets_only_what_its_programs_read(void **state)
{
    struct arena arena = {0};

    for (size_t i = 0; i < ARRAY_COUNT(types); i++) {
        struct command command = {.type = types[i]};
        struct str bytes;

        assert_true(command_level(types[i]) <= STATE_SCHEMA_VERSION);
        if ((size_t)types[i] >= ARRAY_COUNT(versions_of_level_7)) {
            assert_true(command_level(types[i]) > 7);
            continue;
        }
        assert_int_equal(command_encode(&command, 7, &arena, &bytes), ERR_NONE);
        assert_int_equal(bytes_get_i16(bytes.ptr + 2),
                         versions_of_level_7[types[i]]);
    }
    arena_reset(&arena);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(level_7_gets_only_what_its_programs_read),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
