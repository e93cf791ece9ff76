/* plan_view_core.c - compares the declared views with the cluster.
 *
 * A view changes as a whole, so one item has its definition and its
 * serializers. A view and the serializers of its source change in two steps.
 * Their order decides what readers see in between, or if the second fails. */
#include "config/plan/plan_failures_core.h"
#include "config/plan/plan_private.h"

#include "cluster/controller/view_set_core.h"
#include "plugin/view/topic_view_core.h"

/* Either `wanted` or `stored` may be NULL. */
static struct plan_item *plan_add_view(struct plan_work *work,
                                       enum plan_kind kind,
                                       const struct settings_view *wanted,
                                       const struct topic *stored)
{
    struct plan_item *item = plan_add(work, kind, RESOURCE_VIEW, NULL);

    if (wanted != NULL) {
        item->view.wanted = wanted;
        item->view.source = wanted->view->from;
        item->name = str_of(wanted->name);
        item->file = wanted->file;
        item->line = wanted->line;
        item->definition = wanted->definition;
    }
    if (stored != NULL) {
        item->view.source = stored->view_of;
        item->name = stored->name;
        item->topic_id = stored->id;
        item->definition_now = stored->view_definition;
    }
    return item;
}

/* False, with an item that says why: the cluster would refuse the view. */
static bool plan_check_view(struct plan_work *work,
                            const struct settings_view *wanted,
                            const struct topic *view)
{
    struct view_wanted asked = {.from = wanted->view->from,
                                .definition = wanted->definition};
    struct why why = {""};
    const struct state *state = work->input->state;
    enum err err =
        topic_view_check_level(wanted->view, state->schema_version, &why);

    if (err == ERR_NONE) {
        err = view_set_check(state, str_of(wanted->name), &asked, &why);
    }
    if (err == ERR_NONE ||
        (err == ERR_UNKNOWN_TOPIC_OR_PARTITION &&
         settings_provides_topic(work->input->settings, asked.from))) {
        return true;
    }
    plan_add_view(work, PLAN_ERROR, wanted, view)->why =
        arena_str(work->arena, str_of(why.text));
    return false;
}

/* Whether the source is compacted after the plan. */
static bool plan_source_is_compacted(const struct plan_work *work,
                                     struct str name)
{
    const struct settings_topic *wanted =
        settings_find_topic(work->input->settings, name);
    const struct topic *topic = topics_find(&work->input->state->topics, name);
    struct topic_settings after =
        topic == NULL ? work->defaults : topic->settings;
    const struct settings_config *policy =
        wanted == NULL
            ? NULL
            : settings_find_config(&wanted->configs, STR_LIT("cleanup.policy"));

    if (policy != NULL) {
        /* The settings have checked the value. */
        (void)!topic_config_set(&after, str_of(policy->name),
                                str_of(policy->value), NULL);
    }
    return (after.cleanup_policy & TOPIC_CLEANUP_COMPACT) != 0;
}

static void plan_warn_of_view(const struct plan_work *work,
                              struct plan_item *item)
{
    int64_t failed = plan_failures_count(work->input->failures, item->name,
                                         ATTACHMENT_SERIALIZER, work->arena);

    if (failed > 0 && item->view.wanted->view->stops_on_error &&
        str_eq(plan_member(item->definition_now, STR_LIT("on_error")),
               STR_LIT("skip"))) {
        plan_warn(work->arena, item,
                  arena_printf(work->arena,
                               "its plugins have failed for %lld record%s so "
                               "far, and readers will wait at such a record: "
                               "`tidemark plugin errors` shows why",
                               (long long)failed, failed == 1 ? "" : "s"));
    }
}

/* Whether the cluster has the view as it is declared. An upgrade must not stop
 * a reader, so only an apply or an edit brings the defaults of 0.12. */
static bool plan_view_is_same(const struct plan_work *work,
                              const struct plan_item *item)
{
    return str_eq(item->definition_now, item->definition) ||
           (work->input->is_for_broker &&
            str_eq(item->definition_now, item->view.wanted->former_definition));
}

static void plan_compare_view(struct plan_work *work,
                              const struct settings_view *wanted)
{
    const struct topic *stored =
        topics_find(&work->input->state->topics, str_of(wanted->name));
    const struct topic *view =
        stored != NULL && topic_is_view(stored) ? stored : NULL;

    if (wanted->absent && view != NULL) {
        plan_add_view(work, PLAN_DELETE, wanted, view);
    } else if (!wanted->absent && wanted->serializers != NULL &&
               plan_check_view(work, wanted, view)) {
        struct plan_item *item = plan_add_view(work, PLAN_VIEW, wanted, view);
        bool is_same = !plan_compare_lineup(work, item, wanted->serializers) &&
                       plan_view_is_same(work, item);

        if (wanted->view->lacks_choice &&
            !(is_same && work->input->is_for_broker) &&
            plan_source_is_compacted(work, wanted->view->from)) {
            work->count--;
            plan_add_view(work, PLAN_ERROR, wanted, view)->why =
                STR_LIT("its source is compacted, " TOPIC_VIEW_CHOICE);
        } else if (is_same) {
            work->count--;
        } else if (!work->input->is_for_broker) {
            plan_warn_of_view(work, item);
        }
    }
}

