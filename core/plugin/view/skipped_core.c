/* skipped_core.c - see skipped_core.h. */
#include "plugin/view/skipped_core.h"

#include "base/mem.h"

enum { SKIPPED_STRETCH_BYTES = 250 }; /* with the map and the allocator */

/* The key of a stretch in the map. It has no padding. */
struct skipped_name {
    struct uuid view_id;
    uint64_t reader;
    int64_t partition;
};

struct skipped_stretch {
    struct list by_age;
    struct skipped_name name;
    int64_t first;
    int64_t end;
    uint64_t view_version;
    int32_t leader_epoch;
};

void skipped_init(struct skipped *skipped, size_t bytes_max)
{
    *skipped = (struct skipped){.count_max = bytes_max / SKIPPED_STRETCH_BYTES};
    list_init(&skipped->by_age);
}

static struct skipped_name skipped_name(const struct skipped_key *key)
{
    return (struct skipped_name){key->view_id, key->reader, key->partition};
}

static struct str skipped_name_bytes(const struct skipped_name *name)
{
    return str_sub(name, sizeof(*name));
}

static void skipped_forget_oldest(struct skipped *skipped)
{
    struct skipped_stretch *oldest = container_of(
        list_pop(&skipped->by_age), struct skipped_stretch, by_age);

    (void)map_remove(&skipped->stretches, skipped_name_bytes(&oldest->name));
    mem_free(oldest);
}

void skipped_fini(struct skipped *skipped)
{
    while (!list_is_empty(&skipped->by_age)) {
        skipped_forget_oldest(skipped);
    }
    map_fini(&skipped->stretches);
}

static bool skipped_holds(const struct skipped_stretch *stretch,
                          const struct skipped_key *key)
{
    return stretch->view_version == key->view_version &&
           stretch->leader_epoch == key->leader_epoch;
}

/* Returns the stretch of that name as the newest; a new one is empty. */
static struct skipped_stretch *skipped_touch(struct skipped *skipped,
                                             struct skipped_name name)
{
    struct skipped_stretch *stretch =
        map_find(&skipped->stretches, skipped_name_bytes(&name));

    if (stretch == NULL) {
        stretch = MEM_NEW(struct skipped_stretch);
        stretch->name = name;
        (void)map_put(&skipped->stretches, skipped_name_bytes(&name), stretch);
    } else {
        list_remove(&stretch->by_age);
    }
    list_push(&skipped->by_age, &stretch->by_age);
    return stretch;
}

void skipped_note(struct skipped *skipped, const struct skipped_key *key,
                  int64_t first, int64_t end)
{
    struct skipped_stretch *known;

    if (first >= end) {
        return;
    }
    known = skipped_touch(skipped, skipped_name(key));
    if (!skipped_holds(known, key) || first > known->end) {
        known->first = first;
        known->end = end;
        known->view_version = key->view_version;
        known->leader_epoch = key->leader_epoch;
    } else if (end >= known->first) {
        known->first = MIN(known->first, first);
        known->end = MAX(known->end, end);
    }
    while (map_count(&skipped->stretches) > skipped->count_max) {
        skipped_forget_oldest(skipped);
    }
}

int64_t skipped_position(const struct skipped *skipped,
                         const struct skipped_key *key, int64_t committed)
{
    struct skipped_name name = skipped_name(key);
    const struct skipped_stretch *known =
        map_find(&skipped->stretches, skipped_name_bytes(&name));

    return known != NULL && skipped_holds(known, key) &&
                   known->first <= committed && committed < known->end
               ? known->end
               : committed;
}
