/* queue_store.c - see queue_store.h.
 *
 * A round: the command visits each loop that has waiting writers, at the end of
 * that loop's turn, and takes their changes. The control loop proposes it, and
 * each visited loop gets its answers. The loop that sets STORE_BUSY starts the
 * round, so the change of an idle broker makes only one hop. */
#include "server/queue/queue_store.h"

#include "base/array.h"
#include "base/crc32c.h"
#include "base/mem.h"
#include "base/trace.h"
#include "metadata/model/stored_queue_core.h"
#include "server/queue/queue_core.h"
#include <stdlib.h>

#define STORE_ALL_GROUPS UINT32_MAX

enum {
    STORE_COMMAND_BYTES = 255 << 10, /* 256 KiB with its head and envelope */
    STORE_QUEUE_BYTES = 58,          /* without its group's id and its ranges */
    STORE_RANGE_BYTES = 30,
    STORE_SHARE_MIN = 32, /* ranges of one queue in a command */
    STORE_RANGES_MAX = 1000000,
    STORE_RECOUNT_RANGES = 1000, /* a count visits all groups */
    STORE_RETRY_MS = 100,
    STORE_PACE_MS = 10,
    STORE_BUSY_COMMITS = 6, /* commands within that time */
    STORE_GROUP_SLOTS = 1024,
    /* Flags. Each lower bit stands for a loop that has waiting writers. */
    STORE_BUSY = 1 << LOOPS_MAX,
    STORE_FREED = STORE_BUSY << 1,
};

struct store_loop {
    struct queue_store *store;
    struct list waiting; /* writers, oldest first */
    int32_t waiting_count;
    struct list taken; /* the writers in the command */
    struct call visit;
    struct env_task take;
    struct call answer;
    bool is_take_delayed; /* until the last round's answer arrives */
};

struct queue_store {
    struct controller *controller;
    struct loops *loops;
    _Atomic unsigned flags;
    _Atomic bool is_full;
    _Atomic uint32_t resets;
    _Atomic int64_t elsewhere_ms[STORE_GROUP_SLOTS];
    _Atomic int64_t work_elsewhere_ms[STORE_GROUP_SLOTS];
    /* While is_full: the hash of the slot's group that exceeds its share, or
     * STORE_ALL_GROUPS if there are several. */
    _Atomic uint32_t full_groups[STORE_GROUP_SLOTS];
    struct store_loop by_loop[LOOPS_MAX];

    /* These belong to the loop that has the command. */
    struct arena arena;
    struct command_change_queues command;
    struct queue_writer **writers; /* of its queues */
    int32_t writers_count;
    int32_t bytes;
    unsigned visited;     /* loops, as bits */
    unsigned contributed; /* the same */
    unsigned rounds;
    struct call send;

    /* These belong to the control loop. */
    struct controller_change change;
    struct controller_watch watch;
    struct env_timer timer;
    int64_t proposed_ms;
    int64_t ranges;         /* of the cluster */
    int64_t changed_ranges; /* since full_groups was filled */
    struct env_timer pause;
    int64_t commits_ms[STORE_BUSY_COMMITS]; /* of the last ones; a ring */
    unsigned oldest_commit;
    bool is_pausing;
    bool is_failing;
    bool is_stopping;
};

struct store_load {
    struct call call;
    struct mail mail;
    struct loop *home;
    struct queue_writer *writer;
    struct queue_loaded loaded;
};

/* --- loading --- */

static void store_copy(const struct stored_queue *queue,
                       struct queue_change *out)
{
    out->next = queue->next;
    out->next_epoch = queue->next_epoch;
    out->ranges.count = queue->ranges_count;
    out->ranges.items =
        mem_alloc((size_t)queue->ranges_count * sizeof(struct queue_range));
    stored_queue_copy(queue, out->ranges.items);
}

static void store_read(struct call *call)
{
    struct store_load *load = container_of(call, struct store_load, call);
    struct queue_writer *writer = load->writer;
    const struct queue_place *place = &writer->place;
    const struct state *state = controller_state(writer->store->controller);
    const struct offset *offset = offsets_find(
        &state->offsets, place->group_id, place->topic_id, place->partition);
    const struct stored_queue *queue = offset == NULL ? NULL : offset->queue;
    struct queue_loaded *out = &load->loaded;

    writer->generation = (int64_t)state->index;
    writer->number = queue == NULL ? 0 : queue->number;
    out->stored.next_epoch = -1;
    if (!groups_is_share(&state->groups, place->group_id)) {
        out->err = ERR_GROUP_ID_NOT_FOUND;
    } else if (queue == NULL || queue->next < 0) {
        out->is_new = true;
        out->is_added = place->partition >=
                        offsets_first_partitions(
                            &state->offsets, place->group_id, place->topic_id);
    } else {
        store_copy(queue, &out->stored);
    }
    mail_send(load->home, &load->mail);
}

