/* plan_text.c - the items of a plan as lines for people. */
#include "config/plan/plan_text.h"

#include "base/must.h"
#include "base/units.h"
#include "config/plan/plan_private.h"
#include "io/loop/file.h"
#include "metadata/model/label_core.h"
#include "plugin/lua/value.h"
#include "plugin/view/view_describe.h"
#include "config/plan/plan_warnings.h"

#include <time.h>

enum { PLAN_TOPICS_SHOWN = 10 };

/* Where the lines of an item go. */
struct plan_teller {
    const struct plan_item *item;
    struct arena *arena;
    void (*each)(void *arg, const struct plan_line *line);
    void *arg;
};

/* "topic orders partitions" */
static struct str plan_subject(const struct plan_item *item,
                               struct arena *arena)
{
    bool has_part = item->part != NULL && item->configs == NULL;

    switch (item->resource) {
    case RESOURCE_TOPIC:
    case RESOURCE_VIEW:
    case RESOURCE_PIPELINE:
        break;
    case RESOURCE_GROUPS:
        return arena_printf(arena, "group %s", item->part);
    case RESOURCE_DEFAULTS:
        return STR_LIT("defaults");
    }
    return arena_printf(arena, "%s %.*s%s%s", resource_noun(item->resource),
                        STR_ARG(item->name), has_part ? " " : "",
                        has_part ? item->part : "");
}

/* The item's line, and how apply keeps each key's order. */
static struct str plan_order_text(const struct plan_topic *topic,
                                  struct str text, struct arena *arena)
{
    struct barrier_groups readers = {topic->readers,
                                     (int32_t)topic->readers_count};

    if (topic->keys_moved > 0) {
        text = arena_printf(arena, "%.*s; %s", STR_ARG(text),
                            plan_moved_text(topic, arena).ptr);
    }
    return arena_printf(
        arena, "%.*s; keeps each key's order, and waits for %s", STR_ARG(text),
        readers.count == 0 ? "no reader"
                           : barrier_groups_text(readers, arena).ptr);
}

static void plan_say(const struct plan_teller *to, char mark, struct str text)
{
    static const char *const notes[PLAN_KINDS] = {[PLAN_ERROR] = "[error]"};
    const struct plan_item *item = to->item;
    const char *note = notes[item->kind];
    struct plan_line line = {.mark = mark,
                             .what = plan_subject(item, to->arena),
                             .text = text,
                             .note = str_of(note == NULL ? "" : note)};

    if (item->topic.keeps_order && mark == '~') {
        line.text = plan_order_text(&item->topic, text, to->arena);
    }
    if (!str_is_null(item->failure)) {
        line.text = arena_printf(to->arena, "%.*s%swarning: %s",
                                 STR_ARG(line.text), text.len > 0 ? "; " : "",
                                 value_escape(to->arena, item->failure).ptr);
    }
    if (!str_is_null(item->masking) && mark != PLAN_MARK_WARNING) {
        line.text = arena_printf(to->arena, "%.*s; %s", STR_ARG(line.text),
                                 value_escape(to->arena, item->masking).ptr);
    }
    if (item->needs != NULL) {
        line.note = arena_printf(to->arena, "[needs %s]", item->needs);
    }
    to->each(to->arg, &line);
}

/* "User:al, client app-1, 10.0.0.7:51234", or "/b.lua:12 (User:al on b1)" */
static struct str plan_author_text(const struct author *by, struct arena *arena)
{
    const struct str parts[] = {by->principal, by->client_id, by->address};
    struct str text = STR_LIT("");

    if (!str_is_null(by->file)) {
        text = arena_printf(arena, "%.*s:%d", STR_ARG(by->file), by->line);
        if (!str_is_null(by->principal) && !str_is_null(by->address)) {
            text = arena_printf(arena, "%s (%.*s on %.*s)", text.ptr,
                                STR_ARG(by->principal), STR_ARG(by->address));
        }
        return value_escape(arena, text);
    }
    for (size_t i = 0; i < ARRAY_COUNT(parts); i++) {
        if (!str_is_null(parts[i]) && parts[i].len > 0) {
            text =
                arena_printf(arena, "%.*s%s%s%.*s", STR_ARG(text),
                             text.len > 0 ? ", " : "", i == 1 ? "client " : "",
                             STR_ARG(value_escape(arena, parts[i])));
        }
    }
    return text.len > 0 ? text : STR_LIT("the broker");
}

