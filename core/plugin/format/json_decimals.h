/* json_decimals.h - tells which strings of a decoded value are decimals.
 *
 * The JSON has a decimal as a string, so that no reader rounds it. Only this
 * list distinguishes it from a string of digits. */
#ifndef FORMAT_JSON_DECIMALS_H
#define FORMAT_JSON_DECIMALS_H

#include "base/jsonscan.h"
#include <stdlib.h>

/* Zero has no decimals. */
struct json_decimals {
    const char *json;
    uint32_t *offsets; /* behind their opening quotes, ascending */
    size_t count;
};

static inline int json_decimals_order(const void *a, const void *b)
{
    uint32_t x = *(const uint32_t *)a;
    uint32_t y = *(const uint32_t *)b;

    return (x > y) - (x < y);
}

/* value: a part of that JSON. decimals: NULL has none. */
static inline bool json_decimals_has(const struct json_decimals *decimals,
                                     const struct jsonscan_value *value)
{
    return decimals != NULL && decimals->count > 0 &&
           bsearch(&(uint32_t){(uint32_t)(value->text.ptr - decimals->json)},
                   decimals->offsets, decimals->count, sizeof(uint32_t),
                   json_decimals_order) != NULL;
}

#endif
