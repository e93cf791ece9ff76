/* plan_details.c - the changed keys of a plugin's options, and the changed
 * lines of its source. Secrets are never compared in parts, and never shown. */
#include "config/plan/plan_private.h"

#include "base/jsonwrite.h"
#include "base/diff_json_core.h"
#include "plugin/lua/data_file.h"
#include "plugin/lua/value.h"

enum {
    DETAILS_TEXT_MAX = 40, /* changes of one plugin */
    DETAILS_JSON_MAX = 1000,
    DETAILS_WIDTH = 160, /* bytes of a value or a line */
    DETAILS_CONTEXT = 20,
};

static size_t details_count_word(struct str text, struct str word)
{
    const char *end = text.ptr + text.len;
    size_t count = 0;

    for (const char *at = text.ptr;
         (at = memmem(at, (size_t)(end - at), word.ptr, word.len)) != NULL;
         at += word.len) {
        count++;
    }
    return count;
}

bool plan_option_is_secret(const struct plan_plugin *pair, struct str name)
{
    const struct settings_plugin *wanted = pair->wanted;
    const struct str type = STR_LIT("secret");
    size_t before = 0;
    size_t after = 0;

    if (settings_option_is_secret(wanted, name)) {
        return true;
    }
    /* The types of the stored version are not known. If an edit has removed
     * the type, any stored option may be the former secret. */
    for (int32_t i = 0; i < pair->source->files_count; i++) {
        before += details_count_word(pair->source->files[i].text, type);
    }
    for (int32_t i = 0; i < wanted->spec.files_count; i++) {
        after += details_count_word(wanted->spec.files[i].text, type);
    }
    return before > after;
}

static bool details_is_binary(const struct jsonscan_value *value)
{
    struct jsonscan_value bytes;

    return value->kind == JSONSCAN_OBJECT &&
           plan_option_find(value->text, STR_LIT(DATA_FILE_BYTES), &bytes);
}

/* from: NULL if the option was not set. */
static void details_add_option(struct diff *diff, struct str name,
                               const struct jsonscan_value *from,
                               const struct jsonscan_value *to)
{
    static const struct jsonscan_value empty = {.kind = JSONSCAN_OBJECT,
                                                .text = {"{}", 2}};

    if (details_is_binary(to) || (from != NULL && details_is_binary(from))) {
        diff_add(diff, (struct diff_change){
                           .path = name,
                           .from = str_of(from == NULL ? NULL : "(a file)"),
                           .to = str_of(from == NULL ? "(a file)"
                                                     : "(another file)")});
    } else {
        diff_json(diff, name,
                  from == NULL && to->kind == JSONSCAN_OBJECT ? &empty : from,
                  to);
    }
}

/* has_short: also the options that the plan's line shows in full. */
static void details_add_options(struct diff *diff,
                                const struct plan_plugin *pair, bool has_short)
{
    struct str after = pair->wanted->spec.options;
    struct jsonscan scan = {.at = after.ptr, .end = after.ptr + after.len};
    struct jsonscan_value key;
    struct jsonscan_value to;
    struct jsonscan_value from;

    while (jsonscan_next(&scan, &key, &to)) {
        bool was_set =
            plan_option_find(pair->attached->options, key.text, &from);
        bool is_long =
            MAX(to.text.len, was_set ? from.text.len : 0) > PLAN_OPTION_SHOWN;

        if ((!was_set ||
             !plan_option_is_same(pair->wanted, key.text, &from, &to)) &&
            (is_long || has_short) && !plan_option_is_secret(pair, key.text)) {
            details_add_option(diff, key.text, was_set ? &from : NULL, &to);
        }
    }
}

/* "lib/geo.lua", without the folder of plugins, which may have moved. */
static struct str details_library_name(struct str path)
{
    for (size_t at = path.len; at >= 5; at--) {
        if (memcmp(path.ptr + at - 5, "/lib/", 5) == 0) {
            return str_sub(path.ptr + at - 4, path.len - at + 4);
        }
    }
    return path;
}

/* The file among files that stands for other[index]; NULL: there is none. */
static const struct plugin_source_file *
details_find_file(const struct plugin_source_file *files, int32_t count,
                  const struct plugin_source_file *other, int32_t index)
{
    for (int32_t i = 1; i < count && index > 0; i++) {
        if (str_eq(details_library_name(files[i].name),
                   details_library_name(other[index].name))) {
            return &files[i];
        }
    }
    return index == 0 && count > 0 ? &files[0] : NULL;
}

static void details_add_source(struct diff *diff,
                               const struct plan_plugin *pair)
{
    const struct plugin_source *old = pair->source;
    const struct attachment_spec *spec = &pair->wanted->spec;

    for (int32_t i = 0; i < spec->files_count; i++) {
        const struct plugin_source_file *before =
            details_find_file(old->files, old->files_count, spec->files, i);

        diff_lines(diff, spec->files[i].name,
                   before == NULL ? STR_LIT("") : before->text,
                   spec->files[i].text);
    }
    for (int32_t i = 1; i < old->files_count; i++) {
        if (details_find_file(spec->files, spec->files_count, old->files, i) ==
            NULL) {
            diff_lines(diff, old->files[i].name, old->files[i].text,
                       STR_LIT(""));
        }
    }
}

/* Empty unless the pair has two versions of the same plugin. */
static struct diff details_of(const struct plan_plugin *pair, bool is_json,
                              struct arena *arena)
{
    struct diff diff = {.arena = arena,
                        .count_max =
                            is_json ? DETAILS_JSON_MAX : DETAILS_TEXT_MAX};

    if (pair->source != NULL && pair->wanted != NULL &&
        str_eq(pair->source->name, pair->wanted->spec.plugin)) {
        details_add_options(&diff, pair, is_json);
        details_add_source(&diff, pair);
    }
    return diff;
}

