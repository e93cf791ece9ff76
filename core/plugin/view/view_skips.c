/* view_skips.c - see view_skips.h. */
#include "plugin/view/view_skips.h"

#include "base/crc32c.h"
#include "base/fingerprint.h"
#include "base/mem.h"
#include "base/must.h"
#include "plugin/view/skipped_core.h"
#include "plugin/view/view_read.h"
#include <pthread.h>

enum { VIEW_SKIPS_BYTES = 16 << 20 }; /* about 60,000 stretches */

struct view_skips {
    pthread_mutex_t lock;
    struct skipped skipped;
};

struct view_skips *view_skips_open(void)
{
    struct view_skips *skips = MEM_NEW(struct view_skips);

    must(pthread_mutex_init(&skips->lock, NULL) == 0);
    skipped_init(&skips->skipped, VIEW_SKIPS_BYTES);
    return skips;
}

void view_skips_close(struct view_skips *skips)
{
    skipped_fini(&skips->skipped);
    must(pthread_mutex_destroy(&skips->lock) == 0);
    mem_free(skips);
}

uint64_t view_skips_reader(struct str principal)
{
    uint64_t reader = 0;

    fingerprint_text(&reader, principal);
    return reader;
}

bool view_skips_are_by_reader(const struct view_skips_place *place)
{
    const struct topic_view *rules = view_read_topic(place->view);

    return rules == NULL || rules->where.needs_reader ||
           lineup_count(place->view->serializers) > 0 ||
           lineup_changes_reads(place->source->serializers) ||
           !str_is_null(topic_name_without_dlq(place->source->name));
}

/* Changes with everything that decides whether a record is shown. */
static uint64_t view_skips_version(const struct view_skips_place *place)
{
    struct str definition = place->view->view_definition;
    uint64_t version = crc32c(0, definition.ptr, definition.len);

    fingerprint_int(&version, (int64_t)lineup_index(place->view->serializers));
    fingerprint_int(&version,
                    (int64_t)lineup_index(place->source->serializers));
    return version;
}

static struct skipped_key view_skips_key(const struct view_skips_place *place)
{
    return (struct skipped_key){
        .view_id = place->view->id,
        .reader = view_skips_are_by_reader(place) ? place->reader : 0,
        .partition = place->partition,
        .leader_epoch =
            place->source->partitions[place->partition].leader_epoch,
        .view_version = view_skips_version(place)};
}

void view_skips_note(struct view_skips *skips,
                     const struct view_skips_place *place, int64_t first,
                     int64_t end)
{
    struct skipped_key key = view_skips_key(place);

    must(pthread_mutex_lock(&skips->lock) == 0);
    skipped_note(&skips->skipped, &key, first, end);
    must(pthread_mutex_unlock(&skips->lock) == 0);
}

int64_t view_skips_position(struct view_skips *skips,
                            const struct view_skips_place *place, int64_t next)
{
    struct skipped_key key = view_skips_key(place);

    must(pthread_mutex_lock(&skips->lock) == 0);
    next = skipped_position(&skips->skipped, &key, next);
    must(pthread_mutex_unlock(&skips->lock) == 0);
    return next;
}
