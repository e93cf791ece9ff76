/* acl_suggest_verb.c - `tidemark acl suggest`: the ACLs that the recorded
 * traffic needs, as Lua.
 *
 * Each suggestion joins a copy of today's ACLs. So a denial that an earlier
 * suggestion mends, such as describe after write, gives no line of its own. */
#include "tools/security/security_commands.h"

#include "base/jsonwrite.h"
#include "tools/security/denials.h"
#include "tools/plan/literal.h"

#include <stdlib.h>

struct suggestion {
    struct str principal;
    struct access access;
    enum audit_kind kind;
};

struct suggestions {
    struct denials denials;
    struct suggestion *items;
    size_t count;
    size_t forbidden; /* denials by an ACL */
    size_t unnamed;   /* denials that no line can name */
    bool has_dropped; /* a flood has left a row without details */
};

/* Other rights include these. */
static bool suggest_is_implied(enum acl_operation operation)
{
    return operation == ACL_DESCRIBE || operation == ACL_DESCRIBE_CONFIGS ||
           operation == ACL_IDEMPOTENT_WRITE;
}

static void suggest_for(struct suggestions *all,
                        const struct audit_event *event)
{
    struct auth *auth = all->denials.auth;
    struct access access = denial_access(event);
    struct principal principal = {.name = event->principal,
                                  .address =
                                      principal_parse_address(event->address)};
    struct verdict verdict = denial_decide(auth, event);

    if (str_eq(event->reason, STR_LIT(AUDIT_DROPPED))) {
        all->has_dropped = true;
        return;
    }
    if (verdict.is_allowed ||
        (access.operation == ACL_IDEMPOTENT_WRITE &&
         authorizer_allows_any(auth, &principal, ACL_WRITE, ACL_TOPIC))) {
        return;
    }
    if (verdict.reason == VERDICT_DENIED) {
        all->forbidden++;
    } else if (access.operation == ACL_OPERATION_UNKNOWN ||
               !denial_has_plain_names(event)) {
        all->unnamed++;
    } else {
        auth_put(auth, AUTH_ACLS,
                 &(struct acl){.resource = access.resource,
                               .pattern = ACL_LITERAL,
                               .name = access.name,
                               .principal = event->principal,
                               .host = STR_LIT("*"),
                               .operation = access.operation,
                               .permission = ACL_ALLOW});
        all->items[all->count++] =
            (struct suggestion){event->principal, access, event->kind};
    }
}

static void suggest_for_kind(struct suggestions *all, enum audit_kind kind)
{
    for (int pass = 0; pass < 2; pass++) {
        for (size_t i = 0; i < all->denials.count; i++) {
            const struct audit_event *event = &all->denials.items[i];

            if (event->kind == kind &&
                suggest_is_implied(denial_access(event).operation) ==
                    (pass == 1)) {
                suggest_for(all, event);
            }
        }
    }
}

/* Equal for the suggestions that share a line. */
static int suggest_compare_lines(const struct suggestion *a,
                                 const struct suggestion *b)
{
    int order = (a->kind == AUDIT_DENIED) - (b->kind == AUDIT_DENIED);

    order = order ? order : str_cmp(a->principal, b->principal);
    order = order ? order : (int)a->access.resource - (int)b->access.resource;
    return order ? order : str_cmp(a->access.name, b->access.name);
}

static int suggest_compare(const void *one, const void *other)
{
    const struct suggestion *a = one;
    const struct suggestion *b = other;
    int order = suggest_compare_lines(a, b);

    return order ? order : (int)a->access.operation - (int)b->access.operation;
}