/* "2026-11-25T10:00:00Z" */
static const char *plan_time_text(struct arena *arena, int64_t at_ms)
{
    time_t seconds = at_ms / 1000;
    char text[32] = "";
    struct tm tm;

    if (gmtime_r(&seconds, &tm) != NULL) {
        (void)!strftime(text, sizeof(text), "%Y-%m-%dT%H:%M:%SZ", &tm);
    }
    return arena_str(arena, str_of(text)).ptr;
}

struct str plan_origin_text(const struct plan_item *item,
                            const struct plan_origin *origin,
                            struct arena *arena)
{
    const char *file = item->file;

    if (origin == NULL ||
        (file != NULL && !str_is_null(origin->by.file) &&
         (str_eq(origin->by.file, str_of(file)) ||
          str_eq(origin->by.file, disk_full_path(file, arena))))) {
        return STR_LIT(""); /* somebody has edited the file */
    }
    return arena_printf(arena, " (%sset by %.*s at %s)",
                        origin->is_drift ? "drift: " : "",
                        STR_ARG(plan_author_text(&origin->by, arena)),
                        plan_time_text(arena, origin->at_ms));
}

/* "604800000 (7d)" */
static struct str plan_value_text(struct str name, struct str value,
                                  struct arena *arena)
{
    static const char *const ends[] = {".ms", ".bytes"};
    int64_t number;

    if (label_is(name) && !str_eq(name, STR_LIT(LABEL_PROTECT))) {
        return value.len == 0 ? STR_LIT("none")
                              : arena_printf(arena, "\"%s\"",
                                             value_escape(arena, value).ptr);
    }
    for (size_t i = 0; i < ARRAY_COUNT(ends); i++) {
        struct str end = str_of(ends[i]);
        const char *text;

        if (name.len < end.len || !str_to_i64(value, &number) ||
            number < 1000 || number == INT64_MAX ||
            memcmp(name.ptr + name.len - end.len, end.ptr, end.len) != 0) {
            continue;
        }
        text = i == 0 ? units_duration_readable(arena, number)
                      : units_size_readable(arena, number);
        return arena_printf(arena, "%.*s (%s)", STR_ARG(value), text);
    }
    return value.len == 0 ? STR_LIT("\"\"") : value_escape(arena, value);
}

/* How to remove a value that the file does not mention. */
static const char *plan_removal_text(struct str name)
{
    if (str_eq(name, STR_LIT(LABEL_PROTECT))) {
        return "false";
    }
    return label_is(name)
               ? "false (strict = true removes it with its line)"
               : "\"default\" (strict = true removes it with its line)";
}

static void plan_tell_configs(const struct plan_teller *to)
{
    struct arena *arena = to->arena;

    for (size_t i = 0; i < to->item->configs_count; i++) {
        const struct plan_config *c = &to->item->configs[i];
        bool is_default = str_is_null(c->from);
        bool has_default = !label_is(c->name);
        struct str name = value_escape(arena, label_key(c->name));
        struct str from =
            plan_value_text(c->name, is_default ? c->initial : c->from, arena);

        if (str_is_null(c->to)) {
            plan_say(
                to, '?',
                arena_printf(arena,
                             "%.*s %.*s: not in the file, unmanaged; to remove "
                             "it, write %s",
                             STR_ARG(name), STR_ARG(from),
                             plan_removal_text(c->name)));
            continue;
        }
        plan_say(to, '~',
                 arena_printf(
                     arena, "%.*s %.*s%s -> %.*s%s%.*s", STR_ARG(name),
                     STR_ARG(from),
                     is_default && has_default ? " by default" : "",
                     STR_ARG(plan_value_text(c->name, c->to, arena)),
                     c->is_reset && has_default ? " by default" : "",
                     STR_ARG(plan_origin_text(to->item, c->origin, arena))));
    }
}

