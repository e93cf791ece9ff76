/* matcher.c - the expressions in use, and the job that matches them.
 *
 * A job reads two images and the old matches, none of which change meanwhile.
 * It holds references to them, so it may outlive the matcher. */
#include "coordinator/group/matcher.h"

#include "base/array.h"
#include "base/mem.h"
#include "base/regex.h"
#include "metadata/model/topic_config_core.h"
#include "plugin/lua/watchdog.h"

enum { MATCHER_LOGGED_BYTES = 200 }; /* of an expression */

struct matcher_names {
    struct str *items;
    int32_t count;
    int32_t capacity;
};

struct matcher_pattern {
    uint32_t refs;         /* one for all its uses, one for the job */
    struct str expression; /* follows this struct */
    struct list uses;
    bool is_matched;
    bool has_overlap;    /* the log has reported it */
    const char *problem; /* NULL: no search has left a name undecided */
    struct matcher_names names;
    struct arena texts; /* of the names */
};

struct matcher_use {
    struct matcher_pattern *pattern;
    struct matcher_user *user;
    struct list node; /* in the pattern's */
};

/* The part of a job for one pattern. */
struct matcher_search {
    struct matcher_pattern *pattern;
    bool has_changed; /* then names and texts replace the pattern's */
    struct matcher_names names;
    struct arena texts;
    const char *problem; /* NULL: each name was decided */
    struct str overlap;  /* a matching view or .dlq of a matching topic */
    struct str source;   /* that topic */
};

struct matcher_job {
    struct work work;
    struct matcher *matcher; /* void once it is dropped */
    _Atomic bool is_dropped;
    const struct image *before; /* NULL: no pattern is matched yet */
    const struct image *image;
    struct matcher_names all;     /* borrowed from the image */
    struct matcher_names created; /* since `before`; likewise */
    struct matcher_search *searches;
    size_t count;
};

static void matcher_add_name(struct matcher_names *names, struct str name)
{
    *ARRAY_PUSH(NULL, names->items, names->count, names->capacity) = name;
}

static void matcher_unref(struct matcher_pattern *pattern)
{
    if (--pattern->refs == 0) {
        mem_free(pattern->names.items);
        arena_reset(&pattern->texts);
        mem_free(pattern);
    }
}

/* --- on the disk thread --- */

static void matcher_list_topic(struct topic *topic, void *arg)
{
    struct matcher_job *job = arg;

    matcher_add_name(&job->all, topic->name);
    if (job->before != NULL &&
        image_find_topic(job->before, topic->name) == NULL) {
        matcher_add_name(&job->created, topic->name);
    }
}

static void matcher_search_names(struct matcher_search *search,
                                 const struct matcher_names *names)
{
    struct regex_search regex = {.cpu_ns = watchdog_cpu_ns};
    struct arena arena = {0};

    if (names->count > 0 && regex_compile(search->pattern->expression, &arena,
                                          &regex.regex, NULL)) {
        search->problem = "is not valid";
    }
    for (int32_t i = 0; search->problem == NULL && i < names->count; i++) {
        enum regex_result result = regex_match(&regex, names->items[i]);

        if (result == REGEX_MATCH) {
            matcher_add_name(&search->names, names->items[i]);
        } else if (result != REGEX_NO_MATCH) {
            search->problem =
                result == REGEX_TOO_SLOW ? "takes too long" : "is too complex";
        }
    }
    arena_reset(&arena);
}

static void matcher_find_overlap(const struct image *image,
                                 struct matcher_search *search)
{
    const struct matcher_names *names = &search->names;
    struct map matched = {0};

    for (int32_t i = 0; i < names->count; i++) {
        map_put(&matched, names->items[i], search);
    }
    for (int32_t i = 0; search->overlap.len == 0 && i < names->count; i++) {
        const struct topic *topic = image_find_topic(image, names->items[i]);
        struct str source = topic_is_view(topic)
                                ? topic->view_of
                                : topic_name_without_dlq(topic->name);

        if (source.len > 0 && map_find(&matched, source) != NULL) {
            search->overlap = topic->name;
            search->source = source;
        }
    }
    map_fini(&matched);
}

static void matcher_search(const struct matcher_job *job,
                           struct matcher_search *search)
{
    const struct matcher_pattern *pattern = search->pattern;
    struct matcher_names *names = &search->names;

