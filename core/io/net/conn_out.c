/* conn_out.c - the output side of a connection.
 *
 * 1. conn_out_gather() collects the answers at the head of the list, up to the
 *    first large range of a file: one sendmsg() sends them all. It copies small
 *    parts and small ranges into one buffer, because each part costs the kernel
 *    more than that copy, and each sendfile() sends a packet of its own.
 * 2. A large range of a file goes by sendfile(), a megabyte a call.
 * 3. conn_out_advance() moves the marks by what has left, and frees each
 * request whose answer has left whole: its arena, its frame, its pinned ranges.
 * 4. What the socket does not take now waits until it is writable. So does the
 *    rest of a long answer, once the loop has sent enough for one turn.
 * 5. Bytes that have left the page cache come from a reader thread (refill.h).
 *
 * With TLS, conn_tls_send() takes the place of steps 1 and 2.
 *
 * Failure modes:
 * - The client is gone (EPIPE, ECONNRESET): closed.
 * - A file is shorter than its range (somebody cut it): closed, for the length
 *   of the answer is on the wire already; the client asks again.
 *
 * Invariants:
 * 1. Answers leave in the order of the list: one that is ready waits behind one
 *    that runs.
 * 2. Of the head's parts, those before parts_sent have left, and
 *    part_sent_bytes of that one: always less than it has, or it has none. */
#include "io/net/net_private.h"

#include "base/mem.h"
#include "base/must.h"
#include "io/loop/cached.h"
#include "io/net/refill.h"

#include <errno.h>
#include <sys/sendfile.h>
#include <sys/socket.h>
#include <sys/uio.h>

enum {
    IOV_COUNT = 256,
    SENDFILE_BYTES_MAX = 1 << 20,
    /* After so many bytes of a turn, each connection sends only its share. */
    TURN_BYTES = 8 << 20,
    SHARE_BYTES = 64 << 10,
    COPY_BYTES = 64 * 1024,      /* for one sendmsg() */
    COPY_MEMORY_BYTES = 512,     /* the largest part that is copied */
    COPY_RANGE_BYTES = 8 * 1024, /* the largest range that is read */
};

/* The bytes of one sendmsg(). */
struct gather {
    struct iovec iov[IOV_COUNT];
    size_t count;
    size_t copied_bytes;
    bool ends_in_copy; /* the last of iov ends at copied_bytes */
    uint8_t copy[COPY_BYTES];
};

void conn_out_free(struct request *request)
{
    struct net_loop *net_loop = request->conn->net_loop;

    arena_reset(&request->arena);
    block_unref(request->block);
    budget_give(net_loop->net->options.budget, request->charged_bytes);
    if (request->is_cell) {
        block_cell_give(&net_loop->pool, request);
    } else {
        mem_free(request);
    }
    net_loop_given(net_loop);
}

bool conn_out_is_due(const struct conn *conn)
{
    return conn->output_bytes > 0 &&
           container_of(conn->requests.next, struct request, node)->answered;
}

/* Adds a part without its first `skip` bytes. False: it is left for a later
 * call. So is a range that cannot be read at once. */
static bool conn_out_add(struct gather *gather, const struct part *part,
                         uint32_t skip)
{
    uint8_t *into = gather->copy + gather->copied_bytes;
    size_t room = COPY_BYTES - gather->copied_bytes;
    size_t bytes = part->bytes - skip;

    if (gather->count == IOV_COUNT) {
        return false;
    }
    if (part->ptr == NULL) {
        if (bytes > MIN(room, (size_t)COPY_RANGE_BYTES) ||
            !cached_read(part->fd, part->position + skip, into, bytes)) {
            return false;
        }
    } else if (bytes <= MIN(room, (size_t)COPY_MEMORY_BYTES)) {
        memcpy(into, part->ptr + skip, bytes);
    } else {
        gather->iov[gather->count++] =
            (struct iovec){(void *)(part->ptr + skip), bytes};
        gather->ends_in_copy = false;
        return true;
    }
    if (!gather->ends_in_copy) {
        gather->iov[gather->count++] = (struct iovec){into, 0};
        gather->ends_in_copy = true;
    }
    gather->iov[gather->count - 1].iov_len += bytes;
    gather->copied_bytes += bytes;
    return true;
}

/* Collects parts from the head of the list on. Returns whether more parts are
 * ready to follow them. */
