/* txn_index.c - reads a whole .txnindex. */
#include "storage/producer/txn_index.h"

enum { TXN_INDEX_READ_ENTRIES = 480 };

enum err txn_index_each(struct file *file, txn_index_cb each, void *arg,
                        struct why *why)
{
    uint8_t bytes[TXN_INDEX_READ_ENTRIES * ABORTED_BYTES];
    int64_t last_offset = -1;
    size_t got = sizeof(bytes);

    for (uint64_t position = 0; got == sizeof(bytes); position += got) {
        enum err err =
            file_read(file, position, bytes, sizeof(bytes), &got, why);

        if (err) {
            return err;
        }
        for (size_t at = 0; at < got; at += ABORTED_BYTES) {
            struct aborted_txn txn;

            if (got - at < ABORTED_BYTES || !aborted_decode(bytes + at, &txn) ||
                txn.last_offset <= last_offset) {
                return why_set(why, ERR_CORRUPT,
                               "\"%s\" has a bad entry at position %llu",
                               file->path, (unsigned long long)position + at);
            }
            last_offset = txn.last_offset;
            if (!each(arg, &txn)) {
                return ERR_NONE;
            }
        }
    }
    return ERR_NONE;
}

static bool txn_index_collect(void *arg, const struct aborted_txn *txn)
{
    aborted_list_add(arg, txn);
    return true;
}

enum err txn_index_read(struct disk *disk, const char *path,
                        struct aborted_list *out, struct why *why)
{
    struct file *file = NULL;
    enum err err = file_open(disk, path, FILE_READ, &file, why);

    if (err) {
        return err == ERR_NOT_FOUND ? ERR_NONE : err;
    }
    err = txn_index_each(file, txn_index_collect, out, why);
    file_close(file);
    return err;
}
