/* tier_test.c - the conditions of the commands of tiered storage. */
#include "unit/metadata/state/replication.h"

static struct world world;
static struct world *const w = &world;

static const struct topic_partition *partition(void)
{
    return world_partition(w, 'T');
}

static enum err note_owner(int32_t broker_id)
{
    return world_do(w,
                    (struct command){.type = COMMAND_NOTE_OWNER,
                                     .note_owner = {broker_id, world_id('S')}});
}

static enum err set_store(struct uuid former, char letter)
{
    return world_do(w,
                    (struct command){.type = COMMAND_SET_STORE,
                                     .set_store = {former, world_id(letter)}});
}

static enum err begin_upload(int64_t first, int64_t end)
{
    struct command_begin_upload_partition p = {.topic_id = world_id('T'),
                                               .leader_epoch =
                                                   partition()->leader_epoch,
                                               .first_offset = first,
                                               .end_offset = end,
                                               .bytes = 100,
                                               .trailer_bytes = 36};

    return world_do(w,
                    (struct command){.type = COMMAND_BEGIN_UPLOAD,
                                     .begin_upload = {.partitions = &p,
                                                      .partitions_count = 1}});
}

static enum err finish_upload(uint64_t index)
{
    struct command_finish_upload_partition p = {.topic_id = world_id('T'),
                                                .leader_epoch =
                                                    partition()->leader_epoch,
                                                .begin_index = (int64_t)index};

    return world_do(w,
                    (struct command){.type = COMMAND_FINISH_UPLOAD,
                                     .finish_upload = {.partitions = &p,
                                                       .partitions_count = 1}});
}

static void upload(int64_t first, int64_t end)
{
    assert_false(begin_upload(first, end));
    assert_false(finish_upload(w->state.index));
}

static enum err raise_local(int32_t epochs_ago, int64_t offset)
{
    struct command_raise_local_partition p = {
        world_id('T'), 0, partition()->leader_epoch - epochs_ago, offset};

    return world_do(w,
                    (struct command){.type = COMMAND_RAISE_LOCAL,
                                     .raise_local = {.partitions = &p,
                                                     .partitions_count = 1}});
}

static enum err raise_start(int64_t offset)
{
    struct command_raise_start_partition p = {
        world_id('T'), 0, partition()->leader_epoch, offset};

    return world_do(w,
                    (struct command){.type = COMMAND_RAISE_START,
                                     .raise_start = {.partitions = &p,
                                                     .partitions_count = 1}});
}

/* The three offsets, the stored objects, and those that are being deleted. */
#define HAS(text)                                                              \
    assert_string_equal(arena_printf(&w->arena, "%d %d %d, %d+%d",             \
                                     (int)partition()->tier->log_start,        \
                                     (int)partition()->start.offset,           \
                                     (int)partition()->tier->tiered_end,       \
                                     partition()->tier->objects.count,         \
                                     w->state.tier.deleting.count)             \
                            .ptr,                                              \
                        (text))

static int begin(void **unused)
{
    (void)unused;
    world = (struct world){0};
    world_init(w, 2);
    for (int level = w->state.schema_version + 1; level <= TIER_LEVEL;
         level++) {
        assert_false(
            world_say(w, arena_printf(&w->arena, "migrate %d", level).ptr));
    }
    assert_false(set_store((struct uuid){{0}}, 'S'));
    assert_false(note_owner(1));
    assert_false(note_owner(2));
    world_create(w, 1, "12", 2);
    return (int)world_say(w, "alter T remote.storage.enable=true");
}

static int end(void **unused)
{
    (void)unused;
    world_fini(w);
    return 0;
}

static void objects_follow_each_other_without_a_gap(void **unused)
{
    uint64_t first;

    (void)unused;
    assert_int_equal(begin_upload(1, 10), ERR_INVALID_REQUEST);
    assert_false(begin_upload(0, 10));
    first = w->state.index;
    assert_int_equal(raise_local(0, 10), ERR_OFFSET_OUT_OF_RANGE);
    upload(0, 20);
    assert_int_equal(finish_upload(first), ERR_NOT_FOUND);
    assert_int_equal(begin_upload(10, 30), ERR_INVALID_REQUEST);
    assert_false(raise_local(0, 20));
    HAS("0 20 20, 1+1");
}

