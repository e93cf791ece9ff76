/* text.h - text as people save it, on its way to clean UTF-8.
 *
 * Editors, spreadsheets and PowerShell write byte-order marks, UTF-16 and
 * "\r\n". A struct text takes the bytes of a file or a pipe in pieces of any
 * size and gives UTF-8 with "\n" at the end of each line and without a
 * byte-order mark. It keeps at most a few bytes between two pieces.
 *
 * Bytes without a byte-order mark are passed on as they are, whether or not
 * they are UTF-8: text_utf8() tells. UTF-16 that is damaged (half a character)
 * becomes bytes that are not UTF-8, so text_utf8() finds that as well. */
#ifndef BASE_TEXT_H
#define BASE_TEXT_H

#include "base/err.h"
#include "base/str.h"

enum text_form {
    TEXT_UNKNOWN, /* the first bytes decide */
    TEXT_UTF8,    /* or any bytes without a mark */
    TEXT_UTF16_LE,
    TEXT_UTF16_BE,
};

/* Zero is ready for the first byte. */
struct text {
    /* A "\r" without "\n" ends a line too. Right for files that only have
     * lines; where a line is data, "\r" may be part of it. Set it before the
     * first byte. */
    bool cr_ends_line;
    bool keeps_cr; /* line ends stay as they are */
    /* TEXT_UTF8, set before the first byte: nothing is a mark. */
    enum text_form form;
    bool cr;         /* private from here on: the last was "\r" */
    uint16_t high;   /* first half of a UTF-16 pair; 0: none */
    uint8_t held[2]; /* begin of a mark, or half a UTF-16 unit */
    uint8_t held_count;
};

/* Room that text_decode() may need for so many bytes. */
#define TEXT_ROOM(bytes) ((bytes) / 2 * 3 + 8)

/* Decodes the next bytes into out, which has TEXT_ROOM(count) bytes and does
 * not overlap them; gives the number of bytes written. */
size_t text_decode(struct text *text, const void *bytes, size_t count,
                   char *out);
/* Writes the rest after the last byte: out has TEXT_ROOM(0) bytes. */
size_t text_decode_end(struct text *text, char *out);

/* Whether a mark said UTF-16; known after the first line. */
static inline bool text_is_utf16(const struct text *text)
{
    return text->form == TEXT_UTF16_LE || text->form == TEXT_UTF16_BE;
}

/* The length of the UTF-8 character at the begin of text, which is not empty;
 * 0: the bytes there are not UTF-8. */
size_t text_character(struct str text);
/* How many bytes at the begin of text are UTF-8: text.len when all are. */
size_t text_utf8(struct str text);
static inline bool text_is_utf8(struct str text)
{
    return text_utf8(text) == text.len;
}
/* The line, from 1, of the byte at an offset of the text. */
int text_line_at(struct str text, size_t offset);
/* Checks a text that begins at first_line of the file with this name.
 * Errors: ERR_INVALID; why has the name, the line and the remedy. */
MUST_USE enum err text_check_utf8(struct str text, struct str name,
                                  int first_line, struct why *why);
/* Counts the characters of the text. Returns false if it is not UTF-8. */
bool text_count(struct str text, size_t *count);
/* The text after its UTF-8 byte-order mark, if it has one. */
struct str text_without_mark(struct str text);

#endif
