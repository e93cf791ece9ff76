/* streams.h - standard output and error, which escape whatever is printed.
 *
 * Output in a pipe or a CI log ends on a screen too. So main() replaces stdout
 * and stderr with streams that apply base/escape.h to all but newline and tab.
 * No printf() can then forget it. A command whose output is data, and not a
 * report, calls streams_allow_exact(). */
#ifndef BASE_STREAMS_H
#define BASE_STREAMS_H

#include <stdio.h>

/* Replaces stdout and stderr. Call it once, before anything is printed. */
void streams_open(void);
/* From now on stdout passes exact bytes, unless it is a terminal. */
void streams_allow_exact(void);
/* The errno of the last failed write to the escaping stdout, or 0. */
int streams_output_error(void);

/* Sends a sequence of our own, such as a colour, to stdout or stderr. */
void streams_control(FILE *out, const char *sequence);
/* Erases the terminal's current line on stderr, for a progress bar. */
void streams_clear_line(void);
/* Flushes stdout or stderr and returns the stream that it replaced, for a
 * library that drives the terminal. Returns any other stream as it is. */
FILE *streams_unescaped(FILE *out);

#endif
