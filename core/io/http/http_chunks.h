/* http_chunks.h - reads a content that a client sends in chunks (RFC 9112,
 * section 7.1). Pure; any thread. */
#ifndef HTTP_HTTP_CHUNKS_H
#define HTTP_HTTP_CHUNKS_H

#include "base/str.h"

/* Of the extensions and trailers of one content, which are ignored. */
enum { HTTP_CHUNKS_IGNORED_BYTES_MAX = 16 << 10 };

enum http_chunks_state {
    HTTP_CHUNKS_SIZE,
    HTTP_CHUNKS_SIZE_END, /* blanks before an extension */
    HTTP_CHUNKS_EXTENSION,
    HTTP_CHUNKS_DATA,
    HTTP_CHUNKS_DATA_END,
    HTTP_CHUNKS_TRAILER_START,
    HTTP_CHUNKS_TRAILER,
    HTTP_CHUNKS_WHOLE, /* this state and the next one are final */
    HTTP_CHUNKS_BROKEN,
};

/* Zero is the start of a content. */
struct http_chunks {
    enum http_chunks_state state;
    uint64_t left_bytes; /* of the chunk */
    unsigned digits;     /* of its size */
    unsigned ignored_bytes;
    bool is_after_cr;
};

/* Consumes the input up to the end of the next piece of content, and returns
 * that piece. It is empty if the input is used up, or the state is final. */
struct str http_chunks_next(struct http_chunks *chunks, struct str *input);

#endif
