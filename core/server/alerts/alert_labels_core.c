/* alert_labels_core.c - see alert_labels_core.h.
 *
 * Source: Prometheus, "Data model" and "Alerting rules". */
#include "server/alerts/alert_labels_core.h"

#include "base/crc32c.h"
#include "base/text.h"

#include <stdio.h>

enum { LABELS_TAIL_BYTES = 11 }; /* "..." and a checksum */

/* The metric has the first three. A rule of Prometheus sets the others. */
static const char *const labels_reserved[] = {
    "alert", "alert_rest", "alert_state", "alertname", "alertstate"};

static char labels_lower(char c)
{
    return c >= 'A' && c <= 'Z' ? (char)(c - 'A' + 'a') : c;
}

/* SQL ignores the case of names. */
static bool labels_are_same(struct str a, struct str b)
{
    for (size_t i = 0; a.len == b.len && i < a.len; i++) {
        if (labels_lower(a.ptr[i]) != labels_lower(b.ptr[i])) {
            return false;
        }
    }
    return a.len == b.len;
}

bool alert_labels_is_value(struct str column)
{
    return labels_are_same(column, STR_LIT("value"));
}

static bool labels_is_name(struct str name)
{
    for (size_t i = 0; i < name.len; i++) {
        char c = labels_lower(name.ptr[i]);

        if (!(c >= 'a' && c <= 'z') && c != '_' &&
            !(i > 0 && c >= '0' && c <= '9')) {
            return false;
        }
    }
    return name.len > 0 && name.len <= ALERT_LABEL_NAME_BYTES_MAX &&
           !(name.len > 1 && name.ptr[0] == '_' && name.ptr[1] == '_');
}

static enum err labels_check_one(const struct str *columns, size_t place,
                                 struct why *why)
{
    struct str name = columns[place];

    if (!labels_is_name(name)) {
        return why_set(why, ERR_INVALID,
                       "the column \"%.*s\" is not a valid label: name it with "
                       "`as value` or `as NAME`. A name has up to %d ASCII "
                       "letters, digits and _, and does not begin with a digit "
                       "or __",
                       (int)MIN(name.len, (size_t)100), name.ptr,
                       ALERT_LABEL_NAME_BYTES_MAX);
    }
    for (size_t i = 0; i < ARRAY_COUNT(labels_reserved); i++) {
        if (str_eq(name, str_of(labels_reserved[i]))) {
            return why_set(why, ERR_INVALID,
                           "the label \"%s\" is reserved: rename the column "
                           "with `as NAME`",
                           labels_reserved[i]);
        }
    }
    for (size_t i = 0; i < place; i++) {
        if (labels_are_same(name, columns[i])) {
            return why_set(why, ERR_INVALID,
                           "two columns have the name \"%.*s\": rename one "
                           "with `as NAME`",
                           STR_ARG(name));
        }
    }
    return ERR_NONE;
}

enum err alert_labels_check(const struct str *columns, size_t count,
                            struct why *why)
{
    enum err err = ERR_NONE;

    if (count > ALERT_COLUMNS_MAX) {
        return why_set(why, ERR_INVALID,
                       "the query has %zu columns: select at most %d", count,
                       ALERT_COLUMNS_MAX);
    }
    for (size_t i = 0; i < count && !err; i++) {
        err = labels_check_one(columns, i, why);
    }
    return err;
}

struct str alert_labels_text(struct str bytes, struct arena *arena)
{
    char text[ALERT_LABEL_BYTES_MAX + 8];
    size_t used = 0;
    size_t cut = 0; /* the end of a character that leaves room for the tail */

    for (size_t i = 0; i < bytes.len && used <= ALERT_LABEL_BYTES_MAX;) {
        size_t count = text_character(str_sub(bytes.ptr + i, bytes.len - i));

        if (count == 0 || bytes.ptr[i] == '\0') {
            used += (size_t)snprintf(text + used, sizeof(text) - used,
                                     "\\x%02x", (uint8_t)bytes.ptr[i++]);
        } else {
            memcpy(text + used, bytes.ptr + i, count);
            used += count;
            i += count;
        }
        cut = used <= ALERT_LABEL_BYTES_MAX - LABELS_TAIL_BYTES ? used : cut;
    }
    return used <= ALERT_LABEL_BYTES_MAX
               ? arena_str(arena, str_sub(text, used))
               : arena_printf(arena, "%.*s...%08x", (int)cut, text,
                              crc32c(0, bytes.ptr, bytes.len));
}
