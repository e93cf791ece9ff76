/* disk_record_core_test.c - old, new and returning data folders. */
#include "cluster/controller/disk_record_core.h"

#include "unit/metadata/state/replication.h"

#define RUN(number) ((struct uuid){{(uint8_t)(number)}})

enum { NEW_ID = 99 };

/* A start up to its registration, which the cluster may never get. */
static struct disk_verdict start(struct disk_facts *facts,
                                 const struct broker *registered, int run)
{
    struct disk_verdict verdict = disk_judge(facts, registered, NEW_ID);

    facts->record = disk_record_next(facts, registered, verdict, RUN(run));
    facts->has_record = true;
    return verdict;
}

static void only_a_folder_without_the_registered_run_is_old(void **unused)
{
    struct broker broker = {
        .disk_id = NEW_ID, .epoch = 5, .incarnation = RUN(1)};
    struct disk_facts real = {0};
    struct disk_facts copy;

    start(&real, NULL, 1);
    copy = real;
    for (int run = 2; run <= 20; run++) { /* all but the last one crash */
        assert_false(start(&real, &broker, run).is_old);
    }
    broker.epoch = 9;
    broker.incarnation = RUN(20);
    assert_false(disk_misses_run(&real, 9, RUN(20)));
    assert_false(
        disk_misses_run(&real, 3, RUN(77))); /* a peer that is behind */
    assert_true(disk_misses_run(&copy, 9, RUN(20)));
    for (int run = 30; run <= 60; run++) {
        assert_true(start(&copy, &broker, run).is_old);
    }
    broker.incarnation = RUN(60);
    assert_false(start(&copy, &broker, 61).is_old);
}

static void a_folder_without_the_file_is_judged_by_its_metadata(void **unused)
{
    struct broker broker = {.disk_id = 7, .epoch = 5};
    struct disk_facts facts = {.last_index = 5, .known_disk_id = 7};

    assert_int_equal(disk_judge(&facts, &broker, NEW_ID).disk_id, NEW_ID);
    facts.has_partitions = true;
    assert_int_equal(disk_judge(&facts, &broker, NEW_ID).disk_id, 7);
    assert_false(disk_judge(&facts, &broker, NEW_ID).is_old);
    broker.epoch = 6;
    assert_true(disk_judge(&facts, &broker, NEW_ID).is_old);
    facts.is_only_voter = true;
    assert_false(disk_judge(&facts, &broker, NEW_ID).is_old);
}

static void every_damaged_byte_of_the_file_is_noticed(void **unused)
{
    struct disk_record record = {.epoch = 3, .runs = {RUN(4)}, .runs_count = 1};
    struct arena arena = {0};
    struct str bytes = disk_record_encode(&record, &arena);
    char copy[64];

    assert_true(disk_record_decode(bytes, &record));
    assert_true(record.epoch == 3 && disk_record_has_run(&record, RUN(4)));
    for (size_t i = 0; i < bytes.len; i++) {
        memcpy(copy, bytes.ptr, bytes.len);
        copy[i] ^= 1;
        assert_false(disk_record_decode(str_sub(copy, bytes.len), &record));
        assert_false(disk_record_decode(str_sub(bytes.ptr, i), &record));
    }
    arena_reset(&arena);
}

static void the_last_eligible_disk_leads_again_when_it_returns(void **unused)
{
    struct world w = {0};

    world_init(&w, 2);
    world_create(&w, 1, "12", 2);
    /* cppcheck-suppress unknownMacro */
    START(&w, 2, .disk_id = 7, .is_checked = true);
    START(&w, 1, .disk_id = 8, .is_checked = true);
    SHOWS(&w, "-1 of 12 isr  min 2");
    START(&w, 1, .disk_id = 9, .is_checked = true);
    START(&w, 2, .is_checked = true);
    SHOWS(&w, "-1 of 12 isr  min 2");
    START(&w, 1, .is_checked = true);
    SHOWS(&w, "1 of 12 isr 1 min 2");
    assert_int_equal(world_partition(&w, 'T')->awaited.kind,
                     TOPIC_AWAITS_NOTHING);
    START(&w, 1, .is_checked = true, .is_old = true);
    SHOWS(&w, "-1 of 12 isr  min 2");
    assert_int_equal(world_partition(&w, 'T')->awaited.kind,
                     TOPIC_AWAITS_COPIES);
    world_fini(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_a_folder_without_the_registered_run_is_old),
        cmocka_unit_test(a_folder_without_the_file_is_judged_by_its_metadata),
        cmocka_unit_test(every_damaged_byte_of_the_file_is_noticed),
        cmocka_unit_test(the_last_eligible_disk_leads_again_when_it_returns),
    };

    return cmocka_run_group_tests_name("cluster/disk_record_core", tests, NULL,
                                       NULL);
}
