/* names.c - every name in a plugin is local, or given by the host.
 *
 * A parser of Lua without its values: one function for each rule of the
 * grammar, which steps over the tokens and keeps the list of locals. Lua has
 * compiled the source before, so it is valid and not too deep; where this
 * parser does not understand it nevertheless, it gives up in silence
 * (names_give_up), and Lua's own message comes when the line runs.
 *
 * Source: Lua 5.4 manual, 9, "The Complete Syntax of Lua". */
#include "plugin/host/names.h"

#include "base/array.h"
#include "plugin/lua/lexer.h"

enum {
    NAMES_COMPLAINTS_MAX = 20,
    NAMES_NEAR_MAX = 500,
    NAMES_PATH_BYTES_MAX = 200,
};

struct names_local {
    struct str name;
    bool is_pending; /* "local x = x": the right one is another */
    struct str path; /* of the host's value that it holds; null: another */
};

struct names {
    struct complaints *complaints;
    const char *file;
    const char *const *globals;
    const struct names_field *fields;
    struct lexer lexer;
    struct names_local *locals; /* the innermost last */
    size_t count;
    size_t capacity;
    size_t found; /* complaints of ours */
    int depth;    /* functions around the lexer */
    /* For names_list_uses(). */
    struct names_use **uses; /* the end of the list; NULL: none is wanted */
    bool is_plugin;
    int protections;      /* calls of pcall() around the lexer */
    struct str last_word; /* the last name before the lexer but "function" */
    struct {
        struct str path;
        const char *begin; /* its first token ... */
        const char *end;   /* ... and the token behind it */
    } last_use;
    struct names_use *last_call; /* if the last value was only that call */
    bool is_from_zero;           /* the last expression: see NAMES_FROM_ZERO */
    bool is_number;              /* the last expression was a single number */
};

static void names_expression(struct names *n, struct str path);
static void names_block(struct names *n);

/* --- tokens --- */

static void names_complain(struct names *n, int line, const char *text,
                           struct str name, const char *more)
{
    const struct value_place place = {n->file, line};

    n->found++;
    complaint_add(n->complaints, place, NULL, "%s",
                  arena_printf(n->complaints->arena, "\"%.*s\" %s%s",
                               STR_ARG(name), text, more)
                      .ptr);
}

static void names_next(struct names *n)
{
    static const char *const refused[] = {"__gc", "__close", "__mode", "_ENV"};
    const struct lexer *token = &n->lexer;

    if (token->kind == LEXER_NAME && !lexer_is_word(token, "function")) {
        n->last_word = token->text;
    }
    lexer_next(&n->lexer);
    if (n->found >= NAMES_COMPLAINTS_MAX) {
        n->lexer.at = n->lexer.end;
        n->lexer.kind = LEXER_END;
    }
    if ((token->kind != LEXER_NAME && token->kind != LEXER_TEXT) ||
        token->text.len < 4 || token->text.ptr[0] != '_') {
        return;
    }
    for (size_t i = 0; i < ARRAY_COUNT(refused); i++) {
        if (str_eq(token->text, str_of(refused[i]))) {
            names_complain(n, token->line, "cannot be used in plugins",
                           token->text, "");
        }
    }
}

static void names_give_up(struct names *n)
{
    n->lexer.at = n->lexer.end;
    lexer_next(&n->lexer);
}

static bool names_take_sign(struct names *n, char sign)
{
    if (!lexer_is_sign(&n->lexer, sign)) {
        return false;
    }
    names_next(n);
    return true;
}

static bool names_take_word(struct names *n, const char *word)
{
    if (!lexer_is_word(&n->lexer, word)) {
        return false;
    }
    names_next(n);
    return true;
}

/* Whether the token, a sign of several characters, begins with this. */
static bool names_is_long_sign(const struct names *n, const char *begin)
{
    size_t bytes = strlen(begin);

    return lexer_is_sign(&n->lexer, '~') &&
           (size_t)(n->lexer.at - n->lexer.begin) >= bytes &&
           memcmp(n->lexer.begin, begin, bytes) == 0;
}

/* --- locals --- */

/* Declares a local at the current token, and moves behind it. */
static void names_declare(struct names *n, struct str name, bool is_pending)
{
    *ARRAY_PUSH(n->complaints->arena, n->locals, n->count, n->capacity) =
        (struct names_local){name, is_pending, STR_NULL};
}

