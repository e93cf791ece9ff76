/* lane_part_core.c - parts on the way to their homes. */
#include "plugin/route/lane_private.h"

#include "base/mem.h"
#include "base/must.h"
#include "wire/lane_id.h"

/* A home is the key of a map, byte for byte. */
_Static_assert(sizeof(struct receipt_home) == sizeof(struct uuid) + 4,
               "no padding");

/* Where a home's numbers stand. */
struct lane_numbers {
    int16_t epoch;
    int32_t sequence;
};

void lane_parts_set(struct lane_batch *batch, const struct receipt_part *parts,
                    int32_t count)
{
    struct receipt_run *run;
    size_t runs = 0;
    int64_t records = 0;

    for (int32_t i = 0; i < count; i++) {
        runs += (size_t)parts[i].runs_count;
    }
    batch->parts = mem_alloc(
        (size_t)count * (sizeof(*batch->parts) + sizeof(*batch->states)) +
        runs * sizeof(*run));
    batch->states = (void *)(batch->parts + count);
    run = (void *)(batch->states + count);
    batch->parts_count = count;
    for (int32_t i = 0; i < count; i++) {
        struct receipt_part *part = &batch->parts[i];

        *part = parts[i];
        part->runs = run;
        run += part->runs_count;
        part->count = part->is_stored ? part->count : 0;
        for (int32_t k = 0, end = 0; k < part->runs_count; k++) {
            part->runs[k] = parts[i].runs[k];
            part->count += part->runs[k].count;
            must(part->runs[k].first >= end && part->runs[k].count > 0);
            end = part->runs[k].first + part->runs[k].count;
            must(end <= batch->count);
        }
        must(part->count > 0);
        records += part->count;
        batch->states[i] = (struct lane_part){
            .batch = batch,
            .index = i,
            .state = part->is_stored ? LANE_PART_DONE : LANE_PART_IDLE};
        batch->done += part->is_stored ? 1 : 0;
    }
    /* A journal with such a receipt would never be read again. */
    must(records <= batch->count);
}

static struct receipt_part *lane_part_numbers(const struct lane_part *part)
{
    return &part->batch->parts[part->index];
}

bool lane_part_is_own(const struct lane *lane, const struct lane_part *part)
{
    struct receipt_home home = lane_part_numbers(part)->home;

    return home.partition == lane->options.partition &&
           uuid_is_zero(home.topic);
}

struct lane_home *lane_home_put(struct lane *lane, struct receipt_home home)
{
    struct str key = str_sub(&home, sizeof(home));
    struct lane_home *found = map_find(&lane->homes, key);

    if (found == NULL) {
        found = MEM_NEW(struct lane_home);
        found->home = home;
        (void)map_put(&lane->homes, key, found);
    }
    return found;
}

static bool lane_part_is_moving(enum lane_part_state state)
{
    return state == LANE_PART_HELD || state == LANE_PART_QUEUED ||
           state == LANE_PART_SENT;
}

/* To another state, with all that is counted. */
static void lane_part_move(struct lane *lane, struct lane_part *part,
                           enum lane_part_state state)
{
    struct lane_batch *batch = part->batch;
    int32_t moved = (lane_part_is_moving(state) ? 1 : 0) -
                    (lane_part_is_moving(part->state) ? 1 : 0);

    if (part->state == LANE_PART_QUEUED) {
        heap_remove(&lane_home_put(lane, lane_part_numbers(part)->home)->queue,
                    &part->node);
    }
    if (part->is_missing) {
        part->is_missing = false;
        batch->missing--;
    }
    if (part->presumed != LANE_PRESUMED_NOT) {
        part->presumed = LANE_PRESUMED_NOT;
        batch->presumed--;
    }
    batch->moving += moved;
    if (batch->client != NULL && lane_part_is_own(lane, part)) {
        batch->client->own_parts += moved;
    }
    batch->there += (state == LANE_PART_THERE ? 1 : 0) -
                    (part->state == LANE_PART_THERE ? 1 : 0);
    batch->done += (state == LANE_PART_DONE ? 1 : 0) -
                   (part->state == LANE_PART_DONE ? 1 : 0);
    part->state = state;
}

