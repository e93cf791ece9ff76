/* steps_change.c - a function for each kind of step. The controller calls
 * steps_expect() before it makes the change. */
#include "config/apply/steps_change.h"

#include "config/apply/steps_expect.h"
#include "base/mem.h"
#include "cluster/controller/topic_copies.h"
#include "plugin/attach/plugin_manager.h"
#include "cluster/controller/defaults_alter.h"

/* A step under way. */
struct steps_change {
    const struct steps_options *options;
    struct env *env;
    struct step *step;
    steps_change_cb done;
    void *arg;
    union {
        struct topic_create create;
        struct topic_alter alter;
        struct topic_grow grow;
        struct controller_change delete;
        struct controller_change copies;
    };
    struct plugin_attach attach; /* may follow one of these */
    struct plugin_attach_lineup none;
    bool is_joining; /* it makes the change of the step's partner too */
};

static void steps_change_end(struct steps_change *change, enum err err,
                             const struct why *why)
{
    change->done(change->arg, change->step, err,
                 err == ERR_NONE ? STR_NULL : str_of(why->text));
    mem_free(change);
}

static void steps_change_attached(struct plugin_attach *attach)
{
    struct steps_change *own = attach->expect_arg;

    own->step->has_changed |= attach->changed;
    steps_change_end(own, attach->err, &attach->why);
}

/* A topic with plugins that was created or grown gets its internal topics.
 * A topic that was deleted loses its serializers. False: there is nothing to
 * do. */
static bool steps_change_follow_up(struct steps_change *own)
{
    struct controller *controller = own->options->controller;
    const struct step *step = own->step;
    const struct topics *topics = &controller_state(controller)->topics;
    const struct topic *topic = topics_find(topics, step->topic);

    if (step->kind == STEP_CONFIGS || step->kind == STEP_COPIES ||
        ((topic == NULL || !topic_has_plugins(topic)) &&
         topics_find_lineup(topics, step->topic) == NULL)) {
        return false;
    }
    own->none =
        (struct plugin_attach_lineup){.topic = step->topic, .by = step->by};
    own->attach =
        (struct plugin_attach){.controller = controller,
                               .lineup = &own->none,
                               .keeps_lineup = step->kind != STEP_DELETE,
                               .expect_arg = own,
                               .done = steps_change_attached};
    plugin_attach_start(&own->attach, own->env);
    return true;
}

static void steps_change_changed(struct controller_change *change)
{
    struct steps_change *own = change->expect_arg;

    if (change->err == ERR_NONE && change->refusals_count > 0) {
        change->err = why_set(&change->why, change->refusals[0].err,
                              "partition %u: %s", change->refusals[0].entry,
                              err_text(change->refusals[0].err));
    }
    own->step->has_changed = change->err == ERR_NONE &&
                             own->step->kind == STEP_CREATE &&
                             change->command.create_topic.partitioner.len > 0;
    if (change->err == ERR_NONE && own->is_joining) {
        own->step->is_joined = true;
        own->step->partner->is_joined = true;
    }
    controller_change_end(change);
    if (change->err != ERR_NONE || !steps_change_follow_up(own)) {
        steps_change_end(own, change->err, &change->why);
    }
}

static enum err steps_change_expect(void *arg, const struct state *state,
                                    struct why *why)
{
    struct steps_change *own = arg;
    struct step *step = own->step;
    enum err err = steps_expect(step, state, why);

    if (err == ERR_NONE && own->is_joining) {
        err = steps_expect(step->partner, state, why);
    }
    step->is_outdated = err != ERR_NONE;
    return err;
}

static struct controller_change steps_change_base(struct steps_change *own)
{
    return (struct controller_change){.controller = own->options->controller,
                                      .expect = steps_change_expect,
                                      .expect_arg = own,
                                      .done = steps_change_changed};
}

static void steps_change_create(struct steps_change *own)
{
    own->create =
        (struct topic_create){.change = steps_change_base(own),
                              .spec = &own->step->to.create,
                              .defaults = own->options->topic_defaults};
    topic_create_start(&own->create, own->env);
}

/* Whether the topic has a plugin that keeps the records of a key together. One
 * that was attached just now may not run yet. */
static bool steps_change_is_by_key(const struct steps_change *own)
{
    const struct step *attached = own->step->attached;

    return attached != NULL ? attached->to.attach.wanted.is_by_key
                            : plugin_manager_partitions_by_key(
                                  own->options->plugins, own->step->topic_id);
}

static void steps_change_configs(struct steps_change *own)
{
    own->step->to.alter.is_by_key = steps_change_is_by_key(own);
    own->alter = (struct topic_alter){.change = steps_change_base(own),
                                      .spec = &own->step->to.alter};
    if (own->step->resource == RESOURCE_DEFAULTS) {
        defaults_alter_start(&own->alter, own->env);
    } else {
        topic_alter_start(&own->alter, own->env);
    }
}