/* All names of the statement can be used from here on. */
static void names_reveal(struct names *n, size_t first)
{
    for (size_t i = first; i < n->count; i++) {
        n->locals[i].is_pending = false;
    }
}

/* NULL: the name is not that of a local. */
static struct names_local *names_find_local(const struct names *n,
                                            struct str name)
{
    for (size_t i = n->count; i > 0; i--) {
        if (!n->locals[i - 1].is_pending &&
            str_eq(n->locals[i - 1].name, name)) {
            return &n->locals[i - 1];
        }
    }
    return NULL;
}

/* What other programs have, and plugins have not. */
static const char *names_remedy(struct str name)
{
    static const char *const known[][2] = {
        {"os", "tm.time has the time"},
        {"io", "plugins cannot reach files"},
        {"debug", "print writes to the log"},
        {"package", "require(\"lib.name\") runs another file"},
        {"collectgarbage", "memory is freed automatically"},
        {"bit", "Lua has the operators &, |, ~, << and >>"},
        {"bit32", "Lua has the operators &, |, ~, << and >>"},
        {"load", "plugins run only their own source"},
        {"loadstring", "plugins run only their own source"},
        {"dofile", "require(\"lib.name\") runs another file"},
        {"loadfile", "require(\"lib.name\") runs another file"},
        {"xpcall", "pcall is there"},
        {"unpack", "it is table.unpack"},
        {"coroutine", "a plugin answers at once"},
        {"_G", "globals have no table"},
        {"null", "it is nil"},
        {"None", "it is nil"},
        {"True", "it is true"},
        {"False", "it is false"},
    };

    for (size_t i = 0; i < ARRAY_COUNT(known); i++) {
        if (str_eq(name, str_of(known[i][0]))) {
            return known[i][1];
        }
    }
    return NULL;
}

static void names_unknown(struct names *n, int line, struct str name)
{
    struct arena *arena = n->complaints->arena;
    const char *near[NAMES_NEAR_MAX];
    const char *remedy = names_remedy(name);
    size_t count = 0;

    if (remedy != NULL) {
        names_complain(n, line, "is not there for plugins: ", name, remedy);
        return;
    }
    for (size_t i = 0; n->globals[i] != NULL; i++) {
        near[count++] = n->globals[i];
    }
    for (size_t i = n->count; i > 0 && count < NAMES_NEAR_MAX; i--) {
        if (!n->locals[i - 1].is_pending) {
            near[count++] = arena_str(arena, n->locals[i - 1].name).ptr;
        }
    }
    /* Any letter is near any other. */
    remedy = name.len < 2 ? NULL : complaint_nearest(name, near, count);
    names_complain(
        n, line, "is not defined", name,
        remedy == NULL
            ? ""
            : arena_printf(arena, "; did you mean \"%s\"?", remedy).ptr);
}

/* A name that stands alone, read or assigned to. */
static void names_use(struct names *n, int line, struct str name,
                      bool is_assigned)
{
    struct names_local *local = names_find_local(n, name);

    if (local != NULL) {
        local->path = is_assigned ? STR_NULL : local->path;
        return;
    }
    if (is_assigned) {
        names_complain(n, line,
                       "is assigned, but not declared; write \"local\" where "
                       "it is used first",
                       name, "");
        return;
    }
    for (size_t i = 0; n->globals[i] != NULL; i++) {
        if (str_eq(name, str_of(n->globals[i]))) {
            return;
        }
    }
    names_unknown(n, line, name);
}

/* --- uses of the host's values --- */

/* The path that a name begins; null: it is not the host's, or none is wanted.
 */
static struct str names_begin_path(const struct names *n, struct str name)
{
    const struct names_local *local;

    if (n->uses == NULL) {
        return STR_NULL;
    }
    local = names_find_local(n, name);
    return local == NULL ? name : local->path;
}

static struct str names_extend_path(const struct names *n, struct str path,
                                    struct str name)
{
    return str_is_null(path) || path.len > NAMES_PATH_BYTES_MAX
               ? path
               : arena_printf(n->complaints->arena, "%.*s.%.*s", STR_ARG(path),
                              STR_ARG(name));
}

