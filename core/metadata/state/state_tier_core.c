/* state_tier_core.c - applies the commands of tiered storage. The page of this
 * folder has their conditions. */
#include "base/array.h"
#include "metadata/state/batch_core.h"
#include "metadata/state/tier_draft_core.h"

/* The draft of a tiered partition that has this leader epoch; -1: any. NULL:
 * the entry is refused. */
static struct draft *state_tier_find(struct batch *batch, int32_t entry,
                                     struct uuid topic_id, int32_t index,
                                     int32_t leader_epoch)
{
    struct draft *draft = batch_find(batch, topic_id, index);

    if (draft == NULL || batch_is_lanes(batch, topic_id) ||
        draft->partitions[index].tier == NULL) {
        batch->outcomes[entry].err = ERR_UNKNOWN_TOPIC_OR_PARTITION;
    } else if (leader_epoch != -1 &&
               leader_epoch != draft->partitions[index].leader_epoch) {
        batch->outcomes[entry].err = ERR_FENCED_LEADER_EPOCH;
    }
    return batch->outcomes[entry].err ? NULL : draft;
}

int32_t state_find_store_stranger(const struct state *state)
{
    for (int32_t i = 0; state->brokers != NULL && i < state->brokers->count;
         i++) {
        const struct broker *broker = &state->brokers->items[i];

        if (broker->state != BROKER_FENCED &&
            !tier_store_has_reader(&state->tier, broker->id)) {
            return broker->id;
        }
    }
    return -1;
}

static enum err
state_begin_one_upload(const struct draft *draft,
                       const struct command_begin_upload_partition *p)
{
    struct state_step *step = draft->step;
    const struct tier_partition *now = draft->partitions[p->index].tier;
    struct tier_object object = {.topic_id = p->topic_id,
                                 .partition = p->index,
                                 .leader_epoch = p->batch_epoch,
                                 .first_offset = p->first_offset,
                                 .end_offset = p->end_offset,
                                 .records_end = p->records_end,
                                 .bytes = p->bytes,
                                 .oldest_at_ms = MAX(p->oldest_at_ms, -1),
                                 .newest_at_ms = p->newest_at_ms,
                                 .index = (int64_t)step->result->index,
                                 .random = p->random,
                                 .deleting_since_ms = TIER_UNDATED,
                                 .trailer_bytes = (uint32_t)p->trailer_bytes,
                                 .trailer_crc = (uint32_t)p->trailer_crc};
    struct tier_partition *tier;

    if (!draft->is_tiered || state_find_store_stranger(step->state) >= 0) {
        return ERR_POLICY_VIOLATION;
    }
    if (p->first_offset != now->tiered_end ||
        p->end_offset <= p->first_offset || p->bytes <= 0 ||
        p->bytes > INT32_MAX || p->trailer_bytes <= 0 ||
        (now->upload != NULL && now->upload->index == object.index)) {
        return ERR_INVALID_REQUEST;
    }
    if (step->state->tier.objects_count >= TIER_OBJECTS_MAX) {
        return ERR_LIMIT;
    }
    tier = tier_draft_edit(draft, p->index);
    tier_draft_drop_upload(step, tier);
    tier->upload = tier_object_new(&object, draft->topic->name);
    tier_draft_write(step->rows, tier->upload);
    step->state->tier.objects_count++;
    return ERR_NONE;
}

enum err state_begin_upload(struct state_step *step,
                            const struct command_begin_upload *c)
{
    struct batch batch = batch_begin(step, c->partitions_count);

    for (int32_t i = 0; i < c->partitions_count; i++) {
        const struct command_begin_upload_partition *p = &c->partitions[i];
        const struct draft *draft =
            state_tier_find(&batch, i, p->topic_id, p->index, p->leader_epoch);

        if (draft != NULL) {
            batch.outcomes[i].err = state_begin_one_upload(draft, p);
        }
    }
    batch_end(&batch);
    return ERR_NONE;
}

static enum err
state_finish_one_upload(const struct draft *draft,
                        const struct command_finish_upload_partition *p)
{
    const struct tier_object *upload = draft->partitions[p->index].tier->upload;
    struct tier_span *spans =
        arena_array(draft->arena, (size_t)p->spans_count, sizeof(*spans));
    struct tier_partition *tier;

    if (upload == NULL || upload->index != p->begin_index) {
        return ERR_NOT_FOUND;
    }
    for (int32_t i = 0; i < p->spans_count; i++) {
        spans[i] = (struct tier_span){p->spans[i].producer_id,
                                      p->spans[i].producer_epoch,
                                      p->spans[i].is_committed};
    }
    tier = tier_draft_edit(draft, p->index);
    tier_partition_insert(tier, tier->objects.count,
                          tier_draft_move(draft->step, upload, TIER_STORED));
    tier_partition_set_spans(tier, spans, p->spans_count);
    tier->tiered_end = upload->end_offset;
    tier->upload = NULL;
    sorted_list_item_unref(upload);
    return ERR_NONE;
}

enum err state_finish_upload(struct state_step *step,
                             const struct command_finish_upload *c)
{
    struct batch batch = batch_begin(step, c->partitions_count);

    for (int32_t i = 0; i < c->partitions_count; i++) {
        const struct command_finish_upload_partition *p = &c->partitions[i];
        const struct draft *draft =
            state_tier_find(&batch, i, p->topic_id, p->index, p->leader_epoch);

        if (draft != NULL) {
            batch.outcomes[i].err = state_finish_one_upload(draft, p);
        }
    }
    batch_end(&batch);
    return ERR_NONE;
}

