/* avro_logical_core.c - writes Avro's decimals and UUIDs as text. */
#include "plugin/format/avro_logical_core.h"

#include "base/must.h"

static struct str avro_uuid_text(struct str bytes, char *into)
{
    static const char digits[] = "0123456789abcdef";
    size_t count = 0;

    for (size_t i = 0; i < bytes.len; i++) {
        if (i == 4 || i == 6 || i == 8 || i == 10) {
            into[count++] = '-';
        }
        into[count++] = digits[(uint8_t)bytes.ptr[i] >> 4];
        into[count++] = digits[(uint8_t)bytes.ptr[i] & 15];
    }
    return str_sub(into, count);
}

/* Divides a big-endian number by ten, and returns the remainder. */
static unsigned avro_divide(uint8_t *number, size_t count)
{
    unsigned rest = 0;

    for (size_t i = 0; i < count; i++) {
        rest = rest << 8 | number[i];
        number[i] = (uint8_t)(rest / 10);
        rest %= 10;
    }
    return rest;
}

struct str avro_decimal_text(struct str bytes, int scale,
                             char into[AVRO_LOGICAL_TEXT_BYTES])
{
    bool is_negative = bytes.len > 0 && (uint8_t)bytes.ptr[0] >= 0x80;
    uint8_t size[AVRO_DECIMAL_BYTES_MAX]; /* the absolute value */
    unsigned carry = is_negative;
    size_t zeros = 0;
    char *end = into + (AVRO_LOGICAL_TEXT_BYTES - AVRO_SCALE_MAX);
    char *at = end; /* the digits are written backwards */

    must(bytes.len <= sizeof(size));
    for (size_t i = bytes.len; i-- > 0; carry >>= 8) {
        carry += (uint8_t)(is_negative ? ~bytes.ptr[i] : bytes.ptr[i]);
        size[i] = (uint8_t)carry;
    }
    for (int digits = 0; digits <= MAX(scale, 0) || zeros < bytes.len;
         digits++) {
        if (digits == scale && scale > 0) {
            *--at = '.';
        }
        *--at = (char)('0' + avro_divide(size + zeros, bytes.len - zeros));
        while (zeros < bytes.len && size[zeros] == 0) {
            zeros++;
        }
    }
    for (; scale < 0 && *at != '0'; scale++) {
        *end++ = '0';
    }
    if (is_negative) {
        *--at = '-';
    }
    return str_sub(at, (size_t)(end - at));
}

struct str avro_logical_text(const struct avro_type *type, struct str bytes,
                             char into[AVRO_LOGICAL_TEXT_BYTES])
{
    return type->logical == AVRO_UUID
               ? avro_uuid_text(bytes, into)
               : avro_decimal_text(bytes, type->scale, into);
}
