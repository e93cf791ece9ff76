/* journal.c - the journal of a lane: a partition that holds its receipts.
 *
 * Happy path of an entry:
 * 1. journal_write() copies it into the batch that gathers.
 * 2. When no write is out, that batch goes to the partition (journal_send), and
 *    the next one gathers.
 * 3. The batch is committed: journal_sent() tells, and sends the next one.
 *
 * Reading: a range of the file is taken within a turn of the loop, and read and
 * unpacked on a reader thread; then the next one. */
#include "plugin/route/journal.h"

#include "base/array.h"
#include "base/mem.h"
#include "base/must.h"
#include "base/trace.h"
#include "storage/log/log_job.h"
#include "wire/batch.h"

enum {
    JOURNAL_READ_BYTES = 4 << 20, /* of one range, about */
    JOURNAL_BATCH_BYTES_MAX = 64 << 20,
};

/* Entries that are written together. */
struct journal_write {
    struct arena arena;
    struct batch_builder builder;
    uint32_t count;
    bool may_wait; /* for the receipts of other lanes */
};

struct journal {
    struct journal_options options;
    struct journal_write batches[2];
    unsigned gathering; /* which of them; the other one is out, or empty */
    bool is_writing;
    bool is_reading;
    bool is_trimming;
    bool is_closed;
    struct delivery delivery;
    struct replica_trim trim;
    /* Of journal_read(). */
    struct call call;
    struct replica *checked; /* by the call */
    struct log_job job;
    struct env_task task;
    struct log_range range;
    int64_t range_offset; /* where the range begins */
    int64_t next_offset;
    struct arena arena; /* what entries point to */
    struct str *entries;
    size_t entries_count;
    size_t entries_room;
    enum err err;
    struct why why;
};

struct journal *journal_open(const struct journal_options *options)
{
    struct journal *journal = MEM_NEW(struct journal);

    journal->options = *options;
    return journal;
}

static void journal_free_maybe(struct journal *journal)
{
    if (!journal->is_closed || journal->is_writing || journal->is_reading ||
        journal->is_trimming) {
        return;
    }
    arena_reset(&journal->batches[0].arena);
    arena_reset(&journal->batches[1].arena);
    arena_reset(&journal->arena);
    mem_free(journal);
}

void journal_close(struct journal *journal)
{
    journal->is_closed = true;
    journal_free_maybe(journal);
}

static struct replica *journal_replica(const struct journal *journal)
{
    return replicas_find(route_replicas(journal->options.route),
                         journal->options.at.topic_id,
                         journal->options.at.partition);
}

static void journal_send(struct journal *journal);

static void journal_sent(struct delivery *delivery)
{
    struct journal *journal = container_of(delivery, struct journal, delivery);
    unsigned sent = 1 - journal->gathering;
    struct journal_write *batch = &journal->batches[sent];
    uint32_t count = batch->count;

    arena_reset(&batch->arena);
    batch->count = 0;
    journal->is_writing = false;
    if (journal->is_closed) {
        journal_free_maybe(journal);
        return;
    }
    if (delivery->err) {
        /* What gathered since stands behind entries that are not there. */
        struct journal_write *next = &journal->batches[journal->gathering];

        count += next->count;
        arena_reset(&next->arena);
        next->count = 0;
    }
    journal->options.wrote(journal->options.arg, count, delivery->err,
                           delivery->base_offset);
    if (!journal->is_writing && journal->batches[journal->gathering].count) {
        journal_send(journal);
    }
}

/* Sends what has gathered. */
static void journal_send(struct journal *journal)
{
    struct journal_write *batch = &journal->batches[journal->gathering];
    struct str bytes = STR_NULL;
    enum err err = batch_builder_finish(&batch->builder, &bytes);

    must(err == ERR_NONE); /* the lane bounds its entries */
    journal->gathering = 1 - journal->gathering;
    journal->is_writing = true;
    journal->delivery = (struct delivery){
        .to = journal->options.at,
        .batch = bytes,
        .wait = batch->may_wait ? DELIVERY_WITH_RECEIPTS : DELIVERY_AT_ONCE,
        .done = journal_sent};
    delivery_start(journal->options.route, &journal->delivery);
}

void journal_write(struct journal *journal, struct str entry, bool may_wait)
{
    struct journal_write *batch = &journal->batches[journal->gathering];

    if (batch->count++ == 0) {
        batch_builder_init(&batch->builder, &batch->arena, &BATCH_OPTIONS,
                           entry.len);
    }
    batch->may_wait = may_wait;
    batch_builder_add(
        &batch->builder,
        &(struct batch_record){.timestamp = env_wall_ms(journal->options.env),
                               .value = entry});
    if (!journal->is_writing) {
        journal_send(journal);
    }
}

static void journal_trimmed(struct replica_trim *trim)
{
    struct journal *journal = container_of(trim, struct journal, trim);

    if (trim->err && !delivery_is_uncertain(trim->err)) {
        trace(TRACE_WARN, "could not trim a journal of lanes: %s",
              trim->why.text);
    }
    journal->is_trimming = false;
    journal_free_maybe(journal);
}

void journal_trim(struct journal *journal, int64_t offset)
{
    struct replica *replica = journal_replica(journal);

    if (replica == NULL || journal->is_trimming) {
        return; /* the next note trims more */
    }
    journal->is_trimming = true;
    journal->trim = (struct replica_trim){
        .replica = replica, .offset = offset, .done = journal_trimmed};
    replica_trim(&journal->trim);
}

static void journal_add_entry(struct journal *journal, struct str value)
{
    *ARRAY_PUSH(NULL, journal->entries, journal->entries_count,
                journal->entries_room) = value;
}

