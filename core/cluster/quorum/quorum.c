/* quorum.c - proposals, life and end of a quorum; see quorum.h.
 *
 * A proposal is queued. At the end of the turn, when no write of ours is out,
 * all that is queued becomes entries in one event and one write; what comes
 * while that write is out waits for the next one: group commit without a timer.
 * With one voter the write's end commits, applies and answers in one step.
 *
 * A read is answered by the last entry that is made of the same queue, or by a
 * barrier when no command is in it; when there is nobody else who could have
 * acknowledged anything, at once.
 *
 * A proposal is in one list, of `queued`, `submitted` and `answered`, and moves
 * only to the right; its done is called from the last one, or when the machine
 * has it, never from inside the call that proposed it. */
#include "cluster/quorum/quorum.h"

#include "base/crc32c.h"
#include "base/mem.h"
#include "base/must.h"
#include "base/trace.h"
#include "cluster/quorum/quorum_private.h"
#include "cluster/quorum/transport_core.h"
#include <stdarg.h>
#include <stdio.h>

enum {
    QUORUM_SUBMIT_ENTRIES = 4096, /* in one event */
    QUORUM_SUBMIT_BYTES = 1048576,
    QUORUM_COMMAND_BYTES_MAX = TRANSPORT_FRAME_BYTES_MAX - 65536,
    /* Around the longest entry: its batch, and the longest membership. */
    QUORUM_SEGMENT_SLACK_BYTES = 65536,
    QUORUM_AHEAD_BYTES = 65536, /* zeros, enough for a hundred syncs or so */
    QUORUM_YIELD_MS = 2,
};

static char quorum_nothing[8]; /* what a barrier says */

/* The end of the node. */

void quorum_fail(struct quorum *q, const struct why *why)
{
    if (q->broken) {
        return;
    }
    q->broken = true;
    env_timer_stop(q->env, &q->timer);
    q->options.failed(q->options.arg, why);
}

void quorum_fail_text(struct quorum *q, enum err err, const char *format, ...)
{
    struct why why;
    char text[sizeof(why.text)];
    va_list args;

    va_start(args, format);
    (void)vsnprintf(text, sizeof(text), format, args);
    va_end(args);
    (void)why_set(&why, err, "%s", text);
    quorum_fail(q, &why);
}

static void quorum_lacks_room(void *arg)
{
    struct quorum *q = arg;

    if (q->options.lacks_room != NULL && !q->closing) {
        q->options.lacks_room(q->options.arg);
    }
}

static void quorum_storage_failed(void *arg, const struct why *why)
{
    quorum_fail(arg, why);
}

/* Proposals. */

static struct quorum_proposal *quorum_proposal_of(struct list *node)
{
    return container_of(node, struct quorum_proposal, node);
}

static size_t quorum_charge(const struct quorum_proposal *proposal)
{
    return proposal->command.len;
}

void quorum_answer_later(struct quorum *q, struct quorum_proposal *proposal,
                         enum err err)
{
    proposal->err = err;
    proposal->index = 0;
    list_push(&q->answered, &proposal->node);
    env_soon(q->env, &q->turn);
}

static void quorum_refuse_all(struct quorum *q, struct list *list, enum err err)
{
    struct list *node;

    while ((node = list_pop(list)) != NULL) {
        struct quorum_proposal *proposal = quorum_proposal_of(node);

        q->open_count--;
        q->open_bytes -= quorum_charge(proposal);
        quorum_answer_later(q, proposal, err);
    }
}

static enum err quorum_check(struct quorum *q,
                             const struct quorum_proposal *proposal)
{
    const struct quorum_limits *limits = &q->options.limits;

    if (q->closing || q->broken) {
        return ERR_STOPPING;
    }
    if (proposal->command.len > limits->command_bytes) {
        return ERR_TOO_LARGE;
    }
    if (q->lead_term == 0) {
        return ERR_NOT_CONTROLLER;
    }
    if (q->open_count >= limits->uncommitted ||
        q->open_bytes + quorum_charge(proposal) > limits->uncommitted_bytes) {
        return ERR_BUSY;
    }
    return ERR_NONE;
}

static void quorum_put(struct quorum *q, struct quorum_proposal *proposal)
{
    enum err err = quorum_check(q, proposal);

    if (err != ERR_NONE) {
        quorum_answer_later(q, proposal, err);
        return;
    }
    q->open_count++;
    q->open_bytes += quorum_charge(proposal);
    list_push(&q->queued, &proposal->node);
    env_soon(q->env, &q->turn);
}

