/* base.h - the few macros that every file may use. */
#ifndef BASE_BASE_H
#define BASE_BASE_H

#include <assert.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define ARRAY_COUNT(array) (sizeof(array) / sizeof((array)[0]))

/* From a pointer to an embedded member to the struct that holds it. */
#define container_of(ptr, type, member)                                        \
    ((type *)(void *)((char *)(ptr)-offsetof(type, member))) /* NOLINT */

/* They evaluate each argument once, so it may read a clock, or a number that
 * another thread changes. They are not constant expressions. */
#define MIN(a, b) BASE_PICK(<, a, b, __COUNTER__)
#define MAX(a, b) BASE_PICK(>, a, b, __COUNTER__)

/* The number n keeps the variables of nested uses apart. */
#define BASE_PICK(op, a, b, n) BASE_PICK_AS(op, a, b, n)
#define BASE_PICK_AS(op, a, b, n)                                              \
    __extension__({                                                            \
        __typeof__(1 ? (a) : (b)) left##n = (a), right##n = (b);               \
        left##n op right##n ? left##n : right##n;                              \
    })

#define MUST_USE                 __attribute__((warn_unused_result))
#define PRINTF_LIKE(text, first) __attribute__((format(printf, text, first)))
#define NO_RETURN                __attribute__((noreturn))

#endif
