/* input.c - records out of the lines of standard input or a file.
 *
 * Blank lines are kept until another line follows: those at the end of the
 * input are not records. */
#include "tools/cli/input.h"
#include "base/mem.h"
#include "io/loop/cluster_time.h"
#include "tools/cli/record_json.h"
#include <stdio.h>

enum { INPUT_BLANK_BYTES = 64 << 10 };

int64_t input_now_ms(void)
{
    return cluster_time_now_ms();
}

/* Hands a record on. */
static enum err input_add(struct input *input, struct sender_record *record,
                          struct why *why)
{
    record->line = input->lines.number - input->blank_count;
    return input->add(input->arg, record, why);
}

enum err input_pair(struct input *input, struct str key, struct str value,
                    struct why *why)
{
    struct sender_record out = {
        .record = {.timestamp = input_now_ms(),
                   .key = key,
                   .value = value,
                   .headers = input->headers,
                   .headers_count = (int32_t)input->header_count},
        .partition = -1,
    };

    return input_add(input, &out, why);
}

/* A record with the key and the headers of the command line.
 * Errors: ERR_INVALID (no separator), and those of add(). */
static enum err input_value(struct input *input, struct str line,
                            struct why *why)
{
    struct str key = input->key;

    if (!str_is_null(input->separator)) {
        const char *at = memmem(line.ptr, line.len, input->separator.ptr,
                                input->separator.len);

        if (at == NULL) {
            return why_set(why, ERR_INVALID,
                           "no separator \"%s\" between key and value in "
                           "\"%.*s\"",
                           str_eq(input->separator, STR_LIT("\t"))
                               ? "\\t"
                               : input->separator.ptr,
                           (int)MIN(line.len, 60u), line.ptr);
        }
        key = str_sub(line.ptr, (size_t)(at - line.ptr));
        at += input->separator.len;
        line = str_sub(at, line.len - (size_t)(at - line.ptr));
        if (input->encodes_values) { /* `consume` prints null as nothing */
            key = key.len == 0 ? STR_NULL : key;
            line = line.len == 0 ? STR_NULL : line;
        }
    }
    return input_pair(input, key, line, why);
}

/* A record in JSON; the headers of the command line come behind its own.
 * Errors: ERR_INVALID, and those of add(). */
static enum err input_json(struct input *input, struct str line,
                           struct why *why)
{
    struct sender_record out;
    struct record_json in;
    struct record_header *headers;
    size_t count;
    enum err err;

    arena_reset(&input->arena);
    err = record_json_read(line, &input->arena, &in, why);
    if (err) {
        return err;
    }
    out =
        (struct sender_record){.record = in.record, .partition = in.partition};
    if (input->encodes_values && !str_is_null(in.decoded)) {
        out.record.value = in.decoded;
    }
    if (input->encodes_keys && !str_is_null(in.decoded_key)) {
        out.record.key = in.decoded_key;
    }
    if (!in.has_timestamp) {
        out.record.timestamp = input_now_ms();
    }
    if (input->header_count > 0) {
        count = (size_t)in.record.headers_count;
        headers = arena_array(&input->arena, count + input->header_count,
                              sizeof(*headers));
        for (size_t i = 0; i < count + input->header_count; i++) {
            headers[i] =
                i < count ? in.record.headers[i] : input->headers[i - count];
        }
        out.record.headers = headers;
        out.record.headers_count += (int32_t)input->header_count;
    }
    input->topic = in.topic;
    err = input_add(input, &out, why);
    input->topic = STR_NULL;
    return err;
}

bool input_is_envelope(struct str line)
{
    static const struct str begin = {"{\"topic\":", 9};
    static const struct str offset = {"\"offset\":", 9};

    return line.len > begin.len &&
           memcmp(line.ptr, begin.ptr, begin.len) == 0 &&
           memmem(line.ptr, line.len, offset.ptr, offset.len) != NULL;
}

/* Whether a line comes from `consume --json`, also where it is damaged. partly:
 * set to whether it is a record with fewer members. */
static bool input_is_printed(struct input *input, struct str line, bool *partly)
{
    struct record_json in = {.complete = false};
    bool readable;

    *partly = false;
    if (line.len == 0 || line.ptr[0] != '{') {
        return false;
    }
    if (input_is_envelope(line)) {
        return true;
    }
    arena_reset(&input->arena);
    readable = record_json_read(line, &input->arena, &in, NULL) == ERR_NONE;
    *partly = readable && !in.complete;
    return in.complete;
}

/* With --json the first line decides whether the lines are records of `consume
 * --json`. Where it is not one, a record among the others is an error: somebody
 * has mixed outputs. Errors: ERR_INVALID. */
static enum err input_decide(struct input *input, struct str line,
                             struct why *why)
{
    bool partly;

    if (input->form == INPUT_EITHER) {
        input->form = input_is_printed(input, line, &partly) ? INPUT_RECORDS
                                                             : INPUT_TEXTS;
        if (partly) {
            fputs("tidemark: each line becomes a value as it is; with "
                  "--records its key, value and headers are taken apart\n",
                  stderr);
        }
    } else if (input->form == INPUT_TEXTS && line.len > 0 &&
               line.ptr[0] == '{' &&
               memmem(line.ptr, line.len, "\"offset\"", 8) != NULL &&
               input_is_printed(input, line, &partly)) {
        return why_set(why, ERR_INVALID,
                       "this is a record of `consume --json`, but the first "
                       "line is not; with --records all lines must be");
    }
    return ERR_NONE;
}

