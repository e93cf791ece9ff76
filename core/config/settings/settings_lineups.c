/* settings_lineups.c - the serializers of a topic or a view, the processor of
 * a pipeline, and the assignors and queues of groups.
 *
 *   serializers = { "msgpack", { "json-schema", on_error = "dead_letter" } }
 *   dead_letter = { retention = "30d" }
 *   groups = { ["billing*"] = { assignor = "lag-aware" } } */
#include "config/settings/settings_fields.h"

#include "base/synonym.h"
#include "base/units.h"
#include "cluster/controller/plugin_attach_core.h"
#include "metadata/model/queue_settings_core.h"

enum { LINEUPS_PATTERN_BYTES_MAX = 1000 };

/* A lineup on its way. */
struct lineups_taken {
    struct settings_work *work;
    struct settings_lineup *out;
    struct settings_plugin *items;
    bool is_wrong; /* and it has been said */
};

static struct lineups_taken lineups_begin(struct settings_work *work,
                                          struct value_place place, size_t room)
{
    struct arena *arena = &work->out->arena;
    struct lineups_taken l = {.work = work,
                              .out = ARENA_NEW(arena, struct settings_lineup),
                              .items =
                                  arena_array(arena, room, sizeof(*l.items))};

    l.out->items = l.items;
    l.out->file = arena_str(arena, str_of(place.file)).ptr;
    l.out->line = place.line;
    return l;
}

/* A lineup is applied whole or not at all. */
static const struct settings_lineup *lineups_end(const struct lineups_taken *l,
                                                 const char *topic)
{
    for (int32_t i = 0; l->is_wrong && i < l->out->count; i++) {
        settings_skip_plugin(l->work, topic, &l->items[i].spec);
    }
    return l->is_wrong ? NULL : l->out;
}

bool settings_may_divert(const struct settings_plugin *plugin)
{
    struct str verdict = STR_LIT("tm.dead_letter");
    bool may = strcmp(plugin->spec.words.on_error.ptr, "dead_letter") == 0;

    for (int32_t i = 0; !may && i < plugin->spec.files_count; i++) {
        struct str text = plugin->files[i].text;

        may = memmem(text.ptr, text.len, verdict.ptr, verdict.len) != NULL;
    }
    return may;
}

/* A stored value that is not encoded could not be told from one that is. */
static void lineups_check_codec(const struct lineups_taken *l,
                                struct plugin_taken *p)
{
    const struct settings_plugin *codec = p->out;

    if (strcmp(codec->spec.words.mode.ptr, "live") != 0) {
        settings_refuse_plugin(
            p, "a plugin with encode() cannot run in shadow mode: remove mode");
    }
    if ((codec->spec.flags & ATTACHMENT_HAS_ON_PRODUCE) == 0 &&
        (strcmp(codec->spec.words.on_error.ptr, "mark") == 0 ||
         strcmp(codec->spec.words.on_error.ptr, "pass") == 0)) {
        settings_refuse_plugin(
            p, "a value that cannot be encoded cannot be stored: set on_error "
               "to \"reject\", \"dead_letter\" or \"drop\"");
    }
    for (const struct settings_plugin *at = l->items; at != codec; at++) {
        if ((at->spec.flags & ATTACHMENT_HAS_CODEC) != 0) {
            settings_refuse_plugin(
                p, arena_printf(l->work->complaints.arena,
                                "a topic can have one plugin with encode(), "
                                "and %s is one already: remove one of them",
                                at->spec.plugin.ptr)
                       .ptr);
        }
    }
}

/* A view only reads, and its own on_error decides about failures. */
static void lineups_check_in_view(struct plugin_taken *p)
{
    const struct attachment_spec *spec = &p->out->spec;

    if (p->is_wrong || p->work->input->skips_plugin_checks) {
        return;
    }
    if ((spec->flags & ATTACHMENT_HAS_ON_FETCH) == 0) {
        settings_refuse_plugin(
            p, "a view needs a plugin with on_fetch(): add that function, or "
               "an option that turns it on, such as on = \"fetch\" of redact");
    } else if ((spec->flags & ATTACHMENT_HAS_CODEC) != 0) {
        settings_refuse_plugin(p, "a view stores nothing: attach a plugin with "
                                  "encode() to its source");
    }
}

static void lineups_add_serializer(struct lineups_taken *l,
                                   const struct setting_given *given,
                                   struct settings_owner owner)
{
    int32_t place = l->out->count++;
    struct plugin_taken p = {
        .work = l->work,
        .given = given,
        .owner = owner,
        .inline_name = arena_printf(l->work->complaints.arena, "%s:%d",
                                    owner.topic.ptr, (int)place + 1)
                           .ptr,
        .out = &l->items[place]};
    struct why why = {""};