static void store_loaded(struct mail *mail)
{
    struct store_load *load = container_of(mail, struct store_load, mail);

    load->writer->loaded(load->writer, &load->loaded);
    mem_free(load->loaded.stored.ranges.items);
    mem_free(load);
}

void queue_store_load(struct queue_writer *writer)
{
    struct store_load *load = MEM_NEW(struct store_load);

    *load = (struct store_load){.call.run = store_read,
                                .mail.deliver = store_loaded,
                                .home = loop_current(),
                                .writer = writer};
    call_start(&load->call, controller_loop(writer->store->controller));
}

/* --- gathering a command --- */

/* Sends the command to one of these loops. They take turns at being first. */
static void store_visit(struct queue_store *store, unsigned loops)
{
    unsigned count = loops_count(store->loops);
    unsigned at = store->rounds % count;

    while ((loops & 1U << at) == 0) {
        at = (at + 1) % count;
    }
    call_start(&store->by_loop[at].visit, loops_at(store->loops, at));
}

static void store_arrive(struct call *call)
{
    env_soon(loop_env(loop_current()),
             &container_of(call, struct store_loop, visit)->take);
}

/* Starts the next round if a writer waits. */
static void store_end_round(struct queue_store *store)
{
    unsigned flags = STORE_BUSY;

    arena_reset(&store->arena);
    store->command = (struct command_change_queues){0};
    store->writers = NULL;
    store->writers_count = store->bytes = 0;
    store->visited = store->contributed = 0;
    store->rounds++;
    if (atomic_compare_exchange_strong(&store->flags, &flags, 0)) {
        return;
    }
    if (flags & STORE_FREED) {
        mem_free(store);
    } else {
        store_visit(store, flags);
    }
}

static void store_add(struct queue_store *store, struct queue_writer *writer,
                      const struct queue_change *change)
{
    struct command_change_queues_range *ranges = arena_array(
        &store->arena, (size_t)change->ranges.count, sizeof(*ranges));

    for (int32_t i = 0; i < change->ranges.count; i++) {
        const struct queue_range *r = &change->ranges.items[i];

        ranges[i] = (struct command_change_queues_range){
            .first = r->first,
            .last = r->last,
            .failed_at_ms = r->failed_at_ms,
            .deliveries = r->deliveries,
            .skips_backoff = r->skips_backoff,
            .is_finished = r->is_finished,
            .death = (int8_t)r->death,
            .excused = r->excused};
    }
    *ARRAY_PUSH_LEAN(&store->arena, store->command.queues,
                     store->command.queues_count) =
        (struct command_change_queues_queue){
            .group_id = writer->place.group_id,
            .topic_id = writer->place.topic_id,
            .partition = writer->place.partition,
            .leader_epoch = writer->place.leader_epoch,
            .generation = writer->generation,
            .number = ++writer->number,
            .next = change->next,
            .next_epoch = change->next_epoch,
            .ranges = ranges,
            .ranges_count = change->ranges.count};
    *ARRAY_PUSH_LEAN(&store->arena, store->writers, store->writers_count) =
        writer;
}

/* Offers each writer an equal share of the room that is left. */
static void store_take_changes(struct store_loop *loop, int32_t loops_left)
{
    struct queue_store *store = loop->store;

    for (int32_t left = loop->waiting_count; left > 0; left--) {
        struct queue_writer *writer =
            container_of(loop->waiting.next, struct queue_writer, node);
        int32_t bytes = store->bytes + STORE_QUEUE_BYTES +
                        (int32_t)writer->place.group_id.len;
        int32_t room = (STORE_COMMAND_BYTES - bytes) / STORE_RANGE_BYTES;
        struct queue_change change;

        if (room < STORE_SHARE_MIN) {
            return;
        }
        list_remove(&writer->node);
        loop->waiting_count--;
        if (writer->take(writer, MAX(room / loops_left / left, STORE_SHARE_MIN),
                         &store->arena, &change)) {
            store_add(store, writer, &change);
            store->bytes = bytes + change.ranges.count * STORE_RANGE_BYTES;
            list_push(&loop->taken, &writer->node);
        }
    }
}

static unsigned store_unvisited(const struct queue_store *store)
{
    return store->flags & (STORE_BUSY - 1) & ~store->visited;
}

