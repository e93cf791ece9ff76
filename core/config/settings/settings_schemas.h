/* settings_schemas.h - the subjects that a config declares. */
#ifndef SETTINGS_SETTINGS_SCHEMAS_H
#define SETTINGS_SETTINGS_SCHEMAS_H

#include "config/settings/settings.h"
#include "metadata/model/registry_core.h"

struct settings_reference {
    struct str name;
    struct str subject;
    int32_t version; /* 0: the declared schema, or else the latest version */
};

/* A NUL follows each text. Null texts are not declared, and stay as stored. */
struct settings_subject {
    struct str name; /* may be REGISTRY_DEFAULTS */
    const char *file;
    int line;
    bool absent;
    enum registry_type type;
    struct str schema;
    const char *schema_file; /* NULL: the text is in the config */
    struct settings_reference *references;
    size_t references_count;
    struct str compatibility; /* in lower case, as is the mode */
    struct str mode;
};

#endif
