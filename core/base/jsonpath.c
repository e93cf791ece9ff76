/* jsonpath.c - see jsonpath.h. A search compares each member's name with the
 * start of the path, so it reads each byte once, whatever the readings. */
#include "base/jsonpath.h"

enum { JSONPATH_ESCAPED_BYTES_MAX = 1024 };

/* --- the notation --- */

static bool jsonpath_skip(struct str *rest, char sign)
{
    if (rest->len == 0 || rest->ptr[0] != sign) {
        return false;
    }
    *rest = str_sub(rest->ptr + 1, rest->len - 1);
    return true;
}

/* Takes the bytes before the first of two signs. */
static struct str jsonpath_take_until(struct str *rest, char sign, char other)
{
    struct str taken = str_sub(rest->ptr, 0);

    while (taken.len < rest->len && rest->ptr[taken.len] != sign &&
           rest->ptr[taken.len] != other) {
        taken.len++;
    }
    *rest = str_sub(rest->ptr + taken.len, rest->len - taken.len);
    return taken;
}

/* Whether a name ends before `rest`. Takes the dot, unless it ends the path. */
static bool jsonpath_end_step(struct str *rest)
{
    return rest->len == 0 || rest->ptr[0] == '[' ||
           (rest->len > 1 && jsonpath_skip(rest, '.'));
}

static struct jsonpath_step jsonpath_take_as(struct str *path, bool is_sql)
{
    struct jsonpath_step step = {.is_bracketed = jsonpath_skip(path, '[')};
    char quote = path->len == 0 ? '\0' : path->ptr[0];
    bool is_good = true;
    int64_t index;

    step.is_quoted = quote == '"' || (quote == '\'' && !is_sql);
    if (step.is_quoted) {
        (void)jsonpath_skip(path, quote);
        step.name = jsonpath_take_until(path, quote, quote);
        is_good = jsonpath_skip(path, quote);
    } else if (step.is_bracketed) {
        step.name = jsonpath_take_until(path, ']', ']');
        is_good = str_to_i64(step.name, &index) && index >= 0;
    } else {
        step.name = jsonpath_take_until(path, '.', '[');
    }
    if (!is_good || step.name.len == 0 ||
        (step.is_bracketed && !jsonpath_skip(path, ']')) ||
        (!jsonpath_end_step(path) && (is_sql || path->ptr[0] == '.'))) {
        step.name = STR_NULL;
    }
    return step;
}

struct jsonpath_step jsonpath_take(struct str *path)
{
    return jsonpath_take_as(path, false);
}

bool jsonpath_has_root(struct str path)
{
    return jsonpath_skip(&path, '$') && jsonpath_end_step(&path);
}

bool jsonpath_has_root_in(struct str json, struct str path)
{
    struct jsonscan_value value;
    bool failed;

    return jsonpath_has_root(path) &&
           !jsonscan_find(json, STR_LIT("$"), &value, &failed);
}

struct str jsonpath_steps(struct str path)
{
    if (jsonpath_has_root(path)) {
        (void)jsonpath_skip(&path, '$');
        (void)jsonpath_end_step(&path);
    }
    return path;
}

/* --- the search --- */

struct jsonpath_walk {
    struct jsonscan scan;
    struct jsonpath_search *search;
    bool is_exact;
};

/* The path at one object or array. */
struct jsonpath_place {
    struct str path;
    /* Only if the first step has quotes or brackets, or is in an array. */
    struct jsonpath_step step;
    struct str behind; /* that step */
    int64_t index;     /* the item that it names; -1: none */
    char first;        /* of the names that can match; 0: any */
    /* The members that have matched: the first, then a bit for each name. */
    struct str first_rest;
    uint64_t tried;
};

static void jsonpath_read_step(struct jsonpath_walk *walk,
                               struct jsonpath_place *at, bool is_object)
{
    bool is_sql = walk->search->is_sql;
    struct jsonpath_step *step = &at->step;

