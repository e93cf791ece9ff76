/* order_config.c - see order_config.h. */
#include "server/api/order_config.h"

#include "base/array.h"
#include "base/jsonwrite.h"
#include "base/memtext.h"
#include "server/api/authorize.h"

/* With these limits, the value fits into a string of the protocol. */
enum { ORDER_CONFIG_READERS_MAX = 10, ORDER_CONFIG_NAME_BYTES_MAX = 256 };

static void order_config_add_change(struct api_request *r,
                                    const struct order_barrier *barrier,
                                    struct json *object)
{
    struct order_barrier shown = {.phase = barrier->phase,
                                  .problem = barrier->problem};
    struct str *names = NULL;

    for (int32_t i = 0;
         i < MIN(barrier->awaited.count, ORDER_CONFIG_READERS_MAX); i++) {
        struct str id = barrier->awaited.items[i];

        *ARRAY_PUSH_LEAN(r->arena, names, shown.awaited.count) =
            authorize_permits(r, ACL_DESCRIBE, ACL_GROUP, id)
                ? str_sub(id.ptr,
                          MIN(id.len, (size_t)ORDER_CONFIG_NAME_BYTES_MAX))
                : STR_LIT("(hidden)");
    }
    shown.awaited.items = names;
    JSON_ADD(
        object,
        JSON_OBJECT("change",
                    JSON_WORD("phase", barrier_phase_name(barrier->phase)),
                    JSON_NUMBER("since", barrier->since_ms),
                    JSON_TEXTS("readers", names, (size_t)shown.awaited.count),
                    JSON_TEXT("text", barrier_describe(&shown, r->arena))));
}

struct topic_override order_config_find(struct api_request *r,
                                        const struct topic *topic,
                                        const struct configs_ask *ask)
{
    struct topic_override found = {.name = STR_LIT("tidemark.order")};
    struct memtext text;
    struct json object;

    if (ask->names_count != 1 || !str_eq(ask->names[0], found.name)) {
        return (struct topic_override){0};
    }
    object = JSON_BEGIN(
        memtext_open(&text),
        JSON_IF(topic_keeps_order(topic), JSON_BOOL("keep_order", true)),
        JSON_IF(topic->active_count < topic->partitions_count,
                JSON_NUMBER("active_partitions", topic->active_count)));
    if (topic->barrier != NULL) {
        order_config_add_change(r, topic->barrier, &object);
    }
    jsonwrite_end(&object);
    found.value = arena_str(r->arena, memtext_get(&text));
    memtext_free(&text);
    return found;
}
