/* backup_verbs.c - the verbs with which `tidemark backup` reads a broker.
 *
 * backup.hold keeps compaction from replacing the records of its moment.
 * backup.partitions tells where the logs that this broker leads begin and end.
 * backup.read gives committed batches as they are stored, from the disk or from
 * the store. Trouble with one partition is a row with a "problem"; only a bad
 * request fails the call. */
#include "server/admin/admin.h"

#include "base/mem.h"
#include "storage/files/small_files.h"
#include "storage/log/log_job.h"
#include "storage/log/log_txn.h"
#include "wire/batch.h"

enum {
    BACKUP_PIECE_BYTES_MAX = 8 << 20,
    BACKUP_ATTACHED_BYTES_MAX = 32 << 20, /* a relayed answer holds 64 MiB */
    BACKUP_TURN_BYTES = 256 << 10,
    BACKUP_STORE_WAIT_MS = 5000, /* a relayed request has 8 s */
};

/* A partition as a request names it. */
struct backup_place {
    struct uuid topic_id;
    int32_t partition;
    int32_t leader_epoch;
};

static struct backup_place backup_take_place(struct members *members)
{
    struct backup_place place = {0};

    if (!uuid_parse(members_text(members, "topic_id"), &place.topic_id)) {
        members_refuse(members, "topic_id", "the id of a topic");
    }
    place.partition =
        (int32_t)members_number(members, "partition", 0, INT32_MAX);
    place.leader_epoch =
        (int32_t)members_number(members, "leader_epoch", 0, INT32_MAX);
    return place;
}

static struct replica *backup_find(const struct admin_call *call,
                                   const struct backup_place *place)
{
    struct replica *replica = replicas_find(call->options->replicas,
                                            place->topic_id, place->partition);

    return replica != NULL && replica_is_open(replica) ? replica : NULL;
}

/* --- backup.hold --- */

struct backup_holding {
    struct admin_call *call;
    struct controller_change change;
};

static void backup_hold_done(struct controller_change *change)
{
    struct admin_call *call =
        container_of(change, struct backup_holding, change)->call;
    int64_t id = change->command.change_hold.id;
    enum err err = change->err;
    struct why why = change->why;

    id = id == 0 ? (int64_t)change->index : id;
    controller_change_end(change);
    if (err && err != ERR_NOT_FOUND) {
        admin_fail(call, "%s", why.text);
        return;
    }
    ADMIN_ROW(call, JSON_NUMBER("id", err ? 0 : id));
    admin_done(call);
}

static void backup_hold(struct admin_call *call)
{
    struct backup_holding *job = ARENA_NEW(&call->arena, struct backup_holding);
    struct command_change_hold *hold = &job->change.command.change_hold;
    struct why why = {{0}};
    struct members members = admin_members(call, &why);

    hold->id = members_number(&members, "id", 0, INT64_MAX);
    hold->lease_ms =
        (int32_t)members_number(&members, "lease_ms", 0, INT32_MAX);
    if (members.err) {
        admin_fail(call, "%s", why.text);
        return;
    }
    job->call = call;
    job->change.controller = call->options->controller;
    job->change.command.type = COMMAND_CHANGE_HOLD;
    job->change.done = backup_hold_done;
    controller_change(&job->change);
}

/* --- backup.partitions --- */

struct backup_ends {
    const char *problem; /* NULL: the rest is valid */
    const char *folder;
    int32_t leader_epoch;
    int64_t start;
    int64_t stable;
    int64_t committed;
    int64_t written;
    int64_t epoch_end;
    int64_t compacted;
    int64_t purged;
    int64_t damaged;
    int64_t bytes;
};

struct backup_partitions {
    struct admin_call *call;
    struct backup_ends ends[ASK_PARTITIONS_MAX];
    size_t count;
    struct work work;
};

/* Batches of a later epoch than the caller's metadata knows are left out: that
 * metadata may lack their codec. */
