/* Pages over HTTP: a server on a real loop, clients on the test's own thread.
 * The path tells what becomes of a request: "/hello" is answered at once,
 * "/held" at the end, "/long" in many parts, "/echo" with its content. */
#include "io/http/http_server.h"

#include "base/mem.h"
#include "base/must.h"
#include "base/trace.h"
#include "lib/fixture.h"
#include "io/loop/loop.h"

#include <errno.h>
#include <pthread.h>
#include <semaphore.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

enum { LONG_PARTS = 200, LONG_LINES = 1000 };

#define HOST "Host: localhost\r\n"

struct world {
    struct loops *loops;
    struct http_server *server;
    struct http_conn *held;
    pthread_t thread;
    sem_t ready;
    struct mail mail;
    uint16_t port;
    _Atomic int bodies; /* that have not ended */
    bool takes_post;
    bool is_closed;
};

struct long_body {
    struct http_body body;
    struct world *world;
    int parts;
};

static bool long_part(struct http_body *body, FILE *out)
{
    struct long_body *l = container_of(body, struct long_body, body);

    if (l->parts % 3 != 0) { /* some have nothing to say */
        for (int i = 0; i < LONG_LINES; i++) {
            fprintf(out, "%d\n", l->parts * LONG_LINES + i);
        }
    }
    return ++l->parts < LONG_PARTS;
}

static void long_end(struct http_body *body)
{
    struct long_body *l = container_of(body, struct long_body, body);

    atomic_fetch_sub(&l->world->bodies, 1);
    mem_free(l);
}

static void world_echo(void *conn, struct str content)
{
    http_conn_answer(conn, 200, "text/plain",
                     str_is_null(content) ? STR_LIT("") : content);
}

static void world_handle(void *arg, struct http_conn *conn,
                         const struct http_request *request)
{
    struct world *w = arg;

    if (str_eq(request->path, STR_LIT("/hello"))) {
        http_conn_answer(conn, 200, "text/plain", STR_LIT("hello\n"));
    } else if (str_eq(request->path, STR_LIT("/held"))) {
        w->held = conn;
        sem_post(&w->ready);
    } else if (str_eq(request->path, STR_LIT("/echo"))) {
        if (!http_conn_read_content(conn, world_echo, conn)) {
            http_conn_answer(conn, 503, "text/plain", STR_LIT("full\n"));
        }
        sem_post(&w->ready);
    } else if (str_eq(request->path, STR_LIT("/long"))) {
        struct long_body *l = MEM_NEW(struct long_body);

        *l = (struct long_body){.body = {.part = long_part, .end = long_end},
                                .world = w};
        atomic_fetch_add(&w->bodies, 1);
        http_conn_stream(conn, "text/plain", &l->body);
    } else {
        http_conn_answer(conn, 404, "text/plain", STR_LIT("no such page\n"));
    }
}

static void world_start(void *arg)
{
    struct world *w = arg;
    struct http_server_options options = {
        .loop = loops_at(w->loops, 0),
        .name = "ADMIN",
        .rules = {.takes_post = w->takes_post},
        .handle = world_handle,
        .arg = w};
    struct port_listen port = {.host = "127.0.0.1", .number = 2};

    must(http_server_open(&options, &port, &w->server, &w->port, NULL) ==
         ERR_NONE);
    http_server_start(w->server);
    sem_post(&w->ready);
}

static void *world_run(void *arg)
{
    struct world *w = arg;

    loops_run(w->loops, world_start, w);
    return NULL;
}

static void world_open(struct world *w)
{
    trace_level_set(TRACE_ERROR);
    must(sem_init(&w->ready, 0, 0) == 0);
    must(loops_open(1, 1, &w->loops, NULL) == ERR_NONE);
    must(pthread_create(&w->thread, NULL, world_run, w) == 0);
    sem_wait(&w->ready);
}

static void world_closed(void *arg)
{
    struct world *w = arg;

    w->is_closed = true;
    loops_stop(w->loops);
}

static void world_end(struct mail *mail)
{
    struct world *w = container_of(mail, struct world, mail);

    http_server_close(w->server, world_closed, w);
    if (w->held != NULL) { /* it waits for the answer, which nobody reads */
        http_conn_answer(w->held, 200, "text/plain", STR_LIT("late"));
    }
}

static void world_close(struct world *w)
{
    w->mail.deliver = world_end;
    mail_send(loops_at(w->loops, 0), &w->mail);
    must(pthread_join(w->thread, NULL) == 0);
    assert_true(w->is_closed);
    assert_int_equal(atomic_load(&w->bodies), 0);
    loops_close(w->loops);
    sem_destroy(&w->ready);
}

/* Reads until the server ends the connection; from mem_. */
static char *client_read_all(int fd, size_t *bytes)
{
    size_t capacity = 1 << 12;
    char *text = mem_alloc(capacity);
    ssize_t got;

    *bytes = 0;
    while ((got = recv(fd, text + *bytes, capacity - *bytes - 1, 0)) > 0) {
        *bytes += (size_t)got;
        if (capacity - *bytes < 2) {
            capacity *= 2;
            text = mem_realloc(text, capacity);
        }
    }
    assert_int_equal(got, 0);
    text[*bytes] = '\0';
    close(fd);
    return text;
}

