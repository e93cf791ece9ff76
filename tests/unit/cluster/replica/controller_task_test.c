/* Background tasks on a running controller: runs, retries and closes. */
#include "unit/cluster/replica/controller_world.h"

#include "cluster/controller/controller_task.h"

enum { NEVER_MS = 3600000 };

/* The plan of a test, and the events that it has seen. */
struct story {
    struct node node;
    struct errand errand;
    struct controller_task_type type;
    int changes; /* to propose */
    enum err outcome;
    bool closes_in_change;
    char events[16]; /* r: a run, c: a change has ended */
};

struct story_task {
    struct controller_task task;
    struct story *story;
    struct env_task close;
};

static struct story *story_note(struct controller_task *task, char event)
{
    struct story *story = container_of(task, struct story_task, task)->story;
    size_t count = strlen(story->events);

    must(count + 1 < sizeof(story->events));
    story->events[count] = event;
    return story;
}

static void story_close(struct env_task *close)
{
    struct story_task *own = container_of(close, struct story_task, close);
    struct story *story = own->story;

    controller_task_close(&own->task);
    errand_end(&story->errand);
}

static enum err story_prepare(struct controller_change *change,
                              const struct state *state, struct why *why)
{
    struct story_task *own =
        container_of(change, struct story_task, task.change);

    change->command = (struct command){.type = COMMAND_SHOW_DIGEST,
                                       .show_digest = {.broker_id = 1}};
    if (own->story->outcome == ERR_NONE) {
        controller_task_schedule(&own->task, 0);
    }
    if (own->story->closes_in_change) {
        story_close(&own->close);
    }
    return own->story->outcome;
}

static bool story_run(struct controller_task *task)
{
    struct story *story = story_note(task, 'r');

    if (story->changes-- == 0) {
        env_soon(task->env,
                 &container_of(task, struct story_task, task)->close);
        return false;
    }
    controller_task_schedule(task, 0);
    task->change.prepare = story_prepare;
    return true;
}

static void story_changed(struct controller_task *task)
{
    enum err outcome = story_note(task, 'c')->outcome;

    must(task->change.err == outcome);
}

static void story_begin(struct errand *errand)
{
    struct story *story = errand->arg;
    struct controller_task *task =
        controller_task_open(story->node.controller, &story->type);
    struct story_task *own = container_of(task, struct story_task, task);

    own->story = story;
    own->close.run = story_close;
    controller_task_schedule(task, NEVER_MS);
    controller_task_schedule(task, 0);
    controller_task_schedule(task, NEVER_MS);
}

static void story_expect(struct story *story, const char *events)
{
    story->type.bytes = sizeof(struct story_task);
    story->type.run = story_run;
    story->type.changed = story_changed;
    node_open(&story->node, 1);
    errand_start(&story->node.world, 0, &story->errand, story_begin, story);
    errand_wait(&story->errand);
    node_close(&story->node);
    assert_string_equal(story->events, events);
}

static void the_earliest_schedule_counts(void **state)
{
    story_expect(&(struct story){.changes = 0}, "r");
}

static void a_run_waits_for_the_change_of_the_last_run(void **state)
{
    story_expect(&(struct story){.changes = 2, .type.retry_ms = NEVER_MS},
                 "rcrcr");
}

static void a_failed_change_is_retried(void **state)
{
    story_expect(&(struct story){.changes = 2,
                                 .outcome = ERR_BUSY,
                                 .type.pause_ms = NEVER_MS},
                 "rcrcr");
}

static void a_closed_task_ends_its_change_and_runs_no_more(void **state)
{
    story_expect(&(struct story){.changes = 2, .closes_in_change = true}, "rc");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_earliest_schedule_counts),
        cmocka_unit_test(a_run_waits_for_the_change_of_the_last_run),
        cmocka_unit_test(a_failed_change_is_retried),
        cmocka_unit_test(a_closed_task_ends_its_change_and_runs_no_more),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
