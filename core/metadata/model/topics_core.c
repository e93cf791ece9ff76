/* topics_core.c - made and deleted; found by name and by id. */
#include "metadata/model/brokers_core.h"
#include "metadata/model/topics_private.h"

#include "base/mem.h"
#include "base/must.h"

void topics_init(struct topics *topics, const struct topic_settings *defaults)
{
    *topics = (struct topics){
        .defaults = *defaults, .own_defaults = *defaults, .history_next = 1};
}

void topics_fini(struct topics *topics)
{
    size_t at = 0;
    struct topic *topic;
    struct lineup *lineup;

    while (topics_next(topics, &at, &topic)) {
        topic_unref(topic);
    }
    for (at = 0; topics_next_view(topics, &at, &topic);) {
        topic_unref(topic);
    }
    at = 0;
    while ((lineup = topics_next_lineup(topics, &at)) != NULL) {
        lineup_unref(lineup);
    }
    topics_free_incarnations(topics);
    topics_free_kept(topics);
    map_fini(&topics->lineups);
    pipelines_unref(topics->pipelines);
    map_fini(&topics->by_name);
    map_fini(&topics->by_id);
    map_fini(&topics->views);
}

static struct str topics_id_key(const struct uuid *id)
{
    return str_sub(id->bytes, sizeof(id->bytes));
}

static struct map *topics_ids_of(struct topics *topics,
                                 const struct topic *topic)
{
    return topic_is_view(topic) ? &topics->views : &topics->by_id;
}

bool topics_config_is_set(int32_t schema_version,
                          const struct topic_override *config)
{
    return schema_version >= TOPICS_SCHEMA_OF_SET_CONFIGS ||
           !str_eq(config->name, STR_LIT("min.insync.replicas")) ||
           !str_eq(config->value, STR_LIT("1"));
}

struct topic *topics_find_like(const struct topics *topics, struct str name)
{
    char into[TOPIC_NAME_BYTES_MAX];
    struct str key = topic_name_key(name, into);

    return str_is_null(key) ? NULL : map_find(&topics->by_name, key);
}

struct topic *topics_find(const struct topics *topics, struct str name)
{
    struct topic *topic = topics_find_like(topics, name);

    return topic != NULL && str_eq(topic->name, name) ? topic : NULL;
}

struct topic *topics_find_id(const struct topics *topics, struct uuid id)
{
    struct topic *topic = map_find(&topics->by_id, topics_id_key(&id));

    return topic != NULL ? topic : map_find(&topics->views, topics_id_key(&id));
}

const struct topic *topics_resolve(const struct topics *topics,
                                   const struct topic *topic)
{
    return topic != NULL && topic_is_view(topic)
               ? topics_find(topics, topic->view_of)
               : topic;
}

size_t topics_count(const struct topics *topics)
{
    return map_count(&topics->by_id);
}

size_t topics_views_count(const struct topics *topics)
{
    return map_count(&topics->views);
}

int64_t topics_partitions_count(const struct topics *topics)
{
    return topics->partitions_count;
}

static bool topics_next_in(const struct map *ids, size_t *at,
                           struct topic **out)
{
    struct str key;
    void *value;

    if (!map_next(ids, at, &key, &value)) {
        return false;
    }
    *out = value;
    return true;
}

bool topics_next(const struct topics *topics, size_t *at, struct topic **out)
{
    return topics_next_in(&topics->by_id, at, out);
}

bool topics_next_view(const struct topics *topics, size_t *at,
                      struct topic **out)
{
    return topics_next_in(&topics->views, at, out);
}

/* The limit comes first: the rest is quadratic. */
bool topics_replicas_fit(const struct topic_partition *partition)
{
    bool leads = partition->leader == -1;

    if (partition->replicas_count < 1 ||
        partition->replicas_count > TOPIC_REPLICAS_MAX ||
        partition->isr_count > partition->replicas_count) {
        return false;
    }
    for (int32_t i = 0; i < partition->replicas_count; i++) {
        if (partition->replicas[i] < 0) {
            return false;
        }
        for (int32_t j = 0; j < i; j++) {
            if (partition->replicas[i] == partition->replicas[j]) {
                return false;
            }
        }
    }
    for (int32_t i = 0; i < partition->isr_count; i++) {
        bool known = false;

        for (int32_t j = 0; j < partition->replicas_count; j++) {
            known = known || partition->isr[i] == partition->replicas[j];
        }
        if (!known || broker_ids_have(partition->isr, i, partition->isr[i])) {
            return false;
        }
        leads = leads || partition->isr[i] == partition->leader;
    }
    return leads;
}

