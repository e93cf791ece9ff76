/* lag_sample_core.c - see lag_sample_core.h.
 *
 * A row is a byte of flags, its topic unless the row before has the same, its
 * partition, and its values that are not NULL. The end offset and the lag are
 * stored as distances from their likely values. */
#include "server/lag_history/lag_sample_core.h"

#include "base/crc32c.h"

enum { ROW_HAS_TOPIC = 1 << LAG_VALUES }; /* the lower flags mark NULLs */

/* The likely value, from the earlier values of the row. Sums wrap around. */
static uint64_t lag_guess(const int64_t *values, enum lag_value which)
{
    uint64_t offset =
        values[LAG_OFFSET] == LAG_NULL ? 0 : (uint64_t)values[LAG_OFFSET];

    if (which == LAG_RECORDS) {
        return (uint64_t)values[LAG_END_OFFSET] - offset;
    }
    return which == LAG_END_OFFSET ? offset : 0;
}

void lag_state_begin(struct writer *w, struct str group_id)
{
    writer_bytes(w, true, false, group_id);
}

void lag_row_write(struct writer *w, const struct lag_row *row,
                   const struct lag_row *before)
{
    bool has_topic = before == NULL || !str_eq(before->topic, row->topic);
    unsigned flags = has_topic ? ROW_HAS_TOPIC : 0;

    for (enum lag_value i = 0; i < LAG_VALUES; i++) {
        flags |= row->values[i] == LAG_NULL ? 1U << i : 0;
    }
    writer_u8(w, (uint8_t)flags);
    if (has_topic) {
        writer_bytes(w, true, false, row->topic);
        writer_varlong(w, row->topic_created_at);
    }
    writer_varint(w, row->partition);
    for (enum lag_value i = 0; i < LAG_VALUES; i++) {
        if (row->values[i] != LAG_NULL) {
            writer_varlong(w, (int64_t)((uint64_t)row->values[i] -
                                        lag_guess(row->values, i)));
        }
    }
}

struct lag_rows lag_rows_of(struct str state)
{
    struct lag_rows rows = {0};

    reader_init(&rows.reader, state.ptr, state.len);
    rows.group_id = reader_bytes(&rows.reader, true);
    return rows;
}

bool lag_rows_next(struct lag_rows *rows)
{
    struct reader *r = &rows->reader;
    struct lag_row *row = &rows->row;
    unsigned flags;

    if (reader_left(r) == 0) {
        return false;
    }
    flags = reader_u8(r);
    if ((flags & ROW_HAS_TOPIC) != 0) {
        row->topic = reader_bytes(r, true);
        row->topic_created_at = reader_varlong(r);
    }
    row->partition = reader_varint(r);
    for (enum lag_value i = 0; i < LAG_VALUES; i++) {
        row->values[i] = (flags & (1U << i)) != 0
                             ? LAG_NULL
                             : (int64_t)((uint64_t)reader_varlong(r) +
                                         lag_guess(row->values, i));
    }
    return !r->failed && !str_is_null(row->topic);
}

void lag_change_write(struct writer *w, const struct lag_change *change)
{
    size_t begin = writer_total(w);
    struct str all;

    writer_varlong(w, change->at_ms);
    writer_uvarint(w, (uint32_t)(change->at_ms - change->taken_ms));
    writer_bytes(w, true, false, change->state);
    all = writer_output(w);
    writer_u32(w, crc32c(0, all.ptr + begin, all.len - begin));
}

bool lag_change_read(struct reader *r, struct lag_change *out)
{
    const uint8_t *begin = r->at;
    uint32_t crc;

    out->at_ms = reader_varlong(r);
    out->taken_ms = (int64_t)((uint64_t)out->at_ms - reader_uvarint(r));
    out->state = reader_bytes(r, true);
    out->group_id = lag_rows_of(r->failed ? STR_LIT("") : out->state).group_id;
    crc = r->failed ? 0 : crc32c(0, begin, (size_t)(r->at - begin));
    return reader_u32(r) == crc && !r->failed;
}

int64_t lag_behind_ms(int64_t unread_at, const struct lag_change *change,
                      int64_t at_ms)
{
    int64_t read_ms = at_ms - (change->at_ms - change->taken_ms);

    if (unread_at == LAG_NULL) {
        return LAG_NULL;
    }
    return unread_at <= 0 || unread_at > read_ms ? 0 : read_ms - unread_at;
}

int64_t lag_group_hash(struct str group_id)
{
    return crc32c(0, group_id.ptr, group_id.len) >> 1;
}
