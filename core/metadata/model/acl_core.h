/* acl_core.h - one ACL, with Kafka's numbers and our words for its parts.
 *
 * The numbers are those of Kafka's protocol, and commands store them.
 * Pure; any thread. */
#ifndef AUTH_ACL_CORE_H
#define AUTH_ACL_CORE_H

#include "base/arena.h"
#include "base/author.h"
#include "base/err.h"

/* In each of these enums, UNKNOWN is never valid, and ANY only in a filter. */
enum acl_resource {
    ACL_RESOURCE_UNKNOWN = 0,
    ACL_RESOURCE_ANY = 1,
    ACL_TOPIC = 2,
    ACL_GROUP = 3,
    ACL_CLUSTER = 4,
    ACL_TRANSACTIONAL_ID = 5,
    ACL_DELEGATION_TOKEN = 6, /* stored for Kafka's tools, without effect */
    ACL_USER = 7,             /* the same */
};

enum acl_pattern {
    ACL_PATTERN_UNKNOWN = 0,
    ACL_PATTERN_ANY = 1,
    ACL_PATTERN_MATCH = 2, /* in a filter: all ACLs that apply to the name */
    ACL_LITERAL = 3,       /* the name "*" stands for all names */
    ACL_PREFIXED = 4,
};

enum acl_operation {
    ACL_OPERATION_UNKNOWN = 0,
    ACL_OPERATION_ANY = 1,
    ACL_ALL = 2,
    ACL_READ = 3,
    ACL_WRITE = 4,
    ACL_CREATE = 5,
    ACL_DELETE = 6,
    ACL_ALTER = 7,
    ACL_DESCRIBE = 8,
    ACL_CLUSTER_ACTION = 9,
    ACL_DESCRIBE_CONFIGS = 10,
    ACL_ALTER_CONFIGS = 11,
    ACL_IDEMPOTENT_WRITE = 12,
    ACL_CREATE_TOKENS = 13,
    ACL_DESCRIBE_TOKENS = 14,
    ACL_TWO_PHASE_COMMIT = 15,
};

enum acl_permission {
    ACL_PERMISSION_UNKNOWN = 0,
    ACL_PERMISSION_ANY = 1,
    ACL_DENY = 2,
    ACL_ALLOW = 3,
};

/* The name of the only resource of the type ACL_CLUSTER. */
#define ACL_CLUSTER_NAME "kafka-cluster"

enum {
    ACL_TEXT_BYTES_MAX = 1024, /* of a name, a principal, a role or a host */
    ACL_ADDRESS_BYTES = 16,    /* IPv4 addresses are mapped: ::ffff:10.0.0.7 */
};

/* Where a stored ACL, user, role, superuser, quota or mode came from. */
struct auth_origin {
    struct author by;
    int64_t at_ms;
    /* It is written in a config file, so `apply` removes it when it has left
     * the file. */
    bool is_declared;
};

/* The addresses that the host of an ACL stands for. */
struct acl_network {
    uint8_t address[ACL_ADDRESS_BYTES];
    int16_t bits; /* that must be equal; 0: all addresses; -1: none */
};

/* The first seven fields identify an ACL. */
struct acl {
    enum acl_resource resource;
    enum acl_pattern pattern;
    struct str name;
    struct str principal; /* "User:shop", "User:*", "Role:eu" */
    struct str host;      /* "*", "10.0.0.7", "10.0.0.0/8", "fd00::/8" */
    enum acl_operation operation;
    enum acl_permission permission;
    struct acl_network network; /* only a stored ACL has these two */
    struct auth_origin origin;
};

/* Our words: "transactional_id", "prefixed", "describe_configs", "deny". An
 * unknown number gives "unknown". */
const char *acl_resource_name(enum acl_resource resource);
const char *acl_pattern_name(enum acl_pattern pattern);
const char *acl_operation_name(enum acl_operation operation);
const char *acl_permission_name(enum acl_permission permission);
/* The reverse. Any other word gives the enum's UNKNOWN. */
enum acl_resource acl_resource_of(struct str word);
enum acl_pattern acl_pattern_of(struct str word);
enum acl_operation acl_operation_of(struct str word);
enum acl_permission acl_permission_of(struct str word);

/* Sets pattern and name from our notation: "orders*" is a prefix; "orders" and
 * "*" are literal. The name is a slice of text. */
void acl_set_name(struct acl *acl, struct str text);
/* The name in that notation. */
struct str acl_name_text(const struct acl *acl, struct arena *arena);
/* For people: allow User:shop write on topic "orders*" from 10.0.0.0/8. */
struct str acl_text(const struct acl *acl, struct arena *arena);

/* Reads "*", an address or a network. False for any other text, such as a host
 * name: Kafka stores it, and it matches no client. */
bool acl_network_parse(struct str host, struct acl_network *out);
bool acl_network_has(const struct acl_network *network,
                     const uint8_t address[ACL_ADDRESS_BYTES]);

/* Whether the ACL can be stored. Errors: ERR_INVALID_REQUEST. */
MUST_USE enum err acl_check(const struct acl *acl, struct why *why);
/* Whether a name can be stored. what: "the role". Errors: ERR_INVALID_REQUEST.
 */
MUST_USE enum err acl_check_text(const char *what, struct str text,
                                 struct why *why);
/* Whether the text is TYPE:NAME. Errors: ERR_INVALID_REQUEST. */
MUST_USE enum err acl_check_principal(struct str principal, struct why *why);
/* Orders by the seven fields, in their order; texts by str_cmp(). */
int acl_cmp(const struct acl *a, const struct acl *b);
/* Kafka's filter of DescribeAcls and DeleteAcls: null texts and ANY match
 * everything. */
bool acl_matches(const struct acl *acl, const struct acl *filter);

#endif
