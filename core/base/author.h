/* author.h - who asked for a change: a client, or a line of a config file. */
#ifndef BASE_AUTHOR_H
#define BASE_AUTHOR_H

#include "base/str.h"

/* Texts may be null: not known. */
struct author {
    struct str principal; /* "User:alice" */
    struct str client_id;
    struct str address; /* "10.0.0.7:51234" */
    struct str file;    /* "config.lua" */
    int32_t line;       /* of the file, from 1; 0: not known */
};

#endif
