/* wal_replay.c - fuzzes the reader of write-ahead files, and their replay.
 *
 * The input is a list of pieces. Each has a byte of choices, a byte of length,
 * two bytes of position and that many bytes. A piece becomes raw bytes of a
 * file, or a record with a good checksum, for one of two files and two logs.
 * The replay must succeed and leave no file, and the logs must open then. */
#include "base/bytes.h"
#include "base/mem.h"
#include "base/must.h"
#include "base/trace.h"
#include "lib/simdisk.h"
#include "lib/simenv.h"
#include "storage/log/log.h"
#include "lib/replay.h"
#include "storage/wal/wal_files.h"
#include "storage/wal/wal_record_core.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes);

enum {
    PIECE_HEAD_BYTES = 4,
    FILE_BYTES_MAX = 1 << 15,
    SALT = 1,
    IS_RAW = 1 << 0,
    IS_FORGET = 1 << 1,
    IN_SECOND_FILE = 1 << 2,
    OF_SECOND_LOG = 1 << 3,
    JOINS_WRITE = 1 << 4,
    HAS_WILD_FIELDS = 1 << 5, /* its bytes also overwrite the header */
    KIND_AT = 20,
};

static const char *const folders[] = {"/t-0", "/t-1"};

static struct {
    struct simclock clock;
    struct simdisk *sim;
    struct simenv *simenv;
    struct draft {
        uint8_t bytes[FILE_BYTES_MAX];
        size_t count;
        size_t write_at;
    } drafts[2];
} w;

static void add_record(struct draft *draft, const uint8_t *head,
                       struct str bytes)
{
    uint16_t position = bytes_get_u16(head + 2);
    struct wal_record record = {
        .kind = head[0] & IS_FORGET ? WAL_FORGET : WAL_APPEND,
        .name = str_of(folders[(head[0] & OF_SECOND_LOG) != 0] + 1),
        .topic_id = {{7}},
        .point = {.offset = 1 + position / 64,
                  .position = position + bytes.len,
                  .visible = head[0] >> 6},
        .batches = bytes};
    uint8_t *at = draft->bytes + draft->count;
    size_t length = wal_record_head_bytes(&record) + bytes.len;

    wal_record_encode(&record, at);
    memcpy(at + length - bytes.len, bytes.ptr, bytes.len);
    if (head[0] & HAS_WILD_FIELDS) {
        /* Not the end position: a huge sparse file would fill the memory. */
        size_t from = KIND_AT + position % (WAL_HEADER_BYTES - KIND_AT);

        memcpy(at + from, bytes.ptr, MIN(bytes.len, length - from));
        bytes_put_u64(at + 56, record.point.position);
    }
    draft->write_at = head[0] & JOINS_WRITE ? draft->write_at : draft->count;
    wal_records_seal(at, length, SALT, (uint32_t)draft->write_at);
    draft->count += length;
}

static void add_pieces(const uint8_t *data, size_t left)
{
    while (left >= PIECE_HEAD_BYTES) {
        struct draft *draft = &w.drafts[(data[0] & IN_SECOND_FILE) != 0];
        struct str bytes = str_sub(data + PIECE_HEAD_BYTES,
                                   MIN(data[1], left - PIECE_HEAD_BYTES));

        if (draft->count > FILE_BYTES_MAX / 2) {
            return;
        }
        if (data[0] & IS_RAW) {
            memcpy(draft->bytes + draft->count, bytes.ptr, bytes.len);
            draft->count += bytes.len;
        } else {
            add_record(draft, data, bytes);
        }
        data += PIECE_HEAD_BYTES + bytes.len;
        left -= PIECE_HEAD_BYTES + bytes.len;
    }
}

static void failed(void *arg, const struct why *why)
{
    must(false);
}

static void open_logs(void)
{
    for (size_t i = 0; i < ARRAY_COUNT(folders); i++) {
        struct log_options options = {
            .folder = folders[i],
            .topic = STR_LIT("t"),
            .topic_id = {{7}},
            .config = {.segment_bytes = 1 << 20, .segment_ms = INT64_MAX / 4},
            .failed = failed};
        struct log_recovery report;
        struct log *log = NULL;

        must(!log_open(simenv_env(w.simenv), &options, &log, &report, NULL));
        simenv_crash(w.simenv);
        log_abandon(log);
    }
}

static void refuse_wal_file(void *arg, const char *name, bool is_folder)
{
    struct wal_name parsed;

    must(!wal_name_parse(name, &parsed));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes)
{
    struct disk *disk;

    trace_level_set((enum trace_level) - 1);
    memset(&w, 0, sizeof(w));
    simclock_init(&w.clock, 1);
    w.sim = simdisk_open();
    disk = simdisk_disk(w.sim);
    w.simenv = simenv_open(&w.clock, disk);
    open_logs();
    add_pieces(data, bytes);
    for (uint64_t i = 0; i < ARRAY_COUNT(w.drafts); i++) {
        char *path = wal_name_path("", (struct wal_name){i + 1, SALT});

        must(!disk_replace(disk, path, w.drafts[i].bytes, w.drafts[i].count,
                           NULL));
        mem_free(path);
    }
    must(!replay_with(disk, "/", (struct redo_options){.skips_gaps = true},
                      NULL));
    must(disk_list(disk, "/", refuse_wal_file, NULL, NULL) == ERR_NONE);
    open_logs();
    simenv_close(w.simenv);
    simdisk_close(w.sim);
    simclock_fini(&w.clock);
    return 0;
}
