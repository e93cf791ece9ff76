/* input.h - records out of the lines of standard input or a file.
 *
 * A line is a value, KEY SEPARATOR VALUE, or a record in JSON as `consume
 * --json` prints it. A blank line at the end of the input is not a record.
 * Where lines have a structure (--keys, --records, --encode), no blank line is.
 */
#ifndef CLI_INPUT_H
#define CLI_INPUT_H

#include "base/args.h"
#include "tools/cli/lines.h"
#include "tools/client/sender.h"

enum input_form {
    INPUT_VALUES,  /* a line is a value, or KEY SEPARATOR VALUE */
    INPUT_RECORDS, /* a line is a record as `consume --json` prints it */
    INPUT_EITHER,  /* the first line decides ... */
    INPUT_TEXTS,   /* ... for values */
};

struct input {
    enum input_form form;
    struct str separator;                /* null: lines have no keys */
    struct str key;                      /* of every record; null: none */
    const struct record_header *headers; /* of every record */
    size_t header_count;
    /* add() encodes JSON, so "decoded" and "decoded_key" of a record replace
     * its bytes. */
    bool encodes_values;
    bool encodes_keys;
    /* Takes a record, which is valid until it returns. */
    enum err (*add)(void *arg, const struct sender_record *record,
                    struct why *why);
    void *arg;
    struct lines lines;
    struct str topic; /* out, for add(): the record's "topic"; may be null */
    int64_t blank_records; /* out: blank lines that became records */
    struct arena arena; /* private from here on: of the record that is read */
    char *blank; /* blank lines with their ends: records if more follows */
    size_t blank_bytes;
    int64_t blank_count;
};

/* Reads --key, --keys, --header and --records, which the command has. either:
 * without them the first line decides about records in JSON. False: misuse,
 * which it has reported. */
MUST_USE bool input_options(struct input *input, const struct args *args,
                            bool either);
/* One line of the input, without its end.
 * Errors: ERR_INVALID (the line cannot become a record), those of add(). */
MUST_USE enum err input_line(struct input *input, struct str line,
                             struct why *why);
/* A value of the command line: it is not looked at, but for its form. */
MUST_USE enum err input_operand(struct input *input, struct str value,
                                struct why *why);
/* A record with the headers of the command line. Errors: those of add(). */
MUST_USE enum err input_pair(struct input *input, struct str key,
                             struct str value, struct why *why);
/* Whether the line begins as those of `consume --json` do. */
bool input_is_envelope(struct str line);
/* Gives back what was allocated, that of lines too. */
void input_free(struct input *input);

/* The timestamp of a record that names none. */
int64_t input_now_ms(void);

#endif
