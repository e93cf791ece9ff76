/* cluster_room.c - see cluster_room.h. */
#include "tools/cluster/cluster_room.h"

#include "base/jsonwrite.h"
#include "base/units.h"
#include "tools/cli/print.h"
#include "base/memtext.h"

static int64_t room_stored(const struct cluster_partition *p, int32_t id)
{
    for (int32_t i = 0; p->replica_bytes != NULL && i < p->is->replicas_count;
         i++) {
        if (p->is->replicas[i] == id) {
            return p->replica_bytes[i];
        }
    }
    return 0;
}

int64_t cluster_room_to_copy(const struct cluster_partition *p, int32_t id)
{
    return cluster_partition_is_in_sync(p, id)
               ? 0
               : MAX(p->bytes - room_stored(p, id), (int64_t)0);
}

struct cluster_room cluster_room_begin(struct cluster_view *view)
{
    return (struct cluster_room){
        .view = view,
        .brokers = arena_array(&view->arena, (size_t)view->state.brokers->count,
                               sizeof(struct cluster_room_broker))};
}

/* Whether a move deletes a replica on a live broker with a healthy disk. */
static bool room_drops_healthy(const struct brokers *brokers,
                               const struct topic_partition *p,
                               const int32_t *target, int32_t count)
{
    for (int32_t i = 0; i < p->replicas_count; i++) {
        int32_t id = p->replicas[i];

        if (!broker_ids_have(target, count, id) &&
            brokers_is_live(brokers, id) &&
            !brokers_has_stepped_back(brokers, id)) {
            return true;
        }
    }
    return false;
}

int64_t cluster_room_add(struct cluster_room *room,
                         const struct cluster_partition *p,
                         const int32_t *target, int32_t count)
{
    const struct brokers *brokers = room->view->state.brokers;
    int64_t before = room->copied_bytes;

    for (int32_t i = 0; i < brokers->count; i++) {
        int32_t id = brokers->items[i].id;
        bool is_new = !cluster_partition_is_on(p, id) ||
                      broker_ids_have(p->is->adding, p->is->adding_count, id);

        if (!broker_ids_have(target, count, id)) {
            room->brokers[i].freed_bytes += room_stored(p, id);
            room->freed_bytes += room_stored(p, id);
        } else if (is_new) {
            room->brokers[i].copied_bytes += cluster_room_to_copy(p, id);
            room->copied_bytes += cluster_room_to_copy(p, id);
            if (!cluster_partition_is_on(p, id) &&
                room_drops_healthy(brokers, p->is, target, count)) {
                room->brokers[i].arrival = p->topic;
            }
        }
    }
    return room->copied_bytes - before;
}

static struct cluster_disk room_disk(const struct cluster_room *room,
                                     int32_t place)
{
    const struct cluster_view *view = room->view;

    return cluster_view_disk(view, view->state.brokers->items[place].id);
}

/* The replicas that move away make room for those that arrive. */
static int64_t room_lacking(const struct cluster_room *room, int32_t place)
{
    const struct cluster_room_broker *sums = &room->brokers[place];
    struct cluster_disk disk = room_disk(room, place);

    if (disk.room_bytes < 0 || sums->copied_bytes == 0) {
        return 0;
    }
    return MAX(sums->copied_bytes + disk.owed_bytes - sums->freed_bytes -
                   disk.room_bytes,
               (int64_t)0);
}

static void room_print_line(const struct cluster_room *room, int32_t place)
{
    const struct cluster_room_broker *sums = &room->brokers[place];
    struct arena *arena = &room->view->arena;
    int64_t lacking = room_lacking(room, place);

    printf("Broker %d", room->view->state.brokers->items[place].id);
    if (sums->copied_bytes > 0) {
        printf(" copies %s%s", units_size_about(arena, sums->copied_bytes),
               sums->freed_bytes > 0 ? " and" : "");
    }
    if (sums->freed_bytes > 0) {
        printf(" frees %s", units_size_about(arena, sums->freed_bytes));
    }
    if (sums->copied_bytes > 0 && room_disk(room, place).room_bytes >= 0) {
        printf(", and has room for %s",
               units_size_about(arena, room_disk(room, place).room_bytes));
    }
    if (lacking > 0) {
        printf(": it lacks %s", units_size_about(arena, lacking));
    }
    puts(".");
}

static bool room_changes(const struct cluster_room *room, int32_t place)
{
    const struct cluster_room_broker *sums = &room->brokers[place];

    return sums->copied_bytes + sums->freed_bytes > 0;
}

void cluster_room_print(const struct cluster_room *room)
{
    for (int32_t i = 0; i < room->view->state.brokers->count; i++) {
        if (room_changes(room, i)) {
            room_print_line(room, i);
        }
    }
}

struct str cluster_room_json(const struct cluster_room *room)
{
    const struct brokers *brokers = room->view->state.brokers;
    struct memtext text;
    struct json bare = jsonwrite_bare(memtext_open(&text));
    struct json list = jsonwrite_array(&bare, NULL);
    struct str json;

    for (int32_t i = 0; i < brokers->count; i++) {
        const struct cluster_room_broker *sums = &room->brokers[i];

        if (room_changes(room, i)) {
            JSON_ADD(&list,
                     JSON_OBJECT(
                         NULL, JSON_NUMBER("broker", brokers->items[i].id),
                         JSON_NUMBER("copied_bytes", sums->copied_bytes),
                         JSON_NUMBER("freed_bytes", sums->freed_bytes),
                         JSON_NUMBER_OR_NULL("room_bytes",
                                             room_disk(room, i).room_bytes),
                         JSON_NUMBER("lacking_bytes", room_lacking(room, i))));
        }
    }
    jsonwrite_end(&list);
    json = arena_str(&room->view->arena, memtext_get(&text));
    memtext_free(&text);
    return json;
}

static enum err room_check_health(const struct cluster_room *room,
                                  const char *more, struct why *why)
{
    const struct brokers *brokers = room->view->state.brokers;

    for (int32_t i = 0; i < brokers->count; i++) {
        int32_t id = brokers->items[i].id;
        const struct topic *arrival = room->brokers[i].arrival;

        if (arrival != NULL && brokers_has_stepped_back(brokers, id)) {
            return why_set(why, ERR_INVALID,
                           "broker %d has stepped back because of its disk, "
                           "but would get a replica of \"%s\": wait until it "
                           "returns, or let it leave first%s",
                           id, arrival->name.ptr, more);
        }
    }
    return ERR_NONE;
}

enum err cluster_room_check(const struct cluster_room *room, const char *more,
                            struct why *why)
{
    const struct brokers *brokers = room->view->state.brokers;
    struct arena *arena = &room->view->arena;
    int32_t *ids = arena_array(arena, (size_t)brokers->count, sizeof(*ids));
    int32_t count = 0;

    for (int32_t i = 0; i < brokers->count; i++) {
        if (room_lacking(room, i) > 0) {
            ids[count++] = brokers->items[i].id;
        }
    }
    return count == 0
               ? room_check_health(room, more, why)
               : why_set(why, ERR_FULL,
                         "the replicas do not fit on broker%s %s: "
                         "free space or enlarge %s%s",
                         count == 1 ? "" : "s",
                         print_ids(arena, ids, count).ptr,
                         count == 1 ? "its volume" : "their volumes", more);
}
