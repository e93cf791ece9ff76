/* plan_warnings.c - see plan_warnings.h. */
#include "config/plan/plan_warnings.h"

#include "base/array.h"
#include "plugin/lua/value.h"
#include "base/units.h"

#include <inttypes.h>

enum { PLAN_GROUPS_SHOWN = 10 };

static void warnings_add(struct plan_warnings *list, struct arena *arena,
                         struct str text)
{
    *ARRAY_PUSH_LEAN(arena, list->texts, list->count) = text;
}

struct str plan_moved_text(const struct plan_topic *topic, struct arena *arena)
{
    double percent = 100.0 * topic->keys_moved / topic->keys;

    return arena_printf(
        arena, "%.*f %% of the last %d records%s would go to another partition",
        percent < 1 ? 2 : 0, percent, topic->keys,
        topic->has_unkeyed ? "" : " with a key");
}

static void warnings_add_keys(struct plan_warnings *list,
                              const struct plan_item *item, struct arena *arena)
{
    const char *which = item->topic.has_unkeyed ? "" : " with a key";

    if (item->topic.keys_moved > 0 && !item->topic.keeps_order) {
        struct str text = plan_moved_text(&item->topic, arena);

        warnings_add(list, arena,
                     item->topic.order_remedy == NULL
                         ? text
                         : arena_printf(arena,
                                        "%s; to keep each key's order, %s",
                                        text.ptr, item->topic.order_remedy));
    }
    if (item->topic.keys_failed > 0) {
        warnings_add(
            list, arena,
            arena_printf(
                arena,
                "the partitioner would fail for %d of the last %d records%s",
                item->topic.keys_failed, item->topic.keys, which));
    }
}

/* the groups "a", "b" */
static struct str warnings_list_groups(const char *noun,
                                       const struct str *groups, size_t count,
                                       struct arena *arena)
{
    size_t shown = MIN(count, (size_t)PLAN_GROUPS_SHOWN);
    struct str text =
        arena_printf(arena, "the %s%s", noun, count == 1 ? "" : "s");

    for (size_t i = 0; i < shown; i++) {
        text = arena_printf(arena, "%s%s \"%s\"", text.ptr, i == 0 ? "" : ",",
                            value_escape(arena, groups[i]).ptr);
    }
    return shown == count ? text
                          : arena_printf(arena, "%s and %zu more", text.ptr,
                                         count - shown);
}

struct str plan_streams_text(const struct str *groups, size_t count,
                             struct arena *arena)
{
    return warnings_list_groups("Kafka Streams group", groups, count, arena);
}

static void warnings_add_skipping(struct plan_warnings *list,
                                  const struct plan_topic *topic,
                                  struct arena *arena)
{
    if (topic->skipping_count == 0) {
        return;
    }
    warnings_add(
        list, arena,
        arena_printf(
            arena,
            "%s could skip the first records of the new partitions, because "
            "%s: set auto.offset.reset=earliest in the consumers%s",
            warnings_list_groups("group", topic->skipping,
                                 topic->skipping_count, arena)
                .ptr,
            topic->is_below_level
                ? "groups get offsets there only from feature level 11 on"
                : "only groups that have subscribed and committed get "
                  "offsets there",
            topic->keeps_order ? "; keep_order waits only in partitions where "
                                 "they have committed"
                               : ""));
}

/* What readers rely on, and would lose. */
static void warnings_add_readers(struct plan_warnings *list,
                                 const struct plan_topic *topic,
                                 struct arena *arena)
{
    const struct plan_spread *spread = &topic->spread;

    if (topic->is_compacted && topic->keys_moved > 0) {
        warnings_add(list, arena,
                     STR_LIT("the topic is compacted, so the old and deleted "
                             "values of moved keys would stay in their former "
                             "partitions: copy the records to a new topic "
                             "instead"));
    }
    if (spread->split > 0) {
        warnings_add(
            list, arena,
            arena_printf(arena,
                         "%d of the last %d keys would lie in several "
                         "partitions, so readers could get a key's records out "
                         "of order: place by the key, or by a field that is "
                         "the same in all its records",
                         spread->split, spread->keys));
    }
    if (spread->apart > 0) {
        warnings_add(
            list, arena,
            arena_printf(arena,
                         "the deletions of %d key%s would lie apart from their "
                         "values, so readers could keep deleted keys: a "
                         "tombstone has no fields, so place by the key",
                         spread->apart, spread->apart == 1 ? "" : "s"));
    }
    if (topic->streams_count > 0 && topic->keys_moved > 0) {
        warnings_add(
            list, arena,
            arena_printf(
                arena,
                "the state of %s would not follow the moved keys, because each "
                "partition has its own: reset the application afterwards, or "
                "copy the records to a new topic",
                plan_streams_text(topic->streams, topic->streams_count, arena)
                    .ptr));
    }
    if (topic->streams_count > 0 && spread->stray > 0) {
        warnings_add(
            list, arena,
            arena_printf(
                arena,
                "%d of the last %d keys would not lie where Java's clients put "
                "them, so joins and aggregations by key could be wrong in %s: "
                "%s",
                spread->stray, spread->keys,
                plan_streams_text(topic->streams, topic->streams_count, arena)
                    .ptr,
                PLAN_STREAMS_REMEDY));
    }
}

