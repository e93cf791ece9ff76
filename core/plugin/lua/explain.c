/* explain.c - what was typed wrong where Lua stopped.
 *
 *  1. explain_begin() takes the tokens of the line, and the last one before it.
 *  2. explain_syntax() asks each rule about each token, from the left: the
 *     first that knows its mistake gives the text.
 *
 * The rules run only on a line that Lua has refused, so they may be rough: what
 * is right in a good file never meets them. */
#include "plugin/lua/explain.h"
#include "base/text.h"
#include "plugin/lua/lexer.h"
#include "plugin/lua/lookalike.h"
#include <stdlib.h>

enum { EXPLAIN_TOKENS_MAX = 128 };

struct explain {
    struct arena *arena;
    struct str source;
    /* [0] is the last token before the line; behind the last one there are
     * some of kind LEXER_END. */
    struct lexer tokens[EXPLAIN_TOKENS_MAX + 4];
    int depth[EXPLAIN_TOKENS_MAX + 4]; /* braces around each */
    size_t count;                      /* with [0] */
    int line;                          /* of the mistake */
};

static struct explain *explain_begin(struct arena *arena, struct str source,
                                     int line)
{
    struct explain *e = ARENA_NEW(arena, struct explain);
    struct lexer lexer;
    int depth = 0;

    e->arena = arena;
    e->source = source;
    e->line = line;
    e->count = 1;
    lexer_init(&lexer, source);
    lexer_next(&lexer);
    while (lexer.kind != LEXER_END && lexer.line <= line &&
           e->count < EXPLAIN_TOKENS_MAX) {
        size_t at = lexer.line < line ? 0 : e->count++;

        e->tokens[at] = lexer;
        e->depth[at] = depth;
        depth += lexer_is_sign(&lexer, '{') ? 1 : 0;
        depth -= lexer_is_sign(&lexer, '}') ? 1 : 0;
        lexer_next(&lexer);
    }
    return e;
}

/* The source from token first to behind token last. */
static struct str explain_run_of(const struct explain *e, size_t first,
                                 size_t last)
{
    return str_sub(e->tokens[first].begin,
                   (size_t)(e->tokens[last].at - e->tokens[first].begin));
}

static bool explain_is_keyword(const struct lexer *token)
{
    static const char *const words[] = {
        "and",    "do",     "else", "elseif", "end",   "for",   "function",
        "if",     "in",     "not",  "or",     "local", "break", "goto",
        "repeat", "return", "then", "until",  "while"};

    for (size_t i = 0; i < ARRAY_COUNT(words); i++) {
        if (lexer_is_word(token, words[i])) {
            return true;
        }
    }
    return false;
}

/* Whether a value can end with the token. */
static bool explain_ends_value(const struct lexer *token)
{
    return token->kind == LEXER_TEXT || token->kind == LEXER_NUMBER ||
           lexer_is_sign(token, '}') || lexer_is_sign(token, ')') ||
           lexer_is_sign(token, ']') ||
           (token->kind == LEXER_NAME && !explain_is_keyword(token));
}

/* Whether the name of a field or of a setting can begin at token i. */
static bool explain_is_key(const struct explain *e, size_t i)
{
    const struct lexer *before = &e->tokens[i - 1];

    return i == 1 || lexer_is_sign(before, '{') || lexer_is_sign(before, ',') ||
           lexer_is_sign(before, ';');
}

/* A name as Lua wants it before "=": orders, or ["my-topic"]. */
static struct str explain_key(struct arena *arena, struct str name)
{
    bool plain = name.len > 0 && (name.ptr[0] < '0' || name.ptr[0] > '9');

    for (size_t i = 0; i < name.len; i++) {
        char c = name.ptr[i];

        plain = plain && ((c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') ||
                          (c >= '0' && c <= '9') || c == '_');
    }
    return plain ? name : arena_printf(arena, "[\"%.*s\"]", STR_ARG(name));
}

/* The text from token i to the next blank or separator. */
static struct str explain_word(const struct explain *e, size_t i)
{
    const char *begin = e->tokens[i].begin;
    const char *end = begin;

