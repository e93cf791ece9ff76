/* lines.c - where in a file each value was written, and what was given twice.
 *
 * Two layers over the tokens of lexer.c: constructors (lines_table) and
 * statements (lines_scan). Of statements only assignments to names matter:
 * `a.b["c"] = {`; everything else is stepped over token by token, with the
 * constructors in it, so that their fields are not taken for statements.
 *
 * A path is kept as its names joined by LINES_JOIN; a name that is computed is
 * LINES_ANY.
 *
 * A line may be wrong, and is never harmful: a value that a loop or a function
 * made has the line of the nearest table around it, or of none. What is given
 * twice is an error, so lines_twice() compares only values that are written out
 * and that run for sure.
 *
 * Invariant: a place that is known is not replaced by one of a table around
 * it. */
#include "plugin/lua/lines.h"
#include "plugin/lua/evaluate.h"
#include "plugin/lua/lexer.h"

#define LINES_JOIN '\x1f'
#define LINES_ANY  STR_LIT("\x1e")

enum { LINES_PATH_BYTES_MAX = 1024 };

/* Joined names; depth above 0 without bytes: not to be kept. */
struct lines_path {
    char text[LINES_PATH_BYTES_MAX];
    size_t bytes;
    int depth;
};

/* A value that is written out. */
struct lines_value {
    struct value_place place;
    struct str source; /* null: not a literal that can be compared */
    const char *table; /* the constructor that it stands in; NULL: none */
    bool is_top;       /* outside of functions, loops and conditions */
};

struct scanner {
    struct lines *lines;
    const char *file;
    struct lexer lexer;
    struct lines_path path;
    int blocks;      /* functions, loops and conditions around the lexer */
    size_t accesses; /* found in this file */
    /* A shared name may be a local variable or returned data by now. */
    bool may_be_data;
};

void lines_init(struct lines *lines, struct complaints *complaints,
                const struct evaluate_input *input)
{
    *lines = (struct lines){.complaints = complaints, .input = input};
}

void lines_fini(struct lines *lines)
{
    map_fini(&lines->places);
}

/* Whether the current token ends a block or opens one: -1, 1; else 0. */
static int lines_nesting(const struct scanner *s)
{
    if (s->lexer.kind == LEXER_SIGN) {
        return s->lexer.sign == '(' || s->lexer.sign == '['   ? 1
               : s->lexer.sign == ')' || s->lexer.sign == ']' ? -1
                                                              : 0;
    }
    if (lexer_is_word(&s->lexer, "end")) {
        return -1;
    }
    return lexer_is_word(&s->lexer, "function") ||
           lexer_is_word(&s->lexer, "if") || lexer_is_word(&s->lexer, "do");
}

/* Adds a name to the path; what does not fit makes it one that is not kept. */
static void lines_push(struct lines_path *path, struct str name)
{
    size_t join = path->depth++ > 0 ? 1 : 0;

    if (path->depth > LINES_DEPTH_MAX || (join == 1 && path->bytes == 0) ||
        path->bytes + join + name.len > sizeof(path->text)) {
        path->bytes = 0;
        return;
    }
    if (join == 1) {
        path->text[path->bytes++] = LINES_JOIN;
    }
    memcpy(path->text + path->bytes, name.ptr, name.len);
    path->bytes += name.len;
}

/* Makes a path that is not kept, nor any path below it. */
static void lines_forget(struct lines_path *path)
{
    path->bytes = 0;
    path->depth = 1;
}

static struct lines_value *lines_known(const struct scanner *s)
{
    return s->path.bytes == 0 ? NULL
                              : map_find(&s->lines->places,
                                         str_sub(s->path.text, s->path.bytes));
}

