/* state_defaults_core.c - applies changes of defaults and of group configs.
 *
 * Each broker reports the defaults of its config file. After the first
 * agreement, a value of the files counts only when an edit gives it a majority.
 * So brokers that join or leave never change a retention. No edit shortens one:
 * the former value then stays as a dynamic default, until an apply. */
#include "metadata/model/defaults_core.h"
#include "metadata/model/topics_private.h"
#include "metadata/state/state_private.h"

#include <stdlib.h>

struct edit {
    struct state_step *step;
    struct cluster_configs *before; /* a reference */
    struct topics_history history;
    int32_t broker_id; /* whose report changes; -1: none */
};

static struct edit edit_begin(struct state_step *step, int32_t broker_id,
                              int64_t at_ms, struct str source)
{
    return (struct edit){.step = step,
                         .before = cluster_configs_ref(step->state->configs),
                         .history = {.index = step->result->index,
                                     .at_ms = at_ms,
                                     .topic = STR_LIT(""),
                                     .source = source},
                         .broker_id = broker_id};
}

static void edit_store(struct edit *edit, struct cluster_config config)
{
    struct state *state = edit->step->state;
    struct rows *rows = edit->step->rows;

    if (str_eq(cluster_configs_find(state->configs, &config), config.value)) {
        return;
    }
    rows_add(rows, str_is_null(config.value) ? ROW_CLUSTER_CONFIG_DELETE
                                             : ROW_CLUSTER_CONFIG_PUT);
    rows_text(rows, str_of(config_layer_name(config.layer)));
    rows_text(rows, config.resource);
    rows_text(rows, config.name);
    if (!str_is_null(config.value)) {
        rows_text(rows, config.value);
    }
    cluster_configs_put(&state->configs, &config);
}

static void edit_put(struct edit *edit, enum config_layer layer,
                     struct str name, struct str value)
{
    struct cluster_config config = {layer, STR_LIT(""), name, value};

    if (layer == LAYER_BROKER) {
        config.resource =
            arena_printf(&edit->step->state->arena, "%d", (int)edit->broker_id);
    } else if (layer == LAYER_APPLIED) {
        config.resource = value;
    }
    edit_store(edit, config);
}

static struct str edit_stored_value(const struct cluster_configs *configs,
                                    struct str name)
{
    struct str value = defaults_dynamic(configs, name);

    return str_is_null(value) ? defaults_in(configs, LAYER_MAJORITY, name)
                              : value;
}

/* Adds a row to config_history if the default in force has changed. */
static void edit_note(struct edit *edit, struct str name)
{
    struct state *state = edit->step->state;
    struct topics_history *row = &edit->history;

    row->name = name;
    row->old_value = edit_stored_value(edit->before, name);
    row->new_value = edit_stored_value(state->configs, name);
    if (!str_eq(row->old_value, row->new_value)) {
        topics_note(&state->topics, edit->step->rows, row);
    }
}

static void edit_end(struct edit *edit)
{
    if (edit->before != edit->step->state->configs) {
        edit->step->result->defaults_changed = true;
        state_follow_defaults(edit->step, edit->broker_id);
    }
    cluster_configs_unref(edit->before);
}

static enum err state_alter_group(struct state_step *step,
                                  const struct command_alter_defaults *c)
{
    struct sorted_list *all = &step->state->group_configs;
    int32_t count = all->count;

    for (int32_t i = 0; i < c->configs_count; i++) {
        count += str_is_null(
                     group_configs_find(all, c->group_id, c->configs[i].name)) -
                 str_is_null(c->configs[i].value);
    }
    if (count > GROUP_CONFIGS_MAX) {
        return why_set(&step->result->why, ERR_POLICY_VIOLATION,
                       "all groups together can have %d configs: delete some, "
                       "or use a pattern in `groups` of config.lua",
                       GROUP_CONFIGS_MAX);
    }
    for (int32_t i = 0; i < c->configs_count; i++) {
        struct group_config config = {c->group_id, c->configs[i].name,
                                      c->configs[i].value};

        group_configs_put(all, config);
        rows_add(step->rows, str_is_null(config.value) ? ROW_GROUP_CONFIG_DELETE
                                                       : ROW_GROUP_CONFIG_PUT);
        rows_text(step->rows, config.group_id);
        rows_text(step->rows, config.name);
        if (!str_is_null(config.value)) {
            rows_text(step->rows, config.value);
        }
    }
    return ERR_NONE;
}