static void plan_tell_reached(const struct plan_teller *to)
{
    size_t count = to->item->defaults.reached_count;
    size_t shown = MIN(count, (size_t)PLAN_TOPICS_SHOWN);
    struct str text = arena_printf(to->arena, "this changes the topic%s",
                                   count == 1 ? "" : "s");

    for (size_t i = 0; i < shown; i++) {
        text = arena_printf(to->arena, "%s%s %s", text.ptr, i == 0 ? "" : ",",
                            to->item->defaults.reached[i].ptr);
    }
    plan_say(to, '~',
             shown == count ? text
                            : arena_printf(to->arena, "%s and %zu more",
                                           text.ptr, count - shown));
}

static void plan_tell_create(const struct plan_teller *to)
{
    const struct settings_configs *configs = &to->item->topic.wanted->configs;
    struct arena *arena = to->arena;
    struct str text = arena_printf(arena, "%d partition%s", to->item->topic.to,
                                   to->item->topic.to == 1 ? "" : "s");

    if (to->item->topic.wanted->replication_factor > 0) {
        text = arena_printf(arena, "%.*s, replication factor %d", STR_ARG(text),
                            to->item->topic.wanted->replication_factor);
    }
    for (size_t i = 0; i < configs->count; i++) {
        struct str name = str_of(configs->items[i].name);
        struct str value = str_of(configs->items[i].value);

        text = arena_printf(arena, "%.*s, %.*s %.*s", STR_ARG(text),
                            STR_ARG(label_key(name)),
                            STR_ARG(plan_value_text(name, value, arena)));
    }
    plan_say(to, '+', text);
}

static const char *plan_share_text(const struct plan_shares *shares,
                                   int32_t partition, struct arena *arena)
{
    double percent = 100.0 * shares->counts[partition] / shares->placed;

    return arena_printf(arena, "%d gets %.*f %%", partition,
                        percent > 0 && percent < 1 ? 2 : 0, percent)
        .ptr;
}

/* Of many partitions, it names only the fullest and the emptiest. */
static const char *plan_shares_text(const struct plan_shares *shares,
                                    struct arena *arena)
{
    enum { LISTED_MAX = 8 };
    const char *text = "";
    int32_t most = 0;
    int32_t least = 0;
    int32_t used = 0;

    for (int32_t i = 0; i < shares->partitions; i++) {
        most = shares->counts[i] > shares->counts[most] ? i : most;
        least = shares->counts[i] <= shares->counts[least] ? i : least;
        used += shares->counts[i] > 0;
        if (shares->partitions <= LISTED_MAX) {
            text = arena_printf(arena, "%s%s %s", text,
                                i == 0 ? ": partition" : ",",
                                plan_share_text(shares, i, arena))
                       .ptr;
        }
    }
    return shares->partitions <= LISTED_MAX
               ? text
               : arena_printf(arena,
                              " in %d of %d partitions: partition %s (the "
                              "most), %s (the least)",
                              used, shares->partitions,
                              plan_share_text(shares, most, arena),
                              plan_share_text(shares, least, arena))
                     .ptr;
}

static void plan_tell_plugins(const struct plan_teller *to)
{
    const struct plan_item *item = to->item;
    struct arena *arena = to->arena;
    struct str text = plan_plugin_text(item, arena);

    for (size_t i = 0; i < item->topic.trials_count; i++) {
        const struct plan_trial *trial = &item->topic.trials[i];

        text = arena_printf(
            arena, "%s; %s changes %d of the last %d record%s%s", text.ptr,
            value_escape(arena, trial->plugin).ptr, trial->changed,
            trial->records, trial->records == 1 ? "" : "s",
            trial->spares_stored
                ? ", if they are sent again: stored records stay as they are"
                : "");
    }
    for (size_t i = 0; i < item->queues.trials_count; i++) {
        const struct plan_routed *trial = &item->queues.trials[i];

        text = arena_printf(arena,
                            "%s; %s would deliver %d of the last %d record%s",
                            text.ptr, value_escape(arena, trial->group).ptr,
                            trial->records - trial->refused, trial->records,
                            trial->records == 1 ? "" : "s");
    }
    if (item->topic.shares.placed > 0) {
        const struct plan_shares *shares = &item->topic.shares;

        text = arena_printf(arena, "%s; places %d of the last %d record%s%s",
                            text.ptr, shares->placed, shares->records,
                            shares->records == 1 ? "" : "s",
                            plan_shares_text(shares, arena));
    }
    if (item->kind == PLAN_LINEUP && item->why.len > 0) {
        text = arena_printf(arena, "%s; %s", text.ptr,
                            value_escape(arena, item->why).ptr);
    }
    plan_say(to, plan_adds_to_new_topic(item) ? '+' : '~', text);
}

