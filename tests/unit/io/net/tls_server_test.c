/* Certificates and handshakes, with both ends in memory and a given clock. */
#include "unit/io/net/tls_world.h"

#include "base/trace.h"
#include "io/net/tls_principal.h"
#include "io/net/tls_private.h"

#include <arpa/inet.h>
#include <openssl/x509v3.h>
#include <sys/resource.h>

enum { DAY_MS = 86400 * 1000 };

struct ends {
    struct tls *client;
    struct tls *server;
    enum tls_status status; /* of the client */
};

static int quiet(void **state)
{
    trace_level_set(TRACE_ERROR);
    return 0;
}

static void carry(struct tls *from, struct tls *to)
{
    size_t count;
    char *records = tls_take_output(from, &count);

    tls_feed(to, records, count);
    mem_free(records);
}

/* The client expects the host, and has connected to the address. */
static struct ends shake(struct tls_world *t, const char *host,
                         const char *address)
{
    struct sockaddr_storage local = {.ss_family = AF_INET};
    struct ends ends = {.client = tls_client_connect(t->client, -1, host)};

    inet_pton(AF_INET, address, &((struct sockaddr_in *)&local)->sin_addr);
    assert_false(tls_server_accept(t->server, -1, &local, t->now_ms,
                                   &ends.server, NULL));
    for (int i = 0; i < 3; i++) {
        ends.status = tls_handshake(ends.client);
        carry(ends.client, ends.server);
        (void)!tls_handshake(ends.server);
        carry(ends.server, ends.client);
    }
    return ends;
}

static void part(struct ends ends)
{
    tls_free(ends.client);
    tls_free(ends.server);
}

static bool accepts(struct tls_world *t, const char *host, const char *address)
{
    struct ends ends = shake(t, host, address);

    part(ends);
    return ends.status == TLS_DONE;
}

/* The end of the certificate that the server presents. */
static int64_t presented_end_ms(struct tls_world *t)
{
    struct ends ends = shake(t, "localhost", "127.0.0.1");
    struct tm tm;

    assert_true(ASN1_TIME_to_tm(
        X509_get0_notAfter(SSL_get_certificate(ends.server->ssl)), &tm));
    part(ends);
    return (int64_t)timegm(&tm) * 1000;
}

static struct tls_pair issue(struct tls_world *t, const char *host)
{
    struct tls_pair pair;

    must(!tls_ca_issue(&t->ca, &host, 1, t->now_ms, &t->arena, &pair, NULL));
    return pair;
}

/* Replaces the server by one with these files. */
static enum err use_files(struct tls_world *t, struct str certificate,
                          struct str key, struct why *why)
{
    tls_server_free(t->server);
    t->server = NULL;
    t->config.cert = tls_world_write(t, "a.crt", certificate);
    t->config.key = tls_world_write(t, "a.key", key);
    return tls_server_new(&t->config, "TEST", &t->server, why);
}

static void a_certificate_names_the_hosts_and_the_address(void **state)
{
    struct tls_world t;

    tls_world_open(&t);
    assert_true(accepts(&t, "localhost", "10.0.0.7"));
    assert_true(accepts(&t, "localhost.", "10.0.0.7"));
    assert_true(accepts(&t, "10.0.0.7", "10.0.0.7"));
    assert_false(accepts(&t, "10.0.0.7", "10.0.0.8"));
    assert_false(accepts(&t, "other", "10.0.0.7"));
    assert_false(accepts(&t, "", "10.0.0.7"));
    for (int i = 0; i < 40; i++) { /* more than a server keeps */
        const char *address = arena_printf(&t.arena, "10.0.1.%d", i).ptr;

        assert_true(accepts(&t, address, address));
    }
    tls_world_close(&t);
}

static void both_ends_explain_an_unknown_ca(void **state)
{
    struct tls_world t;
    struct tls_world other;
    struct ends ends;
    struct why why;

    tls_world_open(&t);
    tls_world_open(&other);
    tls_client_free(t.client);
    t.client = other.client;
    other.client = NULL;
    ends = shake(&t, "localhost", "127.0.0.1");
    assert_int_equal(ends.status, TLS_FAILED);
    tls_explain(ends.client, &why);
    assert_non_null(strstr(why.text, "give its CA with --ca"));
    tls_explain(ends.server, &why);
    assert_non_null(strstr(why.text, "must trust ca.crt"));
    part(ends);
    tls_world_close(&t);
    tls_world_close(&other);
}

static void a_handshake_renews_the_certificate(void **state)
{
    struct tls_world t;
    int64_t begun_ms;

    tls_world_open(&t);
    begun_ms = t.now_ms;
    assert_int_equal(presented_end_ms(&t), begun_ms + 30 * (int64_t)DAY_MS);
    t.now_ms += 14 * (int64_t)DAY_MS;
    assert_int_equal(presented_end_ms(&t), begun_ms + 30 * (int64_t)DAY_MS);
    t.now_ms += DAY_MS;
    assert_int_equal(presented_end_ms(&t), begun_ms + 45 * (int64_t)DAY_MS);
    t.now_ms = begun_ms; /* the clock was wrong */
    assert_true(accepts(&t, "localhost", "127.0.0.1"));
    tls_world_close(&t);
}

