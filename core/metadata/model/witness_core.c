/* witness_core.c - a ring of own digests, and the brokers that differ. */
#include "metadata/model/witness_core.h"

void witness_note(struct witness *witness, uint64_t index, int64_t digest)
{
    witness->own[index % WITNESS_INDEXES] =
        (struct witness_digest){.index = index, .digest = digest};
}

/* Removes the broker and returns its difference; 0: it had none. */
static uint64_t witness_remove(struct witness *witness, int32_t broker_id)
{
    for (int32_t i = 0; i < witness->dissenters_count; i++) {
        struct witness_dissenter found = witness->dissenters[i];

        if (found.broker_id == broker_id) {
            witness->dissenters[i] =
                witness->dissenters[--witness->dissenters_count];
            return found.difference;
        }
    }
    return 0;
}

void witness_forget(struct witness *witness, int32_t broker_id)
{
    (void)witness_remove(witness, broker_id);
}

int32_t witness_compare(struct witness *witness,
                        const struct command_envelope *envelope)
{
    uint64_t index = (uint64_t)envelope->index;
    const struct witness_digest *own = &witness->own[index % WITNESS_INDEXES];
    uint64_t difference = (uint64_t)envelope->digest - (uint64_t)own->digest;
    uint64_t before;
    int32_t count = 0;

    if (index == 0 || own->index != index) {
        return 0;
    }
    before = witness_remove(witness, envelope->broker_id);
    if (difference == 0 || witness->dissenters_count == WITNESS_DISSENTERS) {
        return 0;
    }
    if (difference != before) {
        witness->disputes++;
        witness->disputed_by = envelope->broker_id;
    }
    witness->dissenters[witness->dissenters_count++] =
        (struct witness_dissenter){envelope->broker_id, difference};
    for (int32_t i = 0; i < witness->dissenters_count; i++) {
        count += witness->dissenters[i].difference == difference;
    }
    return count;
}