/* Lists a read of the path. NULL: it is not listed. */
static struct names_use *names_note_use(struct names *n, struct str path,
                                        int line)
{
    struct names_use *use;

    if (str_is_null(path) || n->protections > 0) {
        return NULL;
    }
    use = ARENA_NEW(n->complaints->arena, struct names_use);
    *use = (struct names_use){.path = arena_str(n->complaints->arena, path),
                              .line = line};
    *n->uses = use;
    n->uses = &use->next;
    return use;
}

/* Which parameter of the hook with this name is the record, or -1. */
static int names_place_of_record(struct str hook)
{
    if (str_eq(hook, STR_LIT("partition"))) {
        return 3;
    }
    return str_eq(hook, STR_LIT("on_produce")) ||
                   str_eq(hook, STR_LIT("on_fetch")) ||
                   str_eq(hook, STR_LIT("on_record"))
               ? 0
               : -1;
}

/* Marks the record and the lists among the parameters from `first` on. A helper
 * may have a hook's name too. So a function counts as a hook if it stands in
 * the plugin's return statement, or if that parameter is called "record". */
static void names_mark_record(struct names *n, size_t first, struct str name,
                              struct str path)
{
    bool is_hook = n->is_plugin && !str_is_null(path);
    struct str hook = path.len == 0 ? STR_LIT("partition") : path;
    int place = names_place_of_record(is_hook ? hook : name);
    struct names_local *parameter;

    for (size_t i = 1; (int)i < place && first + i < n->count; i++) {
        if (is_hook || str_eq(n->locals[first + 1].name, STR_LIT("all"))) {
            n->locals[first + i].path = STR_LIT("all");
        }
    }
    if (place < 0 || first + (size_t)place >= n->count) {
        return;
    }
    parameter = &n->locals[first + (size_t)place];
    if (is_hook || str_eq(parameter->name, STR_LIT("record"))) {
        parameter->path = STR_LIT("record");
    }
}

/* --- expressions --- */

static void names_expressions(struct names *n)
{
    do {
        names_expression(n, STR_NULL);
    } while (names_take_sign(n, ','));
}

/* From the parameters to "end". path: as in names_expression(). */
static void names_function(struct names *n, bool is_method, struct str path)
{
    size_t outer = n->count;
    struct str name = n->last_word;

    n->depth++;
    if (is_method) {
        names_declare(n, STR_LIT("self"), false);
    }
    if (!names_take_sign(n, '(')) {
        names_give_up(n);
    }
    while (n->lexer.kind != LEXER_END && !lexer_is_sign(&n->lexer, ')')) {
        if (n->lexer.kind == LEXER_NAME) {
            names_declare(n, n->lexer.text, false);
        }
        names_next(n);
    }
    names_mark_record(n, outer, name, path);
    names_next(n);
    names_block(n);
    names_next(n); /* "end" */
    n->count = outer;
    n->depth--;
}

/* At a field's name: the path of the field, and its place for names_line(). */
static struct str names_field(struct names *n, struct str path)
{
    struct arena *arena = n->complaints->arena;
    struct names_field *field;

    if (str_is_null(path)) {
        return path;
    }
    field = ARENA_NEW(arena, struct names_field);
    field->path = path.len == 0
                      ? arena_str(arena, n->lexer.text)
                      : arena_printf(arena, "%.*s.%.*s", STR_ARG(path),
                                     STR_ARG(n->lexer.text));
    field->line = n->lexer.line;
    field->next = n->fields;
    n->fields = field;
    return field->path;
}

/* path: of the table among the fields; null: not one of them. */
static void names_table(struct names *n, struct str path)
{
    names_next(n);
    while (n->lexer.kind != LEXER_END && !lexer_is_sign(&n->lexer, '}')) {
        struct lexer ahead = n->lexer;
        struct str inner = STR_NULL;

        lexer_next(&ahead);
        if (names_take_sign(n, '[')) {
            names_expression(n, STR_NULL);
            names_next(n); /* "]" */
            names_next(n); /* "=" */
        } else if (n->lexer.kind == LEXER_NAME && lexer_is_sign(&ahead, '=')) {
            inner = names_field(n, path);
            names_next(n);
            names_next(n);
        }
        names_expression(n, inner);
        if (!names_take_sign(n, ',')) {
            names_take_sign(n, ';');
        }
    }
    names_next(n);
}

