/* change_audit.c - each command has its author in a struct of its own. */
#include "cluster/change_audit.h"

#include "meta/author_core.h"

/* The row that is being made. */
struct change_note {
    struct audit *audit;
    enum command_type type;
    struct author by;
    struct arena arena;
};

/* The broker's own changes have no author, and make no row. */
static void change_note(struct change_note *note,
                            enum acl_operation operation,
                            enum acl_resource resource, struct str name,
                            struct str text)
{
    const struct author *by = &note->by;
    struct audit_event event = {
        .kind = AUDIT_CHANGE,
        .principal = by->principal,
        .address = by->address,
        .client_id = by->client_id,
        .request = str_of(command_name(note->type)),
        .operation = str_of(acl_operation_name(operation)),
        .resource_type = str_of(acl_resource_name(resource)),
        .resource = name,
        .reason = text};

    if (author_is_known(by)) {
        audit_record(note->audit, &event);
    }
}

static void change_note_configs(struct change_note *note,
                                    const struct command_alter_topic *c,
                                    struct str topic)
{
    AUTHOR_COPY(&note->by, &c->by);
    for (int32_t i = 0; i < c->configs_count; i++) {
        struct str name = c->configs[i].name;
        struct str value = c->configs[i].value;

        change_note(
            note, ACL_ALTER_CONFIGS, ACL_TOPIC, topic,
            str_is_null(value)
                ? arena_printf(&note->arena, "unset %.*s", STR_ARG(name))
                : arena_printf(&note->arena, "set %.*s to %.*s", STR_ARG(name),
                               STR_ARG(value)));
    }
}

static void change_note_topic(struct change_note *note,
                                  const struct command *c, struct str topic)
{
    switch (c->type) {
    case COMMAND_CREATE_TOPIC:
        AUTHOR_COPY(&note->by, &c->create_topic.by);
        change_note(note, ACL_CREATE, ACL_TOPIC, topic,
                        STR_LIT("create the topic"));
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
        break;
    case COMMAND_ALTER_TOPIC:
        change_note_configs(note, &c->alter_topic, topic);
        break;
    case COMMAND_ATTACH_PLUGIN:
        AUTHOR_COPY(&note->by, &c->attach_plugin.by);
        change_note(note, ACL_ALTER, ACL_TOPIC, topic,
                        STR_LIT("change the partitioner"));
        break;
    default:
        break;
    }
}

static void change_note_group(struct change_note *note,
                                  const struct command *c)
{
    switch (c->type) {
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

static void change_note_cluster(struct change_note *note,
                                    const struct command *c)
{
    const struct str cluster = STR_LIT(ACL_CLUSTER_NAME);

    switch (c->type) {
    case COMMAND_PUT_PLUGIN:
        AUTHOR_COPY(&note->by, &c->put_plugin.by);
        change_note(note, ACL_ALTER, ACL_CLUSTER, cluster,
                        arena_printf(&note->arena,
                                     "store generation %d of plugin \"%.*s\"",
                                     c->put_plugin.generation,
                                     STR_ARG(c->put_plugin.name)));
        break;
    case COMMAND_SET_LINEUP:
        AUTHOR_COPY(&note->by, &c->set_lineup.by);
        if (c->set_lineup.topic.len == 0) {
            change_note(note, ACL_ALTER, ACL_CLUSTER, cluster,
                            STR_LIT("change the assignors"));
        } else {
            change_note(note, ACL_ALTER, ACL_TOPIC, c->set_lineup.topic,
                            STR_LIT("change the serializers"));
        }
        break;
    case COMMAND_REASSIGN:
        AUTHOR_COPY(&note->by, &c->reassign.by);
        change_note(note, ACL_ALTER, ACL_CLUSTER, cluster,
                        STR_LIT("move partitions"));
        break;
    default:
        break;
    }
}

void change_audit(struct audit *audit, const struct command *command,
                  const struct topic *topic)
{
    struct change_note note = {.audit = audit, .type = command->type};

    if (topic != NULL && !topic->is_lanes) {
        change_note_topic(&note, command, topic->name);
    }
    change_note_group(&note, command);
    change_note_cluster(&note, command);
    arena_reset(&note.arena);
}