enum err state_raise_local(struct state_step *step,
                           const struct command_raise_local *c)
{
    struct batch batch = batch_begin(step, c->partitions_count);

    for (int32_t i = 0; i < c->partitions_count; i++) {
        const struct command_raise_local_partition *p = &c->partitions[i];
        const struct draft *draft =
            state_tier_find(&batch, i, p->topic_id, p->index, p->leader_epoch);
        struct topic_partition *of =
            draft == NULL ? NULL : &draft->partitions[p->index];

        if (of != NULL && p->offset > of->tier->tiered_end) {
            batch.outcomes[i].err = ERR_OFFSET_OUT_OF_RANGE;
        } else if (of != NULL) {
            of->start.offset = MAX(of->start.offset, p->offset);
        }
    }
    batch_end(&batch);
    return ERR_NONE;
}

static enum err state_lose_object(const struct draft *draft,
                                  const struct command_lose_objects_object *p)
{
    const struct tier_object *object =
        tier_partition_find(draft->partitions[p->index].tier, p->offset);
    struct tier_partition *tier;
    int32_t place;

    if (object == NULL || object->index != p->begin_index) {
        return ERR_NOT_FOUND;
    }
    tier = tier_draft_edit(draft, p->index);
    place = tier_partition_seek(tier, p->offset);
    tier_partition_insert(tier, place,
                          tier_draft_move(draft->step, object, TIER_LOST));
    tier_partition_remove(tier, place + 1);
    return ERR_NONE;
}

enum err state_lose_objects(struct state_step *step,
                            const struct command_lose_objects *c)
{
    struct batch batch = batch_begin(step, c->objects_count);

    for (int32_t i = 0; i < c->objects_count; i++) {
        const struct command_lose_objects_object *p = &c->objects[i];
        const struct draft *draft =
            state_tier_find(&batch, i, p->topic_id, p->index, -1);

        if (draft != NULL) {
            batch.outcomes[i].err = state_lose_object(draft, p);
        }
    }
    batch_end(&batch);
    return ERR_NONE;
}

static void state_forget_object(struct state_step *step,
                                const struct command_forget_objects_object *c)
{
    struct tier_store *store = &step->state->tier;
    int32_t place = tier_store_find_deleting(
        store, &(struct tier_object){.deleting_since_ms = c->deleting_since_ms,
                                     .index = c->begin_index,
                                     .random = c->random});
    const struct tier_object *object = sorted_list_at(&store->deleting, place);

    if (object != NULL) {
        rows_add(step->rows, ROW_TIER_OBJECT_DELETE);
        rows_text(step->rows, str_of(object->topic));
        rows_i64(step->rows, object->partition);
        rows_i64(step->rows, object->first_offset);
        rows_i64(step->rows, object->index);
        sorted_list_remove(&store->deleting, place);
        store->objects_count--;
    }
}

enum err state_forget_objects(struct state_step *step,
                              const struct command_forget_objects *c)
{
    struct tier_store *store = &step->state->tier;
    const struct tier_object *last;

    for (int32_t i = 0; i < c->objects_count; i++) {
        state_forget_object(step, &c->objects[i]);
    }
    while (c->at_ms != TIER_UNDATED &&
           (last = sorted_list_at(&store->deleting,
                                  store->deleting.count - 1)) != NULL &&
           last->deleting_since_ms == TIER_UNDATED) {
        struct tier_object *dated = tier_object_new(last, str_of(last->topic));

        dated->deleting_since_ms = c->at_ms;
        tier_draft_write(step->rows, dated);
        sorted_list_remove(&store->deleting, store->deleting.count - 1);
        tier_store_add_deleting(store, dated);
    }
    return ERR_NONE;
}

static void state_write_store(struct state_step *step)
{
    const struct tier_store *store = &step->state->tier;

    rows_add(step->rows, ROW_TIER_STORE_PUT);
    rows_uuid(step->rows, store->id);
    rows_numbers(step->rows, store->readers, store->readers_count);
}

enum err state_set_store(struct state_step *step,
                         const struct command_set_store *c)
{
    struct tier_store *store = &step->state->tier;

    if (!uuid_eq(store->id, c->former_id) || uuid_is_zero(c->store_id)) {
        return why_set(&step->result->why, ERR_EXISTS,
                       "the cluster has got another store id meanwhile");
    }
    if (store->objects_count > store->deleting.count) {
        return why_set(&step->result->why, ERR_POLICY_VIOLATION,
                       "some topics still have records in the store");
    }
    tier_store_fini(store);
    store->id = c->store_id;
    rows_add(step->rows, ROW_TIER_OBJECTS_DELETE);
    state_write_store(step);
    return ERR_NONE;
}

enum err state_note_owner(struct state_step *step,
                          const struct command_note_owner *c)
{
    struct tier_store *store = &step->state->tier;

    if (uuid_is_zero(c->store_id) || !uuid_eq(store->id, c->store_id)) {
        return why_set(&step->result->why, ERR_INVALID_REQUEST,
                       "the cluster has another store id");
    }
    if (!tier_store_has_reader(store, c->broker_id)) {
        *ARRAY_PUSH_LEAN(NULL, store->readers, store->readers_count) =
            c->broker_id;
        state_write_store(step);
    }
    return ERR_NONE;
}
