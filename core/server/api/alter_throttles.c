/* alter_throttles.c - see alter_throttles.h. */
#include "server/api/alter_throttles.h"

const struct topic_alter_config *
alter_throttles_find_other(const struct topic_alter_spec *spec)
{
    for (int32_t i = 0; i < spec->configs_count; i++) {
        if (throttle_config_rate_find(spec->configs[i].name) ==
            THROTTLE_RATES) {
            return &spec->configs[i];
        }
    }
    return NULL;
}

/* rates: -1 where the spec leaves a rate as it is; 0 removes it. */
static enum err alter_throttles_read(const struct topic_alter_spec *spec,
                                     int64_t rates[THROTTLE_RATES],
                                     struct why *why)
{
    for (enum throttle_rate rate = 0; rate < THROTTLE_RATES; rate++) {
        rates[rate] = spec->replaces ? 0 : -1;
    }
    for (int32_t i = 0; i < spec->configs_count; i++) {
        const struct topic_alter_config *in = &spec->configs[i];
        int64_t *rate = &rates[throttle_config_rate_find(in->name)];

        if (in->operation == TOPIC_ALTER_DELETE) {
            *rate = 0;
        } else if (in->operation != TOPIC_ALTER_SET ||
                   !str_to_i64(in->value, rate) || *rate < 1) {
            return why_set(why, ERR_INVALID_CONFIG,
                           "%.*s must be set to bytes a second, at least 1",
                           STR_ARG(in->name));
        }
    }
    return ERR_NONE;
}

/* On the control loop. */
static enum err alter_throttles_prepare(struct controller_change *change,
                                        const struct state *state,
                                        struct why *why)
{
    const struct topic_alter_spec *spec =
        container_of(change, struct topic_alter, change)->spec;
    int64_t *rates =
        arena_array(&change->arena, THROTTLE_RATES, sizeof(*rates));
    enum err err = alter_throttles_read(spec, rates, why);
    const struct broker *broker = NULL;
    bool changes = false;
    int64_t id = -1;

    if (err) {
        return err;
    }
    if (str_to_i64(spec->topic, &id) && id >= 0 && id <= INT32_MAX) {
        broker = brokers_find(state->brokers, (int32_t)id);
    }
    for (enum throttle_rate rate = 0; rate < THROTTLE_RATES; rate++) {
        changes |= rates[rate] >= 0 &&
                   rates[rate] != (broker ? broker->throttles[rate] : 0);
    }
    if (changes && broker == NULL) {
        return why_set(why, ERR_INVALID_REQUEST,
                       "there is no broker \"%.*s\": set a throttle for each "
                       "broker, by its id",
                       STR_ARG(spec->topic));
    }
    change->check_only = change->check_only || !changes;
    change->command =
        (struct command){.type = COMMAND_SET_THROTTLES,
                         .set_throttles = {.broker_id = (int32_t)id,
                                           .rates = rates,
                                           .rates_count = THROTTLE_RATES}};
    return ERR_NONE;
}

void alter_throttles_start(struct topic_alter *alter)
{
    alter->change.prepare = alter_throttles_prepare;
    controller_change(&alter->change);
}
