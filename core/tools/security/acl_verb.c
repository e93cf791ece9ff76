/* acl_verb.c - `tidemark acl allow`, `deny`, `remove`, `list` and `check`. */
#include "tools/security/security_commands.h"

#include "metadata/model/auth_json.h"
#include "metadata/model/wanted_core.h"
#include "base/jsonwrite.h"
#include "base/memtext.h"
#include "tools/security/security_client.h"
#include "security/acl/principal_core.h"

enum { ACL_VERIFIED_MAX = 20 }; /* changes of a command; each costs a request */

/* The operands and options of a command. */
struct acl_job {
    struct security_client job;
    struct str principal; /* null: not given */
    struct str host;      /* the same */
    enum acl_operation *operations;
    size_t operations_count;
    struct acl *resources; /* resource, pattern and name of each */
    size_t resources_count;
};

static void acl_read_operations(struct acl_job *acl)
{
    const struct args *args = acl->job.cli.args;

    acl->operations =
        arena_array(args->arena, args->operand_count, sizeof(*acl->operations));
    for (size_t i = 1; i < args->operand_count; i++) {
        enum acl_operation operation = wanted_operation_of(args->operands[i]);

        if (operation == ACL_OPERATION_UNKNOWN) {
            cli_misuse(
                &acl->job.cli,
                "\"%s\" is not an operation: use read, write, create, delete, "
                "alter, describe, describe_configs, alter_configs or all",
                args->operands[i]);
        }
        acl->operations[acl->operations_count++] = operation;
    }
}

static void acl_read_resources(struct acl_job *acl)
{
    static const struct {
        const char *option;
        enum acl_resource resource;
    } kinds[] = {{"topic", ACL_TOPIC},
                 {"group", ACL_GROUP},
                 {"transactional-id", ACL_TRANSACTIONAL_ID},
                 {"cluster", ACL_CLUSTER}};
    const struct args *args = acl->job.cli.args;

    acl->resources =
        arena_array(args->arena, args->given_count, sizeof(*acl->resources));
    for (size_t k = 0; k < ARRAY_COUNT(kinds); k++) {
        size_t count;
        const char *const *names = args_values(args, kinds[k].option, &count);

        for (size_t i = 0; i < count; i++) {
            struct acl *resource = &acl->resources[acl->resources_count++];

            resource->resource = kinds[k].resource;
            security_client_name_acl(&acl->job, resource,
                                     names[i] == NULL ? ACL_CLUSTER_NAME
                                                      : names[i]);
        }
    }
}

static struct acl_job acl_read(const struct args *args)
{
    struct acl_job acl = {.job.cli.args = args};

    if (args->operand_count > 0) {
        acl.principal = security_client_principal(&acl.job, args->operands[0]);
    }
    acl_read_operations(&acl);
    acl_read_resources(&acl);
    return acl;
}

static void acl_warn_mode(const struct security_client *job)
{
    if (cli_is_ok(&job->cli) && job->mode == AUTH_MODE_OFF) {
        print_warning("security.mode is \"off\", so Kafka clients are allowed "
                      "everything");
    } else if (cli_is_ok(&job->cli) && job->mode == AUTH_MODE_AUDIT) {
        print_warning("security.mode is \"audit\", so denied requests of Kafka "
                      "clients are only recorded");
    }
}

static bool acl_makes_administrator(const struct auth_change *change)
{
    const struct acl *acl = &change->acl;

    return change->kind == AUTH_ADD_ACL && acl->permission == ACL_ALLOW &&
           acl->resource == ACL_CLUSTER &&
           (acl->operation == ACL_ALTER || acl->operation == ACL_ALL);
}

/* Prints the ACLs of the batch. result: "added" or "removed". */
static void acl_print_changes(const struct security_client *job,
                              const char *result)
{
    for (size_t i = 0; i < job->changes_count; i++) {
        const struct acl *acl = &job->changes[i].acl;

        if (security_client_prints_json(job)) {
            struct json row = JSON_BEGIN(stdout, JSON_NONE);

            auth_json_write_acl(&row, acl);
            JSON_ADD(&row, JSON_BOOL(result, true));
            jsonwrite_end_row(&row);
        } else if (security_client_prints_text(job)) {
            printf("%s: %.*s\n", result,
                   STR_ARG(acl_text(acl, job->cli.args->arena)));
            if (acl_makes_administrator(&job->changes[i])) {
                puts("  this is an administrator's right: it allows changing "
                     "every ACL and password, and attaching plugins that see "
                     "all records");
            }
        }
    }
    fflush(stdout); /* before any warning */
}

