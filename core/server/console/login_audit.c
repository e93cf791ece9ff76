/* login_audit.c - the one place where a login by HTTP is counted and logged. */
#include "server/console/console_private.h"

#include "security/audit/audit.h"
#include "wire/request_counts.h"

enum { FAILURE_LINES_A_SECOND = 10, NAME_BYTES_SHOWN = 105 };

void login_audit(struct console *console, const char *service, const char *peer,
                 struct str name, enum mechanism mechanism, const char *reason)
{
    bool is_link = mechanism == MECHANISM_COUNT;
    const char *means = is_link ? "link" : mechanism_login_name(mechanism);

    if (reason != NULL) {
        name.len = MIN(name.len, (size_t)NAME_BYTES_SHOWN);
        trace_gated(&console->failures, env_now_ms(console->env),
                    FAILURE_LINES_A_SECOND,
                    "login%s%.*s at the %s from %s failed (%s): %s",
                    name.len > 0 ? " of " : "", (int)name.len,
                    name.len > 0 ? name.ptr : "", service, peer, means, reason);
    }
    if (!is_link) {
        counter_add(reason == NULL ? &console->counts->logins[mechanism]
                                   : &console->counts->failed_logins[mechanism],
                    1);
    }
    audit_record(controller_audit(console->verbs->controller),
                 &(struct audit_event){
                     .kind = reason == NULL ? AUDIT_LOGIN : AUDIT_LOGIN_FAILED,
                     .principal = name,
                     .address = str_of(peer),
                     .client_id = str_of(service),
                     .request = str_of(means),
                     .reason = str_of(reason)});
}
