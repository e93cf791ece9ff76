/* The choice of the nearest replica, and the pause between redirects. */
#include "server/api/nearest_core.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { PAUSE_MS = 100 };

static void the_index_chooses_among_whole_in_sync_replicas(void **state)
{
    static const int32_t isr[] = {1, 4, 3, 2};
    static const int32_t near[] = {5, 2, 3, 4};
    struct topic_partition partition = {
        .isr = isr, .isr_count = 4, .damaged = &isr[3], .damaged_count = 1};

    assert_int_equal(nearest_choose(&partition, 0, near, 4), 3);
    assert_int_equal(nearest_choose(&partition, 3, near, 4), 4);
    assert_int_equal(nearest_choose(&partition, 2, near, 4), 3);
    assert_int_equal(nearest_choose(&partition, 1, near, 3), 3);
    assert_int_equal(nearest_choose(&partition, 1, near, 2), -1);
    assert_int_equal(nearest_choose(&partition, 0, near, 0), -1);
}

static void a_return_without_progress_begins_the_pause(void **state)
{
    struct nearest_redirect last = {0};

    assert_true(nearest_may_redirect(&last, 0, 0, PAUSE_MS));
    last.is_sent = true;
    assert_true(nearest_may_redirect(&last, 7, 1, PAUSE_MS));
    last.offset = 7;
    assert_false(nearest_may_redirect(&last, 7, 1000, PAUSE_MS));
    assert_false(nearest_may_redirect(&last, 9, 1099, PAUSE_MS));
    assert_true(nearest_may_redirect(&last, 7, 1100, PAUSE_MS));
}

static void a_full_connection_gets_no_further_redirects(void **state)
{
    struct nearest_client client = {0};
    struct uuid id = {{1}};
    const struct nearest_redirect *first = nearest_find(&client, id, 0);
    int32_t count = 0;

    while (nearest_may_redirect(nearest_find(&client, id, count), 0, 0, 1)) {
        count++;
    }
    assert_int_equal(count, 16384);
    assert_ptr_equal(nearest_find(&client, id, 0), first);
    nearest_client_fini(&client);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_index_chooses_among_whole_in_sync_replicas),
        cmocka_unit_test(a_return_without_progress_begins_the_pause),
        cmocka_unit_test(a_full_connection_gets_no_further_redirects),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