/* Sends a request that ends the connection; the answer has these texts. */
static void client_asks(struct world *w, const char *request,
                        const char *begins, const char *ends)
{
    int fd = fixture_dial(w->port);
    size_t bytes;
    char *text;

    (void)fixture_send(fd, request, strlen(request));
    text = client_read_all(fd, &bytes);
    if (strncmp(text, begins, strlen(begins)) != 0 || bytes < strlen(ends) ||
        strcmp(text + bytes - strlen(ends), ends) != 0) {
        fail_msg("%s\n=>\n%s", request, text);
    }
    mem_free(text);
}

/* One connection, many requests, also before the answers have come. */
static void requests_are_answered_in_their_order(void **state)
{
    static const char all[] =
        "GET /hello HTTP/1.1\r\n" HOST "\r\n"
        "HEAD /hello HTTP/1.1\r\n" HOST "\r\n"
        "GET /none HTTP/1.1\r\n" HOST "\r\n"
        "GET /hello HTTP/1.1\r\n" HOST "Connection: close\r\n\r\n"
        "GET /hello HTTP/1.1\r\n" HOST "\r\n";
    struct world w = {.held = NULL};
    char *text;
    char *at;
    size_t bytes;
    int fd;

    world_open(&w);
    fd = fixture_dial(w.port);
    for (size_t i = 0; i < sizeof(all) - 1; i += 7) {
        assert_true(fixture_send(fd, all + i, MIN(7, sizeof(all) - 1 - i)));
    }
    text = at = client_read_all(fd, &bytes);
    for (size_t i = 0; i < 4; i++) {
        static const char *const answers[] = {
            "HTTP/1.1 200 OK\r\n", "HTTP/1.1 200 OK\r\n",
            "HTTP/1.1 404 Not Found\r\n", "HTTP/1.1 200 OK\r\n"};
        static const char *const bodies[] = {"hello\n", "", "no such page\n",
                                             "hello\n"};

        assert_memory_equal(at, answers[i], strlen(answers[i]));
        at = strstr(at, "\r\n\r\n");
        assert_non_null(at);
        at += 4;
        assert_memory_equal(at, bodies[i], strlen(bodies[i]));
        at += strlen(bodies[i]);
    }
    assert_int_equal(at - text, bytes);
    mem_free(text);
    world_close(&w);
}

/* The numbers of a chunked body, in order; gives how many. */
static int count_chunked(const char *at)
{
    int count = 0;
    size_t size;

    do {
        char *end;
        const char *part;

        size = strtoul(at, &end, 16);
        assert_memory_equal(end, "\r\n", 2);
        part = end + 2;
        at = part + size;
        while (part < at) {
            int number = (int)strtol(part, &end, 10);

            assert_int_equal(number / LONG_LINES % 3,
                             count / LONG_LINES % 2 + 1);
            assert_int_equal(number % LONG_LINES, count % LONG_LINES);
            assert_int_equal(*end, '\n');
            part = end + 1;
            count++;
        }
        assert_memory_equal(at, "\r\n", 2);
        at += 2;
    } while (size > 0);
    assert_int_equal(*at, '\0');
    return count;
}

static void a_long_answer_comes_in_parts(void **state)
{
    static const char old[] = "GET /long HTTP/1.0\r\n\r\n";
    static const char request[] =
        "GET /long HTTP/1.1\r\n" HOST "Connection: close\r\n\r\n";
    struct world w = {.held = NULL};
    size_t bytes;
    char *text;
    int fd;

    world_open(&w);
    fd = fixture_dial(w.port);
    assert_true(fixture_send(fd, request, sizeof(request) - 1));
    text = client_read_all(fd, &bytes);
    assert_non_null(strstr(text, "Transfer-Encoding: chunked\r\n"));
    assert_int_equal(count_chunked(strstr(text, "\r\n\r\n") + 4),
                     (LONG_PARTS - (LONG_PARTS + 2) / 3) * LONG_LINES);
    mem_free(text);
    fd = fixture_dial(w.port);
    assert_true(fixture_send(fd, old, sizeof(old) - 1));
    text = client_read_all(fd, &bytes);
    assert_memory_equal(strstr(text, "\r\n\r\n"), "\r\n\r\n1000\n", 9);
    assert_string_equal(text + bytes - 7, "199999\n");
    mem_free(text);
    client_asks(&w, "HEAD /long HTTP/1.1\r\n" HOST "Connection: close\r\n\r\n",
                "HTTP/1.1 200 OK\r\n", "chunked\r\n\r\n");
    fd = fixture_dial(w.port);
    assert_true(fixture_send(fd, request, sizeof(request) - 1));
    assert_true(fixture_receive(fd, &(char[100]){0}, 100));
    world_close(&w); /* while it is being read */
    close(fd);
}

