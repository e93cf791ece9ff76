/* plugin_types_verb.c - plugin types: what editors know of plugins. */
#include "cli_plugin/plugin_verb.h"
#include "plugin/types.h"
#include <stdio.h>

int plugin_verb_types(const struct args *args)
{
    struct arena arena = {0};
    struct str text = types_text(&arena);

    (void)args;
    fwrite(text.ptr, 1, text.len, stdout);
    arena_reset(&arena);
    return 0;
}
