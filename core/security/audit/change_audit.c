/* change_audit.c - each command has its author in a struct of its own. */
#include "security/audit/change_audit.h"

#include "metadata/model/author_core.h"
#include "wire/throttle_config_core.h"

/* The rows that are being made. */
struct change_note {
    struct audit *audit;
    enum command_type type;
    struct author by;
    const struct topics *topics;
    const struct state_result *result;
    uint32_t refusal; /* the first one that is not behind the last entry */
    struct arena arena;
};

void change_audit_record(struct audit *audit, const struct author *by,
                         const char *request, enum acl_operation operation,
                         enum acl_resource resource, struct str name,
                         struct str text)
{
    struct arena arena = {0};
    struct audit_event event = {
        .kind = AUDIT_CHANGE,
        .principal = by->principal,
        .address = by->address,
        .client_id = by->client_id,
        .request = str_of(request),
        .operation = str_of(acl_operation_name(operation)),
        .resource_type = str_of(acl_resource_name(resource)),
        .resource = name,
        .reason = text};

    if (by->file.len > 0 && by->line > 0) {
        event.reason = arena_printf(&arena, "%.*s (%.*s:%d)", STR_ARG(text),
                                    STR_ARG(by->file), by->line);
    }
    audit_record(audit, &event);
    arena_reset(&arena);
}

/* The broker's own changes have no author, and make no row. */
static void change_note(struct change_note *note, enum acl_operation operation,
                        enum acl_resource resource, struct str name,
                        struct str text)
{
    if (author_is_known(&note->by)) {
        change_audit_record(note->audit, &note->by, command_name(note->type),
                            operation, resource, name, text);
    }
}

/* The topic of an entry of the command; NULL: the entry was refused. Ask for
 * entries in their order. */
static const struct topic *change_note_accepted(struct change_note *note,
                                                int32_t entry, struct uuid id)
{
    const struct state_result *result = note->result;
    const struct topic *topic = topics_find_id(note->topics, id);

    for (; note->refusal < result->refusals_count; note->refusal++) {
        uint32_t refused = result->refusals[note->refusal].entry;

        if (refused == (uint32_t)entry) {
            return NULL;
        }
        if (refused > (uint32_t)entry) {
            break;
        }
    }
    return topic != NULL && !topic->is_lanes ? topic : NULL;
}

static struct str change_config_text(struct change_note *note, struct str name,
                                     struct str value)
{
    return str_is_null(value)
               ? arena_printf(&note->arena, "unset %.*s", STR_ARG(name))
               : arena_printf(&note->arena, "set %.*s to %.*s", STR_ARG(name),
                              STR_ARG(value));
}

static void change_note_configs(struct change_note *note,
                                const struct command_alter_topic *c,
                                struct str topic)
{
    AUTHOR_COPY(&note->by, &c->by);
    for (int32_t i = 0; i < c->configs_count; i++) {
        change_note(
            note, ACL_ALTER_CONFIGS, ACL_TOPIC, topic,
            change_config_text(note, c->configs[i].name, c->configs[i].value));
    }
}

static void change_note_defaults(struct change_note *note,
                                 const struct command_alter_defaults *c)
{
    bool is_group = !str_is_null(c->group_id);

    AUTHOR_COPY(&note->by, &c->by);
    for (int32_t i = 0; i < c->configs_count; i++) {
        struct str broker = c->configs[i].broker;
        struct str text =
            change_config_text(note, c->configs[i].name, c->configs[i].value);

        if (broker.len > 0) {
            text = arena_printf(&note->arena, "%.*s for broker %.*s",
                                STR_ARG(text), STR_ARG(broker));
        }
        change_note(note, ACL_ALTER_CONFIGS, is_group ? ACL_GROUP : ACL_CLUSTER,
                    is_group ? c->group_id : STR_LIT(ACL_CLUSTER_NAME), text);
    }
}

static void change_note_partitioner(struct change_note *note,
                                    const struct command *c, struct str topic)
{
    note->type = c->type;
    AUTHOR_COPY(&note->by, &c->attach_plugin.by);
    change_note(note, ACL_ALTER, ACL_TOPIC, topic,
                STR_LIT("change the partitioner"));
}

/* bytes: an attach_plugin within another command; may be empty. */
static void change_note_inner(struct change_note *note, struct str bytes,
                              struct str topic)
{
    struct command attach;

