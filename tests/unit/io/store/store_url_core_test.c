/* The URL of a store. */
#include "io/store/store_url_core.h"

#include "lib/fixture.h"

static struct arena arena;

static int teardown(void **state)
{
    arena_reset(&arena);
    return 0;
}

static struct store_url parse(const char *text)
{
    struct store_url url;

    assert_null(store_url_parse(text, &arena, &url));
    return url;
}

static void a_path_is_encoded_once(void **state)
{
    struct store_url url =
        parse("https://s3.example:9000/b/a=1%3d%20\xc3\xa9/");

    assert_string_equal(url.origin, "https://s3.example:9000");
    assert_string_equal(url.host, "s3.example:9000");
    assert_string_equal(url.path, "/b/a%3D1%3D%20%C3%A9");
    assert_true(url.uses_tls);
    assert_string_equal(parse("http://b.s3.example").path, "");
    assert_string_equal(parse("http://b.s3.example/").path, "");
}

static void only_this_machine_is_loopback(void **state)
{
    assert_true(parse("http://127.0.0.9:1/b").is_loopback);
    assert_true(parse("http://[::1]/b").is_loopback);
    assert_true(parse("http://[::1]:1/b").is_loopback);
    assert_true(parse("http://localhost/b").is_loopback);
    assert_false(parse("http://127.0.0.1.example/b").is_loopback);
    assert_false(parse("http://localhost.example/b").is_loopback);
    assert_false(parse("http://192.0.2.1/b").is_loopback);
    assert_false(parse("http://[2001:db8::1]/b").is_loopback);
}

static void a_wrong_url_is_refused(void **state)
{
    static const char *const wrong[] = {"",
                                        "s3.example/b",
                                        "ftp://h/b",
                                        "https://",
                                        "https:///b",
                                        "https://:1/b",
                                        "https://h:/b",
                                        "https://h:0/b",
                                        "https://h:65536/b",
                                        "https://h h/b",
                                        "https://[x]/b",
                                        "https://::1/b",
                                        "https://u:p@h/b",
                                        "https://h/b?x",
                                        "https://h/b#x",
                                        "https://h/b//",
                                        "https://h//b",
                                        "https://h/b/..",
                                        "https://h/b/%2e/c",
                                        "https://h/b%",
                                        "https://h/b%4",
                                        "https://h/b%00",
                                        "https://h/b ",
                                        "https://h/b\r\n"};
    struct store_url url;

    for (size_t i = 0; i < ARRAY_COUNT(wrong); i++) {
        if (store_url_parse(wrong[i], &arena, &url) == NULL) {
            fail_msg("accepted: %s", wrong[i]);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_path_is_encoded_once),
        cmocka_unit_test(only_this_machine_is_loopback),
        cmocka_unit_test(a_wrong_url_is_refused),
    };

    return cmocka_run_group_tests(tests, NULL, teardown);
}
