/* doctor_test.c - each reason why a client does not get through, set up on
 * this machine. The test says what names mean. */
#include "base/mem.h"
#include "tools/cluster/doctor.h"
#include "unit/tools/client/script_broker.h"
#include <stdatomic.h>

enum { FINDINGS_MAX = 8 };

/* A server on 127.0.0.1 that takes one connection after the other. */
struct server {
    int listener;
    uint16_t port;
    pthread_t thread;
    struct str words; /* what it says to anybody; null: it is a Kafka broker */
    bool is_silent;
    const char *advertised; /* the host of broker 5 ... */
    uint16_t advertised_port;
    const char *cluster;
};

static void answer_metadata(const struct server *server, struct writer *w,
                            int16_t version)
{
    struct metadata_response_broker broker;
    struct metadata_response response;

    metadata_response_init(&response);
    metadata_response_broker_init(&broker);
    broker.node_id = 5;
    broker.host = str_of(server->advertised);
    broker.port = server->advertised_port;
    response.brokers = &broker;
    response.brokers_count = 1;
    response.cluster_id = str_of(server->cluster);
    metadata_response_encode(w, version, &response);
}

/* Answers the next request; false at the end. */
static bool answer_kafka(const struct server *server, int fd)
{
    struct arena arena = {0};
    struct request_header header;
    struct writer w;
    struct reader r;
    uint8_t size[4];
    uint8_t *frame;
    bool is_good = read_all(fd, size, sizeof(size));

    if (is_good) {
        frame = arena_raw(&arena, bytes_get_u32(size));
        is_good = read_all(fd, frame, bytes_get_u32(size));
        reader_init(&r, frame, bytes_get_u32(size));
        is_good = is_good && envelope_read_request(&r, &header) == ERR_NONE;
    }
    if (is_good) {
        writer_init(&w, &arena, 256);
        writer_frame_open(&w);
        envelope_write_response(&w, api_find(header.request_api_key),
                                header.request_api_version,
                                header.correlation_id);
        if (header.request_api_key == API_METADATA) {
            answer_metadata(server, &w, header.request_api_version);
        } else {
            write_versions(&w, header.request_api_version, 0);
        }
        assert_int_equal(writer_frame_close(&w), ERR_NONE);
        send_all(fd, &w);
    }
    arena_reset(&arena);
    return is_good;
}

static void *server_run(void *arg)
{
    const struct server *server = arg;
    int fd;

    while ((fd = accept(server->listener, NULL, NULL)) >= 0) {
        uint8_t byte;

        if (server->is_silent) {
            while (read(fd, &byte, 1) == 1) {
            }
        } else if (!str_is_null(server->words)) {
            (void)!send(fd, server->words.ptr, server->words.len, MSG_NOSIGNAL);
            shutdown(fd, SHUT_WR);
            while (read(fd, &byte, 1) == 1) {
            }
        } else {
            while (answer_kafka(server, fd)) {
            }
        }
        close(fd);
    }
    return NULL;
}

static void server_start(struct server *server)
{
    struct sockaddr_in at = {.sin_family = AF_INET,
                             .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t bytes = sizeof(at);

    server->listener = socket(AF_INET, SOCK_STREAM, 0);
    must(server->listener >= 0);
    assert_int_equal(bind(server->listener, (struct sockaddr *)&at, bytes), 0);
    assert_int_equal(listen(server->listener, 4), 0);
    assert_int_equal(
        getsockname(server->listener, (struct sockaddr *)&at, &bytes), 0);
    server->port = ntohs(at.sin_port);
    if (server->advertised_port == 0) {
        server->advertised_port = server->port;
    }
    assert_int_equal(pthread_create(&server->thread, NULL, server_run, server),
                     0);
}

static void server_end(struct server *server)
{
    shutdown(server->listener, SHUT_RDWR);
    pthread_join(server->thread, NULL);
    close(server->listener);
}

/* What names mean here. ::1 comes first where a machine has both; 127.0.0.2 is
 * the same on a machine without IPv6. */
static size_t resolve(void *arg, const char *host,
                      struct doctor_address out[DOCTOR_ADDRESSES_MAX],
                      const char **reason)
{
    static const struct {
        const char *host;
        const char *addresses[2];
    } known[] = {
        {"broker", {"127.0.0.1"}},
        {"both", {"::1", "127.0.0.1"}},
        {"two", {"127.0.0.2", "127.0.0.1"}},
        {"other", {"::1"}},
    };

    (void)arg;
    for (size_t i = 0; i < ARRAY_COUNT(known); i++) {
        size_t count = 0;

        while (strcmp(known[i].host, host) == 0 && count < 2 &&
               known[i].addresses[count] != NULL) {
            (void)snprintf(out[count].text, sizeof(out[count].text), "%s",
                           known[i].addresses[count]);
            count++;
        }
        if (count > 0) {
            return count;
        }
    }
    *reason = "nobody knows it";
    return 0;
}

struct findings {
    struct doctor_finding list[FINDINGS_MAX];
    size_t count;
};

static void tell(void *arg, const struct doctor_finding *finding)
{
    struct findings *findings = arg;

    assert_true(findings->count < FINDINGS_MAX);
    findings->list[findings->count++] = *finding;
}

/* Looks at the host, with the port of the server. Texts are in the arena. */
static struct findings look(struct server *server, const char *host,
                            struct arena *arena)
{
    struct findings findings = {0};
    struct doctor doctor = {.names = {resolve, NULL},
                            .answer_ms = server->is_silent ? 50 : 10000,
                            .tell = tell,
                            .arg = &findings};
    struct str cluster;

    server_start(server);
    doctor_check_server(&doctor, str_of(host), server->port, &cluster);
    server_end(server);
    *arena = doctor.arena;
    return findings;
}

static void assert_finding(const struct findings *findings, size_t at,
                           enum doctor_status status, const char *check,
                           const char *part)
{
    const struct doctor_finding *it = &findings->list[at];

    assert_true(at < findings->count);
    if (it->status != status || strcmp(it->check, check) != 0 ||
        memmem(it->text.ptr, it->text.len, part, strlen(part)) == NULL) {
        fail_msg("%s, status %d: %.*s", it->check, (int)it->status,
                 STR_ARG(it->text));
    }
    assert_true(str_is_null(it->remedy) == (status == DOCTOR_OK));
}

static void a_good_broker_is_told(void **state)
{
    struct server server = {.advertised = "broker", .cluster = "c"};
    struct arena arena;
    struct findings findings = look(&server, "broker", &arena);

    assert_int_equal(findings.count, 2);
    assert_finding(&findings, 0, DOCTOR_OK, "server", "a Kafka broker answers");
    assert_finding(&findings, 1, DOCTOR_OK, "advertised", "that works");
    arena_reset(&arena);
}

static void a_wrong_advertised_address_is_found(void **state)
{
    static const struct {
        const char *advertised;
        bool is_other_port;
        const char *part;
    } cases[] = {
        {"kafka.example", false, "there is no host \"kafka.example\" here"},
        {"broker", true, "nothing listens on port"},
        {"both", false, "\"both\" is ::1 here, but the server listens at"},
    };

    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        struct server server = {
            .advertised = cases[i].advertised,
            .advertised_port = cases[i].is_other_port ? fixture_port() : 0};
        struct arena arena;
        struct findings findings = look(&server, "broker", &arena);

        assert_int_equal(findings.count, 2);
        assert_finding(&findings, 0, DOCTOR_OK, "server", "answers");
        assert_finding(&findings, 1, DOCTOR_PROBLEM, "advertised",
                       cases[i].part);
        arena_reset(&arena);
    }
}

