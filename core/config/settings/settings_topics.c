/* settings_topics.c - the topics that a config declares. */
#include "config/settings/settings_fields.h"

#include "base/map.h"
#include "metadata/model/topic_config_core.h"
#include "plugin/lua/lookalike.h"
#include <stdlib.h>

static void topic_check_partitions(struct settings_work *work,
                                   const struct topic_given *given,
                                   struct settings_topic *out)
{
    const struct setting_given *field = &given->fields[TOPIC_PARTITIONS];
    int64_t most = work->out->limits.partitions_per_topic;

    if (out->partitions > most) {
        complaint_add(&work->complaints, field->value->place, field->path,
                      "%d is more than limits.partitions_per_topic allows "
                      "(%lld)",
                      out->partitions, (long long)most);
    }
    settings_check_copies(work, &given->fields[TOPIC_REPLICATION_FACTOR],
                          out->replication_factor);
}

static void topic_check(struct settings_work *work, struct topic_given *given,
                        struct settings_topic *out)
{
    struct str name = str_of(given->name);
    struct why why = {{0}};
    const char *path =
        arena_printf(work->complaints.arena, "topics.%s", given->name).ptr;

    out->name = arena_str(&work->out->arena, name).ptr;
    out->file = arena_str(&work->out->arena, str_of(given->place.file)).ptr;
    out->line = given->place.line;
    if (topic_name_check(name, &why)) {
        complaint_add(&work->complaints, given->place, path, "%s%s", why.text,
                      lookalike_remark(work->complaints.arena, name));
    } else if (topic_name_is_reserved(name)) {
        complaint_add(&work->complaints, given->place, path,
                      "this name is reserved for the broker");
    }
    settings_store(work, &settings_of_topic[TOPIC_STATE],
                   &given->fields[TOPIC_STATE], given);
    out->absent = given->state == 1;
    settings_store(work, &settings_of_topic[TOPIC_PARTITIONS],
                   &given->fields[TOPIC_PARTITIONS], out);
    settings_store(work, &settings_of_topic[TOPIC_REPLICATION_FACTOR],
                   &given->fields[TOPIC_REPLICATION_FACTOR], out);
    topic_check_partitions(work, given, out);
    settings_store_configs(work, given->configs, &out->configs);
    out->has_months = settings_find_months(given->configs) != NULL;
    settings_store_resets(work, given->configs, &out->resets);
    settings_check_labels(work, given, out);
    settings_check_partitioners(work, given, out);
    settings_check_serializers(work, given, out);
}

/* Tools that make metrics of names read "." as "_", so a cluster takes only one
 * of two names that differ in nothing else. */
static void topic_check_collision(struct settings_work *work, struct map *keys,
                                  const struct topic_given *given,
                                  struct settings_topic *out)
{
    char into[TOPIC_NAME_BYTES_MAX];
    struct str key = topic_name_key(str_of(out->name), into);
    const struct settings_topic *other;

    if (out->absent || str_is_null(key)) {
        return;
    }
    other = map_put(keys, key, out);
    if (other != NULL) {
        complaint_add(
            &work->complaints, given->place,
            arena_printf(work->complaints.arena, "topics.%s", given->name).ptr,
            "collides with topics.%s: names must differ in more than \".\" and "
            "\"_\"",
            other->name);
    }
}

#define TOPIC_PATTERN_BYTES                                                    \
    "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-*?"

/* A regular expression would silently match nothing, so it is refused. */
static void topic_check_unmanaged(struct settings_work *work)
{
    static const struct setting field = {.path = "unmanaged",
                                         .example = "{ \"shop-*\" }"};
    const struct setting_given *given = settings_given(work, field.path);
    struct settings *out = work->out;

    out->unmanaged_count =
        settings_fields_take_texts(work, given, &field, &out->unmanaged);
    for (size_t i = 0; i < out->unmanaged_count; i++) {
        struct str pattern = out->unmanaged[i];

        if (pattern.len == 0 || strstr(pattern.ptr, "-.*") != NULL ||
            strstr(pattern.ptr, "_.*") != NULL ||
            strspn(pattern.ptr, TOPIC_PATTERN_BYTES) < pattern.len) {
            settings_fields_refuse(
                work, given,
                "expected names of topics with * and ?, as in %s; got \"%s\"",
                field.example,
                value_escape(work->complaints.arena, pattern).ptr);
        }
    }
}

void settings_check_topics(struct settings_work *work)
{
    struct settings *out = work->out;

    struct topic_given **given =
        arena_array(work->complaints.arena, work->topic_count,
                    sizeof(struct topic_given *));
    size_t at = work->topic_count;
    struct map keys = {0};

    out->topics =
        arena_array(&out->arena, work->topic_count, sizeof(*out->topics));
    for (struct topic_given *t = work->topics; t != NULL; t = t->next) {
        given[--at] = t;
    }
    for (; at < work->topic_count; at++) {
        topic_check(work, given[at], &out->topics[out->topic_count]);
        topic_check_collision(work, &keys, given[at],
                              &out->topics[out->topic_count++]);
    }
    map_fini(&keys);
    settings_sort(out->topics, out->topic_count, sizeof(*out->topics));
    settings_check_dead_letters(work);
    topic_check_unmanaged(work);
}
