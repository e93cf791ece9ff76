/* wal_model.h - the state of wal_world.c, and what each log must contain.
 *
 * Each batch has one record, whose timestamp is a number that no other has.
 * In every other log, that number also tells its part in a transaction. */
#ifndef SIM_WAL_MODEL_H
#define SIM_WAL_MODEL_H

#include "base/mem.h"
#include "base/must.h"
#include "lib/fault.h"
#include "lib/simdisk.h"
#include "lib/simenv.h"
#include "storage/log/log.h"
#include "sim/seeds.h"
#include "sim/txn_history.h"
#include "storage/wal/wal.h"
#include <stdarg.h>
#include <stdio.h>
#include <unistd.h>

#define ROOT "/log"

enum {
    PARTITIONS_MAX = 5,
    LOOPS = 2,
    OFFSETS_MAX = 1 << 13,
    IDS_MAX = 1 << 14,
    KEYS = 8,
};

enum bug {
    BUG_NONE,
    BUG_ANSWER,
    BUG_REPLAY,
    BUG_DISCARD,
    BUG_SALT,
    BUG_CUT,
    BUG_REMOVE,
    BUG_CLOSE,
    BUG_ROLL,
    BUG_TOPIC,
    BUG_POINT,
    BUG_WATERMARK,
    BUG_BARRIER,
    BUG_BLOCK,
    BUG_LOOP,
    BUG_FULL,
    BUG_WAITING,
    BUG_VOLUME,
    BUG_RECOVER,
    BUG_LOWER,
    BUG_SETTLE,
    BUG_HURRY,
    BUG_COUNT,
};

enum activity { IDLE, CUTTING, CLOSING, REMOVING };

struct partition {
    char folder[32];
    int number;
    struct uuid topic_id;
    struct log_config config;
    struct log_producers *producers; /* NULL: it has no transactions */
    struct log *log;                 /* NULL: closed */
    struct log *left;                /* it may stay after a close in a hurry */
    enum activity activity;
    int32_t epoch;
    int32_t ids[OFFSETS_MAX]; /* of the latest append at each offset */
    int64_t acked_end;
    int64_t opened_end;
    int64_t committed_end;  /* the highest high watermark; compaction's limit */
    int64_t stored_end;     /* a start must find this high watermark */
    uint64_t read_back_end; /* the position behind appends that had waited */
    bool has_appended;      /* since it was opened or cut */
    /* A cut or a removal has not ended. Until the next acknowledgement, a power
     * cut may still bring the old records back. */
    bool is_half_cut;
};

struct sending {
    struct log_append append;
    struct list node;
};

static struct world {
    uint64_t seed;
    bool loud;
    enum bug bug;
    struct simclock clock;
    struct simdisk *sim;
    struct fault fault;
    struct simenv *simenv;
    struct wal_limits limits;
    struct wal *wals[LOOPS]; /* NULL: closed */
    struct partition partitions[PARTITIONS_MAX];
    int count;
    struct list sendings;
    int32_t last_id;
    const struct partition *owners[IDS_MAX]; /* by id; NULL: it was cut */
    enum bug exposed; /* the bug whose syncs would run now */
    enum err change_err;
    bool has_moved; /* by the last change */
    bool is_replaying;
    bool skips_gaps; /* so the replay keeps its files as *.wal.cut */
    bool is_full;
    bool lacks_descriptors;
    bool had_shortage; /* of either, since the start */
    bool has_failed;   /* a failed() callback has ended the process */
} w;

static void print_line(const char *format, va_list args) PRINTF_LIKE(1, 0);
static void wrong(const char *format, ...) PRINTF_LIKE(1, 2)
    __attribute__((noreturn));
static void say(const char *format, ...) PRINTF_LIKE(1, 2);

static void print_line(const char *format, va_list args)
{
    printf("seed %llu: at %lld ms: ", (unsigned long long)w.seed,
           (long long)w.clock.now_us / 1000);
    (void)vprintf(format, args);
    printf("\n");
    (void)fflush(stdout);
}

static void wrong(const char *format, ...)
{
    va_list args;

    va_start(args, format);
    print_line(format, args);
    va_end(args);
    _exit(SEEDS_WRONG);
}

static void say(const char *format, ...)
{
    va_list args;

    if (w.loud) {
        va_start(args, format);
        print_line(format, args);
        va_end(args);
    }
}

static int64_t below(int64_t limit)
{
    return (int64_t)simclock_random_below(&w.clock, (uint64_t)limit);
}

static bool chance(int64_t percent)
{
    return below(100) < percent;
}

/* Whether the process has ended. Nothing that it does then counts. */
static bool is_dead(void)
{
    return w.has_failed || (w.fault.for_good && w.fault.failed > 0);
}

