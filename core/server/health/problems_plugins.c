/* problems_plugins.c - attached plugins that do not run on this broker, or
 * that stop readers, withhold values or misplace records; views that have
 * stopped at a record. */
#include "server/health/problems.h"

#include "plugin/attach/plugin_manager.h"
#include "plugin/view/view_read.h"

enum {
    PROBLEMS_HOUR_MS = 3600 * 1000,
    PROBLEMS_READER_MS = 300 * 1000,
    PROBLEMS_STOPPED_MS = 60 * 1000,
};

/* The text has no reason, because a reason may quote the value. */
static void problems_check_withheld(struct problems *problems,
                                    const struct runner *runner)
{
    struct controller *controller = problems->options->controller;
    int64_t now_ms = env_now_ms(loop_env(controller_loop(controller)));
    int64_t last_ms = runner_withheld_at_ms(runner);
    const struct attachment *a = runner_attachment(runner);
    struct problem problem = {.kind = PROBLEM_PLUGIN, .cause = "withheld"};

    if (last_ms == 0 || now_ms - last_ms > PROBLEMS_HOUR_MS ||
        a->mode == ATTACHMENT_SHADOW) {
        return;
    }
    problem.text =
        arena_printf(problems->arena,
                     "topic \"%s\": in the last hour, the %s %s has withheld "
                     "values that it cannot handle from their readers",
                     runner_subject(runner).ptr,
                     attachment_stage_name(a->stage), a->plugin.ptr);
    problem.remedy =
        STR_LIT("`tidemark consume` or `tidemark plugin errors` "
                "shows why; correct the plugin, or hide the fields with a "
                "view's `select` instead, and run `tidemark apply`");
    problems_add(problems, &problem);
}

/* Readers that wait at a record get no error, so only this tells why.
 * culprit: such as "the serializer redact". */
static void problems_add_stop(struct problems *problems, struct str name,
                              struct str culprit, struct runner_stop stop)
{
    struct controller *controller = problems->options->controller;
    int64_t now_ms = env_now_ms(loop_env(controller_loop(controller)));
    const struct topic *topic =
        topics_find(&controller_state(controller)->topics, name);
    bool is_view = topic != NULL && topic_is_view(topic);
    const struct topic_view *view = is_view ? view_read_topic(topic) : NULL;
    struct problem problem = {.kind = PROBLEM_PLUGIN,
                              .cause = is_view ? "view_stopped" : "stopped"};

    if (stop.last_ms == 0 || now_ms - stop.last_ms > PROBLEMS_STOPPED_MS ||
        (view != NULL && !view->stops_on_error)) {
        return;
    }
    problem.text = arena_printf(
        problems->arena,
        "%s \"%s\": in the last minute, a reader got no further records, "
        "because %s fails at offset %lld of partition %d",
        is_view ? "view" : "topic", name.ptr, culprit.ptr,
        (long long)stop.offset, (int)stop.partition);
    problem.remedy = arena_printf(
        problems->arena,
        "`tidemark plugin errors` shows why; correct the %s and run `tidemark "
        "apply`, or move the group past the record with `tidemark group reset`",
        is_view ? "view" : "plugin");
    problems_add(problems, &problem);
}

static const struct {
    const char *cause;
    const char *verb;
    const char *effect;
    const char *remedy;
} problems_mishaps[RUNNER_MISHAPS] = {
    [RUNNER_MISPLACED] =
        {"misplaced", "has failed",
         "on_error leaves such records in the partition that their client "
         "chose",
         "`tidemark plugin errors` shows why; correct the plugin, let it "
         "return "
         "nil for such records, or give it on_error = \"dead_letter\", and run "
         "`tidemark apply`; if it only needs more time, raise "
         "limits.plugin_time_factor"},
    [RUNNER_LATE] =
        {"slow", "was too slow",
         "their requests timed out and stored nothing, and each retry starts "
         "again",
         "make the plugin faster, as `tidemark plugin bench` measures it; or "
         "give the producer idempotence, smaller batches or a longer "
         "request.timeout.ms"},
};

static void problems_check_mishap(struct problems *problems,
                                  struct runner *runner,
                                  enum runner_mishap mishap)
{
    struct controller *controller = problems->options->controller;
    int64_t now_ms = env_now_ms(loop_env(controller_loop(controller)));
    struct runner_mishaps found = runner_mishaps(runner, mishap);
    struct problem problem = {.kind = PROBLEM_PLUGIN,
                              .cause = problems_mishaps[mishap].cause,
                              .remedy =
                                  str_of(problems_mishaps[mishap].remedy)};

    if (found.records == 0 || now_ms - found.last_ms > PROBLEMS_HOUR_MS ||
        runner_attachment(runner)->mode != ATTACHMENT_LIVE) {
        return;
    }
    problem.text = arena_printf(
        problems->arena,
        "topic \"%s\": the %s %s %s for %lld record%s on broker %d, "
        "most recently in the last hour; %s",
        runner_subject(runner).ptr,
        attachment_stage_name(runner_attachment(runner)->stage),
        runner_attachment(runner)->plugin.ptr, problems_mishaps[mishap].verb,
        (long long)found.records, found.records == 1 ? "" : "s",
        controller_node_id(controller), problems_mishaps[mishap].effect);
    problems_add(problems, &problem);
}

