/* option_types.h - the types of a plugin's options. Only for files of
 * plugin/host/.
 *
 * string integer number boolean duration bytes enum pattern topic partition
 * secret table strings, T[] and map<K,V>. */
#ifndef PLUGIN_OPTION_TYPES_H
#define PLUGIN_OPTION_TYPES_H

#include "plugin/host/options.h"

struct option_type;

/* In the arena; NULL: there is no such type. */
const struct option_type *option_type_parse(struct arena *arena,
                                            struct str text);
/* Complains where the declaration at the top lacks what its type needs, or has
 * bounds that are not of the type. MAY_LJMP. */
void option_type_check(lua_State *lua, const struct option_type *type,
                       struct options *options, struct str path);
/* Replaces the value at the top by the form that plugins get, or complains.
 * declared: index of the declaration, for min, max and values. MAY_LJMP. */
void option_type_convert(lua_State *lua, const struct option_type *type,
                         struct options *options, int declared,
                         struct str path);

/* In the complaint about a partition that the topic lacks. The reader of the
 * config adds advice to it. */
#define OPTION_NO_PARTITION "does not exist ("

#endif
