/* round.c - compares the source with this cluster, on the controller.
 *
 * A round follows the topics, finds the ends of both sides, copies the offsets
 * of groups and queues, and prints a row. It retries nothing: the next round
 * does. */
#include "tools/mirror/round_private.h"

#include "base/memtext.h"

enum { ROUND_MS = 2000, ROUND_CONFIGS_MS = 30000, ROUND_POLL_MS = 100 };

static void round_compare(struct round *round, struct json *rows)
{
    /* This comes first, because it finds the silent brokers. */
    struct list_groups_response *lists = round_list_groups(round);
    struct why why;

    /* Before the ends, which must be the newest part of a check. */
    if (round->is_check) {
        round_find_lacks(round);
        round_list_own_groups(round);
    }
    round_find_ends(round);
    for (int32_t i = 0; i < round->metadata.brokers_count; i++) {
        round_copy_groups(round, round->metadata.brokers[i].node_id, &lists[i]);
        round_copy_queues(round, round->metadata.brokers[i].node_id, &lists[i]);
    }
    for (size_t i = 0; i < round->topics_count; i++) {
        round_report_topic(round, &round->topics[i], rows);
    }
    if (round->news.partitions_count > 0) {
        /* After a failure, the next round tries again. */
        (void)!mirror_store_command(
            &(struct command){.type = COMMAND_NOTE_COPIES,
                              .note_copies = round->news},
            &why);
    }
}

static void round_run(struct round *round, int64_t asked)
{
    struct memtext topics;
    struct memtext groups;
    struct memtext lacks;
    struct memtext partitioners;
    struct memtext resumed;
    struct json rows = jsonwrite_bare(memtext_open(&topics));
    const struct mirror_fault *problem = NULL;
    struct why why;
    enum err err;

    round->groups = jsonwrite_bare(memtext_open(&groups));
    round->lacks = jsonwrite_bare(memtext_open(&lacks));
    round->partitioners = jsonwrite_bare(memtext_open(&partitioners));
    round->resumed = jsonwrite_bare(memtext_open(&resumed));
    round->groups_problem = NULL;
    round->warnings = NULL;
    round->news = (struct command_note_copies){0};
    round->number++;
    err = round_follow_topics(round, &why);
    if (err) {
        problem = mirror_fault_of_message(&round->arena, err_name(err),
                                          round->mirror->servers, why.text);
    } else {
        round_compare(round, &rows);
    }
    for (int check = 0; check < (round->is_check ? 2 : 1); check++) {
        struct memtext text;
        struct json row = JSON_BEGIN(
            memtext_open(&text), JSON_NUMBER(check ? "check" : "round", asked));

        mirror_fault_write(&row, problem);
        JSON_ADD(
            &row, JSON_ARRAY("topics", JSON_SPLICE(memtext_get(&topics))),
            JSON_IF(check,
                    JSON_ARRAY("groups", JSON_SPLICE(memtext_get(&groups))),
                    JSON_ARRAY("lacks", JSON_SPLICE(memtext_get(&lacks))),
                    JSON_ARRAY("partitioners",
                               JSON_SPLICE(memtext_get(&partitioners))),
                    JSON_ARRAY("resumed", JSON_SPLICE(memtext_get(&resumed)))));
        jsonwrite_end_row(&row);
        mirror_print(memtext_get(&text));
        memtext_free(&text);
    }
    memtext_free(&topics);
    memtext_free(&groups);
    memtext_free(&lacks);
    memtext_free(&partitioners);
    memtext_free(&resumed);
    map_fini(&round->by_name);
    map_fini(&round->active_here);
    map_fini(&round->views);
    arena_reset(&round->arena);
    round->topics = NULL;
    round->topics_count = 0;
}

void *round_main(void *arg)
{
    struct round round = {.mirror = arg,
                          .source = mirror_open_source(arg),
                          .local = mirror_open_local()};
    int64_t checked = 0;
    int64_t due_ms = 0;
    int64_t configs_ms = 0;
    struct why why;

    for (size_t i = 0; i < ROUND_COMMITTERS; i++) {
        round.committers[i] = mirror_open_local();
    }
    for (;; client_sleep(round.local, ROUND_POLL_MS)) {
        int64_t now_ms = client_now_ms();

        if (mirror_list(&round.listing, &why) || !round.listing.is_controller) {
            due_ms = 0;
            round.number++; /* outdates the final ends of checks */
        } else if (round.listing.asked_round != checked || now_ms >= due_ms) {
            round.is_check = round.listing.asked_round != checked;
            round.is_resume = round.listing.resume_round > checked;
            round.copies_configs = round.is_check || now_ms >= configs_ms;
            configs_ms =
                round.copies_configs ? now_ms + ROUND_CONFIGS_MS : configs_ms;
            due_ms = now_ms + ROUND_MS;
            checked = round.listing.asked_round;
            round_run(&round, checked);
        }
    }
}
