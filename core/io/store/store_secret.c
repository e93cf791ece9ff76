/* store_secret.c - see store_secret.h. */
#include "io/store/store_secret.h"

#include "base/text.h"
#include "io/store/store_answer_core.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

enum { SECRET_FILE_BYTES_MAX = 1 << 20 };

/* Does not use io/loop/file.h, for the reason that store_folder.c gives. */
static enum err secret_read_file(const char *path, struct arena *arena,
                                 struct str *out, struct why *why)
{
    int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    struct stat info;
    ssize_t count = -1;
    int number;

    if (fd >= 0 && fstat(fd, &info) == 0) {
        size_t bytes = (size_t)MIN(info.st_size, (off_t)SECRET_FILE_BYTES_MAX);
        char *into = arena_alloc(arena, bytes);

        count = pread(fd, into, bytes, 0);
        *out = str_sub(into, (size_t)MAX(count, 0));
    }
    number = errno;
    if (fd >= 0) {
        (void)close(fd);
    }
    return count >= 0
               ? ERR_NONE
               : why_set(why, ERR_INVALID,
                         "could not read \"%s\": %s; correct the path or "
                         "the file's permissions",
                         path, strerror(number));
}

static struct str secret_clean(struct str raw, struct arena *arena)
{
    char *bytes = arena_raw(arena, TEXT_ROOM(raw.len) + TEXT_ROOM(0));
    struct text text = {.cr_ends_line = true};
    size_t count = text_decode(&text, raw.ptr, raw.len, bytes);

    count += text_decode_end(&text, bytes + count);
    while (count > 0 && (uint8_t)bytes[count - 1] <= ' ') {
        count--;
    }
    while (count > 0 && (uint8_t)bytes[0] <= ' ') {
        bytes++;
        count--;
    }
    return str_sub(bytes, count);
}

enum err store_secret_read(const char *reference,
                           const char *(*env)(const char *name),
                           struct arena *arena, const char **out,
                           struct why *why)
{
    struct str secret = str_of(reference);
    const char *origin = reference;

    if (strncmp(reference, "env:", strlen("env:")) == 0) {
        const char *name = reference + strlen("env:");

        secret = str_of(env == NULL ? getenv(name) : env(name));
        if (str_is_null(secret)) {
            return why_set(why, ERR_INVALID,
                           "the environment variable %s is not set: set it for "
                           "the broker",
                           name);
        }
    } else if (strncmp(reference, "file:", strlen("file:")) != 0) {
        origin = "the text";
    } else if (secret_read_file(reference + strlen("file:"), arena, &secret,
                                why)) {
        return ERR_INVALID;
    }
    secret = secret_clean(secret, arena);
    if (!store_answer_is_key(secret)) {
        return why_set(why, ERR_INVALID,
                       "%s %s: it must have only the key or the token, as one "
                       "word of ASCII",
                       origin, secret.len == 0 ? "is empty" : "is not valid");
    }
    *out = arena_str(arena, secret).ptr;
    return ERR_NONE;
}
