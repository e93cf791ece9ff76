/* barrier_core.c - see barrier_core.h. */
#include "metadata/model/barrier_core.h"

#include "base/escape.h"
#include "base/fingerprint.h"
#include "base/mem.h"
#include "metadata/model/pipeline_core.h"

#include <inttypes.h>
#include <stdio.h>

enum { BARRIER_GROUPS_SHOWN = 5 };

static const char *const barrier_phases[] = {
    [BARRIER_REHEARSE] = "rehearse",  [BARRIER_PAUSE] = "pause",
    [BARRIER_SWITCH] = "switch",      [BARRIER_DRAIN] = "drain",
    [BARRIER_DONE] = "done",          [BARRIER_EXPIRED] = "expired",
    [BARRIER_CANCELLED] = "cancelled"};

static struct barrier_ends barrier_copy_ends(struct barrier_ends ends,
                                             struct arena *arena)
{
    int64_t *items = arena_array(arena, (size_t)ends.count, sizeof(*items));

    for (int32_t i = 0; i < ends.count; i++) {
        items[i] = ends.items[i];
    }
    return (struct barrier_ends){items, ends.count};
}

static struct barrier_groups barrier_copy_groups(struct barrier_groups groups,
                                                 struct arena *arena)
{
    struct str *items =
        arena_array(arena, (size_t)groups.count, sizeof(*items));

    for (int32_t i = 0; i < groups.count; i++) {
        items[i] = arena_str(arena, groups.items[i]);
    }
    return (struct barrier_groups){items, groups.count};
}

struct order_barrier *barrier_new(const struct order_barrier *from)
{
    struct order_barrier *barrier = MEM_NEW(struct order_barrier);
    struct arena *arena = &barrier->arena;

    atomic_init(&barrier->refs, 1);
    barrier->phase = from->phase;
    barrier->change = from->change;
    barrier->index = from->index;
    barrier->since_ms = from->since_ms;
    barrier->wait_ms = from->wait_ms;
    barrier->tries = from->tries;
    barrier->epochs = from->epochs;
    barrier->first_ends = barrier_copy_ends(from->first_ends, arena);
    barrier->ends = barrier_copy_ends(from->ends, arena);
    barrier->ignored = barrier_copy_groups(from->ignored, arena);
    barrier->awaited = barrier_copy_groups(from->awaited, arena);
    barrier->problem = arena_str(arena, from->problem);
    return barrier;
}

struct order_barrier *barrier_ref(struct order_barrier *barrier)
{
    if (barrier != NULL) {
        atomic_fetch_add_explicit(&barrier->refs, 1, memory_order_relaxed);
    }
    return barrier;
}

void barrier_unref(struct order_barrier *barrier)
{
    if (barrier != NULL && atomic_fetch_sub_explicit(
                               &barrier->refs, 1, memory_order_acq_rel) == 1) {
        arena_reset(&barrier->arena);
        mem_free(barrier);
    }
}

bool barrier_may_enter(const struct order_barrier *barrier,
                       enum barrier_phase phase, int64_t epochs)
{
    enum barrier_phase now = barrier->phase;

    if (phase == now) {
        return !barrier_is_over(barrier);
    }
    switch (phase) {
    case BARRIER_REHEARSE:
    case BARRIER_CANCELLED:
        return now < BARRIER_DRAIN;
    case BARRIER_PAUSE:
        return now == BARRIER_REHEARSE;
    case BARRIER_SWITCH:
        return now == BARRIER_PAUSE && epochs == barrier->epochs;
    case BARRIER_DRAIN:
        return now == BARRIER_SWITCH && epochs == barrier->epochs;
    case BARRIER_DONE:
    case BARRIER_EXPIRED:
        return now == BARRIER_DRAIN;
    }
    return false;
}

struct order_barrier barrier_enter(const struct order_barrier *barrier,
                                   enum barrier_phase phase, int64_t epochs,
                                   int64_t index)
{
    bool pauses = phase == BARRIER_PAUSE && barrier->phase != BARRIER_PAUSE;

    return (struct order_barrier){
        .phase = phase,
        .change = barrier->change,
        .index = phase == barrier->phase ? barrier->index : index,
        .since_ms = barrier->since_ms,
        .wait_ms = barrier->wait_ms,
        .tries = barrier->tries + pauses,
        .epochs = pauses ? epochs : barrier->epochs,
        .first_ends = barrier->first_ends,
        .ends = barrier->ends,
        .ignored = barrier->ignored};
}