void quorum_propose(struct quorum *q, struct quorum_proposal *proposal)
{
    if (proposal->recurs) {
        q->rhythm.proposed_ms = env_now_ms(q->env);
        q->rhythm.is_prompt = q->rhythm.proposed_ms <= q->rhythm.due_ms;
    }
    proposal->barrier = false;
    proposal->is_change = false;
    quorum_put(q, proposal);
}

void quorum_read(struct quorum *q, struct quorum_proposal *proposal)
{
    proposal->barrier = true;
    proposal->is_change = false;
    proposal->command = STR_NULL;
    quorum_put(q, proposal);
}

void quorum_change(struct quorum *q, struct quorum_change *change)
{
    change->proposal = (struct quorum_proposal){
        .vital = true, .done = change->proposal.done, .is_change = true};
    quorum_put(q, &change->proposal);
}

/* The proposals that the entry at index answers; the machine has it. */
void quorum_applied_to(struct quorum *q, uint64_t index)
{
    while (!list_is_empty(&q->submitted)) {
        struct quorum_proposal *proposal =
            quorum_proposal_of(q->submitted.next);

        if (proposal->index > index) {
            return;
        }
        must(proposal->index == index);
        if (proposal->recurs) {
            int64_t now_ms = env_now_ms(q->env);

            /* A sender that pauses longer than a write takes is not awaited. */
            q->rhythm.due_ms =
                now_ms + MIN(now_ms - q->rhythm.proposed_ms, QUORUM_YIELD_MS);
        }
        list_remove(&proposal->node);
        q->open_count--;
        q->open_bytes -= quorum_charge(proposal);
        proposal->done(proposal, ERR_NONE, index);
    }
}

void quorum_lost_lead(struct quorum *q)
{
    quorum_refuse_all(q, &q->submitted, ERR_UNKNOWN_OUTCOME);
    quorum_refuse_all(q, &q->queued, ERR_NOT_CONTROLLER);
}

/* Submitting. */

/* What goes into one event: entries, and the proposals behind them. */
struct quorum_submit {
    struct arena arena;
    struct raft_entry *entries;
    uint32_t count;
    struct list commands;
    struct list reads;
};

static void quorum_submit_add(struct quorum *q, struct quorum_submit *submit,
                              enum raft_entry_type type, struct str bytes)
{
    submit->entries[submit->count++] = (struct raft_entry){
        .term = raft_current_term(&q->raft),
        .type = type,
        /* Only ever read; the library's struct has no const. */
        .buf = {(void *)(uintptr_t)bytes.ptr, bytes.len},
    };
}

/* Takes as much of the queue as one event may have. */
static void quorum_submit_gather(struct quorum *q, struct quorum_submit *submit)
{
    uint64_t index = raft_last_index(&q->raft);
    uint32_t room = MIN(q->open_count + 1, QUORUM_SUBMIT_ENTRIES);
    size_t bytes = 0;

    submit->entries =
        arena_array(&submit->arena, room, sizeof(*submit->entries));
    while (!list_is_empty(&q->queued)) {
        struct quorum_proposal *proposal = quorum_proposal_of(q->queued.next);

        if (!proposal->barrier) {
            bytes += proposal->command.len;
            if (proposal->is_change || submit->count == room ||
                (submit->count > 0 && bytes > QUORUM_SUBMIT_BYTES)) {
                break;
            }
            quorum_submit_add(q, submit, RAFT_COMMAND, proposal->command);
            proposal->index = index + submit->count;
        }
        list_remove(&proposal->node);
        list_push(proposal->barrier ? &submit->reads : &submit->commands,
                  &proposal->node);
    }
    if (submit->count == 0) {
        quorum_submit_add(q, submit, RAFT_BARRIER,
                          str_sub(quorum_nothing, sizeof(quorum_nothing)));
    }
    list_each(node, &submit->reads)
    {
        quorum_proposal_of(node)->index = index + submit->count;
    }
}

/* The library took none of what was to come behind last. */
static void quorum_unsubmit(struct quorum *q, uint64_t last, enum err err)
{
    struct list list;

    list_init(&list);
    while (!list_is_empty(&q->submitted) &&
           quorum_proposal_of(q->submitted.prev)->index > last) {
        struct list *node = q->submitted.prev;

        list_remove(node);
        list_push_first(&list, node);
    }
    quorum_refuse_all(q, &list, err);
}

