/* audit_event.h - one row of the audit log. */
#ifndef AUDIT_AUDIT_EVENT_H
#define AUDIT_AUDIT_EVENT_H

#include "base/str.h"

enum audit_kind {
    AUDIT_LOGIN,
    AUDIT_LOGIN_FAILED,
    AUDIT_DENIED,
    AUDIT_WOULD_DENY,
    AUDIT_CHANGE,
    AUDIT_QUERY,
    AUDIT_KINDS,
};

/* The request of a change of the mode, a user, an ACL, a quota or the CA. */
#define AUDIT_SECURITY_REQUEST "change_security"
/* The reason in the row that counts the events of a flood. */
#define AUDIT_DROPPED "too many different events: their details were dropped"

/* The texts of an event, in the order of the table's columns. */
enum audit_field {
    AUDIT_PRINCIPAL,
    AUDIT_ADDRESS,
    AUDIT_CLIENT_ID,
    AUDIT_REQUEST,
    AUDIT_OPERATION,
    AUDIT_RESOURCE_TYPE,
    AUDIT_RESOURCE,
    AUDIT_REASON,
    AUDIT_FIELDS,
};

/* Each text may be null. None may hold a password or a token. */
struct audit_event {
    enum audit_kind kind;
    union {
        struct {
            struct str principal; /* "User:shop" */
            struct str address;   /* "10.0.0.7:5123"; the port is dropped */
            struct str client_id;
            struct str request;       /* "Produce", "group.reset" */
            struct str operation;     /* "write" */
            struct str resource_type; /* "topic" */
            struct str resource;
            struct str reason;
        };
        struct str fields[AUDIT_FIELDS];
    };
    int64_t at_ms; /* of a stored row: the first of its events */
    int64_t count; /* of a stored row */
};

/* "login_failed". */
const char *audit_kind_name(enum audit_kind kind);
/* Any other word gives AUDIT_KINDS. */
enum audit_kind audit_kind_of(struct str word);
/* "client_id". */
const char *audit_field_name(enum audit_field field);

#endif
