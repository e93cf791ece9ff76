/* origin.c - see origin.h. server/admin/backup_verbs.c is the other end. */
#include "tools/backup/origin.h"

#include "tools/client/ask.h"
#include "tools/client/ask_files.h"
#include "base/jsonwrite.h"
#include "base/mem.h"
#include "base/memtext.h"
#include "wire/writer.h"
#include <inttypes.h>

static void origin_forget(struct origin *origin)
{
    struct str key;
    void *why;

    for (size_t at = 0; map_next(&origin->failed, &at, &key, &why);) {
        mem_free(why);
    }
    map_fini(&origin->failed);
    origin->failed = (struct map){0};
    if (origin->has_state) {
        state_fini(&origin->state);
        origin->has_state = false;
    }
}

enum err origin_refresh(struct origin *origin, struct why *why)
{
    enum err err = ask_sync(origin->data_folder, why);

    origin_forget(origin);
    err = err ? err : ask_read_state(origin->data_folder, &origin->state, why);
    origin->has_state = !err;
    return err;
}

void origin_close(struct origin *origin)
{
    origin_forget(origin);
}

void origin_set_problem(struct origin_partition *p, const char *text)
{
    mem_free(p->problem);
    p->problem = mem_dupz(text);
}

/* A broker that has failed is not asked again before the next refresh: each
 * request to a hanging broker would take seconds. */
static enum err
origin_ask(struct origin *origin, int32_t broker, struct str request,
           void (*row)(void *arg, const struct jsontree *row, struct str text),
           void *arg, struct why *why)
{
    struct str key = str_sub(&broker, sizeof(broker));
    struct why *failure = map_find(&origin->failed, key);
    enum err err;

    if (failure != NULL) {
        *why = *failure;
        return ERR_BUSY;
    }
    err = ask(origin->data_folder, request, row, arg, why);
    if (err == ERR_NONE || err == ERR_DENIED) {
        return err;
    }
    if (err == ERR_UNKNOWN_VERB) {
        return why_set(why, ERR_UNSUPPORTED,
                       "a broker runs a version of Tidemark without backups: "
                       "upgrade broker %d and the one on this machine first",
                       broker);
    }
    failure = MEM_NEW(struct why);
    *failure = *why;
    map_put(&origin->failed, key, failure);
    return ERR_BUSY;
}

/* A copy that has purged tombstones is compacted that far, even if its leader
 * did that work, or a truncation has removed the note. */
static int64_t origin_compacted(const struct jsontree *row)
{
    int64_t compacted = jsontree_number(row, "compacted");
    int64_t purged = jsontree_number(row, "purged");

    return purged > 0 ? MAX(compacted, purged) : compacted;
}

/* --- backup.partitions --- */

struct origin_rows {
    struct origin_partition *const *partitions;
    size_t count;
    size_t at;
};

static void origin_take_leader(void *arg, const struct jsontree *row,
                               struct str text)
{
    struct origin_rows *rows = arg;
    struct str problem = jsontree_member(row, "problem")->text;
    struct origin_partition *p;
    struct why why;

    (void)text;
    if (rows->at == rows->count) {
        return;
    }
    p = rows->partitions[rows->at++];
    if (!str_is_null(problem)) {
        (void)why_set(&why, ERR_BUSY, "broker %d %.*s", p->broker,
                      STR_ARG(problem));
        origin_set_problem(p, why.text);
        return;
    }
    p->is_known = true;
    p->leader = (struct backup_leader){
        .leader_epoch = (int32_t)jsontree_number(row, "leader_epoch"),
        .start = jsontree_number(row, "start"),
        .stable = jsontree_number(row, "stable"),
        .committed = jsontree_number(row, "committed"),
        .written = jsontree_number(row, "written"),
        .epoch_end = jsontree_number(row, "epoch_end"),
        .compacted = origin_compacted(row),
        .damaged = jsontree_number(row, "damaged"),
        .bytes = jsontree_number(row, "bytes")};
    /* Older brokers send none; and it may lie in a later leader epoch. */
    if (p->leader.stable < 0 || p->leader.stable > p->leader.committed) {
        p->leader.stable = p->leader.committed;
    }
}

enum err origin_look(struct origin *origin,
                     struct origin_partition *const *partitions, size_t count,
                     struct why *why)
{
    struct origin_rows rows = {.partitions = partitions, .count = count};
    int32_t broker = partitions[0]->broker;
    struct memtext text;
    struct json request =
        JSON_BEGIN(memtext_open(&text), JSON_WORD("verb", "backup.partitions"),
                   JSON_NUMBER("broker", broker));
    struct json list = jsonwrite_array(&request, "partitions");
    enum err err;

