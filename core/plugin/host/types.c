/* types.c - what editors know of plugins.
 *
 * Each function, field and key comes from the table that makes it work; only
 * what C fills in by hand (plugin.c, plugin_load.c) is listed here once more,
 * and compared by tests/unit/plugin/host/types_test.c. */
#include "plugin/host/types.h"

#include "plugin/host/plugin_manifest.h"
#include "plugin/host/plugin_record.h"
#include "plugin/host/trial_expect.h"
#include "plugin/tm/tm_modules.h"
#include "wire/writer.h"

#define TYPES_SERIALIZE                                                        \
    "fun(self: tidemark.Trial, record: table, ctx?: table): { verdict: "       \
    "string, reason?: string, key?: string, value?: string, headers: "         \
    "table<string, string>, timestamp: integer }"

static const char types_head[] =
    "---@meta\n"
    "-- luacheck: ignore 111 121 631\n"
    "-- What plugins can use, for editors with the Lua language server.\n"
    "-- Made by: build/tidemark plugin types > "
    "plugins/types/tidemark.d.lua\n";

static const struct plugin_record_field types_context[] = {
    {"topic", "string", "The topic that the client addressed."},
    {"client_id", "string?", "What the client calls itself."},
    {"principal", "string?", "Who it is: \"User:alice\"."},
    {"roles", "table<string, true>", "Its roles: `ctx.roles.support`."},
    {"host", "string?", "Its address."},
    {"listener", "string?", "The listener that it is connected to."},
    {"idempotent", "boolean", "Whether its retries can be recognized."},
    {"transactional", "boolean", "Whether the batch is part of a transaction."},
    {"batch", "table", "Empty at the first record of each batch; yours."},
    {NULL, NULL, NULL},
};

static const struct plugin_record_field types_env[] = {
    {"topic", "string?", "The topic that the plugin is attached to."},
    {"partitions", "integer", "How many it has; 0 where nobody knows yet."},
    {"node_id", "integer", "The broker."},
    {"generation", "integer", "Counts the changes of plugin and options."},
    {"sources", "string[]?", "A pipeline's `from`; nil in checks without it."},
    {"targets", "string[]?", "A pipeline's `to`; nil in checks without it."},
    {"delays", "table<string, integer>",
     "A processor's, to fill: how old on_due's output to a target is, in ms."},
    {"grace", "integer?",
     "A processor's, to set: how long after its time an entry is due, in ms."},
    {"retention", "integer?",
     "A processor's, to set: the ms that are added to the time of each entry."},
    {"check", "boolean?", "True in `plugin check` without any options."},
    {NULL, NULL, NULL},
};

static const struct plugin_record_field types_option[] = {
    {"type", "string",
     "string, integer, number, boolean, duration, bytes, enum, pattern, topic, "
     "partition, secret, table, json, strings, T[] or map<K,V>."},
    {"default", "any", "What it is where nobody sets it."},
    {"doc", "string?", "What it is for."},
    {"required", "boolean?", "Whether it must be set."},
    {"min", "any", "The least; of a duration \"1s\"."},
    {"max", "any", "The most."},
    {"values", "string[]?", "Of an enum: all that it can be."},
    {NULL, NULL, NULL},
};

static const struct plugin_record_field types_change[] = {
    {"value", "string|lightuserdata|nil", "tm.NULL makes a tombstone."},
    {"headers", "table<string, string>|string[][]|nil",
     "All headers: by name, or a list of { name, value }."},
    {"timestamp", "integer?", "Only in on_produce."},
    {"key", "string|lightuserdata|nil",
     "Only in on_produce, with allow_key_change in the attachment."},
    {NULL, NULL, NULL},
};

static const struct plugin_record_field types_emit[] = {
    {"topic", "string?", "A target; needed if the pipeline has several."},
    {"key", "string|integer|lightuserdata|nil", "tm.NULL is no key."},
    {"value", "any", "A string, tm.NULL, or a value that becomes JSON."},
    {"headers", "table<string, string>|string[][]|lightuserdata|nil",
     "All headers: by name, or a list of { name, value }."},
    {"timestamp", "integer?", "Milliseconds since 1970."},
    {"partition", "integer?", "By default, the key decides."},
    {NULL, NULL, NULL},
};

static const struct plugin_record_field types_schema[] = {
    {"id", "integer", "Its id in the registry."},
    {"type", "string", "AVRO, PROTOBUF or JSON."},
    {"subjects", "string[]", "Where it is a live version."},
    {"text", "string", "As it was registered."},
    {"message", "string?", "The full name of a Protobuf value's message."},
    {"form", "string?", "A JSON Schema with all its references."},
    {NULL, NULL, NULL},
};

static const struct plugin_record_field types_group[] = {
    {"id", "string", "The name of the group."},
    {"protocol", "\"classic\"|\"consumer\"", "The group protocol."},
    {"epoch", "integer", "The generation or group epoch that the plan is for."},
    {"reason", "string", "join, leave, subscription, metadata or reload."},
    {"wants_range", "boolean", "Whether the members have chosen `range`."},
    {"members", "tidemark.Member[]", "Sorted by id."},
    {NULL, NULL, NULL},
};

