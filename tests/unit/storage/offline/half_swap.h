/* half_swap.h - a closed log whose first three segments are replaced with one,
 * step by step, in the order of compact_swap().
 *
 * Each batch has one record. Its time is its offset, and the keys take turns.
 */
#ifndef UNIT_OFFLINE_HALF_SWAP_H
#define UNIT_OFFLINE_HALF_SWAP_H

#include "storage/files/names.h"
#include "unit/storage/log/one_log.h"

enum {
    HALF_SWAP_RECORDS = 100,
    HALF_SWAP_KEYS = 5,
    HALF_SWAP_SEGMENT_RECORDS = 20,
    HALF_SWAP_REPLACED = 3 * HALF_SWAP_SEGMENT_RECORDS,
    HALF_SWAP_VALUE_BYTES = 929,
    HALF_SWAP_BATCH_BYTES = 1000,
};

#define HALF_SWAP_FIRST ONE_FOLDER "/00000000000000000000"

struct half_swap {
    struct one_log one; /* the test ends with one_fini() */
    int steps;          /* that are done */
};

static inline void half_swap_put(struct one_log *one, int64_t offset)
{
    static const char value[HALF_SWAP_VALUE_BYTES];
    struct one_append *a = ARENA_NEW(&one->arena, struct one_append);
    struct batch_options options = BATCH_OPTIONS;
    char key = (char)('a' + offset % HALF_SWAP_KEYS);
    struct batch_builder builder;
    struct str batch;

    batch_builder_init(&builder, &one->arena, &options, 256);
    batch_builder_add(&builder, &(struct batch_record){
                                    .timestamp = offset,
                                    .key = str_sub(&key, 1),
                                    .value = str_sub(value, sizeof(value))});
    assert_int_equal(batch_builder_finish(&builder, &batch), ERR_NONE);
    assert_int_equal(batch.len, HALF_SWAP_BATCH_BYTES);
    *a =
        (struct one_append){.one = one,
                            .append = {.batch = (uint8_t *)(uintptr_t)batch.ptr,
                                       .bytes = (uint32_t)batch.len,
                                       .done = one_append_done}};
    simenv_run(one->simenv, one_do_append, a);
    one_settle(one);
    assert_true(a->done);
    assert_int_equal(a->err, ERR_NONE);
}

/* Copies the batches from `first` up to HALF_SWAP_REPLACED into a .log.swap. */
static inline void half_swap_write(struct disk *disk, int64_t first)
{
    struct file *file = NULL;
    uint64_t position = 0;

    assert_int_equal(file_open(disk, HALF_SWAP_FIRST NAMES_LOG NAMES_SWAP,
                               FILE_WRITE, &file, NULL),
                     ERR_NONE);
    for (int64_t base = 0; base < HALF_SWAP_REPLACED;
         base += HALF_SWAP_SEGMENT_RECORDS) {
        size_t dropped = (size_t)MAX(first - base, 0) * HALF_SWAP_BATCH_BYTES;
        char path[NAMES_PATH_BYTES];
        char *bytes = NULL;
        size_t count = 0;
        struct iovec part;

        names_path(path, ONE_FOLDER, base, NAMES_LOG);
        assert_int_equal(
            disk_read_all(disk, path, 1 << 20, &bytes, &count, NULL), ERR_NONE);
        part = (struct iovec){bytes + dropped, count - dropped};
        assert_int_equal(file_write(file, position, &part, 1, NULL), ERR_NONE);
        position += part.iov_len;
        mem_free(bytes);
    }
    file_close(file);
}

static inline void half_swap_remove(struct disk *disk, int64_t base)
{
    static const char *const suffixes[] = {NAMES_LOG, NAMES_INDEX, NAMES_TIMES};
    char path[NAMES_PATH_BYTES];

    for (size_t i = 0; i < ARRAY_COUNT(suffixes); i++) {
        names_path(path, ONE_FOLDER, base, suffixes[i]);
        assert_int_equal(disk_remove(disk, path, NULL), ERR_NONE);
    }
}

/* The .log.swap is there, and so are all old segments. It lacks the first
 * `dropped` records; if it lacks any, the index does not fit it. */
static inline void half_swap_open(struct half_swap *swap, int64_t dropped)
{
    struct one_log *one = &swap->one;

    swap->steps = 0;
    one_init(one, 1);
    one->config.segment_bytes =
        HALF_SWAP_SEGMENT_RECORDS * HALF_SWAP_BATCH_BYTES;
    one->config.index_interval_bytes = 2 * HALF_SWAP_BATCH_BYTES;
    one_open(one, false);
    for (int64_t i = 0; i < HALF_SWAP_RECORDS; i++) {
        half_swap_put(one, i);
    }
    one_close(one);
    half_swap_write(one->disk, dropped);
}

/* Removes an old segment, or renames the new one. False: the swap was done. */
static inline bool half_swap_step(struct half_swap *swap)
{
    struct disk *disk = swap->one.disk;
    int64_t step = ++swap->steps;

    if (step <= 2) {
        half_swap_remove(disk, step * HALF_SWAP_SEGMENT_RECORDS);
    } else if (step == 3) {
        assert_int_equal(disk_rename(disk, HALF_SWAP_FIRST NAMES_LOG NAMES_SWAP,
                                     HALF_SWAP_FIRST NAMES_LOG, NULL),
                         ERR_NONE);
    }
    return step <= 3;
}

#endif