    for (size_t i = 0; i < count; i++) {
        const struct origin_partition *p = partitions[i];

        JSON_ADD(&list, JSON_OBJECT(NULL, JSON_UUID("topic_id", p->topic_id),
                                    JSON_NUMBER("partition", p->index),
                                    JSON_NUMBER("leader_epoch", p->known_epoch),
                                    JSON_NUMBER("last_epoch", p->last_epoch)));
    }
    jsonwrite_end(&list);
    jsonwrite_end(&request);
    err = origin_ask(origin, broker, memtext_get(&text), origin_take_leader,
                     &rows, why);
    for (size_t i = rows.at; err && i < count; i++) {
        origin_set_problem(partitions[i], why->text);
    }
    memtext_free(&text);
    return err == ERR_UNSUPPORTED || err == ERR_DENIED ? err : ERR_NONE;
}

/* --- backup.read --- */

struct origin_answer {
    struct origin_piece *piece;
    int64_t to;
    int64_t bytes; /* of the whole piece; -1: no row came */
    bool is_damaged;
    char problem[128];
};

static void origin_take_bytes(void *arg, const struct jsontree *row,
                              struct str bytes)
{
    struct origin_answer *answer = arg;
    struct origin_piece *piece = answer->piece;
    struct str problem = jsontree_member(row, "problem")->text;
    int64_t total = jsontree_number(row, "bytes");

    if (!str_is_null(problem)) {
        (void)str_copy(problem, answer->problem, sizeof(answer->problem));
        return;
    }
    if (piece->count > 0 && (total != answer->bytes || bytes.len == 0)) {
        (void)str_copy(STR_LIT("has changed its log"), answer->problem,
                       sizeof(answer->problem));
        return;
    }
    answer->to = jsontree_number(row, "to");
    answer->bytes = total;
    answer->is_damaged = jsontree_member(row, "damaged")->whole != 0;
    piece->is_deleted = jsontree_member(row, "deleted")->whole != 0;
    piece->compacted = origin_compacted(row);
    piece->reach = jsontree_number(row, "reach");
    piece->purged = jsontree_number(row, "purged");
    piece->bytes = mem_realloc(piece->bytes, piece->count + bytes.len);
    memcpy(piece->bytes + piece->count, bytes.ptr, bytes.len);
    piece->count += bytes.len;
}

/* A batch that is too large for one answer comes in several. */
static enum err origin_read_from(struct origin *origin,
                                 const struct origin_partition *p,
                                 int32_t broker, struct origin_piece *piece,
                                 struct why *why)
{
    struct origin_answer answer = {.piece = piece, .bytes = -1};
    enum err err;

    piece->count = 0;
    do {
        struct arena arena = {0};
        struct str request = JSON_PRINT(
            &arena, JSON_WORD("verb", "backup.read"),
            JSON_NUMBER("broker", broker), JSON_UUID("topic_id", p->topic_id),
            JSON_NUMBER("partition", p->index),
            JSON_NUMBER("leader_epoch", p->leader.leader_epoch),
            JSON_NUMBER("from", piece->from), JSON_NUMBER("to", piece->to),
            JSON_NUMBER("bytes", piece->max_bytes),
            JSON_NUMBER("skip", piece->count));

        err = origin_ask(origin, broker, request, origin_take_bytes, &answer,
                         why);
        arena_reset(&arena);
        if (!err && (answer.problem[0] != '\0' || answer.bytes < 0)) {
            err =
                why_set(why, ERR_BUSY, "broker %d %s", broker, answer.problem);
        }
    } while (!err && (int64_t)piece->count < answer.bytes);
    if (!err && answer.is_damaged) {
        return why_set(why, ERR_DAMAGED,
                       "records from offset %" PRId64
                       " on are damaged or lost on all in-sync replicas: "
                       "`tidemark cluster status` names the range",
                       piece->from);
    }
    if (!err) {
        piece->to = answer.to;
    }
    return err ? (err == ERR_DAMAGED ? err : ERR_BUSY) : ERR_NONE;
}

enum err origin_read(struct origin *origin, const struct origin_partition *p,
                     struct origin_piece *piece, struct why *why)
{
    const struct topic_partition *now =
        &topics_find_id(&origin->state.topics, p->topic_id)
             ->partitions[p->index];
    int64_t to = piece->to;
    enum err err = origin_read_from(origin, p, p->broker, piece, why);

    for (int32_t i = 0; err == ERR_DAMAGED && i < now->isr_count; i++) {
        struct why other;

        piece->to = to;
        /* Only the leader's start counts: each copy runs retention itself. */
        if (now->isr[i] != p->broker &&
            !origin_read_from(origin, p, now->isr[i], piece, &other) &&
            !piece->is_deleted && piece->to > piece->from) {
            err = ERR_NONE;
        }
    }
    return err;
}
