/* The rules of a queue. Ranges are written as "3-5", with "x2" for two failed
 * deliveries, "!" for dead and "." for finished. */
#include "server/queue/queue_core.h"

#include "lib/fixture.h"

static struct queue *queue;
static struct queue_member *ann;
static struct queue_member *bob;
static struct queue_settings settings;
static struct queue_reservation wish;
static struct queue_time now;
static struct arena arena;
static int64_t held[2];

#define LIST(end, ...)                                                         \
    (&(struct routed_list){(struct routed[]){__VA_ARGS__},                     \
                           sizeof((struct routed[]){__VA_ARGS__}) /            \
                               sizeof(struct routed),                          \
                           end, 0})
#define RANGE(from, to)                                                        \
    {                                                                          \
        .first = (from), .last = (to)                                          \
    }
#define ONE(offset, ...)                                                       \
    {                                                                          \
        .first = (offset), .last = (offset), __VA_ARGS__                       \
    }
#define ADMIT(...) queue_admit(queue, LIST(__VA_ARGS__), now)
#define ROUTE(...)                                                             \
    queue_route(queue, queue_unrouted(queue, 99, &arena), LIST(__VA_ARGS__),   \
                now)
#define is assert_string_equal

static const char *show(struct queue_ranges ranges)
{
    const char *text = "";

    for (int32_t i = 0; i < ranges.count; i++) {
        struct queue_range r = ranges.items[i];

        text =
            arena_printf(&arena, "%s%s%ld%.0ld%s%.0d%s%s", text, i ? " " : "",
                         r.first, r.last > r.first ? -r.last : 0,
                         r.deliveries ? "x" : "", r.deliveries,
                         r.death ? "!" : "", r.is_finished ? "." : "")
                .ptr;
    }
    return text;
}

static const char *store(int32_t max_ranges)
{
    struct queue_change change;

    assert_true(queue_has_changes(queue));
    change = queue_take_change(queue, max_ranges, &arena);
    queue_stored(queue, now);
    return arena_printf(&arena, "%ld:%s", change.next, show(change.ranges)).ptr;
}

static const char *fetch(struct queue_member *member, int32_t max_records)
{
    wish.max_records = max_records;
    queue_reserve(member, &wish, &arena);
    return show(queue_deliver(member, LIST(9999, RANGE(0, 9998)), now, &arena));
}

/* letters: gap, accept, release, x for reject, n for renew, ? for nonsense. */
static enum err ack(struct queue_member *member, int64_t first, int64_t last,
                    const char *letters)
{
    static const char known[] = "garxn?";
    int8_t types[9];
    struct queue_ack one = {first, last, types, (int32_t)strlen(letters)};

    for (int32_t i = 0; i < one.types_count; i++) {
        types[i] = (int8_t)(strchr(known, letters[i]) - known);
    }
    return queue_acknowledge(member, &one, 1, now);
}

static void pass(int64_t ms)
{
    now.now_ms += ms;
    now.wall_ms += ms;
    queue_tick(queue, now);
}

static struct queue_row row_at(int64_t offset)
{
    struct queue_row row;

    assert_true(queue_row_at(queue, offset, now, &row));
    return row;
}

static void load(int64_t next, struct queue_range *range)
{
    queue = queue_open(&(struct queue_change){next, 0, {range, range != NULL}},
                       &settings, now);
    ann = queue_join(queue, STR_LIT("a"), STR_LIT("ann"), &held[0]);
    bob = queue_join(queue, STR_LIT("b"), STR_LIT("bob"), &held[1]);
}

static void begin(bool has_router)
{
    settings.router = has_router ? (const void *)&settings : NULL;
    load(0, NULL);
    store(9);
}

static int set_up(void **state)
{
    settings = (struct queue_settings){
        .lock_ms = 100, .deliveries = 5, .window = 2000, .may_renew = true};
    wish = (struct queue_reservation){.is_first = true};
    now = (struct queue_time){0, 5000};
    return 0;
}

