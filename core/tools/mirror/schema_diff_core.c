/* schema_diff_core.c - see schema_diff_core.h. */
#include "tools/mirror/schema_diff_core.h"

#include "base/array.h"
#include "metadata/model/mirror_core.h"
#include "metadata/state/schema_ids_core.h"

enum {
    DIFF_ROWS_MAX = 1000, /* of one kind in a step */
    /* Mirrors in both directions skip after each new schema, so only the first
     * skip may be large. */
    DIFF_ID_GAP = 10000,
};

enum diff_owner {
    DIFF_COPIED_TOPIC, /* the subject is its TOPIC-key or TOPIC-value */
    DIFF_OTHER_TOPIC,
    DIFF_NO_TOPIC,
};

struct diffing {
    const struct schema_diff_input *in;
    struct arena *arena;
    struct schema_diff out;
    struct str *references; /* of the source's schemas that have some */
    int32_t references_count;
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

static enum diff_owner diff_owner_of(const struct diffing *d,
                                     struct str subject)
{
    const char *dash = memrchr(subject.ptr, '-', subject.len);
    struct str topic =
        str_sub(subject.ptr, dash == NULL ? 0 : (size_t)(dash - subject.ptr));
    struct str suffix =
        str_sub(subject.ptr + topic.len, subject.len - topic.len);

