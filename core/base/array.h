/* array.h - appends to an array that grows.
 *
 * The caller owns the pointer, the count and the capacity. All three are zero
 * for an empty array. The capacity starts at 1 and doubles, so the many small
 * arrays of a broker stay small. The caller checks its own limits and budgets
 * before it pushes. Any thread. */
#ifndef BASE_ARRAY_H
#define BASE_ARRAY_H

#include "base/must.h"

struct arena;

/* Adds one to `count` and returns a pointer to the new last element, which the
 * caller must fill:
 *
 *     *ARRAY_PUSH(NULL, rows->items, rows->count, rows->capacity) = row;
 *
 * With a NULL arena, the caller frees `items` with mem_free(). With an arena,
 * new room is zeroed, and outgrown copies stay until the arena is reset.
 *
 * A push may move the array, which invalidates all pointers into it. The right
 * side of the assignment must not read `items` or `count`, because C may
 * evaluate either side first. No argument is evaluated twice. `count` and
 * `capacity` may have any integer type; an overflow aborts. */
#define ARRAY_PUSH(arena, items, count, capacity)                              \
    __extension__({                                                            \
        __auto_type push_items = &(items);                                     \
        __auto_type push_count = &(count);                                     \
        __auto_type push_capacity = &(capacity);                               \
                                                                               \
        if ((size_t)(*push_count) == (size_t)(*push_capacity)) {               \
            if (__builtin_add_overflow(*push_capacity, MAX(*push_capacity, 1), \
                                       push_capacity)) {                       \
                must_fail("array", 0, "the capacity fits its type");           \
            }                                                                  \
            *push_items =                                                      \
                array_resize((arena), *push_items, (size_t)(*push_count),      \
                             (size_t)(*push_capacity), sizeof(**push_items));  \
        }                                                                      \
        *push_items + (*push_count)++;                                         \
    })

/* ARRAY_PUSH for an array that stores no capacity. The array counts as full at
 * each power of two, so only this macro may allocate it. */
#define ARRAY_PUSH_LEAN(arena, items, count)                                   \
    __extension__({                                                            \
        __auto_type lean_count = &(count);                                     \
        __auto_type lean_capacity = *lean_count;                               \
                                                                               \
        if ((lean_capacity & (lean_capacity - 1)) != 0) {                      \
            lean_capacity = 0; /* differs from the count: not full */          \
        }                                                                      \
        ARRAY_PUSH(arena, items, *lean_count, lean_capacity);                  \
    })

/* Private. Returns room for `capacity` elements of `bytes` each, which starts
 * with the first `count` of `items`. */
void *array_resize(struct arena *arena, const void *items, size_t count,
                   size_t capacity, size_t bytes);

#endif
