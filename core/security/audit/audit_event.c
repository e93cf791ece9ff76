/* audit_event.c - the names of events and columns. */
#include "security/audit/audit_event.h"

const char *audit_kind_name(enum audit_kind kind)
{
    static const char *const names[AUDIT_KINDS] = {
        "login", "login_failed", "denied", "would_deny", "change", "query"};

    return names[kind];
}

enum audit_kind audit_kind_of(struct str word)
{
    enum audit_kind kind = AUDIT_LOGIN;

    while (kind < AUDIT_KINDS && !str_eq(word, str_of(audit_kind_name(kind)))) {
        kind++;
    }
    return kind;
}

const char *audit_field_name(enum audit_field field)
{
    static const char *const names[AUDIT_FIELDS] = {
        "principal", "address",       "client_id", "request",
        "operation", "resource_type", "resource",  "reason"};

    return names[field];
}
