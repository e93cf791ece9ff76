/* lines.h - the lines of standard input or a file, as clean text.
 *
 * Byte-order marks, UTF-16 and "\r\n" are gone (base/text.h); without a mark
 * all other bytes are as they came. */
#ifndef CLI_LINES_H
#define CLI_LINES_H

#include "base/text.h"
#include "base/why.h"

/* Zero is ready to read. */
struct lines {
    int64_t number; /* of the last line that was taken, from 1 */
    bool over;      /* nothing more comes */
    int fd;         /* borrowed; 0: standard input */
    bool is_csv;    /* so it may be UTF-16 without a mark */
    struct text text;
    char *bytes; /* private from here on; from mem_ */
    size_t capacity;
    size_t begin; /* of the bytes that were not taken yet */
    size_t end;
    size_t searched; /* no line ends before this */
};

/* Takes the next whole line, without its end. False: more must be read, or the
 * input is over. line: valid until the next read. */
MUST_USE bool lines_take(struct lines *lines, struct str *line);
/* For a caller that finds and counts the lines itself: all text that was not
 * taken, valid until the next read; and the removal of its start. */
struct str lines_peek(const struct lines *lines);
void lines_drop(struct lines *lines, size_t bytes);
/* Waits for more input and reads it.
 * Errors: ERR_INVALID (the line `number` is too long), ERR_DISK (the system
 *         cannot read). */
MUST_USE enum err lines_read(struct lines *lines, struct why *why);
/* Whether lines_read() would wait longer than ms. */
bool lines_wait(int ms);
void lines_free(struct lines *lines);

#endif
