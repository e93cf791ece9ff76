/* schema_source.c - see schema_source.h. */
#include "tools/schema/schema_source.h"

#include "base/array.h"
#include "base/base64.h"
#include "base/map.h"
#include "base/mem.h"
#include "base/streams.h"
#include "base/units.h"
#include "io/http/http_document.h"
#include "metadata/model/registry_core.h"
#include "security/sasl/credentials.h"
#include <inttypes.h>
#include <signal.h>
#include <unistd.h>

enum { ANSWER_BYTES_MAX = 32 << 20, PROGRESS_ITEMS = 500 };

#define SOURCE_HINT "give the URL that your clients have as schema.registry.url"

struct reader {
    struct cli *cli;
    struct arena *arena;
    struct schema_source *out;
    const char *url; /* without a slash at its end */
    struct http_fetch fetch;
    struct source_version **found; /* in the source's order */
    size_t found_count;
    struct map by_key; /* see source_key() */
};

void schema_source_progress(const char *step, size_t item, size_t count)
{
    if (isatty(STDERR_FILENO)) {
        streams_clear_line();
        if (item < count) {
            fprintf(stderr, "%s %zu of %zu", step, item, count);
            streams_control(stderr, "\r"); /* an error overwrites it */
        }
    } else if (item % PROGRESS_ITEMS == 0) {
        fprintf(stderr, "%s %zu of %zu\n", step, item, count);
    }
}

static void source_read_url(struct reader *r)
{
    struct str url = str_of(r->cli->args->operands[0]);

    if (strchr(url.ptr, '@') != NULL) {
        cli_misuse(
            r->cli,
            "the URL must not contain a login: use --user and --password-file");
    } else if (strpbrk(url.ptr, "?#, \t\r\n") != NULL ||
               (strncmp(url.ptr, "http://", strlen("http://")) != 0 &&
                strncmp(url.ptr, "https://", strlen("https://")) != 0)) {
        cli_misuse(r->cli, "give one URL, such as http://registry:8081");
    }
    while (url.len > 0 && url.ptr[url.len - 1] == '/') {
        url.len--;
    }
    r->url = arena_str(r->arena, url).ptr;
}

static void source_read_options(struct reader *r)
{
    struct cli *cli = r->cli;
    const char *user = args_value(cli->args, "user");
    const char *path = args_value(cli->args, "password-file");
    const char *timeout = args_value(cli->args, "timeout");
    const char *password;
    int64_t ms = 30000;

    if (timeout != NULL &&
        (!units_duration(str_of(timeout), &ms) || ms < 1000 || ms > 3600000)) {
        cli_misuse(cli, "--timeout takes a duration from 1s to 1h");
    } else if ((user == NULL) != (path == NULL)) {
        cli_misuse(cli, "a login needs both --user and --password-file");
    } else if (user != NULL && cli_is_ok(cli) &&
               cli_check(cli, credentials_read_secret(path, r->arena, &password,
                                                      &cli->why))) {
        struct str login = arena_printf(r->arena, "%s:%s", user, password);

        r->fetch.basic = base64_text(login, r->arena).ptr;
    }
    r->fetch.ca = args_value(cli->args, "ca");
    r->fetch.timeout_s = (int)(ms / 1000);
}

/* Fails the command unless the last answer has the shape of the API. */
static bool source_expect(struct reader *r, bool is_right)
{
    if (!is_right) {
        cli_fail(r->cli,
                 "%s does not answer like a schema registry: " SOURCE_HINT,
                 r->fetch.url);
    }
    return cli_is_ok(r->cli);
}

/* Returns an empty tree for the status 404, and after any failure. */
static const struct jsontree *source_get(struct reader *r,
                                         enum jsontree_kind kind,
                                         const char *before, struct str name,
                                         const char *after)
{
    static const struct jsontree empty;
    struct str target = registry_script_target(r->arena, before, name, after);
    struct jsontree *tree;
    struct why why;
    char *body;
    size_t bytes;
    enum err err;

    if (!cli_is_ok(r->cli)) {
        return &empty;
    }
    r->fetch.url = arena_printf(r->arena, "%s%s", r->url, target.ptr).ptr;
    err = http_document_get(&r->fetch, ANSWER_BYTES_MAX, &body, &bytes, &why);
    if (err && err != ERR_NOT_FOUND) {
        cli_fail(r->cli, "%s: check %s", why.text,
                 err == ERR_DENIED ? "--user and --password-file"
                                   : "the URL and its port (often 8081, not "
                                     "Kafka's), --ca and --timeout");
    }
    if (err) {
        return &empty;
    }
    err = jsontree_parse(str_sub(body, bytes), r->arena, &tree, &why);
    mem_free(body);
    source_expect(r, !err && tree->kind == kind);
    return !err && tree->kind == kind ? tree : &empty;
}

static struct str source_key(struct reader *r, struct str name, int64_t number)
{
    return arena_printf(r->arena, "%" PRId64 " %.*s", number, STR_ARG(name));
}

