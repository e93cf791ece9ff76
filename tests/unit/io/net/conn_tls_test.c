/* Connections with TLS, and the limits before a login, over real sockets. */
#include "unit/io/net/net_world.h"
#include "unit/io/net/tls_world.h"

#include "base/trace.h"

enum { MIB = 1 << 20 };

/* Its socket blocks. */
struct secured {
    int fd;
    struct tls *tls;
};

static int quiet(void **state)
{
    trace_level_set(TRACE_ERROR);
    return 0;
}

static void open_worlds(struct net_world *w, struct tls_world *t)
{
    tls_world_open(t);
    *w = world_init();
    w->guard.tls = t->server;
    world_open(w, 1, 64 * MIB);
}

static struct secured secured_open(struct net_world *w, struct tls_world *t)
{
    struct secured c = {.fd = client_open(w)};
    enum tls_status status;

    c.tls = tls_client_connect(t->client, c.fd, "127.0.0.1");
    fcntl(c.fd, F_SETFL, O_NONBLOCK);
    status = tls_handshake(c.tls);
    fcntl(c.fd, F_SETFL, 0);
    for (int i = 0; i < 10 && status == TLS_WANT_READ; i++) {
        status = tls_handshake(c.tls);
    }
    assert_int_equal(status, TLS_DONE);
    return c;
}

static void secured_close(struct secured c)
{
    tls_free(c.tls);
    close(c.fd);
}

static void secured_send(struct secured c, const uint8_t *bytes, size_t count)
{
    for (size_t at = 0; at < count; at += TLS_WRITE_BYTES_MAX) {
        assert_int_equal(
            tls_write(c.tls, bytes + at, MIN(count - at, TLS_WRITE_BYTES_MAX)),
            TLS_DONE);
    }
}

static void secured_receive(struct secured c, uint8_t *into, size_t count)
{
    for (int waits = 0; count > 0;) {
        size_t got;

        waits = tls_read(c.tls, into, count, &got) == TLS_DONE ? 0 : waits + 1;
        assert_true(waits < 10);
        into += got;
        count -= got;
    }
}

static void frames_of_all_sizes_keep_their_bytes(void **state)
{
    static const uint32_t sizes[] = {5,     16380, 16381,   65532,
                                     65533, 70000, 3 * MIB, 6};
    uint8_t *frame = mem_alloc(4 * MIB);
    uint8_t *answer = mem_alloc(4 * MIB);
    struct net_world w;
    struct tls_world t;
    struct secured c;

    open_worlds(&w, &t);
    c = secured_open(&w, &t);
    for (uint32_t i = 0; i < ARRAY_COUNT(sizes); i++) {
        size_t bytes = client_frame(frame, 'e', i, sizes[i]);

        secured_send(c, frame, bytes);
        secured_receive(c, answer, bytes);
        assert_memory_equal(frame, answer, bytes);
    }
    secured_close(c);
    mem_free(frame);
    mem_free(answer);
    world_close(&w);
    tls_world_close(&t);
}

static void a_large_frame_may_come_in_small_pieces(void **state)
{
    enum { BYTES = 100 * 1000, PIECE = 1000 };
    uint8_t *frame = mem_alloc(BYTES);
    uint8_t *answer = mem_alloc(BYTES);
    struct net_world w;
    struct tls_world t;
    struct secured c;

    open_worlds(&w, &t);
    c = secured_open(&w, &t);
    client_frame(frame, 'e', 1, BYTES - 4);
    for (size_t at = 0; at < BYTES; at += PIECE) {
        secured_send(c, frame + at, PIECE);
        world_sleep_ms((int)(at / PIECE % 2));
    }
    secured_receive(c, answer, BYTES);
    assert_memory_equal(frame, answer, BYTES);
    secured_send(c, frame, PIECE); /* the client leaves during a pause */
    secured_close(c);
    mem_free(frame);
    mem_free(answer);
    world_close(&w);
    tls_world_close(&t);
}

static void pauses_give_a_slow_frame_no_more_time(void **state)
{
    uint8_t *frame = mem_alloc(MIB);
    struct net_world w = world_init();
    struct tls_world t;
    struct secured c;
    size_t at = 0;

    tls_world_open(&t);
    w.guard.tls = t.server;
    w.options.limits.half_frame_ms = 1000;
    world_open(&w, 1, 64 * MIB);
    c = secured_open(&w, &t);
    client_frame(frame, 'e', 1, MIB - 4);
    while (at < 1000 && tls_write(c.tls, frame + at, 1) == TLS_DONE) {
        world_sleep_ms(20);
        at++;
    }
    assert_true(at < 1000);
    secured_close(c);
    mem_free(frame);
    world_close(&w);
    tls_world_close(&t);
}