static int tear_down(void **state)
{
    queue_close(queue);
    arena_reset(&arena);
    return held[0] != 0 || held[1] != 0;
}

static void deliveries_wait_for_a_confirming_change(void **state)
{
    load(7, NULL);
    ADMIT(10, RANGE(5, 9));
    is(fetch(ann, 9), "");
    assert_int_equal(queue_take_change(queue, 9, &arena).next, 7);
    queue_confirm(queue, ann);
    queue_stored(queue, now);
    is(fetch(ann, 9), "");
    is(fetch(bob, 2), "7-8"); /* or a stream of new members would starve all */
    is(store(9), "10:");
    is(fetch(ann, 9), "9");
    assert_false(queue_has_changes(queue));
}

static void each_type_of_acknowledgement_has_its_effect(void **state)
{
    begin(false);
    ADMIT(6, RANGE(0, 5));
    fetch(ann, 9);
    pass(60);
    ack(ann, 0, 4, "garxn");
    is(fetch(bob, 9), "");
    pass(40);
    is(store(9), "6:0-1. 2x1 3. 5x1");
    is(fetch(bob, 9), "2x1 5x1");
    assert_int_equal(row_at(4).due_at_ms, 5160);
    assert_int_equal(ack(ann, 0, 1, "a"), ERR_NONE);
    assert_int_equal(ack(ann, 3, 3, "a"), ERR_INVALID_RECORD_STATE);
}

static void a_wrong_acknowledgement_changes_nothing(void **state)
{
    const int8_t type = QUEUE_ACK_ACCEPT;
    struct queue_ack overlap[] = {{1, 2, &type, 1}, {0, 1, &type, 1}};

    settings.may_renew = false;
    begin(false);
    ADMIT(6, RANGE(0, 5));
    fetch(ann, 3);
    assert_int_equal(queue_acknowledge(ann, overlap, 2, now),
                     ERR_INVALID_REQUEST);
    assert_int_equal(ack(ann, INT64_MIN, INT64_MAX, "aa"), ERR_INVALID_REQUEST);
    assert_int_equal(ack(ann, 0, INT64_MAX, ""), ERR_INVALID_REQUEST);
    assert_int_equal(ack(ann, 0, 2, "aa"), ERR_INVALID_REQUEST);
    assert_int_equal(ack(ann, 0, 1, "a?"), ERR_INVALID_REQUEST);
    assert_int_equal(ack(ann, 0, INT64_MAX, "a"), ERR_INVALID_RECORD_STATE);
    assert_int_equal(ack(ann, 0, 1, "an"), ERR_INVALID_RECORD_STATE);
    assert_int_equal(ack(bob, 0, 0, "a"), ERR_INVALID_RECORD_STATE);
    assert_false(queue_has_changes(queue));
}

static void only_new_records_go_to_the_end_of_their_batch(void **state)
{
    wish.to_batch_end = true;
    begin(false);
    ADMIT(10, RANGE(0, 4), RANGE(5, 9));
    is(fetch(ann, 2), "0-4");
    queue_leave(ann, &(struct queue_exit){0}, now);
    store(9);
    is(fetch(bob, 2), "0-1x1");
}

static void a_slow_record_takes_one_place_of_the_window(void **state)
{
    settings.window = 3;
    begin(false);
    ADMIT(9, RANGE(0, 8));
    is(fetch(ann, 9), "0-2");
    ack(ann, 1, 2, "a");
    ADMIT(9, RANGE(0, 8));
    settings.window = 1;
    queue_configure(queue, &settings, false, now);
    assert_int_equal(queue_room(queue), 0);
    is(fetch(ann, 9), "3-4");
}

