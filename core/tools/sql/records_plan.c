/* records_plan.c - conditions as SQLite offers them, and as it hands them over.
 *
 * The plan is a text: two letters for each condition, the column ('a' is the
 * first one; a capital if the value is a constant of the query) and how it
 * compares: = < > [ (at most) ] (at least). All of them
 * are met exactly, so that SQLite need not check them again. */
#include "tools/sql/records_plan.h"

#include "base/must.h"
#include <ctype.h>
#include <math.h>
#include <stdio.h>

enum {
    PLAN_NAMED = 1, /* bits of the plan's number */
    PLAN_BACKWARD = 2,
    PLAN_CONDITIONS_MAX = 64,
};

/* How many rows SQLite should expect, to choose the order of a join: of a
 * topic, and which part of them a condition leaves. */
static const double plan_rows = 1e7;
static const double plan_equal[] = {1, 0.1, 1e-6, 1e-3};
static const double plan_bound = 0.2;
static const double plan_cost_none = 1e40; /* of a plan that only explains */

char records_plan_letter(unsigned char op)
{
    switch (op) {
    case SQLITE_INDEX_CONSTRAINT_EQ:
    case SQLITE_INDEX_CONSTRAINT_IS: /* these columns are never NULL */
        return '=';
    case SQLITE_INDEX_CONSTRAINT_LT:
        return '<';
    case SQLITE_INDEX_CONSTRAINT_GT:
        return '>';
    case SQLITE_INDEX_CONSTRAINT_LE:
        return '[';
    case SQLITE_INDEX_CONSTRAINT_GE:
        return ']';
    default:
        return '\0';
    }
}

/* What is known of the conditions so far. */
struct plan {
    char text[2 * PLAN_CONDITIONS_MAX + 1];
    int count;
    int number; /* bits */
    bool is_equal[RECORDS_TIMESTAMP + 1];
    double rows;
};

/* Whether the query has the value as it stands. */
static bool plan_is_constant(sqlite3_index_info *info, int at)
{
    sqlite3_value *value = NULL;

    return sqlite3_vtab_rhs_value(info, at, &value) == SQLITE_OK;
}

/* Takes the condition over, if it is one of ours. */
static void plan_condition(struct plan *plan, sqlite3_index_info *info, int at)
{
    int column = info->aConstraint[at].iColumn;
    char letter = records_plan_letter(info->aConstraint[at].op);
    bool is_topic = column == RECORDS_TOPIC;

    if (column < 0 || column > RECORDS_TIMESTAMP || letter == '\0' ||
        !info->aConstraint[at].usable || plan->count == PLAN_CONDITIONS_MAX ||
        (is_topic &&
         (letter != '=' || plan->is_equal[RECORDS_TOPIC] ||
          strcmp(sqlite3_vtab_collation(info, at), "BINARY") != 0))) {
        return;
    }
    plan->text[2 * plan->count] =
        (char)((plan_is_constant(info, at) ? 'A' : 'a') + column);
    plan->text[2 * plan->count + 1] = letter;
    info->aConstraintUsage[at].argvIndex = ++plan->count;
    info->aConstraintUsage[at].omit = 1;
    plan->is_equal[column] |= letter == '=';
    plan->rows *= letter == '=' ? plan_equal[column] : plan_bound;
    if (is_topic && plan_is_constant(info, at)) {
        plan->number |= PLAN_NAMED;
    }
}

/* Whether rows come as they are wanted: by topic, partition and offset, where
 * columns with one value do not count. Sets PLAN_BACKWARD. */
static bool plan_is_ordered(struct plan *plan, const sqlite3_index_info *info)
{
    int column = RECORDS_TOPIC;
    bool is_backward = false;

    for (int i = 0; i < info->nOrderBy; i++) {
        int wanted = info->aOrderBy[i].iColumn;

        if (wanted >= 0 && wanted <= RECORDS_TIMESTAMP &&
            plan->is_equal[wanted]) {
            continue;
        }
        while (column < RECORDS_OFFSET && plan->is_equal[column]) {
            column++;
        }
        is_backward = info->aOrderBy[i].desc != 0;
        if (wanted != column || (is_backward && column != RECORDS_OFFSET)) {
            return false;
        }
        if (column++ == RECORDS_OFFSET) {
            break; /* no two rows are alike so far */
        }
    }
    plan->number |= is_backward ? PLAN_BACKWARD : 0;
    return true;
}

int records_plan_choose(sqlite3_vtab *table, sqlite3_index_info *info)
{
    struct plan plan = {.rows = plan_rows};

    (void)table;
    for (int i = 0; i < info->nConstraint; i++) {
        plan_condition(&plan, info, i);
    }
    info->orderByConsumed = info->nOrderBy > 0 && plan_is_ordered(&plan, info);
    info->idxNum = plan.number;
    info->idxStr = sqlite3_mprintf("%s", plan.text);
    info->needToFreeIdxStr = 1;
    info->estimatedRows = (sqlite3_int64)MAX(plan.rows, 1.0);
    /* A plan without a topic is costly, not refused: after SQLITE_CONSTRAINT,
     * SQLite would not try `topic in (...)` as the outer loop of a join. */
    info->estimatedCost =
        plan.is_equal[RECORDS_TOPIC] ? 100 + plan.rows : plan_cost_none;
    if (plan.is_equal[RECORDS_TOPIC] && plan.is_equal[RECORDS_PARTITION] &&
        plan.is_equal[RECORDS_OFFSET]) {
        info->idxFlags = SQLITE_INDEX_SCAN_UNIQUE;
    }
    return info->idxStr == NULL ? SQLITE_NOMEM : SQLITE_OK;
}

