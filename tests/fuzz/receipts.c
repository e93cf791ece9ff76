/* receipts.c - fuzzes entries of a lane's journal, and a lane that reads them.
 *
 * The input is entries one after the other, each with two bytes of length in
 * front. What decodes explains itself and encodes again; a lane takes all of
 * them, in any order, and holds together. */
#include "base/bytes.h"
#include "base/must.h"
#include "plugin/route/lane_core.h"
#include "plugin/route/memo_core.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes);

/* Numbers may have more bytes than they need: from the second time on the bytes
 * stay. */
static void same_again(struct str bytes)
{
    struct arena arena = {0};
    struct receipt_entry entry;
    struct str once;
    struct str again;

    if (receipt_decode(bytes, &arena, &entry, NULL) == ERR_NONE) {
        must(receipt_explain(&entry, &arena).len > 0);
        must(receipt_encode(&entry, &arena, &once) == ERR_NONE);
        must(receipt_decode(once, &arena, &entry, NULL) == ERR_NONE);
        must(receipt_encode(&entry, &arena, &again) == ERR_NONE);
        must(str_eq(once, again));
    }
    arena_reset(&arena);
}

/* Every dead letter gets a reason from a memo that decodes. */
static void read_as_memo(struct str bytes)
{
    int32_t homes[] = {CUT_DEAD_LETTER, 0, CUT_DEAD_LETTER};
    const struct cut_plan plan = {.homes = homes, .count = 3};
    struct arena arena = {0};
    struct memo memo;

    if (memo_decode(bytes, &plan, &arena, &memo) == ERR_NONE) {
        must(!str_is_null(memo.causes[2].reason));
    }
    arena_reset(&arena);
}

/* Clients with an odd id are in their first transaction. */
static int64_t open_serial(const void *arg, int64_t producer_id)
{
    (void)arg;
    return producer_id % 2;
}

static void close_gates(struct lane *lane)
{
    struct lane_effects effects = {0};

    for (int64_t id = 1; id < 16; id += 2) {
        lane_gate_closed(lane, id, 1, 0, &effects);
    }
    must(effects.count == 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes)
{
    struct lane_options options = LANE_OPTIONS;
    struct lane *lane = lane_open(&options);

    lane_seed_gates(lane, &(struct lane_gates){.open_serial = open_serial});
    while (bytes >= 2) {
        size_t len = MIN((size_t)bytes_get_u16(data), bytes - 2);
        struct str entry = str_sub(data + 2, len);

        same_again(entry);
        read_as_memo(entry);
        (void)!lane_seed_journal(lane, entry, NULL);
        data += 2 + len;
        bytes -= 2 + len;
    }
    lane_seeded(lane, 1);
    lane_check(lane);
    close_gates(lane);
    lane_check(lane);
    lane_close(lane);
    return 0;
}