static void a_short_change_opens_no_marker(void **state)
{
    begin(false);
    ADMIT(7, RANGE(0, 1), RANGE(3, 3), RANGE(5, 6));
    fetch(ann, 9);
    ack(ann, 5, 5, "r");
    is(store(1), "3:2.");
    is(store(1), "5:4.");
    is(store(1), "7:5x1");
    queue_admit(queue, &(struct routed_list){.end = 50}, now);
    is(store(1), "50:7-49.");
}

static void a_stalled_store_stops_the_scans(void **state)
{
    begin(false);
    for (int64_t end = 1; queue_room(queue) > 0; end++) {
        assert_true(end <= 100000);
        queue_admit(queue, &(struct routed_list){.end = end}, now);
    }
    is(store(1), "100000:0-99999.");
    assert_int_equal(queue_room(queue), 2000);
}

static void a_lowered_limit_kills_and_isolates_records(void **state)
{
    settings.deliveries = 3;
    load(3, &(struct queue_range){.last = 9, .deliveries = 2});
    store(9);
    is(fetch(ann, 9), "0x2");
    assert_true(wish.is_alone);
    settings.deliveries = 2;
    settings.has_dead_letters = true;
    queue_configure(queue, &settings, false, now);
    assert_false(queue_has_dead(queue));
    is(store(9), "3:1-2x2!");
    queue_finish_dead(queue, queue_dead(queue, 9, &arena).ranges, 2);
    is(store(9), "3:1.");
    settings.has_dead_letters = false;
    queue_configure(queue, &settings, false, now);
    is(store(9), "3:2.");
}

static void a_failure_in_the_future_delays_by_one_back_off(void **state)
{
    settings.backoff_ms[0] = 30;
    settings.backoff_count = 1;
    load(1, &(struct queue_range){.deliveries = 2, .failed_at_ms = INT64_MAX});
    store(9);
    assert_int_equal(queue_wait_ms(queue, now), 30);
    pass(30);
    is(fetch(ann, 9), "0x2");
    queue_leave(ann, &(struct queue_exit){0}, now);
    store(9);
    is(fetch(bob, 9), "0x3");
}

static void at_follows_the_wall_clock(void **state)
{
    begin(true);
    ADMIT(2, ONE(0, .at_ms = INT64_MAX), ONE(1, .at_ms = 5010));
    pass(10);
    now.wall_ms -= 500;
    is(fetch(ann, 9), "");
    assert_int_equal(queue_wait_ms(queue, now), 500);
    pass(500);
    is(fetch(ann, 9), "1");
    ack(ann, 1, 1, "a");
    assert_int_equal(queue_wait_ms(queue, now), 60000);
}

static void a_changed_key_waits_for_its_held_record(void **state)
{
    begin(true);
    ADMIT(3, ONE(0, .key = 1), ONE(1, .key = 2), ONE(2, .key = 1));
    is(fetch(ann, 9), "0-1");
    ack(ann, 0, 0, "r");
    store(9);
    is(fetch(bob, 9), "");
    ROUTE(1, ONE(0, .key = 2));
    is(fetch(bob, 9), "2");
    assert_int_equal(row_at(0).blocked_by, 1);
    ack(ann, 1, 1, "a");
    is(fetch(bob, 9), "");
    store(9);
    is(fetch(bob, 9), "0x1");
}

static void a_record_whose_mask_fails_lets_its_key_go_on(void **state)
{
    begin(true);
    ADMIT(2, ONE(0, .key = 1), ONE(1, .key = 1));
    wish.max_records = 9;
    queue_reserve(ann, &wish, &arena);
    queue_deliver(ann, LIST(1, ONE(0, .verdict = ROUTED_FAILED)), now, &arena);
    is(fetch(ann, 9), "1");
    queue_configure(queue, &settings, true, now);
    ROUTE(1, RANGE(0, 0));
    is(fetch(bob, 9), "");
    ROUTE(2, RANGE(1, 1));
    is(fetch(bob, 9), "0");
}

