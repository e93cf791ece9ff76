/* mirror_problems.c - see mirror_problems.h. */
#include "server/workers/mirror_problems.h"

#include "base/trace.h"
#include "server/workers/workers_private.h"

enum {
    MIRROR_GRACE_MS = 10000,
    MIRROR_REVIEW_MS = 1000,
    MIRROR_TOPICS_A_MS = 4, /* more topics make the pause longer */
};

static const char *mirror_problems_one_line(const char *text,
                                            struct arena *arena)
{
    char *line = arena_alloc(arena, strlen(text) + 1);

    for (size_t i = 0; text[i] != '\0'; i++) {
        line[i] = text[i] == '\n' ? ' ' : text[i];
    }
    return line;
}

/* The text omits the fault's partition, so that all brokers have the same words
 * for a source that is away. */
static void mirror_problems_join(struct mirror_problems *all,
                                 const struct mirror_status *status,
                                 const struct mirror_fault *fault)
{
    struct arena scratch = {0};
    bool waits = fault->severity == MIRROR_WAITS;
    const char *state = waits ? mirror_status_names[status->state] : "";
    const char *text = mirror_problems_one_line(fault->text, &scratch);
    const char *remedy =
        fault->remedy == NULL
            ? "the mirror retries automatically"
            : mirror_problems_one_line(fault->remedy, &scratch);
    const char *subject = "";
    const char *verb = " is ";
    struct str key = arena_printf(&scratch, "%s %s %s %s", status->mirror.ptr,
                                  state, fault->cause,
                                  fault->subject == NULL ? "" : fault->subject);
    struct mirror_problem *problem = map_find(&all->by_key, key);

    if (problem == NULL) {
        problem = ARENA_NEW(&all->arena, struct mirror_problem);
        problem->key = arena_str(&all->arena, key);
        problem->next = all->first;
        (void)map_put(&all->by_key, key, all->first = problem);
    }
    problem->stops += waits && status->state == MIRROR_IS_STOPPED;
    if (++problem->topics > 1) {
        subject = ": several topics";
        verb = " are ";
    } else if (status->topic.len > 0) {
        subject =
            arena_printf(&scratch, ": topic \"%s\"", status->topic.ptr).ptr;
    }
    if (problem->topics <= 2) {
        problem->text = arena_printf(&all->arena, "mirror \"%s\"%s%s%s: %s",
                                     status->mirror.ptr, subject,
                                     waits ? verb : "", state, text);
        problem->remedy = problem->stops > 1
                              ? arena_printf(&all->arena, MIRROR_STOP_REMEDY,
                                             status->mirror.ptr, "TOPIC")
                              : arena_str(&all->arena, str_of(remedy));
    }
    arena_reset(&scratch);
}

void mirror_problems_add(struct mirror_problems *all,
                         const struct mirror_status *status)
{
    if (status->problem != NULL && status->problem->severity == MIRROR_WAITS) {
        mirror_problems_join(all, status, status->problem);
    }
}

void mirror_problems_add_warnings(struct mirror_problems *all,
                                  const struct mirror_status *status,
                                  enum mirror_severity least)
{
    for (const struct mirror_fault *at = status->warnings; at; at = at->next) {
        if (at->severity <= least) {
            mirror_problems_join(all, status, at);
        }
    }
}

/* Logs the problems that `others` lacks, and further stops. */
static void mirror_problems_log(const struct mirror_problems *these,
                                const struct mirror_problems *others,
                                bool are_new)
{
    for (const struct mirror_problem *p = these->first; p != NULL;
         p = p->next) {
        const struct mirror_problem *other = map_find(&others->by_key, p->key);

        if (other == NULL || (are_new && p->stops > other->stops)) {
            trace(are_new ? TRACE_WARN : TRACE_INFO, "%s%s%s%s",
                  are_new ? "" : "this problem has ended: ", p->text.ptr,
                  are_new ? "; " : "", are_new ? p->remedy.ptr : "");
        }
    }
}

const struct mirror_problem *mirror_problems_first(struct workers *workers)
{
    return workers->review.last.first;
}

static void mirror_problems_note(struct mirror_review *review,
                                 const struct mirror_status *status,
                                 int64_t now_ms)
{
    struct str name = status->topic.len > 0 ? status->topic : status->mirror;
    const int64_t *before = map_find(&review->last.since, name);
    int64_t *since_ms = ARENA_NEW(&review->next.arena, int64_t);

    *since_ms = before == NULL ? now_ms : *before;
    (void)map_put(&review->next.since, name, since_ms);
    if (status->state != MIRROR_IS_WAITING ||
        now_ms - *since_ms >= MIRROR_GRACE_MS) {
        mirror_problems_add(&review->next, status);
    }
}

void mirror_problems_review(struct workers *workers)
{
    struct mirror_review *review = &workers->review;
    int64_t now_ms = env_now_ms(workers->task.env);
    int64_t left_ms = review->ended_ms + review->topics / MIRROR_TOPICS_A_MS +
                      (review->has_news ? 0 : MIRROR_REVIEW_MS) - now_ms;
    struct mirror_status *status;

    if (review->topics == 0 && !review->has_news) {
        return; /* there is no mirror and no copy */
    }
    if (review->walk == NULL && left_ms > 0) {
        controller_task_schedule(&workers->task, left_ms);
        return;
    }
    if (review->walk == NULL) {
        review->walk = mirror_status_walk(workers, &review->arena);
        review->topics = 0;
        review->has_news = false;
    }
    controller_task_schedule(&workers->task, 1);
    while ((status = mirror_status_next(review->walk)) != NULL) {
        if (status->topic.len == 0 && status->problem == NULL) {
            /* The controller may lack the setting, and so report nothing. */
            status->problem = mirror_fault_new(
                &review->arena, "no_copy", NULL, "it has no copy yet",
                "`tidemark mirror status` has the reason");
        }
        if (status->problem != NULL) {
            mirror_problems_note(review, status, now_ms);
        }
        mirror_problems_add_warnings(&review->next, status, MIRROR_WARNING);
        if (++review->topics % MIRROR_TOPICS_A_TURN == 0) {
            return;
        }
    }
    mirror_problems_log(&review->last, &review->next, false);
    mirror_problems_log(&review->next, &review->last, true);
    mirror_problems_fini(&review->last);
    review->last = review->next;
    review->next = (struct mirror_problems){0};
    arena_reset(&review->arena);
    review->walk = NULL;
    review->ended_ms = now_ms;
}

void mirror_problems_fini(struct mirror_problems *all)
{
    map_fini(&all->by_key);
    map_fini(&all->since);
    arena_reset(&all->arena);
}