/* A change of the members is always alone in its event. */
static void quorum_submit_gather_change(struct quorum *q,
                                        struct quorum_submit *submit)
{
    struct quorum_proposal *proposal = quorum_proposal_of(list_pop(&q->queued));
    struct str bytes = STR_NULL;
    enum err err =
        members_plan(q, container_of(proposal, struct quorum_change, proposal),
                     &submit->arena, &bytes);

    list_push(&submit->commands, &proposal->node);
    if (err != ERR_NONE) {
        quorum_refuse_all(q, &submit->commands, err);
        return;
    }
    submit->entries = arena_array(&submit->arena, 1, sizeof(*submit->entries));
    quorum_submit_add(q, submit, RAFT_CHANGE, bytes);
    proposal->index = raft_last_index(&q->raft) + 1;
}

static void quorum_submit_feed(struct quorum *q, struct quorum_submit *submit)
{
    struct raft_event event = {.type = RAFT_SUBMIT};
    uint64_t last = raft_last_index(&q->raft);
    void *batch = raft_malloc(1);
    int rv;

    must(batch != NULL && q->lead_term != 0);
    for (uint32_t i = 0; i < submit->count; i++) {
        submit->entries[i].batch = batch;
    }
    event.submit.entries = submit->entries;
    event.submit.n = submit->count;
    must(list_is_empty(&q->submitted) ||
         quorum_proposal_of(q->submitted.prev)->index <= last);
    list_move(&submit->commands, &q->submitted);
    list_move(&submit->reads, &q->submitted);
    rv = step_run(q, &event);
    if (rv == RAFT_NOTLEADER || rv == RAFT_NOSPACE) {
        raft_free(batch);
        quorum_unsubmit(q, last,
                        rv == RAFT_NOSPACE ? ERR_FULL : ERR_NOT_CONTROLLER);
    } else if (rv != 0) {
        raft_free(batch);
        quorum_fail_text(q, ERR_INVALID, "agreement ended, on a proposal: %s",
                         raft_strerror(rv));
    }
}

static void quorum_submit_run(struct quorum *q)
{
    struct quorum_submit submit = {0};

    list_init(&submit.commands);
    list_init(&submit.reads);
    if (quorum_proposal_of(q->queued.next)->is_change) {
        quorum_submit_gather_change(q, &submit);
    } else {
        quorum_submit_gather(q, &submit);
    }
    if (submit.count > 0) {
        quorum_submit_feed(q, &submit);
    }
    arena_reset(&submit.arena);
}

/* Nobody else can have acknowledged anything: what is applied is all. */
static void quorum_answer_reads(struct quorum *q)
{
    list_each_safe(node, &q->queued)
    {
        struct quorum_proposal *proposal = quorum_proposal_of(node);

        if (proposal->barrier) {
            list_remove(node);
            q->open_count--;
            proposal->err = ERR_NONE;
            proposal->index = q->applied;
            list_push(&q->answered, node);
        }
    }
}

static bool quorum_has_room(const struct quorum_proposal *proposal,
                            enum storage_room room)
{
    if (proposal->waits_for_room) {
        return true;
    }
    switch (room) {
    case STORAGE_ROOM_NONE:
        return false;
    case STORAGE_ROOM_LITTLE:
        return proposal->vital || proposal->barrier;
    case STORAGE_ROOM_LESS:
        return proposal->vital || proposal->barrier || proposal->frugal;
    case STORAGE_ROOM_ENOUGH:
        break;
    }
    return true;
}

/* Refuses what the queue has and the disk has no room for. */
static void quorum_refuse_growth(struct quorum *q, enum storage_room room)
{
    struct list refused;

    list_init(&refused);
    list_each_safe(node, &q->queued)
    {
        if (!quorum_has_room(quorum_proposal_of(node), room)) {
            list_remove(node);
            list_push(&refused, node);
        }
    }
    quorum_refuse_all(q, &refused, ERR_FULL);
}

/* Whether the queue waits for a proposal that recurs. Otherwise a group that
 * commits without a pause would find the disk busy each time, and get half its
 * rate. */
static bool quorum_yields(const struct quorum *q)
{
    bool is_expected = env_now_ms(q->env) <= q->rhythm.due_ms;

    list_each(node, &q->queued)
    {
        if (!quorum_proposal_of(node)->yields) {
            return false;
        }
    }
    list_each(node, &q->submitted)
    {
        is_expected |= quorum_proposal_of(node)->recurs;
    }
    return is_expected && q->rhythm.is_prompt;
}

static void quorum_yielded(struct env_timer *timer)
{
    struct quorum *q = container_of(timer, struct quorum, rhythm.timer);

    env_soon(q->env, &q->turn);
}

