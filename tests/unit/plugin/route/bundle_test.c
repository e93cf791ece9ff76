/* bundle_test.c - parts share a call, and each gets its own result.
 *
 * The test stands in for the mesh, and keeps the calls. */
#include "plugin/route/bundle.h"

#include "base/must.h"
#include "lib/backstage.h"
#include "lib/fixture.h"
#include "wire/parts.h"

enum { CALLS_MAX = 4, PARTS = BUNDLE_PARTS_MAX + 1 };

static struct {
    struct mesh_call *calls[CALLS_MAX]; /* NULL: it was ended */
    atomic_int calls_count;
    struct bundle_part parts[PARTS];
    enum err errs[PARTS];
    int done[PARTS];
    struct arena arena;
    struct bundles bundles;
    struct budget budget;
} world;

struct writer *mesh_call_begin(struct mesh_call *call)
{
    writer_init(&call->writer, &call->arena, 64);
    return &call->writer;
}

void mesh_call(struct mesh *mesh, struct mesh_call *call)
{
    must(world.calls_count < CALLS_MAX);
    world.calls[world.calls_count] = call;
    world.calls_count++;
}

void mesh_call_end(struct mesh_call *call)
{
    for (int i = 0; i < CALLS_MAX; i++) {
        world.calls[i] = world.calls[i] == call ? NULL : world.calls[i];
    }
    arena_reset(&call->arena);
}

static void part_done(struct bundle_part *part, enum err err)
{
    world.done[part - world.parts]++;
    world.errs[part - world.parts] = err;
}

/* Adds a part for the partition with its number. */
static void add(int32_t number, int32_t via, size_t bytes)
{
    static const char zeros[BUNDLE_BYTES_MAX + 1];

    world.parts[number] = (struct bundle_part){
        .body = {.partition = number, .batch = str_sub(zeros, bytes)},
        .done = part_done};
    bundle_add((struct bundle_link){&world.bundles, .to = via},
               &world.parts[number]);
}

static atomic_bool is_over;

static void turn_ended(struct env_fence *fence)
{
    is_over = true;
}

static void run_step(void *step)
{
    static struct env_fence fence = {.done = turn_ended};

    (*(void (**)(void))step)();
    env_fence(loop_env(loop_current()), &fence);
}

/* Runs the step on a loop, and waits for the end of its turn. */
static void turn(void (*step)(void))
{
    is_over = false;
    backstage_run(0, run_step, (void *)&step);
    UNTIL(is_over);
}

static struct remote_parts sent(int call)
{
    struct str body = writer_output(&world.calls[call]->writer);
    struct remote_parts message;
    struct reader reader;

    reader_init(&reader, body.ptr, body.len);
    remote_parts_decode(&reader, &world.arena, BUNDLE_VERSION, &message);
    assert_int_equal(reader_finish(&reader), ERR_NONE);
    return message;
}

static struct str result(int32_t index, enum err err)
{
    struct remote_parts_reply_result one = {.index = index,
                                            .error = (int16_t)err};
    struct writer writer;

    writer_init(&writer, &world.arena, 64);
    remote_parts_reply_encode(
        &writer, BUNDLE_VERSION,
        &(struct remote_parts_reply){.results = &one, .results_count = 1});
    return writer_output(&writer);
}

static void finish(int call, enum err err, struct str reply)
{
    world.calls[call]->err = err;
    world.calls[call]->reply = reply;
    world.calls[call]->done(world.calls[call]);
    assert_null(world.calls[call]);
}

static int setup(void **state)
{
    memset(&world, 0, sizeof(world));
    bundles_init(&world.bundles, NULL, &world.budget);
    return 0;
}

static int teardown(void **state)
{
    for (int i = 0; i < CALLS_MAX; i++) {
        if (world.calls[i] != NULL) {
            finish(i, ERR_STOPPING, STR_NULL);
        }
    }
    arena_reset(&world.arena);
    return 0;
}

static void add_for_two_brokers(void)
{
    for (int32_t i = 0; i < 6; i++) {
        add(i, 2 + i % 2, 100);
    }
}