enum err state_alter_defaults(struct state_step *step,
                              const struct command_alter_defaults *c)
{
    struct edit edit;

    if (!str_is_null(c->group_id)) {
        return state_alter_group(step, c);
    }
    edit = edit_begin(step, -1, c->at_ms, c->source);
    AUTHOR_COPY(&edit.history.by, &c->by);
    for (int32_t i = 0; i < c->configs_count; i++) {
        edit_store(&edit, defaults_dynamic_row(c->configs[i].broker,
                                               c->configs[i].name,
                                               c->configs[i].value));
        if (str_eq(c->source, STR_LIT("config.lua")) &&
            !str_is_null(c->configs[i].value)) {
            edit_put(&edit, LAYER_APPLIED, c->configs[i].name,
                     c->configs[i].value);
        }
        /* The changes of one default are neighbours, and count as one. */
        if (i + 1 == c->configs_count ||
            !str_eq(c->configs[i].name, c->configs[i + 1].name)) {
            edit_note(&edit, c->configs[i].name);
        }
    }
    edit_end(&edit);
    return ERR_NONE;
}

/* ---- the brokers' files ---- */

/* The most frequent value of a default among the reports. */
struct tally {
    struct str name;
    struct str value; /* null: the built-in one */
    int32_t votes;
};

static struct tally tally_count(struct state *state, struct str name)
{
    const struct brokers *brokers = state->brokers;
    struct tally best = {.name = arena_str(&state->arena, name)};

    for (int32_t i = 0; i < brokers->count && 2 * best.votes <= brokers->count;
         i++) {
        struct str value =
            defaults_of_broker(state->configs, brokers->items[i].id, name);
        int32_t votes = 0;

        for (int32_t j = 0; j < brokers->count; j++) {
            int32_t id = brokers->items[j].id;

            votes +=
                defaults_has_report(state->configs, id) &&
                str_eq(value, defaults_of_broker(state->configs, id, name));
        }
        if (votes > best.votes) {
            best.value = arena_str(&state->arena, value);
            best.votes = votes;
        }
    }
    return best;
}

static int tally_compare(const void *a, const void *b)
{
    return str_cmp(((const struct tally *)a)->name,
                   ((const struct tally *)b)->name);
}

/* Counts each stored name, also those that only a newer program knows. */
static size_t tally_all(struct state *state, struct tally **out)
{
    int32_t stored = state->configs == NULL ? 0 : state->configs->count;
    struct map seen = {0};
    size_t count = 0;

    *out = arena_array(&state->arena, (size_t)stored + 1, sizeof(**out));
    for (int32_t i = 0; i < stored; i++) {
        struct str name = state->configs->items[i].name;

        if (map_put(&seen, name, state) == NULL) {
            (*out)[count++] = tally_count(state, name);
        }
    }
    map_fini(&seen);
    qsort(*out, count, sizeof(**out), tally_compare);
    return count;
}

/* Whether the reporting broker has just changed its value to the tally's. After
 * a restore or a recovery, the only broker's old report is incomplete. Its
 * file may be a new one then, so a missing line is not an edit. */
static bool edit_votes_for(const struct edit *edit, const struct tally *tally)
{
    const struct state *state = edit->step->state;
    int32_t id = edit->broker_id;

    return (defaults_has_report(edit->before, id) ||
            (state->brokers->count == 1 && !str_is_null(tally->value))) &&
           defaults_has_report(state->configs, id) &&
           str_eq(tally->value,
                  defaults_of_broker(state->configs, id, tally->name)) &&
           !str_eq(tally->value,
                   defaults_of_broker(edit->before, id, tally->name));
}

/* A new value in the files replaces another dynamic one. But if `tidemark
 * apply` has set it already, the dynamic one is the later change. */
static void edit_replace_dynamic(struct edit *edit, const struct tally *tally)
{
    struct cluster_config applied = {LAYER_APPLIED, tally->value, tally->name,
                                     tally->value};
    struct str dynamic = defaults_in(edit->before, LAYER_DYNAMIC, tally->name);
    struct cluster_config by_id = defaults_by_id(edit->before, tally->name);
    bool is_new = str_is_null(cluster_configs_find(edit->before, &applied));

    if (is_new && !str_eq(by_id.value, tally->value)) {
        by_id.value = STR_NULL;
        edit_store(edit, by_id);
    }
    if (is_new && !str_eq(dynamic, tally->value)) {
        dynamic = STR_NULL;
        edit_put(edit, LAYER_DYNAMIC, tally->name, dynamic);
    }
    for (int32_t i = 0; i < edit->before->count; i++) {
        struct cluster_config old = edit->before->items[i];

        if (old.layer == LAYER_APPLIED && str_eq(old.name, tally->name) &&
            !str_eq(old.value, dynamic)) {
            old.value = STR_NULL;
            edit_store(edit, old);
        }
    }
}

