/* decimal.h - compares JSON numbers with each other and with 64-bit floats.
 *
 * Any thread. */
#ifndef BASE_DECIMAL_H
#define BASE_DECIMAL_H

#include "base/str.h"

enum { DECIMAL_BYTES_MAX = 200 }; /* of a number's text, with its NUL */

/* The value 0.DIGITS * 10^exponent, without leading or trailing zeros. */
struct decimal {
    const char *digits; /* in the text; a dot may stand between them */
    int64_t count;      /* without that dot */
    int64_t exponent;
    int sign; /* -1, 0 or 1 */
};

/* text: a JSON number; it may have leading zeros. */
struct decimal decimal_parse(struct str text);
/* Whether the text is a JSON number, and nothing else. */
bool decimal_is_valid(struct str text);

/* Orders two JSON numbers of any length by their exact values, as strcmp()
 * does. 1e2 equals 100, and -0 equals 0. Exponents above 10^17 count as that.
 */
int decimal_compare(struct str a, struct str b);

/* Whether two JSON numbers have exactly the same value. */
static inline bool decimal_equal(struct str a, struct str b)
{
    return decimal_compare(a, b) == 0;
}

/* Prints a finite float with the fewest digits that give the same float. */
void decimal_print_shortest(double number, char out[static DECIMAL_BYTES_MAX]);
/* Faster than printf. A negative number comes as its two's complement. The
 * result points into `room`. */
struct str decimal_print_whole(bool is_negative, uint64_t number,
                               char room[static DECIMAL_BYTES_MAX]);
/* Whether the float that `text` was read as holds all of its digits: the text
 * has at most 17 significant digits, and the float rounds to them. */
bool decimal_fits(struct str text, double number);
/* Whether the text fits, and no text with fewer digits gives the same float. */
bool decimal_is_shortest(struct str text, double number);
/* Whether the float is finite and has so few digits that a script could well
 * have written or computed it, such as 0.1 or 1e20. */
bool decimal_is_round(double number);
/* Whether the text has a form that a printed float would not have, such as 1.50
 * or 1e3. May also be true for other texts of more than 15 characters. */
bool decimal_is_unusual(struct str text);
/* Converts a short number without an exponent, much faster than strtod().
 * Returns false for other numbers. */
bool decimal_read_short(struct str text, double *out);

#endif
