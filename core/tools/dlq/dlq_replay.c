/* dlq_replay.c - sends the waiting dead letters to their topic again.
 *
 * A round gathers dead letters of one partition, holds back those that could
 * overwrite a later record, reopens the jobs of queues, sends the others, puts
 * the held and the failed ones back, and commits the ledger. The broker sets no
 * record of a replay aside, but rejects it. */
#include "tools/dlq/dlq_replay.h"

#include "base/mem.h"
#include "io/loop/cluster_time.h"
#include "tools/cli/cli_private.h"
#include "tools/dlq/dlq_hold.h"
#include "tools/dlq/dlq_jobs.h"
#include "tools/dlq/dlq_letter_core.h"
#include "tools/dlq/dlq_mask.h"
#include "tools/client/client_topic.h"
#include "tools/client/configs.h"
#include "tools/client/sender.h"
#include <inttypes.h>
#include <unistd.h>

enum { DLQ_ROUND_RECORDS = 500, DLQ_ROUND_BYTES = 16 << 20 };

struct dlq_run {
    struct dlq_replay *replay;
    struct dlq_topic *dlq;
    struct dlq_jobs jobs;
    struct sender *to_topic; /* NULL in a dry run without the topic */
    struct sender *to_dlq;
    struct dlq_hold *hold; /* NULL: no letter is held back */
    int64_t retention_ms;  /* of the topic; -1: for ever; 0 also if unknown */
    /* The current partition. */
    int32_t partition;
    struct dlq_ledger ledger;
    bool is_uncommitted;
    enum err err; /* of a round that ended the reading */
    struct why *why;
    /* The current round. */
    int64_t from;
    struct dlq_item items[DLQ_ROUND_RECORDS];
    int32_t count;
    bool must_resend; /* a refusal has stopped to_topic */
    struct arena arena;
};

/* Counts a finished dead letter. */
static void dlq_replay_count(struct dlq_replay *replay, enum dlq_fate fate,
                             struct str reason)
{
    if (replay->counts[fate]++ == 0 && fate != DLQ_DROP && reason.len > 0) {
        why_set(fate == DLQ_FAIL ? &replay->first_failure : &replay->first_hold,
                ERR_INVALID, "%.*s", STR_ARG(reason));
    }
}

/* Whether the letters of a key must return to TOPIC.dlq in their order. With
 * --force, nobody has asked whether the topic is compacted. */
static bool dlq_replay_keeps_order(const struct dlq_run *run)
{
    return run->hold != NULL || run->replay->superseded == DLQ_SEND;
}

/* sender_options.refused, of the topic. Stops the sender, because the letter
 * may have to go back before the rest of its batch is sent. */
static void dlq_replay_note_refusal(void *arg, int64_t line, struct str reason)
{
    struct dlq_run *run = arg;
    struct dlq_item *item = &run->items[line];

    item->is_refused = true;
    item->fixed.fate = DLQ_FAIL;
    item->fixed.reason = arena_str(&run->arena, reason);
    run->must_resend =
        dlq_replay_keeps_order(run) && run->replay->preview == NULL;
    sender_set_discarding(run->to_topic, run->must_resend);
}

/* The sender that the item needs next; NULL: none. */
static struct sender *dlq_replay_sender_of(const struct dlq_run *run,
                                           const struct dlq_item *item)
{
    enum dlq_fate fate = item->fixed.fate;

    if (item->is_finished) {
        return NULL;
    }
    if (fate == DLQ_FAIL || fate == DLQ_HOLD) {
        return run->to_dlq;
    }
    return fate == DLQ_SEND ? run->to_topic : NULL;
}

static struct batch_record dlq_replay_renew(struct dlq_run *run,
                                            const struct dlq_item *item)
{
    const struct dlq_renewal renewal = {
        .timestamp = item->timestamp,
        .now_ms = cluster_time_now_ms(),
        .reason = item->is_refused ? item->fixed.reason : STR_NULL,
        .held = item->fixed.fate == DLQ_HOLD ? item->fixed.reason : STR_NULL};

    return dlq_letter_renew(&item->letter, &renewal, &run->arena);
}

