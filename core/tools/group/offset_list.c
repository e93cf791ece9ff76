/* offset_list.c - collects the entries of a list, and settles their groups.
 *
 * A CSV file does not say in which style it was written: the cell '=x is the
 * group =x in one style, and the group '=x in another. The groups that exist
 * decide, once for the whole file. */
#include "tools/group/offset_list.h"

#include "base/array.h"
#include "base/csv.h"
#include "base/mem.h"
#include "base/text.h"
#include <ctype.h>
#include <inttypes.h>
#include <stdlib.h>

enum err offset_list_add(struct offset_list *list,
                         const struct offset_entry *entry, struct why *why)
{
    struct offset_entry own = *entry;

    if (str_is_null(own.group)) {
        own.group = list->group;
        own.is_cell = false;
    }
    if (str_is_null(own.group)) {
        return why_set(why, ERR_INVALID,
                       "%s %" PRId64 " names no group: say which one is meant, "
                       "as in `tidemark group reset GROUP`",
                       list->place, own.number);
    }
    if ((own.offset < 0 && !own.is_null) || own.partition < 0 ||
        own.topic.len == 0) {
        return why_set(why, ERR_INVALID,
                       "%s %" PRId64 ": expected a topic, a partition and an "
                       "offset",
                       list->place, own.number);
    }
    *ARRAY_PUSH(NULL, list->items, list->count, list->capacity) = own;
    return ERR_NONE;
}

static int offset_list_compare(const void *a, const void *b)
{
    const struct offset_entry *x = a;
    const struct offset_entry *y = b;
    int order = str_cmp(x->group, y->group);

    order = order != 0 ? order : str_cmp(x->topic, y->topic);
    if (order == 0) {
        order = (x->partition > y->partition) - (x->partition < y->partition);
    }
    return order != 0 ? order
                      : (x->number > y->number) - (x->number < y->number);
}

static void offset_list_sort(struct offset_list *list)
{
    qsort(list->items, list->count, sizeof(*list->items), offset_list_compare);
}

/* Whether the entry is the first of its group in the sorted list. */
static bool offset_list_starts_group(const struct offset_list *list, size_t i)
{
    return i == 0 || !str_eq(list->items[i].group, list->items[i - 1].group);
}

/* A group that the command line names is the only one that counts. */
static enum err offset_list_expects(const struct offset_list *list,
                                    struct str group, bool *is_expected,
                                    struct why *why)
{
    *is_expected = str_eq(group, list->group);
    return str_is_null(list->group) && text_is_utf8(group)
               ? list->has_group(list->arg, group, is_expected, why)
               : ERR_NONE;
}

/* The evidence against each style. */
struct offset_styles {
    size_t misfits[CSV_STYLES];
    /* The last entry that this style reads unlike the style before it. */
    const struct offset_entry *differs[CSV_STYLES];
};

/* A name misfits if no such group exists, or if the style never writes it. */
static enum err offset_list_weigh(const struct offset_list *list,
                                  const struct offset_entry *entry,
                                  struct offset_styles *styles, struct why *why)
{
    struct str names[CSV_STYLES];
    enum err err = ERR_NONE;

    for (enum csv_style i = 0; i < CSV_STYLES; i++) {
        names[i] = csv_decode(entry->group, i, list->arena);
        styles->misfits[i] += i != CSV_RAW && csv_is_formula(entry->group);
        if (i != CSV_RAW && !str_eq(names[i], names[i - 1])) {
            styles->differs[i] = entry;
        }
    }
    if (str_eq(names[CSV_RAW], names[CSV_SPREADSHEET])) {
        return ERR_NONE;
    }
    for (enum csv_style i = 0; !err && i < CSV_STYLES; i++) {
        bool is_expected = false;

        err = offset_list_expects(list, names[i], &is_expected, why);
        styles->misfits[i] += !is_expected;
    }
    return err;
}

/* Takes the style that fits best. For groups that do not exist yet, that is the
 * style which decodes most. */
static enum err offset_list_choose(const struct offset_list *list,
                                   const struct offset_styles *styles,
                                   enum csv_style *best, struct why *why)
{
    const struct offset_entry *doubt = NULL;

