/* table_rules.c - see table_rules.h. */
#include "tools/sql/table_rules.h"

#include "metadata/model/topic_config_core.h"
#include "tools/sql/live_tables.h" /* generated from schema/live.sql */

#define BY_ROW ACL_OPERATION_UNKNOWN

#define LIVE_RULE(name, verb, request, right, merge) {name, right, false},

static const struct table_rule table_rules[] = {
    {"barrier_readers", BY_ROW, false},
    {"barriers", BY_ROW, false},
    {"config_history", BY_ROW, false},
    {"created_topics", BY_ROW, true},
    {"deleted_groups", BY_ROW, false},
    {"deleted_topics", BY_ROW, true},
    {"effective_configs", BY_ROW, false},
    {"group_configs", BY_ROW, false},
    {"group_members", BY_ROW, false},
    {"groups", BY_ROW, false},
    {"history", BY_ROW, false},
    {"lag_history", BY_ROW, false},
    {"loss_checks", BY_ROW, false},
    {"losses", BY_ROW, false},
    {"migrations", BY_ROW, false}, /* `lag` reads the feature level there */
    {"mirror_partitions", BY_ROW, false},
    {"offset_progress", BY_ROW, false},
    {"offsets", BY_ROW, false},
    {"offsets_history", BY_ROW, false},
    {"partitions", BY_ROW, false},
    {"queue_positions", BY_ROW, false},
    {"queue_ranges", BY_ROW, false},
    {"schema_conflicts", BY_ROW, false},
    {"schema_ids", BY_ROW, false},
    {"schema_registry", BY_ROW, false},
    {"schema_versions", BY_ROW, false},
    {"schemas", BY_ROW, false},
    {"subjects", BY_ROW, false},
    {"tier_objects", BY_ROW, false},
    {"tier_partitions", BY_ROW, false},
    {"topic_configs", BY_ROW, false},
    {"topic_incarnations", BY_ROW, true},
    {"topics", BY_ROW, true},
    {"transaction_offsets", BY_ROW, false},
    {"transaction_partitions", BY_ROW, false},
    {"transactions", BY_ROW, false},

    {"acls", ACL_DESCRIBE, false},
    {"alert_rules", ACL_DESCRIBE, false},
    {"alerts", ACL_DESCRIBE, false},
    {"applied", ACL_DESCRIBE, false},
    {"awaited_apply", ACL_DESCRIBE, false},
    {"broker_listeners", ACL_DESCRIBE, false},
    {"brokers", ACL_DESCRIBE, false},
    {"cluster", ACL_DESCRIBE, false},
    {"coordinators", ACL_DESCRIBE, false},
    {"backup_holds", ACL_DESCRIBE, false},
    {"deleted_alerts", ACL_DESCRIBE, false},
    {"digest", ACL_DESCRIBE, false},
    {"producer_ids", ACL_DESCRIBE, false},
    {"queue_fence", ACL_DESCRIBE, false},
    {"security", ACL_DESCRIBE, false},
    {"superusers", ACL_DESCRIBE, false},
    {"tier_store", ACL_DESCRIBE, false},
    {"user_passwords", ACL_DESCRIBE, false},
    {"user_roles", ACL_DESCRIBE, false},
    {"users", ACL_DESCRIBE, false},
    {"view_readers", ACL_DESCRIBE, false},

    {"broker_configs", ACL_DESCRIBE_CONFIGS, false},
    {"cluster_configs", ACL_DESCRIBE_CONFIGS, false},
    {"quotas", ACL_DESCRIBE_CONFIGS, false},

    {"pipeline_checkpoints", ACL_ALTER, false},
    {"plugin_attachments", ACL_ALTER, false},
    {"plugin_errors", ACL_ALTER, false},
    {"plugin_files", ACL_ALTER, false},
    {"plugin_history", ACL_ALTER, false},
    {"plugin_lineups", ACL_ALTER, false},
    {"plugins", ACL_ALTER, false},

    LIVE_TABLES(LIVE_RULE)};

const struct table_rule *table_rule_find(const char *table)
{
    for (size_t i = 0; i < ARRAY_COUNT(table_rules); i++) {
        if (strcmp(table_rules[i].table, table) == 0) {
            return &table_rules[i];
        }
    }
    return NULL;
}

/* NULL: the column is about none of them. */
static struct str *row_names_find(struct row_names *names, struct str column)
{
    return str_eq(column, STR_LIT("topic"))      ? &names->topic
           : str_eq(column, STR_LIT("group_id")) ? &names->group_id
           : str_eq(column, STR_LIT("reader"))   ? &names->group_id
           : str_eq(column, STR_LIT("transactional_id"))
               ? &names->transactional_id
           : str_eq(column, STR_LIT("resource_type")) ? &names->resource_type
           : str_eq(column, STR_LIT("resource"))      ? &names->resource
                                                      : NULL;
}

bool row_names_need(struct str column)
{
    return row_names_find(&(struct row_names){0}, column) != NULL;
}

void row_names_take(struct row_names *names, struct str column,
                    struct str value)
{
    struct str *name = row_names_find(names, column);

    if (name != NULL) {
        *name = value;
    }
}

bool row_topic_is_shown(struct str topic, const struct sql_viewer *viewer)
{
    /* A journal has its topic's name in its own. */
    if (topic_name_is_lanes(topic) &&
        !viewer->may_describe(viewer->arg, ACL_TOPIC,
                              str_sub(topic.ptr + TOPIC_LANES_PREFIX_BYTES,
                                      topic.len - TOPIC_LANES_PREFIX_BYTES))) {
        return false;
    }
    /* The assignors are stored under the empty name. */
    return topic.len == 0 ||
           viewer->may_describe(viewer->arg, ACL_TOPIC, topic);
}

bool row_names_are_shown(const struct row_names *names,
                         const struct sql_viewer *viewer)
{
    enum acl_resource resource = acl_resource_of(names->resource_type);

    if ((resource == ACL_TOPIC || resource == ACL_GROUP) &&
        !str_eq(names->resource, STR_LIT("*")) &&
        !viewer->may_describe(viewer->arg, resource, names->resource)) {
        return false;
    }
    if (!str_is_null(names->transactional_id) && !viewer->may_alter_cluster &&
        !viewer->may_describe(viewer->arg, ACL_TRANSACTIONAL_ID,
                              names->transactional_id)) {
        return false;
    }
    return row_topic_is_shown(names->topic, viewer) &&
           (str_is_null(names->group_id) ||
            viewer->may_describe(viewer->arg, ACL_GROUP, names->group_id));
}
