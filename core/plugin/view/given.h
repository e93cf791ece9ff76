/* given.h - a part of a view's definition, while it is checked.
 *
 * The config, the stored form and `--where` all become plain data, so that the
 * same code checks them. */
#ifndef VIEW_GIVEN_H
#define VIEW_GIVEN_H

#include "base/jsonscan.h"
#include "plugin/lua/complaint.h"

struct given_check {
    struct complaints *complaints;
    struct arena *arena; /* for the results */
    const char *root;    /* the start of paths in complaints; NULL: no paths */
    bool is_wrong;
};

struct given {
    struct given_check *check;
    const struct value *value;
    struct str key;            /* in its table */
    const struct given *table; /* NULL: this is the outermost part */
};

/* An entry of a table, which it borrows. */
struct given given_entry(const struct given *table, size_t index);
/* The value as messages show it. */
const char *given_show(const struct given *given);
/* Complains, unless the config has already complained about this value. */
void given_refuse(const struct given *given, const char *format, ...)
    PRINTF_LIKE(2, 3);
/* Complains that the table lacks an entry. */
void given_miss(const struct given *table, const char *text);
/* Returns the place of the entry's key among the names, or complains and
 * returns -1. remedy: for a key that is not near any name. */
int given_find_key(const struct given *entry, const char *const *names,
                   size_t count, const char *remedy);
/* Takes true or false; complains about anything else. */
bool given_flag(const struct given *given);

/* Converts a JSON text, number, true or false. False: it is something else, or
 * a number that neither an integer nor a float holds exactly. */
MUST_USE bool given_from_json(const struct jsonscan_value *json,
                              struct arena *arena, struct value *out);

#endif
