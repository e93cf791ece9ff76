/* authorize.c - asks the authorizer, and reports its denials.
 *
 * Each loop remembers which topics its connections were allowed, until the
 * stored facts change. So the cost of Produce and Fetch does not depend on the
 * number of ACLs. Denials are never remembered: each one is reported. */
#include "server/api/authorize.h"

#include "server/api/lookup.h"
#include "server/api/session.h"
#include "security/audit/audit.h"
#include "base/crc32c.h"
#include "base/mem.h"
#include "base/must.h"
#include "io/net/conn_login.h"

enum {
    GRANTS_COUNT = 2048, /* of one loop; a newer grant replaces an older one */
    LOGGED_COUNT = 256,
    LOG_AGAIN_MS = 60000, /* for a denial that is repeated */
    LOG_LINES_A_SECOND = 10,
};

/* A connection may send requests of this key for the topic. */
struct authorize_grant {
    uint64_t conn_id;
    uint64_t epoch; /* valid while it is the loop's */
    int16_t key;
    bool by_id;
    uint8_t topic_bytes;
    char topic[TOPIC_NAME_BYTES_MAX]; /* its name or its id */
};

struct authorize_logged {
    uint64_t hash; /* of principal and access */
    int64_t until_ms;
};

struct authorize_loop {
    struct authorize_grant *grants; /* NULL until the first check */
    uint64_t epoch;
    int64_t version; /* of the auth that gave the grants */
    struct authorizer_memo writers;
    struct authorize_logged logged[LOGGED_COUNT];
    struct trace_gate gate;
};

struct authorize_loop *authorize_open(void)
{
    struct authorize_loop *loop = MEM_NEW(struct authorize_loop);

    loop->epoch = 1;
    return loop;
}

void authorize_free(struct authorize_loop *loop)
{
    map_fini(&loop->writers.answers);
    mem_free(loop->grants);
    mem_free(loop);
}

static struct authorize_loop *authorize_loop_of(const struct api_request *r)
{
    return r->api->authorize[loop_index(conn_loop(r->request->conn))];
}

void authorize_forget(const struct api_request *r)
{
    authorize_loop_of(r)->epoch++;
}

const struct auth *authorize_auth(const struct api_request *r)
{
    return controller_image(r->api->options.controller)->auth;
}

static bool authorize_is_off(const struct auth *auth)
{
    return auth->mode <= AUTH_MODE_OFF;
}

static bool authorize_is_enforced(const struct api_request *r,
                                  const struct auth *auth)
{
    return auth->mode == AUTH_MODE_ENFORCE ||
           (auth->mode == AUTH_MODE_AUDIT && r->rights->is_always_enforced);
}

/* --- denials --- */

static enum err authorize_err(enum acl_resource resource)
{
    switch (resource) {
    case ACL_TOPIC:
        return ERR_TOPIC_AUTHORIZATION_FAILED;
    case ACL_GROUP:
        return ERR_GROUP_AUTHORIZATION_FAILED;
    case ACL_TRANSACTIONAL_ID:
        return ERR_TRANSACTIONAL_ID_AUTHORIZATION_FAILED;
    default:
        return ERR_CLUSTER_AUTHORIZATION_FAILED;
    }
}

static const char *authorize_request_name(const struct api_request *r)
{
    const struct api_info *info = api_find(r->key);

    return info == NULL ? "a command" : info->name;
}

