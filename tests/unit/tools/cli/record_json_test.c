/* Records in JSON, as `consume --json` prints them. */
#include "tools/cli/record_json.h"

#include "lib/fixture.h"

#define FULL(members)                                                          \
    "{\"topic\":\"t\",\"partition\":3,\"offset\":7,\"timestamp\":12," members  \
    "}"

static struct arena arena;

static int teardown(void **state)
{
    arena_reset(&arena);
    return 0;
}

static void a_printed_record_is_read_as_it_was(void **state)
{
    struct record_json in;
    struct why why = {{0}};

    assert_int_equal(
        record_json_read(
            STR_LIT(FULL("\"key\":\"\",\"value_base64\":\"//4A\",\"headers\":["
                         "{\"name\":\"h\",\"value\":null},"
                         "{\"name\":\"h\",\"value\":\"\\u0000\"},"
                         "{\"name_base64\":\"/w==\",\"value\":\"\"}]")),
            &arena, &in, &why),
        ERR_NONE);
    assert_true(in.complete);
    assert_true(in.has_timestamp);
    assert_int_equal(in.partition, 3);
    assert_int_equal(in.record.timestamp, 12);
    assert_true(str_eq(in.record.key, STR_LIT("")));
    assert_true(str_eq(in.record.value, STR_LIT("\xff\xfe\0")));
    assert_int_equal(in.record.headers_count, 3);
    assert_true(str_eq(in.record.headers[0].key, STR_LIT("h")));
    assert_true(str_is_null(in.record.headers[0].value));
    assert_true(str_eq(in.record.headers[1].value, STR_LIT("\0")));
    assert_true(str_eq(in.record.headers[2].key, STR_LIT("\xff")));
    assert_true(str_eq(in.record.headers[2].value, STR_LIT("")));
}

static void only_the_value_is_needed(void **state)
{
    struct record_json in;

    assert_int_equal(
        record_json_read(STR_LIT("{\"value\":null}"), &arena, &in, NULL),
        ERR_NONE);
    assert_true(str_is_null(in.record.value));
    assert_true(str_is_null(in.record.key));
    assert_false(in.complete);
    assert_false(in.has_timestamp);
    assert_int_equal(in.partition, -1);
}

static void a_printed_record_with_a_mistake_is_still_known(void **state)
{
    struct record_json in;

    assert_int_equal(
        record_json_read(
            STR_LIT(FULL("\"key\":1,\"value\":null,\"headers\":[]")), &arena,
            &in, NULL),
        ERR_INVALID);
    assert_true(in.complete);
}

static void each_mistake_has_its_reason(void **state)
{
    static const struct {
        const char *line;
        const char *reason;
    } cases[] = {
        {"{\"value\":\"a\"", "not a record in JSON: "},
        {"[1]", "must begin with \"{\""},
        {"{\"key\":\"a\"}", "has no \"value\""},
        {"{\"value\":5}", "\"value\" is not a text or null"},
        {"{\"vaule\":\"a\"}", "\"vaule\" is not part of a record"},
        {"{\"value\":\"a\",\"value_base64\":\"\"}", "\"value\" is there twice"},
        {"{\"value\":\"a\",\"value\":\"b\"}", "duplicate"},
        {"{\"value_base64\":\"a\"}", "\"value_base64\" is not base64"},
        {"{\"value_base64\":\"a*==\"}", "\"value_base64\" is not base64"},
        {"{\"value_base64\":\"YQ=\"}", "\"value_base64\" is not base64"},
        {"{\"value_base64\":null}", "\"value_base64\" is not base64"},
        {"{\"value\":\"a\",\"timestamp\":\"now\"}", "\"timestamp\" is not a"},
        {"{\"value\":\"a\",\"partition\":-1}", "\"partition\" is not a"},
        {"{\"value\":\"a\",\"headers\":1}", "\"headers\" is not a list"},
        {"{\"value\":\"a\",\"headers\":{\"h\":1}}",
         "the header \"h\" is not a text"},
        {"{\"value\":\"a\",\"headers\":[{\"a\":\"b\"}]}",
         "each of \"headers\""},
        {"{\"value\":\"a\",\"headers\":[{\"name\":null,\"value\":\"\"}]}",
         "each of \"headers\""},
    };

    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        struct why why = {{0}};
        struct record_json in;

        assert_int_equal(
            record_json_read(str_of(cases[i].line), &arena, &in, &why),
            ERR_INVALID);
        if (strstr(why.text, cases[i].reason) == NULL) {
            fail_msg("%s: %s", cases[i].line, why.text);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(a_printed_record_is_read_as_it_was, teardown),
        cmocka_unit_test_teardown(only_the_value_is_needed, teardown),
        cmocka_unit_test_teardown(
            a_printed_record_with_a_mistake_is_still_known, teardown),
        cmocka_unit_test_teardown(each_mistake_has_its_reason, teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