static void steps_change_partitions(struct steps_change *own,
                                    const struct topic_grow_spec *spec)
{
    own->grow = (struct topic_grow){
        .change = steps_change_base(own),
        .spec = spec,
        .switch_of = own->step->switch_of,
        .partitions_max = own->options->topic_defaults.partitions_max};
    topic_grow_start(&own->grow, own->env);
}

/* The step or its partner, whichever has this kind. */
static struct step *steps_change_part(const struct steps_change *own,
                                      enum step_kind kind)
{
    return own->step->kind == kind ? own->step : own->step->partner;
}

static void steps_change_prepared(struct plugin_attach *attach)
{
    struct steps_change *own = attach->expect_arg;
    struct topic_grow_spec *spec =
        &steps_change_part(own, STEP_PARTITIONS)->to.grow;

    if (attach->err != ERR_NONE) {
        steps_change_end(own, attach->err, &attach->why);
        return;
    }
    spec->partitioner = attach->differs ? &attach->spec->wanted : NULL;
    steps_change_partitions(own, spec);
}

/* Stores the partitioner's source and its internal topics, which changes no
 * record's place. Then one command adds the partitions and attaches it. Neither
 * step gets has_changed: added partitions cannot be undone, so steps_confirm()
 * must leave their partitioner too. */
static void steps_change_both(struct steps_change *own)
{
    own->is_joining = true;
    own->attach = (struct plugin_attach){
        .controller = own->options->controller,
        .spec = &steps_change_part(own, STEP_ATTACH)->to.attach,
        .only_prepares = true,
        .expect = steps_change_expect,
        .expect_arg = own,
        .done = steps_change_prepared};
    plugin_attach_start(&own->attach, own->env);
}

static enum err steps_change_plan_copies(struct controller_change *change,
                                         const struct state *state,
                                         struct why *why)
{
    const struct steps_change *own =
        container_of(change, struct steps_change, copies);
    const struct step *step = own->step;
    struct command_reassign *command = &change->command.reassign;
    enum err err = topic_copies_plan(topics_find(&state->topics, step->topic),
                                     step->to.copies, state->brokers,
                                     &change->arena, &change->command, why);

    command->at_ms = env_wall_ms(own->env);
    command->source = STR_LIT("config.lua");
    AUTHOR_COPY(&command->by, &step->by);
    return err;
}

static void steps_change_copies(struct steps_change *own)
{
    own->copies = steps_change_base(own);
    own->copies.prepare = steps_change_plan_copies;
    controller_change(&own->copies);
}

static void steps_change_attach(struct steps_change *own)
{
    own->attach = (struct plugin_attach){
        .controller = own->options->controller,
        .spec = own->step->kind == STEP_ATTACH ? &own->step->to.attach : NULL,
        .lineup = &own->step->to.lineup,
        .switch_of = own->step->switch_of,
        .expect = steps_change_expect,
        .expect_arg = own,
        .done = steps_change_attached};
    plugin_attach_start(&own->attach, own->env);
}

static void steps_change_delete(struct steps_change *own)
{
    struct command_delete_topic *command = &own->delete.command.delete_topic;

    own->delete = steps_change_base(own);
    own->delete.command.type = COMMAND_DELETE_TOPIC;
    command->topic_id = own->step->topic_id;
    command->at_ms = env_wall_ms(own->env);
    AUTHOR_COPY(&command->by, &own->step->by);
    controller_change(&own->delete);
}

void steps_change(const struct steps_options *options, struct step *step,
                  steps_change_cb done, void *arg)
{
    struct steps_change *own = MEM_NEW(struct steps_change);

    own->options = options;
    own->env = loop_env(controller_loop(options->controller));
    own->step = step;
    own->done = done;
    own->arg = arg;
    if (step->partner != NULL &&
        controller_state(options->controller)->schema_version >=
            STATE_SCHEMA_OF_GROWN_PARTITIONERS) {
        steps_change_both(own);
        return;
    }
    switch (step->kind) {
    case STEP_CREATE:
        steps_change_create(own);
        break;
    case STEP_CONFIGS:
        steps_change_configs(own);
        break;
    case STEP_PARTITIONS:
        steps_change_partitions(own, &step->to.grow);
        break;
    case STEP_COPIES:
        steps_change_copies(own);
        break;
    case STEP_ATTACH:
    case STEP_LINEUP:
        steps_change_attach(own);
        break;
    case STEP_DELETE:
        steps_change_delete(own);
        break;
    }
}