    while (end < e->tokens[i].end && (unsigned char)*end > ' ' &&
           strchr(",;{}\"'=", *end) == NULL &&
           !(end[0] == '-' && end + 1 < e->tokens[i].end && end[1] == '-')) {
        end++;
    }
    return str_sub(begin, (size_t)(end - begin));
}

/* Whether each character of the word looks like ASCII: it was typed on another
 * keyboard, and is not a word of another language. */
static bool explain_is_lookalike(struct str word)
{
    for (size_t at = 0; at < word.len;) {
        struct str rest = str_sub(word.ptr + at, word.len - at);
        char ascii[LOOKALIKE_BYTES];

        if ((unsigned char)rest.ptr[0] >= 0x80 &&
            !lookalike_ascii(rest, ascii)) {
            return false;
        }
        at += MAX(text_character(rest), (size_t)1);
    }
    return true;
}

/* A character that Lua has no use for. */
static const char *explain_character(struct explain *e, size_t i)
{
    const struct lexer *token = &e->tokens[i];
    struct str rest =
        str_sub(token->begin, (size_t)(token->end - token->begin));
    unsigned char first = token->kind == LEXER_SIGN
                              ? (unsigned char)token->begin[0]
                              : (unsigned char)' ';
    char ascii[LOOKALIKE_BYTES];
    size_t bytes;

    if (first == '\0') {
        return "the file is not text, or is UTF-16 without a byte-order mark: "
               "save it with the encoding UTF-8";
    }
    if (first < ' ' || first == 0x7f) {
        return arena_printf(e->arena, "the byte 0x%02X is not text: remove it",
                            first)
            .ptr;
    }
    if (first < 0x80) {
        return first == '`' ? "` is not a quote here: type \" instead" : NULL;
    }
    bytes = text_character(rest);
    if (bytes == 0) {
        return arena_printf(e->arena,
                            "the byte 0x%02X is not UTF-8: save the file with "
                            "the encoding UTF-8",
                            first)
            .ptr;
    }
    if (explain_is_lookalike(explain_word(e, i)) &&
        lookalike_ascii(rest, ascii)) {
        return arena_printf(e->arena,
                            "%.*s only looks like %s: type %s instead",
                            (int)bytes, rest.ptr, ascii, ascii)
            .ptr;
    }
    if (e->tokens[i - 1].at == token->begin &&
        e->tokens[i - 1].kind == LEXER_NAME) {
        i--; /* the word begins with ASCII */
    }
    return arena_printf(e->arena,
                        "%.*s needs quotes: write \"%.*s\", or [\"%.*s\"] "
                        "before =",
                        STR_ARG(explain_word(e, i)),
                        STR_ARG(explain_word(e, i)),
                        STR_ARG(explain_word(e, i)))
        .ptr;
}

/* "// text", "# text", "/ * text": the comments of other languages. */
static const char *explain_comment(struct explain *e, size_t i)
{
    const struct lexer *token = &e->tokens[i];
    const struct lexer *before = &e->tokens[i - 1];
    size_t left = (size_t)(token->end - token->begin);
    bool starts = i == 1 || explain_ends_value(before) ||
                  lexer_is_sign(before, '{') || lexer_is_sign(before, ',') ||
                  lexer_is_sign(before, ';');

    if (token->kind != LEXER_SIGN || !starts || left < 2) {
        return NULL;
    }
    if (memcmp(token->begin, "//", 2) == 0 ||
        memcmp(token->begin, "/*", 2) == 0 || token->begin[0] == '#') {
        return "a comment begins with --";
    }
    return NULL;
}

/* Whether Lua's lexer takes the word for a number and then refuses it. */
static bool explain_is_malformed(const struct lexer *token)
{
    char text[64];
    char *end;

    if (token->kind != LEXER_NUMBER ||
        !str_copy(token->text, text, sizeof(text))) {
        return false;
    }
    strtod(text, &end);
    return *end != '\0' && strcmp(end, "e") != 0 && strcmp(end, "E") != 0;
}

/* "memory = 1GiB", "data_dir = /srv/x": text without quotes. */
static const char *explain_bare_text(struct explain *e, size_t i)
{
    struct str word;
    bool is_text;

    if (!lexer_is_sign(&e->tokens[i], '=') || i + 1 >= e->count) {
        return NULL;
    }
    word = explain_word(e, i + 1);
    if (word.len == 0) {
        return NULL;
    }
    is_text = strchr("/~$@?!%[\\", word.ptr[0]) != NULL ||
              word.ptr[word.len - 1] == '%' ||
              (word.len > 1 && memcmp(word.ptr, "./", 2) == 0) ||
              memmem(word.ptr, word.len, "://", 3) != NULL;
    for (size_t j = i + 1;
         j < e->count && e->tokens[j].at <= word.ptr + word.len; j++) {
        bool port = lexer_is_sign(&e->tokens[j], ':') &&
                    e->tokens[j + 1].kind == LEXER_NUMBER;

        is_text = is_text || port || explain_is_malformed(&e->tokens[j]);
    }
    if (lexer_is_sign(&e->tokens[i + 1], '[') && word.len > 1 &&
        word.ptr[1] == '[') {
        return NULL; /* a long text */
    }
    if (lexer_is_grouped(word)) {
        return "write the digits of a number without a separator";
    }
    return is_text ? arena_printf(e->arena, "text needs quotes: write \"%.*s\"",
                                  STR_ARG(word))
                         .ptr
                   : NULL;
}

/* Whether the ':' at token i can call a method: a:b(c), a:b "c", a:b { c }. */
static bool explain_is_call(const struct explain *e, size_t i)
{
    const struct lexer *argument = &e->tokens[i + 2];

    return e->tokens[i + 1].kind == LEXER_NAME &&
           (argument->kind == LEXER_TEXT || lexer_is_sign(argument, '(') ||
            lexer_is_sign(argument, '{'));
}

/* "my-topic = {", "retention.ms = 1", "\"x\" = 1", "node: {": a name that needs
 * another form. */
static const char *explain_field(struct explain *e, size_t i)
{
    bool quoted = e->tokens[i].kind == LEXER_TEXT;
    size_t last = i;
    const struct lexer *next;
    struct str name;
    struct str key;

    if (!explain_is_key(e, i) || (e->tokens[i].kind == LEXER_SIGN ||
                                  explain_is_keyword(&e->tokens[i]))) {
        return NULL;
    }
    while (!quoted && last + 1 < e->count &&
           e->tokens[last + 1].begin == e->tokens[last].at &&
           (e->tokens[last + 1].kind == LEXER_NAME ||
            e->tokens[last + 1].kind == LEXER_NUMBER ||
            lexer_is_sign(&e->tokens[last + 1], '-') ||
            lexer_is_sign(&e->tokens[last + 1], '.'))) {
        last++;
    }
    next = &e->tokens[last + 1];
    name = quoted ? e->tokens[i].text : explain_run_of(e, i, last);
    key = explain_key(e->arena, name);
    if (lexer_is_sign(next, ':') && !explain_is_call(e, last + 1)) {
        return arena_printf(e->arena,
                            "write %.*s = ..., not %.*s:", STR_ARG(key),
                            STR_ARG(explain_run_of(e, i, last)))
            .ptr;
    }
    if (!lexer_is_sign(next, '=') || key.ptr == name.ptr) {
        return quoted && lexer_is_sign(next, '=')
                   ? arena_printf(e->arena, "write %.*s = ..., without quotes",
                                  STR_ARG(key))
                         .ptr
                   : NULL;
    }
    if (e->depth[i] > 0) {
        return arena_printf(e->arena,
                            "a name such as %.*s needs brackets and quotes: "
                            "write %.*s = ...",
                            STR_ARG(name), STR_ARG(key))
            .ptr;
    }
    return memchr(name.ptr, '-', name.len) == NULL
               ? NULL
               : arena_printf(e->arena,
                              "%.*s is not a name in Lua: write _ instead of -",
                              STR_ARG(name))
                     .ptr;
}

/* Two values in a table with nothing between them. */
static const char *explain_comma(struct explain *e, size_t i)
{
    const struct lexer *before = &e->tokens[i - 1];
    const struct lexer *token = &e->tokens[i];
    bool is_name = token->kind == LEXER_NAME && !explain_is_keyword(token);
    bool begins = lexer_is_sign(token, '[') || lexer_is_sign(token, '{') ||
                  token->kind == LEXER_TEXT;
    bool calls = before->kind == LEXER_NAME || lexer_is_sign(before, ')') ||
                 lexer_is_sign(before, ']');

    if (e->depth[i] == 0 || !explain_ends_value(before) ||
        !(is_name || (begins && (!calls || before->line < token->line)))) {
        return NULL;
    }
    if (is_name && before->line == token->line && i >= 2 &&
        lexer_is_sign(&e->tokens[i - 2], '=') &&
        !lexer_is_sign(&e->tokens[i + 1], '=') &&
        (before->kind == LEXER_NUMBER || before->kind == LEXER_NAME)) {
        return arena_printf(e->arena, "text needs quotes: write \"%.*s\"",
                            STR_ARG(explain_run_of(e, i - 1, i)))
            .ptr;
    }
    if (before->line < token->line) {
        struct explain *above =
            explain_begin(e->arena, e->source, before->line);

        for (size_t j = 1; j < above->count; j++) {
            if (explain_comment(above, j) != NULL) {
                e->line = before->line;
                return explain_comment(above, j);
            }
        }
    }
    if (before->kind == LEXER_TEXT && before->at == token->begin) {
        return arena_printf(e->arena,
                            "the quote before %.*s ends the text: write \\%c "
                            "for one in it",
                            STR_ARG(explain_run_of(e, i, i)), before->begin[0])
            .ptr;
    }
    e->line = before->line;
    return arena_printf(e->arena, "a comma is missing between %.*s and %.*s",
                        STR_ARG(explain_run_of(e, i - 1, i - 1)),
                        STR_ARG(explain_run_of(e, i, i)))
        .ptr;
}

/* "[limits]" and "{ "node": ...": INI, TOML and JSON. */
static const char *explain_format(struct explain *e, size_t i)
{
    const struct lexer *token = &e->tokens[i];

    if (i != 1 || e->depth[i] != 0 ||
        !(lexer_is_sign(token, '[') || lexer_is_sign(token, '{'))) {
        return NULL;
    }
    if (lexer_is_sign(token, '[') && e->tokens[2].kind == LEXER_NAME) {
        return arena_printf(e->arena, "write %.*s = { ... }, not [%.*s]",
                            STR_ARG(e->tokens[2].text),
                            STR_ARG(e->tokens[2].text))
            .ptr;
    }
    return "a table needs a name: write node = { ... }";
}

/* "export id = 1", "set node.id = 1", "const topics = {}". */
static const char *explain_command(struct explain *e, size_t i)
{
    const struct lexer *token = &e->tokens[i];

    if (i != 1 || e->depth[i] != 0 || token->kind != LEXER_NAME ||
        token[1].kind != LEXER_NAME || explain_is_keyword(token) ||
        explain_is_keyword(&token[1])) {
        return NULL;
    }
    return arena_printf(e->arena, "remove %.*s: a setting is name = value",
                        STR_ARG(token->text))
        .ptr;
}

/* "id => 1". */
static const char *explain_arrow(struct explain *e, size_t i)
{
    return lexer_is_sign(&e->tokens[i], '=') &&
                   lexer_is_sign(&e->tokens[i + 1], '>')
               ? "write =, not =>"
               : NULL;
}

static bool explain_starts(const char *message, const char *begin)
{
    return strncmp(message, begin, strlen(begin)) == 0;
}

const char *explain_syntax(struct arena *arena, struct str source, int *line,
                           const char *message)
{
    static const char *(*const rules[])(struct explain * e, size_t i) = {
        explain_character, explain_comment, explain_arrow, explain_bare_text,
        explain_format,    explain_field,   explain_comma, explain_command,
    };
    struct explain *e = explain_begin(arena, source, *line);
    const char *near = strstr(message, " near ");

    if (explain_starts(message, "unfinished string near ")) {
        return arena_printf(arena, "the closing quote is missing%s", near).ptr;
    }
    if (explain_starts(message, "invalid escape sequence")) {
        return "\\ in a text needs another one: write \\\\, or / in a path";
    }
    if (explain_starts(message, "<eof> expected") &&
        strstr(message, "near 'end'") == NULL) {
        return "\"return\" ends a file: remove it, or what follows it";
    }
    for (size_t i = 1; i < e->count; i++) {
        for (size_t j = 0; j < ARRAY_COUNT(rules); j++) {
            const char *text = rules[j](e, i);

            if (text != NULL) {
                *line = e->line;
                return text;
            }
        }
    }
    return message;
}

/* Signs of other languages, none of which stands in any good line of Lua. */
static const char *explain_operator(const struct lexer *token)
{
    static const char *const known[][2] = {
        {"!=", "write ~=, not !="},
        {"&&", "write and, not &&"},
        {"||", "write or, not ||"},
        {"=>", "write =, not =>"},
        {"+=", "write x = x + 1, not x += 1"},
        {"-=", "write x = x - 1, not x -= 1"},
        {"++", "write x = x + 1, not x++"},
        {"/*", "a comment begins with --"},
        {"!", "write not x, not !x"},
        {"?", "write a and b or c, not a ? b : c"},
    };
    size_t left = (size_t)(token->end - token->begin);

    for (size_t i = 0; token->kind == LEXER_SIGN && i < ARRAY_COUNT(known);
         i++) {
        size_t bytes = strlen(known[i][0]);

        if (left >= bytes && memcmp(token->begin, known[i][0], bytes) == 0) {
            return known[i][1];
        }
    }
    return NULL;
}

/* "f(a b)", "function(key all)". */
static const char *explain_argument(struct explain *e, size_t i)
{
    const struct lexer *token = &e->tokens[i];

    if (i < 2 || !explain_ends_value(&token[-1]) ||
        !explain_ends_value(token) || token->kind == LEXER_SIGN) {
        return NULL;
    }
    return arena_printf(e->arena, "a comma is missing between %.*s and %.*s",
                        STR_ARG(explain_run_of(e, i - 1, i - 1)),
                        STR_ARG(explain_run_of(e, i, i)))
        .ptr;
}

const char *explain_code(struct arena *arena, struct str source, int *line,
                         const char *message)
{
    struct explain *e = explain_begin(arena, source, *line);
    bool is_table = explain_starts(message, "'}' expected");
    bool is_list = explain_starts(message, "')' expected");

    if (explain_starts(message, "<eof> expected near 'end'")) {
        return "there is an \"end\" too many, or its \"function\", \"if\" or "
               "\"do\" is written wrong";
    }
    if (explain_starts(message, "'then' expected near '='")) {
        return "write == to compare, not =";
    }
    if (explain_starts(message, "unexpected symbol near '//'")) {
        return "a comment begins with --";
    }
    if (explain_starts(message, "unfinished string ")) {
        return "the closing quote is missing";
    }
    for (size_t i = 1; i < e->count; i++) {
        const char *text = explain_operator(&e->tokens[i]);

        text = text == NULL && i == 1 ? explain_comment(e, i) : text;
        text = text == NULL ? explain_character(e, i) : text;
        text = text == NULL && is_table ? explain_comma(e, i) : text;
        text = text == NULL && is_list ? explain_argument(e, i) : text;
        if (text != NULL) {
            *line = e->line;
            return text;
        }
    }
    return message;
}

/* What to write instead of a name that has no value on this line; NULL: no
 * idea. is_near: there is a suggestion already. */
static const char *explain_name(struct explain *e, const char *name,
                                bool is_near, const char *dotted)
{
    size_t i = 1;
    struct str word;

    while (i < e->count && !lexer_is_word(&e->tokens[i], name)) {
        if (explain_comment(e, i) != NULL) {
            return "a comment begins with --";
        }
        i++;
    }
    if (lexer_is_sign(&e->tokens[i + 1], '~') &&
        e->tokens[i + 1].begin[0] == '=') {
        return arena_printf(e->arena, "write %s = ..., not ==", name).ptr;
    }
    if (i < e->count && strcmp(name, "default") == 0 &&
        !lexer_is_sign(&e->tokens[i + 1], '.')) {
        is_near = false; /* the word for a config, not the table `defaults` */
    }
    if (i >= e->count || is_near) {
        return NULL;
    }
    word = explain_word(e, i);
    if (i == 1 && e->depth[i] == 0 && lexer_is_sign(&e->tokens[2], '.')) {
        return dotted == NULL
                   ? NULL
                   : arena_printf(e->arena, "in %s, write [\"%.*s\"] = ...",
                                  dotted, STR_ARG(word))
                         .ptr;
    }
    if (memchr(word.ptr, '(', word.len) != NULL ||
        e->tokens[i - 1].kind != LEXER_SIGN ||
        strchr("=,{", e->tokens[i - 1].sign) == NULL) {
        return NULL;
    }
    return arena_printf(e->arena, "text needs quotes: write \"%.*s\"",
                        STR_ARG(word))
        .ptr;
}

/* The replacement for a name of Lua or of another language; NULL: none.
 */
static const char *explain_replacement(struct str name)
{
    static const char include[] =
        "a config reads other files with include \"more.lua\"";
    static const struct {
        const char *name;
        const char *instead;
    } known[] = {
        {"require", include},
        {"dofile", include},
        {"loadfile", include},
        {"import", include},
        {"io", include},
        {"os", "a config reads the environment with env(\"NAME\")"},
        {"getenv", "a config reads the environment with env(\"NAME\")"},
    };

    for (size_t i = 0; i < ARRAY_COUNT(known); i++) {
        if (str_eq(name, str_of(known[i].name))) {
            return known[i].instead;
        }
    }
    return NULL;
}

const char *explain_run(struct arena *arena, struct str source, int line,
                        const char *message, const char *dotted)
{
    static const char nil[] = "attempt to index a nil value (";
    const char *quote = strpbrk(message, "'\"");
    struct str name;
    const char *remedy;

    if (quote == NULL) {
        return message;
    }
    name = str_sub(quote + 1, strcspn(quote + 1, "'\""));
    if (explain_starts(message, nil)) {
        return arena_printf(arena,
                            "%.*s has no value yet: write %.*s = {} first",
                            STR_ARG(name), STR_ARG(name))
            .ptr;
    }
    if (!explain_starts(message, EXPLAIN_UNKNOWN)) {
        return message;
    }
    remedy = explain_replacement(name);
    if (remedy == NULL) {
        remedy = explain_name(explain_begin(arena, source, line),
                              arena_str(arena, name).ptr,
                              strstr(message, EXPLAIN_GUESS) != NULL, dotted);
    }
    return remedy == NULL ? message
                          : arena_printf(arena, EXPLAIN_UNKNOWN "%.*s\"; %s",
                                         STR_ARG(name), remedy)
                                .ptr;
}

bool explain_is_statement(struct arena *arena, struct str source, int line,
                          const char *name)
{
    const struct explain *e = explain_begin(arena, source, line);
    const struct lexer *before = &e->tokens[0];

    return lexer_is_word(&e->tokens[1], name) &&
           (before->kind == LEXER_END || explain_ends_value(before) ||
            lexer_is_sign(before, ';') || lexer_is_word(before, "end"));
}
