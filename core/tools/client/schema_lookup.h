/* schema_lookup.h - asks a broker for the schemas of a topic's records, as
 * their ids turn up, and for those of the subjects that a writer names. Records
 * that name no schema cause no question. Blocks. */
#ifndef CLIENT_SCHEMA_LOOKUP_H
#define CLIENT_SCHEMA_LOOKUP_H

#include "base/map.h"
#include "base/why.h"
#include "plugin/format/decoder.h"
#include "plugin/format/json_marks.h"
#include "wire/record.h"

/* Zero knows no schema. End it with schema_lookup_fini(). */
struct schema_lookup {
    const char *place; /* as for ask(); borrowed, as is the topic */
    /* Or this finds it, before the first question. NULL: there is none. */
    const char *(*find_place)(void *arg, struct why *why);
    void *arg;
    struct str topic;
    /* The count of a receiver's answers, each of which may bring new ids. NULL:
     * all records were written before the first question. */
    const int64_t *fetches;
    /* Otherwise, a broker that does not answer the first question has no
     * schemas: it may be older, or Kafka. */
    bool is_required;
    bool syncs; /* with the controller, before an id counts as unknown */
    /* Out. After an error every id looks unknown, so check it before you use a
     * result. */
    enum err err;
    struct why why;
    bool has_given_up;       /* at the first question; why has the reason */
    struct json_marks marks; /* of the last decoded value */
    struct json_marks key_marks;
    /* private from here on */
    int64_t seen_fetches;
    bool is_fresh;
    bool is_synced;
    bool is_off;
    bool checks_subjects; /* see decoder.topic */
    int64_t revision;
    int64_t last_id;
    bool gives_subjects;    /* an older broker does not */
    struct registry *known; /* all answers of this revision */
    struct map asked_ids;   /* and guids, which are longer */
    struct map asked_subjects;
    struct arena arena;
};

/* For plugins. It borrows the lookup. */
struct decoder schema_lookup_decoder(struct schema_lookup *lookup);
/* A copy of the record. If its key or value fits a known id, that is replaced
 * by its JSON, which is valid until the next call. */
struct record schema_lookup_decode(struct schema_lookup *lookup,
                                   const struct record *record);
/* Returns lookup->err, with its reason. */
MUST_USE enum err schema_lookup_check(const struct schema_lookup *lookup,
                                      struct why *why);
void schema_lookup_fini(struct schema_lookup *lookup);

#endif
