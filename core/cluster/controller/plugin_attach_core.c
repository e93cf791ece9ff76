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
                       "for each record in the partition that it chose; attach "
                       "the plugin to a topic that the application reads",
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