static bool input_is_blank(struct str line)
{
    for (size_t i = 0; i < line.len; i++) {
        if (line.ptr[i] != ' ' && line.ptr[i] != '\t') {
            return false;
        }
    }
    return true;
}

/* Makes records of the blank lines that were kept. */
static enum err input_blanks(struct input *input, struct why *why)
{
    const char *at = input->blank;
    const char *end = at + input->blank_bytes;
    enum err err = ERR_NONE;

    while (!err && at < end) {
        const char *next = memchr(at, '\n', (size_t)(end - at));

        err = input_value(input, str_sub(at, (size_t)(next - at)), why);
        at = next + 1;
        input->blank_count--;
        input->blank_records++;
    }
    input->blank_bytes = 0;
    input->blank_count = 0;
    return err;
}

/* Keeps a blank line until another one follows. */
static enum err input_keep(struct input *input, struct str line,
                           struct why *why)
{
    enum err err = ERR_NONE;

    if (input->blank_bytes + line.len + 1 > INPUT_BLANK_BYTES) {
        err = input_blanks(input, why);
    }
    input->blank = mem_realloc(input->blank, input->blank_bytes + line.len + 1);
    memcpy(input->blank + input->blank_bytes, line.ptr, line.len);
    input->blank_bytes += line.len + 1;
    input->blank_count++;
    input->blank[input->blank_bytes - 1] = '\n';
    return err;
}

/* Whether the input is text with the line ends of old Macs: one line, with a
 * "\r" at its end and others in it. */
static bool input_is_mac(const struct input *input, struct str line)
{
    return input->lines.number == 1 && input->lines.over && line.len > 1 &&
           line.ptr[line.len - 1] == '\r' &&
           memchr(line.ptr, '\r', line.len - 1) != NULL &&
           text_utf8(line) == line.len;
}

enum err input_line(struct input *input, struct str line, struct why *why)
{
    bool keys = !str_is_null(input->separator);
    enum err err;

    if (text_is_utf16(&input->lines.text) && text_utf8(line) < line.len) {
        return why_set(why, ERR_INVALID,
                       "the input begins like UTF-16, but this is not; save "
                       "the text as UTF-8, or write binary values as "
                       "value_base64 with --records");
    }
    if (input_is_mac(input, line)) {
        return why_set(why, ERR_INVALID,
                       "the lines end with \"\\r\", as on old Macs; convert "
                       "them with tr '\\r' '\\n'");
    }
    if (input_is_blank(line) &&
        !(keys && memmem(line.ptr, line.len, input->separator.ptr,
                         input->separator.len) != NULL)) {
        return keys || input->encodes_values || input->form == INPUT_RECORDS
                   ? ERR_NONE
                   : input_keep(input, line, why);
    }
    err = input_decide(input, line, why);
    if (!err && input->form == INPUT_RECORDS) {
        input->blank_count = 0; /* those before the first record are none */
        return input_json(input, line, why);
    }
    if (!err) {
        err = input_blanks(input, why);
    }
    return err ? err : input_value(input, line, why);
}

/* "\t" is a tab: shells make it hard to type one. */
static struct str input_separator(const char *text)
{
    if (text == NULL) {
        return STR_NULL;
    }
    return strcmp(text, "\\t") == 0 ? STR_LIT("\t") : str_of(text);
}

/* Reads --header. False: misuse, which it has reported. */
static bool input_headers(struct input *input, const struct args *args)
{
    const char *const *headers =
        args_values(args, "header", &input->header_count);
    struct record_header *taken =
        arena_array(args->arena, input->header_count, sizeof(*taken));

    input->headers = taken;
    for (size_t i = 0; i < input->header_count; i++) {
        const char *equal = strchr(headers[i], '=');

        if (equal == NULL) {
            args_misused(args->command,
                         "--header: expected NAME=VALUE, got \"%s\"",
                         headers[i]);
            return false;
        }
        taken[i] = (struct record_header){
            str_sub(headers[i], (size_t)(equal - headers[i])),
            str_of(equal + 1)};
    }
    return true;
}

bool input_options(struct input *input, const struct args *args, bool either)
{
    input->key = str_of(args_value(args, "key"));
    input->separator = input_separator(args_value(args, "keys"));
    input->form = INPUT_VALUES;
    if (input->separator.ptr != NULL && input->separator.len == 0) {
        args_misused(args->command, "--keys: the separator is empty");
        return false;
    }
    if (args_has(args, "records")) {
        input->form = INPUT_RECORDS;
        if (input->separator.ptr != NULL || input->key.ptr != NULL) {
            args_misused(args->command, "--records brings the keys: leave "
                                        "--keys and --key out");
            return false;
        }
    } else if (either && input->separator.ptr == NULL &&
               input->key.ptr == NULL) {
        input->form = INPUT_EITHER;
    }
    return input_headers(input, args);
}

enum err input_operand(struct input *input, struct str value, struct why *why)
{
    return input->form == INPUT_RECORDS ? input_json(input, value, why)
                                        : input_value(input, value, why);
}

void input_free(struct input *input)
{
    lines_free(&input->lines);
    mem_free(input->blank);
    arena_reset(&input->arena);
}