static void a_broker_of_another_cluster_is_found(void **state)
{
    struct server other = {.advertised = "broker", .cluster = "other"};
    struct server server = {.advertised = "broker", .cluster = "mine"};
    struct arena arena;
    struct findings findings;

    server_start(&other);
    server.advertised_port = other.port;
    findings = look(&server, "broker", &arena);
    server_end(&other);
    assert_finding(&findings, 1, DOCTOR_PROBLEM, "advertised",
                   "a broker of another cluster");
    arena_reset(&arena);
}

static void a_name_whose_first_address_fails_is_found(void **state)
{
    static const struct {
        const char *host;
        const char *part;
    } cases[] = {
        {"both", "\"both\" is ::1 here, but the server listens at 127.0.0.1"},
        {"two", "clients that try only the first address fail"},
        {"other", "\"other\" is ::1 here, but the server listens at 127.0.0.1"},
    };

    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        struct server server = {.advertised = "broker"};
        struct arena arena;
        struct findings findings = look(&server, cases[i].host, &arena);

        assert_int_equal(findings.count, 2);
        assert_finding(&findings, 0, DOCTOR_PROBLEM, "server", cases[i].part);
        assert_finding(&findings, 1, DOCTOR_OK, "advertised", "that works");
        arena_reset(&arena);
    }
}

static void what_is_no_broker_is_named(void **state)
{
    const struct {
        struct server server;
        const char *part;
    } cases[] = {
        {{.words = STR_LIT("HTTP/1.1 400 Bad Request\r\n\r\n")}, "HTTP server"},
        {{.words = STR_LIT("SSH-2.0-OpenSSH_9.2p1\r\n")}, "SSH server"},
        {{.words = STR_LIT("\025\003\003\0\002\002\050")}, "speaks TLS"},
        {{.words = STR_LIT("-ERR unknown command\r\n")}, "something else"},
        {{.is_silent = true}, "says nothing"},
        {{.words = STR_LIT("")}, "closes connections at once"},
    };

    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        struct server server = cases[i].server;
        struct arena arena;
        struct findings findings = look(&server, "broker", &arena);

        assert_int_equal(findings.count, 1);
        assert_finding(&findings, 0, DOCTOR_PROBLEM, "server", cases[i].part);
        arena_reset(&arena);
    }
}

static void a_closed_port_and_an_unknown_host_are_found(void **state)
{
    static const char *const hosts[] = {"broker", "kafka.example"};
    static const char *const parts[] = {"nothing listens on port",
                                        "there is no host"};

    for (size_t i = 0; i < ARRAY_COUNT(hosts); i++) {
        struct findings findings = {0};
        struct doctor doctor = {.names = {resolve, NULL},
                                .answer_ms = 1000,
                                .tell = tell,
                                .arg = &findings};
        struct str cluster;

        doctor_check_server(&doctor, str_of(hosts[i]), fixture_port(),
                            &cluster);
        assert_int_equal(findings.count, 1);
        assert_finding(&findings, 0, DOCTOR_PROBLEM, "server", parts[i]);
        arena_reset(&doctor.arena);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_good_broker_is_told),
        cmocka_unit_test(a_wrong_advertised_address_is_found),
        cmocka_unit_test(a_broker_of_another_cluster_is_found),
        cmocka_unit_test(a_name_whose_first_address_fails_is_found),
        cmocka_unit_test(what_is_no_broker_is_named),
        cmocka_unit_test(a_closed_port_and_an_unknown_host_are_found),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
