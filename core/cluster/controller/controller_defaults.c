/* controller_defaults.c - reports the defaults of this broker's config file,
 * and says where they differ from the cluster's. */
#include "cluster/controller/controller_private.h"

#include "base/trace.h"
#include "metadata/model/defaults_core.h"

/* Null: it has the built-in value. */
static struct str defaults_own(const struct controller *controller,
                               struct str name)
{
    const struct controller_options *options = &controller->options;

    for (int32_t i = 0; i < options->defaults_count; i++) {
        if (str_eq(options->defaults[i].name, name)) {
            return options->defaults[i].value;
        }
    }
    return STR_NULL;
}

bool controller_defaults_are_due(struct controller *controller)
{
    const struct state *state = meta_state(controller->meta);
    int32_t self = controller->options.node_id;
    struct str name;

    if (controller->boot.has_reported || controller->is_stopping ||
        state->schema_version < STATE_SCHEMA_OF_AGREEMENTS ||
        brokers_find(state->brokers, self) == NULL) {
        return false;
    }
    for (size_t at = 0; !str_is_null(name = defaults_next(&at));) {
        if (!str_eq(defaults_own(controller, name),
                    defaults_of_broker(state->configs, self, name))) {
            return true;
        }
    }
    controller->boot.has_reported = defaults_has_report(state->configs, self);
    return !controller->boot.has_reported;
}

struct command controller_defaults_report(const struct controller *controller,
                                          struct arena *arena)
{
    const struct controller_options *options = &controller->options;
    struct command_report_defaults report = {
        .broker_id = options->node_id,
        .is_complete = true,
        .at_ms = env_wall_ms(controller->env),
        .configs = arena_array(arena, (size_t)options->defaults_count,
                               sizeof(*report.configs)),
        .configs_count = options->defaults_count};

    for (int32_t i = 0; i < options->defaults_count; i++) {
        report.configs[i].name = options->defaults[i].name;
        report.configs[i].value = options->defaults[i].value;
    }
    return (struct command){.type = COMMAND_REPORT_DEFAULTS,
                            .report_defaults = report};
}

/* The majority's value, or before the first agreement any other broker's. */
static struct str defaults_of_others(const struct state *state, struct str name,
                                     struct str own)
{
    if (defaults_are_agreed(state->configs)) {
        return defaults_in(state->configs, LAYER_MAJORITY, name);
    }
    for (int32_t i = 0; i < state->brokers->count; i++) {
        int32_t id = state->brokers->items[i].id;
        struct str value = defaults_of_broker(state->configs, id, name);

        if (defaults_has_report(state->configs, id) && !str_eq(value, own)) {
            return value;
        }
    }
    return own;
}

struct str controller_defaults_problem(const struct controller *controller,
                                       struct arena *arena)
{
    const struct state *state = meta_state(controller->meta);
    struct str list = STR_LIT("");
    struct str name;

    for (size_t at = 0; controller->boot.has_reported &&
                        !str_is_null(name = defaults_next(&at));) {
        struct str own = defaults_own(controller, name);
        struct str other = defaults_of_others(state, name, own);

        own = str_is_null(own) ? defaults_built_in(name, arena) : own;
        other = str_is_null(other) ? defaults_built_in(name, arena) : other;
        if (!str_eq(own, other) &&
            str_is_null(defaults_dynamic(state->configs, name))) {
            list = arena_printf(arena, "%s%s%s = %.*s instead of %.*s",
                                list.ptr, list.len > 0 ? ", " : "", name.ptr,
                                STR_ARG(own), STR_ARG(other));
        }
    }
    return list.len == 0
               ? STR_NULL
               : arena_printf(
                     arena,
                     "the config of broker %d has other defaults than %s: %s",
                     (int)controller->options.node_id,
                     defaults_are_agreed(state->configs)
                         ? "the cluster, and they are ignored"
                         : "another broker, and each uses its own",
                     list.ptr);
}

void controller_defaults_warn(const struct controller *controller)
{
    struct arena arena = {0};
    struct str text = controller_defaults_problem(controller, &arena);
    struct str name;

    if (!str_is_null(text)) {
        trace(TRACE_WARN, "%s; " CONTROLLER_DEFAULTS_REMEDY, text.ptr);
    }
    for (size_t at = 0; !str_is_null(name = defaults_next(&at));) {
        struct str dynamic =
            defaults_dynamic(meta_state(controller->meta)->configs, name);
        struct str own = defaults_own(controller, name);
        bool has_line = !str_is_null(own);
        bool keeps_less;

        if (str_is_null(dynamic) || defaults_is_of_creation(name)) {
            continue;
        }
        own = has_line ? own : defaults_built_in(name, &arena);
        keeps_less = defaults_keep_less(name, dynamic, own);
        if (keeps_less || (has_line && !str_eq(dynamic, own))) {
            trace(TRACE_WARN,
                  "this broker's config has the default %.*s = %.*s, but the "
                  "dynamic default %s is in force%s; see `tidemark plan`",
                  STR_ARG(name), STR_ARG(own), dynamic.ptr,
                  keeps_less ? ", because a start deletes no records" : "");
        }
    }
    arena_reset(&arena);
}
