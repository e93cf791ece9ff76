/* json_marks.h - tells the logical types of the parts of a decoded value.
 *
 * The JSON has a decimal as a string, a time of Avro as a number, and a wrapper
 * as an object. Only this list distinguishes them from other strings, numbers
 * and objects. The list also has the numbers of standard enums, because stored
 * views may compare those. */
#ifndef FORMAT_JSON_MARKS_H
#define FORMAT_JSON_MARKS_H

#include "base/jsonscan.h"
#include "plugin/format/logical_core.h"
#include <stdlib.h>

struct json_mark {
    uint32_t offset;     /* of the value, with its opening quote */
    uint8_t logical_id;  /* 0: the string is the name of a standard enum */
    uint8_t enum_number; /* of that name */
};

/* Zero has no marks. */
struct json_marks {
    /* In: also mark Avro's times. Only a schema with details has them; see
     * schema_cache_load_detailed(). */
    bool wants_times;
    const char *json;
    struct json_mark *items; /* by ascending offset */
    size_t count;
};

static inline int json_marks_order(const void *a, const void *b)
{
    uint32_t x = *(const uint32_t *)a;
    uint32_t y = ((const struct json_mark *)b)->offset;

    return (x > y) - (x < y);
}

/* Returns the mark of the part of that JSON that begins here, or NULL.
 * marks: NULL has none. */
static inline const struct json_mark *
json_marks_at(const struct json_marks *marks, const char *begin)
{
    if (marks == NULL || marks->count == 0) {
        return NULL;
    }
    return bsearch(&(uint32_t){(uint32_t)(begin - marks->json)}, marks->items,
                   marks->count, sizeof(struct json_mark), json_marks_order);
}

static inline const struct json_mark *
json_marks_find(const struct json_marks *marks,
                const struct jsonscan_value *value)
{
    return json_marks_at(marks,
                         value->text.ptr - (value->kind == JSONSCAN_TEXT));
}

/* mark: NULL has the kind LOGICAL_NONE. */
static inline const struct logical_type *
json_mark_type(const struct json_mark *mark)
{
    return &logical_types[mark == NULL ? 0 : mark->logical_id];
}

#endif
