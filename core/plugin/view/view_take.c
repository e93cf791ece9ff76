/* view_take.c - see view_take.h.
 *
 *   views = { ["orders.eu"] = { from = "orders", where = { ... } } } */
#include "plugin/view/view_take.h"

#include "base/map.h"
#include "base/synonym.h"
#include "metadata/model/topic_config_core.h"
#include "plugin/lua/lookalike.h"
#include "plugin/view/condition_take.h"
#include "plugin/view/view_write.h"

#define VIEW_WHERE_EXAMPLE "{ [\"value.country\"] = \"DE\" }"

enum view_key {
    VIEW_FROM,
    VIEW_WHERE,
    VIEW_SERIALIZERS,
    VIEW_SELECT,
    VIEW_ON_ERROR,
    VIEW_TOMBSTONES,
    VIEW_STATE,
};

static const char *const view_keys[] = {
    [VIEW_FROM] = "from",
    [VIEW_WHERE] = "where",
    [VIEW_SERIALIZERS] = "serializers",
    [VIEW_SELECT] = "select",
    [VIEW_ON_ERROR] = "on_error",
    [VIEW_TOMBSTONES] = "tombstones",
    [VIEW_STATE] = "state",
};

static struct str view_take_name(const struct given *given, struct str name)
{
    struct why why;

    if (topic_name_check(name, &why)) {
        given_refuse(given, "%s%s", why.text,
                     lookalike_remark(given->check->complaints->arena, name));
    } else if (topic_name_is_reserved(name)) {
        given_refuse(given, "this name is reserved for the broker");
    }
    return arena_str(given->check->arena, name);
}

static struct str view_take_from(const struct given *given)
{
    if (given->value->kind != VALUE_TEXT) {
        given_refuse(
            given, "expected the name of one topic, such as \"orders\", not %s",
            given_show(given));
        return STR_LIT("");
    }
    return view_take_name(given, given->value->text);
}

/* Returns whether the value is the second word. */
static bool view_take_choice(const struct given *given, const char *first,
                             const char *second)
{
    struct str word =
        given->value->kind == VALUE_TEXT ? given->value->text : STR_NULL;

    if (!synonym_means(word, first) && !synonym_means(word, second)) {
        given_refuse(given, "expected \"%s\" or \"%s\", not %s", first, second,
                     given_show(given));
    }
    return synonym_means(word, second);
}

static void view_take_where(const struct given *given, struct where *out)
{
    struct given_check *check = given->check;
    struct condition *conditions;
    size_t count;

    if (given->value->kind != VALUE_MAP) {
        given_refuse(given,
                     "expected a table such as " VIEW_WHERE_EXAMPLE ", not %s",
                     given_show(given));
        return;
    }
    count = given->value->table.count;
    if (count == 0) {
        given_refuse(given, "the table is empty: add a condition, or remove "
                            "where to show all records");
        return;
    }
    if (count > WHERE_CONDITIONS_MAX) {
        given_refuse(given,
                     "can have %d conditions, not %zu: move some into a plugin",
                     WHERE_CONDITIONS_MAX, count);
        return;
    }
    conditions = arena_array(check->arena, count, sizeof(*conditions));
    for (size_t i = 0; i < count; i++) {
        struct given entry = given_entry(given, i);

        conditions[i] = condition_take(&entry);
        if (conditions[i].place == CONDITION_KEY_JSON) {
            given_refuse(&entry,
                         "only `consume --where` can test a field of the key: "
                         "test the whole key, or a field of the value");
        }
    }
    if (!check->is_wrong) {
        *out = where_compile(conditions, count, check->arena);
    }
}

static struct str view_take_path(const struct given *given)
{
    struct why why;

    if (given->value->kind != VALUE_TEXT) {
        given_refuse(given,
                     "expected JSON paths, as in select = { \"id\", "
                     "\"customer.name\" }, not %s",
                     given_show(given));
        return STR_NULL;
    }
    if (path_check(given->value->text, &why)) {
        given_refuse(given, "%s", why.text);
    }
    return arena_str(given->check->arena, given->value->text);
}

