/* view_read.c - see view_read.h. */
#include "plugin/view/view_read.h"

#include "base/mem.h"
#include "plugin/view/view_take.h"
#include "plugin/view/view_write.h"

enum { VIEW_READ_DEPTH_MAX = 3 }; /* the view, `where`, and one condition */

/* Converts checked JSON to the data that a config would give. Names must be
 * sorted, so none is there twice. */
// NOLINTNEXTLINE(misc-no-recursion): VIEW_READ_DEPTH_MAX bounds it
static bool view_read_value(const struct jsonscan_value *json, int depth,
                            struct arena *arena, struct value *out)
{
    const struct jsonscan start = {.at = json->text.ptr,
                                   .end = json->text.ptr + json->text.len};
    bool is_object = json->kind == JSONSCAN_OBJECT;
    struct jsonscan scan = start;
    struct jsonscan_value name;
    struct jsonscan_value item;
    size_t count = 0;

    if (!is_object && json->kind != JSONSCAN_ARRAY) {
        return given_from_json(json, arena, out);
    }
    while (jsonscan_next(&scan, is_object ? &name : NULL, &item)) {
        count++;
    }
    *out = (struct value){
        .kind = is_object || count == 0 ? VALUE_MAP : VALUE_LIST,
        .table = {.items = arena_array(arena, count, sizeof(struct value)),
                  .keys = arena_array(arena, count, sizeof(struct str)),
                  .count = count}};
    scan = start;
    for (size_t i = 0; jsonscan_next(&scan, is_object ? &name : NULL, &item);
         i++) {
        struct value key = {.text = STR_LIT("item")};

        if (depth == VIEW_READ_DEPTH_MAX ||
            (is_object &&
             (!given_from_json(&name, arena, &key) ||
              (i > 0 && str_cmp(out->table.keys[i - 1], key.text) >= 0))) ||
            !view_read_value(&item, depth + 1, arena, &out->table.items[i])) {
            return false;
        }
        out->table.keys[i] = key.text;
    }
    return true;
}

static enum err view_read_checked(struct str text, struct given_check *check,
                                  struct topic_view *out, struct why *why)
{
    struct jsonscan scan = {.at = text.ptr, .end = text.ptr + text.len};
    struct view_declared declared;
    struct jsonscan_value json;
    struct value value;

    if (!jsonscan_read(&scan, &json) || !jsonscan_ends(&scan) ||
        !view_read_value(&json, 0, check->complaints->arena, &value)) {
        return why_set(why, ERR_INVALID, "it is not JSON in the expected form");
    }
    view_take_one(&(struct given){.check = check, .value = &value}, &declared);
    if (check->is_wrong) {
        return complaint_tell(check->complaints, ERR_INVALID, why);
    }
    if (declared.is_absent || declared.serializers != NULL) {
        return why_set(why, ERR_INVALID, "it has a state or serializers");
    }
    *out = declared.view;
    return ERR_NONE;
}

enum err view_read(struct str text, struct arena *arena, struct topic_view *out,
                   struct why *why)
{
    struct arena scratch = {0};
    struct complaints complaints = {.arena = &scratch};
    struct given_check check = {
        .complaints = &complaints, .arena = arena, .root = "view"};
    enum err err = text.len == 0 || text.len > VIEW_BYTES_MAX
                       ? why_set(why, ERR_INVALID, "it has %zu bytes", text.len)
                       : view_read_checked(text, &check, out, why);

    arena_reset(&scratch);
    return err ? why_wrap(why, err, "cannot read the definition of the view")
               : ERR_NONE;
}

/* In the arena of a struct topic_parsed. */
struct view_kept {
    struct topic_view view;
    struct view_counts counts;
};

const struct topic_view *view_read_topic(const struct topic *topic)
{
    struct topic *shared = (struct topic *)(uintptr_t)topic;
    struct topic_parsed *first = atomic_load(&shared->parsed);
    struct topic_parsed *parsed;
    struct topic_view *view;

    if (first != NULL) {
        return first->view;
    }
    parsed = MEM_NEW(struct topic_parsed);
    view = &ARENA_NEW(&parsed->arena, struct view_kept)->view;
    if (view_read(topic->view_definition, &parsed->arena, view, NULL) ==
        ERR_NONE) {
        topic_view_set_legacy_fields(view, topic->has_legacy_fields);
        parsed->view = view;
    }
    if (atomic_compare_exchange_strong(&shared->parsed, &first, parsed)) {
        return parsed->view;
    }
    arena_reset(&parsed->arena); /* another thread was faster */
    mem_free(parsed);
    return first->view;
}

struct view_counts *view_read_counts(const struct topic *topic)
{
    struct topic_view *view =
        (struct topic_view *)(uintptr_t)view_read_topic(topic);

    return view == NULL ? NULL
                        : &container_of(view, struct view_kept, view)->counts;
}
