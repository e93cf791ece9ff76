/* Tests how the console reads and checks a browser's request. */
#include "server/console/browser_core.h"

#include "lib/fixture.h"

static int check(struct browser_site site, const char *host, const char *origin)
{
    struct http_request request = {
        .is_post = true,
        .fields = {[HTTP_FIELD_HOST] = str_of(host),
                   [HTTP_FIELD_ORIGIN] = str_of(origin),
                   [HTTP_FIELD_CONTENT_TYPE] =
                       STR_LIT("Application/JSON; charset=utf-8")}};
    const char *reason;

    return browser_check_call(&site, &request, &reason);
}

static void an_origin_needs_the_same_scheme_host_and_port(void **state)
{
    static const char *const foreign[] = {"",
                                          "null",
                                          "http://",
                                          "http://localhost",
                                          "http://localhost:96",
                                          "http://localhost:9645",
                                          "http://localhost:9644.example",
                                          "https://localhost:9644",
                                          "localhost:9644"};
    struct browser_site plain = {.port = 9644};
    struct browser_site tls = {.has_tls = true, .port = 9644};

    assert_int_equal(check(plain, "localhost:9644", NULL), 200);
    assert_int_equal(check(plain, "localhost:9644", "http://localhost:9644"),
                     200);
    for (size_t i = 0; i < ARRAY_COUNT(foreign); i++) {
        assert_int_equal(check(plain, "localhost:9644", foreign[i]), 403);
    }
    assert_int_equal(check(tls, "[::1]:9644", "https://[::1]:9644"), 200);
    assert_int_equal(check(tls, "[::1]:9644", "http://[::1]:9644"), 403);
}

static void the_advertised_address_is_an_own_origin(void **state)
{
    struct browser_site proxy = {.host = "Kafka.example", .port = 443};
    struct browser_site v6 = {.host = "fd00::1", .port = 8080};

    assert_int_equal(check(proxy, "127.0.0.1:9644", "https://kafka.example"),
                     200);
    assert_int_equal(check(proxy, "127.0.0.1:9644", "http://kafka.example"),
                     403);
    assert_int_equal(
        check(proxy, "127.0.0.1:9644", "https://kafka.example:8443"), 403);
    assert_int_equal(check(v6, "127.0.0.1:9644", "http://[fd00::1]:8080"), 200);
}

static bool has_cookie(const char *host, const char *cookies)
{
    struct http_request request = {
        .fields = {[HTTP_FIELD_HOST] = str_of(host),
                   [HTTP_FIELD_COOKIE] = str_of(cookies)}};

    return browser_has_cookie(&request, STR_LIT("secret"));
}

static void the_cookie_is_named_after_the_port(void **state)
{
    assert_true(
        has_cookie("localhost:81", "a=b; tidemark_81=x; tidemark_81=secret"));
    assert_true(has_cookie("[::1]", "tidemark=secret"));
    assert_true(has_cookie("127.0.0.1", "tidemark=secret"));
    assert_true(has_cookie(NULL, "tidemark=secret"));
    assert_false(
        has_cookie("localhost:81", "tidemark_811=secret; tidemark=secret"));
    assert_false(has_cookie("localhost:81", "tidemark_81=secre; tidemark_81="));
    assert_false(has_cookie("localhost:81", NULL));
}

static void basic_splits_at_the_first_colon(void **state)
{
    static const char *const wrong[] = {NULL, "Basic", "Basic YQ==", "Basic !",
                                        "Bearer YTpiOmM="};
    struct http_request request = {
        .fields = {[HTTP_FIELD_AUTHORIZATION] = STR_LIT("basic YTpiOmM=")}};
    struct arena arena = {0};
    struct str user;
    struct str password;

    assert_true(browser_read_basic(&request, &arena, &user, &password));
    assert_true(str_eq(user, STR_LIT("a")) && str_eq(password, STR_LIT("b:c")));
    for (size_t i = 0; i < ARRAY_COUNT(wrong); i++) {
        request.fields[HTTP_FIELD_AUTHORIZATION] = str_of(wrong[i]);
        assert_false(browser_read_basic(&request, &arena, &user, &password));
    }
    arena_reset(&arena);
}

static void the_content_becomes_one_line_with_its_verb(void **state)
{
    static const char *const all[][2] = {
        {"{}", "{\"verb\":\"sql\"}\n"},
        {" \n{\t}", "{\"verb\":\"sql\"}\n"},
        {"{\"a\":\n1}\n", "{\"verb\":\"sql\",\"a\":\r1}\r\n"},
        {"[]", NULL},
        {"{ ", NULL},
        {"", NULL},
        {NULL, NULL}};
    struct arena arena = {0};

    for (size_t i = 0; i < ARRAY_COUNT(all); i++) {
        assert_true(str_eq(browser_verb_line("sql", str_of(all[i][0]), &arena),
                           str_of(all[i][1])));
    }
    arena_reset(&arena);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_origin_needs_the_same_scheme_host_and_port),
        cmocka_unit_test(the_advertised_address_is_an_own_origin),
        cmocka_unit_test(the_cookie_is_named_after_the_port),
        cmocka_unit_test(basic_splits_at_the_first_colon),
        cmocka_unit_test(the_content_becomes_one_line_with_its_verb),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