static void without_its_ca_a_server_accepts_nobody(void **state)
{
    struct tls_config config = {0};
    struct sockaddr_storage local = {.ss_family = AF_INET};
    struct tls_server *server;
    struct tls *tls;

    assert_false(tls_server_new(&config, "TEST", &server, NULL));
    assert_true(tls_server_accept(server, -1, &local, 1, &tls, NULL));
    assert_int_equal(tls_server_state(server, 1).expiry.end_ms, 0);
    tls_server_free(server);
}

static void files_are_taken_only_as_a_whole_pair(void **state)
{
    struct tls_world t;
    struct tls_pair old;
    struct tls_pair next;

    tls_world_open(&t);
    old = issue(&t, "old");
    next = issue(&t, "next");
    assert_false(use_files(&t, old.certificate, old.key, NULL));
    assert_true(accepts(&t, "old", "127.0.0.1"));
    tls_world_write(&t, "a.crt", next.certificate);
    t.now_ms += 1000;
    assert_true(accepts(&t, "old", "127.0.0.1"));
    assert_non_null(strstr(tls_server_state(t.server, t.now_ms).broken.text,
                           "does not belong"));
    tls_world_write(&t, "a.key", next.key);
    t.now_ms += 999;
    assert_true(accepts(&t, "old", "127.0.0.1"));
    t.now_ms += 1;
    assert_true(accepts(&t, "next", "127.0.0.1"));
    assert_string_equal(tls_server_state(t.server, t.now_ms).broken.text, "");
    tls_world_close(&t);
}

static void files_are_read_again_after_a_passing_error(void **state)
{
    struct tls_world t;
    struct tls_pair pair;
    struct rlimit limit;
    struct why broken;

    tls_world_open(&t);
    pair = issue(&t, "old");
    assert_false(use_files(&t, pair.certificate, pair.key, NULL));
    pair = issue(&t, "next");
    tls_world_write(&t, "a.crt", pair.certificate);
    tls_world_write(&t, "a.key", pair.key);
    getrlimit(RLIMIT_NOFILE, &limit);
    setrlimit(RLIMIT_NOFILE, &(struct rlimit){0, limit.rlim_max});
    broken = tls_server_state(t.server, t.now_ms).broken;
    setrlimit(RLIMIT_NOFILE, &limit);
    assert_string_not_equal(broken.text, "");
    t.now_ms += 1000;
    assert_true(accepts(&t, "next", "127.0.0.1"));
    tls_world_close(&t);
}

static void a_certificate_is_due_before_it_ends(void **state)
{
    struct tls_world t;
    struct tls_pair pair;

    tls_world_open(&t);
    pair = issue(&t, "a");
    assert_false(use_files(&t, pair.certificate, pair.key, NULL));
    assert_false(
        tls_server_state(t.server, t.now_ms + 24 * (int64_t)DAY_MS).is_due);
    assert_true(
        tls_server_state(t.server, t.now_ms + 25 * (int64_t)DAY_MS).is_due);
    tls_world_close(&t);
}

/* With a byte-order mark and CRLF, as UTF-8 or as UTF-16. */
static struct str from_windows(struct tls_world *t, struct str text,
                               bool is_wide)
{
    char *bytes = arena_alloc(&t->arena, 4 * text.len + 3);
    size_t count = is_wide ? 2 : 3;

    memcpy(bytes, is_wide ? "\xff\xfe" : "\xef\xbb\xbf", count);
    for (size_t i = 0; i < text.len; i++) {
        if (text.ptr[i] == '\n') {
            bytes[count] = '\r';
            count += is_wide ? 2 : 1;
        }
        bytes[count] = text.ptr[i];
        count += is_wide ? 2 : 1;
    }
    return str_sub(bytes, count);
}

static void files_may_have_unusual_forms(void **state)
{
    struct tls_world t;
    struct tls_pair pair;
    struct str all;

    tls_world_open(&t);
    pair = issue(&t, "a");
    for (int is_wide = 0; is_wide < 2; is_wide++) {
        assert_false(use_files(&t, from_windows(&t, pair.certificate, is_wide),
                               from_windows(&t, pair.key, is_wide), NULL));
        assert_true(accepts(&t, "a", "127.0.0.1"));
    }
    all = arena_printf(&t.arena, "Bag Attributes\n%s%s%s", t.ca.certificate.ptr,
                       pair.key.ptr, pair.certificate.ptr);
    assert_false(use_files(&t, all, all, NULL));
    assert_true(accepts(&t, "a", "127.0.0.1"));
    tls_world_close(&t);
}

