/* plan_plugin_text.c - what changes about the plugin of a topic, in words.
 *
 * Values of options are shown only where the plugin that the file names accepts
 * them and does not call them a secret. */
#include "config/plan/plan_private.h"

#include "base/units.h"
#include "cluster/controller/plugin_attach_core.h"
#include "base/diff_json_core.h"
#include "base/jsonscan.h"
#include "plugin/lua/value.h"

enum { PLAN_DIGEST_SHOWN = 8 }; /* characters */

static void plan_append_change(struct arena *arena, struct str *text,
                               const char *name, struct str from, struct str to)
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

static struct str plan_source_name(struct arena *arena,
                                   const struct plugin_source *source)
{
    char digest[PLUGIN_ATTACH_DIGEST_BYTES];

    plugin_attach_digest(source->files, source->files_count, digest);
    return plan_plugin_name(arena, source->name, source->version,
                            str_of(digest));
}

static struct str plan_option_text(struct arena *arena,
                                   const struct jsonscan_value *value)
{
    struct str shown = value_escape(arena, value->text);

    return value->kind == JSONSCAN_TEXT
               ? arena_printf(arena, "\"%.*s\"", STR_ARG(shown))
               : shown;
}

/* from: NULL if the option was not set. */
static void plan_append_option(struct arena *arena, struct str *text,
                               const char *name,
                               const struct jsonscan_value *from,
                               const struct jsonscan_value *to)
{
    struct diff diff = {.arena = arena};

    if (MAX(to->text.len, from == NULL ? 0 : from->text.len) <=
        PLAN_OPTION_SHOWN) {
        plan_append_change(arena, text, name,
                           from == NULL ? STR_LIT("not set")
                                        : plan_option_text(arena, from),
                           plan_option_text(arena, to));
        return;
    }
    diff_json(&diff, STR_LIT(""), from, to);
    *text = arena_printf(arena, "%.*s%s%s %s", STR_ARG(*text),
                         text->len > 0 ? ", " : "", name,
                         from == NULL        ? "added"
                         : diff.omitted == 0 ? "changed only in its layout"
                                             : "changed");
}

/* Options that the file sets to another value, then those that it leaves out.
 */
static void plan_options_text(struct arena *arena,
                              const struct plan_plugin *pair, struct str *text)
{
    struct str before = pair->attached->options;
    struct str after = pair->wanted->spec.options;
    struct jsonscan scan = {.at = after.ptr, .end = after.ptr + after.len};
    struct jsonscan_value key;
    struct jsonscan_value to;
    struct jsonscan_value from;

    while (jsonscan_next(&scan, &key, &to)) {
        const char *name = value_escape(arena, key.text).ptr;
        bool was_there = plan_option_find(before, key.text, &from);

        if (was_there &&
            plan_option_is_same(pair->wanted, key.text, &from, &to)) {
            continue;
        }
        if (plan_option_is_secret(pair, key.text)) {
            plan_append_change(arena, text, name, STR_LIT("***"),
                               STR_LIT("***"));
        } else {
            plan_append_option(arena, text, name, was_there ? &from : NULL,
                               &to);
        }
    }
    scan = (struct jsonscan){.at = before.ptr, .end = before.ptr + before.len};
    while (jsonscan_next(&scan, &key, &from)) {
        if (!plan_option_find(after, key.text, &to)) {
            plan_append_change(arena, text, value_escape(arena, key.text).ptr,
                               STR_LIT("set"), STR_LIT("not set"));
        }
    }
}

/* The options of a plugin that is new in its place. */
static void plan_new_options_text(struct arena *arena,
                                  const struct settings_plugin *wanted,
                                  struct str *text)
{
    struct str options = wanted->spec.options;
    struct jsonscan scan = {.at = options.ptr,
                            .end = options.ptr + options.len};
    struct jsonscan_value key;
    struct jsonscan_value value;

    while (jsonscan_next(&scan, &key, &value)) {
        const char *shown = value.text.len > PLAN_OPTION_SHOWN
                                ? "..."
                                : plan_option_text(arena, &value).ptr;

        *text = arena_printf(
            arena, "%.*s%s%s %s", STR_ARG(*text), text->len > 0 ? ", " : "",
            value_escape(arena, key.text).ptr,
            settings_option_is_secret(wanted, key.text) ? "***" : shown);
    }
}

static struct str plan_setting_text(struct arena *arena, struct str value)
{
    return str_is_null(value) ? STR_LIT("not set") : value_escape(arena, value);
}

