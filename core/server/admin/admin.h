/* admin.h - the verbs that people and programs send to a broker: on the socket
 * admin.sock in its data folder, or after a login by request 10000.
 *
 * A request is a line with a JSON object, {"verb":"plugin.list"}; the answer is
 * a line for each row, and then {"done":true} or {"error":"the reason"}. Only
 * the user that runs the broker can open the socket.
 *
 * Everything here belongs to the control loop. */
#ifndef ADMIN_ADMIN_H
#define ADMIN_ADMIN_H

#include "server/admin/admin_protocol.h"
#include "base/jsonwrite.h"
#include "base/members.h"
#include "plugin/attach/plugin_errors.h"
#include "cluster/controller/topic_create.h"
#include "cluster/replica/replicas.h"
#include "security/acl/authorizer_core.h"
#include <stdio.h>
#include <string.h>

struct api;
struct console;
struct coordinator;
struct history;
struct issuer;
struct lag_history;
struct lag_report;
struct net;
struct plugin_manager;
struct registry_calls;
struct repair;
struct tier;
struct replica_manager;
struct request_counts;
struct scrub;
struct settings;
struct txn;
struct admin;
struct admin_http;
struct admin_verb;

/* A setting of the broker. All texts are constant while it runs. */
struct admin_setting {
    const char *name; /* "limits.frame" */
    const char *value;
    const char *source; /* "default", "config.lua", "--set" */
    const char *file;   /* NULL: not from a file */
    int line;           /* 0: unknown */
};

/* What the verbs work with; all borrowed while it runs, but for net, which is
 * closed before. */
struct admin_options {
    const struct admin_verb *const *verbs; /* tables of verbs, up to a NULL */
    const char *data_folder;
    const struct settings *settings;
    const struct admin_setting *shown; /* the settings, without secrets */
    size_t shown_count;
    const struct api *api;
    struct net *net;
    struct tls_server *const *tls; /* of each listener; NULL: it has none */
    struct issuer *issuer;         /* of tokens; NULL: none */
    struct controller *controller;
    struct replicas *replicas;
    struct replica_manager *replica_manager;
    struct scrub *scrub;
    struct repair *repair;
    struct tier *tier;
    struct coordinator *coordinator;
    struct txn *txn;
    struct console *console;
    struct registry_calls *registry;
    struct history *history;
    struct lag_history *lag_history;     /* NULL: it is off */
    const struct lag_report *lag_report; /* the same */
    struct admin_http *http;
    struct plugin_manager *plugins;
    struct plugin_errors *plugin_errors;
    struct workers *workers;
    struct queues *queues;
    struct repartitions *repartitions;
    struct topic_create_defaults topic_defaults;
    uint64_t reserve_bytes; /* of the volume: less is free when it is full */
    const struct request_counts *counts; /* one for each loop */
    unsigned loops_count;
    /* The settings of the last reload, or of the start; for this turn. */
    const struct settings *(*applied_settings)(void *arg);
    /* Before an apply: makes the broker note the edits of its own config, so
     * that they count as older than the apply. done: perhaps at once. */
    void (*note_config)(void *arg, void (*done)(void *done_arg),
                        void *done_arg);
    void (*reload)(void *arg); /* starts to read the config again */
    /* Serves the socket as a Kafka connection of the principal, or closes it.
     * peer: the address that the audit log and the histories name. */
    void (*serve_kafka)(void *arg, int fd, const struct principal *principal,
                        struct str peer);
    void *arg;
};

/* Control loop. Errors: those of line_server_open(); the broker can do without
 * it. */
MUST_USE enum err admin_open(const struct admin_options *options,
                             struct admin **out, struct why *why);
/* Requests under way end first. admin: NULL is accepted. */
void admin_close(struct admin *admin, void (*done)(void *arg), void *arg);

enum admin_origin {
    ADMIN_FROM_CLIENT,
    ADMIN_FROM_CONSOLE,
    /* The console or /sql repeats a query that the audit log has already. */
    ADMIN_FROM_REFRESH,
};

/* Serves fd as admin.sock for a caller on the network, who is about to send a
 * request of line_bytes. Such callers have places of their own. False: a
 * refusal was written to the socket, and it is closed.
 * admin: NULL is accepted. principal, peer: copied. */
bool admin_serve_remote(struct admin *admin, int fd,
                        const struct principal *principal, struct str peer,
                        size_t line_bytes, enum admin_origin origin);
/* Serves fd, one end of a socket pair, as admin.sock for a child process. Its
 * calls have this principal, and is_job if it filters_rows. It takes no place
 * of admin.sock, and closes fd when the other end is closed or the broker
 * stops. admin: NULL is accepted. principal, peer: copied. */
void admin_adopt(struct admin *admin, int fd, const struct principal *principal,
                 struct str peer, bool filters_rows);
/* NULL: there is no such verb. */
const struct admin_verb *admin_find(const struct admin_options *options,
                                    struct str name);

/* --- for the files of server/admin/ --- */

/* A request that is being answered. */
struct admin_call {
    const struct admin_options *options;
    const struct jsontree *request; /* the object */
    /* The caller; never NULL. Borrowed until the call ends. */
    const struct principal *principal;
    struct str peer; /* its address: "10.0.0.7:5123", or "admin.sock" */
    bool is_job;     /* a job asks that filters its rows: see admin_adopt() */
    enum admin_origin origin; /* other brokers do not learn it */
    struct arena arena;
    void *own;         /* the verb's */
    FILE *out;         /* for the rows: see ADMIN_ROW() */
    bool is_gone;      /* nobody reads the answer any more */
    bool is_relayed;   /* another broker asks */
    bool names_broker; /* in a cluster, admin_end_row() adds "broker":ID */