static void each_broker_gets_one_call_with_its_parts_in_order(void **state)
{
    turn(add_for_two_brokers);
    assert_int_equal(world.calls_count, 2);
    for (int call = 0; call < 2; call++) {
        struct remote_parts message = sent(call);

        assert_int_equal(world.calls[call]->to, 2 + call);
        assert_ptr_equal(world.calls[call]->budget, &world.budget);
        assert_int_equal(message.parts_count, 3);
        for (int32_t i = 0; i < 3; i++) {
            assert_int_equal(message.parts[i].partition, call + 2 * i);
        }
    }
}

static void a_result_does_not_wait_for_the_other_parts(void **state)
{
    turn(add_for_two_brokers);
    world.calls[0]->early(world.calls[0], result(1, ERR_NONE));
    assert_memory_equal(world.done, ((int[]){0, 0, 1, 0, 0}), 5 * sizeof(int));
    finish(0, ERR_NETWORK_EXCEPTION, STR_NULL);
    assert_memory_equal(world.done, ((int[]){1, 0, 1, 0, 1}), 5 * sizeof(int));
    assert_int_equal(world.errs[0], ERR_NETWORK_EXCEPTION);
    assert_int_equal(world.errs[2], ERR_NONE);
}

static void a_part_that_no_reply_names_is_not_stored(void **state)
{
    turn(add_for_two_brokers);
    world.calls[0]->early(world.calls[0], result(3, ERR_NONE));
    world.calls[0]->early(world.calls[0], result(-1, ERR_NONE));
    world.calls[0]->early(world.calls[0], str_sub(result(0, ERR_NONE).ptr, 9));
    world.calls[0]->early(world.calls[0], result(2, ERR_NOT_ENOUGH_REPLICAS));
    finish(0, ERR_NONE, result(2, ERR_NONE));
    assert_memory_equal(world.done, ((int[]){1, 0, 1, 0, 1}), 5 * sizeof(int));
    assert_int_equal(world.errs[0], ERR_CORRUPT_MESSAGE);
    assert_int_equal(world.errs[4], ERR_NOT_ENOUGH_REPLICAS);
}

static void add_and_remove(void)
{
    add_for_two_brokers();
    bundle_remove(&world.parts[0]);
    for (int32_t i = 1; i < 6; i += 2) {
        bundle_remove(&world.parts[i]);
    }
}

static void removed_parts_are_not_sent_and_get_no_result(void **state)
{
    turn(add_and_remove);
    assert_int_equal(world.calls_count, 1);
    assert_int_equal(sent(0).parts_count, 2);
    bundle_remove(&world.parts[4]);
    world.calls[0]->early(world.calls[0], result(1, ERR_NONE));
    world.calls[0]->early(world.calls[0], result(0, ERR_NONE));
    assert_memory_equal(world.done, ((int[]){0, 0, 1, 0, 0}), 5 * sizeof(int));
    assert_null(world.calls[0]);
}

static void add_too_many(void)
{
    for (int32_t i = 0; i < PARTS; i++) {
        add(i, 2, 100);
    }
}

static void a_call_has_a_limited_number_of_parts(void **state)
{
    turn(add_too_many);
    assert_int_equal(sent(0).parts_count, BUNDLE_PARTS_MAX);
    assert_int_equal(sent(1).parts[0].partition, BUNDLE_PARTS_MAX);
}

static void add_large_and_flush(void)
{
    add(0, 2, 100);
    add(1, 2, BUNDLE_BYTES_MAX + 1);
    add(2, 2, 100);
    bundle_flush((struct bundle_link){&world.bundles, .to = 2});
    add(3, 2, 100);
}

static void a_large_part_and_a_flush_keep_the_order(void **state)
{
    turn(add_large_and_flush);
    assert_int_equal(world.calls_count, 4);
    for (int call = 0; call < 4; call++) {
        assert_int_equal(sent(call).parts_count, 1);
        assert_int_equal(sent(call).parts[0].partition, call);
    }
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(each_broker_gets_one_call_with_its_parts_in_order),
        TEST(a_result_does_not_wait_for_the_other_parts),
        TEST(a_part_that_no_reply_names_is_not_stored),
        TEST(removed_parts_are_not_sent_and_get_no_result),
        TEST(a_call_has_a_limited_number_of_parts),
        TEST(a_large_part_and_a_flush_keep_the_order),
    };

    return cmocka_run_group_tests(tests, backstage_open, backstage_close);
}