/* Otherwise the deletion of the first object would remove the second. */
static void a_doubled_command_gets_another_name(void **unused)
{
    char first[TIER_NAME_BYTES];
    char second[TIER_NAME_BYTES];

    (void)unused;
    assert_false(begin_upload(0, 10));
    (void)tier_object_name(partition()->tier->upload, first);
    assert_false(begin_upload(0, 10));
    (void)tier_object_name(partition()->tier->upload, second);
    assert_string_not_equal(first, second);
}

static void a_new_leader_epoch_ends_the_upload(void **unused)
{
    uint64_t index;

    (void)unused;
    upload(0, 10);
    assert_false(begin_upload(10, 20));
    index = w->state.index;
    assert_false(world_elect(w, 2, false));
    assert_int_equal(finish_upload(index), ERR_NOT_FOUND);
    assert_int_equal(raise_local(1, 10), ERR_FENCED_LEADER_EPOCH);
    HAS("0 0 10, 1+1");
}

static void uploads_wait_until_all_live_brokers_know_the_store(void **unused)
{
    (void)unused;
    assert_false(START(w, 3));
    assert_int_equal(begin_upload(0, 10), ERR_POLICY_VIOLATION);
    assert_false(world_change(w, 3, BROKER_CHANGE_FENCE));
    upload(0, 10);
}

static void a_new_start_lifts_all_offsets_and_keeps_its_object(void **unused)
{
    uint64_t index;

    (void)unused;
    upload(0, 10);
    upload(10, 20);
    assert_false(raise_start(15));
    HAS("15 15 20, 1+1");
    assert_false(begin_upload(20, 30));
    index = w->state.index;
    assert_false(raise_start(25));
    assert_false(finish_upload(index));
    HAS("25 25 30, 1+2");
    assert_false(begin_upload(30, 40));
    assert_false(raise_start(50));
    HAS("50 50 50, 0+4");
}

static void the_start_stays_agreed_with_one_replica(void **unused)
{
    (void)unused;
    upload(0, 10);
    assert_false(raise_local(0, 10));
    assert_false(world_move(w, "1"));
    assert_int_equal(partition()->replicas_count, 1);
    assert_true(topic_start_is_agreed(partition()->start));
    assert_false(world_move(w, "12"));
    HAS("0 10 10, 1+0");
}

static void objects_go_only_once_the_start_is_the_local_one(void **unused)
{
    (void)unused;
    upload(0, 10);
    upload(10, 20);
    assert_false(raise_local(0, 10));
    assert_false(world_say(w, "alter T remote.storage.enable=false"));
    assert_int_equal(begin_upload(20, 30), ERR_POLICY_VIOLATION);
    assert_int_equal(set_store(world_id('S'), 'N'), ERR_POLICY_VIOLATION);
    HAS("0 10 20, 2+0");
    assert_false(raise_start(10));
    assert_null(partition()->tier);
    assert_int_equal(w->state.tier.deleting.count, 2);
    assert_int_equal(set_store(world_id('X'), 'N'), ERR_EXISTS);
    assert_false(set_store(world_id('S'), 'N'));
    assert_int_equal(w->state.tier.objects_count, 0);
    assert_int_equal(note_owner(1), ERR_INVALID_REQUEST);
}

static void uploads_stop_at_the_limit_of_rows(void **unused)
{
    (void)unused;
    w->state.tier.objects_count = TIER_OBJECTS_MAX - 1;
    upload(0, 10);
    assert_int_equal(begin_upload(10, 20), ERR_LIMIT);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(objects_follow_each_other_without_a_gap),
        TEST(a_doubled_command_gets_another_name),
        TEST(a_new_leader_epoch_ends_the_upload),
        TEST(uploads_wait_until_all_live_brokers_know_the_store),
        TEST(a_new_start_lifts_all_offsets_and_keeps_its_object),
        TEST(the_start_stays_agreed_with_one_replica),
        TEST(objects_go_only_once_the_start_is_the_local_one),
        TEST(uploads_stop_at_the_limit_of_rows),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
