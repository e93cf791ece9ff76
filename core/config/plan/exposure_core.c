/* exposure_core.c - see exposure_core.h. A place is a topic or a view. */
#include "config/plan/exposure_core.h"

#include "base/array.h"
#include "config/plan/dataflow_reads_core.h"
#include "config/plan/policy_loss_core.h"
#include "config/plan/policy_views_core.h"

enum {
    EXPOSURE_CHECKS_MAX = 5000000, /* of rights */
    EXPOSURE_TEXTS_MAX = 20,
    EXPOSURE_NAMES_SHOWN = 3,
};

#define EXPOSURE_TOO_MANY                                                      \
    "not all readers of hidden data were checked, because there are too "      \
    "many: grant rights to roles"

struct survey {
    const struct auth *auth; /* after the change */
    struct policy_readers readers;
    int64_t checks;
    struct arena *arena;
};

/* The hidden data that a place shows to each of its readers. */
struct place {
    const struct dataflow_node *node; /* NULL: it does not exist */
    struct dataflow_secrets secrets;  /* that exempt pipelines write to it */
    /* The views and masked copies that show less of the same records. */
    const struct dataflow_node **guards;
    size_t guards_count;
};

/* The new readers of one place. */
struct finding {
    struct map readers;
    const char *names; /* the first few; NULL: there are none */
    struct str data;   /* what the first one gets, and the remedy */
};

static bool exposure_enforces(const struct auth *auth)
{
    return authorizer_mode(auth) == AUTH_MODE_ENFORCE;
}

static struct survey survey_of(const struct auth *auth, struct arena *arena)
{
    struct survey s = {.auth = auth, .arena = arena};

    if (exposure_enforces(auth)) {
        s.readers = policy_views_readers(auth, arena);
    } else {
        s.readers.items = ARENA_NEW(arena, struct policy_reader);
        s.readers.count = 1;
        *s.readers.items = (struct policy_reader){
            STR_LIT("ACLs are not enforced, so every client"),
            {.name = STR_LIT("User:")}};
    }
    return s;
}

/* Superusers do not count: they can read the stored bytes anyway. */
static bool survey_reads(struct survey *s, const struct auth *auth,
                         const struct policy_reader *reader,
                         const struct dataflow_node *place)
{
    struct access read = {ACL_READ, ACL_TOPIC, place->name};

    s->checks++;
    return !exposure_enforces(auth) ||
           authorizer_decide(auth, &reader->principal, &read).reason ==
               VERDICT_ALLOWED;
}

/* --- places --- */

static bool place_hides(const struct dataflow_node *node)
{
    return node->filters || node->select.len > 0 || node->masks.count > 0;
}

/* A guard that the same plan creates has not hidden anything yet. */
static void place_add_guard(struct place *place,
                            const struct dataflow_node *guard,
                            struct arena *arena)
{
    if (guard->is_stored && place_hides(guard)) {
        *ARRAY_PUSH_LEAN(arena, place->guards, place->guards_count) = guard;
    }
}

static void place_find_guards(struct place *place,
                              const struct dataflow_node *topic,
                              struct arena *arena)
{
    for (size_t i = 0; i < topic->edges_count; i++) {
        const struct dataflow_node *reader = topic->edges[i].to;
        bool copies = reader->resource == RESOURCE_PIPELINE &&
                      !reader->has_processor && topic->masks.count == 0;

        if (reader->resource == RESOURCE_VIEW) {
            place_add_guard(place, reader, arena);
        }
        for (size_t j = 0; copies && j < reader->edges_count; j++) {
            place_add_guard(place, reader->edges[j].to, arena);
        }
    }
}

/* Views differ on purpose, so one that hides anything bypasses no other. */
static struct place place_of(const struct survey *s,
                             const struct dataflow_node *node)
{
    struct place place = {.node = node};

    if (node == NULL || node->resource == RESOURCE_PIPELINE) {
        return place;
    }
    place.secrets = dataflow_list_unmasked(node, s->auth, s->arena);
    if (node->source == NULL) {
        place_find_guards(&place, node, s->arena);
    } else if (!place_hides(node)) {
        place_find_guards(&place, node->source, s->arena);
    }
    return place;
}

static bool place_is_harmless(const struct place *place)
{
    return place->secrets.count + place->guards_count == 0;
}

/* The hidden data that the reader would get there; null: none. */
static struct str place_show(struct survey *s, const struct place *place,
                             const struct policy_reader *reader)
{
    struct hiding_reader with_roles = {.name = reader->principal.name};

    if (place->secrets.count > 0) {
        with_roles.roles_count = authorizer_roles(s->auth, &reader->principal,
                                                  s->arena, &with_roles.roles);
    }
    for (size_t i = 0; i < place->secrets.count; i++) {
        const struct dataflow_secret *secret = &place->secrets.items[i];

        if (!hiding_exempts(secret->mask->except, &with_roles)) {
            return arena_printf(
                s->arena, "%s in %s, because the pipeline %s reads it unmasked",
                dataflow_name_secret(secret, s->arena), place->node->name.ptr,
                secret->pipeline->name.ptr);
        }
    }
    for (size_t i = 0; i < place->guards_count; i++) {
        if (survey_reads(s, s->auth, reader, place->guards[i])) {
            return arena_printf(s->arena, "the data that %s hides in %s",
                                place->guards[i]->name.ptr,
                                place->node->name.ptr);
        }
    }
    return STR_NULL;
}

