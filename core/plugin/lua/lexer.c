/* lexer.c - the tokens of Lua's source, for messages about it.
 *
 * Every step moves lexer.at forward, to end at most: time is linear. */
#include "plugin/lua/lexer.h"
#include <ctype.h>

void lexer_init(struct lexer *lexer, struct str source)
{
    *lexer = (struct lexer){
        .at = source.ptr, .end = source.ptr + source.len, .next_line = 1};
}

/* Behind "[", "="..., "[": the number of "=", or -1 when it is no long
 * bracket. */
static int lexer_long_level(const struct lexer *lexer)
{
    const char *at = lexer->at + 1;

    while (at < lexer->end && *at == '=') {
        at++;
    }
    if (at >= lexer->end || *at != '[') {
        return -1;
    }
    return (int)(at - lexer->at - 1);
}

/* Reads [==[ ... ]==], from its first bracket on. */
static void lexer_long_text(struct lexer *lexer, int level)
{
    const char *begin = lexer->at + level + 2;
    const char *at = begin;

    for (; at < lexer->end; at++) {
        if (*at == '\n') {
            lexer->next_line++;
        }
        if (*at == ']' && lexer->end - at >= level + 2 &&
            at[level + 1] == ']' && strspn(at + 1, "=") >= (size_t)level) {
            break;
        }
    }
    lexer->text = str_sub(begin, (size_t)(MIN(at, lexer->end) - begin));
    lexer->at = lexer->end - at >= level + 2 ? at + level + 2 : lexer->end;
}

/* After a backslash. "\z" also takes the blanks and line ends that follow. */
static void lexer_escape(struct lexer *lexer)
{
    bool takes_blanks = *lexer->at == 'z';

    lexer->next_line += *lexer->at == '\n' ? 1 : 0;
    while (takes_blanks && lexer->at + 1 < lexer->end &&
           isspace((unsigned char)lexer->at[1])) {
        lexer->next_line += *++lexer->at == '\n' ? 1 : 0;
    }
}

/* "text" or 'text'; with an escape in it, its value is not known. Text without
 * a closing quote ends with its line: Lua refuses it. */
static void lexer_short_text(struct lexer *lexer)
{
    char quote = *lexer->at++;
    const char *begin = lexer->at;

    lexer->escaped = false;
    while (lexer->at < lexer->end && *lexer->at != quote &&
           *lexer->at != '\n') {
        if (*lexer->at == '\\' && lexer->at + 1 < lexer->end) {
            lexer->escaped = true;
            lexer->at++;
            lexer_escape(lexer);
        }
        lexer->at++;
    }
    lexer->text = str_sub(begin, (size_t)(lexer->at - begin));
    if (lexer->at < lexer->end && *lexer->at == quote) {
        lexer->at++;
    }
}

/* Steps over blanks and comments. */
static void lexer_skip(struct lexer *lexer)
{
    while (lexer->at < lexer->end) {
        if (isspace((unsigned char)*lexer->at)) {
            lexer->next_line += *lexer->at == '\n' ? 1 : 0;
            lexer->at++;
        } else if (lexer->end - lexer->at >= 2 && lexer->at[0] == '-' &&
                   lexer->at[1] == '-') {
            int level = -1;

            lexer->at += 2;
            if (lexer->at < lexer->end && *lexer->at == '[') {
                level = lexer_long_level(lexer);
            }
            if (level >= 0) {
                lexer_long_text(lexer, level);
                continue;
            }
            while (lexer->at < lexer->end && *lexer->at != '\n') {
                lexer->at++;
            }
        } else {
            return;
        }
    }
}

static bool lexer_is_name(char c)
{
    return isalnum((unsigned char)c) || c == '_';
}

static void lexer_word(struct lexer *lexer, bool number)
{
    const char *begin = lexer->at;

    while (lexer->at < lexer->end &&
           (lexer_is_name(*lexer->at) || (number && *lexer->at == '.'))) {
        lexer->at++;
    }
    lexer->kind = number ? LEXER_NUMBER : LEXER_NAME;
    lexer->text = str_sub(begin, (size_t)(lexer->at - begin));
}

/* Signs of two or three characters become one token, '~' (of no interest);
 * "::" and ".." too. */
static void lexer_sign(struct lexer *lexer)
{
    char c = *lexer->at++;
    char next = lexer->at < lexer->end ? *lexer->at : '\0';

    lexer->kind = LEXER_SIGN;
    lexer->sign = c;
    if (c != '\0' && ((next == '=' && strchr("=~<>", c) != NULL) ||
                      (next == c && strchr(".:/<>", c) != NULL))) {
        lexer->at++;
        lexer->sign = '~';
        if (c == '.' && lexer->at < lexer->end && *lexer->at == '.') {
            lexer->at++;
        }
    }
}

void lexer_next(struct lexer *lexer)
{
    lexer_skip(lexer);
    lexer->begin = lexer->at;
    lexer->line = lexer->next_line;
    lexer->sign = '\0';
    if (lexer->at >= lexer->end) {
        lexer->kind = LEXER_END;
    } else if (isdigit((unsigned char)*lexer->at)) {
        lexer_word(lexer, true);
    } else if (lexer_is_name(*lexer->at)) {
        lexer_word(lexer, false);
    } else if (*lexer->at == '"' || *lexer->at == '\'') {
        lexer->kind = LEXER_TEXT;
        lexer_short_text(lexer);
    } else if (*lexer->at == '[' && lexer_long_level(lexer) >= 0) {
        lexer->kind = LEXER_TEXT;
        lexer->escaped = true; /* a leading newline does not count */
        lexer_long_text(lexer, lexer_long_level(lexer));
    } else {
        lexer_sign(lexer);
    }
}

bool lexer_is_grouped(struct str number)
{
    size_t digits = 0;
    size_t groups = 0;

    for (size_t i = 0; i < number.len; i++) {
        if (number.ptr[i] == '.' && digits > 0 && digits <= 3 &&
            (groups == 0 || digits == 3)) {
            groups++;
            digits = 0;
        } else if (isdigit((unsigned char)number.ptr[i])) {
            digits++;
        } else {
            return false;
        }
    }
    return groups > 0 && digits == 3 && number.ptr[0] != '0';
}

/* Moves from a table over `.name` or `["name"]`, and returns that name. Null:
 * neither follows. */
static struct str lexer_next_member(struct lexer *lexer)
{
    struct str name;

    lexer_next(lexer);
    if (lexer_is_sign(lexer, '.')) {
        lexer_next(lexer);
        return lexer->kind == LEXER_NAME ? lexer->text : STR_NULL;
    }
    if (!lexer_is_sign(lexer, '[')) {
        return STR_NULL;
    }
    lexer_next(lexer);
    name = lexer->kind == LEXER_TEXT ? lexer->text : STR_NULL;
    lexer_next(lexer);
    return lexer_is_sign(lexer, ']') ? name : STR_NULL;
}

static bool lexer_is_path(struct lexer at, const char *path)
{
    for (struct str name = at.text;; name = lexer_next_member(&at)) {
        size_t bytes = strcspn(path, ".");

        if (!str_eq(name, str_sub(path, bytes))) {
            return false;
        }
        if (path[bytes] == '\0') {
            return true;
        }
        path += bytes + 1;
    }
}

bool lexer_has_path(struct str source, const char *path)
{
    struct lexer at;

    lexer_init(&at, source);
    for (lexer_next(&at); at.kind != LEXER_END; lexer_next(&at)) {
        if (at.kind == LEXER_NAME && lexer_is_path(at, path)) {
            return true;
        }
    }
    return false;
}