    p.out->spec.stage = ATTACHMENT_SERIALIZER;
    settings_take_plugin(&p);
    if (owner.resource == RESOURCE_VIEW) {
        lineups_check_in_view(&p);
        l->is_wrong |= p.is_wrong;
        return;
    }
    if (plugin_attach_allows_item(owner.topic, p.out->spec.flags, &why)) {
        settings_refuse_plugin(&p, why.text);
    }
    if ((p.out->spec.flags & ATTACHMENT_HAS_CODEC) != 0) {
        lineups_check_codec(l, &p);
    }
    l->is_wrong |= p.is_wrong;
    l->out->has_dead_letters |= !p.is_wrong && settings_may_divert(p.out);
}

/* Whether options stand between the plugins: { "a", "b", on_error = "drop" } */
static bool lineups_is_mixed(const struct value *value)
{
    for (size_t i = 0; value->kind == VALUE_MAP && i < value->table.count;
         i++) {
        struct str key = value->table.keys[i];

        if (str_eq(key, STR_LIT("2")) ||
            (str_eq(key, STR_LIT("1")) &&
             value_is_table(&value->table.items[i]))) {
            return true;
        }
    }
    return false;
}

/* A single plugin needs no list around it. */
static void lineups_add_serializers(struct lineups_taken *l,
                                    const struct setting_given *given,
                                    struct settings_owner owner)
{
    struct complaints *complaints = &l->work->complaints;
    const struct value *value = given->value;

    if (settings_is_off(given) ||
        (value_is_table(value) && value->table.count == 0)) {
        return;
    }
    if (lineups_is_mixed(value)) {
        complaint_add(complaints, value->place, given->path,
                      "options belong in the table of their plugin: write { "
                      "\"a\", { \"b\", on_error = \"drop\" } }");
    } else if (value->kind != VALUE_LIST) {
        lineups_add_serializer(l, given, owner);
    } else if (value->table.count > LINEUP_SERIALIZERS_MAX) {
        complaint_add(complaints, value->place, given->path,
                      "a %s can have %d serializers, not %zu: merge some "
                      "into one plugin",
                      resource_noun(owner.resource), LINEUP_SERIALIZERS_MAX,
                      value->table.count);
    } else {
        for (size_t i = 0; i < value->table.count; i++) {
            struct setting_given item = {
                &value->table.items[i],
                arena_printf(complaints->arena, "%s.%zu", given->path, i + 1)
                    .ptr,
                given->source};

            lineups_add_serializer(l, &item, owner);
        }
    }
}

static void lineups_take_dead_letter(struct lineups_taken *l,
                                     const struct setting_given *given)
{
    const struct setting *field = &settings_dead_letter_retention;
    struct setting_given retention = {0};

    (void)settings_fields_take(l->work, given, "{ retention = \"30d\" }", field,
                               1, &retention);
    l->out->has_dead_letters = l->out->count > 0;
    if (retention.source != SETTING_NOT_GIVEN) {
        if (retention.value->kind == VALUE_INT &&
            retention.value->integer == -1) {
            l->out->dead_letter_retention_ms = -1;
        } else {
            settings_store(l->work, field, &retention, l->out);
            l->out->keeps_retention =
                l->out->count > 0 && settings_has_months(&retention);
        }
    }
    if (l->out->count == 0) {
        l->out->dead_letter_retention_ms = 0;
    }
}

void settings_check_serializers(struct settings_work *work,
                                const struct topic_given *given,
                                struct settings_topic *out)
{
    const struct setting_given *list = &given->fields[TOPIC_SERIALIZERS];
    const struct setting_given *letters = &given->fields[TOPIC_DEAD_LETTER];
    struct lineups_taken l;

    if (list->source == SETTING_NOT_GIVEN) {
        if (letters->source != SETTING_NOT_GIVEN) {
            complaint_add(&work->complaints, letters->value->place,
                          letters->path,
                          "needs serializers: add serializers = { ... } to the "
                          "topic, or declare NAME.dlq as a topic");
        }
        return;
    }
    l = lineups_begin(work, list->value->place, LINEUP_SERIALIZERS_MAX);
    lineups_add_serializers(&l, list, settings_topic_owner(out));
    if (letters->source != SETTING_NOT_GIVEN) {
        lineups_take_dead_letter(&l, letters);
    }
    out->serializers = lineups_end(&l, out->name);
}

void settings_check_view_serializers(struct settings_work *work,
                                     const struct setting_given *list,
                                     struct settings_view *out)
{
    struct lineups_taken l = lineups_begin(
        work, (struct value_place){out->file, out->line},
        list->source == SETTING_NOT_GIVEN ? 0 : LINEUP_SERIALIZERS_MAX);

