/* attachment_core.c - the words of the host's settings, and comparisons. */
#include "metadata/model/attachment_core.h"

#include "base/fingerprint.h"
#include "base/jsonscan.h"
#include "base/mem.h"
#include "base/base.h"

enum { WORDS_MAX = ATTACHMENT_SKIP + 1 };

/* The words of a setting by their numbers; NULL: not one of this setting. */
struct words {
    const char *setting;
    const char *items[WORDS_MAX];
};

static const struct stage {
    const char *name;
    struct words mode, on_error, apply_to, on_fetch_error;
} stages[] = {
    [ATTACHMENT_PARTITIONER] =
        {.name = "partitioner",
         .mode = {"mode", {"live", "shadow", "guard"}},
         .on_error = {"on_error", {"keep", "murmur2", "reject", "dead_letter"}},
         .apply_to = {"apply_to", {"all", "keyed", "unkeyed"}}},
    [ATTACHMENT_SERIALIZER] =
        {.name = "serializer",
         .mode = {"mode", {"live", "shadow"}},
         .on_error = {"on_error",
                      {[ATTACHMENT_REJECT] = "reject",
                       [ATTACHMENT_DEAD_LETTER] = "dead_letter",
                       [ATTACHMENT_MARK] = "mark",
                       [ATTACHMENT_DROP] = "drop",
                       [ATTACHMENT_PASS] = "pass"}},
         .on_fetch_error = {"on_fetch_error",
                            {[ATTACHMENT_MARK] = "mark",
                             [ATTACHMENT_PASS] = "pass",
                             [ATTACHMENT_NULL] = "null"}}},
    [ATTACHMENT_ASSIGNOR] = {.name = "assignor",
                             .mode = {"mode", {"live"}},
                             .on_error = {"on_error",
                                          {[ATTACHMENT_FALLBACK] =
                                               "fallback"}}},
    [ATTACHMENT_CODEC] = {.name = "codec",
                          .mode = {"mode", {"live"}},
                          .on_error = {"on_error",
                                       {[ATTACHMENT_MARK] = "mark"}}},
    [ATTACHMENT_SHADOW_PARTITIONER] =
        {.name = "shadow_partitioner",
         .mode = {"mode", {[ATTACHMENT_SHADOW] = "shadow"}},
         .on_error = {"on_error", {"keep", "murmur2", "reject", "dead_letter"}},
         .apply_to = {"apply_to", {"all", "keyed", "unkeyed"}}},
    [ATTACHMENT_PROCESSOR] = {.name = "processor",
                              .mode = {"mode", {"live"}},
                              .on_error = {"on_error",
                                           {[ATTACHMENT_DEAD_LETTER] =
                                                "dead_letter",
                                            [ATTACHMENT_STOP] = "stop",
                                            [ATTACHMENT_SKIP] = "skip"}}},
    [ATTACHMENT_ROUTER] = {.name = "router",
                           .mode = {"mode", {"live"}},
                           .on_error = {"on_error",
                                        {[ATTACHMENT_DEAD_LETTER] =
                                             "dead_letter"}}},
};

/* The number of the word. Sets *err unless an earlier word has done so. */
static int attachment_word(const struct words *words, struct str word,
                           enum err *err, struct why *why)
{
    struct arena arena = {0};
    const char *all = "";

    if (words->setting == NULL || *err != ERR_NONE) {
        return 0;
    }
    for (int i = 0; i < WORDS_MAX; i++) {
        if (words->items[i] != NULL && str_eq(word, str_of(words->items[i]))) {
            return i;
        }
    }
    for (int i = 0; i < WORDS_MAX; i++) {
        if (words->items[i] != NULL) {
            all = arena_printf(&arena, "%s%s%s", all,
                               all[0] == '\0' ? "" : ", ", words->items[i])
                      .ptr;
        }
    }
    *err = why_set(why, ERR_INVALID_CONFIG, "%s = \"%.*s\": must be one of %s",
                   words->setting, STR_ARG(word), all);
    arena_reset(&arena);
    return 0;
}

enum err attachment_read_words(const struct attachment_words *words,
                               struct attachment *out, struct why *why)
{
    const struct stage *stage = &stages[out->stage];
    enum err err = ERR_NONE;
    int mode = attachment_word(&stage->mode, words->mode, &err, why);
    int on_error =
        attachment_word(&stage->on_error, words->on_error, &err, why);
    int apply_to =
        attachment_word(&stage->apply_to, words->apply_to, &err, why);
    int on_fetch_error = attachment_word(&stage->on_fetch_error,
                                         words->on_fetch_error, &err, why);

    out->mode = (enum attachment_mode)mode;
    out->on_error = (enum attachment_on_error)on_error;
    out->apply_to = (enum attachment_apply_to)apply_to;
    out->on_fetch_error = (enum attachment_on_error)on_fetch_error;
    return err;
}