static bool edit_is_inherited(const struct topics *topics, struct str name)
{
    struct topic *topic;

    for (size_t at = 0; topics_next(topics, &at, &topic);) {
        if (!topic->is_lanes && !topic_is_view(topic) &&
            str_is_null(topic_find_override(topic, name))) {
            return true;
        }
    }
    return false;
}

/* Keeps the value in force if the files' new one could delete records. */
static bool edit_keep_records(struct edit *edit, const struct tally *tally)
{
    struct state *state = edit->step->state;
    struct str name = tally->name;
    struct str now;

    if (state->schema_version < DEFAULTS_KEPT_LEVEL ||
        !topic_config_deletes_records(name)) {
        return false;
    }
    now = defaults_in_force(edit->before, name, &state->arena);
    if (!defaults_keep_less(name, now,
                            str_is_null(tally->value)
                                ? defaults_built_in(name, &state->arena)
                                : tally->value) ||
        !edit_is_inherited(&state->topics, name)) {
        return false;
    }
    if (str_is_null(defaults_dynamic(edit->before, name))) {
        edit_put(edit, LAYER_DYNAMIC, name, now);
    }
    return true;
}

static void edit_adopt(struct edit *edit, const struct tally *tally)
{
    struct str name = tally->name;

    if (str_eq(tally->value, defaults_in(edit->before, LAYER_MAJORITY, name))) {
        return;
    }
    edit_put(edit, LAYER_MAJORITY, name, tally->value);
    if (!defaults_are_agreed(edit->before) || edit_keep_records(edit, tally)) {
        return;
    }
    if (!str_is_null(tally->value) && edit_votes_for(edit, tally)) {
        edit_replace_dynamic(edit, tally);
    }
    edit_note(edit, name);
}

/* The first agreement needs a majority for every default. A cluster without
 * topics is still forming, so its first broker must not decide alone. The
 * defaults for creating topics can delete nothing, so they need no edit. */
static void edit_agree(struct edit *edit)
{
    struct state *state = edit->step->state;
    int32_t brokers = state->brokers->count;
    bool is_first = !defaults_are_agreed(state->configs);
    struct tally *tallies;
    size_t count = tally_all(state, &tallies);

    for (size_t i = 0; is_first && i < count; i++) {
        if (2 * tallies[i].votes <= brokers) {
            return;
        }
    }
    for (size_t i = 0; i < count; i++) {
        if (2 * tallies[i].votes > brokers &&
            (is_first || topics_count(&state->topics) == 0 ||
             defaults_is_of_creation(tallies[i].name) ||
             edit_votes_for(edit, &tallies[i]))) {
            edit_adopt(edit, &tallies[i]);
        }
    }
}

static void edit_remove_report(struct edit *edit)
{
    struct tally *tallies;
    size_t count = tally_all(edit->step->state, &tallies);

    for (size_t i = 0; i < count; i++) {
        edit_put(edit, LAYER_BROKER, tallies[i].name, STR_NULL);
    }
}

enum err state_report_defaults(struct state_step *step,
                               const struct command_report_defaults *c)
{
    enum err err = state_check_broker(step, c->broker_id, -1);
    struct edit edit;

    if (err) {
        return err;
    }
    edit = edit_begin(step, c->broker_id, c->at_ms, STR_LIT("config.lua"));
    edit_remove_report(&edit);
    for (int32_t i = 0; i < c->configs_count; i++) {
        edit_put(&edit, LAYER_BROKER, c->configs[i].name, c->configs[i].value);
    }
    if (c->is_complete) {
        edit_put(&edit, LAYER_BROKER, STR_LIT(DEFAULTS_COMPLETE),
                 STR_LIT("true"));
    }
    edit_agree(&edit);
    edit_end(&edit);
    return ERR_NONE;
}

/* The command has no time, so the history gets that of the latest start. */
void state_forget_report(struct state_step *step, int32_t broker_id)
{
    const struct brokers *brokers = step->state->brokers;
    struct edit edit = edit_begin(step, broker_id, 0, STR_LIT("config.lua"));

    for (int32_t i = 0; i < brokers->count; i++) {
        edit.history.at_ms =
            MAX(edit.history.at_ms, brokers->items[i].registered_at_ms);
    }
    edit_remove_report(&edit);
    edit_agree(&edit);
    edit_end(&edit);
}
