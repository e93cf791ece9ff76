/* plan_json.c - the items of a plan for programs.
 *
 *   {"kind":"configs","topic":"orders","configs":[{"name":"retention.ms",
 *    "from":"604800000","to":"259200000","set":{"drift":true,
 *    "by":"User:alice",...}}],"file":"config.lua","line":12} */
#include "config/plan/plan_json.h"

#include "base/jsonwrite.h"
#include "config/plan/plan_private.h"

static void json_origin(struct json *object, const struct plan_origin *origin)
{
    if (origin == NULL) {
        return;
    }
    JSON_ADD(
        object,
        JSON_OBJECT("set", JSON_NUMBER("at", origin->at_ms),
                    JSON_BOOL("drift", origin->is_drift),
                    JSON_OPTIONAL(JSON_TEXT("principal", origin->by.principal)),
                    JSON_OPTIONAL(JSON_TEXT("client_id", origin->by.client_id)),
                    JSON_OPTIONAL(JSON_TEXT("address", origin->by.address)),
                    JSON_OPTIONAL(JSON_TEXT("file", origin->by.file)),
                    JSON_IF(origin->by.line > 0,
                            JSON_NUMBER("line", origin->by.line))));
}

static void json_configs(struct json *object, const struct plan_item *item)
{
    struct json list = jsonwrite_array(object, "configs");

    for (size_t i = 0; i < item->configs_count; i++) {
        const struct plan_config *config = &item->configs[i];
        struct json entry = jsonwrite_object(&list, NULL);

        JSON_ADD(&entry, JSON_TEXT("name", config->name),
                 JSON_OPTIONAL(JSON_TEXT("from", config->from)),
                 JSON_OPTIONAL(JSON_TEXT("default", config->initial)),
                 JSON_OPTIONAL(JSON_TEXT("to", config->to)),
                 JSON_IF(config->is_reset, JSON_BOOL("reset", true)));
        json_origin(&entry, config->origin);
        jsonwrite_end(&entry);
    }
    jsonwrite_end(&list);
}

static void json_wanted_configs(struct json *object,
                                const struct settings_configs *configs)
{
    struct json list = jsonwrite_array(object, "configs");

    for (size_t i = 0; i < configs->count; i++) {
        JSON_ADD(&list,
                 JSON_OBJECT(
                     NULL, JSON_WORD("name", configs->items[i].name),
                     JSON_OPTIONAL(JSON_WORD("to", configs->items[i].value))));
    }
    jsonwrite_end(&list);
}

static void json_numbers(struct json *object, const struct plan_item *item)
{
    int replicas =
        item->kind == PLAN_CREATE ? item->topic.wanted->replication_factor : 0;

    JSON_ADD(
        object,
        JSON_IF(item->topic.from > 0, JSON_NUMBER("from", item->topic.from)),
        JSON_IF(item->topic.to > 0, JSON_NUMBER("to", item->topic.to)),
        JSON_IF(replicas > 0, JSON_NUMBER("replication_factor", replicas)),
        JSON_IF(item->bytes >= 0, JSON_NUMBER("bytes", item->bytes)),
        JSON_IF(item->kind == PLAN_DELETE, JSON_NUMBER("groups", item->groups)),
        JSON_IF(item->last_read_ms > 0,
                JSON_NUMBER("last_read_at", item->last_read_ms)),
        JSON_IF(item->topic.keys > 0, JSON_NUMBER("keys", item->topic.keys),
                JSON_NUMBER("keys_moved", item->topic.keys_moved)),
        JSON_IF(item->topic.keeps_order, JSON_BOOL("keeps_order", true),
                JSON_TEXTS("readers", item->topic.readers,
                           item->topic.readers_count)),
        JSON_IF(item->topic.keys_failed > 0,
                JSON_NUMBER("keys_failed", item->topic.keys_failed)),
        JSON_IF(item->topic.spread.split > 0,
                JSON_NUMBER("keys_split", item->topic.spread.split),
                JSON_NUMBER("deletions_apart", item->topic.spread.apart)),
        JSON_IF(item->topic.streams_count > 0,
                JSON_TEXTS("streams_groups", item->topic.streams,
                           item->topic.streams_count)));
}

