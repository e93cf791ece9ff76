/* skipped_core.c - see skipped_core.h. */
#include "view/skipped_core.h"

#include "base/bytes.h"
#include "base/mem.h"

enum {
    SKIPPED_PRINCIPAL_BYTES_MAX = 2048, /* longer ones are not remembered */
    SKIPPED_PARTITION_AT = sizeof(struct uuid),
    SKIPPED_PRINCIPAL_AT = SKIPPED_PARTITION_AT + sizeof(int32_t),
    SKIPPED_NAME_BYTES_MAX = SKIPPED_PRINCIPAL_AT + SKIPPED_PRINCIPAL_BYTES_MAX,
    SKIPPED_OVERHEAD_BYTES = 150, /* of the map and the allocator, for each */
};

struct skipped_stretch {
    struct list by_age;
    int64_t first;
    int64_t end;
    int64_t view_version;
    int32_t leader_epoch;
    uint32_t name_bytes;
    char name[]; /* its key in the map */
};

void skipped_init(struct skipped *skipped, size_t bytes_max)
{
    *skipped = (struct skipped){.bytes_max = bytes_max};
    list_init(&skipped->by_age);
}

static size_t skipped_cost(size_t name_bytes)
{
    return sizeof(struct skipped_stretch) + 2 * name_bytes +
           SKIPPED_OVERHEAD_BYTES;
}

static void skipped_forget_oldest(struct skipped *skipped)
{
    struct skipped_stretch *oldest = container_of(
        list_pop(&skipped->by_age), struct skipped_stretch, by_age);

    (void)map_remove(&skipped->stretches,
                     str_sub(oldest->name, oldest->name_bytes));
    skipped->bytes -= skipped_cost(oldest->name_bytes);
    mem_free(oldest);
}

void skipped_fini(struct skipped *skipped)
{
    while (skipped->bytes > 0) {
        skipped_forget_oldest(skipped);
    }
    map_fini(&skipped->stretches);
}

/* Null: the principal is too long. */
static struct str skipped_name(const struct skipped_key *key,
                               uint8_t room[static SKIPPED_NAME_BYTES_MAX])
{
    if (key->principal.len > SKIPPED_PRINCIPAL_BYTES_MAX) {
        return STR_NULL;
    }
    memcpy(room, &key->view_id, sizeof(key->view_id));
    bytes_put_i32(room + SKIPPED_PARTITION_AT, key->partition);
    if (key->principal.len > 0) {
        memcpy(room + SKIPPED_PRINCIPAL_AT, key->principal.ptr,
               key->principal.len);
    }
    return str_sub(room, SKIPPED_PRINCIPAL_AT + key->principal.len);
}

static bool skipped_holds(const struct skipped_stretch *stretch,
                          const struct skipped_key *key)
{
    return stretch->view_version == key->view_version &&
           stretch->leader_epoch == key->leader_epoch;
}

/* Returns the stretch of that name as the newest; a new one is empty. */
static struct skipped_stretch *skipped_touch(struct skipped *skipped,
                                             struct str name)
{
    struct skipped_stretch *stretch = map_find(&skipped->stretches, name);

    if (stretch == NULL) {
        stretch = mem_zalloc(sizeof(*stretch) + name.len);
        stretch->name_bytes = (uint32_t)name.len;
        memcpy(stretch->name, name.ptr, name.len);
        (void)map_put(&skipped->stretches, name, stretch);
        skipped->bytes += skipped_cost(name.len);
    } else {
        list_remove(&stretch->by_age);
    }
    list_push(&skipped->by_age, &stretch->by_age);
    return stretch;
}

void skipped_note(struct skipped *skipped, const struct skipped_key *key,
                  int64_t first, int64_t end)
{
    uint8_t room[SKIPPED_NAME_BYTES_MAX];
    struct str name = skipped_name(key, room);
    struct skipped_stretch *known;

    if (first >= end || str_is_null(name)) {
        return;
    }
    known = skipped_touch(skipped, name);
    if (!skipped_holds(known, key) || first > known->end) {
        known->first = first;
        known->end = end;
        known->view_version = key->view_version;
        known->leader_epoch = key->leader_epoch;
    } else if (end >= known->first) {
        known->first = MIN(known->first, first);
        known->end = MAX(known->end, end);
    }
    while (skipped->bytes > skipped->bytes_max) {
        skipped_forget_oldest(skipped);
    }
}

int64_t skipped_position(const struct skipped *skipped,
                         const struct skipped_key *key, int64_t committed)
{
    uint8_t room[SKIPPED_NAME_BYTES_MAX];
    const struct skipped_stretch *known =
        map_find(&skipped->stretches, skipped_name(key, room));

    return known != NULL && skipped_holds(known, key) &&
                   known->first <= committed && committed < known->end
               ? known->end
               : committed;
}
