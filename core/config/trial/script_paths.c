/* script_paths.c - see script_paths.h. */
#include "config/trial/script_paths.h"

#include "base/array.h"
#include "base/jsontree.h"
#include "base/map.h"
#include "plugin/lua/lexer.h"

struct script_scan {
    enum script_input input;
    const struct jsontree *options;
    struct map constants;      /* struct str: the texts of variables */
    struct map tables;         /* struct str: the paths of decoded variables */
    bool takes_options;        /* it reads a path that is not in its source */
    struct script_paths given; /* the texts of the options */
    struct script_paths found;
    struct arena *arena;
};

void script_paths_add(struct script_paths *paths, struct str path,
                      struct arena *arena)
{
    for (size_t i = 0; i < paths->count; i++) {
        if (str_eq(paths->items[i], path)) {
            return;
        }
    }
    if (path.len > 0) {
        *ARRAY_PUSH_LEAN(arena, paths->items, paths->count) =
            arena_str(arena, path);
    }
}

static void script_remember(struct script_scan *scan, struct map *map,
                            struct str name, struct str text)
{
    struct str *copy = ARENA_NEW(scan->arena, struct str);

    *copy = text;
    (void)map_put(map, name, copy);
}

static bool script_skip(struct lexer *at, char sign)
{
    bool is_there = lexer_is_sign(at, sign);

    if (is_there) {
        lexer_next(at);
    }
    return is_there;
}

/* Adds the path, with the indexes at `at`, such as .address["city"]. */
static struct str script_add_indexed(struct script_scan *scan, struct str path,
                                     struct lexer at)
{
    for (;;) {
        bool has_dot = script_skip(&at, '.');

        if (has_dot ? at.kind != LEXER_NAME : !script_skip(&at, '[')) {
            break;
        }
        if (has_dot || at.kind == LEXER_TEXT) {
            path = arena_printf(scan->arena, "%.*s%s%.*s", STR_ARG(path),
                                path.len > 0 ? "." : "", STR_ARG(at.text));
        }
        lexer_next(&at);
        if (!has_dot && !script_skip(&at, ']')) {
            break;
        }
    }
    script_paths_add(&scan->found, path, scan->arena);
    return path;
}

/* Moves behind the first argument, and tells what it holds. */
static enum script_input script_skip_argument(struct lexer *at)
{
    enum script_input input = SCRIPT_LOOKUP;

    for (int depth = 0; at->kind != LEXER_END; lexer_next(at)) {
        if (depth == 0 && (script_skip(at, ',') || lexer_is_sign(at, ')'))) {
            break;
        }
        depth += lexer_is_sign(at, '(') - lexer_is_sign(at, ')');
        input = lexer_is_word(at, "value") ? SCRIPT_VALUE
                : lexer_is_word(at, "key") ? SCRIPT_KEY
                                           : SCRIPT_LOOKUP;
    }
    return input;
}

/* Whether `at` is a call that reads the input. Moves to its path. */
static bool script_enter_call(const struct script_scan *scan, struct lexer *at)
{
    bool is_key = lexer_is_word(at, "key_json");
    bool takes_schema =
        lexer_is_word(at, "avro") || lexer_is_word(at, "protobuf");

    if (!is_key && !takes_schema && !lexer_is_word(at, "json") &&
        !lexer_is_word(at, "schema")) {
        return false;
    }
    lexer_next(at);
    if (script_skip(at, '.')) {
        bool reads = lexer_is_word(at, "get") || lexer_is_word(at, "decode");

        lexer_next(at);
        return reads && !takes_schema && script_skip(at, '(') &&
               script_skip_argument(at) == scan->input;
    }
    if (at->kind != LEXER_TEXT && !script_skip(at, '(')) {
        return false;
    }
    if (takes_schema) {
        (void)script_skip_argument(at);
    }
    return scan->input == (is_key ? SCRIPT_KEY : SCRIPT_VALUE);
}

/* The path that the expression at `at` reads; null: none, or it is unknown. */
static struct str script_read(struct script_scan *scan, struct lexer at)
{
    const struct str *known = map_find(&scan->tables, at.text);
    struct str path = STR_LIT("");