/* Clients retry without end, so equal denials share a line for a minute. */
static void authorize_log(const struct api_request *r,
                          const struct access *access,
                          const struct verdict *verdict, bool is_enforced)
{
    const struct conn *conn = r->request->conn;
    struct authorize_loop *loop = authorize_loop_of(r);
    struct str principal = api_principal(r)->name;
    int64_t now_ms = env_now_ms(loop_env(conn_loop(conn)));
    uint64_t hash = map_hash(principal) * 31 + map_hash(access->name) +
                    ((uint64_t)access->operation << 4) +
                    ((uint64_t)access->resource << 1) + is_enforced;
    struct authorize_logged *logged = &loop->logged[hash % LOGGED_COUNT];
    struct arena arena = {0};
    uint32_t held;

    if ((logged->hash == hash && now_ms < logged->until_ms) ||
        !trace_gate_pass(&loop->gate, now_ms, LOG_LINES_A_SECOND, &held)) {
        return;
    }
    *logged = (struct authorize_logged){hash, now_ms + LOG_AGAIN_MS};
    trace(is_enforced ? TRACE_WARN : TRACE_INFO, "%s %s of %.*s from %s: %s%s",
          is_enforced ? "denied" : "audit mode: would deny",
          authorize_request_name(r), STR_ARG(principal), conn_peer(conn),
          verdict_text(verdict, access, &arena).ptr,
          held == 0 ? ""
                    : arena_printf(&arena,
                                   " (%u other denials were not logged)", held)
                          .ptr);
    arena_reset(&arena);
}

static void authorize_audit(const struct api_request *r,
                            const struct access *access,
                            const struct verdict *verdict, bool is_enforced)
{
    char room[AUDIT_TEXT_BYTES_MAX];
    struct arena arena = {0};

    arena_lend(&arena, room, sizeof(room));
    audit_record(
        controller_audit(r->api->options.controller),
        &(struct audit_event){
            .kind = is_enforced ? AUDIT_DENIED : AUDIT_WOULD_DENY,
            .principal = api_principal(r)->name,
            .address = str_of(conn_peer(r->request->conn)),
            .client_id = r->client_id,
            .request = str_of(authorize_request_name(r)),
            .operation = str_of(acl_operation_name(access->operation)),
            .resource_type = str_of(acl_resource_name(access->resource)),
            .resource = access->name,
            .reason = verdict_text(verdict, access, &arena)});
    arena_reset(&arena);
}

/* Every denial of a request passes here, also one that the mode "audit" lets
 * through. */
static enum err authorize_deny(const struct api_request *r,
                               const struct auth *auth,
                               const struct access *access,
                               const struct verdict *verdict)
{
    bool is_enforced = authorize_is_enforced(r, auth);

    counter_add(is_enforced ? &r->counts->denied : &r->counts->would_deny, 1);
    authorize_log(r, access, verdict, is_enforced);
    authorize_audit(r, access, verdict, is_enforced);
    return is_enforced ? authorize_err(access->resource) : ERR_NONE;
}

/* --- decisions --- */

/* or_cluster: an operation on the cluster that is as good; may be UNKNOWN. */
static struct verdict authorize_decide(const struct api_request *r,
                                       const struct auth *auth,
                                       const struct access *access,
                                       enum acl_operation or_cluster)
{
    const struct principal *principal = api_principal(r);

    if (or_cluster != ACL_OPERATION_UNKNOWN) {
        struct access instead = access_to_cluster(or_cluster);
        struct verdict verdict = authorizer_decide(auth, principal, &instead);

        if (verdict.is_allowed) {
            return verdict;
        }
    }
    return authorizer_decide(auth, principal, access);
}

static enum err authorize_check(struct api_request *r,
                                const struct access *access,
                                enum acl_operation or_cluster, struct str *text)
{
    const struct auth *auth = authorize_auth(r);
    struct verdict verdict;
    enum err err;

    if (authorize_is_off(auth)) {
        return ERR_NONE;
    }
    verdict = authorize_decide(r, auth, access, or_cluster);
    if (verdict.is_allowed) {
        return ERR_NONE;
    }
    err = authorize_deny(r, auth, access, &verdict);
    if (err != ERR_NONE && text != NULL) {
        *text = access_denied_text(api_principal(r), access, r->arena);
    }
    return err;
}

/* The access that the request's row declares for a resource. */
static struct access authorize_declared(const struct api_request *r,
                                        enum acl_resource resource,
                                        struct str name)
{
    const struct api_rights *rights = r->rights;
    enum acl_operation operation = resource == ACL_TOPIC   ? rights->topic
                                   : resource == ACL_GROUP ? rights->group
                                   : resource == ACL_CLUSTER
                                       ? rights->cluster
                                       : rights->transactional_id;