/* The host's settings that change. */
static void plan_words_text(struct arena *arena,
                            const struct settings_plugin *wanted,
                            const struct attachment *now, struct str *text)
{
    struct attachment_spec before = attachment_spec_of(now);

    /* plan_topic_keys_text() shows these two. */
    before.keep_order = wanted->spec.keep_order;
    before.active_partitions = wanted->spec.active_partitions;
    for (const struct attachment_setting *at = attachment_settings;
         at->name != NULL; at++) {
        struct str from = attachment_spec_show(&before, at);
        struct str to = attachment_spec_show(&wanted->spec, at);

        if (!str_eq(from, to)) {
            plan_append_change(arena, text, at->name,
                               plan_setting_text(arena, from),
                               plan_setting_text(arena, to));
        }
    }
}

static struct str plan_change_text(struct str from, struct str to,
                                   struct arena *arena)
{
    return str_eq(from, to) ? to
                            : arena_printf(arena, "%.*s -> %.*s", STR_ARG(from),
                                           STR_ARG(to));
}

/* is_new: its topic is created by the same plan. */
static struct str plan_pair_text(const struct plan_plugin *pair, bool is_new,
                                 struct arena *arena)
{
    const struct settings_plugin *wanted = pair->wanted;
    const struct plugin_source *source = pair->source;
    struct str from = STR_LIT("none");
    struct str to = STR_LIT("none");
    struct str text;