/* Takes ".name", ":name" and "[index]" as long as they come. Returns the path
 * with them. */
static struct str names_indexes(struct names *n, struct str path)
{
    for (;;) {
        if (names_take_sign(n, '.') || names_take_sign(n, ':')) {
            path = names_extend_path(n, path, n->lexer.text);
        } else if (names_take_sign(n, '[')) {
            path = names_extend_path(n, path, STR_LIT("?"));
            names_expression(n, STR_NULL);
        } else {
            return path;
        }
        names_next(n);
    }
}

/* Takes the arguments of a call. Returns false if none come. */
static bool names_arguments(struct names *n)
{
    if (n->lexer.kind == LEXER_TEXT) {
        names_next(n);
    } else if (names_take_sign(n, '(')) {
        if (!lexer_is_sign(&n->lexer, ')')) {
            names_expressions(n);
        }
        names_next(n);
    } else if (lexer_is_sign(&n->lexer, '{')) {
        names_table(n, STR_NULL);
    } else {
        return false;
    }
    return true;
}

/* A name or brackets, and what is called or indexed behind them. is_target: of
 * a statement, which may assign to it. */
static void names_suffixed(struct names *n, bool is_target)
{
    struct lexer first = n->lexer;
    int protects = lexer_is_word(&first, "pcall");
    struct str path = STR_NULL;
    struct names_use *use;
    const char *call_end = NULL;
    int calls = 0;

    if (names_take_sign(n, '(')) {
        names_expression(n, STR_NULL);
    } else if (first.kind != LEXER_NAME) {
        names_give_up(n);
        return;
    }
    names_next(n);
    if (first.kind == LEXER_NAME) {
        names_use(n, first.line, first.text,
                  is_target && (lexer_is_sign(&n->lexer, '=') ||
                                lexer_is_sign(&n->lexer, ',')));
        path = names_begin_path(n, first.text);
    }
    path = names_indexes(n, path);
    use = names_note_use(n, path, first.line);
    if (use != NULL && str_eq(path, STR_LIT("all.?")) && n->is_from_zero) {
        use->access = n->is_number ? NAMES_ZERO : NAMES_FROM_ZERO;
    }
    n->protections += protects;
    for (; names_arguments(n); calls++) {
        call_end = n->lexer.begin;
        (void)names_indexes(n, STR_NULL);
    }
    n->protections -= protects;
    if (use != NULL && is_target) {
        use->access = calls == 0                      ? NAMES_ASSIGNED
                      : lexer_is_sign(&n->lexer, '=') ? NAMES_READ
                                                      : NAMES_DISCARDED;
    }
    n->last_call = calls == 1 && call_end == n->lexer.begin ? use : NULL;
    n->last_use.path = calls == 0 ? path : STR_NULL;
    n->last_use.begin = first.begin;
    n->last_use.end = n->lexer.begin;
}

/* Returns the use if the value is one call of the host, or else NULL. */
static struct names_use *names_value(struct names *n, struct str path)
{
    bool is_token =
        n->lexer.kind == LEXER_TEXT || n->lexer.kind == LEXER_NUMBER ||
        lexer_is_word(&n->lexer, "nil") || lexer_is_word(&n->lexer, "true") ||
        lexer_is_word(&n->lexer, "false") || names_is_long_sign(n, "...");

    if (is_token || names_take_sign(n, '.')) { /* ".5" is two */
        names_next(n);
    } else if (lexer_is_sign(&n->lexer, '{')) {
        names_table(n, path);
    } else if (names_take_word(n, "function")) {
        names_function(n, false, path);
    } else {
        names_suffixed(n, false);
        return n->last_call;
    }
    return NULL;
}

static bool names_take_prefix(struct names *n)
{
    bool is_prefix =
        lexer_is_word(&n->lexer, "not") || lexer_is_sign(&n->lexer, '-') ||
        lexer_is_sign(&n->lexer, '#') ||
        (lexer_is_sign(&n->lexer, '~') && n->lexer.at - n->lexer.begin == 1);

    if (is_prefix) {
        names_next(n);
    }
    return is_prefix;
}

