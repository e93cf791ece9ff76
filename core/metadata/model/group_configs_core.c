/* group_configs_core.c - the texts of a config follow its struct. */
#include "metadata/model/group_configs_core.h"

#include "base/fingerprint.h"

static int group_configs_compare(const void *item, const void *key)
{
    const struct group_config *a = item;
    const struct group_config *b = key;
    int order = str_cmp(a->group_id, b->group_id);

    return order != 0 ? order : str_cmp(a->name, b->name);
}

int32_t group_configs_seek(const struct sorted_list *list, struct str group_id,
                           struct str name)
{
    return sorted_list_seek(list, group_configs_compare,
                            &(struct group_config){group_id, name, STR_NULL});
}

struct str group_configs_find(const struct sorted_list *list,
                              struct str group_id, struct str name)
{
    const struct group_config *at =
        sorted_list_at(list, group_configs_seek(list, group_id, name));

    return at != NULL && str_eq(at->group_id, group_id) &&
                   str_eq(at->name, name)
               ? at->value
               : STR_NULL;
}

void group_configs_put(struct sorted_list *list, struct group_config config)
{
    int32_t place = group_configs_seek(list, config.group_id, config.name);
    struct str *texts[] = {&config.group_id, &config.name, &config.value};
    uint64_t h = 0;

    if (!str_is_null(group_configs_find(list, config.group_id, config.name))) {
        sorted_list_remove(list, place);
    }
    if (!str_is_null(config.value)) {
        struct group_config *copy =
            sorted_list_item_new(sizeof(*copy) + config.group_id.len +
                                 config.name.len + config.value.len);
        char *at = (char *)(copy + 1);

        for (size_t i = 0; i < ARRAY_COUNT(texts); i++) {
            fingerprint_text(&h, *texts[i]);
            texts[i]->ptr = memcpy(at, texts[i]->ptr, texts[i]->len);
            at += texts[i]->len;
        }
        *copy = config;
        sorted_list_insert(list, place, copy, h);
    }
}
