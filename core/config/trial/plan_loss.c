/* plan_loss.c - the stored records that a change would delete.
 *
 * Retention is computed with the broker's own rule, from the leader's segments.
 * Records beyond a new limit of age or size also count while they share a
 * segment with others. For compaction, the keys of the latest records are read.
 * Records in the store are counted by the rows of their objects.
 */
#include "config/trial/plan_look_private.h"

#include "base/array.h"
#include "base/mem.h"
#include "base/units.h"
#include "storage/offline/peek.h"
#include "storage/files/small_files.h"
#include "base/memtext.h"

#include <stdlib.h>

/* Limits of reading, for all topics together. */
enum {
    LOSS_RECORDS = 4000000,
    LOSS_BYTES = 512 << 20,
    LOSS_PARTITION_RECORDS_MIN = 1000,
    LOSS_PARTITION_RECORDS_MAX = 1000000,
    LOSS_PARTITION_BYTES_MIN = 64 << 10,
    LOSS_DISORDER_BYTES = 4 << 20, /* behind the first record that stays */
};

/* A follower may have begun its segments at other offsets than the leader. But
 * with more partitions than this, the requests to leaders take too long. */
enum { LOSS_LEADER_PARTITIONS_MAX = 500 };

/* The offsets that one partition would lose: a range, and a sorted list. */
struct loss_job {
    const struct look_partition *log;
    const struct tier_partition *tier; /* NULL: it is not tiered */
    struct disk *segments_disk;
    struct peek peek;
    int64_t records_max;
    int64_t from;
    int64_t to;
    int64_t at_once_end; /* retention deletes those below at once */
    int64_t log_end;     /* above log->end, if records cannot be committed */
    int64_t expired_end; /* of those beyond the new limits; 0: there are none */
    int64_t oldest_ms;   /* older records are beyond the new retention.ms */
    /* Only records of these times newly displace older ones of their key. */
    int64_t displaces_from_ms;
    int64_t displaces_to_ms;
    int64_t *offsets; /* from mem_ */
    size_t count;
    size_t capacity;
    struct map latest; /* the offset of each key, by its hash */
    struct arena arena;
    struct plan_loss *loss;
};

/* The limits that apply; -1: none. */
static struct retain_limits loss_limits(const struct topic_settings *settings)
{
    bool deletes = (settings->cleanup_policy & TOPIC_CLEANUP_DELETE) != 0;

    return (struct retain_limits){
        .retention_ms = deletes ? settings->retention_ms : -1,
        .retention_bytes = deletes ? settings->retention_bytes : -1,
        .safe_end = INT64_MAX,
        .retain = deletes};
}

static bool loss_is_lower(int64_t before, int64_t after)
{
    return after >= 0 && (before < 0 || after < before);
}

static bool loss_compacts(const struct topic_settings *settings)
{
    return (settings->cleanup_policy & TOPIC_CLEANUP_COMPACT) != 0;
}

static void loss_add(struct loss_job *job, int64_t offset)
{
    *ARRAY_PUSH(NULL, job->offsets, job->count, job->capacity) = offset;
}

/* Calls each for the records from one offset to another. False: not for all. */
static bool loss_read(struct loss_job *job, int64_t from, int64_t to,
                      bool (*each)(void *arg, const struct batch_header *batch,
                                   const struct record *record))
{
    job->peek.from = MAX(from, job->log->local_start);
    job->peek.to = to;
    job->peek.each = each;
    if (peek_records(job->log->nearest, &job->peek, NULL) != ERR_NONE) {
        return false;
    }
    job->loss->may_be_more |= job->peek.has_skipped;
    return !job->peek.is_cut;
}

static bool loss_take_record(void *arg, const struct batch_header *batch,
                             const struct record *record)
{
    struct loss_job *job = arg;

    loss_add(job, batch->base_offset + record->offset_delta);
    return (int64_t)job->count <= job->records_max;
}

/* Compaction, also an earlier one, leaves gaps in the offsets. So the records
 * there are listed. */
static void loss_leave_out_gaps(struct loss_job *job, const struct topic *topic)
{
    int64_t end = job->to;

    if (!loss_compacts(&topic->settings)) {
        int64_t clean_end =
            small_files_load_clean(job->log->nearest, job->peek.folder);

        end = MIN(end, clean_end);
    }
    if (end <= job->from) {
        return;
    }
    if (job->from < job->log->local_start) {
        job->loss->may_be_fewer = true;
        return;
    }
    if (!loss_read(job, job->from, end, loss_take_record)) {
        job->loss->may_be_fewer = true;
        end = job->count == 0 ? job->from : job->offsets[job->count - 1] + 1;
    }
    job->from = end;
}

