/* problems_space.c - a full disk, and copying that waits for space. */
#include "server/health/problems.h"

#include "base/units.h"
#include "cluster/replica/replica_room.h"
#include "io/loop/volume.h"
#include "metadata/model/mirror_core.h"
#include "server/health/problems_store.h"

#define SPACE_DELETE_REMEDY                                                    \
    "free space with `tidemark topic trim`, `tidemark topic delete` or a "     \
    "shorter retention (--dry-run shows how much each frees)"

/* The copying to this broker. */
struct space_copies {
    int64_t moves;
    int64_t moved_bytes; /* that they have written here */
    int64_t waiting_moves;
    int64_t waiting_mirrored;
    int32_t leaver;    /* a leaving broker that causes moves; -1: none */
    bool has_growth;   /* moves that give a topic its replication factor */
    bool has_ordinary; /* moves that stay cancelled */
};

static void space_note_cause(struct space_copies *copies,
                             const struct brokers *brokers,
                             const struct topic *topic,
                             const struct topic_partition *p)
{
    for (int32_t i = 0; i < p->removing_count; i++) {
        const struct broker *broker = brokers_find(brokers, p->removing[i]);

        if (broker != NULL && broker->is_leaving) {
            copies->leaver = broker->id;
            return;
        }
    }
    if (p->removing_count == 0 &&
        topic->replication_factor != TOPIC_FACTOR_BY_HAND) {
        copies->has_growth = true;
    } else {
        copies->has_ordinary = true;
    }
}

static struct space_copies space_survey(const struct problems_options *options)
{
    const struct state *state = controller_state(options->controller);
    int32_t self = controller_node_id(options->controller);
    struct space_copies copies = {.leaver = -1};
    struct topic *topic;

    for (size_t at = 0; topics_next(&state->topics, &at, &topic);) {
        bool is_mirrored = mirror_is_read_only(topic->settings.mirror);

        for (int32_t i = 0; i < topic->partitions_count; i++) {
            const struct topic_partition *p = &topic->partitions[i];
            bool is_moved = broker_ids_have(p->adding, p->adding_count, self);
            struct replica *replica =
                is_moved || (is_mirrored && p->leader == self)
                    ? replicas_find(options->replicas, topic->id, i)
                    : NULL;
            bool waits = replica != NULL && replica_room_is_awaited(replica);

            if (is_moved && replica != NULL) {
                copies.moves += !topic->is_lanes;
                copies.moved_bytes += (int64_t)replica_bytes(replica);
                copies.waiting_moves += waits && !topic->is_lanes;
                space_note_cause(&copies, state->brokers,
                                 topics_find_owner(&state->topics, topic), p);
            }
            copies.waiting_mirrored += waits && !is_moved;
        }
    }
    return copies;
}

/* The controller starts its own moves again after a cancellation, so these end
 * only with their cause. */
static const char *space_undo_text(const struct problems *problems,
                                   const struct space_copies *copies)
{
    struct arena *arena = problems->arena;

    if (copies->leaver >= 0) {
        return arena_printf(arena,
                            "keep broker %d and take its moves back with "
                            "`tidemark cluster join %d`",
                            copies->leaver, copies->leaver)
            .ptr;
    }
    if (copies->has_ordinary || !copies->has_growth) {
        return "take the moves back with `tidemark cluster balance --cancel`";
    }
    return arena_printf(arena,
                        "remove this broker with `tidemark cluster leave %d`",
                        controller_node_id(problems->options->controller))
        .ptr;
}

static void space_add(struct problems *problems, const char *cause,
                      struct str state, struct str remedy)
{
    struct problem problem = {
        .kind = PROBLEM_DISK,
        .cause = cause,
        .text = arena_printf(problems->arena, "the disk of broker %d %s",
                             controller_node_id(problems->options->controller),
                             state.ptr),
        .remedy = remedy,
        .is_fatal = problems->is_disk_full};

    problems_add(problems, &problem);
}

