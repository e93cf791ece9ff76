/* plugin_attach_core.c - see plugin_attach_core.h. */
#include "cluster/controller/plugin_attach_core.h"

#include "base/digest.h"
#include "metadata/model/attachment_core.h"
#include "wire/writer.h"

#include <stdio.h>

static bool plugin_attach_ends_with(struct str name, struct str end)
{
    return name.len >= end.len &&
           memcmp(name.ptr + name.len - end.len, end.ptr, end.len) == 0;
}

enum err plugin_attach_allows(struct str name,
                              const struct topic_settings *settings,
                              bool is_by_key, struct why *why)
{
    if (name.len >= 2 && memcmp(name.ptr, "__", 2) == 0) {
        return why_set(why, ERR_INVALID_CONFIG,
                       "topic \"%.*s\" is internal: its records are where its "
                       "readers look for them; attach the plugin to a topic of "
                       "yours",
                       STR_ARG(name));
    }
    if (plugin_attach_ends_with(name, STR_LIT("-changelog")) ||
        plugin_attach_ends_with(name, STR_LIT("-repartition"))) {
        return why_set(why, ERR_INVALID_CONFIG,
                       "topic \"%.*s\" belongs to Kafka Streams, which looks "
                       "for each record in the partition that it chose: remove "
                       "the partitioner, and choose partitions in the "
                       "application, with repartition()",
                       STR_ARG(name));
    }
    if (name.len > TOPIC_LANES_OF_BYTES_MAX) {
        return why_set(why, ERR_INVALID_CONFIG,
                       "a topic with a partitioner has a name of at most %d "
                       "characters, \"%.*s\" has %zu: create a topic with a "
                       "shorter name",
                       TOPIC_LANES_OF_BYTES_MAX, STR_ARG(name), name.len);
    }
    if ((settings->cleanup_policy & TOPIC_CLEANUP_COMPACT) != 0 && !is_by_key) {
        return why_set(why, ERR_INVALID_CONFIG,
                       "topic \"%.*s\" is compacted, so all records of a key "
                       "must be in one partition: use a plugin that says "
                       "deterministic = \"key\"",
                       STR_ARG(name));
    }
    return ERR_NONE;
}

enum err plugin_attach_allows_item(struct str name, int32_t flags,
                                   struct why *why)
{
    if (name.len >= 2 && memcmp(name.ptr, "__", 2) == 0) {
        return why_set(why, ERR_INVALID_CONFIG,
                       "topic \"%.*s\" is internal: attach the serializer to a "
                       "topic of yours",
                       STR_ARG(name));
    }
    if (name.len > TOPIC_LANES_OF_BYTES_MAX) {
        return why_set(why, ERR_INVALID_CONFIG,
                       "a topic with serializers has a name of at most %d "
                       "characters, this one has %zu: choose a shorter name",
                       TOPIC_LANES_OF_BYTES_MAX, name.len);
    }
    if ((flags & ATTACHMENT_HAS_CODEC) != 0 &&
        !str_is_null(topic_name_without_dlq(name))) {
        return why_set(why, ERR_INVALID_CONFIG,
                       "dead letters are stored as they were sent, so \"%.*s\" "
                       "cannot have a plugin with encode(): remove it",
                       STR_ARG(name));
    }
    return ERR_NONE;
}

void plugin_attach_digest(const struct plugin_source_file *files, int32_t count,
                          char sha256[PLUGIN_ATTACH_DIGEST_BYTES])
{
    struct arena arena = {0};
    struct writer w;
    uint8_t digest[DIGEST_SHA256_BYTES];

    writer_init(&w, &arena, 4096);
    for (int32_t i = 0; i < count; i++) {
        struct str code = plugin_source_code(&files[i]);

        writer_i64(&w, (int64_t)code.len);
        writer_raw(&w, code.ptr, code.len);
    }
    digest_sha256(writer_output(&w), digest);
    arena_reset(&arena);
    for (size_t i = 0; i < sizeof(digest); i++) {
        snprintf(&sha256[2 * i], 3, "%02x", digest[i]);
    }
}

int32_t plugin_attach_generation(const struct attachment_spec *spec,
                                 const struct plugin_sources *stored)
{
    return str_is_null(spec->plugin)
               ? 0
               : plugin_sources_match(stored, spec->plugin, spec->files,
                                      spec->files_count);
}

struct command plugin_attach_source_command(const struct attachment_spec *spec,
                                            const struct plugin_sources *stored,
                                            int64_t at_ms, struct arena *arena)
{
    struct command whole = {.type = COMMAND_PUT_PLUGIN};
    struct command_put_plugin *command = &whole.put_plugin;
    const struct plugin_source *newest =
        plugin_sources_find(stored, spec->plugin, 0);
    char *sha256 = arena_alloc(arena, PLUGIN_ATTACH_DIGEST_BYTES);

    plugin_attach_digest(spec->files, spec->files_count, sha256);
    *command = (struct command_put_plugin){
        .name = spec->plugin,
        .kind = str_of(attachment_kind_name(spec->stage)),
        .plugin_version = spec->version,
        .generation = newest == NULL ? 1 : newest->generation + 1,
        .files = arena_array(arena, (size_t)spec->files_count,
                             sizeof(*command->files)),
        .files_count = spec->files_count,
        .sha256 = str_of(sha256),
        .at_ms = at_ms};
    for (int32_t i = 0; i < spec->files_count; i++) {
        command->files[i].name = spec->files[i].name;
        command->files[i].text = spec->files[i].text;
    }
    AUTHOR_COPY(&command->by, &spec->by);
    return whole;
}

struct command plugin_attach_command(const struct attachment_spec *spec,
                                     int32_t generation, struct uuid topic_id,
                                     int64_t at_ms)
{
    struct command command = {
        .type = COMMAND_ATTACH_PLUGIN,
        .attach_plugin = {.topic_id = topic_id,
                          .stage = str_of(attachment_stage_name(spec->stage)),
                          .plugin = spec->plugin,
                          .generation = generation,
                          .options = spec->options,
                          .mode = spec->words.mode,
                          .on_error = spec->words.on_error,
                          .apply_to = spec->words.apply_to,
                          .keep = spec->keep,
                          .narrow = spec->narrow,
                          .keep_order = spec->keep_order,
                          .active_partitions = spec->active_partitions,
                          .at_ms = at_ms}};

    AUTHOR_COPY(&command.attach_plugin.by, &spec->by);
    return command;
}