/* asked: a prefix stands for a name that begins with it. NULL: the job failed.
 */
static const struct security_row *acl_ask_verdict(struct security_client *job,
                                                  struct acl asked,
                                                  const char *const *roles,
                                                  size_t count)
{
    const struct security_row *row;
    struct memtext text;
    struct json request =
        JSON_BEGIN(memtext_open(&text), JSON_WORD("verb", "acl.check"));
    struct json list;

    asked.name = acl_name_text(&asked, job->cli.args->arena);
    auth_json_write_acl(&request, &asked);
    list = jsonwrite_array(&request, "roles");
    for (size_t i = 0; i < count; i++) {
        JSON_ADD(&list, JSON_WORD(NULL, roles[i]));
    }
    jsonwrite_end(&list);
    jsonwrite_end(&request);
    row = security_client_ask(job, memtext_get(&text));
    memtext_free(&text);
    return row;
}

static bool acl_is_allowed(const struct security_row *verdict)
{
    return verdict != NULL &&
           jsontree_member(verdict->tree, "allowed")->whole != 0;
}

/* Warns if another rule overrules the command's intention. */
static void acl_warn_overruled(struct security_client *job, struct acl acl,
                               bool grants)
{
    const char *slash = memchr(acl.host.ptr, '/', acl.host.len);
    const struct security_row *verdict;

    if (slash != NULL) { /* the network's first address */
        acl.host.len = (size_t)(slash - acl.host.ptr);
    }
    verdict = acl_ask_verdict(job, acl, NULL, 0);
    if (verdict != NULL && acl_is_allowed(verdict) != grants) {
        print_warning(
            arena_printf(
                job->cli.args->arena, "%.*s is still %s: %.*s",
                STR_ARG(acl.principal), grants ? "denied" : "allowed",
                STR_ARG(jsontree_member(verdict->tree, "reason")->text))
                .ptr);
    }
}

/* Verifies the changes that the job has sent. A removed denial grants nothing
 * by itself. */
static void acl_verify_changes(struct security_client *job)
{
    size_t count = MIN(job->changes_count, (size_t)ACL_VERIFIED_MAX);

    /* The change is stored, even if the caller has lost its right to ask. */
    job->is_optional = true;
    for (size_t i = 0; i < count && cli_is_ok(&job->cli); i++) {
        const struct acl *acl = &job->changes[i].acl;
        bool is_added = job->changes[i].kind == AUTH_ADD_ACL;
        bool allows = acl->permission == ACL_ALLOW;

        if (is_added || allows) {
            acl_warn_overruled(job, *acl, is_added && allows);
        }
    }
}

/* Kafka stores such ACLs too, but they would never match. */
static void acl_check_useful(struct acl_job *acl)
{
    struct acl_network network;

    if (acl->resources_count == 0) {
        cli_misuse(&acl->job.cli, "name a resource: --topic, --group, "
                                  "--transactional-id or --cluster");
    }
    if (strncmp(acl->principal.ptr, "User:", 5) != 0 &&
        strncmp(acl->principal.ptr, "Role:", 5) != 0) {
        cli_misuse(&acl->job.cli, "\"%s\" is not User:NAME or Role:NAME",
                   acl->principal.ptr);
    }
    if (!str_is_null(acl->host) && !acl_network_parse(acl->host, &network)) {
        cli_misuse(&acl->job.cli,
                   "--host: expected an IP address or a network, such "
                   "as 10.0.0.0/8, got \"%s\"",
                   acl->host.ptr);
    }
}

/* `read write --topic T --group G` has no ACL for writing to the group. But an
 * operation or a resource that fits nothing is a mistake. */