static uint64_t quorum_unwritten_bytes(const struct quorum *q)
{
    struct quorum_machine *machine = q->options.machine;

    return machine->unwritten_bytes == NULL ? 0
                                            : machine->unwritten_bytes(machine);
}

static void quorum_submit(struct quorum *q)
{
    const struct quorum_limits *limits = &q->options.limits;
    enum storage_room room;

    if (!step_is_running(q) || q->transfer.proposal != NULL) {
        return;
    }
    if (q->leads && step_is_alone(q)) {
        quorum_answer_reads(q);
    }
    if (list_is_empty(&q->queued) ||
        raft_last_index(&q->raft) > q->raft.last_stored) {
        return; /* nothing to do, or a write is out */
    }
    if (quorum_yields(q)) {
        env_timer_set(q->env, &q->rhythm.timer, 1);
        return;
    }
    env_timer_stop(q->env, &q->rhythm.timer);
    room = storage_room(q->storage, limits->disk_reserve_bytes,
                        limits->disk_floor_bytes, quorum_unwritten_bytes(q));
    if (room != STORAGE_ROOM_ENOUGH) {
        quorum_refuse_growth(q, room);
    }
    if (!list_is_empty(&q->queued)) {
        quorum_submit_run(q);
    }
}

/* The end of a turn. */

static void quorum_answer(struct quorum *q)
{
    struct list list;
    struct list *node;

    list_init(&list);
    list_move(&q->answered, &list);
    while ((node = list_pop(&list)) != NULL) {
        struct quorum_proposal *proposal = quorum_proposal_of(node);

        proposal->done(proposal, proposal->err, proposal->index);
    }
}

static void quorum_storage_closed(void *arg)
{
    struct quorum *q = arg;
    void (*closed)(void *arg) = q->closed;
    void *closed_arg = q->closed_arg;

    if (q->started) {
        raft_close(&q->raft, NULL);
    }
    arena_reset(&q->waiting.arena);
    mem_free(q);
    closed(closed_arg);
}

static void quorum_turn(struct env_task *task)
{
    struct quorum *q = container_of(task, struct quorum, turn);

    if (q->start_due && !q->closing) {
        q->start_due = false;
        step_start(q);
    }
    if (step_is_running(q)) {
        progress_send_commit(q);
        transfer_advance(q);
    }
    quorum_submit(q);
    quorum_checkpoint_begin(q);
    quorum_answer(q);
    quorum_checkpoint_answer(q);
    if (q->closing && !q->checkpointing && !q->storage_closing &&
        list_is_empty(&q->answered) && !q->checkpoint_over &&
        !q->checkpoint_due) {
        q->storage_closing = true;
        storage_close(q->storage, quorum_storage_closed, q);
    }
}

/* Life. */

static void quorum_fill_limits(struct quorum_limits *l)
{
#define QUORUM_DEFAULT(field, value)                                           \
    ((field) = (field) == 0 ? (value) : (field))
    QUORUM_DEFAULT(l->command_bytes, 524288);
    QUORUM_DEFAULT(l->uncommitted_bytes, 67108864);
    QUORUM_DEFAULT(l->uncommitted, 65536);
    QUORUM_DEFAULT(l->checkpoint_bytes, 8388608);
    QUORUM_DEFAULT(l->trailing, 10000);
    QUORUM_DEFAULT(l->trailing_bytes, 67108864);
    QUORUM_DEFAULT(l->cache_bytes, 4194304);
    QUORUM_DEFAULT(l->disk_reserve_bytes, 67108864);
    QUORUM_DEFAULT(l->disk_floor_bytes, 262144);
    QUORUM_DEFAULT(l->segment_bytes, 16777216);
    QUORUM_DEFAULT(l->election_ms, 1000);
    QUORUM_DEFAULT(l->heartbeat_ms, 100);
#undef QUORUM_DEFAULT
    l->command_bytes = MIN(l->command_bytes, QUORUM_COMMAND_BYTES_MAX);
    l->disk_floor_bytes = MIN(l->disk_floor_bytes, l->disk_reserve_bytes);
    l->segment_bytes = MAX(l->segment_bytes, (int64_t)l->command_bytes +
                                                 QUORUM_SEGMENT_SLACK_BYTES);
}

static void quorum_gone(void *arg)
{
    (void)arg;
}

enum err quorum_open(struct env *env, const struct quorum_options *options,
                     struct quorum **out, struct why *why)
{
    struct quorum *q = MEM_NEW(struct quorum);
    struct storage_options storage;
    enum err err;

