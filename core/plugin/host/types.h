/* types.h - what editors know of plugins: a file of annotations for the Lua
 * language server. */
#ifndef PLUGIN_TYPES_H
#define PLUGIN_TYPES_H

#include "base/arena.h"

/* The text of plugins/types/tidemark.d.lua, made of the tables that also make
 * the library. */
struct str types_text(struct arena *arena);

#endif
