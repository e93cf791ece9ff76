/* Lines on a Unix socket: a server on a real loop, clients on the test's own
 * thread. The first letter of a line tells what becomes of it: "e" is answered
 * with itself, "h" is held until the end, "b" gets more than anybody may have
 * unread, "l" gets an answer that is several times as long, in parts. */
#include "io/net/line_server.h"

#include "base/mem.h"
#include "base/must.h"
#include "lib/fixture.h"
#include "io/net/local_address.h"
#include "io/loop/loop.h"

#include <errno.h>
#include <pthread.h>
#include <semaphore.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/time.h>
#include <unistd.h>

enum { PART_BYTES = 60000, PARTS = 700 };

/* An answer that is being written. */
struct long_answer {
    struct world *world;
    struct line_conn *conn;
    int parts; /* written */
    bool is_in_part;
};

struct world {
    char folder[FIXTURE_PATH_BYTES];
    struct loops *loops;
    struct line_server *server;
    struct line_conn *held;
    struct long_answer answer;
    _Atomic int parts;    /* of the answer, so far */
    _Atomic bool is_over; /* the answer */
    pthread_t thread;
    sem_t ready;
    struct mail mail;
    enum err err; /* of line_server_open() */
    bool is_closed;
};

/* Each byte of a part tells its number. */
static void long_answer_part(void *arg)
{
    struct long_answer *answer = arg;
    static char text[PART_BYTES];
    bool is_read;

    must(!answer->is_in_part); /* never from within line_conn_continue() */
    answer->is_in_part = true;
    memset(text, 'a' + answer->parts % 26, sizeof(text));
    is_read = line_conn_write(answer->conn, str_sub(text, sizeof(text)));
    answer->parts++;
    atomic_fetch_add(&answer->world->parts, 1);
    if (is_read && answer->parts < PARTS) {
        line_conn_continue(answer->conn, long_answer_part, answer);
    } else {
        line_conn_done(answer->conn);
        atomic_store(&answer->world->is_over, true);
    }
    answer->is_in_part = false;
}

static void world_handle(void *arg, struct line_conn *conn, struct str line)
{
    struct world *w = arg;

    if (line.len > 0 && line.ptr[0] == 'h') {
        w->held = conn;
        sem_post(&w->ready);
        return;
    }
    if (line.len > 0 && line.ptr[0] == 'l') {
        w->answer = (struct long_answer){.world = w, .conn = conn};
        long_answer_part(&w->answer);
        return;
    }
    if (line.len > 0 && line.ptr[0] == 'b') {
        size_t bytes = 1 << 20;
        char *text = mem_zalloc(bytes);
        int taken = 0;

        while (line_conn_write(conn, str_sub(text, bytes))) {
            must(++taken <= LINE_SERVER_OUTPUT_BYTES_MAX >> 20);
        }
        mem_free(text);
    }
    line_conn_write(conn, line);
    line_conn_write(conn, STR_LIT("\n"));
    line_conn_done(conn);
}

static void world_start(void *arg)
{
    struct world *w = arg;
    struct why why;

    w->err = line_server_open(loops_at(w->loops, 0), w->folder, "s",
                              world_handle, w, &w->server, &why);
    sem_post(&w->ready);
}

static void *world_run(void *arg)
{
    struct world *w = arg;

    loops_run(w->loops, world_start, w);
    return NULL;
}

/* In w->folder. */
static void world_open(struct world *w)
{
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

    if (w->err) {
        world_closed(w);
        return;
    }
    line_server_close(w->server, world_closed, w);
    if (w->held != NULL) { /* it waits for the answer, which nobody reads */
        assert_false(line_conn_write(w->held, STR_LIT("late")));
        line_conn_done(w->held);
    }
}

static void world_close(struct world *w)
{
    w->mail.deliver = world_end;
    mail_send(loops_at(w->loops, 0), &w->mail);
    must(pthread_join(w->thread, NULL) == 0);
    assert_true(w->is_closed);
    loops_close(w->loops);
}

static int client_open(struct world *w)
{
    struct timeval patience = {.tv_sec = 60};
    struct local_address address;
    int fd = socket(AF_UNIX, SOCK_STREAM, 0);

    must(local_address_open(w->folder, "s", &address, NULL) == ERR_NONE);
    must(fd >= 0);
    setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof(patience));
    assert_int_equal(connect(fd, (const struct sockaddr *)&address.address,
                             sizeof(address.address)),
                     0);
    local_address_close(&address);
    return fd;
}