    if (bytes.len > 0 && !command_decode(bytes, &note->arena, &attach, NULL)) {
        change_note_partitioner(note, &attach, topic);
    }
}

static void change_note_topic(struct change_note *note, const struct command *c,
                              struct str topic)
{
    switch (c->type) {
    case COMMAND_CREATE_TOPIC:
        AUTHOR_COPY(&note->by, &c->create_topic.by);
        change_note(note, ACL_CREATE, ACL_TOPIC, topic,
                    STR_LIT("create the topic"));
        change_note_inner(note, c->create_topic.partitioner, topic);
        break;
    case COMMAND_SET_VIEW:
        AUTHOR_COPY(&note->by, &c->set_view.by);
        if (note->result->topic_before == NULL) {
            change_note(note, ACL_CREATE, ACL_TOPIC, topic,
                        STR_LIT("create the view"));
        } else {
            change_note(note, ACL_ALTER, ACL_TOPIC, topic,
                        STR_LIT("change the view"));
        }
        break;
    case COMMAND_DELETE_TOPIC:
        AUTHOR_COPY(&note->by, &c->delete_topic.by);
        change_note(note, ACL_DELETE, ACL_TOPIC, topic,
                    STR_LIT("delete the topic"));
        break;
    case COMMAND_ADD_PARTITIONS:
        AUTHOR_COPY(&note->by, &c->add_partitions.by);
        change_note(note, ACL_ALTER, ACL_TOPIC, topic,
                    STR_LIT("add partitions"));
        change_note_inner(note, c->add_partitions.partitioner, topic);
        break;
    case COMMAND_ALTER_TOPIC:
        change_note_configs(note, &c->alter_topic, topic);
        break;
    case COMMAND_ATTACH_PLUGIN:
        change_note_partitioner(note, c, topic);
        break;
    default:
        break;
    }
}

/* Gives the number of the entry behind the commit. */
static int32_t change_note_commit(struct change_note *note,
                                  const struct command_commit_offsets_commit *c,
                                  int32_t entry, bool is_reset)
{
    for (int32_t i = 0; i < c->topics_count; i++) {
        for (int32_t j = 0; is_reset && j < c->topics[i].partitions_count;
             j++) {
            const struct topic *topic =
                change_note_accepted(note, entry + j, c->topics[i].topic_id);

            if (topic != NULL) {
                change_note(note, ACL_READ, ACL_GROUP, c->group_id,
                            arena_printf(&note->arena,
                                         "reset an offset in topic \"%s\"",
                                         topic->name.ptr));
            }
        }
        entry += c->topics[i].partitions_count;
    }
    return entry;
}

/* Ordinary commits make no row. */
static void change_note_resets(struct change_note *note,
                               const struct command_commit_offsets *c)
{
    int32_t reset = 0;
    int32_t entry = 0;

    for (int32_t i = 0; i < c->commits_count && reset < c->resets_count; i++) {
        bool is_reset = c->resets[reset].commit == i;

        if (is_reset) {
            AUTHOR_COPY(&note->by, &c->resets[reset].by);
            reset++;
        }
        entry = change_note_commit(note, &c->commits[i], entry, is_reset);
    }
}

static void change_note_group(struct change_note *note, const struct command *c)
{
    switch (c->type) {
    case COMMAND_COMMIT_OFFSETS:
        change_note_resets(note, &c->commit_offsets);
        break;
    case COMMAND_DELETE_GROUP:
        AUTHOR_COPY(&note->by, &c->delete_group.by);
        change_note(note, ACL_DELETE, ACL_GROUP, c->delete_group.group_id,
                    STR_LIT("delete the group"));
        break;
    case COMMAND_DELETE_OFFSETS:
        AUTHOR_COPY(&note->by, &c->delete_offsets.by);
        for (int32_t i = 0; i < c->delete_offsets.groups_count; i++) {
            change_note(note, ACL_DELETE, ACL_GROUP,
                        c->delete_offsets.groups[i].group_id,
                        STR_LIT("delete offsets"));
        }
        break;
    case COMMAND_CORRECT_GROUPS:
        AUTHOR_COPY(&note->by, &c->correct_groups.by);
        for (int32_t i = 0; i < c->correct_groups.groups_count; i++) {
            change_note(note, ACL_ALTER, ACL_GROUP,
                        c->correct_groups.groups[i].group_id,
                        arena_printf(&note->arena, "group %.*s",
                                     STR_ARG(c->correct_groups.kind)));
        }
        break;
    default:
        break;
    }
}