    *best = CSV_RAW;
    for (enum csv_style i = CSV_SAFE; i < CSV_STYLES; i++) {
        if (styles->misfits[i] == 0 && styles->misfits[i - 1] == 0 &&
            styles->differs[i] != NULL) {
            doubt = styles->differs[i];
        }
        *best = styles->misfits[i] <= styles->misfits[*best] ? i : *best;
    }
    if (doubt == NULL) {
        return ERR_NONE;
    }
    return why_set(
        why, ERR_INVALID,
        "line %" PRId64 " can mean the group \"%.*s\" or \"%.*s\", and both "
        "exist: name the group, as in `tidemark group reset GROUP`, or use a "
        "file from `tidemark sql --json`",
        doubt->number, STR_ARG(doubt->group),
        STR_ARG(csv_decode(doubt->group, CSV_SPREADSHEET, list->arena)));
}

static enum err offset_list_decode(struct offset_list *list, struct why *why)
{
    struct offset_styles styles = {{0}, {NULL}};
    enum csv_style style = CSV_RAW;
    enum err err = ERR_NONE;

    offset_list_sort(list);
    for (size_t i = 0; !err && i < list->count; i++) {
        if (list->items[i].is_cell && offset_list_starts_group(list, i)) {
            err = offset_list_weigh(list, &list->items[i], &styles, why);
        }
    }
    err = err ? err : offset_list_choose(list, &styles, &style, why);
    for (size_t i = 0; !err && i < list->count; i++) {
        struct offset_entry *entry = &list->items[i];

        if (entry->is_cell) {
            entry->group = csv_decode(entry->group, style, list->arena);
        }
    }
    offset_list_sort(list);
    return err;
}

bool offset_list_is_rounded(struct str cell)
{
    size_t at = 0;

    while (at < cell.len && (isdigit((uint8_t)cell.ptr[at]) ||
                             cell.ptr[at] == '.' || cell.ptr[at] == ',')) {
        at++;
    }
    return at > 0 && at + 2 < cell.len &&
           toupper((uint8_t)cell.ptr[at]) == 'E' && cell.ptr[at + 1] == '+';
}

/* A reset creates a group that does not exist, so a damaged name must not pass.
 */
static enum err offset_list_check_group(const struct offset_list *list,
                                        const struct offset_entry *entry,
                                        struct why *why)
{
    bool is_expected = true;
    enum err err = ERR_NONE;

    if (!text_is_utf8(entry->group)) {
        return why_set(why, ERR_INVALID,
                       "%s %" PRId64 ": the group \"%.*s\" is not UTF-8; in a "
                       "spreadsheet, save the file as \"CSV UTF-8\"",
                       list->place, entry->number, STR_ARG(entry->group));
    }
    if (!str_is_null(list->group) && !str_eq(entry->group, list->group)) {
        return why_set(why, ERR_INVALID,
                       "%s %" PRId64 " is about group \"%.*s\", not \"%.*s\"",
                       list->place, entry->number, STR_ARG(entry->group),
                       STR_ARG(list->group));
    }
    if (entry->is_cell && offset_list_is_rounded(entry->group)) {
        err = offset_list_expects(list, entry->group, &is_expected, why);
    }
    return err || is_expected
               ? err
               : why_set(why, ERR_INVALID,
                         "line %" PRId64 ": the group \"%.*s\" is a name that "
                         "a spreadsheet has rounded; import the column as text",
                         entry->number, STR_ARG(entry->group));
}

enum err offset_list_finish(struct offset_list *list, struct why *why)
{
    enum err err;

    if (list->count == 0) {
        return why_set(why, ERR_INVALID, "there is no offset in it");
    }
    err = offset_list_decode(list, why);
    for (size_t i = 0; !err && i < list->count; i++) {
        const struct offset_entry *entry = &list->items[i];

        if (offset_list_starts_group(list, i)) {
            err = offset_list_check_group(list, entry, why);
        } else if (str_eq(entry->topic, entry[-1].topic) &&
                   entry->partition == entry[-1].partition) {
            err = why_set(why, ERR_INVALID,
                          "%s %" PRId64 " names \"%.*s-%" PRId32
                          "\" a second time",
                          list->place, entry->number, STR_ARG(entry->topic),
                          entry->partition);
        }
    }
    return err;
}

void offset_list_free(struct offset_list *list)
{
    mem_free(list->items);
}
