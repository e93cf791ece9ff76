/* segment_list.c - see segment_list.h. */
#include "storage/offline/segment_list.h"

#include "base/array.h"
#include "base/mem.h"
#include "storage/files/names.h"

#include <stdlib.h>

/* Only a broker that deletes faster than a tool can read uses them up. */
enum { SEGMENT_LIST_TRIES = 100 };

void segment_list_fini(struct segment_list *list)
{
    mem_free(list->items);
    *list = (struct segment_list){0};
}

static void segment_list_add(void *arg, const char *name, bool is_folder)
{
    struct segment_list *list = arg;
    struct segment_name it = {.is_swap = names_ends_with(name, NAMES_SWAP)};

    list->has_swap |= !is_folder && it.is_swap;
    if (is_folder || (it.is_swap && list->skips_swaps) ||
        !names_parse(name, it.is_swap ? NAMES_LOG NAMES_SWAP : NAMES_LOG,
                     &it.base)) {
        return;
    }
    *ARRAY_PUSH(NULL, list->items, list->count, list->capacity) = it;
}

/* By base, and a .log.swap before its .log. */
static int segment_list_order(const void *a, const void *b)
{
    const struct segment_name *left = a;
    const struct segment_name *right = b;

    if (left->base != right->base) {
        return left->base < right->base ? -1 : 1;
    }
    return right->is_swap - left->is_swap;
}

enum err segment_list_read(struct segment_list *list, struct why *why)
{
    size_t kept = 0;
    enum err err;

    list->count = 0;
    list->has_swap = false;
    list->is_current = true;
    err = disk_list(list->disk, list->folder, segment_list_add, list, why);
    if (list->count > 1) {
        qsort(list->items, list->count, sizeof(*list->items),
              segment_list_order);
    }
    for (size_t i = 0; i < list->count; i++) {
        if (kept == 0 || list->items[i].base != list->items[kept - 1].base) {
            list->items[kept++] = list->items[i];
        }
    }
    list->count = kept;
    return err;
}

/* How many segments begin at the offset or below it. */
static size_t segment_list_count_to(const struct segment_list *list,
                                    int64_t offset)
{
    size_t count = 0;

    while (count < list->count && list->items[count].base <= offset) {
        count++;
    }
    return count;
}

enum err segment_list_find(struct segment_list *list, int64_t offset,
                           struct segment_name *out, struct why *why)
{
    enum err err = list->is_current ? ERR_NONE : segment_list_read(list, why);
    size_t count = segment_list_count_to(list, offset);

    if (err) {
        return err;
    }
    if (list->count == 0) {
        return why_set(why, ERR_NOT_FOUND, "no segment in \"%s\"",
                       list->folder);
    }
    *out = list->items[count == 0 ? 0 : count - 1];
    return ERR_NONE;
}

enum err segment_list_open(struct segment_list *list, int64_t offset,
                           struct segment_name *out, struct file **file,
                           struct why *why)
{
    enum err err = ERR_NONE;

    for (int i = 0; i < SEGMENT_LIST_TRIES; i++) {
        char path[NAMES_PATH_BYTES];

        err = segment_list_find(list, offset, out, why);
        if (err) {
            break;
        }
        names_path(path, list->folder, out->base,
                   out->is_swap ? NAMES_LOG NAMES_SWAP : NAMES_LOG);
        err = file_open(list->disk, path, FILE_READ, file, why);
        if (err != ERR_NOT_FOUND) {
            break;
        }
        list->is_current = false;
    }
    return err;
}

int64_t segment_list_next(const struct segment_list *list, int64_t offset)
{
    size_t count = segment_list_count_to(list, offset);

    return count < list->count ? list->items[count].base : INT64_MAX;
}
