/* prefetch_core.c - see prefetch_core.h. */
#include "tools/pipeline/prefetch_core.h"

#include "base/mem.h"

enum {
    PREFETCH_CAPACITY_MIN = 16,
    PREFETCH_OVERHEAD_BYTES = 32, /* of a record, in the two arrays */
    PREFETCH_BLOCK_BYTES = 8 << 10,
};

/* Holds records that follow each other. A malloc for each would slow a simple
 * pipeline by a fifth. */
struct prefetch_block {
    struct prefetch_block *next;
    size_t count; /* of those that are left */
    size_t used_bytes;
    size_t bytes;
    char room[];
};

static size_t prefetch_size_of(const struct record *record)
{
    size_t bytes = sizeof(struct prefetched) + record->key.len +
                   record->value.len + record->headers.len;

    return (bytes + sizeof(int64_t) - 1) / sizeof(int64_t) * sizeof(int64_t);
}

static void *prefetch_allocate(struct prefetch *queue, size_t bytes)
{
    struct prefetch_block *block = queue->newest;

    if (block == NULL || block->bytes - block->used_bytes < bytes) {
        size_t room =
            bytes > PREFETCH_BLOCK_BYTES / 8 ? bytes : PREFETCH_BLOCK_BYTES;

        block = mem_alloc(sizeof(*block) + room);
        *block = (struct prefetch_block){.bytes = room};
        *(queue->newest == NULL ? &queue->oldest : &queue->newest->next) =
            block;
        queue->newest = block;
    }
    block->count++;
    block->used_bytes += bytes;
    return block->room + block->used_bytes - bytes;
}

/* Moves the records to arrays that they fill by half. */
static void prefetch_resize(struct prefetch *queue)
{
    size_t capacity = MAX(2 * queue->count, (size_t)PREFETCH_CAPACITY_MIN);
    struct prefetched **records =
        (struct prefetched **)mem_alloc(capacity * sizeof(*records));
    int64_t *times = mem_alloc(capacity * sizeof(*times));

    for (size_t i = 0; i < queue->count; i++) {
        records[i] = queue->records[queue->first + i];
        times[i] = queue->times[queue->first + i];
    }
    mem_free((void *)queue->records);
    mem_free(queue->times);
    queue->records = records;
    queue->times = times;
    queue->first = 0;
    queue->capacity = capacity;
}

/* Copies the text to *room, and moves that behind it. Null stays null. */
static struct str prefetch_copy(struct str text, char **room)
{
    if (str_is_null(text)) {
        return text;
    }
    memcpy(*room, text.ptr, text.len);
    *room += text.len;
    return str_sub(*room - text.len, text.len);
}

void prefetch_push(struct prefetch *queue, const struct prefetched *record,
                   int64_t timestamp_ms)
{
    size_t bytes = prefetch_size_of(&record->record);
    struct prefetched *copy = prefetch_allocate(queue, bytes);
    char *room = (char *)(copy + 1);

    *copy = *record;
    copy->record.key = prefetch_copy(record->record.key, &room);
    copy->record.value = prefetch_copy(record->record.value, &room);
    copy->record.headers = prefetch_copy(record->record.headers, &room);
    if (queue->first + queue->count == queue->capacity) {
        prefetch_resize(queue);
    }
    if (queue->count > 0 &&
        timestamp_ms < prefetch_times(queue)[queue->count - 1]) {
        queue->unordered_count = queue->count;
    }
    queue->records[queue->first + queue->count] = copy;
    queue->times[queue->first + queue->count] = timestamp_ms;
    queue->count++;
    queue->bytes += bytes + PREFETCH_OVERHEAD_BYTES;
}

void prefetch_pop(struct prefetch *queue)
{
    struct prefetched *first = queue->records[queue->first++];
    struct prefetch_block *block = queue->oldest;

    queue->count--;
    queue->unordered_count -= queue->unordered_count > 0;
    queue->bytes -= prefetch_size_of(&first->record) + PREFETCH_OVERHEAD_BYTES;
    if (--block->count == 0) {
        queue->oldest = block->next;
        queue->newest = block->next == NULL ? NULL : queue->newest;
        mem_free(block);
    }
}

void prefetch_fini(struct prefetch *queue)
{
    while (queue->count > 0) {
        prefetch_pop(queue);
    }
    mem_free((void *)queue->records);
    mem_free(queue->times);
    *queue = (struct prefetch){0};
}
