/* state_core.c - a command in; the state changed, rows and a result out.
 *
 * state_apply() decodes and hands on to one function per command: here or in
 * another state_*_core.c. Each checks everything first,
 * then changes: what is refused has left no trace. Nothing may depend on the
 * order of a map. */
#include "metadata/state/state_core.h"

#include "base/crc32c.h"
#include "base/must.h"
#include "base/fingerprint.h"
#include "metadata/model/mirror_core.h"
#include "metadata/state/state_private.h"
#include "metadata/state/tier_draft_core.h"
#include "wire/lane_id.h"

void state_init(struct state *state, const struct topic_settings *defaults)
{
    *state = (struct state){0};
    topics_init(&state->topics, defaults);
    corrections_init(&state->corrections);
    transactions_init(&state->transactions);
    state->auth = auth_new();
    for (size_t i = 0; i < ARRAY_COUNT(state->coordinators); i++) {
        state->coordinators[i].broker_id = -1;
    }
}

void state_fini(struct state *state)
{
    brokers_unref(state->brokers);
    cluster_configs_unref(state->configs);
    sorted_list_fini(&state->group_configs);
    topics_fini(&state->topics);
    offsets_fini(&state->offsets);
    sorted_list_fini(&state->losses);
    sorted_list_fini(&state->loss_checks);
    groups_fini(&state->groups);
    corrections_fini(&state->corrections);
    transactions_fini(&state->transactions);
    sorted_list_fini(&state->checkpoints);
    sorted_list_fini(&state->mirror_facts);
    sorted_list_fini(&state->alerts);
    tier_store_fini(&state->tier);
    plugin_sources_unref(state->plugins);
    auth_unref(state->auth);
    registry_unref(state->registry);
    arena_reset(&state->arena);
    *state = (struct state){0};
}

/* Hashes the small parts of the state: cluster, counters, coordinators and
 * brokers. */
static uint64_t state_cluster_fingerprint(const struct state *state)
{
    const struct brokers *brokers = state->brokers;
    uint64_t h = 0;

    fingerprint_text(&h, str_of(state->cluster_id));
    fingerprint_int(&h, state->cluster_created_at_ms);
    fingerprint_int(&h, state->schema_version);
    fingerprint_int(&h, state->producer_id_next);
    for (int32_t i = 0; i < COORDINATOR_SLOTS; i++) {
        fingerprint_int(&h, state->coordinators[i].broker_id);
        fingerprint_int(&h, state->coordinators[i].epoch);
    }
    for (int32_t i = 0; brokers != NULL && i < brokers->count; i++) {
        h = broker_fingerprint(h, &brokers->items[i]);
    }
    return h;
}

int64_t state_digest(const struct state *state)
{
    const struct plugin_sources *plugins = state->plugins;
    uint64_t sum = state_cluster_fingerprint(state) + state->topics.digest +
                   state->offsets.digest + state->groups.digest +
                   state->transactions.digest + auth_digest(state->auth) +
                   registry_digest(state->registry) +
                   (uint64_t)state->queue_fence + state->losses.digest +
                   state->loss_checks.digest +
                   backup_holds_digest(&state->holds);

    sum += state->checkpoints.digest + state->mirror_facts.digest +
           state->alerts.digest + tier_store_digest(&state->tier) +
           state->awaits_apply;
    for (int32_t i = 0; plugins != NULL && i < plugins->count; i++) {
        sum += plugins->items[i]->fingerprint;
    }
    return (int64_t)(sum + state->group_configs.digest +
                     (state->configs == NULL ? 0 : state->configs->digest));
}

void state_store_digest(const struct state *state, struct rows *rows)
{
    if (state->schema_version >= STATE_SCHEMA_OF_FEATURES ||
        (state->schema_version >= STATE_SCHEMA_OF_REPLICATION &&
         state->brokers != NULL && state->brokers->count > 1)) {
        rows_add(rows, ROW_DIGEST_PUT);
        rows_i64(rows, (int64_t)state->index);
        rows_i64(rows, state_digest(state));
    }
}

int32_t coordinator_slot(struct str group_id)
{
    return (int32_t)(crc32c(0, group_id.ptr, group_id.len) % COORDINATOR_SLOTS);
}

const struct state_coordinator *
state_find_coordinator(const struct state *state, struct str group_id)
{
    return &state->coordinators[coordinator_slot(group_id)];
}

const struct offset *state_find_offset(const struct state *state,
                                       struct str group_id, struct str topic,
                                       int32_t partition)
{
    const struct topic *found = topics_find(&state->topics, topic);

    return found == NULL
               ? NULL
               : offsets_find(&state->offsets, group_id, found->id, partition);
}

