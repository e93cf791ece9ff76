/* schema_import_verb.c - schema import: reserves the ids, checks, and copies.
 * Each step is idempotent, so a second run resumes the first. */
#include "tools/cli/print.h"
#include "tools/schema/schema_commands.h"
#include "tools/schema/schema_search.h"
#include <inttypes.h>

/* Older brokers cannot check an id alone, so they get a dry run of this schema.
 * No registry has it, so it conflicts with every id that is in use. */
#define IMPORT_PROBE                                                           \
    "{\"type\":\"fixed\",\"name\":\"tidemark.Probe\",\"size\":1}"

enum { ITEMS_SHOWN = 10 }; /* of conflicts, and of ids without a version */

/* Counts the items that one message stands for. */
struct tally {
    size_t count;
    struct str example;
};

struct import {
    struct cli cli;
    struct arena *arena;
    struct schema_source source;
    struct schema_search search;
    size_t matches; /* versions whose id has the same schema here */
    size_t conflicts;
    size_t copied;
    size_t present;
    size_t failed;
    size_t reserved; /* ids without a version; they also count as failed */
    size_t levels;
    size_t ignored_levels;
    struct tally kept_levels;
    struct tally without_metadata;
    bool has_lost_guids;
};

static const char *import_plural(size_t count)
{
    return count == 1 ? "" : "s";
}

static void import_count(struct tally *tally, struct str item)
{
    if (tally->count++ == 0) {
        tally->example = item;
    }
}

static struct str import_name(struct import *im,
                              const struct source_version *version)
{
    return version->number > 0
               ? schema_source_name(im->arena, version->subject,
                                    version->number)
               : arena_printf(im->arena, "id %" PRId64, version->id);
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
                   JSON_IF(!is_dry, import_member(tree, "ruleSet"))));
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

static void import_reserve(struct import *im)
{
    if (im->search.last_id > 0) {
        struct str target = arena_printf(
            im->arena, "/schemas/ids/%" PRId64 "/reserved", im->search.last_id);

        schema_client_need(
            &im->cli, schema_client_send(&im->cli, "PUT", target, STR_NULL));
    }
}

/* Returns whether the version's id or number is in use here. If it means
 * another schema, the version is reported and blocked. */
static bool import_check_version(struct import *im,
                                 struct source_version *version)
{
    struct schema_answer ids = import_check_ids(im, version);
    struct schema_answer real;

    if (ids.error != SCHEMA_CONFLICT) {
        return false;
    }
    real = import_register(im, version, true);
    version->is_blocked = real.error != 0;
    if (!version->is_blocked) {
        im->matches++;
    } else if (++im->conflicts <= MAX(ITEMS_SHOWN, im->matches)) {
        /* After an earlier import, the user needs each misread id. */
        import_take(im, import_name(im, version),
                    real.error == SCHEMA_CONFLICT ? real : ids);
    } else {
        im->failed++;
    }
    return true;
}

static void import_check_strays(struct import *im)
{
    for (size_t i = 0; i < im->search.stray_count && cli_is_ok(&im->cli); i++) {
        const struct search_id *stray = im->search.strays[i];
        /* The checks need a subject, but store nothing. */
        struct source_version version = {.subject = STR_LIT("tidemark.probe"),
                                         .id = stray->id,
                                         .tree = stray->tree};

        if (stray->refusal == NULL && import_check_version(im, &version)) {
            continue;
        }
        if (++im->reserved > ITEMS_SHOWN) {
            im->failed++;
        } else if (stray->refusal != NULL) {
            import_report(im, import_name(im, &version), stray->refusal);
        } else {
            import_report(
                im, import_name(im, &version),
                "the source shows no version with this id: if records "
                "use it, register its schema under a subject there, "
                "and run the import again");
        }
    }
}

static void import_find_conflicts(struct import *im)
{
    size_t count = im->source.version_count;

    for (size_t i = 0; i < count && cli_is_ok(&im->cli); i++) {
        schema_source_progress("checking version", i + 1, count);
        import_check_version(im, im->source.versions[i]);
    }
    import_check_strays(im);
    /* If most shared ids agree, the cluster has an earlier import of this
     * source. Its users need the rest, and cannot start again. */
    if (im->conflicts > 0 && im->conflicts >= im->matches) {
        cli_fail(&im->cli,
                 "found %zu conflict%s with this cluster's schemas, so nothing "
                 "was copied",
                 im->conflicts, import_plural(im->conflicts));
    }
}

/* Blocks the referrer of a blocked version, because the reference could mean
 * another schema here. */
static bool import_check_references(struct import *im,
                                    struct source_version *version)
{
    const struct jsontree *at =
        jsontree_member(version->tree, "references")->first;

    for (; at && !version->is_blocked; at = at->next) {
        const struct source_version *other =
            schema_source_find(&im->source, at);

        if (other != NULL && other->is_blocked) {
            version->is_blocked = true;
            import_report(im, import_name(im, version),
                          "it refers to a version that cannot be copied");
        }
    }
    return !version->is_blocked;
}

