/* alerts_core.c - the rows and texts of an alert follow its struct. */
#include "metadata/model/alerts_core.h"

#include "base/escape.h"
#include "base/fingerprint.h"
#include "base/text.h"

#include <math.h>

const char *const alert_states[ALERT_STATES] = {"pending", "firing", "failed"};

static int alerts_compare(const void *item, const void *key)
{
    return str_cmp(((const struct alert *)item)->rule.name,
                   *(const struct str *)key);
}

const struct alert *alerts_find(const struct sorted_list *list, struct str name)
{
    const struct alert *alert =
        sorted_list_at(list, sorted_list_seek(list, alerts_compare, &name));

    return alert != NULL && str_eq(alert->rule.name, name) ? alert : NULL;
}

const struct alert *alerts_next(const struct sorted_list *list, int32_t *at)
{
    while (*at < list->count) {
        const struct alert *alert = sorted_list_at(list, (*at)++);

        if (!str_is_null(alert->rule.sql)) {
            return alert;
        }
    }
    return NULL;
}

int32_t alerts_count(const struct sorted_list *list)
{
    int32_t count = 0;

    for (int32_t at = 0; alerts_next(list, &at) != NULL;) {
        count++;
    }
    return count;
}

/* Copies the text to *at, and hashes it. */
static void alerts_move_text(struct str *text, char **at, uint64_t *h)
{
    fingerprint_text(h, *text);
    if (!str_is_null(*text)) {
        text->ptr = memcpy(*at, text->ptr, text->len);
        *at += text->len;
    }
}

void alerts_put(struct sorted_list *list, const struct alert *alert)
{
    int32_t place = sorted_list_seek(list, alerts_compare, &alert->rule.name);
    size_t bytes = sizeof(*alert) + alert->rule.name.len + alert->rule.sql.len;
    struct alert_row *rows;
    struct alert *copy;
    uint64_t h = 0;
    char *at;

    for (int32_t i = 0; i < alert->rows_count; i++) {
        bytes += sizeof(*rows) + alert->rows[i].labels.len +
                 alert->rows[i].error.len;
    }
    copy = sorted_list_item_new(bytes);
    *copy = *alert;
    copy->rows = rows = (struct alert_row *)(copy + 1);
    at = (char *)(rows + copy->rows_count);
    alerts_move_text(&copy->rule.name, &at, &h);
    alerts_move_text(&copy->rule.sql, &at, &h);
    fingerprint_int(&h, copy->rule.every_ms);
    fingerprint_int(&h, copy->rule.after_ms);
    fingerprint_int(&h, copy->index);
    for (int32_t i = 0; i < copy->rows_count; i++) {
        rows[i] = alert->rows[i];
        alerts_move_text(&rows[i].labels, &at, &h);
        alerts_move_text(&rows[i].error, &at, &h);
        fingerprint_int(&h, alert_value_bits(rows[i].value));
        fingerprint_int(&h, rows[i].state);
        fingerprint_int(&h, rows[i].since_ms);
    }
    if (alerts_find(list, copy->rule.name) != NULL) {
        sorted_list_remove(list, place);
    }
    sorted_list_insert(list, place, copy, h);
}

void alerts_remove(struct sorted_list *list, struct str name)
{
    sorted_list_remove(list, sorted_list_seek(list, alerts_compare, &name));
}

static bool alert_is_name(struct str name)
{
    for (size_t i = 0; i < name.len; i++) {
        char c = name.ptr[i];

        if (!(c >= 'a' && c <= 'z') && !(c >= 'A' && c <= 'Z') &&
            !(c >= '0' && c <= '9') && c != '_' && c != '-' && c != '.') {
            return false;
        }
    }
    return name.len > 0 && name.len <= ALERT_NAME_BYTES_MAX;
}

enum err alert_rule_check(const struct alert_rule *rule, struct why *why)
{
    if (!alert_is_name(rule->name)) {
        return why_set(why, ERR_INVALID_CONFIG,
                       "rename the alert: a name has 1 to %d ASCII letters, "
                       "digits, \".\", \"_\" or \"-\"",
                       ALERT_NAME_BYTES_MAX);
    }
    if (str_is_null(rule->sql)) {
        return ERR_NONE;
    }
    if (rule->sql.len > ALERT_SQL_BYTES_MAX) {
        return why_set(why, ERR_INVALID_CONFIG,
                       "the query has %zu bytes: shorten it to %d",
                       rule->sql.len, ALERT_SQL_BYTES_MAX);
    }
    if (rule->sql.len == 0 || !text_is_utf8(rule->sql) ||
        memchr(rule->sql.ptr, '\0', rule->sql.len) != NULL) {
        return why_set(why, ERR_INVALID_CONFIG,
                       "needs a query in UTF-8: write sql = \"select ...\"");
    }
    if (rule->every_ms < ALERT_EVERY_MS_MIN ||
        rule->every_ms > ALERT_EVERY_MS_MAX || rule->after_ms < 0 ||
        rule->after_ms > ALERT_AFTER_MS_MAX) {
        return why_set(why, ERR_INVALID_CONFIG,
                       "every must be 1s to 1d, and after 0 to 7d");
    }
    return ERR_NONE;
}

bool alert_rule_eq(const struct alert_rule *a, const struct alert_rule *b)
{
    return str_eq(a->sql, b->sql) && a->every_ms == b->every_ms &&
           a->after_ms == b->after_ms;
}

int alert_row_compare(const void *a, const void *b)
{
    const struct alert_row *left = a;
    const struct alert_row *right = b;
    int order = (left->state == ALERT_FAILED) - (right->state == ALERT_FAILED);

    return order != 0 ? order : str_cmp(left->labels, right->labels);
}

double alert_value_clean(double value)
{
    return !isfinite(value) ? (double)NAN : value == 0 ? 0 : value;
}

int64_t alert_value_bits(double value)
{
    int64_t bits;

    value = alert_value_clean(value);
    memcpy(&bits, &value, sizeof(bits));
    return bits;
}

double alert_value_of_bits(int64_t bits)
{
    double value;

    memcpy(&value, &bits, sizeof(value));
    return alert_value_clean(value);
}

struct str alert_row_text(const struct alert_row *row, struct arena *arena)
{
    struct str labels = escape_text(arena, row->labels);

    if (str_eq(row->labels, STR_LIT(ALERT_REST_LABELS))) {
        return arena_printf(arena, "%.15g more than the limit of %d rows",
                            row->value, ALERT_ROWS_MAX);
    }
    return isnan(row->value)
               ? labels
               : arena_printf(arena, "%s, value %.15g", labels.ptr, row->value);
}