/* The first offset that a retention check would leave now. */
static int64_t loss_retain(const struct loss_job *job,
                           const struct peek_segments *segments,
                           struct retain_limits limits, int64_t now_ms)
{
    int64_t next_ms;
    uint32_t gone;

    limits.start_offset = job->log->start;
    if (job->log_end > job->log->end) {
        limits.safe_end = job->log->end;
    }
    gone = retain_count(segments->items, segments->count, &limits, now_ms,
                        &next_ms);
    return gone == 0
               ? job->log->start
               : MIN(MAX(segments->items[gone - 1].end_offset, job->log->start),
                     job->log->end);
}

int64_t plan_loss_find_unexpired(const struct plan_look *look,
                                 const struct look_topic *used,
                                 int32_t partition, int64_t retention_ms)
{
    const struct tier_partition *tier = used->topic->partitions[partition].tier;
    struct loss_job job = {.log = &used->partitions[partition]};
    struct retain_limits limits = {.retention_ms = retention_ms,
                                   .retention_bytes = -1,
                                   .safe_end = INT64_MAX,
                                   .retain = true};
    struct peek_segments all;
    int64_t first = -1;

    if (job.log->disk != NULL &&
        peek_list_segments(
            job.log->disk,
            plan_look_folder(look, used->topic, partition, &job.arena),
            job.log->end, &job.arena, &all, NULL) == ERR_NONE) {
        all = tier == NULL ? all : plan_tier_segments(tier, &all, &job.arena);
        first = loss_retain(&job, &all, limits, look->now_ms);
    }
    arena_reset(&job.arena);
    return first;
}

static bool loss_take_old(void *arg, const struct batch_header *batch,
                          const struct record *record)
{
    struct loss_job *job = arg;

    return record_timestamp(batch, record) >= job->oldest_ms ||
           loss_take_record(job, batch, record);
}

/* Producers may set any time, so old records can follow newer ones. To read all
 * records that stay would take too long, so only the first ones are searched.
 */
static void loss_find_disordered(struct loss_job *job)
{
    uint64_t bytes_max = job->peek.bytes_max;
    size_t count = job->count;

    job->peek.bytes_max = MIN(bytes_max, (uint64_t)LOSS_DISORDER_BYTES);
    if (!loss_read(job, job->to, job->log->end, loss_take_old) &&
        job->count > count) {
        job->loss->may_be_more = true;
    }
    job->peek.bytes_max = bytes_max;
}

static bool loss_take_first_batch(void *arg, const struct batch_header *batch,
                                  const struct record *record)
{
    struct loss_job *job = arg;

    (void)record;
    job->to = batch_last_offset(batch) + 1;
    return false;
}

/* A batch that only begins beyond the limit is not counted, unless it is the
 * first one: a log that is too large must not look safe. */
static void loss_find_oversized(struct loss_job *job,
                                const struct peek_segments *segments,
                                uint64_t limit)
{
    uint64_t bytes = 0;

    for (uint32_t i = 0; i < segments->count; i++) {
        bytes += segments->bases[i] >= job->from ? segments->items[i].bytes : 0;
    }
    if (job->to == job->from && bytes > limit) {
        (void)loss_read(job, job->from, job->log->end, loss_take_first_batch);
    }
}

/* Adds the objects without a local copy that are beyond the new limits. One
 * that is so only in part counts as a whole. all: begins with the objects. */
static void loss_find_stored(struct loss_job *job,
                             const struct peek_segments *all, bool is_shorter,
                             int64_t bytes_max)
{
    int64_t bytes = 0; /* from this object on */

    for (uint32_t i = 0; i < all->count; i++) {
        bytes += (int64_t)all->items[i].bytes;
    }
    for (int32_t i = 0; i < job->tier->objects.count; i++) {
        const struct tier_object *object = tier_partition_at(job->tier, i);
        int64_t oldest_ms = object->oldest_at_ms >= 0 ? object->oldest_at_ms
                                                      : object->newest_at_ms;
        bool is_beyond = (is_shorter && oldest_ms < job->oldest_ms) ||
                         (bytes_max >= 0 && bytes > bytes_max);

        bytes -= object->bytes;
        if (object->end_offset <= job->to) {
            continue;
        }
        if (is_beyond && job->to < job->log->local_start) {
            job->to = MIN(object->end_offset, job->log->end);
            job->loss->may_be_fewer = true;
        }
        return;
    }
}

