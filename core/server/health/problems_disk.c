/* problems_disk.c - a disk that limits this broker, and a recent stall. */
#include "server/health/problems.h"

#include "base/units.h"
#include "config/settings/settings.h"
#include "io/loop/file.h"
#include "io/loop/stall.h"
#include "server/queue/queue_survey.h"

enum { PROBLEMS_STALL_SHOWN_MS = 15000 };

/* After a pause, the other threads need a moment to end their calls. */
static bool problems_is_hanging(const struct disk_reading *disk)
{
    struct stall stall = stall_of_control_loop(STALL_SHORT_MS);

    return disk->longest_call_ms - stall.lasted_ms >= DISK_LIMIT_LASTING_MS;
}

bool problems_disk_takes_seconds(void)
{
    struct disk_reading disk = disk_meter_read(loop_current());
    struct stall stall = stall_of_control_loop(STALL_LONG_MS);
    /* Between two long syncs, no running call is old yet. */
    bool is_recent =
        disk.spell.lead > 0 && disk.now_ms - disk.spell.last_ms < STALL_LONG_MS;
    int64_t took_ms =
        MAX(disk.longest_call_ms, is_recent ? disk.spell.average_ms : 0);

    return (stall.lasted_ms > 0 && stall.cause == STALL_BY_DISK) ||
           took_ms - stall.lasted_ms >= STALL_SHORT_MS;
}

void problems_survey_queues(struct queue_survey *survey)
{
    struct disk_reading disk = disk_meter_read(loop_current());

    if (problems_is_hanging(&disk)) {
        survey->done(survey);
    } else {
        queue_survey_start(survey);
    }
}

/* cause: completes "the disk of broker 1 is". */
static void problems_add_disk(struct problems *problems, const char *cause,
                              bool is_fatal, struct str figures,
                              const char *remedy)
{
    struct problem problem = {
        .kind = PROBLEM_DISK,
        .cause = cause,
        .text = arena_printf(problems->arena, "the disk of broker %d is %s: %s",
                             controller_node_id(problems->options->controller),
                             cause, figures.ptr),
        .remedy = str_of(remedy),
        .is_fatal = is_fatal};

    problems_add(problems, &problem);
}

static void problems_check_speed(struct problems *problems)
{
    const struct disk_reading *disk = &problems->disk;
    struct arena *arena = problems->arena;

    if (problems_is_hanging(disk)) {
        problems->is_disk_slow = true;
        problems_add_disk(
            problems, "hanging", false,
            arena_printf(arena, "a call to it has not returned for %s",
                         units_duration_about(arena, disk->longest_call_ms)),
            "check whether the file system is frozen or the volume is "
            "detached, and read the kernel's log (dmesg)");
    } else if (disk_limit_is_slow(&disk->spell, disk->now_ms)) {
        problems->is_disk_slow = true;
        problems_add_disk(
            problems, "slow", false,
            arena_printf(arena,
                         "a sync takes about %lld ms instead of 10 ms or less; "
                         "this began %s ago",
                         (long long)disk->spell.average_ms,
                         units_duration_about(arena, disk->now_ms -
                                                         disk->spell.first_ms)),
            "compare `iostat -x 1` with the volume's limits: raise its IOPS "
            "or throughput, move other programs off it, or replace it");
    }
}

static void problems_check_queue(struct problems *problems)
{
    struct disk_queue queue = problems->disk.queue;
    struct arena *arena = problems->arena;

    if (!disk_limit_is_saturated(queue)) {
        return;
    }
    problems_add_disk(
        problems, "saturated", false,
        arena_printf(arena,
                     "%lld syncs and other jobs wait for it, and at this pace "
                     "a new job would wait about %lld ms; this began %s ago",
                     (long long)queue.waiting,
                     (long long)disk_limit_wait_ms(queue),
                     units_duration_about(arena, queue.lasted_ms)),
        arena_printf(arena,
                     "if `iostat -x 1` shows the volume at its limit, raise "
                     "its IOPS or throughput, or add brokers; otherwise raise "
                     "limits.disk_threads, which is %d",
                     (int)problems->options->settings->limits.disk_threads)
            .ptr);
}

void problems_find_disk(struct problems *problems)
{
    struct loop *loop = controller_loop(problems->options->controller);

    problems->disk = disk_meter_read(loop);
    problems_find_space(problems);
    problems_check_speed(problems);
    problems_check_queue(problems);
}

void problems_find_stall(struct problems *problems)
{
    struct controller *controller = problems->options->controller;
    struct stall stall = stall_of_any_loop(PROBLEMS_STALL_SHOWN_MS);
    const struct stall_words *words = stall_core_words(stall.cause);
    struct problem problem = {
        .kind = stall.cause == STALL_BY_DISK ? PROBLEM_DISK : PROBLEM_STALL,
        .cause = words->name,
        .remedy = str_of(words->remedy)};

    /* A single broker loses no leadership by a pause, so its log suffices. */
    if (stall.lasted_ms == 0 || (problem.kind == PROBLEM_STALL &&
                                 !controller_is_clustered(controller))) {
        return;
    }
    problem.text = arena_printf(
        problems->arena, "broker %d has just stalled for %.1f s, because %s",
        controller_node_id(controller), (double)stall.lasted_ms / 1000,
        words->reason);
    problems_add(problems, &problem);
}
