/* source_history.c - makes sure that a reader appends only to the history that
 * its copy has, and stores the facts for that (mirror_facts_core.h). */
#include "tools/mirror/copier_private.h"

#include "base/array.h"
#include "base/mem.h"
#include "io/loop/cluster_time.h"
#include "wire/offset_for_leader_epoch.h"

#include <inttypes.h>

enum {
    /* A sound copy is about a second behind, whatever the topic's config. */
    HISTORY_TOMBSTONE_MS_MIN = 2000,
    HISTORY_STORE_MS_MIN = 10000, /* between two stores of complete_at_ms */
    HISTORY_STORE_PARTS = 10,     /* of delete.retention.ms */
    HISTORY_FACTS_MAX = 10000,    /* in one command */
};

enum err source_history_identify(struct source_reader *reader, struct why *why)
{
    struct exchange x = {.arena = &reader->arena};
    struct metadata_request request;
    struct metadata_response response;
    enum err err = exchange_begin(&x, &reader->source, API_METADATA, 12, why);

    metadata_request_init(&request);
    request.topics_count = 0;
    err = err ? err : EXCHANGE_ASK(metadata, &x, &request, &response, why);
    if (!err) {
        mem_free(reader->cluster_id);
        reader->cluster_id =
            str_dup(str_is_null(response.cluster_id) ? STR_LIT("")
                                                     : response.cluster_id);
    }
    return err;
}

/* Whether the copy ends in an earlier leader epoch than the source's. The epoch
 * of a batch that was never appended proves nothing. */
static bool history_needs_epoch(const struct copied_partition *p)
{
    return p->phase == COPIED_RUNNING && p->stored.epoch >= 0 &&
           p->source_epoch >= 0 && p->stored.epoch != p->source_epoch &&
           p->convert.end > MAX(p->stored.epoch_offset, p->source_start);
}

static void
history_judge_epoch(struct source_reader *reader, struct copied_partition *p,
                    const struct offset_for_leader_epoch_response_partition *in)
{
    enum err err = client_error(in->error_code);
    struct why why;

    if (err_is_retriable(err)) {
        (void)why_set(&why, err, "the source %s answers: %s (%s)",
                      reader->source.address, err_text(err), err_name(err));
        copier_fail(reader->copier, p,
                    mirror_fault_new(&reader->arena, err_name(err),
                                     reader->source.address, why.text,
                                     "if this lasts, check that broker"));
    } else if (!err && p->stored.epoch > p->source_epoch) {
        (void)why_set(&why, ERR_INVALID,
                      MIRROR_REPLACED ": it has the leader epoch %d, and the "
                                      "copy has records of epoch %d",
                      p->source_epoch, p->stored.epoch);
        copier_stop(reader->copier, p, &why);
    } else if (!err && in->end_offset >= 0 && in->end_offset < p->convert.end) {
        (void)why_set(&why, ERR_INVALID,
                      MIRROR_REPLACED ": its leader epoch %d shows that it has "
                                      "lost the copy's offsets %" PRId64
                                      " to %" PRId64,
                      p->stored.epoch, in->end_offset, p->convert.end - 1);
        copier_stop(reader->copier, p, &why);
    }
}

/* KIP-320. Kafka before 2.3 answers only its own brokers, so there only the
 * copy's last record is compared. */
static enum err
history_ask_epochs(struct source_reader *reader,
                   const struct offset_for_leader_epoch_request *request,
                   const struct map *asked, struct why *why)
{
    struct offset_for_leader_epoch_response response;
    struct exchange x = {.arena = &reader->arena};
    enum err err = exchange_begin(&x, &reader->source,
                                  API_OFFSET_FOR_LEADER_EPOCH, 4, why);

    if (err || x.version < 2) {
        return ERR_NONE;
    }
    err = EXCHANGE_ASK(offset_for_leader_epoch, &x, request, &response, why);
    for (int32_t t = 0; !err && t < response.topics_count; t++) {
        const struct offset_for_leader_epoch_response_topic *topic =
            &response.topics[t];

        for (int32_t i = 0; i < topic->partitions_count; i++) {
            struct copied_partition *p =
                map_find(asked, copier_key(topic->topic, (struct uuid){{0}},
                                           topic->partitions[i].partition,
                                           &reader->arena));

            if (p != NULL && p->phase == COPIED_RUNNING) {
                history_judge_epoch(reader, p, &topic->partitions[i]);
            }
        }
    }
    return err;
}

static void history_check_cluster(struct source_reader *reader,
                                  struct copied_partition *p)
{
    struct str theirs = str_of(reader->cluster_id);
    struct why why;

    if (p->stored.cluster_id.len > 0 && !str_eq(p->stored.cluster_id, theirs)) {
        const struct mirror *mirror = reader->copier->mirror;
        enum err err =
            mirror_refuse_cluster(mirror, p->stored.cluster_id, theirs, &why);

        copier_fail(reader->copier, p,
                    mirror_fault_of_message(&reader->arena, err_name(err),
                                            mirror->servers, why.text));
    }
}

