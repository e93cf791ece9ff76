/* lines.c - the lines of standard input or a file, as clean text. */
#include "tools/cli/lines.h"
#include "base/csv.h"
#include "base/mem.h"
#include <errno.h>
#include <poll.h>
#include <unistd.h>

enum {
    LINES_BYTES_MAX = 64 << 20, /* of one line */
    LINES_READ_BYTES = 64 << 10,
};

/* A short binary value and its line end. It begins like UTF-16, but U+0A00 is
 * not a character. */
static const char lines_not_a_mark[4] = {'\xff', '\xfe', '\0', '\n'};

bool lines_take(struct lines *lines, struct str *line)
{
    size_t left = lines->end - lines->begin;
    const char *begin = lines->bytes + lines->begin;
    const char *end = NULL;

    if (left == 0) {
        return false;
    }
    if (lines->searched < lines->end) {
        end = memchr(lines->bytes + lines->searched, '\n',
                     lines->end - lines->searched);
    }
    if (end == NULL) {
        lines->searched = lines->end;
        if (!lines->over) {
            return false;
        }
    }
    *line = str_sub(begin, end == NULL ? left : (size_t)(end - begin));
    lines->begin += line->len + (end == NULL ? 0 : 1);
    lines->searched = lines->begin;
    lines->number++;
    return true;
}

struct str lines_peek(const struct lines *lines)
{
    return lines->bytes == NULL ? STR_NULL
                                : str_sub(lines->bytes + lines->begin,
                                          lines->end - lines->begin);
}

void lines_drop(struct lines *lines, size_t bytes)
{
    lines->begin += bytes;
    lines->searched = lines->begin;
}

/* Makes room behind the bytes that were not taken yet. */
static void lines_make_room(struct lines *lines, size_t bytes)
{
    if (lines->begin > 0) {
        memmove(lines->bytes, lines->bytes + lines->begin,
                lines->end - lines->begin);
        lines->end -= lines->begin;
        lines->searched -= lines->begin;
        lines->begin = 0;
    }
    if (lines->capacity - lines->end < bytes) {
        lines->capacity = MAX(lines->capacity * 2, 2 * bytes);
        lines->bytes = mem_realloc(lines->bytes, lines->capacity);
    }
}

enum err lines_read(struct lines *lines, struct why *why)
{
    char raw[LINES_READ_BYTES];
    ssize_t count;

    if (lines->end - lines->begin > LINES_BYTES_MAX) {
        lines->number++;
        return why_set(why, ERR_INVALID,
                       "the line is longer than %d MiB; is the input text?",
                       LINES_BYTES_MAX >> 20);
    }
    count = read(lines->fd, raw, sizeof(raw));
    if (count < 0 && errno != EINTR) {
        return why_set(why, ERR_DISK, "could not read %s: %s",
                       lines->fd == STDIN_FILENO ? "standard input"
                                                 : "the file",
                       strerror(errno));
    }
    if (lines->text.form == TEXT_UNKNOWN && count >= 4 &&
        memcmp(raw, lines_not_a_mark, 4) == 0) {
        lines->text.form = TEXT_UTF8;
    }
    if (lines->is_csv && lines->capacity == 0 && count > 0) {
        lines->text.form = csv_guess_form(str_sub(raw, (size_t)count));
    }
    lines_make_room(lines, TEXT_ROOM(sizeof(raw)));
    if (count > 0) {
        lines->end += text_decode(&lines->text, raw, (size_t)count,
                                  lines->bytes + lines->end);
    } else if (count == 0) {
        lines->end += text_decode_end(&lines->text, lines->bytes + lines->end);
        lines->over = true;
    }
    return ERR_NONE;
}

bool lines_wait(int ms)
{
    struct pollfd poller = {.fd = STDIN_FILENO, .events = POLLIN};

    return poll(&poller, 1, ms) <= 0;
}

void lines_free(struct lines *lines)
{
    mem_free(lines->bytes);
}
