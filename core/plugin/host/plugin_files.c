/* plugin_files.c - finds the source of a plugin, with what it requires.
 *
 * The list of files is the queue too: each is read for the names that it
 * requires, which are added at the end if they are not there yet. */
#include "plugin/host/plugin_files.h"

#include "base/text.h"
#include "plugin/lua/complaint.h"
#include "plugin/lua/lexer.h"
#include "plugin/lua/source.h"

#include <ctype.h>

enum { FILES_NAMES_MAX = 1000 }; /* of a folder, to find the nearest */

/* The names of plugins in folders. */
struct files_names {
    struct arena *arena;
    const char *items[FILES_NAMES_MAX];
    size_t count;
    struct str wanted;
    const char *misnamed; /* its file, with another extension; or NULL */
};

/* Whether the name is like "mine.LUA" or "mine.lua.txt". */
static bool files_is_misnamed(struct str name)
{
    const char *dot = name.len == 0 ? NULL : memchr(name.ptr, '.', name.len);
    size_t bytes = dot == NULL ? 0 : name.len - (size_t)(dot - name.ptr);

    return bytes >= 4 && strncasecmp(dot, ".lua", 4) == 0 &&
           !str_eq(str_sub(dot, bytes), STR_LIT(".lua"));
}

static enum err files_refuse_extension(struct str file, enum err err,
                                       struct why *why)
{
    return why_set(
        why, err,
        "the file of a plugin must end in .lua, in lower case: rename \"%.*s\"",
        STR_ARG(file));
}

static void files_add_name(void *arg, const char *name, bool is_folder)
{
    struct files_names *names = arg;
    size_t bytes = strlen(name);

    if (!is_folder && names->count < FILES_NAMES_MAX && bytes > 4 &&
        strcmp(name + bytes - 4, ".lua") == 0) {
        names->items[names->count++] =
            arena_str(names->arena, str_sub(name, bytes - 4)).ptr;
    } else if (!is_folder && files_is_misnamed(str_of(name)) &&
               str_eq(str_sub(name, strcspn(name, ".")), names->wanted)) {
        names->misnamed = arena_str(names->arena, str_of(name)).ptr;
    }
}

/* Says what is there in place of the plugin. */
static enum err files_not_found(struct disk *disk,
                                const struct plugin_folder *folders,
                                size_t folder_count, struct str name,
                                struct arena *arena, struct why *why)
{
    struct files_names *names = ARENA_NEW(arena, struct files_names);
    struct str where = STR_LIT("");
    const char *nearest;

    names->arena = arena;
    names->wanted = name;
    for (size_t i = 0; i < folder_count; i++) {
        bool is_there;

        for (size_t j = 0; j < folders[i].files_count; j++) {
            const char *file = folders[i].files[j].name.ptr;

            files_add_name(names, file, strchr(file, '/') != NULL);
        }
        if (folders[i].path == NULL) {
            continue;
        }
        is_there = disk_exists(disk, folders[i].path);
        where = arena_printf(arena, "%.*s%s%s%s", STR_ARG(where),
                             i == 0 ? "" : ", ", folders[i].path,
                             is_there ? "" : " (which does not exist)");
        if (is_there && disk_list(disk, folders[i].path, files_add_name, names,
                                  why) != ERR_NONE) {
            return ERR_DISK;
        }
    }
    if (names->misnamed != NULL) {
        return files_refuse_extension(str_of(names->misnamed), ERR_NOT_FOUND,
                                      why);
    }
    nearest = complaint_nearest(name, names->items, names->count);
    return why_set(why, ERR_NOT_FOUND,
                   nearest == NULL ? "no plugin \"%.*s\" in the folder %.*s%s"
                                   : "no plugin \"%.*s\" in the folder %.*s; "
                                     "did you mean \"%s\"?",
                   STR_ARG(name), STR_ARG(where),
                   nearest == NULL ? "" : nearest);
}

bool plugin_files_is_name(struct str name)
{
    for (size_t i = 0; i < name.len; i++) {
        if (!isalnum((unsigned char)name.ptr[i]) && name.ptr[i] != '-' &&
            name.ptr[i] != '_') {
            return false;
        }
    }
    return name.len > 0 && name.len <= 100;
}

struct str plugin_files_path_of(struct arena *arena, struct str module)
{
    struct str path = arena_printf(arena, "%.*s.lua", STR_ARG(module));
    char *at = (char *)(uintptr_t)path.ptr;
    size_t begin = 0;

    if (module.len < 5 || memcmp(module.ptr, "lib.", 4) != 0) {
        return STR_NULL;
    }
    for (size_t i = 0; i <= module.len; i++) {
        if (i == module.len || module.ptr[i] == '.') {
            if (!plugin_files_is_name(str_sub(module.ptr + begin, i - begin))) {
                return STR_NULL;
            }
            begin = i + 1;
            at[i] = i == module.len ? '.' : '/';
        }
    }
    return path;
}

/* The next text that is given to require(); false: there is no more. */
static bool files_next_module(struct lexer *lexer, struct str *module)
{
    while (lexer->kind != LEXER_END) {
        bool is_require = lexer_is_word(lexer, "require");

        lexer_next(lexer);
        if (is_require && lexer_is_sign(lexer, '(')) {
            lexer_next(lexer);
        }
        if (is_require && lexer->kind == LEXER_TEXT && !lexer->escaped) {
            *module = lexer->text;
            return true;
        }
    }
    return false;
}

