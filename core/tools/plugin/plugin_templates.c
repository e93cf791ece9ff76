/* plugin_templates.c - finds the embedded files of templates/ by their kind. */
#include "tools/plugin/plugin_templates.h"

#include <string.h>

/* Returns the text of the file named `kind` plus `suffix`, or NULL. */
static const char *plugin_templates_text(const char *kind, const char *suffix)
{
    size_t bytes = strlen(kind);

    for (const char *const *at = plugin_templates_files; *at != NULL; at += 2) {
        const char *name = strrchr(at[0], '/') + 1;

        if (strncmp(name, kind, bytes) == 0 &&
            strcmp(name + bytes, suffix) == 0) {
            return at[1];
        }
    }
    return NULL;
}

bool plugin_templates_find(const char *kind, struct plugin_template *out)
{
    out->source = plugin_templates_text(kind, ".lua");
    out->tests = plugin_templates_text(kind, "_test.lua");
    return out->source != NULL && out->tests != NULL;
}
