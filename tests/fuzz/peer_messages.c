/* peer_messages.c - fuzzes the messages between brokers, and the pure cores
 * that act on them.
 *
 * The input is a list of events: a byte for the kind, a byte for the length,
 * and a body. One leader, one follower and one judge of liveness keep their
 * state from event to event. Logs, files and links are not involved. */
#include "base/must.h"
#include "cluster/controller/forward_core.h"
#include "cluster/controller/liveness_core.h"
#include "cluster/repair/repair_core.h"
#include "cluster/replica/replica_core.h"
#include "wire/batch.h"
#include "wire/control.h"
#include "wire/members.h"
#include "wire/parts.h"
#include "wire/repair.h"
#include "wire/txn_link.h"

enum { LEADER = 1, IN_SYNC = 2, BEHIND = 3, EPOCH = 4, LAG_MS = 500 };

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes);

struct world {
    struct arena arena;
    struct reader body;
    int32_t from;
    int64_t now_ms;
    struct epochs epochs;
    struct replica_ends log;
    struct replica_core leader;
    struct replica_core follower;
    struct liveness_core liveness;
    struct liveness_peer peer;
    uint64_t wanted;
    struct forward_core forward;
};

#define DECODES(w, name, out)                                                  \
    (name##_decode(&(w)->body, &(w)->arena, 0, out),                           \
     reader_finish(&(w)->body) == ERR_NONE)

static void advance(const struct world *w, struct replica_core *core)
{
    int64_t before = core->high_watermark;

    replica_core_advance(core, &w->log);
    must(core->high_watermark >= before);
    must(core->high_watermark <= w->log.durable);
}

static void take_reports(struct world *w)
{
    struct replica_follower *f = replica_core_follower(&w->leader, w->from);
    struct copy_reply_update refusal;
    struct copy_request request;

    if (!DECODES(w, copy_request, &request)) {
        return;
    }
    for (int32_t i = 0; i < request.reports_count; i++) {
        const struct copy_request_report *report = &request.reports[i];

        if (report->kind != REPORT_BEGIN) {
            replica_core_hear(&w->leader, w->from, report);
        } else if (replica_core_accept(&w->leader, w->from, report, &w->log,
                                       &refusal)) {
            must(f != NULL && report->leader_epoch == EPOCH);
            must(f->sent_end >= w->log.start && f->sent_end <= w->log.end);
            f->is_eligible = true;
        }
        advance(w, &w->leader);
        if (f != NULL && f->has_session) {
            must(f->durable <= f->sent_end);
            (void)replica_core_send(&w->leader, f, &w->log, w->log.end);
        }
    }
}

static void take_updates(struct world *w)
{
    struct copy_reply reply;

    if (!DECODES(w, copy_reply, &reply)) {
        return;
    }
    for (int32_t i = 0; i < reply.updates_count; i++) {
        struct replica_step step;

        if (w->follower.session.number == 0) {
            (void)follower_core_begin(&w->follower, &w->log, 1, 1);
        }
        step = follower_core_take(&w->follower, &reply.updates[i], &w->log);
        must(step.offset >= (step.kind == STEP_TRUNCATE ? w->log.start : 0));
        advance(w, &w->follower);
        must(start_offset_core_wanted(&w->follower, &w->log) <= w->log.durable);
    }
}

static void take_heartbeat(struct world *w)
{
    struct control_heartbeat beat;

    if (DECODES(w, control_heartbeat, &beat) && beat.echo_ms <= w->now_ms) {
        w->wanted = (uint64_t)beat.applied;
        liveness_core_hear(&w->peer, beat.echo_ms, beat.is_stuck);
        liveness_core_touch(&w->liveness, beat.echo_ms, w->now_ms);
        must(liveness_core_judge(&w->liveness, &w->peer, w->now_ms) !=
                 LIVENESS_ALIVE ||
             !beat.is_stuck);
    }
}

/* meta_commands.c goes on from here, and applies commands. */
static void take_proposal(struct world *w)
{
    struct control_propose asked;
    struct command outer;
    struct command inner;
    struct why why = {""};

    if (DECODES(w, control_propose, &asked) &&
        !command_decode(asked.envelope, &w->arena, &outer, &why) &&
        outer.type == COMMAND_ENVELOPE) {
        (void)!command_decode(outer.envelope.command, &w->arena, &inner, &why);
    }
}

/* A command that may still be applied must not get a new number. */
static void take_answer(struct world *w)
{
    struct forward_view view = {.term = 1, .applied = 9, .applied_term = 1};
    struct control_answer answer;

    if (DECODES(w, control_answer, &answer)) {
        (void)forward_core_next(&w->forward, &view, false);
        forward_core_settled(&w->forward, (uint64_t)answer.index);
        must(forward_core_next(&w->forward, &view, false) != FORWARD_SEND ||
             (uint64_t)answer.index <= view.applied);
    }
}

static void take_orphans(struct world *w)
{
    struct control_orphans orphans;

    must(!DECODES(w, control_orphans, &orphans) ||
         orphans.partitions_count >= 0);
}

