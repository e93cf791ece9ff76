/* lineup_core.c - see lineup_core.h. */
#include "metadata/model/lineup_core.h"

#include "base/mem.h"
#include "base/fingerprint.h"

static struct lineup_codec lineup_copy_codec(const struct lineup_codec *from,
                                             struct arena *arena)
{
    int32_t *epochs =
        arena_array(arena, (size_t)from->first_epochs_count, sizeof(*epochs));

    for (int32_t i = 0; i < from->first_epochs_count; i++) {
        epochs[i] = from->first_epochs[i];
    }
    return (struct lineup_codec){
        .attachment = attachment_copy(&from->attachment, arena),
        .first_epochs = epochs,
        .first_epochs_count = from->first_epochs_count};
}

static uint64_t lineup_fingerprint(const struct lineup *lineup)
{
    const struct attachment *a;
    uint64_t h = 0;

    fingerprint_text(&h, lineup->topic);
    fingerprint_int(&h, (int64_t)lineup->index);
    fingerprint_int(&h, lineup->has_dead_letters);
    fingerprint_int(&h, lineup->dead_letter_retention_ms);
    for (int32_t i = 0; (a = lineup_at(lineup, i)) != NULL; i++) {
        h = attachment_fingerprint(h, a);
        fingerprint_int(&h, a->stage);
        fingerprint_text(&h, a->pattern);
        fingerprint_int(&h, a->on_fetch_error);
        fingerprint_int(&h, a->flags);
        if (a->stage == ATTACHMENT_ROUTER) {
            fingerprint_text(&h, a->queue);
        }
        if (a->declared_at_ms != 0) {
            fingerprint_int(&h, a->declared_at_ms);
        }
    }
    for (int32_t i = 0; i < lineup->codecs_count; i++) {
        fingerprint_ids(&h, lineup->codecs[i].first_epochs,
                        lineup->codecs[i].first_epochs_count);
    }
    if (lineup_is_pipeline(lineup)) {
        fingerprint_text(&h, lineup->pipeline);
    }
    return h;
}

struct lineup *lineup_new(const struct lineup *from)
{
    struct lineup *lineup = MEM_NEW(struct lineup);
    struct arena *arena = &lineup->arena;
    struct attachment *items =
        arena_array(arena, (size_t)from->count, sizeof(*items));
    struct lineup_codec *codecs =
        arena_array(arena, (size_t)from->codecs_count, sizeof(*codecs));

    for (int32_t i = 0; i < from->count; i++) {
        items[i] = attachment_copy(&from->items[i], arena);
        lineup->flags |= items[i].flags;
        lineup->has_queues |= items[i].stage == ATTACHMENT_ROUTER;
    }
    for (int32_t i = 0; i < from->codecs_count; i++) {
        codecs[i] = lineup_copy_codec(&from->codecs[i], arena);
    }
    atomic_init(&lineup->refs, 1);
    lineup->topic = arena_str(arena, from->topic);
    lineup->index = from->index;
    lineup->pipeline = arena_str(arena, from->pipeline);
    lineup->items = items;
    lineup->count = from->count;
    lineup->has_dead_letters = from->has_dead_letters;
    lineup->dead_letter_retention_ms = from->dead_letter_retention_ms;
    lineup->codecs = codecs;
    lineup->codecs_count = from->codecs_count;
    lineup->fingerprint = lineup_fingerprint(lineup);
    return lineup;
}

struct lineup *lineup_ref(struct lineup *lineup)
{
    if (lineup != NULL) {
        atomic_fetch_add_explicit(&lineup->refs, 1, memory_order_relaxed);
    }
    return lineup;
}

void lineup_unref(struct lineup *lineup)
{
    if (lineup != NULL && atomic_fetch_sub_explicit(
                              &lineup->refs, 1, memory_order_acq_rel) == 1) {
        arena_reset(&lineup->arena);
        mem_free(lineup);
    }
}

int32_t lineup_find_codec(const struct lineup *lineup, int32_t partition,
                          int32_t leader_epoch)
{
    for (int32_t i = lineup_codecs_count(lineup) - 1; i >= 0; i--) {
        const struct lineup_codec *codec = &lineup->codecs[i];

        if (partition >= codec->first_epochs_count ||
            leader_epoch >= codec->first_epochs[partition]) {
            return str_is_null(codec->attachment.plugin) ? -1 : i;
        }
    }
    return -1;
}

int32_t lineup_find_group(const struct lineup *lineup,
                          enum attachment_stage stage, struct str group_id)
{
    int32_t best = -1;

    for (int32_t i = 0; i < lineup_count(lineup); i++) {
        struct str pattern = lineup->items[i].pattern;

        if (lineup->items[i].stage != stage) {
            continue;
        }
        if (str_eq(pattern, group_id)) {
            return i;
        }
        if (attachment_matches(pattern, group_id) &&
            (best < 0 || pattern.len > lineup->items[best].pattern.len)) {
            best = i;
        }
    }
    return best;
}

int32_t lineup_find_assignor(const struct lineup *lineup, struct str group_id)
{
    int32_t best = lineup_find_group(lineup, ATTACHMENT_ASSIGNOR, group_id);

    return best < 0 || str_is_null(lineup->items[best].plugin) ? -1 : best;
}

const struct attachment *lineup_at(const struct lineup *lineup, int32_t place)
{
    if (place >= lineup_count(lineup) + lineup_codecs_count(lineup)) {
        return NULL;
    }
    return place < lineup->count
               ? &lineup->items[place]
               : &lineup->codecs[place - lineup->count].attachment;
}

bool lineup_uses(const struct lineup *lineup, struct str plugin,
                 int32_t generation)
{
    const struct attachment *a;

    for (int32_t i = 0; (a = lineup_at(lineup, i)) != NULL; i++) {
        if (a->generation == generation && str_eq(a->plugin, plugin)) {
            return true;
        }
    }
    return false;
}

struct str lineup_text(const struct lineup *lineup, struct arena *arena)
{
    struct str text = STR_LIT("");

    for (int32_t i = 0; i < lineup_count(lineup); i++) {
        text =
            arena_printf(arena, "%.*s%s%.*s", STR_ARG(text), i == 0 ? "" : ",",
                         STR_ARG(lineup->items[i].plugin));
    }
    return text;
}

bool lineup_sets_retention(const struct lineup *lineup, struct str value)
{
    int64_t ms;

    return lineup != NULL && str_to_i64(value, &ms) &&
           ms == lineup->dead_letter_retention_ms;
}
