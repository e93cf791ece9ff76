/* exposure_core.c - lists each reader of each trail, first before the change
 * and then after it, and warns of the new ones. */
#include "config/plan/exposure_core.h"

#include "base/array.h"
#include "config/plan/dataflow_trace_core.h"
#include "config/plan/plan_private.h"
#include "config/plan/policy_views_core.h"
#include "security/acl/authorizer_core.h"

enum {
    EXPOSURE_CHECKS_MAX = 5000000, /* of rights, on each side */
    EXPOSURE_KNOWN_MAX = 200000,   /* further old readers count as new */
    EXPOSURE_WARNINGS_MAX = 20,
    EXPOSURE_NAMES_SHOWN = 3,
};

/* Hidden data, and the topic or view that hides it. */
struct secret {
    struct hidden hidden;
    const struct dataflow_node *guard;
    struct str except;
};

struct names {
    struct map all;
    const char *text; /* the first few */
};

/* One warning: all fields of one guard that reach one place. */
struct finding {
    struct secret secret;
    const struct trail *trail;
    struct names readers; /* none: the place only keeps old records */
    struct names fields;
};

struct survey {
    const struct exposure_side *side;
    const struct exposure_side *before; /* NULL while `side` is that one */
    struct policy_readers principals;
    struct map readers; /* struct policy_readers, by topic */
    struct map trails;  /* by hidden data, which many views may share */
    int64_t checks;
    struct map known; /* the trails before the change, by data and reader */
    struct map found; /* the findings, by guard and place */
    struct finding findings[EXPOSURE_WARNINGS_MAX];
    bool has_more;
    struct names queued; /* masked topics whose letters a queue may expose */
    struct arena arena;
};

static void names_add(struct names *names, struct str name, struct arena *arena)
{
    if (map_put(&names->all, name, names) == NULL &&
        map_count(&names->all) <= EXPOSURE_NAMES_SHOWN) {
        names->text =
            names->text == NULL
                ? arena_str(arena, name).ptr
                : arena_printf(arena, "%s, %.*s", names->text, STR_ARG(name))
                      .ptr;
    }
}

static const char *names_text(const struct names *names, struct arena *arena)
{
    size_t count = map_count(&names->all);

    return count <= EXPOSURE_NAMES_SHOWN
               ? names->text
               : arena_printf(arena, "%s and %zu more", names->text,
                              count - EXPOSURE_NAMES_SHOWN)
                     .ptr;
}

/* --- readers --- */

static bool survey_enforces(const struct survey *s)
{
    return authorizer_mode(s->side->auth) == AUTH_MODE_ENFORCE;
}

/* Superusers do not count: they can read the stored bytes anyway. */
static bool survey_may_read(struct survey *s,
                            const struct policy_reader *reader,
                            struct str topic)
{
    struct access read = {ACL_READ, ACL_TOPIC, topic};

    s->checks++;
    return authorizer_decide(s->side->auth, &reader->principal, &read).reason ==
           VERDICT_ALLOWED;
}

static const struct policy_readers *survey_readers(struct survey *s,
                                                   struct str topic)
{
    struct policy_readers *list = map_find(&s->readers, topic);

    if (list == NULL) {
        list = ARENA_NEW(&s->arena, struct policy_readers);
        (void)map_put(&s->readers, topic, list);
        if (!policy_views_may_have_readers(s->side->auth, topic)) {
            return list;
        }
        for (size_t i = 0; i < s->principals.count; i++) {
            if (survey_may_read(s, &s->principals.items[i], topic)) {
                *ARRAY_PUSH_LEAN(&s->arena, list->items, list->count) =
                    s->principals.items[i];
            }
        }
    }
    return list;
}

/* Whether the guard is the topic to which producers send the data. Other guards
 * hide it only from their own readers. */
static bool secret_binds_all(const struct secret *secret)
{
    return str_eq(secret->guard->name, secret->hidden.origin);
}

/* Where the origin has masks, they define the secrets, and its views are often
 * only convenient. Then a processor is not suspected of bypassing a view.
 * A key gets a warning only where it is certain, because no mask could end it.
 */
