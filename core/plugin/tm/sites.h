/* sites.h - the calls of tm.emit, tm.forward and tm.lookup in a script's text.
 *
 * At run time, { value = nil } is the same as {}. Only the text tells whether
 * the script has named a field. Any thread. */
#ifndef TM_SITES_H
#define TM_SITES_H

#include "base/arena.h"
#include "base/map.h"

/* The fields of an emit, as bits. */
enum site_field {
    SITE_VALUE = 1,
    SITE_KEY = 2,
    SITE_HEADERS = 4,
    SITE_TOPIC = 8,
    SITE_TIMESTAMP = 16,
    SITE_PARTITION = 32,
};

enum site_kind { SITE_EMIT, SITE_FORWARD, SITE_LOOKUP };

/* Its texts are borrowed from the script. */
struct site {
    enum site_kind kind;
    struct str file;
    struct str source; /* of the whole file */
    int line;
    unsigned named;       /* the fields that it sets */
    bool is_open;         /* its table is a variable, and may have more */
    struct str topic;     /* the Lua expression; null: none */
};

/* Zero is empty. */
struct sites {
    struct site *items;
    size_t count;
    unsigned named; /* by any of them */
};

/* The bit of a field; 0: there is no such field. */
unsigned sites_field(struct str name);
/* Adds the calls of one file. */
void sites_add(struct sites *sites, struct str file, struct str source,
               struct arena *arena);
/* The emit that has given these fields and this topic. If several on the line
 * fit, the result has only the fields that all of them name. */
struct site sites_find_emit(const struct sites *sites, struct str file,
                            int line, unsigned given, struct str topic);
/* Adds the topics that the lookups name, or else the other calls, as keys. A
 * call names a topic itself, by a variable, or by one of the options (JSON). */
void sites_list_topics(const struct sites *sites, bool is_of_lookups,
                       struct str options, struct map *topics);

#endif