/* Keeps the place of the path; NULL when the path is not to be kept. */
static struct lines_value *lines_keep(struct scanner *s, int line,
                                      const char *table)
{
    struct lines_value *value;

    if (s->path.bytes == 0) {
        return NULL;
    }
    value = ARENA_NEW(s->lines->complaints->arena, struct lines_value);
    *value = (struct lines_value){
        .place = {s->file, line}, .table = table, .is_top = s->blocks == 0};
    map_put(&s->lines->places, str_sub(s->path.text, s->path.bytes), value);
    return value;
}

/* The next token that is not a separator: `{ 1, }` is `{ 1 }`. */
static void lines_next_value(struct lexer *lexer)
{
    do {
        lexer_next(lexer);
    } while (lexer_is_sign(lexer, ',') || lexer_is_sign(lexer, ';'));
}

/* Whether two sources have the same tokens. */
static bool lines_same(struct str a, struct str b)
{
    struct lexer x;
    struct lexer y;

    lexer_init(&x, a);
    lexer_init(&y, b);
    do {
        lines_next_value(&x);
        lines_next_value(&y);
        if (x.kind != y.kind ||
            !str_eq(str_sub(x.begin, (size_t)(x.at - x.begin)),
                    str_sub(y.begin, (size_t)(y.at - y.begin)))) {
            return false;
        }
    } while (x.kind != LEXER_END);
    return true;
}

/* Whether source is `{ { ...` or `{ "...`: a list, not names with values. */
static bool lines_is_list(struct str source)
{
    struct lexer lexer;

    lexer_init(&lexer, source);
    lexer_next(&lexer);
    lexer_next(&lexer);
    return lexer_is_sign(&lexer, '{') || lexer.kind == LEXER_TEXT;
}

/* Whether the path is an entry of the table that several files may fill. */
static bool lines_is_joined(const struct scanner *s)
{
    const char *joined = s->lines->input->joined;
    size_t bytes = joined == NULL ? 0 : strlen(joined);

    return bytes > 0 && s->path.depth == 2 && s->path.bytes > bytes + 1 &&
           s->path.text[bytes] == LINES_JOIN &&
           memcmp(s->path.text, joined, bytes) == 0 &&
           s->path.text[bytes + 1] != LINES_ANY.ptr[0];
}

/* Whether a global of this name has a meaning. */
static bool lines_is_setting(const struct scanner *s, struct str name)
{
    const struct evaluate_input *input = s->lines->input;

    for (size_t i = 0; i < input->name_count; i++) {
        if (str_eq(name, str_of(input->names[i]))) {
            return true;
        }
    }
    return false;
}

/* The path with dots, in the arena. */
static const char *lines_name(const struct scanner *s)
{
    char *name = arena_raw(s->lines->complaints->arena, s->path.bytes + 1);

    for (size_t i = 0; i < s->path.bytes; i++) {
        name[i] = s->path.text[i];
        if (name[i] == LINES_JOIN) {
            name[i] = '.';
        }
    }
    name[s->path.bytes] = '\0';
    return name;
}

/* Whether a written table drops the entries of a final one. A table that names
 * the global may keep them, as in { x, table.unpack(a.b) }. */
static bool lines_drops_final(const struct scanner *s, struct str global,
                              struct str before, struct str now)
{
    const struct evaluate_input *input = s->lines->input;
    struct lexer lexer;

    if (input->is_final == NULL || before.len == 0 || now.len == 0 ||
        before.ptr[0] != '{' || now.ptr[0] != '{' ||
        lines_same(before, STR_LIT("{}")) ||
        !input->is_final(lines_name(s), (size_t)s->path.depth)) {
        return false;
    }
    lexer_init(&lexer, now);
    do {
        lexer_next(&lexer);
    } while (lexer.kind != LEXER_END &&
             (lexer.kind != LEXER_NAME || !str_eq(lexer.text, global)));
    return lexer.kind == LEXER_END;
}

/* Complains when the path has had another value that Lua forgets in silence:
 * in the same constructor, or an entry of the joined table, or a whole list. A
 * plain value may be assigned again: the later one counts. */
