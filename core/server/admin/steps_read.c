/* steps_read.c - a function for each kind of step. A step that is half
 * understood would change something that its plan did not show: members.h
 * refuses what is unknown. */
#include "server/admin/steps_read.h"

#include "base/members.h"
#include "plugin/view/view_read.h"
#include "plugin/view/view_write.h"

/* can_be_null: a step before this one may create the topic. */
static struct uuid read_id(struct members *members, bool can_be_null)
{
    struct str text = can_be_null ? members_text_or_null(members, "topic_id")
                                  : members_text(members, "topic_id");
    struct uuid id = {{0}};

    if (!str_is_null(text) && (!uuid_parse(text, &id) || uuid_is_zero(id))) {
        members_refuse(members, "topic_id", "the id of a topic");
    }
    return id;
}

static void read_create(struct members *members, struct step *step)
{
    struct topic_create_spec *spec = &step->to.create;
    const struct jsontree *configs;
    struct topic_override *out;

    spec->partitions =
        (int32_t)members_number(members, "partitions", -1, INT32_MAX);
    spec->replication_factor =
        (int16_t)members_number(members, "replication_factor", -1, INT16_MAX);
    configs = members_kind(members, "configs", JSONTREE_OBJECT, "an object");
    out = arena_array(members->arena, members_count(configs), sizeof(*out));
    for (const struct jsontree *at = configs == NULL ? NULL : configs->first;
         at != NULL; at = at->next) {
        if (at->kind != JSONTREE_TEXT) {
            members_refuse(members, "configs", "an object of texts");
            return;
        }
        out[spec->configs_count++] =
            (struct topic_override){.name = at->name, .value = at->text};
    }
    spec->configs = out;
    spec->name = step->topic;
    spec->source = "config.lua";
    spec->by = step->by;
}

static void read_configs(struct members *members, struct step *step)
{
    struct topic_alter_spec *spec = &step->to.alter;
    const struct jsontree *set;
    struct topic_alter_config *configs;
    struct str *from;

    if (step->topic.len == 0) {
        step->resource = RESOURCE_DEFAULTS;
    }
    step->topic_id = read_id(members, step->resource == RESOURCE_DEFAULTS);
    set = members_kind(members, "set", JSONTREE_OBJECT, "an object");
    configs = arena_array(members->arena, members_count(set), sizeof(*configs));
    from = arena_array(members->arena, members_count(set), sizeof(*from));
    for (const struct jsontree *at = set == NULL ? NULL : set->first;
         at != NULL && members->err == ERR_NONE; at = at->next) {
        struct members one = members_enter(
            members, at,
            arena_printf(members->arena, "set.%s", at->name.ptr).ptr);
        struct str to = members_text_or_null(&one, "to");

        from[spec->configs_count] = members_text_or_null(&one, "from");
        configs[spec->configs_count++] = (struct topic_alter_config){
            .name = at->name,
            .value = to,
            .operation =
                str_is_null(to) ? TOPIC_ALTER_DELETE : TOPIC_ALTER_SET};
        members_leave(members, &one);
    }
    step->from.configs = from;
    spec->topic = step->topic;
    spec->configs = configs;
    spec->source = "config.lua";
    spec->by = step->by;
}

static void read_partitions(struct members *members, struct step *step)
{
    step->topic_id = read_id(members, false);
    step->from.partitions =
        (int32_t)members_number(members, "from", 1, INT32_MAX);
    step->to.grow = (struct topic_grow_spec){
        .topic = step->topic,
        .partitions = (int32_t)members_number(members, "to", 1, INT32_MAX),
        .assignments_count = -1,
        .source = "config.lua",
        .by = step->by};
}

static void read_copies(struct members *members, struct step *step)
{
    step->topic_id = read_id(members, false);
    step->from.copies = (int32_t)members_number(members, "from", 1, INT16_MAX);
    step->to.copies = (int32_t)members_number(members, "to", 1, INT16_MAX);
}

/* The plugin and its libraries. */
static void read_files(struct members *members, struct attachment_spec *spec)
{
    const struct jsontree *files =
        members_kind(members, "files", JSONTREE_ARRAY, "an array of files");
    struct plugin_source_file *out =
        arena_array(members->arena, members_count(files), sizeof(*out));

    for (const struct jsontree *at = files == NULL ? NULL : files->first;
         at != NULL && members->err == ERR_NONE; at = at->next) {
        struct members one = members_enter(members, at, "files");

        out[spec->files_count++] =
            (struct plugin_source_file){.name = members_text(&one, "name"),
                                        .text = members_bytes(&one, "text")};
        members_leave(members, &one);
    }
    spec->files = out;
    if (spec->files_count == 0) {
        members_refuse(members, "files", "at least one file");
    }
}

/* The plugin that the topic had. */
static void read_plugin_before(struct members *members, struct step *step)
{
    const struct jsontree *from = members_find(members, "from");

    if (from != NULL && from->kind == JSONTREE_OBJECT) {
        struct members one = members_enter(members, from, "from");

        step->from.plugin.name = members_text(&one, "plugin");
        step->from.plugin.generation =
            (int32_t)members_number(&one, "generation", 1, INT32_MAX);
        members_leave(members, &one);
    } else if (from == NULL || from->kind != JSONTREE_NULL) {
        members_refuse(members, "from", "an object or null");
    }
}

