/* plan_plugin_text.c - what changes about the plugin of a topic, in words.
 *
 * Values of options are shown only where the plugin that the file names accepts
 * them and does not call them a secret. */
#include "plan/plan_private.h"

#include "base/jsonscan.h"
#include "base/units.h"
#include "script/value.h"

enum {
    PLAN_DIGEST_SHOWN = 8, /* characters */
    PLAN_OPTION_SHOWN = 60,
};

static void plan_append(struct arena *arena, struct str *text, const char *name,
                        struct str from, struct str to)
{
    *text = arena_printf(arena, "%.*s%s%s %.*s -> %.*s", STR_ARG(*text),
                         text->len > 0 ? ", " : "", name, STR_ARG(from),
                         STR_ARG(to));
}

static struct str plan_plugin_name(struct arena *arena, struct str name,
                                   struct str version, struct str digest)
{
    return arena_printf(
        arena, "%.*s%s%.*s@%.*s", STR_ARG(value_escape(arena, name)),
        version.len > 0 ? " " : "", STR_ARG(value_escape(arena, version)),
        (int)MIN(digest.len, (size_t)PLAN_DIGEST_SHOWN), digest.ptr);
}

static struct str plan_option_text(struct arena *arena,
                                   const struct jsonscan_value *value)
{
    struct str text = value->text;
    struct str shown;

    if (text.len > PLAN_OPTION_SHOWN) {
        return STR_LIT("...");
    }
    shown = value_escape(arena, text);
    return value->kind == JSONSCAN_TEXT
               ? arena_printf(arena, "\"%.*s\"", STR_ARG(shown))
               : shown;
}

static bool plan_option_is_secret(const struct settings_plugin *wanted,
                                  struct str name)
{
    for (int32_t i = 0; i < wanted->secrets_count; i++) {
        if (str_eq(wanted->secrets[i], name)) {
            return true;
        }
    }
    return false;
}

/* A member of a JSON object. False: it has none of this name. */
static bool plan_option_find(struct str options, struct str name,
                             struct jsonscan_value *out)
{
    struct jsonscan scan = {.at = options.ptr,
                            .end = options.ptr + options.len};
    struct jsonscan_value key;

    while (jsonscan_next(&scan, &key, out)) {
        if (str_eq(key.text, name)) {
            return true;
        }
    }
    return false;
}

/* Options that the file sets to another value, then those that it leaves out.
 */
static void plan_options_text(struct arena *arena,
                              const struct settings_plugin *wanted,
                              struct str before, struct str *text)
{
    struct str after = wanted->spec.options;
    struct jsonscan scan = {.at = after.ptr, .end = after.ptr + after.len};
    struct jsonscan_value key;
    struct jsonscan_value to;
    struct jsonscan_value from;

    while (jsonscan_next(&scan, &key, &to)) {
        const char *name = value_escape(arena, key.text).ptr;
        bool was_there = plan_option_find(before, key.text, &from);

        if (was_there && from.kind == to.kind && str_eq(from.text, to.text)) {
            continue;
        }
        if (plan_option_is_secret(wanted, key.text)) {
            plan_append(arena, text, name, STR_LIT("***"), STR_LIT("***"));
        } else {
            plan_append(arena, text, name,
                        was_there ? plan_option_text(arena, &from)
                                  : STR_LIT("not set"),
                        plan_option_text(arena, &to));
        }
    }
    scan = (struct jsonscan){.at = before.ptr, .end = before.ptr + before.len};
    while (jsonscan_next(&scan, &key, &from)) {
        if (!plan_option_find(after, key.text, &to)) {
            plan_append(arena, text, value_escape(arena, key.text).ptr,
                        STR_LIT("set"), STR_LIT("not set"));
        }
    }
}

/* The host's settings that change. */
static void plan_words_text(struct arena *arena,
                            const struct settings_plugin *wanted,
                            const struct attachment *now, struct str *text)
{
    struct attachment_spec before = attachment_spec_of(now);

    for (const struct attachment_setting *at = attachment_settings;
         at->name != NULL; at++) {
        struct str from = attachment_spec_get(&before, at);
        struct str to = attachment_spec_get(&wanted->spec, at);

        if (!str_eq(from, to)) {
            plan_append(arena, text, at->name, value_escape(arena, from),
                        value_escape(arena, to));
        }
    }
}