static void source_read_version(struct reader *r, struct str name,
                                int64_t number)
{
    struct source_version *version = ARENA_NEW(r->arena, struct source_version);
    struct str rest = arena_printf(
        r->arena, "/versions/%" PRId64 "?deleted=true&original=true", number);
    const struct jsontree *tree =
        source_get(r, JSONTREE_OBJECT, "/subjects/", name, rest.ptr);

    *version = (struct source_version){.subject = name,
                                       .number = number,
                                       .id = jsontree_number(tree, "id"),
                                       .tree = tree,
                                       .is_deleted = true};
    if (tree->kind == JSONTREE_NULL) {
        cli_fail(
            r->cli,
            "the source lists %s, but does not have it: run the import again",
            r->fetch.url);
    } else if (r->found_count == REGISTRY_VERSIONS_MAX) {
        cli_fail(r->cli,
                 "the source has more than %d versions, which is the limit of "
                 "a cluster",
                 REGISTRY_VERSIONS_MAX);
    } else if (source_expect(r, number > 0 && version->id >= 0)) {
        *ARRAY_PUSH_LEAN(r->arena, r->found, r->found_count) = version;
        map_put(&r->by_key, source_key(r, name, number), version);
        r->out->highest_id = MAX(r->out->highest_id, version->id);
    }
}

/* Returns the subject's refusal. Not all registries mark deleted versions, so
 * it compares two lists. */
static const char *source_read_versions(struct reader *r, struct str name)
{
    const struct jsontree *all = source_get(r, JSONTREE_ARRAY, "/subjects/",
                                            name, "/versions?deleted=true");
    const struct jsontree *live =
        source_get(r, JSONTREE_ARRAY, "/subjects/", name, "/versions");

    for (const struct jsontree *at = all->first; at && cli_is_ok(r->cli);
         at = at->next) {
        source_read_version(r, name, at->whole);
    }
    for (const struct jsontree *at = live->first; at; at = at->next) {
        struct source_version *version =
            map_find(&r->by_key, source_key(r, name, at->whole));

        if (version != NULL) {
            version->is_deleted = false;
        }
    }
    return all->kind == JSONTREE_NULL
               ? "the source answers 404 for its versions"
               : NULL;
}

static void source_read_subject(struct reader *r, struct str name)
{
    struct source_subject subject = {.name = name};
    bool is_named = name.len > 0;
    const struct jsontree *mode =
        source_get(r, JSONTREE_OBJECT, is_named ? "/mode/" : "/mode", name, "");

    subject.mode = jsontree_member(mode, "mode")->text;
    subject.config = source_get(r, JSONTREE_OBJECT,
                                is_named ? "/config/" : "/config", name, "");
    if (name.len > 2 && memcmp(name.ptr, ":.", 2) == 0) {
        subject.refusal = "contexts have their own ids, and are not supported";
    } else if (is_named) {
        subject.refusal = source_read_versions(r, name);
    }
    *ARRAY_PUSH_LEAN(r->arena, r->out->subjects, r->out->subject_count) =
        subject;
}

/* Appends a version after its references. The limit of versions bounds the
 * depth. */
static void source_order(struct reader *r, struct source_version *version)
{
    const struct jsontree *at;

    if (version == NULL || version->is_ordered) {
        return;
    }
    version->is_ordered = true;
    for (at = jsontree_member(version->tree, "references")->first; at;
         at = at->next) {
        struct str key = source_key(r, jsontree_member(at, "subject")->text,
                                    jsontree_number(at, "version"));

        source_order(r, map_find(&r->by_key, key));
    }
    *ARRAY_PUSH_LEAN(r->arena, r->out->versions, r->out->version_count) =
        version;
}

void schema_source_read(struct cli *cli, struct schema_source *out)
{
    struct reader r = {.cli = cli, .arena = cli->args->arena, .out = out};
    const struct jsontree *names;
    const struct jsontree *at;
    size_t count = 0;

    *out = (struct schema_source){0};
    signal(SIGPIPE, SIG_IGN); /* the source may close a connection early */
    source_read_url(&r);
    source_read_options(&r);
    /* Reading may take minutes, so an unreachable broker must fail first. */
    schema_client_need(
        cli, schema_client_send(cli, "GET", STR_LIT("/mode"), STR_NULL));
    names =
        source_get(&r, JSONTREE_ARRAY, "/subjects", STR_NULL, "?deleted=true");
    source_expect(&r, names->kind == JSONTREE_ARRAY);
    for (at = names->first; at && source_expect(&r, at->text.len > 0);
         at = at->next) {
        count++;
    }
    source_read_subject(&r, STR_LIT(""));
    for (at = names->first; at && cli_is_ok(cli); at = at->next) {
        schema_source_progress("reading subject", out->subject_count, count);
        source_read_subject(&r, at->text);
    }
    for (size_t i = 0; i < r.found_count; i++) {
        source_order(&r, r.found[i]);
    }
    map_fini(&r.by_key);
}