static bool secret_ignores(const struct secret *secret,
                           const struct trail *trail)
{
    const struct dataflow_node *source = secret->guard->source;

    return !trail->is_certain &&
           (trail->is_in_key || (source != NULL && source->masks.count > 0 &&
                                 secret->hidden.kind != HIDDEN_FIELD));
}

/* Readers of both a view and its source get a warning from plan_policy.c. */
static bool survey_hides_from(struct survey *s, const struct secret *secret,
                              const struct policy_reader *reader)
{
    const struct dataflow_node *guard = secret->guard;

    s->checks++;
    return (secret_binds_all(secret) ||
            survey_may_read(s, reader, guard->name)) &&
           (guard->source == NULL ||
            !survey_may_read(s, reader, guard->source->name)) &&
           !dataflow_exempts(s->side->auth, &reader->principal, secret->except);
}

/* --- findings --- */

/* Whether the trail ends in the dead letters of the origin. */
static bool trail_is_own_letters(const struct trail *trail)
{
    return trail->from != NULL && trail->from->from == NULL &&
           trail->node->resource == RESOURCE_TOPIC;
}

/* Whether the trail ends in dead letters that only a queue would create. */
static bool trail_needs_queue(const struct trail *trail)
{
    return trail->from != NULL &&
           trail->from->node->resource == RESOURCE_TOPIC &&
           !dataflow_diverts(trail->from->node) &&
           trail->node->resource == RESOURCE_TOPIC && !trail->node->is_stored;
}

/* reader: null if the place only keeps old records. */
static void survey_report(struct survey *s, const struct secret *secret,
                          const struct trail *trail, struct str reader)
{
    struct arena arena = {0};
    struct str key = arena_printf(
        &arena, "%s %s %d %d", secret->guard->name.ptr, trail->node->name.ptr,
        str_is_null(reader), trail->is_in_key);
    struct finding *finding = map_find(&s->found, key);

    if (finding == NULL && map_count(&s->found) < EXPOSURE_WARNINGS_MAX) {
        finding = &s->findings[map_count(&s->found)];
        *finding = (struct finding){.secret = *secret, .trail = trail};
        (void)map_put(&s->found, key, finding);
    }
    s->has_more |= finding == NULL;
    if (finding != NULL && !str_is_null(reader)) {
        names_add(&finding->readers, reader, &s->arena);
    }
    if (finding != NULL && secret->hidden.kind == HIDDEN_FIELD) {
        names_add(&finding->fields,
                  arena_printf(&arena, "\"%s\"", secret->hidden.field.ptr),
                  &s->arena);
    }
    arena_reset(&arena);
}

static struct str hidden_key(const struct hidden *hidden, struct arena *arena)
{
    return arena_printf(arena, "%d %s %s", hidden->kind, hidden->origin.ptr,
                        hidden->kind == HIDDEN_FIELD ? hidden->field.ptr : "");
}

/* Before the change, it notes that the reader gets the data. Afterwards, it
 * tells whether that is new, or has become certain. A key always counts as
 * new, because no mask can mend it. */
static bool survey_is_new(struct survey *s, const struct secret *secret,
                          const struct trail *trail, struct str reader)
{
    struct arena arena = {0};
    struct str key = arena_printf(
        &arena, "%s %d %s\n%.*s", trail->node->name.ptr, trail->is_in_key,
        hidden_key(&secret->hidden, &arena).ptr, STR_ARG(reader));
    const struct trail *known = map_find(&s->known, key);

    if (s->before == NULL && map_count(&s->known) < EXPOSURE_KNOWN_MAX) {
        (void)map_put(&s->known, key, (void *)(uintptr_t)trail);
    }
    arena_reset(&arena);
    return s->before != NULL && (known == NULL || trail->is_in_key ||
                                 (trail->is_certain && !known->is_certain));
}

