/* audit_batch_core.c - a row's key is its minute, its kind and its texts, each
 * text behind its length. The row's own texts are slices of the key. */
#include "security/audit/audit_batch_core.h"

#include "base/bytes.h"

enum {
    MINUTE_MS = 60000,
    KEY_HEAD_BYTES = 9,
    KEY_BYTES_MAX = KEY_HEAD_BYTES + AUDIT_REASON_BYTES_MAX +
                    AUDIT_FIELDS * (2 + AUDIT_TEXT_BYTES_MAX),
    ROW_EXTRA_BYTES = 256,
};

int audit_pool_of(const struct audit_event *event)
{
    return event->kind == AUDIT_CHANGE &&
                   str_eq(event->request, STR_LIT(AUDIT_SECURITY_REQUEST))
               ? AUDIT_POOL_SECURITY
               : (int)event->kind;
}

/* Each connection has another port, which would keep equal events apart. */
static struct str audit_without_port(struct str address)
{
    const char *colon =
        address.len == 0 ? NULL : memrchr(address.ptr, ':', address.len);
    size_t len = colon == NULL ? 0 : (size_t)(colon - address.ptr);

    if (len > 2 && address.ptr[0] == '[' && colon[-1] == ']') {
        return str_sub(address.ptr + 1, len - 2);
    }
    return len > 0 && memchr(address.ptr, ':', len) == NULL
               ? str_sub(address.ptr, len)
               : address;
}

static struct str audit_write_key(const struct audit_event *event,
                                  int64_t now_ms, char key[KEY_BYTES_MAX])
{
    size_t at = KEY_HEAD_BYTES;

    bytes_put_i64(key, now_ms / MINUTE_MS);
    key[KEY_HEAD_BYTES - 1] = (char)event->kind;
    for (int i = 0; i < AUDIT_FIELDS; i++) {
        struct str text = i == AUDIT_ADDRESS
                              ? audit_without_port(event->address)
                              : event->fields[i];
        size_t max =
            i == AUDIT_REASON ? AUDIT_REASON_BYTES_MAX : AUDIT_TEXT_BYTES_MAX;
        size_t len = MIN(text.len, max);

        bytes_put_i16(key + at, (int16_t)(str_is_null(text) ? -1 : (int)len));
        if (len > 0) {
            memcpy(key + at + 2, text.ptr, len);
        }
        at += 2 + len;
    }
    return str_sub(key, at);
}

static struct audit_row *audit_new_row(struct audit_batch *batch,
                                       enum audit_kind kind, struct str key,
                                       int64_t now_ms)
{
    struct audit_row *row = ARENA_NEW(&batch->arena, struct audit_row);
    const char *at;

    row->key = arena_str(&batch->arena, key);
    row->event.kind = kind;
    row->event.at_ms = now_ms;
    at = row->key.ptr + KEY_HEAD_BYTES;
    for (int i = 0; i < AUDIT_FIELDS; i++) {
        int16_t len = bytes_get_i16(at);

        row->event.fields[i] =
            len < 0 ? STR_NULL : str_sub(at + 2, (size_t)len);
        at += 2 + row->event.fields[i].len;
    }
    *(batch->last == NULL ? &batch->first : &batch->last->next) = row;
    batch->last = row;
    batch->bytes[audit_pool_of(&row->event)] += audit_row_bytes(row);
    map_put(&batch->rows, key, row);
    return row;
}

void audit_batch_add(struct audit_batch *batch, const struct audit_event *event,
                     int64_t now_ms)
{
    size_t limit = event->kind == AUDIT_CHANGE ? AUDIT_BATCH_CHANGE_BYTES
                                               : AUDIT_BATCH_BYTES;
    char bytes[KEY_BYTES_MAX];
    struct str key = audit_write_key(event, now_ms, bytes);
    struct audit_row *row = map_find(&batch->rows, key);

    if (row == NULL && batch->bytes[audit_pool_of(event)] >= limit) {
        struct audit_event rest = {.kind = event->kind,
                                   .reason = STR_LIT(AUDIT_DROPPED)};

        key = audit_write_key(&rest, now_ms, bytes);
        row = map_find(&batch->rows, key);
    }
    if (row == NULL) {
        row = audit_new_row(batch, event->kind, key, now_ms);
    }
    row->event.count++;
}

void audit_batch_clear(struct audit_batch *batch)
{
    map_fini(&batch->rows);
    arena_reset(&batch->arena);
    *batch = (struct audit_batch){0};
}

size_t audit_row_bytes(const struct audit_row *row)
{
    size_t bytes = row->key.len + ROW_EXTRA_BYTES;

    /* Clients choose the texts, and JSON writes some bytes as \uXXXX. */
    for (int i = 0; i < AUDIT_FIELDS; i++) {
        struct str text = row->event.fields[i];

        for (size_t at = 0; at < text.len; at++) {
            unsigned char c = (unsigned char)text.ptr[at];

            bytes += c < ' ' || c > '~' ? 5 : c == '"' || c == '\\';
        }
    }
    return bytes;
}