/* Sends the items from `first` to before `end` that need this sender. */
static enum err dlq_replay_send(struct dlq_run *run, struct sender *sender,
                                int32_t first, int32_t end)
{
    int64_t stored = sender_totals(sender).records;
    int32_t known = end;
    enum err err = ERR_NONE;

    for (int32_t i = first; !err && i < end; i++) {
        const struct dlq_item *item = &run->items[i];
        struct sender_record out = {item->fixed.record, i, run->partition};

        if (dlq_replay_sender_of(run, item) != sender) {
            continue;
        }
        if (sender == run->to_dlq) {
            out.record = dlq_replay_renew(run, item);
        }
        err = sender_add(sender, &out, run->why);
    }
    err = err ? err : sender_flush(sender, run->why);
    /* Records are stored in order, up to the first one that is too large. */
    stored = sender_totals(sender).records - stored;
    if (sender_refused(sender).count > 0) {
        known = (int32_t)sender_refused(sender).line;
    }
    for (int32_t i = first; i < known && stored > 0; i++) {
        if (dlq_replay_sender_of(run, &run->items[i]) == sender) {
            run->items[i].is_finished = true;
            stored--;
        }
    }
    return err;
}

static void dlq_replay_book(struct dlq_run *run)
{
    for (int32_t i = 0; i < run->count; i++) {
        const struct dlq_item *item = &run->items[i];

        if (item->is_finished) {
            dlq_ledger_add(&run->ledger,
                           (struct dlq_range){run->from, item->offset + 1});
            dlq_replay_count(run->replay, item->fixed.fate, item->fixed.reason);
            run->is_uncommitted = true;
        }
        run->from = item->offset + 1;
    }
}

static enum err dlq_replay_commit(struct dlq_run *run, struct why *why)
{
    enum err err = ERR_NONE;

    if (run->is_uncommitted) {
        err = dlq_topic_commit(run->dlq, run->partition, &run->ledger, why);
        run->is_uncommitted = err != ERR_NONE;
    }
    return err;
}

static void dlq_replay_clear(struct dlq_run *run)
{
    run->count = 0;
    arena_reset(&run->arena);
}

/* Notices Ctrl-C, and keeps the replay in its group. */
static enum err dlq_replay_heartbeat(struct dlq_run *run)
{
    if (client_stop) {
        return why_set(run->why, ERR_CANCELLED, "interrupted");
    }
    return run->replay->preview != NULL
               ? ERR_NONE
               : member_heartbeat(run->dlq->member, run->why);
}

/* dlq_hold_options.progress */
static enum err dlq_replay_note_search(void *arg, int64_t done, int64_t total)
{
    struct dlq_run *run = arg;

    /* A round that only catches up needs a single fetch, and shows nothing. */
    if (done > 0) {
        run->replay->search_done = done;
        run->replay->search_total = total;
        run->replay->progress(run->replay);
        run->replay->search_total = 0;
    }
    return dlq_replay_heartbeat(run);
}

/* Decides which items are held back. After an error no item is decided. */
static enum err dlq_replay_check_round(struct dlq_run *run)
{
    enum err err = run->hold == NULL ? ERR_NONE
                                     : dlq_hold_read(run->hold, run->items,
                                                     run->count, run->why);

    err = err ? err : dlq_replay_heartbeat(run);
    for (int32_t i = 0; !err && run->hold != NULL && i < run->count; i++) {
        struct dlq_item *item = &run->items[i];

        if (item->fixed.fate != DLQ_SEND) {
            continue;
        }
        item->fixed.reason =
            dlq_hold_check(run->hold, item, cluster_time_now_ms());
        if (!str_is_null(item->fixed.reason)) {
            item->fixed.fate = run->replay->superseded;
            item->is_finished = item->fixed.fate == DLQ_DISCARD;
        }
    }
    return err;
}

/* The broker runs the topic's plugins, and stores nothing. */
static enum err dlq_replay_preview_round(struct dlq_run *run)
{
    enum err err = run->to_topic == NULL
                       ? ERR_NONE
                       : dlq_replay_send(run, run->to_topic, 0, run->count);

    if (err == ERR_INVALID_REQUIRED_ACKS) {
        return why_set(run->why, err,
                       "a dry run needs brokers of version 0.12: finish the "
                       "upgrade");
    }
    if (err) {
        return err;
    }
    for (int32_t i = 0; i < run->count; i++) {
        const struct dlq_item *item = &run->items[i];

        run->from = item->offset + 1;
        dlq_replay_count(run->replay, item->fixed.fate, item->fixed.reason);
        if (!run->replay->preview(run->replay, item)) {
            return why_set(run->why, ERR_CANCELLED, "the output was closed");
        }
    }
    return ERR_NONE;
}

