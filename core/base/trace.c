/* trace.c - one line, one write().
 *
 * A line may contain clients' text, so the text is escaped
 * (base/escape.h). A line that is too long is cut. */
#include "base/trace.h"

#include "base/escape.h"
#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

enum { TRACE_LINE_BYTES_MAX = 4096 };

static _Atomic int trace_level_max = TRACE_INFO;

void trace_level_set(enum trace_level level)
{
    atomic_store_explicit(&trace_level_max, (int)level, memory_order_relaxed);
}

const char *trace_time(char text[TRACE_TIME_BYTES])
{
    struct timespec now;
    struct tm utc;
    size_t len;

    clock_gettime(CLOCK_REALTIME, &now);
    gmtime_r(&now.tv_sec, &utc);
    len = strftime(text, TRACE_TIME_BYTES, "%Y-%m-%dT%H:%M:%S", &utc);
    snprintf(text + len, TRACE_TIME_BYTES - len, ".%03dZ",
             (int)(now.tv_nsec / 1000000));
    return text;
}

/* systemd names the stream to its journal by device and inode, since a service
 * may have sent its output elsewhere since (systemd.exec(5)). */
static bool trace_is_journal(int fd)
{
    const char *stream = getenv("JOURNAL_STREAM");
    struct stat info;
    char name[64];

    if (stream == NULL || fstat(fd, &info) != 0) {
        return false;
    }
    snprintf(name, sizeof(name), "%llu:%llu", (unsigned long long)info.st_dev,
             (unsigned long long)info.st_ino);
    return strcmp(stream, name) == 0;
}

bool trace_is_dated(int fd)
{
    return !isatty(fd) && !trace_is_journal(fd);
}

static size_t trace_head(char *line, size_t capacity, enum trace_level level)
{
    static const char *const names[] = {"error", "warn ", "info ", "debug"};
    static const char *const priorities[] = {"<3>", "<4>", "<6>", "<7>"};
    char time[TRACE_TIME_BYTES];

    if (trace_is_dated(STDERR_FILENO)) {
        return (size_t)snprintf(line, capacity, "%s %s ", trace_time(time),
                                names[level]);
    }
    return (size_t)snprintf(
        line, capacity, "%s%s ",
        trace_is_journal(STDERR_FILENO) ? priorities[level] : "", names[level]);
}

/* Escapes as much of the text as fits. Returns the number of bytes written. */
static size_t trace_escape(struct str text, char *into, size_t capacity)
{
    char room[ESCAPE_BYTES];
    size_t len = 0;

    while (text.len > 0 && len < capacity) {
        struct str piece = escape_next(&text, room);

        if (piece.len > capacity - len) {
            /* The line ends between two characters. */
            piece.len = escape_safe_bytes(str_sub(piece.ptr, capacity - len));
            text.len = 0;
        }
        memcpy(into + len, piece.ptr, piece.len);
        len += piece.len;
    }
    return len;
}

void trace(enum trace_level level, const char *format, ...)
{
    char line[TRACE_LINE_BYTES_MAX];
    char text[TRACE_LINE_BYTES_MAX];
    size_t len;
    ssize_t written;
    va_list args;
    int text_len;

    if ((int)level >
        atomic_load_explicit(&trace_level_max, memory_order_relaxed)) {
        return;
    }
    va_start(args, format);
    text_len = vsnprintf(text, sizeof(text), format, args);
    va_end(args);
    len = trace_head(line, sizeof(line), level);
    len += trace_escape(
        str_sub(text, MIN((size_t)MAX(text_len, 0), sizeof(text) - 1)),
        line + len, sizeof(line) - len - 1);
    line[len++] = '\n';
    written = write(STDERR_FILENO, line, len);
    (void)written;
}

bool trace_gate_pass(struct trace_gate *gate, int64_t now_ms, uint32_t a_second,
                     uint32_t *held)
{
    int64_t second = now_ms / 1000 + 1; /* 0 is a gate that nobody passed */

    if (gate->second != second) {
        gate->second = second;
        gate->passed = 0;
    }
    if (gate->passed == a_second) {
        gate->held++;
        return false;
    }
    gate->passed++;
    *held = gate->held;
    gate->held = 0;
    return true;
}

void trace_gated(struct trace_gate *gate, int64_t now_ms, uint32_t a_second,
                 const char *format, ...)
{
    char text[TRACE_LINE_BYTES_MAX];
    uint32_t held;
    va_list args;

    if (!trace_gate_pass(gate, now_ms, a_second, &held)) {
        return;
    }
    va_start(args, format);
    vsnprintf(text, sizeof(text), format, args);
    va_end(args);
    if (held == 0) {
        trace(TRACE_WARN, "%s", text);
    } else {
        trace(TRACE_WARN, "%s; and %u like it since the last such line", text,
              held);
    }
}
