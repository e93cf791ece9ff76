/* problems_metrics.c - groups and topics that /metrics has no room for.
 *
 * It counts them in the state, so the problem needs no scrape to begin or to
 * end, and all brokers report the same text. */
#include "server/health/problems.h"

#include "config/settings/settings.h"
#include "coordinator/group/group_use_core.h"

static bool problems_serves_metrics(const struct settings *settings)
{
    for (size_t i = 0; i < settings->listener_count; i++) {
        if (settings->listeners[i].is_http &&
            !settings->listeners[i].is_registry) {
            return true;
        }
    }
    return false;
}

/* The texts have no count, because brokers would differ while it changes. */
static void problems_add_omitted(struct problems *problems, const char *cause,
                                 const char *text, const char *remedy)
{
    problems_add(
        problems,
        &(struct problem){.kind = PROBLEM_METRICS,
                          .cause = cause,
                          .text = arena_printf(problems->arena,
                                               "/metrics has room for %d %s",
                                               PROBLEMS_METRICS_ROWS_MAX, text),
                          .remedy = str_of(remedy)});
}

/* counts: of topics, and of views. */
static void problems_count_topic(struct topic *topic, void *counts)
{
    ((int64_t *)counts)[topic_is_view(topic)]++;
}

void problems_find_omitted_metrics(struct problems *problems)
{
    const struct controller *controller = problems->options->controller;
    const struct image *image = controller_image(controller);
    int64_t topics[2] = {0};
    struct group_pairs pairs;

    if (!problems_serves_metrics(problems->options->settings)) {
        return;
    }
    pairs = group_use_count_pairs(controller_state(controller));
    if (pairs.with_members > PROBLEMS_METRICS_ROWS_MAX) {
        problems_add_omitted(
            problems, "live_groups",
            "pairs of a group and a topic, so it leaves out the lag of some "
            "groups that have members",
            "let the groups subscribe to fewer topics; the SQL table `lag` has "
            "all of them");
    } else if (pairs.all > PROBLEMS_METRICS_ROWS_MAX) {
        problems_add_omitted(
            problems, "unused_groups",
            "pairs of a group and a topic, so it leaves out the lag of the "
            "groups that have been unused longest",
            "remove them with `tidemark group delete --unused 30d`, or with a "
            "shorter time");
    }
    if (image->topics_count > PROBLEMS_METRICS_ROWS_MAX) {
        image_each_topic(image, problems_count_topic, topics);
    }
    if (MAX(topics[0], topics[1]) > PROBLEMS_METRICS_ROWS_MAX) {
        problems_add_omitted(
            problems, "topics",
            "topics and as many views, so it leaves out the last ones by name",
            "remove unused ones with `tidemark topic delete`; the SQL table "
            "`partitions` has all of them");
    }
}