/* The partitions of a topic share a row, which counts them. */
static void change_note_moves(struct change_note *note,
                              const struct command_reassign *c)
{
    if (!author_is_known(&note->by)) {
        AUTHOR_COPY(&note->by, &c->by);
    }
    for (int32_t i = 0; i < c->partitions_count; i++) {
        const struct command_reassign_partition *p = &c->partitions[i];
        const struct topic *topic = change_note_accepted(note, i, p->topic_id);

        if (topic != NULL) {
            change_note(note, ACL_ALTER, ACL_TOPIC, topic->name,
                        str_of(p->replicas_count > 0
                                   ? "move a partition"
                                   : "cancel the move of a partition"));
        }
    }
}

static void change_note_elections(struct change_note *note,
                                  const struct command_elect_leaders *c)
{
    for (int32_t i = 0; i < c->partitions_count; i++) {
        const struct command_elect_leaders_partition *p = &c->partitions[i];
        const struct topic *topic = change_note_accepted(note, i, p->topic_id);

        if (topic != NULL) {
            change_note(note, ACL_ALTER, ACL_TOPIC, topic->name,
                        p->is_unclean
                            ? arena_printf(&note->arena,
                                           "make broker %d the leader of "
                                           "partition %d, even if it lacks "
                                           "records",
                                           p->broker_id, p->index)
                            : STR_LIT("elect the leader of a partition"));
        }
    }
}

/* The objects are of one partition. */
static void change_note_lost(struct change_note *note,
                             const struct command_lose_objects *c)
{
    const struct topic *topic =
        c->objects_count == 0
            ? NULL
            : change_note_accepted(note, 0, c->objects[0].topic_id);

    if (topic != NULL) {
        change_note(
            note, ACL_ALTER, ACL_TOPIC, topic->name,
            arena_printf(&note->arena,
                         "accept the loss of stored records of partition %d",
                         c->objects[0].index));
    }
}

static void change_note_throttles(struct change_note *note,
                                  const struct command_set_throttles *c)
{
    for (enum throttle_rate i = 0; i < THROTTLE_RATES; i++) {
        struct str what =
            arena_printf(&note->arena, "%s of broker %d",
                         throttle_config_rate_name(i), c->broker_id);

        if (c->rates[i] >= 0) {
            change_note(note, ACL_ALTER_CONFIGS, ACL_CLUSTER,
                        STR_LIT(ACL_CLUSTER_NAME),
                        c->rates[i] == 0
                            ? arena_printf(&note->arena, "unset %s", what.ptr)
                            : arena_printf(&note->arena, "set %s to %lld",
                                           what.ptr, (long long)c->rates[i]));
        }
    }
}

static struct str change_or_default(struct str value)
{
    return str_is_null(value) ? STR_LIT("default") : value;
}

/* A request treats all versions of its subject alike. Only a recursive
 * DELETE /mode changes several subjects. */
static struct str change_registry_text(struct arena *arena,
                                       const struct command_change_registry *c)
{
    const struct command_change_registry_version *v = c->versions;
    const struct command_change_registry_subject *s = c->subjects;

    if (c->versions_count > 0) {
        const char *verb = v->is_removed   ? "permanently delete"
                           : v->is_deleted ? "delete"
                                           : "register";

        return c->versions_count > 1
                   ? arena_printf(arena, "%s %d versions of subject \"%.*s\"",
                                  verb, c->versions_count, STR_ARG(v->subject))
                   : arena_printf(
                         arena, "%s version %d (id %d) of subject \"%.*s\"",
                         verb, v->number, v->schema_id, STR_ARG(v->subject));
    }
    if (c->subjects_count > 1) {
        return STR_LIT("remove the modes of all subjects");
    }
    if (c->subjects_count > 0) {
        return arena_printf(
            arena,
            "set subject \"%.*s\" to compatibility %.*s and mode %.*s%s%.*s",
            STR_ARG(s->name), STR_ARG(change_or_default(s->compatibility)),
            STR_ARG(change_or_default(s->mode)),
            s->normalize.len > 0 ? ", with normalize " : "",
            STR_ARG(s->normalize));
    }
    return arena_printf(arena, "reserve the schema ids up to %d", c->last_id);
}