/* Whether the fix or a serializer may give the letter another key. */
static bool dlq_replay_may_change_key(const struct dlq_item *item)
{
    return ((item->fixed.fate != DLQ_FAIL || item->is_refused) &&
            !str_eq(item->fixed.record.key, item->letter.key)) ||
           !str_is_null(dlq_letter_note(&item->letter, "key_may_change"));
}

/* Where the items from `first` on must pause. A failed or held letter goes back
 * before a later letter of its key is sent: if the topic set that letter aside
 * again, the next replay would end with the older value. */
static int32_t dlq_replay_find_pause(const struct dlq_run *run, int32_t first)
{
    int32_t end = run->count;

    for (int32_t i = first; dlq_replay_keeps_order(run) && i < end; i++) {
        const struct dlq_item *back = &run->items[i];
        bool has_any_key;

        if (dlq_replay_sender_of(run, back) != run->to_dlq) {
            continue;
        }
        has_any_key = dlq_replay_may_change_key(back);
        for (int32_t j = i + 1; j < end; j++) {
            const struct dlq_item *later = &run->items[j];

            if (later->fixed.fate == DLQ_SEND &&
                (has_any_key || str_eq(later->letter.key, back->letter.key) ||
                 str_eq(later->fixed.record.key, back->letter.key))) {
                end = j;
            }
        }
    }
    return end;
}

static enum err dlq_replay_send_round(struct dlq_run *run)
{
    enum err commit_err;
    enum err err;

    /* Ctrl-C must not come between a record and its commit. */
    client_set_stop(run->dlq->client, NULL);
    err = dlq_jobs_reopen(&run->jobs, run->items, run->count, run->why);
    for (int32_t first = 0, end; !err && first < run->count; first = end) {
        do {
            run->must_resend = false;
            sender_set_discarding(run->to_topic, false);
            end = dlq_replay_find_pause(run, first);
            err = dlq_replay_send(run, run->to_topic, first, end);
        } while (!err && run->must_resend);
        err = err ? err : dlq_replay_send(run, run->to_dlq, first, end);
    }
    dlq_replay_book(run);
    commit_err = dlq_replay_commit(run, err ? NULL : run->why);
    client_set_stop(run->dlq->client, &client_stop);
    return err ? err : commit_err;
}

static enum err dlq_replay_finish_round(struct dlq_run *run)
{
    enum err err = dlq_replay_check_round(run);

    if (err) {
        return err;
    }
    err = run->replay->preview != NULL ? dlq_replay_preview_round(run)
                                       : dlq_replay_send_round(run);
    dlq_replay_clear(run);
    run->replay->progress(run->replay);
    return err;
}

/* Ends the replay before the last gathered letter. */
static enum err dlq_replay_refuse(struct dlq_run *run, const struct why *reason)
{
    enum err err;

    run->count--;
    err = dlq_replay_finish_round(run);
    return err ? err : why_set(run->why, ERR_INVALID, "%s", reason->text);
}

/* Errors: the replay must stop before this letter. */
static enum err dlq_replay_check_item(struct dlq_run *run,
                                      struct dlq_item *item, struct why *why)
{
    enum err err = dlq_jobs_check(&run->jobs, item, &run->arena, why);

    return err || item->fixed.fate == DLQ_DROP || item->fixed.fate == DLQ_REOPEN
               ? err
               : dlq_mask_check(run->replay, item, &run->arena, why);
}

/* Retention counts from the timestamp, so it would soon delete a record that
 * has used up three quarters of it. Holds judge by the letter's timestamp. */
static void dlq_replay_keep_alive(const struct dlq_run *run,
                                  struct batch_record *record)
{
    int64_t now_ms = cluster_time_now_ms();

    if (run->retention_ms >= 0 && record->timestamp >= 0 &&
        now_ms - record->timestamp > run->retention_ms / 4 * 3) {
        record->timestamp = now_ms;
    }
}

