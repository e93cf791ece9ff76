/* change_queue_test.c - which items leave together, and how they are answered.
 */
#include "coordinator/group/change_queue.h"
#include "lib/fixture.h"

enum { ITEMS = 4 };

static struct change_queue queue;
static struct queue_item items[ITEMS];
static enum err places[ITEMS][2];

/* Item i has 10 bytes, and arrives at i + 1. */
static void fill(uint32_t entries)
{
    change_queue_init(&queue);
    for (size_t i = 0; i < ITEMS; i++) {
        items[i] = (struct queue_item){
            .bytes = 10, .entries = entries, .arrival = i + 1};
        change_queue_add(&queue, &items[i]);
    }
}

/* The list has exactly the items from first up to end, in their order. */
static void expect(struct list *list, size_t first, size_t end)
{
    list_each(node, list)
    {
        assert_ptr_equal(queue_item_of(node), &items[first++]);
    }
    assert_int_equal(first, end);
}

static void a_batch_stops_at_its_size_but_has_one_item(void **state)
{
    struct list answered;

    fill(1);
    assert_true(change_queue_gather(&queue, 5, UINT64_MAX));
    change_queue_settle(&queue, NULL, &answered);
    expect(&answered, 0, 1);
    assert_true(change_queue_gather(&queue, 20, UINT64_MAX));
    expect(&queue.proposed, 1, 3);
    assert_int_equal(queue.proposed_count, 2);
    assert_int_equal(queue.open_count, 1);
}

static void no_item_overtakes_an_item_that_must_wait(void **state)
{
    fill(1);
    items[3].arrival = 0;
    assert_false(change_queue_gather(&queue, 100, 0));
    assert_true(change_queue_gather(&queue, 100, 2));
    expect(&queue.proposed, 0, 2);
    expect(&queue.open, 2, ITEMS);
}

static void a_refusal_replaces_the_error_of_its_item(void **state)
{
    struct state_refusal refusals[] = {{.entry = 1, .err = ERR_BUSY},
                                       {.entry = 3, .err = ERR_INVALID}};
    static const enum err errs[] = {ERR_NONE, ERR_BUSY, ERR_NONE, ERR_INVALID};
    struct list answered;

    fill(1);
    assert_true(change_queue_gather(&queue, 100, UINT64_MAX));
    queue.change.refusals = refusals;
    queue.change.refusals_count = ARRAY_COUNT(refusals);
    change_queue_settle(&queue, NULL, &answered);
    expect(&answered, 0, ITEMS);
    for (size_t i = 0; i < ITEMS; i++) {
        assert_int_equal(items[i].err, errs[i]);
    }
}

static void refuse(struct queue_item *item, uint32_t entry, enum err err)
{
    places[item - items][entry] = err;
}

static void refusals_are_counted_within_each_item(void **state)
{
    struct state_refusal refusals[] = {{.entry = 2, .err = ERR_BUSY},
                                       {.entry = 3, .err = ERR_INVALID},
                                       {.entry = 7, .err = ERR_BUSY}};
    static const enum err errs[ITEMS][2] = {
        [1] = {ERR_BUSY, ERR_INVALID}, [3] = {ERR_NONE, ERR_BUSY}};
    struct list answered;

    fill(2);
    assert_true(change_queue_gather(&queue, 100, UINT64_MAX));
    queue.change.refusals = refusals;
    queue.change.refusals_count = ARRAY_COUNT(refusals);
    change_queue_settle(&queue, refuse, &answered);
    assert_memory_equal(places, errs, sizeof(errs));
    assert_int_equal(items[1].err, ERR_NONE);
}

static void open_and_proposed_items_fail_separately(void **state)
{
    struct list answered;

    fill(1);
    assert_true(change_queue_gather(&queue, 20, UINT64_MAX));
    change_queue_remove(&queue, &items[3]);
    change_queue_refuse_open(&queue, ERR_NOT_COORDINATOR, &answered);
    expect(&answered, 2, 3);
    assert_int_equal(items[2].err, ERR_NOT_COORDINATOR);
    assert_int_equal(queue.open_count, 0);
    queue.change.err = ERR_FULL;
    change_queue_settle(&queue, NULL, &answered);
    expect(&answered, 0, 2);
    assert_true(items[0].err == ERR_FULL && items[1].err == ERR_FULL);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_batch_stops_at_its_size_but_has_one_item),
        cmocka_unit_test(no_item_overtakes_an_item_that_must_wait),
        cmocka_unit_test(a_refusal_replaces_the_error_of_its_item),
        cmocka_unit_test(refusals_are_counted_within_each_item),
        cmocka_unit_test(open_and_proposed_items_fail_separately),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