/* With all its parts stored, the batch is never cut again. */
static void lane_parts_finish_maybe(struct lane_batch *batch)
{
    if (batch->done == batch->parts_count) {
        batch->is_stored = true;
        lane_batch_set_memo(batch, STR_NULL);
    }
}

void lane_part_finish(struct lane *lane, struct lane_part *part)
{
    struct receipt_part *numbers = lane_part_numbers(part);

    lane_part_move(lane, part, LANE_PART_DONE);
    numbers->is_stored = true;
    numbers->runs_count = 0;
    lane_parts_count_holes(part->batch);
    lane_parts_finish_maybe(part->batch);
}

void lane_part_presume(struct lane *lane, struct lane_part *part,
                       enum lane_presumed presumed)
{
    lane_part_move(lane, part, LANE_PART_IDLE);
    part->presumed = presumed;
    part->batch->presumed += presumed != LANE_PRESUMED_NOT ? 1 : 0;
    lane_parts_count_holes(part->batch);
}

void lane_part_miss(struct lane *lane, struct lane_part *part)
{
    lane_part_move(lane, part, LANE_PART_IDLE);
    part->is_missing = true;
    part->batch->missing++;
    lane_parts_count_holes(part->batch);
}

void lane_part_give_up(struct lane *lane, struct lane_part *part)
{
    if (part->batch->is_doubted) {
        lane_part_presume(lane, part, LANE_PRESUMED_NOT);
    } else {
        lane_part_miss(lane, part);
    }
}

void lane_parts_count_holes(struct lane_batch *batch)
{
    struct lane_client *client = batch->client;
    int32_t holes =
        client != NULL && batch->epoch == client->epoch && !batch->is_cutting
            ? batch->missing
            : 0;

    if (client != NULL) {
        client->holes += holes - batch->holes;
        batch->holes = holes;
    }
}

static void lane_part_send(struct lane *lane, struct lane_part *part,
                           struct lane_effects *out)
{
    struct lane_batch *batch = part->batch;
    struct lane_effect *effect = lane_effect(out, LANE_SEND, batch->source);

    lane_part_move(lane, part, LANE_PART_SENT);
    part->sent_epoch = batch->parts[part->index].epoch;
    part->sent_sequence = batch->parts[part->index].sequence;
    effect->parts = batch->parts;
    effect->parts_count = batch->parts_count;
    effect->index = part->index;
    effect->producer_id =
        batch->client == NULL
            ? -1
            : lane_id_of(lane->options.partition, batch->client->id);
}

void lane_home_ready(struct lane *lane, struct receipt_home home,
                     struct lane_effects *out)
{
    struct lane_home *found = lane_home_put(lane, home);
    struct heap_node *first;

    found->is_busy = false;
    while ((first = heap_first(&found->queue)) != NULL) {
        lane_part_send(lane, container_of(first, struct lane_part, node), out);
    }
    lane_probe_resume(lane, found, out);
}

/* Whether a restart of its numbers is on its way to the journal. */
static bool lane_part_is_restarting(const struct lane_part *part)
{
    const struct receipt_part *numbers = lane_part_numbers(part);
    const struct lane_stream *stream;

    if (part->batch->client == NULL) {
        return false;
    }
    stream = lane_stream_find(part->batch->client, numbers->home);
    return stream != NULL && stream->is_restarting &&
           stream->now.epoch == numbers->epoch;
}

/* Whether the lane has to bring the batch to its homes without being asked
 * again: somebody waits for that, or was told that it is done. */
static bool lane_batch_is_wanted(const struct lane_batch *batch)
{
    return !list_is_empty(&batch->waiting) || batch->is_promised;
}

void lane_parts_leave(struct lane *lane, struct lane_batch *batch)
{
    for (int32_t i = 0; i < batch->parts_count && !lane_batch_is_wanted(batch);
         i++) {
        if (batch->states[i].state == LANE_PART_QUEUED) {
            lane_part_give_up(lane, &batch->states[i]);
        }
    }
}

