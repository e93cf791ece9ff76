/* quota_core_test.c - the order of entities, and throttle times. */
#include "metadata/model/auth_change_core.h"
#include "lib/fixture.h"
#include "security/acl/quota_core.h"

static struct auth *auth;
static struct quota_meters meters;
static const struct quota_limit kilo = {.rate = 1000, .meter = 1};

static int setup(void **state)
{
    const struct auth *empty = auth_new();

    (void)state;
    auth = auth_draft(empty, 1);
    auth_unref(empty);
    quota_meters_init(&meters);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    auth_unref(auth);
    quota_meters_fini(&meters);
    return 0;
}

static void set(const char *user, const char *client_id, int64_t produce,
                int64_t consume)
{
    struct auth_change change = {.kind = AUTH_SET_QUOTA,
                                 .quota = {.user = str_of(user),
                                           .client_id = str_of(client_id),
                                           .produce = produce,
                                           .consume = consume}};
    struct auth_effect effect;

    assert_int_equal(auth_apply(auth, &change, &effect, NULL), ERR_NONE);
    sorted_list_item_unref(effect.before);
    sorted_list_item_unref(effect.after);
}

static struct quota_limit find(const char *user, const char *client_id)
{
    return quota_find(auth, QUOTA_PRODUCE, str_of(user), str_of(client_id));
}

static void entities_have_kafkas_order(void **state)
{
    static const char *const order[][2] = {
        {"ada", "etl"}, {"ada", "*"}, {"ada", NULL}, {"*", "etl"},
        {"*", "*"},     {"*", NULL},  {NULL, "etl"}, {NULL, "*"}};

    (void)state;
    assert_int_equal(find("ada", "etl").rate, 0);
    for (int64_t i = (int64_t)ARRAY_COUNT(order); i > 0; i--) {
        set(order[i - 1][0], order[i - 1][1], i, 0);
        assert_int_equal(find("ada", "etl").rate, i);
    }
    assert_int_equal(find("bob", "web").rate, 5);
    assert_int_equal(find("ada", NULL).rate, 2);
}

static void each_kind_finds_its_own_entity(void **state)
{
    struct quota_limit consume;

    (void)state;
    set("ada", NULL, 7, 0);
    set("*", NULL, 8, 9);
    consume = quota_find(auth, QUOTA_CONSUME, STR_LIT("ada"), STR_NULL);
    assert_int_equal(find("ada", NULL).rate, 7);
    assert_int_equal(consume.rate, 9);
    assert_true(consume.meter != find("ada", NULL).meter);
}

static void clients_share_the_meter_of_their_entity(void **state)
{
    (void)state;
    set(NULL, "*", 1, 0);
    assert_true(find("ada", "a").meter == find("bob", "a").meter);
    assert_true(find("ada", "a").meter != find("ada", "b").meter);
    set("*", NULL, 1, 0);
    assert_true(find("ada", "a").meter == find("ada", "b").meter);
    assert_true(find("ada", "a").meter != find("bob", "a").meter);
    set("*", "*", 1, 0);
    assert_true(find("ada", "a").meter != find("ada", "b").meter);
    assert_true(find("ada", "a").meter != find("bob", "a").meter);
}

static void bytes_beyond_the_window_are_the_throttle_time(void **state)
{
    (void)state;
    assert_int_equal(quota_count(&meters, kilo, 10000, 0), 0);
    assert_int_equal(quota_count(&meters, kilo, 2500, 0), 2500);
    assert_int_equal(quota_peek(&meters, kilo, 700, 500), 2700);
    assert_int_equal(quota_peek(&meters, kilo, 0, 2500), 0);
    /* A pause saves no more than one window. */
    assert_int_equal(quota_count(&meters, kilo, 11000, 1000000), 1000);
    /* The clock of another loop may lag. */
    assert_int_equal(quota_count(&meters, kilo, 0, 999990), 1000);
}

static void a_client_that_waits_gets_its_rate(void **state)
{
    const struct quota_limit limit = {.rate = 777, .meter = 1};
    int64_t now_ms = 0;

    (void)state;
    for (int i = 0; i < 7770; i++) {
        now_ms += quota_count(&meters, limit, 100, now_ms);
    }
    assert_in_range(now_ms, 990000, 990001);
}

static void a_new_rate_applies_at_once(void **state)
{
    (void)state;
    assert_int_equal(quota_count(&meters, kilo, 100000, 0), 90000);
    assert_int_equal(quota_peek(&meters, (struct quota_limit){5000, 1}, 0, 0),
                     10000);
}

static void extreme_rates_do_not_overflow(void **state)
{
    const struct quota_limit fastest = {INT64_MAX, 2};

    (void)state;
    assert_int_equal(
        quota_count(&meters, (struct quota_limit){1, 1}, 100 << 20, 0),
        INT32_MAX);
    assert_int_equal(quota_count(&meters, fastest, 100 << 20, 0), 0);
    assert_true(quota_burst_bytes(fastest) > INT32_MAX);
}

static void many_client_ids_take_bounded_memory(void **state)
{
    (void)state;
    assert_int_equal(quota_count(&meters, kilo, 20000, 0), 10000);
    for (uint64_t i = 2; i < 2 * (uint64_t)QUOTA_METERS_MAX; i++) {
        (void)quota_count(&meters, (struct quota_limit){1000, i}, 1, 0);
        if (i % 1000 == 0) {
            assert_int_equal(quota_peek(&meters, kilo, 0, 0), 10000);
        }
    }
    assert_int_equal(quota_meters_count(&meters), QUOTA_METERS_MAX);
    for (int i = 0; i < QUOTA_METERS_MAX; i++) {
        (void)quota_count(&meters, kilo, 1, 60000);
    }
    assert_int_equal(quota_meters_count(&meters), 1);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(entities_have_kafkas_order),
        TEST(each_kind_finds_its_own_entity),
        TEST(clients_share_the_meter_of_their_entity),
        TEST(bytes_beyond_the_window_are_the_throttle_time),
        TEST(a_client_that_waits_gets_its_rate),
        TEST(a_new_rate_applies_at_once),
        TEST(extreme_rates_do_not_overflow),
        TEST(many_client_ids_take_bounded_memory),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
