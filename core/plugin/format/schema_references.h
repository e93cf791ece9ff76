/* schema_references.h - the versions that a registered schema refers to. */
#ifndef FORMAT_SCHEMA_REFERENCES_H
#define FORMAT_SCHEMA_REFERENCES_H

#include "base/arena.h"
#include "metadata/model/registry_core.h"

struct schema_references {
    struct registry_version *versions;
    size_t count;
};

/* Lists each direct or indirect reference once, in the arena. Leaves out those
 * whose version or schema the registry does not have. */
struct schema_references
schema_references_of(const struct registry *registry,
                     const struct registry_schema *schema, struct arena *arena);

#endif
