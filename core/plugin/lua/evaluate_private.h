/* evaluate_private.h - what the parts of evaluate_*.c share. */
#ifndef SCRIPT_EVALUATE_PRIVATE_H
#define SCRIPT_EVALUATE_PRIVATE_H

#include "base/fingerprint.h"
#include "plugin/lua/evaluate.h"
#include "plugin/lua/lines.h"
#include "plugin/lua/vm.h"
#include "plugin/lua/nil_sites.h"

/* A file that is being run, or was. */
struct evaluate_file {
    const char *path;
    struct str source; /* in the arena */
    bool loading;      /* Lua reads it: an error is one of syntax */
    bool running;
};

/* A data file that was included; in the arena. */
struct evaluate_included {
    const char *path;
    struct str text;
    bool has_warning; /* the config has read a field of the text */
};

/* A run, from its begin to the values. */
struct evaluate {
    const struct evaluate_input *input; /* borrowed, as are complaints, root */
    struct complaints *complaints;
    struct lines lines;
    struct nil_sites sites;
    struct map accesses; /* of lines.h, by the address of their source */
    struct vm vm;
    struct evaluate_file files[EVALUATE_FILES_MAX];
    size_t data_bytes; /* of the data files that were included */
    int file_count;
    bool lacks_variable; /* env() has complained of one */
    struct map entries;  /* of input->joined: where each was last given */
    struct map included; /* struct evaluate_included, by the text's hash */
    size_t json_members; /* decoded so far */
    struct value *root;
    size_t value_count; /* so far; EVALUATE_VALUES_MAX at most */
    size_t text_bytes;  /* EVALUATE_TEXT_BYTES_MAX at most */
};

/* An opaque value in Lua: a full userdata with this metatable name. */
#define EVALUATE_OPAQUE "tidemark.opaque"

struct evaluate_opaque {
    enum value_kind kind; /* SECRET, INLINE or MISSING; text: user value 1 */
};

/* Registry key of the table that holds the globals that a file assigned. */
#define EVALUATE_ASSIGNED "tidemark.assigned"

/* Makes env, secret, inline, include and the table of globals. MAY_LJMP. */
void evaluate_furnish(lua_State *lua);
/* Reads, scans and runs a file in the environment; leaves its result on the
 * stack. MAY_LJMP. */
void evaluate_chunk(lua_State *lua, const char *path);
/* Pushes the text of a JSON file; raises if it is not JSON. MAY_LJMP. */
void evaluate_json(lua_State *lua, const char *path);
/* Whether a file is Lua source, whatever its name is. MAY_LJMP. */
bool evaluate_is_lua(lua_State *lua, const char *path);
/* Pushes a text file as a string, and a binary file as the table that
 * data_file.h describes. MAY_LJMP. */
void evaluate_data(lua_State *lua, const char *path);
/* Assigns the entries of the table on top of the stack, which a file returned
 * and nobody takes, as globals. Pops it. MAY_LJMP. */
void evaluate_assign_result(lua_State *lua);
/* Turns the globals that were assigned into e->root. MAY_LJMP. */
void evaluate_convert(lua_State *lua);

/* The number of entries of the table at an absolute index. */
size_t evaluate_count(lua_State *lua, int table);

/* evaluate_entries.c: notices an entry of input->joined that is given twice.
 * All MAY_LJMP. */
/* Replaces `next` in the table of functions on top of the stack. */
void evaluate_entries_furnish(lua_State *lua);
/* Replaces the table on top of the stack by a proxy that watches it. */
void evaluate_entries_wrap(lua_State *lua);
/* Replaces a proxy at index by its table; leaves other values. */
void evaluate_entries_unwrap(lua_State *lua, int index);
/* Makes the next assignment count as a new declaration, not as a change. */
void evaluate_entries_forget_read(lua_State *lua);
/* The table at index `now` is about to be joined with the value at `before`. */
void evaluate_entries_note(lua_State *lua, int before, int now);

/* evaluate_fields.c: notices a setting whose value is a misspelled field. */
/* Replaces the loaded file on top of the stack by a function that does the
 * same, and watches the last `count` accesses of lines.h, and the sites of
 * nil_sites.h. MAY_LJMP. */
void evaluate_fields_watch(lua_State *lua, struct str source, const char *chunk,
                           size_t count);
/* Adds a doubt for each access that gave only nil. */
void evaluate_fields_report(const struct evaluate *e);

/* evaluate_json.c: json.decode(), and texts that are used without it. */
#define EVALUATE_JSON "json"
/* Adds json to the table of functions on top of the stack, and makes its loops
 * refuse an included text. MAY_LJMP. */
void evaluate_json_furnish(lua_State *lua);
/* Raises unless the text is JSON. name: for the message. MAY_LJMP. */
void evaluate_json_check(lua_State *lua, struct str text, const char *name);

/* evaluate_nils.c: remembers the entries that were nil. */
/* Pushes the functions TABLE, FIELD, ENTRY and LAST of nil_sites.h. MAY_LJMP.
 */
void evaluate_nils_push_calls(lua_State *lua);
/* Reports the lost entries of the table on top of the stack. path: of the
 * table, with room for one more name. MAY_LJMP. */
void evaluate_nils_report(lua_State *lua, struct str *path, size_t depth);
/* Reports those of the tables that are not part of the result. */
void evaluate_nils_report_rest(struct evaluate *e);

/* Where the calling Lua function is; level as in lua_getstack(). */
struct value_place evaluate_place(lua_State *lua, int level);

static inline uint64_t evaluate_hash(struct str text)
{
    uint64_t hash = 0;

    fingerprint_text(&hash, text);
    return hash;
}

/* The data file that has this text; NULL: none was included. */
static inline struct evaluate_included *
evaluate_find_included(const struct evaluate *e, struct str text)
{
    uint64_t hash = evaluate_hash(text);
    struct evaluate_included *file =
        map_find(&e->included, str_sub(&hash, sizeof(hash)));

    return file != NULL && str_eq(file->text, text) ? file : NULL;
}

/* Whose state it is. */
static inline struct evaluate *evaluate_of(lua_State *lua)
{
    return vm_of(lua)->host;
}

#endif
