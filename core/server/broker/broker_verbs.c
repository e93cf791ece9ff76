/* broker_verbs.c - the list of all tables of verbs. */
#include "server/broker/broker_private.h"

#include "server/admin/jobs.h"
#include "server/admin/security_verbs.h"
#include "server/admin/claim_verb.h"
#include "server/lag_history/lag_history_verbs.h"
#include "server/metrics/history_verbs.h"
#include "server/metrics/health_verbs.h"
#include "server/registry/registry_verb.h"

const struct admin_verb *const broker_verbs[] = {
    admin_help_verbs,   admin_live_verbs,          history_verbs,
    health_verbs,       admin_verify_verbs,        admin_group_verbs,
    admin_backup_verbs, admin_plugin_verbs,        admin_steps_verbs,
    admin_policy_verbs, admin_cluster_verbs,       admin_connect_verbs,
    admin_copy_verbs,   admin_mirror_change_verbs, admin_security_verbs,
    admin_job_verbs,    admin_transaction_verbs,   console_verbs,
    registry_verbs,     lag_history_verbs,         admin_alert_verbs,
    admin_queue_verbs,  admin_claim_verbs,         NULL};
