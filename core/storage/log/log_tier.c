/* log_tier.c - a log's two starts, and answers that come from its objects. */
#include "storage/log/log_tier.h"

#include "storage/log/log_private.h"

enum { LOG_TIER_PAGE = 64 }; /* objects that one call lists */

void log_set_tier(struct log *log, struct log_tier *tier)
{
    atomic_store_explicit(&log->tier, tier, memory_order_release);
}

int64_t log_local_start(const struct log *log)
{
    return atomic_load_explicit(&log->view.start, memory_order_acquire);
}

int64_t log_history_start(const struct log *log)
{
    const struct log_tier *tier = log_tier_of(log);

    return tier == NULL ? -1 : atomic_load(&tier->log_start);
}

int64_t log_start_offset(const struct log *log)
{
    /* In this order: objects are published before their segments go. */
    int64_t local_start = log_local_start(log);
    int64_t start = log_history_start(log);

    return start < 0 ? local_start : start;
}

int64_t log_tiered_end(const struct log *log)
{
    const struct log_tier *tier = log_tier_of(log);

    return tier == NULL ? -1 : atomic_load(&tier->tiered_end);
}

void log_list_objects(const struct log *log, struct log_objects *objects)
{
    struct log_tier *tier = log_tier_of(log);

    objects->count = 0;
    objects->all_bytes = 0;
    if (tier != NULL) {
        tier->list(tier, objects);
    }
}

int64_t log_tiered_bytes(const struct log *log)
{
    struct log_objects none = {0};

    log_list_objects(log, &none);
    return none.all_bytes;
}

bool log_find_object(const struct log *log, int64_t offset,
                     struct log_object *out)
{
    struct log_objects one = {.from = offset, .items = out, .capacity = 1};

    *out = (struct log_object){0};
    log_list_objects(log, &one);
    return one.count == 1 && out->first_offset <= offset;
}

void log_each_object(const struct log *log, int64_t from, int64_t to,
                     void (*each)(void *arg, const struct log_object *object),
                     void *arg)
{
    struct log_object items[LOG_TIER_PAGE] = {0};
    struct log_objects page = {
        .from = from, .items = items, .capacity = LOG_TIER_PAGE};

    do {
        log_list_objects(log, &page);
        for (uint32_t i = 0; i < page.count && items[i].first_offset < to;
             i++) {
            each(arg, &items[i]);
        }
        page.from = page.count == 0 ? to : items[page.count - 1].end_offset;
    } while (page.from < to);
}

bool log_reads_store(struct log *log, int64_t offset)
{
    int64_t local_start = log_local_start(log);
    int64_t start = log_history_start(log);

    return start >= 0 && offset >= start &&
           (offset < local_start ||
            (offset < log_tiered_end(log) &&
             log_damage_in(log, offset, offset + 1, NULL)));
}

enum err log_read_store(struct log *log, struct log_tier_read *read)
{
    struct log_tier *tier = log_tier_of(log);
    int64_t local_start = log_local_start(log);

    read->until = MAX(local_start, read->offset + 1);
    read->limit = MAX(read->limit, local_start);
    return tier->read(tier, read);
}

bool log_is_loading(struct log *log, int64_t offset)
{
    struct log_tier_read probe = {.offset = offset, .time_ms = -1};

    return log_reads_store(log, offset) &&
           log_read_store(log, &probe) == ERR_LOADING;
}

int64_t log_tier_newest_ms(const struct log *log, int64_t newest_ms)
{
    struct log_object last;

    return newest_ms == -1 &&
                   log_find_object(log, log_tiered_end(log) - 1, &last) &&
                   last.oldest_at_ms >= 0
               ? last.newest_at_ms
               : newest_ms;
}

int32_t log_tier_epoch_of(const struct log *log, int64_t offset, int32_t epoch)
{
    struct log_object object;

    return offset < log_local_start(log) &&
                   log_find_object(log, offset, &object)
               ? object.leader_epoch
               : epoch;
}

/* Epochs rise with the offsets, so halving finds the first higher one. */
void log_tier_epoch_end(const struct log *log, int32_t leader_epoch,
                        int32_t *found_epoch, int64_t *end_offset)
{
    int64_t start = log_history_start(log);
    int64_t end = MIN(log_local_start(log), log_tiered_end(log));
    int64_t low = start;
    int64_t high = end;
    int32_t below = leader_epoch;
    struct log_object object;

    if (start < 0 || leader_epoch < 0 || *end_offset > log_local_start(log)) {
        return;
    }
    while (low < high) {
        int64_t middle = low + (high - low) / 2;

        if (!log_find_object(log, middle, &object)) {
            low = middle + 1; /* retention has just deleted it */
        } else if (object.leader_epoch > leader_epoch) {
            high = MAX(object.first_offset, low);
        } else {
            low = object.end_offset;
            below = object.leader_epoch < 0 ? below : object.leader_epoch;
        }
    }
    if (high < end) {
        *found_epoch = below;
        *end_offset = high;
    } else if (*found_epoch >= 0 && start < end) {
        *found_epoch = below;
    }
}

int64_t log_waiting_bytes(struct log *log)
{
    const struct view_list *list = view_list(&log->view);
    int64_t tiered_end = log_tiered_end(log);
    int64_t bytes = 0;

    for (uint32_t i = 1; tiered_end >= 0 && list != NULL && i < list->count;
         i++) {
        if (list->segments[i]->base > tiered_end) {
            bytes += (int64_t)log_untiered_bytes(log, list->segments[i - 1],
                                                 tiered_end);
        }
    }
    return bytes;
}

static void log_add_bytes(void *sum, const struct log_object *object)
{
    *(uint64_t *)sum += (uint64_t)object->bytes;
}

uint64_t log_untiered_bytes(const struct log *log,
                            const struct segment *segment, int64_t tiered_end)
{
    uint64_t bytes = segment_bytes(segment);
    uint64_t stored = 0;
    struct log_object first;

    if (segment->base < tiered_end &&
        !log_find_object(log, segment->base, &first)) {
        stored = bytes; /* unknown, and too few bytes delete nothing */
    } else if (segment->base < tiered_end) {
        log_each_object(log, segment->base, tiered_end, log_add_bytes, &stored);
    }
    return bytes > stored ? bytes - stored : MIN(bytes, (uint64_t)1);
}