/* The last frames wait inside TLS, where the socket's poll does not see them.
 */
static void frames_behind_a_held_one_are_not_forgotten(void **state)
{
    enum { FRAMES = 7500 };
    uint8_t *bytes = mem_alloc(FRAMES * 9);
    struct net_world w;
    struct tls_world t;
    struct secured c;

    open_worlds(&w, &t);
    c = secured_open(&w, &t);
    for (uint32_t i = 0; i < FRAMES; i++) {
        client_frame(bytes + 9 * i, i == 0 ? 'h' : 'e', i, 5);
    }
    secured_send(c, bytes, 1000);
    secured_send(c, bytes + 1000, FRAMES * 9 - 1000);
    assert_true(world_reaches(&w.started, 1));
    world_release(&w);
    secured_receive(c, bytes, FRAMES * 9);
    for (uint32_t i = 0; i < FRAMES; i++) {
        assert_int_equal(bytes_get_u32(bytes + 9 * i + 5), i);
    }
    secured_close(c);
    mem_free(bytes);
    world_close(&w);
    tls_world_close(&t);
}

/* The answers are more than the socket takes at once. */
static void ranges_of_files_reach_a_late_reader(void **state)
{
    enum { ANSWERS = 4, BYTES = 4 + 2 + WORLD_FILE_BYTES - 7 };
    uint8_t *answer = mem_alloc(BYTES);
    uint8_t frames[ANSWERS * 9];
    struct net_world w;
    struct tls_world t;
    struct secured c;
    struct secured deaf;

    open_worlds(&w, &t);
    c = secured_open(&w, &t);
    deaf = secured_open(&w, &t);
    for (uint32_t i = 0; i < ANSWERS; i++) {
        client_frame(frames + 9 * i, 'f', i, 5);
    }
    secured_send(deaf, frames, sizeof(frames));
    secured_send(c, frames, sizeof(frames));
    world_sleep_ms(50);
    for (int i = 0; i < ANSWERS; i++) {
        secured_receive(c, answer, BYTES);
        for (size_t at = 7; at < WORLD_FILE_BYTES; at++) {
            must(answer[at - 2] == world_file_byte(at));
        }
        assert_int_equal(answer[BYTES - 1], '>');
    }
    secured_close(c);
    world_close(&w);
    secured_close(deaf);
    mem_free(answer);
    tls_world_close(&t);
}

static void silent_newcomers_make_room_for_others(void **state)
{
    enum { SILENT = 300, ROOM = 64 * MIB / 4 / BLOCK_BYTES_MIN };
    int silent[SILENT];
    uint8_t frame[9];
    struct net_world w;
    struct tls_world t;
    struct secured before;
    struct secured after;

    open_worlds(&w, &t);
    before = secured_open(&w, &t);
    secured_send(before, frame, client_frame(frame, 'e', 1, 5));
    secured_receive(before, frame, sizeof(frame));
    for (int i = 0; i < SILENT; i++) {
        silent[i] = client_open(&w);
    }
    after = secured_open(&w, &t);
    assert_true(client_ended(silent[0]));
    assert_true(world_comes_down_to(&w, ROOM + 1));
    secured_send(before, frame, sizeof(frame));
    secured_receive(before, frame, sizeof(frame));
    for (int i = 0; i < SILENT; i++) {
        close(silent[i]);
    }
    secured_close(before);
    secured_close(after);
    world_close(&w);
    tls_world_close(&t);
}

enum { PLACES = 16 * MIB / 4 / BLOCK_BYTES_MIN };

/* Takes all places for newcomers with clients that have sent one frame. */
static void crowd_open(struct net_world *w, int fds[PLACES], char kind,
                       uint32_t seconds)
{
    uint8_t frame[9];

    *w = world_init();
    w->guard.has_sasl = true;
    w->options.limits.half_frame_ms = seconds * 1000;
    world_open(w, 1, 16 * MIB);
    for (int i = 0; i < PLACES; i++) {
        fds[i] = client_open(w);
        client_send(fds[i], frame, client_frame(frame, kind, 1, 5));
    }
    assert_true(world_reaches(&w->started, PLACES));
}

