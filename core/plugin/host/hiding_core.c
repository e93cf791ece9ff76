/* hiding_core.c - see hiding_core.h. */
#include "plugin/host/hiding_core.h"

#include "base/array.h"
#include "base/jsonpath.h"

static bool hiding_skip(struct str *text, struct str start)
{
    if (text->len < start.len || memcmp(text->ptr, start.ptr, start.len) != 0) {
        return false;
    }
    *text = str_sub(text->ptr + start.len, text->len - start.len);
    return true;
}

static bool hiding_has(struct str text, const char *part)
{
    return text.len > 0 && memmem(text.ptr, text.len, part, strlen(part));
}

/* Any other value than a JSON array counts as an empty one. */
static struct jsonscan hiding_scan(struct str list)
{
    list = list.len > 0 && list.ptr[0] == '[' ? list : STR_LIT("[]");
    return (struct jsonscan){.at = list.ptr, .end = list.ptr + list.len};
}

/* --- the fields of a mask --- */

static void hiding_push(struct hidings *list, struct hiding mask,
                        const char *field, size_t bytes, struct arena *arena)
{
    mask.field = arena_str(arena, str_sub(field, bytes));
    *ARRAY_PUSH_LEAN(arena, list->items, list->count) = mask;
}

/* `redact` takes "user/email" or "a;b" also for mistyped paths. */
static void hiding_add_guesses(struct hidings *list, struct hiding mask,
                               struct str given, struct arena *arena)
{
    char *room = arena_raw(arena, given.len);
    struct str rest = given;

    while (rest.len > 0) {
        size_t bytes = 0;

        while (rest.len > 0 && !hiding_skip(&rest, STR_LIT(";")) &&
               !hiding_skip(&rest, STR_LIT("|"))) {
            if (hiding_skip(&rest, STR_LIT("/")) ||
                hiding_skip(&rest, STR_LIT("->")) ||
                hiding_skip(&rest, STR_LIT("::"))) {
                room[bytes++] = '.';
            } else {
                room[bytes++] = rest.ptr[0];
                rest = str_sub(rest.ptr + 1, rest.len - 1);
            }
        }
        if (bytes > 0 && !str_eq(str_sub(room, bytes), given)) {
            hiding_push(list, mask, room, bytes, arena);
        }
    }
}

/* In `redact`, a backslash makes the next sign a part of the name. */
static void hiding_add_of_redact(struct hidings *list, struct hiding mask,
                                 struct str given, struct arena *arena)
{
    char *room = arena_raw(arena, given.len + 1);
    size_t bytes = 0;

    for (size_t i = 0; i < given.len; i++) {
        i += given.ptr[i] == '\\' && i + 1 < given.len;
        room[bytes++] = given.ptr[i];
    }
    hiding_push(list, mask, room, bytes, arena);
    if (bytes == given.len && !hiding_has(given, "://")) {
        hiding_add_guesses(list, mask, given, arena);
    }
}

void hiding_add(struct hidings *list, const struct attachment_spec *spec,
                const struct traits *traits, struct arena *arena)
{
    struct str except = jsonscan_get(spec->options, STR_LIT("except")).text;
    bool is_redact = traits_of_name(spec->plugin).hides;
    struct hiding mask = {
        .except = arena_str(arena, str_is_null(except) ? STR_LIT("") : except),
        .at_fetch = (spec->flags & ATTACHMENT_HAS_ON_FETCH) != 0,
        .is_constant = is_redact};
    size_t before = list->count;

    for (int32_t i = 0; i < traits->options_count; i++) {
        struct jsonscan_value option =
            jsonscan_get(spec->options, traits->options[i]);
        struct jsonscan scan =
            hiding_scan(option.kind == JSONSCAN_ARRAY ? option.text : STR_NULL);
        struct jsonscan_value path;

        while (jsonscan_next(&scan, NULL, &path) &&
               path.kind == JSONSCAN_TEXT) {
            char *room = arena_raw(arena, path.text.len + 1);
            size_t bytes = jsonscan_unescape(path.text, room);

            if (is_redact) {
                hiding_add_of_redact(list, mask, str_sub(room, bytes), arena);
            } else {
                hiding_push(list, mask, room, bytes, arena);
            }
        }
    }
    if (list->count == before && traits->hides && !traits->is_guess) {
        *ARRAY_PUSH_LEAN(arena, list->items, list->count) = mask;
    }
}

/* --- paths --- */

/* Takes the first name of a field. The rest is null behind the last one. */
static struct str hiding_take_name(struct str *field)
{
    struct str behind = *field;
    struct jsonpath_step step = jsonpath_take(&behind);
    const char *dot;

