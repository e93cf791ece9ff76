/* settings_slips.c - two slips that look valid, but leak or lose records: a nil
 * in a view, and "6M" for six months.
 *
 * Commands refuse them. A broker that ran with such a file must still start, so
 * it warns, and leaves the item as it is stored. */
#include "config/settings/settings_private.h"

#include "base/units.h"
#include "metadata/db/db.h"
#include "metadata/model/defaults_core.h"
#include "plugin/lua/evaluate.h"

enum { SLIPS_SOURCE_SHOWN = 80 }; /* bytes */

bool settings_slips_only_warn(const struct settings_work *work)
{
    return work->input->is_for_broker || work->input->only_finds_broker;
}

static void slips_refuse(struct settings_work *work, struct value_place place,
                         const char *path, const char *text)
{
    if (settings_slips_only_warn(work)) {
        complaint_add(&work->warnings, place, path,
                      "%s; until you correct it, the broker skips this item "
                      "and keeps the stored one",
                      text);
    } else {
        complaint_add(&work->slips, place, path, "%s", text);
    }
}

/* --- nil --- */

static bool slips_has(const struct evaluate_nil *lost, size_t at,
                      const char *name)
{
    return at < lost->depth && str_eq(lost->path[at], str_of(name));
}

static bool slips_widens_view(const struct evaluate_nil *lost)
{
    return slips_has(lost, 0, "views") &&
           (slips_has(lost, 2, "where") ||
            (slips_has(lost, 2, "select") && lost->depth == 3) ||
            (slips_has(lost, 2, "serializers") &&
             (lost->depth == 3 || slips_has(lost, lost->depth - 1, ""))));
}

/* Whether it looks like a part of a view, in a table that was copied. */
static bool slips_is_copied_view(const struct evaluate_nil *lost)
{
    const char *name = lost->path[0].ptr;

    return lost->depth == 1 &&
           (slips_has(lost, 0, "where") || slips_has(lost, 0, "select") ||
            strncmp(name, "value.", strlen("value.")) == 0 ||
            strncmp(name, "header.", strlen("header.")) == 0);
}

/* Whether the entry is often optional, but may hide data: a serializer or its
 * option, a processor, a part of an ACL, or a part of a view in a table that
 * was copied. */
static bool slips_may_reveal(const struct evaluate_nil *lost)
{
    if (lost->depth == 1) {
        return slips_is_copied_view(lost) || slips_has(lost, 0, "key") ||
               slips_has(lost, 0, "value") || slips_has(lost, 0, "serializers");
    }
    return ((slips_has(lost, 0, "views") || slips_has(lost, 0, "topics")) &&
            slips_has(lost, 2, "serializers")) ||
           (slips_has(lost, 0, "pipelines") &&
            slips_has(lost, 2, "processor") && lost->depth == 3) ||
           (slips_has(lost, 0, "mirrors") && slips_has(lost, 2, "except")) ||
           (slips_has(lost, 0, "security") && slips_has(lost, 1, "acls") &&
            (slips_has(lost, 3, "host") || slips_has(lost, 3, "deny")));
}

bool settings_take_nil(void *arg, const struct evaluate_nil *lost)
{
    struct settings_work *work = arg;
    struct str source = str_sub(
        lost->source.ptr, MIN(lost->source.len, (size_t)SLIPS_SOURCE_SHOWN));
    bool widens = slips_widens_view(lost);
    char path[256] = "";
    struct why why;

    if (!widens && (lost->has_doubt || !slips_may_reveal(lost))) {
        return false;
    }
    for (size_t i = 0; i < lost->depth && lost->path[i].len > 0; i++) {
        size_t at = strlen(path);

        snprintf(path + at, sizeof(path) - at, "%s%s", i == 0 ? "" : ".",
                 lost->path[i].ptr);
    }
    (void)why_set(&why, ERR_INVALID,
                  "%.*s is nil, so %s: correct it, or write `%.*s or nil` if "
                  "that is meant",
                  STR_ARG(source),
                  widens ? "the view would show more than you declare"
                         : "this value is not set, which may reveal data",
                  STR_ARG(source));
    if (widens) {
        (void)map_put(&work->widened_views, lost->path[1], work);
        slips_refuse(work, lost->place, path, why.text);
    } else {
        complaint_add(slips_is_copied_view(lost) &&
                              !settings_slips_only_warn(work)
                          ? &work->doubts
                          : &work->warnings,
                      lost->place, path, "%s", why.text);
    }
    return true;
}

/* --- months --- */

static enum err slips_check_months(const struct setting_given *given,
                                   struct why *why)
{
    return given->source == SETTING_NOT_GIVEN ||
                   given->value->kind != VALUE_TEXT
               ? ERR_NONE
               : units_check_months(given->value->text, why);
}

bool settings_has_months(const struct setting_given *given)
{
    return slips_check_months(given, NULL) != ERR_NONE;
}

bool settings_check_months(struct settings_work *work,
                           const struct setting_given *given, bool deletes)
{
    struct why why;

    if (slips_check_months(given, &why) == ERR_NONE) {
        return false;
    }
    if (deletes) {
        slips_refuse(work, given->value->place, given->path, why.text);
    } else {
        complaint_add(settings_slips_only_warn(work) ? &work->warnings
                                                     : &work->doubts,
                      given->value->place, given->path, "%s", why.text);
    }
    return deletes;
}

const struct setting_config_given *
settings_find_months(const struct setting_config_given *configs)
{
    while (configs != NULL &&
           !(settings_has_months(&configs->given) &&
             topic_config_deletes_records(str_of(configs->name)))) {
        configs = configs->next;
    }
    return configs;
}

void settings_replace_months(const struct setting_config_given *given,
                             struct settings_configs *configs)
{
    static const char century_ms[] = "3153600000000";

    for (const struct setting_config_given *at = settings_find_months(given);
         at != NULL; at = settings_find_months(at->next)) {
        for (size_t i = 0; i < configs->count; i++) {
            if (strcmp(configs->items[i].name, at->name) == 0) {
                configs->items[i].value =
                    strcmp(at->name, "retention.ms") == 0 ? "-1" : century_ms;
            }
        }
    }
}

static void slips_keep_default(struct settings *settings,
                               const struct cluster_configs *stored,
                               const char *name)
{
    struct settings_configs *configs = &settings->defaults.configs;
    struct str value =
        defaults_of_broker(stored, settings->node.id, str_of(name));
    size_t kept = 0;

    for (size_t i = 0; i < configs->count; i++) {
        configs->items[kept] = configs->items[i];
        if (strcmp(configs->items[i].name, name) == 0) {
            configs->items[kept].value = arena_str(&settings->arena, value).ptr;
        }
        kept += configs->items[kept].value != NULL;
    }
    configs->count = kept;
}

void settings_keep_stored_defaults(struct settings_work *work)
{
    const struct setting_config_given *at = settings_find_months(work->configs);
    struct settings *settings = work->out;
    struct state state;
    struct why why;

    if (at == NULL ||
        db_read_state(arena_printf(work->complaints.arena, "%s/meta.db",
                                   settings->node.data_dir)
                          .ptr,
                      &state, &why) != ERR_NONE) {
        return;
    }
    for (; at != NULL && defaults_has_report(state.configs, settings->node.id);
         at = settings_find_months(at->next)) {
        slips_keep_default(settings, state.configs, at->name);
    }
    state_fini(&state);
}
