/* worker_forced.c - compares the output with the checkpoint after a promotion
 * with --force.
 *
 * A mirror copies each partition by itself, so they may end in different
 * transactions. The pipeline continues at its checkpoint: it writes the output
 * behind that again, and never the missing output before it. */
#include "tools/pipeline/worker_private.h"

#include "tools/client/client_topic.h"
#include "tools/client/fetch_once.h"
#include "tools/client/place.h"
#include "wire/marker.h"

#include <inttypes.h>

enum {
    FORCED_RETRY_MS = 100,
    FORCED_FETCH_BYTES = 4 << 20,
    FORCED_FETCHES_MAX = 64, /* then all other offsets count as repeated */
};

struct forced_ends {
    struct metadata_response_topic *topic;
    int64_t *first;
    int64_t *committed; /* behind the last committed record */
};

struct forced_difference {
    int64_t repeated; /* at most so many records */
    int64_t lacking;  /* at least so many offsets */
    bool is_unknown;
};

static enum err forced_find(struct worker *worker,
                            const struct forced_ends *ends, int64_t place,
                            int64_t **out)
{
    *out = arena_array(&worker->arena, (size_t)ends->topic->partitions_count,
                       sizeof(**out));
    return place_find(worker->client, ends->topic, place, *out, &worker->arena,
                      &worker->why);
}

/* The promotion aborts the transactions that were open, which takes a moment.
 */
static enum err forced_find_ends(struct worker *worker, struct str name,
                                 struct forced_ends *ends)
{
    int64_t deadline_ms = client_now_ms() + CLIENT_FAILOVER_MS;
    int64_t *end = NULL;
    enum err err = client_topic(worker->client, name, false, &worker->arena,
                                &ends->topic, &worker->why);
    bool is_open = true;

    err = err ? err : forced_find(worker, ends, PLACE_END, &end);
    while (!err && is_open && client_now_ms() < deadline_ms &&
           !worker_is_stopping) {
        int64_t *stable;

        is_open = false;
        err = forced_find(worker, ends, PLACE_STABLE_END, &stable);
        for (int32_t i = 0; !err && i < ends->topic->partitions_count; i++) {
            is_open |= stable[i] < end[i];
        }
        client_sleep(worker->client, is_open ? FORCED_RETRY_MS : 0);
    }
    err = err ? err : forced_find(worker, ends, PLACE_FIRST, &ends->first);
    return err ? err
               : forced_find(worker, ends, PLACE_STABLE_RECORDS_END,
                             &ends->committed);
}

/* Adds the records of transactions behind the mark, so not those of plain
 * producers. A mark lies behind the first record of the pipeline's last batch.
 */
static enum err forced_count_repeated(struct worker *worker,
                                      const struct forced_ends *ends, int32_t p,
                                      int64_t mark,
                                      struct forced_difference *out)
{
    struct fetch_once fetch = {ends->topic->partitions[p].leader_id,
                               ends->topic->name, p, MAX(mark, ends->first[p]),
                               .max_bytes = FORCED_FETCH_BYTES};
    int64_t end = ends->committed[p];
    enum err err = ERR_NONE;

    for (int fetches = 0;
         !err && fetch.offset < end && fetches < FORCED_FETCHES_MAX;
         fetches++) {
        struct arena arena = {0};
        struct batch_header h;

        err = fetch_once(worker->client, &fetch, &arena, &worker->why);
        for (struct str at = fetch.batches;
             !err && fetch.offset < end && !batch_parse(at.ptr, at.len, &h);
             at = str_sub(at.ptr + h.bytes, at.len - (size_t)h.bytes)) {
            if (h.base_offset >= mark && batch_is_transactional_data(&h)) {
                out->repeated += h.record_count;
            }
            fetch.offset = batch_last_offset(&h) + 1;
        }
        arena_reset(&arena);
    }
    out->repeated += MAX(end - fetch.offset, 0);
    return err;
}

static enum err forced_compare(struct worker_output *output,
                               bool has_checkpoint,
                               struct forced_difference *out)
{
    struct forced_ends ends;
    enum err err = forced_find_ends(output->worker, output->topic, &ends);

    for (int32_t p = 0;
         !err && p < MIN(output->ends.count, ends.topic->partitions_count);
         p++) {
        int64_t mark = output->ends.marks[p].offset;
        int64_t end = MAX(ends.committed[p], ends.first[p]);

        if (mark < 0 && (!has_checkpoint || output->has_plugins)) {
            out->is_unknown |= end > ends.first[p];
            continue;
        }
        err = forced_count_repeated(output->worker, &ends, p, mark, out);
        out->lacking += MAX(mark - end, 0);
    }
    return err;
}

static struct str forced_describe(struct str text, struct str topic,
                                  struct forced_difference d,
                                  struct arena *arena)
{
    if (d.is_unknown) {
        return arena_printf(arena,
                            "%s, \"%s\" may repeat or lack the last output",
                            text.ptr, topic.ptr);
    }
    if (d.repeated > 0) {
        text = arena_printf(
            arena, "%s, \"%s\" will get up to %" PRId64 " record%s again",
            text.ptr, topic.ptr, d.repeated, d.repeated == 1 ? "" : "s");
    }
    return d.lacking == 0
               ? text
               : arena_printf(arena,
                              "%s, \"%s\" will lack the output that was not "
                              "copied (at least %" PRId64 " offset%s)",
                              text.ptr, topic.ptr, d.lacking,
                              d.lacking == 1 ? "" : "s");
}

enum err worker_check_forced(struct worker *worker)
{
    const struct history *history = &worker->history;
    bool has_checkpoint = history_last(history) != NULL;
    bool continues = has_checkpoint;
    struct str text = STR_LIT("");
    enum err err = ERR_NONE;

    for (int32_t i = 0; i < worker->merger.count; i++) {
        continues |=
            worker_committed_of(worker, &worker->merger.inputs[i])->offset >= 0;
    }
    if (history->stored != NULL ||
        !continues) { /* it has run here, or starts anew */
        return ERR_NONE;
    }
    for (struct worker_output *at = worker->outputs;
         !err && at < worker->state_output; at++) {
        struct forced_difference difference = {0};

        err = at->is_forced ? forced_compare(at, has_checkpoint, &difference)
                            : ERR_NONE;
        text = forced_describe(text, at->topic, difference, &worker->arena);
    }
    if (err || text.len == 0) {
        return err;
    }
    worker->mismatch = MISMATCH_FORCED;
    return why_set(&worker->why, ERR_INVALID,
                   "after `promote --force`, its output does not end at its "
                   "checkpoint. If it goes on%s",
                   text.ptr);
}
