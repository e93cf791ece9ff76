/* json_decimals.h - tells which strings of a decoded value are decimals.
 *
 * The JSON has a decimal as a string, so that no reader rounds it. Only this
 * list distinguishes it from a string of digits. The list also has the numbers
 * of standard enums, because stored views may compare those. */
#ifndef FORMAT_JSON_DECIMALS_H
#define FORMAT_JSON_DECIMALS_H

#include "base/jsonscan.h"
#include <stdlib.h>

struct json_mark {
    uint32_t offset;     /* behind the string's opening quote */
    int32_t enum_number; /* -1: the string is a decimal */
};

/* Zero has no decimals. */
struct json_decimals {
    const char *json;
    struct json_mark *marks; /* by ascending offset */
    size_t count;
};

static inline int json_decimals_order(const void *a, const void *b)
{
    uint32_t x = *(const uint32_t *)a;
    uint32_t y = ((const struct json_mark *)b)->offset;

    return (x > y) - (x < y);
}

/* Returns the mark of a part of that JSON, or NULL. decimals: NULL has none. */
static inline const struct json_mark *
json_decimals_find(const struct json_decimals *decimals,
                   const struct jsonscan_value *value)
{
    if (decimals == NULL || decimals->count == 0) {
        return NULL;
    }
    return bsearch(&(uint32_t){(uint32_t)(value->text.ptr - decimals->json)},
                   decimals->marks, decimals->count, sizeof(struct json_mark),
                   json_decimals_order);
}

static inline bool json_decimals_has(const struct json_decimals *decimals,
                                     const struct jsonscan_value *value)
{
    const struct json_mark *mark = json_decimals_find(decimals, value);

    return mark != NULL && mark->enum_number < 0;
}

#endif
