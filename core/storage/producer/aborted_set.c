/* aborted_set.c - reads every .txnindex of a folder: an entry is in the file of
 * its marker's segment, which may be any later one. */
#include "storage/producer/aborted_set.h"

#include "storage/producer/txn_index.h"
#include "base/mem.h"
#include <string.h>

/* It begins again if compaction has just replaced a file, or if the broker was
 * in the middle of an entry. */
enum { ABORTED_SET_TRIES = 10 };

struct aborted_load {
    struct disk *disk;
    const char *folder;
    struct aborted_list *out;
    struct why *why;
    enum err err;
};

static bool aborted_set_reads(const char *name)
{
    const char *suffix = strchr(name, '.');

    return suffix != NULL && (strcmp(suffix, TXN_INDEX_SUFFIX) == 0 ||
                              strcmp(suffix, TXN_INDEX_SUFFIX ".swap") == 0);
}

/* txn_index_cb */
static bool aborted_set_add(void *arg, const struct aborted_txn *txn)
{
    aborted_list_add(arg, txn);
    return true;
}

/* disk_list_cb */
static void aborted_set_read(void *arg, const char *name, bool is_folder)
{
    struct aborted_load *load = arg;
    struct file *file = NULL;
    char *path;

    if (is_folder || load->err || !aborted_set_reads(name)) {
        return;
    }
    path = mem_printf("%s/%s", load->folder, name);
    load->err = file_open(load->disk, path, FILE_READ, &file, load->why);
    if (!load->err) {
        load->err = txn_index_each(file, aborted_set_add, load->out, load->why);
        file_close(file);
    }
    mem_free(path);
}

enum err aborted_set_load(struct disk *disk, const char *folder,
                          struct aborted_list *out, struct why *why)
{
    struct aborted_load load = {disk, folder, out, why, ERR_NOT_FOUND};

    for (int i = 0; i < ABORTED_SET_TRIES &&
                    (load.err == ERR_NOT_FOUND || load.err == ERR_CORRUPT);
         i++) {
        enum err err;

        load.err = ERR_NONE;
        out->count = 0;
        err = disk_list(disk, folder, aborted_set_read, &load, why);
        if (err) {
            return err;
        }
    }
    aborted_set_sort(out);
    return load.err == ERR_NOT_FOUND ? ERR_DISK : load.err;
}