    const struct admin_verb *verb; /* private from here on */
    struct admin *admin;
    const struct admin_channel *channel;
    void *conn;
    char *text;
    size_t bytes;
    size_t part_bytes; /* sent in this turn */
    bool (*row)(struct admin_call *call);
    void (*end)(struct admin_call *call);
    void (*next)(struct admin_call *call);
};

/* Which brokers answer a verb, unless the request names a "broker". */
enum admin_scope {
    ADMIN_HERE,
    ADMIN_CONTROLLER,
    ADMIN_ALL,       /* each live broker adds its rows */
    ADMIN_REACHABLE, /* the same, but a broker that does not answer is skipped
                      */
    ADMIN_CAPABLE,   /* the same, and so is one that lacks the verb */
    ADMIN_UNRELAYED, /* this broker, even if the request names a "broker" */
};

/* The right that a verb requires. admin.sock is a superuser. The ACLs decide
 * in every mode, also in "audit" and "off". */
enum admin_right {
    ADMIN_UNDECLARED, /* a mistake: only superusers pass, and a test fails */
    ADMIN_LOGIN,      /* the verb reveals no name and changes nothing */
    ADMIN_PER_ITEM,   /* the verb calls admin_require() or admin_allows() */
    ADMIN_DESCRIBE_CLUSTER,
    ADMIN_ALTER_CLUSTER, /* the usual right */
    ADMIN_SUPERUSER,     /* stored bytes, and the sealing key */
    /* Added to a right with |. A job that filters the rows itself may ask
     * without that right. Only for verbs that change nothing. */
    ADMIN_OR_JOB = 0x100,
    /* Added with | too. The console serves only verbs with one of these. A
     * read-only console serves only the first kind, which changes nothing. */
    ADMIN_CONSOLE_READS = 0x200,
    ADMIN_CONSOLE_CHANGES = 0x400,
    /* Added with | too. Any job of this broker may ask without the right. */
    ADMIN_OR_ANY_JOB = 0x1000,
};

struct admin_verb {
    const char *name;  /* "plugin.list" */
    const char *about; /* a sentence, with the members that it reads */
    /* Ends with admin_done() or admin_fail(), now or in a later turn. Whatever
     * waits is bounded in time; no turn is longer than some milliseconds. */
    void (*run)(struct admin_call *call);
    enum admin_scope scope;
    enum admin_right right;
};

/* Verbs of one file, up to one without a name. */
extern const struct admin_verb admin_help_verbs[];
extern const struct admin_verb admin_alert_verbs[];
extern const struct admin_verb admin_queue_verbs[];
extern const struct admin_verb admin_plugin_verbs[];
extern const struct admin_verb admin_steps_verbs[];
extern const struct admin_verb admin_policy_verbs[];
extern const struct admin_verb admin_backup_verbs[];
extern const struct admin_verb admin_live_verbs[];
extern const struct admin_verb admin_group_verbs[];
extern const struct admin_verb admin_cluster_verbs[];
extern const struct admin_verb admin_verify_verbs[];
extern const struct admin_verb admin_connect_verbs[];
extern const struct admin_verb admin_copy_verbs[];
extern const struct admin_verb admin_mirror_change_verbs[];
extern const struct admin_verb admin_transaction_verbs[];

/* A member of the request; NULL: it is not there, or null. */
const struct jsontree *admin_member(const struct admin_call *call,
                                    const char *name);
/* A member of the request as a text; null: it is not there, or not a text. */
struct str admin_text(const struct admin_call *call, const char *name);
/* A strict reader of the request. */
struct members admin_members(struct admin_call *call, struct why *why);
/* Whether the ACLs allow the caller this: for the items of a list. */
bool admin_allows(const struct admin_call *call, struct access access);
/* The same, but it fails the call with a denial if they do not. Check a right
 * before you look whether the resource exists. */
MUST_USE bool admin_require(struct admin_call *call, struct access access);
/* The same for the member "topic", which the request must have. */
MUST_USE bool admin_require_topic(struct admin_call *call,
                                  enum acl_operation operation);
/* The same for describe_configs on the cluster. Alter on the cluster passes
 * too, because it may set quotas and export all configs. */
MUST_USE bool admin_require_cluster_configs(struct admin_call *call);
/* Fails the call with a denial that no right would lift. */
void admin_deny(struct admin_call *call, const char *reason, struct str remedy);
/* The author of the changes that the call makes. On admin.sock the members
 * "user" and "host" name it; others cannot claim a name. In the call's arena.
 */
struct author admin_author(struct admin_call *call);
/* Writes a row of these members. False: nobody reads on. */
#define ADMIN_ROW(call, ...) admin_row(call, JSON_LIST(__VA_ARGS__))
bool admin_row(struct admin_call *call, const struct json_member *members);
/* The same for a row that JSON_BEGIN() has opened on call->out. */
bool admin_end_row(struct admin_call *call, struct json *row);
/* Sends the rows so far, where the answer takes long. False: nobody reads on.
 */
bool admin_send_rows(struct admin_call *call);
/* Writes an answer of any length, a part in each turn, and no faster than it is
 * read. row: writes the next row, or nothing and gives false: there are no
 * more. Then, or when the reader is gone, end frees what the verb holds, and
 * ends with admin_done(), admin_fail() or admin_continue(). */
void admin_rows(struct admin_call *call, bool (*row)(struct admin_call *call),
                void (*end)(struct admin_call *call));
/* Sends what was written, and calls next in a later turn, when that was read or
 * the reader is gone. */
void admin_continue(struct admin_call *call,
                    void (*next)(struct admin_call *call));
/* Each frees the call. */
void admin_done(struct admin_call *call);
void admin_fail(struct admin_call *call, const char *format, ...)
    PRINTF_LIKE(2, 3);

#endif