static void lines_twice(struct scanner *s, const struct lines_value *before,
                        const struct lines_value *now)
{
    struct str path = str_sub(s->path.text, s->path.bytes);
    const char *end = memchr(path.ptr, LINES_JOIN, path.len);
    struct str global =
        end == NULL ? path : str_sub(path.ptr, (size_t)(end - path.ptr));
    bool is_final;
    bool always;

    if (before == NULL || now == NULL || str_is_null(before->source) ||
        str_is_null(now->source) ||
        memchr(path.ptr, LINES_ANY.ptr[0], path.len)) {
        return;
    }
    always = before->is_top && now->is_top &&
             !(s->may_be_data && evaluate_is_shared_name(global));
    is_final =
        always && lines_drops_final(s, global, before->source, now->source);
    if (!is_final && !(now->table != NULL && now->table == before->table) &&
        !(always && lines_is_joined(s)) &&
        !(always && lines_is_setting(s, path) &&
          before->place.file == s->file && lines_is_list(before->source) &&
          lines_is_list(now->source))) {
        return;
    }
    if (lines_same(before->source, now->source)) {
        return;
    }
    complaint_add(s->lines->complaints, now->place, lines_name(s),
                  "is given twice with different values, first at %s:%d: "
                  "%s",
                  before->place.file, before->place.line,
                  is_final ? "join them, or add to a list with table.insert()"
                           : "remove one of them");
}

/* Of a table that a longer path goes through: only where nothing is known. */
static void lines_keep_around(struct scanner *s, int line)
{
    struct str path = str_sub(s->path.text, s->path.bytes);

    if (s->path.bytes > 0 && map_find(&s->lines->places, path) == NULL) {
        lines_keep(s, line, NULL);
    }
}

/* What the name inside "[...]" is, from behind its '['; ends on the ']'. */
static struct str lines_bracket(struct scanner *s)
{
    struct str name = LINES_ANY;
    int depth = 0;
    bool alone = true;

    if ((s->lexer.kind == LEXER_TEXT && !s->lexer.escaped) ||
        s->lexer.kind == LEXER_NUMBER) {
        name = s->lexer.text;
        lexer_next(&s->lexer);
    }
    while (s->lexer.kind != LEXER_END &&
           !(depth == 0 && lexer_is_sign(&s->lexer, ']'))) {
        depth += lines_nesting(s);
        alone = false;
        lexer_next(&s->lexer);
    }
    return alone ? name : LINES_ANY;
}

/* The source of a value that is only `a.b` or `a[x]["b"]`, from its first token
 * on; null for any other value. `a[x]` is a lookup, which may find nothing.
 * is_statement: the value is assigned, and not in a constructor. */
static struct str lines_read_access(struct lexer lexer, bool is_statement)
{
    const char *begin = lexer.begin;
    const char *end = NULL;
    bool is_whole;

    if (lexer.kind != LEXER_NAME) {
        return STR_NULL;
    }
    lexer_next(&lexer);
    while (lexer_is_sign(&lexer, '.') || lexer_is_sign(&lexer, '[')) {
        bool is_bracket = lexer.sign == '[';
        bool is_named;

        lexer_next(&lexer);
        is_named = !is_bracket || lexer.kind == LEXER_TEXT;
        for (int tokens = 0; is_bracket && !lexer_is_sign(&lexer, ']');
             tokens++) {
            if (lexer.kind == LEXER_END || lexer_is_sign(&lexer, '[') ||
                lexer_is_sign(&lexer, '=') || lexer_is_sign(&lexer, '{')) {
                return STR_NULL;
            }
            is_named = is_named && tokens == 0;
            lexer_next(&lexer);
        }
        end = is_named ? lexer.at : NULL;
        lexer_next(&lexer);
    }
    is_whole =
        is_statement
            ? lexer.kind == LEXER_END ||
                  (lexer.kind == LEXER_NAME && !lexer_is_word(&lexer, "and") &&
                   !lexer_is_word(&lexer, "or"))
            : lexer_is_sign(&lexer, ',') || lexer_is_sign(&lexer, '}');
    return end != NULL && (is_whole || lexer_is_sign(&lexer, ';'))
               ? str_sub(begin, (size_t)(end - begin))
               : STR_NULL;
}

