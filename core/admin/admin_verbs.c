/* admin_verbs.c - the list of all verb tables, and the verb "help".
 *
 * A new verb is a line in the table of its file. A new file's table is a line
 * in admin_verbs. */
#include "admin/admin_verbs.h"

#include "admin/admin_private.h"
#include "admin/jobs.h"
#include "admin/security_verbs.h"
#include "base/jsonwrite.h"

static void admin_help(struct admin_call *call)
{
    for (size_t i = 0; admin_verbs[i] != NULL; i++) {
        for (const struct admin_verb *verb = admin_verbs[i]; verb->name != NULL;
             verb++) {
            fprintf(call->out, "{\"verb\":\"%s\",\"about\":", verb->name);
            jsonwrite_text(call->out, str_of(verb->about));
            fputs(",\"right\":", call->out);
            jsonwrite_text(call->out, str_of(rights_name(verb->right)));
            fputc('}', call->out);
            admin_end_row(call);
        }
    }
    admin_done(call);
}

static const struct admin_verb admin_help_verbs[] = {
    {"help", "Lists the verbs, and the right that each needs.", admin_help,
     ADMIN_HERE, ADMIN_LOGIN},
    {0},
};

const struct admin_verb *const admin_verbs[] = {
    admin_help_verbs,    admin_live_verbs,        admin_verify_verbs,
    admin_group_verbs,   admin_backup_verbs,      admin_plugin_verbs,
    admin_steps_verbs,   admin_policy_verbs,      admin_cluster_verbs,
    admin_connect_verbs, admin_copy_verbs,        admin_security_verbs,
    admin_job_verbs,     admin_transaction_verbs, NULL};