/* The records from this offset on must never be seen again. */
static void model_cut(struct partition *p, int64_t offset)
{
    for (int64_t o = offset; o < OFFSETS_MAX; o++) {
        w.owners[p->ids[o]] = NULL;
        p->ids[o] = 0;
    }
    p->has_appended = false;
    p->acked_end = MIN(p->acked_end, offset);
    p->committed_end = MIN(p->committed_end, offset);
    p->stored_end = MIN(p->stored_end, offset);
}

/* Reads the whole log into found, by offset. */
static void read_ids(const struct partition *p, int32_t *found)
{
    int64_t offset = log_local_start(p->log);

    while (offset < log_end_offset(p->log)) {
        struct log_cursor cursor = {0};
        struct log_range range;
        struct batch_header h;
        uint8_t *bytes;

        if (log_read_written(p->log, offset, 1 << 20, &cursor, &range) ||
            range.bytes == 0) {
            wrong("%s: cannot read offset %lld", p->folder, (long long)offset);
        }
        bytes = mem_alloc(range.bytes);
        must(log_range_read(&range, bytes, NULL) == ERR_NONE);
        for (size_t at = 0; !batch_parse(bytes + at, range.bytes - at, &h);
             at += (size_t)h.bytes) {
            found[h.base_offset] =
                h.record_count > 0 ? (int32_t)h.max_timestamp : 0;
            offset = batch_last_offset(&h) + 1;
        }
        log_range_unpin(&range);
        mem_free(bytes);
    }
}

/* Checks the records of a log that was just opened, and adopts its tail. */
static void check_records(struct partition *p)
{
    static int32_t found[OFFSETS_MAX];
    bool is_replaced[KEYS] = {false};
    int64_t end = log_end_offset(p->log);

    memset(found, 0, sizeof(found));
    read_ids(p, found);
    for (int64_t o = end - 1; o >= log_local_start(p->log); o--) {
        int32_t id = found[o];

        if (id == 0 && p->config.compact &&
            (is_replaced[p->ids[o] % KEYS] || p->is_half_cut ||
             p->ids[o] == 0)) {
            p->ids[o] = p->is_half_cut ? 0 : p->ids[o];
            continue;
        }
        if (id == 0 || (o < p->acked_end && id != p->ids[o])) {
            wrong("%s: offset %lld had record %d and has %d", p->folder,
                  (long long)o, p->ids[o], id);
        }
        if (w.owners[id] != p && !p->is_half_cut) {
            wrong("%s: record %d is back at offset %lld", p->folder, id,
                  (long long)o);
        }
        is_replaced[id % KEYS] = true;
        p->ids[o] = id;
        w.owners[id] = p;
    }
    model_cut(p, end);
    p->acked_end = p->is_half_cut ? MIN(p->acked_end, end) : end;
    p->opened_end = end;
}

/* The transactional batch or marker with this number; no producer: it is a
 * plain batch. */
static struct txn_event txn_of(const struct partition *p, int32_t id)
{
    static const enum txn_kind kinds[] = {TXN_DATA, TXN_DATA, TXN_ABORT,
                                          TXN_DATA, TXN_COMMIT};
    uint32_t mixed = (uint32_t)id * 2654435761U >> 8;

    return (struct txn_event){
        .producer_id = p->producers == NULL ? -1 : (int64_t)(mixed % 4) - 1,
        .kind = kinds[mixed / 4 % ARRAY_COUNT(kinds)]};
}

/* After check_records(), with all of the log visible up to some offset. */
static void check_txns(const struct partition *p)
{
    static struct txn_history history;

    history.count = 0;
    history.known_from = log_local_start(p->log);
    for (int64_t o = history.known_from; o < log_end_offset(p->log); o++) {
        history.events[history.count] = txn_of(p, p->ids[o]);
        history.events[history.count].offset = o;
        history.count += history.events[history.count].producer_id >= 0;
    }
    if (p->producers != NULL &&
        !txn_history_check(&history, p->log, p->committed_end, 1000)) {
        wrong("%s: %s", p->folder, history.wrong);
    }
}

static void check_recovery(struct partition *p,
                           const struct log_recovery *report)
{
    if (report->damaged_offset >= 0) {
        wrong("%s: false damage at offset %lld", p->folder,
              (long long)report->damaged_offset);
    }
    if (report->end_offset < p->acked_end) {
        wrong("%s: ends at %lld, but %lld was acknowledged", p->folder,
              (long long)report->end_offset, (long long)p->acked_end);
    }
    if (report->visible_end < p->stored_end) {
        wrong("%s: the high watermark fell from %lld to %lld", p->folder,
              (long long)p->stored_end, (long long)report->visible_end);
    }
    if (report->visible_end > p->committed_end && !p->is_half_cut) {
        wrong("%s: the high watermark rose from %lld to %lld", p->folder,
              (long long)p->committed_end, (long long)report->visible_end);
    }
    check_records(p);
    if (log_is_damaged(p->log)) {
        wrong("%s: a read has reported damage", p->folder);
    }
}

#endif
