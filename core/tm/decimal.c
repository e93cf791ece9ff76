/* decimal.c - compares numbers as JSON writes them with 64-bit floats. */
#include "tm/decimal.h"

#include "base/must.h"
#include <math.h>
#include <stdio.h>
#include <stdlib.h>

enum {
    DECIMAL_SAFE_DIGITS = 15,  /* every float holds this many */
    DECIMAL_FLOAT_DIGITS = 17, /* this many identify every float */
    DECIMAL_ROUND_DIGITS = 10,
};

/* The value 0.DIGITS * 10^exponent, without leading or trailing zeros. */
struct decimal {
    char digits[DECIMAL_BYTES_MAX];
    int count;
    long long exponent;
    bool is_negative;
};

static struct decimal decimal_parse(struct str text)
{
    struct decimal out = {0};
    char copy[DECIMAL_BYTES_MAX];
    const char *at = copy;
    bool is_fraction = false;

    must(str_copy(text, copy, sizeof(copy)));
    out.is_negative = *at == '-';
    for (at += out.is_negative; *at != '\0' && (*at | 0x20) != 'e'; at++) {
        if (*at == '.') {
            is_fraction = true;
        } else if (*at == '0' && out.count == 0) {
            out.exponent -= is_fraction;
        } else {
            out.digits[out.count++] = *at;
            out.exponent += !is_fraction;
        }
    }
    if (*at != '\0') {
        long long given = strtoll(at + 1, NULL, 10);

        out.exponent += MAX(MIN(given, INT64_MAX / 2), INT64_MIN / 2);
    }
    while (out.count > 0 && out.digits[out.count - 1] == '0') {
        out.count--;
    }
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

bool decimal_equal(struct str a, struct str b)
{
    struct decimal left = decimal_parse(a);
    struct decimal right = decimal_parse(b);

    return left.count == right.count &&
           (left.count == 0 ||
            (left.is_negative == right.is_negative &&
             left.exponent == right.exponent &&
             memcmp(left.digits, right.digits, (size_t)left.count) == 0));
}

static void decimal_print(double number, int digits,
                          char out[static DECIMAL_BYTES_MAX])
{
    int bytes = snprintf(out, DECIMAL_BYTES_MAX, "%.*g", digits, number);

    must(bytes < DECIMAL_BYTES_MAX);
}

bool decimal_fits(struct str text, double number)
{
    int digits = decimal_parse(text).count;
    char printed[DECIMAL_BYTES_MAX];

    if (!isfinite(number) || digits > DECIMAL_FLOAT_DIGITS) {
        return false;
    }
    decimal_print(number, digits, printed);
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
    int digits = decimal_parse(text).count;

    return decimal_fits(text, number) &&
           (digits <= 1 || !decimal_survives(number, digits - 1));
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