static void backup_measure(struct replica *replica, int32_t known_epoch,
                           int32_t last_epoch, struct backup_ends *ends)
{
    struct log *log = replica_log(replica);
    struct log_damage damage;
    int32_t found;
    int64_t end;

    ends->leader_epoch = replica_leader_epoch(replica);
    ends->start = log_start_offset(log);
    ends->stable = log_stable_end(log);
    ends->purged = log_purged_end(log);
    ends->committed = log_visible_end(log);
    ends->written = log_end_offset(log);
    ends->bytes = (int64_t)log_bytes(log);
    ends->damaged =
        log_damage_in(log, 0, INT64_MAX, &damage) ? damage.from : -1;
    log_epoch_end(log, known_epoch, &found, &end);
    if (end >= 0) {
        ends->committed = MIN(ends->committed, end);
        ends->written = MIN(ends->written, end);
    }
    log_epoch_end(log, last_epoch, &found, &end);
    ends->epoch_end = found == last_epoch ? end : -1;
}

static void backup_look(struct admin_call *call, struct members *members,
                        struct backup_ends *ends)
{
    struct backup_place place = backup_take_place(members);
    int32_t last_epoch =
        (int32_t)members_number(members, "last_epoch", -1, INT32_MAX);
    const struct topic *topic = topics_find_id(
        &controller_state(call->options->controller)->topics, place.topic_id);
    struct replica *replica = backup_find(call, &place);

    if (topic == NULL || replica == NULL) {
        ends->problem = "has not opened the partition";
    } else if (!replica_leads(replica) ||
               replica_leader_epoch(replica) < place.leader_epoch) {
        ends->problem = "does not lead the partition";
    } else if (!replica_is_settled(replica)) {
        ends->problem = "waits for enough in-sync replicas";
    } else {
        backup_measure(replica, place.leader_epoch, last_epoch, ends);
        ends->folder = arena_printf(&call->arena, "%s/log/%s-%d",
                                    call->options->data_folder, topic->name.ptr,
                                    place.partition)
                           .ptr;
    }
}

static void backup_partitions_run(struct work *work)
{
    struct backup_partitions *job =
        container_of(work, struct backup_partitions, work);

    for (size_t i = 0; i < job->count; i++) {
        if (job->ends[i].problem == NULL) {
            job->ends[i].compacted =
                small_files_load_clean(disk_real(), job->ends[i].folder);
        }
    }
}

static void backup_partitions_done(struct work *work)
{
    struct backup_partitions *job =
        container_of(work, struct backup_partitions, work);
    struct admin_call *call = job->call;

    for (size_t i = 0; i < job->count; i++) {
        const struct backup_ends *ends = &job->ends[i];

        ADMIN_ROW(
            call, JSON_WORD("problem", ends->problem),
            JSON_IF(ends->problem == NULL,
                    JSON_NUMBER_OR_NULL("leader_epoch", ends->leader_epoch),
                    JSON_NUMBER_OR_NULL("start", ends->start),
                    JSON_NUMBER("stable", ends->stable),
                    JSON_NUMBER_OR_NULL("committed", ends->committed),
                    JSON_NUMBER_OR_NULL("written", ends->written),
                    JSON_NUMBER_OR_NULL("epoch_end", ends->epoch_end),
                    JSON_NUMBER_OR_NULL("compacted", ends->compacted),
                    JSON_NUMBER("purged", ends->purged),
                    JSON_NUMBER_OR_NULL("damaged", ends->damaged),
                    JSON_NUMBER("bytes", ends->bytes)));
    }
    admin_done(call);
}

static void backup_partitions(struct admin_call *call)
{
    struct backup_partitions *job =
        ARENA_NEW(&call->arena, struct backup_partitions);
    struct why why = {{0}};
    struct members members = admin_members(call, &why);
    const struct jsontree *list =
        members_kind(&members, "partitions", JSONTREE_ARRAY, "an array");

    if (members_count(list) > ASK_PARTITIONS_MAX) {
        members_refuse(&members, "partitions", "at most 1000 partitions");
    }
    for (const struct jsontree *item = list == NULL ? NULL : list->first;
         item != NULL && !members.err; item = item->next) {
        struct members inner = members_enter(&members, item, "partitions");

        backup_look(call, &inner, &job->ends[job->count++]);
        members_leave(&members, &inner);
    }
    if (members.err) {
        admin_fail(call, "%s", why.text);
        return;
    }
    job->call = call;
    job->work = (struct work){.run = backup_partitions_run,
                              .done = backup_partitions_done,
                              .key = (uint64_t)(uintptr_t)job};
    env_work(loop_env(controller_loop(call->options->controller)), &job->work);
}