static bool acl_is_spare(const struct acl_job *acl, const struct acl *pair)
{
    bool uses_operation = false;
    bool uses_resource = false;

    for (size_t i = 0; i < acl->resources_count; i++) {
        uses_operation |=
            wanted_has_operation(acl->resources[i].resource, pair->operation);
    }
    for (size_t i = 0; i < acl->operations_count; i++) {
        uses_resource |=
            wanted_has_operation(pair->resource, acl->operations[i]);
    }
    return uses_operation && uses_resource &&
           !wanted_has_operation(pair->resource, pair->operation);
}

static int acl_add(const struct args *args, enum acl_permission permission)
{
    struct acl_job acl = acl_read(args);

    acl.host = str_of(args_value(args, "host"));
    acl_check_useful(&acl);
    for (size_t r = 0; r < acl.resources_count; r++) {
        struct auth_change change = {.kind = AUTH_ADD_ACL,
                                     .acl = acl.resources[r]};

        change.acl.principal = acl.principal;
        change.acl.host = str_is_null(acl.host) ? STR_LIT("*") : acl.host;
        change.acl.permission = permission;
        for (size_t o = 0; o < acl.operations_count; o++) {
            change.acl.operation = acl.operations[o];
            if (!acl_is_spare(&acl, &change.acl)) {
                security_client_add(&acl.job, &change);
            }
        }
    }
    (void)security_client_list(&acl.job, "acl.list", "principal",
                               STR_LIT("")); /* the mode */
    if (!security_client_judge(&acl.job)) {
        return cli_end(&acl.job.cli);
    }
    security_client_send(&acl.job);
    acl_print_changes(&acl.job, "added");
    security_client_warn(&acl.job);
    acl_verify_changes(&acl.job);
    acl_warn_mode(&acl.job);
    return cli_end(&acl.job.cli);
}

int acl_verb_allow(const struct args *args)
{
    return acl_add(args, ACL_ALLOW);
}

int acl_verb_deny(const struct args *args)
{
    return acl_add(args, ACL_DENY);
}

/* Whether the ACL fits the host, operations and resources, as far as they are
 * given. by_name: a plain name also selects the prefixes that match it. */
static bool acl_is_selected(const struct acl_job *acl, const struct acl *stored,
                            bool by_name)
{
    bool has_operation = acl->operations_count == 0;
    bool has_resource = acl->resources_count == 0;

    for (size_t i = 0; i < acl->operations_count; i++) {
        has_operation |= stored->operation == acl->operations[i];
    }
    for (size_t i = 0; i < acl->resources_count; i++) {
        struct acl filter = acl->resources[i];

        filter.operation = ACL_OPERATION_ANY;
        filter.permission = ACL_PERMISSION_ANY;
        filter.pattern = by_name ? ACL_PATTERN_MATCH : filter.pattern;
        has_resource |= acl_matches(stored, &filter);
    }
    return has_operation && has_resource &&
           (str_is_null(acl->host) || str_eq(acl->host, stored->host));
}

static void acl_confirm_removal(struct security_client *job)
{
    struct memtext question;
    FILE *out = memtext_open(&question);

    for (size_t i = 0; i < job->changes_count; i++) {
        fprintf(out, "  %.*s\n",
                STR_ARG(acl_text(&job->changes[i].acl, job->cli.args->arena)));
    }
    fputs(job->changes_count == 1 ? "Remove this ACL?" : "Remove these ACLs?",
          out);
    security_client_confirm(job, memtext_get(&question).ptr);
    memtext_free(&question);
}

/* Removing a denial grants a right, so a command removes only one kind: the
 * denials if --deny is given, or if it names nothing but denials. */
static enum acl_permission acl_removed_kind(const struct acl_job *acl,
                                            const struct security_row *rows)
{
    if (args_has(acl->job.cli.args, "deny")) {
        return ACL_DENY;
    }
    for (const struct security_row *row = rows; row != NULL; row = row->next) {
        struct acl stored = auth_json_read_acl(row->tree);

        if (stored.permission == ACL_ALLOW &&
            acl_is_selected(acl, &stored, false)) {
            return ACL_ALLOW;
        }
    }
    return acl->operations_count > 0 && acl->resources_count > 0 ? ACL_DENY
                                                                 : ACL_ALLOW;
}

