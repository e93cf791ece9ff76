/* live_producers.c - the verb live.producers.
 *
 * What a partition knows of its producers belongs to its loop. So partitions
 * are asked in pages, in the order of the answer: each loop copies the
 * producers of those that it owns, until it has copied some thousand. The next
 * page begins where the first partition was left out.
 *
 *   ask -> each loop fills its entries -> rows -> ask ...
 */
#include "server/admin/live.h"

#include "base/mem.h"
#include "storage/producer/producer_state_core.h"

#include <stdlib.h>

enum {
    PAGE_PARTITIONS = 256,
    PAGE_PRODUCERS = 4096, /* that a loop copies in a turn, about */
};

/* A producer of a partition, copied. */
struct live_producer {
    int64_t id;
    int64_t last_offset;
    int64_t last_at_ms;
    int64_t txn_first_offset;
    int32_t last_sequence;
    int16_t epoch;
};

/* A partition of the page. */
struct live_entry {
    size_t topic; /* its place in the topics */
    int32_t partition;
    struct loop *loop;
    struct replica *replica; /* that loop may use it while it is asked */
    struct live_producer *producers; /* owned */
    uint32_t count;
    bool is_filled;
};

struct live_producers;

/* What one loop is asked. */
struct live_errand {
    struct live_producers *page;
    struct loop *loop; /* NULL: it has no partition of the page */
    struct call call;
};

struct live_producers {
    struct admin_call *call;
    const struct live_topics *topics;
    size_t topic; /* the next partition to be asked for */
    int32_t partition;
    struct live_entry entries[PAGE_PARTITIONS];
    uint32_t count;
    struct live_errand errands[LOOPS_MAX];
    unsigned pending; /* loops that have not answered */
    uint32_t entry;   /* that is written, and which of its producers */
    uint32_t producer;
};

/* On the loop of the entry's partition. */
static void live_entry_fill(struct live_entry *entry)
{
    const struct producer_entry *known = NULL;
    const struct producer_state *state;
    uint32_t room = 0;

    entry->is_filled = true;
    if (!replica_is_open(entry->replica)) {
        return;
    }
    state = replica_producers(entry->replica);
    while ((known = producer_state_next(state, known)) != NULL) {
        room++;
    }
    entry->producers = mem_alloc(room * sizeof(*entry->producers));
    while ((known = producer_state_next(state, known)) != NULL) {
        const struct producer_batch *last =
            known->count == 0 ? NULL : &known->batches[known->count - 1];

        entry->producers[entry->count++] = (struct live_producer){
            .id = known->producer_id,
            .epoch = known->epoch,
            .last_sequence = last == NULL ? -1 : last->last_sequence,
            .last_offset = last == NULL ? -1 : last->last_offset,
            .last_at_ms = known->seen_ms,
            .txn_first_offset = known->txn_first_offset};
    }
}

static void live_errand_run(struct call *call)
{
    struct live_errand *errand = container_of(call, struct live_errand, call);
    struct live_producers *page = errand->page;
    uint32_t copied = 0;

    for (uint32_t i = 0; i < page->count && copied < PAGE_PRODUCERS; i++) {
        struct live_entry *entry = &page->entries[i];

        if (entry->loop == errand->loop) {
            live_entry_fill(entry);
            copied += entry->count;
        }
    }
    call_return(call);
}

/* --- rows --- */

static bool live_producers_row(struct admin_call *call)
{
    struct live_producers *page = call->own;
    const struct live_entry *entry = &page->entries[page->entry];
    const struct live_producer *producer;

    while (page->entry < page->count && page->producer == entry->count) {
        entry = &page->entries[++page->entry];
        page->producer = 0;
    }
    if (page->entry == page->count) {
        return false;
    }
    producer = &entry->producers[page->producer++];
    ADMIN_ROW(call, JSON_TEXT("topic", page->topics->items[entry->topic]->name),
              JSON_NUMBER("partition", entry->partition),
              JSON_NUMBER_OR_NULL("producer_id", producer->id),
              JSON_NUMBER_OR_NULL("epoch", producer->epoch),
              JSON_NUMBER_OR_NULL("last_sequence", producer->last_sequence),
              JSON_NUMBER_OR_NULL("last_offset", producer->last_offset),
              JSON_NUMBER_OR_NULL("last_at", producer->last_at_ms),
              JSON_NUMBER_OR_NULL("transaction_first_offset",
                                  producer->txn_first_offset));
    return true;
}

/* --- pages --- */

static void live_producers_ask(struct admin_call *call);

static void live_producers_page_ends(struct admin_call *call)
{
    struct live_producers *page = call->own;

    for (uint32_t i = 0; i < PAGE_PARTITIONS; i++) {
        mem_free(page->entries[i].producers);
        page->entries[i] = (struct live_entry){0};
    }
    if (page->topic == page->topics->count || call->is_gone) {
        admin_done(call);
    } else {
        admin_continue(call, live_producers_ask);
    }
}

/* The page ends before the first partition that was left out; the next one
 * begins there. */
static void live_producers_cut(struct live_producers *page)
{
    for (uint32_t i = 0; i < page->count; i++) {
        const struct live_entry *entry = &page->entries[i];

        if (!entry->is_filled) {
            page->topic = entry->topic;
            page->partition = entry->partition;
            page->count = i;
        }
    }
}

/* Also when nobody had to be asked. */
static void live_producers_answered(struct live_producers *page)
{
    if (--page->pending == 0) {
        live_producers_cut(page);
        page->entry = page->producer = 0;
        admin_rows(page->call, live_producers_row, live_producers_page_ends);
    }
}

static void live_errand_done(struct call *call)
{
    live_producers_answered(container_of(call, struct live_errand, call)->page);
}

/* Takes the next partition into the page, if this broker leads it. */
static void live_producers_take(struct live_producers *page)
{
    const struct topic *topic = page->topics->items[page->topic];
    struct replica *replica = replicas_find(page->call->options->replicas,
                                            topic->id, page->partition);

    if (replica != NULL && replica_leads(replica)) {
        struct loop *loop = replica_loop(replica);

        page->errands[loop_index(loop)].loop = loop;
        page->entries[page->count++] =
            (struct live_entry){.topic = page->topic,
                                .partition = page->partition,
                                .loop = loop,
                                .replica = replica};
    }
    if (++page->partition == topic->partitions_count) {
        page->partition = 0;
        page->topic++;
    }
}

static void live_producers_ask(struct admin_call *call)
{
    struct live_producers *page = call->own;

    page->count = 0;
    for (int i = 0; i < PAGE_PARTITIONS && page->topic < page->topics->count;
         i++) {
        live_producers_take(page);
    }
    page->pending = 1; /* this function's own */
    for (unsigned i = 0; i < LOOPS_MAX; i++) {
        struct live_errand *errand = &page->errands[i];
        struct loop *loop = errand->loop;

        if (loop != NULL) {
            errand->call =
                (struct call){.run = live_errand_run, .done = live_errand_done};
            page->pending++;
            call_start(&errand->call, loop);
        }
    }
    live_producers_answered(page);
}

static void live_producers_begin(struct admin_call *call,
                                 const struct live_topics *topics)
{
    struct live_producers *page =
        ARENA_NEW(&call->arena, struct live_producers);

    page->call = call;
    page->topics = topics;
    for (unsigned i = 0; i < LOOPS_MAX; i++) {
        page->errands[i].page = page;
    }
    call->own = page;
    live_producers_ask(call);
}

void live_producers(struct admin_call *call)
{
    live_find_topics(call, false, live_producers_begin);
}