/* --- backup.read --- */

struct backup_read {
    struct admin_call *call;
    struct backup_place place;
    struct replica *replica;
    struct call owner; /* to the replica's loop */
    struct log_piece_read read;
    struct log_job stored; /* for a piece below the local start */
    int64_t gives_up_ms;
    size_t skip;
    int64_t reach; /* of compaction, after the read */
    const char *problem;
    struct str unsent;
};

static void backup_read_send(struct admin_call *call)
{
    struct backup_read *job = call->own;
    size_t bytes = MIN(job->unsent.len, (size_t)BACKUP_TURN_BYTES);

    if (bytes == 0 || call->is_gone) {
        mem_free(job->read.bytes);
        admin_done(call);
        return;
    }
    fwrite(job->unsent.ptr, 1, bytes, call->out);
    job->unsent = str_sub(job->unsent.ptr + bytes, job->unsent.len - bytes);
    admin_continue(call, backup_read_send);
}

static void backup_read_answer(struct call *owner)
{
    struct backup_read *job = container_of(owner, struct backup_read, owner);
    const struct log_piece *piece = &job->read.piece;
    struct admin_call *call = job->call;

    if (job->problem == NULL && job->skip < piece->batches.len) {
        job->unsent = str_sub(piece->batches.ptr + job->skip,
                              MIN(piece->batches.len - job->skip,
                                  (size_t)BACKUP_ATTACHED_BYTES_MAX));
    }
    ADMIN_ROW(call, JSON_NUMBER("attached", job->unsent.len),
              JSON_WORD("problem", job->problem), JSON_NUMBER("to", piece->to),
              JSON_NUMBER("bytes", piece->batches.len),
              JSON_NUMBER("compacted", piece->compacted_end),
              JSON_NUMBER("purged", piece->purged_end),
              JSON_NUMBER("reach", MAX(job->reach, piece->compacted_end)),
              JSON_BOOL("deleted", piece->kind == LOG_PIECE_BELOW_START),
              JSON_BOOL("damaged", piece->kind == LOG_PIECE_DAMAGED));
    backup_read_send(call);
}

/* Keeps the whole batches that begin below the end of the request. */
static void backup_read_cut(struct log_piece_read *read, size_t bytes)
{
    struct batch_header batch;
    size_t at = 0;

    read->piece.to = read->to;
    while (!batch_header_parse(read->bytes + at, bytes - at, &batch) &&
           (size_t)batch.bytes <= bytes - at && batch.base_offset < read->to) {
        at += (size_t)batch.bytes;
        read->piece.to = MIN(batch_last_offset(&batch) + 1, read->to);
    }
    read->piece.kind = LOG_PIECE_BATCHES;
    read->piece.batches = str_sub(read->bytes, at);
}

/* On a reader thread. */
static void backup_read_stored(struct log_job *stored)
{
    struct log_piece_read *read =
        &container_of(stored, struct backup_read, stored)->read;
    struct log_range range;

    read->err = log_read(read->log, read->from, read->max_bytes, true, &range);
    if (read->err) {
        return;
    }
    read->bytes = mem_realloc(read->bytes, range.bytes + 1);
    if (range.bytes > 0) {
        read->err = log_range_read(&range, read->bytes, NULL);
        log_range_unpin(&range);
    }
    if (!read->err) {
        backup_read_cut(read, range.bytes);
    }
}

static int64_t backup_now_ms(void)
{
    return env_now_ms(loop_env(loop_current()));
}

