/* streams.c - see streams.h.
 *
 * Each stream has stdio's buffer in front of it. It escapes a buffer's content
 * into the original stream, and flushes that at once. */
#include "base/streams.h"

#include "base/escape.h"
#include "base/must.h"
#include <errno.h>
#include <unistd.h>

enum { STREAMS_CHARACTER_BYTES_MAX = 4 };

struct stream {
    FILE *escaping;
    FILE *original;
    /* The start of a character whose other bytes come with the next write. */
    char held[STREAMS_CHARACTER_BYTES_MAX];
    size_t held_count;
    int error; /* errno of the last write that failed */
};

static struct stream streams_out;
static struct stream streams_err;

static bool streams_is_continuation(char byte)
{
    return ((uint8_t)byte & 0xc0) == 0x80;
}

/* Whether more bytes could make the whole text one UTF-8 character. */
static bool streams_is_incomplete(struct str text)
{
    uint8_t first = (uint8_t)text.ptr[0];
    size_t needed = first >= 0xf0 ? 4 : first >= 0xe0 ? 3 : 2;

    if (first < 0xc2 || first > 0xf4 || text.len >= needed) {
        return false;
    }
    for (size_t i = 1; i < text.len; i++) {
        if (!streams_is_continuation(text.ptr[i])) {
            return false;
        }
    }
    return true;
}

/* Writes the text. With may_hold, it keeps an incomplete last character. */
static void streams_escape(struct stream *stream, struct str text,
                           bool may_hold)
{
    char room[ESCAPE_BYTES];

    stream->held_count = 0;
    while (text.len > 0) {
        struct str piece = str_sub(text.ptr, 1);

        if (may_hold && streams_is_incomplete(text)) {
            memmove(stream->held, text.ptr, text.len);
            stream->held_count = text.len;
            return;
        }
        if (text.ptr[0] == '\n' || text.ptr[0] == '\t') {
            text = str_sub(text.ptr + 1, text.len - 1);
        } else {
            piece = escape_next(&text, room);
        }
        fwrite(piece.ptr, 1, piece.len, stream->original);
    }
}

/* The stream's write function. After an error it returns 0 and keeps errno. */
static ssize_t streams_write(void *cookie, const char *bytes, size_t count)
{
    struct stream *stream = cookie;
    size_t at = 0;

    clearerr(stream->original);
    while (stream->held_count > 0 && at < count) {
        bool continues = streams_is_continuation(bytes[at]);

        if (continues) {
            stream->held[stream->held_count++] = bytes[at++];
        }
        streams_escape(stream, str_sub(stream->held, stream->held_count),
                       continues);
    }
    if (at < count) {
        streams_escape(stream, str_sub(bytes + at, count - at), true);
    }
    if (fflush(stream->original) != 0 || ferror(stream->original)) {
        stream->error = errno;
        return 0;
    }
    return (ssize_t)count;
}

static FILE *streams_wrap(struct stream *stream, FILE *original, int buffering)
{
    /* Twice the buffer in front of it, so that one write() is mostly enough. */
    static char buffers[2][2 * BUFSIZ];

    stream->original = original;
    stream->escaping = fopencookie(
        stream, "w", (cookie_io_functions_t){.write = streams_write});
    must(stream->escaping != NULL);
    setvbuf(original, buffers[stream == &streams_err], _IOFBF,
            sizeof(buffers[0]));
    setvbuf(stream->escaping, NULL, buffering, 0);
    return stream->escaping;
}

void streams_open(void)
{
    stdout = streams_wrap(&streams_out, stdout,
                          isatty(STDOUT_FILENO) ? _IOLBF : _IOFBF);
    stderr = streams_wrap(&streams_err, stderr, _IONBF);
}

FILE *streams_unescaped(FILE *out)
{
    fflush(out);
    return out == streams_out.escaping   ? streams_out.original
           : out == streams_err.escaping ? streams_err.original
                                         : out;
}

int streams_output_error(void)
{
    return streams_out.error;
}

void streams_allow_exact(void)
{
    if (!isatty(STDOUT_FILENO)) {
        stdout = streams_unescaped(stdout);
    }
}

void streams_control(FILE *out, const char *sequence)
{
    FILE *original = streams_unescaped(out);

    fputs(sequence, original);
    fflush(original);
}

void streams_clear_line(void)
{
    streams_control(stderr, "\r\033[K");
}
