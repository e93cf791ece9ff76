/* link_out.c - the queue of frames that a link sends.
 *
 * On a plain link, one sendmsg() takes all memory up to the next large range of
 * a file, and sendfile() takes that range. Small ranges are read and sent with
 * the memory: a copy is cheaper than two more calls and a packet. Bytes that
 * have left the page cache come from a reader thread (refill.h). */
#include "io/net/link_private.h"

#include "base/bytes.h"
#include "base/mem.h"
#include "base/must.h"
#include "io/loop/cached.h"
#include "io/net/refill.h"

#include <errno.h>
#include <sys/sendfile.h>

enum {
    LINK_IOV_COUNT = 256,
    LINK_SENDFILE_BYTES_MAX = 1 << 20,
    SMALL_RANGE_BYTES = 16 << 10,
    COPIED_BYTES = 128 << 10, /* of small ranges, for one call */
};

/* A frame whose body the link owns. */
struct out_copy {
    struct link_send send;
    struct part part;
    uint8_t body[];
};

/* Walks over the pieces of the queue that have not left. */
struct out_cursor {
    const struct list *end;
    struct list *node;
    uint32_t index; /* 0: the header; then the parts */
    uint32_t skip_bytes;
};

static struct link_send *out_send_of(struct list *node)
{
    return container_of(node, struct link_send, node);
}

static uint32_t out_left(const struct link_send *send)
{
    return LINK_HEADER_BYTES + send->header.bytes - send->sent_bytes;
}

/* The queue is not empty. */
static struct out_cursor out_cursor(struct link *link)
{
    return (struct out_cursor){.end = &link->queue,
                               .node = link->queue.next,
                               .skip_bytes =
                                   out_send_of(link->queue.next)->sent_bytes};
}

/* Gives the next piece, which is never empty. False at the end. */
static bool out_next(struct out_cursor *cursor, struct part *piece)
{
    while (cursor->node != cursor->end) {
        const struct link_send *send = out_send_of(cursor->node);
        struct part head = {.ptr = send->head, .bytes = LINK_HEADER_BYTES};
        uint32_t skip;

        *piece = cursor->index == 0 ? head : send->parts[cursor->index - 1];
        if (cursor->index++ == send->part_count) {
            cursor->node = cursor->node->next;
            cursor->index = 0;
        }
        skip = MIN(cursor->skip_bytes, piece->bytes);
        cursor->skip_bytes -= skip;
        if (skip < piece->bytes) {
            piece->ptr = piece->ptr == NULL ? NULL : piece->ptr + skip;
            piece->position += skip;
            piece->bytes -= skip;
            return true;
        }
    }
    return false;
}

/* False: the file cannot be read at once. */
static bool out_read(const struct part *piece, uint8_t *into)
{
    if (piece->ptr != NULL) {
        memcpy(into, piece->ptr, piece->bytes);
        return true;
    }
    return cached_read(piece->fd, piece->position, into, piece->bytes);
}

static void out_refilled(void *arg)
{
    struct link *link = arg;

    if (refill_bytes(link->refill).len == 0) {
        link_fail(link, LINK_CLOSED, EIO);
    } else {
        link_hub_schedule(link);
    }
}

/* The queue begins with cold bytes of a file. */
static void out_refill(struct link *link)
{
    struct out_cursor cursor = out_cursor(link);
    struct part range = {0};

    (void)out_next(&cursor, &range);
    link->refill = refill_start(range, NULL, out_refilled, link);
}

/* ---- the queue ---- */

static void out_release(struct link *link, struct link_send *send)
{
    link->queued_bytes -= out_left(send);
    list_remove(&send->node);
    send->is_queued = false;
    if (send->release != NULL) {
        send->release(send);
    }
}

static void out_advance(struct link *link, size_t bytes)
{
    link->queued_bytes -= bytes;
    refill_advance(&link->refill, bytes);
    while (bytes > 0) {
        struct link_send *send = out_send_of(link->queue.next);
        uint32_t step = (uint32_t)MIN(bytes, (size_t)out_left(send));

        send->sent_bytes += step;
        bytes -= step;
        if (out_left(send) == 0) {
            out_release(link, send);
        }
    }
}

void link_out_drop(struct link *link)
{
    refill_drop(&link->refill);
    list_move(&link->held, &link->queue);
    while (!list_is_empty(&link->queue)) {
        out_release(link, out_send_of(link->queue.next));
    }
}

void link_send(struct link *link, struct link_send *send)
{
    size_t bytes = 0;

    for (uint32_t i = 0; i < send->part_count; i++) {
        bytes += send->parts[i].bytes;
    }
    must(bytes <= LINK_BODY_BYTES_MAX);
    send->header.bytes = (uint32_t)bytes;
    bytes_put_u32(send->head, send->header.bytes);
    send->head[4] = send->header.type;
    send->head[5] = send->header.kind;
    bytes_put_i16(send->head + 6, send->header.code);
    bytes_put_u32(send->head + 8, send->header.id);
    send->sent_bytes = 0;
    send->is_queued = true;
    link->queued_bytes += out_left(send);
    link->was_used |= send->header.type != LINK_PING;
    if (link->stage == STAGE_CLOSED) {
        list_init(&send->node);
        out_release(link, send);
    } else if (link->stage == STAGE_UP || send->header.type == LINK_HANDSHAKE) {
        list_push(&link->queue, &send->node);
        link_hub_schedule(link);
    } else {
        list_push(&link->held, &send->node);
    }
}