/* "; shows 2 of the last 3 records"; empty if the source has none. */
static const char *plan_matches_text(const struct plan_matches *matches,
                                     struct arena *arena)
{
    if (matches == NULL) {
        return "";
    }
    if (!str_is_null(matches->unknown)) {
        return arena_printf(arena, "; matches were not counted: %s",
                            value_escape(arena, matches->unknown).ptr)
            .ptr;
    }
    return arena_printf(
               arena, "; shows %d of the last %d record%s%s", matches->shown,
               matches->records, matches->records == 1 ? "" : "s",
               matches->failed == 0
                   ? ""
                   : arena_printf(arena,
                                  "; warning: a plugin or select fails for %d",
                                  matches->failed)
                         .ptr)
        .ptr;
}

static void plan_tell_view(const struct plan_teller *to)
{
    const struct plan_item *item = to->item;
    struct arena *arena = to->arena;
    struct str text = value_escape(
        arena, view_describe(item->definition_now, item->definition, arena));

    if (item->plugins_count > 0 || text.len == 0) {
        text = arena_printf(arena, "%s%sserializers %s", text.ptr,
                            text.len > 0 ? ", " : "",
                            plan_plugin_text(item, arena).ptr);
    }
    plan_say(to, str_is_null(item->definition_now) ? '+' : '~',
             arena_printf(arena, "%s%s", text.ptr,
                          plan_matches_text(item->view.matches, arena)));
}

/* "4 -> 12" */
static void plan_tell_numbers(const struct plan_teller *to, char mark)
{
    const struct plan_item *item = to->item;
    struct arena *arena = to->arena;
    struct str text = STR_LIT("");

    if (item->topic.to > 0) {
        text = arena_printf(
            arena, "%d -> %d%.*s", item->topic.from, item->topic.to,
            STR_ARG(plan_origin_text(item, item->origin, arena)));
    }
    if (item->why.len > 0) {
        text = arena_printf(arena, "%.*s%s%.*s", STR_ARG(text),
                            text.len > 0 ? ": " : "",
                            STR_ARG(value_escape(arena, item->why)));
    }
    if (item->kind == PLAN_COPIES && item->bytes > 0) {
        text = arena_printf(arena, "%s; this %s %s", text.ptr,
                            plan_item_drops_replicas(item) ? "frees" : "copies",
                            units_size_about(arena, item->bytes));
    }
    plan_say(to, mark, text);
}

static void plan_tell_delete(const struct plan_teller *to)
{
    const struct plan_item *item = to->item;
    struct arena *arena = to->arena;
    struct str text = STR_LIT("state = \"absent\"");

    if (item->bytes >= 0) {
        text = arena_printf(arena, "%.*s; %s", STR_ARG(text),
                            units_size_about(arena, item->bytes));
    }
    if (item->groups > 0) {
        text = arena_printf(arena, "%.*s, %d consumer group%s", STR_ARG(text),
                            item->groups, item->groups == 1 ? "" : "s");
    }
    if (item->last_read_ms > 0) {
        text = arena_printf(arena, "%.*s, last read at %s", STR_ARG(text),
                            plan_time_text(arena, item->last_read_ms));
    }
    if (item->why.len > 0) {
        text = arena_printf(arena, "%.*s; %.*s", STR_ARG(text),
                            STR_ARG(item->why));
    }
    plan_say(to, '-', text);
}

static struct str plan_unmanaged_text(const struct plan_item *item,
                                      struct arena *arena)
{
    const struct attachment *partitioner = item->topic.partitioner.attached;

