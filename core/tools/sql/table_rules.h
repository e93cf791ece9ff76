/* table_rules.h - who may read each table, and which of its rows.
 *
 * A live table has its rule in schema/live.sql. A view needs no rule: its
 * tables have one. A viewer cannot read a table without a rule. */
#ifndef SQL_TABLE_RULES_H
#define SQL_TABLE_RULES_H

#include "tools/sql/viewer.h"

struct table_rule {
    const char *table; /* stored, live, or both */
    /* Needed on the cluster; ACL_OPERATION_UNKNOWN: nothing is. */
    enum acl_operation operation;
    bool name_is_topic; /* its column "name" holds a topic */
};

/* NULL: the table has no rule. */
const struct table_rule *table_rule_find(const char *table);

/* The names that a row is about. Zero is a row about nothing. */
struct row_names {
    struct str topic;
    struct str group_id;
    struct str transactional_id;
    struct str resource_type; /* of an ACL or an event: "topic" */
    struct str resource;
};

/* Whether row_names_take() uses this column. */
bool row_names_need(struct str column);
/* Notes a column or a member of the row. value: borrowed; null for NULL. */
void row_names_take(struct row_names *names, struct str column,
                    struct str value);
/* Whether the viewer may describe all of them. */
bool row_names_are_shown(const struct row_names *names,
                         const struct sql_viewer *viewer);
bool row_topic_is_shown(struct str topic, const struct sql_viewer *viewer);

#endif