static bool conn_out_gather(struct conn *conn, struct gather *gather)
{
    gather->count = 0;
    gather->copied_bytes = 0;
    gather->ends_in_copy = false;
    list_each(node, &conn->requests)
    {
        struct request *request = container_of(node, struct request, node);
        uint32_t skip = request->part_sent_bytes;

        if (!request->answered) {
            return false;
        }
        for (uint32_t i = request->parts_sent; i < request->parts_count; i++) {
            if (!conn_out_add(gather, &request->parts[i], skip)) {
                return true;
            }
            skip = 0;
        }
    }
    return false;
}

/* bytes more have left: moves the marks, frees what is sent whole. */
static void conn_out_advance(struct conn *conn, size_t bytes)
{
    must(conn->output_bytes >= bytes);
    conn->output_bytes -= bytes;
    refill_advance(&conn->refill, bytes);
    while (!list_is_empty(&conn->requests)) {
        struct request *request =
            container_of(conn->requests.next, struct request, node);

        if (!request->answered) {
            return;
        }
        while (request->parts_sent < request->parts_count) {
            const struct part *part = &request->parts[request->parts_sent];
            uint32_t left = part->bytes - request->part_sent_bytes;

            if (bytes < left) {
                request->part_sent_bytes += (uint32_t)bytes;
                return;
            }
            bytes -= left;
            request->parts_sent++;
            request->part_sent_bytes = 0;
        }
        list_remove(&request->node);
        conn->unsent--;
        conn_out_free(request);
    }
    must(bytes == 0);
}

/* The unsent bytes of the file range at the head of the output. */
static struct part conn_out_range(const struct conn *conn)
{
    const struct request *request =
        container_of(conn->requests.next, struct request, node);
    struct part range = request->parts[request->parts_sent];

    range.position += request->part_sent_bytes;
    range.bytes -= request->part_sent_bytes;
    return range;
}

static void conn_out_refilled(void *arg)
{
    struct conn *conn = arg;

    if (refill_bytes(conn->refill).len == 0) {
        conn_close(conn);
    } else {
        net_loop_mark_dirty(conn->net_loop, conn);
    }
}

void conn_out_refill(struct conn *conn)
{
    conn->refill =
        refill_start(conn_out_range(conn), conn_options(conn)->budget,
                     conn_out_refilled, conn);
}

static ssize_t conn_out_send_range(struct conn *conn)
{
    struct part range = conn_out_range(conn);
    uint32_t most = conn->net_loop->flushed_bytes < TURN_BYTES
                        ? SENDFILE_BYTES_MAX
                        : SHARE_BYTES;
    uint32_t bytes = MIN(range.bytes, most);
    off_t at = (off_t)range.position;
    ssize_t sent;

    if (!cached_has(range.fd, range.position, bytes)) {
        conn_out_refill(conn);
        return 0;
    }
    sent = sendfile(conn->fd, range.fd, &at, bytes);
    if (sent == 0) {
        errno = EIO; /* the file is shorter than its log says */
        return -1;
    }
    return sent;
}

/* One call; gives the bytes sent, 0 for a refill, or -1 with errno. */
static ssize_t conn_out_once(struct conn *conn)
{
    struct gather gather;
    struct msghdr message = {.msg_iov = gather.iov};
    bool more;

    if (conn->refill != NULL) {
        struct str bytes = refill_bytes(conn->refill);

        return send(conn->fd, bytes.ptr, bytes.len, MSG_NOSIGNAL);
    }
    more = conn_out_gather(conn, &gather);
    if (gather.count == 0) {
        return conn_out_send_range(conn);
    }
    message.msg_iovlen = gather.count;
    return sendmsg(conn->fd, &message, MSG_NOSIGNAL | (more ? MSG_MORE : 0));
}

bool conn_out_send(struct conn *conn)
{
    size_t *flushed = &conn->net_loop->flushed_bytes;
    size_t limit = MAX(*flushed + SHARE_BYTES, (size_t)TURN_BYTES);

    conn_out_advance(conn, 0); /* answers of no bytes at the head */
    while (conn_out_is_due(conn) && *flushed < limit &&
           !refill_is_running(conn->refill)) {
        ssize_t sent =
            conn->tls != NULL ? conn_tls_send(conn) : conn_out_once(conn);

        if (sent < 0 && errno == EINTR) {
            continue;
        }
        if (sent < 0 && errno != EAGAIN) {
            conn_close(conn);
            return false;
        }
        if (sent <= 0) {
            break;
        }
        *flushed += (size_t)sent;
        conn_touch(conn);
        conn_out_advance(conn, (size_t)sent);
    }
    return true;
}
