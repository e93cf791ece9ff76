/* Which faults of a mirror's topics are one problem. */
#include "server/workers/mirror_problems.h"
#include "base/memtext.h"
#include "lib/fixture.h"

static void add_row(struct mirror_problems *all, struct str line)
{
    struct mirror_status status = {.mirror = STR_LIT("old"),
                                   .topic = STR_LIT("t")};
    struct jsontree *row;

    assert_int_equal(jsontree_parse(line, &all->arena, &row, NULL), ERR_NONE);
    status.problem = mirror_fault_read(&all->arena, row);
    assert_true(str_eq(mirror_fault_line(&all->arena, status.problem),
                       jsontree_member(row, "problem")->text));
    mirror_problems_add(all, &status);
}

static void add(struct mirror_problems *all, const char *cause,
                const char *subject, const char *text)
{
    struct memtext line;
    struct json row = JSON_BEGIN(memtext_open(&line), JSON_NONE);

    mirror_fault_write(&row, &(struct mirror_fault){cause, subject, text,
                                                    "wait; then look",
                                                    .partition = 3});
    jsonwrite_end(&row);
    add_row(all, memtext_get(&line));
    memtext_free(&line);
}

static void add_older(struct mirror_problems *all, const char *problem)
{
    add_row(all, JSON_PRINT(&all->arena, JSON_WORD("problem", problem)));
}

static void cause_and_subject_decide(void **state)
{
    struct mirror_problems all = {0};

    add(&all, "away", "kafka1:9092", "kafka1:9092 is away");
    add(&all, "away", "kafka2:9092", "kafka2:9092 is away");
    assert_int_equal(map_count(&all.by_key), 2);
    add(&all, "away", "kafka2:9092", "other; words");
    assert_string_equal(
        all.first->text.ptr,
        "mirror \"old\": several topics are waiting: other; words");
    assert_string_equal(all.first->remedy.ptr, "wait; then look");
    add(&all, "denied", "kafka2:9092", "other; words");
    assert_int_equal(map_count(&all.by_key), 3);
    mirror_problems_fini(&all);
}

static void the_lines_of_older_brokers_are_joined_too(void **state)
{
    struct mirror_problems all = {0};

    add_older(&all, "partition 0: kafka1:9092 is away; start it");
    add_older(&all, "partition 0: kafka2:9092 is away; start it");
    add_older(&all, "partition 17: kafka2:9092 is away; start it");
    assert_int_equal(map_count(&all.by_key), 2);
    assert_string_equal(all.first->remedy.ptr, "start it");
    mirror_problems_fini(&all);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(cause_and_subject_decide),
        cmocka_unit_test(the_lines_of_older_brokers_are_joined_too),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
