/* hiding_core.h - whether a field is hidden from a reader.
 *
 * A mask is a serializer with `hides` in its manifest. That key names the
 * options which list its fields, and its option `except` lists the readers that
 * see them. Plans, mirrors and the replay of dead letters all ask here.
 * Pure; any thread. */
#ifndef PLUGIN_HIDING_CORE_H
#define PLUGIN_HIDING_CORE_H

#include "metadata/model/attachment_spec_core.h"
#include "plugin/host/traits_core.h"

/* One field of one mask. Each text ends in a NUL. */
struct hiding {
    struct str field;  /* null: the mask does not list its fields */
    struct str except; /* the exempt principals, as a JSON array; or empty */
    bool at_fetch;     /* otherwise the field is never stored */
    bool is_constant;  /* all its values look alike then; a hash would not */
};

/* Zero is an empty list. */
struct hidings {
    struct hiding *items;
    size_t count;
};

struct hiding_reader {
    struct str name;         /* "User:alice" */
    const struct str *roles; /* without "Role:" */
    int32_t roles_count;
};

/* Adds the fields that the serializer hides when it is live; none if it is not
 * a mask. All is copied to the arena. */
void hiding_add(struct hidings *list, const struct attachment_spec *spec,
                const struct traits *traits, struct arena *arena);

/* Whether a mask's path hides the field, or a parent of it.
 *
 * field: names without the indexes of arrays. A name with dots is in quotes if
 *        it is known to be one name: "lab" does not hide "lab.samples".
 * has_struct: the field is in Protobuf's JSON, which has "meta.fields.email"
 *             for "meta.email". */
bool hiding_covers(struct str mask, struct str field, bool has_struct);
/* Whether one of the listed fields does so. */
bool hiding_lists(const struct hidings *list, struct str field);
/* The path of a field within the member `name` of `parent`, which may be empty,
 * in the form that hiding_covers() takes. */
struct str hiding_enter(struct str parent, struct str name,
                        struct arena *arena);

enum hiding_reach {
    HIDING_APART,
    HIDING_AROUND, /* the path names an object or array that has the field */
    HIDING_WITHIN, /* it names the field, or a part of it */
};
/* What a reader's path, with its indexes and in any notation, may get of a
 * hidden field. */
enum hiding_reach hiding_reach(struct str path, struct str field);

bool hiding_exempts(struct str except, const struct hiding_reader *reader);

#endif