void lane_parts_withdraw(struct lane *lane, struct lane_batch *batch)
{
    for (int32_t i = 0; i < batch->parts_count; i++) {
        if (batch->states[i].state == LANE_PART_HELD ||
            batch->states[i].state == LANE_PART_QUEUED) {
            lane_part_miss(lane, &batch->states[i]);
        }
    }
}

/* A busy home can stay so for days: parts wait for it as long as somebody
 * waits for them. A retry brings the bytes again. */
static void lane_part_go(struct lane *lane, struct lane_part *part,
                         struct lane_effects *out)
{
    const struct receipt_home *address = &lane_part_numbers(part)->home;
    struct lane_home *home =
        map_find(&lane->homes, str_sub(address, sizeof(*address)));

    if (part->state == LANE_PART_IDLE) {
        part->order = lane->order++;
    }
    if (part->batch->phase != LANE_KNOWN || lane_part_is_restarting(part)) {
        lane_part_move(lane, part, LANE_PART_HELD);
        return;
    }
    if (home == NULL || !home->is_busy) {
        lane_part_send(lane, part, out);
    } else if (lane_batch_is_wanted(part->batch)) {
        lane_part_move(lane, part, LANE_PART_QUEUED);
        heap_put(&home->queue, &part->node, part->order);
    } else {
        lane_part_give_up(lane, part);
    }
}

void lane_parts_go(struct lane *lane, struct lane_batch *batch,
                   struct lane_effects *out)
{
    for (int32_t i = 0; i < batch->parts_count; i++) {
        struct lane_part *part = &batch->states[i];

        if (part->state == LANE_PART_IDLE || part->state == LANE_PART_HELD) {
            lane_part_go(lane, part, out);
        }
    }
    lane_parts_count_holes(batch);
    lane_parts_finish_maybe(batch); /* all records may have been dropped */
}

void lane_parts_number(struct lane *lane, struct lane_batch *batch)
{
    for (int32_t i = 0; i < batch->parts_count; i++) {
        struct receipt_part *part = &batch->parts[i];
        struct lane_stream *stream =
            lane_stream_put(lane, batch->client, part->home);

        part->epoch = stream->now.epoch;
        part->sequence = stream->now.next_sequence;
        stream->now.next_sequence =
            batch_sequence_add(part->sequence, part->count);
        batch->states[i].order = lane->order++;
        lane_part_move(lane, &batch->states[i], LANE_PART_HELD);
        batch->client->has_parts |= !lane_batch_is_in_txn(batch);
    }
}

void lane_parts_unnumber(struct lane *lane, struct lane_batch *batch)
{
    for (int32_t i = 0; i < batch->parts_count; i++) {
        struct receipt_part *part = &batch->parts[i];
        struct lane_stream *stream =
            lane_stream_find(batch->client, part->home);

        if (stream != NULL && stream->now.epoch == part->epoch) {
            stream->now.next_sequence = part->sequence;
        }
        lane_part_move(lane, &batch->states[i], LANE_PART_IDLE);
    }
}

struct lane_part *lane_part_beside(const struct lane_batch *batch,
                                   const struct receipt_part *other)
{
    for (int32_t i = 0; i < batch->parts_count; i++) {
        if (batch->parts[i].epoch == other->epoch &&
            receipt_home_eq(batch->parts[i].home, other->home)) {
            return &batch->states[i];
        }
    }
    return NULL;
}

/* What is known of the parts that a home must have before this one. */
enum lane_earlier {
    LANE_EARLIER_STORED, /* all are there, or were */
    LANE_EARLIER_MOVING, /* one is on its way */
    LANE_EARLIER_OPEN,   /* one may be missing */
};

static enum lane_earlier lane_part_earlier(const struct lane *lane,
                                           const struct lane_part *part)
{
    const struct receipt_part *numbers = lane_part_numbers(part);
    const struct list *batches = &part->batch->client->batches;
    enum lane_earlier earlier = LANE_EARLIER_STORED;

    for (struct list *node = batches->prev; node != batches;
         node = node->prev) {
        struct lane_batch *batch = lane_batch_of(node);
        const struct lane_part *other = lane_part_beside(batch, numbers);

        if (other == NULL || !lane_is_before(lane_part_numbers(other)->sequence,
                                             numbers->sequence)) {
            continue;
        }
        if (other->state == LANE_PART_DONE) {
            break;
        }
        if (other->state != LANE_PART_IDLE) {
            return LANE_EARLIER_MOVING;
        }
        if (other->presumed != LANE_PRESUMED_FORGOTTEN &&
            !lane_batch_is_expired(lane, batch)) {
            earlier = LANE_EARLIER_OPEN;
        }
    }
    return earlier;
}

