/* plan_exempt_core.c - refuses a pipeline that would write masked data to a
 * target without a mask. It also finds the views and pipelines that would give
 * hidden data a new reader. */
#include "config/plan/plan_private.h"

#include "config/plan/dataflow_reads_core.h"
#include "config/plan/exposure_core.h"
#include "config/plan/policy_loss_core.h"

/* The path that the field has in the target; null: the script decides. */
static struct str exempt_find_path(const struct dataflow_secret *secret,
                                   bool is_first_target, struct arena *arena)
{
    const struct dataflow_node *pipeline = secret->pipeline;
    struct str field = secret->mask->field;

    if (secret->source < 0 || str_is_null(field)) {
        return STR_NULL;
    }
    if (pipeline->nests_sources && is_first_target) {
        struct str source = pipeline->inputs[secret->source]->name;

        return arena_printf(arena, "%s.%s",
                            hiding_enter(STR_LIT(""), source, arena).ptr,
                            field.ptr);
    }
    return pipeline->has_processor ? STR_NULL : field;
}

/* A mask that does not list its fields is trusted. path: null for any. */
static bool exempt_is_masked(const struct dataflow_node *target,
                             struct str path)
{
    for (size_t i = 0; i < target->masks.count; i++) {
        struct str field = target->masks.items[i].field;

        if (str_is_null(path) || str_is_null(field) ||
            hiding_covers(field, path, false)) {
            return true;
        }
    }
    return false;
}

/* A mask takes a path without quotes. */
static const char *exempt_advise_mask(struct str path, struct arena *arena)
{
    char *plain = arena_alloc(arena, path.len + 1);

    for (size_t i = 0, bytes = 0; i < path.len; i++) {
        if (path.ptr[i] != '"') {
            plain[bytes++] = path.ptr[i];
        }
    }
    return str_is_null(path)
               ? "a mask"
               : arena_printf(arena, "a mask for \"%s\"", plain).ptr;
}

/* The fault and its remedy; null: the target hides the secret. */
static struct str exempt_check_target(const struct settings_pipeline *wanted,
                                      const struct dataflow_secret *secret,
                                      int32_t place, struct arena *arena)
{
    const struct dataflow_node *target = secret->pipeline->edges[place].to;
    struct str path = exempt_find_path(secret, place == 0, arena);
    const char *data = dataflow_name_secret(secret, arena);

    if (place == 0 && wanted->processor->count > 0 &&
        dataflow_makes_key(secret, wanted->processor->items, arena)) {
        return arena_printf(
            arena,
            "it reads %s unmasked, and makes that the key in %s. No mask hides "
            "a key: choose another field, or add open = \"%s\" to the pipeline "
            "if the readers of that topic may see it",
            data, target->name.ptr, target->name.ptr);
    }
    if (exempt_is_masked(target, path)) {
        return STR_NULL;
    }
    return arena_printf(
        arena,
        "it reads %s unmasked, and may write that to %s: give "
        "that topic %s, or add open = \"%s\" to the pipeline if "
        "its readers may see the output",
        data, target->name.ptr, exempt_advise_mask(path, arena),
        target->name.ptr);
}

static struct str exempt_check(const struct exposure_side *after,
                               const struct settings_pipeline *wanted,
                               struct arena *arena)
{
    const struct pipeline *pipeline = wanted->pipeline;
    const struct dataflow_node *node =
        dataflow_find(&after->flow, pipeline->name);
    struct dataflow_secrets secrets =
        dataflow_list_secrets(node, after->auth, arena);
    struct str text = STR_NULL;

    for (int32_t place = 0; place < pipeline->targets_count; place++) {
        for (size_t i = 0; str_is_null(text) && !node->edges[place].is_open &&
                           i < secrets.count;
             i++) {
            text = exempt_check_target(wanted, &secrets.items[i], place, arena);
        }
    }
    return text;
}

static void exempt_check_pipeline(struct plan_work *work,
                                  const struct exposure_side *after,
                                  const struct settings_pipeline *wanted)
{
    struct str name = wanted->pipeline->name;
    struct plan_item *item = plan_find_item(work, PLAN_PIPELINE, name);
    struct str text;

    /* Otherwise, the flow has the pipeline as it is declared. */
    if (wanted->absent || wanted->processor == NULL ||
        plan_find_item(work, PLAN_ERROR, name) != NULL) {
        return;
    }
    text = exempt_check(after, wanted, work->arena);
    if (str_is_null(text)) {
        return;
    }
    if (item == NULL) { /* the stored pipeline keeps running */
        item = plan_add(work, PLAN_ERROR, RESOURCE_PIPELINE, NULL);
        item->name = name;
        item->file = wanted->file;
        item->line = wanted->line;
    }
    item->kind = PLAN_ERROR;
    item->why = text;
}

static bool exempt_has_work(const struct plan_work *work)
{
    for (size_t i = 0; i < work->count; i++) {
        if (plan_item_has_definition(&work->items[i])) {
            return true;
        }
    }
    return work->input->settings->pipeline_count > 0;
}

void plan_check_exposure(struct plan_work *work)
{
    const struct settings *settings = work->input->settings;
    const struct state *state = work->input->state;
    struct policy_plan policy;
    struct policy_loss rights;
    struct exposure_side before;
    struct exposure_side after;

    if (!exempt_has_work(work)) {
        return;
    }
    policy = policy_compare(settings->security.wanted, state->auth,
                            POLICY_OF_THIS_FILE, false, work->arena);
    rights = policy_loss_open(state->auth, &policy);
    before = (struct exposure_side){dataflow_of(state, NULL, 0), state->auth};
    after = (struct exposure_side){dataflow_of(state, work->items, work->count),
                                   rights.after};
    for (size_t i = 0; i < settings->pipeline_count; i++) {
        exempt_check_pipeline(work, &after, &settings->pipelines[i]);
    }
    for (size_t i = 0; i < work->count; i++) {
        struct plan_item *item = &work->items[i];

        if (plan_item_has_definition(item) && item->reveals.len == 0) {
            item->reveals =
                exposure_of_resource(&before, &after, item->name, work->arena);
        }
    }
    dataflow_fini(&before.flow);
    dataflow_fini(&after.flow);
    policy_loss_close(&rights);
}
