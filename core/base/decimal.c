/* decimal.c - compares JSON numbers with each other and with 64-bit floats. */
#include "base/decimal.h"

#include "base/jsonscan.h"
#include "base/must.h"
#include <math.h>
#include <stdio.h>
#include <stdlib.h>

enum {
    DECIMAL_SAFE_DIGITS = 15,  /* every float holds this many */
    DECIMAL_FLOAT_DIGITS = 17, /* this many identify every float */
    DECIMAL_ROUND_DIGITS = 10,
};

#define DECIMAL_EXPONENT_MAX INT64_C(100000000000000000)

bool decimal_is_valid(struct str text)
{
    struct jsonscan scan = {.at = text.ptr, .end = text.ptr + text.len};
    struct jsonscan_value value;

    return jsonscan_read(&scan, &value) && value.kind == JSONSCAN_NUMBER &&
           value.text.len == text.len;
}

/* at: behind the "e". */
static int64_t decimal_parse_exponent(const char *at, const char *end)
{
    bool is_negative = at < end && *at == '-';
    int64_t exponent = 0;

    for (at += at < end && (*at == '-' || *at == '+'); at < end; at++) {
        exponent = MIN(exponent * 10 + (*at - '0'), DECIMAL_EXPONENT_MAX);
    }
    return is_negative ? -exponent : exponent;
}

struct decimal decimal_parse(struct str text)
{
    const char *end = text.ptr + text.len;
    bool is_negative = text.len > 0 && text.ptr[0] == '-';
    const char *at = text.ptr + is_negative;
    struct decimal out = {0};
    bool is_fraction = false;
    int64_t taken = 0;

    for (; at < end && (*at | 0x20) != 'e'; at++) {
        if (*at == '.') {
            is_fraction = true;
        } else if (*at == '0' && taken == 0) {
            out.exponent -= is_fraction;
        } else {
            out.digits = taken++ == 0 ? at : out.digits;
            out.count = *at == '0' ? out.count : taken;
            out.exponent += !is_fraction;
        }
    }
    if (at < end) {
        out.exponent += decimal_parse_exponent(at + 1, end);
    }
    out.sign = out.count == 0 ? 0 : is_negative ? -1 : 1;
    return out;
}

/* The digits and the power of ten are both exact as floats. So the division
 * rounds only once, and gives the same float as strtod(). */
bool decimal_read_short(struct str text, double *out)
{
    size_t sign = text.ptr[0] == '-';
    bool is_fraction = false;
    int64_t digits = 0;
    int64_t scale = 1;

    if (text.len - sign > DECIMAL_SAFE_DIGITS) {
        return false;
    }
    for (size_t i = sign; i < text.len; i++) {
        if (text.ptr[i] == '.') {
            is_fraction = true;
        } else if ((text.ptr[i] | 0x20) == 'e') {
            return false;
        } else {
            digits = digits * 10 + (text.ptr[i] - '0');
            scale *= is_fraction ? 10 : 1;
        }
    }
    *out = (double)digits / (double)(sign != 0 ? -scale : scale);
    return true;
}

static int decimal_compare_sizes(struct decimal a, struct decimal b)
{
    if (a.exponent != b.exponent) {
        return a.exponent < b.exponent ? -1 : 1;
    }
    for (int64_t i = 0; i < MIN(a.count, b.count); i++) {
        a.digits += *a.digits == '.';
        b.digits += *b.digits == '.';
        if (*a.digits != *b.digits) {
            return *a.digits - *b.digits;
        }
        a.digits++;
        b.digits++;
    }
    return (a.count > b.count) - (a.count < b.count);
}

int decimal_compare(struct str a, struct str b)
{
    struct decimal left = decimal_parse(a);
    struct decimal right = decimal_parse(b);

    if (left.sign != right.sign || left.sign == 0) {
        return left.sign - right.sign;
    }
    return left.sign * decimal_compare_sizes(left, right);
}

static void decimal_print(double number, int digits,
                          char out[static DECIMAL_BYTES_MAX])
{
    int bytes = snprintf(out, DECIMAL_BYTES_MAX, "%.*g", digits, number);

    must(bytes < DECIMAL_BYTES_MAX);
}

bool decimal_fits(struct str text, double number)
{
    int64_t digits = decimal_parse(text).count;
    char printed[DECIMAL_BYTES_MAX];

    if (!isfinite(number) || digits > DECIMAL_FLOAT_DIGITS) {
        return false;
    }
    decimal_print(number, (int)digits, printed);
    return decimal_equal(text, str_of(printed));
}

/* Whether the float survives being printed with so many digits. */
static bool decimal_survives(double number, int digits)
{
    char printed[DECIMAL_BYTES_MAX];

    decimal_print(number, digits, printed);
    return strtod(printed, NULL) == number;
}

bool decimal_is_shortest(struct str text, double number)
{
    int64_t digits = decimal_parse(text).count;

    return decimal_fits(text, number) &&
           (digits <= 1 || !decimal_survives(number, (int)digits - 1));
}

void decimal_print_shortest(double number, char out[static DECIMAL_BYTES_MAX])
{
    int digits = 1;

    while (digits < DECIMAL_FLOAT_DIGITS && !decimal_survives(number, digits)) {
        digits++;
    }
    decimal_print(number, digits, out);
}

bool decimal_is_round(double number)
{
    return isfinite(number) && decimal_survives(number, DECIMAL_ROUND_DIGITS);
}

bool decimal_is_unusual(struct str text)
{
    static const char tiny[] = "0.0000"; /* printed with an exponent */
    size_t sign = text.ptr[0] == '-';

    if (text.len > DECIMAL_SAFE_DIGITS) {
        return true;
    }
    for (size_t i = 0; i < text.len; i++) {
        if ((text.ptr[i] | 0x20) == 'e') {
            return true;
        }
    }
    return (text.len > 2 && text.ptr[text.len - 1] == '0' &&
            text.ptr[text.len - 2] != '.') ||
           (text.len - sign >= strlen(tiny) &&
            memcmp(text.ptr + sign, tiny, strlen(tiny)) == 0);
}

struct str decimal_print_whole(bool is_negative, uint64_t number,
                               char room[static DECIMAL_BYTES_MAX])
{
    char *end = room + DECIMAL_BYTES_MAX;
    char *at = end;

    number = is_negative ? -number : number;
    do {
        *--at = (char)('0' + number % 10);
        number /= 10;
    } while (number > 0);
    if (is_negative) {
        *--at = '-';
    }
    return str_sub(at, (size_t)(end - at));
}