int acl_verb_remove(const struct args *args)
{
    struct acl_job acl = acl_read(args);
    const struct security_row *rows =
        security_client_list(&acl.job, "acl.list", "principal", acl.principal);
    enum acl_permission permission;

    acl.host = str_of(args_value(args, "host"));
    permission = acl_removed_kind(&acl, rows);
    for (const struct security_row *row = rows; row != NULL; row = row->next) {
        struct auth_change change = {.kind = AUTH_REMOVE_ACL,
                                     .acl = auth_json_read_acl(row->tree)};

        if (change.acl.permission == permission &&
            acl_is_selected(&acl, &change.acl, false)) {
            security_row_warn_declared(row->tree, "this ACL", args->arena);
            security_client_add(&acl.job, &change);
        }
    }
    if (acl.job.changes_count == 0) {
        cli_fail(&acl.job.cli, "no ACL matches: see `tidemark acl list %s`",
                 acl.principal.ptr);
    }
    if (!security_client_judge(&acl.job)) {
        return cli_end(&acl.job.cli);
    }
    acl_confirm_removal(&acl.job);
    security_client_send(&acl.job);
    acl_print_changes(&acl.job, "removed");
    security_client_warn(&acl.job);
    acl_verify_changes(&acl.job);
    return cli_end(&acl.job.cli);
}

int acl_verb_list(const struct args *args)
{
    struct acl_job acl = acl_read(args);
    struct print_table table = {.arena = args->arena,
                                .titles = {"PRINCIPAL", "PERMISSION",
                                           "OPERATION", "TYPE", "RESOURCE",
                                           "HOST", "SOURCE"},
                                .columns = 7};

    for (const struct security_row *row = security_client_list(
             &acl.job, "acl.list", "principal", acl.principal);
         row != NULL; row = row->next) {
        struct acl stored = auth_json_read_acl(row->tree);
        struct str cells[] = {stored.principal,
                              str_of(acl_permission_name(stored.permission)),
                              str_of(acl_operation_name(stored.operation)),
                              str_of(acl_resource_name(stored.resource)),
                              acl_name_text(&stored, args->arena),
                              stored.host,
                              security_row_source(row->tree, args->arena)};

        if (acl_is_selected(&acl, &stored, true)) {
            security_client_show_row(&acl.job, &table, row, cells);
        }
    }
    security_client_show_table(&acl.job, &table, "no ACLs");
    acl_warn_mode(&acl.job);
    return cli_end(&acl.job.cli);
}

int acl_verb_check(const struct args *args)
{
    struct acl_job acl = acl_read(args);
    const struct security_row *row = NULL;
    bool is_allowed;

    acl.host = str_of(args_value(args, "host"));
    acl_check_useful(&acl);
    if (acl.resources_count > 1) {
        cli_misuse(&acl.job.cli, "name only one resource");
    }
    if (!str_is_null(acl.host) && !principal_parse_address(acl.host).is_known) {
        cli_misuse(&acl.job.cli, "--host: expected one IP address, got \"%s\"",
                   acl.host.ptr);
    }
    if (cli_is_ok(&acl.job.cli)) {
        struct acl asked = acl.resources[0];
        size_t count;
        const char *const *roles = args_values(args, "role", &count);

        asked.principal = acl.principal;
        asked.host = acl.host;
        asked.operation = acl.operations[0];
        row = acl_ask_verdict(&acl.job, asked, roles, count);
    }
    is_allowed = acl_is_allowed(row);
    if (row != NULL && security_client_prints_json(&acl.job)) {
        printf("%s\n", row->text.ptr);
    } else if (row != NULL) {
        struct str place =
            security_row_place(jsontree_member(row->tree, "acl"), args->arena);

        printf("%s: %.*s%s\n", is_allowed ? "allowed" : "denied",
               STR_ARG(jsontree_member(row->tree, "reason")->text),
               place.len == 0
                   ? ""
                   : arena_printf(args->arena, " (%.*s)", STR_ARG(place)).ptr);
    }
    fflush(stdout);
    acl_warn_mode(&acl.job);
    cli_take_code(&acl.job.cli, is_allowed ? ARGS_DONE : ARGS_FAILED);
    return cli_end(&acl.job.cli);
}
