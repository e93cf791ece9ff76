/* objects.c - the invariants of tiered storage.
 *
 * It sees each state of the metadata when the first broker applies it, and
 * compares the rows with the store and with the clients' records. */
#include "metadata/state/state_core.h"
#include "sim/cluster/world.h"

#define TEMPORARY STORE "/.tmp/"

enum { LOOK_MS = 500, CLOCK_ERROR_MS = 1000, COMMAND_MS = 30000 };

/* An object that has, or had, a row. */
struct known {
    char path[sizeof(STORE) + TIER_NAME_BYTES];
    int64_t index;
    int64_t random;
    int32_t leader_epoch; /* in which its upload began */
    enum tier_state state;
    uint64_t seen_index; /* of the last state with its row */
    int64_t dropped_ms;  /* when its row became `deleting` */
    int64_t due_ms;      /* for its deletion; INT64_MAX: it is in use */
    bool is_late;        /* its PUT has arrived after that */
};

/* The brokers' tier_object_name(), with its planted bugs; see system/link. */
const char *program_object_name(const struct tier_object *object,
                                char into[TIER_NAME_BYTES]);

static struct known *knowns;
static int known_count;
static uint64_t newest_index;
static bool is_put; /* a temporary file is being renamed */

static struct known *objects_find(const char *path)
{
    for (int i = 0; i < known_count; i++) {
        if (strcmp(knowns[i].path, path) == 0) {
            return &knowns[i];
        }
    }
    return NULL;
}

/* Gives the record of the row, with its previous state. */
static struct known *objects_note(const struct tier_object *row,
                                  int32_t leader_epoch)
{
    struct known *known = NULL;
    char name[TIER_NAME_BYTES];

    for (int i = known_count - 1; known == NULL && i >= 0; i--) {
        if (knowns[i].index == row->index && knowns[i].random == row->random) {
            known = &knowns[i];
        }
    }
    if (known == NULL) {
        known = ARRAY_PUSH_LEAN(NULL, knowns, known_count);
        *known = (struct known){.index = row->index,
                                .random = row->random,
                                .leader_epoch = leader_epoch,
                                .due_ms = INT64_MAX};
        snprintf(known->path, sizeof(known->path), STORE "/%s",
                 program_object_name(row, name));
        if (objects_find(known->path) != known) {
            wrong("two uploads have the name %s", known->path);
        }
    }
    known->seen_index = newest_index;
    return known;
}

/* Its records count as committed, so no client may ever see other ones. */
static void objects_check_content(struct partition *p,
                                  const struct tier_object *row,
                                  const char *path)
{
    struct arena arena = {0};
    struct str bytes = folder_read(store_disk(), path, &arena);
    struct found_list list = {0};

    if (bytes.len != (size_t)row->bytes + row->trailer_bytes) {
        wrong("%s: the stored object %s is missing or short", p->name, path);
    }
    records_parse(str_sub(bytes.ptr, (size_t)row->bytes), &list, &arena);
    if (list.end != row->end_offset ||
        (list.count > 0 && list.items[0].offset > row->first_offset) ||
        list.count < row->end_offset - row->first_offset) {
        wrong("%s: %s has other offsets than its row", p->name, path);
    }
    for (int i = 0; i < list.count; i++) {
        check_committed(p, list.items[i]);
    }
    arena_reset(&arena);
}

/* Only committed records may be uploaded, and each in-sync replica has those.
 * Until it serves, they may be in its write-ahead log or on another machine. */
static void objects_check_replicas(const struct partition *p,
                                   const struct topic_partition *now)
{
    struct arena arena = {0};

    for (int32_t i = 0; i < now->isr_count; i++) {
        const struct node *node = &world.nodes[now->isr[i]];

        if (node->program.process != NULL && node->has_served &&
            !node->is_harmed &&
            records_on_disk(node, p, &arena).end <
                now->tier->upload->end_offset) {
            wrong("%s: an upload has records that the in-sync broker %d lacks",
                  p->name, node->id);
        }
    }
    arena_reset(&arena);
}

static void objects_check_rows(struct partition *p,
                               const struct topic_partition *now)
{
    const struct tier_partition *tier = now->tier;
    int64_t end = tier->log_start;

    for (int32_t i = 0; i < tier->objects.count; i++) {
        const struct tier_object *row = tier_partition_at(tier, i);
        struct known *known = objects_note(row, now->leader_epoch);

        if (MAX(row->first_offset, tier->log_start) != end) {
            break;
        }
        end = row->end_offset;
        if (known->state == TIER_UPLOADING) {
            objects_check_content(p, row, known->path);
        } else if (known->state != row->state) {
            wrong("%s: %s becomes %s", p->name, known->path,
                  tier_state_name(row->state));
        }
        known->state = row->state;
    }
    if (end != tier->tiered_end) {
        wrong("%s: the objects have a gap or an overlap at offset %lld",
              p->name, (long long)end);
    }
    if (tier->upload != NULL && tier->upload->index == (int64_t)newest_index) {
        objects_check_replicas(p, now);
    }
    if (tier->upload != NULL &&
        objects_note(tier->upload, now->leader_epoch)->leader_epoch !=
            now->leader_epoch) {
        wrong("%s: an upload outlasts its leader's epoch", p->name);
    }
}

