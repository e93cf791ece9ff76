/* plan_release_core.c - see plan_release_core.h. */
#include "config/plan/plan_release_core.h"

#include "base/array.h"
#include "config/plan/plan_private.h"
#include "metadata/model/stored_queue_core.h"

static bool release_may_concern(const struct plan_item *item)
{
    return item->resource == RESOURCE_GROUPS
               ? item->kind == PLAN_LINEUP
               : item->resource == RESOURCE_PIPELINE &&
                     !plan_item_is_new(item) &&
                     (item->kind == PLAN_PIPELINE || item->kind == PLAN_DELETE);
}

static bool release_ends_queue(const struct state *state,
                               struct plan_release *release,
                               struct arena *arena)
{
    struct str id = release->reader.place.group_id;
    struct lineup groups = plan_outline_groups(release->item->lineup, arena);
    struct queue_settings after = queue_settings_of(
        &groups, &state->group_configs, state->schema_version, id);

    release->keeps_offsets = after.declared_at_ms != 0;
    return groups_is_share(&state->groups, id) &&
           (!release->keeps_offsets ||
            (release->reader.first_unread == 0 &&
             after.start_ms != QUEUE_START_EARLIEST));
}

static bool release_ends_pipeline(const struct state *state,
                                  const struct plan_release *release)
{
    const struct plan_item *item = release->item;
    const struct offset_place *place = &release->reader.place;
    const struct pipeline *after = item->pipeline.wanted->pipeline;

    return str_eq(pipeline_of_group(place->group_id), item->name) &&
           (item->kind == PLAN_DELETE ||
            !pipeline_has_source(after, place->topic_name) ||
            (after->starts_at_end &&
             offsets_find(&state->offsets, place->group_id, place->topic_id,
                          0) == NULL));
}

struct plan_releases plan_releases_list(const struct state *state,
                                        struct plan_item *items, size_t count,
                                        struct arena *arena)
{
    struct plan_releases out = {0};
    struct topic_readers all = {0};

    for (size_t i = 0; i < count; i++) {
        if (!release_may_concern(&items[i])) {
            continue;
        }
        all = all.count > 0 ? all : readers_list(state, arena);
        for (int32_t r = 0; r < all.count; r++) {
            struct plan_release release = {.item = &items[i],
                                           .reader = all.items[r]};

            if (readers_is_awaited(state, release.reader.place.group_id) &&
                (items[i].resource == RESOURCE_GROUPS
                     ? release_ends_queue(state, &release, arena)
                     : release_ends_pipeline(state, &release))) {
                *ARRAY_PUSH_LEAN(arena, out.items, out.count) = release;
            }
        }
    }
    return out;
}

int64_t plan_release_count(const struct state *state,
                           const struct plan_release *release,
                           int32_t partition, int64_t start, int64_t end)
{
    const struct offset_place *place = &release->reader.place;
    const struct offset *offset = offsets_find(&state->offsets, place->group_id,
                                               place->topic_id, partition);
    int64_t at = readers_position(state, &release->reader, partition, start);
    int64_t count = 0;

    if (release->keeps_offsets &&
        (offset != NULL ||
         partition >= offsets_first_partitions(&state->offsets, place->group_id,
                                               place->topic_id))) {
        return 0;
    }
    while (at < end) {
        struct queue_range open = stored_queue_unfinished(offset, at);

        at = MIN(open.last, end - 1) + 1;
        count += MAX(at - open.first, INT64_C(0));
    }
    return count;
}

void plan_release_guard(const struct plan_release *release, int64_t records,
                        bool may_be_more, struct arena *arena)
{
    struct plan_item *item = release->item;
    const char *amount = "any";

    if (records > 0) {
        amount = arena_printf(arena, "%s%lld", may_be_more ? "at least " : "",
                              (long long)records)
                     .ptr;
    } else if (!may_be_more) {
        return;
    }
    /* A deletion needs the flag anyway, and an apply without it skips that. */
    item->drops_jobs |= item->kind != PLAN_DELETE;
    plan_warn(
        arena, item,
        arena_printf(arena,
                     "retention would stop waiting for %s, and delete %s "
                     "expired record%s of \"%.*s\" that it has not finished: "
                     "let it finish first, or raise retention.ms",
                     readers_name(arena, release->reader.place.group_id),
                     amount, records == 1 ? "" : "s",
                     STR_ARG(release->reader.source->name)));
}
