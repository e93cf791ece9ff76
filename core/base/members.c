/* members.c - see members.h. */
#include "base/members.h"

#include "base/base64.h"
#include <inttypes.h>

void members_refuse(struct members *members, const char *name,
                    const char *expected)
{
    if (members->err == ERR_NONE) {
        members->err = why_set(members->why, ERR_INVALID, "%s.%s: expected %s",
                               members->path, name, expected);
    }
}

const struct jsontree *members_find(struct members *members, const char *name)
{
    for (const struct jsontree *at = members->object->first; at != NULL;
         at = at->next) {
        if (str_eq(at->name, str_of(name)) &&
            members->taken_count < MEMBERS_MAX) {
            members->taken[members->taken_count++] = at;
            return at;
        }
    }
    return NULL;
}

const struct jsontree *members_kind(struct members *members, const char *name,
                                    enum jsontree_kind kind,
                                    const char *expected)
{
    const struct jsontree *at =
        members->err == ERR_NONE ? members_find(members, name) : NULL;

    if (at == NULL || at->kind != kind) {
        members_refuse(members, name, expected);
        return NULL;
    }
    return at;
}

struct str members_text(struct members *members, const char *name)
{
    const struct jsontree *at =
        members_kind(members, name, JSONTREE_TEXT, "a text");

    return at == NULL ? STR_NULL : at->text;
}

struct str members_text_or_null(struct members *members, const char *name)
{
    const struct jsontree *at =
        members->err == ERR_NONE ? members_find(members, name) : NULL;

    if (at == NULL ||
        (at->kind != JSONTREE_TEXT && at->kind != JSONTREE_NULL)) {
        members_refuse(members, name, "a text or null");
        return STR_NULL;
    }
    return at->text;
}

struct str members_bytes(struct members *members, const char *name)
{
    const char *other = arena_printf(members->arena, "%s_base64", name).ptr;
    const struct jsontree *at =
        members->err == ERR_NONE ? members_find(members, other) : NULL;
    struct str bytes = STR_NULL;

    if (at == NULL) {
        return members_text(members, name);
    }
    if (at->kind != JSONTREE_TEXT ||
        !base64_read(at->text, members->arena, &bytes)) {
        members_refuse(members, other, "base64");
    }
    return bytes;
}

int64_t members_number(struct members *members, const char *name, int64_t min,
                       int64_t max)
{
    const struct jsontree *at =
        members_kind(members, name, JSONTREE_WHOLE, "a whole number");

    if (at != NULL && (at->whole < min || at->whole > max)) {
        struct str expected =
            arena_printf(members->arena, "%" PRId64 " to %" PRId64, min, max);

        members_refuse(members, name, expected.ptr);
    }
    return at == NULL ? 0 : at->whole;
}

bool members_bool(struct members *members, const char *name)
{
    const struct jsontree *at =
        members_kind(members, name, JSONTREE_BOOL, "true or false");

    return at != NULL && at->whole != 0;
}

size_t members_count(const struct jsontree *parent)
{
    size_t count = 0;

    for (const struct jsontree *at = parent == NULL ? NULL : parent->first;
         at != NULL; at = at->next) {
        count++;
    }
    return count;
}

void members_end(struct members *members)
{
    size_t taken = 0;

    for (const struct jsontree *at = members->object->first;
         at != NULL && members->err == ERR_NONE; at = at->next) {
        for (taken = 0;
             taken < members->taken_count && members->taken[taken] != at;
             taken++) {
        }
        if (taken == members->taken_count) {
            members->err =
                why_set(members->why, ERR_INVALID,
                        "%s.%.*s: this broker does not know it: is it "
                        "of another version than the command?",
                        members->path, STR_ARG(at->name));
        }
    }
}

struct members members_enter(const struct members *outer,
                             const struct jsontree *object, const char *name)
{
    return (struct members){
        .object = object,
        .arena = outer->arena,
        .path = arena_printf(outer->arena, "%s.%s", outer->path, name).ptr,
        .err = outer->err,
        .why = outer->why};
}

void members_leave(struct members *outer, struct members *inner)
{
    members_end(inner);
    outer->err = inner->err;
}