static void bad_files_are_named(void **state)
{
    struct tls_world t;
    struct tls_pair pair;
    struct why why;

    tls_world_open(&t);
    pair = issue(&t, "a");
    assert_true(use_files(&t, STR_LIT(""), pair.key, &why));
    assert_non_null(strstr(why.text, "a.crt\" has no line -----BEGIN"));
    assert_true(use_files(&t, pair.certificate, pair.certificate, &why));
    assert_non_null(strstr(why.text, "a.key\" has no complete private key"));
    assert_true(
        use_files(&t,
                  arena_printf(&t.arena, "%s%.200s", pair.certificate.ptr,
                               t.ca.certificate.ptr),
                  pair.key, &why));
    assert_non_null(strstr(why.text, "certificate 2 of"));
    tls_world_close(&t);
}

/* Gives the number of key updates, each with so many bytes of data, until the
 * server ends the connection; at most 1000. */
static int count_key_updates(size_t bytes)
{
    static char data[8192];
    enum tls_status status = TLS_DONE;
    struct tls_world t;
    struct ends ends;
    int updates = 0;

    tls_world_open(&t);
    ends = shake(&t, "localhost", "127.0.0.1");
    for (; status == TLS_DONE && updates < 1000; updates++) {
        size_t count;

        assert_true(
            SSL_key_update(ends.client->ssl, SSL_KEY_UPDATE_NOT_REQUESTED));
        assert_int_equal(tls_write(ends.client, data, bytes), TLS_DONE);
        carry(ends.client, ends.server);
        status = tls_read(ends.server, data, bytes, &count);
    }
    part(ends);
    tls_world_close(&t);
    return updates;
}

static void endless_key_updates_end_the_connection(void **state)
{
    assert_in_range(count_key_updates(1), 10, 100);
    assert_int_equal(count_key_updates(8192), 1000);
}

/* subject: names and values in turn, up to a NULL. expected: NULL: refused. */
static void check_principal(enum tls_principal kind, const char *const *subject,
                            const char *names, const char *expected)
{
    X509 *certificate = X509_new();
    char *name = NULL;

    for (; *subject != NULL; subject += 2) {
        assert_true(X509_NAME_add_entry_by_txt(
            X509_get_subject_name(certificate), subject[0], MBSTRING_UTF8,
            (const unsigned char *)subject[1], -1, -1, 0));
    }
    if (names != NULL) {
        X509_EXTENSION *extension =
            X509V3_EXT_conf_nid(NULL, NULL, NID_subject_alt_name, names);

        assert_true(X509_add_ext(certificate, extension, -1));
        X509_EXTENSION_free(extension);
    }
    assert_int_equal(tls_principal_of(certificate, kind, &name, NULL),
                     expected == NULL ? ERR_INVALID : ERR_NONE);
    if (expected != NULL) {
        assert_string_equal(name, expected);
    }
    mem_free(name);
    X509_free(certificate);
}

#define SUBJECT(...) ((const char *const[]){__VA_ARGS__, NULL})

static void a_certificate_names_exactly_one_user(void **state)
{
    const char *const *full = SUBJECT("C", "DE", "O", "Müller, Inc", "CN",
                                      "shop", "emailAddress", "a@b");

    check_principal(TLS_PRINCIPAL_CN, full, NULL, "shop");
    check_principal(TLS_PRINCIPAL_DN, full, NULL,
                    "1.2.840.113549.1.9.1=#1603614062,CN=shop,"
                    "O=Müller\\, Inc,C=DE");
    check_principal(TLS_PRINCIPAL_DN, SUBJECT("O", "   ", "CN", "  a  b  "),
                    NULL, "CN=\\ \\ a  b\\ \\ ,O=\\ \\ \\ ");
    check_principal(TLS_PRINCIPAL_URI, full, "DNS:a,URI:spiffe://a/shop",
                    "spiffe://a/shop");
    check_principal(TLS_PRINCIPAL_URI, full, NULL, NULL);
    check_principal(TLS_PRINCIPAL_URI, full, "URI:a:b,URI:a:c", NULL);
    check_principal(TLS_PRINCIPAL_CN, SUBJECT("O", "shop"), NULL, NULL);
    check_principal(TLS_PRINCIPAL_CN, SUBJECT("CN", "a", "CN", "b"), NULL,
                    NULL);
    check_principal(TLS_PRINCIPAL_CN, SUBJECT("CN", "a\nb"), NULL, NULL);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_certificate_names_the_hosts_and_the_address),
        cmocka_unit_test(both_ends_explain_an_unknown_ca),
        cmocka_unit_test(a_handshake_renews_the_certificate),
        cmocka_unit_test(without_its_ca_a_server_accepts_nobody),
        cmocka_unit_test(files_are_taken_only_as_a_whole_pair),
        cmocka_unit_test(files_are_read_again_after_a_passing_error),
        cmocka_unit_test(a_certificate_is_due_before_it_ends),
        cmocka_unit_test(files_may_have_unusual_forms),
        cmocka_unit_test(bad_files_are_named),
        cmocka_unit_test(endless_key_updates_end_the_connection),
        cmocka_unit_test(a_certificate_names_exactly_one_user),
    };

    return cmocka_run_group_tests(tests, quiet, NULL);
}