static bool files_has(const struct plugin_files *files, struct str name)
{
    for (int32_t i = 0; i < files->count; i++) {
        if (str_eq(files->items[i].name, name)) {
            return true;
        }
    }
    return false;
}

/* Refuses a string that is not UTF-8, because it would silently differ from the
 * same word in a record. Comments may have any bytes. */
static enum err files_check_strings(const struct plugin_file *file,
                                    struct why *why)
{
    struct lexer lexer;

    lexer_init(&lexer, file->text);
    for (lexer_next(&lexer); lexer.kind != LEXER_END; lexer_next(&lexer)) {
        struct str token =
            str_sub(lexer.begin, (size_t)(lexer.at - lexer.begin));

        if (lexer.kind == LEXER_TEXT &&
            text_check_utf8(token, file->name, lexer.line, why)) {
            return ERR_INVALID;
        }
    }
    return ERR_NONE;
}

/* path: inside the folder. Errors: those of source_read(). */
static enum err files_read(struct disk *disk,
                           const struct plugin_folder *folder, struct str path,
                           struct arena *arena, struct str *out,
                           struct why *why)
{
    if (folder->path != NULL) {
        return source_read(
            disk,
            arena_printf(arena, "%s/%.*s", folder->path, STR_ARG(path)).ptr,
            PLUGIN_FILE_BYTES_MAX, arena, out, why);
    }
    for (size_t i = 0; i < folder->files_count; i++) {
        if (str_eq(folder->files[i].name, path)) {
            *out = arena_str(arena, folder->files[i].text);
            return ERR_NONE;
        }
    }
    return why_set(why, ERR_NOT_FOUND, "no such file");
}

/* Adds what the file at index requires. */
static enum err files_add_required(struct disk *disk,
                                   const struct plugin_folder *folder,
                                   int32_t index, struct arena *arena,
                                   struct plugin_files *files, struct why *why)
{
    const struct plugin_file *file = &files->items[index];
    struct lexer lexer;
    struct str module;

    lexer_init(&lexer, file->text);
    lexer_next(&lexer);
    while (files_next_module(&lexer, &module)) {
        struct str path = plugin_files_path_of(arena, module);
        struct plugin_file found = {.name = STR_NULL};
        enum err err;

        if (str_is_null(path)) {
            continue; /* the host refuses it, where it runs */
        }
        found.name =
            arena_printf(arena, "%s/%.*s", folder->name, STR_ARG(path));
        if (files_has(files, found.name)) {
            continue;
        }
        if (files->count == PLUGIN_FILES_MAX) {
            return why_set(why, ERR_LIMIT,
                           "%.*s:%d: a plugin has at most %d files",
                           STR_ARG(file->name), lexer.line, PLUGIN_FILES_MAX);
        }
        err = files_read(disk, folder, path, arena, &found.text, why);
        if (err) {
            return why_wrap(why, err, "%.*s:%d: require \"%.*s\": %.*s",
                            STR_ARG(file->name), lexer.line, STR_ARG(module),
                            STR_ARG(found.name));
        }
        files->items[files->count++] = found;
    }
    return ERR_NONE;
}

enum err plugin_files_of_text(struct disk *disk,
                              const struct plugin_folder *folder,
                              struct plugin_file text, struct arena *arena,
                              struct plugin_files *out, struct why *why)
{
    *out = (struct plugin_files){
        .items = arena_array(arena, PLUGIN_FILES_MAX, sizeof(out->items[0])),
        .count = 1};
    out->items[0] = text;
    for (int32_t i = 0; i < out->count; i++) {
        enum err err = files_check_strings(&out->items[i], why);

        err = err ? err : files_add_required(disk, folder, i, arena, out, why);
        if (err) {
            return err;
        }
    }
    return ERR_NONE;
}

enum err plugin_files_find(struct disk *disk,
                           const struct plugin_folder *folders,
                           size_t folder_count, struct str name,
                           struct arena *arena, struct plugin_files *out,
                           struct why *why)
{
    if (files_is_misnamed(name)) {
        return files_refuse_extension(name, ERR_INVALID, why);
    }
    if (!plugin_files_is_name(name)) {
        return why_set(
            why, ERR_INVALID,
            "\"%.*s\" is not the name of a plugin: write \"by-country\" "
            "for the file by-country.lua",
            STR_ARG(name));
    }
    for (size_t i = 0; i < folder_count; i++) {
        struct plugin_file file = {.name = arena_printf(arena, "%s/%.*s.lua",
                                                        folders[i].name,
                                                        STR_ARG(name))};
        enum err err = files_read(
            disk, &folders[i], arena_printf(arena, "%.*s.lua", STR_ARG(name)),
            arena, &file.text, why);

        if (err == ERR_NONE) {
            return plugin_files_of_text(disk, &folders[i], file, arena, out,
                                        why);
        }
        if (err != ERR_NOT_FOUND) {
            return why_wrap(why, err, "%.*s", STR_ARG(file.name));
        }
    }
    return files_not_found(disk, folders, folder_count, name, arena, why);
}

bool plugin_files_names_formats(struct str source)
{
    return lexer_has_path(source, "tm.protobuf") ||
           lexer_has_path(source, "tm.avro") ||
           lexer_has_path(source, "tm.msgpack.timestamp") ||
           lexer_has_path(source, "tm.msgpack.extension");
}

bool plugin_files_names_schemas(struct str source)
{
    return lexer_has_path(source, "tm.schema");
}
