/* embedded_core.c - see embedded_core.h. */
#include "coordinator/consumer/embedded_core.h"

enum {
    EMBEDDED_VERSION_MAX = 3,
    EMBEDDED_DECODED_BYTES_MAX = 64 << 20,
    /* A client may send any bytes, and the result must fit into memory. This
     * has room for some two hundred thousand partitions. */
    EMBEDDED_ASSIGNMENT_BYTES_MAX = 1 << 20,
};

static const char embedded_cooperative[] = "cooperative-sticky";

enum err embedded_check_protocol(struct str type, struct str protocol,
                                 struct why *why)
{
    static const char *const known[] = {
        "range",
        "roundrobin",
        "sticky",
        embedded_cooperative,
        "RoundRobinAssigner", /* kafkajs */
    };

    if (!str_eq(type, STR_LIT("consumer"))) {
        return why_set(why, ERR_INVALID,
                       "the group's type is \"%.*s\", not \"consumer\"",
                       STR_ARG(type));
    }
    for (size_t i = 0; i < ARRAY_COUNT(known); i++) {
        if (str_eq(protocol, str_of(known[i]))) {
            return ERR_NONE;
        }
    }
    return why_set(why, ERR_INVALID,
                   "the members use the strategy \"%.*s\"; assignors replace "
                   "only range, roundrobin, sticky and cooperative-sticky",
                   STR_ARG(protocol));
}

bool embedded_is_cooperative(struct str protocol)
{
    return str_eq(protocol, str_of(embedded_cooperative));
}

bool embedded_is_sticky(struct str protocol)
{
    return embedded_is_cooperative(protocol) ||
           str_eq(protocol, STR_LIT("sticky"));
}

/* Newer versions only append fields, so they are read as version_max. */
static bool embedded_decode(struct str bytes, int16_t version_max,
                            struct arena *arena,
                            struct consumer_protocol_subscription *out)
{
    struct reader r;
    int16_t version;

    if (bytes.len == 0) {
        return false;
    }
    reader_init(&r, bytes.ptr, bytes.len);
    r.arena_bytes_max = EMBEDDED_DECODED_BYTES_MAX;
    version = reader_i16(&r);
    if (version < 0) {
        return false;
    }
    consumer_protocol_subscription_init(out);
    consumer_protocol_subscription_decode(
        &r, arena, (int16_t)MIN(version, version_max), out);
    return !r.failed;
}

/* Some Node clients say version 1 and send the fields of version 0. */
bool embedded_read_subscription(struct str bytes, bool is_cooperative,
                                struct arena *arena,
                                struct consumer_protocol_subscription *out)
{
    return embedded_decode(bytes, EMBEDDED_VERSION_MAX, arena, out) ||
           (!is_cooperative && embedded_decode(bytes, 0, arena, out));
}

bool embedded_read_assignment(struct str bytes, struct arena *arena,
                              struct consumer_protocol_assignment *out)
{
    struct reader r;
    int16_t version;

    consumer_protocol_assignment_init(out);
    if (bytes.len == 0 || bytes.len > EMBEDDED_ASSIGNMENT_BYTES_MAX) {
        return bytes.len == 0;
    }
    reader_init(&r, bytes.ptr, bytes.len);
    version = reader_i16(&r);
    consumer_protocol_assignment_decode(
        &r, arena, (int16_t)MIN(MAX(version, 0), EMBEDDED_VERSION_MAX), out);
    return !r.failed && version >= 0;
}