    q->env = env;
    q->options = *options;
    q->timer.fire = step_timer_fire;
    q->rhythm.timer.fire = quorum_yielded;
    q->turn.run = quorum_turn;
    quorum_checkpoint_init(q);
    list_init(&q->queued);
    list_init(&q->submitted);
    list_init(&q->answered);
    quorum_fill_limits(&q->options.limits);
    must(options->id > 0 && options->id <= INT64_MAX);
    storage = (struct storage_options){
        .folder = options->folder,
        .id = options->id,
        .clean_start = options->clean_start,
        .segment_bytes = q->options.limits.segment_bytes,
        .ahead_bytes = q->options.limits.no_room ? 0 : QUORUM_AHEAD_BYTES,
        .machine_applied = options->machine->applied(options->machine),
        .persisted = step_persisted,
        .term_stored = step_term_stored,
        .failed = quorum_storage_failed,
        .lacks_room = quorum_lacks_room,
        .arg = q,
    };
    err = storage_open(env, &storage, &q->storage, why);
    if (err != ERR_NONE) {
        mem_free(q);
        return why_wrap(why, err, "cannot open the quorum");
    }
    q->options.id = storage_id(q->storage);
    q->applied = storage_applied(q->storage);
    q->last_command = storage_last_command(q->storage);
    if (storage_is_new(q->storage) && options->voter_count > 0 &&
        storage_term(q->storage) <= 1) {
        err =
            members_store_first(q, options->voters, options->voter_count, why);
    } else {
        q->start_due = true;
        env_soon(env, &q->turn);
    }
    q->options.folder = NULL; /* the caller's, until now */
    q->options.voters = NULL;
    if (err != ERR_NONE) {
        q->broken = true;
        quorum_close(q, quorum_gone, NULL);
        return err;
    }
    *out = q;
    return ERR_NONE;
}

void quorum_close(struct quorum *q, void (*done)(void *arg), void *arg)
{
    must(!q->closing && done != NULL);
    q->closing = true;
    q->closed = done;
    q->closed_arg = arg;
    env_timer_stop(q->env, &q->timer);
    env_timer_stop(q->env, &q->rhythm.timer);
    env_timer_stop(q->env, &q->election.hurry);
    transfer_end(q, ERR_STOPPING);
    quorum_refuse_all(q, &q->queued, ERR_STOPPING);
    quorum_refuse_all(q, &q->submitted, ERR_UNKNOWN_OUTCOME);
    env_soon(q->env, &q->turn);
}

bool quorum_is_leader(const struct quorum *q)
{
    return q->leads;
}

uint64_t quorum_leader(const struct quorum *q)
{
    return q->leader;
}

int32_t quorum_term(const struct quorum *q)
{
    return storage_term(q->storage);
}

bool quorum_is_term_overdue(const struct quorum *q)
{
    return storage_is_storing_term(q->storage) &&
           env_now_ms(q->env) - q->waiting.since_ms >=
               q->options.limits.election_ms;
}

uint64_t quorum_starts(const struct quorum *q)
{
    return storage_starts(q->storage);
}

struct quorum_files quorum_files(const struct quorum *q)
{
    return storage_files(q->storage);
}

bool quorum_may_lack_entries(const struct quorum *q, bool is_alone)
{
    return storage_may_lack_entries(q->storage, is_alone);
}

bool quorum_was_clean(const struct quorum *q)
{
    return storage_was_clean(q->storage);
}

enum err quorum_read_err(const struct quorum *q)
{
    return q->read_err;
}

uint64_t quorum_applied(const struct quorum *q)
{
    return q->applied;
}

uint64_t quorum_last(const struct quorum *q)
{
    return storage_tail(q->storage)->last;
}

uint64_t quorum_checksum(struct quorum *q, uint64_t index)
{
    struct storage_want want = {.first = index, .count = 1, .bytes_max = 1};
    struct arena arena = {0};
    struct entry entry;
    uint32_t got = 0;
    uint64_t sum = 0;

    if (step_is_running(q) && index <= q->applied &&
        storage_read(q->storage, want, &arena, &entry, &got, NULL) ==
            ERR_NONE &&
        got == 1) {
        sum = (uint64_t)entry.term << 32 |
              crc32c(0, entry.payload.ptr, entry.payload.len);
    }
    arena_reset(&arena);
    return sum;
}

int32_t quorum_applied_term(const struct quorum *q)
{
    return storage_term_of(q->storage, q->applied);
}

uint64_t quorum_self(const struct quorum *q)
{
    return q->options.id;
}