static struct str plan_pair_text(const struct plan_plugin *pair,
                                 struct arena *arena)
{
    const struct settings_plugin *wanted = pair->wanted;
    const struct plugin_source *source = pair->source;
    struct str from = STR_LIT("none");
    struct str to = STR_LIT("none");
    struct str text;

    if (source != NULL) {
        from = plan_plugin_name(arena, source->name, source->version,
                                source->sha256);
    } else if (pair->attached != NULL) {
        from = STR_LIT("false");
    }
    if (wanted != NULL && pair->digest != NULL) {
        to = plan_plugin_name(arena, wanted->spec.plugin, wanted->spec.version,
                              str_of(pair->digest));
    } else if (wanted != NULL && !str_is_null(wanted->spec.pattern)) {
        to = STR_LIT("false");
    }
    text = str_eq(from, to) ? from
                            : arena_printf(arena, "%.*s -> %.*s", STR_ARG(from),
                                           STR_ARG(to));
    if (wanted == NULL || pair->digest == NULL) {
        return text;
    }
    if (source != NULL) {
        plan_words_text(arena, wanted, pair->attached, &text);
        if (str_eq(source->name, wanted->spec.plugin)) {
            plan_options_text(arena, wanted, pair->attached->options, &text);
        }
    } else if (wanted->spec.stage != ATTACHMENT_ASSIGNOR) {
        text = arena_printf(arena, "%.*s, mode %s", STR_ARG(text),
                            wanted->spec.words.mode.ptr);
    }
    return text;
}

static const char *plan_letters_text(bool has_letters, int64_t retention_ms,
                                     struct arena *arena)
{
    if (!has_letters) {
        return "none";
    }
    if (retention_ms <= 0) {
        return retention_ms == 0 ? "kept" : "kept for ever";
    }
    return arena_printf(arena, "kept %s",
                        units_duration_text(arena, retention_ms))
        .ptr;
}

static struct str plan_lineup_text(const struct plan_item *item,
                                   struct arena *arena)
{
    const struct lineup *now = item->lineup_now;
    const char *from =
        now == NULL ? "none"
                    : plan_letters_text(now->has_dead_letters,
                                        now->dead_letter_retention_ms, arena);
    const char *to =
        plan_letters_text(item->lineup->has_dead_letters,
                          item->lineup->dead_letter_retention_ms, arena);
    struct writer w;
    struct str part;

    writer_init(&w, arena, 256);
    for (size_t i = 0; i < item->plugins_count; i++) {
        const struct plan_plugin *pair = &item->plugins[i];
        const char *pattern = pair->wanted != NULL
                                  ? pair->wanted->spec.pattern.ptr
                                  : pair->attached->pattern.ptr;

        part = arena_printf(arena, "%s%s%s%s", i == 0 ? "" : "; ",
                            pattern == NULL ? "" : pattern,
                            pattern == NULL ? "" : ": ",
                            plan_pair_text(pair, arena).ptr);
        writer_raw(&w, part.ptr, part.len);
    }
    if (strcmp(from, to) != 0) {
        part = arena_printf(arena, "%sdead letters %s -> %s",
                            item->plugins_count == 0 ? "" : "; ", from, to);
        writer_raw(&w, part.ptr, part.len);
    }
    return arena_str(arena, writer_output(&w));
}

struct str plan_plugin_text(const struct plan_item *item, struct arena *arena)
{
    struct plan_plugin pair = {.attached = item->attached,
                               .source = item->source,
                               .digest = item->digest};

    if (item->kind == PLAN_LINEUP) {
        return plan_lineup_text(item, arena);
    }
    pair.wanted = item->wanted->partitioner;
    return arena_printf(arena, "%s%s", plan_pair_text(&pair, arena).ptr,
                        plan_origin_text(item, item->origin, arena).ptr);
}
