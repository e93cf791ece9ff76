/* byte_stream.c - see byte_stream.h. */
#include "io/net/byte_stream.h"

#include "base/mem.h"
#include "base/must.h"
#include "io/loop/loop.h"

#include <sys/socket.h>
#include <uv.h>

struct byte_stream {
    uv_pipe_t pipe;
    uv_shutdown_t shutdown;
    struct env *env;
    struct byte_stream_handler handler;
    /* libuv refuses to read or write after an error; these two report that in
     * a later turn. */
    struct env_timer read_failed;
    struct env_timer write_failed;
};

struct byte_write {
    uv_write_t request;
    char bytes[];
};

static void byte_stream_tell_end(struct env_timer *timer)
{
    const struct byte_stream *stream =
        container_of(timer, struct byte_stream, read_failed);

    stream->handler.read(stream->handler.arg, STR_LIT(""));
}

static void byte_stream_tell_written(const struct byte_stream *stream)
{
    if (stream->handler.wrote != NULL) {
        stream->handler.wrote(stream->handler.arg);
    }
}

static void byte_stream_tell_lost(struct env_timer *timer)
{
    byte_stream_tell_written(
        container_of(timer, struct byte_stream, write_failed));
}

struct byte_stream *byte_stream_open(struct loop *loop, int fd,
                                     const struct byte_stream_handler *handler)
{
    struct byte_stream *stream = MEM_NEW(struct byte_stream);

    stream->env = loop_env(loop);
    stream->handler = *handler;
    stream->read_failed.fire = byte_stream_tell_end;
    stream->write_failed.fire = byte_stream_tell_lost;
    stream->pipe.data = stream;
    must(uv_pipe_init(loop_uv(loop), &stream->pipe, 0) == 0);
    must(uv_pipe_open(&stream->pipe, fd) == 0);
    return stream;
}

struct byte_stream *
byte_stream_open_pair(struct loop *loop,
                      const struct byte_stream_handler *handler, int *other)
{
    int pair[2];

    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0,
                   pair) != 0) {
        return NULL;
    }
    *other = pair[1];
    return byte_stream_open(loop, pair[0], handler);
}

static void byte_stream_alloc(uv_handle_t *handle, size_t hint, uv_buf_t *out)
{
    (void)handle;
    (void)hint;
    *out = uv_buf_init(mem_alloc(BYTE_STREAM_PIECE_BYTES),
                       BYTE_STREAM_PIECE_BYTES);
}

static void byte_stream_got(uv_stream_t *handle, ssize_t count,
                            const uv_buf_t *buffer)
{
    const struct byte_stream *stream = handle->data;

    if (count != 0) {
        uv_read_stop(handle);
        stream->handler.read(stream->handler.arg,
                             count < 0 ? STR_LIT("")
                                       : str_sub(buffer->base, (size_t)count));
    }
    mem_free(buffer->base);
}

void byte_stream_read(struct byte_stream *stream)
{
    int status = uv_read_start((uv_stream_t *)&stream->pipe, byte_stream_alloc,
                               byte_stream_got);

    if (status != 0 && status != UV_EALREADY) {
        env_timer_set(stream->env, &stream->read_failed, 0);
    }
}

static void byte_stream_wrote(uv_write_t *request, int status)
{
    const uv_handle_t *handle = (const uv_handle_t *)request->handle;

    (void)status;
    mem_free(container_of(request, struct byte_write, request));
    if (!uv_is_closing(handle)) {
        byte_stream_tell_written(handle->data);
    }
}

void byte_stream_write(struct byte_stream *stream, struct str bytes)
{
    struct byte_write *write = mem_alloc(sizeof(*write) + bytes.len);
    uv_buf_t buffer = uv_buf_init(write->bytes, (unsigned)bytes.len);

    memcpy(write->bytes, bytes.ptr, bytes.len);
    if (uv_write(&write->request, (uv_stream_t *)&stream->pipe, &buffer, 1,
                 byte_stream_wrote) != 0) {
        mem_free(write);
        env_timer_set(stream->env, &stream->write_failed, 0);
    }
}

void byte_stream_end(struct byte_stream *stream)
{
    /* It fails only if the other end has closed. */
    (void)uv_shutdown(&stream->shutdown, (uv_stream_t *)&stream->pipe, NULL);
}

static void byte_stream_closed(uv_handle_t *handle)
{
    mem_free(handle->data);
}

void byte_stream_close(struct byte_stream *stream)
{
    if (stream != NULL) {
        env_timer_stop(stream->env, &stream->read_failed);
        env_timer_stop(stream->env, &stream->write_failed);
        uv_close((uv_handle_t *)&stream->pipe, byte_stream_closed);
    }
}