    matcher_search_names(search,
                         pattern->is_matched ? &job->created : &job->all);
    search->has_changed = !pattern->is_matched || names->count > 0;
    for (int32_t i = 0; i < pattern->names.count; i++) {
        if (image_find_topic(job->image, pattern->names.items[i]) != NULL) {
            matcher_add_name(names, pattern->names.items[i]);
        } else {
            search->has_changed = true;
        }
    }
    for (int32_t i = 0; search->has_changed && i < names->count; i++) {
        names->items[i] = arena_str(&search->texts, names->items[i]);
    }
    if (search->has_changed && !pattern->has_overlap) {
        matcher_find_overlap(job->image, search);
    }
}

static void matcher_run(struct work *work)
{
    struct matcher_job *job = container_of(work, struct matcher_job, work);

    image_each_topic(job->image, matcher_list_topic, job);
    for (size_t i = 0; i < job->count && !job->is_dropped; i++) {
        matcher_search(job, &job->searches[i]);
    }
}

/* --- on the control loop --- */

static struct env *matcher_env(const struct matcher *matcher)
{
    return loop_env(controller_loop(matcher->controller));
}

static void matcher_tell(const struct matcher *matcher,
                         const struct matcher_use *use,
                         struct consumer_effects *effects)
{
    const struct matcher_pattern *pattern = use->pattern;

    consumer_group_matched(use->user->group, pattern->expression,
                           pattern->names.items, pattern->names.count,
                           env_now_ms(matcher_env(matcher)), effects);
}

static void matcher_log(struct matcher *matcher,
                        const struct matcher_search *search)
{
    const struct matcher_pattern *pattern = search->pattern;
    const struct matcher_use *first =
        container_of(pattern->uses.next, struct matcher_use, node);

    trace_gated(&matcher->lines, env_now_ms(matcher_env(matcher)), 1,
                "group \"%.*s\" refuses members, because the regular "
                "expression \"%.*s\" %s: simplify it, or subscribe by names",
                STR_ARG(first->user->group->id),
                (int)MIN(pattern->expression.len, MATCHER_LOGGED_BYTES),
                pattern->expression.ptr, search->problem);
}

static void matcher_log_overlap(struct matcher *matcher,
                                const struct matcher_search *search)
{
    const struct matcher_pattern *pattern = search->pattern;
    const struct matcher_use *first =
        container_of(pattern->uses.next, struct matcher_use, node);

    trace_gated(&matcher->overlap_lines, env_now_ms(matcher_env(matcher)), 1,
                "group \"%.*s\": the regular expression \"%.*s\" matches "
                "both \"%.*s\" and \"%.*s\", so members that may read both "
                "get records twice, or get rejected records: list the names "
                "instead, as in \"a|b\"",
                STR_ARG(first->user->group->id),
                (int)MIN(pattern->expression.len, MATCHER_LOGGED_BYTES),
                pattern->expression.ptr, STR_ARG(search->source),
                STR_ARG(search->overlap));
}

/* The search gets the old matches, and frees them. */
static void matcher_publish(struct matcher *matcher,
                            struct matcher_search *search)
{
    struct matcher_pattern *pattern = search->pattern;
    struct matcher_search found = *search;

    search->names = pattern->names;
    search->texts = pattern->texts;
    pattern->names = found.names;
    pattern->texts = found.texts;
    pattern->is_matched = true;
    list_each(node, &pattern->uses)
    {
        struct matcher_use *use = container_of(node, struct matcher_use, node);
        struct consumer_effects effects = {0};

        matcher_tell(matcher, use, &effects);
        matcher->matched(use->user, &effects);
    }
}

static void matcher_finish(struct work *work)
{
    struct matcher_job *job = container_of(work, struct matcher_job, work);
    struct matcher *matcher = job->is_dropped ? NULL : job->matcher;

    for (size_t i = 0; i < job->count; i++) {
        struct matcher_search *search = &job->searches[i];
        bool is_used =
            matcher != NULL && !list_is_empty(&search->pattern->uses);

        if (is_used && search->problem != NULL) {
            search->pattern->problem = search->problem;
            matcher_log(matcher, search);
        }
        if (is_used && search->overlap.len > 0) {
            search->pattern->has_overlap = true;
            matcher_log_overlap(matcher, search);
        }
        if (is_used && search->has_changed) {
            matcher_publish(matcher, search);
        }
        mem_free(search->names.items);
        arena_reset(&search->texts);
        matcher_unref(search->pattern);
    }
    image_unref(job->before);
    image_unref(job->image);
    mem_free(job->all.items);
    mem_free(job->created.items);
    mem_free(job->searches);
    mem_free(job);
    if (matcher != NULL) {
        matcher->job = NULL;
        if (matcher->is_due) {
            matcher_update(matcher);
        }
    }
}

