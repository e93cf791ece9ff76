/* dlq_topic.c - the dead letters of one topic, and which of them still wait. */
#include "tools/dlq/dlq_topic.h"

#include "io/loop/cluster_time.h"
#include "plugin/render/replay_core.h"
#include "tools/cli/cli_private.h"
#include "tools/cli/folder.h"
#include "tools/client/ask.h"
#include "tools/dlq/dlq_letter_core.h"
#include "tools/client/client_topic.h"
#include "tools/client/place.h"
#include "metadata/model/topic_config_core.h"

enum { DLQ_WAIT_MS = 200, DLQ_PATIENCE_MS = 60000 };

bool dlq_topic_connect(struct cli *cli, struct dlq_topic *dlq)
{
    const char *text = args_value(cli->args, "since");
    struct place place = {.number = 0};

    if (text != NULL &&
        (place_parse(text, cluster_time_now_ms(), &place, NULL) ||
         place.kind == PLACE_LAST ||
         place.number < (place.kind == PLACE_TIME ? 0 : PLACE_TIME_MIN))) {
        cli_misuse(cli,
                   "--since: expected a duration such as 2h (ago) or a time "
                   "such as 2026-11-25T10:00:00Z, got \"%s\"",
                   text);
    }
    if (!cli_open_client(cli)) {
        return false;
    }
    dlq->cli = cli;
    dlq->client = cli->client;
    dlq->since_ms = place.number;
    return true;
}

void dlq_topic_set_id(struct dlq_topic *dlq, struct str client_id)
{
    dlq->client_id = client_id;
    client_set_id(dlq->client, client_id);
    if (dlq->reader != NULL) {
        client_set_id(dlq->reader, client_id);
    }
}

/* A client without a login may not read stored letters, but its user may have
 * the broker's admin.sock. Tries once to read through that from now on. */
static bool dlq_topic_use_socket(struct dlq_topic *dlq)
{
    struct client *reader;
    const char *place;
    struct why why;

    if (dlq->has_tried_socket || ask_is_in_job()) {
        return false;
    }
    dlq->has_tried_socket = true;
    place = cli_place_of_client(dlq->cli, &why);
    if (place == NULL || ask_is_remote(place) ||
        folder_connect(place, &reader, &why)) {
        return false;
    }
    client_set_id(reader, dlq->client_id);
    client_set_stop(reader, &client_stop);
    dlq->reader = reader;
    return true;
}

struct dlq_reading {
    struct dlq_topic *dlq;
    const struct dlq_visitor *visitor;
    int64_t again_at; /* the socket reads on from this offset; -1: no need */
};

/* receiver_cb */
static bool dlq_topic_take(void *arg, const struct receiver_record *in)
{
    struct dlq_reading *reading = arg;
    struct receiver_record letter = *in;
    bool is_denied = str_eq(dlq_letter_note(in->record, REPLAY_NOTE_VERDICT),
                            str_of(replay_verdict_names[REPLAY_DENIED]));

    if ((is_denied || dlq_letter_is_withheld(in->record)) &&
        dlq_topic_use_socket(reading->dlq)) {
        reading->again_at = in->offset;
        return false;
    }
    letter.timestamp_ms = dlq_letter_timestamp(in->record, in->timestamp_ms);
    return reading->visitor->take(reading->visitor->arg, &letter);
}

enum err dlq_topic_read(struct dlq_topic *dlq, int32_t partition,
                        struct dlq_range range, struct dlq_visitor *visitor,
                        struct why *why)
{
    int32_t *leader = &dlq->metadata->partitions[partition].leader_id;
    struct dlq_reading reading = {dlq, visitor, .again_at = -1};
    struct receiver_partition part = {.index = partition,
                                      .leader = *leader,
                                      .position = range.from,
                                      .end = range.end};
    struct receiver receiver = {.client = dlq->reader != NULL ? dlq->reader
                                                              : dlq->client,
                                .topic = dlq->name,
                                .partitions = &part,
                                .partition_count = 1,
                                .take = dlq_topic_take,
                                .arg = &reading};
    enum err err = ERR_NONE;

    while (!err && !receiver_is_done(&receiver)) {
        err = receiver_poll(&receiver, DLQ_WAIT_MS, why);
    }
    *leader = part.leader;
    visitor->has_enough = receiver.enough;
    range.from = reading.again_at;
    return err || range.from < 0
               ? err
               : dlq_topic_read(dlq, partition, range, visitor, why);
}

