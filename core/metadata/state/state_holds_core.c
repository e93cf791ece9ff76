/* state_holds_core.c - takes, renews and ends the holds of backups. */
#include "metadata/state/state_private.h"

enum err state_change_hold(struct state_step *step,
                           const struct command_change_hold *c)
{
    struct backup_holds *holds = &step->state->holds;
    int64_t index = (int64_t)step->result->index;
    int64_t id = c->id == 0 ? index : c->id;
    int32_t slot = backup_holds_find(holds, c->id);

    if (slot < 0 && c->id == 0) {
        return why_set(&step->result->why, ERR_POLICY_VIOLATION,
                       "%d other backups have a hold", BACKUP_HOLDS_MAX);
    }
    if (slot < 0) {
        return why_set(&step->result->why, ERR_NOT_FOUND, "the hold has ended");
    }
    if (c->lease_ms <= 0) {
        holds->slots[slot] = (struct backup_hold){0};
        rows_add(step->rows, ROW_HOLD_DELETE);
        rows_i64(step->rows, id);
        return ERR_NONE;
    }
    holds->slots[slot] = (struct backup_hold){id, index, c->lease_ms};
    rows_add(step->rows, ROW_HOLD_PUT);
    rows_i64(step->rows, id);
    rows_i64(step->rows, index);
    rows_i64(step->rows, c->lease_ms);
    return ERR_NONE;
}
