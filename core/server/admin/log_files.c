/* log_files.c - the verb log.files: lists and reads the files of a partition.
 *
 * `tidemark sql` uses it for partitions that its own broker does not hold. A
 * file or folder that is not there gives no row. */
#include "server/admin/live.h"

#include "base/members.h"
#include "io/loop/read_work.h"
#include <sys/stat.h>

enum { LOG_FILES_BYTES_MAX = 1 << 20 };

/* The reader thread owns the call's arena and stream while it works. */
struct log_files {
    struct admin_call *call;
    const char *path;
    bool is_file;
    uint64_t position;
    size_t bytes;
    struct json row; /* open, unless err is set */
    enum err err;
    struct why why;
    struct work work;
};

static void log_files_name(void *names, const char *name, bool is_folder)
{
    if (!is_folder) {
        JSON_ADD(names, JSON_WORD(NULL, name));
    }
}

static enum err log_files_list(struct log_files *job)
{
    struct json names;
    enum err err;

    job->row = JSON_BEGIN(job->call->out, JSON_NONE);
    names = jsonwrite_array(&job->row, "files");
    err = disk_list(disk_real(), job->path, log_files_name, &names, &job->why);
    jsonwrite_end(&names);
    if (err) {
        (void)fseeko(job->call->out, 0, SEEK_SET); /* takes the row back */
    }
    return err;
}

static enum err log_files_read(struct log_files *job)
{
    void *data = arena_raw(&job->call->arena, job->bytes);
    struct file *file = NULL;
    struct stat info = {0};
    size_t got = 0;
    enum err err =
        file_open(disk_real(), job->path, FILE_READ, &file, &job->why);

    if (!err && fstat(file->fd, &info) != 0) {
        err = why_set(&job->why, ERR_DISK, "could not stat \"%s\"", job->path);
    }
    if (!err) {
        err = file_read(file, job->position, data, job->bytes, &got, &job->why);
    }
    if (!err) {
        job->row = JSON_BEGIN(job->call->out, JSON_NUMBER("size", info.st_size),
                              JSON_NUMBER("inode", (int64_t)info.st_ino),
                              JSON_BASE64("base64", str_sub(data, got)));
    }
    file_close(file);
    return err;
}

static void log_files_run(struct work *work)
{
    struct log_files *job = container_of(work, struct log_files, work);

    job->err = job->is_file ? log_files_read(job) : log_files_list(job);
}

static void log_files_done(struct work *work)
{
    struct log_files *job = container_of(work, struct log_files, work);

    if (job->err == ERR_NONE) {
        admin_end_row(job->call, &job->row);
    } else if (job->err != ERR_NOT_FOUND) {
        admin_fail(job->call, "%s", job->why.text);
        return;
    }
    admin_done(job->call);
}

/* A member that cannot lead out of the folder of the logs. */
static struct str log_files_take_name(struct members *members, const char *name)
{
    struct str text = members_text(members, name);

    if (text.len == 0 || str_eq(text, STR_LIT("..")) ||
        memchr(text.ptr, '/', text.len) != NULL ||
        memchr(text.ptr, '\0', text.len) != NULL) {
        members_refuse(members, name, "a name, not a path");
        return STR_LIT("");
    }
    return text;
}

void log_files(struct admin_call *call)
{
    struct log_files *job = ARENA_NEW(&call->arena, struct log_files);
    struct members members = admin_members(call, &job->why);
    struct str folder = log_files_take_name(&members, "folder");
    struct str file = STR_LIT("");

    job->call = call;
    job->is_file = admin_member(call, "file") != NULL;
    if (job->is_file) {
        file = log_files_take_name(&members, "file");
        job->position =
            (uint64_t)members_number(&members, "position", 0, INT64_MAX / 2);
        job->bytes =
            (size_t)members_number(&members, "bytes", 1, LOG_FILES_BYTES_MAX);
    }
    if (members.err != ERR_NONE) {
        admin_fail(call, "%s", job->why.text);
        return;
    }
    job->path =
        arena_printf(&call->arena, "%s/log/%.*s/%.*s",
                     call->options->data_folder, STR_ARG(folder), STR_ARG(file))
            .ptr;
    job->work = (struct work){.run = log_files_run, .done = log_files_done};
    read_work_submit(&job->work);
}