struct attachment_words attachment_words_of(const struct attachment *attachment)
{
    const struct stage *stage = &stages[attachment->stage];

    if (str_is_null(attachment->plugin)) {
        return (struct attachment_words){0};
    }
    return (struct attachment_words){
        .mode = str_of(stage->mode.items[attachment->mode]),
        .on_error = str_of(stage->on_error.items[attachment->on_error]),
        .apply_to = str_of(stage->apply_to.items[attachment->apply_to]),
        .on_fetch_error =
            str_of(stage->on_fetch_error.items[attachment->on_fetch_error])};
}

const char *attachment_stage_name(enum attachment_stage stage)
{
    return stages[stage].name;
}

const char *attachment_kind_name(enum attachment_stage stage)
{
    return attachment_stage_name(
        attachment_is_partitioner(stage) ? ATTACHMENT_PARTITIONER : stage);
}

bool attachment_stage_find(struct str name, enum attachment_stage *out)
{
    for (size_t i = 0; i < ARRAY_COUNT(stages); i++) {
        if (str_eq(name, str_of(stages[i].name))) {
            *out = (enum attachment_stage)i;
            return true;
        }
    }
    return false;
}

bool attachment_is_same(const struct attachment *a, const struct attachment *b)
{
    return a->stage == b->stage && str_eq(a->pattern, b->pattern) &&
           str_eq(a->plugin, b->plugin) && a->generation == b->generation &&
           a->mode == b->mode && a->on_error == b->on_error &&
           a->on_fetch_error == b->on_fetch_error &&
           a->apply_to == b->apply_to && a->flags == b->flags &&
           str_eq(a->options, b->options) && str_eq(a->keep, b->keep) &&
           str_eq(a->narrow, b->narrow) && str_eq(a->queue, b->queue) &&
           str_eq(a->keep_order, b->keep_order) &&
           str_eq(a->active_partitions, b->active_partitions);
}

struct attachment attachment_copy(const struct attachment *from,
                                  struct arena *arena)
{
    struct attachment copy = *from;

    copy.pattern = arena_str(arena, from->pattern);
    copy.queue = arena_str(arena, from->queue);
    copy.plugin = arena_str(arena, from->plugin);
    copy.options = arena_str(arena, from->options);
    copy.keep = arena_str(arena, from->keep);
    copy.narrow = arena_str(arena, from->narrow);
    copy.keep_order = arena_str(arena, from->keep_order);
    copy.active_partitions = arena_str(arena, from->active_partitions);
    return copy;
}

int32_t attachment_active_count(const struct attachment *partitioner,
                                int32_t partitions)
{
    int64_t count;

    return partitioner != NULL &&
                   str_to_i64(partitioner->active_partitions, &count) &&
                   count > 0
               ? (int32_t)MIN(count, (int64_t)partitions)
               : partitions;
}

bool attachment_matches(struct str pattern, struct str text)
{
    size_t bytes = pattern.len;

    if (str_is_null(text)) {
        text = STR_LIT("");
    }
    if (bytes > 0 && pattern.ptr[bytes - 1] == '*') {
        return text.len >= bytes - 1 &&
               memcmp(pattern.ptr, text.ptr, bytes - 1) == 0;
    }
    return str_eq(pattern, text);
}

bool attachment_list_matches(struct str setting, struct str name,
                             struct str text)
{
    struct str list = jsonscan_get(setting, name).text;
    struct jsonscan scan = {.at = list.ptr};
    struct jsonscan_value item;
    bool matches = false;

    if (str_is_null(list)) {
        return false;
    }
    scan.end = list.ptr + list.len;
    while (!matches && jsonscan_next(&scan, NULL, &item)) {
        char *plain = item.is_escaped ? mem_alloc(item.text.len) : NULL;

        if (plain != NULL) {
            item.text = str_sub(plain, jsonscan_unescape(item.text, plain));
        }
        matches = attachment_matches(item.text, text);
        mem_free(plain);
    }
    return matches;
}

uint64_t attachment_fingerprint(uint64_t h, const struct attachment *a)
{
    fingerprint_text(&h, a->plugin);
    fingerprint_int(&h, a->generation);
    fingerprint_int(&h, a->mode);
    fingerprint_int(&h, a->on_error);
    fingerprint_int(&h, a->apply_to);
    fingerprint_text(&h, a->options);
    fingerprint_text(&h, a->keep);
    if (!str_is_null(a->narrow)) {
        fingerprint_text(&h, a->narrow);
    }
    if (!str_is_null(a->keep_order) || !str_is_null(a->active_partitions)) {
        fingerprint_text(&h, a->keep_order);
        fingerprint_text(&h, a->active_partitions);
    }
    if (!str_is_null(a->plugin) && !a->has_legacy_fields) {
        fingerprint_int(&h, FIELDS_LEVEL);
    }
    fingerprint_int(&h, a->attached_at_ms);
    fingerprint_int(&h, (int64_t)a->index);
    return h;
}
