/* link_in.c - cuts the input of a link into frames.
 *
 * One read brings many small frames, which are copied out of the stack. A large
 * body is read straight into its frame. An idle link holds no buffer. */
#include "io/net/link_private.h"

#include "base/bytes.h"

#include <errno.h>

enum {
    SCRATCH_BYTES = 16 << 10,
    READ_TURN_BYTES =
        4 << 20, /* then the other sockets of the loop have a turn */
};

static bool link_in_allows(const struct link *link, struct link_header header)
{
    if (link->stage == STAGE_PROVING) {
        return header.type == LINK_HANDSHAKE &&
               header.bytes <= LINK_HANDSHAKE_BYTES;
    }
    return link->stage == STAGE_UP && header.type >= LINK_PING &&
           header.type <= LINK_REPLY && header.bytes <= LINK_BODY_BYTES_MAX;
}

static void link_in_begin_frame(struct link *link)
{
    struct link_header header = {.bytes = bytes_get_u32(link->head),
                                 .type = link->head[4],
                                 .kind = link->head[5],
                                 .code = bytes_get_i16(link->head + 6),
                                 .id = bytes_get_u32(link->head + 8)};

    link->filled = 0;
    if (link_in_allows(link, header)) {
        link->frame = link_frame_new(link->hub, header);
    } else {
        link_fail(link, LINK_MALFORMED, 0);
    }
}

/* Where the next bytes belong, and how many are missing there. */
static uint8_t *link_in_gap(struct link *link, size_t *bytes)
{
    if (link->frame == NULL) {
        *bytes = LINK_HEADER_BYTES - link->filled;
        return link->head + link->filled;
    }
    *bytes = link->frame->header.bytes - link->filled;
    return link->frame->body + link->filled;
}

static void link_in_advance(struct link *link, size_t bytes)
{
    struct link_frame *frame;

    link->filled += (uint32_t)bytes;
    if (link->frame == NULL && link->filled == LINK_HEADER_BYTES) {
        link_in_begin_frame(link);
    }
    frame = link->frame;
    if (frame != NULL && link->filled == frame->header.bytes) {
        link->frame = NULL;
        link->filled = 0;
        link_take(link, frame);
    }
}

static void link_in_feed(struct link *link, const uint8_t *at, size_t left)
{
    while (left > 0 && link->fd >= 0) {
        size_t bytes;
        uint8_t *gap = link_in_gap(link, &bytes);

        bytes = MIN(bytes, left);
        memcpy(gap, at, bytes);
        at += bytes;
        left -= bytes;
        link_in_advance(link, bytes);
    }
}

/* Gives the number of bytes; 0: none for now, or the link has failed. */
static size_t link_in_receive(struct link *link, uint8_t *into, size_t capacity)
{
    ssize_t bytes;

    if (link->tls != NULL) {
        return link_tls_read(link, into, capacity);
    }
    bytes = recv(link->fd, into, capacity, 0);
    if (bytes > 0) {
        return (size_t)bytes;
    }
    if (bytes == 0 || (errno != EAGAIN && errno != EINTR)) {
        link_fail(link, LINK_CLOSED, bytes == 0 ? 0 : errno);
    }
    return 0;
}

void link_in_read(struct link *link)
{
    uint8_t scratch[SCRATCH_BYTES];
    size_t total = 0;
    bool has_more = true;

    while (has_more && link->fd >= 0) {
        size_t missing;
        uint8_t *gap = link_in_gap(link, &missing);
        bool is_direct = missing >= sizeof(scratch);
        size_t bytes = link_in_receive(link, is_direct ? gap : scratch,
                                       MAX(missing, sizeof(scratch)));

        if (bytes == 0) {
            return;
        }
        /* A stranger cannot extend its deadline by sending slowly. */
        if (link->stage == STAGE_UP) {
            link->quiet_ticks = 0;
            link->rest_ticks = 0;
        }
        if (is_direct) {
            link_in_advance(link, bytes);
        } else {
            link_in_feed(link, scratch, bytes);
        }
        /* Any other size most likely emptied the socket; the poll knows. */
        total += bytes;
        has_more = (bytes == sizeof(scratch) && total < READ_TURN_BYTES) ||
                   link_tls_has_input(link);
    }
}
