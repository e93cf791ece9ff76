/* acl_why_verb.c - `tidemark acl why`: recent denials, each with its remedy. */
#include "tools/security/security_commands.h"

#include "base/jsonwrite.h"
#include "base/shell_word.h"
#include "tools/security/denials.h"

#include <time.h>

enum { WHY_LINES_MAX = 50, WHY_DAY_SECONDS = 86400 };

/* The operands and options of `acl allow` or `acl remove` for this ACL. */
static const char *why_command(const char *verb, const struct acl *acl,
                               struct arena *arena)
{
    struct str principal = shell_word(arena, acl->principal, "PRINCIPAL");
    struct str name = shell_word(arena, acl_name_text(acl, arena), "NAME");
    const char *option = acl->resource == ACL_TRANSACTIONAL_ID
                             ? "transactional-id"
                             : acl_resource_name(acl->resource);
    const char *between =
        acl->resource == ACL_CLUSTER ? ""
        : name.ptr[0] == '-' || (name.ptr[0] == '\'' && name.ptr[1] == '-')
            ? "="
            : " ";

    return arena_printf(arena, "tidemark acl %s %s %s --%s%s%s", verb,
                        principal.ptr, acl_operation_name(acl->operation),
                        option, between,
                        acl->resource == ACL_CLUSTER ? "" : name.ptr)
        .ptr;
}

static const char *why_remove_denial(const struct acl *denial,
                                     struct arena *arena)
{
    if (!str_is_null(denial->origin.by.file)) {
        return arena_printf(
                   arena, "remove the denial at %s, then run `tidemark apply`",
                   denial->origin.by.file.ptr)
            .ptr;
    }
    return arena_printf(arena, "%s --host %s --deny",
                        why_command("remove", denial, arena),
                        shell_word(arena, denial->host, "HOST").ptr)
        .ptr;
}

/* NULL: there is none. */
static const char *why_remedy(const struct auth *auth,
                              const struct audit_event *event,
                              struct arena *arena)
{
    struct access access = denial_access(event);
    struct acl wanted = {.resource = access.resource,
                         .pattern = ACL_LITERAL,
                         .name = access.name,
                         .principal = event->principal,
                         .operation = access.operation};
    struct verdict verdict;

    if (access.operation == ACL_OPERATION_UNKNOWN) {
        return NULL;
    }
    verdict = denial_decide(auth, event);
    if (verdict.is_allowed) {
        return "this is allowed now";
    }
    if (verdict.reason == VERDICT_DENIED) {
        return why_remove_denial(verdict.acl, arena);
    }
    return denial_has_plain_names(event) ? why_command("allow", &wanted, arena)
                                         : NULL;
}

/* Advice on a remedy that adds an ACL, or NULL. Clients stop at their first
 * denial, which is seldom the right that they need. */
static const char *why_hint(const struct audit_event *event, const char *remedy)
{
    struct access access = denial_access(event);

    if (remedy == NULL || strncmp(remedy, "tidemark acl allow", 18) != 0) {
        return NULL;
    }
    if (str_eq(event->principal, STR_LIT(PRINCIPAL_ANONYMOUS))) {
        return "for everybody without a login; or let the client log in (see "
               "`tidemark doctor`)";
    }
    if (access.operation == ACL_IDEMPOTENT_WRITE) {
        return "or write on any topic";
    }
    if (access.operation == ACL_ALTER && access.resource == ACL_CLUSTER) {
        return "only for administrators: it can then grant itself any right";
    }
    if (access.operation != ACL_DESCRIBE) {
        return NULL;
    }
    return access.resource == ACL_TOPIC
               ? "or write, for a producer; or read, for a consumer"
           : access.resource == ACL_GROUP ? "or read, for a consumer"
           : access.resource == ACL_TRANSACTIONAL_ID
               ? "or write, for a producer"
               : NULL;
}

/* In the machine's time zone, with the date unless it is today's. */
static void why_print_time(int64_t at_ms)
{
    time_t at = (time_t)(at_ms / 1000);
    time_t now = time(NULL);
    struct tm then = {0};
    struct tm today = {0};
    char text[PRINT_TIME_BYTES];

    localtime_r(&at, &then);
    localtime_r(&now, &today);
    if (then.tm_yday == today.tm_yday && now - at <= WHY_DAY_SECONDS) {
        strftime(text, sizeof(text), "%H:%M", &then);
    } else {
        strftime(text, sizeof(text), "%Y-%m-%d %H:%M", &then);
    }
    fputs(text, stdout);
}

static void why_print_part(const char *before, struct str text)
{
    if (text.len > 0) {
        fputs(before, stdout);
        print_field(stdout, text);
    }
}

static void why_print(const struct audit_event *event, const char *remedy,
                      bool names_principal)
{
    why_print_time(event->at_ms);
    printf("  %lld x  ", (long long)event->count);
    if (event->kind == AUDIT_LOGIN_FAILED) {
        fputs("failed login", stdout);
        why_print_part(" with ", event->request);
    } else {
        print_field(stdout, event->request);
    }
    why_print_part(" of ", names_principal ? event->principal : STR_NULL);
    why_print_part(" from ", event->address);
    why_print_part(": ", event->reason);
    puts(event->kind == AUDIT_WOULD_DENY ? " (audit mode let it pass)" : "");
    if (remedy != NULL) {
        why_print_part("       -> ", str_of(remedy));
        why_print_part("  # ", str_of(why_hint(event, remedy)));
        putchar('\n');
    }
}

static void why_print_json(const struct audit_event *event, const char *remedy)
{
    struct json row =
        JSON_BEGIN(stdout, JSON_NUMBER("at", event->at_ms),
                   JSON_NUMBER("count", event->count),
                   JSON_WORD("event", audit_kind_name(event->kind)));

    for (enum audit_field i = 0; i < AUDIT_FIELDS; i++) {
        if (i != AUDIT_CLIENT_ID) {
            JSON_ADD(&row,
                     JSON_TEXT_OR_NULL(audit_field_name(i), event->fields[i]));
        }
    }
    JSON_ADD(&row, JSON_WORD("remedy", remedy),
             JSON_WORD("hint", why_hint(event, remedy)));
    jsonwrite_end_row(&row);
}

int acl_verb_why(const struct args *args)
{
    struct security_client job = {.cli.args = args};
    int64_t last =
        cli_number(&job.cli, "last", 1, INT32_MAX,
                   args_has(args, "json") ? INT32_MAX : WHY_LINES_MAX);
    struct denials denials = denials_read(&job, "1d", true);
    bool is_text = security_client_prints_text(&job);
    size_t first = denials.count - MIN(denials.count, (size_t)last);

    if (is_text && first > 0) {
        printf("%zu older entries are not shown; --json prints all\n", first);
    }
    for (size_t i = first; i < denials.count; i++) {
        const char *remedy =
            why_remedy(denials.auth, &denials.items[i], args->arena);

        if (is_text) {
            why_print(&denials.items[i], remedy, args->operand_count == 0);
        } else {
            why_print_json(&denials.items[i], remedy);
        }
    }
    if (is_text && denials.count == 0) {
        printf("no denials and no failed logins in the last %s%s\n",
               args_has(args, "since") ? args_value(args, "since") : "day",
               job.mode == AUTH_MODE_OFF ? "; security.mode is \"off\"" : "");
    }
    auth_unref(denials.auth);
    return cli_end(&job.cli);
}
