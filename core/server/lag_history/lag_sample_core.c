/* lag_sample_core.c - see lag_sample_core.h.
 *
 * A row is a byte of flags, its topic unless the row before has the same, its
 * partition, and its values that are not NULL. The end offset and the lag are
 * stored as distances from their likely values. A state of another kind than a
 * group begins with a null name and its kind. */
#include "server/lag_history/lag_sample_core.h"

#include "base/array.h"
#include "base/crc32c.h"
#include "base/map.h"

/* The lower flags mark NULLs. */
enum { ROW_HAS_TOPIC = 1 << LAG_VALUES, ROW_IS_RESTING = ROW_HAS_TOPIC << 1 };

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

static int64_t lag_distance(int64_t from, int64_t to)
{
    return (int64_t)((uint64_t)to - (uint64_t)from);
}

void lag_row_complete(struct lag_row *row, const int64_t *mark)
{
    int64_t *values = row->values;
    int64_t next = values[LAG_OFFSET];
    int64_t start;
    int64_t end;

    row->is_resting = false;
    if (mark == NULL || mark[LAG_RECORDS] == LAG_NULL) {
        values[LAG_END_OFFSET] = values[LAG_RECORDS] = LAG_NULL;
        values[LAG_LOST] = next != LAG_NULL && next < 0 ? 0 : LAG_NULL;
        values[LAG_UNREAD_AT] = LAG_NULL;
        return;
    }
    start = mark[LAG_OFFSET];
    end = (int64_t)((uint64_t)start + (uint64_t)mark[LAG_RECORDS]);
    if (next < start) { /* also without an offset */
        values[LAG_UNREAD_AT] = mark[LAG_UNREAD_AT];
    }
    next = next == LAG_NULL ? start : next;
    values[LAG_END_OFFSET] = mark[LAG_END_OFFSET];
    values[LAG_RECORDS] = end <= next ? 0 : lag_distance(next, end);
    values[LAG_LOST] =
        start <= next || next < 0 ? 0 : lag_distance(next, start);
    if (end <= next) {
        values[LAG_UNREAD_AT] = 0;
    }
}

void lag_state_begin(struct writer *w, struct str group_id)
{
    lag_state_begin_kind(w, LAG_GROUP, group_id);
}

void lag_state_begin_kind(struct writer *w, enum lag_kind kind, struct str name)
{
    if (kind != LAG_GROUP) {
        writer_bytes(w, true, true, STR_NULL);
        writer_u8(w, (uint8_t)kind);
    }
    writer_bytes(w, true, false, name);
}

void lag_row_write(struct writer *w, const struct lag_row *row,
                   const struct lag_row *before)
{
    bool has_topic = before == NULL || !str_eq(before->topic, row->topic);
    unsigned flags = (has_topic ? ROW_HAS_TOPIC : 0U) |
                     (row->is_resting ? ROW_IS_RESTING : 0U);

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
    struct reader *r = &rows.reader;

    reader_init(r, state.ptr, state.len);
    rows.group_id = reader_bytes_nullable(r, true);
    if (str_is_null(rows.group_id)) {
        uint8_t kind = reader_u8(r);

        rows.group_id = reader_bytes(r, true);
        if (kind == LAG_GROUP || kind >= LAG_KINDS) {
            reader_fail(r);
        }
        rows.kind = r->failed ? LAG_GROUP : (enum lag_kind)kind;
    }
    rows.key = str_sub(state.ptr, state.len - reader_left(r));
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
    row->is_resting = (flags & ROW_IS_RESTING) != 0;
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
    struct lag_rows rows;
    uint32_t crc;

    out->at_ms = reader_varlong(r);
    out->taken_ms = (int64_t)((uint64_t)out->at_ms - reader_uvarint(r));
    out->state = reader_bytes(r, true);
    rows = lag_rows_of(r->failed ? STR_LIT("") : out->state);
    out->kind = rows.kind;
    out->group_id = rows.group_id;
    crc = r->failed ? 0 : crc32c(0, begin, (size_t)(r->at - begin));
    return reader_u32(r) == crc && !r->failed && !rows.reader.failed;
}

bool lag_changes_cut(struct str changes, int64_t from_ms, int64_t to_ms,
                     struct writer *out)
{
    struct map firsts = {0}; /* key -> the state that holds at from_ms */
    struct lag_change change;
    struct reader r;
    bool is_good = true;

    reader_init(&r, changes.ptr, changes.len);
    while (is_good && reader_left(&r) > 0) {
        is_good = lag_change_read(&r, &change);
        if (is_good && change.at_ms <= from_ms) {
            (void)map_put(&firsts, lag_rows_of(change.state).key,
                          (void *)(uintptr_t)change.state.ptr);
        }
    }
    reader_init(&r, changes.ptr, changes.len);
    while (is_good && reader_left(&r) > 0 && lag_change_read(&r, &change)) {
        struct str key = lag_rows_of(change.state).key;

        if (change.at_ms > from_ms
                ? change.at_ms <= to_ms
                : key.len < change.state.len &&
                      map_find(&firsts, key) == change.state.ptr) {
            lag_change_write(out, &change);
        }
    }
    map_fini(&firsts);
    return is_good;
}

void lag_copy_begin(struct writer *w, const struct lag_copy *copy)
{
    writer_bool(w, copy->is_compact);
    writer_uvarlong(w, copy->count);
    for (size_t i = 0; i < copy->count; i++) {
        writer_varlong(w, copy->spans[i].first_ms);
        writer_varlong(w, copy->spans[i].last_ms);
        writer_varlong(w, copy->spans[i].every_ms);
    }
}

bool lag_copy_read(struct str bytes, struct arena *arena, struct lag_copy *out)
{
    struct lag_change change;
    struct reader r;
    uint64_t count;

    reader_init(&r, bytes.ptr, bytes.len);
    *out = (struct lag_copy){.is_compact = reader_bool(&r)};
    count = reader_uvarlong(&r);
    while (out->count < count && !r.failed) {
        struct lag_copy_span *span =
            ARRAY_PUSH_LEAN(arena, out->spans, out->count);

        span->first_ms = reader_varlong(&r);
        span->last_ms = reader_varlong(&r);
        span->every_ms = reader_varlong(&r);
    }
    out->changes = str_sub(r.at, reader_left(&r));
    while (reader_left(&r) > 0) {
        if (!lag_change_read(&r, &change)) {
            return false;
        }
    }
    return count > 0 && !r.failed;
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

int64_t lag_state_hash(enum lag_kind kind, struct str name)
{
    return ((int64_t)kind << 31) + (crc32c(0, name.ptr, name.len) >> 1);
}