/* Whether the current path is a setting. Of a table that a variable or a
 * function holds, only the key can tell. */
static bool lines_is_in_setting(const struct scanner *s, struct str key)
{
    const char *join = memchr(s->path.text, LINES_JOIN, s->path.bytes);
    size_t bytes = join == NULL ? s->path.bytes : (size_t)(join - s->path.text);

    return lines_is_setting(s, str_sub(s->path.text, bytes)) ||
           (s->path.depth > 1 && s->lines->input->is_key != NULL &&
            s->lines->input->is_key(key));
}

/* Keeps the value that begins at the lexer, if it is a setting's access. */
static void lines_keep_access(struct scanner *s, struct str key,
                              bool is_statement)
{
    struct arena *arena = s->lines->complaints->arena;
    struct str source = lines_read_access(s->lexer, is_statement);
    struct lines_access *access;
    int64_t position;

    if (str_is_null(source) || !lines_is_in_setting(s, key)) {
        return;
    }
    access = ARENA_NEW(arena, struct lines_access);
    *access = (struct lines_access){.place = {s->file, s->lexer.line},
                                    .source = source,
                                    .next = s->lines->accesses};
    if (!str_eq(key, LINES_ANY) && !str_to_i64(key, &position)) {
        access->key = arena_str(arena, key).ptr;
    }
    s->lines->accesses = access;
    s->accesses++;
}

static void lines_table(struct scanner *s, int nested);

/* The value of a field, up to the ',' ';' or '}' behind it. */
static void lines_field_value(struct scanner *s, int nested)
{
    bool plain = true; /* a constructor here is the value, no argument */
    int depth = 0;

    while (s->lexer.kind != LEXER_END) {
        if (lexer_is_sign(&s->lexer, '{')) {
            struct lines_path path = s->path;

            if (!plain) {
                lines_forget(&s->path);
            }
            lines_table(s, nested + 1);
            s->path = path;
            plain = false;
            continue;
        }
        if (depth == 0 &&
            (lexer_is_sign(&s->lexer, ',') || lexer_is_sign(&s->lexer, ';') ||
             lexer_is_sign(&s->lexer, '}'))) {
            return;
        }
        depth += lines_nesting(s);
        plain = depth == 0 && (lexer_is_word(&s->lexer, "and") ||
                               lexer_is_word(&s->lexer, "or"));
        lexer_next(&s->lexer);
    }
}

/* One field of a constructor, with its key put behind the path. */
static void lines_field(struct scanner *s, int nested, const char *table,
                        int *position)
{
    struct lexer begin = s->lexer;
    struct lines_value *before;
    struct lines_value *now;
    int line = s->lexer.line;
    struct str name;
    char number[16];

    if (s->lexer.kind == LEXER_NAME) {
        name = s->lexer.text;
        lexer_next(&s->lexer);
    } else if (lexer_is_sign(&s->lexer, '[')) {
        lexer_next(&s->lexer);
        name = lines_bracket(s);
        lexer_next(&s->lexer);
    }
    if (lexer_is_sign(&s->lexer, '=') &&
        (begin.kind == LEXER_NAME || begin.sign == '[')) {
        lexer_next(&s->lexer);
    } else {
        size_t at = sizeof(number);

        s->lexer = begin;
        for (int n = ++*position; n > 0; n /= 10) {
            number[--at] = (char)('0' + n % 10);
        }
        name = str_sub(number + at, sizeof(number) - at);
    }
    lines_push(&s->path, name);
    before = lines_known(s);
    now = lines_keep(s, line, table);
    begin = s->lexer;
    lines_keep_access(s, name, false);
    lines_field_value(s, nested);
    if (now != NULL) {
        now->source =
            str_sub(begin.begin, (size_t)(s->lexer.begin - begin.begin));
        lines_twice(s, before, now);
    }
}

