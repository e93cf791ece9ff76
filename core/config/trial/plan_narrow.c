/* plan_narrow.c - refuses a change of `narrow` that would meet a running
 * client. config/apply/steps_narrow.c looks again just before the change. */
#include "config/trial/plan_look_private.h"

#include "metadata/model/feature_core.h"
#include "metadata/model/narrow_core.h"

/* A row of live.connections. */
static void narrow_take_client(void *arg, const struct jsontree *row)
{
    narrow_change_meet(arg,
                       &(struct narrow_client){
                           .id = jsontree_member(row, "client_id")->text,
                           .principal = jsontree_member(row, "principal")->text,
                           .software = jsontree_member(row, "software")->text});
}

void plan_narrow_check(const struct plan_look *look, struct plan_item *item,
                       struct arena *arena)
{
    const struct plan_plugin *pair = &item->topic.partitioner;
    struct narrow_change change = {.arena = arena};
    struct why why;

    if (item->kind != PLAN_PLUGIN) {
        return;
    }
    change.before = pair->attached == NULL ? STR_NULL : pair->attached->narrow;
    change.after = pair->wanted->spec.narrow;
    if (str_eq(change.before, change.after)) {
        return;
    }
    if (feature_require(look->state.schema_version, STATE_SCHEMA_OF_NARROW,
                        &why, "narrow needs")) {
        item->kind = PLAN_ERROR;
        item->why = arena_printf(arena, "%s", why.text);
        return;
    }
    /* If a broker does not answer, apply's own look decides. */
    if (look->asker != NULL && !uuid_is_zero(item->topic_id)) {
        (void)!look->asker->ask(
            look, STR_LIT("{\"verb\":\"live.connections\",\"broker\":\"all\"}"),
            narrow_take_client, &change, &why);
    }
    if (change.named_count > 0) {
        item->kind = PLAN_ERROR;
        item->why = narrow_change_refusal(&change);
    }
}