/* Lanes come after their topic, go with it, and have its partitions. */
static enum err topics_check_lanes(const struct topics *topics,
                                   const struct command_create_topic *command,
                                   struct why *why)
{
    struct str name = str_sub(command->name.ptr + TOPIC_LANES_PREFIX_BYTES,
                              command->name.len - TOPIC_LANES_PREFIX_BYTES);
    const struct topic *topic = topics_find(topics, name);

    if (topic == NULL || topic->is_lanes ||
        topic->partitions_count != command->partitions_count) {
        return why_set(why, ERR_INVALID_REQUEST,
                       "there is no topic \"%.*s\" with %d partitions to make "
                       "lanes for",
                       STR_ARG(name), (int)command->partitions_count);
    }
    return ERR_NONE;
}

/* Names only: which of them this version knows is the proposer's question. */
static enum err topics_check_configs(const struct command_create_topic *command,
                                     struct why *why)
{
    if (command->configs_count > TOPIC_OVERRIDES_MAX) {
        return why_set(why, ERR_INVALID_CONFIG,
                       "topic \"%.*s\" has %d configs, at most %d are possible",
                       STR_ARG(command->name), (int)command->configs_count,
                       TOPIC_OVERRIDES_MAX);
    }
    for (int32_t i = 0; i < command->configs_count; i++) {
        for (int32_t j = 0; j < i; j++) {
            if (str_eq(command->configs[i].name, command->configs[j].name)) {
                return why_set(why, ERR_INVALID_CONFIG,
                               "topic \"%.*s\" has the config \"%.*s\" twice",
                               STR_ARG(command->name),
                               STR_ARG(command->configs[i].name));
            }
        }
    }
    return ERR_NONE;
}

enum err topics_check_name(const struct topics *topics, struct str name,
                           struct why *why)
{
    struct topic *like;
    enum err err = topic_name_check(name, why);

    if (err != ERR_NONE) {
        return err;
    }
    if (pipelines_find(topics->pipelines, name) != NULL) {
        return why_set(
            why, ERR_INVALID_TOPIC_EXCEPTION,
            "\"%.*s\" is the name of a pipeline: choose another name",
            STR_ARG(name));
    }
    like = topics_find_like(topics, name);
    if (like != NULL && str_eq(like->name, name)) {
        return why_set(why, ERR_TOPIC_ALREADY_EXISTS,
                       "Topic '%.*s' already exists.", STR_ARG(name));
    }
    if (like != NULL) {
        return why_set(why, ERR_INVALID_TOPIC_EXCEPTION,
                       "Topic '%.*s' collides with existing topic: %.*s (names "
                       "must differ in more than \".\" and \"_\")",
                       STR_ARG(name), STR_ARG(like->name));
    }
    return ERR_NONE;
}

enum err topics_check_id(const struct topics *topics, struct str name,
                         struct uuid id, struct why *why)
{
    if (uuid_is_zero(id) || topics_find_id(topics, id) != NULL) {
        return why_set(why, ERR_INVALID_REQUEST,
                       "the id of the new topic \"%.*s\" is in use or zero",
                       STR_ARG(name));
    }
    return ERR_NONE;
}

enum err topics_check(const struct topics *topics,
                      const struct command_create_topic *command,
                      struct why *why)
{
    enum err err = topics_check_name(topics, command->name, why);

    if (err == ERR_NONE) {
        err = topics_check_id(topics, command->name, command->topic_id, why);
    }
    if (err != ERR_NONE) {
        return err;
    }
    if (command->partitions_count <= 0) {
        return why_set(why, ERR_INVALID_PARTITIONS,
                       "topic \"%.*s\" needs at least one partition",
                       STR_ARG(command->name));
    }
    for (int32_t i = 0; i < command->partitions_count; i++) {
        struct topic_partition partition =
            TOPIC_PARTITION_OF(&command->partitions[i]);

        if (!topics_replicas_fit(&partition)) {
            return why_set(why, ERR_INVALID_REPLICA_ASSIGNMENT,
                           "the replicas of partition %d of topic \"%.*s\" "
                           "cannot be",
                           (int)i, STR_ARG(command->name));
        }
    }
    if (topic_name_is_lanes(command->name)) {
        err = topics_check_lanes(topics, command, why);
    }
    return err != ERR_NONE ? err : topics_check_configs(command, why);
}

