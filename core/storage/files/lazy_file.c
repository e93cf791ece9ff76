/* lazy_file.c - opened at the first take, counted, closed when it is idle. */
#include "storage/files/lazy_file.h"

#include "base/mem.h"
#include "base/must.h"
#include "storage/files/names.h"

static void lazy_file_lock(struct lazy_file *lazy)
{
    must(pthread_mutex_lock(&lazy->lock) == 0);
}

static void lazy_file_unlock(struct lazy_file *lazy)
{
    must(pthread_mutex_unlock(&lazy->lock) == 0);
}

/* Under the lock. Gives whether it is closed now. */
static bool lazy_file_try_close(struct lazy_file *lazy)
{
    if (lazy->touched || atomic_load(&lazy->handle->refs) > 1 ||
        atomic_load(&lazy->writes) != atomic_load(&lazy->synced)) {
        lazy->touched = false;
        return false;
    }
    lazy_handle_unref(lazy->handle);
    lazy->handle = NULL;
    return true;
}

static bool lazy_file_give_way(struct open_file *open)
{
    struct lazy_file *lazy = container_of(open, struct lazy_file, open);
    bool closed;

    if (pthread_mutex_trylock(&lazy->lock) != 0) {
        return false;
    }
    closed = lazy_file_try_close(lazy);
    lazy_file_unlock(lazy);
    return closed;
}

void lazy_file_init(struct lazy_file *lazy, struct disk *disk,
                    const char *folder, int64_t base, const char *suffix)
{
    *lazy = (struct lazy_file){.disk = disk,
                               .folder = folder,
                               .suffix = suffix,
                               .base = base,
                               .open = {.close = lazy_file_give_way}};
    must(pthread_mutex_init(&lazy->lock, NULL) == 0);
}

/* Under the lock. */
static void lazy_file_drop(struct lazy_file *lazy)
{
    if (lazy->handle != NULL) {
        open_files_remove(&lazy->open);
        lazy_handle_unref(lazy->handle);
        lazy->handle = NULL;
    }
}

void lazy_file_reset(struct lazy_file *lazy)
{
    lazy_file_lock(lazy);
    lazy_file_drop(lazy);
    lazy_file_unlock(lazy);
}

void lazy_file_retire(struct lazy_file *lazy)
{
    lazy_file_lock(lazy);
    lazy->writable = false;
    lazy_file_unlock(lazy);
}

void lazy_file_fini(struct lazy_file *lazy)
{
    lazy_file_reset(lazy);
    (void)pthread_mutex_destroy(&lazy->lock);
}

void lazy_handle_unref(struct lazy_handle *handle)
{
    if (handle != NULL && atomic_fetch_sub_explicit(
                              &handle->refs, 1, memory_order_acq_rel) == 1) {
        file_close(handle->file);
        mem_free(handle);
    }
}

/* Under the lock. Replaces the present handle, if there is one. */
static enum err lazy_file_open(struct lazy_file *lazy, enum file_mode mode,
                               struct why *why)
{
    char path[NAMES_PATH_BYTES];
    struct file *file = NULL;
    enum err err;

    mode = lazy->writable ? FILE_WRITE : mode;
    names_path(path, lazy->folder, lazy->base, lazy->suffix);
    err = file_open(lazy->disk, path, mode, &file, why);
    if (err == ERR_LIMIT && open_files_give_way()) {
        err = file_open(lazy->disk, path, mode, &file, why);
    }
    if (err) {
        return err;
    }
    lazy_file_drop(lazy);
    lazy->handle = MEM_NEW(struct lazy_handle);
    lazy->handle->file = file;
    lazy->is_read_only = mode == FILE_READ;
    atomic_init(&lazy->handle->refs, 1);
    open_files_add(&lazy->open);
    return ERR_NONE;
}

enum err lazy_file_take(struct lazy_file *lazy, enum file_mode mode,
                        struct lazy_handle **out, struct why *why)
{
    enum err err = ERR_NONE;

    *out = NULL;
    lazy_file_lock(lazy);
    if (lazy->handle == NULL || (lazy->is_read_only && mode != FILE_READ)) {
        err = lazy_file_open(lazy, mode, why);
    }
    if (!err) {
        lazy->touched = true;
        *out = lazy->handle;
        (void)atomic_fetch_add_explicit(&lazy->handle->refs, 1,
                                        memory_order_relaxed);
    }
    lazy_file_unlock(lazy);
    return err;
}

struct lazy_handle *lazy_file_peek(struct lazy_file *lazy)
{
    struct lazy_handle *handle;

    lazy_file_lock(lazy);
    handle = lazy->handle;
    if (handle != NULL) {
        (void)atomic_fetch_add_explicit(&handle->refs, 1, memory_order_relaxed);
    }
    lazy_file_unlock(lazy);
    return handle;
}

bool lazy_file_is_open(struct lazy_file *lazy)
{
    bool is_open;

    lazy_file_lock(lazy);
    is_open = lazy->handle != NULL;
    lazy_file_unlock(lazy);
    return is_open;
}

bool lazy_file_close_idle(struct lazy_file *lazy)
{
    bool is_open;

    lazy_file_lock(lazy);
    is_open = lazy->handle != NULL;
    if (is_open && lazy_file_try_close(lazy)) {
        open_files_remove(&lazy->open);
        is_open = false;
    }
    lazy_file_unlock(lazy);
    return is_open;
}
