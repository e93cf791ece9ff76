/* alerts_core.h - the tables alert_rules, deleted_alerts and alerts in memory:
 * one list that is sorted by name. Pure. */
#ifndef META_ALERTS_CORE_H
#define META_ALERTS_CORE_H

#include "base/arena.h"
#include "base/err.h"
#include "metadata/model/sorted_list_core.h"

enum {
    ALERTS_MAX = 100,
    ALERTS_DELETED_MAX = 1000,
    ALERT_NAME_BYTES_MAX = 100,
    ALERT_SQL_BYTES_MAX = 16 << 10,
    ALERT_EVERY_MS_MIN = 1000,
    ALERT_EVERY_MS_MAX = 24 * 3600 * 1000,
    ALERT_AFTER_MS_MAX = 7 * ALERT_EVERY_MS_MAX,
    ALERT_ROWS_MAX = 100, /* beside the count of the rest, and a failure */
};

/* The labels of the row whose value counts the rows above ALERT_ROWS_MAX. */
#define ALERT_REST_LABELS "{\"alert_rest\":\"true\"}"

/* These numbers are stored. */
enum alert_state { ALERT_PENDING, ALERT_FIRING, ALERT_FAILED, ALERT_STATES };

/* "pending" */
extern const char *const alert_states[ALERT_STATES];

struct alert_row {
    struct str labels; /* a JSON object of texts; of a failure "{}" */
    double value;      /* NAN: none */
    enum alert_state state;
    int64_t since_ms; /* when the row or the failure was first seen */
    struct str error; /* null unless it has failed */
};

struct alert_rule {
    struct str name;
    struct str sql; /* null: the alert is deleted */
    int64_t every_ms;
    int64_t after_ms;
};

struct alert {
    struct alert_rule rule;
    int64_t index;                /* of the command that set or deleted it */
    const struct alert_row *rows; /* in the order of alert_row_compare() */
    int32_t rows_count;
};

/* Also finds a deleted alert. NULL: the name is unknown. */
const struct alert *alerts_find(const struct sorted_list *list,
                                struct str name);
/* Walks the alerts that are not deleted: start with *at = 0; NULL at the end.
 */
const struct alert *alerts_next(const struct sorted_list *list, int32_t *at);
/* Counts these. */
int32_t alerts_count(const struct sorted_list *list);
/* Stores a copy. alert: may borrow from the one that it replaces. */
void alerts_put(struct sorted_list *list, const struct alert *alert);
/* Forgets an alert of the list. */
void alerts_remove(struct sorted_list *list, struct str name);

/* Errors: ERR_INVALID_CONFIG, with the remedy. */
MUST_USE enum err alert_rule_check(const struct alert_rule *rule,
                                   struct why *why);
/* Whether both have the same query and times. */
bool alert_rule_eq(const struct alert_rule *a, const struct alert_rule *b);

/* For qsort(): by labels, and a failure last. */
int alert_row_compare(const void *a, const void *b);
/* The value as SQLite will load it again: NAN unless it is finite, and a zero
 * without its sign. */
double alert_value_clean(double value);
/* The bits of the clean value, and the reverse. */
int64_t alert_value_bits(double value);
double alert_value_of_bits(int64_t bits);
/* The labels and the value for people, escaped, in the arena. */
struct str alert_row_text(const struct alert_row *row, struct arena *arena);

#endif