/* quorum_frames.c goes on from here, with the label. */
static void take_chunk(struct world *w)
{
    struct member_image_chunk chunk;

    must(!DECODES(w, member_image_chunk, &chunk) ||
         chunk.bytes.len + chunk.label.len < UINT8_MAX);
}

static void take_part(struct world *w)
{
    struct batch_header header;
    struct remote_part part;

    if (DECODES(w, remote_part, &part) &&
        !batch_parse(part.batch.ptr, part.batch.len, &header)) {
        must((size_t)header.bytes <= part.batch.len);
    }
}

static void take_bundle(struct world *w)
{
    struct remote_parts bundle;
    bool is_valid = DECODES(w, remote_parts, &bundle);

    for (int32_t i = 0; is_valid && i < bundle.parts_count; i++) {
        struct str batch = bundle.parts[i].batch;
        struct batch_header header;

        must(batch_parse(batch.ptr, batch.len, &header) ||
             (size_t)header.bytes <= batch.len);
    }
}

/* A source never vouches for offsets that it does not have. */
static void take_repair(struct world *w)
{
    struct repair_request asked;
    struct epochs epochs = {0};
    int64_t end;

    if (DECODES(w, repair_request, &asked) && asked.from >= 0 &&
        !epochs_decode(&epochs, asked.epochs) &&
        !repair_core_shared_end(
            (struct repair_history){&epochs, asked.end_offset,
                                    asked.guessed_end},
            (struct repair_history){&w->epochs, w->log.end, 0}, w->log.durable,
            asked.from, &end)) {
        must(end <= w->log.end);
    }
    epochs_fini(&epochs);
}

static void take_piece(struct world *w)
{
    struct repair_reply reply;

    must(!DECODES(w, repair_reply, &reply) || reply.batches.len < UINT8_MAX);
}

static void take_join(struct world *w)
{
    struct join_call join;

    must(!DECODES(w, join_call, &join) ||
         (join.partitions_count >= 0 && join.transactional_id.len < UINT8_MAX));
}

static void take_ended(struct world *w)
{
    struct ended_call ended;

    must(!DECODES(w, ended_call, &ended) || ended.partitions_count >= 0);
}

static void take_ended_reply(struct world *w)
{
    struct ended_call_reply reply;

    must(!DECODES(w, ended_call_reply, &reply) || reply.errors_count >= 0);
}

/* Time passes, and the leader writes a record. */
static void take_tick(struct world *w)
{
    struct command_alter_isr_partition ask;

    w->now_ms += LAG_MS;
    w->log.durable = w->log.end++;
    liveness_core_tick(&w->liveness, 9, w->wanted, false, w->now_ms);
    (void)isr_core_tick(&w->leader, LAG_MS);
    advance(w, &w->leader);
    if (isr_core_propose(&w->leader, &w->log, &w->arena, &ask)) {
        must(ask.isr_count >= 1 && ask.isr_count <= 3);
    }
}

static void world_init(struct world *w)
{
    static const int32_t ids[] = {LEADER, IN_SYNC, BEHIND};
    struct topic_partition partition = {.leader = LEADER,
                                        .leader_epoch = EPOCH,
                                        .min_insync = 2,
                                        .replicas = ids,
                                        .replicas_count = 3,
                                        .isr = ids,
                                        .isr_count = 2};

    *w = (struct world){
        .log = {.start = 5, .durable = 30, .end = 40, .epochs = &w->epochs}};
    (void)epochs_assign(&w->epochs, 1, 5);
    (void)epochs_assign(&w->epochs, 2, 10);
    (void)epochs_assign(&w->epochs, EPOCH, 20);
    replica_core_init(&w->leader, LEADER, 5);
    replica_core_init(&w->follower, IN_SYNC, 5);
    w->leader.lag_ms = LAG_MS;
    (void)replica_core_assign(&w->leader, &partition, 20);
    (void)replica_core_assign(&w->follower, &partition, 40);
    liveness_core_init(&w->liveness, 0);
    liveness_core_register(&w->peer, 1, 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes)
{
    static void (*const events[])(struct world *) = {
        take_reports, take_updates, take_heartbeat,  take_proposal,
        take_answer,  take_orphans, take_chunk,      take_part,
        take_tick,    take_repair,  take_piece,      take_bundle,
        take_join,    take_ended,   take_ended_reply};
    struct world w;

    world_init(&w);
    for (size_t at = 0; at + 2 <= bytes; at += 2 + (size_t)data[at + 1]) {
        w.from = data[at] >> 6;
        reader_init(&w.body, data + at + 2,
                    MIN((size_t)data[at + 1], bytes - at - 2));
        events[(data[at] & 63U) % ARRAY_COUNT(events)](&w);
        arena_reset(&w.arena);
    }
    replica_core_fini(&w.leader);
    replica_core_fini(&w.follower);
    epochs_fini(&w.epochs);
    return 0;
}
