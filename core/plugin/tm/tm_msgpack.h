/* tm_msgpack.h - what the files of tm.msgpack share. Only for files that use
 * Lua. Writers add to the output of tm. MAY_LJMP, all that take a state. */
#ifndef TM_TM_MSGPACK_H
#define TM_TM_MSGPACK_H

#include "plugin/tm/tm.h"

enum { MSGPACK_EXT8 = 0xc7, MSGPACK_EXT32 = 0xc9 };

struct msgpack {
    const uint8_t *at;
    const uint8_t *end;
    int depth;
    bool is_skipping; /* the values are discarded, so they get no notes */
    /* How the last value was written. NOTE_JSON: a uint 64 above 63 bits. */
    enum note_form form;
    char digits[sizeof("18446744073709551615")]; /* of that number */
};

/* Writes the first byte, then a number of 0, 1, 2, 4 or 8 bytes. */
void msgpack_head(lua_State *lua, int first, uint64_t number, int bytes);
/* Writes the head of a text or table; a size below limit takes one byte. */
void msgpack_size(lua_State *lua, size_t size, int small, size_t limit,
                  int first);
void msgpack_write_integer(lua_State *lua, int64_t number);
void msgpack_write_text(lua_State *lua, struct str text);

/* Reads an unsigned number of 1, 2, 4 or 8 bytes. */
bool msgpack_number(struct msgpack *in, size_t bytes, uint64_t *out);
/* Pushes a value. False: the bytes are damaged, and parts may be pushed. */
bool msgpack_read(lua_State *lua, struct msgpack *in);

struct msgpack_extension {
    int type;
    struct str data;
};

/* Whether a value with this first byte is an extension. */
bool msgpack_is_extension(int first);
/* Reads the rest of an extension. False: it is cut off. */
bool msgpack_read_extension(struct msgpack *in, int first,
                            struct msgpack_extension *out);
void msgpack_push_extension(lua_State *lua, struct msgpack_extension extension);
/* Writes a timestamp as a JSON string in the form of RFC 3339. False: the
 * extension is not a timestamp of the years 0 to 9999. */
bool msgpack_add_time(lua_State *lua, struct msgpack_extension extension);
/* Writes the table at index if it is an extension, and returns whether it is.
 */
bool msgpack_write_extension(lua_State *lua, int index,
                             const struct spelling_field *field);

/* The functions of tm.msgpack with these names. */
int tm_msgpack_timestamp(lua_State *lua);
int tm_msgpack_extension(lua_State *lua);
int tm_msgpack_from_json(lua_State *lua);
int tm_msgpack_to_json(lua_State *lua);

#endif
