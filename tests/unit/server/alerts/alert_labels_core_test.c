/* alert_labels_core_test.c - any bytes become short, distinct UTF-8. */
#include "server/alerts/alert_labels_core.h"

#include "lib/fixture.h"

#include "base/text.h"

static void bytes_become_text(void **state)
{
    struct arena arena = {0};

    (void)state;
    assert_string_equal(alert_labels_text(STR_NULL, &arena).ptr, "");
    assert_string_equal(
        alert_labels_text(STR_LIT("\xc3\xa4\n\xc3\0"), &arena).ptr,
        "\xc3\xa4\n\\xc3\\x00");
    arena_reset(&arena);
}

static void long_texts_are_cut_and_stay_distinct(void **state)
{
    static const char *const fillers[] = {"a", "\xe2\x82\xac", "\xff"};
    struct arena arena = {0};
    char bytes[300];

    (void)state;
    for (size_t i = 0; i < ARRAY_COUNT(fillers); i++) {
        struct str whole;
        struct str other;

        for (size_t at = 0; at < sizeof(bytes); at++) {
            bytes[at] = fillers[i][at % strlen(fillers[i])];
        }
        whole = alert_labels_text(str_sub(bytes, 300), &arena);
        other = alert_labels_text(str_sub(bytes, 297), &arena);
        assert_in_range(whole.len, 250, ALERT_LABEL_BYTES_MAX);
        assert_true(text_is_utf8(whole));
        assert_false(str_eq(whole, other));
    }
    arena_reset(&arena);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(bytes_become_text),
        cmocka_unit_test(long_texts_are_cut_and_stay_distinct),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
