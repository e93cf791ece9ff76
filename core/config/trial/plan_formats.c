/* plan_formats.c - see plan_formats.h. */
#include "config/trial/plan_formats.h"

#include "base/jsonscan.h"
#include "base/registry.h"
#include "config/trial/plan_look_private.h"
#include "config/plan/plan_private.h"
#include "plugin/lua/lexer.h"
#include "plugin/tm/sites.h"

/* Returns false if the serializer encodes the values itself. */
static bool formats_add_serializer(struct target_format *format,
                                   const struct settings_plugin *plugin)
{
    if ((plugin->spec.flags & ATTACHMENT_HAS_ON_PRODUCE) == 0 ||
        str_eq(plugin->spec.words.mode, STR_LIT("shadow"))) {
        return true;
    }
    if (plan_slips_uses(plugin, "tm.schema.encode")) {
        format->needs_id = false;
        return false;
    }
    if (plan_slips_checks_schemas(plugin)) {
        format->needs_id = true;
        format->needs_version = str_is_null(
            jsonscan_get(plugin->spec.options, STR_LIT("subjects")).text);
    }
    return true;
}

static void formats_add_serializers(struct target_format *format,
                                    const struct plan_look *look,
                                    struct arena *arena)
{
    const struct settings_topic *wanted =
        settings_find_topic(look->settings, format->topic);
    const struct topic *now = topics_find(&look->state.topics, format->topic);
    struct look_sample sample = {.look = look};
    struct settings_plugin stored;
    bool goes_on = true;

    if (wanted != NULL && wanted->serializers != NULL) {
        for (int32_t i = 0; goes_on && i < wanted->serializers->count; i++) {
            goes_on =
                formats_add_serializer(format, &wanted->serializers->items[i]);
        }
    } else if (now != NULL && now->serializers != NULL) {
        for (int32_t i = 0; goes_on && i < now->serializers->count; i++) {
            goes_on = plan_sample_declare(&sample, &now->serializers->items[i],
                                          arena, &stored) &&
                      formats_add_serializer(format, &stored);
        }
    }
}

struct target_format plan_formats_of(const struct plan_look *look,
                                     struct str topic, struct arena *arena)
{
    struct target_format format = {
        .registry = look->registry,
        .topic = topic,
        .subject = arena_printf(arena, "%.*s-value", STR_ARG(topic))};
    const struct registry_version *latest =
        subjects_latest(look->registry, format.subject, false);
    const struct registry_schema *schema =
        latest == NULL
            ? NULL
            : registry_find_schema(look->registry, latest->schema_id);

    /* Even if no plugin refuses JSON, the topic's consumers cannot read it. */
    format.needs_id = schema != NULL && schema->type != REGISTRY_JSON;
    format.newest = schema;
    formats_add_serializers(&format, look, arena);
    return format;
}

static bool formats_is_version(const struct target_format *format, int32_t id)
{
    const struct registry_version first = {.subject = format->subject,
                                           .schema_id = id};
    int32_t place = registry_seek(format->registry, REGISTRY_USES, &first);
    const struct registry_version *use;

    while ((use = registry_at(format->registry, REGISTRY_USES, place++)) !=
               NULL &&
           use->schema_id == id && str_eq(use->subject, format->subject)) {
        if (!use->is_deleted) {
            return true;
        }
    }
    return false;
}

/* Consumers can read another subject's schema, but not another format. */
static bool formats_accepts(const struct target_format *format, int32_t id)
{
    const struct registry_schema *schema =
        registry_find_schema(format->registry, id);

    return formats_is_version(format, id) ||
           (!format->needs_version &&
            (schema == NULL || format->newest == NULL ||
             schema->type == format->newest->type));
}

void plan_formats_count(struct target_format *format,
                        const struct record *record)
{
    if (format->needs_id && !str_is_null(record->value)) {
        const struct decoder decoder = {.registry = format->registry};
        struct arena arena = {0};
        struct str value =
            decoder_identify(&decoder, record, SCHEMA_VALUE, &arena).bytes;

        format->values++;
        format->misfits += !registry_has_prefix(value) ||
                           !formats_accepts(format, registry_id(value));
        arena_reset(&arena);
    }
}

/* The signs in a script's text of the values that it emits. */
struct formats_signs {
    bool makes_json;
    bool may_have_id; /* it encodes, or passes on the bytes of a record */
};

static void formats_find_signs(struct str source, struct formats_signs *signs)
{
    struct lexer first = {0};
    struct lexer sign = {0};
    struct lexer at;

    lexer_init(&at, source);
    for (lexer_next(&at); at.kind != LEXER_END; lexer_next(&at)) {
        bool is_value =
            lexer_is_word(&first, "value") && lexer_is_sign(&sign, '=');

        signs->makes_json |= lexer_is_word(&at, "json") ||
                             lexer_is_word(&at, "decode") ||
                             (is_value && lexer_is_sign(&at, '{'));
        signs->may_have_id |=
            lexer_is_word(&at, "pack") ||
            (lexer_is_word(&at, "encode") && !lexer_is_word(&first, "json")) ||
            (lexer_is_word(&at, "value") && lexer_is_sign(&sign, '.'));
        first = sign;
        sign = at;
    }
}

static bool formats_emits_only_json(const struct settings_plugin *plugin,
                                    struct arena *arena)
{
    struct formats_signs signs = {0};
    struct sites sites = {0};

    for (int32_t i = 0; i < plugin->spec.files_count; i++) {
        formats_find_signs(plugin->files[i].text, &signs);
        sites_add(&sites, plugin->files[i].name, plugin->files[i].text, arena);
    }
    for (size_t i = 0; i < sites.count; i++) {
        signs.may_have_id |= sites.items[i].kind != SITE_LOOKUP &&
                             (sites.items[i].named & SITE_VALUE) == 0;
    }
    return signs.makes_json && !signs.may_have_id;
}

void plan_formats_warn(const struct target_format *format,
                       struct plan_item *item, struct arena *arena)
{
    const struct settings_lineup *processor = item->pipeline.wanted->processor;
    const char *finding = "the script emits JSON";

    if (format->misfits > 0) {
        finding = arena_printf(arena, "%d of %d values lack its id",
                               format->misfits, format->values)
                      .ptr;
    } else if (!format->needs_id || format->values > 0 ||
               processor->count == 0 ||
               !formats_emits_only_json(processor->items, arena)) {
        return;
    }
    plan_warn(arena, item,
              arena_printf(
                  arena,
                  "topic \"%s\" expects its registered schema, but %s: "
                  "%s value = tm.schema.encode(\"%s\", ...)",
                  format->topic.ptr, finding,
                  processor->count == 0 ? "add a processor that emits" : "emit",
                  format->subject.ptr));
}