static void change_note_cluster(struct change_note *note,
                                const struct command *c)
{
    const struct str cluster = STR_LIT(ACL_CLUSTER_NAME);

    switch (c->type) {
    case COMMAND_PUT_PLUGIN:
        AUTHOR_COPY(&note->by, &c->put_plugin.by);
        change_note(note, ACL_ALTER, ACL_CLUSTER, cluster,
                    arena_printf(
                        &note->arena, "store generation %d of plugin \"%.*s\"",
                        c->put_plugin.generation, STR_ARG(c->put_plugin.name)));
        break;
    case COMMAND_SET_LINEUP:
        AUTHOR_COPY(&note->by, &c->set_lineup.by);
        if (c->set_lineup.topic.len == 0) {
            change_note(note, ACL_ALTER, ACL_CLUSTER, cluster,
                        STR_LIT("change the assignors or queues"));
        } else if (c->set_lineup.pipeline.len > 0) {
            change_note(
                note, ACL_ALTER, ACL_CLUSTER, cluster,
                arena_printf(&note->arena, "%s the pipeline \"%.*s\"",
                             str_eq(c->set_lineup.pipeline, PIPELINE_ABSENT)
                                 ? "delete"
                                 : "set",
                             STR_ARG(c->set_lineup.topic)));
        } else {
            change_note(note, ACL_ALTER, ACL_TOPIC, c->set_lineup.topic,
                        STR_LIT("change the serializers"));
        }
        break;
    case COMMAND_DETACH_KEPT:
        AUTHOR_COPY(&note->by, &c->detach_kept.by);
        change_note(note, ACL_ALTER, ACL_TOPIC, c->detach_kept.topic,
                    STR_LIT("change the partitioner"));
        break;
    case COMMAND_CHANGE_REGISTRY:
        change_note(note, ACL_ALTER, ACL_CLUSTER, cluster,
                    change_registry_text(&note->arena, &c->change_registry));
        break;
    case COMMAND_REASSIGN:
        change_note_moves(note, &c->reassign);
        break;
    case COMMAND_ELECT_LEADERS:
        change_note_elections(note, &c->elect_leaders);
        break;
    case COMMAND_ALTER_DEFAULTS:
        change_note_defaults(note, &c->alter_defaults);
        break;
    case COMMAND_ACCEPT_LOSSES:
        change_note(note, ACL_ALTER, ACL_TOPIC, c->accept_losses.topic,
                    STR_LIT("accept lost work"));
        break;
    case COMMAND_REOPEN_JOBS:
        change_note(note, ACL_READ, ACL_GROUP, c->reopen_jobs.group_id,
                    arena_printf(&note->arena, "reopen %d dead jobs",
                                 (int)c->reopen_jobs.offsets_count));
        break;
    case COMMAND_LOSE_OBJECTS:
        change_note_lost(note, &c->lose_objects);
        break;
    case COMMAND_SET_ALERT:
        change_note(
            note, ACL_ALTER, ACL_CLUSTER, cluster,
            arena_printf(&note->arena, "%s alert %.*s",
                         str_is_null(c->set_alert.sql) ? "delete" : "set",
                         STR_ARG(c->set_alert.name)));
        break;
    case COMMAND_SET_THROTTLES:
        change_note_throttles(note, &c->set_throttles);
        break;
    case COMMAND_CHANGE_BROKER:
        change_note(note, ACL_ALTER, ACL_CLUSTER, cluster,
                    arena_printf(&note->arena, "let broker %d %s",
                                 c->change_broker.broker_id,
                                 c->change_broker.change == BROKER_CHANGE_LEAVE
                                     ? "leave"
                                     : "stay"));
        break;
    default:
        break;
    }
}

void change_audit(struct audit *audit, const struct state *state,
                  const struct command *command, const struct author *by,
                  const struct state_result *result)
{
    const struct topic *topic = result->topic_after != NULL
                                    ? result->topic_after
                                    : result->topic_before;
    struct change_note note = {.audit = audit,
                               .type = command->type,
                               .by = *by,
                               .topics = &state->topics,
                               .result = result};

    if (result->err != ERR_NONE || state->auth->mode <= AUTH_MODE_OFF) {
        return;
    }
    if (topic != NULL && !topic->is_lanes) {
        change_note_topic(&note, command, topic->name);
    }
    change_note_group(&note, command);
    change_note_cluster(&note, command);
    arena_reset(&note.arena);
}