/* "; not read by the groups billing (100), audit (7)" */
static const char *plan_unread_text(const struct plan_loss *loss,
                                    struct arena *arena)
{
    size_t shown = MIN(loss->groups_count, (size_t)PLAN_GROUPS_SHOWN);
    const char *text = shown == 0   ? ""
                       : shown == 1 ? "; not read by the group "
                                    : "; not read by the groups ";

    for (size_t i = 0; i < shown; i++) {
        text = arena_printf(arena, "%s%s%s (%" PRId64 ")", text,
                            i == 0 ? "" : ", ",
                            value_escape(arena, loss->groups[i].group_id).ptr,
                            loss->groups[i].records)
                   .ptr;
    }
    return shown == loss->groups_count
               ? text
               : arena_printf(arena, "%s and %zu more", text,
                              loss->groups_count - shown)
                     .ptr;
}

static const char *plan_loss_time_text(const struct plan_loss *loss,
                                       struct arena *arena)
{
    if (loss->records_at_once == 0) {
        return loss->records == 0 ? "" : " when their log file is cleaned up";
    }
    return loss->records_at_once == loss->records
               ? " at once"
               : arena_printf(arena, ", %" PRId64 " of them at once",
                              loss->records_at_once)
                     .ptr;
}

const char *plan_loss_amount(const struct plan_loss *loss, struct arena *arena)
{
    const char *bound = loss->may_be_more
                            ? (loss->may_be_fewer ? "about " : "at least ")
                            : (loss->may_be_fewer ? "up to " : "");

    return loss->records == 0
               ? "an unknown number of records"
               : arena_printf(arena, "%s%" PRId64 " record%s", bound,
                              loss->records, loss->records == 1 ? "" : "s")
                     .ptr;
}

static const char *warnings_space_text(const struct plan_loss *loss,
                                       struct arena *arena)
{
    const char *freed = loss->freed_bytes == 0
                            ? "no disk space"
                            : units_size_about(arena, loss->freed_bytes);

    if (loss->held_bytes == 0) {
        return loss->freed_bytes == 0
                   ? ""
                   : arena_printf(arena, "; this frees %s", freed).ptr;
    }
    if (loss->most_held.bytes == 0) {
        return arena_printf(
                   arena,
                   "; this frees %s now, and %s stay in files that also have "
                   "uncommitted records: `tidemark topic trim %s --before end "
                   "--dry-run` says how to free them",
                   freed, units_size_about(arena, loss->held_bytes),
                   loss->topic.ptr)
            .ptr;
    }
    return arena_printf(
               arena,
               "; this frees %s now, and %s stay in files that also have newer "
               "records: `tidemark topic trim %s --partition %d --before "
               "%" PRId64 "` would delete those too, and free %s",
               freed, units_size_about(arena, loss->held_bytes),
               loss->topic.ptr, (int)loss->most_held.partition,
               loss->most_held.end,
               units_size_about(arena, loss->most_held.bytes))
        .ptr;
}

static struct str warnings_loss_text(const struct plan_item *item,
                                     const struct plan_loss *loss,
                                     struct arena *arena)
{
    bool is_own = str_eq(loss->topic, item->name);
    struct str text = arena_printf(
        arena, "this would delete %s%s%s%s%s%s", plan_loss_amount(loss, arena),
        is_own ? "" : " of ", is_own ? "" : loss->topic.ptr,
        item->kind == PLAN_DELETE ? "" : plan_loss_time_text(loss, arena),
        plan_unread_text(loss, arena), warnings_space_text(loss, arena));

    if (!str_is_null(loss->keep_deleted)) {
        text = arena_printf(
            arena,
            "%s; the store drops their objects after tier.keep_deleted (%s)",
            text.ptr, loss->keep_deleted.ptr);
    }
    if (loss->unknown_partitions > 0) {
        return arena_printf(arena, "%s; %d partition%s could not be read",
                            text.ptr, (int)loss->unknown_partitions,
                            loss->unknown_partitions == 1 ? "" : "s");
    }
    return loss->may_be_more ? arena_printf(arena,
                                            "%s; the topic is too large to "
                                            "read all records, or is damaged",
                                            text.ptr)
                             : text;
}

struct plan_warnings plan_warnings_of(const struct plan_item *item,
                                      struct arena *arena)
{
    const struct plan_loss *loss = plan_item_deleted(item);
    struct plan_warnings list = {0};

    warnings_add_keys(&list, item, arena);
    warnings_add_readers(&list, &item->topic, arena);
    warnings_add_skipping(&list, &item->topic, arena);
    for (size_t i = 0; i < item->warnings_count; i++) {
        warnings_add(&list, arena, value_escape(arena, item->warnings[i]));
    }
    if (item->reveals.len > 0) {
        warnings_add(&list, arena, value_escape(arena, item->reveals));
    }
    if (loss != NULL && loss->parts_count == 0) {
        warnings_add(&list, arena, warnings_loss_text(item, loss, arena));
    }
    for (size_t i = 0; loss != NULL && i < loss->parts_count; i++) {
        warnings_add(&list, arena,
                     warnings_loss_text(item, &loss->parts[i], arena));
    }
    return list;
}
