/* array.c - moves a full array into a larger piece of memory. */
#include "base/array.h"
#include "base/arena.h"
#include "base/mem.h"

void *array_resize(struct arena *arena, const void *items, size_t count,
                   size_t capacity, size_t bytes)
{
    size_t total;
    void *larger;

    must(!__builtin_mul_overflow(capacity, bytes, &total));
    if (arena == NULL) {
        return mem_realloc((void *)(uintptr_t)items, total);
    }
    larger = arena_alloc(arena, total);
    if (count > 0) {
        memcpy(larger, items, count * bytes);
    }
    return larger;
}