static void json_loss(struct json *object, const char *name,
                      const struct plan_loss *loss)
{
    struct json deletes;
    struct json unread;

    if (loss == NULL) {
        return;
    }
    deletes = jsonwrite_object(object, name);
    JSON_ADD(&deletes, JSON_NUMBER("records", loss->records),
             JSON_NUMBER("at_once", loss->records_at_once),
             JSON_IF(loss->freed_bytes + loss->held_bytes > 0,
                     JSON_NUMBER("freed_bytes", loss->freed_bytes),
                     JSON_NUMBER("held_bytes", loss->held_bytes)),
             JSON_BOOL("exact", !loss->may_be_fewer && !loss->may_be_more),
             JSON_IF(loss->parts_count == 0, JSON_TEXT("topic", loss->topic)));
    unread = jsonwrite_array(&deletes, "unread");
    for (size_t i = 0; i < loss->groups_count; i++) {
        JSON_ADD(&unread,
                 JSON_OBJECT(NULL, JSON_TEXT("group", loss->groups[i].group_id),
                             JSON_NUMBER("records", loss->groups[i].records)));
    }
    jsonwrite_end(&unread);
    if (loss->parts_count > 0) {
        struct json topics = jsonwrite_array(&deletes, "topics");

        for (size_t i = 0; i < loss->parts_count; i++) {
            json_loss(&topics, NULL, &loss->parts[i]);
        }
        jsonwrite_end(&topics);
    }
    jsonwrite_end(&deletes);
}

static void json_shares(struct json *object, const struct plan_shares *shares)
{
    struct json list;

    if (shares->records == 0) {
        return;
    }
    JSON_ADD(object, JSON_NUMBER("records", shares->records),
             JSON_NUMBER("failed", shares->failed));
    list = jsonwrite_array(object, "shares");
    for (int32_t i = 0; i < shares->partitions; i++) {
        JSON_ADD(&list, JSON_NUMBER(NULL, shares->counts[i]));
    }
    jsonwrite_end(&list);
}

static void json_routers(struct json *object, const struct plan_queues *queues)
{
    struct json list;

    if (queues->trials_count == 0) {
        return;
    }
    list = jsonwrite_array(object, "trials");
    for (size_t i = 0; i < queues->trials_count; i++) {
        const struct plan_routed *trial = &queues->trials[i];

        JSON_ADD(&list, JSON_OBJECT(NULL, JSON_TEXT("plugin", trial->plugin),
                                    JSON_TEXT("group", trial->group),
                                    JSON_NUMBER("records", trial->records),
                                    JSON_NUMBER("refused", trial->refused)));
    }
    jsonwrite_end(&list);
}

static void json_trials(struct json *object, const struct plan_item *item)
{
    struct json list;

    if (item->topic.trials_count == 0) {
        return;
    }
    list = jsonwrite_array(object, "trials");
    for (size_t i = 0; i < item->topic.trials_count; i++) {
        const struct plan_trial *trial = &item->topic.trials[i];

        JSON_ADD(&list, JSON_OBJECT(NULL, JSON_TEXT("plugin", trial->plugin),
                                    JSON_NUMBER("records", trial->records),
                                    JSON_NUMBER("changed", trial->changed),
                                    JSON_NUMBER("refused", trial->refused)));
    }
    jsonwrite_end(&list);
}

static void json_run(struct json *object, const struct plan_run *run,
                     const struct pipeline *pipeline)
{
    struct json trial = jsonwrite_object(object, "trial");

    if (str_is_null(run->unknown)) {
        struct json emitted = jsonwrite_object(&trial, "emitted");

        for (int32_t i = 0; i < pipeline->targets_count; i++) {
            JSON_ADD(&emitted,
                     JSON_NUMBER(pipeline->targets[i].ptr, run->emitted[i]));
        }
        jsonwrite_end(&emitted);
        JSON_ADD(&trial, JSON_NUMBER("records", run->records),
                 JSON_NUMBER("timers", run->timers),
                 JSON_NUMBER("dead_letters", run->dead_letters),
                 JSON_NUMBER("failed", run->failed),
                 JSON_NUMBER("undecided", run->undecided),
                 JSON_TEXT("error", run->error),
                 JSON_BOOL("empty_state", run->lacks_state),
                 JSON_BOOL("partial_lookups", run->lacks_rows),
                 JSON_BOOL("partial_timers", run->lacks_timers));
    } else {
        JSON_ADD(&trial, JSON_TEXT("not_tried", run->unknown));
    }
    jsonwrite_end(&trial);
}

static void json_pipeline(struct json *object, const struct plan_pipeline *own)
{
    JSON_ADD(object,
             JSON_IF(own->backlog >= 0, JSON_NUMBER("backlog", own->backlog)),
             JSON_IF(own->committed_count > 0,
                     JSON_TEXTS("committed_only", own->committed,
                                own->committed_count)));
    if (own->run != NULL) {
        json_run(object, own->run, own->wanted->pipeline);
    }
}

static void json_matches(struct json *object,
                         const struct plan_matches *matches)
{
    if (matches != NULL && str_is_null(matches->unknown)) {
        JSON_ADD(object, JSON_NUMBER("records", matches->records),
                 JSON_NUMBER("matches", matches->shown),
                 JSON_NUMBER("failed", matches->failed));
    } else if (matches != NULL) {
        JSON_ADD(object, JSON_TEXT("uncounted", matches->unknown));
    }
}

