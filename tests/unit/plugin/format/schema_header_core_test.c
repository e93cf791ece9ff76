/* schema_header_core_test.c - the headers that name a schema. */
#include "plugin/format/schema_header_core.h"

#include "lib/fixture.h"
#include "wire/record_edit.h"

/* The quick search works in blocks, so every position counts. */
static void a_header_is_found_and_removed_at_any_position(void **state)
{
    static const char filler[] = "a_b_c_d_e_f_g_h_i_j_k_l_m_n_o_p_q_r_s_t";

    (void)state;
    for (size_t bytes = 0; bytes < sizeof(filler); bytes++) {
        struct arena arena = {0};
        struct record record = {0};

        if (bytes > 0) {
            record_edit_add_header(&record, "", str_sub(filler, bytes), &arena);
        }
        assert_false(schema_header_is_possible(&record));
        record_edit_add_header(&record, "__key_schema_id", STR_LIT(""), &arena);
        assert_true(schema_header_is_possible(&record));
        assert_non_null(schema_header_find(&record, SCHEMA_KEY).value.ptr);
        assert_null(schema_header_find(&record, SCHEMA_VALUE).value.ptr);
        schema_header_remove(&record, SCHEMA_KEY, &arena);
        assert_int_equal(record.headers_count, bytes > 0);
        assert_false(schema_header_is_possible(&record));
        arena_reset(&arena);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_header_is_found_and_removed_at_any_position),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