/* A migration that is there already does nothing: two nodes may ask for it. */
static enum err state_migrate(struct state_step *step,
                              const struct command_migrate *c)
{
    if (c->schema_version <= step->state->schema_version) {
        return ERR_NONE;
    }
    if (c->schema_version != step->state->schema_version + 1) {
        return why_set(&step->result->why, ERR_INVALID_REQUEST,
                       "schema %d cannot follow %d", (int)c->schema_version,
                       (int)step->state->schema_version);
    }
    step->state->schema_version = c->schema_version;
    rows_add(step->rows, ROW_MIGRATE);
    rows_i64(step->rows, c->schema_version);
    rows_i64(step->rows, c->at_ms);
    if (c->schema_version == STATE_SCHEMA_OF_AGREEMENTS) {
        state_settle_all_topics(step);
    }
    if (c->schema_version == QUEUE_DEFAULTS_LEVEL) {
        state_await_apply(step);
    }
    /* A recovery at a lower level could skip only the producer ids. */
    if (c->schema_version == REGISTRY_LEVEL &&
        step->state->producer_id_next >= STATE_PRODUCER_ID_GAP) {
        return state_skip_schema_ids(step);
    }
    return ERR_NONE;
}

static enum err state_init_cluster(struct state_step *step,
                                   const struct command_init_cluster *c)
{
    struct state *state = step->state;

    if (state->cluster_id[0] != '\0') {
        return why_set(&step->result->why, ERR_EXISTS,
                       "the cluster has its id: %s", state->cluster_id);
    }
    if (c->cluster_id.len != CLUSTER_ID_BYTES ||
        !str_copy(c->cluster_id, state->cluster_id,
                  sizeof(state->cluster_id))) {
        state->cluster_id[0] = '\0';
        return why_set(&step->result->why, ERR_INVALID_REQUEST,
                       "a cluster's id has %d characters", CLUSTER_ID_BYTES);
    }
    state->cluster_created_at_ms = c->at_ms;
    rows_add(step->rows, ROW_CLUSTER_PUT);
    rows_text(step->rows, c->cluster_id);
    rows_i64(step->rows, c->at_ms);
    return ERR_NONE;
}

static enum err state_create_topic(struct state_step *step,
                                   const struct command_create_topic *c)
{
    struct command_create_topic set = *c;
    struct state_first_partitioner first;
    struct topic *topic;
    enum err err = state_read_first_partitioner(step, c, &first);

    if (err != ERR_NONE) {
        return err;
    }
    set.configs = arena_array(&step->state->arena, (size_t)c->configs_count,
                              sizeof(*set.configs));
    set.configs_count = 0;
    for (int32_t i = 0; i < c->configs_count; i++) {
        if (topics_config_is_set(
                step->state->schema_version,
                &(struct topic_override){.name = c->configs[i].name,
                                         .value = c->configs[i].value})) {
            set.configs[set.configs_count++] = c->configs[i];
        }
    }
    if (step->state->schema_version < STATE_SCHEMA_OF_PLUGINS) {
        set.by = (struct command_create_topic_author){0}; /* has no columns */
    }
    err = topics_create(&step->state->topics, step->result->index, &set,
                        step->state->schema_version >= STATE_SCHEMA_OF_FEATURES,
                        step->rows, &topic, &step->result->why);

    if (err == ERR_NONE) {
        struct author by;

        AUTHOR_COPY(&by, &c->by);
        state_note_created(step, topic, &by);
        step->result->topic_after =
            topic_ref(state_attach_first(step, topic, &first));
        state_settle_topic(step, c->replication_factor);
        state_time_codec(step, c->at_ms);
    }
    return err;
}

static enum err state_alter_topic(struct state_step *step,
                                  const struct command_alter_topic *c)
{
    struct state_result *result = step->result;
    struct topic *after = NULL;
    enum err err =
        topics_alter(&step->state->topics, result->index, c, step->rows,
                     &result->topic_before, &after, &result->why);

    if (after != NULL) {
        result->topic_after = topic_ref(after);
        state_settle_topic(step, after->replication_factor);
        state_time_codec(step, c->at_ms);
        if (str_eq(c->source, STR_LIT(MIRROR_BY_FORCE))) {
            state_note_forced(step);
        }
    }
    return err;
}