static void space_add_full(struct problems *problems, uint64_t left,
                           const struct space_copies *copies)
{
    const struct problems_options *options = problems->options;
    struct arena *arena = problems->arena;
    struct str text = STR_LIT("is full: it refuses records");
    struct str remedy = STR_LIT(
        "enlarge the volume or its quota, or " SPACE_DELETE_REMEDY "; never "
        "delete files in log/. Producers, transactions and pipelines then "
        "continue");
    struct store_backlog backlog =
        problems_store_backlog(options->controller, options->replicas);

    if (left != UINT64_MAX) {
        text = arena_printf(
            arena, "%s; \"%s\" has %s left, and the broker keeps %s free",
            text.ptr, options->data_folder,
            units_size_about(arena, (int64_t)left),
            units_size_about(arena, (int64_t)options->reserve_bytes));
    }
    if (copies->moved_bytes > 0) {
        text =
            arena_printf(arena, "%s; unfinished moves take %s there", text.ptr,
                         units_size_about(arena, copies->moved_bytes));
        remedy = arena_printf(arena, "%s; or %s",
                              space_undo_text(problems, copies), remedy.ptr);
    }
    if (backlog.bytes > 0) {
        text = arena_printf(arena,
                            "%s; %s there wait for their upload to the store",
                            text.ptr, units_size_about(arena, backlog.bytes));
    }
    if (backlog.held_topic != NULL) {
        remedy = arena_printf(arena,
                              "an open transaction holds back the uploads of "
                              "%s: find it with `tidemark transaction list`, "
                              "and end it or let it time out; or %s",
                              backlog.held_topic->name.ptr, remedy.ptr);
    }
    if (backlog.bytes > backlog.held_bytes) {
        remedy = arena_printf(arena,
                              "let the uploads continue: mend any problem of "
                              "the store, and remove remote.log.copy.disable; "
                              "or %s",
                              remedy.ptr);
    }
    space_add(problems, "full", text, remedy);
}

static void space_add_waiting(struct problems *problems, struct disk *disk,
                              const struct space_copies *copies)
{
    const char *folder = problems->options->data_folder;
    struct arena *arena = problems->arena;
    bool has_moves = copies->waiting_moves > 0;
    int64_t count =
        has_moves ? copies->waiting_moves : copies->waiting_mirrored;

    space_add(
        problems, "no_room",
        arena_printf(
            arena,
            "has no room for copies: %lld %s partition%s; \"%s\" has %s left, "
            "and copying leaves %s to producers",
            (long long)count, has_moves ? "moving" : "mirrored",
            count == 1 ? " waits" : "s wait", folder,
            units_size_about(arena, (int64_t)disk_free_bytes(disk, folder)),
            units_size_about(arena, volume_headroom(disk, folder))),
        arena_printf(arena,
                     "enlarge the volume, or " SPACE_DELETE_REMEDY
                     "%s; the copying then continues automatically%s%s",
                     has_moves ? "" : ", for mirrored topics at their source",
                     has_moves ? ". Or " : "",
                     has_moves ? space_undo_text(problems, copies) : ""));
}

/* A quota, or a batch that does not fit, refuses appends above the reserve. */
void problems_find_space(struct problems *problems)
{
    const struct problems_options *options = problems->options;
    struct disk *disk = loop_env(controller_loop(options->controller))->disk;
    uint64_t left = disk_free_bytes(disk, options->data_folder);
    bool lacks_inodes = volume_lacks_inodes(options->data_folder);
    struct space_copies copies = space_survey(options);

    problems->is_disk_full = left < options->reserve_bytes || lacks_inodes ||
                             problems->disk.is_refusing;
    if (lacks_inodes) {
        space_add(
            problems, "full",
            arena_printf(problems->arena,
                         "has no free inodes: it cannot create files in "
                         "\"%s\", so it refuses records that need a new one",
                         options->data_folder),
            STR_LIT("enlarge the volume, delete the files of other programs "
                    "there (`du --inodes` finds them), or use `tidemark topic "
                    "delete`; never delete files in log/"));
    } else if (problems->is_disk_full) {
        space_add_full(problems, left, &copies);
    } else if (copies.waiting_moves + copies.waiting_mirrored > 0) {
        space_add_waiting(problems, disk, &copies);
    }
}
