/* settings_plugin.c - one plugin with its settings and options.
 *
 *   partitioner = "by-region"
 *   partitioner = { "by-region", field = "region", on_error = "reject" }
 *   partitioner = inline [[ return function(key, all) ... end ]]
 *   partitioner = false
 *
 * Of a table the first entry is the plugin. The host's settings are known by
 * their names; everything else are options, which the plugin itself checks: it
 * is loaded here as a broker would load it. */
#include "config/settings/settings_take.h"

#include "plugin/attach/runner.h"
#include "base/must.h"
#include "cluster/controller/plugin_attach_core.h"
#include "config/settings/settings_sent.h"

/* The host's settings, by stage. */
static const struct plugin_stage {
    const struct setting *fields;
    size_t count;
    const char *example;
} plugin_stages[] = {
    [ATTACHMENT_PARTITIONER] =
        {settings_of_partitioner, PARTITIONER_FIELDS,
         "\"by-country\", or a table of a plugin and its options such as { "
         "\"by-region\", field = \"region\" }, or false"},
    [ATTACHMENT_SERIALIZER] =
        {settings_of_serializer, SERIALIZER_FIELDS,
         "\"msgpack\", or a table of a plugin and its options such as { "
         "\"redact\", mask = { \"email\" } }"},
    [ATTACHMENT_ASSIGNOR] =
        {settings_of_assignor, ASSIGNOR_FIELDS,
         "\"lag-aware\", or a table of a plugin and its options such as { "
         "\"canary\", partitions = { 0 } }, or false"},
    [ATTACHMENT_SHADOW_PARTITIONER] =
        {settings_of_partitioner, PARTITIONER_FIELDS,
         "\"by-country-v2\", or a table of a plugin and its options, or false"},
    [ATTACHMENT_PROCESSOR] =
        {&settings_processor_on_error, 1,
         "\"dedup\", or a table of a plugin and its options such as { "
         "\"split\", on_error = \"skip\" }"},
    [ATTACHMENT_ROUTER] =
        {NULL, 0, "\"by-key\", or a table of a plugin and its options"},
};

void settings_refuse_plugin(struct plugin_taken *p, const char *text)
{
    complaint_add(&p->work->complaints, p->given->value->place, p->given->path,
                  "%s", text);
    p->is_wrong = true;
}

/* Whether records of this topic may go to other partitions. */
static void partitioner_check_topic(struct plugin_taken *p)
{
    struct topic_settings settings =
        settings_topic_values(p->work->out, p->topic);
    struct why why = {""};

    if (plugin_attach_allows(str_of(p->topic->name), &settings,
                             p->out->spec.is_by_key, &why) != ERR_NONE) {
        settings_refuse_plugin(p, why.text);
    }
}

/* keep = { client_ids = { "mirror*" } } */
static void partitioner_take_keep(struct plugin_taken *p,
                                  const struct taken *keep)
{
    struct arena *arena = p->work->complaints.arena;
    const struct value *refused;
    const struct value *ids = NULL;
    bool is_right = keep->value->kind == VALUE_MAP;

    for (size_t i = 0; is_right && i < keep->value->table.count; i++) {
        struct str key = keep->value->table.keys[i];
        struct taken taken = {
            &keep->value->table.items[i],
            arena_printf(arena, "%s.%.*s", keep->path, STR_ARG(key)).ptr,
            keep->source};

        if (str_eq(key, STR_LIT("client_ids"))) {
            ids = taken.value;
        } else {
            p->is_wrong = true;
            if (!take_is_later(p->work, &taken, taken.path)) {
                complaint_add(&p->work->complaints, taken.value->place,
                              keep->path,
                              "unknown key \"%.*s\"; there is \"client_ids\"",
                              STR_ARG(key));
            }
        }
    }
    is_right = is_right &&
               (ids == NULL || (ids->kind == VALUE_LIST &&
                                ids->table.count <= SETTINGS_PATTERNS_MAX));
    for (size_t i = 0; is_right && ids != NULL && i < ids->table.count; i++) {
        is_right = ids->table.items[i].kind == VALUE_TEXT;
    }
    if (is_right) {
        p->out->spec.keep = arena_str(&p->work->out->arena,
                                      value_json(arena, keep->value, &refused));
        is_right = refused == NULL;
    }
    if (!is_right) {
        complaint_add(&p->work->complaints, keep->value->place, keep->path,
                      "expected a table such as { client_ids = { \"mirror*\" } "
                      "}, with at most %d texts",
                      SETTINGS_PATTERNS_MAX);
        p->is_wrong = true;
    }
}

