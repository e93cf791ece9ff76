/* repair_text.c - see repair_text.h. */
#include "cluster/repair/repair_text.h"

#include "metadata/model/feature_core.h"

/* The name by which operators know the topic. */
static const char *text_topic(const struct topic *topic)
{
    return topic->name.ptr + (topic->is_lanes ? TOPIC_LANES_PREFIX_BYTES : 0);
}

struct str repair_text_name(const struct topic *topic, int32_t partition,
                            struct arena *arena)
{
    return arena_printf(arena, "%s%s-%d",
                        topic->is_lanes ? "the journal of " : "",
                        text_topic(topic), partition);
}

struct str repair_text_progress(const struct repair_finding *finding,
                                struct arena *arena)
{
    const struct repair_verdict *verdict = &finding->verdict;

    if (verdict->state == REPAIR_UNDER_WAY) {
        return STR_LIT("being repaired");
    }
    if (verdict->state == REPAIR_LOST) {
        return STR_LIT("no replica has them, but the store does");
    }
    if (verdict->state == REPAIR_BLOCKED) {
        return arena_printf(arena, "cannot store the repair: %s",
                            err_text(verdict->err));
    }
    if (finding->is_old_level) {
        return STR_LIT(
            "a repair in place needs feature level 8: " FEATURE_REMEDY);
    }
    return arena_printf(
        arena, "waiting for broker %d%s", verdict->broker,
        verdict->err == ERR_CORRUPT ? ", which has other records there" : "");
}

struct str repair_text_state(const struct repair_finding *finding,
                             struct arena *arena)
{
    const struct log_damage *damage = &finding->damage;
    struct str name =
        repair_text_name(finding->topic, finding->partition, arena);

    if (repair_is_loss(finding)) {
        return arena_printf(
            arena, "offsets %lld to %lld of %s are lost: no replica has them",
            (long long)damage->from, (long long)damage->to - 1, name.ptr);
    }
    return arena_printf(
        arena, "broker %d lacks offsets %lld to %lld of %s (%s): %s",
        finding->broker, (long long)damage->from, (long long)damage->to - 1,
        name.ptr, damage_cause_text(damage->cause),
        repair_text_progress(finding, arena).ptr);
}

static struct str text_loss_remedy(const struct repair_finding *finding,
                                   struct arena *arena)
{
    if (finding->is_stored) {
        return STR_LIT("wait; consumers read them from the store, and the "
                       "replicas drop the damaged files once the leader has "
                       "checked the store");
    }
    if (finding->damage.cause == LOG_DAMAGE_SKIPPED) {
        return arena_printf(arena,
                            "the other replicas begin behind these offsets: "
                            "run `tidemark cluster accept-loss %s --partition "
                            "%d`",
                            text_topic(finding->topic), finding->partition);
    }
    return arena_printf(
        arena,
        "%sif you have a good copy of log/%s-%d/%020lld.log, stop broker "
        "%d, put it back and start the broker (for a backup, see \"Lost "
        "offsets\" in the page Problems); otherwise run `tidemark cluster "
        "accept-loss %s --partition %d`",
        finding->damage.cause == LOG_DAMAGE_UNREADABLE
            ? "the error may pass, so first try `tidemark cluster verify` "
              "and a restart. If it stays, and "
            : "",
        finding->topic->name.ptr, finding->partition,
        (long long)finding->damage.base, finding->broker,
        text_topic(finding->topic), finding->partition);
}

struct str repair_text_remedy(const struct repair_finding *finding,
                              struct arena *arena)
{
    const struct repair_verdict *verdict = &finding->verdict;

    if (verdict->state == REPAIR_UNDER_WAY) {
        return STR_LIT("wait; the records come from another replica");
    }
    if (verdict->state == REPAIR_BLOCKED) {
        return arena_printf(arena,
                            "check the disk and the free space of broker %d",
                            finding->broker);
    }
    if (verdict->state == REPAIR_LOST) {
        return text_loss_remedy(finding, arena);
    }
    if (finding->is_old_level) {
        return arena_printf(arena,
                            "finish the upgrade; or restart broker %d while "
                            "the other replicas are in sync and undamaged",
                            finding->broker);
    }
    if (verdict->err == ERR_CORRUPT) {
        return arena_printf(arena,
                            "if another broker leads the partition and has no "
                            "damage, stop broker %d, move its folder %s-%d out "
                            "of log/, and start it; otherwise see \"Two "
                            "histories of a partition\" in the page Problems",
                            finding->broker, finding->topic->name.ptr,
                            finding->partition);
    }
    if (verdict->err == ERR_OFFSET_NOT_AVAILABLE) {
        return arena_printf(
            arena,
            "broker %d has these offsets, but cannot tell whether they were "
            "committed; start all replicas, or see \"Lost leader epochs\" in "
            "the page Problems",
            verdict->broker);
    }
    if (finding->is_stored) {
        return arena_printf(
            arena, "%s broker %d; consumers read these offsets from the store",
            verdict->err ? "read the log of" : "start", verdict->broker);
    }
    return arena_printf(
        arena,
        "%s broker %d; if it is gone for good, run `tidemark cluster "
        "accept-loss %s --partition %d --force`",
        verdict->err ? "read the log of" : "start", verdict->broker,
        text_topic(finding->topic), finding->partition);
}
