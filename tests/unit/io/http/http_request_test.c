/* What a server makes of the header of a request, good or bad. */
#include "io/http/http_request.h"

#include "lib/fixture.h"

#include <string.h>

struct one {
    const char *header;
    int status;
    const char *text; /* the path, or a part of the sentence */
};

static void read_all(const struct one *all, size_t count, const char *own_host)
{
    for (size_t i = 0; i < count; i++) {
        struct str header = str_of(all[i].header);
        struct http_request request = {.path = STR_NULL};
        struct why why = {""};

        assert_int_equal(http_request_end(header, 0), header.len);
        if (http_request_read(header,
                              &(struct http_rules){.own_host = own_host},
                              &request, &why) != all[i].status) {
            fail_msg("%s: not %d: %s", all[i].header, all[i].status, why.text);
        }
        if (all[i].status == 200) {
            assert_true(str_eq(request.path, str_of(all[i].text)));
        } else if (strstr(why.text, all[i].text) == NULL) {
            fail_msg("\"%s\" does not say \"%s\"", why.text, all[i].text);
        }
    }
}

#define READ(own_host, ...)                                                    \
    read_all((const struct one[]){__VA_ARGS__},                                \
             ARRAY_COUNT(((const struct one[]){__VA_ARGS__})), own_host)

static void pages_are_asked_for_by_path(void **state)
{
    READ(NULL,
         {"GET /metrics HTTP/1.1\r\nHost: localhost\r\n\r\n", 200, "/metrics"},
         {"HEAD /a?b=c/../d HTTP/1.1\r\nhOsT:\t127.0.0.1:9644 \r\n\r\n", 200,
          "/a"},
         {"GET /../x HTTP/1.1\nHost: [::1]:9644\n\n", 200, "/../x"},
         {"GET / HTTP/1.0\r\n\r\n", 200, "/"},
         {"GET / HTTP/1.1\r\nHost: localhost\r\nContent-Length: 0\r\n\r\n", 200,
          "/"},
         {"GET http://localhost/metrics HTTP/1.1\r\nHost: localhost\r\n\r\n",
          400, "begins with"},
         {"GET metrics HTTP/1.1\r\nHost: localhost\r\n\r\n", 400,
          "not an HTTP request"});
}

static void the_connection_stays_unless_the_client_ends_it(void **state)
{
    static const struct {
        const char *header;
        bool keeps_alive;
    } all[] = {
        {"GET / HTTP/1.1\r\nHost: localhost\r\n\r\n", true},
        {"GET / HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n",
         false},
        {"GET / HTTP/1.0\r\n\r\n", false},
        {"GET / HTTP/1.0\r\nConnection: keep-alive\r\n\r\n", true},
    };

    for (size_t i = 0; i < ARRAY_COUNT(all); i++) {
        struct http_request request;
        struct why why;

        assert_int_equal(http_request_read(str_of(all[i].header),
                                           &(struct http_rules){0}, &request,
                                           &why),
                         200);
        assert_int_equal(request.keeps_alive, all[i].keeps_alive);
        assert_int_equal(request.is_1_0, i >= 2);
    }
}

/* A page of the internet may make its own name point at this machine. */
static void names_of_strangers_are_refused(void **state)
{
    READ(
        "Broker1.example",
        {"GET / HTTP/1.1\r\nHost: broker1.EXAMPLE:9644\r\n\r\n", 200, "/"},
        {"GET / HTTP/1.1\r\nHost: evil.example\r\n\r\n", 403,
         "\"evil.example\""},
        {"GET / HTTP/1.1\r\nHost: evil.example:9644\r\n\r\n", 403, "advertise"},
        {"GET / HTTP/1.1\r\nHost: 127.0.0.1.evil.example\r\n\r\n", 403,
         "not called"},
        {"GET / HTTP/1.1\r\nHost: localhost.evil.example\r\n\r\n", 403,
         "not called"},
        {"GET / HTTP/1.1\r\nHost: [::1\r\n\r\n", 403, "not called"},
        {"GET / HTTP/1.1\r\nHost: ::1\r\n\r\n", 403, "not called"},
        {"GET / HTTP/1.1\r\nHost:\r\n\r\n", 403, "not called"},
        {"GET / HTTP/1.0\r\nHost: evil.example\r\n\r\n", 403, "not called"},
        {"GET / HTTP/1.1\r\n\r\n", 400, "one Host field, not 0"},
        {"GET / HTTP/1.1\r\nHost: localhost\r\nHost: evil\r\n\r\n", 400,
         "not 2"});
}