/* receiver_cb */
static bool dlq_replay_gather(void *arg, const struct receiver_record *in)
{
    struct dlq_run *run = arg;
    struct dlq_item *item = &run->items[run->count];
    struct arena *arena = &run->arena;
    struct why reason;
    enum err refusal;

    run->count++;
    *item = (struct dlq_item){
        .partition = in->partition,
        .offset = in->offset,
        .timestamp = in->timestamp_ms,
        .letter = {.key = arena_str(arena, in->record->key),
                   .value = arena_str(arena, in->record->value),
                   .headers = arena_str(arena, in->record->headers),
                   .headers_count = in->record->headers_count},
        .fixed = dlq_fix_apply(&run->replay->fix, in, arena)};
    refusal = dlq_replay_check_item(run, item, &reason);
    if (item->fixed.fate == DLQ_SEND) {
        dlq_replay_keep_alive(run, &item->fixed.record);
    }
    item->is_finished = item->fixed.fate == DLQ_DROP;
    if (run->replay->fix.schemas.err) {
        run->count--;
        run->err = schema_lookup_check(&run->replay->fix.schemas, run->why);
    } else if (refusal) {
        run->err = dlq_replay_refuse(run, &reason);
    } else if (run->count == DLQ_ROUND_RECORDS ||
               arena_used_bytes(arena) >= DLQ_ROUND_BYTES) {
        run->err = dlq_replay_finish_round(run);
    }
    return !run->err;
}

/* --since adds a range to the ledger. Half of the ledger is kept for the ranges
 * that a failed round leaves. */
static enum err dlq_replay_check_room(const struct dlq_run *run)
{
    char text[DLQ_LEDGER_TEXT_BYTES];

    if (run->dlq->from[run->partition] <= run->ledger.done[0].end ||
        dlq_ledger_write(&run->ledger, text).len < sizeof(text) / 2) {
        return ERR_NONE;
    }
    return why_set(run->why, ERR_LIMIT,
                   "too many replays have left out older dead letters of "
                   "\"%.*s\": replay once without --since",
                   STR_ARG(run->dlq->topic));
}

static enum err dlq_replay_partition(struct dlq_run *run, int32_t partition)
{
    struct dlq_topic *dlq = run->dlq;
    struct dlq_visitor visitor = {.take = dlq_replay_gather, .arg = run};
    struct dlq_range rest = {dlq->from[partition], dlq->end[partition]};
    struct dlq_range gap;
    enum err err;

    run->partition = partition;
    run->err = ERR_NONE;
    dlq_topic_ledger(dlq, partition, &run->ledger);
    err = run->replay->preview != NULL ? ERR_NONE : dlq_replay_check_room(run);
    while (!err && dlq_ledger_find_gap(&run->ledger, rest, &gap)) {
        run->from = gap.from;
        err = dlq_topic_read(dlq, partition, gap, &visitor, run->why);
        err = err ? err : run->err;
        err = err ? err : dlq_replay_finish_round(run);
        rest.from = gap.end;
    }
    dlq_replay_clear(run);
    return err;
}

/* Joins the group and fetches the ledgers. Catches up on a commit that the
 * coordinator refused because this member had dropped out. */
static enum err dlq_replay_join(struct dlq_run *run, const int32_t **partitions,
                                int32_t *count)
{
    struct dlq_ledger stored;
    enum err err = member_join(run->dlq->member, partitions, count, run->why);

    err = err ? err : dlq_topic_refresh(run->dlq, run->why);
    if (err || !run->is_uncommitted) {
        return err;
    }
    dlq_topic_ledger(run->dlq, run->partition, &stored);
    for (int32_t i = 0; i < stored.count; i++) {
        dlq_ledger_add(&run->ledger, stored.done[i]);
    }
    err = dlq_replay_commit(run, run->why);
    return err ? err : dlq_topic_refresh(run->dlq, run->why);
}

static enum err dlq_replay_all(struct dlq_run *run)
{
    const int32_t *partitions;
    int32_t count;
    enum err err;

    do {
        err = dlq_replay_join(run, &partitions, &count);
        for (int32_t i = 0; !err && i < count; i++) {
            if (partitions[i] >= 0 && partitions[i] < run->dlq->partitions) {
                err = dlq_replay_partition(run, partitions[i]);
            }
        }
    } while (member_must_join(err));
    return err && (run->is_uncommitted || member_is_passing(err))
               ? why_wrap(run->why, err,
                          "the next replay may repeat up to %d records",
                          DLQ_ROUND_RECORDS)
               : err;
}

