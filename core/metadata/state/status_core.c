/* status_core.c - see status_core.h. */
#include "metadata/state/status_core.h"

#include "metadata/model/mirror_core.h"
#include "metadata/model/pipeline_core.h"

/* A rebalance gives the new owner time for its first commit. A group that only
 * rebalances, as when a record crashes its consumers, must stall in the end. */
enum { STATUS_REBALANCES_EXCUSED = 5 };

/* A smaller growth of lag is noise: in offsets a second, and as a share of the
 * produced rate. */
static const double STATUS_GROWTH_MIN = 0.05;
static const double STATUS_GROWTH_MIN_SHARE = 0.05;

const char *const status_names[STATUS_COUNT] = {
    [STATUS_OK] = "ok",           [STATUS_NEW] = "new",
    [STATUS_LATE] = "late",       [STATUS_FALLING_BEHIND] = "falling behind",
    [STATUS_STALLED] = "stalled", [STATUS_STOPPED] = "stopped",
};

static const struct stored_group *
status_find_group(const struct status_reader *reader)
{
    return groups_find(&reader->state->groups, reader->group_id);
}

static const struct pipeline *
status_find_pipeline(const struct status_reader *reader)
{
    return pipelines_find(reader->state->topics.pipelines,
                          pipeline_of_group(reader->group_id));
}

/* While a mirror copies the offset, the status is that of the reader at its
 * source. */
static bool status_is_copied(const struct status_reader *reader)
{
    return reader->offset->leader_epoch == MIRROR_OFFSET_EPOCH &&
           reader->source->settings.mirror != MIRROR_NONE;
}

bool status_has_left(const struct status_reader *reader)
{
    const struct pipeline *pipeline = status_find_pipeline(reader);
    const struct stored_group *group = status_find_group(reader);
    const struct offset *offset = reader->offset;

    if (pipeline != NULL) {
        return pipeline->is_paused;
    }
    if (group != NULL && group->members_count > 0) {
        return false;
    }
    return offset == NULL || offset->progress.is_reset ||
           (status_is_copied(reader) &&
            reader->source->settings.mirror == MIRROR_PROMOTED) ||
           (group != NULL && (group->type == GROUP_TYPE_SHARE ||
                              offset->committed_at_ms <= group->saved_at_ms));
}

/* Whether the broker knows who should read the partition. */
static bool status_is_attended(const struct status_reader *reader)
{
    return !status_has_left(reader) &&
           (reader->has_owner || status_find_pipeline(reader) != NULL ||
            groups_is_share(&reader->state->groups, reader->group_id));
}

/* A pipeline commits at once, so its pauses are failures. */
int64_t status_patience_ms(const struct status_reader *reader)
{
    int64_t patience_ms = reader->offset == NULL
                              ? PROGRESS_PATIENCE_MS_FIRST
                              : progress_patience_ms(&reader->offset->progress);

    return status_find_pipeline(reader) == NULL
               ? patience_ms
               : MIN(patience_ms, (int64_t)PROGRESS_PATIENCE_MS_FIRST);
}

static bool status_is_recent(const struct status_reader *reader, int64_t at_ms)
{
    return at_ms >= reader->now_ms - status_patience_ms(reader);
}

/* A single commit may be that of a tool. */
bool status_commits_alone(const struct status_reader *reader)
{
    const struct stored_group *group = status_find_group(reader);

    return (group == NULL || group->members_count == 0) &&
           status_find_pipeline(reader) == NULL && !status_has_left(reader) &&
           !status_is_copied(reader) &&
           reader->offset->progress.patience_ms > 0 &&
           status_is_recent(reader, reader->offset->committed_at_ms);
}

static bool status_has_just_rebalanced(const struct status_reader *reader)
{
    const struct stored_group *group = status_find_group(reader);

    return group != NULL && status_is_recent(reader, group->saved_at_ms) &&
           (reader->offset == NULL ||
            (int64_t)group->generation - reader->offset->progress.generation <=
                STATUS_REBALANCES_EXCUSED);
}

/* Records may have waited for long, and the reader has committed before. */
static enum status status_of_backlog(const struct status_reader *reader,
                                     enum status_unread unread)
{
    const struct offset *offset = reader->offset;
    int64_t unchanged_ms = offset->progress.unchanged_since_ms;

    if (status_is_recent(reader, unchanged_ms > 0 ? unchanged_ms
                                                  : offset->committed_at_ms)) {
        return unread == STATUS_UNREAD_OLD ? STATUS_LATE : STATUS_OK;
    }
    if (status_has_just_rebalanced(reader)) {
        return STATUS_OK;
    }
    return status_is_attended(reader) ||
                   status_is_recent(reader, offset->committed_at_ms)
               ? STATUS_STALLED
               : STATUS_STOPPED;
}

enum status status_of(const struct status_reader *reader,
                      enum status_unread unread)
{
    if (reader->offset == NULL && status_is_attended(reader)) {
        return STATUS_NEW;
    }
    if (unread == STATUS_UNREAD_NONE) {
        return STATUS_OK;
    }
    if (status_has_left(reader)) {
        return STATUS_STOPPED;
    }
    if (reader->offset == NULL) {
        return status_has_just_rebalanced(reader) ? STATUS_NEW : STATUS_STOPPED;
    }
    return unread == STATUS_UNREAD_YOUNG ? STATUS_OK
                                         : status_of_backlog(reader, unread);
}

void status_add_to_trend(struct status_trend *trend, enum status status,
                         double produced, double consumed)
{
    trend->advances |= status == STATUS_LATE;
    if (status == STATUS_STALLED) {
        trend->produced += MAX(produced, 0.0);
    } else if (status == STATUS_LATE && produced >= 0 && consumed >= 0) {
        trend->produced += produced;
        trend->consumed += consumed;
    }
}

enum status status_with_trend(enum status status,
                              const struct status_trend *trend)
{
    double noise =
        MAX(STATUS_GROWTH_MIN, STATUS_GROWTH_MIN_SHARE * trend->produced);

    if (status != STATUS_LATE &&
        !(status == STATUS_STALLED && trend->advances)) {
        return status;
    }
    return trend->produced - trend->consumed > noise ? STATUS_FALLING_BEHIND
                                                     : STATUS_OK;
}
