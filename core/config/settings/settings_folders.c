/* settings_folders.c - where plugins are: in the folders of the settings, and
 * last those that come with the program. */
#include "config/settings/settings_private.h"

#include "plugin/host/plugin_shipped.h"
#include "plugin/lua/evaluate.h"

enum { FOLDERS_MAX = 16 };

/* "./plugins/" is "plugins". */
static struct str folders_trim(struct str text)
{
    while (text.len > 2 && memcmp(text.ptr, "./", 2) == 0) {
        text = str_sub(text.ptr + 2, text.len - 2);
    }
    while (text.len > 1 && text.ptr[text.len - 1] == '/') {
        text.len--;
    }
    return text;
}

static bool folders_add(struct settings_work *work,
                        const struct setting_given *given,
                        const struct value *value, struct plugin_folder *out)
{
    struct arena *arena = &work->out->arena;
    const char *file = work->input->config_path;
    const char *slash = file == NULL ? NULL : strrchr(file, '/');
    struct str name;

    if (value->kind != VALUE_TEXT || value->text.len == 0 ||
        memchr(value->text.ptr, '\0', value->text.len) != NULL) {
        complaint_add(&work->complaints, value->place, given->path,
                      "expected a folder such as \"plugins\", or a list of "
                      "them, got %s",
                      value_show(work->complaints.arena, value).ptr);
        return false;
    }
    name = folders_trim(value->text);
    out->name = arena_str(arena, name).ptr;
    out->path = evaluate_home(arena, work->env, out->name);
    if (out->path == NULL) {
        complaint_add(&work->complaints, value->place, given->path, "%s",
                      EVALUATE_NO_HOME);
        return false;
    }
    /* A --set is relative to where the command was given. */
    if (slash != NULL && out->path[0] != '/' &&
        given->source != SETTING_FROM_SET) {
        out->path =
            arena_printf(arena, "%.*s/%s", (int)(slash - file), file, out->path)
                .ptr;
    }
    return true;
}

void settings_check_folders(struct settings_work *work)
{
    static const struct value initial = {.kind = VALUE_TEXT,
                                         .text = {"plugins", 7}};
    struct setting_given given = *settings_given(work, "plugins.path");
    struct settings_folders *out = &work->out->plugins;
    const struct value *items;
    size_t count = 1;
    struct plugin_folder *folders;

    if (given.source == SETTING_NOT_GIVEN) {
        given.value = &initial;
    }
    items = given.value;
    if (items->kind == VALUE_MISSING) {
        return;
    }
    if (items->kind == VALUE_LIST && items->table.count <= FOLDERS_MAX) {
        count = items->table.count;
        items = items->table.items;
    }
    folders = arena_array(&work->out->arena, count + 1, sizeof(folders[0]));
    /* The folders of a received config are on another machine. */
    for (size_t i = 0; i < count && work->input->received == NULL; i++) {
        if (folders_add(work, &given, &items[i], &folders[out->count])) {
            out->count++;
        }
    }
    folders[out->count++] = plugin_shipped_folder(&work->out->arena);
    out->items = folders;
}
