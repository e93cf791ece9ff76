/* alert_answer_core.c - see alert_answer_core.h. */
#include "server/alerts/alert_answer_core.h"

#include <math.h>

void alert_gather_prefer(struct alert_gather *gather, struct str labels)
{
    map_put(&gather->known, labels, gather);
}

/* The place for a row that is new in this answer; NULL: it has none. */
static struct alert_row *gather_find_place(struct alert_gather *gather,
                                           bool is_known)
{
    struct alert_answer *answer = gather->answer;

    if (answer->rows_count < ALERT_ROWS_MAX) {
        return &answer->rows[answer->rows_count++];
    }
    answer->rest++;
    for (int32_t i = ALERT_ROWS_MAX - 1; is_known && i >= 0; i--) {
        if (map_find(&gather->known, answer->rows[i].labels) == NULL) {
            return &answer->rows[i];
        }
    }
    return NULL;
}

void alert_gather_add(struct alert_gather *gather, struct str labels,
                      double value)
{
    uint64_t hash = map_hash(labels);
    struct str key = str_sub(&hash, sizeof(hash));
    bool is_known = map_find(&gather->known, labels) != NULL;
    void *seen = map_find(&gather->seen, key);
    struct alert_row *row = seen;

    value = alert_value_clean(value);
    if (seen == NULL) {
        row = gather_find_place(gather, is_known);
        if (row != NULL) {
            *row = (struct alert_row){
                .labels = arena_str(gather->arena, labels), .value = value};
            map_put(&gather->seen, key, row);
        } else if (map_count(&gather->seen) < ALERT_DISTINCT_MAX) {
            map_put(&gather->seen, key, gather);
        }
    } else if (seen != gather && str_eq(row->labels, labels) &&
               (isnan(row->value) || value > row->value)) {
        row->value = value;
    }
}

void alert_gather_fini(struct alert_gather *gather)
{
    map_fini(&gather->known);
    map_fini(&gather->seen);
}

void alert_answer_write(const struct alert_answer *answer, struct writer *w)
{
    writer_bytes(w, true, true, answer->error);
    writer_bool(w, answer->is_partial);
    writer_bool(w, answer->uses_rates);
    writer_i64(w, answer->rest);
    writer_i32(w, answer->rows_count);
    for (int32_t i = 0; i < answer->rows_count; i++) {
        writer_bytes(w, true, false, answer->rows[i].labels);
        writer_f64(w, answer->rows[i].value);
    }
}

bool alert_answer_read(struct reader *r, struct alert_answer *out)
{
    out->error = reader_bytes_nullable(r, true);
    out->is_partial = reader_bool(r);
    out->uses_rates = reader_bool(r);
    out->rest = reader_i64(r);
    out->rows_count = reader_i32(r);
    if (out->rows_count < 0 || out->rows_count > ALERT_ROWS_MAX) {
        return false;
    }
    for (int32_t i = 0; i < out->rows_count; i++) {
        out->rows[i] = (struct alert_row){.labels = reader_bytes(r, true)};
        out->rows[i].value = reader_f64(r);
    }
    return !r->failed;
}
