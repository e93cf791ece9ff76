/* byte_stream.h - reads and writes a Unix socket, one piece at a time.
 *
 * Nothing is read unless the owner asks, so a slow owner slows the other end.
 * All on one loop. Callbacks never run from within a function of this file. */
#ifndef NET_BYTE_STREAM_H
#define NET_BYTE_STREAM_H

#include "base/str.h"

enum { BYTE_STREAM_PIECE_BYTES = 256 << 10 };

struct byte_stream;
struct loop;

struct byte_stream_handler {
    /* piece: borrowed for the call. Empty: the stream has ended. */
    void (*read)(void *arg, struct str piece);
    /* The kernel has taken the bytes, or they are lost. May be NULL. */
    void (*wrote)(void *arg);
    void *arg;
};

/* Takes over fd. handler: copied. */
struct byte_stream *byte_stream_open(struct loop *loop, int fd,
                                     const struct byte_stream_handler *handler);
/* Makes a socket pair, and opens one end. *other: the other end, which the
 * caller owns. NULL: there are no descriptors left. */
struct byte_stream *
byte_stream_open_pair(struct loop *loop,
                      const struct byte_stream_handler *handler, int *other);
/* Asks for one call of read. */
void byte_stream_read(struct byte_stream *stream);
/* Sends a copy of the bytes. */
void byte_stream_write(struct byte_stream *stream, struct str bytes);
/* After the bytes so far, the other end reads the end of the stream. Once. */
void byte_stream_end(struct byte_stream *stream);
/* Drops unsent bytes; no callback follows. stream: NULL is accepted. */
void byte_stream_close(struct byte_stream *stream);

#endif
