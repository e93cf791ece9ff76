/* job_input.c - see job_input.h. */
#include "server/admin/job_input.h"

#include "base/jsonwrite.h"
#include "base/memtext.h"
#include "config/settings/settings.h"
#include "wire/own_clients.h"

#include <inttypes.h>

/* A plan loads plugins, so it needs their secrets. The job reads the files. */
static void input_write_secrets(const struct admin_options *options,
                                struct json *input)
{
    struct json secrets = jsonwrite_array(input, "secrets");

    for (const struct settings_secret *at =
             options->applied_settings(options->arg)->plugin_secrets;
         at != NULL; at = at->next) {
        const char *value = strncmp(at->where.ptr, "env:", strlen("env:")) == 0
                                ? getenv(at->where.ptr + strlen("env:"))
                                : NULL;

        JSON_ADD(
            &secrets,
            JSON_OBJECT(NULL, JSON_BYTES("written", at->written),
                        JSON_BYTES("where", at->where),
                        JSON_OPTIONAL(JSON_BYTES("value", str_of(value)))));
    }
    jsonwrite_end(&secrets);
}

/* --- the words of a command --- */

struct input_words {
    struct json *list;
    struct arena *arena;
    const struct job_member *member;
    struct str option; /* "--dry-run" */
};

/* False: the value cannot be a word. */
static bool input_write_value(const struct input_words *words,
                              const struct jsontree *value, struct str key)
{
    struct str text = value->text;

    if (value->kind == JSONTREE_WHOLE) {
        text = arena_printf(words->arena, "%" PRId64, value->whole);
    } else if (value->kind != JSONTREE_TEXT ||
               (text.len > 0 && memchr(text.ptr, '\0', text.len) != NULL)) {
        return false;
    }
    if (!str_is_null(key)) {
        text = arena_printf(words->arena, "%.*s=%.*s", STR_ARG(key),
                            STR_ARG(text));
    }
    if (words->member->use != JOB_OPERAND) {
        text = arena_printf(words->arena, "%.*s=%.*s", STR_ARG(words->option),
                            STR_ARG(text));
    }
    JSON_ADD(words->list, JSON_TEXT(NULL, text));
    return true;
}

/* Returns what was expected instead; NULL: the value is right. */
static const char *input_write_member(const struct input_words *words,
                                      const struct jsontree *value)
{
    enum job_use use = words->member->use;
    bool is_valid = true;

    if (use == JOB_FLAG) {
        if (value->kind == JSONTREE_BOOL && value->whole != 0) {
            JSON_ADD(words->list, JSON_TEXT(NULL, words->option));
        }
        return value->kind == JSONTREE_BOOL ? NULL : "true or false";
    }
    if (use == JOB_OPTIONS &&
        (value->kind == JSONTREE_ARRAY || value->kind == JSONTREE_OBJECT)) {
        for (const struct jsontree *at = value->first; is_valid && at != NULL;
             at = at->next) {
            is_valid = input_write_value(words, at, at->name);
        }
        return is_valid ? NULL : "only texts without NUL, and whole numbers";
    }
    return use == JOB_OWN || input_write_value(words, value, STR_NULL)
               ? NULL
               : "a text without NUL, or a whole number";
}

/* Writes either the operands or the options. */
static void input_write_members(const struct job_kind *kind,
                                struct members *members, bool operands,
                                struct json *list)
{
    for (const struct job_member *at = kind->members; at->name != NULL; at++) {
        struct input_words words = {list, members->arena, at, STR_NULL};
        const struct jsontree *value = (at->use == JOB_OPERAND) == operands
                                           ? members_find(members, at->name)
                                           : NULL;
        const char *expected;
        char *option;

        if (value == NULL || value->kind == JSONTREE_NULL) {
            continue;
        }
        option = arena_alloc(members->arena, strlen(at->name) + sizeof("--"));
        option[0] = option[1] = '-';
        for (size_t i = 0; at->name[i] != '\0'; i++) {
            option[i + 2] = (char)(at->name[i] == '_' ? '-' : at->name[i]);
        }
        words.option = str_of(option);
        expected = input_write_member(&words, value);
        if (expected != NULL) {
            members_refuse(members, at->name, expected);
        }
    }
}

/* Each value is joined to its option, and "--" stands before the operands. So
 * no text of a caller can become an option. */
static enum err input_write_words(struct admin_call *call,
                                  const struct job_kind *kind,
                                  struct json *input, struct why *why)
{
    struct members members = admin_members(call, why);
    struct json list = jsonwrite_array(input, "words");

    (void)members_find(&members, "verb");
    (void)members_find(&members, "timeout_ms");
    JSON_ADD(&list, JSON_WORD(NULL, "tidemark"));
    for (const char *at = kind->command; at != NULL && *at != '\0';) {
        size_t bytes = strcspn(at, " ");

        JSON_ADD(&list, JSON_TEXT(NULL, str_sub(at, bytes)));
        at += bytes + strspn(at + bytes, " ");
    }
    JSON_ADD(&list, JSON_TEXT(NULL, arena_printf(&call->arena, "--data=%s",
                                                 call->options->data_folder)));
    input_write_members(kind, &members, false, &list);
    JSON_ADD(&list, JSON_WORD(NULL, "--"));
    input_write_members(kind, &members, true, &list);
    jsonwrite_end(&list);
    members_end(&members);
    return members.err;
}

enum err job_input_write(struct admin_call *call, const struct job_kind *kind,
                         struct str *input, struct why *why)
{
    const struct principal *principal = call->principal;
    struct memtext text;
    struct json object = JSON_BEGIN(
        memtext_open(&text),
        JSON_BYTES("data_folder", str_of(call->options->data_folder)),
        JSON_BYTES("principal", principal->name),
        JSON_TEXTS("roles", principal->roles, principal->roles_count),
        JSON_TEXT("peer", call->peer),
        JSON_BOOL("is_admin_socket", principal->is_admin_socket),
        JSON_BOOL("is_long", kind->is_long),
        JSON_BOOL("is_console", call->origin == ADMIN_FROM_CONSOLE));
    enum err err = ERR_NONE;

    /* Plugins and quotas must treat records as those of the command line. */
    if (call->origin == ADMIN_FROM_CONSOLE &&
        (call->verb->right & ADMIN_CONSOLE_CHANGES) != 0 &&
        kind->on_topic != ACL_WRITE) {
        JSON_ADD(&object, JSON_WORD("client_id", OWN_CLIENT_CONSOLE));
    }
    if (kind->gets_secrets) {
        input_write_secrets(call->options, &object);
    }
    if (kind->members != NULL) {
        err = input_write_words(call, kind, &object, why);
    }
    JSON_ADD(&object, JSON_TREE("request", call->request));
    jsonwrite_end(&object);
    *input = arena_str(&call->arena, memtext_get(&text));
    memtext_free(&text);
    return err;
}