static void out_copy_release(struct link_send *send)
{
    mem_free(container_of(send, struct out_copy, send));
}

static struct out_copy *out_copy_new(size_t bytes)
{
    struct out_copy *copy = mem_alloc(sizeof(*copy) + bytes);

    copy->part = (struct part){.ptr = copy->body, .bytes = (uint32_t)bytes};
    copy->send = (struct link_send){
        .parts = &copy->part, .part_count = 1, .release = out_copy_release};
    return copy;
}

void link_send_copy(struct link *link, struct link_header header,
                    struct str body)
{
    struct out_copy *copy = out_copy_new(body.len);

    if (body.len > 0) {
        memcpy(copy->body, body.ptr, body.len);
    }
    copy->send.header = header;
    link_send(link, &copy->send);
}

size_t link_out_take(struct link *link, uint8_t *into, size_t capacity)
{
    struct out_cursor cursor = out_cursor(link);
    struct part piece;
    size_t bytes = 0;

    if (link->refill != NULL) {
        struct str loaded = refill_bytes(link->refill);

        bytes = capacity = MIN(loaded.len, capacity);
        memcpy(into, loaded.ptr, bytes);
    }
    while (bytes < capacity && out_next(&cursor, &piece)) {
        piece.bytes = (uint32_t)MIN((size_t)piece.bytes, capacity - bytes);
        if (!out_read(&piece, into + bytes)) {
            break;
        }
        bytes += piece.bytes;
    }
    if (bytes == 0) {
        out_refill(link);
    }
    out_advance(link, bytes);
    return bytes;
}

/* Replaces the rest of the first frame by a copy, which poses as the body of a
 * frame whose header has left. */
static void out_copy_rest(struct link *link, uint32_t bytes)
{
    struct out_copy *copy = out_copy_new(bytes);

    /* Cold bytes of a file cannot be copied now, so the frame cannot end. */
    if (link->refill != NULL ||
        link_out_take(link, copy->body, bytes) < bytes) {
        mem_free(copy);
        link_fail(link, LINK_CLOSED, EIO);
        return;
    }
    copy->send.header.bytes = bytes;
    copy->send.sent_bytes = LINK_HEADER_BYTES;
    link->queued_bytes += bytes;
    list_push_first(&link->queue, &copy->send.node);
}

void link_withdraw(struct link *link, struct link_send *send)
{
    if (send->is_queued && send->sent_bytes == 0) {
        out_release(link, send);
    } else if (send->is_queued) {
        out_copy_rest(link, out_left(send));
    }
}

size_t link_queued_bytes(const struct link *link)
{
    return link->queued_bytes;
}

/* ---- a plain socket ---- */

/* Fails if the file is short: the frame's length may have left already. */
static ssize_t out_send_range(struct link *link, const struct part *range)
{
    off_t position = (off_t)range->position;
    uint32_t bytes = MIN(range->bytes, (uint32_t)LINK_SENDFILE_BYTES_MAX);
    ssize_t sent;

    if (!cached_has(range->fd, range->position, bytes)) {
        out_refill(link);
        errno = EAGAIN;
        return -1;
    }
    sent = sendfile(link->fd, range->fd, &position, bytes);
    if (sent == 0) {
        errno = EIO;
        return -1;
    }
    return sent;
}

/* Sends from the head of the queue with one call, and gives its result. */
static ssize_t out_send_once(struct link *link)
{
    struct out_cursor cursor = out_cursor(link);
    uint8_t copied[COPIED_BYTES];
    struct iovec iov[LINK_IOV_COUNT];
    struct msghdr message = {.msg_iov = iov};
    struct part piece = {0};
    size_t used = 0;
    bool has_more;

    if (link->refill != NULL) {
        struct str loaded = refill_bytes(link->refill);

        return send(link->fd, loaded.ptr, loaded.len, MSG_NOSIGNAL);
    }
    while ((has_more = out_next(&cursor, &piece)) &&
           message.msg_iovlen < LINK_IOV_COUNT) {
        if (piece.ptr == NULL) {
            if (piece.bytes > SMALL_RANGE_BYTES ||
                piece.bytes > sizeof(copied) - used ||
                !out_read(&piece, copied + used)) {
                break;
            }
            piece.ptr = copied + used;
            used += piece.bytes;
        }
        iov[message.msg_iovlen++] =
            (struct iovec){(void *)piece.ptr, piece.bytes};
    }
    if (message.msg_iovlen == 0) {
        return out_send_range(link, &piece);
    }
    return sendmsg(link->fd, &message,
                   MSG_NOSIGNAL | (has_more ? MSG_MORE : 0));
}

/* False: some of the queue is left. */
static bool out_flush_plain(struct link *link)
{
    while (!list_is_empty(&link->queue)) {
        ssize_t sent = out_send_once(link);

        if (sent >= 0) {
            out_advance(link, (size_t)sent);
        } else if (errno == EAGAIN || errno == EINTR) {
            return false;
        } else {
            link_fail(link, LINK_CLOSED, errno);
        }
    }
    return true;
}

void link_out_flush(struct link *link)
{
    bool is_full =
        !refill_is_running(link->refill) &&
        !(link->tls != NULL ? link_tls_flush(link) : out_flush_plain(link));

    link_watch(link, is_full && !refill_is_running(link->refill)
                         ? UV_READABLE | UV_WRITABLE
                         : UV_READABLE);
}