static void loss_find_expired(struct loss_job *job,
                              const struct look_topic *used, int64_t now_ms)
{
    struct retain_limits old = loss_limits(&used->topic->settings);
    struct retain_limits new = loss_limits(&used->after);
    bool is_shorter = loss_is_lower(old.retention_ms, new.retention_ms);
    bool is_smaller = loss_is_lower(old.retention_bytes, new.retention_bytes);
    struct peek_segments segments;
    struct peek_segments all;

    if (peek_list_segments(job->segments_disk, job->peek.folder,
                           MAX(job->log->end, job->log_end), &job->arena,
                           &segments, NULL) != ERR_NONE) {
        job->loss->unknown_partitions++;
        return;
    }
    all = job->tier == NULL
              ? segments
              : plan_tier_segments(job->tier, &segments, &job->arena);
    job->from = loss_retain(job, &all, old, now_ms);
    job->at_once_end = loss_retain(job, &all, new, now_ms);
    job->to = MAX(job->from, job->at_once_end);
    job->oldest_ms = now_ms - new.retention_ms;
    if (job->to < job->log->local_start && job->tier != NULL) {
        loss_find_stored(job, &all, is_shorter,
                         is_smaller ? new.retention_bytes : -1);
        is_shorter = is_smaller = false; /* the disk has only later records */
    }
    if (is_shorter) {
        int64_t young = peek_find_time(job->log->nearest, job->peek.folder,
                                       &segments, job->oldest_ms);

        job->to = MAX(job->to, MIN(young, job->log->end));
    }
    if (is_smaller) {
        int64_t kept =
            peek_find_size(job->segments_disk, job->peek.folder, &segments,
                           (uint64_t) new.retention_bytes);

        job->to = MAX(job->to, MIN(kept, job->log->end));
        loss_find_oversized(job, &segments, (uint64_t) new.retention_bytes);
    }
    job->expired_end = job->to > job->from ? job->to : 0;
    loss_leave_out_gaps(job, used->topic);
    if (is_shorter && job->to < job->log->end) {
        loss_find_disordered(job);
    }
}

/* The first offset that a deletion or a trim leaves. */
static int64_t loss_first_kept(const struct look_topic *used, int32_t partition)
{
    return used->deletion == NULL || used->deletion->topic.keep == NULL
               ? INT64_MAX
               : used->deletion->topic.keep[partition];
}

static void loss_find_deleted(struct loss_job *job,
                              const struct look_topic *used, int32_t partition)
{
    job->to =
        MAX(MIN(loss_first_kept(used, partition), job->log->end), job->from);
    job->at_once_end = job->to;
    loss_leave_out_gaps(job, used->topic);
}

/* Compaction keeps only the latest record of a key, and none without a key. */
static bool loss_take_key(void *arg, const struct batch_header *batch,
                          const struct record *record)
{
    struct loss_job *job = arg;
    int64_t offset = batch->base_offset + record->offset_delta;
    uint64_t hash = map_hash(record->key);
    struct str key = str_sub(&hash, sizeof(hash));
    int64_t *latest = map_find(&job->latest, key);
    int64_t time_ms = record_timestamp(batch, record);
    bool displaces =
        time_ms >= job->displaces_from_ms && time_ms <= job->displaces_to_ms;

    if (str_is_null(record->key)) {
        if (displaces) {
            loss_add(job, offset);
        }
        return true;
    }
    if (latest == NULL) {
        latest = ARENA_NEW(&job->arena, int64_t);
        (void)map_put(&job->latest, key, latest);
    } else if (displaces) {
        loss_add(job, *latest);
    }
    *latest = offset;
    return true;
}

static int loss_order_offsets(const void *a, const void *b)
{
    int64_t left = *(const int64_t *)a;
    int64_t right = *(const int64_t *)b;

    return (left > right) - (left < right);
}

/* Retention and compaction may both have listed a record. */
static void loss_sort_offsets(struct loss_job *job)
{
    size_t count = MIN(job->count, (size_t)1);

    if (job->count > 1) {
        qsort(job->offsets, job->count, sizeof(*job->offsets),
              loss_order_offsets);
    }
    for (size_t i = 1; i < job->count; i++) {
        if (job->offsets[i] != job->offsets[count - 1]) {
            job->offsets[count++] = job->offsets[i];
        }
    }
    job->count = count;
}

