/* lane_checks.h - compares the clients' delivery reports with the logs. */
#ifndef SIM_LANE_CHECKS_H
#define SIM_LANE_CHECKS_H

#include "sim/lane_model.h"

static int copies_of(const struct place *place)
{
    int copies = 0;

    for (int home = 0; home < HOMES; home++) {
        copies += place->written[home];
    }
    return copies;
}

static bool must_be_single(const struct batch *batch)
{
    return batch->numbers.id >= 0 && !w.has_lost &&
           !(batch->may_double &&
             (batch->is_asked_twice || batch->may_be_unknown));
}

/* Remembers the home that the plugin gave each record. */
static void note_decision(struct batch *batch, const int *homes)
{
    int decision = 0;

    for (int32_t i = batch->count - 1; i >= 0; i--) {
        decision = decision * (HOMES + 1) + homes[i];
    }
    batch->decisions[decision / 8] |= (uint8_t)(1 << decision % 8);
}

static bool is_stored_as(const struct batch *batch, int decision)
{
    for (int32_t i = 0; i < batch->count; i++, decision /= HOMES + 1) {
        const struct place *place = &batch->places[i];
        int home = decision % (HOMES + 1);

        if (home != DROPPED && place->committed[home] > 0) {
            continue;
        }
        if ((home != DROPPED && !w.logs[home].is_deleted) ||
            (must_be_single(batch) &&
             copies_of(place) > (home != DROPPED ? place->written[home] : 0))) {
            return false;
        }
    }
    return true;
}

/* Whether all records are committed where one decision of the plugin says. */
static bool is_stored(const struct batch *batch)
{
    for (int decision = 0; decision < DECISIONS; decision++) {
        if (batch->decisions[decision / 8] == 0) {
            decision += 7;
        } else if (batch->decisions[decision / 8] >> decision % 8 & 1 &&
                   is_stored_as(batch, decision)) {
            return true;
        }
    }
    return false;
}

static void check_delivered(const struct batch *batch)
{
    if (!w.has_lost && !batch->may_be_lost && !is_stored(batch)) {
        wrong("%s is reported as delivered and is not stored", text_of(batch));
    }
}

/* Runs after each append. */
static void check_copies(const struct batch *batch)
{
    for (int32_t i = 0; i < batch->count && must_be_single(batch); i++) {
        int copies = copies_of(&batch->places[i]);

        if (copies > 1) {
            wrong("record %d of %s is stored twice", i, text_of(batch));
        }
        if (copies > 0 && batch->is_refused) {
            wrong("%s is reported as rejected and is stored", text_of(batch));
        }
    }
}

/* Only a wholly stored batch may be new to the lane in another epoch. */
static void check_asked(struct batch *batch, struct numbers numbers)
{
    bool is_single = must_be_single(batch);
    bool has_copies = false;

    for (int32_t i = 0; i < batch->count; i++) {
        has_copies |= copies_of(&batch->places[i]) > 0;
    }
    batch->is_asked_twice |= batch->asked.id != 0 &&
                             !is_same_epoch(batch->asked, numbers) &&
                             has_copies;
    batch->asked = numbers;
    if (has_copies && must_be_single(batch)) {
        wrong("the plugin is asked about %s, which is stored", text_of(batch));
    }
    if (has_copies && is_single && !is_stored(batch)) {
        wrong("the plugin is asked about %s, which is half stored",
              text_of(batch));
    }
}

/* Delivered batches of a stream are in order, and so are those of one epoch. */
static void check_order(int home)
{
    const struct part_log *log = &w.logs[home];
    const struct entry *last[STREAMS] = {0};
    const struct batch *last_delivered[STREAMS] = {0};

    for (int64_t i = 0; i < log->end && !w.has_lost; i++) {
        const struct entry *entry = &log->entries[i];
        const struct batch *batch = entry->batch;
        int k = stream_index(batch->stream);
        const struct batch *before = NULL;

        if (entry->client.id < 0 || batch->may_be_lost) {
            continue;
        }
        if (last[k] != NULL && is_same_epoch(last[k]->client, entry->client)) {
            before = last[k]->batch;
        }
        if (batch->fate == DELIVERED && !batch->may_double) {
            if (last_delivered[k] != NULL && last_delivered[k] > batch) {
                before = last_delivered[k];
            }
            last_delivered[k] = batch;
        }
        if (before != NULL && before >= batch) {
            wrong("log %d has %s behind %s", home, text_of(batch),
                  text_of(before));
        }
        last[k] = entry;
    }
}

static void check_all(void)
{
    for (int i = 0; i < STREAMS; i++) {
        for (int k = 0; k < w.streams[i].made; k++) {
            if (w.streams[i].batches[k].fate == DELIVERED) {
                check_delivered(&w.streams[i].batches[k]);
            }
        }
    }
    for (int home = 0; home < HOMES; home++) {
        check_order(home);
    }
}

#endif