/* What comes is this, and with ends nothing more. */
static void client_reads(int fd, const char *text, bool ends)
{
    char got[64] = "";

    must(strlen(text) < sizeof(got));
    assert_true(fixture_receive(fd, got, strlen(text)));
    assert_string_equal(got, text);
    if (ends) {
        assert_int_equal(recv(fd, got, 1, 0), 0);
        close(fd);
    }
}

static void lines_are_answered_in_their_order(void **state)
{
    struct world w = {.err = ERR_NONE};
    int first;
    int second;

    fixture_folder(w.folder);
    world_open(&w);
    first = client_open(&w);
    second = client_open(&w);
    assert_true(fixture_send(first, "e1\ne2\n\ne", 8));
    client_reads(first, "e1\ne2\n\n", false);
    assert_true(fixture_send(second, "e4\n", 3));
    client_reads(second, "e4\n", false);
    assert_true(fixture_send(first, "3", 1));
    shutdown(first, SHUT_WR); /* the last line needs no end */
    client_reads(first, "e3\n", true);
    close(second);
    world_close(&w);
    fixture_remove(w.folder);
}

static void only_the_user_may_open_it_and_a_leftover_is_replaced(void **state)
{
    struct world w = {.err = ERR_NONE};
    struct sockaddr_un left = {.sun_family = AF_UNIX};
    int fd = socket(AF_UNIX, SOCK_STREAM, 0);
    struct stat there;

    fixture_folder(w.folder);
    must((size_t)snprintf(left.sun_path, sizeof(left.sun_path), "%s/s",
                          w.folder) < sizeof(left.sun_path));
    must(fd >= 0);
    must(bind(fd, (const struct sockaddr *)&left, sizeof(left)) == 0);
    close(fd); /* as a process that was killed */
    world_open(&w);
    assert_int_equal(w.err, ERR_NONE);
    assert_int_equal(stat(left.sun_path, &there), 0);
    assert_int_equal(there.st_mode & 0777, 0600);
    fd = client_open(&w);
    assert_true(fixture_send(fd, "e\n", 2));
    client_reads(fd, "e\n", false);
    close(fd);
    world_close(&w);
    assert_int_equal(stat(left.sun_path, &there), -1); /* nothing is left */
    fixture_remove(w.folder);
}

static void a_file_of_that_name_is_not_replaced(void **state)
{
    struct world w = {.err = ERR_NONE};
    char path[FIXTURE_PATH_BYTES + 2];
    FILE *file;

    fixture_folder(w.folder);
    snprintf(path, sizeof(path), "%s/s", w.folder);
    file = fopen(path, "w");
    must(file != NULL && fclose(file) == 0);
    world_open(&w);
    assert_int_equal(w.err, ERR_EXISTS);
    world_close(&w);
    assert_int_equal(access(path, F_OK), 0);
    fixture_remove(w.folder);
}

static void a_path_longer_than_an_address_works(void **state)
{
    struct world w = {.err = ERR_NONE};
    char top[FIXTURE_PATH_BYTES];
    int fd;

    fixture_folder(top);
    must((size_t)snprintf(w.folder, sizeof(w.folder), "%s/%0150d", top, 7) <
         sizeof(w.folder));
    must(mkdir(w.folder, 0700) == 0);
    world_open(&w);
    assert_int_equal(w.err, ERR_NONE);
    fd = client_open(&w);
    assert_true(fixture_send(fd, "e\n", 2));
    client_reads(fd, "e\n", false);
    close(fd);
    world_close(&w);
    assert_int_equal(rmdir(w.folder), 0); /* the socket is gone */
    fixture_remove(top);
}