static void plugin_store_words(struct plugin_taken *p,
                               const struct setting_given *slots)
{
    struct settings_plugin *out = p->out;
    const struct setting *fields = plugin_stages[out->spec.stage].fields;
    struct plugin_words words = {0};

    for (size_t i = 0; i < plugin_stages[out->spec.stage].count; i++) {
        p->is_wrong |= !settings_store(p->work, &fields[i], &slots[i], &words);
    }
    if (out->spec.stage == ATTACHMENT_SHADOW_PARTITIONER) {
        if (slots[PARTITIONER_MODE].source != SETTING_NOT_GIVEN &&
            words.mode != ATTACHMENT_SHADOW) {
            settings_refuse_plugin(p, "a shadow has no mode: remove mode, or "
                                      "declare the plugin as the partitioner");
        }
        words.mode = ATTACHMENT_SHADOW;
    }
    if (attachment_is_partitioner(out->spec.stage)) {
        out->spec.words.mode =
            str_of(fields[PARTITIONER_MODE].words[words.mode]);
        out->spec.words.on_error =
            str_of(fields[PARTITIONER_ON_ERROR].words[words.on_error]);
        if (slots[PARTITIONER_ON_ERROR].source == SETTING_NOT_GIVEN) {
            out->former.on_error = STR_LIT("keep");
        }
        out->spec.words.apply_to =
            str_of(fields[PARTITIONER_APPLY_TO].words[words.apply_to]);
    } else if (out->spec.stage == ATTACHMENT_SERIALIZER) {
        out->spec.words.mode =
            str_of(fields[SERIALIZER_MODE].words[words.mode]);
        out->spec.words.on_error =
            str_of(fields[SERIALIZER_ON_ERROR].words[words.on_error]);
        /* The default, "stop", is stored under its name before 0.12. */
        out->spec.words.on_fetch_error =
            words.on_fetch_error == 0
                ? STR_LIT("null")
                : str_of(fields[SERIALIZER_ON_FETCH_ERROR]
                             .words[words.on_fetch_error]);
        out->spec.flags =
            words.allow_key_change ? ATTACHMENT_ALLOWS_KEY_CHANGE : 0;
    } else if (out->spec.stage == ATTACHMENT_PROCESSOR) {
        out->spec.words.mode = str_of("live");
        out->spec.words.on_error = str_of(fields->words[words.on_error]);
    } else {
        out->spec.words.mode = str_of("live");
        out->spec.words.on_error = str_of(
            out->spec.stage == ATTACHMENT_ROUTER ? "dead_letter" : "fallback");
        out->spec.flags =
            words.allow_unassigned ? ATTACHMENT_ALLOWS_UNASSIGNED : 0;
    }
}

/* The entries of the table: the plugin, the host's settings, its options. */
static void plugin_take_table(struct plugin_taken *p, const struct value *table)
{
    struct arena *arena = p->work->complaints.arena;
    const struct plugin_stage *stage = &plugin_stages[p->out->spec.stage];
    struct setting_given *slots =
        arena_array(arena, stage->count, sizeof(*slots));
    int64_t position;

    p->options.table.items =
        arena_array(arena, table->table.count, sizeof(struct value));
    p->options.table.keys =
        arena_array(arena, table->table.count, sizeof(struct str));
    for (size_t i = 0; i < table->table.count; i++) {
        struct str key = table->table.keys[i];
        struct taken taken = {
            &table->table.items[i],
            arena_printf(arena, "%s.%.*s", p->given->path, STR_ARG(key)).ptr,
            p->given->source};
        struct setting_given *slot =
            take_field(stage->fields, stage->count, slots, key);

        if (str_eq(key, STR_LIT("1"))) {
            p->plugin = taken.value;
        } else if (slot != NULL && p->owner.resource == RESOURCE_VIEW) {
            p->is_wrong = true;
            complaint_add(&p->work->complaints, taken.value->place, taken.path,
                          "is only for the plugins of a topic: remove it; "
                          "on_error of the view decides about failures");
        } else if (slot != NULL) {
            take_give(p->work, slot, &taken);
        } else if (!str_is_null(p->out->spec.keep) &&
                   str_eq(key, STR_LIT("keep"))) {
            partitioner_take_keep(p, &taken);
        } else if (take_is_later(p->work, &taken, taken.path)) {
            p->is_wrong = true;
        } else if (str_to_i64(key, &position)) {
            p->is_wrong = true;
            complaint_add(&p->work->complaints, taken.value->place,
                          p->given->path,
                          "%s has no name: an option is name = value",
                          value_show(arena, taken.value).ptr);
        } else {
            p->options.table.items[p->options.table.count] = *taken.value;
            p->options.table.keys[p->options.table.count++] = key;
        }
    }
    plugin_store_words(p, slots);
}

void settings_take_options(struct plugin_taken *p)
{
    struct arena *arena = p->work->complaints.arena;
    const struct settings_received *received = p->work->input->received;
    const struct value *refused;
    struct why why = {""};
    struct str options;

    settings_secret_take_options(p->work, &p->options);
    options = value_json(arena, &p->options, &refused);
    if (refused == NULL && received != NULL &&
        settings_allow_secrets(received->allowed, options, &why) != ERR_NONE) {
        settings_refuse_plugin(p, why.text);
        return;
    }
    if (refused == NULL) {
        p->out->spec.options = arena_str(&p->work->out->arena, options);
        return;
    }
    p->is_wrong = true;
    if (refused->kind != VALUE_MISSING) {
        complaint_add(&p->work->complaints, refused->place, p->given->path,
                      "a plugin's option cannot be %s: write text, a number, "
                      "true, false or a table of these",
                      value_show(arena, refused).ptr);
    }
}

