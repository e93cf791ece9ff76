/* request.c - see request.h. */
#include "tools/job/request.h"

#include "base/members.h"
#include "tools/cli/record_json.h"
#include "plugin/view/where_text.h"
#include "base/args.h"
#include "base/units.h"

#include <inttypes.h>

enum {
    BROWSE_COUNT = 50,
    BROWSE_COUNT_MAX = 1000,
    BROWSE_FIELD_BYTES = 2048,
};

static bool request_has(const struct members *members, const char *name)
{
    return jsontree_member(members->object, name)->kind != JSONTREE_NULL;
}

static bool request_flag(struct members *members, const char *name)
{
    return request_has(members, name) && members_bool(members, name);
}

static struct browse_cursor request_cursor(struct members *members,
                                           const char *name)
{
    const char *expected = "an array with an offset or null for each partition";
    const struct jsontree *list =
        members_kind(members, name, JSONTREE_ARRAY, expected);
    struct browse_cursor cursor = {
        .offsets = arena_array(members->arena, members_count(list) + 1,
                               sizeof(*cursor.offsets))};

    for (const struct jsontree *at = list == NULL ? NULL : list->first;
         at != NULL; at = at->next) {
        bool is_offset = at->kind == JSONTREE_WHOLE && at->whole >= 0;

        if (!is_offset && at->kind != JSONTREE_NULL) {
            members_refuse(members, name, expected);
        }
        cursor.offsets[cursor.count++] =
            is_offset ? at->whole : BROWSE_NO_OFFSET;
    }
    return cursor;
}

int64_t browse_cursor_offset(const struct browse_cursor *cursor,
                             int32_t partition)
{
    return (size_t)partition < cursor->count ? cursor->offsets[partition]
                                             : BROWSE_NO_OFFSET;
}

static enum err request_read_from(struct members *members, int64_t now_ms,
                                  struct browse_request *out)
{
    const struct jsontree *from = jsontree_member(members->object, "from");
    struct str text;

    if (from->kind == JSONTREE_ARRAY) {
        out->from = request_cursor(members, "from");
    }
    if (from->kind == JSONTREE_ARRAY || from->kind == JSONTREE_NULL) {
        return members->err;
    }
    text = from->kind == JSONTREE_WHOLE
               ? arena_printf(members->arena, "%" PRId64, from->whole)
               : arena_str(members->arena, members_text(members, "from"));
    if (members->err == ERR_NONE &&
        ((args_is_by_person() && units_check_months(text, members->why)) ||
         place_parse(text.ptr, now_ms, &out->place, members->why))) {
        return why_wrap(members->why, ERR_INVALID, "from");
    }
    out->has_place = true;
    out->place.is_committed = true;
    return members->err;
}

static enum err request_read_where(struct members *members,
                                   struct browse_request *out)
{
    const struct jsontree *where = jsontree_member(members->object, "where");
    const char **texts = (const char **)arena_array(
        members->arena, members_count(where) + 1, sizeof(*texts));
    size_t count = 0;

    if (where->kind == JSONTREE_NULL) {
        return ERR_NONE;
    }
    for (const struct jsontree *at =
             where->kind == JSONTREE_ARRAY ? where->first : where;
         at != NULL; at = at == where ? NULL : at->next) {
        if (at->kind != JSONTREE_TEXT ||
            strlen(arena_str(members->arena, at->text).ptr) != at->text.len) {
            members_refuse(members, "where",
                           "a condition, or an array of them");
            return members->err;
        }
        texts[count++] = arena_str(members->arena, at->text).ptr;
    }
    if (where_text_parse(texts, count, members->arena, &out->where,
                         members->why) != ERR_NONE) {
        return why_wrap(members->why, ERR_INVALID, "where");
    }
    return ERR_NONE;
}

enum err browse_request_read(const struct jsontree *tree, int64_t now_ms,
                             struct arena *arena, struct browse_request *out,
                             struct why *why)
{
    struct members members = {
        .object = tree, .arena = arena, .path = "request", .why = why};
    bool is_whole = request_flag(&members, "whole");
    enum err err;

    *out = (struct browse_request){
        .topic = members_text(&members, "topic"),
        .partition = -1,
        .count = is_whole ? 1 : BROWSE_COUNT,
        .field_bytes_max = is_whole ? RECORD_JSON_WHOLE : BROWSE_FIELD_BYTES};
    out->follows = request_flag(&members, "follow");
    if (request_has(&members, "partition")) {
        out->partition =
            (int32_t)members_number(&members, "partition", 0, INT32_MAX);
    }
    if (request_has(&members, "count")) {
        out->count = (int32_t)members_number(&members, "count", 1,
                                             is_whole ? 1 : BROWSE_COUNT_MAX);
    }
    if (request_has(&members, "before")) {
        out->before = request_cursor(&members, "before");
    }
    err = request_read_from(&members, now_ms, out);
    err = err ? err : request_read_where(&members, out);
    if (!err && out->before.offsets != NULL &&
        (out->follows || request_has(&members, "from"))) {
        return why_set(why, ERR_INVALID,
                       "\"before\" reads backwards: leave out \"from\" and "
                       "\"follow\"");
    }
    if (!err && is_whole && (out->follows || out->partition < 0)) {
        return why_set(why, ERR_INVALID,
                       "\"whole\" gives one record: name a \"partition\", and "
                       "leave out \"follow\"");
    }
    return err;
}