/* --- findings --- */

static void finding_add(struct finding *f, struct str reader, struct str data,
                        struct arena *arena)
{
    if (str_is_null(data) || map_put(&f->readers, reader, f) != NULL ||
        map_count(&f->readers) > EXPOSURE_NAMES_SHOWN) {
        return;
    }
    if (f->names == NULL) {
        f->names = arena_str(arena, reader).ptr;
        f->data = data;
    } else {
        f->names =
            arena_printf(arena, "%s, %.*s", f->names, STR_ARG(reader)).ptr;
    }
}

/* Null: it has no readers. */
static struct str finding_end(struct finding *f, struct arena *arena)
{
    size_t count = map_count(&f->readers);
    struct str more =
        count > EXPOSURE_NAMES_SHOWN
            ? arena_printf(arena, " and %zu more", count - EXPOSURE_NAMES_SHOWN)
            : STR_LIT("");

    map_fini(&f->readers);
    return count == 0 ? STR_NULL
                      : arena_printf(arena, "%s%s could read %s", f->names,
                                     more.ptr, f->data.ptr);
}

/* --- a view or a pipeline changes --- */

static struct str survey_compare(struct survey *s,
                                 const struct dataflow *before,
                                 const struct dataflow_node *node)
{
    struct place now = place_of(s, node);
    struct place old = place_of(s, dataflow_find(before, node->name));
    struct finding found = {0};

    for (size_t i = 0; !place_is_harmless(&now) && i < s->readers.count; i++) {
        const struct policy_reader *reader = &s->readers.items[i];

        if (s->checks > EXPOSURE_CHECKS_MAX) {
            map_fini(&found.readers);
            return STR_LIT(EXPOSURE_TOO_MANY);
        }
        if (survey_reads(s, s->auth, reader, node) &&
            (node->source == NULL ||
             !survey_reads(s, s->auth, reader, node->source)) &&
            str_is_null(place_show(s, &old, reader))) {
            finding_add(&found, reader->name, place_show(s, &now, reader),
                        s->arena);
        }
    }
    return finding_end(&found, s->arena);
}

/* The outputs of a pipeline, and their views. */
static struct str survey_outputs(struct survey *s,
                                 const struct dataflow *before,
                                 const struct dataflow_node *pipeline)
{
    for (size_t i = 0; i < pipeline->edges_count; i++) {
        const struct dataflow_node *output = pipeline->edges[i].to;
        struct str text = survey_compare(s, before, output);

        for (size_t j = 0; str_is_null(text) && j < output->edges_count; j++) {
            if (output->edges[j].to->resource == RESOURCE_VIEW) {
                text = survey_compare(s, before, output->edges[j].to);
            }
        }
        if (!str_is_null(text)) {
            return arena_printf(s->arena,
                                "%s: keep them out with ACLs, or add \"%s\" to "
                                "the pipeline's `open`",
                                text.ptr, output->name.ptr);
        }
    }
    return STR_NULL;
}

/* An older ACL for a prefix can give a new view to readers by accident. */
static struct str survey_prefixes(const struct survey *s,
                                  const struct auth *before,
                                  const struct dataflow_node *view)
{
    const struct acl *acl =
        view->is_stored || !exposure_enforces(s->auth)
            ? NULL
            : policy_views_find_prefix(&s->readers, before, view->name,
                                       view->source->name);

    return acl == NULL
               ? STR_NULL
               : arena_printf(s->arena,
                              "%.*s may not read %s, but gets the new view %s "
                              "through the ACL for \"%.*s\"",
                              STR_ARG(acl->principal), view->source->name.ptr,
                              view->name.ptr,
                              STR_ARG(acl_name_text(acl, s->arena)));
}

struct str exposure_of_resource(const struct exposure_side *before,
                                const struct exposure_side *after,
                                struct str name, struct arena *arena)
{
    const struct dataflow_node *node = dataflow_find(&after->flow, name);
    struct arena scratch = {0};
    struct survey s = survey_of(after->auth, &scratch);
    struct str text;

    if (node->source == NULL) {
        text = survey_outputs(&s, &before->flow, node);
    } else {
        text = survey_compare(&s, &before->flow, node);
        text =
            str_is_null(text) ? survey_prefixes(&s, before->auth, node) : text;
    }
    text = str_is_null(text) ? text : arena_str(arena, text);
    arena_reset(&scratch);
    return text;
}

/* --- rights change --- */

struct grants {
    struct survey survey;
    const struct auth *before;
    const struct policy_plan *policy;
    bool *is_revealing;
    struct plan_warnings *found;
    struct arena *arena; /* of these */
};

