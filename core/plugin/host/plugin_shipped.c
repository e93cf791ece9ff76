/* plugin_shipped.c - the installed folder of plugins, or the built-in copy. */
#include "plugin/host/plugin_shipped.h"

#include "io/loop/installed.h"

struct plugin_folder plugin_shipped_folder(struct arena *arena)
{
    const struct installed *installed = installed_find();
    struct plugin_file *files;
    size_t count = 0;

    if (installed != NULL) {
        return (struct plugin_folder){.path = installed->plugins,
                                      .name = installed->plugins};
    }
    while (plugin_shipped_texts[2 * count] != NULL) {
        count++;
    }
    files = arena_array(arena, count, sizeof(*files));
    for (size_t i = 0; i < count; i++) {
        files[i].name =
            str_of(plugin_shipped_texts[2 * i] + strlen("plugins/"));
        files[i].text = str_of(plugin_shipped_texts[2 * i + 1]);
    }
    return (struct plugin_folder){
        .name = "plugins", .files = files, .files_count = count};
}
