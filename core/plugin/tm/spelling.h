/* spelling.h - remembers what a Lua value cannot hold of the input that it was
 * decoded from, so that encoding it changes nothing. Only for files that use
 * Lua.
 *
 * Scripts get plain numbers and strings. So 18446744073709551557 and 10.10 are
 * floats, and their digits are in notes beside them. Decoders take a note of
 * every float, and of the few other values that need one. Encoders look for a
 * value's note:
 *
 *   by place   the same value is still under the same key of the same table
 *   by value   otherwise, because the script may have copied it. If the value
 *              could stand for different data, the encoder raises an error.
 *
 * Notes last for the call that decoded them; those of a plugin's load last for
 * good. A table with a note that is not NOTE_PLAIN also gets its own copy of
 * its notes, which lives as long as the table. */
#ifndef TM_SPELLING_H
#define TM_SPELLING_H

#include "plugin/tm/notes.h"
#include <lua.h>

/* Of one Lua state. Zero is ready for use. */
struct spellings {
    bool is_off;     /* no notes are taken or found */
    bool is_lenient; /* doubts raise no error */
    /* private from here on */
    struct notes call;
    struct notes load;
    uint64_t calls;
    bool has_copies;
};

/* Forgets the notes of the call that has ended. */
void spelling_end_call(struct spellings *spellings);
/* Keeps all notes so far for later calls. */
void spelling_end_load(struct spellings *spellings);
void spelling_fini(struct spellings *spellings);

/* --- decoding --- */

/* A table that a decoder is filling. */
struct spelling_source {
    uintptr_t table;
    uint32_t first; /* of its notes */
    bool needs_copy;
    bool must_compare; /* a name was repeated: see spelling_compare() */
};

/* Begins the table at the top. */
struct spelling_source spelling_begin(lua_State *lua);
/* Notes how the input wrote the value at the top. in: NULL if the value is
 * decoded alone, or is a name. index: of an item; 0 for a member, whose name is
 * below the value. text: for NOTE_JSON; a string's is without its quotes. */
void spelling_note(lua_State *lua, struct spelling_source *in,
                   lua_Integer index, enum note_form form, struct str text);
/* Does lua_rawset() on the table, name and value at the top, and notes if that
 * overwrites another value. MAY_LJMP. */
void spelling_set(lua_State *lua, struct spelling_source *in);
/* Notes if a repeated name had values with different texts. If must_compare is
 * set, the decoder reads the members again and calls this for each. The stack
 * has the table, a table that was empty at first, and the name, which is
 * popped. text: the value's bytes in the input. MAY_LJMP. */
void spelling_compare(lua_State *lua, struct spelling_source *in,
                      struct str text);
/* Ends the table at the top. MAY_LJMP. */
void spelling_end(lua_State *lua, const struct spelling_source *in,
                  bool is_array);

/* --- encoding --- */

/* A table that an encoder is writing. Zero: the value is in no table. */
struct spelling_table {
    uintptr_t table;
    bool is_shifted; /* an array whose noted items are not all in place */
};

/* A value that an encoder is writing. */
struct spelling_field {
    const struct spelling_field *parent; /* NULL: it has no name or index */
    struct spelling_table in;
    struct str name;   /* null for an item */
    lua_Integer index; /* of an item, from 1 */
    int depth;
};

struct spelling {
    enum note_form form;
    struct str text; /* of NOTE_JSON; valid until the next table begins */
};

/* Begins the table at index, which is the value of `field`. Returns a field for
 * its members, without name or index. Raises if it is too deep. MAY_LJMP. */
struct spelling_field spelling_enter(lua_State *lua, int index,
                                     const struct spelling_field *field);
/* How to write the value at index. Raises if that is in doubt, or if writing it
 * would lose the other value of a repeated name. MAY_LJMP. */
struct spelling spelling_find(lua_State *lua, int index,
                              const struct spelling_field *field);
/* The same for the name of the field. MAY_LJMP. */
struct spelling spelling_find_name(lua_State *lua,
                                   const struct spelling_field *field);
/* Raises an error that names the field. format: as for lua_pushfstring().
 * field: NULL is accepted. */
int spelling_refuse(lua_State *lua, const struct spelling_field *field,
                    const char *format, ...);

#endif