static void objects_observe(struct partition *p, const struct topic *topic)
{
    const struct topic_partition *now = &topic->partitions[p->index];
    const struct tier_partition *tier = now->tier;

    p->leader = now->leader;
    p->is_switched_off = !topic->settings.is_tiered;
    if (p->is_switched_off) { /* that is a trim to the local start */
        p->trim_asked = MAX(p->trim_asked,
                            tier == NULL ? p->local_start : now->start.offset);
    }
    if (tier == NULL) {
        p->log_start = p->local_start = p->tiered_end = 0;
        return;
    }
    if (p->log_start != tier->log_start || p->tiered_end != tier->tiered_end ||
        p->local_start != now->start.offset) {
        say("%s: log start %lld, local start %lld, tiered end %lld", p->name,
            (long long)tier->log_start, (long long)now->start.offset,
            (long long)tier->tiered_end);
    }
    if (tier->log_start > now->start.offset ||
        now->start.offset > tier->tiered_end) {
        wrong("%s: the local start is outside the objects", p->name);
    }
    if (tier->log_start < p->log_start || now->start.offset < p->local_start ||
        tier->tiered_end < p->tiered_end) {
        wrong("%s: one of its three offsets falls", p->name);
    }
    if (p->log_start != tier->log_start) {
        check_complete(p, 0, &(struct found_list){.end = tier->log_start},
                       now->leader);
    }
    p->log_start = tier->log_start;
    p->local_start = now->start.offset;
    p->tiered_end = tier->tiered_end;
    objects_check_rows(p, now);
}

/* A command that dates rows has the time at which it was sent. If it is late,
 * it also dates the rows that were dropped meanwhile. */
static void objects_observe_deleting(const struct sorted_list *rows)
{
    for (int32_t i = 0; i < rows->count; i++) {
        const struct tier_object *row = sorted_list_at(rows, i);
        struct known *known = objects_note(row, -1);
        int64_t dated_ms = row->deleting_since_ms - sys.clock.wall_start_ms;

        if (known->state != TIER_DELETING) {
            known->state = TIER_DELETING;
            known->dropped_ms = now_ms();
        }
        dated_ms = MAX(dated_ms, known->dropped_ms - COMMAND_MS);
        known->due_ms = MIN(dated_ms, known->dropped_ms) +
                        (row->was_stored ? KEEP_DELETED_MS : UNFINISHED_MS);
    }
}

/* It walks the topics, because a look-up needs the broker's own hash seed. */
void world_observe(const void *applied)
{
    const struct state *state = applied;
    uint64_t previous_index = newest_index;
    struct topic *topic;

    if (!world.has_store || state->index <= newest_index) {
        return;
    }
    newest_index = state->index;
    for (size_t at = 0; topics_next(&state->topics, &at, &topic);) {
        each_partition(p)
        {
            if (partition_is_tiered(p) &&
                str_eq(topic->name, str_of(p->topic->name))) {
                objects_observe(p, topic);
            }
        }
    }
    objects_observe_deleting(&state->tier.deleting);
    for (int i = 0; i < known_count; i++) {
        const struct known *known = &knowns[i];

        if (known->seen_index == previous_index && !known->is_late &&
            (known->state != TIER_DELETING ||
             disk_exists(store_disk(), known->path))) {
            wrong("%s loses its row, but is not deleted", known->path);
        }
    }
}

void objects_check_removal(const struct machine *machine, const char *path)
{
    struct known *known = objects_find(path);

    if (known == NULL) {
        is_put = strncmp(path, TEMPORARY, strlen(TEMPORARY)) == 0;
    } else if (is_put) {
        known->is_late |= now_ms() > known->due_ms - CLOCK_ERROR_MS;
    } else if (MIN(now_ms(), store_claimed_ms()) <
               known->due_ms - CLOCK_ERROR_MS) {
        wrong("broker %d deletes %s %s", machine->id, path,
              now_ms() < known->due_ms ? "before its time"
                                       : "in another cluster's store");
    }
}

void objects_end_removal(void)
{
    is_put = false;
}

static const char *objects_find_undeleted(int64_t since_ms)
{
    for (int i = 0; i < known_count; i++) {
        if (knowns[i].seen_index == newest_index &&
            knowns[i].due_ms <= since_ms) {
            return knowns[i].path;
        }
    }
    return NULL;
}

/* Retention distrusts a clock that was corrected forwards. */
static bool objects_lag(const struct partition *p, int64_t end)
{
    return p->is_switched_off     ? p->tiered_end > 0
           : world.had_slow_clock ? p->tiered_end < end
                                  : p->local_start < end;
}

void objects_await_work(int64_t end_ms)
{
    int64_t since_ms = now_ms();
    int64_t ends[PARTITIONS_MAX] = {0};
    struct arena arena = {0};
    struct paths files;
    const char *path;

    each_partition(p)
    {
        ends[p - world.partitions] = p->acknowledged_end;
    }
    each_partition(p)
    {
        while (partition_is_tiered(p) &&
               objects_lag(p, ends[p - world.partitions])) {
            if (now_ms() > end_ms) {
                wrong("%s: tiering stays at offset %lld", p->name,
                      (long long)p->local_start);
            }
            sleep_ms(LOOK_MS);
        }
    }
    /* A fast clock dates a deletion late, and a slow one is distrusted. */
    while (!world.had_fast_clock && !world.had_slow_clock &&
           (path = objects_find_undeleted(since_ms)) != NULL) {
        if (now_ms() > end_ms) {
            wrong("%s is never deleted", path);
        }
        sleep_ms(LOOK_MS);
    }
    files = folder_files(store_disk(), STORE "/log", "", &arena);
    for (int i = 0; i < files.count; i++) {
        const struct known *known = objects_find(files.items[i]);

        if (known == NULL ||
            (known->seen_index != newest_index && !known->is_late)) {
            wrong("%s has no row", files.items[i]);
        }
    }
    arena_reset(&arena);
}
