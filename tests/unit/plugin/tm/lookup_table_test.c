/* A lookup gives a key's newest record, whichever partition is read last. */
#include "lib/fixture.h"

#include "plugin/tm/lookup_table.h"

struct row {
    int32_t partition; /* 0 or 1 */
    int64_t timestamp_ms;
    const char *value; /* NULL: a tombstone */
};

/* Bit i of `order` is the partition of the i-th read. False: the partitions do
 * not have so many rows. */
static bool load(struct lookup_table *table, const struct row *rows, int count,
                 unsigned order)
{
    int next[2] = {0, 0};

    for (int i = 0; i < count; i++) {
        int32_t partition = (int32_t)(order >> i & 1);
        int *at = &next[partition];

        while (*at < count && rows[*at].partition != partition) {
            ++*at;
        }
        if (*at == count) {
            return false;
        }
        lookup_table_load(
            table,
            &(struct lookup_row){STR_LIT("k"), str_of(rows[*at].value),
                                 partition, rows[*at].timestamp_ms, STR_NULL});
        ++*at;
    }
    return true;
}

static void expect(const struct row *rows, int count, const char *value)
{
    for (unsigned order = 0; order < 1U << count; order++) {
        struct lookup_table *table = lookup_table_new((struct decoder){0});

        if (load(table, rows, count, order)) {
            lookup_table_settle(table);
            assert_true(
                str_eq(lookup_table_get(table, STR_LIT("k")), str_of(value)));
        }
        lookup_table_free(table);
    }
}

static void the_timestamp_decides_between_partitions(void **unused)
{
    expect((struct row[]){{0, 2, "new"}, {1, 1, "old"}}, 2, "new");
    expect((struct row[]){{0, 2, NULL}, {1, 1, "old"}}, 2, NULL);
    expect((struct row[]){{0, 1, "a"}, {0, 2, NULL}, {1, 3, "b"}}, 3, "b");
}

static void the_offset_decides_within_a_partition(void **unused)
{
    expect((struct row[]){{0, 2, "old"}, {0, 1, "new"}}, 2, "new");
    expect((struct row[]){{0, 9, "a"}, {0, 1, "b"}, {1, 5, "c"}}, 3, "b");
}

static void a_tie_has_one_result(void **unused)
{
    expect((struct row[]){{0, 1, NULL}, {1, 1, "a"}}, 2, NULL);
    expect((struct row[]){{0, 1, "a"}, {1, 1, "b"}}, 2, "b");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_timestamp_decides_between_partitions),
        cmocka_unit_test(the_offset_decides_within_a_partition),
        cmocka_unit_test(a_tie_has_one_result),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
