/* records_text.c - what is text, and headers as JSON. */
#include "tools/sql/records_text.h"

#include "base/jsonwrite.h"
#include "base/text.h"

enum { WORD_BYTES = 8, BLOCK_BYTES = 64 };

#define EACH_BYTE(byte) (UINT64_C(0x0101010101010101) * (byte))

/* Has a high bit where one of the bytes at the place is NUL, or not ASCII. */
static inline uint64_t text_word(const char *at)
{
    uint64_t word;

    memcpy(&word, at, WORD_BYTES);
    return (word - EACH_BYTE(1)) | word;
}

/* How many bytes at the begin are ASCII and not NUL, to the last word. */
static size_t text_plain(struct str bytes)
{
    size_t at = 0;

    for (; at + BLOCK_BYTES <= bytes.len; at += BLOCK_BYTES) {
        uint64_t found = 0;

        for (size_t i = 0; i < BLOCK_BYTES; i += WORD_BYTES) {
            found |= text_word(bytes.ptr + at + i);
        }
        if ((found & EACH_BYTE(0x80)) != 0) {
            break;
        }
    }
    while (at + WORD_BYTES <= bytes.len &&
           (text_word(bytes.ptr + at) & EACH_BYTE(0x80)) == 0) {
        at += WORD_BYTES;
    }
    /* The rest together with what was looked at before. */
    return bytes.len >= WORD_BYTES && at + WORD_BYTES > bytes.len &&
                   (text_word(bytes.ptr + bytes.len - WORD_BYTES) &
                    EACH_BYTE(0x80)) == 0
               ? bytes.len
               : at;
}

bool records_is_text(struct str bytes)
{
    size_t at = text_plain(bytes);

    while (at < bytes.len) {
        struct str rest = str_sub(bytes.ptr + at, bytes.len - at);
        size_t one = rest.ptr[0] == '\0' ? 0 : text_character(rest);

        if (one == 0) {
            return false;
        }
        at += one;
        if (one == 1 && rest.len > WORD_BYTES) {
            at += text_plain(str_sub(bytes.ptr + at, bytes.len - at));
        }
    }
    return true;
}

void records_write_headers(FILE *out, const struct record *record)
{
    struct record_header header;
    struct reader headers;
    struct json object = JSON_BEGIN(out, JSON_NONE);

    reader_init(&headers, record->headers.ptr, record->headers.len);
    for (int32_t i = 0;
         i < record->headers_count && record_header_next(&headers, &header);
         i++) {
        JSON_ADD(&object, JSON_BYTES(header.key, header.value));
    }
    jsonwrite_end(&object);
}