static void crowd_close(struct net_world *w, const int fds[PLACES])
{
    world_release(w);
    for (int i = 0; i < PLACES; i++) {
        close(fds[i]);
    }
    world_close(w);
}

static bool is_answered(int fd)
{
    uint8_t frame[9];

    return fixture_send(fd, frame, client_frame(frame, 'e', 2, 5)) &&
           client_number(fd) == 2;
}

static void a_rush_does_not_end_running_logins(void **state)
{
    struct net_world w;
    int crowd[PLACES];
    int late;

    crowd_open(&w, crowd, 'l', 600);
    late = client_open(&w);
    assert_false(is_answered(late));
    close(late);
    world_release(&w);
    for (int i = 0; i < PLACES; i++) {
        assert_int_equal(client_number(crowd[i]), 1);
    }
    crowd_close(&w, crowd);
}

static void a_crowd_makes_room_for_another_address(void **state)
{
    struct net_world w;
    int crowd[PLACES];
    int others[10];

    crowd_open(&w, crowd, 'l', 600);
    for (size_t i = 0; i < ARRAY_COUNT(others); i++) {
        others[i] = fixture_dial_from(2, w.port);
    }
    for (size_t i = ARRAY_COUNT(others); i-- > 0;) {
        assert_true(is_answered(others[i]));
        close(others[i]);
    }
    crowd_close(&w, crowd);
}

static void stalled_logins_make_room(void **state)
{
    struct net_world w;
    int crowd[PLACES];
    bool is_in = false;

    crowd_open(&w, crowd, 'e', 6);
    for (int i = 0; !is_in; i++) {
        int late = client_open(&w);

        assert_true(i < 40);
        is_in = is_answered(late);
        close(late);
        world_sleep_ms(100);
    }
    crowd_close(&w, crowd);
}

static void a_newcomer_has_little_time_however_busy(void **state)
{
    struct net_world w = world_init();
    uint8_t frame[9];
    int fd;

    w.guard.has_sasl = true;
    w.options.limits.half_frame_ms = 100;
    world_open(&w, 1, 16 * MIB);
    fd = client_open(&w);
    client_frame(frame, 'e', 1, 5);
    for (int i = 0;
         fixture_send(fd, frame, sizeof(frame)) && client_number(fd) == 1;
         i++) {
        assert_true(i < 5000);
        world_sleep_ms(5);
    }
    close(fd);
    world_close(&w);
}

static void only_a_login_allows_large_frames(void **state)
{
    enum { BYTES = 62 * 1024 };
    struct net_world w = world_init();
    uint8_t *frames = mem_alloc(9 + 4 + BYTES);
    int fd;

    w.guard.has_sasl = true;
    world_open(&w, 1, 16 * MIB);
    client_frame(frames, 'l', 1, 5);
    client_frame(frames + 9, 'e', 2, BYTES);
    fd = client_open(&w);
    client_send(fd, frames + 9, 4);
    assert_true(client_ended(fd));
    close(fd);

    fd = client_open(&w);
    client_send(fd, frames, 9 + 100); /* before the login has ended */
    assert_true(world_reaches(&w.started, 1));
    world_release(&w);
    client_send(fd, frames + 9 + 100, 4 + BYTES - 100);
    assert_int_equal(client_number(fd), 1);
    assert_int_equal(client_number(fd), 2);
    close(fd);
    mem_free(frames);
    world_close(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(frames_of_all_sizes_keep_their_bytes),
        cmocka_unit_test(a_large_frame_may_come_in_small_pieces),
        cmocka_unit_test(pauses_give_a_slow_frame_no_more_time),
        cmocka_unit_test(frames_behind_a_held_one_are_not_forgotten),
        cmocka_unit_test(ranges_of_files_reach_a_late_reader),
        cmocka_unit_test(silent_newcomers_make_room_for_others),
        cmocka_unit_test(a_rush_does_not_end_running_logins),
        cmocka_unit_test(a_crowd_makes_room_for_another_address),
        cmocka_unit_test(stalled_logins_make_room),
        cmocka_unit_test(a_newcomer_has_little_time_however_busy),
        cmocka_unit_test(only_a_login_allows_large_frames),
    };

    return cmocka_run_group_tests(tests, quiet, NULL);
}
