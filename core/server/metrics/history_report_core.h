/* history_report_core.h - one broker's share of a sample, as bytes.
 *
 * A report is a head and then lines. It travels between brokers, so a later
 * version must not change these bytes without a new feature level. */
#ifndef HISTORY_HISTORY_REPORT_CORE_H
#define HISTORY_HISTORY_REPORT_CORE_H

#include "server/metrics/history_sample_core.h"
#include "wire/writer.h"

struct history_report_head {
    int64_t run;       /* differs after a restart, when the counters are zero */
    int64_t uptime_ms; /* when the counters were read */
};

struct history_report_line {
    struct history_key key;
    /* The line only says that further lines of its kind were left out. */
    bool is_cut;

    /* HISTORY_TOPIC: the counters of the broker's replicas. */
    struct uuid topic_id;
    int64_t counters[HISTORY_METRICS];

    /* HISTORY_GROUP: the values of the partitions that the broker leads. */
    int32_t partitions; /* that the group reads, on all brokers */
    int32_t led;
    struct history_values values;
};

void history_report_write_head(struct writer *w,
                               const struct history_report_head *head);
void history_report_write_line(struct writer *w,
                               const struct history_report_line *line);
/* Both set r->failed if the bytes are malformed. Names are slices of them. */
struct history_report_head history_report_read_head(struct reader *r);
/* False: the report has ended, or is malformed. */
MUST_USE bool history_report_read_line(struct reader *r,
                                       struct history_report_line *out);

#endif
