/* mirror_problems.c - see mirror_problems.h. */
#include "server/workers/mirror_problems.h"

#include "base/trace.h"
#include "server/workers/workers_private.h"

#include <ctype.h>

enum { MIRROR_GRACE_MS = 10000, MIRROR_REVIEW_MS = 1000 };

/* The problem as one line, without a leading "partition 3: ". So all brokers
 * have the same words for a source that is away. */
static const char *mirror_problems_cause(const struct mirror_view *view,
                                         struct arena *arena)
{
    char *text = arena_alloc(arena, view->problem.len + 1);
    int skipped = 0;

    for (size_t i = 0; i < view->problem.len; i++) {
        text[i] = view->problem.ptr[i] == '\n' ? ' ' : view->problem.ptr[i];
    }
    if (view->state == MIRROR_WAITING) {
        (void)sscanf(text, "partition %*[0-9]: %n", &skipped);
    }
    return text + skipped;
}

/* Reasons to wait that differ only in numbers, such as offsets, are equal. */
static struct str mirror_problems_key(const struct mirror_view *view,
                                      const char *text, struct arena *arena)
{
    char *words = arena_alloc(arena, strlen(text) + 1);

    for (size_t len = 0; *text != '\0'; text++) {
        if (view->state != MIRROR_WAITING || !isdigit((unsigned char)*text)) {
            words[len++] = *text;
        }
    }
    return arena_printf(arena, "%s %s", view->mirror.ptr, words);
}

void mirror_problems_add(struct mirror_problems *all,
                         const struct mirror_view *view)
{
    const char *text = mirror_problems_cause(view, &all->arena);
    struct str key = mirror_problems_key(view, text, &all->arena);
    struct mirror_problem *problem = map_find(&all->by_key, key);
    const char *end = strrchr(text, ';');
    const char *subject = view->topic.len == 0 ? " is" : ": several topics are";

    if (problem == NULL) {
        problem = ARENA_NEW(&all->arena, struct mirror_problem);
        *problem = (struct mirror_problem){.key = key, .next = all->first};
        (void)map_put(&all->by_key, key, all->first = problem);
        if (view->topic.len > 0) {
            subject =
                arena_printf(&all->arena, ": topic \"%s\" is", view->topic.ptr)
                    .ptr;
        }
    }
    problem->text =
        arena_printf(&all->arena, "mirror \"%s\"%s %s: %.*s", view->mirror.ptr,
                     subject, mirror_view_state_name(view),
                     end == NULL ? -1 : (int)(end - text), text);
    problem->remedy = str_of(end == NULL ? "the mirror retries automatically"
                                         : end + strspn(end, "; "));
}

/* Logs the problems that `others` lacks. */
static void mirror_problems_log(const struct mirror_problems *these,
                                const struct mirror_problems *others,
                                bool are_new)
{
    for (const struct mirror_problem *p = these->first; p != NULL;
         p = p->next) {
        if (map_find(&others->by_key, p->key) == NULL) {
            trace(are_new ? TRACE_WARN : TRACE_INFO, "%s%s%s%s",
                  are_new ? "" : "this problem has ended: ", p->text.ptr,
                  are_new ? "; " : "", are_new ? p->remedy.ptr : "");
        }
    }
}

const struct mirror_problem *mirror_problems_review(struct workers *workers)
{
    int64_t now_ms = env_now_ms(workers->task.env);
    struct mirror_problems *old = &workers->mirror_problems;
    struct mirror_problems all = {.due_ms = now_ms + MIRROR_REVIEW_MS};
    struct mirror_view *view = mirror_view_list(workers, &all.arena);

    all.is_idle = view == NULL;
    for (; view != NULL; view = view->next) {
        if (view->problem.len > 0) {
            struct str name = view->topic.len > 0 ? view->topic : view->mirror;
            const struct mirror_view *before = map_find(&old->by_topic, name);

            view->since_ms = before == NULL ? now_ms : before->since_ms;
            (void)map_put(&all.by_topic, name, view);
            if (view->state != MIRROR_WAITING ||
                now_ms - view->since_ms >= MIRROR_GRACE_MS) {
                mirror_problems_add(&all, view);
            }
        }
    }
    mirror_problems_log(old, &all, false);
    mirror_problems_log(&all, old, true);
    mirror_problems_fini(old);
    *old = all;
    return all.first;
}

void mirror_problems_follow(struct workers *workers)
{
    if (workers->mirror_problems.is_idle && workers->mirrors[0] == NULL) {
        return;
    }
    if (env_now_ms(workers->task.env) >= workers->mirror_problems.due_ms) {
        (void)mirror_problems_review(workers);
    }
    controller_task_schedule(&workers->task, MIRROR_REVIEW_MS);
}

void mirror_problems_fini(struct mirror_problems *all)
{
    map_fini(&all->by_key);
    map_fini(&all->by_topic);
    arena_reset(&all->arena);
}