    if (source != NULL) {
        from = plan_source_name(arena, source);
    } else if (pair->attached != NULL) {
        from = STR_LIT("false");
    }
    if (wanted != NULL && pair->digest != NULL) {
        to = plan_plugin_name(arena, wanted->spec.plugin, wanted->spec.version,
                              str_of(pair->digest));
    } else if (wanted != NULL && !str_is_null(wanted->spec.pattern)) {
        to = STR_LIT("false");
    }
    text = plan_change_text(is_new ? to : from, to, arena);
    if (wanted == NULL || pair->digest == NULL) {
        return text;
    }
    if (source != NULL) {
        plan_words_text(arena, wanted, pair->attached, &text);
        if (pair->failed > 0 &&
            !str_eq(wanted->spec.words.on_error,
                    attachment_words_of(pair->attached).on_error)) {
            text = arena_printf(arena, "%.*s (%lld record%s failed so far)",
                                STR_ARG(text), (long long)pair->failed,
                                pair->failed == 1 ? " has" : "s have");
        }
        if (str_eq(source->name, wanted->spec.plugin)) {
            plan_options_text(arena, pair, &text);
        }
    } else if (str_is_null(wanted->spec.pattern) &&
               wanted->spec.stage != ATTACHMENT_SHADOW_PARTITIONER) {
        text = arena_printf(arena, "%.*s, mode %s", STR_ARG(text),
                            wanted->spec.words.mode.ptr);
    }
    if (source == NULL && !str_is_null(wanted->spec.narrow)) {
        text = arena_printf(arena, "%.*s, narrow %s", STR_ARG(text),
                            value_escape(arena, wanted->spec.narrow).ptr);
    }
    if (source == NULL || !str_eq(source->name, wanted->spec.plugin)) {
        plan_new_options_text(arena, wanted, &text);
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

static struct str plan_join(struct arena *arena, struct str list,
                            struct str name)
{
    return str_is_null(list) ? name
                             : arena_printf(arena, "%.*s, %.*s", STR_ARG(list),
                                            STR_ARG(name));
}

/* The stored serializers, in their order. */
static struct str plan_stored_chain(const struct plan_item *item,
                                    struct arena *arena)
{
    struct str list = STR_NULL;

    for (int32_t i = 0; i < lineup_count(item->lineup_now); i++) {
        for (size_t j = 0; j < item->chain_count; j++) {
            const struct plan_plugin *pair = &item->chain[j];

            if (pair->attached == &item->lineup_now->items[i] &&
                pair->source != NULL) {
                list = plan_join(arena, list,
                                 plan_source_name(arena, pair->source));
            }
        }
    }
    return str_is_null(list) ? STR_LIT("none") : list;
}

/* "a@1f -> a@1f, b@2e; a: on_error reject -> mark" */
static struct str plan_serializers_text(const struct plan_item *item,
                                        struct arena *arena)
{
    struct str list = STR_NULL;
    struct str changes = STR_LIT("");

    for (int32_t i = 0; i < item->lineup->count; i++) {
        const struct plan_plugin *pair = &item->chain[i];
        const struct attachment_spec *spec = &pair->wanted->spec;
        struct str change = STR_LIT("");

        list = plan_join(arena, list,
                         plan_plugin_name(arena, spec->plugin, spec->version,
                                          str_of(pair->digest)));
        if (pair->source != NULL) {
            plan_words_text(arena, pair->wanted, pair->attached, &change);
            plan_options_text(arena, pair, &change);
        } else if (!str_eq(spec->words.mode, STR_LIT("live"))) {
            change = arena_printf(arena, "mode %s", spec->words.mode.ptr);
        } else if (spec->stage == ATTACHMENT_PROCESSOR &&
                   !str_eq(spec->words.on_error, STR_LIT("stop"))) {
            change =
                arena_printf(arena, "on_error %s", spec->words.on_error.ptr);
        }
        if (pair->source == NULL) {
            plan_new_options_text(arena, pair->wanted, &change);
        }
        if (change.len > 0) {
            changes =
                arena_printf(arena, "%s; %s: %s", changes.ptr,
                             value_escape(arena, spec->plugin).ptr, change.ptr);
        }
    }
    list = str_is_null(list) ? STR_LIT("none") : list;
    if (!plan_adds_to_new_topic(item)) {
        list = plan_change_text(plan_stored_chain(item, arena), list, arena);
    }
    return arena_printf(arena, "%s%s", list.ptr, changes.ptr);
}

/* "queue changed, lock "1m" -> "5m", router none -> by-key@1f" */
static struct str plan_queue_text(const struct plan_plugin *pair,
                                  struct arena *arena)
{
    bool is_new = pair->attached == NULL;
    struct str text = str_of(is_new ? "new queue" : "queue changed");
    struct settings_plugin after = {0};

    if (pair->wanted == NULL) {
        return STR_LIT("queue settings removed");
    }
    /* The settings are shown like the options of a plugin. */
    after.spec.options = pair->wanted->spec.queue;
    if (is_new) {
        plan_new_options_text(arena, &after, &text);
    } else {
        struct attachment before = {.options = pair->attached->queue};

        plan_options_text(
            arena,
            &(struct plan_plugin){.attached = &before,
                                  .source = &(struct plugin_source){0},
                                  .wanted = &after},
            &text);
    }
    return pair->source == NULL && pair->digest == NULL
               ? text
               : arena_printf(arena, "%s, router %s", text.ptr,
                              plan_pair_text(pair, is_new, arena).ptr);
}

/* "b*: none -> deal@1f; a: deal@1f -> none" */
static struct str plan_assignors_text(const struct plan_item *item,
                                      struct arena *arena)
{
    struct writer w;

    writer_init(&w, arena, 256);
    for (size_t i = 0; i < item->plugins_count; i++) {
        const struct plan_plugin *pair = &item->plugins[i];
        struct attachment_spec spec = pair->wanted != NULL
                                          ? pair->wanted->spec
                                          : attachment_spec_of(pair->attached);
        struct str part =
            arena_printf(arena, "%s%s: %s", i == 0 ? "" : "; ",
                         value_escape(arena, spec.pattern).ptr,
                         spec.stage == ATTACHMENT_ROUTER
                             ? plan_queue_text(pair, arena).ptr
                             : plan_pair_text(pair, false, arena).ptr);

        writer_raw(&w, part.ptr, part.len);
    }
    return arena_str(arena, writer_output(&w));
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
    struct str text = item->resource == RESOURCE_GROUPS
                          ? plan_assignors_text(item, arena)
                          : plan_serializers_text(item, arena);

    return strcmp(from, to) == 0
               ? text
               : arena_printf(arena, "%s; dead letters %s -> %s", text.ptr,
                              from, to);
}

/* "; keep_order false -> true"; empty if the value stays. */
static const char *plan_key_text(const char *key, const char *unset,
                                 struct str from, struct str to, bool is_new,
                                 struct arena *arena)
{
    if (str_eq(from, to)) {
        return "";
    }
    from = str_is_null(from) ? str_of(unset) : from;
    to = str_is_null(to) ? str_of(unset) : to;
    return arena_printf(
               arena, "; %s %.*s", key,
               STR_ARG(plan_change_text(is_new ? to : from, to, arena)))
        .ptr;
}

/* The keys of the topic that are stored with its partitioner. */
static struct str plan_topic_keys_text(const struct plan_item *item,
                                       struct arena *arena)
{
    static const struct attachment none;
    const struct plan_plugin *pair = &item->topic.partitioner;
    const struct attachment *from =
        pair->attached == NULL ? &none : pair->attached;
    bool is_new = plan_adds_to_new_topic(item);

    if (pair->wanted == NULL) {
        return STR_LIT("");
    }
    return arena_printf(
        arena, "%s%s",
        plan_key_text("keep_order", "false", from->keep_order,
                      pair->wanted->spec.keep_order, is_new, arena),
        plan_key_text("active_partitions", "all", from->active_partitions,
                      pair->wanted->spec.active_partitions, is_new, arena));
}

struct str plan_plugin_text(const struct plan_item *item, struct arena *arena)
{
    if (plan_item_has_lineup(item)) {
        return plan_lineup_text(item, arena);
    }
    return arena_printf(arena, "%s%s%s%s%.*s",
                        plan_pair_text(&item->topic.partitioner,
                                       plan_adds_to_new_topic(item), arena)
                            .ptr,
                        plan_topic_keys_text(item, arena).ptr,
                        plan_origin_text(item, item->origin, arena).ptr,
                        item->why.len > 0 ? "; warning: " : "",
                        STR_ARG(item->why));
}
