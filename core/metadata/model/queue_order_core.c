/* queue_order_core.c - see queue_order_core.h. */
#include "metadata/model/queue_order_core.h"

#include "base/jsonscan.h"

/* The option's text; null if it is not given. */
static struct str order_option(const struct attachment *plugin,
                               const char *name)
{
    struct jsonscan_value value;
    bool failed = false;

    return jsonscan_find(plugin->options, str_of(name), &value, &failed)
               ? value.text
               : STR_NULL;
}

/* field, header: one of them is null. */
static bool order_is_placed(const struct attachment *partitioner,
                            struct str field, struct str header)
{
    static const char *const by_other_means[] = {
        "by-region", "crc32", "murmur2", "time-bucket", "weighted"};

    if (str_eq(partitioner->plugin, STR_LIT("by-field"))) {
        return field.len > 0 &&
               str_eq(order_option(partitioner, "field"), field);
    }
    if (str_eq(partitioner->plugin, STR_LIT("tenant"))) {
        struct str own = order_option(partitioner, "header");

        return str_eq(str_is_null(own) ? STR_LIT("tenant") : own, header) &&
               str_eq(order_option(partitioner, "spread"), STR_LIT("1"));
    }
    for (size_t i = 0; i < ARRAY_COUNT(by_other_means); i++) {
        if (str_eq(partitioner->plugin, str_of(by_other_means[i]))) {
            return false;
        }
    }
    return true;
}

bool queue_order_holds(const struct attachment *router,
                       const struct attachment *partitioner, int32_t partitions)
{
    struct str field;
    struct str header;

    if (router == NULL || partitions == 1 ||
        !str_eq(router->plugin, STR_LIT("by-key"))) {
        return true;
    }
    field = order_option(router, "field");
    header = order_option(router, "header");
    if (str_is_null(field) && str_is_null(header)) {
        return true;
    }
    return partitioner != NULL && !str_is_null(partitioner->plugin) &&
           partitioner->mode == ATTACHMENT_LIVE &&
           order_is_placed(partitioner, field, header);
}
