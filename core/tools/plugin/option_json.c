/* option_json.c - options of a plugin, as a command line gives them.
 *
 * An object is written from all options that begin with its name: the first of
 * them opens it, the others are found behind it and skipped later. */
#include "base/mem.h"
#include "base/memtext.h"
#include "base/text.h"
#include "tools/plugin/option_json.h"
#include "plugin/lua/data_file.h"
#include <sys/stat.h>

enum { OPTION_DEPTH_MAX = 8, OPTION_COUNT_MAX = 1000 };

struct option {
    struct str name; /* what is left of "regions.eu" at this depth */
    struct str value;
};

/* Whether text is one JSON value and nothing else. */
static bool option_is_json(struct str text, struct jsonscan_value *value)
{
    struct jsonscan scan = {.at = text.ptr, .end = text.ptr + text.len};

    return jsonscan_read(&scan, value) && jsonscan_ends(&scan);
}

/* "0,1": only numbers, with commas between them. */
static bool option_is_numbers(struct arena *arena, struct str text,
                              struct str *list)
{
    struct jsonscan_value value;
    struct jsonscan scan;
    bool only_numbers = true;

    *list = arena_printf(arena, "[%.*s]", STR_ARG(text));
    if (memchr(text.ptr, ',', text.len) == NULL ||
        !option_is_json(*list, &value)) {
        return false;
    }
    scan = (struct jsonscan){.at = list->ptr, .end = list->ptr + list->len};
    while (jsonscan_next(&scan, NULL, &value)) {
        only_numbers = only_numbers && value.kind == JSONSCAN_NUMBER;
    }
    return only_numbers;
}

/* Whether the value is "@FILE". Other values, such as "@timestamp", are text.
 */
static bool option_is_file(struct str value)
{
    struct stat file;

    return value.ptr[0] == '@' && stat(value.ptr + 1, &file) == 0 &&
           S_ISREG(file.st_mode);
}

static enum err option_write_file(struct json *out, struct str name,
                                  struct arena *arena, const char *path,
                                  struct why *why)
{
    struct data_file file;

    if (data_file_read(disk_real(), path, arena, &file, why)) {
        return ERR_INVALID;
    }
    if (file.is_binary) {
        JSON_ADD(out, JSON_OBJECT(name, JSON_TEXT(DATA_FILE_BYTES, file.text)));
    } else {
        JSON_ADD(out, JSON_TEXT(name, file.text));
    }
    return ERR_NONE;
}

static enum err option_refuse_json(struct str value, struct why *why)
{
    struct jsonscan scan = {.at = value.ptr, .end = value.ptr + value.len};
    struct jsonscan_value scanned;

    if (memchr(value.ptr, '\n', value.len) == NULL) {
        return why_set(why, ERR_INVALID,
                       "the value %.400s begins like JSON, but is not JSON",
                       value.ptr);
    }
    (void)(jsonscan_read(&scan, &scanned) && jsonscan_ends(&scan));
    return why_set(why, ERR_INVALID,
                   "the value begins like JSON, but is not JSON at line %d",
                   text_line_at(value, (size_t)(scan.at - value.ptr)));
}

static enum err option_write_value(struct json *out, struct str name,
                                   struct arena *arena, struct str value,
                                   struct why *why)
{
    struct jsonscan_value scanned;
    struct str list;

    if (option_is_file(value)) {
        return option_write_file(out, name, arena, value.ptr + 1, why);
    }
    if (option_is_json(value, &scanned)) {
        if (text_check_utf8(value, STR_LIT("the JSON"), 1, why)) {
            return ERR_INVALID;
        }
        JSON_ADD(out, JSON_RAW(name, value));
    } else if (option_is_numbers(arena, value, &list)) {
        JSON_ADD(out, JSON_RAW(name, list));
    } else if (value.len > 0 && strchr("[{\"", value.ptr[0]) != NULL) {
        return option_refuse_json(value, why);
    } else {
        if (value.len > 1 && value.ptr[0] == '@') {
            fprintf(stderr,
                    "warning: --option: there is no file \"%s\", so the plugin "
                    "gets the text \"%s\"; if you mean that, write "
                    "NAME='\"%s\"'\n",
                    value.ptr + 1, value.ptr, value.ptr);
        }
        JSON_ADD(out, JSON_TEXT(name, value));
    }
    return ERR_NONE;
}

/* The name up to its first dot. */
static struct str option_head(const struct option *option)
{
    const char *dot = memchr(option->name.ptr, '.', option->name.len);

    return dot == NULL
               ? option->name
               : str_sub(option->name.ptr, (size_t)(dot - option->name.ptr));
}

static enum err option_write(struct json *outer, const char *name,
                             struct arena *arena, const struct option *options,
                             size_t count, int depth, struct why *why);