void matcher_update(struct matcher *matcher)
{
    const struct image *image = controller_image(matcher->controller);
    struct matcher_job *job;
    struct str expression;
    void *found;

    matcher->is_due = matcher->job != NULL;
    if (matcher->is_due || map_count(&matcher->patterns) == 0) {
        return;
    }
    job = matcher->job = MEM_NEW(struct matcher_job);
    job->matcher = matcher;
    job->before = matcher->image;
    job->image = image_ref(image);
    matcher->image = image_ref(image);
    job->searches =
        mem_zalloc(map_count(&matcher->patterns) * sizeof(*job->searches));
    for (size_t at = 0;
         map_next(&matcher->patterns, &at, &expression, &found);) {
        struct matcher_pattern *pattern = found;

        if (!pattern->is_matched || job->before != image) {
            pattern->refs++;
            job->searches[job->count++].pattern = pattern;
        }
    }
    job->work = (struct work){.run = matcher_run,
                              .done = matcher_finish,
                              .key = (uintptr_t)matcher,
                              .may_be_slow = true};
    env_work(matcher_env(matcher), &job->work);
}

bool matcher_has_room(const struct matcher *matcher, struct str expression)
{
    return map_count(&matcher->patterns) < MATCHER_EXPRESSIONS_MAX ||
           map_find(&matcher->patterns, expression) != NULL;
}

const char *matcher_problem(const struct matcher *matcher,
                            struct str expression)
{
    const struct matcher_pattern *pattern =
        expression.len == 0 ? NULL : map_find(&matcher->patterns, expression);

    return pattern == NULL ? NULL : pattern->problem;
}

static struct matcher_use *matcher_add_use(struct matcher *matcher,
                                           struct matcher_user *user,
                                           struct str expression)
{
    struct matcher_pattern *pattern = map_find(&matcher->patterns, expression);
    struct matcher_use *use = MEM_NEW(struct matcher_use);

    if (pattern == NULL) {
        pattern = mem_zalloc(sizeof(*pattern) + expression.len);
        pattern->refs = 1;
        pattern->expression =
            str_sub(memcpy(pattern + 1, expression.ptr, expression.len),
                    expression.len);
        list_init(&pattern->uses);
        map_put(&matcher->patterns, expression, pattern);
        matcher_update(matcher);
    }
    use->pattern = pattern;
    use->user = user;
    list_push(&pattern->uses, &use->node);
    map_put(&user->uses, expression, use);
    return use;
}

static void matcher_rest(struct matcher *matcher)
{
    if (matcher->job != NULL) {
        matcher->job->is_dropped = true;
        matcher->job = NULL;
    }
    image_unref(matcher->image);
    matcher->image = NULL;
    map_fini(&matcher->patterns);
}

/* Drops the group's uses of all expressions that are not keys of `kept`. */
static void matcher_drop_uses(struct matcher *matcher,
                              struct matcher_user *user, const struct map *kept)
{
    struct str expression;
    void *found;

    for (size_t at = 0; map_next(&user->uses, &at, &expression, &found);) {
        struct matcher_use *use = found;
        struct matcher_pattern *pattern = use->pattern;

        if (map_find(kept, expression) != NULL) {
            continue;
        }
        map_remove(&user->uses, pattern->expression);
        list_remove(&use->node);
        mem_free(use);
        if (list_is_empty(&pattern->uses)) {
            map_remove(&matcher->patterns, pattern->expression);
            matcher_unref(pattern);
        }
    }
    if (map_count(&matcher->patterns) == 0) {
        matcher_rest(matcher);
    }
}

/* The group makes no plan while an expression is unmatched. So its effects
 * have none yet, and can take those of another event. */
void matcher_follow(struct matcher *matcher, struct matcher_user *user,
                    struct consumer_effects *effects)
{
    struct consumer_group *group = user->group;
    struct str expression;

    while (effects->match &&
           !str_is_null(expression = consumer_group_take_expression(group))) {
        const struct matcher_use *use = map_find(&user->uses, expression);

        if (use == NULL) {
            use = matcher_add_use(matcher, user, expression);
        }
        if (use->pattern->is_matched) {
            matcher_tell(matcher, use, effects);
        }
    }
    if (map_count(&user->uses) > map_count(&group->patterns)) {
        matcher_drop_uses(matcher, user, &group->patterns);
    }
}

void matcher_leave(struct matcher *matcher, struct matcher_user *user)
{
    matcher_drop_uses(matcher, user, &(struct map){0});
    map_fini(&user->uses);
}