/* ---- what the conditions say ---- */

/* The largest whole number not above the value, or the smallest not below. */
static int64_t plan_whole(double value, bool up)
{
    double whole = up ? ceil(value) : floor(value);

    return whole >= 0x1p63   ? INT64_MAX
           : whole < -0x1p63 ? INT64_MIN
                             : (int64_t)whole;
}

/* Makes the range from *first to *last smaller by one condition. */
static void plan_narrow(char letter, int64_t floor_of, int64_t ceil_of,
                        int64_t *first, int64_t *last)
{
    bool is_none = false;

    switch (letter) {
    case '=':
        *first = MAX(*first, ceil_of);
        *last = MIN(*last, floor_of);
        break;
    case '>':
        is_none = floor_of == INT64_MAX;
        *first = is_none ? *first : MAX(*first, floor_of + 1);
        break;
    case ']':
        *first = MAX(*first, ceil_of);
        break;
    case '<':
        is_none = ceil_of == INT64_MIN;
        *last = is_none ? *last : MIN(*last, ceil_of - 1);
        break;
    default:
        *last = MIN(*last, floor_of);
        break;
    }
    if (is_none) {
        *last = -1;
        *first = 0;
    }
}

/* Text that is not a number, and a blob, is greater than every number. As a
 * constant of the query it is a mistake. */
static enum err plan_text(const char *condition, sqlite3_value *value,
                          int64_t *first, int64_t *last, struct why *why)
{
    static const char *const names[] = {"topic", "partition", "offset",
                                        "timestamp"};

    if (isupper((unsigned char)condition[0])) {
        return why_set(
            why, ERR_INVALID, "records.%s is a number, and \"%.40s\" is not",
            names[condition[0] - 'A'], (const char *)sqlite3_value_text(value));
    }
    if (condition[1] != '<' && condition[1] != '[') {
        *first = 0;
        *last = -1;
    }
    return ERR_NONE;
}

/* One condition, two letters of the plan, on a column of whole numbers. */
static enum err plan_number(const char *condition, sqlite3_value *operand,
                            int64_t *first, int64_t *last, struct why *why)
{
    /* SQLite converts in place, and the query may still need the text. */
    sqlite3_value *value = sqlite3_value_dup(operand);
    enum err err = ERR_NONE;
    int64_t whole;
    double real;

    if (value == NULL) {
        return why_set(why, ERR_TOO_LARGE, "out of memory");
    }
    switch (sqlite3_value_numeric_type(value)) {
    case SQLITE_INTEGER:
        whole = sqlite3_value_int64(value);
        plan_narrow(condition[1], whole, whole, first, last);
        break;
    case SQLITE_FLOAT:
        real = sqlite3_value_double(value);
        plan_narrow(condition[1], plan_whole(real, false),
                    plan_whole(real, true), first, last);
        break;
    case SQLITE_NULL: /* nothing compares with it */
        *first = 0;
        *last = -1;
        break;
    default:
        err = plan_text(condition, value, first, last, why);
        break;
    }
    sqlite3_value_free(value);
    return err;
}

/* Null for a value that no name equals: NULL, a blob, or text with a NUL. */
static struct str plan_topic(sqlite3_value *value)
{
    struct str name = sqlite3_value_type(value) == SQLITE_BLOB
                          ? STR_NULL
                          : str_of((const char *)sqlite3_value_text(value));

    return name.len == (size_t)sqlite3_value_bytes(value) ? name : STR_NULL;
}

enum err records_plan_read(int number, const char *text, sqlite3_value **values,
                           struct records_query *out, struct why *why)
{
    bool has_topic = false;
    enum err err = ERR_NONE;

    *out = (struct records_query){.is_named = (number & PLAN_NAMED) != 0,
                                  .is_backward = (number & PLAN_BACKWARD) != 0,
                                  .partition_last = INT32_MAX,
                                  .range = RECORDS_RANGE_ALL};
    for (int i = 0; !err && text[2 * i] != '\0'; i++) {
        const char *condition = text + 2 * i;

        switch (tolower((unsigned char)condition[0]) - 'a') {
        case RECORDS_TOPIC:
            out->topic = plan_topic(values[i]);
            has_topic = true;
            break;
        case RECORDS_PARTITION:
            err = plan_number(condition, values[i], &out->partition_first,
                              &out->partition_last, why);
            break;
        case RECORDS_OFFSET:
            err = plan_number(condition, values[i], &out->range.first,
                              &out->range.last, why);
            break;
        default:
            err = plan_number(condition, values[i], &out->range.since,
                              &out->range.until, why);
            break;
        }
    }
    return err || has_topic
               ? err
               : why_set(why, ERR_INVALID,
                         "records needs to know the topic: add where topic = "
                         "'NAME', or topic in ('A', 'B'); in a left join, add "
                         "it after on");
}