    if (list->source != SETTING_NOT_GIVEN) {
        lineups_add_serializers(&l, list, settings_view_owner(out));
    }
    out->serializers = lineups_end(&l, out->name);
}

void settings_check_processor(struct settings_work *work,
                              const struct setting_given *given,
                              struct settings_pipeline *out)
{
    struct lineups_taken l =
        lineups_begin(work, (struct value_place){out->file, out->line}, 1);
    struct plugin_taken p = {.work = work,
                             .given = given,
                             .owner = settings_pipeline_owner(out),
                             .inline_name = out->name,
                             .out = l.items};

    if (given->source != SETTING_NOT_GIVEN && !settings_is_off(given)) {
        p.out->spec.stage = ATTACHMENT_PROCESSOR;
        settings_take_plugin(&p);
        l.out->count = 1;
        l.is_wrong = p.is_wrong;
    }
    out->processor = lineups_end(&l, out->name);
}

void settings_check_dead_letters(struct settings_work *work)
{
    const struct settings *out = work->out;

    for (size_t i = 0; i < out->topic_count; i++) {
        const struct settings_topic *dlq = &out->topics[i];
        struct str name = topic_name_without_dlq(str_of(dlq->name));
        const struct settings_topic *owner =
            str_is_null(name) ? NULL : settings_find_topic(out, name);

        if (owner != NULL && !owner->absent &&
            settings_has_dead_letters(owner) &&
            (dlq->absent ||
             (dlq->partitions >= 0 && dlq->partitions < owner->partitions))) {
            complaint_add(
                &work->complaints, (struct value_place){dlq->file, dlq->line},
                arena_printf(work->complaints.arena, "topics.%s", dlq->name)
                    .ptr,
                "holds the dead letters of \"%s\", so it must exist with as "
                "many partitions: remove %s",
                owner->name, dlq->absent ? "state" : "partitions");
        }
    }
}

static bool lineups_is_pattern(struct str pattern, struct arena *arena)
{
    return pattern.len > 0 && pattern.len <= LINEUPS_PATTERN_BYTES_MAX &&
           memchr(pattern.ptr, '*', pattern.len - 1) == NULL &&
           str_eq(pattern, value_escape(arena, pattern));
}

/* queue: null for an assignor. */
static void lineups_add_item(struct lineups_taken *l, struct str pattern,
                             const struct setting_given *plugin,
                             struct str queue)
{
    struct arena *arena = &l->work->out->arena;
    struct plugin_taken p = {
        .work = l->work,
        .given = plugin,
        .owner = {.resource = RESOURCE_GROUPS},
        .inline_name =
            arena_printf(arena, "%s/%.*s", queue.len > 0 ? "queues" : "groups",
                         STR_ARG(pattern))
                .ptr,
        .out = &l->items[l->out->count++]};

    p.out->spec.stage = queue.len > 0 ? ATTACHMENT_ROUTER : ATTACHMENT_ASSIGNOR;
    p.out->spec.pattern = arena_str(arena, pattern);
    p.out->spec.queue = queue;
    if (plugin->value != NULL) {
        settings_take_plugin(&p);
    }
    l->is_wrong |= p.is_wrong;
}

/* Checks one value of a queue, and returns it as JSON. Equal values get the
 * same text, so "60s" in place of "1m" is not a change. */
static struct str lineups_queue_value(struct lineups_taken *l, int at,
                                      const struct setting_given *given)
{
    struct complaints *complaints = &l->work->complaints;
    struct arena *arena = complaints->arena;
    struct setting field = settings_of_queue[at];
    struct str text =
        given->value->kind == VALUE_TEXT ? given->value->text : STR_LIT("");
    int64_t n = 0;

    if (at == QUEUE_FIELD_START && !units_duration(text, &n)) {
        bool is_latest = synonym_means(text, "latest");

        if (!is_latest && !synonym_means(text, "earliest")) {
            complaint_add(complaints, given->value->place, given->path,
                          "expected \"latest\", \"earliest\" or a duration "
                          "such as \"1h\", got %s",
                          value_show(arena, given->value).ptr);
        }
        return str_of(is_latest ? "\"latest\"" : "\"earliest\"");
    }
    field.type = at <= QUEUE_FIELD_BACKOFF ? SETTING_DURATION : field.type;
    field.initial = NULL;
    l->is_wrong |= !settings_store(l->work, &field, given, &n);
    if (field.type == SETTING_FLAG) {
        return str_of(n != 0 ? "true" : "false");
    }
    return field.type == SETTING_INT
               ? arena_printf(arena, "%d", (int)n)
               : arena_printf(arena, "\"%s\"",
                              field.words != NULL
                                  ? field.words[n]
                                  : units_duration_text(arena, n));
}