/* Parts from `from` on get the numbers from `to` on. */
static void lane_stream_renumber(struct lane *lane, struct lane_client *client,
                                 struct receipt_home home,
                                 struct lane_numbers from,
                                 struct lane_numbers to)
{
    struct lane_stream *stream = lane_stream_find(client, home);
    struct receipt_part like = {.home = home, .epoch = from.epoch};

    list_each(node, &client->batches)
    {
        struct lane_part *part = lane_part_beside(lane_batch_of(node), &like);
        struct receipt_part *numbers;

        if (part == NULL) {
            continue;
        }
        numbers = lane_part_numbers(part);
        if (!lane_is_before(numbers->sequence, from.sequence)) {
            numbers->epoch = to.epoch;
            numbers->sequence = batch_sequence_add(
                to.sequence, lane_distance(numbers->sequence, from.sequence));
            if (part->state == LANE_PART_QUEUED) {
                lane_part_move(lane, part, LANE_PART_HELD);
            }
        }
    }
    if (stream != NULL && stream->now.epoch == from.epoch) {
        stream->now.epoch = to.epoch;
        stream->now.next_sequence = batch_sequence_add(
            to.sequence,
            lane_distance(stream->now.next_sequence, from.sequence));
    }
}

void lane_stream_restart(struct lane *lane, struct lane_client *client,
                         const struct receipt_restart *restart)
{
    lane_stream_renumber(
        lane, client, restart->home,
        (struct lane_numbers){restart->old_epoch, restart->old_sequence},
        (struct lane_numbers){restart->new_epoch, 0});
    client->part_epoch = restart->new_epoch;
}

void lane_stream_restarted(struct lane *lane, struct lane_client *client,
                           const struct receipt_restart *restart, bool is_ok,
                           struct lane_effects *out)
{
    struct receipt_part like = {.home = restart->home,
                                .epoch = restart->new_epoch};
    struct lane_stream *stream = lane_stream_find(client, restart->home);

    if (stream != NULL && stream->now.epoch == restart->new_epoch) {
        stream->is_restarting = false;
    }
    if (!is_ok) {
        lane_stream_renumber(
            lane, client, restart->home,
            (struct lane_numbers){restart->new_epoch, 0},
            (struct lane_numbers){restart->old_epoch, restart->old_sequence});
        like.epoch = restart->old_epoch;
    }
    list_each(node, &client->batches)
    {
        struct lane_batch *batch = lane_batch_of(node);
        struct lane_part *part = lane_part_beside(batch, &like);

        if (part == NULL || part->state != LANE_PART_HELD ||
            batch->phase != LANE_KNOWN) {
            continue;
        }
        if (is_ok) {
            lane_part_go(lane, part, out);
        } else {
            lane_part_miss(lane, part);
            lane_answer_all(lane, batch, ERR_REQUEST_TIMED_OUT, out);
        }
    }
}

/* The home has forgotten the client, or knows more than the lane, which had
 * forgotten it: the parts from this one on are numbered anew. */
static void lane_part_restart(struct lane *lane, struct lane_part *part,
                              struct lane_effects *out)
{
    const struct receipt_part *numbers = lane_part_numbers(part);
    struct lane_client *client = part->batch->client;
    struct receipt_restart restart = {.producer_id = client->id,
                                      .home = numbers->home,
                                      .old_epoch = numbers->epoch,
                                      .old_sequence = numbers->sequence,
                                      .new_epoch =
                                          lane_epoch_next(client->part_epoch)};

    lane_stream_restart(lane, client, &restart);
    lane_stream_find(client, restart.home)->is_restarting = true;
    lane_part_go(lane, part, out);
    lane_journal_restart(lane, &restart, out);
}