/* Kafka takes only the last entry of a topic that a request names twice. */
enum err source_history_check(struct source_reader *reader,
                              struct copied_partition **partitions,
                              size_t count, struct why *why)
{
    struct arena *arena = &reader->arena;
    struct offset_for_leader_epoch_request request = {
        .replica_id = -1,
        .topics = arena_array(arena, count, sizeof(*request.topics))};
    struct map topics = {0};
    struct map asked = {0};
    enum err err;

    for (size_t i = 0; i < count; i++) {
        struct copied_partition *p = partitions[i];
        struct offset_for_leader_epoch_request_topic *topic =
            map_find(&topics, p->topic);

        history_check_cluster(reader, p);
        if (!history_needs_epoch(p)) {
            continue;
        }
        if (topic == NULL) {
            topic = &request.topics[request.topics_count++];
            topic->topic = p->topic;
            (void)map_put(&topics, p->topic, topic);
        }
        *ARRAY_PUSH_LEAN(arena, topic->partitions, topic->partitions_count) =
            (struct offset_for_leader_epoch_request_partition){
                p->index, p->source_epoch, p->stored.epoch};
        (void)map_put(&asked,
                      copier_key(p->topic, (struct uuid){{0}}, p->index, arena),
                      p);
    }
    err = request.topics_count == 0
              ? ERR_NONE
              : history_ask_epochs(reader, &request, &asked, why);
    map_fini(&topics);
    map_fini(&asked);
    return err;
}

void source_history_learn(struct copied_partition *partition,
                          const struct convert *before)
{
    struct command_note_copies_partition *learnt = &partition->learnt;
    int64_t tombstone_ms = partition->tombstone_ms;
    int64_t now_ms = cluster_time_now_ms();
    bool skips = before->fetch_offset > before->end;

    learnt->epoch = partition->convert.epoch;
    learnt->epoch_offset = partition->convert.epoch_offset;
    learnt->complete_at_ms =
        MAX(learnt->complete_at_ms, partition->stored.complete_at_ms);
    if (skips) {
        learnt->gap_end = before->fetch_offset;
    }
    /* Such a copy keeps no record that the source could have deleted since. */
    if (learnt->complete_at_ms < 0 || before->end <= partition->local_start ||
        partition->deleted_end >= before->end) {
        learnt->complete_at_ms = now_ms;
    }
    learnt->is_overtaken |= tombstone_ms >= 0 && partition->convert.has_gap &&
                            now_ms - learnt->complete_at_ms >
                                MAX(tombstone_ms, HISTORY_TOMBSTONE_MS_MIN);
}

static bool history_has_news(const struct copied_partition *p,
                             struct str cluster_id)
{
    const struct command_note_copies_partition *learnt = &p->learnt;
    const struct command_note_copies_partition *stored = &p->stored;
    int64_t tombstone_ms = p->tombstone_ms;

    return p->phase == COPIED_RUNNING && p->source_end >= p->convert.end &&
           (stored->cluster_id.len < cluster_id.len ||
            learnt->epoch > stored->epoch ||
            learnt->gap_end > stored->gap_end ||
            learnt->is_masked > stored->is_masked ||
            learnt->is_overtaken > stored->is_overtaken ||
            (tombstone_ms >= 0 &&
             (stored->complete_at_ms < 0 ||
              learnt->complete_at_ms - stored->complete_at_ms >
                  MAX(tombstone_ms / HISTORY_STORE_PARTS,
                      HISTORY_STORE_MS_MIN))));
}

enum err source_history_store(struct source_reader *reader, struct why *why)
{
    struct str cluster_id = str_of(reader->cluster_id);
    enum err err = ERR_NONE;

    for (size_t i = 0;
         !err && reader->copier->stores_facts && i < reader->count;) {
        struct command command = {.type = COMMAND_NOTE_COPIES};
        struct command_note_copies *news = &command.note_copies;
        size_t first = i;

        for (; i < reader->count && news->partitions_count < HISTORY_FACTS_MAX;
             i++) {
            if (history_has_news(reader->partitions[i], cluster_id)) {
                *ARRAY_PUSH_LEAN(&reader->arena, news->partitions,
                                 news->partitions_count) =
                    reader->partitions[i]->learnt;
                news->partitions[news->partitions_count - 1].cluster_id =
                    cluster_id;
            }
        }
        if (news->partitions_count == 0) {
            break;
        }
        err = mirror_store_command(&command, why);
        for (; !err && first < i; first++) {
            struct copied_partition *p = reader->partitions[first];

            if (history_has_news(p, cluster_id)) {
                must(mirror_facts_merge(&p->stored, &p->learnt));
                copier_keep_cluster_id(p, cluster_id);
            }
        }
    }
    return err;
}

void source_history_note_complete(struct source_reader *reader)
{
    for (size_t i = 0; i < reader->count; i++) {
        struct copied_partition *p = reader->partitions[i];

        if (p->phase == COPIED_RUNNING && p->source_end >= 0 &&
            p->convert.end >= p->due_end) {
            p->learnt.complete_at_ms = MAX(p->learnt.complete_at_ms, p->due_ms);
            p->due_end = p->source_end;
            p->due_ms = reader->known_ms;
        }
    }
}
