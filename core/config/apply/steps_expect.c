/* steps_expect.c - see steps_expect.h. */
#include "config/apply/steps_expect.h"
#include "metadata/model/defaults_core.h"

static enum err expect_refuse(const struct step *step, struct str found,
                              struct why *why)
{
    return why_set(why, ERR_INVALID_REQUEST,
                   "%s \"%.*s\" has changed since the plan: %.*s; run "
                   "`tidemark apply` again",
                   resource_noun(step->resource), STR_ARG(step->topic),
                   STR_ARG(found));
}

static struct str expect_value(struct arena *arena, struct str value)
{
    return str_is_null(value) ? STR_LIT("not set")
                              : arena_printf(arena, "\"%.*s\"", STR_ARG(value));
}

/* What is different now; null: nothing. */
static struct str expect_configs(const struct step *step,
                                 const struct topic *topic, struct arena *arena)
{
    const struct topic_alter_spec *spec = &step->to.alter;

    for (int32_t i = 0; i < spec->configs_count; i++) {
        struct str now = topic_find_override(topic, spec->configs[i].name);
        struct str before = step->from.configs[i];

        if (!str_eq(now, before)) {
            return arena_printf(arena, "%.*s is %s, not %s any more",
                                STR_ARG(spec->configs[i].name),
                                expect_value(arena, now).ptr,
                                expect_value(arena, before).ptr);
        }
    }
    return STR_NULL;
}

static struct str expect_plugin(const struct step *step,
                                const struct topic *topic, struct arena *arena)
{
    enum attachment_stage stage = step->to.attach.wanted.stage;
    const struct attachment *now = topic_partitioner_at(topic, stage);
    struct str name = now == NULL ? STR_NULL : now->plugin;

    if (str_eq(name, step->from.plugin.name) &&
        (str_is_null(name) ||
         now->generation == step->from.plugin.generation)) {
        return STR_NULL;
    }
    return str_is_null(name)
               ? arena_printf(arena, "it has no %s any more",
                              attachment_stage_name(stage))
               : arena_printf(arena, "its %s is %s, generation %d, %s now",
                              attachment_stage_name(stage), name.ptr,
                              (int)now->generation,
                              attachment_words_of(now).mode.ptr);
}

static struct str expect_copies(const struct step *step,
                                const struct topic *topic)
{
    for (int32_t i = 0; i < topic->partitions_count; i++) {
        if (topic_partition_target_count(&topic->partitions[i]) ==
            step->from.copies) {
            return STR_NULL;
        }
    }
    return STR_LIT("it has another number of replicas now");
}

/* The topic is the one that the plan saw. */
static struct str expect_same(const struct step *step,
                              const struct topic *topic, struct arena *arena)
{
    switch (step->kind) {
    case STEP_CONFIGS:
        return expect_configs(step, topic, arena);
    case STEP_PARTITIONS:
        return topic->partitions_count == step->from.partitions
                   ? STR_NULL
                   : arena_printf(arena,
                                  "it has %d partitions, not %d any more",
                                  (int)topic->partitions_count,
                                  (int)step->from.partitions);
    case STEP_COPIES:
        return expect_copies(step, topic);
    case STEP_ATTACH:
        return expect_plugin(step, topic, arena);
    case STEP_LINEUP:
    case STEP_CREATE:
    case STEP_DELETE:
        break;
    }
    return STR_NULL;
}

static enum err expect_defaults(const struct step *step,
                                const struct state *state, struct why *why)
{
    for (int32_t i = 0; i < step->to.alter.configs_count; i++) {
        struct str name = step->to.alter.configs[i].name;

        if (!str_eq(defaults_dynamic(state->configs, name),
                    step->from.configs[i])) {
            return why_set(why, ERR_INVALID_REQUEST,
                           "the default of %.*s has changed since the plan; "
                           "run `tidemark apply` again",
                           STR_ARG(name));
        }
    }
    return ERR_NONE;
}

enum err steps_expect(void *arg, const struct state *state, struct why *why)
{
    const struct step *step = arg;
    const struct topic *topic = topics_find(&state->topics, step->topic);
    const struct topic *kept = topics_find_kept(&state->topics, step->topic);
    struct arena arena = {0};
    struct str found;
    enum err err = ERR_NONE;

    if (step->resource == RESOURCE_DEFAULTS) {
        return expect_defaults(step, state, why);
    }
    if (step->kind == STEP_LINEUP &&
        step->from.lineup !=
            lineup_index(topics_find_lineup(&state->topics, step->topic))) {
        if (step_has_definition(step)) {
            return expect_refuse(step, STR_LIT("another change came first"),
                                 why);
        }
        return why_set(
            why, ERR_INVALID_REQUEST,
            "the %ss have changed since the plan; run `tidemark apply` again",
            attachment_stage_name(lineup_stage(step->topic, STR_NULL)));
    }
    if (step->resource == RESOURCE_PIPELINE) {
        return ERR_NONE;
    }
    if (step->kind == STEP_ATTACH && uuid_is_zero(step->topic_id) &&
        kept != NULL) {
        found = expect_plugin(step, kept, &arena);
    } else if (step->kind == STEP_CREATE ||
               (step->kind == STEP_LINEUP && uuid_is_zero(step->topic_id))) {
        found = topic == NULL ? STR_NULL : STR_LIT("it was created");
    } else if (topic == NULL || topic->is_lanes) {
        found = STR_LIT("it was deleted");
    } else if (!uuid_is_zero(step->topic_id) &&
               !uuid_eq(step->topic_id, topic->id)) {
        found = STR_LIT("it was deleted and created again");
    } else {
        found = expect_same(step, topic, &arena);
    }
    if (!str_is_null(found)) {
        err = expect_refuse(step, found, why);
    }
    arena_reset(&arena);
    return err;
}
