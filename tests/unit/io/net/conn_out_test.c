/* conn_out_test.c - answers of many parts, of which some are copied. */
#include "unit/io/net/net_world.h"

/* Around the sizes up to which memory and ranges are copied. */
static const uint32_t sizes[] = {1, 512, 513, 40, 8192, 8193, 3000};

enum { PARTS = 3000, SPAN_BYTES = 9000 };

static uint8_t text[2 * SPAN_BYTES];

static struct part part_at(const struct net_world *w, uint32_t i)
{
    struct part part = {.bytes = sizes[i % ARRAY_COUNT(sizes)],
                        .fd = w->file,
                        .position = i % SPAN_BYTES};

    if (i % 3 != 0 || i > PARTS / 2) {
        part.ptr = text + part.position;
    }
    return part;
}

static void answer_in_parts(struct net_world *w)
{
    struct request *request = w->held[--w->held_count];
    struct part *parts = arena_array(&request->arena, PARTS, sizeof(*parts));

    for (uint32_t i = 0; i < PARTS; i++) {
        parts[i] = part_at(w, i);
    }
    conn_respond(request, parts, PARTS);
}

static int ask_and_hold(struct net_world *w)
{
    int fd;

    for (size_t i = 0; i < sizeof(text); i++) {
        text[i] = world_file_byte(i);
    }
    world_open(w, 1, 16 << 20);
    fd = client_open(w);
    client_ask(fd, 'h', 0);
    while (atomic_load(&w->started) == 0) {
        world_sleep_ms(1);
    }
    return fd;
}

/* The answer is larger than the socket's buffers, so sends end inside parts. */
static void small_and_large_parts_leave_in_order(void **state)
{
    struct net_world w = world_init();
    int fd = ask_and_hold(&w);
    uint8_t got[SPAN_BYTES];

    world_do(&w, answer_in_parts);
    for (uint32_t i = 0; i < PARTS; i++) {
        struct part part = part_at(&w, i);

        assert_true(fixture_receive(fd, got, part.bytes));
        assert_memory_equal(got, text + part.position, part.bytes);
    }
    close(fd);
    world_close(&w);
}

static void answer_beyond_the_file(struct net_world *w)
{
    static struct part part;

    part = (struct part){
        .bytes = 100, .fd = w->file, .position = WORLD_FILE_BYTES - 50};
    conn_respond(w->held[--w->held_count], &part, 1);
}

static void a_small_range_beyond_its_file_ends_the_connection(void **state)
{
    struct net_world w = world_init();
    int fd = ask_and_hold(&w);
    uint8_t got[100];

    world_do(&w, answer_beyond_the_file);
    assert_false(fixture_receive(fd, got, sizeof(got)));
    close(fd);
    world_close(&w);
}

int main(void)
{
    static const struct CMUnitTest tests[] = {
        cmocka_unit_test(small_and_large_parts_leave_in_order),
        cmocka_unit_test(a_small_range_beyond_its_file_ends_the_connection),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