static bool names_take_operator(struct names *n)
{
    bool is_operator =
        lexer_is_word(&n->lexer, "and") || lexer_is_word(&n->lexer, "or") ||
        (n->lexer.kind == LEXER_SIGN && n->lexer.sign != '\0' &&
         strchr("+-*/%^&|<>~", n->lexer.sign) != NULL &&
         !names_is_long_sign(n, "::") && !names_is_long_sign(n, "..."));

    if (is_operator) {
        names_next(n);
    }
    return is_operator;
}

static bool names_is_logical(const struct lexer *token)
{
    return lexer_is_word(token, "and") || lexer_is_word(token, "or");
}

/* Takes a value with its prefixes. before: the operator before it; LEXER_END if
 * there is none. Returns whether it is 0 or a partition's number. */
static bool names_operand(struct names *n, struct str path, struct lexer before)
{
    struct lexer first = n->lexer;
    struct names_use *call;

    while (names_take_prefix(n)) {
        before = first;
        first = n->lexer;
    }
    call = names_value(n, path);
    if (call == NULL) {
        return first.kind == LEXER_NUMBER && str_eq(first.text, STR_LIT("0"));
    }
    if (lexer_is_word(&before, "not") ||
        ((before.kind == LEXER_END || names_is_logical(&before)) &&
         (names_is_logical(&n->lexer) || lexer_is_word(&n->lexer, "then")))) {
        call->access = NAMES_TESTED;
    }
    return str_eq(call->path, STR_LIT("tm.hash.kafka")) ||
           str_eq(call->path, STR_LIT("tm.hash.librdkafka"));
}

/* path: of the value among the fields; null: not one of them. */
static void names_expression(struct names *n, struct str path)
{
    bool is_number = n->lexer.kind == LEXER_NUMBER;
    bool is_from_zero = names_operand(n, path, (struct lexer){0});
    bool is_product = true; /* no operator binds less tightly than % */

    for (struct lexer sign = n->lexer; names_take_operator(n);
         sign = n->lexer) {
        is_product &=
            sign.kind == LEXER_SIGN && strchr("*/%", sign.sign) != NULL;
        is_from_zero = is_product && sign.sign == '%';
        is_number = false;
        (void)names_operand(n, STR_NULL, sign);
    }
    n->is_from_zero = is_from_zero;
    n->is_number = is_number;
}

/* --- statements --- */

static void names_do(struct names *n)
{
    names_block(n);
    names_next(n); /* "end" */
}

static void names_while(struct names *n)
{
    names_expression(n, STR_NULL);
    names_next(n); /* "do" */
    names_do(n);
}

static void names_if(struct names *n)
{
    do {
        names_expression(n, STR_NULL);
        names_next(n); /* "then" */
        names_block(n);
    } while (names_take_word(n, "elseif"));
    if (names_take_word(n, "else")) {
        names_block(n);
    }
    names_next(n); /* "end" */
}

/* Names up to what follows them, declared and not to be used yet. */
static void names_list(struct names *n)
{
    while (n->lexer.kind == LEXER_NAME && !lexer_is_word(&n->lexer, "in")) {
        names_declare(n, n->lexer.text, true);
        names_next(n);
        if (names_take_sign(n, '<')) {
            if (lexer_is_word(&n->lexer, "close")) {
                names_complain(n, n->lexer.line, "cannot be used in plugins",
                               STR_LIT("<close>"), "");
            }
            names_next(n);
            names_next(n);
        }
        if (!names_take_sign(n, ',')) {
            return;
        }
    }
}

static void names_for(struct names *n)
{
    size_t outer = n->count;

    names_list(n);
    names_next(n); /* "=" or "in" */
    names_expressions(n);
    names_next(n); /* "do" */
    names_reveal(n, outer);
    names_do(n);
    n->count = outer;
}

/* The values of "local a, b =". A local that gets a part of a library goes on
 * standing for it. record.headers is a copy, and the script's own. */
static void names_local_values(struct names *n, size_t at)
{
    do {
        const char *begin = n->lexer.begin;
        struct str path;

        names_expression(n, STR_NULL);
        path = n->last_use.path;
        if (at < n->count && n->last_use.begin == begin &&
            n->last_use.end == n->lexer.begin && path.len > 0 &&
            memmem(path.ptr, path.len, "record.", 7) != path.ptr) {
            n->locals[at].path = path;
        }
        at++;
    } while (names_take_sign(n, ','));
}