    if (item->resource == RESOURCE_PIPELINE) {
        return STR_LIT("not in the file, unmanaged; it stays until you write "
                       "state = \"absent\"");
    }
    if (item->why.len > 0) {
        return value_escape(arena, item->why);
    }
    return partitioner == NULL
               ? STR_LIT("not in the file, unmanaged")
               : arena_printf(
                     arena, "%.*s: not in the file, unmanaged",
                     STR_ARG(value_escape(arena, partitioner->plugin)));
}

static void plan_tell_change(const struct plan_teller *to)
{
    const struct plan_item *item = to->item;

    if (item->configs != NULL) {
        plan_tell_configs(to);
        return;
    }
    switch (item->kind) {
    case PLAN_CREATE:
        plan_tell_create(to);
        return;
    case PLAN_PLUGIN:
    case PLAN_LINEUP:
    case PLAN_SHADOW:
        plan_tell_plugins(to);
        return;
    case PLAN_VIEW:
        plan_tell_view(to);
        return;
    case PLAN_PIPELINE:
        plan_say(to, plan_item_is_new(item) ? '+' : '~',
                 plan_pipeline_item_text(item, to->arena));
        return;
    case PLAN_DELETE:
        plan_tell_delete(to);
        return;
    case PLAN_UNMANAGED:
        plan_say(to, '?', plan_unmanaged_text(item, to->arena));
        return;
    case PLAN_CONFIGS:
    case PLAN_PARTITIONS:
    case PLAN_ERROR:
    case PLAN_COPIES:
    case PLAN_KINDS:
        break;
    }
    plan_tell_numbers(to, item->kind == PLAN_ERROR ? '!' : '~');
}

void plan_tell(const struct plan_item *item, struct arena *arena,
               void (*each)(void *arg, const struct plan_line *line), void *arg)
{
    const struct plan_teller to = {item, arena, each, arg};
    struct plan_warnings warnings = plan_warnings_of(item, arena);

    plan_tell_change(&to);
    if (item->defaults.reached_count > 0) {
        plan_tell_reached(&to);
    }
    for (size_t i = 0; i < warnings.count; i++) {
        plan_say(&to, PLAN_MARK_WARNING,
                 arena_printf(arena, "warning: %s", warnings.texts[i].ptr));
    }
}

struct plan_line plan_setting_line(const struct plan_setting *setting,
                                   struct arena *arena)
{
    size_t count = setting->brokers_count;
    const char *who = count == 0   ? "the broker"
                      : count == 1 ? "broker"
                                   : "brokers";
    struct str text;

    for (size_t i = 0; i < count; i++) {
        who = arena_printf(arena, "%s%s %d", who, i == 0 ? "" : ",",
                           (int)setting->brokers[i])
                  .ptr;
    }
    text = arena_printf(arena, "%s = %s is not in force: %s run%s with %s; %s",
                        setting->name.ptr, setting->wanted, who,
                        count > 1 ? "" : "s", setting->running, setting->why);
    return (struct plan_line){.mark = '*',
                              .what = STR_LIT("setting"),
                              .text = value_escape(arena, text),
                              .note = STR_LIT("")};
}

const char *plan_title(const struct state *state, const char *file,
                       struct arena *arena)
{
    int32_t count = state->brokers == NULL ? 0 : state->brokers->count;
    const struct broker *first = count == 0 ? NULL : &state->brokers->items[0];
    struct str address = STR_LIT("");

    if (first != NULL && first->listeners_count > 0) {
        struct str host = first->listeners[0].host;
        bool is_ipv6 = host.len > 0 && memchr(host.ptr, ':', host.len) != NULL;

        address = arena_printf(arena, is_ipv6 ? ", [%.*s]:%d" : ", %.*s:%d",
                               STR_ARG(host), (int)first->listeners[0].port);
    }
    return arena_printf(arena, "Cluster %s (%d broker%s%.*s), file %.*s",
                        state->cluster_id, (int)count, count == 1 ? "" : "s",
                        STR_ARG(value_escape(arena, address)),
                        STR_ARG(value_escape(arena, str_of(file))))
        .ptr;
}

