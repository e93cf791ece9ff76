/* streams_apps_core.c - see streams_core.h. */
#include "config/trial/streams_apps_core.h"

#include "wire/consumer_protocol.h"

#define STREAMS_CHANGELOG   STR_LIT("-changelog")
#define STREAMS_REPARTITION STR_LIT("-repartition")

static bool streams_ends_with(struct str name, struct str end)
{
    return name.len >= end.len &&
           str_eq(str_sub(name.ptr + name.len - end.len, end.len), end);
}

bool streams_apps_own_topic(struct str name)
{
    return streams_ends_with(name, STREAMS_CHANGELOG) ||
           streams_ends_with(name, STREAMS_REPARTITION);
}

/* Notes each ID for which a topic ID-STORE-changelog exists. */
static void streams_find_stateful(const struct topics *topics, struct map *ids)
{
    struct topic *topic;

    for (size_t at = 0; topics_next(topics, &at, &topic);) {
        for (size_t i = 0; streams_ends_with(topic->name, STREAMS_CHANGELOG) &&
                           i < topic->name.len - STREAMS_CHANGELOG.len;
             i++) {
            if (topic->name.ptr[i] == '-') {
                (void)map_put(ids, str_sub(topic->name.ptr, i), topic);
            }
        }
    }
}

/* topic: may be NULL. */
static void streams_note_read(struct map *reads, struct topic *topic)
{
    if (topic != NULL) {
        (void)map_put(reads, topic->name, topic);
    }
}

/* All members of an application subscribe to the same topics. */
static void streams_note_subscription(const struct topics *topics,
                                      struct str bytes, struct map *reads)
{
    struct consumer_protocol_subscription subscription;
    struct arena scratch = {0};
    struct reader r;

    reader_init(&r, bytes.ptr, bytes.len);
    (void)reader_i16(&r); /* each later version begins like version 0 */
    consumer_protocol_subscription_init(&subscription);
    consumer_protocol_subscription_decode(&r, &scratch, 0, &subscription);
    for (int32_t i = 0; !r.failed && i < subscription.topics_count; i++) {
        streams_note_read(reads, topics_find(topics, subscription.topics[i]));
    }
    arena_reset(&scratch);
}

/* A group without members has no protocol. But Kafka Streams commits its stream
 * time beside each offset, and a plain consumer commits nothing there. */
static void streams_note_offsets(const struct state *state, struct str group_id,
                                 struct map *reads)
{
    const struct offsets_group *group =
        offsets_find_group(&state->offsets, group_id);

    for (int32_t i = 0; group != NULL && i < group->count; i++) {
        const struct offsets_topic *read = &group->topics[i];

        if (read->count > 0 && read->items[0].metadata_bytes > 0) {
            streams_note_read(reads,
                              topics_find_id(&state->topics, read->topic_id));
        }
    }
}

static void streams_add(const struct topics *topics, struct streams_app app,
                        const struct map *reads, struct arena *arena,
                        struct map *out)
{
    struct str name;
    void *topic;

    for (size_t at = 0; map_next(reads, &at, &name, &topic);) {
        app.repartitions |= streams_ends_with(name, STREAMS_REPARTITION);
    }
    for (size_t at = 0; map_next(reads, &at, &name, &topic);) {
        struct str stored = topics_resolve(topics, topic)->name;

        app.next = map_find(out, stored);
        if (app.next == NULL || !str_eq(app.next->group_id, app.group_id)) {
            struct streams_app *copy = ARENA_NEW(arena, struct streams_app);

            *copy = app;
            (void)map_put(out, stored, copy);
        }
    }
}

void streams_apps_find(const struct state *state, struct arena *arena,
                       struct map *out)
{
    const struct stored_group *group;
    struct map stateful = {0};

    streams_find_stateful(&state->topics, &stateful);
    for (size_t at = 0; groups_next(&state->groups, &at, &group);) {
        struct streams_app app = {.group_id = group->group_id,
                                  .is_running = group->members_count > 0};
        bool has_state = map_find(&stateful, group->group_id) != NULL;
        struct map reads = {0};

        if (app.is_running && str_eq(group->protocol, STR_LIT("stream"))) {
            streams_note_subscription(&state->topics,
                                      group->members[0].subscription, &reads);
        } else if (!app.is_running && has_state) {
            streams_note_offsets(state, group->group_id, &reads);
        }
        if (has_state || map_count(&reads) > 1) {
            streams_add(&state->topics, app, &reads, arena, out);
        }
        map_fini(&reads);
    }
    map_fini(&stateful);
}
