/* schema_copy.c - copies the schemas of a Tidemark source, with their ids.
 *
 * The round runs it, and so does each reader before it appends records of a
 * newer revision. Workers on several brokers may race: each change names the
 * revision that it was made for. */
#include "tools/mirror/mirror_private.h"

#include "base/fingerprint.h"
#include "base/must.h"
#include "metadata/state/state_core.h"
#include "tools/mirror/schema_diff_core.h"
#include "wire/describe_cluster.h"

#include <pthread.h>
#include <sys/random.h>

enum { SCHEMA_COPY_RACES_MAX = 100 };

#define SCHEMA_COPY_IMPORT "copy them with `tidemark schema import`"

/* A worker has one mirror. */
static struct {
    _Atomic uint64_t cluster; /* a hash of the source's id */
    _Atomic int64_t copied;   /* the revision that this cluster has */
    pthread_mutex_t lock;     /* of the rest */
    struct client *client;
    const struct registry *source; /* both are indexes; NULL: not read yet */
    const struct registry *local;
    bool has_source_changed; /* since the last complete run */
    struct arena arena;      /* of the warnings */
    const struct mirror_fault *warnings;
} schemas = {.lock = PTHREAD_MUTEX_INITIALIZER};

/* See server/api/mirror_schemas.h. out: its type is not COMMAND_CHANGE_REGISTRY
 * if nothing has changed. Errors: also ERR_UNSUPPORTED, for an older broker. */
static enum err schema_copy_ask(struct connection *connection,
                                struct describe_cluster_request request,
                                struct arena *arena, struct command *out,
                                struct why *why)
{
    struct describe_cluster_response response;
    struct exchange x = {.arena = arena};
    enum err err = exchange_begin(&x, connection, API_DESCRIBE_CLUSTER, 0, why);

    *out = (struct command){0};
    request.wants_schemas = true;
    err = err ? err
              : EXCHANGE_ASK(describe_cluster, &x, &request, &response, why);
    if (err) {
        return err;
    }
    err = str_is_null(response.schemas) ? ERR_UNSUPPORTED
                                        : client_error(response.schemas_error);
    if (err) {
        return why_set(why, err, "%s does not give its schemas: %s",
                       connection->address, err_text(err));
    }
    return response.schemas.len == 0
               ? ERR_NONE
               : command_decode(response.schemas, arena, out, why);
}

static void schema_copy_replace(const struct registry **index,
                                const struct registry *next)
{
    registry_unref(*index);
    *index = next;
}

static enum err schema_copy_read_index(struct connection *connection,
                                       const struct registry **index,
                                       bool *has_changed, struct why *why)
{
    struct describe_cluster_request request = {
        .known_revision = *index == NULL ? -1 : (*index)->revision};
    struct arena arena = {0};
    const struct registry *next;
    struct command answer;
    enum err err = schema_copy_ask(connection, request, &arena, &answer, why);

    if (!err && answer.type == COMMAND_CHANGE_REGISTRY) {
        int64_t revision = answer.change_registry.revision;

        answer.change_registry.revision = 0;
        err = registry_change(NULL, &answer.change_registry, &next, why);
        if (!err) {
            struct registry *draft = registry_draft(next);

            draft->revision = revision;
            registry_unref(next);
            schema_copy_replace(index, draft);
            *has_changed = true;
        }
    }
    arena_reset(&arena);
    return err;
}

static void schema_copy_warn(enum mirror_severity severity, const char *cause,
                             const char *text, const char *remedy)
{
    mirror_warnings_add(&schemas.arena, &schemas.warnings,
                        &(struct mirror_fault){.cause = cause,
                                               .text = text,
                                               .remedy = remedy,
                                               .partition = -1,
                                               .severity = severity});
}

static void schema_copy_warn_of_conflicts(const struct schema_diff *diff,
                                          struct arena *arena)
{
    const struct registry_version *v = diff->wrong_version;

    if (diff->wrong_id != 0) {
        schema_copy_warn(
            MIRROR_UNSAFE, "schema_id",
            arena_printf(arena,
                         "schema id %d means another schema here than at the "
                         "source, so such values are not decoded, and clients "
                         "of this registry would misread them",
                         diff->wrong_id)
                .ptr,
            "an id never changes its meaning, so copy into an empty cluster, "
            "or accept that by promoting with --force");
    }
    if (v != NULL) {
        schema_copy_warn(
            MIRROR_WARNING, "schema_version",
            arena_printf(
                arena,
                "version %d of subject \"%.*s\" is another schema here "
                "than at the source",
                v->version, STR_ARG(v->subject))
                .ptr,
            "register it at the source too, or delete it here permanently");
    }
}

/* Stores the next change. is_done: there was none. */
static enum err schema_copy_step(const struct mirror *mirror,
                                 struct connection *source, bool *is_done,
                                 struct why *why)
{
    struct schema_diff_input input = {.source = schemas.source,
                                      .local = schemas.local,
                                      .mirror = mirror->name,
                                      .setting = mirror->setting,
                                      .has_source_changed =
                                          schemas.has_source_changed};
    struct command command = {.type = COMMAND_CHANGE_REGISTRY};
    struct command_change_registry *change = &command.change_registry;
    struct arena arena = {0};
    struct schema_diff diff;
    const struct registry *next;
    enum err err = ERR_NONE;

