/* literal.h - writes values as Lua that a config reads back exactly. */
#ifndef EXPORT_LITERAL_H
#define EXPORT_LITERAL_H

#include "base/arena.h"
#include "base/jsonscan.h"

#include <stdio.h>

/* Any bytes, as a string. The output has no character that a terminal obeys. */
void literal_text(FILE *out, struct str text);
/* `name = ` or `["any name"] = ` */
void literal_key(FILE *out, struct str name);
/* A value of a plugin's options, so that value_json() gives the same JSON
 * again. indent: of the line on which it begins. */
void literal_json(FILE *out, const struct jsonscan_value *value, int indent,
                  struct arena *arena);

/* A scan over the members of a JSON object or array. */
struct jsonscan literal_members(struct str json);
/* The characters of a JSON string, in the arena. */
struct str literal_unescape(const struct jsonscan_value *value,
                            struct arena *arena);

#endif