/* spec: has its stage. */
static void read_plugin(struct members *members, const struct step *step,
                        struct attachment_spec *spec)
{
    spec->plugin = members_text_or_null(members, "plugin");
    spec->by = step->by;
    if (str_is_null(spec->plugin)) {
        return;
    }
    (void)members_text(members, "kind"); /* it follows from the stage */
    spec->version = members_text(members, "version");
    spec->options = members_text(members, "options");
    for (const struct attachment_setting *at = attachment_settings;
         at->name != NULL; at++) {
        if (attachment_setting_is_sent(at, spec->stage) &&
            (!at->is_optional || members_find(members, at->name) != NULL)) {
            attachment_spec_set(spec, at,
                                at->may_be_null
                                    ? members_text_or_null(members, at->name)
                                    : members_text(members, at->name));
        }
    }
    if (step->kind == STEP_ATTACH) {
        spec->is_by_key = members_bool(members, "is_by_key");
    } else {
        spec->flags = (int32_t)members_number(members, "flags", 0, INT32_MAX);
    }
    read_files(members, spec);
}

static void read_attach(struct members *members, struct step *step)
{
    step->topic_id = read_id(members, true);
    read_plugin_before(members, step);
    step->to.attach.topic = step->topic;
    read_plugin(members, step, &step->to.attach.wanted);
}

static void read_shadow(struct members *members, struct step *step)
{
    step->to.attach.wanted.stage = ATTACHMENT_SHADOW_PARTITIONER;
    read_attach(members, step);
}

static void read_lineup(struct members *members, struct step *step)
{
    struct plugin_attach_lineup *lineup = &step->to.lineup;
    const struct jsontree *plugins =
        members_kind(members, "plugins", JSONTREE_ARRAY, "an array of plugins");
    struct attachment_spec *items;

    if (members_count(plugins) > LINEUP_ASSIGNORS_MAX) {
        members_refuse(members, "plugins", "at most 2000 plugins");
        return;
    }
    items = arena_array(members->arena, members_count(plugins), sizeof(*items));
    step->topic_id = read_id(members, true);
    step->from.lineup = (uint64_t)members_number(members, "from", 0, INT64_MAX);
    lineup->topic = step->topic;
    lineup->items = items;
    lineup->has_dead_letters = members_bool(members, "dead_letters");
    lineup->dead_letter_retention_ms =
        members_number(members, "retention_ms", -1, INT64_MAX);
    lineup->by = step->by;
    for (const struct jsontree *at = plugins == NULL ? NULL : plugins->first;
         at != NULL && members->err == ERR_NONE; at = at->next) {
        struct members one = members_enter(members, at, "plugins");

        items[lineup->count].stage =
            lineup_stage(step->topic, lineup->pipeline);
        items[lineup->count].pattern = members_text_or_null(&one, "pattern");
        if (step->resource == RESOURCE_GROUPS &&
            members_find(&one, "queue") != NULL) {
            items[lineup->count].stage = ATTACHMENT_ROUTER;
            items[lineup->count].queue = members_text(&one, "queue");
        }
        read_plugin(&one, step, &items[lineup->count++]);
        members_leave(members, &one);
    }
}

/* The serializers of a topic; without a topic, the assignors and queues. */
static void read_plugins(struct members *members, struct step *step)
{
    if (step->topic.len == 0) {
        step->resource = RESOURCE_GROUPS;
    }
    read_lineup(members, step);
}

static void read_view(struct members *members, struct step *step)
{
    struct str definition = members_text(members, "definition");
    struct topic_view view;
    struct why why;

    read_lineup(members, step);
    if (members->err != ERR_NONE) {
        return;
    }
    if (view_read(definition, members->arena, &view, &why) != ERR_NONE) {
        members_refuse(
            members, "definition",
            arena_printf(members->arena, "a view (%s)", why.text).ptr);
        return;
    }
    step_add_view(step, view.from, view_write(&view, members->arena),
                  members->arena);
}

static void read_pipeline(struct members *members, struct step *step)
{
    struct plugin_attach_lineup *lineup = &step->to.lineup;
    struct pipeline *pipeline = ARENA_NEW(members->arena, struct pipeline);
    const struct jsontree *names = members_kind(
        members, "committed_only", JSONTREE_ARRAY, "an array of topics");
    struct str *committed =
        arena_array(members->arena, members_count(names), sizeof(*committed));

    for (const struct jsontree *at = names == NULL ? NULL : names->first;
         at != NULL; at = at->next) {
        if (at->kind != JSONTREE_TEXT) {
            members_refuse(members, "committed_only", "an array of topics");
        }
        committed[lineup->committed_count++] = at->text;
    }
    step->resource = RESOURCE_PIPELINE;
    lineup->committed = committed;
    lineup->pipeline = members_text(members, "definition");
    read_lineup(members, step);
    if (members->err != ERR_NONE || str_eq(lineup->pipeline, PIPELINE_ABSENT)) {
        return;
    }
    step->pipeline = pipeline;
    if (!pipeline_read(step->topic, lineup->pipeline, members->arena,
                       pipeline)) {
        members_refuse(members, "definition", "a pipeline");
    }
}

