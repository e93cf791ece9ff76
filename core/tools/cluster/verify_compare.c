/* verify_compare.c - walks through the batches of all copies side by side,
 * where their sums differ. It holds one slice of each copy. */
#include "tools/cluster/verify_job.h"

#include "base/mem.h"
#include "tools/client/client_topic.h"

/* The slice of a copy that holds the walk's offset. The copy is known in
 * [begin, damaged), and the slice ends at next. */
struct side {
    struct verify_copy *copy;
    int64_t begin;
    int64_t damaged;
    int64_t next;
    struct compare_batch *batches; /* mem_ */
    size_t count;
    size_t at;
    int64_t odd_from; /* outvoted offsets that are not listed yet */
    int64_t odd_to;
};

struct walk {
    struct verify_partition *partition;
    struct side sides[COMPARE_COPIES_MAX];
    bool is_compacted;
    bool has_marked;
};

static void side_take(struct verify_read *read, struct verify_copy *copy,
                      const struct jsontree *row)
{
    struct side *side = read->arg;
    const struct jsontree *first = jsontree_member(row, "batches")->first;
    size_t count = 1;

    (void)copy;
    for (const struct jsontree *at = first; at != NULL; at = at->next) {
        count++;
    }
    side->begin = jsontree_number(row, "begin");
    side->damaged = jsontree_number(row, "damaged");
    side->next = jsontree_number(row, "next");
    side->batches = mem_realloc(side->batches, count * sizeof(*side->batches));
    side->count = side->at = 0;
    for (const struct jsontree *at = first; at != NULL; at = at->next) {
        side->batches[side->count++] = verify_parse_batch(at);
    }
}

/* Reads the slice that holds offset. A batch may reach beyond the bucket, so
 * the range goes to the copy's end. */
static void side_load(const struct walk *walk, struct side *side,
                      int64_t offset)
{
    struct verify_copy *copy = side->copy;
    struct scrub_range range = {.from = offset,
                                .to = copy->sum_to,
                                .detail = walk->is_compacted ? SCRUB_RECORDS
                                                             : SCRUB_BATCHES};
    struct verify_read read = {.broker = copy->broker,
                               .copies = &side->copy,
                               .ranges = &range,
                               .count = 1,
                               .take = side_take,
                               .arg = side};

    while (side->next <= offset) {
        if (offset >= copy->sum_to || !verify_is_readable(copy) ||
            client_stop) {
            side->begin = side->damaged = side->next = INT64_MAX;
        } else {
            verify_ask_read(&read);
        }
    }
}

/* The copy's state at offset. Lowers *end to where that changes. */
static struct compare_view side_view(struct side *side, int64_t offset,
                                     int64_t *end)
{
    const struct verify_damage *damage = side->copy->damage;
    const struct compare_batch *batch;

    if (offset < side->begin || offset >= side->damaged) {
        *end = MIN(*end, offset < side->begin ? side->begin : side->next);
        return (struct compare_view){.is_known = false};
    }
    while (side->at < side->count && side->batches[side->at].to <= offset) {
        side->at++;
    }
    batch = side->at < side->count ? &side->batches[side->at] : NULL;
    if (batch == NULL || batch->from > offset) {
        *end = MIN(*end, batch == NULL ? side->damaged : batch->from);
        return (struct compare_view){.is_known = true};
    }
    *end = MIN(*end, batch->to);
    return (struct compare_view){
        .is_known = true,
        .is_repaired =
            damage != NULL &&
            damage_find(&damage->found, batch->from, batch->to, NULL),
        .follows_damage =
            damage != NULL && damage_find(&damage->left, 0, batch->from, NULL),
        .batch = batch};
}

static void side_mark(struct walk *walk, struct side *side)
{
    if (side->odd_from < side->odd_to && !client_stop) {
        verify_ask_mark(side->copy, side->odd_from, side->odd_to, false);
        walk->has_marked = true;
    }
    side->odd_from = side->odd_to = 0;
}

