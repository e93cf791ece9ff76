/* tier_draft_core.c - see tier_draft_core.h. */
#include "metadata/state/tier_draft_core.h"

#include <stdio.h>

static bool tier_draft_owns(const struct draft *draft, int32_t index)
{
    return draft->partitions[index].tier !=
           draft->topic->partitions[index].tier;
}

struct tier_partition *tier_draft_edit(const struct draft *draft, int32_t index)
{
    struct topic_partition *p = &draft->partitions[index];

    if (!tier_draft_owns(draft, index)) {
        p->tier = tier_partition_copy(p->tier);
    }
    return (struct tier_partition *)(uintptr_t)p->tier;
}

static void tier_draft_write_time(struct rows *rows, int64_t ms, bool is_known)
{
    if (is_known) {
        rows_i64(rows, ms);
    } else {
        rows_null(rows);
    }
}

void tier_draft_write(struct rows *rows, const struct tier_object *o)
{
    char name[TIER_NAME_BYTES];

    rows_add(rows, ROW_TIER_OBJECT_PUT);
    rows_text(rows, str_of(o->topic));
    rows_i64(rows, o->partition);
    rows_i64(rows, o->first_offset);
    rows_i64(rows, o->end_offset);
    rows_i64(rows, o->records_end);
    rows_i64(rows, o->bytes);
    tier_draft_write_time(rows, o->oldest_at_ms, o->oldest_at_ms >= 0);
    rows_i64(rows, o->newest_at_ms);
    rows_i64(rows, o->leader_epoch);
    rows_text(rows, str_of(tier_state_name(o->state)));
    rows_text(rows, str_of(tier_object_name(o, name)));
    rows_i64(rows, o->trailer_bytes);
    rows_i64(rows, o->trailer_crc);
    tier_draft_write_time(rows, o->deleting_since_ms,
                          o->deleting_since_ms != TIER_UNDATED);
    rows_i64(rows, o->was_stored);
    rows_uuid(rows, o->topic_id);
    rows_i64(rows, o->index);
    rows_i64(rows, o->random);
}

struct tier_object *tier_draft_move(struct state_step *step,
                                    const struct tier_object *object,
                                    enum tier_state state)
{
    struct tier_object *moved = tier_object_new(object, str_of(object->topic));

    moved->state = state;
    moved->was_stored |= state == TIER_STORED;
    tier_draft_write(step->rows, moved);
    return moved;
}

/* object: NULL is accepted. */
static void tier_draft_drop(struct state_step *step,
                            const struct tier_object *object)
{
    if (object != NULL) {
        tier_store_add_deleting(&step->state->tier,
                                tier_draft_move(step, object, TIER_DELETING));
    }
}

void tier_draft_drop_upload(struct state_step *step,
                            struct tier_partition *tier)
{
    tier_draft_drop(step, tier->upload);
    sorted_list_item_unref(tier->upload);
    tier->upload = NULL;
}

void tier_draft_raise_start(const struct draft *draft, int32_t index,
                            int64_t offset)
{
    struct tier_partition *tier;

    if (draft->partitions[index].tier == NULL ||
        offset <= draft->partitions[index].tier->log_start) {
        return;
    }
    tier = tier_draft_edit(draft, index);
    tier->log_start = offset;
    if (offset >= tier->tiered_end) {
        tier->tiered_end = offset;
        tier_partition_set_spans(tier, NULL, 0);
    }
    while (tier_has_objects(tier) &&
           tier_partition_at(tier, 0)->end_offset <= offset) {
        tier_draft_drop(draft->step, tier_partition_at(tier, 0));
        tier_partition_remove(tier, 0);
    }
    if (tier->upload != NULL && tier->upload->end_offset <= offset) {
        tier_draft_drop_upload(draft->step, tier);
    }
}

static void tier_draft_forget(struct state_step *step,
                              const struct topic *topic, int32_t index,
                              const struct tier_partition *tier)
{
    for (int32_t i = 0; i < tier->objects.count; i++) {
        tier_draft_drop(step, tier_partition_at(tier, i));
    }
    tier_draft_drop(step, tier->upload);
    rows_add(step->rows, ROW_TIER_PARTITION_DELETE);
    rows_text(step->rows, topic->name);
    rows_i64(step->rows, index);
}

/* The spans are a JSON array of producer id, epoch and outcome, in turn. */
static void tier_draft_write_partition(const struct draft *draft, int32_t index)
{
    const struct tier_partition *tier = draft->partitions[index].tier;
    struct rows *rows = draft->step->rows;
    size_t room = 3 + (size_t)tier->spans_count * 32;
    char *spans = arena_raw(draft->arena, room);
    size_t used = 0;

    spans[used++] = '[';
    for (int32_t i = 0; i < tier->spans_count; i++) {
        const struct tier_span *span = &tier->spans[i];

        used +=
            (size_t)snprintf(spans + used, room - used, "%s%lld,%d,%d",
                             i == 0 ? "" : ",", (long long)span->producer_id,
                             span->producer_epoch, span->is_committed);
    }
    spans[used++] = ']';
    rows_add(rows, ROW_TIER_PARTITION_PUT);
    rows_text(rows, draft->topic->name);
    rows_i64(rows, index);
    rows_i64(rows, tier->log_start);
    rows_i64(rows, tier->tiered_end);
    rows_text(rows, str_sub(spans, used));
}

/* Tiering ends only once the disks have all remaining records. */
static void tier_draft_settle_one(const struct draft *draft, int32_t index)
{
    struct topic_partition *p = &draft->partitions[index];

    if (p->tier == NULL) {
        if (draft->is_tiered && topic_start_is_agreed(p->start)) {
            p->tier = tier_partition_new(p->start.offset);
        }
    } else if (!draft->is_tiered && p->tier->log_start == p->start.offset) {
        tier_draft_forget(draft->step, draft->topic, index, p->tier);
        if (tier_draft_owns(draft, index)) {
            tier_partition_unref(p->tier);
        }
        p->tier = NULL;
    } else if (p->tier->upload != NULL &&
               p->leader_epoch !=
                   draft->topic->partitions[index].leader_epoch) {
        tier_draft_drop_upload(draft->step, tier_draft_edit(draft, index));
    }
}

bool tier_draft_settle(const struct draft *draft)
{
    bool has_changed = false;

    for (int32_t i = 0; i < draft->topic->partitions_count; i++) {
        tier_draft_settle_one(draft, i);
        has_changed |= tier_draft_owns(draft, i);
        if (tier_draft_owns(draft, i) && draft->partitions[i].tier != NULL) {
            tier_draft_write_partition(draft, i);
        }
    }
    return has_changed;
}

void tier_draft_release(const struct draft *draft)
{
    for (int32_t i = 0; i < draft->topic->partitions_count; i++) {
        if (tier_draft_owns(draft, i)) {
            tier_partition_unref(draft->partitions[i].tier);
        }
    }
}

void tier_draft_forget_topic(struct state_step *step, const struct topic *topic)
{
    for (int32_t i = 0; i < topic->partitions_count; i++) {
        if (topic->partitions[i].tier != NULL) {
            tier_draft_forget(step, topic, i, topic->partitions[i].tier);
        }
    }
}
