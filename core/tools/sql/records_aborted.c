/* records_aborted.c - see records_aborted.h. The window starts small, for a
 * lookup, and grows while a scan moves on in either direction. */
#include "tools/sql/records_aborted.h"

#include "base/jsonwrite.h"
#include "storage/producer/aborted_set_core.h"
#include "base/mem.h"
#include <inttypes.h>
#include <stdio.h>

/* Offsets on each side of the wanted one. The verb allows twice the maximum. */
enum { ABORTED_REACH_MIN = 32, ABORTED_REACH_MAX = 1 << 15 };

void records_aborted_fini(struct records_aborted *aborted)
{
    mem_free(aborted->topic);
    aborted_list_fini(&aborted->list);
}

/* A row of log.aborted */
static void aborted_take_row(void *arg, const struct jsontree *row)
{
    struct records_aborted *aborted = arg;
    struct str bytes = row->text;

    aborted->log_start =
        MAX(aborted->log_start, jsontree_number(row, "log_start"));
    for (size_t at = 0; at < bytes.len; at += ABORTED_BYTES) {
        struct aborted_txn txn;

        if (bytes.len - at < ABORTED_BYTES ||
            !aborted_decode((const uint8_t *)bytes.ptr + at, &txn)) {
            aborted->is_bad = true;
            return;
        }
        aborted_list_add(&aborted->list, &txn);
    }
}

static enum err aborted_ask(struct records_aborted *aborted, struct why *why)
{
    struct arena arena = {0};
    struct str request =
        JSON_PRINT(&arena, JSON_WORD("verb", "log.aborted"),
                   JSON_NUMBER_OR_NULL("broker", MAX(aborted->broker_id, -1)),
                   JSON_WORD("topic", aborted->topic),
                   JSON_NUMBER("partition", aborted->partition),
                   JSON_NUMBER("offset", aborted->from),
                   JSON_NUMBER("count", aborted->to - aborted->from));
    enum err err;

    aborted->list.count = 0;
    aborted->is_bad = false;
    err = aborted->source->ask(aborted->source->arg, request, aborted_take_row,
                               aborted, why);
    arena_reset(&arena);
    return !err && aborted->is_bad
               ? why_set(why, ERR_CORRUPT, "the broker sent a bad entry")
               : err;
}

enum err records_aborted_load(struct records_aborted *aborted, int64_t offset,
                              int64_t end, struct why *why)
{
    int64_t reach =
        MIN(MAX(2 * (aborted->to - aborted->from), (int64_t)ABORTED_REACH_MIN),
            (int64_t)ABORTED_REACH_MAX);

    aborted->from =
        offset < aborted->from ? offset - MIN(offset, reach) : offset;
    aborted->to = offset + MIN(end - offset, reach);
    if (aborted_ask(aborted, why)) {
        aborted->to = aborted->from;
        return why_wrap(why, ERR_DISK,
                        "could not tell which records of %s-%" PRId64
                        " were aborted",
                        aborted->topic, aborted->partition);
    }
    aborted_set_sort(&aborted->list);
    return ERR_NONE;
}

bool records_aborted_hides(const struct records_aborted *aborted,
                           const struct batch_header *batch)
{
    return batch_last_offset(batch) < aborted->log_start ||
           aborted_set_find(&aborted->list, batch->producer_id,
                            batch->base_offset) != NULL;
}
