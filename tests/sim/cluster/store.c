/* store.c - the volume that all machines mount at STORE, and its faults. */
#include "cluster/tier/owner_core.h"
#include "sim/cluster/world.h"

#define OWNER_PATH STORE "/" OWNER_NAME

enum { FAILING_PERCENT = 10, SLOW_MS = 100, LATE_MS = 12000, LATE_PERCENT = 2 };

static struct simdisk *volume;
static struct simdisk *bare; /* the mount point itself */
static enum store_fault faults[MACHINES_MAX];
static int64_t claimed_ms = INT64_MAX;

/* No broker can notice that the volume goes and returns between two reads of
 * `owner`. So a thread that has missed it gets it back only after such a read.
 */
static _Thread_local bool has_missed_volume;

static struct simdisk *store_reach(struct machine *machine, const char *path)
{
    enum store_fault fault = faults[machine->id];
    bool is_away;

    if (strncmp(path, STORE, strlen(STORE)) != 0) {
        return machine->disk;
    }
    if (fault == STORE_FAILING && chance(FAILING_PERCENT)) {
        return NULL;
    }
    if (fault == STORE_SLOW) {
        sleep_ms(random_below(chance(LATE_PERCENT) ? LATE_MS : SLOW_MS));
    }
    is_away = faults[machine->id] == STORE_AWAY || has_missed_volume ||
              (fault == STORE_FLAPPING && chance(FAILING_PERCENT));
    if (strcmp(path, STORE) != 0) {
        has_missed_volume = is_away && strcmp(path, OWNER_PATH) != 0;
    }
    return is_away ? bare : volume;
}

void store_mount(void)
{
    volume = simdisk_open();
    bare = simdisk_open();
    must(!disk_make_folder(simdisk_disk(volume), STORE, NULL));
    must(!disk_make_folder(simdisk_disk(bare), STORE, NULL));
    sys.reach = store_reach;
}

struct disk *store_disk(void)
{
    return simdisk_disk(volume);
}

void store_set_fault(const struct node *node, enum store_fault fault)
{
    static const char *const names[] = {"well", "away", "flapping", "failing",
                                        "slow"};

    /* The first `owner` would be written to the mount point. */
    if (faults[node->id] != fault && disk_exists(store_disk(), OWNER_PATH)) {
        say("FAULT: the store is %s for broker %d", names[fault], node->id);
        faults[node->id] = fault;
    }
}

void store_set_claimed(bool is_claimed)
{
    static char own_letter;
    struct arena arena = {0};
    struct owner owner;
    char text[OWNER_BYTES];
    struct str encoded;

    if (is_claimed != (claimed_ms != INT64_MAX) &&
        owner_decode(folder_read(store_disk(), OWNER_PATH, &arena), &owner)) {
        say("FAULT: the store is %s", is_claimed ? "claimed" : "given back");
        own_letter = is_claimed ? owner.cluster_id[0] : own_letter;
        owner.cluster_id[0] = !is_claimed         ? own_letter
                              : own_letter == 'A' ? 'B'
                                                  : 'A';
        encoded = owner_encode(&owner, text);
        must(!disk_replace(store_disk(), OWNER_PATH, encoded.ptr, encoded.len,
                           NULL));
        claimed_ms = is_claimed ? now_ms() : INT64_MAX;
    }
    arena_reset(&arena);
}

int64_t store_claimed_ms(void)
{
    return claimed_ms;
}
