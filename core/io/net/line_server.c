/* line_server.c - a Unix socket on which lines of text come in and go out.
 *
 * 1. line_conn_read(): bytes are gathered until there is a whole line.
 * 2. line_conn_next(): the handler gets it; nothing is read meanwhile.
 * 3. line_conn_done(): at the end of the turn, and once the answer has left,
 *    comes the next line, or reading goes on. So nobody keeps the loop busy.
 * 4. The other side ends its half (`echo ... | nc -U`): what it sent before is
 *    answered, and then the connection ends.
 *
 * A long answer goes round between 2 and 3: line_conn_continue() waits for the
 * writes, then line_conn_turn() calls for the next part, in a turn of its own.
 *
 * Invariants:
 * 1. A connection is freed when its handle and its timer are closed, no line is
 *    with the handler and no write is under way.
 * 2. The timer runs whenever the other side is waited for. */
#include "io/net/line_server.h"

#include "base/mem.h"
#include "base/must.h"
#include "io/net/local_address.h"
#include "io/loop/loop.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>
#include <uv.h>

struct line_server {
    uv_pipe_t listener;
    struct env *env;
    line_server_cb handle;
    void *arg;
    char *folder;
    char *name;
    struct list conns;
    uint32_t accepted_count; /* of conns */
    bool is_closed;          /* the listener is */
    void (*done)(void *arg);
    void *done_arg;
};

struct line_conn {
    uv_pipe_t pipe;
    struct line_server *server;
    struct list node;
    void *context; /* NULL: it was accepted */
    void (*release)(void *context);
    struct env_timer timer;
    char *bytes; /* that came; from mem_ */
    size_t capacity;
    size_t begin; /* of what the handler has not had */
    size_t end;
    size_t searched;
    size_t unread_bytes; /* of the answer */
    uint32_t writes;
    struct env_task next;    /* what follows an answer */
    struct env_timer turn;   /* the next part of the answer is due */
    void (*part)(void *arg); /* writes it; NULL: none is asked for */
    void *part_arg;
    bool is_busy; /* a line is with the handler, or next is queued */
    bool is_answered;
    bool has_ended; /* nothing more comes */
    bool is_closing;
    bool is_closed; /* the handle is */
};

struct line_write {
    uv_write_t request;
    size_t bytes;
    char text[];
};

/* --- the end of things --- */

static void line_server_free_maybe(struct line_server *server)
{
    if (server->is_closed && list_is_empty(&server->conns)) {
        void (*done)(void *) = server->done;
        void *arg = server->done_arg;

        mem_free(server->folder);
        mem_free(server->name);
        mem_free(server);
        done(arg);
    }
}

/* Invariant 1. */
static void line_conn_free_maybe(struct line_conn *conn)
{
    struct line_server *server = conn->server;

    if (conn->is_closed && !conn->is_busy && conn->writes == 0) {
        list_remove(&conn->node);
        if (conn->context == NULL) {
            server->accepted_count--;
        } else {
            conn->release(conn->context);
        }
        mem_free(conn->bytes);
        mem_free(conn);
        line_server_free_maybe(server);
    }
}

static void line_conn_closed(uv_handle_t *handle)
{
    struct line_conn *conn = handle->data;

    conn->is_closed = true;
    line_conn_free_maybe(conn);
}

/* Calls for the next part of the answer, if it waits for nothing else. */
static void line_conn_resume(struct line_conn *conn)
{
    if (conn->part != NULL && (conn->writes == 0 || conn->is_closing)) {
        env_timer_stop(conn->server->env, &conn->timer);
        env_timer_set(conn->server->env, &conn->turn, 0);
    }
}

static void line_conn_turn(struct env_timer *timer)
{
    struct line_conn *conn = container_of(timer, struct line_conn, turn);
    void (*part)(void *) = conn->part;

    conn->part = NULL;
    part(conn->part_arg);
}

void line_conn_continue(struct line_conn *conn, void (*next)(void *arg),
                        void *arg)
{
    must(conn->is_busy && !conn->is_answered && conn->part == NULL);
    conn->part = next;
    conn->part_arg = arg;
    if (!conn->is_closing) {
        env_timer_set(conn->server->env, &conn->timer, LINE_SERVER_IDLE_MS);
    }
    line_conn_resume(conn);
}

static void line_conn_close(struct line_conn *conn)
{
    if (!conn->is_closing) {
        conn->is_closing = true;
        env_timer_stop(conn->server->env, &conn->timer);
        line_conn_resume(conn);
        uv_close((uv_handle_t *)&conn->pipe, line_conn_closed);
    }
}

static void line_conn_idles(struct env_timer *timer)
{
    line_conn_close(container_of(timer, struct line_conn, timer));
}

/* --- lines in --- */

