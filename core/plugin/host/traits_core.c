/* traits_core.c - see traits_core.h. It finds these forms:
 *
 *   { hides = true }
 *   plugin.hides = { "mask", "remove" }
 *   setmetatable(plugin, { __index = { hides = { "mask" } } }) */
#include "plugin/host/traits_core.h"

#include "plugin/lua/lexer.h"

static bool traits_mentions(struct str source, struct str word)
{
    return source.len > 0 &&
           memmem(source.ptr, source.len, word.ptr, word.len) != NULL;
}

/* Moves to the next token, and tells whether it is one of the signs. */
static bool traits_next_is(struct lexer *at, const char *signs)
{
    lexer_next(at);
    return at->kind == LEXER_SIGN && strchr(signs, at->sign) != NULL;
}

/* Moves to the "=" of the next key that is set in some table. False: there is
 * none. is_inherited: it is the first key of an __index. */
static bool traits_next_key(struct lexer *at, struct str *key,
                            bool *is_inherited)
{
    bool follows_index = str_eq(*key, STR_LIT("__index"));

    do {
        bool may_begin = traits_next_is(at, "{,;.");
        struct lexer ahead = *at;

        lexer_next(&ahead);
        *key = ahead.text;
        if (may_begin && ahead.kind == LEXER_NAME &&
            traits_next_is(&ahead, "=")) {
            *at = ahead;
            *is_inherited = follows_index;
            return true;
        }
        follows_index = false;
    } while (at->kind != LEXER_END);
    return false;
}

/* at: the "=" of a key. Zero, unless true or a list of texts follows. */
static struct traits traits_read_hides(struct lexer at)
{
    struct traits found = {.hides = true, .lists_all = true};

    if (!traits_next_is(&at, "{")) {
        return (struct traits){.hides = lexer_is_word(&at, "true")};
    }
    do {
        lexer_next(&at);
        if (at.kind != LEXER_TEXT ||
            found.options_count == TRAITS_OPTIONS_MAX) {
            break;
        }
        found.options[found.options_count++] = at.text;
    } while (traits_next_is(&at, ",;"));
    return lexer_is_sign(&at, '}') && found.options_count > 0
               ? found
               : (struct traits){0};
}

struct traits traits_read(struct str source)
{
    struct traits found = {0};
    struct str key = STR_NULL;
    bool is_inherited;
    struct lexer at;

    if (!traits_mentions(source, STR_LIT("hides"))) {
        return found;
    }
    lexer_init(&at, source);
    while (!found.hides && traits_next_key(&at, &key, &is_inherited)) {
        if (str_eq(key, STR_LIT("hides"))) {
            found = traits_read_hides(at);
        }
    }
    return found;
}

struct str traits_find_new_key(struct str source)
{
    struct str key = STR_NULL;
    bool is_inherited;
    struct lexer at;

    lexer_init(&at, source);
    while (traits_next_key(&at, &key, &is_inherited)) {
        struct lexer value = at;

        lexer_next(&value);
        /* A released plugin may have an option or a field with such a name. */
        if (!is_inherited &&
            ((str_eq(key, STR_LIT("hides")) && traits_read_hides(at).hides) ||
             ((str_eq(key, STR_LIT("json_only")) ||
               str_eq(key, STR_LIT("nests_sources"))) &&
              (lexer_is_word(&value, "true") ||
               lexer_is_word(&value, "false"))))) {
            return key;
        }
    }
    return STR_NULL;
}

bool traits_asks_late(const struct plugin_source_file *files, int32_t count)
{
    for (int32_t i = 0; i < count; i++) {
        if (lexer_has_path(files[i].text, "tm.state.is_late")) {
            return true;
        }
    }
    return false;
}

static bool traits_takes_null_values(struct str source)
{
    struct str key = STR_NULL;
    bool is_inherited;
    struct lexer at;

    lexer_init(&at, source);
    while (traits_next_key(&at, &key, &is_inherited)) {
        if (str_eq(key, STR_LIT("null_values"))) {
            lexer_next(&at);
            return lexer_is_word(&at, "true");
        }
    }
    return false;
}

bool traits_may_filter_values(const struct plugin_source_file *files,
                              int32_t count)
{
    bool drops = false;

    for (int32_t i = 0; i < count; i++) {
        if (traits_takes_null_values(files[i].text)) {
            return false;
        }
        drops |= lexer_has_path(files[i].text, "tm.drop");
    }
    return drops;
}

const char *traits_find_new_function(const struct plugin_source_file *files,
                                     int32_t count)
{
    static const char *const functions[] = {"tm.forward", "tm.schema.decode",
                                            "tm.schema.encode",
                                            "tm.state.is_late"};

    for (int32_t i = 0; i < count; i++) {
        for (size_t f = 0; f < ARRAY_COUNT(functions); f++) {
            if (lexer_has_path(files[i].text, functions[f])) {
                return functions[f];
            }
        }
    }
    return NULL;
}

static struct traits traits_of_redact(bool is_named)
{
    return (struct traits){.hides = true,
                           .options = {STR_LIT("mask"), STR_LIT("remove")},
                           .options_count = 2,
                           .lists_all = is_named,
                           .is_guess = !is_named,
                           .rewrites = true};
}

struct traits traits_of_name(struct str plugin)
{
    if (str_eq(plugin, STR_LIT("redact"))) {
        return traits_of_redact(true);
    }
    return (struct traits){.reads_only_json =
                               str_eq(plugin, STR_LIT("json-schema")),
                           .reads_opaque = str_eq(plugin, STR_LIT("by-field"))};
}

const char *traits_find_scalar_option(struct str plugin)
{
    if (str_eq(plugin, STR_LIT("by-field"))) {
        return "field";
    }
    return str_eq(plugin, STR_LIT("window")) ? "sum" : NULL;
}

struct traits traits_of(struct str plugin,
                        const struct plugin_source_file *files, int32_t count)
{
    struct traits assumed = traits_of_name(plugin);
    bool rewrites = false;

    for (int32_t i = 0; i < count; i++) {
        rewrites |= traits_mentions(files[i].text, STR_LIT("json.rewrite"));
    }
    for (int32_t i = 0; i < count; i++) {
        struct traits declared = traits_read(files[i].text);

        if (declared.hides) {
            declared.rewrites = rewrites;
            return declared;
        }
    }
    /* Copies of an older redact have other names, but call that function. */
    return !assumed.hides && rewrites ? traits_of_redact(false) : assumed;
}

struct traits traits_of_stored(const struct attachment *a,
                               const struct plugin_sources *sources)
{
    const struct plugin_source *source =
        plugin_sources_find(sources, a->plugin, a->generation);

    return source == NULL
               ? traits_of_name(a->plugin)
               : traits_of(a->plugin, source->files, source->files_count);
}