    at->first = '\0';
    at->behind = at->path;
    *step = jsonpath_take_as(&at->behind, is_sql);
    if (is_object) {
        step->name = is_sql && step->is_bracketed ? STR_NULL : step->name;
    } else if (is_sql && at->path.len > 1 &&
               memcmp(at->path.ptr, "[#", 2) == 0) {
        walk->scan.failed = true; /* SQLite counts from the end */
    } else if ((is_sql && !step->is_bracketed &&
                (walk->is_exact || step->is_quoted)) ||
               step->name.len == 0 || step->name.ptr[0] < '0' ||
               !str_to_i64(step->name, &at->index)) {
        at->index = -1;
        walk->search->saw_misfit = true;
    }
}

static bool jsonpath_is_one_step(struct str name)
{
    return jsonpath_take_until(&name, '.', '[').len > 0 && name.len == 0;
}

/* Returns the rest of the path behind a member's name; null: it has another. */
static struct str jsonpath_behind_name(struct jsonpath_walk *walk,
                                       const struct jsonpath_place *at,
                                       struct str name)
{
    struct str rest;

    if (name.len == 0 || name.len > at->path.len) {
        return STR_NULL;
    }
    if (at->first == '\0' && str_eq(name, at->step.name)) {
        return at->behind;
    }
    rest = str_sub(at->path.ptr + name.len, at->path.len - name.len);
    if (at->step.is_quoted || !jsonpath_end_step(&rest) ||
        memcmp(name.ptr, at->path.ptr, name.len) != 0) {
        return STR_NULL;
    }
    if (walk->is_exact && !jsonpath_is_one_step(name)) {
        walk->search->saw_dot = true;
        return STR_NULL;
    }
    return rest;
}

static struct str jsonpath_behind_escaped(struct jsonpath_walk *walk,
                                          const struct jsonpath_place *at,
                                          struct str name)
{
    char plain[JSONPATH_ESCAPED_BYTES_MAX];

    if (name.len > sizeof(plain)) {
        walk->scan.failed |= walk->search->is_sql;
        return STR_NULL;
    }
    return jsonpath_behind_name(walk, at,
                                str_sub(plain, jsonscan_unescape(name, plain)));
}

/* The same for the current member of an object or array. */
static inline struct str jsonpath_behind(struct jsonpath_walk *walk,
                                         const struct jsonpath_place *at,
                                         const struct jsonscan_level *level,
                                         const struct jsonscan_value *name)
{
    if (!level->is_object) {
        return at->index == (int64_t)level->count - 1 ? at->behind : STR_NULL;
    }
    if (name->is_escaped) {
        return jsonpath_behind_escaped(walk, at, name->text);
    }
    /* An empty name has its closing quote there. */
    return at->first == name->text.ptr[0] || at->first == '\0'
               ? jsonpath_behind_name(walk, at, name->text)
               : STR_NULL;
}

/* Each name that the path can begin with has its own bit, up to 64 of them. */
static uint64_t jsonpath_bit_of(struct str path, struct str rest)
{
    unsigned signs = 0;

    for (size_t i = 0; i + rest.len + 1 < path.len; i++) {
        signs += path.ptr[i] == '.' || path.ptr[i] == '[';
    }
    return UINT64_C(1) << MIN(signs, 63U);
}

/* Notes a matching member. False: an earlier one had the same name. */
static bool jsonpath_is_new(struct jsonpath_walk *walk,
                            struct jsonpath_place *at, struct str rest)
{
    uint64_t bit;
    bool is_new;

    if (str_is_null(at->first_rest)) {
        at->first_rest = rest;
        return true;
    }
    bit = jsonpath_bit_of(at->path, rest);
    is_new =
        (bit & (at->tried | jsonpath_bit_of(at->path, at->first_rest))) == 0;
    at->tried |= bit;
    walk->search->saw_repeat |= !is_new;
    return is_new;
}

/* Reads the next value, which is at the end of the path, or has no members. */
static bool jsonpath_read_end(struct jsonpath_walk *walk, struct str path,
                              const char *parent)
{
    struct jsonscan_value value;

    if (!jsonscan_read(&walk->scan, &value) || path.len > 0) {
        walk->search->saw_misfit |= value.kind != JSONSCAN_NULL;
        return false;
    }
    walk->search->value = value;
    walk->search->parent = parent;
    return true;
}

