/* repair_core.c - see repair_core.h. */
#include "cluster/repair/repair_core.h"

/* Brokers that start together need a moment to open their logs. */
enum { REPAIR_QUIET_MS = 800 };

static bool repair_core_knows(const struct repair_core *core,
                              const struct log_damage *range)
{
    struct log_damage known;

    return damage_find(&core->known, range->from, range->to, &known) &&
           known.from <= range->from && known.to >= range->to;
}

static uint32_t repair_core_count_new(const struct repair_core *core,
                                      const struct damage_list *damage)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < damage->count; i++) {
        count += !repair_core_knows(core, &damage->ranges[i]);
    }
    return count;
}

static void repair_core_begin_phase(struct repair_core *core)
{
    core->source = 0;
    core->cursor = 0;
}

static void repair_core_begin(struct repair_core *core,
                              const struct damage_list *damage)
{
    uint32_t count = repair_core_count_new(core, damage);

    if (count > 0) {
        core->found_count += count;
        core->verdict = (struct repair_verdict){0};
        core->logged = core->verdict;
        repair_core_wake(core);
    }
    damage_copy(&core->known, damage);
    core->outcome = (struct repair_verdict){.state = REPAIR_LOST};
    core->needs_last_resort = false;
    core->phase = ROUND_FETCH;
    repair_core_begin_phase(core);
}

/* The source with the lowest id from core->source on; NULL: none. Going by ids
 * skips no replica when a move changes their list. */
static const struct repair_source *
repair_core_find_source(const struct repair_core *core,
                        const struct repair_view *view)
{
    const struct repair_source *found = NULL;

    for (int32_t i = 0; i < view->sources_count; i++) {
        const struct repair_source *source = &view->sources[i];

        if (source->broker >= core->source &&
            (found == NULL || source->broker < found->broker)) {
            found = source;
        }
    }
    return found;
}

static void repair_core_wait_for_source(struct repair_core *core, enum err err)
{
    if (core->outcome.state == REPAIR_LOST) {
        core->outcome = (struct repair_verdict){.state = REPAIR_WAITING,
                                                .broker = (int32_t)core->source,
                                                .err = err};
    }
    if (err != ERR_CORRUPT) { /* that error concerns only one range */
        core->cursor = INT64_MAX;
    }
}

/* False: all sources were asked. */
static bool repair_core_fetch(struct repair_core *core,
                              const struct repair_view *view,
                              struct repair_step *step)
{
    const struct repair_source *source;
    struct log_damage range;

    while ((source = repair_core_find_source(core, view)) != NULL) {
        if (source->broker != core->source) {
            core->source = source->broker;
            core->cursor = 0;
        }
        if (!source->can_answer) {
            repair_core_wait_for_source(core, ERR_NONE);
        }
        if (core->cursor < INT64_MAX &&
            damage_find(view->damage, core->cursor, INT64_MAX, &range)) {
            *step = (struct repair_step){.kind = REPAIR_FETCH,
                                         .source = source->broker,
                                         .from = MAX(range.from, core->cursor),
                                         .to = range.to,
                                         .is_last_resort =
                                             core->phase == ROUND_LAST_RESORT};
            core->cursor = range.to;
            return true;
        }
        core->source++;
        core->cursor = 0;
    }
    return false;
}

/* Whether the round need not wait for any other source. */
static bool repair_core_is_final(const struct repair_core *core)
{
    return core->outcome.state == REPAIR_LOST ||
           (core->outcome.state == REPAIR_WAITING && core->consent.is_forced);
}

/* False: no damaged offset of the consent is left. */
static bool repair_core_give_up(struct repair_core *core,
                                const struct repair_view *view,
                                struct repair_step *step)
{
    int64_t from = MAX(core->cursor, core->consent.from);
    struct log_damage range;
    bool is_oldest;

    if (!repair_core_is_final(core) || from >= core->consent.to ||
        !damage_find(view->damage, from, core->consent.to, &range) ||
        !repair_core_knows(core, &range)) {
        return false;
    }
    /* A repair may have brought back the front of the oldest range. */
    is_oldest = (range.cause == LOG_DAMAGE_OLDEST ||
                 range.cause == LOG_DAMAGE_SKIPPED) &&
                range.from >= from && range.from <= view->start;
    *step = (struct repair_step){.kind = is_oldest ? REPAIR_TRIM : REPAIR_SKIP,
                                 .from = MAX(range.from, from),
                                 .to = MIN(range.to, core->consent.to)};
    core->cursor = range.to;
    return true;
}

static bool repair_core_must_log(struct repair_core *core)
{
    const struct repair_verdict *verdict = &core->verdict;

    if (verdict->state == REPAIR_UNDER_WAY ||
        (verdict->state == REPAIR_WAITING &&
         core->pause_ms < REPAIR_QUIET_MS) ||
        (verdict->state == core->logged.state &&
         verdict->broker == core->logged.broker)) {
        return false;
    }
    core->logged = *verdict;
    return true;
}

