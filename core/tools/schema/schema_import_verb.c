/* schema_import_verb.c - schema import: checks, reserves the ids, and copies.
 * Each step is idempotent, so a second run resumes the first. */
#include "tools/cli/print.h"
#include "tools/schema/schema_commands.h"
#include "tools/schema/schema_source.h"
#include <inttypes.h>

/* Older brokers cannot check an id alone, so they get a dry run of this schema.
 * No registry has it, so it conflicts with every id that is in use. */
#define IMPORT_PROBE                                                           \
    "{\"type\":\"fixed\",\"name\":\"tidemark.Probe\",\"size\":1}"

enum { CONFLICTS_SHOWN = 10 };

struct import {
    struct cli cli;
    struct arena *arena;
    struct schema_source source;
    size_t copied;
    size_t present;
    size_t failed;
};

static struct str import_name(struct import *im,
                              const struct source_version *version)
{
    return arena_printf(im->arena, "version %" PRId64 " of \"%.*s\"",
                        version->number, STR_ARG(version->subject));
}

/* Reports an item that cannot be copied. The import goes on without it. */
static void import_report(struct import *im, struct str item,
                          const char *reason)
{
    if (cli_is_ok(&im->cli)) {
        print_field(stderr,
                    arena_printf(im->arena, "tidemark: cannot copy %s: %s",
                                 item.ptr, reason));
        fputc('\n', stderr);
        im->failed++;
    }
}

/* Reports a refused request. Returns whether the request succeeded. */
static bool import_take(struct import *im, struct str item,
                        struct schema_answer answer)
{
    const char *reason = answer.message.ptr;

    if (answer.error == SCHEMA_UNSUPPORTED) { /* its remedy is for clients */
        reason = answer.reason.ptr;
    }
    if (answer.error != 0) {
        import_report(im, item, reason);
    }
    return answer.error == 0;
}

/* Sends a request for the cluster's version with the same subject and number.
 */
static struct schema_answer import_ask(struct import *im, const char *method,
                                       const struct source_version *version)
{
    struct str rest = arena_printf(
        im->arena, "/versions/%" PRId64 "?deleted=true&original=true",
        version->number);
    struct str target = registry_script_target(im->arena, "/subjects/",
                                               version->subject, rest.ptr);

    return schema_client_send(&im->cli, method, target, STR_NULL);
}

static struct schema_answer import_post(struct import *im,
                                        const struct source_version *version,
                                        bool is_dry, struct json_member schema)
{
    struct str target =
        registry_script_target(im->arena, "/subjects/", version->subject,
                               is_dry ? "/versions?original=true&dryRun=true"
                                      : "/versions?original=true");
    struct str body =
        JSON_PRINT(im->arena, schema, JSON_NUMBER("id", version->id),
                   JSON_NUMBER("version", version->number));

    return schema_client_send(&im->cli, "POST", target, body);
}

static struct json_member import_member(const struct jsontree *tree,
                                        const char *name)
{
    return JSON_TREE(name, jsontree_member(tree, name));
}

static struct schema_answer
import_register(struct import *im, const struct source_version *version,
                bool is_dry)
{
    const struct jsontree *tree = version->tree;

    if (version->id == 0) { /* the registry would choose another id */
        return (struct schema_answer){
            .error = -1,
            .message = STR_LIT("its id is 0, but ids count from 1")};
    }
    return import_post(
        im, version, is_dry,
        JSON_GROUP(import_member(tree, "schema"),
                   import_member(tree, "schemaType"),
                   import_member(tree, "references"),
                   JSON_IF(!is_dry, import_member(tree, "ruleSet"),
                           import_member(tree, "metadata"))));
}

/* Gives SCHEMA_CONFLICT if the version's id or number is in use. The schema
 * itself cannot be checked before its references are copied. */
static struct schema_answer
import_check_ids(struct import *im, const struct source_version *version)
{
    struct str rest =
        arena_printf(im->arena, "/ids/%" PRId64 "/free?version=%" PRId64,
                     version->id, version->number);
    struct str target = registry_script_target(im->arena, "/subjects/",
                                               version->subject, rest.ptr);
    struct schema_answer answer =
        schema_client_send(&im->cli, "GET", target, STR_NULL);

    return answer.error != SCHEMA_NO_PATH
               ? answer
               : import_post(im, version, true,
                             JSON_WORD("schema", IMPORT_PROBE));
}

static void import_find_conflicts(struct import *im)
{
    size_t count = im->source.version_count;
    size_t conflicts = 0;

    for (size_t i = 0; i < count && cli_is_ok(&im->cli); i++) {
        const struct source_version *version = im->source.versions[i];
        struct schema_answer ids = import_check_ids(im, version);
        struct schema_answer real;

        schema_source_progress("checking version", i + 1, count);
        if (ids.error != SCHEMA_CONFLICT) {
            continue;
        }
        real = import_register(im, version, true);
        if (real.error != 0 && ++conflicts <= CONFLICTS_SHOWN) {
            import_take(im, import_name(im, version),
                        real.error == SCHEMA_CONFLICT ? real : ids);
        }
    }
    if (conflicts > 0) {
        cli_fail(&im->cli,
                 "found %zu conflict%s with this cluster's schemas, so nothing "
                 "was copied",
                 conflicts, conflicts == 1 ? "" : "s");
    }
}

