/* splits_core.c - counts badly split batches. */
#include "plugin/attach/splits_core.h"

bool splits_is_bad(int32_t records, int32_t parts)
{
    return parts >= SPLITS_PARTS_MIN && records / parts < SPLITS_RECORDS_ENOUGH;
}

static bool splits_are_old(const struct splits *splits, int64_t now_ms)
{
    return now_ms - splits->last_ms >= SPLITS_FORGET_MS;
}

void splits_note(struct splits *splits, const struct splits_batch *batch)
{
    if (splits_are_old(splits, batch->now_ms)) {
        *splits = (struct splits){0};
    }
    if (splits->batches++ == 0) {
        splits->first_ms = batch->now_ms;
    }
    splits->records += batch->records;
    splits->parts += batch->parts;
    splits->last_ms = MAX(splits->last_ms, batch->now_ms);
    splits->hash = batch->hash;
    splits->is_narrow = batch->is_narrow;
    str_copy(batch->client_id, splits->client_id, sizeof(splits->client_id));
    str_copy(batch->software, splits->software, sizeof(splits->software));
}

bool splits_are_costly(const struct splits *splits, int64_t now_ms)
{
    int64_t least = splits->is_narrow ? (splits->last_ms - splits->first_ms) *
                                            SPLITS_NARROW_PARTS / 1000
                                      : 0;

    return splits->parts >= MAX(least, (int64_t)SPLITS_REPORT_PARTS) &&
           !splits_are_old(splits, now_ms);
}