/* Lanes have as many partitions as their topic, and where it has them. */
static enum err state_add_partitions(struct state_step *step,
                                     const struct command_add_partitions *c)
{
    struct state_result *result = step->result;
    struct topics *topics = &step->state->topics;
    struct topics_growth growth = {0};
    struct state_first_partitioner partitioner;
    const struct topic *topic = topics_find_id(topics, c->topic_id);
    enum err err = state_read_grown_partitioner(step, c, &partitioner);

    if (err == ERR_NONE && topic != NULL) {
        struct partitioning after = partitioning_of(topic);

        after.partitions += c->partitions_count;
        if (partitioner.is_set) {
            after.partitioner = &partitioner.attachment;
        }
        err = state_check_order(step, topic, &after, c->switch_of);
    }
    err = err ? err
              : topics_grow(topics, result->index, c, step->rows, &growth,
                            &result->why);
    if (err == ERR_NONE) {
        growth.after = state_attach_first(step, growth.after, &partitioner);
        result->topic_before = growth.before;
        result->topic_after = topic_ref(growth.after);
        if (growth.lanes_after != NULL) {
            result->lanes_after = topic_ref(growth.lanes_after);
        }
        result->lanes_before = growth.lanes_before;
        state_settle_topic(step, growth.after->replication_factor);
        state_grow_views(step, result->topic_after);
        state_grow_groups(step, result->topic_after, c);
    }
    return err;
}

static enum err state_delete_topic(struct state_step *step,
                                   const struct command_delete_topic *c)
{
    struct topics *topics = &step->state->topics;
    struct topic *topic = topics_find_id(topics, c->topic_id);
    bool has_columns = step->state->schema_version >= STATE_SCHEMA_OF_PLUGINS;
    struct command_delete_topic own = *c;
    struct command_delete_topic lanes;

    if (topic == NULL || topic->is_lanes) {
        return why_set(&step->result->why, ERR_UNKNOWN_TOPIC_ID,
                       "no topic has this id");
    }
    if (topics_check_deletion(topics, topic, &step->result->why) != ERR_NONE) {
        return ERR_POLICY_VIOLATION;
    }
    if (!has_columns) {
        own.by = (struct command_delete_topic_author){0};
    }
    if (topics_find_lanes(topics, topic) != NULL) {
        lanes = own;
        lanes.topic_id = topics_find_lanes(topics, topic)->id;
        step->result->lanes_before =
            topics_delete(topics, step->result->index, &lanes, step->rows);
    }
    step->result->topic_before =
        topics_delete(topics, step->result->index, &own, step->rows);
    offsets_remove_topic(&step->state->offsets, topic->id, topic->name,
                         step->rows);
    state_forget_facts(step, topic);
    state_forget_barrier(step, topic);
    tier_draft_forget_topic(step, topic);
    if (has_columns) {
        state_note_deleted(step, topic, c);
    }
    if (topic_is_view(topic)) {
        state_detach_view(step, topic, c);
    } else if (has_columns) {
        state_detach_deleted(step, topic, c);
        state_forget_codecs(step, topic, c->at_ms);
    }
    return ERR_NONE;
}

bool state_take_producer_ids(struct state_step *step,
                             const struct command_allocate_producer_ids *c)
{
    struct state *state = step->state;

    if (c->count <= 0 || state->producer_id_next > LANE_ID_FIRST - c->count) {
        return false;
    }
    rows_add(step->rows, ROW_PRODUCER_IDS_PUT);
    rows_i64(step->rows, c->broker_id);
    rows_i64(step->rows, state->producer_id_next);
    rows_i64(step->rows, c->count);
    rows_i64(step->rows, c->at_ms);
    state->producer_id_next += c->count;
    return true;
}

static enum err
state_allocate_producer_ids(struct state_step *step,
                            const struct command_allocate_producer_ids *c)
{
    if (!state_take_producer_ids(step, c)) {
        return why_set(&step->result->why, ERR_INVALID_REQUEST,
                       "cannot give out %d producer ids", (int)c->count);
    }
    step->result->first_producer_id = step->state->producer_id_next - c->count;
    step->result->producer_id_count = c->count;
    return ERR_NONE;
}

static enum err state_set_coordinators(struct state_step *step,
                                       const struct command_set_coordinators *c)
{
    struct state_coordinator *all = step->state->coordinators;

    for (int32_t i = 0; i < c->slots_count; i++) {
        int32_t slot = c->slots[i].slot;

        if (slot < 0 || slot >= COORDINATOR_SLOTS ||
            c->slots[i].epoch <= all[slot].epoch) {
            return why_set(&step->result->why, ERR_INVALID_REQUEST,
                           "slot %d cannot come to epoch %d", (int)slot,
                           (int)c->slots[i].epoch);
        }
    }
    for (int32_t i = 0; i < c->slots_count; i++) {
        struct state_coordinator *slot = &all[c->slots[i].slot];

        slot->broker_id = c->slots[i].broker_id;
        slot->epoch = c->slots[i].epoch;
        rows_add(step->rows, ROW_COORDINATOR_PUT);
        rows_i64(step->rows, c->slots[i].slot);
        rows_i64(step->rows, slot->broker_id);
        rows_i64(step->rows, slot->epoch);
    }
    step->result->coordinators_changed = true;
    return ERR_NONE;
}