bool settings_is_off(const struct setting_given *given)
{
    const struct value *value = given->value;

    return (value->kind == VALUE_BOOL && !value->flag) ||
           (given->source == SETTING_FROM_SET &&
            str_eq(value->text, STR_LIT("false")));
}

void settings_take_plugin(struct plugin_taken *p)
{
    static const struct value nothing = {.kind = VALUE_MAP};
    const struct value *value = p->given->value;
    struct settings_plugin *out = p->out;

    out->spec.by.file =
        arena_str(&p->work->out->arena, str_of(value->place.file));
    out->spec.by.line = value->place.line;
    out->spec.keep =
        str_of(attachment_is_partitioner(out->spec.stage) ? "{}" : NULL);
    out->spec.version = str_of("");
    out->spec.is_by_key = true; /* unless the plugin says something else */
    p->is_wrong = value->kind == VALUE_MISSING;
    if (p->is_wrong || (out->spec.stage != ATTACHMENT_SERIALIZER &&
                        settings_is_off(p->given))) {
        return;
    }
    p->options = (struct value){.kind = VALUE_MAP, .place = value->place};
    p->plugin = value_is_table(value) ? NULL : value;
    plugin_take_table(p, value_is_table(value) ? value : &nothing);
    if (p->plugin == NULL ||
        (p->plugin->kind != VALUE_TEXT && p->plugin->kind != VALUE_INLINE)) {
        settings_take_options(p);
        settings_refuse_plugin(
            p, arena_printf(p->work->complaints.arena,
                            "expected a plugin such as %s",
                            plugin_stages[out->spec.stage].example)
                   .ptr);
    } else {
        settings_load_plugin(p);
    }
}

void settings_skip_plugin(struct settings_work *work, const char *topic,
                          const struct attachment_spec *plugin)
{
    struct settings *out = work->out;

    if (!str_is_null(plugin->plugin)) {
        struct settings_skipped *skipped =
            ARENA_NEW(&out->arena, struct settings_skipped);

        *skipped = (struct settings_skipped){
            .topic = topic,
            .plugin = plugin->plugin.ptr,
            .is_shadow = plugin->stage == ATTACHMENT_SHADOW_PARTITIONER,
            .next = out->skipped};
        out->skipped = skipped;
    }
}

/* active: the topic's active_partitions, or 0. NULL: the plugin is wrong, which
 * has been reported. */
static struct settings_plugin *
partitioner_take(struct settings_work *work, const struct setting_given *given,
                 const struct settings_topic *topic, int32_t active,
                 enum attachment_stage stage)
{
    struct plugin_taken p = {
        .work = work,
        .given = given,
        .owner = settings_topic_owner(topic),
        .topic = topic,
        .inline_name =
            stage == ATTACHMENT_PARTITIONER
                ? topic->name
                : arena_printf(work->complaints.arena, "%s:shadow", topic->name)
                      .ptr,
        .out = ARENA_NEW(&work->out->arena, struct settings_plugin)};

    p.out->spec.stage = stage;
    if (active > 0) {
        p.owner.partitions = active;
    }
    settings_take_plugin(&p);
    if (!str_is_null(p.out->spec.plugin)) {
        partitioner_check_topic(&p);
    }
    if (p.is_wrong) {
        settings_skip_plugin(work, topic->name, &p.out->spec);
        return NULL;
    }
    return p.out;
}

void settings_check_partitioners(struct settings_work *work,
                                 const struct topic_given *given,
                                 struct settings_topic *out)
{
    const struct setting_given *live = &given->fields[TOPIC_PARTITIONER];
    const struct setting_given *shadow =
        &given->fields[TOPIC_SHADOW_PARTITIONER];
    int32_t active = settings_take_active(work, given, out);

    if (live->source == SETTING_NOT_GIVEN) {
        settings_check_placing(work, given, active, NULL);
    } else {
        struct settings_plugin *plugin =
            partitioner_take(work, live, out, active, ATTACHMENT_PARTITIONER);

        if (plugin != NULL) {
            settings_check_placing(work, given, active, &plugin->spec);
        }
        out->partitioner = plugin;
    }
    if (shadow->source != SETTING_NOT_GIVEN) {
        out->shadow = partitioner_take(work, shadow, out, active,
                                       ATTACHMENT_SHADOW_PARTITIONER);
    } else if (out->partitioner != NULL) {
        /* So the edit that promotes a shadow also detaches it. */
        struct settings_plugin *none =
            ARENA_NEW(&work->out->arena, struct settings_plugin);

        none->spec.stage = ATTACHMENT_SHADOW_PARTITIONER;
        none->spec.by = out->partitioner->spec.by;
        out->shadow = none;
    }
}