/* A single pause needs no list around it. */
static struct str lineups_queue_backoff(struct lineups_taken *l,
                                        struct setting_given given)
{
    struct complaints *complaints = &l->work->complaints;
    const struct value *all = given.value;
    bool is_list = all->kind == VALUE_LIST ||
                   (all->kind == VALUE_MAP && all->table.count == 0);
    size_t count = is_list ? all->table.count : 1;
    struct str json = STR_LIT("");

    if (count > QUEUE_BACKOFFS_MAX) {
        complaint_add(complaints, all->place, given.path,
                      "can have %d pauses, not %zu; the last one repeats",
                      QUEUE_BACKOFFS_MAX, count);
    }
    for (size_t i = 0; i < count && i < QUEUE_BACKOFFS_MAX; i++) {
        given.value = is_list ? &all->table.items[i] : all;
        json = arena_printf(
            complaints->arena, "%s%s%s", json.ptr, i == 0 ? "" : ",",
            lineups_queue_value(l, QUEUE_FIELD_BACKOFF, &given).ptr);
    }
    return arena_printf(complaints->arena, "[%s]", json.ptr);
}

static void lineups_add_queue(struct lineups_taken *l, struct str pattern,
                              const struct setting_given *table)
{
    struct setting_given slots[QUEUE_FIELDS] = {0};
    struct str json = STR_LIT("");

    l->work->out->has_queues = true;
    l->is_wrong |= !settings_fields_take(
        l->work, table, settings_of_group[GROUP_FIELD_QUEUE].example,
        settings_of_queue, QUEUE_FIELDS, slots);
    for (int i = 0; i < QUEUE_FIELD_ROUTER; i++) {
        if (slots[i].value != NULL && slots[i].value->kind != VALUE_MISSING) {
            struct str value = i == QUEUE_FIELD_BACKOFF
                                   ? lineups_queue_backoff(l, slots[i])
                                   : lineups_queue_value(l, i, &slots[i]);

            json = arena_printf(l->work->complaints.arena, "%s%s\"%s\":%s",
                                json.ptr, json.len == 0 ? "" : ",",
                                settings_of_queue[i].path, value.ptr);
        }
    }
    lineups_add_item(l, pattern, &slots[QUEUE_FIELD_ROUTER],
                     arena_printf(&l->work->out->arena, "{%s}", json.ptr));
}

static void lineups_add_group(struct lineups_taken *l, struct str pattern,
                              const struct value *value)
{
    struct complaints *complaints = &l->work->complaints;
    struct arena *arena = complaints->arena;
    struct setting_given table = {
        value,
        arena_printf(arena, "groups.%s", value_escape(arena, pattern).ptr).ptr,
        SETTING_FROM_FILE};
    struct setting_given slots[GROUP_FIELDS] = {0};

    if (!lineups_is_pattern(pattern, arena)) {
        complaint_add(complaints, value->place, table.path,
                      "expected the name of a group, or its beginning and one "
                      "* such as \"billing*\", in at most %d bytes",
                      LINEUPS_PATTERN_BYTES_MAX);
        return;
    }
    l->is_wrong |=
        !settings_fields_take(l->work, &table, "{ assignor = \"lag-aware\" }",
                              settings_of_group, GROUP_FIELDS, slots);
    if (slots[GROUP_FIELD_ASSIGNOR].value != NULL) {
        lineups_add_item(l, pattern, &slots[GROUP_FIELD_ASSIGNOR], STR_NULL);
    }
    if (slots[GROUP_FIELD_QUEUE].value != NULL) {
        lineups_add_queue(l, pattern, &slots[GROUP_FIELD_QUEUE]);
    }
}

void settings_check_groups(struct settings_work *work)
{
    const struct value *value = work->groups;
    struct lineups_taken l;

    if (value == NULL ||
        !take_is_map(work, value, "groups",
                     "{ billing = { assignor = \"lag-aware\" } }")) {
        return;
    }
    if (value->table.count > LINEUP_PATTERNS_MAX) {
        complaint_add(
            &work->complaints, value->place, "groups",
            "can have %d entries, not %zu: use patterns such as \"billing*\"",
            LINEUP_PATTERNS_MAX, value->table.count);
        return;
    }
    l = lineups_begin(work, value->place, GROUP_FIELDS * value->table.count);
    for (size_t i = 0; i < value->table.count; i++) {
        lineups_add_group(&l, value->table.keys[i], &value->table.items[i]);
    }
    work->out->assignors = lineups_end(&l, "");
}