/* Changes nothing: the command is sent for the digest in its envelope. */
static enum err state_show_digest(const struct state_step *step,
                                  const struct command_show_digest *c)
{
    (void)step;
    (void)c;
    return ERR_NONE;
}

/* state_open_envelope() has replaced every envelope by its command. */
static enum err state_envelope(const struct state_step *step,
                               const struct command_envelope *c)
{
    (void)step;
    (void)c;
    must_not_reach();
}

static enum err state_dispatch(struct state_step *step, const struct command *c)
{
    switch (c->type) {
#define COMMAND_APPLY(number, TYPE, member, ...)                               \
    case COMMAND_##TYPE:                                                       \
        return state_##member(step, &c->member);
        COMMANDS(COMMAND_APPLY)
#undef COMMAND_APPLY
    }
    must_not_reach();
}

/* A command can be read and still be for a program that is newer than this
 * one; and none may come before the migrate that makes its tables. */
static enum err state_admit(const struct state *state, const struct command *c,
                            struct why *why)
{
    if (c->type == COMMAND_MIGRATE) {
        return c->migrate.schema_version > STATE_SCHEMA_VERSION
                   ? why_set(why, ERR_UNSUPPORTED,
                             "this version knows schema %d, the cluster moves "
                             "to %d",
                             STATE_SCHEMA_VERSION,
                             (int)c->migrate.schema_version)
                   : ERR_NONE;
    }
    return state->schema_version < command_level(c->type)
               ? why_set(why, ERR_UNSUPPORTED,
                         "the command \"%s\" comes before migrate %d",
                         command_name(c->type), (int)command_level(c->type))
               : ERR_NONE;
}

/* Compares the digest of an envelope, and replaces it by its command. */
static enum err state_open_envelope(struct state_step *step, struct command *c,
                                    struct why *why)
{
    struct command_envelope envelope = c->envelope;
    struct state *state = step->state;
    int32_t brokers = state->brokers == NULL ? 0 : state->brokers->count;
    int32_t against;
    enum err err;

    witness_note(&state->witness, state->index, state_digest(state));
    against = witness_compare(&state->witness, &envelope);
    if (against > MAX(brokers / 2, 1)) {
        return why_set(why, ERR_DAMAGED,
                       "the metadata of this node differs from that of %d "
                       "other brokers",
                       (int)against);
    }
    step->result->origin = envelope.origin;
    step->result->origin_index = (uint64_t)envelope.index;
    step->result->ticket = envelope.ticket;
    err = command_decode(envelope.command, &state->arena, c, why);
    if (err == ERR_NONE && c->type == COMMAND_ENVELOPE) {
        return why_set(why, ERR_MALFORMED, "an envelope holds an envelope");
    }
    return err;
}

enum err state_apply(struct state *state, const struct state_entry *entry,
                     struct rows *rows, struct state_result *result,
                     struct why *why)
{
    struct state_step step = {.state = state, .rows = rows, .result = result};
    struct command decoded;
    enum err err;

    must(entry->index > state->index);
    *result = (struct state_result){.index = entry->index};
    arena_reset(&state->arena);
    err = command_decode(entry->command, &state->arena, &decoded, why);
    if (err == ERR_NONE && decoded.type == COMMAND_ENVELOPE) {
        err = state_open_envelope(&step, &decoded, why);
    }
    if (err == ERR_NONE) {
        err = state_admit(state, &decoded, why);
    }
    if (err != ERR_NONE) {
        return err;
    }
    result->type = decoded.type;
    result->err = state_guard_pipelines(state, &decoded, &result->why);
    if (result->err == ERR_NONE) {
        result->err = state_guard_mirrors(state, &decoded, &result->why);
    }
    if (result->err == ERR_NONE) {
        result->err = state_dispatch(&step, &decoded);
    }
    if (result->err == ERR_NONE && step.is_switch) {
        state_raise_barrier(&step);
    }
    state_note_change(result, result->lanes_before, result->lanes_after);
    state_note_change(result, result->topic_before, result->topic_after);
    state_link_lanes(&step);
    state->index = entry->index;
    state->term = entry->term;
    return ERR_NONE;
}