/* --- the order of a view and its source --- */

/* Whether each stored serializer stays as it is. */
static bool plan_only_appends(const struct plan_item *item)
{
    for (size_t i = 0; i < item->plugins_count; i++) {
        if (item->plugins[i].attached != NULL) {
            return false;
        }
    }
    return true;
}

/* Whether each wanted serializer is stored as it is. */
static bool plan_only_removes(const struct plan_item *item)
{
    for (size_t i = 0; i < item->chain_count; i++) {
        if (item->chain[i].wanted != NULL && !item->chain[i].is_same) {
            return false;
        }
    }
    return true;
}

/* Whether the new definition surely shows nothing that the old one hides. */
static bool plan_definition_narrows(const struct plan_item *item)
{
    struct str now = item->definition_now;
    struct str wanted = item->definition;
    struct str select = plan_member(now, STR_LIT("select"));
    struct str wanted_select = plan_member(wanted, STR_LIT("select"));
    struct str where = plan_member(now, STR_LIT("where"));
    struct str wanted_where = plan_member(wanted, STR_LIT("where"));
    struct jsonscan scan = {.at = where.ptr, .end = where.ptr + where.len};
    struct jsonscan_value field;
    struct jsonscan_value test;

    while (jsonscan_next(&scan, &field, &test)) {
        if (!str_eq(test.text, plan_member(wanted_where, field.text))) {
            return false;
        }
    }
    return (select.len == 0 ||
            (wanted_select.len > 0 &&
             str_is_null(plan_find_missing(wanted_select, select)))) &&
           (!item->view.wanted->view->has_tombstones ||
            !item->view.wanted->view->tests_values ||
            str_eq(plan_member(now, STR_LIT("tombstones")), STR_LIT("true")));
}

static bool plan_only_narrows(const struct plan_item *item)
{
    return plan_only_appends(item) && plan_definition_narrows(item);
}

/* item: changes or deletes a view. source: changes the source's serializers. */
static void plan_order_view(struct plan_item *item,
                            const struct plan_item *source)
{
    item->is_early = item->kind == PLAN_DELETE || plan_only_narrows(item) ||
                     plan_only_removes(source);
    if (!item->is_early && !plan_only_appends(source) &&
        item->reveals.len == 0) {
        item->reveals =
            STR_LIT("for a moment, the old view runs behind the new "
                    "serializers of its source: if a mask moves between "
                    "them, apply the change that hides more first");
    }
}

static void plan_order_views(struct plan_work *work)
{
    struct map sources = {0};

    /* The items of topics come first. */
    for (size_t i = 0; i < work->count; i++) {
        struct plan_item *item = &work->items[i];
        bool changes_view =
            !str_is_null(item->definition_now) &&
            (item->kind == PLAN_VIEW || item->kind == PLAN_DELETE);
        const struct plan_item *source =
            changes_view ? map_find(&sources, item->view.source) : NULL;

        if (item->kind == PLAN_LINEUP) {
            (void)map_put(&sources, item->name, item);
        } else if (source != NULL) {
            plan_order_view(item, source);
        } else if (changes_view && item->kind == PLAN_VIEW &&
                   work->input->is_for_broker) {
            /* A start may have skipped the serializers of the source. */
            item->is_early = plan_only_narrows(item);
        }
    }
    map_fini(&sources);
}

/* The controller refuses to delete a topic that has views. */
static void plan_keep_sources(struct plan_work *work)
{
    const struct settings *settings = work->input->settings;
    struct map kept = {0}; /* a view that stays, by the name of its source */
    struct topic *view;
    size_t at = 0;

    while (topics_next_view(&work->input->state->topics, &at, &view)) {
        const struct settings_view *wanted =
            settings_find_view(settings, view->name);

        if (wanted == NULL || !wanted->absent) {
            (void)map_put(&kept, view->view_of, view);
        }
        if (wanted == NULL) {
            plan_add_view(work, PLAN_UNMANAGED, NULL, view);
        }
    }
    for (size_t i = 0; i < work->count; i++) {
        struct plan_item *item = &work->items[i];

        view = item->kind == PLAN_DELETE ? map_find(&kept, item->name) : NULL;
        if (view != NULL) {
            item->kind = PLAN_ERROR;
            item->why = arena_printf(work->arena,
                                     "cannot be deleted, because the view "
                                     "\"%.*s\" reads it: declare "
                                     "that view with state = \"absent\" too",
                                     STR_ARG(view->name));
        }
    }
    map_fini(&kept);
}

void plan_compare_views(struct plan_work *work)
{
    const struct settings *settings = work->input->settings;

    for (size_t i = 0; i < settings->view_count; i++) {
        plan_compare_view(work, &settings->views[i]);
    }
    if (!work->input->is_for_broker) {
        plan_keep_sources(work);
    }
    plan_order_views(work);
    for (size_t i = 0; i < work->count; i++) {
        struct plan_item *item = &work->items[i];

        plan_warn_of_masks(work, item);
        if (item->kind == PLAN_VIEW && !str_is_null(item->definition_now) &&
            item->reveals.len == 0 && !plan_definition_narrows(item)) {
            item->reveals = STR_LIT(
                "its readers may get records or fields that it hides now");
        }
    }
}