void topics_insert(struct topics *topics, struct topic *topic)
{
    char into[TOPIC_NAME_BYTES_MAX];
    void *before;

    before =
        map_put(&topics->by_name, topic_name_key(topic->name, into), topic);
    must(before == NULL);
    before =
        map_put(topics_ids_of(topics, topic), topics_id_key(&topic->id), topic);
    must(before == NULL);
    topics->partitions_count += topic->partitions_count;
    topics->digest += topic_fingerprint(topic);
}

static struct topic *topics_build(const struct topics *topics,
                                  const struct command_create_topic *command)
{
    struct arena arena = {0};
    struct topic_partition *partitions = arena_array(
        &arena, (size_t)command->partitions_count, sizeof(*partitions));
    struct topic_override *overrides =
        arena_array(&arena, (size_t)command->configs_count, sizeof(*overrides));
    struct topic *topic;

    for (int32_t i = 0; i < command->partitions_count; i++) {
        partitions[i] = TOPIC_PARTITION_OF(&command->partitions[i]);
    }
    for (int32_t i = 0; i < command->configs_count; i++) {
        overrides[i].name = command->configs[i].name;
        overrides[i].value = command->configs[i].value;
    }
    topic = topic_new(&(struct topic_parts){
        .name = command->name,
        .id = command->topic_id,
        .incarnation = topics_find_incarnation(topics, command->name),
        .source = command->source,
        .created_at_ms = command->at_ms,
        .partitions = partitions,
        .partitions_count = command->partitions_count,
        .overrides = overrides,
        .overrides_count = command->configs_count,
        .serializers = topics_find_lineup(topics, command->name),
        .defaults = &topics->defaults,
    });
    arena_reset(&arena);
    return topic;
}

void topics_note(struct topics *topics, struct rows *rows,
                 const struct topics_history *h)
{
    int64_t change = topics->history_next++;

    rows_add(rows, ROW_HISTORY_PUT);
    rows_i64(rows, change);
    rows_i64(rows, h->at_ms);
    rows_i64(rows, (int64_t)h->index);
    rows_text(rows, h->topic);
    rows_text(rows, h->name);
    rows_text(rows, h->old_value);
    rows_text(rows, h->new_value);
    rows_text(rows, h->source);
    if (author_is_known(&h->by)) {
        rows_add(rows, ROW_HISTORY_AUTHOR);
        author_cells(&h->by, rows);
        rows_i64(rows, change);
    }
    if (change > CONFIG_HISTORY_ROWS_MAX) {
        rows_add(rows, ROW_HISTORY_DELETE);
        rows_i64(rows, change - CONFIG_HISTORY_ROWS_MAX);
    }
}

void topics_partition_cells(struct str topic, int32_t index,
                            const struct topic_partition *p, struct rows *rows)
{
    rows_text(rows, topic);
    rows_i64(rows, index);
    rows_i64(rows, p->leader);
    rows_i64(rows, p->leader_epoch);
    rows_i64(rows, p->partition_epoch);
    rows_numbers(rows, p->replicas, p->replicas_count);
    rows_numbers(rows, p->isr, p->isr_count);
}

void topics_partition_rows(const struct topic *topic, int32_t first,
                           struct rows *rows)
{
    for (int32_t i = first; i < topic->partitions_count; i++) {
        rows_add(rows, ROW_PARTITION_PUT);
        topics_partition_cells(topic->name, i, &topic->partitions[i], rows);
    }
}

static void topics_config_rows(struct topics *topics, uint64_t index,
                               const struct topic *topic,
                               const struct author *by, struct rows *rows)
{
    for (int32_t i = 0; i < topic->overrides_count; i++) {
        const struct topic_override *o = &topic->overrides[i];

        rows_add(rows, ROW_CONFIG_PUT);
        rows_text(rows, topic->name);
        rows_text(rows, o->name);
        rows_text(rows, o->value);
        topics_note(topics, rows,
                    &(struct topics_history){.index = index,
                                             .at_ms = topic->created_at_ms,
                                             .topic = topic->name,
                                             .name = o->name,
                                             .new_value = o->value,
                                             .source = topic->source,
                                             .by = *by});
    }
}

