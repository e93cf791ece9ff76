/* plugin_record.h - a record as a script sees it. Only for files of
 * plugin/host/.
 *
 * One userdata serves all records of a state: it shows the record that the
 * script was called for, and raises "the record is gone" when none is. What a
 * script does not read costs nothing. */
#ifndef PLUGIN_PLUGIN_RECORD_H
#define PLUGIN_PLUGIN_RECORD_H

#include "base/why.h"
#include "plugin/tm/tm.h"
#include "wire/batch.h"
#include <lua.h>

struct narrow_choice;

struct plugin_record {
    struct record record;
    const struct str *plain_value; /* before encode(); NULL: record.value */
    struct str topic;              /* null except in a processor */
    int64_t timestamp;
    const struct batch_header *stored_in; /* NULL: not stored yet */
    int32_t partition;                    /* that the client addressed */
    int32_t active; /* above 0: record.partition is modulo this */
    const struct narrow_choice *choice; /* overrides partition; may be NULL */
    bool is_there;
    bool was_read; /* the script has learned more than the key from it */
    bool was_partition_read;
    bool is_probe;    /* a tombstone for a script that expects a value ... */
    bool needs_value; /* ... which has tried to read it */
};

struct plugin_record_field {
    const char *name;
    const char *type; /* for editors (types.c) */
    const char *sentence;
};

/* Up to one without a name, both. */
extern const struct plugin_record_field plugin_record_fields[];
extern const struct tm_function plugin_record_methods[];

/* The message for a script that assigns to a record. */
const char *plugin_record_read_only(bool is_processor);

/* Explains that a record has no such field, in why. Returns false if it has. */
bool plugin_record_lacks(const char *name, bool is_processor, struct why *why);

/* Pushes the userdata. MAY_LJMP. */
struct plugin_record *plugin_record_new(lua_State *lua);

/* Pushes a table with the last value of each header. MAY_LJMP. */
void plugin_push_headers(lua_State *lua, const struct record *record);

/* The bytes of key, value and headers. */
static inline size_t plugin_record_size(const struct record *record)
{
    return record->key.len + record->value.len + record->headers.len;
}

#endif