/* Ignores the property that Confluent's registry adds automatically. */
static bool import_has_metadata(const struct source_version *version)
{
    const struct jsontree *part =
        jsontree_member(version->tree, "metadata")->first;

    for (; part; part = part->next) {
        for (const struct jsontree *at = part->first; at; at = at->next) {
            if (!str_eq(at->name, STR_LIT("confluent:version"))) {
                return true;
            }
        }
    }
    return false;
}

/* Whether the version has a guid that registry_find_guid() will not know. */
static bool import_loses_guid(const struct source_version *version)
{
    enum { GUID_DIGITS = 2 * REGISTRY_GUID_BYTES, ID_DIGITS = 8 };
    struct str guid = jsontree_member(version->tree, "guid")->text;
    uint8_t hash[REGISTRY_GUID_BYTES];
    char given[GUID_DIGITS + 1] = "";
    char own[GUID_DIGITS + 1];
    size_t count = 0;

    for (size_t i = 0; i < guid.len && count < GUID_DIGITS; i++) {
        if (guid.ptr[i] != '-') {
            given[count++] = guid.ptr[i];
        }
    }
    (void)snprintf(own, sizeof(own), "%08x", (unsigned)version->id);
    if (count == 0 || strcmp(given + GUID_DIGITS - ID_DIGITS, own) == 0) {
        return false; /* none, or that of another Tidemark */
    }
    registry_hash(jsontree_member(version->tree, "schema")->text,
                  jsontree_member(version->tree, "references"), hash);
    for (size_t i = 0; i < sizeof(hash); i++) {
        (void)snprintf(own + 2 * i, 3, "%02x", hash[i]);
    }
    return strcmp(given, own) != 0;
}

/* Returns whether the version is live in the cluster afterwards. */
static bool import_copy_version(struct import *im,
                                struct source_version *version)
{
    struct str name = import_name(im, version);
    const struct jsontree *here = import_ask(im, "GET", version).body;
    bool is_deleted = jsontree_member(here, "deleted")->whole != 0;

    if (jsontree_number(here, "id") == version->id) {
        im->present++;
    } else if (import_check_references(im, version) &&
               import_take(im, name, import_register(im, version, false))) {
        im->copied++;
    } else {
        return false;
    }
    if (import_has_metadata(version)) {
        import_count(&im->without_metadata, name);
    }
    im->has_lost_guids |= import_loses_guid(version);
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