/* The member that options[at] begins. */
static enum err option_write_member(struct json *out, struct arena *arena,
                                    const struct option *options, size_t count,
                                    size_t at, int depth, struct why *why)
{
    struct option *inner = arena_array(arena, count, sizeof(*inner));
    struct str head = option_head(&options[at]);
    size_t inner_count = 0;
    size_t values = 0;

    if (head.len == 0) {
        return why_set(why, ERR_INVALID, "a part of the name is empty");
    }
    for (size_t i = at; i < count; i++) {
        if (str_eq(option_head(&options[i]), head)) {
            size_t skipped = MIN(head.len + 1, options[i].name.len);

            values += options[i].name.len == head.len;
            inner[inner_count].value = options[i].value;
            inner[inner_count++].name = str_sub(options[i].name.ptr + skipped,
                                                options[i].name.len - skipped);
        }
    }
    if (values > 0 && inner_count > 1) {
        return why_set(why, ERR_INVALID, "\"%.*s\" is given twice",
                       STR_ARG(head));
    }
    return values > 0
               ? option_write_value(out, head, arena, options[at].value, why)
               : option_write(out, arena_str(arena, head).ptr, arena, inner,
                              inner_count, depth + 1, why);
}

static enum err option_write(struct json *outer, const char *name,
                             struct arena *arena, const struct option *options,
                             size_t count, int depth, struct why *why)
{
    struct json object;
    enum err err = ERR_NONE;

    if (depth > OPTION_DEPTH_MAX) {
        return why_set(why, ERR_INVALID, "a name has at most %d dots",
                       OPTION_DEPTH_MAX);
    }
    object = jsonwrite_object(outer, name);
    for (size_t i = 0; !err && i < count; i++) {
        bool is_written = false;

        for (size_t j = 0; j < i; j++) {
            is_written = is_written || str_eq(option_head(&options[j]),
                                              option_head(&options[i]));
        }
        if (!is_written) {
            err = option_write_member(&object, arena, options, count, i, depth,
                                      why);
        }
    }
    jsonwrite_end(&object);
    return err;
}

enum err option_json(const char *const *given, size_t count,
                     struct arena *arena, struct str *out, struct why *why)
{
    struct option *options = arena_array(arena, count, sizeof(*options));
    struct memtext text;
    struct json bare;
    enum err err;

    if (count > OPTION_COUNT_MAX) {
        return why_set(why, ERR_INVALID, "at most %d options are read",
                       OPTION_COUNT_MAX);
    }
    for (size_t i = 0; i < count; i++) {
        const char *equal = strchr(given[i], '=');

        if (equal == NULL) {
            return why_set(why, ERR_INVALID, "expected NAME=VALUE, got \"%s\"",
                           given[i]);
        }
        options[i].name = str_sub(given[i], (size_t)(equal - given[i]));
        options[i].value = str_of(equal + 1);
    }
    bare = jsonwrite_bare(memtext_open(&text));
    err = option_write(&bare, NULL, arena, options, count, 0, why);
    if (!err) {
        *out = arena_str(arena, memtext_get(&text));
    }
    memtext_free(&text);
    return err;
}

bool option_json_check_repeats(const char *const *given, size_t count,
                               bool is_strict)
{
    struct arena arena = {0};
    struct complaints found = {.arena = &arena, .are_warnings = !is_strict};
    char *report;

    for (size_t i = 0; i < count; i++) {
        struct str value = str_of(strchr(given[i], '=') + 1);
        struct data_file file;
        struct why why;

        if (!option_is_file(value)) {
            data_file_find_repeats(value, "--option", &found);
        } else if (data_file_read(disk_real(), value.ptr + 1, &arena, &file,
                                  &why) == ERR_NONE) {
            data_file_find_repeats(file.text, value.ptr + 1, &found);
        }
    }
    report = complaint_report(&found);
    fputs(report, stderr);
    mem_free(report);
    arena_reset(&arena);
    return !is_strict || found.count == 0;
}

static bool option_has_member(struct str object, struct str name)
{
    return !str_is_null(jsonscan_get(object, name).text);
}

/* A text that jsonscan has read lies between its quotes. */
static struct str option_source(struct jsonscan_value value)
{
    return value.kind == JSONSCAN_TEXT
               ? str_sub(value.text.ptr - 1, value.text.len + 2)
               : value.text;
}

struct json_member option_json_member(struct arena *arena,
                                      struct jsonscan_value key,
                                      struct jsonscan_value value)
{
    return JSON_SPLICE(arena_printf(arena, "%.*s:%.*s",
                                    STR_ARG(option_source(key)),
                                    STR_ARG(option_source(value))));
}

struct str option_json_merge(struct arena *arena, struct str base,
                             struct str over)
{
    struct jsonscan scan = {.at = base.ptr, .end = base.ptr + base.len};
    struct memtext text;
    struct json object = JSON_BEGIN(
        memtext_open(&text), JSON_SPLICE(str_sub(over.ptr + 1, over.len - 2)));
    struct jsonscan_value key;
    struct jsonscan_value value;
    struct str merged;

    while (jsonscan_next(&scan, &key, &value)) {
        if (!option_has_member(over, key.text)) {
            JSON_ADD(&object, option_json_member(arena, key, value));
        }
    }
    jsonwrite_end(&object);
    merged = arena_str(arena, memtext_get(&text));
    memtext_free(&text);
    return merged;
}