/* receiver_cb. Older dead letters are stored with their clients' timestamps, so
 * the log's time index cannot find the place. */
static bool dlq_topic_skip_older(void *arg, const struct receiver_record *in)
{
    struct dlq_topic *dlq = arg;

    if (dlq_letter_time(in->record, in->timestamp_ms) >= dlq->since_ms) {
        return false;
    }
    dlq->from[in->partition] = in->offset + 1;
    return true;
}

static enum err dlq_topic_find_bounds(struct dlq_topic *dlq, struct why *why)
{
    struct dlq_visitor visitor = {.take = dlq_topic_skip_older, .arg = dlq};
    size_t count = (size_t)dlq->partitions;
    struct arena *arena = &dlq->arena;
    enum err err;

    dlq->first = arena_array(arena, count, sizeof(int64_t));
    dlq->from = arena_array(arena, count, sizeof(int64_t));
    dlq->end = arena_array(arena, count, sizeof(int64_t));
    dlq->markers_end = arena_array(arena, count, sizeof(int64_t));
    err = place_find(dlq->client, dlq->metadata, PLACE_FIRST, dlq->first, arena,
                     why);
    err = err ? err
              : place_find(dlq->client, dlq->metadata, PLACE_STABLE_END,
                           dlq->end, arena, why);
    err = err ? err
              : place_find(dlq->client, dlq->metadata, PLACE_MARKERS_END,
                           dlq->markers_end, arena, why);
    for (int32_t p = 0; !err && p < dlq->partitions; p++) {
        struct dlq_range all = {dlq->first[p], dlq->end[p]};

        dlq->from[p] = all.from;
        if (dlq->since_ms > 0) {
            err = dlq_topic_read(dlq, p, all, &visitor, why);
        }
    }
    return err;
}

static enum err dlq_topic_explain_missing(struct dlq_topic *dlq,
                                          struct why *why)
{
    struct metadata_response_topic *topic;
    enum err err =
        client_topic_for(dlq->client, dlq->topic, false, CLIENT_NO_LEADERS,
                         &dlq->arena, &topic, why);

    return err ? err
               : why_set(why, ERR_NOT_FOUND,
                         "topic \"%.*s\" keeps no dead letters: attach a "
                         "serializer with on_error = \"dead_letter\", or give "
                         "a queue dead_letter = true",
                         STR_ARG(dlq->topic));
}

enum err dlq_topic_open(struct dlq_topic *dlq, struct str name, struct why *why)
{
    struct str topic = topic_name_without_dlq(name);
    struct arena *arena = &dlq->arena;
    enum err err;

    dlq_topic_set_id(dlq, STR_LIT(OWN_CLIENT_DLQ));
    dlq->topic = str_is_null(topic) ? name : topic;
    dlq->name = arena_printf(arena, "%.*s.dlq", STR_ARG(dlq->topic));
    err =
        client_topic(dlq->client, dlq->name, false, arena, &dlq->metadata, why);
    if (err) {
        return err == ERR_UNKNOWN_TOPIC_OR_PARTITION
                   ? dlq_topic_explain_missing(dlq, why)
                   : err;
    }
    dlq->partitions = dlq->metadata->partitions_count;
    dlq->member = member_open(
        dlq->client,
        arena_printf(arena, "tidemark.dlq.%.*s", STR_ARG(dlq->topic)),
        dlq->name);
    dlq->commits =
        arena_array(arena, (size_t)dlq->partitions, sizeof(*dlq->commits));
    for (int32_t p = 0; p < dlq->partitions; p++) {
        dlq->commits[p].partition = p;
    }
    err = dlq_topic_find_bounds(dlq, why);
    return err || dlq->with_replayed ? err : dlq_topic_refresh(dlq, why);
}

void dlq_topic_close(struct dlq_topic *dlq)
{
    member_close(dlq->member);
    client_close(dlq->reader);
    arena_reset(&dlq->arena);
}

/* Pauses and returns true while the coordinator may come back. */
static bool dlq_topic_retry(const struct dlq_topic *dlq, enum err err,
                            int64_t began_ms)
{
    if (!member_is_passing(err) ||
        client_now_ms() > began_ms + DLQ_PATIENCE_MS) {
        return false;
    }
    client_sleep(dlq->client, DLQ_WAIT_MS);
    return true;
}

enum err dlq_topic_refresh(struct dlq_topic *dlq, struct why *why)
{
    int64_t began_ms = client_now_ms();
    enum err err;