static void grants_report(struct grants *g, struct str text)
{
    if (!str_is_null(text) && g->found->count < EXPOSURE_TEXTS_MAX) {
        *ARRAY_PUSH_LEAN(g->arena, g->found->texts, g->found->count) =
            arena_str(g->arena, text);
    }
}

/* Whether the item may be the one that lets these readers in. places: a set of
 * names. readers: likewise; NULL: any. */
static bool grants_admit(const struct policy_item *item,
                         const struct map *places, const struct map *readers,
                         struct arena *arena)
{
    const struct auth_change *change = &item->change;
    struct str who = change->acl.principal;

    if (change->kind == AUTH_SET_MODE) {
        return change->mode != AUTH_MODE_ENFORCE;
    }
    if (change->kind == AUTH_ADD_ROLE || change->kind == AUTH_REMOVE_ROLE) {
        who = arena_printf(arena, "User:%.*s", STR_ARG(change->name));
    } else if (!policy_views_grants_read(item, places)) {
        return false;
    }
    return readers == NULL || map_find(readers, who) != NULL ||
           !attachment_matches(STR_LIT("User:*"), who) ||
           str_eq(who, STR_LIT("User:*"));
}

static void grants_blame(const struct grants *g,
                         const struct dataflow_node *place,
                         const struct map *readers)
{
    struct map places = {0};

    (void)map_put(&places, place->name, &places);
    for (size_t i = 0; i < g->policy->count; i++) {
        g->is_revealing[i] |= grants_admit(&g->policy->items[i], &places,
                                           readers, g->survey.arena);
    }
    map_fini(&places);
}

static void grants_check_place(struct grants *g,
                               const struct dataflow_node *node)
{
    struct survey *s = &g->survey;
    struct place place = place_of(s, node);
    struct finding found = {0};

    if (place_is_harmless(&place)) {
        return;
    }
    if (s->checks > EXPOSURE_CHECKS_MAX) {
        grants_blame(g, node, NULL);
        return;
    }
    for (size_t i = 0; i < s->readers.count; i++) {
        const struct policy_reader *reader = &s->readers.items[i];

        if (survey_reads(s, s->auth, reader, node) &&
            !survey_reads(s, g->before, reader, node) &&
            (node->source == NULL ||
             !survey_reads(s, s->auth, reader, node->source))) {
            finding_add(&found, reader->name, place_show(s, &place, reader),
                        s->arena);
        }
    }
    if (found.names != NULL) {
        grants_blame(g, node, &found.readers);
    }
    grants_report(g, finding_end(&found, s->arena));
}

/* A topic or view whose mask exempts the role; NULL: there is none. */
static const struct dataflow_node *
grants_find_unmasked(const struct dataflow *flow, struct str role)
{
    const struct hiding_reader reader = {.roles = &role, .roles_count = 1};

    for (size_t i = 0; i < flow->count; i++) {
        const struct hidings *masks = &flow->nodes[i]->masks;

        for (size_t j = 0; j < masks->count; j++) {
            if (hiding_exempts(masks->items[j].except, &reader)) {
                return flow->nodes[i];
            }
        }
    }
    return NULL;
}

static void grants_check_roles(struct grants *g, const struct dataflow *flow)
{
    for (size_t i = 0; i < policy_count_changes(g->policy); i++) {
        const struct auth_change *change = &g->policy->items[i].change;
        const struct dataflow_node *node =
            change->kind == AUTH_ADD_ROLE
                ? grants_find_unmasked(flow, change->role)
                : NULL;

        if (node != NULL) {
            g->is_revealing[i] = true;
            grants_report(
                g, arena_printf(g->survey.arena,
                                "%.*s gets the role %.*s, which reads without "
                                "a mask, for example in %s",
                                STR_ARG(change->name), STR_ARG(change->role),
                                node->name.ptr));
        }
    }
}

struct plan_warnings exposure_of_policy(const struct dataflow *flow,
                                        const struct auth *auth,
                                        const struct policy_plan *policy,
                                        bool *is_revealing, struct arena *arena)
{
    struct policy_loss rights = policy_loss_open(auth, policy);
    struct arena scratch = {0};
    struct plan_warnings found = {0};
    struct grants g = {.survey = survey_of(rights.after, &scratch),
                       .before = auth,
                       .policy = policy,
                       .is_revealing = is_revealing,
                       .found = &found,
                       .arena = arena};

    if (is_revealing == NULL) {
        g.is_revealing = arena_array(&scratch, policy->count, sizeof(bool));
    }
    grants_check_roles(&g, flow);
    for (size_t i = 0; exposure_enforces(auth) && i < flow->count; i++) {
        grants_check_place(&g, flow->nodes[i]);
    }
    if (g.survey.checks > EXPOSURE_CHECKS_MAX) {
        grants_report(&g, STR_LIT(EXPOSURE_TOO_MANY));
    }
    policy_loss_close(&rights);
    arena_reset(&scratch);
    return found;
}