/* A constructor, from its '{' to behind its '}'. */
static void lines_table(struct scanner *s, int nested)
{
    struct lines_path *path = &s->path;
    size_t bytes = path->bytes;
    int depth = path->depth;
    const char *table = s->lexer.begin;
    int position = 0;

    if (nested > 200) { /* Lua refuses it as well */
        s->lexer.at = s->lexer.end;
    }
    lexer_next(&s->lexer);
    while (s->lexer.kind != LEXER_END && !lexer_is_sign(&s->lexer, '}')) {
        if (lexer_is_sign(&s->lexer, ',') || lexer_is_sign(&s->lexer, ';')) {
            lexer_next(&s->lexer);
            continue;
        }
        lines_field(s, nested, table, &position);
        path->bytes = bytes;
        path->depth = depth;
    }
    lexer_next(&s->lexer);
}

/* `a.b["c"] =`: the path of an assignment, from its first name on. True: ends
 * behind the '='; false: on the token behind the last name that it took. */
static bool lines_target(struct scanner *s)
{
    struct lines_value *before;
    struct lines_value *now;
    struct str key = s->lexer.text;
    int line = s->lexer.line;

    s->path = (struct lines_path){.bytes = 0};
    lines_push(&s->path, key);
    lexer_next(&s->lexer);
    while (lexer_is_sign(&s->lexer, '.') || lexer_is_sign(&s->lexer, '[')) {
        lines_keep_around(s, line);
        if (lexer_is_sign(&s->lexer, '.')) {
            lexer_next(&s->lexer);
            if (s->lexer.kind != LEXER_NAME) {
                return false;
            }
            key = s->lexer.text;
        } else {
            lexer_next(&s->lexer);
            key = lines_bracket(s);
        }
        lines_push(&s->path, key);
        lexer_next(&s->lexer);
    }
    if (!lexer_is_sign(&s->lexer, '=')) {
        return false;
    }
    before = lines_known(s);
    now = lines_keep(s, line, NULL);
    lexer_next(&s->lexer);
    lines_keep_access(s, key, true);
    if (lexer_is_sign(&s->lexer, '{')) {
        const char *begin = s->lexer.begin;
        struct lines_path path = s->path;

        lines_table(s, 0);
        s->path = path;
        if (now != NULL) {
            now->source = str_sub(begin, (size_t)(s->lexer.begin - begin));
            lines_twice(s, before, now);
        }
    }
    return true;
}

/* `local topics = {` of a name that nothing uses: was meant to be the setting.
 */
static void lines_check_local(struct scanner *s)
{
    struct lexer lexer = s->lexer;
    struct str name;
    int line;

    lexer_next(&lexer);
    name = lexer.text;
    line = lexer.line;
    if (lexer.kind != LEXER_NAME || !lines_is_setting(s, name)) {
        return;
    }
    lexer_next(&lexer);
    if (!lexer_is_sign(&lexer, '=')) {
        return;
    }
    while (lexer.kind != LEXER_END) {
        lexer_next(&lexer);
        if (lexer.kind == LEXER_NAME && str_eq(lexer.text, name)) {
            return;
        }
    }
    complaint_add(evaluate_is_shared_name(name) ? s->lines->input->warnings
                                                : s->lines->complaints,
                  (struct value_place){s->file, line}, NULL,
                  "\"local\" hides %.*s from the broker: remove it",
                  STR_ARG(name));
}

/* `local a <const>, b` and `for i`: names that are no settings. */
static void lines_skip_local(struct scanner *s)
{
    if (lexer_is_word(&s->lexer, "local")) {
        lines_check_local(s);
    }
    do {
        lexer_next(&s->lexer);
        if (lexer_is_word(&s->lexer, "function")) {
            return;
        }
        s->may_be_data |= s->lexer.kind == LEXER_NAME &&
                          evaluate_is_shared_name(s->lexer.text);
        lexer_next(&s->lexer);
        if (lexer_is_sign(&s->lexer, '<')) {
            lexer_next(&s->lexer);
            lexer_next(&s->lexer);
            lexer_next(&s->lexer);
        }
    } while (lexer_is_sign(&s->lexer, ','));
    lines_forget(&s->path);
}

