/* credentials.c - see credentials.h. */
#include "security/sasl/credentials.h"

#include "base/text.h"

#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

enum { CREDENTIALS_FILE_BYTES_MAX = 64 << 10 }; /* tokens can be long */

bool credentials_use_tls(const struct credentials *credentials)
{
    return credentials != NULL && credentials->uses_tls;
}

bool credentials_use_sasl(const struct credentials *credentials)
{
    return credentials != NULL &&
           (credentials->user != NULL || credentials->token_file != NULL);
}

/* Uses stdio, because the file may be a pipe, which has no size. */
static enum err credentials_read_file(const char *path, struct arena *arena,
                                      struct str *out, struct why *why)
{
    bool is_stdin = strcmp(path, "-") == 0;
    FILE *file = is_stdin ? stdin : fopen(path, "re");
    char *bytes = arena_raw(arena, CREDENTIALS_FILE_BYTES_MAX + 1);
    int error = errno;

    if (file != NULL) {
        *out = str_sub(bytes,
                       fread(bytes, 1, CREDENTIALS_FILE_BYTES_MAX + 1, file));
        error = ferror(file) ? errno : 0;
    }
    if (file != NULL && !is_stdin) {
        fclose(file);
    }
    if (file == NULL || error != 0) {
        return why_set(why, ERR_INVALID, "cannot read \"%s\": %s", path,
                       strerror(error));
    }
    if (out->len > CREDENTIALS_FILE_BYTES_MAX) {
        return why_set(why, ERR_INVALID,
                       "\"%s\" is too long for a password or a token", path);
    }
    return ERR_NONE;
}

struct str credentials_clean(struct str raw, struct arena *arena)
{
    char *bytes = arena_raw(arena, TEXT_ROOM(raw.len) + TEXT_ROOM(0));
    struct text text = {.cr_ends_line = true};
    size_t count = text_decode(&text, raw.ptr, raw.len, bytes);

    count += text_decode_end(&text, bytes + count);
    while (count > 0 && isspace((unsigned char)bytes[count - 1])) {
        count--;
    }
    while (count > 0 && isspace((unsigned char)bytes[0])) {
        bytes++;
        count--;
    }
    return str_sub(bytes, count);
}

enum err credentials_read_secret(const char *path, struct arena *arena,
                                 const char **out, struct why *why)
{
    struct str secret = STR_LIT("");
    enum err err = credentials_read_file(path, arena, &secret, why);

    if (err) {
        return err;
    }
    secret = credentials_clean(secret, arena);
    if (secret.len == 0) {
        return why_set(why, ERR_INVALID, "\"%s\" is empty", path);
    }
    if (memchr(secret.ptr, '\n', secret.len) != NULL ||
        memchr(secret.ptr, '\0', secret.len) != NULL || !text_is_utf8(secret)) {
        return why_set(why, ERR_INVALID,
                       "\"%s\" must contain only the password or the token, "
                       "as one line of UTF-8 text",
                       path);
    }
    *out = arena_str(arena, secret).ptr;
    return ERR_NONE;
}

static enum err credentials_read_variable(const char *name, const char *value,
                                          struct arena *arena, const char **out,
                                          struct why *why)
{
    struct str secret =
        credentials_clean(str_of(value == NULL ? "" : value), arena);

    if (secret.len == 0) {
        return why_set(why, ERR_INVALID,
                       "the environment variable %s is %s: set it to the "
                       "password",
                       name, value == NULL ? "not set" : "empty");
    }
    *out = arena_str(arena, secret).ptr;
    return ERR_NONE;
}

enum err credentials_resolve(const char *reference,
                             const char *(*env)(const char *name),
                             struct arena *arena, struct str *out,
                             struct why *why)
{
    struct arena scratch = {0};
    const char *secret = NULL;
    enum err err;

    if (strncmp(reference, "env:", strlen("env:")) == 0) {
        const char *name = reference + strlen("env:");

        err = credentials_read_variable(
            name, env == NULL ? getenv(name) : env(name), &scratch, &secret,
            why);
    } else if (strncmp(reference, "file:", strlen("file:")) == 0) {
        err = credentials_read_secret(reference + strlen("file:"), &scratch,
                                      &secret, why);
    } else {
        err = why_set(why, ERR_INVALID, "expected env:NAME or file:PATH");
    }
    *out = arena_str(arena, str_of(secret));
    arena_reset(&scratch);
    return err;
}
