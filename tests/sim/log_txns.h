/* log_txns.h - the transactional producers of log_world.c, which includes this
 * after its helpers. Their records have timestamp 0, so its other checks ignore
 * them. */
#ifndef SIM_LOG_TXNS_H
#define SIM_LOG_TXNS_H

#include "storage/producer/txn_index.h"
#include "wire/lane_id.h"

enum { TXN_CLIENTS = 3, TXN_FIRST_CLIENT = 100 };

/* Of the producer's last batch or marker; NULL: none. */
static const struct txn_event *txn_last(int64_t producer_id, bool is_data)
{
    for (int i = history.count - 1; i >= 0; i--) {
        const struct txn_event *it = &history.events[i];

        if (it->producer_id == producer_id &&
            (!is_data || it->kind == TXN_DATA)) {
            return it;
        }
    }
    return NULL;
}

static struct txn_event txn_next_data(int64_t producer_id)
{
    const struct txn_event *last = txn_last(producer_id, false);
    const struct txn_event *data = txn_last(producer_id, true);
    struct txn_event next = {.producer_id = producer_id,
                             .epoch = last == NULL ? 0 : last->epoch,
                             .count = 1 + (int32_t)below(3)};

    if (data != NULL && data->epoch == next.epoch &&
        (data == last || !lane_id_is(producer_id))) {
        next.sequence = data->sequence + data->count;
    }
    return next;
}

static void txn_done(struct log_append *append, enum err err)
{
    /* Behind a refused batch, the producer's next ones are out of order. */
    if (append->duplicate ||
        (err && err != ERR_CANCELLED && err != ERR_CLOSED && !w.full)) {
        wrong("a transactional append: %s", err_name(err));
    }
    w.used = w.used || !err;
    w.written_bytes += append->bytes;
    unlink_sending(container_of(append, struct sending, append));
}

static void txn_append(struct txn_event event)
{
    struct sending *s = make(event.count, 0, event.producer_id, event.sequence);

    if (event.kind == TXN_DATA) {
        s->bytes[BATCH_ATTRIBUTES_AT + 1] |= BATCH_TRANSACTIONAL;
        bytes_put_i16(s->bytes + BATCH_PRODUCER_EPOCH_AT, event.epoch);
        batch_seal(s->bytes);
    } else {
        s->append.batch = s->bytes = mem_realloc(s->bytes, MARKER_BYTES);
        s->append.bytes = MARKER_BYTES;
        s->append.from_client = false;
        marker_write(s->bytes, event.producer_id, event.epoch,
                     &(struct control_marker){.type = event.kind == TXN_ABORT
                                                          ? CONTROL_ABORT
                                                          : CONTROL_COMMIT});
    }
    s->append.done = txn_done;
    event.offset = log_next_offset(w.log);
    log_append(w.log, &s->append);
    say("transaction of %lld: kind %d, sequence %d at %lld",
        (long long)event.producer_id, event.kind, event.sequence,
        (long long)event.offset);
    if (log_next_offset(w.log) > event.offset) {
        history.events[history.count++] = event;
    }
}

/* As a leader does: a marker for each open id, or one for the client. */
static void txn_end(int64_t client_id)
{
    struct txn_event marker = {.kind = chance(50) ? TXN_ABORT : TXN_COMMIT,
                               .count = 1};
    bool bumps = chance(50) && !w.full; /* a client's epoch never goes back */
    struct open_txns open = {0};

    log_open_txns(w.log, client_id, &open);
    for (uint32_t i = 0; i < MAX(open.count, 1U); i++) {
        marker.producer_id =
            i < open.count ? open.items[i].producer_id : client_id;
        marker.epoch =
            (int16_t)(txn_next_data(marker.producer_id).epoch + bumps);
        txn_append(marker);
    }
    open_txns_fini(&open);
}

static void do_send_txns(void *arg)
{
    (void)arg;
    txn_history_cut(&history, log_next_offset(w.log));
    for (uint64_t n = 1 + below(5);
         n > 0 && history.count < TXN_HISTORY_MAX - 4; n--) {
        int64_t id = TXN_FIRST_CLIENT + (int64_t)below(TXN_CLIENTS);

        if (chance(id == TXN_FIRST_CLIENT ? 10 : 45)) {
            txn_end(id);
        } else {
            txn_append(txn_next_data(
                chance(60) ? id : lane_id_of((int32_t)below(2), id)));
        }
    }
}

/* A client's last batch is a duplicate until its marker, and then refused. */
static void txn_check_retry(int64_t client_id)
{
    const struct txn_event *data = txn_last(client_id, true);
    struct batch_header batch = {.attributes = BATCH_TRANSACTIONAL,
                                 .producer_id = client_id};
    bool is_duplicate = false;
    int64_t offset = -1;
    enum err err;

    if (data == NULL) {
        return;
    }
    batch.producer_epoch = data->epoch;
    batch.base_sequence = data->sequence;
    batch.last_offset_delta = data->count - 1;
    err = w.state->check(w.state, &batch, &is_duplicate, &offset);
    if (data == txn_last(client_id, false) ? offset != data->offset : !err) {
        wrong("a retry of offset %lld: %s, at %lld", (long long)data->offset,
              err_name(err), (long long)offset);
    }
}

/* A roll on a full disk stores no state. Once the segments before it are gone,
 * a truncation into that segment knows only its batches. */
static void txn_forget_with_log(void)
{
    int64_t base = w.log->segments[0]->base;
    int gone = 0;

    if (!w.log->has_no_state) {
        return;
    }
    if (!w.was_full && !w.was_restarted) {
        wrong("the state of the producers at %lld is lost", (long long)base);
    }
    while (gone < history.count && history.events[gone].offset < base) {
        gone++;
    }
    history.count -= gone;
    memmove(history.events, history.events + gone,
            (size_t)history.count * sizeof(history.events[0]));
}

static void check_txns(void)
{
    txn_history_cut(&history, log_next_offset(w.log));
    w.decided = MIN(w.decided, log_end_offset(w.log));
    if (!txn_history_check(&history, w.log, w.decided,
                           (uint32_t)(1 + below(30000)))) {
        wrong("%s", history.wrong);
    }
    w.decided = MAX(w.decided, log_visible_end(w.log));
    for (int i = 0; i < TXN_CLIENTS; i++) {
        txn_check_retry(TXN_FIRST_CLIENT + i);
    }
}

/* disk_list_cb. While the process is down, an index of aborts is deleted,
 * shortened or changed. */
static void txn_spoil_index(void *arg, const char *name, bool is_folder)
{
    struct disk *disk = simdisk_disk(w.sim);
    char path[NAMES_PATH_BYTES];
    struct file *file = NULL;
    uint64_t bytes = 0;

    names_join(path, FOLDER, name);
    if (!names_ends_with(name, TXN_INDEX_SUFFIX) || chance(50) ||
        file_open(disk, path, FILE_WRITE, &file, NULL)) {
        return;
    }
    say("%s is spoiled", name);
    if (!file_size(file, &bytes, NULL) && bytes > 0 && chance(70)) {
        (void)(chance(50)
                   ? simdisk_rot(w.sim, path, below(bytes), 1)
                   : file_truncate(file, below(bytes), NULL) != ERR_NONE);
    } else if (disk_remove(disk, path, NULL)) {
        wrong("cannot remove %s", name);
    }
    file_close(file);
}

#endif
