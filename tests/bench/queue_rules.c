/* queue_rules.c - the cost of a queue's rules, without a broker.
 *
 *   queue_rules OPEN
 *
 * Fills a queue with so many records and empties it. For each shape of work, it
 * prints the CPU time and the memory of one record. */
#include "base/must.h"
#include "server/queue/queue_core.h"

#include <stdio.h>
#include <stdlib.h>
#include <time.h>

enum { BATCH = 500, TOTAL = 500000 };

static const struct shape {
    const char *name;
    int64_t keys;
    int routes;
    bool is_scattered; /* single acknowledgements, in no order */
} shapes[] = {
    {"no router", 0, 0, false},
    {"no router, scattered", 0, 0, true},
    {"one key", 1, 0, false},
    {"1,000 keys", 1000, 0, false},
    {"distinct keys", INT64_MAX, 0, false},
    {"distinct keys, scattered", INT64_MAX, 0, true},
    {"1,024 routes", 0, QUEUE_ROUTES_MAX, false},
};

static const struct queue_time now = {1, 1};
static char names[QUEUE_ROUTES_MAX][16];
static int8_t accepts[BATCH];
static struct arena arena;

static uint64_t hash(int64_t key)
{
    return (uint64_t)key * 0x9e3779b97f4a7c15 >> 20;
}

static void fill(struct queue *queue, const struct shape *shape, int64_t count)
{
    int size = shape->keys > 0 || shape->routes > 0 ? 1 : BATCH;
    struct routed items[BATCH];

    for (int64_t o = 0; o < count;) {
        struct routed_list list = {.items = items, .end = o + BATCH};

        for (; o < list.end; o += size) {
            items[list.count++] = (struct routed){
                .first = o,
                .last = o + size - 1,
                .key = shape->keys == 0 ? 0 : hash(o % shape->keys + 1),
                .text =
                    str_of(shape->routes ? names[o % shape->routes] : NULL)};
        }
        queue_admit(queue, &list, now);
    }
}

static void accept(struct queue_member *member, int64_t first, int64_t count)
{
    struct queue_ack ack = {first, first + count - 1, accepts, (int32_t)count};

    must(queue_acknowledge(member, &ack, 1, now) == ERR_NONE);
}

static void store(struct queue *queue)
{
    (void)queue_take_change(queue, INT32_MAX, &arena);
    queue_stored(queue, now);
    arena_reset(&arena);
}

/* Returns the memory of the full queue. */
static size_t run(const struct shape *shape, int32_t count)
{
    struct queue_settings settings = {.deliveries = 5, .window = count};
    struct queue *queue = queue_open(&(struct queue_change){0}, &settings, now);
    struct routed_list all = {&(struct routed){.last = count}, 1, count, 0};
    struct queue_member *members[QUEUE_ROUTES_MAX];
    int workers = MAX(shape->routes, 1);
    int64_t held = 0;
    size_t bytes;

    for (int i = 0; i < workers; i++) {
        members[i] = queue_join(queue, STR_NULL, str_of(names[i]), &held);
    }
    fill(queue, shape, count);
    store(queue);
    bytes = queue_stats(queue).bytes;
    for (int turn = 0; queue_has_ready(queue); turn = (turn + 1) % workers) {
        struct queue_reservation wish = {.max_records = BATCH};
        struct queue_ranges got;

        queue_reserve(members[turn], &wish, &arena);
        got = queue_deliver(members[turn], &all, now, &arena);
        for (int32_t i = 0; !shape->is_scattered && i < got.count; i++) {
            accept(members[turn], got.items[i].first,
                   got.items[i].last - got.items[i].first + 1);
        }
        store(queue);
    }
    for (int64_t i = 0; shape->is_scattered && i < count; i++) {
        accept(members[0], i * 2654435761 % count, 1); /* a prime */
        if (i % BATCH == 0) {
            store(queue);
        }
    }
    must(queue_stats(queue).events[QUEUE_ACCEPTED] == count);
    queue_close(queue);
    return bytes;
}

int main(int argc, char **argv)
{
    int32_t count = argc == 2 ? (int32_t)strtol(argv[1], NULL, 10) : 0;

    must(count > 0);
    memset(accepts, QUEUE_ACK_ACCEPT, sizeof(accepts));
    for (int i = 0; i < QUEUE_ROUTES_MAX; i++) {
        (void)snprintf(names[i], sizeof(names[i]), "w-%d", i);
    }
    for (size_t i = 0; i < ARRAY_COUNT(shapes); i++) {
        clock_t start = clock();
        size_t bytes = 0;
        int32_t done = 0;

        for (; done < TOTAL; done += count) {
            bytes = run(&shapes[i], count);
        }
        printf("%6.1f ns %6.1f B  %s\n",
               (double)(clock() - start) * 1e9 / CLOCKS_PER_SEC / done,
               (double)bytes / count, shapes[i].name);
    }
    return 0;
}