static void read_delete(struct members *members, struct step *step)
{
    step->topic_id = read_id(members, false);
}

static const struct read_verb {
    const char *name;
    enum step_kind kind;
    void (*read)(struct members *members, struct step *step);
} read_verbs[] = {
    {"topic.create", STEP_CREATE, read_create},
    {"topic.configs", STEP_CONFIGS, read_configs},
    {"topic.partitions", STEP_PARTITIONS, read_partitions},
    {"topic.copies", STEP_COPIES, read_copies},
    {"plugin.attach", STEP_ATTACH, read_attach},
    {"plugin.shadow", STEP_ATTACH, read_shadow},
    {"plugin.lineup", STEP_LINEUP, read_plugins},
    {"view.set", STEP_LINEUP, read_view},
    {"pipeline.set", STEP_LINEUP, read_pipeline},
    {"topic.delete", STEP_DELETE, read_delete},
};

static const struct read_verb *read_find_verb(struct str name)
{
    for (size_t i = 0; i < ARRAY_COUNT(read_verbs); i++) {
        if (str_eq(name, str_of(read_verbs[i].name))) {
            return &read_verbs[i];
        }
    }
    return NULL;
}

static enum err read_step(struct members *members, struct step *step)
{
    const struct read_verb *verb = read_find_verb(members_text(members, "do"));

    if (verb == NULL) {
        members_refuse(
            members, "do",
            "\"topic.create\", \"topic.configs\", "
            "\"topic.partitions\", \"topic.copies\", "
            "\"plugin.attach\", \"plugin.shadow\", \"plugin.lineup\", "
            "\"view.set\", \"pipeline.set\" or \"topic.delete\"");
        return members->err;
    }
    step->kind = verb->kind;
    step->resource = RESOURCE_TOPIC; /* unless read() finds another */
    step->topic = members_text(members, "topic");
    step->by.file = members_text_or_null(members, "file");
    step->by.line = (int32_t)members_number(members, "line", 0, INT32_MAX);
    verb->read(members, step);
    members_end(members);
    return members->err;
}

enum err steps_read(const struct jsontree *request, struct author by,
                    struct arena *arena, struct step **out, size_t *count,
                    struct why *why)
{
    struct members all = {
        .object = request, .arena = arena, .path = "request", .why = why};
    const struct jsontree *steps =
        members_kind(&all, "steps", JSONTREE_ARRAY, "an array of steps");
    enum err err = all.err;

    *count = 0;
    *out = arena_array(arena, members_count(steps), sizeof(**out));
    for (const struct jsontree *at = steps == NULL ? NULL : steps->first;
         at != NULL && err == ERR_NONE; at = at->next) {
        struct members members = {
            .object = at,
            .arena = arena,
            .path = arena_printf(arena, "steps[%zu]", *count).ptr,
            .why = why};

        (*out)[*count].by = by;
        err = read_step(&members, &(*out)[(*count)++]);
    }
    return err;
}

enum err steps_read_order(const struct jsontree *request, struct arena *arena,
                          struct repartition_user *out, struct why *why)
{
    struct members members = {
        .object = request, .arena = arena, .path = "request", .why = why};
    const struct jsontree *groups =
        members_find(&members, "ignored_groups") == NULL
            ? NULL
            : members_kind(&members, "ignored_groups", JSONTREE_ARRAY,
                           "an array of groups");
    struct str *names =
        arena_array(arena, members_count(groups), sizeof(*names));

    out->wait_ms = members_find(&members, "wait_ms") == NULL
                       ? BARRIER_WAIT_MS
                       : (int32_t)members_number(&members, "wait_ms", 1,
                                                 BARRIER_WAIT_MS_MAX);
    out->ignored.items = names;
    for (const struct jsontree *at = groups == NULL ? NULL : groups->first;
         at != NULL; at = at->next) {
        if (at->kind != JSONTREE_TEXT ||
            out->ignored.count == BARRIER_IGNORED_MAX) {
            members_refuse(&members, "ignored_groups", "at most 1000 texts");
            break;
        }
        names[out->ignored.count++] = at->text;
    }
    return members.err;
}

enum err steps_read_load(const struct jsontree *request, struct arena *arena,
                         struct plugin_preflight *out, struct why *why)
{
    struct members members = {
        .object = request, .arena = arena, .path = "request", .why = why};

    out->topic = members_text(&members, "topic");
    out->partitions =
        (int32_t)members_number(&members, "partitions", 0, INT32_MAX);
    if (!attachment_stage_find(members_text(&members, "stage"),
                               &out->spec.stage)) {
        members_refuse(&members, "stage", "a stage such as \"partitioner\"");
    }
    out->spec.options = members_text(&members, "options");
    read_files(&members, &out->spec);
    return members.err;
}