static void who_asks_too_much_is_closed_and_others_are_served(void **state)
{
    struct world w = {.err = ERR_NONE};
    size_t bytes = LINE_SERVER_LINE_BYTES_MAX + (1 << 20);
    char *line = mem_zalloc(bytes);
    int fds[LINE_SERVER_CONNECTIONS_MAX + 1];
    char got;

    fixture_folder(w.folder);
    world_open(&w);
    for (size_t i = 0; i < ARRAY_COUNT(fds); i++) {
        fds[i] = client_open(&w);
    }
    /* One too many. */
    assert_true(recv(fds[ARRAY_COUNT(fds) - 1], &got, 1, 0) <= 0);
    /* A line without an end. */
    (void)fixture_send(fds[0], line, bytes);
    assert_true(recv(fds[0], &got, 1, 0) <= 0);
    /* An answer that is too long to wait in memory. */
    assert_true(fixture_send(fds[1], "b\n", 2));
    while (recv(fds[1], line, bytes, 0) > 0) {
    }
    assert_true(fixture_send(fds[2], "e\n", 2));
    client_reads(fds[2], "e\n", false);
    for (size_t i = 0; i < ARRAY_COUNT(fds); i++) {
        close(fds[i]);
    }
    mem_free(line);
    world_close(&w);
    fixture_remove(w.folder);
}

/* The kernel holds some parts, the process one; others are served meanwhile. */
static void a_long_answer_waits_for_its_reader(void **state)
{
    struct world w = {.err = ERR_NONE};
    char *part = mem_alloc(PART_BYTES);
    int slow;
    int other;
    int waited;

    static_assert((size_t)PARTS * PART_BYTES > 4 * LINE_SERVER_OUTPUT_BYTES_MAX,
                  "longer than any answer that is written at once");
    fixture_folder(w.folder);
    world_open(&w);
    slow = client_open(&w);
    other = client_open(&w);
    assert_true(fixture_send(slow, "l\ne\n", 4));
    do { /* until no more parts come */
        waited = atomic_load(&w.parts);
        for (int i = 0; i < 50; i++) {
            assert_true(fixture_send(other, "e\n", 2));
            client_reads(other, "e\n", false);
        }
    } while (waited == 0 || waited != atomic_load(&w.parts));
    assert_true(waited < PARTS / 4);
    for (int i = 0; i < PARTS; i++) {
        assert_true(fixture_receive(slow, part, PART_BYTES));
        assert_int_equal(part[0], 'a' + i % 26);
        assert_int_equal(part[PART_BYTES - 1], 'a' + i % 26);
    }
    client_reads(slow, "e\n", false); /* the next line has its answer */
    close(slow);
    close(other);
    mem_free(part);
    world_close(&w);
    fixture_remove(w.folder);
}

static void a_long_answer_ends_when_its_reader_goes(void **state)
{
    struct world w = {.err = ERR_NONE};
    int fd;

    fixture_folder(w.folder);
    world_open(&w);
    fd = client_open(&w);
    assert_true(fixture_send(fd, "l\n", 2));
    while (atomic_load(&w.parts) == 0) {
        usleep(1000);
    }
    close(fd);
    for (int i = 0; i < 20000 && !atomic_load(&w.is_over); i++) {
        usleep(1000);
    }
    assert_true(atomic_load(&w.is_over));
    assert_true(atomic_load(&w.parts) < PARTS);
    world_close(&w);
    fixture_remove(w.folder);
}

/* The server closes while a part waits for a reader. */
static void the_end_ends_long_answers(void **state)
{
    struct world w = {.err = ERR_NONE};
    int fd;

    fixture_folder(w.folder);
    world_open(&w);
    fd = client_open(&w);
    assert_true(fixture_send(fd, "l\n", 2));
    while (atomic_load(&w.parts) == 0) {
        usleep(1000);
    }
    world_close(&w);
    assert_true(atomic_load(&w.is_over));
    close(fd);
    fixture_remove(w.folder);
}

static void the_end_waits_for_lines_that_are_being_answered(void **state)
{
    struct world w = {.err = ERR_NONE};
    int fd;

    fixture_folder(w.folder);
    world_open(&w);
    fd = client_open(&w);
    assert_true(fixture_send(fd, "h\n", 2));
    sem_wait(&w.ready);
    world_close(&w);
    close(fd);
    fixture_remove(w.folder);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(lines_are_answered_in_their_order),
        cmocka_unit_test(only_the_user_may_open_it_and_a_leftover_is_replaced),
        cmocka_unit_test(a_file_of_that_name_is_not_replaced),
        cmocka_unit_test(a_path_longer_than_an_address_works),
        cmocka_unit_test(who_asks_too_much_is_closed_and_others_are_served),
        cmocka_unit_test(a_long_answer_waits_for_its_reader),
        cmocka_unit_test(a_long_answer_ends_when_its_reader_goes),
        cmocka_unit_test(the_end_ends_long_answers),
        cmocka_unit_test(the_end_waits_for_lines_that_are_being_answered),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
