/* kit_sent.c - a plugin that the caller of a verb has sent as text. */
#include "tools/plugin/kit_sent.h"

#include "base/members.h"
#include "base/jsonwrite.h"
#include "base/mem.h"
#include "base/memtext.h"
#include "plugin/host/plugin_shipped.h"
#include "plugin/host/review.h"
#include "plugin/host/slips.h"
#include "plugin/lua/secret_reference.h"

static bool kit_sent_is_file(const struct jsontree *text)
{
    return text->kind == JSONTREE_TEXT &&
           text->text.len <= PLUGIN_FILE_BYTES_MAX;
}

/* The folder in which require() searches. */
static enum err kit_sent_read_folder(struct kit *kit,
                                     const struct jsontree *list,
                                     struct plugin_folder *out, struct why *why)
{
    struct plugin_file *files;

    if (list->kind == JSONTREE_NULL) {
        *out = plugin_shipped_folder(&kit->arena);
        return ERR_NONE;
    }
    if (list->kind != JSONTREE_ARRAY ||
        members_count(list) >= PLUGIN_FILES_MAX) {
        return why_set(why, ERR_INVALID,
                       "files: expected a list of at most %d files",
                       PLUGIN_FILES_MAX - 1);
    }
    files = arena_array(&kit->arena, members_count(list), sizeof(*files));
    *out = (struct plugin_folder){.name = "plugins", .files = files};
    for (const struct jsontree *at = list->first; at != NULL; at = at->next) {
        const struct jsontree *name = jsontree_member(at, "name");
        const struct jsontree *text = jsontree_member(at, "text");

        if (name->kind != JSONTREE_TEXT || !kit_sent_is_file(text)) {
            return why_set(why, ERR_INVALID,
                           "files: each file needs a \"name\", and a \"text\" "
                           "of at most %d KiB",
                           PLUGIN_FILE_BYTES_MAX >> 10);
        }
        files[out->files_count++] =
            (struct plugin_file){name->text, text->text};
    }
    return ERR_NONE;
}

static enum err kit_sent_read_files(struct kit *kit,
                                    const struct jsontree *request,
                                    struct why *why)
{
    const struct jsontree *name = jsontree_member(request, "name");
    const struct jsontree *source = jsontree_member(request, "source");
    struct plugin_folder folder;
    struct plugin_file file;

    kit->name =
        name->kind == JSONTREE_NULL ? STR_LIT("playground") : name->text;
    if (!plugin_files_is_name(kit->name)) {
        return why_set(why, ERR_INVALID,
                       "name: expected up to 100 letters, digits, \"-\" and "
                       "\"_\", such as \"by-country\"");
    }
    if (!kit_sent_is_file(source)) {
        return why_set(why, ERR_INVALID,
                       "source: expected a Lua text of at most %d KiB",
                       PLUGIN_FILE_BYTES_MAX >> 10);
    }
    if (kit_sent_read_folder(kit, jsontree_member(request, "files"), &folder,
                             why)) {
        return ERR_INVALID;
    }
    file = (struct plugin_file){
        arena_printf(&kit->arena, "plugins/%.*s.lua", STR_ARG(kit->name)),
        source->text};
    return plugin_files_of_text(disk_real(), &folder, file, &kit->arena,
                                &kit->files, why);
}

static enum err kit_sent_read_options(struct kit *kit,
                                      const struct jsontree *given,
                                      struct str *out, struct why *why)
{
    struct jsontree *tree;
    struct memtext text;
    const char *where;
    struct str rest;

    if (given->kind == JSONTREE_TEXT) {
        *out = given->text;
    } else if (given->kind == JSONTREE_NULL) {
        *out = STR_LIT("{}");
    } else {
        struct json bare = jsonwrite_bare(memtext_open(&text));

        JSON_ADD(&bare, JSON_TREE(NULL, given));
        *out = arena_str(&kit->arena, memtext_get(&text));
        memtext_free(&text);
    }
    if (jsontree_parse(*out, &kit->arena, &tree, why)) {
        return why_wrap(why, ERR_INVALID, "options");
    }
    if (tree->kind != JSONTREE_OBJECT) {
        return why_set(why, ERR_INVALID,
                       "options: expected a JSON object, such as "
                       "{\"field\":\"country\"}");
    }
    rest = *out;
    if (secret_next_reference(&rest, &kit->arena, &where) != NULL) {
        return why_set(why, ERR_INVALID,
                       "options: the broker reads no secret for a plugin that "
                       "is not attached: write a text in its place");
    }
    return ERR_NONE;
}

static void kit_sent_write_manifest(struct json *row,
                                    const struct plugin_manifest *manifest)
{
    struct json hooks;

    JSON_ADD(row, JSON_TEXT("kind", manifest->kind));
    hooks = jsonwrite_array(row, "hooks");
    for (enum plugin_hook hook = 0; hook < PLUGIN_HOOKS; hook++) {
        if ((manifest->hooks & PLUGIN_BIT(hook)) != 0) {
            JSON_ADD(&hooks, JSON_WORD(NULL, plugin_hook_name(hook)));
        }
    }
    jsonwrite_end(&hooks);
    JSON_ADD(row, JSON_BOOL("views_only", manifest->is_for_views));
}

enum err kit_sent_open(struct kit *kit, const struct jsontree *request,
                       int32_t partitions, struct why *why)
{
    struct complaints warnings = {.arena = &kit->arena};
    struct str options = STR_NULL;
    enum err err = kit_sent_read_files(kit, request, why);
    struct json row;
    char *warned;

    kit->is_sent = true;
    err = err ? err
              : kit_sent_read_options(kit, jsontree_member(request, "options"),
                                      &options, why);
    err = err ? err : kit_load(kit, options, partitions, why);
    err = err ? err : plugin_open(kit->program, &kit->plugin, why);
    row = JSON_BEGIN(stdout, JSON_BOOL("good", !err));
    if (!err) {
        review_program(kit->program, &warnings, &warnings);
        slips_find(kit->program, &warnings, &warnings);
        kit_sent_write_manifest(&row, plugin_program_manifest(kit->program));
    }
    warned = complaint_report(&warnings);
    kit_write_faults(&row, "errors", err ? kit_report(kit, why) : STR_LIT(""));
    kit_write_faults(&row, "warnings", str_of(warned));
    jsonwrite_end_row(&row);
    mem_free(warned);
    return err;
}