    if (!str_eq(suffix, STR_LIT("-key")) &&
        !str_eq(suffix, STR_LIT("-value"))) {
        return DIFF_NO_TOPIC;
    }
    return mirror_chooses(d->in->setting, topic) ? DIFF_COPIED_TOPIC
                                                 : DIFF_OTHER_TOPIC;
}

static bool diff_concerns_id(const struct diffing *d, int32_t id)
{
    const struct registry *source = d->in->source;
    int32_t place = registry_seek(source, REGISTRY_USES,
                                  &(struct registry_version){.schema_id = id});
    const struct registry_version *use;

    while ((use = registry_at(source, REGISTRY_USES, place++)) != NULL &&
           use->schema_id == id) {
        if (diff_owner_of(d, use->subject) != DIFF_OTHER_TOPIC) {
            return true;
        }
    }
    return false;
}

static void diff_put_conflict(struct diffing *d, int32_t id, bool warns)
{
    const struct schema_diff_input *in = d->in;

    if (d->out.wrong_id == 0 && warns) {
        d->out.wrong_id = id;
    }
    if (!registry_has_conflict(in->local, registry_mirror_key(in->mirror),
                               id)) {
        *DIFF_PUSH(d, change.conflicts) =
            (struct command_change_registry_conflict){id, in->mirror};
    }
}

/* Keeps the next local ids above those that the source gives out. */
static void diff_skip_ids(struct diffing *d, int32_t highest)
{
    int32_t last_id = registry_last_id(d->in->local);
    int32_t from = MAX(highest, last_id);
    int32_t gap = DIFF_ID_GAP + (int32_t)(d->in->random % DIFF_ID_GAP);

    if (last_id < STATE_SCHEMA_ID_GAP) {
        d->out.change.last_id = schema_ids_beyond(from, d->in->random);
    } else if (last_id < INT32_MAX && last_id - highest < DIFF_ID_GAP / 2) {
        d->out.change.last_id = MIN(from, INT32_MAX - gap) + gap;
    }
}

static void diff_schemas(struct diffing *d)
{
    const struct schema_diff_input *in = d->in;
    const struct registry_schema *theirs;
    int32_t highest = 0;

    for (int32_t i = 0;
         (theirs = registry_at(in->source, REGISTRY_SCHEMAS, i)) != NULL; i++) {
        const struct registry_schema *ours = diff_find(in->local, theirs->id);

        highest = theirs->id;
        if (theirs->references.len > strlen("[]")) {
            *ARRAY_PUSH_LEAN(d->arena, d->references, d->references_count) =
                theirs->references;
        }
        if (ours != NULL && !str_eq(ours->fingerprint, theirs->fingerprint)) {
            diff_put_conflict(d, theirs->id, diff_concerns_id(d, theirs->id));
        } else if ((ours == NULL ||
                    (str_is_null(ours->text) && !str_is_null(theirs->text))) &&
                   d->out.missing_count < DIFF_ROWS_MAX) {
            *DIFF_PUSH(d, missing) = theirs->id;
        }
    }
    diff_skip_ids(d, highest);
}

/* If the source is a standby too, its copies may use an id in another sense
 * than its registry does. */
static void diff_conflicts(struct diffing *d)
{
    const struct registry_conflict *conflict;

    for (int32_t i = 0;
         (conflict = registry_at(d->in->source, REGISTRY_CONFLICTS, i)); i++) {
        const struct registry_schema *theirs =
            diff_find(d->in->source, conflict->id);
        const struct registry_schema *ours =
            diff_find(d->in->local, conflict->id);

        if (ours == NULL || theirs == NULL ||
            str_eq(ours->fingerprint, theirs->fingerprint)) {
            diff_put_conflict(d, conflict->id, true);
        }
    }
}

/* The source's nth version of the subject, from 0; NULL behind the last one. */
static const struct registry_version *
diff_their_version(const struct diffing *d, struct str subject, int32_t n)
{
    const struct registry *source = d->in->source;
    const struct registry_version *v = registry_at(
        source, REGISTRY_VERSIONS,
        registry_seek(source, REGISTRY_VERSIONS,
                      &(struct registry_version){.subject = subject}) +
            n);

    return v != NULL && str_eq(v->subject, subject) ? v : NULL;
}

/* Whether the source has the schema of our version in the same subject. Both
 * clusters have then registered it from one file. */
static bool diff_source_has(const struct diffing *d,
                            const struct registry_version *ours)
{
    struct str fingerprint =
        diff_find(d->in->local, ours->schema_id)->fingerprint;
    const struct registry_version *v;

    for (int32_t n = 0; (v = diff_their_version(d, ours->subject, n)); n++) {
        if (str_eq(diff_find(d->in->source, v->schema_id)->fingerprint,
                   fingerprint)) {
            return true;
        }
    }
    return false;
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

/* Whether the source's version replaces ours, which has another id. For one
 * schema with two ids, the lower one wins unless the subject's topic is copied.
 */
static bool diff_replaces(const struct diffing *d,
                          const struct registry_version *theirs,
                          const struct registry_version *ours)
{
    const struct registry *source = d->in->source;

    return d->in->has_source_changed && diff_source_has(d, ours) &&
           (theirs->schema_id < ours->schema_id ||
            diff_owner_of(d, ours->subject) == DIFF_COPIED_TOPIC ||
            !str_eq(diff_find(d->in->local, ours->schema_id)->fingerprint,
                    diff_find(source, theirs->schema_id)->fingerprint));
}

static bool diff_is_referenced(const struct diffing *d, struct str subject)
{
    for (int32_t i = 0; i < d->references_count; i++) {
        if (memmem(d->references[i].ptr, d->references[i].len, subject.ptr,
                   subject.len)) {
            return true;
        }
    }
    return false;
}

/* The source's first version of the subject that is another schema here. */
static const struct registry_version *diff_find_clash(const struct diffing *d,
                                                      struct str subject)
{
    const struct registry_version *v;

    for (int32_t n = 0; (v = diff_their_version(d, subject, n)); n++) {
        const struct registry_version *ours =
            registry_find(d->in->local, REGISTRY_VERSIONS, v);

        if (ours != NULL &&
            !(ours->schema_id == v->schema_id &&
              diff_is_copied(d, v->schema_id)) &&
            !diff_source_has(d, ours)) {
            return v;
        }
    }
    return NULL;
}

/* Whether the subject here gets the source's versions and levels. It must not
 * if it may be an unrelated one of the same name. */
static bool diff_follows(struct diffing *d, struct str subject)
{
    enum diff_owner owner = diff_owner_of(d, subject);
    const struct registry_version *clash;

    if (owner == DIFF_OTHER_TOPIC && !diff_is_referenced(d, subject)) {
        return false;
    }
    clash = diff_find_clash(d, subject);
    if (d->out.wrong_version == NULL) {
        d->out.wrong_version = clash;
    }
    return clash == NULL || owner == DIFF_COPIED_TOPIC;
}

static void diff_versions(struct diffing *d)
{
    const struct schema_diff_input *in = d->in;
    const struct registry_version *v;
    struct str subject = STR_NULL;
    bool follows = false;

    for (int32_t i = 0; (v = registry_at(in->source, REGISTRY_VERSIONS, i));
         i++) {
        const struct registry_version *ours =
            registry_find(in->local, REGISTRY_VERSIONS, v);

        if (i == 0 || !str_eq(v->subject, subject)) {
            subject = v->subject;
            follows = diff_follows(d, subject);
        }
        if (follows && diff_is_copied(d, v->schema_id) &&
            (ours == NULL || (ours->schema_id == v->schema_id
                                  ? v->is_deleted && !ours->is_deleted
                                  : diff_replaces(d, v, ours)))) {
            diff_put_version(d, v, v->is_deleted);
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

static struct str diff_choose(struct str ours, struct str theirs, bool replaces)
{
    return theirs.len > 0 && (replaces || ours.len == 0) ? theirs : ours;
}

/* A level that is set here changes only for a copied topic, because other
 * subjects may have several sources. The mode is a state of one cluster. */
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
        bool replaces = d->in->has_source_changed &&
                        diff_owner_of(d, theirs->name) == DIFF_COPIED_TOPIC;
        struct command_change_registry_subject row = {
            theirs->name,
            diff_choose(ours.compatibility, theirs->compatibility, replaces),
            ours.mode,
            .normalize =
                diff_choose(ours.normalize, theirs->normalize, replaces)};

        if ((found == NULL || !str_eq(row.compatibility, ours.compatibility) ||
             !str_eq(row.normalize, ours.normalize)) &&
            diff_follows(d, theirs->name)) {
            *DIFF_PUSH(d, change.subjects) = row;
        }
    }
}

struct schema_diff schema_diff_next(const struct schema_diff_input *input,
                                    struct arena *arena)
{
    struct diffing d = {input, arena,
                        .out.change.revision = registry_revision(input->local)};
    const struct command_change_registry *change = &d.out.change;

    diff_schemas(&d);
    diff_conflicts(&d);
    if (d.out.missing_count == 0) {
        diff_versions(&d);
        diff_subjects(&d);
    }
    d.out.has_change = change->last_id > 0 || change->conflicts_count > 0 ||
                       change->versions_count > 0 || change->subjects_count > 0;
    return d.out;
}