bool barrier_ignores(const struct order_barrier *barrier, struct str group_id)
{
    struct str pipeline = pipeline_of_group(group_id);

    for (int32_t i = 0; i < barrier->ignored.count; i++) {
        if (attachment_matches(barrier->ignored.items[i], group_id) ||
            (!str_is_null(pipeline) &&
             str_eq(barrier->ignored.items[i], pipeline))) {
            return true;
        }
    }
    return false;
}

const char *barrier_phase_name(enum barrier_phase phase)
{
    return barrier_phases[phase];
}

bool barrier_phase_find(struct str name, enum barrier_phase *out)
{
    for (size_t i = 0; i < ARRAY_COUNT(barrier_phases); i++) {
        if (str_eq(name, str_of(barrier_phases[i]))) {
            *out = (enum barrier_phase)i;
            return true;
        }
    }
    return false;
}

struct str barrier_ends_text(struct barrier_ends ends, struct arena *arena)
{
    enum { NUMBER_BYTES = 21 }; /* with its sign and a comma */
    size_t room = (size_t)ends.count * NUMBER_BYTES + sizeof("[]");
    char *text = arena_raw(arena, room);
    size_t used = 1;

    text[0] = '[';
    for (int32_t i = 0; i < ends.count; i++) {
        used += (size_t)snprintf(text + used, room - used, "%s%" PRId64,
                                 i == 0 ? "" : ",", ends.items[i]);
    }
    text[used++] = ']';
    text[used] = '\0';
    return str_sub(text, used);
}

struct str barrier_groups_text(struct barrier_groups groups,
                               struct arena *arena)
{
    int32_t shown = MIN(groups.count, (int32_t)BARRIER_GROUPS_SHOWN);
    struct str text = STR_LIT("");

    for (int32_t i = 0; i < shown; i++) {
        struct str pipeline = pipeline_of_group(groups.items[i]);
        bool is_group = str_is_null(pipeline);
        struct str name =
            escape_text(arena, is_group ? groups.items[i] : pipeline);

        text =
            arena_printf(arena, "%s%s%s \"%.*s\"", text.ptr, i == 0 ? "" : ", ",
                         is_group ? "group" : "pipeline", STR_ARG(name));
    }
    return shown == groups.count
               ? text
               : arena_printf(arena, "%s and %d more", text.ptr,
                              (int)(groups.count - shown));
}

struct str barrier_describe(const struct order_barrier *barrier,
                            struct arena *arena)
{
    static const struct {
        const char *text;
        const char *before_readers;
    } phases[] = {
        [BARRIER_REHEARSE] = {"step 1 of 4, rehearse", "; waits for "},
        [BARRIER_PAUSE] = {"step 2 of 4, pause", "; waits for "},
        [BARRIER_SWITCH] = {"step 3 of 4, switch", "; waits for "},
        [BARRIER_DRAIN] = {"step 4 of 4, drain", "; consumers wait for "},
        [BARRIER_DONE] = {"done: the awaited readers have passed the barrier",
                          ""},
        [BARRIER_EXPIRED] = {"made, but the barrier was removed early",
                             "; keys may be out of order for "},
        [BARRIER_CANCELLED] = {"cancelled", "; it waited for "}};
    struct str problem = escape_text(arena, barrier->problem);

    return arena_printf(
        arena, "%s%s%s%s%.*s", phases[barrier->phase].text,
        barrier->awaited.count > 0 ? phases[barrier->phase].before_readers : "",
        barrier_groups_text(barrier->awaited, arena).ptr,
        problem.len > 0 ? "; " : "", STR_ARG(problem));
}

static void barrier_mix_ends(uint64_t *h, struct barrier_ends ends)
{
    fingerprint_int(h, ends.count);
    for (int32_t i = 0; i < ends.count; i++) {
        fingerprint_int(h, ends.items[i]);
    }
}

static void barrier_mix_groups(uint64_t *h, struct barrier_groups groups)
{
    fingerprint_int(h, groups.count);
    for (int32_t i = 0; i < groups.count; i++) {
        fingerprint_text(h, groups.items[i]);
    }
}

uint64_t barrier_fingerprint(const struct order_barrier *barrier)
{
    uint64_t h = 0;

    fingerprint_int(&h, barrier->phase);
    fingerprint_int(&h, barrier->change);
    fingerprint_int(&h, barrier->index);
    fingerprint_int(&h, barrier->since_ms);
    fingerprint_int(&h, barrier->wait_ms);
    fingerprint_int(&h, barrier->tries);
    fingerprint_int(&h, barrier->epochs);
    barrier_mix_ends(&h, barrier->first_ends);
    barrier_mix_ends(&h, barrier->ends);
    barrier_mix_groups(&h, barrier->ignored);
    barrier_mix_groups(&h, barrier->awaited);
    fingerprint_text(&h, barrier->problem);
    return h;
}
