/* store_answer_core.h - reads the answers of S3 and of a role's service. Pure.
 *
 * An error's content can quote a token, so only its code gets into a message.
 */
#ifndef IO_STORE_STORE_ANSWER_CORE_H
#define IO_STORE_STORE_ANSWER_CORE_H

#include "io/store/store.h"
#include "io/store/store_sign_core.h"

enum {
    STORE_HTTP_OK = 200,
    STORE_HTTP_NO_CONTENT = 204,
    STORE_HTTP_PARTIAL = 206,
    STORE_HTTP_REDIRECT = 300, /* from here on, a request has failed */
    STORE_HTTP_FORBIDDEN = 403,
    STORE_HTTP_NOT_FOUND = 404,
    STORE_HTTP_BAD_RANGE = 416,
    STORE_HTTP_SERVER_ERROR = 500,
    STORE_RENEW_MS_MIN = 1000, /* between two requests for a role's keys */
};

/* Zero is an answer that has not begun. */
struct store_answer {
    int status;
    bool has_etag;
    bool has_length; /* or chunks, so a content that is cut gets noticed */
    bool has_range;  /* Content-Range has given the next three */
    int64_t first;
    int64_t last;
    int64_t total;       /* -1: unknown */
    char region[32];     /* of the bucket; "": unknown */
    uint64_t sunk_bytes; /* of the content that went to a sink */
    struct str text;     /* any other content */
};

/* Takes one line of the head. A status line begins a new answer. */
void store_answer_take_line(struct store_answer *answer, struct str line);

/* Each of these says whether the answer confirms its operation, with the errors
 * of store.h. */
MUST_USE enum err store_answer_check_put(const struct store_answer *answer,
                                         struct store_failure *failure);
MUST_USE enum err store_answer_check_range(const struct store_answer *answer,
                                           struct store_range range,
                                           struct store_failure *failure);
MUST_USE enum err store_answer_check_get(const struct store_answer *answer,
                                         struct store_failure *failure);
MUST_USE enum err store_answer_check_delete(const struct store_answer *answer,
                                            struct store_failure *failure);
/* Sets failure->code to the error's code, or else to the status: "HTTP502". */
void store_answer_name_error(const struct store_answer *answer,
                             struct store_failure *failure);
/* Whether other keys of the role may help. */
bool store_answer_rejects_keys(const struct store_answer *answer);

/* Whether a key or a token can go into a header: it is visible ASCII. */
bool store_answer_is_key(struct str text);
/* Reads a role's keys, from XML or JSON. False: a part is missing or wrong. */
MUST_USE bool store_answer_read_keys(struct str text, bool is_xml,
                                     struct arena *arena,
                                     struct store_keys *out);
/* The time until the next renewal of keys that expire in left_ms. */
int64_t store_answer_renew_ms(int64_t left_ms);

#endif