/* Without ACLs, every client reads every topic. */
static void survey_open_trail(struct survey *s, const struct secret *secret,
                              const struct trail *trail)
{
    struct str all = STR_LIT("ACLs are not enforced, so every client");

    if (!survey_is_new(s, secret, trail, all)) {
        return;
    }
    if (trail_is_own_letters(trail) && trail->node->masks.count == 0) {
        /* settings_warnings.c names the letters that are certain. */
        if (!trail->is_certain) {
            names_add(&s->queued, secret->guard->name, &s->arena);
        }
    } else if (!trail_needs_queue(trail) || trail->node->masks.count > 0) {
        survey_report(s, secret, trail, all);
    }
}

static void survey_trail(struct survey *s, const struct secret *secret,
                         const struct trail *trail)
{
    const struct policy_readers *readers = survey_readers(s, trail->node->name);

    for (size_t i = 0; i < readers->count; i++) {
        const struct policy_reader *reader = &readers->items[i];

        if (survey_hides_from(s, secret, reader) &&
            survey_is_new(s, secret, trail, reader->name)) {
            survey_report(s, secret, trail, reader->name);
        }
    }
}

static bool trail_reaches(const struct trail *list, const struct trail *old)
{
    while (list != NULL && (list->is_in_key != old->is_in_key ||
                            !str_eq(list->node->name, old->node->name))) {
        list = list->next;
    }
    return list != NULL;
}

/* A topic keeps its unmasked records when it gets no more of them. No later
 * plan or grant can know that, so this is the last chance to say it. */
static void survey_old_copies(struct survey *s, const struct secret *secret,
                              const struct trail *trails)
{
    const struct hidden *hidden = &secret->hidden;

    for (const struct trail *old = dataflow_trace(
             &s->before->flow, s->before->auth, hidden, &s->arena);
         old != NULL; old = old->next) {
        const struct dataflow_node *now =
            dataflow_find(&s->side->flow, old->node->name);

        if (old->from != NULL && old->node->resource == RESOURCE_TOPIC &&
            old->node->is_stored && !secret_ignores(secret, old) &&
            (now == NULL ||
             (now->is_stored &&
              (old->is_in_key || !dataflow_masks(now, hidden, true)))) &&
            !trail_reaches(trails, old)) {
            survey_report(s, secret, old, STR_NULL);
        }
    }
}

static void survey_secret(struct survey *s, struct secret secret)
{
    struct str key = hidden_key(&secret.hidden, &s->arena);
    struct trail *head = map_find(&s->trails, key);

    if (head == NULL) {
        head = ARENA_NEW(&s->arena, struct trail);
        head->next = dataflow_trace(&s->side->flow, s->side->auth,
                                    &secret.hidden, &s->arena);
        (void)map_put(&s->trails, key, head);
        if (s->before != NULL) {
            survey_old_copies(s, &secret, head->next);
        }
    }
    for (const struct trail *at = head->next;
         at != NULL && ++s->checks <= EXPOSURE_CHECKS_MAX; at = at->next) {
        if (survey_enforces(s) && at->node != secret.guard->source &&
            !secret_ignores(&secret, at)) {
            survey_trail(s, &secret, at);
        } else if (secret_binds_all(&secret) && !secret_ignores(&secret, at)) {
            survey_open_trail(s, &secret, at);
        }
    }
}

/* --- the data that each node hides --- */

/* origin: the guard itself, or the topic from which it gets its records. */
static void survey_masks(struct survey *s, const struct dataflow_node *guard,
                         const struct dataflow_node *origin)
{
    for (size_t i = 0; i < guard->masks.count; i++) {
        const struct hiding *mask = &guard->masks.items[i];
        struct hidden hidden = {HIDDEN_FIELD, mask->field, origin->name};

        if (str_is_null(mask->field)) {
            hidden.kind = guard == origin ? HIDDEN_BY_MASK : HIDDEN_BY_VIEW;
        }
        /* If the origin masks it too, its exceptions decide. */
        if (guard == origin || !dataflow_masks(origin, &hidden, true)) {
            survey_secret(s, (struct secret){hidden, guard, mask->except});
        }
    }
}

