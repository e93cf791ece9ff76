/* mirror_placement.c - see mirror_placement.h. */
#include "server/api/mirror_placement.h"

#include "base/fingerprint.h"
#include "base/jsonscan.h"
#include "base/jsonwrite.h"
#include "base/memtext.h"
#include "cluster/controller/plugin_attach_core.h"

/* Options may hold secrets, so a hash is only long enough to tell a change. */
static int64_t placement_shorten(uint64_t hash)
{
    return (int64_t)(hash & UINT32_MAX);
}

static uint64_t placement_hash_text(struct str text)
{
    uint64_t hash = 0;

    fingerprint_text(&hash, text);
    return hash;
}

static bool placement_is_nested(const struct jsonscan_value *value)
{
    return value->kind == JSONSCAN_OBJECT || value->kind == JSONSCAN_ARRAY;
}

/* An included JSON file is a text that holds an object or array. */
static struct jsonscan_value placement_unwrap(struct jsonscan_value value,
                                              struct arena *arena)
{
    char *text = arena_alloc(arena, value.text.len + 1);
    struct jsonscan scan = {.at = text,
                            .end = text + jsonscan_unescape(value.text, text)};
    struct jsonscan_value inner;

    return jsonscan_read(&scan, &inner) && jsonscan_ends(&scan) &&
                   placement_is_nested(&inner)
               ? inner
               : value;
}

/* Blanks and the order of members do not count. arena: for the texts of the
 * value's own members, which are unwrapped; NULL: they are not. */
static uint64_t placement_hash_json(struct jsonscan_value value,
                                    struct arena *arena)
{
    struct jsonscan scan = {.at = value.text.ptr,
                            .end = value.text.ptr + value.text.len};
    bool is_object = value.kind == JSONSCAN_OBJECT;
    struct jsonscan_value name = {0};
    struct jsonscan_value member;
    uint64_t sum = value.kind;

    if (!placement_is_nested(&value)) {
        return sum + placement_hash_text(value.text);
    }
    for (int64_t i = 0; jsonscan_next(&scan, is_object ? &name : NULL, &member);
         i++) {
        uint64_t hash = placement_hash_text(name.text);

        if (arena != NULL && member.kind == JSONSCAN_TEXT) {
            member = placement_unwrap(member, arena);
        }
        fingerprint_int(&hash, is_object ? 0 : i);
        fingerprint_int(&hash, (int64_t)placement_hash_json(member, NULL));
        sum += hash;
    }
    return sum;
}

struct str mirror_placement_describe(const struct topic *topic,
                                     const struct plugin_sources *sources,
                                     struct arena *arena)
{
    char code[PLUGIN_ATTACH_DIGEST_BYTES];
    struct attachment_spec spec;
    struct memtext text;
    struct json object;
    struct str result;

    if (!topic_has_partitioner(topic) ||
        topic->partitioner->mode != ATTACHMENT_LIVE) {
        return STR_LIT("");
    }
    spec = attachment_spec_copy(topic->partitioner, sources, arena);
    plugin_attach_digest(spec.files, spec.files_count, code);
    object = JSON_BEGIN(
        memtext_open(&text),
        JSON_NUMBER("code",
                    placement_shorten(placement_hash_text(str_of(code)))),
        JSON_NUMBER("options",
                    placement_shorten(placement_hash_json(
                        (struct jsonscan_value){.kind = JSONSCAN_OBJECT,
                                                .text = spec.options},
                        arena))));
    for (const struct attachment_setting *at = attachment_settings;
         at->name != NULL; at++) {
        struct str value = attachment_spec_get(&spec, at);

        if (at->of_partitioner && value.len > 0 &&
            !str_eq(value, STR_LIT("{}"))) {
            JSON_ADD(&object,
                     JSON_NUMBER(at->name, placement_shorten(
                                               placement_hash_text(value))));
        }
    }
    jsonwrite_end(&object);
    result = arena_str(arena, memtext_get(&text));
    memtext_free(&text);
    return result;
}