/* Adds the values of all records of the batch that begins here. */
static enum err journal_read_batch(struct journal *journal,
                                   const uint8_t *batch, size_t bytes,
                                   struct batch_header *header)
{
    struct record_iter iter;
    struct record record;
    struct str payload;
    enum err err = batch_parse(batch, bytes, header);

    err = err ? err
              : batch_payload(batch, header, JOURNAL_BATCH_BYTES_MAX,
                              &journal->arena, &payload);
    if (err) {
        return err;
    }
    record_iter_init(&iter, header, payload);
    while (record_iter_next(&iter, &record)) {
        journal_add_entry(journal, record.value);
    }
    return record_iter_finish(&iter);
}

/* Adds the entries of the pinned range. */
static void journal_read_range(struct journal *journal)
{
    size_t bytes = journal->range.bytes;
    uint8_t *batches = arena_raw(&journal->arena, bytes);
    size_t at = 0;

    journal->err = log_range_read(&journal->range, batches, &journal->why);
    while (!journal->err && at < bytes) {
        struct batch_header header;

        journal->err =
            journal_read_batch(journal, batches + at, bytes - at, &header);
        /* The offset of a batch lies outside its CRC. */
        if (!journal->err &&
            ((at > 0 && header.base_offset < journal->next_offset) ||
             header.base_offset >= journal->range.end_offset ||
             header.last_offset_delta >=
                 journal->range.end_offset - header.base_offset)) {
            journal->err = ERR_CORRUPT;
        }
        if (journal->err) {
            why_set(&journal->why, journal->err,
                    "the batch at or behind offset %lld cannot be read",
                    (long long)journal->next_offset);
            return;
        }
        at += (size_t)header.bytes;
        journal->next_offset = batch_last_offset(&header) + 1;
    }
}

/* On a reader thread: the batches of the next range. */
static void journal_read_run(struct log_job *job)
{
    struct journal *journal = container_of(job, struct journal, job);

    journal->next_offset =
        MAX(journal->next_offset, log_local_start(job->log));
    journal->range_offset = journal->next_offset;
    journal->err = log_read(job->log, journal->next_offset, JOURNAL_READ_BYTES,
                            true, &journal->range);
    if (journal->err) {
        why_set(&journal->why, journal->err, "offset %lld cannot be read",
                (long long)journal->next_offset);
    } else if (journal->range.bytes > 0) {
        journal_read_range(journal);
    }
    log_range_unpin(&journal->range);
}

/* All is read, or cannot be. */
static void journal_read_end(struct journal *journal)
{
    journal->is_reading = false;
    if (!journal->is_closed) {
        journal->options.was_read(journal->options.arg, journal->entries,
                                  journal->entries_count, journal->err,
                                  &journal->why);
    }
    mem_free(journal->entries);
    journal->entries = NULL;
    journal->entries_count = 0;
    journal->entries_room = 0;
    arena_reset(&journal->arena);
    journal_free_maybe(journal);
}

static void journal_not_open(struct journal *journal)
{
    journal->err = why_set(&journal->why, ERR_BUSY,
                           "the journal of its partitioner is not open; "
                           "tidemark log check tells whether it is damaged");
}

/* Takes the next range, in a turn of its own. */
static void journal_read_more(struct env_task *task)
{
    struct journal *journal = container_of(task, struct journal, task);
    struct replica *replica =
        journal->is_closed ? NULL : journal_replica(journal);

    if (journal->err && journal->err != ERR_BUSY && replica != NULL) {
        replica_verify(replica, journal->range_offset);
    }
    if (!journal->err && replica == NULL) {
        journal_not_open(journal);
    }
    if (!journal->err && replica_is_damaged(replica)) {
        journal->err = why_set(
            &journal->why, ERR_DAMAGED,
            "it waits for a repair, which `tidemark cluster status` shows");
    }
    if (journal->err ||
        journal->next_offset >= log_visible_end(replica_log(replica))) {
        journal_read_end(journal);
    } else {
        journal->job.log = replica_log(replica);
        log_job_submit(&journal->job);
    }
}

static void journal_read_done(struct log_job *job)
{
    struct journal *journal = container_of(job, struct journal, job);

    if (journal->range.bytes == 0) {
        journal_read_end(journal);
    } else {
        journal_read_more(&journal->task);
    }
}

/* On the replica's loop, behind all writes of the lane's predecessor. */
static void journal_check(struct call *call)
{
    struct journal *journal = container_of(call, struct journal, call);
    struct replica *replica = journal->checked;

    if (!replica_leads(replica) ||
        replica_leader_epoch(replica) != journal->options.at.leader_epoch ||
        replica_high_watermark(replica) <
            log_next_offset(replica_log(replica))) {
        journal->err = why_set(&journal->why, ERR_BUSY,
                               "the journal of its partitioner waits for the "
                               "disk or for replicas");
    }
    call_return(call);
}

static void journal_checked(struct call *call)
{
    struct journal *journal = container_of(call, struct journal, call);

    env_soon(journal->options.env, &journal->task);
}

void journal_read(struct journal *journal)
{
    must(!journal->is_reading && !journal->is_writing);
    journal->is_reading = true;
    journal->err = ERR_NONE;
    journal->next_offset = 0;
    journal->task.run = journal_read_more;
    journal->job =
        (struct log_job){.run = journal_read_run, .done = journal_read_done};
    journal->call.run = journal_check;
    journal->call.done = journal_checked;
    journal->checked = journal_replica(journal);
    if (journal->checked == NULL) {
        journal_not_open(journal);
        journal_checked(&journal->call);
    } else {
        call_start(&journal->call, replica_loop(journal->checked));
    }
}
