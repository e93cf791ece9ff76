/* two_logs.h - copies of one log, damage to them, and repairs between them. */
#ifndef UNIT_LOG_TWO_LOGS_H
#define UNIT_LOG_TWO_LOGS_H

#include "storage/offline/dump.h"
#include "storage/log/log_private.h"
#include "storage/files/names.h"
#include "storage/log/log_repair.h"
#include "unit/storage/log/one_log.h"

enum { COPY_PIECE_BYTES = 700 };

static inline void copy_open(struct one_log *one, uint64_t seed,
                             int64_t segment_bytes)
{
    one_init(one, seed);
    one->config.segment_bytes = segment_bytes;
    one->config.index_interval_bytes = 200;
    one_open(one, false);
}

static inline void copy_end(struct one_log *one)
{
    assert_int_equal(one->failures, 0);
    if (one->log != NULL) {
        one_close(one);
    }
    one_fini(one);
}

/* Appends the batch, and waits for the disk. */
static inline void copy_store(struct one_log *one, struct str batch,
                              int32_t epoch)
{
    struct one_append *a = ARENA_NEW(&one->arena, struct one_append);
    uint8_t *bytes = arena_alloc(&one->arena, batch.len);

    memcpy(bytes, batch.ptr, batch.len);
    *a = (struct one_append){.one = one,
                             .append = {.batch = bytes,
                                        .bytes = (uint32_t)batch.len,
                                        .leader_epoch = epoch,
                                        .done = one_append_done}};
    simenv_run(one->simenv, one_do_append, a);
    assert_int_equal(a->err, ERR_NONE);
    while (log_flushed_end(one->log) < log_end_offset(one->log)) {
        simclock_run_for_ms(&one->clock, 10);
    }
}

/* Also raises the high watermark. */
static inline void copy_append(struct one_log *one, struct str batch,
                               int32_t epoch)
{
    copy_store(one, batch, epoch);
    one_show(one);
}

/* Appends batches [first, end) of one history: three records and 142 bytes
 * each, and a new leader epoch after every 25. */
static inline void copy_fill(struct one_log *one, int first, int end)
{
    for (int i = first; i < end; i++) {
        copy_append(
            one,
            one_make(one, (struct one_batch){.count = 3,
                                             .timestamp = 1000 + 10 * i,
                                             .value_bytes = 20,
                                             .fill = (char)(1 + i % 99)}),
            i / 25);
    }
}

static inline void copy_restart(struct one_log *one)
{
    one_close(one);
    one_open(one, true);
    one_show(one);
}

static inline const char *copy_path(const struct one_log *one, uint32_t at,
                                    char path[NAMES_PATH_BYTES])
{
    names_path(path, ONE_FOLDER, one->log->segments[at]->base, NAMES_LOG);
    return path;
}

/* Flips a bit in the segment at that place of the list. */
static inline void copy_rot(struct one_log *one, uint32_t at, uint64_t position)
{
    char path[NAMES_PATH_BYTES];

    assert_true(simdisk_rot(one->sim, copy_path(one, at, path), position, 4));
}

static inline void copy_shorten(struct one_log *one, const char *path,
                                uint64_t bytes)
{
    struct file *file = NULL;

    assert_int_equal(file_open(one->disk, path, FILE_WRITE, &file, NULL), 0);
    assert_int_equal(file_truncate(file, bytes, NULL), ERR_NONE);
    assert_int_equal(file_sync(file, NULL), ERR_NONE);
    file_close(file);
}

static inline void copy_unlink(struct one_log *one, const char *path)
{
    assert_int_equal(disk_remove(one->disk, path, NULL), ERR_NONE);
    assert_int_equal(disk_sync_folder(one->disk, ONE_FOLDER, NULL), ERR_NONE);
}

/* ---- the source ---- */

struct copy_read {
    struct log_piece_read read;
    bool done;
};

static inline void copy_read_done(struct log_piece_read *read)
{
    container_of(read, struct copy_read, read)->done = true;
}

static inline void copy_do_read(void *arg)
{
    log_read_piece(arg);
}

/* The batches are in the log's arena. */
static inline struct log_piece copy_piece(struct one_log *one, int64_t from,
                                          int64_t to, uint32_t max_bytes)
{
    struct copy_read it = {.read = {.log = one->log,
                                    .from = from,
                                    .to = to,
                                    .max_bytes = max_bytes,
                                    .done = copy_read_done}};
    struct log_piece piece;

    simenv_run(one->simenv, copy_do_read, &it.read);
    assert_true(simclock_run_until_set(&one->clock, &it.done, 100000));
    assert_int_equal(it.read.err, ERR_NONE);
    piece = it.read.piece;
    assert_true(piece.from == from && piece.to > from);
    if (piece.batches.len > 0) {
        piece.batches.ptr = memcpy(arena_alloc(&one->arena, piece.batches.len),
                                   it.read.bytes, piece.batches.len);
    }
    mem_free(it.read.bytes);
    return piece;
}

/* Reads the whole log, so that it lists all its damage. */
static inline void copy_scan(struct one_log *one)
{
    int64_t end = log_end_offset(one->log);

    for (int64_t at = log_local_start(one->log); at < end;) {
        struct log_piece piece = copy_piece(one, at, end, 1 << 20);

        if (piece.kind == LOG_PIECE_DAMAGED) {
            log_damage_report(one->log,
                              &(struct log_damage){.from = at, .to = piece.to},
                              NULL);
        }
        at = piece.to;
    }
    one_settle(one);
}