static void problems_check_narrow_reader(struct problems *problems,
                                         struct runner *runner)
{
    struct env *env = loop_env(controller_loop(problems->options->controller));
    struct runner_reader reader = runner_reader(runner);
    struct problem problem = {.kind = PROBLEM_PLUGIN, .cause = "narrow"};

    if (reader.last_ms == 0 ||
        env_now_ms(env) - reader.last_ms > PROBLEMS_READER_MS) {
        return;
    }
    problem.text = arena_printf(
        problems->arena,
        "topic \"%s\": in the last five minutes, client \"%s\" could not "
        "consume it, because " RUNNER_READER_CAUSE,
        runner_subject(runner).ptr, reader.client_id);
    problem.remedy = STR_LIT(RUNNER_READER_REMEDY);
    problems_add(problems, &problem);
}

/* A client can re-create a topic as compacted, and it keeps its partitioner. */
static void problems_check_compaction(struct problems *problems,
                                      const struct runner *runner)
{
    const struct attachment *a = runner_attachment(runner);
    const struct topic *topic =
        topics_find(&controller_state(problems->options->controller)->topics,
                    runner_subject(runner));
    struct problem problem = {.kind = PROBLEM_PLUGIN, .cause = "compacted"};

    if (a->stage != ATTACHMENT_PARTITIONER || a->mode != ATTACHMENT_LIVE ||
        topic == NULL ||
        (topic->settings.cleanup_policy & TOPIC_CLEANUP_COMPACT) == 0 ||
        plugin_program_manifest(runner_program(runner))->steadiness ==
            PLUGIN_BY_KEY) {
        return;
    }
    problem.text = arena_printf(
        problems->arena,
        "topic \"%s\" is compacted, but its partitioner %s does not declare "
        "deterministic = \"key\", so old and deleted values of a key can stay "
        "in other partitions",
        topic->name.ptr, a->plugin.ptr);
    problem.remedy =
        STR_LIT("in config.lua, give the topic partitioner = false or the "
                "cleanup.policy delete, and run `tidemark apply`");
    problems_add(problems, &problem);
}

/* What an absent plugin means for clients, if they get no error that says so.
 */
static const char *problems_absence_effect(const struct attachment *a)
{
    if (a->mode == ATTACHMENT_LIVE &&
        (a->flags & (ATTACHMENT_HAS_ON_FETCH | ATTACHMENT_HAS_CODEC)) != 0 &&
        a->on_fetch_error != ATTACHMENT_MARK &&
        a->on_fetch_error != ATTACHMENT_PASS) {
        return "; its readers wait meanwhile";
    }
    return a->stage == ATTACHMENT_PARTITIONER && a->mode == ATTACHMENT_LIVE &&
                   (a->on_error == ATTACHMENT_KEEP ||
                    a->on_error == ATTACHMENT_REJECT)
               ? "; its producers wait meanwhile"
               : "";
}

/* plugin_manager_each()'s each */
static void problems_check_plugin(void *arg, struct runner *runner)
{
    struct problems *problems = arg;
    const struct attachment *a = runner_attachment(runner);
    struct problem problem = {.kind = PROBLEM_PLUGIN};
    struct str name;

    problems_check_narrow_reader(problems, runner);
    if (runner_program(runner) != NULL && runner_tries_at_ms(runner) == 0) {
        problems_add_stop(problems, runner_subject(runner),
                          arena_printf(problems->arena, "the %s %s",
                                       attachment_stage_name(a->stage),
                                       a->plugin.ptr),
                          runner_last_stop(runner));
        problems_check_withheld(problems, runner);
        problems_check_compaction(problems, runner);
        problems_check_mishap(problems, runner, RUNNER_MISPLACED);
        problems_check_mishap(problems, runner, RUNNER_LATE);
        return;
    }
    name = arena_printf(problems->arena, "%s \"%s\": the %s %s",
                        str_is_null(a->pattern) ? "topic" : "groups",
                        runner_subject(runner).ptr,
                        attachment_stage_name(a->stage), a->plugin.ptr);
    if (runner_program(runner) == NULL) {
        problem.text = arena_printf(
            problems->arena, "%s is not loaded on broker %d: %s%s", name.ptr,
            controller_node_id(problems->options->controller),
            runner_problem(runner), problems_absence_effect(a));
        problem.remedy = STR_LIT("remove the cause, then run `tidemark apply` "
                                 "or send that broker SIGHUP");
    } else {
        problem.text = arena_printf(
            problems->arena,
            "%s is disabled on broker %d, because it keeps running out of time "
            "or memory%s",
            name.ptr, controller_node_id(problems->options->controller),
            problems_absence_effect(a));
        problem.remedy =
            STR_LIT("`tidemark plugin errors` shows where; correct the plugin "
                    "and run `tidemark apply`");
    }
    problems_add(problems, &problem);
}

/* image_each_topic()'s each */
static void problems_check_view(struct topic *topic, void *arg)
{
    const struct view_counts *counts =
        topic_is_view(topic) ? view_read_counts(topic) : NULL;

    if (counts != NULL) {
        problems_add_stop(
            arg, topic->name, STR_LIT("its `select`"),
            (struct runner_stop){.partition = counts->stopped_partition,
                                 .offset = counts->stopped_offset,
                                 .last_ms = counts->stopped_ms});
    }
}

void problems_find_plugins(struct problems *problems)
{
    image_each_topic(controller_image(problems->options->controller),
                     problems_check_view, problems);
    plugin_manager_each(problems->options->plugins, problems_check_plugin,
                        problems);
}
