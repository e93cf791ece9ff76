/* disk_probe.c - see disk_probe.h. */
#include "io/loop/disk_probe.h"

#include "base/mem.h"
#include "io/loop/disk_meter.h"
#include "io/loop/file.h"

enum { DISK_PROBE_BYTES = 4096 };

static enum err disk_probe_use(struct file *file)
{
    uint8_t block[DISK_PROBE_BYTES] = {0};
    struct iovec part = {block, sizeof(block)};
    enum err err = file_truncate(file, 0, NULL);

    err = err ? err : file_write(file, 0, &part, 1, NULL);
    err = err ? err : file_sync(file, NULL);
    if (err) {
        return err;
    }
    file_bypass_cache(file);
    return file_read_whole(file, 0, block, sizeof(block), NULL);
}

static void disk_probe_run(struct work *work)
{
    struct disk_probe *probe = container_of(work, struct disk_probe, work);
    int64_t before_ms = disk_meter_thread_ms();
    struct file *file = NULL;
    enum err err;

    disk_meter_set_probing(true);
    err = file_open(probe->disk, probe->path, FILE_WRITE, &file, NULL);
    probe->err = err ? err : disk_probe_use(file);
    file_close(file);
    disk_meter_set_probing(false);
    probe->took_ms = disk_meter_thread_ms() - before_ms;
}

static void disk_probe_done(struct work *work)
{
    struct disk_probe *probe = container_of(work, struct disk_probe, work);

    probe->has_ended = true;
    if (probe->is_dropped) {
        disk_probe_free(probe);
    }
}

struct disk_probe *disk_probe_start(struct env *env, const char *folder)
{
    struct disk_probe *probe = MEM_NEW(struct disk_probe);

    probe->disk = env->disk;
    probe->path = mem_printf("%s/.probe", folder);
    probe->work = (struct work){.run = disk_probe_run,
                                .done = disk_probe_done,
                                .key = (uint64_t)(uintptr_t)probe};
    env_work(env, &probe->work);
    return probe;
}

void disk_probe_free(struct disk_probe *probe)
{
    if (probe != NULL && !probe->has_ended) {
        probe->is_dropped = true;
    } else if (probe != NULL) {
        mem_free(probe->path);
        mem_free(probe);
    }
}