static void survey_view(struct survey *s, const struct dataflow_node *view)
{
    struct secret secret = {.hidden.origin = view->source->name, .guard = view};

    survey_masks(s, view, view->source);
    if (view->select.len > 0) {
        secret.hidden.kind = HIDDEN_BY_VIEW;
        survey_secret(s, secret);
    }
    if (view->filters) {
        secret.hidden.kind = HIDDEN_BY_FILTER;
        survey_secret(s, secret);
    }
}

/* A masked copy is like a view of its source. */
static void survey_copies(struct survey *s, const struct dataflow_node *topic)
{
    for (size_t i = 0; i < topic->edges_count; i++) {
        const struct dataflow_node *reader = topic->edges[i].to;

        if (reader->resource != RESOURCE_PIPELINE || reader->has_processor) {
            continue;
        }
        for (size_t j = 0; j < reader->edges_count; j++) {
            survey_masks(s, reader->edges[j].to, topic);
        }
    }
}

static void survey_node(struct survey *s, const struct dataflow_node *node)
{
    if (node->resource == RESOURCE_TOPIC) {
        survey_masks(s, node, node);
    }
    if (!survey_enforces(s)) {
        return; /* everybody may read each source */
    }
    if (node->resource == RESOURCE_TOPIC) {
        survey_copies(s, node);
    } else if (node->source != NULL) {
        survey_view(s, node);
    }
}

static void survey_side(struct survey *s, const struct exposure_side *side)
{
    s->side = side;
    s->checks = 0;
    s->principals = policy_views_readers(side->auth, NULL, &s->arena);
    for (size_t i = 0; i < side->flow.count && s->checks <= EXPOSURE_CHECKS_MAX;
         i++) {
        survey_node(s, side->flow.nodes[i]);
    }
    map_fini(&s->readers);
    map_fini(&s->trails);
}

/* --- the warnings --- */

/* "mails -> mails.dlq -> pipeline again -> mails.retry" */
static const char *trail_text(const struct trail *trail, struct arena *arena)
{
    const char *text = trail->node->name.ptr;

    for (const struct trail *at = trail->from; at != NULL; at = at->from) {
        text = arena_printf(
                   arena, "%s%s -> %s",
                   at->node->resource == RESOURCE_PIPELINE ? "pipeline " : "",
                   at->node->name.ptr, text)
                   .ptr;
    }
    return text;
}

/* The mask that the place needs. A processor decides about its own fields. */
static const char *finding_mask(const struct finding *f, struct arena *arena)
{
    const struct trail *trail = f->trail;
    struct str path = trail->field;
    char *plain = arena_alloc(arena, path.len + 1);

    if (f->secret.hidden.kind != HIDDEN_FIELD) {
        return "the same mask";
    }
    if (str_eq(path, f->secret.hidden.field)) {
        return trail->is_certain || trail->from == NULL ||
                       trail->from->node->resource != RESOURCE_PIPELINE
                   ? "the same mask"
                   : "the same mask, also for the fields that are made from "
                     "it,";
    }
    for (size_t i = 0, bytes = 0; i < path.len; i++) {
        if (path.ptr[i] != '"') { /* a mask takes no quotes */
            plain[bytes++] = path.ptr[i];
        }
    }
    return arena_printf(arena, "a mask for paths such as \"%s\",", plain).ptr;
}