/* Definitions are JSON already. */
static void json_definition(struct json *object, const struct plan_item *item)
{
    JSON_ADD(object, JSON_OPTIONAL(JSON_RAW("before", item->definition_now)),
             JSON_RAW("after", item->definition));
    if (item->resource == RESOURCE_PIPELINE) {
        json_pipeline(object, &item->pipeline);
    } else {
        json_matches(object, item->view.matches);
    }
}

/* Whether the item's object has the place of its declaration. */
static bool json_has_place(const struct plan_item *item)
{
    switch (item->resource) {
    case RESOURCE_TOPIC:
        return item->topic.wanted != NULL;
    case RESOURCE_VIEW:
        return item->view.wanted != NULL;
    case RESOURCE_PIPELINE:
        return item->pipeline.wanted != NULL;
    case RESOURCE_DEFAULTS:
        return true;
    case RESOURCE_GROUPS:
        break;
    }
    return false;
}

void plan_json_write_setting(const struct plan_setting *setting, FILE *out)
{
    JSON_WRITE(out, JSON_WORD("kind", "setting"),
               JSON_OPTIONAL(JSON_TEXT("name", setting->name)),
               JSON_OPTIONAL(JSON_WORD("running", setting->running)),
               JSON_OPTIONAL(JSON_WORD("wanted", setting->wanted)),
               JSON_IF(setting->brokers_count > 0,
                       JSON_INT32S("brokers", setting->brokers,
                                   setting->brokers_count)),
               JSON_OPTIONAL(JSON_WORD("why", setting->why)),
               JSON_IF(setting->origin != NULL,
                       JSON_OPTIONAL(JSON_WORD("file", setting->origin->file)),
                       JSON_NUMBER("line", setting->origin->line)));
}

void plan_json_write(const struct plan_item *item, FILE *out)
{
    static const char *const kinds[PLAN_KINDS] = {
        [PLAN_CREATE] = "create",         [PLAN_CONFIGS] = "configs",
        [PLAN_PARTITIONS] = "partitions", [PLAN_PLUGIN] = "plugin",
        [PLAN_DELETE] = "delete",         [PLAN_ERROR] = "error",
        [PLAN_COPIES] = "copies",         [PLAN_UNMANAGED] = "unmanaged",
        [PLAN_LINEUP] = "plugin",         [PLAN_SHADOW] = "plugin",
        [PLAN_PIPELINE] = "pipeline",     [PLAN_VIEW] = "view"};
    struct arena arena = {0};
    struct json object =
        JSON_BEGIN(out, JSON_WORD("kind", kinds[item->kind]),
                   JSON_OPTIONAL(JSON_TEXT("topic", item->name)),
                   JSON_IF(item->resource == RESOURCE_PIPELINE,
                           JSON_TEXT("pipeline", item->name)),
                   JSON_OPTIONAL(JSON_TEXT("view_of", item->view.source)),
                   JSON_OPTIONAL(JSON_WORD("part", item->part)));

    if (item->kind == PLAN_CREATE) {
        json_wanted_configs(&object, &item->topic.wanted->configs);
    } else if (plan_item_has_definition(item)) {
        json_definition(&object, item);
    } else if (item->configs != NULL) {
        json_configs(&object, item);
    }
    if (item->warnings_count > 0) {
        JSON_ADD(&object,
                 JSON_TEXTS("warnings", item->warnings, item->warnings_count));
    }
    json_trials(&object, item);
    json_shares(&object, &item->topic.shares);
    json_routers(&object, &item->queues);
    json_numbers(&object, item);
    if (item->defaults.reached_count > 0) {
        JSON_ADD(&object, JSON_TEXTS("topics", item->defaults.reached,
                                     item->defaults.reached_count));
    }
    json_loss(&object, "deletes", plan_item_deleted(item));
    if (plan_item_is_partitioner(item) || item->kind == PLAN_LINEUP ||
        (plan_item_has_definition(item) && item->plugins_count > 0)) {
        JSON_ADD(&object, JSON_OPTIONAL(JSON_TEXT(
                              "plugin", plan_plugin_text(item, &arena))));
        plan_details_write(item, &object);
    } else if (item->topic.partitioner.attached != NULL) {
        JSON_ADD(&object,
                 JSON_OPTIONAL(JSON_TEXT(
                     "plugin", item->topic.partitioner.attached->plugin)));
    }
    json_origin(&object, item->origin);
    JSON_ADD(
        &object, JSON_OPTIONAL(JSON_TEXT("failure", item->failure)),
        JSON_OPTIONAL(JSON_TEXT("masking", item->masking)),
        JSON_IF(item->reveals.len > 0, JSON_TEXT("reveals", item->reveals)),
        JSON_OPTIONAL(JSON_WORD("needs", item->needs)),
        JSON_IF(item->why.len > 0, JSON_TEXT("why", item->why)),
        JSON_IF(json_has_place(item),
                JSON_OPTIONAL(JSON_WORD("file", item->file)),
                JSON_NUMBER("line", item->line)));
    jsonwrite_end(&object);
    arena_reset(&arena);
}