    if (step.is_quoted && hiding_has(step.name, ".")) {
        *field = behind.len == 0 ? STR_NULL : behind;
        return step.name;
    }
    dot = memchr(field->ptr, '.', field->len);
    step.name =
        str_sub(field->ptr, dot ? (size_t)(dot - field->ptr) : field->len);
    *field = dot ? str_sub(dot + 1, field->len - step.name.len - 1) : STR_NULL;
    return step.name;
}

/* Takes a name, which may have dots, off a path that begins with it. */
static bool hiding_pass_name(struct str *path, struct str name)
{
    struct str rest = *path;

    if (!hiding_skip(&rest, name) || (rest.len > 0 && rest.ptr[0] != '.')) {
        return false;
    }
    *path = hiding_skip(&rest, STR_LIT(".")) ? rest : STR_NULL;
    return true;
}

static bool hiding_is_struct_field(struct str name)
{
    return str_eq(name, STR_LIT("fields")) || str_eq(name, STR_LIT("values")) ||
           str_eq(name, STR_LIT("struct_value")) ||
           str_eq(name, STR_LIT("list_value"));
}

bool hiding_covers(struct str mask, struct str field, bool has_struct)
{
    while (!str_is_null(mask) && !str_is_null(field)) {
        struct str name = hiding_take_name(&field);

        if (!hiding_pass_name(&mask, name) &&
            (!has_struct || !hiding_is_struct_field(name))) {
            return false;
        }
    }
    return str_is_null(mask);
}

bool hiding_lists(const struct hidings *list, struct str field)
{
    for (size_t i = 0; i < list->count; i++) {
        if (!str_is_null(list->items[i].field) &&
            hiding_covers(list->items[i].field, field, false)) {
            return true;
        }
    }
    return false;
}

struct str hiding_enter(struct str parent, struct str name, struct arena *arena)
{
    const char *quote =
        hiding_has(name, ".") && !hiding_has(name, "\"") ? "\"" : "";

    return arena_printf(arena, "%.*s%s%s%.*s%s", STR_ARG(parent),
                        parent.len > 0 ? "." : "", quote, STR_ARG(name), quote);
}

/* Takes a name off a field, whose own first name may be longer or shorter.
 * inner: the rest of a quoted name of the field. */
static bool hiding_pass_step(struct str *field, struct str *inner,
                             struct str name)
{
    while (!str_is_null(name) &&
           !(str_is_null(*inner) && str_is_null(*field))) {
        *inner = str_is_null(*inner) ? hiding_take_name(field) : *inner;
        if (hiding_pass_name(inner, name)) {
            return true;
        }
        if (!hiding_pass_name(&name, *inner)) {
            return false;
        }
        *inner = STR_NULL;
    }
    return str_is_null(name); /* "a.b" is not within "a" */
}

enum hiding_reach hiding_reach(struct str path, struct str field)
{
    struct str inner = STR_NULL;

    if (hiding_covers(field, path, false)) {
        return HIDING_WITHIN; /* also for names with signs */
    }
    for (path = jsonpath_steps(path);
         path.len > 0 && !(str_is_null(field) && str_is_null(inner));) {
        struct str name = jsonpath_take(&path).name;
        struct str rest = field;
        struct str inner_rest = inner;
        int64_t index;

        if (!str_is_null(name) && hiding_pass_step(&rest, &inner_rest, name)) {
            field = rest;
            inner = inner_rest;
        } else if (!str_to_i64(name, &index)) {
            return HIDING_APART;
        }
    }
    return !str_is_null(inner)  ? HIDING_APART
           : str_is_null(field) ? HIDING_WITHIN
                                : HIDING_AROUND;
}

/* --- readers --- */

static bool hiding_is_of(struct str principal,
                         const struct hiding_reader *reader)
{
    if (!hiding_skip(&principal, STR_LIT("Role:"))) {
        return str_eq(principal, reader->name);
    }
    for (int32_t i = 0; i < reader->roles_count; i++) {
        if (str_eq(principal, reader->roles[i])) {
            return true;
        }
    }
    return false;
}

bool hiding_exempts(struct str except, const struct hiding_reader *reader)
{
    struct jsonscan scan = hiding_scan(except);
    struct arena arena = {0};
    struct jsonscan_value item;
    bool is_exempt = false;

    while (!is_exempt && jsonscan_next(&scan, NULL, &item)) {
        if (item.is_escaped) {
            char *room = arena_raw(&arena, item.text.len);

            item.text = str_sub(room, jsonscan_unescape(item.text, room));
        }
        is_exempt = hiding_is_of(item.text, reader);
    }
    arena_reset(&arena);
    return is_exempt;
}