    must(getrandom(&input.random, sizeof(input.random), 0) > 0);
    diff = schema_diff_next(&input, &arena);
    *change = diff.change;
    *is_done = !diff.has_change && diff.missing_count == 0;
    if (*is_done) {
        schema_copy_warn_of_conflicts(&diff, &arena);
    } else if (!diff.has_change) {
        struct describe_cluster_request request = {
            .schema_ids = diff.missing, .schema_ids_count = diff.missing_count};
        struct command answer;

        must(source != NULL); /* without it, no schema is missing */
        err = schema_copy_ask(source, request, &arena, &answer, why);
        if (!err && (answer.type != COMMAND_CHANGE_REGISTRY ||
                     answer.change_registry.schemas_count == 0 ||
                     answer.change_registry.schemas->id != diff.missing[0])) {
            err = why_set(why, ERR_MALFORMED, "%s does not send schema %d",
                          source->address, diff.missing[0]);
        }
        change->schemas = answer.change_registry.schemas;
        change->schemas_count = answer.change_registry.schemas_count;
    }
    if (!err && !*is_done) {
        err = mirror_store_command(&command, why);
        err = err ? err : registry_change(schemas.local, change, &next, why);
        schema_copy_replace(&schemas.local, err ? NULL : next);
    }
    arena_reset(&arena);
    return err;
}

/* Reads the source's index, if it offers one. Returns a note otherwise. */
static enum err schema_copy_read_source(struct connection *source,
                                        bool *has_changed, const char **note,
                                        struct why *why)
{
    enum err err =
        source == NULL
            ? ERR_NONE
            : schema_copy_read_index(source, &schemas.source, has_changed, why);

    if (err == ERR_UNSUPPORTED || err == ERR_CLUSTER_AUTHORIZATION_FAILED) {
        *note = err == ERR_UNSUPPORTED
                    ? "upgrade the source, or " SCHEMA_COPY_IMPORT
                    : "give the mirror a login at the source, "
                      "or " SCHEMA_COPY_IMPORT;
        err = ERR_NONE;
    }
    if (source == NULL || *note != NULL) {
        schema_copy_replace(&schemas.source, NULL);
        *has_changed = true;
    }
    return err;
}

static enum err schema_copy_all(const struct mirror *mirror,
                                struct connection *source, struct why *why)
{
    const char *note = NULL;
    struct connection *local;
    bool has_changed = false;
    bool is_done = false;
    enum err err = client_connect(schemas.client, CLIENT_ANY, &local, why);

    err = err ? err : schema_copy_read_source(source, &has_changed, &note, why);
    schemas.has_source_changed |= has_changed;
    err =
        err ? err
            : schema_copy_read_index(local, &schemas.local, &has_changed, why);
    if (err || !has_changed) {
        return err;
    }
    arena_reset(&schemas.arena);
    schemas.warnings = NULL;
    for (int races = 0; !err && !is_done;) {
        err = schema_copy_step(mirror, source, &is_done, why);
        if (err == ERR_BUSY && ++races < SCHEMA_COPY_RACES_MAX) {
            client_sleep(schemas.client, races);
            err = schema_copy_read_index(local, &schemas.local, &has_changed,
                                         why);
        }
    }
    if (note != NULL) {
        schema_copy_warn(MIRROR_NOTE, "no_schemas",
                         "the source does not give its schemas to the mirror",
                         note);
    }
    if (err == ERR_TOO_LARGE || err == ERR_INVALID) {
        bool is_read = !schema_copy_read_index(local, &schemas.local,
                                               &has_changed, &(struct why){""});

        schema_copy_warn(MIRROR_UNSAFE, "schemas_refused",
                         arena_printf(&schemas.arena,
                                      "schemas of the source are missing: %s",
                                      why->text)
                             .ptr,
                         "correct that in this cluster, or accept it by "
                         "promoting with --force");
        return is_read ? ERR_NONE : err;
    }
    return err;
}

enum err schema_copy_run(const struct mirror *mirror, struct connection *source,
                         struct str cluster_id, int64_t revision,
                         struct why *why)
{
    uint64_t cluster = 0;
    enum err err;

    fingerprint_text(&cluster, cluster_id);
    if ((source != NULL && !source->is_tidemark) ||
        (cluster == schemas.cluster && revision <= schemas.copied)) {
        return ERR_NONE;
    }
    pthread_mutex_lock(&schemas.lock);
    if (schemas.client == NULL) {
        schemas.client = mirror_open_local();
    }
    if (cluster != schemas.cluster) {
        schemas.copied = 0;
        schemas.cluster = cluster;
        schema_copy_replace(&schemas.source, NULL);
    }
    err = schema_copy_all(mirror, source, why);
    if (err) {
        schema_copy_replace(&schemas.local,
                            NULL); /* so the next run compares */
    } else {
        schemas.has_source_changed = false;
        schemas.copied = revision == INT64_MAX || schemas.source != NULL
                             ? registry_revision(schemas.source)
                             : revision;
    }
    pthread_mutex_unlock(&schemas.lock);
    return err;
}

const struct mirror_fault *schema_copy_warnings(struct arena *arena)
{
    const struct mirror_fault *copy = NULL;

    pthread_mutex_lock(&schemas.lock);
    mirror_warnings_add(arena, &copy, schemas.warnings);
    pthread_mutex_unlock(&schemas.lock);
    return copy;
}
