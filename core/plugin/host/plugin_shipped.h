/* plugin_shipped.h - the plugins that come with Tidemark. Any thread. */
#ifndef PLUGIN_PLUGIN_SHIPPED_H
#define PLUGIN_PLUGIN_SHIPPED_H

#include "plugin/host/plugin_files.h"
#include "plugin/host/plugin_shipped_texts.h"

/* The folder of an installed program. Any other program has the files built in,
 * so it finds them wherever it runs. In the arena. */
struct plugin_folder plugin_shipped_folder(struct arena *arena);

#endif