/* A single path needs no list around it. */
static void view_take_select(const struct given *given, struct select *out)
{
    bool is_list = given->value->kind == VALUE_LIST;
    size_t count = is_list ? given->value->table.count : 1;
    struct str paths[PATH_COUNT_MAX];

    if (count > PATH_COUNT_MAX) {
        given_refuse(given,
                     "can have %d paths, not %zu: select whole objects instead "
                     "of their fields",
                     PATH_COUNT_MAX, count);
        return;
    }
    for (size_t i = 0; i < count; i++) {
        struct given item = is_list ? given_entry(given, i) : *given;

        paths[i] = view_take_path(&item);
    }
    if (!given->check->is_wrong) {
        *out = select_compile(paths, count, given->check->arena);
    }
}

static void view_take_entry(const struct given *entry,
                            struct view_declared *out)
{
    switch (given_find_key(entry, view_keys, ARRAY_COUNT(view_keys),
                           "a view has from, where, serializers, select, "
                           "on_error, tombstones and state; its partitions and "
                           "configs are those of its source")) {
    case VIEW_FROM:
        out->view.from = view_take_from(entry);
        break;
    case VIEW_WHERE:
        view_take_where(entry, &out->view.where);
        break;
    case VIEW_SERIALIZERS:
        out->serializers = entry->value;
        break;
    case VIEW_SELECT:
        view_take_select(entry, &out->view.select);
        break;
    case VIEW_ON_ERROR:
        out->view.stops_on_error = view_take_choice(entry, "skip", "stop");
        out->names_on_error = true;
        break;
    case VIEW_TOMBSTONES:
        out->view.has_tombstones = given_flag(entry);
        out->names_tombstones = true;
        break;
    case VIEW_STATE:
        out->is_absent = view_take_choice(entry, "present", "absent");
        break;
    default:
        break;
    }
}

void view_take_one(const struct given *given, struct view_declared *out)
{
    *out = (struct view_declared){.place = given->value->place,
                                  .view.stops_on_error = true};
    if (given->value->kind != VALUE_MAP) {
        given_refuse(given,
                     "expected a table such as { from = \"orders\", where "
                     "= " VIEW_WHERE_EXAMPLE " }, not %s",
                     given_show(given));
        return;
    }
    for (size_t i = 0; i < given->value->table.count; i++) {
        struct given entry = given_entry(given, i);

        view_take_entry(&entry, out);
    }
    out->view.tests_values = where_tests_value(&out->view.where);
    if (!out->names_tombstones) {
        out->view.has_tombstones = !out->view.tests_values;
    }
    if (str_is_null(out->view.from) && !out->is_absent) {
        given_miss(given, "the source is missing: add from = \"TOPIC\"");
    }
}

/* names: of all views of the config. */
static void view_take_named(const struct given *entry, const struct map *names,
                            struct view_declared *out)
{
    size_t bytes;

    view_take_one(entry, out);
    out->name = view_take_name(entry, entry->key);
    if (entry->check->is_wrong || out->is_absent) {
        return;
    }
    if (map_find(names, out->view.from) != NULL) {
        given_refuse(entry,
                     "its source \"%s\" is a view: name a topic in from, and "
                     "give the view another name than its source",
                     out->view.from.ptr);
    }
    bytes = view_write(&out->view, entry->check->complaints->arena).len;
    if (bytes > VIEW_BYTES_MAX) {
        given_refuse(entry,
                     "the definition has %zu bytes, but can have %d: shorten "
                     "its lists of values, or use min, max or prefix",
                     bytes, VIEW_BYTES_MAX);
    }
}

size_t view_take_all(const struct value *views, struct complaints *complaints,
                     struct arena *arena, struct view_declared **out)
{
    struct given_check check = {
        .complaints = complaints, .arena = arena, .root = "views"};
    struct given table = {.check = &check, .value = views};
    struct map names = {0};
    size_t count = 0;

    *out = NULL;
    if (views->kind != VALUE_MAP) {
        given_refuse(&table,
                     "expected a table such as { [\"orders.eu\"] = { from = "
                     "\"orders\" } }, not %s",
                     given_show(&table));
        return 0;
    }
    *out = arena_array(arena, views->table.count, sizeof(**out));
    for (size_t i = 0; i < views->table.count; i++) {
        (void)map_put(&names, views->table.keys[i], &table);
    }
    for (size_t i = 0; i < views->table.count; i++) {
        struct given entry = given_entry(&table, i);

        check.is_wrong = false;
        view_take_named(&entry, &names, &(*out)[count]);
        count += !check.is_wrong;
    }
    map_fini(&names);
    return count;
}
