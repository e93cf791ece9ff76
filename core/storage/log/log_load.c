/* log_load.c - reads segment by segment on disk threads, in slices that take
 * turns with syncs. */
#include "storage/log/log_load.h"

#include "base/mem.h"
#include "storage/files/names.h"
#include "storage/producer/txn_index.h"

enum {
    LOAD_CHUNK_BYTES = 64 << 10,
    LOAD_SLICE_BYTES = 2 << 20,
    LOAD_ENTRIES_BEFORE = 2, /* a cut checks the last entry that stays */
};

/* The address is the key of all these jobs: they take one disk thread. */
static const char log_load_key;

static void log_load_file(struct disk *disk, const char *path, uint64_t from,
                          uint64_t end)
{
    char *chunk = mem_alloc(LOAD_CHUNK_BYTES);
    size_t got = LOAD_CHUNK_BYTES;
    struct file *file = NULL;
    enum err err = file_open(disk, path, FILE_READ, &file, NULL);

    for (; !err && got == LOAD_CHUNK_BYTES && from < end; from += got) {
        err = file_read(file, from, chunk, LOAD_CHUNK_BYTES, &got, NULL);
    }
    file_close(file);
    mem_free(chunk);
}

/* Loads the segment's indexes, and the producers' states from its base on. */
static void log_load_name(void *arg, const char *name, bool is_folder)
{
    const struct log_load *load = arg;
    int64_t base = load->segment->base;
    char path[NAMES_PATH_BYTES];
    int64_t offset = -1;
    bool is_index = names_parse(name, NAMES_INDEX, &offset) ||
                    names_parse(name, NAMES_TIMES, &offset) ||
                    names_parse(name, TXN_INDEX_SUFFIX, &offset);
    bool is_state = strcmp(name, NAMES_STATE) == 0 ||
                    (!is_index && names_parse(name, NAMES_DEEP, &offset) &&
                     offset >= base && offset <= load->to);

    if (!is_folder && (is_state || (is_index && offset == base))) {
        names_join(path, load->log->folder, name);
        log_load_file(load->log->env->disk, path, 0, UINT64_MAX);
    }
}

static void log_load_find_range(struct log_load *load)
{
    struct segment *segment = load->segment;
    uint64_t bytes = segment_bytes(segment);
    struct index_entry entry = {.key = load->from};
    struct segment_spot last;

    for (int i = 0; i < LOAD_ENTRIES_BEFORE; i++) {
        if (entry.key <= segment->base ||
            segment_floor(segment, entry.key - 1, bytes, &entry)) {
            entry = (struct index_entry){0};
        }
    }
    load->position = (uint64_t)entry.value;
    load->end = segment_find(segment, load->to, bytes, &last, NULL)
                    ? bytes
                    : MIN(bytes, last.position + LOAD_SLICE_BYTES);
}

/* On a disk thread. */
static void log_load_run(struct work *work)
{
    struct log_load *load = container_of(work, struct log_load, work);
    const struct log *log = load->log;
    char path[NAMES_PATH_BYTES];

    if (load->end == 0) {
        (void)!disk_list(log->env->disk, log->folder, log_load_name, load,
                         NULL);
        log_load_find_range(load);
    }
    names_path(path, log->folder, load->segment->base, NAMES_LOG);
    log_load_file(log->env->disk, path, load->position,
                  MIN(load->end, load->position + LOAD_SLICE_BYTES));
    load->position += LOAD_SLICE_BYTES;
}

/* The place of the segment that has the offset, or of the first one. */
static uint32_t log_load_place(const struct log *log, int64_t offset)
{
    uint32_t at = log->segment_count - 1;

    while (at > 0 && log->segments[at]->base > offset) {
        at--;
    }
    return at;
}

static void log_load_segment(struct log_load *load, uint32_t at)
{
    load->segment = load->log->segments[at];
    load->end = 0;
    segment_ref(load->segment);
    env_work(load->log->env, &load->work);
}

static void log_load_ran(struct work *work)
{
    struct log_load *load = container_of(work, struct log_load, work);
    const struct log *log = load->log;
    bool goes_on = !load->stops && log->state == LOG_OPEN && !log->broken;
    uint32_t next = goes_on ? log_load_place(log, load->segment->base) + 1
                            : log->segment_count;

    if (goes_on && load->position < load->end) {
        env_work(log->env, work);
        return;
    }
    segment_unref(load->segment);
    load->segment = NULL;
    if (next < log->segment_count && log->segments[next]->base <= load->to) {
        log_load_segment(load, next);
    } else {
        load->done(load);
    }
}

void log_load_start(struct log_load *load)
{
    load->work = (struct work){.run = log_load_run,
                               .done = log_load_ran,
                               .key = (uint64_t)(uintptr_t)&log_load_key};
    log_load_segment(load, log_load_place(load->log, load->from));
}