static const struct plugin_record_field types_member[] = {
    {"id", "string", "Its key in a plan."},
    {"instance_id", "string?", "Its group.instance.id."},
    {"client_id", "string", "Its client.id."},
    {"host", "string", "Its address."},
    {"rack", "string?", "Its client.rack."},
    {"topics", "string[]", "The existing topics that it subscribes to."},
    {"assigned", "table<string, integer[]>", "Its partitions so far."},
    {"joined_at", "integer?", "Milliseconds since 1970."},
    {"user_data", "string?", "Bytes that it sent with its subscription."},
    {NULL, NULL, NULL},
};

static const struct plugin_record_field types_partition[] = {
    {"topic", "string", "The name of its topic."},
    {"id", "integer", "Its number, from 0."},
    {"leader", "integer?", "The broker that leads it."},
    {"racks", "string[]", "The racks of its replicas, the leader's first."},
    {"committed", "integer?", "The group's offset."},
    {"end_offset", "integer?", "nil if its leader did not answer in time."},
    {"lag", "integer?", "Stored records that the group has not read."},
    {"rate", "number?", "Offsets a second, over about 30 seconds."},
    {NULL, NULL, NULL},
};

static void types_add(struct writer *out, const char *text)
{
    size_t bytes = strlen(text);

    memcpy(writer_take(out, bytes), text, bytes);
}

static void types_class(struct writer *out, const char *name,
                        const char *sentence)
{
    types_add(out, "\n---");
    types_add(out, sentence);
    types_add(out, "\n---@class tidemark.");
    types_add(out, name);
    types_add(out, "\n");
}

static void types_field(struct writer *out, const char *name, const char *type,
                        const char *sentence)
{
    types_add(out, "---");
    types_add(out, sentence);
    types_add(out, "\n---@field ");
    types_add(out, name);
    types_add(out, " ");
    types_add(out, type);
    types_add(out, "\n");
}

static void types_fields(struct writer *out,
                         const struct plugin_record_field *fields)
{
    for (; fields->name != NULL; fields++) {
        types_field(out, fields->name, fields->type, fields->sentence);
    }
}

static void types_function(struct writer *out, struct arena *arena,
                           const struct tm_function *function)
{
    types_field(out, function->name,
                arena_printf(arena, "fun%s", function->signature).ptr,
                function->sentence);
}

static void types_functions(struct writer *out, struct arena *arena,
                            const struct tm_function *functions)
{
    for (; functions->name != NULL; functions++) {
        types_function(out, arena, functions);
    }
}

static void types_manifest(struct writer *out, const char *name,
                           enum plugin_kind kind)
{
    types_class(out, name, "What the file of such a plugin returns.");
    for (const struct manifest_key *k = manifest_keys; k->name != NULL; k++) {
        if (k->kind == kind || k->kind == PLUGIN_ANY_KIND) {
            types_field(out, k->name, k->annotation, k->sentence);
        }
    }
}

static void types_serializer(struct writer *out)
{
    types_class(out, "Verdict", "The result of tm.reject() and its like.");
    types_class(out, "Change", "The parts of a record to replace.");
    types_fields(out, types_change);
    types_add(
        out,
        "\n---@alias tidemark.OnRecord fun(record: tidemark.Record, ctx: "
        "tidemark.Ctx): "
        "string|lightuserdata|tidemark.Change|tidemark.Verdict|nil, string?\n"
        "---@alias tidemark.Convert fun(value: string, ctx: tidemark.Ctx): "
        "string?, string?\n");
    types_manifest(out, "Serializer", PLUGIN_SERIALIZER);
}

static void types_processor(struct writer *out)
{
    types_class(out, "RegisteredSchema",
                "From tm.schema.of; do not change it.");
    types_fields(out, types_schema);
    types_class(out, "Emit",
                "A new record. api = 2 needs its value; other missing parts "
                "are the input's.");
    types_fields(out, types_emit);
    types_add(
        out,
        "\n---@alias tidemark.Process fun(record: tidemark.Record, ctx: { "
        "topic: string, principal: string? }): tidemark.Verdict?, string?\n");
    types_manifest(out, "Processor", PLUGIN_PROCESSOR);
}

static void types_router(struct writer *out)
{
    types_class(out, "Routing", "How a queue delivers a record.");
    types_field(out, "key", "string?",
                "It waits for older records with this key.");
    types_field(out, "at", "number?", "Not before: milliseconds since 1970.");
    types_field(out, "to", "string?", "The client.id; it may end in \"*\".");
    types_add(out,
              "\n---@alias tidemark.Route fun(record: tidemark.Record, ctx: { "
              "group: string, topic: string, deliveries: integer, failed_at: "
              "integer? }): tidemark.Routing|tidemark.Verdict|nil, string?\n");
    types_manifest(out, "Router", PLUGIN_ROUTER);
}