    if (known != NULL) {
        lexer_next(&at);
        return script_add_indexed(scan, *known, at);
    }
    if (!script_enter_call(scan, &at)) {
        return STR_NULL;
    }
    if (at.kind == LEXER_NAME && !lexer_is_word(&at, "nil")) {
        known = map_find(&scan->constants, at.text);
        if (known == NULL) {
            scan->takes_options = true;
            return STR_NULL;
        }
    }
    if (known != NULL || at.kind == LEXER_TEXT) {
        path = known != NULL ? *known : at.text;
        lexer_next(&at);
    }
    (void)script_skip(&at, ')');
    return script_add_indexed(scan, path, at);
}

/* Remembers NAME = "text", and the default of an option that is not given.
 * table: the last NAME of NAME = {. */
static void script_take_text(struct script_scan *scan, struct str table,
                             struct str name, struct str text)
{
    if (!str_eq(name, STR_LIT("default"))) {
        script_remember(scan, &scan->constants, name, text);
    } else if (jsontree_member(scan->options, arena_str(scan->arena, table).ptr)
                   ->kind == JSONTREE_NULL) {
        script_paths_add(&scan->given, text, scan->arena);
    }
}

static void script_scan_file(struct script_scan *scan, struct str source)
{
    struct str table = STR_LIT("");
    struct lexer local = {0}; /* the first name of the last `local` */
    struct lexer before = {0};
    struct lexer at;

    lexer_init(&at, source);
    for (lexer_next(&at); at.kind != LEXER_END; before = at, lexer_next(&at)) {
        struct lexer value = at;
        struct str path;

        if (before.kind == LEXER_NAME && script_skip(&value, '=')) {
            table = lexer_is_sign(&value, '{') ? before.text : table;
            if (value.kind == LEXER_TEXT) {
                script_take_text(scan, table, before.text, value.text);
            }
        }
        if (at.kind != LEXER_NAME) {
            continue;
        }
        if (lexer_is_word(&before, "local")) {
            local = at;
            (void)map_remove(&scan->tables, at.text);
        } else if (lexer_is_word(&at, "lookup")) {
            local.line = 0; /* the variable gets a row, not the key */
        }
        path = script_read(scan, at);
        if (!str_is_null(path) && local.line == at.line) {
            script_remember(scan, &scan->tables, local.text, path);
            local.line = 0;
        }
    }
    map_fini(&scan->constants);
    map_fini(&scan->tables);
}

/* Adds a text, or the texts of a list. */
static void script_add_option(struct script_paths *paths,
                              const struct jsontree *option,
                              struct arena *arena)
{
    script_paths_add(paths, option->text, arena);
    for (const struct jsontree *at = option->first; at != NULL; at = at->next) {
        script_paths_add(paths, at->text, arena);
    }
}

struct script_paths script_paths_of(const struct settings_plugin *plugin,
                                    enum script_input input,
                                    struct arena *arena)
{
    struct script_scan scan = {.input = input, .arena = arena};
    struct traits traits = settings_traits(plugin);
    struct jsontree *options;
    struct why why;

    if (plugin->spec.options.len == 0 ||
        jsontree_parse(plugin->spec.options, arena, &options, &why)) {
        options = ARENA_NEW(arena, struct jsontree);
    }
    scan.options = options;
    for (int32_t i = 0; i < plugin->spec.files_count; i++) {
        script_scan_file(&scan, plugin->files[i].text);
    }
    for (const struct jsontree *at = options->first; at; at = at->next) {
        script_add_option(&scan.given, at, arena);
        for (int32_t i = 0; i < traits.options_count; i++) {
            if (input == SCRIPT_VALUE && str_eq(at->name, traits.options[i])) {
                script_add_option(&scan.found, at, arena);
            }
        }
    }
    for (size_t i = 0; scan.takes_options && i < scan.given.count; i++) {
        script_paths_add(&scan.found, scan.given.items[i], arena);
    }
    return scan.found;
}