/* Where the first of these batches begins: it may be before the bucket. */
static int64_t walk_first_offset(const struct walk *walk,
                                 const struct compare_view *views, int64_t from)
{
    for (int32_t i = 0; i < walk->partition->count; i++) {
        if (views[i].batch != NULL) {
            from = MIN(from, views[i].batch->from);
        }
    }
    return from;
}

static void walk_note(struct walk *walk, struct compare_verdict verdict,
                      int64_t from, int64_t to)
{
    struct verify_partition *p = walk->partition;

    for (int32_t i = 0; i < p->count; i++) {
        struct side *side = &walk->sides[i];

        if (verdict.kind == COMPARE_OUTVOTED && (verdict.copies >> i & 1)) {
            side->odd_from = side->odd_to == 0 ? from : side->odd_from;
            side->odd_to = to;
        } else if (verdict.kind != COMPARE_COMPACTED) {
            side_mark(walk, side);
        }
    }
    if (verdict.kind == COMPARE_CONFLICT &&
        (p->conflict_copies == 0 || p->conflict_to == from)) {
        p->conflict_from = p->conflict_copies == 0 ? from : p->conflict_from;
        p->conflict_to = to;
        p->conflict_copies |= verdict.copies;
    }
}

/* Compares [from, to), and returns where it has ended. It goes on
 * through a difference, so that only whole batches are listed. */
static int64_t walk_range(struct walk *walk, int64_t from, int64_t to)
{
    struct verify_partition *p = walk->partition;
    struct compare_verdict verdict = {COMPARE_EQUAL, 0};
    int64_t offset = from;

    while (offset < p->to && !client_stop &&
           (offset < to || verdict.kind == COMPARE_OUTVOTED)) {
        struct compare_view views[COMPARE_COPIES_MAX];
        int64_t end = p->to;

        for (int32_t i = 0; i < p->count; i++) {
            side_load(walk, &walk->sides[i], offset);
            views[i] = side_view(&walk->sides[i], offset, &end);
        }
        verdict = compare_judge(views, p->count, walk->is_compacted);
        walk_note(walk, verdict,
                  offset == from ? walk_first_offset(walk, views, from)
                                 : offset,
                  end);
        offset = end;
    }
    for (int32_t i = 0; i < p->count; i++) {
        side_mark(walk, &walk->sides[i]);
    }
    return offset;
}

/* Among the copies that had the whole bucket. */
static bool walk_sums_differ(const struct verify_partition *p, size_t bucket,
                             int64_t bucket_end)
{
    const struct verify_copy *first = NULL;

    for (int32_t i = 0; i < p->count; i++) {
        const struct verify_copy *copy = &p->copies[i];

        if (!verify_is_readable(copy) || copy->sum_to < bucket_end) {
            continue;
        }
        if (first != NULL && copy->sums[bucket] != first->sums[bucket]) {
            return true;
        }
        first = copy;
    }
    return false;
}

bool verify_compare(struct verify_run *run, struct verify_partition *partition)
{
    struct walk walk = {.partition = partition};
    int64_t offset = partition->from;

    partition->conflict_copies = 0;
    for (int32_t i = 0; i < partition->count; i++) {
        walk.sides[i].copy = &partition->copies[i];
        walk.is_compacted |= partition->copies[i].is_compacted;
    }
    for (size_t i = 0; i < partition->buckets; i++) {
        int64_t from = partition->from + (int64_t)i * partition->width;
        int64_t to = from + MIN(partition->width, partition->to - from);

        if (walk_sums_differ(partition, i, to)) {
            verify_show_progress(run, "comparing", partition - run->partitions,
                                 (int64_t)run->count);
            offset = walk_range(&walk, MAX(offset, from), to);
        }
    }
    for (int32_t i = 0; i < partition->count; i++) {
        mem_free(walk.sides[i].batches);
    }
    return walk.has_marked;
}