static void loss_find_compacted(struct loss_job *job,
                                const struct look_topic *used, int64_t now_ms)
{
    const struct topic_settings *before = &used->topic->settings;
    int64_t from = MAX(job->to, job->log->end - job->records_max);
    int64_t lag_ms = used->after.compaction_lag_ms_min;

    job->displaces_from_ms = INT64_MIN;
    job->displaces_to_ms = INT64_MAX;
    if (loss_compacts(before)) {
        job->displaces_from_ms = now_ms - before->compaction_lag_ms_min;
        job->displaces_to_ms = lag_ms == 0 ? INT64_MAX : now_ms - lag_ms;
    }
    if (!loss_read(job, from, job->log->end, loss_take_key) || from > job->to) {
        job->loss->may_be_more = true;
    }
    map_fini(&job->latest);
}

/* How many of the lost records have this offset or a higher one. */
static int64_t loss_count_from(const struct loss_job *job, int64_t offset)
{
    size_t low = 0;
    size_t high = job->count;

    while (low < high) {
        size_t middle = low + (high - low) / 2;

        if (job->offsets[middle] < offset) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return MAX(job->to - MAX(job->from, offset), 0) +
           (int64_t)(job->count - low);
}

/* The group's lowest offset in the partition of the topic and of its views. */
static int64_t loss_find_position(const struct plan_look *look,
                                  const struct look_topic *used,
                                  struct str group_id, int32_t partition)
{
    int64_t lowest = INT64_MAX;

    for (const struct look_reader *at = map_find(&used->groups, group_id);
         at != NULL; at = at->next) {
        const struct offset *read = offsets_find(&look->state.offsets, group_id,
                                                 at->topic->id, partition);

        lowest = MIN(lowest, read == NULL ? 0 : read->offset);
    }
    return lowest;
}

static void loss_add_partition(const struct plan_look *look,
                               const struct look_topic *used, int32_t partition,
                               struct loss_job *job)
{
    struct plan_loss *loss = job->loss;

    job->peek.folder =
        plan_look_folder(look, used->topic, partition, &job->arena);
    job->peek.arg = job;
    job->from = job->to = job->at_once_end = job->log->start;
    if (used->deletion != NULL) {
        loss_find_deleted(job, used, partition);
    } else if (topic_settings_retain_less(&used->topic->settings,
                                          &used->after)) {
        loss_find_expired(job, used, look->now_ms);
    }
    if (used->deletion == NULL && used->topic->settings.is_tiered &&
        !used->after.is_tiered) {
        job->to = MAX(job->to, job->log->local_start);
        job->at_once_end = MAX(job->at_once_end, job->log->local_start);
    }
    if (used->deletion == NULL &&
        topic_settings_compact_more(&used->topic->settings, &used->after)) {
        loss_find_compacted(job, used, look->now_ms);
    }
    loss_sort_offsets(job);
    loss->records += loss_count_from(job, 0);
    loss->records_at_once +=
        loss_count_from(job, 0) - loss_count_from(job, job->at_once_end);
    for (size_t i = 0; i < loss->groups_count; i++) {
        loss->groups[i].records += loss_count_from(
            job, loss_find_position(look, used, loss->groups[i].group_id,
                                    partition));
    }
    mem_free(job->offsets);
    arena_reset(&job->arena);
}

static struct plan_loss *loss_new(const struct look_topic *used,
                                  struct arena *arena)
{
    struct plan_loss *loss = ARENA_NEW(arena, struct plan_loss);
    struct str group_id;
    size_t at = 0;
    void *value;

    loss->topic = used->topic->name;
    loss->groups =
        arena_array(arena, map_count(&used->groups), sizeof(*loss->groups));
    while (map_next(&used->groups, &at, &group_id, &value)) {
        loss->groups[loss->groups_count++].group_id =
            arena_str(arena, group_id);
    }
    return loss;
}

/* The group with the most unread records comes first. */
static int loss_order_groups(const void *a, const void *b)
{
    const struct plan_unread *left = a;
    const struct plan_unread *right = b;

    if (left->records != right->records) {
        return left->records < right->records ? 1 : -1;
    }
    return str_cmp(left->group_id, right->group_id);
}

static void loss_attach(struct plan_item *item, struct plan_loss *loss,
                        struct arena *arena)
{
    if (item->kind == PLAN_DELETE) {
        item->contents = loss;
        return;
    }
    if (item->resource != RESOURCE_DEFAULTS) {
        item->loss = loss;
        return;
    }
    if (item->loss == NULL) {
        item->loss = ARENA_NEW(arena, struct plan_loss);
    }
    *ARRAY_PUSH_LEAN(arena, item->loss->parts, item->loss->parts_count) = *loss;
}

/* Uncommitted records keep their segment from retention. That lasts only while
 * replicas are out of sync, so other topics need no request. */
static const struct look_space *loss_ask_log_ends(const struct plan_look *look,
                                                  const struct look_topic *used,
                                                  const int64_t *zeros,
                                                  struct arena *arena)
{
    for (int32_t i = 0; i < used->topic->partitions_count; i++) {
        const struct topic_partition *p = &used->topic->partitions[i];

        if (p->isr_count == 1 && p->replicas_count > 1) {
            return plan_space_ask(look, used->topic, zeros, arena);
        }
    }
    return NULL;
}

static struct str loss_keep_deleted(const struct plan_look *look,
                                    struct arena *arena)
{
    int64_t ms;

    return str_to_i64(plan_running_value(look, "tier.keep_deleted"), &ms)
               ? str_of(units_duration_readable(arena, ms))
               : STR_NULL;
}

void plan_loss_count(const struct plan_look *look,
                     const struct look_topic *used, size_t topics,
                     struct arena *arena)
{
    struct plan_loss *loss = loss_new(used, arena);
    int32_t count = used->topic->partitions_count;
    int64_t shares = (int64_t)topics * count;
    int64_t *at_once_ends = arena_array(arena, (size_t)count, sizeof(int64_t));
    int64_t *ends = arena_array(arena, (size_t)count, sizeof(int64_t));
    const struct look_space *logs = loss_ask_log_ends(look, used, ends, arena);
    bool has_expired = false;

    for (int32_t i = 0; i < count; i++) {
        struct loss_job job = {
            .log = &used->partitions[i],
            .tier = used->topic->partitions[i].tier,
            .log_end = logs == NULL ? 0 : logs[i].log_end,
            .segments_disk = shares > LOSS_LEADER_PARTITIONS_MAX
                                 ? used->partitions[i].nearest
                                 : used->partitions[i].disk,
            .peek.bytes_max =
                (uint64_t)MAX(LOSS_BYTES / shares, LOSS_PARTITION_BYTES_MIN),
            .records_max =
                MIN(MAX(LOSS_RECORDS / shares, LOSS_PARTITION_RECORDS_MIN),
                    LOSS_PARTITION_RECORDS_MAX),
            .loss = loss};

        if (job.log->disk == NULL) {
            loss->unknown_partitions += loss_first_kept(used, i) > 0;
        } else if (job.log->start < job.log->end) {
            loss_add_partition(look, used, i, &job);
        }
        if (tier_has_objects(job.tier) &&
            job.from < MIN(job.to, job.tier->tiered_end)) {
            loss->keep_deleted = loss_keep_deleted(look, arena);
        }
        at_once_ends[i] = job.at_once_end;
        ends[i] = job.expired_end;
        has_expired |= job.expired_end > 0;
    }
    if (has_expired) {
        plan_space_count(look, used, at_once_ends, ends, loss, arena);
    }
    loss->may_be_more |= loss->unknown_partitions > 0;
    qsort(loss->groups, loss->groups_count, sizeof(*loss->groups),
          loss_order_groups);
    while (loss->groups_count > 0 &&
           loss->groups[loss->groups_count - 1].records == 0) {
        loss->groups_count--;
    }
    if (loss->records > 0 || loss->may_be_more) {
        loss_attach(used->deletion != NULL ? used->deletion : used->cleanup,
                    loss, arena);
    }
}

static int loss_order_topics(const void *a, const void *b)
{
    return str_cmp(((const struct plan_loss *)a)->topic,
                   ((const struct plan_loss *)b)->topic);
}

void plan_loss_sum(struct plan_loss *all, struct arena *arena)
{
    struct memtext names;
    FILE *out = memtext_open(&names);

    qsort(all->parts, all->parts_count, sizeof(*all->parts), loss_order_topics);
    for (size_t i = 0; i < all->parts_count; i++) {
        fprintf(out, " %s", all->parts[i].topic.ptr);
        all->records += all->parts[i].records;
        all->records_at_once += all->parts[i].records_at_once;
        all->freed_bytes += all->parts[i].freed_bytes;
        all->held_bytes += all->parts[i].held_bytes;
        all->may_be_fewer |= all->parts[i].may_be_fewer;
        all->may_be_more |= all->parts[i].may_be_more;
    }
    fputc(' ', out);
    all->part_names = arena_str(arena, memtext_get(&names));
    memtext_free(&names);
    all->topic = all->parts_count == 1 ? all->parts[0].topic
                                       : arena_printf(arena, "%s and %zu more",
                                                      all->parts[0].topic.ptr,
                                                      all->parts_count - 1);
}
