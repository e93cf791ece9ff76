/* key_name.h - names the bytes of a key, by the rule of key_name_core.h. */
#ifndef TM_KEY_NAME_H
#define TM_KEY_NAME_H

#include "plugin/format/decoder.h"
#include "plugin/tm/key_name_core.h"

/* The name of a key with a schema id, or of a JSON object. Its text is null for
 * all other keys, which count by their bytes. key: may be null. */
struct key_name key_name_read(const struct decoder *decoder, struct str key,
                              struct arena *arena);

#endif