/* The client reads why, also where it has sent more than was read. */
static void what_is_refused_is_told_why(void **state)
{
    size_t bytes = 1 << 20;
    char *header = mem_alloc(bytes);
    struct world w = {.held = NULL};

    world_open(&w);
    client_asks(&w, "GET /hello HTTP/1.1\r\nHost: evil.example\r\n\r\n",
                "HTTP/1.1 403 Forbidden\r\n", "use.\n");
    client_asks(&w, "POST /hello HTTP/1.1\r\n" HOST "Content-Length: 9\r\n\r\n",
                "HTTP/1.1 405 Method Not Allowed\r\n", "not POST.\n");
    client_asks(&w,
                "GET /hello HTTP/1.1\r\n" HOST
                "Transfer-Encoding: chunked\r\n\r\n8000000000000000\r\nGET",
                "HTTP/1.1 400 Bad Request\r\n", "no body.\n");
    memset(header, 'a', bytes - 1);
    memcpy(header, "GET /", 5);
    header[bytes - 1] = '\0';
    client_asks(&w, header, "HTTP/1.1 400 Bad Request\r\n", "16 KiB.\n");
    mem_free(header);
    world_close(&w);
}

/* Kafka's protocol, TLS: closed without a word that they would not read. */
static void other_protocols_are_closed(void **state)
{
    static const char *const all[] = {"\0\0\0\x1a\0\x12\0\3",
                                      "\x16\3\1\2\0\1\0\1"};
    struct world w = {.held = NULL};
    size_t bytes;

    world_open(&w);
    for (size_t i = 0; i < ARRAY_COUNT(all); i++) {
        int fd = fixture_dial(w.port);

        assert_true(fixture_send(fd, all[i], 8));
        mem_free(client_read_all(fd, &bytes));
        assert_int_equal(bytes, 0);
    }
    world_close(&w);
}

/* The first to lose its place is the one that has waited longest; a request
 * that is being answered keeps it. */
static void a_crowd_that_says_nothing_is_no_harm(void **state)
{
    int fds[3 * HTTP_SERVER_CONNECTIONS_MAX];
    struct world w = {.held = NULL};
    char got;
    int held;

    world_open(&w);
    held = fixture_dial(w.port);
    assert_true(fixture_send(held, "GET /held HTTP/1.0\r\n\r\n", 22));
    sem_wait(&w.ready);
    for (size_t i = 0; i < ARRAY_COUNT(fds); i++) {
        fds[i] = fixture_dial(w.port);
        (void)fixture_send(fds[i], "GET /", i % 6); /* slow, or silent */
    }
    client_asks(&w, "GET /hello HTTP/1.0\r\n\r\n", "HTTP/1.1 200 OK\r\n",
                "hello\n");
    assert_true(recv(fds[0], &got, 1, 0) <= 0);
    assert_int_equal(recv(held, &got, 1, MSG_DONTWAIT), -1);
    assert_int_equal(errno, EAGAIN);
    assert_int_equal(recv(fds[ARRAY_COUNT(fds) - 1], &got, 1, MSG_DONTWAIT),
                     -1);
    assert_int_equal(errno, EAGAIN);
    for (size_t i = 0; i < ARRAY_COUNT(fds); i++) {
        close(fds[i]);
    }
    world_close(&w);
    close(held);
}

#define POST(path, length)                                                     \
    "POST " path " HTTP/1.1\r\n" HOST "Content-Length: " length "\r\n"
#define LAST "Connection: close\r\n\r\n"

static void content_is_read_only_on_request(void **state)
{
    struct world w = {.takes_post = true};

    world_open(&w);
    client_asks(&w,
                POST("/echo", "3") "\r\none" POST("/echo", "0") "\r\n" POST(
                    "/echo", "3") LAST "two",
                "HTTP/1.1 200 OK\r\n", "\r\n\r\ntwo");
    client_asks(&w, POST("/none", "23") "\r\nGET /hello HTTP/1.0\r\n\r\n",
                "HTTP/1.1 404 Not Found\r\n", "no such page\n");
    world_close(&w);
}

static void large_contents_share_a_limit_that_small_ones_pass(void **state)
{
    static const char large[] = POST("/echo", "33554432") "\r\n";
    struct world w = {.takes_post = true};
    int fd;

    world_open(&w);
    fd = fixture_dial(w.port);
    assert_true(fixture_send(fd, large, sizeof(large) - 1));
    sem_wait(&w.ready);
    client_asks(&w, POST("/echo", "65537") LAST, "HTTP/1.1 503 ", "full\n");
    client_asks(&w, POST("/echo", "3") LAST "one", "HTTP/1.1 200 ", "one");
    world_close(&w); /* while the large one is being read */
    close(fd);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(requests_are_answered_in_their_order),
        cmocka_unit_test(a_long_answer_comes_in_parts),
        cmocka_unit_test(what_is_refused_is_told_why),
        cmocka_unit_test(other_protocols_are_closed),
        cmocka_unit_test(a_crowd_that_says_nothing_is_no_harm),
        cmocka_unit_test(content_is_read_only_on_request),
        cmocka_unit_test(large_contents_share_a_limit_that_small_ones_pass),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