static void a_record_that_fails_during_a_scan_is_routed_again(void **state)
{
    struct queue_ranges asked;

    begin(true);
    ADMIT(1, RANGE(0, 0));
    fetch(ann, 9);
    queue_configure(queue, &settings, true, now);
    asked = queue_unrouted(queue, 9, &arena);
    ack(ann, 0, 0, "r");
    store(9);
    queue_route(queue, asked, LIST(1, RANGE(0, 0)), now);
    is(show(queue_unrouted(queue, 9, &arena)), "0x1");
}

static void a_route_beyond_the_limit_fails_its_record(void **state)
{
    begin(true);
    ADMIT(2, ONE(0, .text = STR_LIT("b*")), ONE(1, .text = STR_LIT("ann")));
    assert_null(queue_unserved_route(queue).ptr);
    for (int i = 2; i <= QUEUE_ROUTES_MAX; i++) {
        ADMIT(i + 1, ONE(i, .text = arena_printf(&arena, "ann%d*", i)));
    }
    assert_int_equal(row_at(1023).state, QUEUE_READY);
    assert_int_equal(row_at(1024).state, QUEUE_FAILED);
    assert_non_null(queue_unserved_route(queue).ptr);
    is(fetch(ann, 9), "1");
    is(fetch(bob, 9), "0");
    ack(bob, 0, 0, "a");
    ADMIT(1026, ONE(1025, .text = STR_LIT("*")));
    is(fetch(ann, 9), "1025");
}

static void retention_spares_held_records_until_they_fail(void **state)
{
    begin(false);
    ADMIT(5, RANGE(0, 4));
    fetch(ann, 2);
    queue_trim(queue, 8);
    ack(ann, 0, 1, "ar");
    is(store(9), "8:0. 1x1 2-7!.");
    is(store(9), "8:1!.");
    assert_int_equal(queue_stats(queue).events[QUEUE_LOST], 4);
}

static void a_new_router_need_not_see_a_deleted_record(void **state)
{
    begin(true);
    ADMIT(3, ONE(0, .key = 1), ONE(1, .key = 1), ONE(2, .key = 2));
    is(fetch(ann, 1), "0");
    queue_trim(queue, 1);
    queue_configure(queue, &settings, true, now);
    is(show(queue_unrouted(queue, 9, &arena)), "1-2");
    ROUTE(3, ONE(1, .key = 1), ONE(2, .key = 2));
    is(fetch(bob, 9), "2");
}

/* Ann leaves, and joins again. */
static void leave(struct queue_exit exit)
{
    exit.may_excuse = true;
    queue_exit_add(&exit, ann);
    queue_leave(ann, &exit, now);
    ann = queue_join(queue, STR_LIT("a"), STR_LIT("ann"), &held[0]);
    store(9);
}

static void doubt_decides_how_many_members_a_record_ends(void **state)
{
    static const struct {
        int members;
        int32_t limit;
        int64_t answer;
        struct queue_exit exit;
    } cases[] = {
        {5, 5, 2, {0}},
        {5, 5, 1, {.unread_answer = 1}},
        {25, 5, 1, {.elsewhere_ms = 1}},
        {25, 5, 1, {.elsewhere_ms = 1, .is_crash = true}},
        {25, 5, 2, {.unread_answer = 2, .is_crash = true}},
        {105, 5, 2, {.unread_answer = 2}},
        {105, 5, 1, {.unread_answer = 1, .elsewhere_ms = 1}},
        {105, 5, 2, {.oldest_answer = 1, .oldest_records = 1}},
        {105, 5, 1, {.oldest_answer = 1, .oldest_records = 1}},
        {1, 1, 2, {.unread_answer = 2}},
        {INT16_MAX, INT16_MAX, 2, {.unread_answer = 2}},
    };

    begin(false);
    for (int64_t i = 0; i < (int64_t)ARRAY_COUNT(cases); i++) {
        int members = 0;

        settings.deliveries = cases[i].limit;
        queue_configure(queue, &settings, false, now);
        wish.answer = cases[i].answer;
        ADMIT(i + 1, RANGE(i, i));
        for (; *fetch(ann, 9) != 0; members++) {
            leave(cases[i].exit);
        }
        assert_int_equal(members, cases[i].members);
    }
}

