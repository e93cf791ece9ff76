/* state_deletions_core.c - groups and offsets that are deleted, and the tables
 * that tell who asked for it. A part of state_core.c. */
#include "base/must.h"
#include "metadata/state/state_private.h"

void deletion_begin(struct deletion *d)
{
    d->noted = author_is_known(&d->by);
}

static void deletion_begin_group(struct deletion *d, struct str group_id)
{
    d->correcting = (struct correcting){0};
    if (d->noted) {
        d->correcting = state_correcting(
            d->step, &(struct correcting){.kind = CORRECTION_DELETE,
                                          .source = d->source,
                                          .group_id = group_id,
                                          .at_ms = d->at_ms});
    }
}

/* A row of deleted_groups. topic: NULL for the group itself, and offset, too.
 */
static void deletion_row(struct deletion *d, struct str group_id,
                         const struct topic *topic, const struct offset *offset)
{
    struct rows *rows = d->step->rows;

    if (!d->noted ||
        d->step->state->schema_version < STATE_SCHEMA_OF_DELETED_GROUPS) {
        return;
    }
    rows_add(rows, ROW_DELETED_GROUP_PUT);
    rows_i64(rows, (int64_t)d->step->result->index);
    rows_text(rows, group_id);
    rows_text(rows, topic == NULL ? STR_NULL : topic->name);
    if (offset == NULL) {
        rows_null(rows);
        rows_null(rows);
    } else {
        rows_i64(rows, offset->partition);
        rows_i64(rows, offset->offset);
    }
    rows_i64(rows, d->at_ms);
    d->count++;
}

static void deletion_note(struct deletion *d, struct str group_id,
                          const struct topic *topic,
                          const struct offset *offset)
{
    deletion_row(d, group_id, topic, offset);
    correcting_note(&d->correcting, topic, offset->partition, offset->offset,
                    -1);
}

/* Says who asked once for all rows: a client's texts may be long, and it may
 * delete many offsets. */
void deletion_end(const struct deletion *d)
{
    struct rows *rows = d->step->rows;

    if (d->count == 0) {
        return;
    }
    rows_add(rows, ROW_DELETED_GROUPS_TRIM);
    rows_i64(rows, STATE_DELETED_GROUPS_MAX);
    rows_add(rows, ROW_DELETED_GROUPS_AUTHOR);
    author_cells(&d->by, rows);
    rows_i64(rows, d->count);
}

static void
state_delete_offsets_group(struct deletion *d,
                           const struct command_delete_offsets_group *group)
{
    struct state *state = d->step->state;

    state_fence_queues(d->step, group->group_id);
    deletion_begin_group(d, group->group_id);
    for (int32_t i = 0; i < group->topics_count; i++) {
        const struct command_delete_offsets_topic *from = &group->topics[i];
        const struct topic *topic =
            topics_find_id(&state->topics, from->topic_id);

        for (int32_t j = 0; topic != NULL && j < from->partitions_count; j++) {
            struct offset_place place = {.group_id = group->group_id,
                                         .topic_id = topic->id,
                                         .topic_name = topic->name,
                                         .partition =
                                             from->partitions[j].index};
            const struct offset *found =
                offsets_find(&state->offsets, place.group_id, place.topic_id,
                             place.partition);
            struct offset had = found == NULL ? (struct offset){0} : *found;

            if (from->partitions[j].only_if_at_ms < 0) { /* not an expiry */
                state_supersede(d->step, &place);
            }
            if (offsets_remove(&state->offsets, &place,
                               from->partitions[j].only_if_at_ms,
                               d->step->rows)) {
                deletion_note(d, group->group_id, topic, &had);
            }
        }
    }
    correcting_end(&d->correcting, &d->by);
}

/* What is gone already is as good as deleted. */
enum err state_delete_offsets(struct state_step *step,
                              const struct command_delete_offsets *c)
{
    struct deletion d = {
        .step = step, .source = STR_LIT("client"), .at_ms = c->at_ms};

    for (int32_t i = 0; i < c->groups_count; i++) {
        if (!state_is_coordinator(step->state, c->groups[i].group_id,
                                  c->groups[i].coordinator_epoch)) {
            return state_fenced(step, c->groups[i].group_id);
        }
    }
    AUTHOR_COPY(&d.by, &c->by);
    deletion_begin(&d);
    for (int32_t i = 0; i < c->groups_count; i++) {
        state_delete_offsets_group(&d, &c->groups[i]);
    }
    deletion_end(&d);
    return ERR_NONE;
}

bool deletion_remove_group(struct deletion *d, struct str group_id)
{
    struct state *state = d->step->state;
    const struct offsets_group *offsets;
    bool found;

    state_fence_queues(d->step, group_id);
    found = groups_delete(&state->groups, group_id, d->step->rows);
    if (d->noted && state_supersede_group(d->step, group_id)) {
        found = true;
    }
    deletion_begin_group(d, group_id);
    while ((offsets = offsets_find_group(&state->offsets, group_id)) != NULL) {
        struct topic *topic =
            topics_find_id(&state->topics, offsets->topics[0].topic_id);

        must(topic != NULL);
        found = true;
        for (int32_t i = 0; i < offsets->topics[0].count; i++) {
            deletion_note(d, group_id, topic, &offsets->topics[0].items[i]);
        }
        offsets_remove_group_topic(&state->offsets, group_id, topic->id,
                                   topic->name, d->step->rows);
    }
    if (found) {
        deletion_row(d, group_id, NULL, NULL);
    }
    correcting_end(&d->correcting, &d->by);
    return found;
}

enum err state_delete_group(struct state_step *step,
                            const struct command_delete_group *c)
{
    struct deletion d = {
        .step = step, .source = STR_LIT("client"), .at_ms = c->at_ms};

    if (!state_is_coordinator(step->state, c->group_id, c->coordinator_epoch)) {
        return state_fenced(step, c->group_id);
    }
    AUTHOR_COPY(&d.by, &c->by);
    deletion_begin(&d);
    if (!deletion_remove_group(&d, c->group_id)) {
        return why_set(&step->result->why, ERR_GROUP_ID_NOT_FOUND,
                       "there is no group \"%.*s\"", STR_ARG(c->group_id));
    }
    deletion_end(&d);
    return ERR_NONE;
}