static const char *finding_remedy(const struct survey *s,
                                  const struct finding *f, struct arena *arena)
{
    const struct trail *trail = f->trail;
    const char *place = trail->node->name.ptr;
    bool is_output =
        trail->from != NULL && trail->from->node->resource == RESOURCE_PIPELINE;
    bool is_state =
        is_output && str_eq(trail->node->name,
                            arena_printf(arena, "%s" PIPELINE_STATE_SUFFIX,
                                         trail->from->node->name.ptr));
    const char *first =
        f->readers.text == NULL ? "delete its records"
        : survey_enforces(s)
            ? arena_printf(arena, "deny them read on %s", place).ptr
            : "turn security on";

    if (trail->is_in_key && f->readers.text == NULL) {
        return "no mask hides a key, so delete its records, or keep readers "
               "out";
    }
    if (trail->is_in_key) {
        return arena_printf(arena,
                            "no mask hides a key, so %s, or let the pipeline "
                            "group by a field that is not secret",
                            first)
            .ptr;
    }
    if (is_state && f->readers.text == NULL) {
        return "pause the pipeline and delete that topic, or keep readers out";
    }
    if (is_output && f->readers.text != NULL &&
        f->secret.guard->resource == RESOURCE_VIEW) {
        return arena_printf(arena, "%s, or let the pipeline read a view", first)
            .ptr;
    }
    if (is_state || f->secret.hidden.kind == HIDDEN_BY_FILTER ||
        f->secret.hidden.kind == HIDDEN_BY_VIEW) {
        return first; /* a state takes no mask, and no mask replaces a view */
    }
    return arena_printf(arena, "%s, or give %s %s with on = \"fetch\"%s", first,
                        place, finding_mask(f, arena),
                        survey_enforces(s) && f->readers.text != NULL
                            ? ", whose `except` lists the intended readers"
                            : "")
        .ptr;
}

static struct str finding_text(const struct survey *s, const struct finding *f,
                               struct arena *arena)
{
    const struct dataflow_node *guard = f->secret.guard;
    const struct trail *trail = f->trail;
    const char *unnamed =
        f->secret.hidden.kind == HIDDEN_BY_FILTER ? "records" : "fields";
    const char *data =
        f->fields.text == NULL
            ? arena_printf(arena, "%s that %s hides", unnamed, guard->name.ptr)
                  .ptr
            : arena_printf(arena, "the masked %s of %s",
                           names_text(&f->fields, arena), guard->name.ptr)
                  .ptr;
    const char *path =
        trail->from == NULL ? "its source" : trail_text(trail, arena);

    if (f->readers.text == NULL) {
        return arena_printf(arena,
                            "%sold records in %s %s %s (%s), and later grants "
                            "get no warning: %s",
                            trail->is_in_key ? "the keys of " : "",
                            trail->node->name.ptr,
                            trail->is_certain ? "still show" : "may still show",
                            data, path, finding_remedy(s, f, arena));
    }
    return arena_printf(
        arena, "%s %s %s in %s%s (%s): %s", names_text(&f->readers, arena),
        trail->is_certain ? "can read" : "may find", data,
        trail->is_in_key ? "the keys of " : "", trail->node->name.ptr, path,
        finding_remedy(s, f, arena));
}

struct plan_warnings exposure_compare(const struct exposure_side *before,
                                      const struct exposure_side *after,
                                      struct arena *arena)
{
    struct plan_warnings list = {0};
    struct survey s = {0};

    survey_side(&s, before);
    s.before = before;
    survey_side(&s, after);
    for (size_t i = 0; i < map_count(&s.found); i++) {
        *ARRAY_PUSH_LEAN(arena, list.texts, list.count) =
            finding_text(&s, &s.findings[i], arena);
        map_fini(&s.findings[i].readers.all);
        map_fini(&s.findings[i].fields.all);
    }
    if (s.queued.text != NULL) {
        *ARRAY_PUSH_LEAN(arena, list.texts, list.count) = arena_printf(
            arena,
            "if a queue with dead letters reads a masked topic (%s), every "
            "client can read the unmasked records in TOPIC.dlq: turn security "
            "on, or give those dead letters a mask with on = \"fetch\"",
            names_text(&s.queued, arena));
    }
    if (s.has_more) {
        *ARRAY_PUSH_LEAN(arena, list.texts, list.count) =
            STR_LIT("hidden data reaches further topics: correct these first, "
                    "and plan again");
    }
    if (s.checks > EXPOSURE_CHECKS_MAX) {
        *ARRAY_PUSH_LEAN(arena, list.texts, list.count) =
            STR_LIT("not all readers of hidden data were checked, because "
                    "there are too many: grant rights to roles");
    }
    map_fini(&s.queued.all);
    map_fini(&s.known);
    map_fini(&s.found);
    arena_reset(&s.arena);
    return list;
}
