/* reason_core.c - see reason_core.h.
 *
 * A reason may quote a part of a field, so texts are compared in pieces: any 4
 * digits or 6 letters in a row, and shorter numbers and words as a whole. */
#include "plugin/host/reason_core.h"

#include "base/map.h"
#include "plugin/format/schema_header_core.h"
#include "plugin/host/message.h"
#include "plugin/tm/tm_fate.h"
#include "wire/record_edit.h"

enum { REASON_DIGITS = 4, REASON_LETTERS = 6, REASON_PIECES_MAX = 4096 };

struct reason_scan {
    struct str text;
    size_t at;
    size_t run; /* the digits or letters in a row before `at` */
    char piece[REASON_LETTERS];
};

static int reason_lower(char byte)
{
    return byte >= 'A' && byte <= 'Z' ? byte - 'A' + 'a' : (uint8_t)byte;
}

/* The length of the pieces that have this byte; 0: it separates them. */
static size_t reason_width(struct str text, size_t at)
{
    int byte = at < text.len ? reason_lower(text.ptr[at]) : 0;

    if (byte >= '0' && byte <= '9') {
        return REASON_DIGITS;
    }
    return byte > INT8_MAX || (byte >= 'a' && byte <= 'z') ? REASON_LETTERS : 0;
}

/* out: in lower case; valid until the next call. */
static bool reason_next_piece(struct reason_scan *scan, struct str *out)
{
    while (scan->at < scan->text.len) {
        size_t width = reason_width(scan->text, scan->at++);
        size_t len = MIN(scan->run + 1, width);
        bool is_last = reason_width(scan->text, scan->at) != width;

        scan->run = is_last ? 0 : len;
        if (len > 0 && (is_last || len == width)) {
            for (size_t i = 0; i < len; i++) {
                scan->piece[i] =
                    (char)reason_lower(scan->text.ptr[scan->at - len + i]);
            }
            *out = str_sub(scan->piece, len);
            return true;
        }
    }
    return false;
}

static bool reason_is_in(const struct record_header *header)
{
    return str_eq(header->key, STR_LIT("tidemark.dlq.reason")) ||
           str_eq(header->key, STR_LIT("__dlq.errors.message"));
}

/* Gives each piece of the record's reasons a count of 0. */
static void reason_list_pieces(const struct record *record, struct map *lost,
                               struct arena *arena)
{
    struct record_header header;
    struct reader in;
    struct str piece;

    reader_init(&in, record->headers.ptr, record->headers.len);
    while (reader_left(&in) > 0 && record_header_next(&in, &header)) {
        struct reason_scan scan = {.text = header.value};

        while (reason_is_in(&header) && map_count(lost) < REASON_PIECES_MAX &&
               reason_next_piece(&scan, &piece)) {
            if (map_find(lost, piece) == NULL) {
                (void)map_put(lost, piece, ARENA_NEW(arena, int64_t));
            }
        }
    }
}

static void reason_count_text(struct map *lost, struct str text, int step)
{
    struct reason_scan scan = {.text = text};
    struct str piece;

    while (reason_next_piece(&scan, &piece)) {
        int64_t *count = map_find(lost, piece);

        if (count != NULL) {
            *count += step;
        }
    }
}

static void reason_count(struct map *lost, const struct record *record,
                         int step)
{
    struct record_header header;
    struct reader in;

    reason_count_text(lost, record->value, step);
    reader_init(&in, record->headers.ptr, record->headers.len);
    while (reader_left(&in) > 0 && record_header_next(&in, &header)) {
        if (!reason_is_in(&header) &&
            !str_eq(header.key, STR_LIT(CHAIN_MARK))) {
            reason_count_text(lost, header.value, step);
        }
    }
}

/* Whether a reason would spell the fields of this value in another way: it is
 * binary, as it may be with a schema in a header, or has Unicode escapes. */
static bool reason_cannot_compare(const struct record *record)
{
    struct str value = record->value;
    int first = value.len == 0 ? ' ' : (uint8_t)value.ptr[0];

    return first < ' ' || first > '~' ||
           !str_is_null(schema_header_find(record, SCHEMA_VALUE).value) ||
           (value.len > 0 && memmem(value.ptr, value.len, "\\u", 2) != NULL);
}

/* lost: NULL hides every text. */
static struct str reason_show(struct str reason, const struct map *lost,
                              struct arena *arena)
{
    struct message message = message_split(reason);
    struct reason_scan scan = {.text = message.text};
    bool quotes = lost == NULL;
    struct str piece;

    /* A quoted text can pose as a place. */
    for (size_t i = 0; i < message.file.len; i++) {
        if (reason_width(message.file, i) == 0 &&
            strchr("/._-", message.file.ptr[i]) == NULL) {
            scan.text = reason;
        }
    }
    while (!quotes && reason_next_piece(&scan, &piece)) {
        const int64_t *count = map_find(lost, piece);

        quotes = count == NULL || *count > 0;
    }
    return quotes
               ? arena_printf(arena, "%.*sthe reason could quote masked data",
                              (int)(reason.len - scan.text.len), reason.ptr)
               : reason;
}

static void reason_rewrite(struct record *record, const struct map *lost,
                           struct arena *arena)
{
    struct record_header header;
    struct writer out;
    struct reader in;

    writer_init(&out, arena, record->headers.len);
    reader_init(&in, record->headers.ptr, record->headers.len);
    while (reader_left(&in) > 0 && record_header_next(&in, &header)) {
        if (reason_is_in(&header) && header.value.len > 0) {
            header.value = reason_show(header.value, lost, arena);
        }
        record_edit_write_header(&out, &header);
    }
    record->headers = writer_output(&out);
}

void reason_hide(const struct record *whole, struct record *masked,
                 struct arena *arena)
{
    struct arena counts = {0};
    struct map lost = {0};

    if (masked->headers.len == 0) {
        return;
    }
    reason_list_pieces(masked, &lost, &counts);
    if (map_count(&lost) > 0) {
        bool hides_all = !str_eq(whole->value, masked->value) &&
                         reason_cannot_compare(whole);

        reason_count(&lost, whole, 1);
        reason_count(&lost, masked, -1);
        reason_rewrite(masked, hides_all ? NULL : &lost, arena);
    }
    map_fini(&lost);
    arena_reset(&counts);
}

struct str reason_last_mark(const struct record *record)
{
    struct str mark = STR_NULL;
    struct record_header header;
    struct reader in;

    reader_init(&in, record->headers.ptr, record->headers.len);
    for (int32_t i = 0;
         i < record->headers_count && record_header_next(&in, &header); i++) {
        if (str_eq(header.key, STR_LIT(CHAIN_MARK))) {
            mark = str_is_null(header.value) ? STR_LIT("") : header.value;
        }
    }
    return mark;
}

bool reason_is_withheld(const struct record *record)
{
    struct str mark = reason_last_mark(record);

    return !str_is_null(mark) && !str_is_null(record->value) &&
           str_eq(mark, record->value);
}

bool reason_is_old_null(const struct record *record)
{
    struct str redact = STR_LIT("cannot redact the value: ");
    struct str mark =
        str_is_null(record->value) ? reason_last_mark(record) : STR_NULL;

    return str_eq(mark, STR_LIT(REASON_DECODE_FAILED)) ||
           str_eq(mark, STR_LIT(REASON_ON_FETCH_FAILED)) ||
           str_eq(str_sub(mark.ptr, MIN(mark.len, redact.len)), redact);
}