static void suggest_print_json(const struct suggestion *first, size_t count)
{
    struct json row = JSON_BEGIN(
        stdout, JSON_TEXT("principal", first->principal),
        JSON_WORD("resource_type", acl_resource_name(first->access.resource)),
        JSON_TEXT("resource", first->access.name),
        JSON_WORD("event", audit_kind_name(first->kind)));
    struct json allow = jsonwrite_array(&row, "allow");

    for (size_t i = 0; i < count; i++) {
        JSON_ADD(&allow, JSON_WORD(NULL, acl_operation_name(
                                             first[i].access.operation)));
    }
    jsonwrite_end(&allow);
    jsonwrite_end_row(&row);
}

/* before: the suggestion of the last line; NULL for the first line. */
static void suggest_print_lua(const struct suggestion *first, size_t count,
                              const struct suggestion *before)
{
    bool was_denied = first->kind == AUDIT_DENIED;
    const struct str anonymous = STR_LIT(PRINCIPAL_ANONYMOUS);

    if (was_denied && (before == NULL || before->kind != AUDIT_DENIED)) {
        puts("  -- These requests were refused. Remove the dashes to allow "
             "them.");
    } else if (!was_denied && str_eq(first->principal, anonymous) &&
               (before == NULL || !str_eq(before->principal, anonymous))) {
        puts("  -- " PRINCIPAL_ANONYMOUS " is every client without a login. "
             "Drop its lines if all have moved.");
    }
    printf("  %s{ principal = ", was_denied ? "-- " : "");
    literal_text(stdout, first->principal);
    printf(", %s = ", acl_resource_name(first->access.resource));
    if (first->access.resource == ACL_CLUSTER) {
        fputs("true", stdout);
    } else {
        literal_text(stdout, first->access.name);
    }
    fputs(", allow = { ", stdout);
    for (size_t i = 0; i < count; i++) {
        printf("%s\"%s\"", i == 0 ? "" : ", ",
               acl_operation_name(first[i].access.operation));
    }
    puts(" } },");
}

static void suggest_print(const struct suggestions *all, bool is_json)
{
    size_t end;

    for (size_t i = 0; i < all->count; i = end) {
        const struct suggestion *first = &all->items[i];

        end = i + 1;
        while (end < all->count &&
               suggest_compare_lines(first, &all->items[end]) == 0) {
            end++;
        }
        if (is_json) {
            suggest_print_json(first, end - i);
        } else {
            suggest_print_lua(first, end - i, i == 0 ? NULL : first - 1);
        }
    }
}

static void suggest_warn(const struct suggestions *all,
                         const struct security_client *job)
{
    fflush(stdout);
    if (all->forbidden > 0) {
        print_warning("an ACL denies some recorded requests, so they have no "
                      "line: see `tidemark acl why`");
    }
    if (all->unnamed > 0) {
        print_warning(
            "some recorded requests have no line, because they need a "
            "superuser, or no ACL can have exactly their names: see "
            "`tidemark acl why`");
    }
    if (all->has_dropped) {
        print_warning("there were too many different requests to record all: "
                      "apply these lines, then ask again later with --since");
    }
    if (cli_is_ok(&job->cli) && job->mode == AUTH_MODE_OFF) {
        print_warning("security.mode is \"off\", so nothing is recorded: set "
                      "it to \"audit\"");
    }
}

int acl_verb_suggest(const struct args *args)
{
    struct security_client job = {.cli.args = args};
    struct suggestions all = {.denials = denials_read(&job, NULL, false)};

    all.items = arena_array(args->arena, all.denials.count, sizeof(*all.items));
    suggest_for_kind(&all, AUDIT_WOULD_DENY);
    suggest_for_kind(&all, AUDIT_DENIED);
    qsort(all.items, all.count, sizeof(*all.items), suggest_compare);
    if (security_client_prints_text(&job)) {
        puts("-- For the table security of config.lua. Add the lines to the "
             "acls that it has.\n"
             "acls = {");
        suggest_print(&all, false);
        puts("},");
    } else {
        suggest_print(&all, true);
    }
    suggest_warn(&all, &job);
    auth_unref(all.denials.auth);
    return cli_end(&job.cli);
}