static void line_conn_alloc(uv_handle_t *handle, size_t hint, uv_buf_t *out)
{
    struct line_conn *conn = handle->data;

    (void)hint;
    if (conn->begin > 0) {
        memmove(conn->bytes, conn->bytes + conn->begin,
                conn->end - conn->begin);
        conn->end -= conn->begin;
        conn->searched -= conn->begin;
        conn->begin = 0;
    }
    if (conn->end == conn->capacity) {
        conn->capacity = MAX(conn->capacity * 2, (size_t)4096);
        conn->bytes = mem_realloc(conn->bytes, conn->capacity);
    }
    *out = uv_buf_init(conn->bytes + conn->end,
                       (unsigned)(conn->capacity - conn->end));
}

/* Takes the next whole line; the last one needs no end. */
static bool line_conn_take(struct line_conn *conn, struct str *line)
{
    const char *begin = conn->bytes + conn->begin;
    const char *end = conn->end == conn->searched
                          ? NULL
                          : memchr(conn->bytes + conn->searched, '\n',
                                   conn->end - conn->searched);

    if (end == NULL) {
        conn->searched = conn->end;
        if (!conn->has_ended || conn->begin == conn->end) {
            return false;
        }
        end = conn->bytes + conn->end;
    }
    *line = str_sub(begin, (size_t)(end - begin));
    conn->begin = MIN((size_t)(end - conn->bytes) + 1, conn->end);
    conn->searched = conn->begin;
    return true;
}

static void line_conn_read(uv_stream_t *stream, ssize_t count,
                           const uv_buf_t *buffer);

/* Hands the next line on, or waits: for an answer to leave, or for more. */
static void line_conn_next(struct line_conn *conn)
{
    struct line_server *server = conn->server;
    struct str line;

    if (conn->is_busy || conn->is_closing) {
        return;
    }
    if (conn->writes == 0 && line_conn_take(conn, &line)) {
        env_timer_stop(server->env, &conn->timer);
        conn->is_busy = true;
        server->handle(server->arg, conn, line);
        return;
    }
    if (conn->writes == 0 &&
        (conn->has_ended ||
         conn->end - conn->begin > LINE_SERVER_LINE_BYTES_MAX)) {
        line_conn_close(conn);
        return;
    }
    if (conn->context == NULL) {
        env_timer_set(server->env, &conn->timer, LINE_SERVER_IDLE_MS);
    }
    if (conn->writes == 0) {
        must(uv_read_start((uv_stream_t *)&conn->pipe, line_conn_alloc,
                           line_conn_read) == 0);
    }
}

static void line_conn_read(uv_stream_t *stream, ssize_t count,
                           const uv_buf_t *buffer)
{
    struct line_conn *conn = stream->data;

    (void)buffer;
    if (count < 0 && count != UV_EOF) {
        line_conn_close(conn);
        return;
    }
    if (count > 0) {
        conn->end += (size_t)count;
    }
    conn->has_ended = count == UV_EOF;
    uv_read_stop(stream);
    line_conn_next(conn);
}

int line_conn_detach(struct line_conn *conn)
{
    uv_os_fd_t fd;

    if (uv_fileno((uv_handle_t *)&conn->pipe, &fd) != 0) {
        return -1;
    }
    conn->has_ended = true;
    conn->begin = conn->searched = conn->end;
    return fcntl(fd, F_DUPFD_CLOEXEC, 0);
}

void line_conn_done(struct line_conn *conn)
{
    must(conn->is_busy && !conn->is_answered && conn->part == NULL);
    conn->is_answered = true;
    env_soon(conn->server->env, &conn->next);
}

static void line_conn_answered(struct env_task *task)
{
    struct line_conn *conn = container_of(task, struct line_conn, next);

    conn->is_answered = false;
    conn->is_busy = false;
    if (conn->is_closing) {
        line_conn_free_maybe(conn);
    } else {
        line_conn_next(conn);
    }
}

/* --- text out --- */

static void line_conn_wrote(uv_write_t *request, int status)
{
    struct line_write *write =
        container_of(request, struct line_write, request);
    struct line_conn *conn = request->data;

    conn->writes--;
    conn->unread_bytes -= write->bytes;
    mem_free(write);
    if (conn->is_closing) {
        line_conn_free_maybe(conn);
    } else if (status != 0) {
        line_conn_close(conn);
    } else if (conn->part != NULL) {
        line_conn_resume(conn);
    } else {
        line_conn_next(conn);
    }
}

bool line_conn_write(struct line_conn *conn, struct str text)
{
    struct line_write *write;
    uv_buf_t buffer;

    must(conn->is_busy && !conn->is_answered && conn->part == NULL);
    if (conn->is_closing) {
        return false;
    }
    if (conn->unread_bytes + text.len > LINE_SERVER_OUTPUT_BYTES_MAX) {
        line_conn_close(conn);
        return false;
    }
    write = mem_alloc(sizeof(*write) + text.len);
    write->bytes = text.len;
    write->request.data = conn;
    memcpy(write->text, text.ptr, text.len);
    buffer = uv_buf_init(write->text, (unsigned)text.len);
    conn->writes++;
    conn->unread_bytes += text.len;
    if (uv_write(&write->request, (uv_stream_t *)&conn->pipe, &buffer, 1,
                 line_conn_wrote) != 0) {
        conn->writes--;
        conn->unread_bytes -= text.len;
        mem_free(write);
        line_conn_close(conn);
        return false;
    }
    return true;
}

