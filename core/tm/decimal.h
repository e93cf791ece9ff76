/* decimal.h - compares numbers as JSON writes them with 64-bit floats.
 *
 * Any thread. */
#ifndef TM_DECIMAL_H
#define TM_DECIMAL_H

#include "base/str.h"

enum { DECIMAL_BYTES_MAX = 200 }; /* of a number's text, with its NUL */

/* Whether two JSON numbers have exactly the same value. */
bool decimal_equal(struct str a, struct str b);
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
