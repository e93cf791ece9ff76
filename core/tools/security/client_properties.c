/* client_properties.c - see client_properties.h. */
#include "tools/security/client_properties.h"

#include "base/jsonscan.h"
#include "base/map.h"
#include "base/mem.h"
#include "base/text.h"
#include "io/loop/file.h"

#include <strings.h>

#define BLANKS " \t\f"

enum { PROPERTIES_BYTES_MAX = 1 << 20 };

static const struct {
    const char *key;
    const char *option;
} properties_options[] = {
    {"bootstrap.servers", "server"},
    {"sasl.mechanism", "mechanism"},
    {"sasl.mechanisms", "mechanism"},
    {"sasl.username", "user"},
    {"ssl.ca.location", "ca"},
    {"ssl.truststore.location", "ca"},
    {"ssl.certificate.location", "cert"},
    {"ssl.keystore.location", "cert"},
    {"ssl.key.location", "key"},
};

/* Takes a line off *rest, in place. A backslash at its end continues it. */
static char *properties_take_line(char **rest)
{
    char *line = *rest + strspn(*rest, BLANKS);
    bool is_comment = line[0] == '#' || line[0] == '!';
    char *from = line;
    char *to = line;

    while (*from != '\0' && *from != '\n') {
        if (from[0] == '\\' && from[1] == '\n' && !is_comment) {
            from += 2 + strspn(from + 2, BLANKS);
            continue;
        }
        if (from[0] == '\\' && from[1] == '\\') {
            *to++ = *from++;
        }
        *to++ = *from++;
    }
    *rest = from + (*from != '\0');
    while (to > line && (is_comment || strchr(BLANKS, to[-1]) != NULL)) {
        to--;
    }
    *to = '\0';
    return line;
}

/* Undoes Java's escapes, up to the character `end`. *text moves to that. */
static char *properties_unescape(const char **text, char end,
                                 struct arena *arena)
{
    const char *from = *text;
    char *out;
    char *to;

    while (**text != '\0' && **text != end) {
        *text += 1 + ((*text)[0] == '\\' && (*text)[1] != '\0');
    }
    out = to = arena_alloc(arena, (size_t)(*text - from) + 1);
    while (from < *text) {
        size_t units = 0; /* bytes of \uXXXX in a row */

        while (from[units] == '\\' && from[units + 1] == 'u' &&
               strspn(from + units + 2, "0123456789abcdefABCDEF") >= 4) {
            units += 6;
        }
        if (units > 0) {
            to += jsonscan_unescape(str_sub(from, units), to);
            from += units;
        } else {
            from += from[0] == '\\' && from[1] != '\0';
            *to++ = *from++;
        }
    }
    return out;
}

/* Stores `username="ada"` as librdkafka's sasl.username, and so on. */
static void properties_take_jaas(struct map *values, const char *escaped,
                                 struct arena *arena)
{
    const char *at = properties_unescape(&escaped, '\0', arena);

    while (*(at += strspn(at, BLANKS ";")) != '\0') {
        struct str name = str_sub(at, strcspn(at, BLANKS "=;"));
        char *value;

        at += name.len + strspn(at + name.len, BLANKS);
        if (*at != '=') {
            continue;
        }
        at += 1 + strspn(at + 1, BLANKS);
        if (*at == '"' || *at == '\'') {
            char quote = *at++;

            value = properties_unescape(&at, quote, arena);
            at += *at != '\0';
        } else {
            value = properties_unescape(&at, ' ', arena);
            value[strcspn(value, ";")] = '\0';
        }
        (void)map_put(values, arena_printf(arena, "sasl.%.*s", STR_ARG(name)),
                      value);
    }
}

static void properties_parse(char *rest, struct map *values,
                             struct arena *arena)
{
    while (*rest != '\0') {
        char *line = properties_take_line(&rest);
        struct str key = str_sub(line, strcspn(line, BLANKS "=:"));
        char *value = line + key.len + strspn(line + key.len, BLANKS);
        const char *escaped;

        value += *value == '=' || *value == ':';
        escaped = value += strspn(value, BLANKS);
        if (str_eq(key, STR_LIT("sasl.jaas.config"))) {
            properties_take_jaas(values, value, arena);
        } else if (*value != '\0') {
            /* librdkafka has no escapes. */
            bool is_raw = strncmp(line, "sasl.", strlen("sasl.")) == 0;

            (void)map_put(values, key,
                          is_raw ? value
                                 : properties_unescape(&escaped, '\0', arena));
        }
    }
}

static void properties_give(struct args *args, const char *name,
                            const char *value)
{
    const struct args_option *option = args->command->options;

    if (value != NULL && !args_has(args, name)) {
        while (strcmp(option->name, name) != 0) {
            option++;
        }
        args->given[args->given_count++] = (struct args_given){option, value};
    }
}

static enum err properties_to_options(const struct map *values,
                                      struct args *args, struct why *why)
{
    const char *protocol = map_find(values, STR_LIT("security.protocol"));
    const char *store = map_find(values, STR_LIT("ssl.truststore.type"));
    size_t count = args->given_count;

    if (map_find(values, STR_LIT("ssl.truststore.location")) != NULL &&
        (store == NULL || strcasecmp(store, "PEM") != 0) &&
        !args_has(args, "ca")) {
        return why_set(
            why, ERR_INVALID,
            "ssl.truststore.type is not PEM, without quotes: export its CA "
            "with `keytool -exportcert -rfc`, and add --ca FILE");
    }
    args->given = memcpy(
        arena_array(args->arena, count + ARRAY_COUNT(properties_options) + 1,
                    sizeof(*args->given)),
        args->given, count * sizeof(*args->given));
    for (size_t i = 0; i < ARRAY_COUNT(properties_options); i++) {
        properties_give(args, properties_options[i].option,
                        map_find(values, str_of(properties_options[i].key)));
    }
    if (args_has(args, "mechanism") && !args_has(args, "user")) {
        return why_set(why, ERR_INVALID,
                       "sasl.jaas.config or sasl.username names no user: look "
                       "for odd blanks or quotes, or add --user");
    }
    if (protocol != NULL && !args_has(args, "tls") &&
        !args_has(args, "no-tls")) {
        properties_give(
            args, strcasestr(protocol, "PLAINTEXT") != NULL ? "no-tls" : "tls",
            "");
    }
    return ERR_NONE;
}

enum err client_properties_read(const char *path, struct args *args,
                                const char **password, struct why *why)
{
    struct text form = {.cr_ends_line = true};
    struct map values = {0};
    char *bytes;
    size_t count;
    enum err err = disk_read_all(disk_real(), path, PROPERTIES_BYTES_MAX,
                                 &bytes, &count, why);
    char *text;

    if (err) {
        return err;
    }
    text = arena_alloc(args->arena, TEXT_ROOM(count) + TEXT_ROOM(0) + 1);
    count = text_decode(&form, bytes, count, text);
    text[count + text_decode_end(&form, text + count)] = '\0';
    mem_free(bytes);
    properties_parse(text, &values, args->arena);
    *password = map_find(&values, STR_LIT("sasl.password"));
    err = *password != NULL && !text_is_utf8(str_of(*password))
              ? why_set(why, ERR_INVALID,
                        "the password is not UTF-8: save the file as UTF-8")
              : properties_to_options(&values, args, why);
    map_fini(&values);
    return err ? why_wrap(why, err, "%s", path) : ERR_NONE;
}