static void store_take(struct env_task *task)
{
    struct store_loop *loop = container_of(task, struct store_loop, take);
    struct queue_store *store = loop->store;
    unsigned bit = 1U << loop_index(loop_current());

    /* The last round's answer may still be in the mail. It would report the
     * new changes as stored, too. */
    loop->is_take_delayed = !list_is_empty(&loop->taken);
    if (loop->is_take_delayed) {
        return;
    }
    store_take_changes(loop, __builtin_popcount(store_unvisited(store)));
    store->visited |= bit;
    store->contributed |= list_is_empty(&loop->taken) ? 0 : bit;
    if (loop->waiting_count == 0) {
        store->flags &= ~bit;
    }
    if (store_unvisited(store) != 0) {
        store_visit(store, store_unvisited(store));
    } else if (store->contributed != 0) {
        call_start(&store->send, controller_loop(store->controller));
    } else {
        store_end_round(store);
    }
}

void queue_store_write(struct queue_writer *writer)
{
    struct queue_store *store = writer->store;
    unsigned at = loop_index(loop_current());

    list_push(&store->by_loop[at].waiting, &writer->node);
    if (store->by_loop[at].waiting_count++ == 0 &&
        atomic_fetch_or(&store->flags, STORE_BUSY | 1U << at) == 0) {
        store_visit(store, 1U << at);
    }
}

/* --- storing it --- */

static struct env *store_env(const struct queue_store *store)
{
    return loop_env(controller_loop(store->controller));
}

/* The store may be freed as soon as the last writer has its answer. */
static void store_answer(struct call *call)
{
    struct store_loop *loop = container_of(call, struct store_loop, answer);
    struct list taken;
    struct list *node;

    if (loop->is_take_delayed) {
        env_soon(loop_env(loop_current()), &loop->take);
    }
    list_init(&taken);
    list_move(&loop->taken, &taken);
    /* NOLINTNEXTLINE(*StackAddressEscape): the local list ends empty */
    while ((node = list_pop(&taken)) != NULL) {
        struct queue_writer *writer =
            container_of(node, struct queue_writer, node);

        writer->stored(writer, writer->err);
    }
}

static void store_resume(struct env_timer *timer)
{
    struct queue_store *store = container_of(timer, struct queue_store, pause);

    store->is_pausing = false;
    store_end_round(store);
}

/* Members that take one record at a time cause enough commands to use a whole
 * core. So while consumer groups commit offsets at a high rate, rounds are
 * STORE_PACE_MS apart, and each gathers more changes. */
static void store_pace(struct queue_store *store)
{
    int64_t pause_ms =
        store->proposed_ms + STORE_PACE_MS - env_now_ms(store_env(store));

    store->is_pausing =
        pause_ms > 0 && !store->is_stopping &&
        store->proposed_ms - store->commits_ms[store->oldest_commit] <
            STORE_PACE_MS;
    if (store->is_pausing) {
        env_timer_set(store_env(store), &store->pause, pause_ms);
    } else {
        store_end_round(store);
    }
}

static void store_done(struct controller_change *change)
{
    struct queue_store *store =
        container_of(change, struct queue_store, change);
    bool was_failing = store->is_failing;

    for (int32_t i = 0; i < store->writers_count; i++) {
        store->writers[i]->err = change->err;
    }
    for (uint32_t i = 0; i < change->refusals_count; i++) {
        store->writers[change->refusals[i].entry]->err =
            change->refusals[i].err;
    }
    controller_change_end(change);
    store->is_failing = change->err != ERR_NONE && !store->is_stopping;
    if (store->is_failing) {
        if (!was_failing) {
            trace(TRACE_WARN, "could not store queues, will retry: %s",
                  change->why.text);
        }
        env_timer_set(store_env(store), &store->timer, STORE_RETRY_MS);
        return;
    }
    for (unsigned at = 0; at < LOOPS_MAX; at++) {
        if (store->contributed & 1U << at) {
            call_start(&store->by_loop[at].answer, loops_at(store->loops, at));
        }
    }
    store_pace(store);
}

static void store_propose(struct env_timer *timer)
{
    struct queue_store *store = container_of(timer, struct queue_store, timer);

    store->proposed_ms = env_now_ms(store_env(store));
    store->command.at_ms = env_wall_ms(store_env(store));
    store->change =
        (struct controller_change){.controller = store->controller,
                                   .command = {.type = COMMAND_CHANGE_QUEUES,
                                               .change_queues = store->command},
                                   .done = store_done};
    controller_change(&store->change);
}

static void store_send(struct call *call)
{
    store_propose(&container_of(call, struct queue_store, send)->timer);
}

/* --- the store --- */

static uint32_t store_hash(struct str group_id)
{
    return crc32c(0, group_id.ptr, group_id.len);
}

static uint32_t store_slot(struct str group_id)
{
    return store_hash(group_id) % STORE_GROUP_SLOTS;
}

static int64_t store_ranges_of(const struct offsets_group *group)
{
    int64_t count = 0;

    for (int32_t t = 0; t < group->count; t++) {
        const struct offsets_topic *topic = &group->topics[t];

        for (int32_t i = 0; i < topic->count && topic->items[i].queue; i++) {
            count += topic->items[i].queue->ranges_count;
        }
    }
    return count;
}

