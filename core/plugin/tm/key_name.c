/* key_name.c - see key_name.h. */
#include "plugin/tm/key_name.h"

#include "base/registry.h"

/* The JSON of a key with a schema id; null: it cannot be decoded. */
static struct str name_decode(const struct decoder *decoder, struct str key,
                              struct arena *arena)
{
    const struct registry_schema *schema = decoder_find(decoder, key);
    struct str json = registry_payload(key);
    struct why why;

    if (schema != NULL) {
        return decoder_json(schema, key, arena, &json, &why) ? STR_NULL : json;
    }
    /* JSON needs no schema. But a digit may be a byte of another format. */
    return json.len > 0 && (json.ptr[0] == '{' || json.ptr[0] == '"')
               ? json
               : STR_NULL;
}

struct key_name key_name_read(const struct decoder *decoder, struct str key,
                              struct arena *arena)
{
    struct key_name name = {0};

    if (registry_has_prefix(key)) {
        name = key_name_of(name_decode(decoder, key, arena), arena);
        name.is_registered = !str_is_null(name.text);
    } else if (key.len > 0 && key.ptr[0] == '{') {
        name = key_name_of(key, arena);
    }
    return name;
}
