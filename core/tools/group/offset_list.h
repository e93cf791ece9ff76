/* offset_list.h - offsets for groups out of a file or a query.
 *
 * A file is one of these:
 *
 *   - CSV with a header, from `tidemark sql` or a spreadsheet. The columns are
 *     found by name, and other columns are ignored.
 *   - CSV without a header, as `kafka-consumer-groups --export` writes it:
 *     "orders,0,120" or "billing,orders,0,120".
 *   - JSON lines, as `group reset --dry-run --json` prints them. */
#ifndef CLI_OFFSET_LIST_H
#define CLI_OFFSET_LIST_H

#include "base/arena.h"
#include "base/why.h"

struct offset_entry {
    struct str group;
    struct str topic;
    int32_t partition;
    int64_t offset;
    int64_t number; /* of the line or row, from 1 */
    bool is_cell;   /* group is as CSV spelled it, until the list is finished */
    bool is_null;   /* a query gave no offset, as `lag` does without a commit */
};

/* Zero but for the members before `place`. */
struct offset_list {
    struct arena *arena; /* has the texts */
    struct str group;    /* of entries that name none; null: all must */
    /* Asks whether the cluster has a group. Only files need it. */
    enum err (*has_group)(void *arg, struct str group, bool *exists,
                          struct why *why);
    void *arg;
    const char *place;          /* out: "line" or "row" */
    struct offset_entry *items; /* by group, topic and partition; from mem_ */
    size_t count;
    int64_t skipped; /* rows without an offset, as `lag` has them */
    size_t capacity; /* private */
};

/* path: "-" is standard input.
 * Errors: ERR_INVALID (why names the line), ERR_NOT_FOUND and ERR_DISK (the
 *         file), and those of has_group. */
MUST_USE enum err offset_list_read(struct offset_list *list, const char *path,
                                   struct why *why);
/* The same for the bytes of a file, which the list borrows. */
MUST_USE enum err offset_list_parse(struct offset_list *list, struct str bytes,
                                    struct why *why);
/* The rows of a query with the columns topic, partition, offset and perhaps
 * group_id; others are left alone. folder: the data folder of the broker.
 * Errors: those of sql_run(); ERR_INVALID as above. */
MUST_USE enum err offset_list_query(struct offset_list *list, char *folder,
                                    const char *query, struct why *why);
void offset_list_free(struct offset_list *list);

/* For the readers. */

/* Adds an entry. Errors: ERR_INVALID (a part of it is missing). */
MUST_USE enum err offset_list_add(struct offset_list *list,
                                  const struct offset_entry *entry,
                                  struct why *why);
/* After the last entry: decodes and checks the groups, and sorts.
 * Errors: ERR_INVALID, and those of has_group. */
MUST_USE enum err offset_list_finish(struct offset_list *list, struct why *why);
/* Whether a spreadsheet has rounded this number, as in "1.23E+11". */
bool offset_list_is_rounded(struct str cell);

#endif
