/* tier_damage.c - the stored objects that this broker has found damaged. */
#include "cluster/tier/tier_private.h"

#include "base/mem.h"

enum { TIER_FINDINGS_MAX = 1000 };

struct tier_finding {
    struct tier_damage damage;
    int64_t part; /* the last one that was bad */
};

static bool tier_is_same_object(const struct tier_object *a,
                                const struct tier_object *b)
{
    return a != NULL && a->index == b->index && a->random == b->random;
}

static struct tier_finding *tier_find_damage(const struct tier *tier,
                                             const struct tier_object *object)
{
    for (uint32_t i = 0; i < tier->findings_count; i++) {
        if (tier_is_same_object(tier->findings[i].damage.object, object)) {
            return &tier->findings[i];
        }
    }
    return NULL;
}

static void tier_drop_damage(struct tier *tier, struct tier_finding *finding)
{
    sorted_list_item_unref(finding->damage.object);
    *finding = tier->findings[--tier->findings_count];
}

static bool tier_is_stored(const struct tier *tier,
                           const struct tier_object *object)
{
    const struct topic *topic =
        topics_find_id(&tier_state(tier)->topics, object->topic_id);
    const struct tier_object *now =
        topic == NULL
            ? NULL
            : tier_partition_find(topic->partitions[object->partition].tier,
                                  object->end_offset - 1);

    return tier_is_same_object(now, object) && now->state == TIER_STORED;
}

static void tier_prune_damage(struct tier *tier)
{
    for (uint32_t i = tier->findings_count; i > 0; i--) {
        if (!tier_is_stored(tier, tier->findings[i - 1].damage.object)) {
            tier_drop_damage(tier, &tier->findings[i - 1]);
        }
    }
}

void tier_note_damage(struct tier *tier, const struct tier_object *object,
                      int64_t part, const struct store_failure *failure)
{
    struct tier_finding *finding = tier_find_damage(tier, object);

    if (finding == NULL && tier->findings_count == TIER_FINDINGS_MAX) {
        tier_prune_damage(tier);
    }
    if (finding == NULL && tier->findings_count < TIER_FINDINGS_MAX &&
        tier_is_stored(tier, object)) {
        tier->findings = mem_realloc(
            tier->findings, (tier->findings_count + 1) * sizeof(*finding));
        finding = &tier->findings[tier->findings_count++];
        finding->damage.object = sorted_list_item_ref(object);
        trace_gated(&tier->warnings, env_now_ms(tier->env), 5,
                    "partition \"%s-%d\": the store %s lacks records between "
                    "offsets %lld and %lld: %s; see `tidemark cluster status`",
                    object->topic, (int)object->partition,
                    store_address(tier->store), (long long)object->first_offset,
                    (long long)object->end_offset - 1, failure->why.text);
    }
    if (finding != NULL) {
        finding->damage.failure = *failure;
        finding->part = part;
    }
}

void tier_clear_damage(struct tier *tier, const struct tier_object *object,
                       int64_t part)
{
    struct tier_finding *finding = tier_find_damage(tier, object);

    if (finding != NULL && finding->part == part) {
        tier_drop_damage(tier, finding);
    }
}

bool tier_has_damage(const struct tier *tier, const struct tier_object *object,
                     int64_t *part)
{
    const struct tier_finding *finding = tier_find_damage(tier, object);

    if (finding != NULL) {
        *part = finding->part;
    }
    return finding != NULL;
}

void tier_list_damage(struct tier *tier,
                      void (*each)(void *arg, const struct tier_damage *damage),
                      void *arg)
{
    tier_prune_damage(tier);
    for (uint32_t i = 0; i < tier->findings_count; i++) {
        each(arg, &tier->findings[i].damage);
    }
}

void tier_free_damage(struct tier *tier)
{
    while (tier->findings_count > 0) {
        tier_drop_damage(tier, tier->findings);
    }
    mem_free(tier->findings);
}
