/* asked.h - counts the paths that a script asks for, as in record:json(path),
 * and the fields that it misses in the tables that such functions return.
 *
 * Only the states of a watched program get the counting functions, so a broker
 * pays nothing. One thread. */
#ifndef TM_ASKED_H
#define TM_ASKED_H

#include "base/arena.h"
#include "base/map.h"

struct lua_State;
struct tm_function;

struct asked_path {
    struct str path; /* the script may have made it from a record's data */
    int32_t misses;  /* readable values without it */
    bool is_found;
    bool is_field; /* it is one name, which a table at any depth lacked */
};

/* Zero is valid and empty. Ends with asked_fini(). */
struct asked {
    struct asked_path *items;
    size_t count;
    /* The first error that Lua's interpreter raised, such as "attempt to index
     * a nil value". Those name variables and types, but quote no value. */
    struct str fault;
    struct str warning;    /* the first of tm_schema_warn() */
    bool misses_as_legacy; /* without legacy fields, it would have found more */
    struct map names;      /* of the fields of all those tables */
    struct arena arena;
};

void asked_fini(struct asked *asked);
/* Whether a value had the path, or may have had it. */
bool asked_is_found(const struct asked *asked, const struct asked_path *path);

/* Pushes a function of tm, or a method of records. MAY_LJMP. */
void asked_push_function(struct lua_State *lua,
                         const struct tm_function *function);
/* The counts of a watched plugin with legacy fields; otherwise NULL. */
struct asked *asked_of_legacy(struct lua_State *lua);
/* For a message handler, with the error at the top of the stack. */
void asked_note_fault(struct lua_State *lua);

#endif