/* ---- the target ---- */

struct copy_repair {
    struct log_repair repair;
    struct one_log *target;
    struct log_piece piece;
    enum err err;
    bool waits; /* for done() */
};

static inline void copy_repair_done(struct log_repair *repair, enum err err)
{
    struct copy_repair *it = container_of(repair, struct copy_repair, repair);

    assert_true(it->waits);
    it->waits = false;
    it->err = err;
}

static inline void copy_do_begin(void *arg)
{
    struct copy_repair *it = arg;

    it->repair.log = it->target->log;
    it->repair.done = copy_repair_done;
    it->err = log_repair_begin(&it->repair);
    it->waits = !it->err;
}

static inline void copy_do_feed(void *arg)
{
    struct copy_repair *it = arg;

    it->err = it->repair.want_from < it->repair.want_to
                  ? log_repair_feed(&it->repair, &it->piece)
                  : log_repair_finish(&it->repair);
    it->waits = !it->err;
}

/* Lets a millisecond pass, or makes the next call. False: the repair has ended.
 */
static inline bool copy_step(struct copy_repair *it, struct one_log *source)
{
    struct log_repair *repair = &it->repair;

    if (it->waits) {
        simclock_run_for_ms(&it->target->clock, 1);
        return true;
    }
    if (it->err || repair->job == NULL) {
        return false;
    }
    if (repair->want_from < repair->want_to) {
        it->piece = copy_piece(source, repair->want_from, repair->want_to,
                               COPY_PIECE_BYTES);
    }
    simenv_run(it->target->simenv, copy_do_feed, it);
    return true;
}

/* A repair of the damaged range at that place of the list; not begun. */
static inline struct copy_repair copy_repair_of(struct one_log *target,
                                                uint32_t at)
{
    struct damage_list list = {.arena = &target->arena};

    log_damage_list(target->log, &list);
    assert_true(list.count > at);
    return (struct copy_repair){
        .target = target,
        .repair = {.from = list.ranges[at].from, .to = list.ranges[at].to}};
}

static inline enum err copy_run(struct copy_repair *it, struct one_log *source)
{
    simenv_run(it->target->simenv, copy_do_begin, it);
    while (copy_step(it, source)) {
    }
    return it->err;
}

static inline uint32_t copy_damage_count(struct one_log *one)
{
    struct damage_list list = {.arena = &one->arena};

    log_damage_list(one->log, &list);
    return list.count;
}

/* Repairs each range once, as far as the source can. */
static inline void copy_heal(struct one_log *target, struct one_log *source)
{
    for (uint32_t i = copy_damage_count(target); i > 0; i--) {
        struct copy_repair it = copy_repair_of(target, i - 1);

        if (copy_run(&it, source)) {
            fail_msg("%s: %s", err_name(it.err), it.repair.why.text);
        }
    }
}

/* ---- checks ---- */

static inline void copy_no_problem(void *arg, const struct dump_event *event)
{
    (void)arg;
    /* These states of producers are not synced. */
    if (event->kind == DUMP_PROBLEM &&
        (event->file == NULL ||
         (!names_ends_with(event->file, NAMES_SNAPSHOT) &&
          !names_ends_with(event->file, NAMES_STATE)))) {
        fail_msg("%s at %lld: %s", event->file == NULL ? "" : event->file,
                 (long long)event->offset, event->text);
    }
}

/* Runs `log check`. */
static inline void copy_check_files(struct one_log *one)
{
    struct dump_options options = {.each = copy_no_problem};
    struct dump_counts counts;

    assert_int_equal(
        dump_folder(one->disk, ONE_FOLDER, &options, &counts, &one->why), 0);
}

struct copy_names {
    const char *suffix;
    int count;
};

static inline void copy_count_name(void *arg, const char *name, bool is_folder)
{
    struct copy_names *names = arg;

    names->count += !is_folder && names_ends_with(name, names->suffix);
}

static inline int copy_count_files(struct one_log *one, const char *suffix)
{
    struct copy_names names = {suffix, 0};

    assert_int_equal(
        disk_list(one->disk, ONE_FOLDER, copy_count_name, &names, NULL), 0);
    return names.count;
}

/* Consumers get the same bytes from both, from the first one's start on. */
static inline void copy_assert_same(struct one_log *one, struct one_log *other)
{
    int64_t start = log_local_start(one->log);
    size_t counts[2];
    uint8_t *bytes[] = {one_read(one, start, 500, &counts[0]),
                        one_read(other, start, 500, &counts[1])};

    assert_false(log_is_damaged(one->log));
    assert_int_equal(counts[0], counts[1]);
    assert_memory_equal(bytes[0], bytes[1], counts[0]);
    mem_free(bytes[0]);
    mem_free(bytes[1]);
}

/* The same now and after a restart, with files that pass `log check`. */
static inline void copy_assert_healed(struct one_log *one,
                                      struct one_log *other)
{
    copy_assert_same(one, other);
    assert_int_equal(copy_count_files(one, NAMES_CLEANED), 0);
    assert_int_equal(copy_count_files(one, NAMES_SWAP), 0);
    copy_restart(one);
    copy_check_files(one);
    copy_assert_same(one, other);
}

#endif