/* Counts the blocks that a keyword opens or ends. */
static void lines_block(struct scanner *s)
{
    if (lexer_is_word(&s->lexer, "function") ||
        lexer_is_word(&s->lexer, "if") || lexer_is_word(&s->lexer, "do") ||
        lexer_is_word(&s->lexer, "repeat")) {
        s->blocks++;
    } else if (lexer_is_word(&s->lexer, "end") ||
               lexer_is_word(&s->lexer, "until")) {
        s->blocks--;
    }
}

size_t lines_scan(struct lines *lines, struct str source, const char *file)
{
    struct scanner s = {
        .lines = lines,
        .file = file,
    };
    bool plain = false; /* a constructor here is what is assigned */
    bool member = false;

    lexer_init(&s.lexer, source);
    lexer_next(&s.lexer);
    while (s.lexer.kind != LEXER_END) {
        if (lexer_is_word(&s.lexer, "return") && s.blocks == 0) {
            /* A table that is returned holds settings. */
            s.path = (struct lines_path){.bytes = 0};
            s.may_be_data = true;
            plain = true;
            lexer_next(&s.lexer);
        } else if (lexer_is_word(&s.lexer, "local") ||
                   lexer_is_word(&s.lexer, "for")) {
            lines_skip_local(&s);
            plain = false;
        } else if (s.lexer.kind == LEXER_NAME && !member) {
            bool joins =
                lexer_is_word(&s.lexer, "and") || lexer_is_word(&s.lexer, "or");
            struct lexer begin = s.lexer;
            struct lines_path path = s.path;

            if (joins || !lines_target(&s)) {
                s.lexer = begin;
                s.path = path;
                plain = joins && path.depth > 0;
                lines_block(&s);
                lexer_next(&s.lexer);
            } else {
                plain = true;
            }
        } else if (lexer_is_sign(&s.lexer, '{')) {
            struct lines_path path = s.path;

            if (!plain) {
                lines_forget(&s.path);
            }
            lines_table(&s, 0);
            s.path = path;
        } else {
            member =
                lexer_is_sign(&s.lexer, '.') || lexer_is_sign(&s.lexer, ':');
            plain = false;
            lexer_next(&s.lexer);
            continue;
        }
        member = false;
    }
    return s.accesses;
}

/* The value at path, or the nearest table around it; *exact: which. */
static const struct lines_value *lines_nearest(const struct lines *lines,
                                               const struct str *path,
                                               size_t depth, bool *exact)
{
    const struct lines_value *found = NULL;
    struct lines_path at = {.bytes = 0};

    *exact = false;
    for (size_t i = 0; i < MIN(depth, (size_t)LINES_DEPTH_MAX); i++) {
        const struct lines_value *here = NULL;
        struct lines_path before = at;

        for (int any = 0; any < 2 && here == NULL; any++) {
            struct str name = any ? LINES_ANY : path[i];

            at = before;
            lines_push(&at, name);
            if (at.bytes > 0) {
                here = map_find(&lines->places, str_sub(at.text, at.bytes));
            }
        }
        if (here == NULL) {
            return found;
        }
        found = here;
    }
    *exact = found != NULL;
    return found;
}

struct value_place lines_find(const struct lines *lines, const struct str *path,
                              size_t depth)
{
    bool exact;
    const struct lines_value *found = lines_nearest(lines, path, depth, &exact);

    return found == NULL ? (struct value_place){NULL, 0} : found->place;
}

struct str lines_source(const struct lines *lines, const struct str *path,
                        size_t depth)
{
    bool exact;
    const struct lines_value *found = lines_nearest(lines, path, depth, &exact);

    return exact ? found->source : STR_NULL;
}
