/* group_plan_core.c - an assignor's plan replaces the leader's assignment.
 *
 * The plan and the leader's sync come in any order; the later one stores the
 * group. Only the partitions are replaced. Each member keeps the version and
 * the user data that the leader wrote for it, because some clients read them.
 */
#include "coordinator/group/group_private.h"

#include "base/must.h"
#include "wire/writer.h"

/* The bytes of an assignment before and after its list of partitions. */
struct group_wrapping {
    struct str version;
    struct str user_data;
};

static struct group_wrapping group_unwrap(struct str assignment)
{
    struct reader r;

    reader_init(&r, assignment.len == 0 ? "" : assignment.ptr, assignment.len);
    (void)reader_i16(&r);
    for (int32_t left = reader_i32(&r); left > 0 && !r.failed; left--) {
        int32_t partitions;

        (void)reader_str(&r, false);
        partitions = reader_i32(&r);
        (void)reader_take(&r, (size_t)MAX(partitions, 0) * sizeof(int32_t));
    }
    if (reader_left(&r) < sizeof(int32_t)) { /* the leader left it out */
        return (struct group_wrapping){STR_LIT("\0\0"), STR_LIT("\0\0\0\0")};
    }
    return (struct group_wrapping){str_sub(assignment.ptr, sizeof(int16_t)),
                                   str_sub(r.at, reader_left(&r))};
}

static struct str group_rewrap(struct arena *arena, struct str assignment,
                               struct str partitions)
{
    struct group_wrapping wrapping = group_unwrap(assignment);
    struct writer w;

    writer_init(&w, arena,
                wrapping.version.len + partitions.len + wrapping.user_data.len);
    writer_raw(&w, wrapping.version.ptr, wrapping.version.len);
    writer_raw(&w, partitions.ptr, partitions.len);
    writer_raw(&w, wrapping.user_data.ptr, wrapping.user_data.len);
    return writer_output(&w);
}

void group_apply_plan(struct group *group)
{
    const struct group_protocol *shares = group->plan.shares;
    struct arena arena = {0};
    struct str *made = arena_array(&arena, group->members_count, sizeof(*made));
    uint64_t bytes = group->stored_bytes;

    for (uint32_t i = 0; i < group->members_count; i++) {
        struct str old = group_find_member(group, shares[i].name)->assignment;

        made[i] = group_rewrap(&arena, old, shares[i].metadata);
        bytes += made[i].len - old.len;
    }
    if (bytes > group->limits->stored_bytes) {
        group->planning = GROUP_PLAN_TOO_LARGE;
    } else {
        group->planning = GROUP_PLAN_USED;
        for (uint32_t i = 0; i < group->members_count; i++) {
            group_member_assign(group, group_find_member(group, shares[i].name),
                                made[i]);
        }
    }
    arena_reset(&arena);
}

void group_expect_plan(struct group *group)
{
    must(group->state == GROUP_COMPLETING && !group->saving);
    group->planning = GROUP_PLAN_EXPECTED;
}

void group_await_plan(struct group *group, int64_t now_ms)
{
    if (group->planning == GROUP_PLAN_EXPECTED) {
        group->planning = GROUP_PLAN_AWAITED;
        heap_put(&group->timers, &group->plan_timer.node,
                 now_ms +
                     MIN(GROUP_PLAN_WAIT_MS, group_rebalance_ms(group) / 2));
    }
}

void group_planned(struct group *group, int32_t generation,
                   const struct group_plan *plan, int64_t now_ms,
                   struct group_effects *out)
{
    bool is_awaited = group->planning == GROUP_PLAN_AWAITED;

    if (generation != group->generation ||
        (!is_awaited && group->planning != GROUP_PLAN_EXPECTED)) {
        return;
    }
    group_forget_plan(group);
    if (plan != NULL) {
        group->planning = GROUP_PLAN_READY;
        group->plan = *plan;
    }
    if (is_awaited) {
        group_store(group, now_ms, out);
    }
}

void group_forget_plan(struct group *group)
{
    heap_remove(&group->timers, &group->plan_timer.node);
    group->planning = GROUP_PLAN_NONE;
    group->plan = (struct group_plan){0};
}

void group_watch_withheld(struct group *group, int64_t now_ms)
{
    if (group->planning == GROUP_PLAN_USED && group->plan.withheld > 0) {
        heap_put(&group->timers, &group->plan_timer.node,
                 now_ms + GROUP_WITHHELD_MS);
    }
}

void group_plan_due(struct group *group, int64_t now_ms,
                    struct group_effects *out)
{
    group_forget_plan(group);
    if (group->state == GROUP_STABLE) {
        group_prepare(group, GROUP_REASON_WITHHELD, now_ms, out);
    } else {
        group->planning = GROUP_PLAN_LATE;
        group_store(group, now_ms, out);
    }
}

void group_reassign(struct group *group, enum group_reason reason,
                    int64_t now_ms, struct group_effects *out)
{
    must(group->state == GROUP_STABLE);
    group_prepare(group, reason, now_ms, out);
}

void group_follow_growth(struct group *group, struct group_member *reader,
                         int64_t now_ms, struct group_effects *out)
{
    group->leader = reader;
    group_reassign(group, GROUP_REASON_PARTITIONS_ADDED, now_ms, out);
}