static void backup_read_stored_done(struct log_job *stored)
{
    struct backup_read *job = container_of(stored, struct backup_read, stored);

    if (job->read.err == ERR_LOADING && backup_now_ms() < job->gives_up_ms &&
        log_job_retry(stored)) {
        return;
    }
    if (job->read.err) {
        job->problem = "has moved these records to the store, and cannot read "
                       "them there: see `tidemark cluster status`";
    }
    call_return(&job->owner);
}

/* Only the offsets below the start for clients are deleted. */
static void backup_read_below(struct backup_read *job)
{
    struct log_piece_read *read = &job->read;
    int64_t start = log_start_offset(read->log);

    if (read->from < start) {
        read->piece.to = MIN(read->piece.to, start);
        call_return(&job->owner);
        return;
    }
    job->gives_up_ms = backup_now_ms() + BACKUP_STORE_WAIT_MS;
    job->stored = (struct log_job){.log = read->log,
                                   .run = backup_read_stored,
                                   .done = backup_read_stored_done};
    log_job_submit(&job->stored);
}

static void backup_read_done(struct log_piece_read *read)
{
    struct backup_read *job = container_of(read, struct backup_read, read);

    if (read->err || read->piece.kind == LOG_PIECE_ABOVE_END) {
        job->problem = "could not read its log";
    } else {
        job->reach = log_compact_reach(read->log);
    }
    if (job->problem == NULL && read->piece.kind == LOG_PIECE_BELOW_START) {
        backup_read_below(job);
    } else {
        call_return(&job->owner);
    }
}

/* On the replica's loop. An answer with "to" equal to "from" means that nothing
 * is committed there yet. */
static void backup_read_run(struct call *owner)
{
    struct backup_read *job = container_of(owner, struct backup_read, owner);
    struct log_piece_read *read = &job->read;

    if (!replica_is_open(job->replica) ||
        replica_leader_epoch(job->replica) != job->place.leader_epoch) {
        job->problem = "has another leader epoch now";
        call_return(owner);
        return;
    }
    read->log = replica_log(job->replica);
    read->to = MIN(read->to, log_visible_end(read->log));
    if (read->to <= read->from) {
        read->piece.to = read->from;
        call_return(owner);
        return;
    }
    read->done = backup_read_done;
    log_read_piece(read);
}

static void backup_read(struct admin_call *call)
{
    struct backup_read *job = ARENA_NEW(&call->arena, struct backup_read);
    struct why why = {{0}};
    struct members members = admin_members(call, &why);

    job->call = call;
    job->place = backup_take_place(&members);
    job->read.from = members_number(&members, "from", 0, INT64_MAX);
    job->read.to = members_number(&members, "to", 0, INT64_MAX);
    job->read.max_bytes =
        (uint32_t)members_number(&members, "bytes", 1, BACKUP_PIECE_BYTES_MAX);
    job->skip = (size_t)members_number(&members, "skip", 0, INT32_MAX);
    if (members.err) {
        admin_fail(call, "%s", why.text);
        return;
    }
    call->own = job;
    job->replica = backup_find(call, &job->place);
    job->owner =
        (struct call){.run = backup_read_run, .done = backup_read_answer};
    if (job->replica == NULL) {
        job->problem = "has not opened the partition";
        backup_read_answer(&job->owner);
    } else {
        call_start(&job->owner, replica_loop(job->replica));
    }
}

const struct admin_verb admin_backup_verbs[] = {
    {"backup.hold",
     "Holds compaction back for \"lease_ms\"; 0 ends the hold. An \"id\" of 0 "
     "takes a new hold; in the answer, it means that the hold had ended.",
     backup_hold, ADMIN_HERE, ADMIN_SUPERUSER},
    {"backup.partitions",
     "Tells where the logs of \"partitions\" that this broker leads begin and "
     "end.",
     backup_partitions, ADMIN_HERE, ADMIN_SUPERUSER},
    {"backup.read",
     "Reads committed batches of a partition, \"from\" one offset \"to\" "
     "another; their bytes follow the row.",
     backup_read, ADMIN_HERE, ADMIN_SUPERUSER},
    {0},
};