/* Returns whether the version is live in the cluster afterwards. */
static bool import_copy_version(struct import *im,
                                const struct source_version *version)
{
    struct str name = import_name(im, version);
    const struct jsontree *here = import_ask(im, "GET", version).body;
    bool is_deleted = jsontree_member(here, "deleted")->whole != 0;

    if (jsontree_number(here, "id") == version->id) {
        im->present++;
    } else if (import_take(im, name, import_register(im, version, false))) {
        im->copied++;
    } else {
        return false;
    }
    if (is_deleted && !version->is_deleted) {
        print_warning(arena_printf(im->arena,
                                   "%s was deleted here, and stays deleted",
                                   name.ptr)
                          .ptr);
    }
    return !is_deleted;
}

static void import_copy_versions(struct import *im)
{
    struct source_version **versions = im->source.versions;
    size_t count = im->source.version_count;
    bool *is_live = arena_array(im->arena, count, sizeof(*is_live));

    if (im->source.highest_id > 0) {
        struct str target =
            arena_printf(im->arena, "/schemas/ids/%" PRId64 "/reserved",
                         im->source.highest_id);

        schema_client_need(
            &im->cli, schema_client_send(&im->cli, "PUT", target, STR_NULL));
    }
    for (size_t i = 0; i < count && cli_is_ok(&im->cli); i++) {
        schema_source_progress("copying version", i + 1, count);
        is_live[i] = import_copy_version(im, versions[i]);
    }
    /* Backwards, because a version cannot be deleted before its referrers. */
    for (size_t i = count; i-- > 0;) {
        if (is_live[i] && versions[i]->is_deleted) {
            struct str item = arena_printf(im->arena, "the deletion of %s",
                                           import_name(im, versions[i]).ptr);

            import_take(im, item, import_ask(im, "DELETE", versions[i]));
        }
    }
}

/* route: "/config/" or "/mode/". */
static void import_put(struct import *im, const char *route, struct str subject,
                       struct json_member setting)
{
    struct str target = registry_script_target(im->arena, route, subject, "");

    import_take(im, target,
                schema_client_send(&im->cli, "PUT", target,
                                   JSON_PRINT(im->arena, setting)));
}

static bool import_is_readonly(const struct source_subject *subject)
{
    return str_eq(subject->mode, STR_LIT("READONLY")) ||
           str_eq(subject->mode, STR_LIT("READONLY_OVERRIDE"));
}

static void import_copy_settings(struct import *im,
                                 const struct source_subject *subject)
{
    const struct source_subject *defaults = &im->source.subjects[0];
    struct str level =
        jsontree_member(subject->config, "compatibilityLevel")->text;

    if (level.len == 0) {
        level = jsontree_member(defaults->config, "compatibilityLevel")->text;
    }
    /* One request for each member, so that the registry refuses rules and
     * aliases by name, and still takes the level. */
    for (const struct jsontree *at = subject->config->first; at;
         at = at->next) {
        import_put(
            im, "/config/", subject->name,
            JSON_GROUP(JSON_TEXT("compatibility", level),
                       JSON_IF(!str_eq(at->name, STR_LIT("compatibility")),
                               JSON_TREE(at->name, at))));
    }
    if (import_is_readonly(subject)) {
        import_put(im, "/mode/", subject->name, JSON_WORD("mode", "READONLY"));
    } else if (import_is_readonly(defaults) && subject->mode.len > 0) {
        import_put(im, "/mode/", subject->name, JSON_WORD("mode", "READWRITE"));
    }
}

static void import_print(const struct import *im)
{
    size_t subjects = im->source.subject_count - 1;

    if (import_is_readonly(&im->source.subjects[0])) {
        print_warning(
            "the default mode is now READONLY, as in the source: producers can "
            "add versions after a PUT of READWRITE to /mode");
    }
    if (args_has(im->cli.args, "json")) {
        JSON_ROW(stdout, JSON_NUMBER("subjects", subjects),
                 JSON_NUMBER("copied", im->copied),
                 JSON_NUMBER("present", im->present),
                 JSON_NUMBER("failed", im->failed),
                 JSON_NUMBER("highest_id", im->source.highest_id));
    } else {
        printf("%zu subject%s: %zu version%s copied, %zu already here, %zu "
               "failed\n",
               subjects, subjects == 1 ? "" : "s", im->copied,
               im->copied == 1 ? "" : "s", im->present, im->failed);
    }
}

int schema_verb_import(const struct args *args)
{
    struct import im = {.cli = {.args = args}, .arena = args->arena};

    schema_source_read(&im.cli, &im.source);
    import_find_conflicts(&im);
    import_copy_versions(&im);
    for (size_t i = 0; i < im.source.subject_count && cli_is_ok(&im.cli); i++) {
        const struct source_subject *subject = &im.source.subjects[i];

        schema_source_progress("copying settings", i + 1,
                               im.source.subject_count);
        if (subject->refusal == NULL) {
            import_copy_settings(&im, subject);
        } else {
            import_report(&im,
                          arena_printf(im.arena, "subject \"%.*s\"",
                                       STR_ARG(subject->name)),
                          subject->refusal);
        }
    }
    if (cli_is_ok(&im.cli)) {
        import_print(&im);
        cli_take_code(&im.cli, im.failed > 0 ? ARGS_FAILED : ARGS_DONE);
    } else if (im.copied > 0) {
        fputs("the import is incomplete: run it again to resume\n", stderr);
    }
    return cli_end(&im.cli);
}