    for (size_t i = 0; i < count && cli_is_ok(&im->cli); i++) {
        schema_source_progress("copying version", i + 1, count);
        is_live[i] =
            !versions[i]->is_blocked && import_copy_version(im, versions[i]);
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
static bool import_put(struct import *im, const char *route, struct str subject,
                       struct json_member setting)
{
    struct str target = registry_script_target(im->arena, route, subject, "");

    return import_take(im, target,
                       schema_client_send(&im->cli, "PUT", target,
                                          JSON_PRINT(im->arena, setting)));
}

static bool import_is_readonly(const struct source_subject *subject)
{
    return str_eq(subject->mode, STR_LIT("READONLY")) ||
           str_eq(subject->mode, STR_LIT("READONLY_OVERRIDE"));
}

/* The source answers NONE for a subject without a level. A NONE in the cluster
 * stays: an import of an earlier release may have stored it, or else a user. */
static void import_ignore_level(struct import *im, struct str subject)
{
    struct str target =
        registry_script_target(im->arena, "/config/", subject, "");
    const struct jsontree *here =
        schema_client_send(&im->cli, "GET", target, STR_NULL).body;

    im->ignored_levels++;
    if (str_eq(jsontree_member(here, "compatibilityLevel")->text,
               STR_LIT("NONE")) &&
        !str_eq(im->source.subjects[0].level, STR_LIT("NONE"))) {
        import_count(&im->kept_levels, subject);
    }
}

static void import_copy_config(struct import *im,
                               const struct source_subject *subject)
{
    bool is_stored = false;

    /* One request for each member, so that the registry refuses rules and
     * aliases by name, and still takes the level. */
    for (const struct jsontree *at = subject->config->first; at;
         at = at->next) {
        is_stored |= import_put(
            im, "/config/", subject->name,
            JSON_GROUP(JSON_IF(subject->level.len > 0,
                               JSON_TEXT("compatibility", subject->level)),
                       JSON_IF(!str_eq(at->name, STR_LIT("compatibility")),
                               JSON_TREE(at->name, at))));
    }
    im->levels += is_stored && subject->level.len > 0;
}

static void import_copy_settings(struct import *im,
                                 const struct source_subject *subject)
{
    const struct source_subject *defaults = &im->source.subjects[0];

    if (subject != defaults && !im->source.shows_unset_levels &&
        str_eq(subject->level, STR_LIT("NONE"))) {
        import_ignore_level(im, subject->name);
    } else {
        import_copy_config(im, subject);
    }
    if (import_is_readonly(subject)) {
        import_put(im, "/mode/", subject->name, JSON_WORD("mode", "READONLY"));
    } else if (import_is_readonly(defaults) && subject->mode.len > 0) {
        import_put(im, "/mode/", subject->name, JSON_WORD("mode", "READWRITE"));
    }
}

static void import_warn(const struct import *im)
{
    const struct tally *levels = &im->kept_levels;
    const struct tally *metadata = &im->without_metadata;

    if (import_is_readonly(&im->source.subjects[0])) {
        print_warning(
            "the default mode is now READONLY, as in the source: producers can "
            "add versions after a PUT of READWRITE to /mode");
    }
    if (im->search.reach > 0 && im->failed == 0) {
        print_warning(
            arena_printf(im->arena,
                         "the source's lists look incomplete, so a schema is "
                         "missing if its id is more than %" PRId64
                         " from all others: compare the number of subjects "
                         "with the source, or raise its limit for lists",
                         im->search.reach)
                .ptr);
    }
    if (im->conflicts > 0) {
        print_warning(
            "if an id belongs to another schema here, the source's records "
            "with that id are misread: keep the old registry for their "
            "consumers, and set tidemark.decode=false on their topics");
    }
    if (levels->count > 0) {
        print_warning(
            arena_printf(
                im->arena,
                "kept the level NONE of %zu subject%s here, such as \"%.*s\", "
                "so new versions are not checked: if an earlier import set it, "
                "send DELETE to /config/SUBJECT",
                levels->count, import_plural(levels->count),
                STR_ARG(levels->example))
                .ptr);
    }
    if (metadata->count > 0) {
        print_warning(arena_printf(im->arena,
                                   "the metadata of %zu version%s, such as %s, "
                                   "was not copied: records stay readable, but "
                                   "clients cannot use its tags and properties",
                                   metadata->count,
                                   import_plural(metadata->count),
                                   metadata->example.ptr)
                          .ptr);
    }
    if (im->has_lost_guids) {
        print_warning(
            "some guids were not copied: if your producers put them into "
            "headers "
            "(HeaderSchemaIdSerializer, which is not the default), those "
            "records need the old registry");
    }
}

static void import_print(const struct import *im)
{
    size_t subjects = im->source.name_count;

    if (args_has(im->cli.args, "json")) {
        JSON_ROW(stdout, JSON_NUMBER("subjects", subjects),
                 JSON_NUMBER("copied", im->copied),
                 JSON_NUMBER("present", im->present),
                 JSON_NUMBER("failed", im->failed),
                 JSON_NUMBER("highest_id", im->search.highest_id),
                 JSON_NUMBER("reserved", im->reserved),
                 JSON_NUMBER("levels", im->levels),
                 JSON_NUMBER("ignored_levels", im->ignored_levels));
        return;
    }
    printf(
        "%zu subject%s: %zu version%s copied, %zu already here, %zu failed\n",
        subjects, import_plural(subjects), im->copied,
        import_plural(im->copied), im->present, im->failed);
    printf("%zu compatibility level%s copied\n", im->levels,
           import_plural(im->levels));
    if (im->ignored_levels > 0) {
        printf(
            "ignored the level NONE of %zu subject%s: this source answers NONE "
            "where its default applies\n",
            im->ignored_levels, import_plural(im->ignored_levels));
    }
    if (im->reserved > 0) {
        printf("%zu id%s reserved, but not copied\n", im->reserved,
               import_plural(im->reserved));
    }
    if (im->failed > 0) {
        printf(
            "the import is incomplete, so keep the old registry; new schemas "
            "get ids above %" PRId64 "\n",
            im->search.last_id);
    }
}

int schema_verb_import(const struct args *args)
{
    struct import im = {.cli = {.args = args}, .arena = args->arena};
    struct schema_source *source = &im.source;

    schema_source_read(&im.cli, source);
    schema_search_run(&im.search, source);
    schema_source_sort(source);
    import_reserve(&im);
    import_find_conflicts(&im);
    import_copy_versions(&im);
    for (size_t i = 0; i < source->subject_count && cli_is_ok(&im.cli); i++) {
        schema_source_progress("copying settings", i + 1,
                               source->subject_count);
        import_copy_settings(&im, &source->subjects[i]);
    }
    schema_search_recheck(&im.search);
    import_reserve(&im);
    for (size_t i = 0; i < source->omission_count; i++) {
        import_report(&im, source->omissions[i].item,
                      source->omissions[i].reason);
    }
    if (cli_is_ok(&im.cli)) {
        import_warn(&im);
        import_print(&im);
        cli_take_code(&im.cli, im.failed > 0 ? ARGS_FAILED : ARGS_DONE);
    } else if (im.copied > 0) {
        fputs("the import is incomplete: run it again to resume\n", stderr);
    }
    schema_source_fini(source);
    return cli_end(&im.cli);
}
