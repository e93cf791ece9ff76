/* settings_secret.c - reads a secret from "env:NAME", from "file:PATH" or from
 * the setting itself. No complaint contains the secret. */
#include "config/settings/settings_take.h"

#include "base/mem.h"
#include "plugin/lua/evaluate.h"
#include "plugin/lua/secret_reference.h"
#include "config/settings/settings_sent.h"

#include <stdlib.h>

/* A recorded handshake lets an attacker try guesses offline. */
enum { SECRET_BYTES_MIN = 16, SECRET_BYTES_MAX = 4096 };

static struct str secret_from_env(struct settings_work *work,
                                  const struct setting_given *given,
                                  const char *name)
{
    const char *text = work->env(name);

    if (text == NULL) {
        complaint_add(&work->complaints, given->value->place, given->path,
                      "the environment variable %s is not set: set it to the "
                      "same secret on every node",
                      value_escape(work->complaints.arena, str_of(name)).ptr);
    }
    return str_of(text);
}

const char *settings_path_of(struct settings_work *work,
                             const struct setting_given *given,
                             const char *name)
{
    struct arena *arena = work->complaints.arena;
    const char *file = work->input->config_path;
    const char *slash = file == NULL ? NULL : strrchr(file, '/');
    const char *path = evaluate_home(arena, work->env, name);

    if (path == NULL) {
        return name;
    }
    if (slash == NULL || path[0] == '/' || given->source == SETTING_FROM_SET) {
        return path;
    }
    return arena_printf(arena, "%.*s/%s", (int)(slash - file), file, path).ptr;
}

/* Brokers run in other folders, so the cluster stores the whole path. A link at
 * its end stays, because tools replace such links to change a secret. */
static struct str secret_anchor_file(struct settings_work *work,
                                     struct str reference)
{
    const struct setting_given given = {.source = SETTING_FROM_FILE};
    struct arena *arena = work->complaints.arena;
    const char *path =
        settings_path_of(work, &given, reference.ptr + strlen("file:"));
    const char *slash = strrchr(path, '/');
    const char *name = slash == NULL ? path : slash + 1;
    char *folder = realpath(
        arena_printf(arena, "%.*s.", (int)(name - path), path).ptr, NULL);
    struct str whole = folder == NULL
                           ? arena_printf(arena, "file:%s", path)
                           : arena_printf(arena, "file:%s/%s", folder, name);

    free(folder);
    return whole;
}

void settings_secret_anchor(struct settings_work *work, struct value *value)
{
    if (value->kind == VALUE_SECRET && work->input->received == NULL &&
        strncmp(value->text.ptr, "file:", strlen("file:")) == 0 &&
        value->text.ptr[strlen("file:")] != '/') {
        value->text = secret_anchor_file(work, value->text);
    }
}

/* NULL: the list lacks it. */
static const struct settings_secret *
secret_find_written(const struct settings_secret *list, struct str written)
{
    while (list != NULL && !str_eq(list->written, written)) {
        list = list->next;
    }
    return list;
}

static void secret_take_option(struct settings_work *work, struct value *value)
{
    const struct settings_received *received = work->input->received;
    struct settings *out = work->out;
    const struct settings_secret *known = secret_find_written(
        received == NULL ? out->plugin_secrets : received->allowed,
        value->text);

    if (known != NULL) {
        value->text = known->where;
    } else if (received == NULL) {
        struct settings_secret *secret =
            ARENA_NEW(&out->arena, struct settings_secret);

        secret->written = arena_str(&out->arena, value->text);
        settings_secret_anchor(work, value);
        secret->where = arena_str(&out->arena, value->text);
        secret->next = out->plugin_secrets;
        out->plugin_secrets = secret;
    }
}

void settings_secret_take_options(struct settings_work *work,
                                  struct value *value)
{
    if (value->kind == VALUE_SECRET) {
        secret_take_option(work, value);
    }
    for (size_t i = 0; value_is_table(value) && i < value->table.count; i++) {
        settings_secret_take_options(work, &value->table.items[i]);
    }
}

enum err settings_allow_secrets(const struct settings_secret *allowed,
                                struct str options, struct why *why)
{
    struct arena arena = {0};
    enum err err = ERR_NONE;
    const char *where;

    while (!err && secret_next_reference(&options, &arena, &where) != NULL) {
        const struct settings_secret *at = allowed;

        where = where == NULL ? "" : where;
        while (at != NULL && !str_eq(at->where, str_of(where))) {
            at = at->next;
        }
        if (at == NULL) {
            err = why_set(why, ERR_DENIED,
                          "a plugin from another machine cannot use "
                          "secret(\"%.120s\"): first give it to a plugin in "
                          "the broker's own config and reload that, or apply "
                          "on the machine of a broker",
                          where);
        }
    }
    arena_reset(&arena);
    return err;
}

static struct str secret_from_file(struct settings_work *work,
                                   const struct setting_given *given,
                                   const char *name)
{
    struct arena *arena = work->complaints.arena;
    const char *path = settings_path_of(work, given, name);
    struct str text;
    struct why why;
    char *bytes;
    size_t count;

    if (disk_read_all(disk_real(), path, SECRET_BYTES_MAX, &bytes, &count,
                      &why)) {
        complaint_add(&work->complaints, given->value->place, given->path,
                      "%s; every node needs the same file (openssl rand -hex "
                      "32)",
                      value_escape(arena, str_of(why.text)).ptr);
        return STR_NULL;
    }
    text = arena_str(arena, str_sub(bytes, count));
    mem_free(bytes);
    return text;
}

static struct str secret_find(struct settings_work *work,
                              const struct setting_given *given)
{
    const struct value *value = given->value;

    if (value->kind == VALUE_MISSING) {
        return STR_NULL;
    }
    if (value->kind != VALUE_SECRET && value->kind != VALUE_TEXT) {
        complaint_add(&work->complaints, value->place, given->path,
                      "expected secret(\"env:NAME\") or secret(\"file:PATH\"), "
                      "got %s",
                      value_kind_name(value->kind));
        return STR_NULL;
    }
    if (strncmp(value->text.ptr, "env:", strlen("env:")) == 0) {
        return secret_from_env(work, given, value->text.ptr + strlen("env:"));
    }
    if (strncmp(value->text.ptr, "file:", strlen("file:")) == 0) {
        return secret_from_file(work, given, value->text.ptr + strlen("file:"));
    }
    return value->text;
}

struct str settings_secret_read(struct settings_work *work,
                                const struct setting_given *given)
{
    struct str text = secret_find(work, given);

    if (str_is_null(text)) {
        return STR_NULL;
    }
    if (text.len > SECRET_BYTES_MAX || take_trim(text).len < SECRET_BYTES_MIN) {
        complaint_add(&work->complaints, given->value->place, given->path,
                      "the secret must have %d to %d bytes: make one with "
                      "openssl rand -hex 32",
                      SECRET_BYTES_MIN, SECRET_BYTES_MAX);
        return STR_NULL;
    }
    return arena_str(&work->out->arena, take_trim(text));
}
