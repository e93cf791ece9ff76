/* history_report_core.c - see history_report_core.h. */
#include "server/metrics/history_report_core.h"

void history_report_write_head(struct writer *w,
                               const struct history_report_head *head)
{
    writer_i64(w, head->run);
    writer_i64(w, head->uptime_ms);
}

struct history_report_head history_report_read_head(struct reader *r)
{
    struct history_report_head head = {.run = reader_i64(r)};

    head.uptime_ms = reader_i64(r);
    if (head.uptime_ms < 0) {
        reader_fail(r);
    }
    return head;
}

void history_report_write_line(struct writer *w,
                               const struct history_report_line *line)
{
    writer_bool(w, line->key.kind == HISTORY_GROUP);
    writer_bool(w, line->is_cut);
    if (line->is_cut) {
        return;
    }
    writer_bytes(w, true, false, line->key.topic);
    if (line->key.kind == HISTORY_TOPIC) {
        writer_uuid(w, line->topic_id);
        for (int i = 0; i < HISTORY_METRICS; i++) {
            writer_uvarlong(w, (uint64_t)line->counters[i]);
        }
        return;
    }
    writer_bytes(w, true, false, line->key.group_id);
    writer_varint(w, line->partitions);
    writer_varint(w, line->led);
    for (int i = 0; i < HISTORY_METRICS; i++) {
        writer_f64(w, (double)line->values.of[i]);
    }
}

bool history_report_read_line(struct reader *r, struct history_report_line *out)
{
    if (r->failed || reader_left(r) == 0) {
        return false;
    }
    *out = (struct history_report_line){
        .key.kind = reader_bool(r) ? HISTORY_GROUP : HISTORY_TOPIC};
    out->is_cut = reader_bool(r);
    if (out->is_cut) {
        return !r->failed;
    }
    out->key.topic = reader_bytes(r, true);
    if (out->key.kind == HISTORY_TOPIC) {
        out->topic_id = reader_uuid(r);
        for (int i = 0; i < HISTORY_METRICS; i++) {
            out->counters[i] = (int64_t)(reader_uvarlong(r) & INT64_MAX);
        }
        return !r->failed;
    }
    out->key.group_id = reader_bytes(r, true);
    out->partitions = reader_varint(r);
    out->led = reader_varint(r);
    for (int i = 0; i < HISTORY_METRICS; i++) {
        out->values.of[i] = (float)reader_f64(r);
    }
    return !r->failed;
}
