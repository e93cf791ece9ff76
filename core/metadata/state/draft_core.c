/* draft_core.c - copies partitions, and writes back those that changed. */
#include "metadata/state/draft_core.h"

#include "metadata/model/topics_private.h"
#include "metadata/state/tier_draft_core.h"

static struct topic_partition *draft_copy(const struct topic *topic,
                                          struct arena *arena)
{
    size_t bytes = (size_t)topic->partitions_count * sizeof(*topic->partitions);

    return memcpy(arena_raw(arena, bytes), topic->partitions, bytes);
}

struct draft *draft_new(struct state_step *step, const struct topic *topic,
                        struct arena *arena)
{
    struct draft *draft = ARENA_NEW(arena, struct draft);
    struct topic_settings own = {.min_insync_replicas = TOPIC_MIN_INSYNC_UNSET};

    topic_override_settings(topic, &own);
    draft->step = step;
    draft->arena = arena;
    draft->topic = topic;
    draft->partitions = draft_copy(topic, arena);
    draft->lanes = topics_find_lanes(&step->state->topics, topic);
    if (draft->lanes != NULL) {
        draft->journals = draft_copy(draft->lanes, arena);
    }
    draft->min_insync = (int32_t)own.min_insync_replicas;
    draft->is_tiered =
        own.is_tiered && step->state->schema_version >= TIER_LEVEL;
    draft->replication_factor = topic->replication_factor;
    return draft;
}

struct election draft_election(const struct draft *draft, int32_t index)
{
    return (struct election){
        .partition = &draft->partitions[index],
        .journal = draft->lanes == NULL ? NULL : &draft->journals[index],
        .brokers = draft->step->state->brokers,
        .min_insync = draft->min_insync,
        .journal_waits =
            draft->step->state->schema_version >= STATE_SCHEMA_OF_FEATURES,
        .shrink_waits =
            draft->step->state->schema_version >= STATE_SCHEMA_OF_FEATURES,
        .notes_forced =
            draft->step->state->schema_version >= STATE_SCHEMA_OF_FEATURES,
        .shares_start =
            draft->step->state->schema_version >= STATE_SCHEMA_OF_AGREEMENTS,
        .is_tiered = draft->is_tiered,
        .arena = draft->arena};
}

static void draft_write_row(struct str topic, int32_t index,
                            const struct topic_partition *p, struct rows *rows)
{
    rows_add(rows, ROW_PARTITION_CHANGE);
    topics_partition_cells(topic, index, p, rows);
    rows_i64(rows, p->min_insync);
    rows_numbers(rows, p->elr, p->elr_count);
    rows_numbers(rows, p->adding, p->adding_count);
    rows_numbers(rows, p->removing, p->removing_count);
    rows_i64(rows, p->move_bytes_per_second);
    if (p->awaited.kind != TOPIC_AWAITS_NOTHING) {
        rows_add(rows, ROW_PARTITION_AWAIT);
        rows_text(
            rows,
            str_of(p->awaited.kind == TOPIC_AWAITS_DISK ? "disk" : "copies"));
        rows_i64(rows, p->awaited.broker_id);
        rows_i64(rows, p->awaited.disk_id);
        rows_text(rows, topic);
        rows_i64(rows, index);
    }
    if (p->damaged_count > 0) { /* the row above has reset the column */
        rows_add(rows, ROW_PARTITION_DAMAGE);
        rows_numbers(rows, p->damaged, p->damaged_count);
        rows_text(rows, topic);
        rows_i64(rows, index);
    }
    if (p->start.is_shared) {
        rows_add(rows, ROW_PARTITION_START);
        rows_i64(rows, p->start.offset);
        rows_text(rows, topic);
        rows_i64(rows, index);
    }
    if (topic_partition_had_loss(p)) {
        rows_add(rows, ROW_PARTITION_CONFLICT);
        rows_numbers(rows, p->conflicting, p->conflicting_count);
        rows_i64(rows, p->conflict_from);
        rows_i64(rows, p->conflict_to);
        rows_i64(rows, p->forced_epoch);
        rows_text(rows, topic);
        rows_i64(rows, index);
    }
}

/* A topic that this command has replaced already is reported once. */
static void draft_report(struct state_result *result, struct topic *before,
                         struct topic *after)
{
    if (result->topic_after == before) {
        result->topic_after = topic_ref(after);
        topic_unref(before);
    } else if (result->lanes_after == before) {
        result->lanes_after = topic_ref(after);
        topic_unref(before);
    } else {
        state_note_change(result, before, after);
    }
}

static void draft_commit_topic(struct state_step *step,
                               const struct topic *topic,
                               const struct topic_partition *partitions,
                               int16_t replication_factor, bool has_changed)
{
    struct topics *topics = &step->state->topics;
    struct topic_parts parts = topic_parts_of(topic, &topics->defaults);
    size_t rows_before = rows_count(step->rows);
    struct topic *before;
    struct topic *after;

    for (int32_t i = 0; i < topic->partitions_count; i++) {
        if (partitions[i].partition_epoch !=
                topic->partitions[i].partition_epoch ||
            !topic_start_eq(partitions[i].start, topic->partitions[i].start)) {
            draft_write_row(topic->name, i, &partitions[i], step->rows);
        }
    }
    if (replication_factor != topic->replication_factor) {
        rows_add(step->rows, ROW_TOPIC_FACTOR);
        rows_i64(step->rows, replication_factor);
        rows_text(step->rows, topic->name);
    }
    if (rows_count(step->rows) == rows_before && !has_changed) {
        return;
    }
    parts.partitions = partitions;
    parts.replication_factor = replication_factor;
    after = topic_new(&parts);
    before = topics_replace(topics, after);
    draft_report(step->result, before, after);
    topic_unref(before);
}

/* Lanes first: their lists may point into the topic that is replaced next. */
void draft_commit(const struct draft *draft)
{
    struct state_step *step = draft->step;
    struct topic *before = topic_ref((struct topic *)(uintptr_t)draft->topic);
    bool has_new_tiers = tier_draft_settle(draft);

    if (draft->lanes != NULL) {
        draft_commit_topic(step, draft->lanes, draft->journals,
                           draft->lanes->replication_factor,
                           step->has_new_defaults);
    }
    draft_commit_topic(step, before, draft->partitions,
                       draft->replication_factor,
                       step->has_new_defaults || has_new_tiers);
    tier_draft_release(draft);
    topic_unref(before);
}
