/* Tests what /sql makes of the lines that a running broker rarely sends. */
#include "server/console/sql_call_core.h"

#include "lib/fixture.h"

static void each_line_gives_a_part_of_the_body_or_a_status(void **state)
{
    static const struct {
        const char *line;
        int status;
        const char *text;
    } cases[] = {
        {"{\"text\":\"body\",\"base64\":\"W10K\"}", 0, "[]\n"},
        {"{\"running\":true}", 0, ""},
        {"{\"text\":\"body\",\"base64\":\"W10K\030", 0, ""},
        {"{\"done\":true}", 200, ""},
        {"{\"mistake\":\"a\",\"code\":\"INVALID\"}", 400, "a"},
        {"{\"mistake\":\"b\",\"code\":\"DISK\"}", 503, "b"},
        {"{\"error\":\"c\",\"code\":\"INVALID\"}", 503, "c"},
        {"{\"error\":\"d\",\"code\":\"DENIED\"}", 403, "d"},
        {"{\"text\":\"body\",\"base64\":\"W!0K\"}", 503, NULL},
        {"{}", 503, NULL},
        {"{\"done\"", 503, NULL},
    };
    struct arena arena = {0};

    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        struct str text;

        assert_int_equal(sql_call_take(&(struct sql_asked){0},
                                       str_of(cases[i].line), &arena, &text),
                         cases[i].status);
        assert_true(cases[i].text == NULL
                        ? text.len > 0
                        : str_eq(text, str_of(cases[i].text)));
    }
    arena_reset(&arena);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_line_gives_a_part_of_the_body_or_a_status),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
