/* memory.c - a heap for each process, which a kill drops at once.
 *
 * The heaps lie at fixed addresses. The broker uses addresses as keys of its
 * jobs, so other addresses would give a seed another trace. */
#include "sim/system/system_private.h"

#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>

#define HEAPS_AT   ((uintptr_t)1 << 36)
#define HEAP_BYTES ((size_t)1 << 29)

enum { ALIGNMENT = 64, POISON = 0xdb, POISON_BYTES_MAX = 1024 };

/* Precedes each block. A block of class N has 2^N bytes. */
struct header {
    void *next_free;
    int size_class;
    bool is_free;
};

void memory_open(void)
{
    void *heaps = mmap((void *)HEAPS_AT, PROCESSES_MAX * HEAP_BYTES,
                       PROT_READ | PROT_WRITE,
                       MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);

    must(heaps == (void *)HEAPS_AT);
}

void memory_reset(struct memory *memory, size_t slot)
{
    char *heap = (char *)HEAPS_AT + slot * HEAP_BYTES;

    *memory = (struct memory){.next = heap, .end = heap + HEAP_BYTES};
}

static struct header *header_of(void *block)
{
    return (struct header *)block - 1;
}

void *memory_take(struct memory *memory, size_t bytes)
{
    int size_class = 64 - __builtin_clzll(MAX(bytes, (size_t)ALIGNMENT) - 1);
    char *block;

    must(size_class < MEMORY_CLASSES);
    block = memory->free_blocks[size_class];
    if (block != NULL) {
        memory->free_blocks[size_class] = header_of(block)->next_free;
    } else {
        block = memory->next + ALIGNMENT;
        memory->next = block + ((size_t)1 << size_class);
        must(memory->next <= memory->end);
    }
    *header_of(block) = (struct header){.size_class = size_class};
    return block;
}

/* libc allocates the results of strdup() and the like from its own heap. */
static bool memory_is_simulated(const void *block)
{
    return (uintptr_t)block - HEAPS_AT < PROCESSES_MAX * HEAP_BYTES;
}

static size_t memory_usable_size(void *block)
{
    return (size_t)1 << header_of(block)->size_class;
}
REPLACE(malloc_usable_size, memory_usable_size);

static void *memory_malloc(size_t bytes)
{
    return memory_take(&current->memory, bytes);
}
REPLACE(malloc, memory_malloc);

static void *memory_calloc(size_t count, size_t bytes)
{
    return memset(memory_malloc(count * bytes), 0, count * bytes);
}
REPLACE(calloc, memory_calloc);

/* The poison makes most uses after a free crash. */
static void memory_free(void *block)
{
    struct header *header;

    if (!memory_is_simulated(block)) {
        free(block);
        return;
    }
    header = header_of(block);
    must(!header->is_free);
    memset(block, POISON,
           MIN(memory_usable_size(block), (size_t)POISON_BYTES_MAX));
    header->is_free = true;
    header->next_free = current->memory.free_blocks[header->size_class];
    current->memory.free_blocks[header->size_class] = block;
}
REPLACE(free, memory_free);

static void *memory_realloc(void *block, size_t bytes)
{
    void *larger;

    if (!memory_is_simulated(block)) {
        return block == NULL ? memory_malloc(bytes) : realloc(block, bytes);
    }
    if (bytes <= memory_usable_size(block)) {
        return block;
    }
    larger = memcpy(memory_malloc(bytes), block, memory_usable_size(block));
    memory_free(block);
    return larger;
}
REPLACE(realloc, memory_realloc);

/* SQLite maps only the index of its WAL. Each process builds its own. */
static void *memory_map(void *address, size_t bytes)
{
    return memory_calloc(1, bytes);
}
REPLACE(mmap, memory_map);
REPLACE(mmap64, memory_map);

static int memory_unmap(void *address)
{
    memory_free(address);
    return 0;
}
REPLACE(munmap, memory_unmap);
