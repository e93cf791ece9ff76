/* doctor_probe.c - greets a server, and knows it by five bytes.
 *
 * Servers answer in their own way to what they do not understand, or hang up.
 * So a greeting that gets no known answer is followed by the next one, over a
 * new connection. */
#include "tools/cluster/doctor_probe.h"

#include "base/bytes.h"

enum {
    PROBE_BYTES =
        5, /* a Kafka frame's size and one more; a TLS record's header */
    PROBE_FRAME_MIN = 6,
    PROBE_FRAME_MAX = 1 << 20,
    PROBE_TLS_ALERT = 0x15,
    PROBE_TLS_HANDSHAKE = 0x16,
    PROBE_TLS_MAJOR = 3,
};

/* ApiVersions, version 0, correlation id "TMDR", no client id. */
static const char probe_kafka[] = "\0\0\0\012\0\022\0\0TMDR\377\377";
static const char probe_http[] = "GET / HTTP/1.0\r\n\r\n";
/* A ClientHello of TLS 1.2 with one suite. Every server has an answer, if only
 * an alert. */
static const char probe_tls[] = "\026\003\001\0\055"
                                "\001\0\0\051\003\003"
                                "01234567890123456789012345678901"
                                "\0\0\002\300\057\001\0";

static const struct str probe_greetings[] = {
    {probe_kafka, sizeof(probe_kafka) - 1},
    {probe_http, sizeof(probe_http) - 1},
    {probe_tls, sizeof(probe_tls) - 1},
};

/* first: what it says, zeros behind it. */
static enum doctor_kind probe_know(const uint8_t first[PROBE_BYTES])
{
    uint32_t size = bytes_get_u32(first);

    if (size >= PROBE_FRAME_MIN && size <= PROBE_FRAME_MAX && first[4] == 'T') {
        return DOCTOR_KAFKA;
    }
    if (memcmp(first, "HTTP/", PROBE_BYTES) == 0) {
        return DOCTOR_HTTP;
    }
    if (memcmp(first, "SSH-", 4) == 0) {
        return DOCTOR_SSH;
    }
    if ((first[0] == PROBE_TLS_ALERT || first[0] == PROBE_TLS_HANDSHAKE) &&
        first[1] == PROBE_TLS_MAJOR) {
        return DOCTOR_TLS;
    }
    return first[0] == 0 && size == 0 ? DOCTOR_SILENT : DOCTOR_STRANGER;
}

enum doctor_kind doctor_probe(struct connection *connection, int answer_ms)
{
    enum doctor_kind kind = DOCTOR_CLOSING;

    for (size_t i = 0; i < ARRAY_COUNT(probe_greetings); i++) {
        uint8_t first[PROBE_BYTES] = {0};
        int64_t deadline_ms = connection_now_ms() + answer_ms;
        enum doctor_kind found;
        enum err err = i == 0 ? ERR_NONE : connection_dial(connection, NULL);

        err = err ? err
                  : connection_write(connection, probe_greetings[i],
                                     deadline_ms, NULL);
        /* Whatever came before a failure counts. */
        err = err ? err
                  : connection_read(connection, first, sizeof(first),
                                    deadline_ms, NULL);
        connection_close(connection);
        found = probe_know(first);
        if (found < DOCTOR_STRANGER || err == ERR_CANCELLED) {
            return found;
        }
        if (found != DOCTOR_SILENT || err != ERR_CLOSED) {
            kind = MIN(kind, found);
        }
    }
    return kind;
}