static size_t details_character_start(struct str text, size_t at)
{
    while (at > 0 && at < text.len && (text.ptr[at] & 0xc0) == 0x80) {
        at--;
    }
    return at;
}

/* Cuts a long text near the place where it begins to differ from the other. */
static struct str details_shorten(struct str text, struct str other,
                                  struct arena *arena)
{
    size_t start = 0;
    size_t end;

    if (text.len <= DETAILS_WIDTH) {
        return text;
    }
    while (start < MIN(text.len, other.len) &&
           text.ptr[start] == other.ptr[start]) {
        start++;
    }
    start = details_character_start(
        text, start - MIN(start, (size_t)DETAILS_CONTEXT));
    end = details_character_start(text, MIN(text.len, start + DETAILS_WIDTH));
    return arena_printf(arena, "%s%.*s%s", start > 0 ? "..." : "",
                        (int)(end - start), text.ptr + start,
                        end < text.len ? "..." : "");
}

/* For a terminal: short and escaped, with blanks for tabs. */
static const char *details_show(struct str text, struct str other,
                                struct arena *arena)
{
    struct str cut = details_shorten(text, other, arena);
    char *plain = arena_raw(arena, cut.len);

    for (size_t i = 0; i < cut.len; i++) {
        plain[i] = cut.ptr[i] == '\t' ? (char)' ' : cut.ptr[i];
    }
    return value_escape(arena, str_sub(plain, cut.len)).ptr;
}

static struct str details_line(const char *plugin, const struct diff_change *c,
                               struct arena *arena)
{
    const char *path = details_show(c->path, STR_NULL, arena);
    bool is_added = str_is_null(c->from);

    if (c->line > 0) {
        return arena_printf(
            arena, "      %c %s:%d: %s\n", is_added ? '+' : '-', path,
            (int)c->line,
            details_show(is_added ? c->to : c->from, STR_NULL, arena));
    }
    if (is_added || str_is_null(c->to)) {
        return arena_printf(
            arena, "      %c %s%s = %s\n", is_added ? '+' : '-', plugin, path,
            details_show(is_added ? c->to : c->from, STR_NULL, arena));
    }
    return arena_printf(arena, "      ~ %s%s: %s -> %s\n", plugin, path,
                        details_show(c->from, c->to, arena),
                        details_show(c->to, c->from, arena));
}

void plan_diff_print(const struct diff *diff, const char *prefix,
                     struct arena *arena, struct writer *w)
{
    size_t shown = MIN(diff->count, (size_t)DETAILS_TEXT_MAX);
    size_t omitted = diff->omitted + diff->count - shown;
    struct str line;

    for (size_t i = 0; i < shown; i++) {
        line = details_line(prefix, &diff->changes[i], arena);
        writer_raw(w, line.ptr, line.len);
    }
    if (omitted > 0) {
        line = arena_printf(arena,
                            "      and %zu more: --json prints the first %d\n",
                            omitted, DETAILS_JSON_MAX);
        writer_raw(w, line.ptr, line.len);
    }
}

struct str plan_details_text(const struct plan_item *item, struct arena *arena)
{
    struct writer w;

    writer_init(&w, arena, 256);
    for (size_t i = 0; i < item->chain_count; i++) {
        const struct plan_plugin *pair = &item->chain[i];
        struct diff diff = details_of(pair, false, arena);
        const char *plugin =
            diff.count == 0 || item->chain_count == 1
                ? ""
                : arena_printf(arena, "%s: ",
                               value_escape(arena, pair->source->name).ptr)
                      .ptr;

        plan_diff_print(&diff, plugin, arena, &w);
    }
    return writer_output(&w);
}

static void details_write_change(struct str plugin, const struct diff_change *c,
                                 struct arena *arena, struct json *changes)
{
    JSON_ADD(
        changes,
        JSON_OBJECT(
            NULL, JSON_OPTIONAL(JSON_TEXT("plugin", plugin)),
            JSON_TEXT("path", c->path),
            JSON_IF(c->line > 0, JSON_NUMBER("line", c->line)),
            JSON_IF(!str_is_null(c->from),
                    JSON_TEXT("from", details_shorten(c->from, c->to, arena))),
            JSON_IF(!str_is_null(c->to),
                    JSON_TEXT("to", details_shorten(c->to, c->from, arena)))));
}

void plan_diff_write(const struct diff *diff, struct json *object)
{
    struct json changes = jsonwrite_array(object, "changes");

    for (size_t i = 0; i < diff->count; i++) {
        details_write_change(STR_NULL, &diff->changes[i], diff->arena,
                             &changes);
    }
    jsonwrite_end(&changes);
    JSON_ADD(object, JSON_IF(diff->omitted > 0,
                             JSON_NUMBER("changes_omitted", diff->omitted)));
}

void plan_details_write(const struct plan_item *item, struct json *object)
{
    struct json changes = {0};
    size_t written = 0;
    size_t omitted = 0;

    for (size_t i = 0; i < item->chain_count; i++) {
        struct arena arena = {0};
        struct diff diff = details_of(&item->chain[i], true, &arena);

        for (size_t j = 0; j < diff.count; j++) {
            if (written++ == 0) {
                changes = jsonwrite_array(object, "changes");
            }
            details_write_change(item->chain[i].source->name, &diff.changes[j],
                                 &arena, &changes);
        }
        omitted += diff.omitted;
        arena_reset(&arena);
    }
    if (written > 0) {
        jsonwrite_end(&changes);
    }
    JSON_ADD(object,
             JSON_IF(omitted > 0, JSON_NUMBER("changes_omitted", omitted)));
}