/* Reads the next value. If it has the path, notes that part as the result. */
// NOLINTNEXTLINE(misc-no-recursion): JSONSCAN_DEPTH_MAX bounds it
static bool jsonpath_visit(struct jsonpath_walk *walk, struct str path,
                           const char *parent)
{
    struct jsonscan *scan = &walk->scan;
    size_t best = SIZE_MAX; /* the bytes of the path behind the found member */
    struct jsonscan_level level;
    struct jsonpath_place at;
    struct jsonscan_value it;

    if (path.len == 0 || !jsonscan_enter(scan, &level)) {
        return jsonpath_read_end(walk, path, parent);
    }
    parent = scan->at - 1;
    at = (struct jsonpath_place){
        .path = path, .index = -1, .first = path.ptr[0]};
    if (!level.is_object || at.first == '"' || at.first == '\'' ||
        at.first == '[') {
        jsonpath_read_step(walk, &at, level.is_object);
    }
    while (jsonscan_member(scan, &level, &it)) {
        struct str rest = jsonpath_behind(walk, &at, &level, &it);

        if (str_is_null(rest) || !jsonpath_is_new(walk, &at, rest) ||
            rest.len > best) {
            (void)jsonscan_read(scan, &it);
        } else if (rest.len == 0 ? jsonpath_read_end(walk, rest, parent)
                                 : jsonpath_visit(walk, rest, parent)) {
            best = rest.len;
            if (best == 0 && walk->search->is_checked && scan->depth == 1) {
                break;
            }
        }
    }
    return best != SIZE_MAX;
}

static void jsonpath_search_as(struct jsonpath_search *search, struct str json,
                               struct str path, bool is_exact)
{
    struct jsonpath_walk walk = {
        .scan = {.at = json.ptr, .end = json.ptr + json.len},
        .search = search,
        .is_exact = is_exact};

    search->value = (struct jsonscan_value){0};
    (void)jsonpath_visit(&walk, path, NULL);
    search->failed =
        walk.scan.failed || (!search->is_checked && !jsonscan_ends(&walk.scan));
}

void jsonpath_search(struct jsonpath_search *search, struct str json,
                     struct str path)
{
    bool has_root = jsonpath_has_root(path);

    jsonpath_search_as(search, json, has_root ? jsonpath_steps(path) : path,
                       search->is_exact || has_root);
}

/* --- the reading of plugins and views --- */

static bool jsonpath_has_sign(struct str path, char sign)
{
    return path.len > 0 && memchr(path.ptr, sign, path.len) != NULL;
}

static bool jsonpath_quotes_dot(struct str path)
{
    struct jsonpath_step step = {.name = path};

    while (path.len > 0 && !str_is_null(step.name)) {
        step = jsonpath_take(&path);
        if (jsonpath_has_sign(step.name, '.')) {
            return true;
        }
    }
    return false;
}

bool jsonpath_find(struct jsonpath_search *search, struct str json,
                   struct str path)
{
    bool has_root;
    bool has_notation;
    bool failed;

    if (jsonscan_find(json, path, &search->value, &search->failed)) {
        return true;
    }
    search->value = (struct jsonscan_value){0};
    has_root = jsonpath_has_root_in(json, path);
    has_notation = has_root || jsonpath_has_sign(path, '[');
    path = has_root ? jsonpath_steps(path) : path;
    failed = search->failed;
    if (search->is_exact ? has_notation && !jsonpath_quotes_dot(path)
                         : has_notation || jsonpath_has_sign(path, '"')) {
        jsonpath_search_as(search, json, path, true);
    }
    if (str_is_null(search->value.text) && !search->is_exact && !has_root &&
        jsonpath_has_sign(path, '.')) {
        jsonpath_search_as(search, json, path, false);
    }
    search->failed = failed && str_is_null(search->value.text);
    return !str_is_null(search->value.text);
}
