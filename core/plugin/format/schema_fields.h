/* schema_fields.h - the names of the fields in a schema of the registry. */
#ifndef FORMAT_SCHEMA_FIELDS_H
#define FORMAT_SCHEMA_FIELDS_H

#include "base/arena.h"
#include "metadata/model/registry_core.h"
#include "plugin/format/logical_core.h"

struct schema_fields {
    struct str *names;
    size_t count;
};

/* The fields of the record that `depth` names lead to, in the arena. The way
 * leads through arrays and all branches of unions, but not through maps. */
struct schema_fields schema_fields_at(const struct registry_schema *schema,
                                      const struct str *path, size_t depth,
                                      struct arena *arena);
bool schema_fields_has(struct schema_fields fields, struct str name);
/* The type of the field if it is a wrapper, or another message with a `part`,
 * in each Protobuf message that has the path. Otherwise NULL. */
const struct logical_type *
schema_fields_find_wrapper(const struct registry_schema *schema,
                           struct str path);

#endif
