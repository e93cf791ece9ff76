/* The rows of `losses` against a plain array, their bound, and gaps. */
#include "lib/fixture.h"

#include "base/arena.h"
#include "metadata/model/losses_core.h"

enum { OFFSETS = 60 };
enum fate { NONE, OPEN, ACCEPTED };

static struct sorted_list list;
static struct rows rows;

static struct loss make(int32_t partition, int64_t first, int64_t end)
{
    return (struct loss){.place = {.group_id = STR_LIT("q"),
                                   .topic_name = STR_LIT("t"),
                                   .partition = partition},
                         .first = first,
                         .end = end,
                         .at_ms = partition,
                         .accepted_at_ms = LOSS_OPEN,
                         .cause = LOSS_RETENTION};
}

static enum fate fate_of(int32_t partition, int64_t offset)
{
    struct offset_place place = make(partition, 0, 0).place;
    const struct loss *row =
        losses_at(&list, losses_seek(&list, &place, offset), &place);

    if (row == NULL || row->first > offset) {
        return NONE;
    }
    return row->accepted_at_ms == LOSS_OPEN ? OPEN : ACCEPTED;
}

static void change(struct loss loss, enum fate to, enum fate *model)
{
    if (to == OPEN) {
        losses_add(&list, &loss, &rows);
    } else if (to == NONE) {
        losses_withdraw(&list, &loss, &rows);
    } else {
        loss.accepted_at_ms = 1;
        loss.first = 0;
        losses_accept(&list, &loss, &rows);
    }
    for (int64_t i = loss.first; i < loss.end; i++) {
        model[i] = to == NONE || to == model[i] + 1 ? to : model[i];
    }
}

static void random_changes_match_a_plain_array(void **state)
{
    enum fate model[OFFSETS] = {NONE};
    uint64_t seed = 1;

    (void)state;
    for (int step = 0; step < 5000; step++) {
        int64_t first = (int64_t)(fixture_random(&seed) % 50);
        int64_t end = first + (int64_t)(fixture_random(&seed) % 10);
        int runs = 0;

        change(make(0, first, end), (enum fate)(fixture_random(&seed) % 3),
               model);
        for (int i = 0; i < OFFSETS; i++) {
            assert_int_equal(fate_of(0, i), model[i]);
            runs += model[i] != NONE && (i == 0 || model[i - 1] != model[i]);
        }
        assert_int_equal(list.count, runs);
    }
}

static void add(struct loss loss)
{
    losses_add(&list, &loss, &rows);
    assert_true(list.count <= LOSSES_MAX);
}

static void a_full_table_forgets_open_offsets_last(void **state)
{
    struct loss accepted = make(1, 0, 1);

    (void)state;
    accepted.accepted_at_ms = 1;
    add(accepted);
    for (int64_t i = 0; i <= LOSSES_MAX; i++) {
        add(make(0, 2 * i, 2 * i + 1));
    }
    assert_int_equal(fate_of(1, 0), NONE);
    for (int64_t i = 0; i <= LOSSES_MAX; i++) {
        assert_int_equal(fate_of(0, 2 * i), OPEN);
    }
    for (int32_t i = 1; i <= LOSSES_MAX; i++) {
        add(make(i, 0, 1));
    }
    assert_int_equal(fate_of(0, 0), NONE);
    assert_int_equal(fate_of(LOSSES_MAX, 0), OPEN);
}

static void a_gap_is_read_only_from_the_end_of_any_text(void **state)
{
    static const char *const words[] = {
        LOSS_GAP_MARK, "-", "3", "7", "x", "99999999999999999999"};
    struct arena arena = {0};
    uint64_t seed = 1;

    (void)state;
    assert_int_equal(losses_read_gap(STR_NULL).end, 0);
    for (int step = 0; step < 5000; step++) {
        struct str text = STR_LIT("");
        struct loss_gap gap;

        for (int i = 0; i < 4; i++) {
            text = arena_printf(&arena, "%s%s", text.ptr,
                                words[fixture_random(&seed) % 6]);
        }
        assert_int_equal(losses_read_gap(text).end,
                         str_eq(text, STR_LIT(" missed=3-7")) ? 7 : 0);
        gap =
            losses_read_gap(arena_printf(&arena, "%s missed=12-40", text.ptr));
        assert_int_equal(gap.first, 12);
        assert_int_equal(gap.end, 40);
        arena_reset(&arena);
    }
}

static int teardown(void **state)
{
    (void)state;
    sorted_list_fini(&list);
    rows_fini(&rows);
    return 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(random_changes_match_a_plain_array, teardown),
        cmocka_unit_test_teardown(a_full_table_forgets_open_offsets_last,
                                  teardown),
        cmocka_unit_test(a_gap_is_read_only_from_the_end_of_any_text),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
