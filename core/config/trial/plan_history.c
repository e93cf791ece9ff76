/* plan_history.c - who set the values that a plan would change.
 *
 * config_history is read from its newest row on, until all values are found. */
#include "config/trial/plan_look_private.h"

#include <stdio.h>

enum { HISTORY_KEY_BYTES = 600 };

/* A value whose origin is looked for. */
struct history_value {
    const struct plan_origin **origin; /* where it goes */
    struct plan_origin *found;         /* NULL: not yet */
    bool is_by_file; /* that created the topic, and so its partitions */
};

struct history {
    struct map values; /* by "TOPIC CONFIG" */
    struct arena *arena;
    struct arena scratch;
};

/* Null: too long, so nobody looks for it. */
static struct str history_key(struct str topic, struct str name,
                              char into[HISTORY_KEY_BYTES])
{
    int bytes = snprintf(into, HISTORY_KEY_BYTES, "%.*s %.*s", STR_ARG(topic),
                         STR_ARG(name));

    return bytes < HISTORY_KEY_BYTES ? str_sub(into, (size_t)bytes) : STR_NULL;
}

/* topic: NULL for a default, which the file now declares. */
static void history_want(struct history *history, const struct topic *topic,
                         struct str name, const struct plan_origin **origin)
{
    struct history_value *value =
        ARENA_NEW(&history->scratch, struct history_value);
    char key[HISTORY_KEY_BYTES];

    value->origin = origin;
    value->is_by_file =
        topic == NULL || (str_eq(name, STR_LIT("partitions")) &&
                          str_eq(topic->source, STR_LIT("config.lua")));
    (void)map_put(
        &history->values,
        history_key(topic == NULL ? STR_LIT("") : topic->name, name, key),
        value);
}

static struct plan_origin *history_keep(struct arena *arena,
                                        const struct db_change *change)
{
    struct plan_origin *origin = ARENA_NEW(arena, struct plan_origin);

    origin->at_ms = change->at_ms;
    origin->by =
        (struct author){.principal = arena_str(arena, change->by.principal),
                        .client_id = arena_str(arena, change->by.client_id),
                        .address = arena_str(arena, change->by.address),
                        .file = arena_str(arena, change->by.file),
                        .line = change->by.line};
    return origin;
}

/* db_each_change()'s. The first change that it sees of a value made it; from
 * there it goes on to one that a file made, which makes the first one a
 * drift. */
static bool history_take(void *arg, const struct db_change *change)
{
    struct history *history = arg;
    char into[HISTORY_KEY_BYTES];
    struct str key = history_key(change->topic, change->name, into);
    struct history_value *value = map_find(&history->values, key);
    bool is_by_file = !str_is_null(change->by.file) ||
                      str_eq(change->source, STR_LIT("config.lua"));

    if (value == NULL) {
        return true;
    }
    if (str_eq(change->source, STR_LIT("delete"))) {
        (void)map_remove(&history->values, key); /* that was another topic */
    } else if (value->found == NULL) {
        value->found = history_keep(history->arena, change);
        value->found->is_drift = !is_by_file && value->is_by_file;
        *value->origin = value->found;
        if (is_by_file || value->is_by_file) {
            (void)map_remove(&history->values, key);
        }
    } else if (is_by_file) {
        value->found->is_drift = true;
        (void)map_remove(&history->values, key);
    }
    return map_count(&history->values) > 0;
}

static void history_find_attacher(struct plan_look *look,
                                  struct plan_item *item, struct arena *arena)
{
    struct plan_origin *origin = ARENA_NEW(arena, struct plan_origin);

    if (db_find_attacher(look->db, item->name, arena, &origin->by,
                         &origin->at_ms, NULL) == ERR_NONE &&
        origin->at_ms > 0) {
        item->origin = origin;
    }
}

void plan_look_at_history(struct plan_look *look, struct plan_item *items,
                          size_t count, struct arena *arena)
{
    struct history history = {.arena = arena};

    for (size_t i = 0; i < count; i++) {
        struct plan_item *item = &items[i];
        const struct topic *topic =
            topics_find(&look->state.topics, item->name);

        if ((topic == NULL && item->resource != RESOURCE_DEFAULTS) ||
            item->kind == PLAN_UNMANAGED) {
            continue;
        }
        if (topic != NULL && item->topic.partitioner.attached != NULL &&
            item->topic.partitioner.attached == topic->partitioner) {
            history_find_attacher(look, item, arena);
        }
        for (size_t j = 0; j < item->configs_count; j++) {
            history_want(&history, topic, item->configs[j].name,
                         &item->configs[j].origin);
        }
        if (item->part != NULL && strcmp(item->part, "partitions") == 0) {
            history_want(&history, topic, STR_LIT("partitions"), &item->origin);
        }
    }
    if (map_count(&history.values) > 0) {
        /* Without the history the plan is right, but for its reasons. */
        (void)!db_each_change(look->db, history_take, &history, NULL);
    }
    map_fini(&history.values);
    arena_reset(&history.scratch);
}