/* --- connections --- */

static struct line_conn *line_conn_new(struct line_server *server,
                                       void *context)
{
    struct line_conn *conn = MEM_NEW(struct line_conn);

    conn->server = server;
    conn->context = context;
    conn->timer.fire = line_conn_idles;
    conn->next.run = line_conn_answered;
    conn->turn.fire = line_conn_turn;
    conn->pipe.data = conn;
    list_init(&conn->node);
    list_push(&server->conns, &conn->node);
    server->accepted_count += context == NULL;
    must(uv_pipe_init(server->listener.loop, &conn->pipe, 0) == 0);
    return conn;
}

static void line_server_connected(uv_stream_t *stream, int status)
{
    struct line_server *server = stream->data;
    struct line_conn *conn;

    if (status != 0) {
        return;
    }
    conn = line_conn_new(server, NULL);
    if (uv_accept(stream, (uv_stream_t *)&conn->pipe) != 0 ||
        server->accepted_count > LINE_SERVER_CONNECTIONS_MAX) {
        line_conn_close(conn);
        return;
    }
    line_conn_next(conn);
}

void line_server_adopt(struct line_server *server, int fd, void *context,
                       void (*release)(void *context))
{
    struct line_conn *conn = line_conn_new(server, context);

    must(context != NULL && server->done == NULL);
    conn->release = release;
    if (uv_pipe_open(&conn->pipe, fd) != 0) {
        close(fd);
        line_conn_close(conn);
        return;
    }
    line_conn_next(conn);
}

void *line_conn_context(const struct line_conn *conn)
{
    return conn->context;
}

/* Removes a socket that was left there. Errors: ERR_EXISTS: it is not one. */
static enum err line_server_clear(const char *path, const char *name,
                                  struct why *why)
{
    struct stat there;

    if (lstat(path, &there) != 0) {
        return ERR_NONE;
    }
    if (!S_ISSOCK(there.st_mode)) {
        return why_set(why, ERR_EXISTS, "\"%s\" is there and is not a socket",
                       name);
    }
    (void)unlink(path); /* bind() says what is wrong */
    return ERR_NONE;
}

/* A bound socket that only this user can open; -1: errno says why. */
static int line_server_bind(const struct sockaddr_un *address)
{
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    int error;

    if (fd < 0) {
        return -1;
    }
    /* Before bind(): there is no moment at which others could open it. */
    if (fchmod(fd, 0600) != 0 ||
        bind(fd, (const struct sockaddr *)address, sizeof(*address)) != 0) {
        error = errno;
        close(fd);
        errno = error;
        return -1;
    }
    return fd;
}

enum err line_server_open(struct loop *loop, const char *folder,
                          const char *name, line_server_cb handle, void *arg,
                          struct line_server **out, struct why *why)
{
    struct local_address address;
    struct line_server *server;
    enum err err = local_address_open(folder, name, &address, why);
    int fd = -1;

    if (err) {
        return err;
    }
    err = line_server_clear(address.address.sun_path, name, why);
    if (!err) {
        fd = line_server_bind(&address.address);
    }
    if (!err && fd < 0) {
        err = why_set(why, errno == EACCES ? ERR_DENIED : ERR_SYSTEM,
                      "could not make the socket \"%s\": %s", name,
                      strerror(errno));
    }
    local_address_close(&address);
    if (err) {
        return err;
    }
    server = MEM_NEW(struct line_server);
    server->env = loop_env(loop);
    server->handle = handle;
    server->arg = arg;
    server->folder = mem_dupz(folder);
    server->name = mem_dupz(name);
    server->listener.data = server;
    list_init(&server->conns);
    must(uv_pipe_init(loop_uv(loop), &server->listener, 0) == 0);
    must(uv_pipe_open(&server->listener, fd) == 0);
    must(uv_listen((uv_stream_t *)&server->listener,
                   LINE_SERVER_CONNECTIONS_MAX, line_server_connected) == 0);
    *out = server;
    return ERR_NONE;
}

static void line_server_closed(uv_handle_t *handle)
{
    struct line_server *server = handle->data;

    server->is_closed = true;
    line_server_free_maybe(server);
}

void line_server_close(struct line_server *server, void (*done)(void *arg),
                       void *arg)
{
    struct local_address address;

    server->done = done;
    server->done_arg = arg;
    if (local_address_open(server->folder, server->name, &address, NULL) ==
        ERR_NONE) {
        (void)unlink(address.address.sun_path);
        local_address_close(&address);
    }
    for (struct list *at = server->conns.next; at != &server->conns;
         at = at->next) {
        line_conn_close(container_of(at, struct line_conn, node));
    }
    uv_close((uv_handle_t *)&server->listener, line_server_closed);
}
