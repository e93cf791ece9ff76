/* The readers of a plugin's source that do not run it, on any bytes. */
#include "base/must.h"
#include "plugin/host/traits_core.h"
#include "plugin/tm/sites.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes)
{
    struct plugin_source_file file = {
        STR_LIT("p.lua"), bytes == 0 ? STR_LIT("") : str_sub(data, bytes)};
    struct traits traits = traits_of(STR_LIT("p"), &file, 1);
    struct arena arena = {0};
    struct sites sites = {0};
    struct map topics = {0};

    must(traits.options_count <= TRAITS_OPTIONS_MAX);
    must(traits.hides || traits.options_count == 0);
    (void)traits_find_new_key(file.text);
    (void)traits_find_new_function(&file, 1);
    sites_add(&sites, file.name, file.text, &arena);
    for (size_t i = 0; i < sites.count; i++) {
        (void)sites_find_emit(&sites, file.name, sites.items[i].line,
                              SITE_TOPIC, STR_LIT("t"));
    }
    sites_list_topics(&sites, bytes % 2 == 0, STR_LIT("{\"to\":\"t\"}"),
                      &topics);
    map_fini(&topics);
    arena_reset(&arena);
    return 0;
}
