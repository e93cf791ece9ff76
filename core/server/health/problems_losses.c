/* problems_losses.c - unfinished work of queues and pipelines that is deleted,
 * or soon will be, or for which retention waits. */
#include "server/health/problems.h"

#include "base/shell_word.h"
#include "metadata/model/losses_core.h"
#include "metadata/state/readers_core.h"
#include "storage/log/log_expiry.h"

enum { RETENTION_PARTS = 5 }; /* the warning comes when one of them is left */

static void problems_add_lost_work(struct problems *problems,
                                   const struct loss *loss, long long count)
{
    static const char *const reasons[LOSS_CAUSES] = {
        [LOSS_RETENTION] = "by retention while unfinished",
        [LOSS_CLIENT] = "by a client's DeleteRecords request while unfinished",
        [LOSS_OLD_OUTPUT] = "early, because the output's timestamps were older "
                            "than the retention"};
    struct arena *arena = problems->arena;
    const char *topic = loss->place.topic_name.ptr;
    struct problem problem = {.kind = PROBLEM_LOST_WORK,
                              .cause = loss_causes[loss->cause],
                              .topic = loss->place.topic_name,
                              .partition = loss->place.partition};

    problem.text = arena_printf(
        arena, "%s has lost work: %lld offset%s of topic \"%s\" %s deleted %s",
        readers_name(arena, loss->place.group_id), count, count == 1 ? "" : "s",
        topic, count == 1 ? "was" : "were",
        reasons[loss->cause] != NULL ? reasons[loss->cause]
                                     : "while unfinished");
    problem.remedy = arena_printf(
        arena,
        "the SQL table `losses` has the offsets. %s, and %s if you need them; "
        "then run `tidemark cluster accept-loss %s`",
        loss->cause == LOSS_CLIENT ? "Make that client wait for this reader"
                                   : "Raise the topic's retention",
        loss->cause == LOSS_OLD_OUTPUT
            ? "rewind the pipeline to get the records back"
            : "send the records again",
        topic);
    problems_add(problems, &problem);
}

/* One problem for each reader and topic; all brokers report the same. */
void problems_find_lost_work(struct problems *problems)
{
    const struct sorted_list *all =
        &controller_state(problems->options->controller)->losses;
    const struct loss *open = NULL;
    long long count = 0;

    for (int32_t i = 0; i <= all->count; i++) {
        const struct loss *loss = sorted_list_at(all, i);

        if (open != NULL &&
            (loss == NULL ||
             !str_eq(loss->place.topic_name, open->place.topic_name) ||
             !str_eq(loss->place.group_id, open->place.group_id))) {
            problems_add_lost_work(problems, open, count);
            open = NULL;
            count = 0;
        }
        if (loss != NULL && loss->accepted_at_ms == LOSS_OPEN) {
            open = open == NULL ? loss : open;
            count += loss->end - loss->first;
        }
    }
}

/* Whether retention.bytes will soon delete the record at this offset. */
static bool problems_is_near_size(const struct topic_settings *settings,
                                  struct replica *replica, int64_t offset)
{
    int64_t limit = settings->retention_bytes;
    int64_t end = replica_last_stable_offset(replica);
    int64_t bytes;

    if (limit < 0 || offset >= end ||
        (settings->cleanup_policy & TOPIC_CLEANUP_DELETE) == 0) {
        return false;
    }
    bytes = log_expiry_later_bytes(replica_log(replica), offset);
    return bytes > 0 && bytes >= limit - limit / RETENTION_PARTS &&
           offset < replica_records_end(replica, end);
}

static void problems_add_size(struct problems *problems,
                              const struct topic_reader *reader,
                              int32_t partition)
{
    struct arena *arena = problems->arena;
    struct problem problem = {.kind = PROBLEM_RETENTION,
                              .cause = "size",
                              .topic = reader->place.topic_name,
                              .partition = partition};

    problem.text = arena_printf(
        arena,
        "%s has unfinished records in \"%s-%d\", and retention will delete "
        "them soon: they fill four fifths of retention.bytes",
        readers_name(arena, reader->place.group_id), problem.topic.ptr,
        partition);
    problem.remedy = arena_printf(
        arena, "raise retention.bytes of topic \"%s\", or %s",
        reader->source->name.ptr,
        str_is_null(pipeline_of_group(reader->place.group_id))
            ? "start more workers; delete the group if nobody needs it"
            : "let the pipeline catch up; the SQL table `pipelines` shows its "
              "state");
    problems_add(problems, &problem);
}

static void problems_add_wait(struct problems *problems,
                              const struct topic_reader *reader,
                              int32_t partition, bool holds_producers)
{
    struct arena *arena = problems->arena;
    struct str group_id = reader->place.group_id;
    struct problem problem = {.kind = PROBLEM_RETENTION,
                              .cause = holds_producers ? "full" : "waits",
                              .topic = reader->source->name,
                              .partition = partition};

    problem.text = arena_printf(
        arena,
        "retention of \"%s-%d\" waits for %s, which has not finished "
        "expired records%s",
        problem.topic.ptr, partition, readers_name(arena, group_id),
        holds_producers ? "; producers wait too, because a disk is nearly full"
                        : "");
    problem.remedy =
        str_is_null(pipeline_of_group(group_id))
            ? arena_printf(arena,
                           "let its workers finish them; if nobody needs the "
                           "queue, run `tidemark group delete %s`",
                           shell_word(arena, group_id, "GROUP").ptr)
            : STR_LIT("let the pipeline catch up; if nobody needs it, give it "
                      "state = \"absent\" and run `tidemark apply "
                      "--allow-delete`");
    problems_add(problems, &problem);
}

/* Reports each cause once, for a partition that this broker leads. */
static void problems_check_reader(struct problems *problems,
                                  const struct topic_reader *reader)
{
    const struct problems_options *options = problems->options;
    const struct state *state = controller_state(options->controller);
    const struct topic *source = reader->source;
    bool is_awaited = readers_is_awaited(state, reader->place.group_id);
    bool holds_producers = false;
    int32_t held = -1;
    int32_t large = -1;

    for (int32_t i = 0; i < source->partitions_count; i++) {
        struct replica *replica =
            replicas_find(options->replicas, source->id, i);
        int64_t offset;

        if (replica == NULL || !replica_leads(replica)) {
            continue;
        }
        offset =
            readers_position(state, reader, i, replica_start_offset(replica));
        if (is_awaited && offset < replica_held_end(replica) &&
            (held < 0 || replica_holds_producers(replica))) {
            holds_producers = replica_holds_producers(replica);
            held = i;
        }
        if (large < 0 &&
            problems_is_near_size(&source->settings, replica, offset)) {
            large = i;
        }
    }
    if (held >= 0) {
        problems_add_wait(problems, reader, held, holds_producers);
    }
    if (large >= 0) {
        problems_add_size(problems, reader, large);
    }
}

void problems_find_expiring_work(struct problems *problems)
{
    struct topic_readers all = readers_list(
        controller_state(problems->options->controller), problems->arena);

    for (int32_t i = 0; i < all.count; i++) {
        problems_check_reader(problems, &all.items[i]);
    }
}
