/* The answers of S3 and of a role's service. */
#include "fuzz/store_answer.h"

#include "base/mem.h"
#include "lib/fixture.h"

#define NO_KEY "<Error><Code>NoSuchKey</Code></Error>"
#define RANGE  "HTTP/1.1 206 Partial\r\ncontent-RANGE: bytes "
#define JSON                                                                   \
    "{\"AccessKeyId\": \"a\", \"SecretAccessKey\": \"b\\/\", \"Token\": "      \
    "\"c\", \"Expiration\": \"1970-01-02T00:00:00Z\"}"
#define XML                                                                    \
    "<AccessKeyId>a</AccessKeyId><SecretAccessKey>\n b&amp;&#43;\n"            \
    "</SecretAccessKey><SessionToken>c</SessionToken>"                         \
    "<Expiration>1970-01-01T00:00:01.500Z</Expiration>"

enum { MINUTE = 60000 };

static struct store_failure failure;

static enum err check_range(const char *text)
{
    struct store_answer answer = answer_of(str_of(text));

    return store_answer_check_range(&answer, (struct store_range){2, 3},
                                    &failure);
}

static void only_no_such_key_with_404_means_missing(void **state)
{
    assert_int_equal(check_range("HTTP/1.1 404 x\n\n" NO_KEY), ERR_NOT_FOUND);
    assert_int_equal(check_range("HTTP/1.1 500 x\n\n" NO_KEY), ERR_DISK);
    assert_int_equal(check_range("HTTP/1.1 200 x\n\n" NO_KEY), ERR_DISK);
    assert_int_equal(check_range("HTTP/1.1 404 x\n\n<Code>NoSuchKey"),
                     ERR_DISK);
    assert_int_equal(check_range("HTTP/1.1 404 x\n\n"), ERR_DISK);
    assert_string_equal(failure.code, "HTTP404");
}

static void a_code_is_one_short_word(void **state)
{
    assert_int_equal(check_range("HTTP/1.1 400 x\n\n<Code>a b</Code>"),
                     ERR_DISK);
    assert_string_equal(failure.code, "HTTP400");
    assert_int_equal(
        check_range("HTTP/1.1 400 x\n\n<Code>0123456789012345678901234"
                    "56789012345678901234567890</Code>"),
        ERR_DISK);
    assert_string_equal(failure.code, "HTTP400");
}

static void a_range_must_be_the_requested_one(void **state)
{
    assert_int_equal(check_range(RANGE "2-4/5\r\n\r\nabc"), ERR_NONE);
    assert_int_equal(check_range(RANGE "2-4/*\r\n\r\nabc"), ERR_NONE);
    assert_int_equal(check_range(RANGE "2-3/4\r\n\r\nab"), ERR_TORN);
    assert_int_equal(check_range(RANGE "2-3/5\r\n\r\nab"), ERR_DISK);
    assert_int_equal(check_range(RANGE "2-4/5\r\n\r\nab"), ERR_DISK);
    assert_int_equal(check_range(RANGE "1-4/5\r\n\r\nabc"), ERR_DISK);
    assert_int_equal(check_range(RANGE "2-5/9\r\n\r\nabc"), ERR_DISK);
    assert_int_equal(check_range(RANGE "2-4/0\r\n\r\nabc"), ERR_DISK);
    assert_int_equal(check_range("HTTP/1.1 206 x\r\n\r\nabc"), ERR_DISK);
}

static void keys_come_from_json_or_xml(void **state)
{
    struct arena arena = {0};
    struct store_keys keys;

    assert_true(store_answer_read_keys(STR_LIT(JSON), false, &arena, &keys));
    assert_string_equal(keys.secret_key, "b/");
    assert_int_equal(keys.expires_ms, 24 * 60 * MINUTE);
    assert_true(store_answer_read_keys(STR_LIT(XML), true, &arena, &keys));
    assert_string_equal(keys.secret_key, "b&+");
    assert_string_equal(keys.token, "c");
    assert_int_equal(keys.expires_ms, 1500);
    assert_false(store_answer_read_keys(STR_LIT(XML), false, &arena, &keys));
    assert_false(store_answer_read_keys(
        STR_LIT("<SessionToken>c\r\nHost: d</SessionToken>" XML), true, &arena,
        &keys));
    arena_reset(&arena);
}

static void
keys_are_renewed_ten_minutes_early_but_not_all_the_time(void **state)
{
    assert_int_equal(store_answer_renew_ms(60 * (int64_t)MINUTE), 50 * MINUTE);
    assert_int_equal(store_answer_renew_ms(9 * (int64_t)MINUTE), MINUTE);
    assert_int_equal(store_answer_renew_ms(MINUTE), MINUTE / 4);
    assert_int_equal(store_answer_renew_ms(-MINUTE), STORE_RENEW_MS_MIN);
}

static void changed_answers_break_no_rule(void **state)
{
    static const char *const samples[] = {
        RANGE "2-4/5\r\n\r\nabc", "HTTP/1.1 200 OK\nETag: 1\n\n" JSON,
        "HTTP/1.1 200 OK\nContent-Length: 1\n\n" XML,
        "HTTP/1.1 404 x\nx-amz-bucket-region: r\n\n" NO_KEY,
        "https://[::1]:9000/bucket/a%20b/"};
    static const char bytes[] = "\0\r\n <>&;\"\\/%:-.*[]09af\xff";
    uint64_t seed = 1;

    for (int i = 0; i < 50000; i++) {
        const char *sample = samples[(size_t)i % ARRAY_COUNT(samples)];
        size_t len = strlen(sample);
        char *text;

        len = i % 7 == 0 ? 1 + fixture_random(&seed) % len : len;
        text = memcpy(mem_alloc(len), sample, len);
        for (int j = 0; j <= i % 3; j++) {
            size_t at = fixture_random(&seed) % len;

            text[at] = bytes[fixture_random(&seed) % sizeof(bytes)];
        }
        check_answer(str_sub(text, len));
        mem_free(text);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_no_such_key_with_404_means_missing),
        cmocka_unit_test(a_code_is_one_short_word),
        cmocka_unit_test(a_range_must_be_the_requested_one),
        cmocka_unit_test(keys_come_from_json_or_xml),
        cmocka_unit_test(
            keys_are_renewed_ten_minutes_early_but_not_all_the_time),
        cmocka_unit_test(changed_answers_break_no_rule),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
