/* review.c - finds mistakes in a plugin's source that show only when their line
 * runs.
 *
 * names.c lists the uses of libraries and records. Names of libraries are
 * looked up in a real sandbox, so the messages are those of a broker. */
#include "plugin/host/review.h"

#include "plugin/host/names.h"
#include "plugin/host/plugin_globals.h"
#include "plugin/host/plugin_private.h"
#include "plugin/lua/vm.h"
#include "plugin/tm/tm_modules.h"

enum { REVIEW_PARTS = 3, REVIEW_BYTES = 4 << 20, REVIEW_MS = 10000 };

struct review {
    const struct plugin_manifest *manifest;
    struct complaints *errors;
    struct complaints *warnings;
    struct vm vm;
    bool is_library;
    /* The current use. */
    struct value_place place;
    enum names_access access;
    const char *parts[REVIEW_PARTS]; /* of its path; "": it is shorter */
};

static bool review_is(const struct review *r, int part, const char *name)
{
    return strcmp(r->parts[part], name) == 0;
}

static void review_split(struct review *r, struct str path)
{
    const char *at = path.ptr;

    for (int i = 0; i < REVIEW_PARTS; i++) {
        size_t bytes = strcspn(at, ".");

        r->parts[i] = arena_str(r->errors->arena, str_sub(at, bytes)).ptr;
        at += bytes + (at[bytes] == '.');
    }
}

static void review_record(const struct review *r)
{
    bool is_assigned = r->access == NAMES_ASSIGNED;
    struct why why;

    if (review_is(r, 1, "")) {
        return;
    }
    if (is_assigned && review_is(r, 2, "")) {
        complaint_add(
            r->errors, r->place, NULL, "%s",
            plugin_record_read_only(r->manifest->kind_id == PLUGIN_PROCESSOR));
    } else if (is_assigned && review_is(r, 1, "headers")) {
        complaint_add(r->warnings, r->place, NULL,
                      "record.headers is a copy, so this has no effect; change "
                      "`local headers = record.headers`, and %s "
                      "{ headers = headers }",
                      r->manifest->kind_id == PLUGIN_PROCESSOR ? "call tm.emit"
                                                               : "return");
    } else if (!review_is(r, 1, "?") &&
               plugin_record_lacks(r->parts[1],
                                   r->manifest->kind_id == PLUGIN_PROCESSOR,
                                   &why)) {
        complaint_add(r->warnings, r->place, NULL, "%s", why.text);
    }
}

static int review_open_globals(lua_State *lua)
{
    plugin_globals_open(lua);
    return 0;
}

/* Raises if the libraries lack the current path. */
static int review_look_up(lua_State *lua)
{
    const struct review *r = lua_touserdata(lua, 1);

    lua_pushglobaltable(lua);
    for (int i = 0; i < REVIEW_PARTS && lua_istable(lua, -1) &&
                    !review_is(r, i, "") && !review_is(r, i, "?");
         i++) {
        lua_getfield(lua, -1, r->parts[i]);
    }
    return 0;
}

/* A library may have functions for other plugins, which this one never calls.
 */
static void review_needs(const struct review *r)
{
    for (size_t i = 0; tm_modules[i] != NULL; i++) {
        const char *name = tm_modules[i]->name;

        if (tm_modules[i]->need != TM_NEEDS_NOTHING && review_is(r, 1, name) &&
            !review_is(r, 2, "") &&
            strstr(r->manifest->needs.ptr, name) == NULL) {
            complaint_add(r->is_library ? r->warnings : r->errors, r->place,
                          NULL,
                          "tm.%s must be asked for: add needs = { \"%s\" } to "
                          "the table that the plugin returns",
                          name, name);
        }
    }
}

/* Complains if a plugin of another kind uses a function of processors. */
static bool review_needs_processor(const struct review *r)
{
    if (r->manifest->kind_id == PLUGIN_PROCESSOR ||
        !(review_is(r, 1, "emit") || review_is(r, 1, "forward") ||
          review_is(r, 1, "lookup") || review_is(r, 1, "state"))) {
        return false;
    }
    complaint_add(r->is_library ? r->warnings : r->errors, r->place, NULL,
                  "tm.%s " TM_ONLY_PROCESSORS ", but this plugin is %s",
                  r->parts[1], plugin_kind_phrase(r->manifest->kind_id));
    return true;
}

static void review_verdict(const struct review *r)
{
    for (size_t i = 0; i < tm_verdict.count; i++) {
        if (!review_is(r, 1, tm_verdict.functions[i].name)) {
            continue;
        }
        if (r->manifest->kind_id == PLUGIN_PROCESSOR &&
            !review_is(r, 1, "dead_letter")) {
            complaint_add(r->is_library ? r->warnings : r->errors, r->place,
                          NULL,
                          "a processor cannot return tm.%s(): return nothing, "
                          "or tm.dead_letter()",
                          r->parts[1]);
        } else if (r->manifest->kind_id == PLUGIN_ROUTER &&
                   (review_is(r, 1, "mark") || review_is(r, 1, "reject"))) {
            complaint_add(r->is_library ? r->warnings : r->errors, r->place,
                          NULL, PLUGIN_ROUTER_VERDICTS, r->parts[1]);
        } else if (r->access == NAMES_DISCARDED) {
            complaint_add(r->warnings, r->place, NULL,
                          "tm.%s() has no effect unless it is returned; write "
                          "`return tm.%s(...)`",
                          r->parts[1], r->parts[1]);
        }
    }
}

static void review_use(struct review *r, const struct names_use *use)
{
    struct why why;

    r->place.line = use->line;
    r->access = use->access;
    review_split(r, use->path);
    if (review_is(r, 0, "all")) {
        return;
    }
    if (review_is(r, 0, "record")) {
        review_record(r);
    } else if (vm_run(&r->vm, review_look_up, r, &why) == ERR_INVALID) {
        complaint_add(r->errors, r->place, NULL, "%s", why.text);
    } else if (review_is(r, 0, "tm") && !review_needs_processor(r)) {
        review_needs(r);
        review_verdict(r);
    }
}

void review_program(const struct plugin_program *program,
                    struct complaints *errors, struct complaints *warnings)
{
    struct review r = {.manifest = plugin_program_manifest(program),
                       .errors = errors,
                       .warnings = warnings};
    const struct plugin_file *files;
    int32_t count = plugin_program_files(program, &files);
    struct why why;

    if (vm_open(&r.vm, REVIEW_BYTES, REVIEW_MS, &why) ||
        vm_run(&r.vm, review_open_globals, NULL, &why)) {
        count = 0;
    }
    for (int32_t i = 0; i < count; i++) {
        r.place.file = arena_str(errors->arena, files[i].name).ptr;
        r.is_library = i > 0;
        for (const struct names_use *use = names_list_uses(
                 errors->arena, files[i].text, plugin_globals_names, i == 0);
             use != NULL; use = use->next) {
            review_use(&r, use);
        }
    }
    vm_close(&r.vm);
}