    do {
        err = member_committed(dlq->member, dlq->commits, dlq->partitions,
                               &dlq->arena, why);
    } while (dlq_topic_retry(dlq, err, began_ms));
    return err;
}

void dlq_topic_ledger(const struct dlq_topic *dlq, int32_t partition,
                      struct dlq_ledger *out)
{
    const struct member_offset *commit = &dlq->commits[partition];

    dlq_ledger_read(out, commit->offset, commit->metadata);
    dlq_ledger_add(out, (struct dlq_range){0, dlq->first[partition]});
}

enum err dlq_topic_commit(struct dlq_topic *dlq, int32_t partition,
                          const struct dlq_ledger *ledger, struct why *why)
{
    char text[DLQ_LEDGER_TEXT_BYTES];
    struct member_offset commit = {.partition = partition,
                                   .offset = ledger->done[0].end,
                                   .metadata = dlq_ledger_write(ledger, text)};
    int64_t began_ms = client_now_ms();
    enum err err;

    if (str_is_null(commit.metadata)) {
        return why_set(why, ERR_LIMIT, "the replayed ranges are too many");
    }
    do {
        err = member_commit(dlq->member, &commit, 1, why);
    } while (dlq_topic_retry(dlq, err, began_ms));
    return err;
}

/* The dead letters of a range, as far as it was read. */
struct dlq_count {
    int64_t next;
    int64_t letters;
};

/* receiver_cb */
static bool dlq_topic_count_one(void *arg, const struct receiver_record *in)
{
    struct dlq_count *count = arg;

    count->next = in->offset + 1;
    count->letters++;
    return true;
}

static int64_t dlq_topic_count(struct dlq_topic *dlq, int32_t partition,
                               struct dlq_range range)
{
    int64_t end = MIN(range.end, dlq->end[partition]);
    struct dlq_range marked = {range.from,
                               MIN(end, dlq->markers_end[partition])};
    struct dlq_count count = {.next = range.from};
    struct dlq_visitor visitor = {.take = dlq_topic_count_one, .arg = &count};
    struct why why;

    if (!dlq_topic_read(dlq, partition, marked, &visitor, &why)) {
        count.next = MAX(marked.from, marked.end);
    }
    return count.letters + MAX(end - count.next, (int64_t)0);
}

int64_t dlq_topic_count_waiting(struct dlq_topic *dlq)
{
    struct dlq_ledger ledger;
    int64_t count = 0;

    for (int32_t p = 0; p < dlq->partitions; p++) {
        struct dlq_range rest = {dlq->from[p], dlq->end[p]};
        struct dlq_range gap;

        dlq_topic_ledger(dlq, p, &ledger);
        for (; dlq_ledger_find_gap(&ledger, rest, &gap); rest.from = gap.end) {
            count += dlq_topic_count(dlq, p, gap);
        }
    }
    return count;
}

int64_t dlq_topic_count_replayed(struct dlq_topic *dlq)
{
    struct dlq_ledger ledger;
    int64_t count = 0;

    for (int32_t p = 0; p < dlq->partitions; p++) {
        dlq_topic_ledger(dlq, p, &ledger);
        for (int32_t i = 0; i < ledger.count; i++) {
            struct dlq_range done = ledger.done[i];

            done.from = MAX(done.from, dlq->from[p]);
            count += dlq_topic_count(dlq, p, done);
        }
    }
    return count;
}

enum err dlq_topic_walk(struct dlq_topic *dlq, struct dlq_visitor *visitor,
                        struct why *why)
{
    return dlq_topic_walk_from(dlq, 0, dlq->from[0], visitor, why);
}

enum err dlq_topic_walk_from(struct dlq_topic *dlq, int32_t partition,
                             int64_t offset, struct dlq_visitor *visitor,
                             struct why *why)
{
    struct dlq_ledger ledger;
    enum err err = ERR_NONE;

    for (int32_t p = partition; p < dlq->partitions; p++) {
        struct dlq_range rest = {p == partition ? offset : dlq->from[p],
                                 dlq->end[p]};
        struct dlq_range gap;

        dlq_topic_ledger(dlq, p, &ledger);
        while (!err && !visitor->has_enough &&
               dlq_ledger_find_gap(&ledger, rest, &gap)) {
            err = dlq_topic_read(dlq, p, gap, visitor, why);
            rest.from = gap.end;
        }
    }
    return err;
}
