/* settings_views.c - the views that a config declares, beside its topics.
 *
 * plugin/view/view_take.h checks each view by itself. */
#include "config/settings/settings_private.h"

#include "plugin/host/traits_core.h"
#include "plugin/view/view_take.h"
#include "plugin/view/view_write.h"

static void views_refuse(struct settings_work *work,
                         const struct view_declared *view, struct str text)
{
    complaint_add(
        &work->complaints, view->place,
        arena_printf(work->complaints.arena, "views.%s", view->name.ptr).ptr,
        "%s", text.ptr);
}

/* keys: the names of the declared topics and the earlier views, by
 * topic_name_key(). */
static void views_check_name(struct settings_work *work, struct map *keys,
                             const struct view_declared *view,
                             struct settings_view *out)
{
    struct arena *arena = work->complaints.arena;
    char into[TOPIC_NAME_BYTES_MAX];
    const char *const *other =
        view->is_absent
            ? NULL
            : (const char *const *)map_put(
                  keys, topic_name_key(view->name, into), (void *)&out->name);

    if (settings_find_topic(work->out, view->name) != NULL) {
        views_refuse(work, view,
                     STR_LIT("a topic is declared with this name too: rename "
                             "the view, or remove one of them"));
    } else if (other != NULL) {
        bool is_topic = settings_find_topic(work->out, str_of(*other)) != NULL;

        views_refuse(work, view,
                     arena_printf(arena,
                                  "collides with %s.%s: names must differ in "
                                  "more than \".\" and \"_\"",
                                  is_topic ? "topics" : "views", *other));
    } else if (!str_is_null(topic_name_without_dlq(view->name))) {
        views_refuse(work, view,
                     STR_LIT("names that end in .dlq are for dead letters: "
                             "rename the view"));
    }
}

/* Completes the defaults, which depend on the plugins, and writes the view. */
static void views_define(struct view_declared *view, struct settings_view *out,
                         struct arena *arena)
{
    const struct settings_lineup *own = out->serializers;
    struct topic_view former = view->view;

    for (int32_t i = 0; own != NULL && i < own->count; i++) {
        const struct attachment_spec *spec = &own->items[i].spec;

        view->view.tests_values |=
            traits_may_filter_values(spec->files, spec->files_count);
    }
    if (!view->names_tombstones && view->view.tests_values) {
        view->view.has_tombstones = false;
        view->view.lacks_choice = true;
    }
    out->definition = view_write(&view->view, arena);
    former.stops_on_error &= view->names_on_error;
    former.has_tombstones &= view->names_tombstones;
    out->former_definition = view_write(&former, arena);
}

static void views_check_one(struct settings_work *work,
                            struct view_declared *view,
                            struct settings_view *out)
{
    struct arena *arena = &work->out->arena;
    const struct settings_topic *source;
    struct setting_given serializers = {
        view->serializers,
        arena_printf(work->complaints.arena, "views.%s.serializers",
                     view->name.ptr)
            .ptr,
        view->serializers == NULL ? SETTING_NOT_GIVEN : SETTING_FROM_FILE};

    *out = (struct settings_view){
        .name = view->name.ptr,
        .file = arena_str(arena, str_of(view->place.file)).ptr,
        .line = view->place.line,
        .source_partitions = -1,
        .absent = view->is_absent,
        .view = &view->view};
    if (view->is_absent) {
        return;
    }
    source = settings_find_topic(work->out, view->view.from);
    if (source != NULL && source->absent) {
        views_refuse(work, view,
                     arena_printf(work->complaints.arena,
                                  "its source \"%s\" has state = \"absent\": "
                                  "write that for the view too",
                                  source->name));
    }
    out->source_partitions = source == NULL ? -1 : source->partitions;
    if (map_find(&work->widened_views, view->name) != NULL) {
        struct settings_skipped *skipped =
            ARENA_NEW(arena, struct settings_skipped);

        *skipped = (struct settings_skipped){.topic = out->name,
                                             .next = work->out->skipped};
        work->out->skipped = skipped;
    } else {
        settings_check_view_serializers(work, &serializers, out);
    }
    views_define(view, out, arena);
}

/* A loop that fills one table again and again gives each view the last values.
 * seen: the earlier views, by line and definition. */
static void views_check_twin(struct settings_work *work, struct map *seen,
                             struct settings_view *view)
{
    const struct settings_view *twin;

    if (view->serializers == NULL || view->view->where.count == 0 ||
        map_find(seen, STR_LIT("")) != NULL) {
        return;
    }
    twin = map_put(seen,
                   arena_printf(work->complaints.arena, "%d %.*s", view->line,
                                STR_ARG(view->definition)),
                   view);
    if (twin != NULL) {
        (void)map_put(seen, STR_LIT(""), view); /* one warning is enough */
        complaint_add(&work->warnings,
                      (struct value_place){view->file, view->line}, "views",
                      "%s and %s have the same conditions; if a loop fills "
                      "their `where`, create that table inside the loop",
                      twin->name, view->name);
    }
}

/* Removes `where` from the views with a nil, which are skipped. It may have
 * become empty, and that would be a second error. */
static void views_drop_conditions(const struct settings_work *work)
{
    const struct value *views = work->views;

    for (size_t i = 0; views->kind == VALUE_MAP && i < views->table.count;
         i++) {
        struct value *view = &views->table.items[i];
        size_t kept = 0;

        if (!value_is_table(view) ||
            map_find(&work->widened_views, views->table.keys[i]) == NULL) {
            continue;
        }
        for (size_t j = 0; j < view->table.count; j++) {
            view->table.keys[kept] = view->table.keys[j];
            view->table.items[kept] = view->table.items[j];
            kept += !str_eq(view->table.keys[j], STR_LIT("where"));
        }
        view->table.count = kept;
    }
}

void settings_check_views(struct settings_work *work)
{
    struct settings *out = work->out;
    char into[TOPIC_NAME_BYTES_MAX];
    struct view_declared *views;
    struct map keys = {0};
    struct map seen = {0};

    if (work->views == NULL) {
        return;
    }
    views_drop_conditions(work);
    out->view_count =
        view_take_all(work->views, &work->complaints, &out->arena, &views);
    out->views = arena_array(&out->arena, out->view_count, sizeof(*out->views));
    for (size_t i = 0; i < out->topic_count; i++) {
        struct str key = topic_name_key(str_of(out->topics[i].name), into);

        if (!out->topics[i].absent && !str_is_null(key)) {
            (void)map_put(&keys, key, (void *)&out->topics[i].name);
        }
    }
    for (size_t i = 0; i < out->view_count; i++) {
        views_check_one(work, &views[i], &out->views[i]);
        views_check_name(work, &keys, &views[i], &out->views[i]);
        views_check_twin(work, &seen, &out->views[i]);
    }
    map_fini(&seen);
    map_fini(&keys);
    settings_sort(out->views, out->view_count, sizeof(*out->views));
}
