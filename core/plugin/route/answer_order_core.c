/* answer_order_core.c - the last error of each producer and partition on one
 * connection. */
#include "plugin/route/answer_order_core.h"

#include "base/mem.h"
#include "base/must.h"

/* Has no padding: its bytes are the key of a map. */
struct answer_order_key {
    struct uuid topic;
    int64_t partition;
    int64_t producer_id;
};

struct answer_order_entry {
    int16_t epoch;
    int32_t base_sequence;
    int32_t highest;   /* sequence that has got a retriable error */
    enum err err;      /* for later batches, in place of their final errors */
    uint32_t replaced; /* errors in a row, this one included */
    bool has_failed;   /* for good, and no retriable error has followed */
};

static void answer_order_clear(struct map *entries)
{
    struct str key;
    void *entry;
    size_t at = 0;

    while (map_next(entries, &at, &key, &entry)) {
        mem_free(entry);
    }
    map_fini(entries);
    *entries = (struct map){0};
}

void answer_order_fini(struct answer_order *order)
{
    answer_order_clear(&order->recent);
    answer_order_clear(&order->older);
    *order = (struct answer_order){0};
}

bool answer_order_is_empty(const struct answer_order *order)
{
    return map_count(&order->recent) == 0 && map_count(&order->older) == 0;
}

/* Removes the entry and returns it; NULL if there is none. */
static struct answer_order_entry *answer_order_take(struct answer_order *order,
                                                    struct str key)
{
    struct answer_order_entry *entry = map_remove(&order->recent, key);

    return entry != NULL ? entry : map_remove(&order->older, key);
}

static void answer_order_put(struct answer_order *order, struct str key,
                             struct answer_order_entry entry)
{
    struct answer_order_entry *copy = MEM_NEW(struct answer_order_entry);

    if (map_count(&order->recent) == ANSWER_ORDER_ENTRIES) {
        answer_order_clear(&order->older);
        order->older = order->recent;
        order->recent = (struct map){0};
    }
    *copy = entry;
    must(map_put(&order->recent, key, copy) == NULL);
}

/* Java retries CORRUPT_MESSAGE, but librdkafka fails the batch. */
static bool answer_order_is_final(enum err err)
{
    return err != ERR_NONE &&
           (!err_is_retriable(err) || err == ERR_CORRUPT_MESSAGE);
}

/* Sequences wrap around from INT32_MAX to 0. */
static bool answer_order_is_later(int32_t sequence, int32_t other)
{
    uint32_t distance = ((uint32_t)sequence - (uint32_t)other) & INT32_MAX;

    return distance > 0 && distance < 1U << 30;
}

static bool answer_order_is_behind(const struct answer_order_batch *batch,
                                   const struct answer_order_entry *last)
{
    return batch->epoch == last->epoch &&
           answer_order_is_later(batch->base_sequence, last->base_sequence);
}

/* Java repeats a batch while later ones are in flight. The success of that
 * retry does not settle a later batch that has had a retriable error. */
static void answer_order_keep_highest(struct answer_order_entry *next,
                                      const struct answer_order_entry *last)
{
    if (last == NULL || last->has_failed || last->epoch != next->epoch ||
        !answer_order_is_later(last->highest, next->base_sequence)) {
        return;
    }
    next->highest = last->highest;
    if (next->err == ERR_NONE) {
        next->base_sequence = last->highest;
        next->err = last->err;
    }
}

static bool answer_order_replaces(const struct answer_order_batch *batch,
                                  const struct answer_order_entry *last,
                                  enum err err)
{
    return answer_order_is_behind(batch, last) &&
           last->replaced < ANSWER_ORDER_REPLACED_MAX &&
           (err == ERR_NONE ? batch->may_overtake && !last->has_failed
                            : answer_order_is_final(err));
}

/* librdkafka can send a batch to a new leader before it repeats the earlier
 * one, which the old leader has refused. After a retriable error it sorts them.
 * A sequence error would start a new epoch, which doubles the unconfirmed
 * batches of all its partitions; a transaction would only abort. A connection
 * that forgets entries could not recognise the retry, and defers nothing. */
static bool answer_order_defers(const struct answer_order *order,
                                const struct answer_order_batch *batch,
                                const struct answer_order_entry *last)
{
    return order->is_librdkafka && !batch->is_transactional &&
           (last == NULL || last->epoch != batch->epoch) &&
           map_count(&order->older) == 0;
}

enum err answer_order_apply(struct answer_order *order,
                            const struct answer_order_batch *batch,
                            enum err err)
{
    struct answer_order_key names = {batch->topic, batch->partition,
                                     batch->producer_id};
    struct str key = str_sub(&names, sizeof(names));
    struct answer_order_entry next = {.epoch = batch->epoch,
                                      .base_sequence = batch->base_sequence,
                                      .highest = batch->base_sequence};
    struct answer_order_entry *last;

    if (batch->producer_id < 0) {
        return err;
    }
    last = answer_order_take(order, key);
    if (last != NULL && answer_order_replaces(batch, last, err)) {
        err = last->err;
        next.replaced = last->replaced + 1;
    } else if (err == ERR_OUT_OF_ORDER_SEQUENCE_NUMBER &&
               answer_order_defers(order, batch, last)) {
        err = ERR_NOT_LEADER_OR_FOLLOWER;
    }
    if (answer_order_is_final(err)) {
        next.err = order->is_librdkafka ? ERR_NOT_LEADER_OR_FOLLOWER : ERR_NONE;
        next.has_failed = true;
    } else if (last != NULL && last->has_failed && err == ERR_NONE &&
               batch->may_overtake && answer_order_is_behind(batch, last)) {
        next = *last; /* a sequence error may still follow */
    } else {
        next.err = err;
        answer_order_keep_highest(&next, last);
    }
    mem_free(last);
    if (next.err != ERR_NONE) {
        answer_order_put(order, key, next);
    }
    return err;
}
