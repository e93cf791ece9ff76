/* schema_diff_core.c - see schema_diff_core.h. */
#include "tools/mirror/schema_diff_core.h"

#include "base/array.h"
#include "metadata/model/mirror_core.h"
#include "metadata/state/schema_ids_core.h"

enum { DIFF_ROWS_MAX = 1000 }; /* of one kind in a step */

struct diffing {
    const struct schema_diff_input *in;
    struct arena *arena;
    struct schema_diff out;
};

#define DIFF_PUSH(d, list)                                                     \
    ARRAY_PUSH_LEAN((d)->arena, (d)->out.list, (d)->out.list##_count)

/* Also finds a schema that was deleted permanently. */
static const struct registry_schema *diff_find(const struct registry *registry,
                                               int32_t id)
{
    return registry_find(registry, REGISTRY_SCHEMAS,
                         &(struct registry_schema){.id = id});
}

/* False for TOPIC-key and TOPIC-value of a topic that is not copied. */
static bool diff_concerns(const struct diffing *d, struct str subject)
{
    const char *dash = memrchr(subject.ptr, '-', subject.len);
    struct str topic =
        str_sub(subject.ptr, dash == NULL ? 0 : (size_t)(dash - subject.ptr));
    struct str suffix =
        str_sub(subject.ptr + topic.len, subject.len - topic.len);

    return !(str_eq(suffix, STR_LIT("-key")) ||
             str_eq(suffix, STR_LIT("-value"))) ||
           (mirror_matches(d->in->topics, topic) &&
            !mirror_matches(d->in->except, topic));
}

static bool diff_concerns_id(const struct diffing *d, int32_t id)
{
    const struct registry *source = d->in->source;
    int32_t place = registry_seek(source, REGISTRY_USES,
                                  &(struct registry_version){.schema_id = id});
    const struct registry_version *use;

    while ((use = registry_at(source, REGISTRY_USES, place++)) != NULL &&
           use->schema_id == id) {
        if (diff_concerns(d, use->subject)) {
            return true;
        }
    }
    return false;
}

static void diff_schemas(struct diffing *d)
{
    const struct schema_diff_input *in = d->in;
    uint64_t key = registry_mirror_key(in->mirror);
    int32_t last_id = in->local == NULL ? 0 : in->local->last_id;
    const struct registry_schema *theirs;
    int32_t highest = 0;

    for (int32_t i = 0;
         (theirs = registry_at(in->source, REGISTRY_SCHEMAS, i)) != NULL; i++) {
        const struct registry_schema *ours = diff_find(in->local, theirs->id);

        highest = theirs->id;
        if (ours == NULL && d->out.missing_count < DIFF_ROWS_MAX) {
            *DIFF_PUSH(d, missing) = theirs->id;
        }
        if (ours == NULL || str_eq(ours->fingerprint, theirs->fingerprint)) {
            continue;
        }
        if (d->out.wrong_id == 0 && diff_concerns_id(d, theirs->id)) {
            d->out.wrong_id = theirs->id;
        }
        if (!registry_has_conflict(in->local, key, theirs->id)) {
            *DIFF_PUSH(d, change.conflicts) =
                (struct command_change_registry_conflict){theirs->id,
                                                          in->mirror};
        }
    }
    if (last_id < INT32_MAX && last_id - highest < STATE_SCHEMA_ID_GAP / 2) {
        d->out.change.last_id =
            schema_ids_beyond(MAX(highest, last_id), in->random);
    }
}

static bool diff_source_has(const struct diffing *d, int32_t local_id)
{
    const struct registry_schema key = {
        .fingerprint = diff_find(d->in->local, local_id)->fingerprint};
    const struct registry_schema *found =
        registry_at(d->in->source, REGISTRY_FINGERPRINTS,
                    registry_seek(d->in->source, REGISTRY_FINGERPRINTS, &key));

    return found != NULL && str_eq(found->fingerprint, key.fingerprint);
}

/* Whether both sides have the same schema under this id, and ours is live. */
static bool diff_is_copied(const struct diffing *d, int32_t id)
{
    const struct registry_schema *ours = registry_find_schema(d->in->local, id);
    const struct registry_schema *theirs = diff_find(d->in->source, id);

    return ours != NULL && theirs != NULL &&
           str_eq(ours->fingerprint, theirs->fingerprint);
}

static void diff_put_version(struct diffing *d,
                             const struct registry_version *v, bool is_deleted)
{
    if (d->out.change.versions_count < DIFF_ROWS_MAX) {
        *DIFF_PUSH(d, change.versions) =
            (struct command_change_registry_version){
                v->subject, v->version, v->schema_id, .is_deleted = is_deleted};
    }
}

/* A local version gives way if the source has its schema too: both clusters
 * have then registered it from one file. */
static void diff_versions(struct diffing *d)
{
    const struct schema_diff_input *in = d->in;
    const struct registry_version *v;

    for (int32_t i = 0; (v = registry_at(in->source, REGISTRY_VERSIONS, i));
         i++) {
        const struct registry_version *ours =
            registry_find(in->local, REGISTRY_VERSIONS, v);

        if (!diff_is_copied(d, v->schema_id)) {
            continue;
        }
        if (ours == NULL || (ours->schema_id == v->schema_id
                                 ? v->is_deleted && !ours->is_deleted
                                 : diff_source_has(d, ours->schema_id))) {
            diff_put_version(d, v, v->is_deleted);
        } else if (ours->schema_id != v->schema_id &&
                   d->out.wrong_version == NULL &&
                   diff_concerns(d, v->subject)) {
            d->out.wrong_version = v;
        }
    }
    /* The source has deleted these permanently. Copied records may need them.
     */
    for (int32_t i = 0; (v = registry_at(in->local, REGISTRY_VERSIONS, i));
         i++) {
        if (!v->is_deleted && diff_is_copied(d, v->schema_id) &&
            registry_find_schema(in->source, v->schema_id) == NULL &&
            registry_find(in->source, REGISTRY_VERSIONS, v) == NULL) {
            diff_put_version(d, v, true);
        }
    }
}

/* Whether the first version of the subject is the same on both sides. */
static bool diff_is_shared(const struct diffing *d, struct str subject)
{
    const struct registry *source = d->in->source;
    const struct registry_version *first = registry_at(
        source, REGISTRY_VERSIONS,
        registry_seek(source, REGISTRY_VERSIONS,
                      &(struct registry_version){.subject = subject}));
    const struct registry_version *ours =
        first == NULL || !str_eq(first->subject, subject)
            ? NULL
            : registry_find(d->in->local, REGISTRY_VERSIONS, first);

    return ours != NULL && ours->schema_id == first->schema_id &&
           diff_is_copied(d, first->schema_id);
}

static struct str diff_choose(struct str ours, struct str theirs, bool follows)
{
    return theirs.len > 0 && (follows || ours.len == 0) ? theirs : ours;
}

/* The mode stays, because READONLY or IMPORT is a state of one cluster. */
static void diff_subjects(struct diffing *d)
{
    const struct registry_subject *theirs;

    for (int32_t i = 0;
         d->out.change.subjects_count < DIFF_ROWS_MAX &&
         (theirs = registry_at(d->in->source, REGISTRY_SUBJECTS, i)) != NULL;
         i++) {
        const struct registry_subject *found =
            registry_find(d->in->local, REGISTRY_SUBJECTS, theirs);
        struct registry_subject ours =
            found != NULL ? *found : (struct registry_subject){0};
        bool follows = diff_is_shared(d, theirs->name);
        struct command_change_registry_subject row = {
            theirs->name,
            diff_choose(ours.compatibility, theirs->compatibility, follows),
            ours.mode,
            .normalize =
                diff_choose(ours.normalize, theirs->normalize, follows)};

        if (found == NULL || !str_eq(row.compatibility, ours.compatibility) ||
            !str_eq(row.normalize, ours.normalize)) {
            *DIFF_PUSH(d, change.subjects) = row;
        }
    }
}

struct schema_diff schema_diff_next(const struct schema_diff_input *input,
                                    struct arena *arena)
{
    struct diffing d = {
        input, arena, {.change.revision = registry_revision(input->local)}};
    const struct command_change_registry *change = &d.out.change;

    diff_schemas(&d);
    if (d.out.missing_count == 0) {
        diff_versions(&d);
        diff_subjects(&d);
    }
    d.out.has_change = change->last_id > 0 || change->conflicts_count > 0 ||
                       change->versions_count > 0 || change->subjects_count > 0;
    return d.out;
}