/* No retry can store the part in this transaction, so the client must abort. */
static void lane_part_lose(struct lane *lane, struct lane_part *part,
                           struct lane_effects *out)
{
    lane_part_miss(lane, part);
    part->batch->has_failed = true;
    lane_answer_all(lane, part->batch, ERR_POLICY_VIOLATION, out);
}

/* A home has lost records of the transaction, unless an earlier leader's part
 * has arrived since the refusal. A second refusal settles that. */
static void lane_part_refused_in_txn(struct lane *lane, struct lane_part *part,
                                     struct lane_effects *out)
{
    if (part->was_refused) {
        lane_part_lose(lane, part, out);
    } else {
        part->was_refused = true;
        lane_part_go(lane, part, out);
    }
}

/* The home does not take the part as it is numbered. */
static void lane_part_refused(struct lane *lane, struct lane_part *part,
                              struct lane_effects *out)
{
    struct lane_batch *batch = part->batch;
    const struct receipt_part *numbers = lane_part_numbers(part);
    const struct lane_stream *stream;
    enum lane_earlier earlier;

    if (batch->client != NULL) {
        stream = lane_stream_find(batch->client, numbers->home);
        earlier = lane_part_earlier(lane, part);
        if (numbers->epoch != part->sent_epoch ||
            numbers->sequence != part->sent_sequence ||
            earlier == LANE_EARLIER_MOVING) {
            lane_part_go(lane, part, out);
            return;
        }
        if (earlier == LANE_EARLIER_STORED && lane_batch_is_in_txn(batch)) {
            lane_part_refused_in_txn(lane, part, out);
            return;
        }
        if (earlier == LANE_EARLIER_STORED && stream != NULL &&
            stream->now.epoch == numbers->epoch) {
            lane_part_restart(lane, part, out);
            return;
        }
    }
    lane_part_miss(lane, part);
    lane_answer_all(lane, batch, ERR_REQUEST_TIMED_OUT, out);
}

/* No error means "deleted": a replica is also removed when it moves to another
 * broker. Only the metadata tells, when the part is sent again. */
enum lane_part_result lane_part_result_of(enum err err, int64_t serial)
{
    if (serial != 0 &&
        (err == ERR_INVALID_TXN_STATE || err == ERR_INVALID_PRODUCER_EPOCH ||
         err == ERR_INVALID_PRODUCER_ID_MAPPING)) {
        return LANE_PART_ENDED;
    }
    if (serial != 0 && err == ERR_POLICY_VIOLATION) {
        return LANE_PART_LOST; /* limits.transaction_partitions */
    }
    if (err == ERR_OUT_OF_ORDER_SEQUENCE_NUMBER ||
        err == ERR_INVALID_PRODUCER_EPOCH) {
        return LANE_PART_REFUSED;
    }
    return err ? LANE_PART_BUSY : LANE_PART_STORED;
}

void lane_sent(struct lane *lane, struct lane_request *request, int32_t index,
               enum lane_part_result result, struct lane_effects *out)
{
    struct lane_batch *batch = request->batch;
    struct lane_part *part = &batch->states[index];

    must(batch->source == request &&
         (part->state == LANE_PART_SENT || part->state == LANE_PART_THERE));
    switch (result) {
    case LANE_PART_WRITTEN:
        lane_part_move(lane, part, LANE_PART_THERE);
        break;
    case LANE_PART_STORED:
    case LANE_PART_DELETED:
        lane_part_finish(lane, part);
        /* Only a part for the lane itself lets other batches go on early. */
        if (batch->moving > 0 && !lane_part_is_own(lane, part)) {
            return;
        }
        break;
    case LANE_PART_BUSY:
        lane_home_put(lane, lane_part_numbers(part)->home)->is_busy = true;
        lane_part_go(lane, part, out);
        if (batch->was_repeated && batch->client != NULL) {
            lane_answer_blocked_retries(lane, batch->client, out);
        }
        break;
    case LANE_PART_REFUSED:
        lane_part_refused(lane, part, out);
        break;
    case LANE_PART_ENDED:
        lane_part_miss(lane, part);
        break;
    case LANE_PART_LOST:
        lane_part_lose(lane, part, out);
        break;
    }
    lane_batch_follow(lane, batch, out);
}