    must(operation != ACL_OPERATION_UNKNOWN);
    return (struct access){operation, resource,
                           str_is_null(name) ? STR_LIT("") : name};
}

enum err authorize(struct api_request *r, enum acl_resource resource,
                   struct str name, struct str *text)
{
    struct access access = authorize_declared(r, resource, name);

    return authorize_check(r, &access, r->rights->or_cluster, text);
}

enum err authorize_cluster(struct api_request *r, struct str *text)
{
    return authorize(r, ACL_CLUSTER, STR_LIT(ACL_CLUSTER_NAME), text);
}

enum err authorize_security(struct api_request *r, struct str *text)
{
    if (!authorize_is_off(authorize_auth(r))) {
        return authorize_cluster(r, text);
    }
    if (text != NULL) {
        *text = STR_LIT("No Authorizer is configured: security.mode is "
                        "\"off\". `tidemark serve --secure` turns it on");
    }
    return ERR_SECURITY_DISABLED;
}

enum err authorize_idempotence(struct api_request *r)
{
    const struct auth *auth = authorize_auth(r);

    return authorize_is_off(auth) ||
                   authorizer_may_write_any(&authorize_loop_of(r)->writers,
                                            auth, api_principal(r))
               ? ERR_NONE
               : authorize_cluster(r, NULL);
}

enum err authorize_creation(struct api_request *r, struct str topic)
{
    return authorize_check(r, &(struct access){ACL_CREATE, ACL_TOPIC, topic},
                           ACL_CREATE, NULL);
}

enum err authorize_letters(struct api_request *r, struct str topic,
                           bool may_copy, struct str *text)
{
    struct access alter = access_to_cluster(ACL_ALTER);
    struct access write = {ACL_WRITE, ACL_TOPIC, topic};

    if (may_copy && authorize_check(r, &alter, ACL_OPERATION_UNKNOWN, text)) {
        *text = arena_printf(r->arena, "%.*s, unless the request sets %s=false",
                             STR_ARG(*text), QUEUE_COPIES_RECORD);
        return ERR_CLUSTER_AUTHORIZATION_FAILED;
    }
    return topic.len == 0
               ? ERR_NONE
               : authorize_check(r, &write, ACL_OPERATION_UNKNOWN, text);
}

enum err authorize_deletion(struct api_request *r, struct str topic,
                            struct str *text)
{
    enum err err = authorize(r, ACL_TOPIC, topic, text);

    return err ? err
               : authorize_check(
                     r, &(struct access){ACL_DESCRIBE, ACL_TOPIC, topic},
                     ACL_DELETE, text);
}

/* --- topics --- */

/* The name or the id, as the request has it. The name that belongs to an id
 * never changes, so a grant needs no lookup. */
static struct str authorize_topic_key(const struct lookup_topic *named)
{
    return named->by_id ? str_sub(named->id.bytes, sizeof(named->id.bytes))
                        : named->name;
}

/* The place where the grant is, or would be. */
static struct authorize_grant *authorize_find_grant(struct authorize_loop *loop,
                                                    const struct api_request *r,
                                                    struct str topic)
{
    uint64_t place = crc32c(0, topic.ptr, topic.len) +
                     conn_id(r->request->conn) * 2654435761U + (uint64_t)r->key;

    if (loop->grants == NULL) {
        loop->grants = mem_zalloc(GRANTS_COUNT * sizeof(*loop->grants));
    }
    return &loop->grants[place % GRANTS_COUNT];
}

/* Has the id in place of a name that the client may not know. */
static struct str authorize_topic_text(const struct api_request *r,
                                       const struct lookup_topic *named,
                                       struct access access)
{
    char id[UUID_TEXT_BYTES];

    if (named->by_id &&
        !authorize_permits(r, ACL_DESCRIBE, ACL_TOPIC, access.name)) {
        uuid_text(named->id, id);
        access.name = str_of(id);
    }
    return access_denied_text(api_principal(r), &access, r->arena);
}

