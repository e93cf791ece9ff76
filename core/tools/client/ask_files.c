/* ask_files.c - see ask_files.h. copy_verbs.c is the other end. */
#include "tools/client/ask_files.h"

#include "tools/client/ask.h"
#include "base/mem.h"
#include "metadata/db/db_copy.h"

#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

struct download {
    struct file *file;
    uint64_t position;
    enum err err;
    struct why why;
};

static void ask_files_write(void *arg, const struct jsontree *row,
                            struct str bytes)
{
    struct download *download = arg;
    struct iovec part = {(void *)(uintptr_t)bytes.ptr, bytes.len};

    (void)row;
    if (download->err == ERR_NONE) {
        download->err = file_write(download->file, download->position, &part, 1,
                                   &download->why);
        download->position += bytes.len;
    }
}

static enum err ask_files_download(const char *place, const char *to,
                                   struct why *why)
{
    struct download download = {0};
    enum err err = file_open(disk_real(), to, FILE_CREATE, &download.file, why);

    if (err) {
        return err;
    }
    err = ask(place, STR_LIT("{\"verb\":\"meta.read\"}"), ask_files_write,
              &download, why);
    if (!err && download.err) {
        err = why_set(why, download.err, "%s", download.why.text);
    }
    return file_close_written(download.file, err, why);
}

enum err ask_copy_meta(const char *place, const char *to, struct why *why)
{
    char *path = mem_printf("%s/meta.db", place);
    enum err err = ask_is_remote(place)
                       ? ask_files_download(place, to, why)
                       : db_copy_file(disk_real(), path, to, why);

    mem_free(path);
    return err;
}

/* A path at which meta.db can be opened. */
struct meta_file {
    char *path;
    char *temporary; /* the folder of a downloaded copy; else NULL */
};

/* ask_files_forget() is due, also after an error. */
static enum err ask_files_find(const char *place, struct meta_file *out,
                               struct why *why)
{
    const char *base = getenv("TMPDIR");

    *out = (struct meta_file){0};
    if (!ask_is_remote(place)) {
        out->path = mem_printf("%s/meta.db", place);
        return ERR_NONE;
    }
    base = base != NULL && base[0] != '\0' ? base : "/tmp";
    out->temporary = mem_printf("%s/tidemark-XXXXXX", base);
    if (mkdtemp(out->temporary) == NULL) {
        return why_set(why, ERR_DISK,
                       "could not make a folder in \"%s\" for a copy of the "
                       "metadata: %s; name another with TMPDIR",
                       base, strerror(errno));
    }
    out->path = mem_printf("%s/meta.db", out->temporary);
    return ask_files_download(place, out->path, why);
}

/* A reader that has opened the copy can still use it. */
static void ask_files_forget(struct meta_file *file)
{
    if (file->temporary != NULL && file->path != NULL) {
        (void)unlink(file->path);
        (void)rmdir(file->temporary);
    }
    mem_free(file->path);
    mem_free(file->temporary);
}

enum err ask_open_meta(const char *place, struct db **out, struct why *why)
{
    struct meta_file file;
    enum err err = ask_files_find(place, &file, why);

    err = err ? err : db_open_reader(file.path, out, why);
    ask_files_forget(&file);
    return err;
}

enum err ask_read_state(const char *place, struct state *state, struct why *why)
{
    struct meta_file file;
    enum err err = ask_files_find(place, &file, why);

    err = err ? err : db_read_state(file.path, state, why);
    ask_files_forget(&file);
    return err;
}

static void ask_files_take_key(void *arg, const struct jsontree *row,
                               struct str bytes)
{
    (void)row;
    *(struct seal_key *)arg = seal_key_of(bytes);
}

enum err ask_read_seal_key(const char *place, int64_t id, struct seal_key *out,
                           struct why *why)
{
    enum err err;

    *out = (struct seal_key){0};
    if (!ask_is_remote(place) &&
        (id == 0 ||
         seal_key_read(disk_real(), place, id, out, NULL) == ERR_NONE)) {
        return ERR_NONE;
    }
    err = ask(place, STR_LIT("{\"verb\":\"backup.key\"}"), ask_files_take_key,
              out, why);
    if (!err && id != 0 && out->id != id) {
        err = why_set(why, ERR_DAMAGED,
                      "the sealing key has just changed: try again");
    }
    if (err || id == 0) {
        *out = (struct seal_key){0};
    }
    return err;
}
