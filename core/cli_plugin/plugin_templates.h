/* plugin_templates.h - the files that `plugin new` writes. */
#ifndef CLI_PLUGIN_PLUGIN_TEMPLATES_H
#define CLI_PLUGIN_PLUGIN_TEMPLATES_H

/* In both texts, "%s" stands for the plugin's name. */
struct plugin_template {
    const char *kind;
    const char *source;
    const char *tests;
};

/* NULL: there is no such kind. */
const struct plugin_template *plugin_templates_find(const char *kind);

#endif