/* is_granted: an ACL allows it, and not only the mode "audit". */
static enum err authorize_decide_topic(struct api_request *r,
                                       const struct auth *auth,
                                       const struct lookup_topic *named,
                                       struct str *text, bool *is_granted)
{
    const struct topic *topic = named->by_id ? lookup_topic(r, named) : NULL;
    struct access access = authorize_declared(
        r, ACL_TOPIC, topic != NULL ? topic->name : named->name);
    struct verdict verdict;
    enum err err;

    /* The handler's own lookup may see a newer image that has the id. */
    if (named->by_id && topic == NULL) {
        return ERR_UNKNOWN_TOPIC_ID;
    }
    verdict = authorize_decide(r, auth, &access, r->rights->or_cluster);
    *is_granted = verdict.is_allowed;
    err = verdict.is_allowed ? ERR_NONE
                             : authorize_deny(r, auth, &access, &verdict);
    if (err != ERR_NONE && text != NULL) {
        *text = authorize_topic_text(r, named, access);
    }
    return err;
}

enum err authorize_topic(struct api_request *r,
                         const struct lookup_topic *named, struct str *text)
{
    const struct auth *auth = authorize_auth(r);
    struct str topic = authorize_topic_key(named);
    struct authorize_grant *grant;
    struct authorize_loop *loop;
    bool is_granted = false;
    enum err err;

    if (authorize_is_off(auth)) {
        return ERR_NONE;
    }
    if (topic.len == 0 || topic.len > sizeof(grant->topic)) {
        return authorize(r, ACL_TOPIC, topic, text);
    }
    loop = authorize_loop_of(r);
    if (loop->version != auth->version) {
        loop->version = auth->version;
        loop->epoch++;
    }
    grant = authorize_find_grant(loop, r, topic);
    if (grant->epoch == loop->epoch &&
        grant->conn_id == conn_id(r->request->conn) && grant->key == r->key &&
        grant->by_id == named->by_id &&
        str_eq(str_sub(grant->topic, grant->topic_bytes), topic)) {
        return ERR_NONE;
    }
    err = authorize_decide_topic(r, auth, named, text, &is_granted);
    if (is_granted) {
        *grant = (struct authorize_grant){.conn_id = conn_id(r->request->conn),
                                          .epoch = loop->epoch,
                                          .key = r->key,
                                          .by_id = named->by_id,
                                          .topic_bytes = (uint8_t)topic.len};
        memcpy(grant->topic, topic.ptr, topic.len);
    }
    return err;
}

/* --- questions without a report --- */

bool authorize_lists(const struct api_request *r, enum acl_resource resource,
                     struct str name)
{
    const struct auth *auth = authorize_auth(r);
    struct access access = authorize_declared(r, resource, name);

    return !authorize_is_enforced(r, auth) ||
           authorize_decide(r, auth, &access, r->rights->or_cluster).is_allowed;
}

bool authorize_permits(const struct api_request *r,
                       enum acl_operation operation, enum acl_resource resource,
                       struct str name)
{
    const struct auth *auth = authorize_auth(r);

    return !authorize_is_enforced(r, auth) ||
           authorizer_decide(auth, api_principal(r),
                             &(struct access){operation, resource, name})
               .is_allowed;
}

int32_t authorize_operations(const struct api_request *r,
                             enum acl_resource resource, struct str name)
{
    /* The operations that Kafka knows for each type, as bits. */
    enum { OF_TOPIC = 0x0DF8, OF_GROUP = 0x0D48, OF_CLUSTER = 0x1FA0 };
    int32_t bits = resource == ACL_TOPIC   ? OF_TOPIC
                   : resource == ACL_GROUP ? OF_GROUP
                                           : OF_CLUSTER;

    if (!authorize_is_enforced(r, authorize_auth(r))) {
        return bits;
    }
    if (resource == ACL_CLUSTER &&
        !authorize_permits(r, ACL_DESCRIBE, resource, name)) {
        return 0;
    }
    for (enum acl_operation i = ACL_READ; i <= ACL_IDEMPOTENT_WRITE; i++) {
        if ((bits & (1 << i)) != 0 &&
            !authorize_permits(r, i, resource, name)) {
            bits &= ~(1 << i);
        }
    }
    return bits;
}