static void store_find_full_groups(struct queue_store *store,
                                   const struct offsets *offsets)
{
    struct queue_pool pool = {STORE_RANGES_MAX, offsets->queue_ranges, 0,
                              STORE_RANGES_MAX};
    uint32_t full[STORE_GROUP_SLOTS] = {0};
    const struct offsets_group *group;

    for (size_t at = 0; offsets_next(offsets, &at, &group);) {
        pool.groups += store_ranges_of(group) > 0;
    }
    for (size_t at = 0; offsets_next(offsets, &at, &group);) {
        struct str id = str_sub(group->group_id, group->group_id_bytes);
        uint32_t *slot = &full[store_slot(id)];

        if (queue_exceeds_share(pool, store_ranges_of(group))) {
            *slot = *slot == 0 ? store_hash(id) : STORE_ALL_GROUPS;
        }
    }
    for (int i = 0; i < STORE_GROUP_SLOTS; i++) {
        store->full_groups[i] = full[i];
    }
}

static void store_count_ranges(struct controller_watch *watch)
{
    struct queue_store *store = container_of(watch, struct queue_store, watch);
    const struct offsets *offsets =
        &controller_state(store->controller)->offsets;
    bool is_full = offsets->queue_ranges >= STORE_RANGES_MAX;

    store->changed_ranges += llabs(offsets->queue_ranges - store->ranges);
    store->ranges = offsets->queue_ranges;
    if (is_full && store->changed_ranges >= STORE_RECOUNT_RANGES) {
        store->changed_ranges = 0;
        store_find_full_groups(store, offsets);
    }
    store->is_full = is_full;
}

static void store_applied(struct controller_watch *watch,
                          const struct state_result *result)
{
    struct queue_store *store = container_of(watch, struct queue_store, watch);
    bool is_elsewhere =
        result->queues_leader >= 0 &&
        result->queues_leader != controller_node_id(store->controller);

    for (int32_t i = 0; is_elsewhere && i < result->queues.queues_count; i++) {
        uint32_t slot = store_slot(result->queues.queues[i].group_id);

        store->elsewhere_ms[slot] = env_now_ms(store_env(store));
        if (result->queues.queues[i].ranges_count > 0) {
            store->work_elsewhere_ms[slot] = env_now_ms(store_env(store));
        }
    }
    if (result->type == COMMAND_COMMIT_OFFSETS) {
        store->commits_ms[store->oldest_commit++] =
            env_now_ms(store_env(store));
        store->oldest_commit %= STORE_BUSY_COMMITS;
    }
    store->resets += result->queues_reset;
    store_count_ranges(watch);
}

uint32_t queue_store_resets(const struct queue_store *store)
{
    return store->resets;
}

int64_t queue_store_elsewhere_ms(const struct queue_store *store,
                                 struct str group_id)
{
    return store->elsewhere_ms[store_slot(group_id)];
}

int64_t queue_store_work_elsewhere_ms(const struct queue_store *store,
                                      struct str group_id)
{
    return store->work_elsewhere_ms[store_slot(group_id)];
}

bool queue_store_is_full(const struct queue_store *store, struct str group_id)
{
    uint32_t full;

    if (!store->is_full) {
        return false;
    }
    full = store->full_groups[store_slot(group_id)];
    return full == STORE_ALL_GROUPS || full == store_hash(group_id);
}

struct queue_store *queue_store_open(struct controller *controller,
                                     struct loops *loops)
{
    struct queue_store *store = MEM_NEW(struct queue_store);

    store->controller = controller;
    store->loops = loops;
    store->send.run = store_send;
    store->timer.fire = store_propose;
    store->pause.fire = store_resume;
    store->watch.applied = store_applied;
    store->watch.installed = store_count_ranges;
    for (unsigned at = 0; at < LOOPS_MAX; at++) {
        store->by_loop[at] = (struct store_loop){.store = store,
                                                 .visit.run = store_arrive,
                                                 .take.run = store_take,
                                                 .answer.run = store_answer};
        list_init(&store->by_loop[at].waiting);
        list_init(&store->by_loop[at].taken);
    }
    controller_watch(controller, &store->watch);
    store_count_ranges(&store->watch);
    return store;
}

void queue_store_stop(struct queue_store *store)
{
    store->is_stopping = true;
    controller_unwatch(&store->watch);
    if (store->is_pausing) {
        env_timer_stop(store_env(store), &store->pause);
        store_resume(&store->pause);
    }
}

/* A round may still be ending. It frees the store then. */
void queue_store_free(struct queue_store *store)
{
    queue_store_stop(store);
    if (atomic_fetch_or(&store->flags, STORE_FREED) == 0) {
        mem_free(store);
    }
}
