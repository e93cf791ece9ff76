/* jsonscan.h - finds values in a JSON text without building a tree.
 *
 * For plugins, which want one field of many records. The text is checked as far
 * as it is read: what stands behind the value that was found may be anything.
 * Depth is bounded; nothing is allocated. Any thread. Source: RFC 8259. */
#ifndef BASE_JSONSCAN_H
#define BASE_JSONSCAN_H

#include "base/str.h"

enum {
    JSONSCAN_DEPTH_MAX = 128,
    JSONSCAN_SIZES_MAX = 256,
    JSONSCAN_CHARACTER_BYTES = 4, /* of UTF-8, at most */
};

enum jsonscan_kind {
    JSONSCAN_NULL,
    JSONSCAN_FALSE,
    JSONSCAN_TRUE,
    JSONSCAN_NUMBER,
    JSONSCAN_TEXT,
    JSONSCAN_OBJECT,
    JSONSCAN_ARRAY,
};

/* A value of the text: a slice of it. */
struct jsonscan_value {
    enum jsonscan_kind kind;
    struct str text; /* as written; of a TEXT what stands between the quotes */
    bool is_escaped; /* a TEXT that has a backslash: jsonscan_unescape() */
    bool is_integer; /* a NUMBER without a fraction or an exponent */
};

/* The number of members of the first objects and arrays of a text, in the order
 * of their opening brackets. Larger numbers are stored as UINT8_MAX. */
struct jsonscan_sizes {
    size_t count;
    uint8_t members[JSONSCAN_SIZES_MAX];
};

/* A place in a text. Start with the whole text, the rest zero. */
struct jsonscan {
    const char *at;
    const char *end;
    bool failed;                  /* what was read is not JSON, or too deep */
    int depth;                    /* private */
    struct jsonscan_sizes *sizes; /* optional; jsonscan_read() adds to it */
};

/* An object or array that a scan has entered. */
struct jsonscan_level {
    bool is_object;
    size_t count; /* of the members so far, with the current one */
};

/* Reads a value, whole, and moves behind it. False: it is not JSON. */
bool jsonscan_read(struct jsonscan *scan, struct jsonscan_value *out);
/* Whether nothing but blanks is left. */
bool jsonscan_ends(struct jsonscan *scan);
/* Walks over the members of an OBJECT or ARRAY: start with a scan over
 * value->text. False at the end, and when scan->failed. key: NULL for an array.
 */
bool jsonscan_next(struct jsonscan *scan, struct jsonscan_value *key,
                   struct jsonscan_value *out);
/* Moves behind the opening bracket of the next value. False: it is not an
 * object or array, or is too deep; use jsonscan_read(). */
bool jsonscan_enter(struct jsonscan *scan, struct jsonscan_level *out);
/* Moves to the value of the next member, which the caller must read or enter.
 * So a walk reads each byte once, at any depth. name: set only in an object.
 * False behind the closing bracket, and when scan->failed. */
bool jsonscan_member(struct jsonscan *scan, struct jsonscan_level *level,
                     struct jsonscan_value *name);
/* Reads the next name or value of a text that jsonscan_read() has accepted. Of
 * an OBJECT or ARRAY, it reads only the opening bracket. Returns false for a
 * closing bracket, and at the end. */
bool jsonscan_token(struct jsonscan *scan, struct jsonscan_value *out);
/* The first member of an object with this name, as it is written. The result's
 * text is null if there is none, also for a null object. */
struct jsonscan_value jsonscan_get(struct str object, struct str name);
/* The value at "a.b.0.c"; an empty path is the whole text. Of a name that is
 * there twice the first counts. False: it is not there, or, with *failed, what
 * stands before it is not JSON. */
bool jsonscan_find(struct str text, struct str path, struct jsonscan_value *out,
                   bool *failed);
/* The characters of a TEXT; gives how many bytes. into: text.len bytes. Half a
 * surrogate pair becomes U+FFFD. */
size_t jsonscan_unescape(struct str text, char *into);
/* The same for the start of *rest, which it removes. It stops when fewer than
 * JSONSCAN_CHARACTER_BYTES of the room are left. */
size_t jsonscan_unescape_start(struct str *rest, char *into, size_t room);
/* Whether a TEXT has an escape that is half a surrogate pair. */
bool jsonscan_has_half_pair(struct str text);

#endif