/* New pipelines count too. */
static size_t plan_count_new_views(const struct plan *plan)
{
    size_t count = 0;

    for (size_t i = 0; i < plan->count; i++) {
        count += plan_item_has_definition(&plan->items[i]) &&
                 plan->items[i].needs == NULL &&
                 str_is_null(plan->items[i].definition_now);
    }
    return count;
}

/* A topic counts once, and not at all if the plan creates it. */
static size_t plan_count_changed(const struct plan *plan)
{
    struct map created = {0};
    struct map changed = {0};
    size_t count;

    for (size_t i = 0; i < plan->count; i++) {
        if (plan->items[i].kind == PLAN_CREATE) {
            (void)map_put(&created, plan->items[i].name, &created);
        }
    }
    for (size_t i = 0; i < plan->count; i++) {
        const struct plan_item *item = &plan->items[i];

        if (item->kind < PLAN_ERROR && item->kind != PLAN_DELETE &&
            item->needs == NULL && map_find(&created, item->name) == NULL) {
            /* The assignors have no topic either. */
            (void)map_put(&changed,
                          item->resource == RESOURCE_DEFAULTS
                              ? STR_LIT("the defaults")
                              : item->name,
                          &changed);
        }
    }
    count = map_count(&changed) - plan_count_new_views(plan);
    map_fini(&created);
    map_fini(&changed);
    return count;
}

struct str plan_summary(const struct plan *plan, struct arena *arena)
{
    size_t new_views = plan_count_new_views(plan);
    const size_t *kinds = plan->kinds;
    const size_t *policy = plan->policy.counts;
    const size_t *subjects = plan->subjects.counts;
    const struct alert_plan *alerts = &plan->alerts;
    const struct {
        size_t count;
        const char *text;
    } parts[] = {
        {kinds[PLAN_CREATE] + new_views + policy[POLICY_ADD] +
             subjects[SUBJECT_CREATE] + alert_plan_count(alerts, ALERT_CREATE),
         "to create"},
        {plan_count_changed(plan) + policy[POLICY_CHANGE] +
             subjects[SUBJECT_CHANGE] + alert_plan_count(alerts, ALERT_CHANGE),
         "to change"},
        {kinds[PLAN_DELETE] + policy[POLICY_REMOVE] + subjects[SUBJECT_DELETE] +
             alert_plan_count(alerts, ALERT_DELETE),
         "to delete"},
        {kinds[PLAN_ERROR], "refused"},
        {plan->blocked, "blocked"},
        {kinds[PLAN_UNMANAGED] + policy[POLICY_UNMANAGED] +
             alert_plan_count(alerts, ALERT_UNMANAGED),
         "unmanaged"},
        {plan->subjects.outdated, plan->subjects.outdated == 1
                                      ? "subject ahead of the file"
                                      : "subjects ahead of the file"},
        {plan->settings_count, plan->settings_count == 1
                                   ? "setting not in force"
                                   : "settings not in force"},
    };
    struct str text = STR_LIT("");

    for (size_t i = 0; i < ARRAY_COUNT(parts); i++) {
        if (parts[i].count > 0) {
            text = arena_printf(arena, "%.*s%s%zu %s", STR_ARG(text),
                                text.len > 0 ? ", " : "", parts[i].count,
                                parts[i].text);
        }
    }
    if (plan->strays > 0) {
        return arena_printf(
            arena,
            "Plan: %.*s.\nWith strict = true, unmanaged items are differences, "
            "but apply leaves them: declare them (`tidemark export` prints "
            "them), or write \"default\" or state = \"absent\". For the topics "
            "of programs, write unmanaged = { \"PREFIX*\" }.",
            STR_ARG(text));
    }
    if (!plan_has_changes(plan)) {
        return arena_printf(
            arena, "Nothing to %s%s%.*s.",
            plan->settings_count + plan->subjects.outdated > 0 ? "apply" : "do",
            text.len > 0 ? ": " : "", STR_ARG(text));
    }
    return arena_printf(arena, "Plan: %.*s.", STR_ARG(text));
}
