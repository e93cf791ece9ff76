/* message.h - takes a message of Lua apart: "plugins/x.lua:12: the text",
 * or "plugins/x.lua: the text". */
#ifndef PLUGIN_MESSAGE_H
#define PLUGIN_MESSAGE_H

#include "base/str.h"

/* Slices of the message. */
struct message {
    struct str file; /* null: the message names no place */
    int32_t line;    /* 0: unknown */
    struct str text; /* without the place */
};

/* A message that names no place is all text. */
struct message message_split(struct str whole);

#endif
