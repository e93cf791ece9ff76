/* viewer.h - the rights of a caller who may not see everything.
 *
 * A job hands them in, so this folder does not know how they are decided. */
#ifndef SQL_VIEWER_H
#define SQL_VIEWER_H

#include "metadata/model/acl_core.h"

struct sql_viewer {
    /* Whether rows about this topic or group are shown. */
    bool (*may_describe)(void *arg, enum acl_resource resource,
                         struct str name);
    bool (*may_describe_configs)(void *arg, enum acl_resource resource,
                                 struct str name);
    /* These two end the query with their error. */
    enum err (*require_cluster)(void *arg, enum acl_operation operation,
                                const char *table, struct why *why);
    /* is_masked: out; the caller may see only what a Fetch gives it. */
    enum err (*require_records)(void *arg, struct str topic, bool *is_masked,
                                struct why *why);
    void *arg;
    bool may_alter_cluster;
    bool is_superuser;
    bool describes_no_topic; /* of any possible name */
    bool describes_no_group;
    bool describes_all_groups;
    /* Null, or the only topic and group whose stored rows the query needs. The
     * table of topics also keeps the topic's views and its dead letters. */
    struct str only_topic;
    struct str only_group;
};

#endif
