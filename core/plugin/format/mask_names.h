/* mask_names.h - finds the fields that a mask's path means in one schema.
 *
 * A path covers a field under each name that it has in any version of the
 * schema's subjects, also in a softly deleted one. Avro links names by aliases,
 * and Protobuf by numbers. Any thread; it loads schemas into schema_cache.h. */
#ifndef FORMAT_MASK_NAMES_H
#define FORMAT_MASK_NAMES_H

#include "base/map.h"
#include "metadata/model/registry_core.h"
#include "plugin/format/mask_core.h"

/* The type of a value. */
struct mask_target {
    const struct registry *registry;
    const struct registry_schema *schema; /* Avro or Protobuf */
    struct str message; /* Protobuf's full name; null: the first message */
    struct str topic;   /* as in struct decoder */
    /* NULL, or findings that calls with the same arena share. */
    struct map *shared;
};

struct mask_names {
    const struct str *paths; /* the rule's own path, then other spellings */
    size_t count;
    bool is_field;   /* the schema declares a field at the end of the path */
    bool has_struct; /* on the path: see hiding_covers() */
    bool is_unknown; /* no version of the schema's subjects can have the path */
    struct str zero; /* that such a field becomes, for people; null: none */
};

/* The result is in the arena.
 * Errors: ERR_INVALID (a version cannot be loaded, or a limit is reached). */
MUST_USE enum err mask_names_find(const struct mask_target *target,
                                  const struct mask_rule *rule,
                                  struct arena *arena, struct mask_names *out,
                                  struct why *why);

#endif
