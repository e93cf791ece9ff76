/* metrics_write.c - rows, their labels, and the lines that they become.
 *
 * Source: Prometheus, "Exposition formats", text format 0.0.4. */
#include "server/metrics/metrics_private.h"

#include "base/mem.h"
#include "base/must.h"
#include "base/text.h"
#include "server/health/problems.h"

#include <math.h>

enum {
    METRICS_LINES_A_TURN = 2000,
    METRICS_BYTE_ROOM = 5, /* for one byte of a label: \\xff */
};

/* Writes the value of a label; gives its end. A reader gives up the whole page
 * for bytes that are not UTF-8, or are zero. These are written as \xNN, so that
 * two groups never give the same series. */
static char *metrics_put_value(char *at, struct str value)
{
    for (size_t i = 0; i < value.len;) {
        struct str rest = str_sub(value.ptr + i, value.len - i);
        size_t bytes = text_character(rest);

        if (bytes == 0 || *rest.ptr == '\0') {
            at += snprintf(at, METRICS_BYTE_ROOM + 1, "\\\\x%02x",
                           (uint8_t)*rest.ptr);
            i++;
            continue;
        }
        if (*rest.ptr == '\n') {
            at = stpcpy(at, "\\n");
        } else {
            if (*rest.ptr == '"' || *rest.ptr == '\\') {
                *at++ = '\\';
            }
            memcpy(at, rest.ptr, bytes);
            at += bytes;
        }
        i += bytes;
    }
    return at;
}

const char *metrics_labels(struct metrics *m,
                           const struct metrics_label *labels, size_t count,
                           const char *more)
{
    size_t bytes = 3 + (more == NULL ? 0 : strlen(more));
    char *text;
    char *at;

    for (size_t i = 0; i < count; i++) {
        bytes += strlen(labels[i].name) + 4 +
                 METRICS_BYTE_ROOM * labels[i].value.len;
    }
    text = at = arena_raw(&m->arena, bytes);
    for (size_t i = 0; i < count; i++) {
        *at++ = i == 0 ? '{' : ',';
        at = stpcpy(stpcpy(at, labels[i].name), "=\"");
        at = metrics_put_value(at, labels[i].value);
        *at++ = '"';
    }
    at = stpcpy(stpcpy(at, more == NULL ? "" : more), "}");
    must((size_t)(at - text) < bytes);
    return text;
}

double *metrics_add(struct metrics *m, enum metrics_set set, const char *labels)
{
    struct metrics_rows *rows = &m->rows[set];
    size_t width = metrics_tables[set].count;
    double *values;

    /* Alerts have limits of their own, and must not be left out. */
    if (rows->count == PROBLEMS_METRICS_ROWS_MAX && set != METRICS_ALERTS) {
        m->broker[BROKER_LEFT_OUT]++;
        return NULL;
    }
    if (rows->count == rows->capacity) {
        rows->capacity = MAX(rows->capacity * 2, (size_t)16);
        rows->labels = (const char **)mem_realloc(
            (void *)rows->labels, rows->capacity * sizeof(rows->labels[0]));
        rows->values = mem_realloc(rows->values, rows->capacity * width *
                                                     sizeof(rows->values[0]));
    }
    rows->labels[rows->count] = labels;
    values = rows->values + rows->count++ * width;
    memset(values, 0, width * sizeof(*values));
    return values;
}

static void metrics_write_line(const struct metrics *m, FILE *out)
{
    const struct metrics_table *table = &metrics_tables[m->set];
    const struct metrics_rows *rows = &m->rows[m->set];
    const struct metric *metric = &table->metrics[m->metric];
    double value = rows->values[m->row * table->count + m->metric];

    if (m->row == 0 && metric->type != NULL) {
        fprintf(out, "# HELP %s %s\n# TYPE %s %s\n", metric->name,
                metric->about, metric->name, metric->type);
    }
    if (!isnan(value)) {
        fprintf(out, "%s%s%s %.15g\n", metric->name,
                metric->suffix == NULL ? "" : metric->suffix,
                rows->labels[m->row], value);
    }
}

bool metrics_write(struct metrics *m, FILE *out)
{
    for (int lines = 0;
         lines < METRICS_LINES_A_TURN && m->set < METRICS_SETS;) {
        if (m->row < m->rows[m->set].count) {
            metrics_write_line(m, out);
            m->row++;
            lines++;
        } else if (++m->metric < metrics_tables[m->set].count) {
            m->row = 0;
        } else {
            m->set++;
            m->metric = m->row = 0;
        }
    }
    return m->set < METRICS_SETS;
}