static void names_local(struct names *n)
{
    size_t first = n->count;

    if (names_take_word(n, "function")) {
        names_declare(n, n->lexer.text, false);
        names_next(n);
        names_function(n, false, STR_NULL);
        return;
    }
    names_list(n);
    if (names_take_sign(n, '=')) {
        names_local_values(n, first);
    }
    names_reveal(n, first);
}

/* "function a.b:c() end" */
static void names_named_function(struct names *n)
{
    struct lexer first = n->lexer;
    bool is_method = false;

    names_next(n);
    names_use(n, first.line, first.text, lexer_is_sign(&n->lexer, '('));
    while (!lexer_is_sign(&n->lexer, '(') && n->lexer.kind != LEXER_END) {
        is_method = lexer_is_sign(&n->lexer, ':') || is_method;
        names_next(n);
    }
    names_function(n, is_method, STR_NULL);
}

static bool names_is_end(const struct names *n)
{
    return n->lexer.kind == LEXER_END || lexer_is_word(&n->lexer, "end") ||
           lexer_is_word(&n->lexer, "else") ||
           lexer_is_word(&n->lexer, "elseif") ||
           lexer_is_word(&n->lexer, "until");
}

static void names_return(struct names *n)
{
    if (!names_is_end(n) && !lexer_is_sign(&n->lexer, ';')) {
        names_expression(n, n->depth == 0 ? STR_LIT("") : STR_NULL);
        if (names_take_sign(n, ',')) {
            names_expressions(n);
        }
    }
}

/* The locals of the block can be used in its condition. */
static void names_repeat(struct names *n);

static void names_goto(struct names *n)
{
    names_next(n);
}

static void names_break(struct names *n)
{
    (void)n;
}

static void names_statement(struct names *n)
{
    static const struct {
        const char *word;
        void (*run)(struct names *n);
    } known[] = {
        {"break", names_break},   {"do", names_do},
        {"for", names_for},       {"function", names_named_function},
        {"goto", names_goto},     {"if", names_if},
        {"local", names_local},   {"repeat", names_repeat},
        {"return", names_return}, {"while", names_while},
    };

    for (size_t i = 0; i < ARRAY_COUNT(known); i++) {
        if (names_take_word(n, known[i].word)) {
            known[i].run(n);
            return;
        }
    }
    if (names_take_sign(n, ';')) {
        return;
    }
    if (names_is_long_sign(n, "::")) { /* "::label::" */
        names_next(n);
        names_next(n);
        names_next(n);
        return;
    }
    do {
        names_suffixed(n, true);
    } while (names_take_sign(n, ','));
    if (names_take_sign(n, '=')) {
        names_expressions(n);
    }
}

static void names_repeat(struct names *n)
{
    size_t outer = n->count;

    while (!names_is_end(n)) {
        names_statement(n);
    }
    names_next(n); /* "until" */
    names_expression(n, STR_NULL);
    n->count = outer;
}

static void names_block(struct names *n)
{
    size_t outer = n->count;

    while (!names_is_end(n)) {
        names_statement(n);
    }
    n->count = outer;
}

void names_check(struct complaints *complaints, struct str source,
                 const char *file, const char *const *globals,
                 const struct names_field **fields)
{
    struct names n = {
        .complaints = complaints, .file = file, .globals = globals};

    lexer_init(&n.lexer, source);
    names_next(&n);
    names_block(&n);
    if (fields != NULL) {
        *fields = n.fields;
    }
}

const struct names_use *names_list_uses(struct arena *arena, struct str source,
                                        const char *const *globals,
                                        bool is_plugin)
{
    struct complaints ignored = {.arena = arena};
    struct names_use *first = NULL;
    struct names n = {.complaints = &ignored,
                      .file = "",
                      .globals = globals,
                      .uses = &first,
                      .is_plugin = is_plugin};

    lexer_init(&n.lexer, source);
    names_next(&n);
    names_block(&n);
    return first;
}

int names_line(const struct names_field *fields, struct str path)
{
    for (;;) {
        for (const struct names_field *f = fields; f != NULL; f = f->next) {
            if (str_eq(f->path, path)) {
                return f->line;
            }
        }
        while (path.len > 0 && path.ptr[path.len - 1] != '.') {
            path.len--;
        }
        if (path.len == 0) {
            return 0;
        }
        path.len--;
    }
}
