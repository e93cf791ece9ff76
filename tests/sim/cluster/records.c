/* records.c - finds the producers' records in bytes and in folders. */
#include "sim/cluster/world.h"
#include "wire/batch.h"

static void records_add_batch(const char *batch,
                              const struct batch_header *header,
                              struct found_list *into, struct arena *arena)
{
    struct record_iter iter;
    struct record record;

    record_iter_init(&iter, header,
                     str_sub(batch + BATCH_HEADER_BYTES,
                             (size_t)header->bytes - BATCH_HEADER_BYTES));
    while (record_iter_next(&iter, &record)) {
        *ARRAY_PUSH_LEAN(arena, into->items, into->count) =
            (struct found){header->base_sequence + record.offset_delta,
                           header->base_offset + record.offset_delta};
    }
    into->end = batch_last_offset(header) + 1;
}

void records_parse(struct str bytes, struct found_list *into,
                   struct arena *arena)
{
    for (size_t at = 0; at + BATCH_HEADER_BYTES <= bytes.len;) {
        struct batch_header header;

        if (batch_parse(bytes.ptr + at, bytes.len - at, &header) == ERR_NONE) {
            records_add_batch(bytes.ptr + at, &header, into, arena);
            at += (size_t)header.bytes;
        } else {
            at++;
        }
    }
}

bool records_have(const struct found_list *list, const struct partition *p,
                  int id)
{
    for (int i = 0; i < list->count; i++) {
        if (list->items[i].id == id &&
            list->items[i].offset == p->records[id].offset) {
            return true;
        }
    }
    return false;
}

/* A compaction or a repair keeps its result as *.swap for a moment. */
struct found_list records_on_disk(const struct node *node,
                                  const struct partition *p,
                                  struct arena *arena)
{
    static const char *const suffixes[] = {".swap", ".log"};
    struct disk *disk = node_disk(node);
    struct found_list list = {0};

    for (size_t kind = 0; kind < ARRAY_COUNT(suffixes); kind++) {
        struct paths files =
            folder_files(disk, p->folder, suffixes[kind], arena);

        for (int i = 0; i < files.count; i++) {
            records_parse(folder_read(disk, files.items[i], arena), &list,
                          arena);
        }
    }
    return list;
}
