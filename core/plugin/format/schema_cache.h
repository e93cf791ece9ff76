/* schema_cache.h - the loaded Avro and Protobuf schemas of the registry.
 *
 * Each thread has its own cache, so a look-up takes no lock. */
#ifndef FORMAT_SCHEMA_CACHE_H
#define FORMAT_SCHEMA_CACHE_H

#include "metadata/model/registry_core.h"
#include "plugin/format/avro_schema_core.h"
#include "plugin/format/protobuf_schema_core.h"

struct loaded_schema {
    struct str fingerprint;
    const char *fault; /* NULL, or why it could not be loaded */
    bool has_details;  /* see schema_cache_load_detailed() */
    const struct avro_type *avro;
    struct protobuf_scope protobuf;
};

/* All results are valid until the thread loads another schema. */
const struct loaded_schema *
schema_cache_load(const struct registry_schema *schema);
/* The same with Avro's defaults, aliases and logical types, which decoding does
 * not need. registry: has the schema's references. */
const struct loaded_schema *
schema_cache_load_detailed(const struct registry *registry,
                           const struct registry_schema *schema);
/* NULL: it is not loaded. */
const struct loaded_schema *
schema_cache_find(const struct registry_schema *schema);

#endif
