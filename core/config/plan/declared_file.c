/* declared_file.c - reads data/.declared at the start, and writes it on a disk
 * thread. */
#include "config/plan/declared_file.h"

#include "base/mem.h"
#include "base/trace.h"

enum { DECLARED_FILE_BYTES_MAX = 256 << 20 };

struct declared_file {
    struct controller *controller;
    struct env *env;
    char *path;
    struct declared now;
    struct declared before;

    struct work work; /* the write */
    struct arena arena;
    struct str bytes;
    enum err err; /* of the last write */
    struct why why;
    bool is_outdated; /* the old file could not be removed either */
    void (*done)(void *arg);
    void *arg;
};

struct declared_file *declared_file_open(struct controller *controller,
                                         const char *data_folder)
{
    struct declared_file *file = MEM_NEW(struct declared_file);
    struct why why = {""};
    char *bytes;
    size_t count;
    enum err err;

    file->controller = controller;
    file->env = loop_env(controller_loop(controller));
    file->path = mem_printf("%s/.declared", data_folder);
    err = disk_read_all(file->env->disk, file->path, DECLARED_FILE_BYTES_MAX,
                        &bytes, &count, &why);
    if (err == ERR_NONE) {
        err = declared_decode(str_sub(bytes, count),
                              controller_state(controller), &file->now, &why);
        mem_free(bytes);
    }
    if (err != ERR_NONE && err != ERR_NOT_FOUND) {
        trace(TRACE_WARN,
              "ignoring \"%s\": %s; if you have edited plugins since the last "
              "run, use `tidemark apply`",
              file->path, why.text);
    }
    return file;
}

void declared_file_close(struct declared_file *file)
{
    declared_fini(&file->now);
    declared_fini(&file->before);
    mem_free(file->path);
    mem_free(file);
}

const struct declared *declared_file_content(const struct declared_file *file)
{
    return &file->now;
}

/* An outdated file would make the next start repeat an edit, so a failed write
 * removes the file. That also works on a full disk. */
static void declared_file_write(struct work *work)
{
    struct declared_file *file = container_of(work, struct declared_file, work);
    struct disk *disk = file->env->disk;

    file->err = disk_replace(disk, file->path, file->bytes.ptr, file->bytes.len,
                             &file->why);
    file->is_outdated = file->err != ERR_NONE &&
                        disk_exists(disk, file->path) &&
                        (disk_remove(disk, file->path, NULL) != ERR_NONE ||
                         disk_sync_parent(disk, file->path, NULL) != ERR_NONE);
}

static void declared_file_written(struct work *work)
{
    struct declared_file *file = container_of(work, struct declared_file, work);

    if (file->is_outdated) {
        trace(
            TRACE_ERROR,
            "%s; remove \"%s\", or the next start may undo a `tidemark apply`",
            file->why.text, file->path);
    } else if (file->err != ERR_NONE) {
        trace(TRACE_WARN,
              "%s; the next start will not notice edited plugins: use SIGHUP "
              "or `tidemark apply`",
              file->why.text);
    }
    arena_reset(&file->arena);
    file->done(file->arg);
}

static void declared_file_replace(struct declared_file *file,
                                  struct declared next, void (*done)(void *arg),
                                  void *arg)
{
    file->before = file->now;
    file->now = next;
    if (file->err == ERR_NONE && declared_eq(&file->before, &file->now)) {
        done(arg);
        return;
    }
    file->done = done;
    file->arg = arg;
    file->bytes = declared_encode(
        &file->now, controller_state(file->controller), &file->arena);
    file->work = (struct work){.run = declared_file_write,
                               .done = declared_file_written,
                               .key = (uint64_t)(uintptr_t)file};
    env_work(file->env, &file->work);
}

void declared_file_note(struct declared_file *file,
                        const struct settings *settings,
                        void (*done)(void *arg), void *arg)
{
    const struct state *state = controller_state(file->controller);

    /* A run without the config must not make the config look new later. */
    if (settings->config_path == NULL && settings->topic_count == 0 &&
        settings->security.wanted->count == 0) {
        done(arg);
        return;
    }
    declared_fini(&file->before);
    declared_file_replace(
        file,
        declared_next(&file->now, settings, state->auth, state->index,
                      (uint64_t)registry_revision(state->registry)),
        done, arg);
}

void declared_file_undo(struct declared_file *file, void (*done)(void *arg),
                        void *arg)
{
    declared_file_replace(file, file->before, done, arg);
}