static void bodies_and_other_methods_are_refused(void **state)
{
#define FIELDS " / HTTP/1.1\r\nHost: localhost\r\n"
    READ(
        NULL, {"POST" FIELDS "Content-Length: 5\r\n\r\n", 405, "not POST"},
        {"DELETE" FIELDS "\r\n", 405, "not DELETE"},
        {"GET" FIELDS "Content-Length: 5\r\n\r\n", 400, "has no body"},
        {"GET" FIELDS "Transfer-Encoding: chunked\r\n\r\n", 400, "has no body"},
        {"GET" FIELDS "Transfer-Encoding: x\r\n\r\n", 400, "has no body"},
        {"GET" FIELDS "Content-Length: 5\r\nContent-Length: 6\r\n\r\n", 400,
         "not an HTTP request"},
        {"GET" FIELDS "Content-Length: 5\r\nTransfer-Encoding: chunked\r\n\r\n",
         400, ""},
        {"GET" FIELDS "Content-Length: 99999999999999999999\r\n\r\n", 400,
         "not an HTTP request"});
#undef FIELDS
}

static int read_as_rest(const char *header, struct http_request *out)
{
    struct http_rules rules = {.takes_post = true,
                               .takes_put_and_delete = true};
    struct why why;

    return http_request_read(str_of(header), &rules, out, &why);
}

#define REST(start, fields) start " HTTP/1.1\nHost: localhost\n" fields "\n"

static void put_needs_a_length_and_delete_does_not(void **state)
{
    struct http_request request;
    struct why why;

    assert_int_equal(read_as_rest(REST("PUT /", ""), &request), 411);
    assert_int_equal(read_as_rest(REST("PATCH /", ""), &request), 405);
    assert_int_equal(
        read_as_rest(REST("DELETE /", "Transfer-Encoding: chunked\n"),
                     &request),
        411);
    assert_int_equal(read_as_rest(REST("DELETE /a%2Fb?c=d", ""), &request),
                     200);
    assert_string_equal(request.method, "DELETE");
    assert_true(str_eq(request.target, STR_LIT("/a%2Fb?c=d")));
    assert_int_equal(http_request_read(STR_LIT(REST("DELETE /", "")),
                                       &(struct http_rules){.takes_post = true},
                                       &request, &why),
                     405);
}

static void only_http_1_1_can_expect_continue(void **state)
{
#define FIELDS "Content-Length: 7\nexpect: 100-Continue \n"
    struct http_request request;

    assert_int_equal(read_as_rest(REST("PUT /", FIELDS), &request), 200);
    assert_true(request.expects_continue && request.content_bytes == 7);
    assert_int_equal(read_as_rest("PUT / HTTP/1.0\n" FIELDS "\n", &request),
                     200);
    assert_false(request.expects_continue);
#undef FIELDS
}

static void what_is_not_http_is_refused(void **state)
{
    READ(NULL, {"\r\n\r\n", 400, "broken"},
         {"hello\r\n\r\n", 400, "not an HTTP request"},
         {"GET / HTTP/2.0\r\nHost: localhost\r\n\r\n", 400, "HTTP/1.1"},
         {"PRI * HTTP/2.0\r\n\r\n", 400, "not an HTTP request"},
         {"GET /\r\n\r\n", 400, "HTTP/1.1"},
         {"GET / HTTP/1.1\r\nHost localhost\r\n\r\n", 400,
          "not an HTTP request"},
         {"GET / HTTP/1.1\r\nHost: local\x01host\r\n\r\n", 400,
          "not an HTTP request"});
}

/* Whatever comes behind it is another request's. */
static void the_header_ends_with_an_empty_line(void **state)
{
    struct str two = STR_LIT("GET / HTTP/1.1\r\nHost: a\r\n\r\nGET /");
    size_t come = 0;
    size_t end;

    do {
        end = http_request_end(str_sub(two.ptr, come + 1), come);
        come++;
    } while (end == 0);
    assert_int_equal(end, 27);
    assert_int_equal(come, 27);
    assert_int_equal(http_request_end(two, 0), 27);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(pages_are_asked_for_by_path),
        cmocka_unit_test(the_connection_stays_unless_the_client_ends_it),
        cmocka_unit_test(names_of_strangers_are_refused),
        cmocka_unit_test(bodies_and_other_methods_are_refused),
        cmocka_unit_test(put_needs_a_length_and_delete_does_not),
        cmocka_unit_test(only_http_1_1_can_expect_continue),
        cmocka_unit_test(what_is_not_http_is_refused),
        cmocka_unit_test(the_header_ends_with_an_empty_line),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
