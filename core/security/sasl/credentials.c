/* credentials.c - see credentials.h. */
#include "security/sasl/credentials.h"

#include "base/mechanism.h"
#include "base/text.h"

#include <arpa/inet.h>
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

static struct str credentials_without_protocol(struct str text)
{
    const char *sign = memmem(text.ptr, text.len, "://", 3);

    return sign == NULL
               ? text
               : str_sub(sign + 3, text.len - (size_t)(sign + 3 - text.ptr));
}

enum err credentials_parse_server(struct str given, struct str *host,
                                  uint16_t *port, struct why *why)
{
    struct str text = credentials_without_protocol(given);
    const char *end = text.ptr + text.len;
    const char *colon = memrchr(text.ptr, ':', text.len);
    int64_t number = 9092;

    *host = text;
    if (colon != NULL && memchr(colon, ']', (size_t)(end - colon)) == NULL) {
        host->len = (size_t)(colon - text.ptr);
        if (!str_to_i64(str_sub(colon + 1, (size_t)(end - colon) - 1),
                        &number)) {
            number = 0;
        }
    }
    if (host->len >= 2 && host->ptr[0] == '[' &&
        host->ptr[host->len - 1] == ']') {
        *host = str_sub(host->ptr + 1, host->len - 2);
    }
    if (host->len == 0 || number < 1 || number > UINT16_MAX) {
        return why_set(why, ERR_INVALID,
                       "\"%.*s\" is not HOST:PORT, such as 127.0.0.1:9092",
                       STR_ARG(given));
    }
    *port = (uint16_t)number;
    return ERR_NONE;
}

static bool credentials_is_loopback(struct str host)
{
    char text[INET6_ADDRSTRLEN];
    uint8_t address[4];

    return str_copy(host, text, sizeof(text)) &&
           (strcmp(text, "localhost") == 0 || strcmp(text, "::1") == 0 ||
            (inet_pton(AF_INET, text, address) == 1 && address[0] == 127));
}

bool credentials_need_tls(const struct credentials *c)
{
    bool sends_secret = c->token_file != NULL ||
                        mechanism_find(str_of(c->mechanism)) == MECHANISM_PLAIN;

    return c->ca_file != NULL || c->cert_file != NULL ||
           (sends_secret && !c->allow_insecure);
}

enum err credentials_choose_tls(struct credentials *c, const char *servers,
                                struct why *why)
{
    bool guards_login = c->user != NULL && !c->allow_insecure &&
                        strcasestr(servers, "PLAINTEXT://") == NULL;
    enum err err;

    c->uses_tls |=
        credentials_need_tls(c) || strcasestr(servers, "SSL://") != NULL;
    do {
        size_t bytes = strcspn(servers, ", ");
        struct str host;
        uint16_t port;

        err = credentials_parse_server(str_sub(servers, bytes), &host, &port,
                                       why);
        c->uses_tls |= guards_login && !credentials_is_loopback(host);
        servers += bytes + strspn(servers + bytes, ", ");
    } while (!err && *servers != '\0');
    return err;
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

        err = credentials_read_variable(name,
                                        env == NULL ? getenv(name) : env(name),
                                        &scratch, &secret, why);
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