static void types_assignor(struct writer *out)
{
    types_class(out, "Group", "A consumer group that rebalances.");
    types_fields(out, types_group);
    types_class(out, "Member", "A member of a consumer group.");
    types_fields(out, types_member);
    types_class(out, "PartitionInfo", "A partition that a group reads.");
    types_fields(out, types_partition);
    types_add(
        out,
        "\n---@alias tidemark.Topics table<string, { partitions: "
        "tidemark.PartitionInfo[] }>\n"
        "---@alias tidemark.Plan table<string, table<string, integer[]>>\n"
        "---@alias tidemark.Assign fun(group: tidemark.Group, topics: "
        "tidemark.Topics, ctx: { group: string }): tidemark.Plan?, string?\n");
    types_manifest(out, "Assignor", PLUGIN_ASSIGNOR);
}

static void types_partitioner(struct writer *out)
{
    types_class(out, "Env", "What init() is told.");
    types_fields(out, types_env);
    types_class(out, "Option", "The declaration of an option.");
    types_fields(out, types_option);
    types_add(out,
              "\n---@alias tidemark.Partition fun(key: string?, all: "
              "integer[], available: integer[], record: tidemark.Record, "
              "ctx: tidemark.Ctx): integer|tidemark.Verdict|nil, string?\n");
    types_manifest(out, "Partitioner", PLUGIN_PARTITIONER);
}

static void types_library(struct writer *out, struct arena *arena)
{
    for (size_t i = 0; tm_modules[i] != NULL; i++) {
        const struct tm_module *module = tm_modules[i];

        if (module->name[0] == '\0') {
            continue;
        }
        types_class(out, arena_printf(arena, "tm.%s", module->name).ptr,
                    module->sentence);
        for (size_t j = 0; j < module->count; j++) {
            types_function(out, arena, &module->functions[j]);
        }
    }
    types_class(out, "tm", tm_own.sentence);
    for (size_t i = 0; tm_modules[i] != NULL; i++) {
        const struct tm_module *module = tm_modules[i];

        if (module->name[0] != '\0') {
            types_field(out, module->name,
                        arena_printf(arena, "tidemark.tm.%s", module->name).ptr,
                        module->sentence);
            continue;
        }
        for (size_t j = 0; j < module->count; j++) {
            types_function(out, arena, &module->functions[j]);
        }
    }
    types_field(out, "NULL", "lightuserdata", "The null of JSON.");
    types_add(out, "tm = {}\n");
}

struct str types_text(struct arena *arena)
{
    struct writer out;

    writer_init(&out, arena, 32 << 10);
    types_add(&out, types_head);
    types_class(&out, "Secret", "An option that can be used, and not read.");
    types_class(&out, "ProtobufSchema", "The result of tm.protobuf.schema().");
    types_class(&out, "AvroSchema", "The result of tm.avro.schema().");
    types_class(&out, "Record", "A record; it is gone when the call ends.");
    types_fields(&out, plugin_record_fields);
    types_functions(&out, arena, plugin_record_methods);
    types_class(&out, "Ctx",
                "The client that sent the batch, or that reads it.");
    types_fields(&out, types_context);
    types_partitioner(&out);
    types_serializer(&out);
    types_assignor(&out);
    types_processor(&out);
    types_router(&out);
    types_library(&out, arena);
    types_class(&out, "Trial", "A plugin in a test file.");
    types_field(
        &out, "assign",
        "fun(self: tidemark.Trial, group: table, topics: table): tidemark.Plan",
        "Its plan for a group: checked, but not repaired.");
    types_field(&out, "partition",
                "fun(self: tidemark.Trial, record: table, partitions?: "
                "integer, ctx?: table): integer|string|nil, string?",
                "A record's partition, nil, or a verdict and its reason.");
    types_field(&out, "produce", TYPES_SERIALIZE,
                "Runs on_produce and encode; raises if they fail.");
    types_field(&out, "fetch", TYPES_SERIALIZE,
                "Runs decode and on_fetch; raises if they fail.");
    types_field(
        &out, "process",
        "fun(self: tidemark.Trial, record: table): tidemark.Emit[], string?",
        "Runs on_record: its emits, and the reason of a dead letter.");
    types_field(&out, "advance",
                "fun(self: tidemark.Trial, ms: integer): tidemark.Emit[]",
                "Moves the clock forward, and runs the timers that are due.");
    types_field(&out, "lookup",
                "fun(self: tidemark.Trial, topic: string, rows: table)",
                "Sets values by key for tm.lookup.");
    types_field(&out, "route",
                "fun(self: tidemark.Trial, record: table, ctx?: table): "
                "tidemark.Routing|string, string?",
                "A record's key, at and to, or a verdict and its reason.");
    types_class(&out, "t", "What test files can use.");
    types_functions(&out, arena, trial_functions);
    types_add(&out, "t = {}\n");
    return writer_output(&out);
}