void topics_put_row(const struct topics *topics, const struct topic *topic,
                    const struct author *by, struct rows *rows)
{
    rows_add(rows, ROW_TOPIC_PUT);
    rows_text(rows, topic->name);
    rows_uuid(rows, topic->id);
    rows_i64(rows, topics_resolve(topics, topic)->partitions_count);
    rows_i64(rows, topic->created_at_ms);
    rows_text(rows, topic->source);
    if (author_is_known(by)) {
        rows_add(rows, ROW_TOPIC_AUTHOR);
        author_cells(by, rows);
        rows_text(rows, topic->name);
    }
}

enum err topics_create(struct topics *topics, uint64_t index,
                       const struct command_create_topic *command,
                       bool counts_incarnations, struct rows *rows,
                       struct topic **after, struct why *why)
{
    enum err err = topics_check(topics, command, why);
    struct topic *topic;
    struct author by;

    if (err != ERR_NONE) {
        return err;
    }
    if (counts_incarnations) {
        topics_raise_incarnation(topics, command->name, rows);
    }
    topic = topics_build(topics, command);
    topics_insert(topics, topic);
    AUTHOR_COPY(&by, &command->by);
    topics_put_row(topics, topic, &by, rows);
    topics_partition_rows(topic, 0, rows);
    topics_config_rows(topics, index, topic, &by, rows);
    *after = topic;
    return ERR_NONE;
}

struct topic *topics_find_lanes(const struct topics *topics,
                                const struct topic *topic)
{
    char into[TOPIC_NAME_BYTES_MAX];
    struct str name = topic_name_of_lanes(topic->name, into);

    return str_is_null(name) ? NULL : topics_find(topics, name);
}

const struct topic *topics_find_owner(const struct topics *topics,
                                      const struct topic *topic)
{
    return topic->is_lanes
               ? topics_find(topics, topic_name_of_owner(topic->name))
               : topic;
}

struct topic *topics_replace(struct topics *topics, struct topic *after)
{
    char into[TOPIC_NAME_BYTES_MAX];
    struct topic *before =
        map_put(&topics->by_name, topic_name_key(after->name, into), after);

    must(before != NULL && uuid_eq(before->id, after->id));
    before =
        map_put(topics_ids_of(topics, after), topics_id_key(&after->id), after);
    must(before != NULL);
    topics->partitions_count +=
        after->partitions_count - before->partitions_count;
    topics->digest += topic_fingerprint(after) - topic_fingerprint(before);
    return before;
}

struct topic *topics_delete(struct topics *topics, uint64_t index,
                            const struct command_delete_topic *command,
                            struct rows *rows)
{
    struct topic *topic = topics_find_id(topics, command->topic_id);
    char into[TOPIC_NAME_BYTES_MAX];
    struct author by;

    if (topic == NULL) {
        return NULL;
    }
    AUTHOR_COPY(&by, &command->by);
    map_remove(topics_ids_of(topics, topic), topics_id_key(&topic->id));
    map_remove(&topics->by_name, topic_name_key(topic->name, into));
    topics->partitions_count -= topic->partitions_count;
    topics->digest -= topic_fingerprint(topic);
    for (int32_t i = 0; i < topic->overrides_count; i++) {
        const struct topic_override *o = &topic->overrides[i];

        rows_add(rows, ROW_CONFIG_DELETE);
        rows_text(rows, topic->name);
        rows_text(rows, o->name);
        topics_note(topics, rows,
                    &(struct topics_history){.index = index,
                                             .at_ms = command->at_ms,
                                             .topic = topic->name,
                                             .name = o->name,
                                             .old_value = o->value,
                                             .source = STR_LIT("delete"),
                                             .by = by});
    }
    rows_add(rows, ROW_PARTITIONS_DELETE);
    rows_text(rows, topic->name);
    rows_add(rows, ROW_TOPIC_DELETE);
    rows_text(rows, topic->name);
    topics_forget_incarnation(topics, topic->name, rows);
    topics_forget_incarnation(topics, topic_name_without_dlq(topic->name),
                              rows);
    return topic;
}

enum err topics_load(struct topics *topics, struct topic *topic)
{
    if (topics_find_like(topics, topic->name) != NULL ||
        topics_find_id(topics, topic->id) != NULL ||
        topic_name_check(topic->name, NULL) != ERR_NONE) {
        topic_unref(topic);
        return ERR_DAMAGED;
    }
    topics_insert(topics, topic);
    return ERR_NONE;
}
