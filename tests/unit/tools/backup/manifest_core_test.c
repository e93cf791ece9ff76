/* manifest_core_test.c - the manifest of a backup, as text. */
#include "tools/backup/manifest_core.h"
#include "base/crc32c.h"
#include "base/mem.h"
#include "lib/fixture.h"

#define HEAD                                                                   \
    "tidemark backup 1\ncluster abc run 3 began 1000\nmeta 42 4096 77 1\n"
#define ID     " AQIDBAUGBwgJCgsMDQ4PEA "
#define ORDERS "partition orders-0" ID "0 5 30 -1 2 99 0\n"
#define WHOLE  HEAD ORDERS "segment 0 10 700 1\nsegment 10 30 1400 2\n"

static char *sealed(const char *body)
{
    return mem_printf("%schecksum %010u\n", body,
                      crc32c(0, body, strlen(body)));
}

static enum err decode(const char *body, struct manifest *out)
{
    char *text = sealed(body);
    enum err err = manifest_decode(str_of(text), out, NULL);

    mem_free(text);
    return err;
}

static void manifest_of_format_1_is_read_and_written_back(void **state)
{
    struct manifest manifest = {0};
    char *text = sealed(WHOLE);
    char *again;
    size_t bytes;

    assert_int_equal(decode(WHOLE, &manifest), ERR_NONE);
    assert_int_equal(manifest.run, 3);
    assert_int_equal(manifest_bytes(&manifest), 2100);
    assert_int_equal(manifest_find(&manifest, STR_LIT("orders-0"))->start, 5);
    again = manifest_encode(&manifest, &bytes);
    assert_true(str_eq(str_sub(again, bytes), str_of(text)));
    mem_free(again);
    mem_free(text);
    manifest_fini(&manifest);
}

static void manifest_with_any_flipped_bit_or_cut_is_damaged(void **state)
{
    struct manifest manifest = {0};
    char *text = sealed(WHOLE);
    size_t bytes = strlen(text);

    for (size_t i = 0; i < bytes; i++) {
        assert_int_equal(manifest_decode(str_sub(text, i), &manifest, NULL),
                         ERR_DAMAGED);
        text[i] ^= 2;
        assert_int_equal(manifest_decode(str_sub(text, bytes), &manifest, NULL),
                         ERR_DAMAGED);
        text[i] ^= 2;
    }
    mem_free(text);
}

static void manifest_that_contradicts_itself_is_refused(void **state)
{
    static const char *const bodies[] = {
        HEAD "partition ../x-0" ID "0 0 0 -1 -1 0 0\n",
        HEAD "partition orders" ID "0 0 0 -1 -1 0 0\n",
        HEAD "partition orders-0" ID "3 0 0 -1 -1 0 0\n",
        HEAD ORDERS,
        HEAD ORDERS "segment 0 10 700 1\nsegment 9 30 1400 2\n",
        HEAD ORDERS "segment 0 30 0 1\n",
        HEAD "segment 0 10 700 1\n",
        WHOLE ORDERS "segment 0 30 700 1\n",
    };
    struct manifest manifest = {0};

    for (size_t i = 0; i < ARRAY_COUNT(bodies); i++) {
        assert_int_equal(decode(bodies[i], &manifest), ERR_DAMAGED);
        assert_int_equal(manifest.count, 0);
    }
    assert_int_equal(decode("tidemark backup 2\nanything\n", &manifest),
                     ERR_UNSUPPORTED);
}

static void manifest_drops_the_segments_below_a_new_start(void **state)
{
    struct manifest manifest = {0};
    struct manifest_partition *p;

    assert_int_equal(decode(WHOLE, &manifest), ERR_NONE);
    p = manifest.partitions[0];
    manifest_raise_start(p, 9);
    assert_int_equal(p->count, 2);
    manifest_raise_start(p, 10);
    assert_int_equal(manifest_partition_bytes(p), 1400);
    manifest_raise_start(p, 0);
    assert_int_equal(p->start, 10);
    manifest_raise_start(p, 50);
    assert_int_equal(p->count, 0);
    assert_int_equal(p->end, 50);
    manifest_fini(&manifest);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(manifest_of_format_1_is_read_and_written_back),
        cmocka_unit_test(manifest_with_any_flipped_bit_or_cut_is_damaged),
        cmocka_unit_test(manifest_that_contradicts_itself_is_refused),
        cmocka_unit_test(manifest_drops_the_segments_below_a_new_start),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
