/* denials.c - see denials.h. */
#include "tools/security/denials.h"

#include "metadata/model/auth_json.h"
#include "base/escape.h"
#include "base/jsonwrite.h"
#include "base/map.h"
#include "base/units.h"
#include "wire/writer.h"

#include <stdlib.h>
#include <time.h>

static int64_t denials_read_since(struct security_client *job,
                                  const char *fallback)
{
    const char *given = args_value(job->cli.args, "since");
    const char *text = given != NULL ? given : fallback;
    struct timespec now;
    int64_t ms = 0;

    if (text == NULL) {
        return 0;
    }
    if (!units_duration(str_of(text), &ms) || ms <= 0) {
        cli_misuse(&job->cli,
                   "--since: expected a duration, such as 2h, got \"%s\"",
                   text);
    }
    clock_gettime(CLOCK_REALTIME, &now);
    return (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000 - MAX(ms, 0);
}

static void denials_ask(struct security_client *job, enum audit_kind kind,
                        struct str principal, int64_t since_ms)
{
    (void)security_client_ask(
        job,
        JSON_PRINT(job->cli.args->arena, JSON_WORD("verb", "live.audit"),
                   JSON_WORD("event", audit_kind_name(kind)),
                   JSON_NUMBER("since", since_ms), JSON_BOOL("merge", true),
                   JSON_TEXT("principal", principal)));
}

static struct audit_event denials_read_row(const struct jsontree *row)
{
    struct audit_event event = {
        .kind = audit_kind_of(jsontree_member(row, "event")->text),
        .at_ms = jsontree_number(row, "at"),
        .count = jsontree_number(row, "count")};

    for (enum audit_field i = 0; i < AUDIT_FIELDS; i++) {
        struct str text = jsontree_member(row, audit_field_name(i))->text;

        event.fields[i] =
            str_is_null(text) || i == AUDIT_CLIENT_ID ? STR_LIT("") : text;
    }
    return event;
}

static int denials_compare_texts(const void *one, const void *other)
{
    const struct audit_event *a = one;
    const struct audit_event *b = other;
    int order = (int)a->kind - (int)b->kind;

    for (int i = 0; i < AUDIT_FIELDS && order == 0; i++) {
        order = str_cmp(a->fields[i], b->fields[i]);
    }
    return order;
}

static int denials_compare_times(const void *one, const void *other)
{
    const struct audit_event *a = one;
    const struct audit_event *b = other;

    return a->at_ms == b->at_ms  ? denials_compare_texts(a, b)
           : a->at_ms < b->at_ms ? -1
                                 : 1;
}

/* Brokers merge only the rows of one page. take_arg: a map. */
static void denials_take(struct security_client *job,
                         const struct jsontree *row)
{
    struct audit_event event = denials_read_row(row);
    struct arena *arena = job->cli.args->arena;
    struct arena scratch = {0};
    struct audit_event *kept;
    struct writer key;

    writer_init(&key, &scratch, 256);
    writer_i32(&key, (int32_t)event.kind);
    for (int i = 0; i < AUDIT_FIELDS; i++) {
        writer_bytes(&key, false, false, event.fields[i]);
    }
    kept = map_find(job->take_arg, writer_output(&key));
    if (kept == NULL) {
        kept = ARENA_NEW(arena, struct audit_event);
        kept->kind = event.kind;
        for (int i = 0; i < AUDIT_FIELDS; i++) {
            kept->fields[i] = arena_str(arena, event.fields[i]);
        }
        map_put(job->take_arg, writer_output(&key), kept);
    }
    kept->count += event.count;
    kept->at_ms = MAX(kept->at_ms, event.at_ms);
    arena_reset(&scratch);
}

/* user.list names a role that is a superuser as "Role:NAME". */
static void denials_add_user(struct auth *auth, const struct jsontree *row,
                             struct arena *arena)
{
    struct auth_change change = {.kind = AUTH_ADD_ROLE,
                                 .name = jsontree_member(row, "user")->text};

    for (const struct jsontree *at = jsontree_member(row, "roles")->first;
         at != NULL; at = at->next) {
        change.role = at->text;
        (void)!auth_apply(auth, &change, NULL, NULL);
    }
    if (jsontree_member(row, "superuser")->whole != 0) {
        bool is_role =
            change.name.len > 5 && memcmp(change.name.ptr, "Role:", 5) == 0;
        struct auth_superuser superuser = {
            .principal = arena_printf(
                arena, "%s%.*s", is_role ? "" : "User:", STR_ARG(change.name))};

        auth_put(auth, AUTH_SUPERUSERS, &superuser);
    }
}

static struct auth *denials_read_rights(struct security_client *job)
{
    struct auth *auth = auth_new();
    const struct security_row *row;

    for (row = security_client_list(job, "user.list", NULL, STR_NULL);
         row != NULL; row = row->next) {
        denials_add_user(auth, row->tree, job->cli.args->arena);
    }
    for (row = security_client_list(job, "acl.list", NULL, STR_NULL);
         row != NULL; row = row->next) {
        struct acl acl = auth_json_read_acl(row->tree);

        acl.origin.by.file =
            security_row_place(row->tree, job->cli.args->arena);
        auth_put(auth, AUTH_ACLS, &acl);
    }
    return auth;
}

/* A broker that is down may have the only rows about a client. */
static void denials_warn_absent(struct security_client *job)
{
    for (const struct security_row *row =
             security_client_list(job, "cluster.quorum", NULL, STR_NULL);
         row != NULL; row = row->next) {
        const struct jsontree *reachable =
            jsontree_member(row->tree, "reachable");

        if (reachable->kind == JSONTREE_BOOL && reachable->whole == 0) {
            print_warning(
                arena_printf(
                    job->cli.args->arena,
                    "broker %lld is not reachable, so its rows are missing",
                    (long long)jsontree_number(row->tree, "id"))
                    .ptr);
        }
    }
}

struct denials denials_read(struct security_client *job, const char *since,
                            bool has_logins)
{
    const struct args *args = job->cli.args;
    struct str principal =
        args->operand_count > 0
            ? security_client_principal(job, args->operands[0])
            : STR_NULL;
    int64_t since_ms = denials_read_since(job, since);
    struct denials denials = {0};
    struct map merged = {0};
    struct str key;
    void *event;

    job->take = denials_take;
    job->take_arg = &merged;
    for (enum audit_kind kind = has_logins ? AUDIT_LOGIN_FAILED : AUDIT_DENIED;
         kind <= AUDIT_WOULD_DENY; kind++) {
        denials_ask(job, kind, principal, since_ms);
    }
    job->take = NULL;
    job->take_arg = NULL;
    denials.auth = denials_read_rights(job);
    denials_warn_absent(job);
    denials.items =
        arena_array(args->arena, map_count(&merged), sizeof(*denials.items));
    for (size_t at = 0;
         cli_is_ok(&job->cli) && map_next(&merged, &at, &key, &event);) {
        denials.items[denials.count++] = *(struct audit_event *)event;
    }
    map_fini(&merged);
    qsort(denials.items, denials.count, sizeof(*denials.items),
          denials_compare_times);
    return denials;
}

struct access denial_access(const struct audit_event *event)
{
    return (struct access){acl_operation_of(event->operation),
                           acl_resource_of(event->resource_type),
                           event->resource};
}

struct verdict denial_decide(const struct auth *auth,
                             const struct audit_event *event)
{
    struct principal principal = {.name = event->principal,
                                  .address =
                                      principal_parse_address(event->address)};
    struct access access = denial_access(event);

    return authorizer_decide(auth, &principal, &access);
}

/* The log has cut longer names, and JSON has replaced bytes that are not UTF-8.
 */
static bool denial_is_plain(struct str name)
{
    return name.len > 0 && name.len < ACL_TEXT_BYTES_MAX &&
           escape_safe_bytes(name) == name.len &&
           memchr(name.ptr, '*', name.len) == NULL &&
           memmem(name.ptr, name.len, "\xef\xbf\xbd", 3) == NULL;
}

bool denial_has_plain_names(const struct audit_event *event)
{
    return denial_is_plain(event->principal) &&
           denial_is_plain(event->resource);
}