/* A broker before 0.12 acknowledges a record that it sets aside again. */
static void dlq_replay_count_returns(struct dlq_run *run)
{
    const struct sender_report *report = sender_report(run->to_topic);

    for (int64_t i = 0; i < report->dead_letters; i++) {
        run->replay->counts[DLQ_SEND]--;
        dlq_replay_count(run->replay, DLQ_FAIL, str_of(report->reason.text));
    }
}

static enum err dlq_replay_ask_retention(struct dlq_run *run)
{
    struct dlq_topic *dlq = run->dlq;
    struct describe_configs_response_result configs;
    struct str retention;
    enum err err =
        configs_ask(dlq->client, dlq->topic, &dlq->arena, &configs, run->why);

    if (err || str_eq(configs_value(&configs, STR_LIT("cleanup.policy")),
                      STR_LIT("compact"))) {
        return err;
    }
    retention = configs_value(&configs, STR_LIT("retention.ms"));
    if (retention.len == 0 || !str_to_i64(retention, &run->retention_ms)) {
        run->retention_ms = 0;
    }
    return ERR_NONE;
}

static enum err dlq_replay_open_senders(struct dlq_run *run)
{
    bool is_dry = run->replay->preview != NULL;
    struct dlq_topic *dlq = run->dlq;
    struct metadata_response_topic *topic;
    struct sender_options options = {.topic = dlq->topic,
                                     .codec = run->replay->codec,
                                     .acks = is_dry ? OWN_CLIENT_DRY_ACKS : -1,
                                     .partition = -1,
                                     .ignores_keys = true,
                                     .compresses_to_fit = true,
                                     .refused = dlq_replay_note_refusal,
                                     .arg = run};
    /* A sender would create a missing topic. */
    enum err err = client_topic(dlq->client, dlq->topic, false, &dlq->arena,
                                &topic, run->why);

    err = err ? err : dlq_replay_ask_retention(run);
    err = err ? err
              : sender_open(dlq->client, &options, &run->to_topic, run->why);
    options.topic = dlq->name;
    options.codec = CODEC_GZIP; /* a record may fit only when compressed */
    options.refused = NULL;
    return err || is_dry
               ? err
               : sender_open(dlq->client, &options, &run->to_dlq, run->why);
}

static enum err dlq_replay_open_hold(struct dlq_run *run)
{
    const struct dlq_hold_options options = {
        .dlq = run->dlq,
        .fix = &run->replay->fix,
        .producer_id =
            run->to_topic == NULL ? -1 : sender_producer_id(run->to_topic),
        .progress = dlq_replay_note_search,
        .arg = run};

    return run->replay->superseded == DLQ_SEND
               ? ERR_NONE
               : dlq_hold_open(&options, &run->hold, run->why);
}

static enum err dlq_replay_preview(struct dlq_run *run)
{
    enum err err = dlq_replay_open_senders(run);

    err = err ? err : dlq_replay_open_hold(run);
    /* Users may try a fix before they create the topic again. */
    if (err == ERR_UNKNOWN_TOPIC_OR_PARTITION) {
        err = ERR_NONE;
    }
    for (int32_t p = 0; !err && p < run->dlq->partitions; p++) {
        err = dlq_replay_partition(run, p);
    }
    return err;
}

static enum err dlq_replay_deliver(struct dlq_run *run)
{
    enum err err = dlq_replay_open_senders(run);

    err = err ? err : dlq_replay_open_hold(run);
    err = err ? err : dlq_replay_all(run);
    client_set_stop(run->dlq->client, NULL); /* leave the group */
    if (run->to_topic != NULL) {
        dlq_replay_count_returns(run);
    }
    return err;
}

enum err dlq_replay_run(struct dlq_replay *replay, struct why *why)
{
    struct dlq_run *run = MEM_NEW(struct dlq_run);
    enum err err;

    run->replay = replay;
    run->dlq = &replay->dlq;
    run->why = why;
    run->retention_ms = -1;
    run->jobs.replay = replay;
    dlq_topic_set_id(
        run->dlq, arena_printf(&run->dlq->arena, REPLAY_CLIENT "%" PRIx64 "-%d",
                               (uint64_t)cluster_time_now_ms(), (int)getpid()));
    err = replay->preview != NULL ? dlq_replay_preview(run)
                                  : dlq_replay_deliver(run);
    dlq_jobs_fini(&run->jobs);
    dlq_hold_close(run->hold);
    sender_close(run->to_topic);
    sender_close(run->to_dlq);
    mem_free(run);
    return err;
}
