/* job_input.c - see job_input.h. */
#include "admin/job_input.h"

#include "base/jsonwrite.h"
#include "base/memtext.h"
#include "settings/settings.h"

#include <inttypes.h>

static void input_write_caller(const struct admin_call *call, FILE *out)
{
    const struct principal *principal = call->principal;

    jsonwrite_bytes(out, "principal", principal->name);
    fputs(",\"roles\":[", out);
    for (int32_t i = 0; i < principal->roles_count; i++) {
        fputs(i == 0 ? "" : ",", out);
        jsonwrite_text(out, principal->roles[i]);
    }
    fputs("],\"peer\":", out);
    jsonwrite_text(out, call->peer);
    fprintf(out, ",\"is_admin_socket\":%s",
            principal->is_admin_socket ? "true" : "false");
}

/* A plan loads plugins, so it needs their secrets. The job reads the files. */
static void input_write_secrets(const struct admin_options *options, FILE *out)
{
    const char *comma = "";

    fputs(",\"secrets\":[", out);
    for (const struct settings_secret *at =
             options->applied_settings(options->arg)->plugin_secrets;
         at != NULL; at = at->next) {
        const char *value = strncmp(at->where.ptr, "env:", strlen("env:")) == 0
                                ? getenv(at->where.ptr + strlen("env:"))
                                : NULL;

        fprintf(out, "%s{", comma);
        jsonwrite_bytes(out, "written", at->written);
        fputc(',', out);
        jsonwrite_bytes(out, "where", at->where);
        if (value != NULL) {
            fputc(',', out);
            jsonwrite_bytes(out, "value", str_of(value));
        }
        fputc('}', out);
        comma = ",";
    }
    fputc(']', out);
}

/* --- the words of a command --- */

struct input_words {
    FILE *out;
    struct arena *arena;
    const struct job_member *member;
    struct str option; /* "--dry-run" */
};

static void input_write_word(FILE *out, struct str word)
{
    fputc(',', out);
    jsonwrite_text(out, word);
}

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
    input_write_word(words->out, text);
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
            input_write_word(words->out, words->option);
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
                                FILE *out)
{
    for (const struct job_member *at = kind->members; at->name != NULL; at++) {
        struct input_words words = {out, members->arena, at, STR_NULL};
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
                                  const struct job_kind *kind, FILE *out,
                                  struct why *why)
{
    struct members members = admin_members(call, why);

    (void)members_find(&members, "verb");
    (void)members_find(&members, "timeout_ms");
    fputs(",\"words\":[\"tidemark\"", out);
    for (const char *at = kind->command; at != NULL && *at != '\0';) {
        size_t bytes = strcspn(at, " ");

        input_write_word(out, str_sub(at, bytes));
        at += bytes + strspn(at + bytes, " ");
    }
    input_write_word(out, arena_printf(&call->arena, "--data=%s",
                                       call->options->data_folder));
    input_write_members(kind, &members, false, out);
    input_write_word(out, STR_LIT("--"));
    input_write_members(kind, &members, true, out);
    fputc(']', out);
    members_end(&members);
    return members.err;
}

enum err job_input_write(struct admin_call *call, const struct job_kind *kind,
                         struct str *input, struct why *why)
{
    struct memtext text;
    FILE *out = memtext_open(&text);
    enum err err = ERR_NONE;

    fputc('{', out);
    jsonwrite_bytes(out, "data_folder", str_of(call->options->data_folder));
    fputc(',', out);
    input_write_caller(call, out);
    fprintf(out, ",\"is_long\":%s,\"has_low_priority\":%s",
            kind->is_long ? "true" : "false",
            kind->has_low_priority ? "true" : "false");
    if (kind->gets_secrets) {
        input_write_secrets(call->options, out);
    }
    if (kind->members != NULL) {
        err = input_write_words(call, kind, out, why);
    }
    fputs(",\"request\":", out);
    jsonwrite_tree(out, call->request);
    fputc('}', out);
    *input = arena_str(&call->arena, memtext_get(&text));
    memtext_free(&text);
    return err;
}