static struct repair_step repair_core_pause(struct repair_core *core,
                                            const struct repair_view *view)
{
    struct repair_step step = {.kind = REPAIR_PAUSE};

    core->phase = ROUND_NONE;
    core->consent = (struct repair_consent){0};
    if (view->damage->count == 0 ||
        repair_core_count_new(core, view->damage) > 0) {
        return step;
    }
    if (core->outcome.state != REPAIR_UNDER_WAY) {
        core->verdict = core->outcome;
    }
    core->pause_ms = MAX(2 * core->pause_ms, (int64_t)REPAIR_PAUSE_MS_MIN);
    core->pause_ms = MIN(core->pause_ms, (int64_t)REPAIR_PAUSE_MS_MAX);
    step.pause_ms =
        view->sources_count == 0 && core->verdict.state == REPAIR_LOST
            ? -1
            : core->pause_ms;
    step.must_log = repair_core_must_log(core);
    return step;
}

struct repair_step repair_core_next(struct repair_core *core,
                                    const struct repair_view *view)
{
    struct repair_step step;

    if (core->phase == ROUND_NONE) {
        repair_core_begin(core, view->damage);
    }
    while (core->phase != ROUND_ACCEPT) {
        if (repair_core_fetch(core, view, &step)) {
            return step;
        }
        core->phase = core->phase == ROUND_FETCH && core->needs_last_resort &&
                              repair_core_is_final(core)
                          ? ROUND_LAST_RESORT
                          : ROUND_ACCEPT;
        repair_core_begin_phase(core);
    }
    return repair_core_give_up(core, view, &step)
               ? step
               : repair_core_pause(core, view);
}

void repair_core_end_step(struct repair_core *core, enum err err,
                          bool is_of_source)
{
    bool has_changed = err == ERR_BUSY || err == ERR_CANCELLED ||
                       err == ERR_CLOSED || err == ERR_OFFSET_OUT_OF_RANGE;

    if (!err) {
        return;
    }
    if (is_of_source || (err == ERR_CORRUPT && core->phase != ROUND_ACCEPT)) {
        repair_core_wait_for_source(core, err);
    } else if (err == ERR_DAMAGED && core->phase == ROUND_FETCH) {
        core->needs_last_resort = true;
    } else {
        /* A log that was cut or compacted meanwhile gives no verdict. */
        core->outcome = (struct repair_verdict){
            .state = has_changed ? REPAIR_UNDER_WAY : REPAIR_BLOCKED,
            .err = err};
        core->phase = ROUND_ACCEPT;
    }
}

void repair_core_fini(struct repair_core *core)
{
    damage_fini(&core->known);
}

void repair_core_wake(struct repair_core *core)
{
    core->pause_ms = 0;
}

void repair_core_accept(struct repair_core *core, struct repair_consent consent)
{
    core->consent = consent;
    core->phase = ROUND_NONE;
}

struct repair_verdict repair_core_verdict(const struct repair_core *core,
                                          const struct log_damage *range)
{
    return repair_core_knows(core, range) ? core->verdict
                                          : (struct repair_verdict){0};
}

enum err repair_core_shared_end(struct repair_history damaged,
                                struct repair_history source, int64_t committed,
                                int64_t from, int64_t *out)
{
    int32_t epoch =
        MIN(epochs_last(damaged.epochs), epochs_last(source.epochs));
    int64_t damaged_end;

    if (epochs_of(damaged.epochs, from) < 0 ||
        epochs_of(source.epochs, from) < 0) {
        *out = committed;
        return from >= committed && from < source.end ? ERR_OFFSET_NOT_AVAILABLE
                                                      : ERR_NONE;
    }
    for (;;) { /* each pass lowers the epoch */
        int32_t in_damaged;
        int64_t source_end;

        epochs_end(damaged.epochs, epoch, damaged.end, &in_damaged,
                   &damaged_end);
        epochs_end(source.epochs, in_damaged, source.end, &epoch, &source_end);
        if (epoch == in_damaged) {
            *out = MIN(damaged_end, source_end);
            break;
        }
    }
    if (from >= *out && from < committed) {
        return ERR_CORRUPT;
    }
    if (from >= *out) { /* a fork, unless the guess has missed an epoch */
        return from < MIN(damaged.guessed_end, source.end)
                   ? ERR_OFFSET_NOT_AVAILABLE
                   : ERR_NONE;
    }
    if (damaged_end <= damaged.guessed_end) {
        *out = MIN(*out, committed);
    }
    return from < *out ? ERR_NONE : ERR_OFFSET_NOT_AVAILABLE;
}