static void old_work_on_other_brokers_is_no_excuse(void **state)
{
    int members = 0;

    settings.deliveries = 5;
    begin(false);
    wish.answer = 1;
    pass(5000);
    ADMIT(1, RANGE(0, 0));
    for (; *fetch(ann, 9) != 0; members++) {
        leave((struct queue_exit){.elsewhere_ms = 1});
    }
    assert_int_equal(members, 5);
}

static void an_excused_last_delivery_lets_other_records_pass(void **state)
{
    settings.deliveries = 2;
    wish.answer = 1;
    begin(false);
    ADMIT(2, RANGE(0, 1));
    is(fetch(ann, 9), "0-1");
    leave((struct queue_exit){0});
    is(fetch(ann, 9), "0x1");
    leave((struct queue_exit){.elsewhere_ms = 1});
    is(fetch(ann, 9), "1x1");
    leave((struct queue_exit){.is_crash = true});
    assert_int_equal(queue_stats(queue).events[QUEUE_DISCARDED], 1);
    ADMIT(1500, RANGE(2, 999), RANGE(1000, 1000), RANGE(1001, 1499));
    is(fetch(ann, 9999), "2-1000");
    is(fetch(ann, 9999), "0x2");
}

static void a_release_in_the_last_request_backs_off(void **state)
{
    settings.backoff_ms[0] = 50;
    settings.backoff_count = 1;
    begin(false);
    ADMIT(3, RANGE(0, 2));
    fetch(ann, 9);
    queue_exit_begin(ann);
    ack(ann, 0, 1, "ar");
    leave((struct queue_exit){0});
    is(fetch(bob, 9), "2x1");
    pass(50);
    is(fetch(bob, 9), "1x1");
}

static void a_full_pool_stops_only_large_groups(void **state)
{
    assert_false(queue_exceeds_share((struct queue_pool){100, 99, 4, 50}, 96));
    assert_true(queue_exceeds_share((struct queue_pool){100, 100, 4, 50}, 25));
    assert_false(queue_exceeds_share((struct queue_pool){100, 149, 4, 50}, 24));
    assert_true(queue_exceeds_share((struct queue_pool){100, 150, 4, 50}, 1));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(deliveries_wait_for_a_confirming_change),
        TEST(each_type_of_acknowledgement_has_its_effect),
        TEST(a_wrong_acknowledgement_changes_nothing),
        TEST(only_new_records_go_to_the_end_of_their_batch),
        TEST(a_slow_record_takes_one_place_of_the_window),
        TEST(a_short_change_opens_no_marker),
        TEST(a_stalled_store_stops_the_scans),
        TEST(a_lowered_limit_kills_and_isolates_records),
        TEST(a_failure_in_the_future_delays_by_one_back_off),
        TEST(doubt_decides_how_many_members_a_record_ends),
        TEST(old_work_on_other_brokers_is_no_excuse),
        TEST(an_excused_last_delivery_lets_other_records_pass),
        TEST(a_release_in_the_last_request_backs_off),
        cmocka_unit_test(a_full_pool_stops_only_large_groups),
        TEST(at_follows_the_wall_clock),
        TEST(a_changed_key_waits_for_its_held_record),
        TEST(a_record_whose_mask_fails_lets_its_key_go_on),
        TEST(a_record_that_fails_during_a_scan_is_routed_again),
        TEST(a_route_beyond_the_limit_fails_its_record),
        TEST(a_new_router_need_not_see_a_deleted_record),
        TEST(retention_spares_held_records_until_they_fail),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
