/* txn_index.c - fuzzes the readers of a .txnindex, whose bytes are the input.
 *
 * The reader of tools and the index of an open log must agree, and so must the
 * index and the file that it leaves. */
#include "storage/producer/txn_index.h"

#include "storage/producer/abort_index.h"
#include "storage/producer/aborted_set_core.h"
#include "base/must.h"
#include "lib/simdisk.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes);

#define PATH "/0" TXN_INDEX_SUFFIX

/* A wrong stable offset may end the search early. */
static void check_search(const struct abort_index *index, struct file *file,
                         const struct aborted_list *all, int64_t from,
                         int64_t to)
{
    struct aborted_list found = {0};
    struct abort_search search = {.from = from, .to = to, .found = &found};
    size_t at = 0;

    must(abort_index_search(index, file, &search, NULL) == ERR_NONE);
    for (size_t i = 0; i < all->count && at < found.count; i++) {
        if (aborted_overlaps(&all->items[i], from, to)) {
            must(found.items[at++].last_offset == all->items[i].last_offset);
        }
    }
    must(at == found.count);
    aborted_list_fini(&found);
}

static void check_index(struct file *file, const struct aborted_list *all,
                        bool is_corrupt)
{
    struct abort_index index = {0};
    bool has_more = false;
    uint64_t bytes = 0;

    must(!abort_index_load(&index, file, INT64_MAX, &has_more, NULL));
    must(has_more == is_corrupt);
    must(!abort_index_write(&index, file, NULL));
    must(!file_size(file, &bytes, NULL) && bytes == all->count * ABORTED_BYTES);
    check_search(&index, file, all, 0, INT64_MAX);
    for (size_t i = 0; i < all->count; i += 1 + all->count / 8) {
        check_search(&index, file, all, all->items[i].first_offset,
                     all->items[i].last_offset + 1);
    }
    abort_index_fini(&index);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes)
{
    struct simdisk *sim = simdisk_open();
    struct disk *disk = simdisk_disk(sim);
    struct iovec part = {(void *)data, bytes};
    struct aborted_list all = {0};
    struct file *file = NULL;
    enum err err;

    must(!file_open(disk, PATH, FILE_WRITE, &file, NULL));
    must(bytes == 0 || !file_write(file, 0, &part, 1, NULL));
    err = txn_index_read(disk, PATH, &all, NULL);
    must(err == (all.count * ABORTED_BYTES == bytes ? ERR_NONE : ERR_CORRUPT));
    check_index(file, &all, err != ERR_NONE);
    aborted_set_sort(&all);
    (void)aborted_set_find(&all, 1, (int64_t)bytes);
    aborted_list_fini(&all);
    file_close(file);
    simdisk_close(sim);
    return 0;
}
