/* lexer.h - the tokens of Lua's source, for messages about it.
 *
 * Lua reads a config by itself; this finds the lines of values (lines.c) and
 * what was typed wrong (explain.c). It reads any bytes to their end. */
#ifndef SCRIPT_LEXER_H
#define SCRIPT_LEXER_H

#include "base/str.h"

enum lexer_kind {
    LEXER_END,
    LEXER_NAME, /* and keywords */
    LEXER_TEXT,
    LEXER_NUMBER, /* also "1GiB", which Lua refuses */
    LEXER_SIGN,   /* its first character is in struct lexer.sign */
};

/* The current token, and where the next one begins. Can be copied. */
struct lexer {
    const char *begin; /* of the current token */
    const char *at;    /* behind it */
    const char *end;
    int line; /* of the current token */
    int next_line;
    enum lexer_kind kind;
    char sign;       /* '=' only where it assigns: "==" is '~' */
    struct str text; /* of a name, a number, a text without escapes */
    bool escaped;    /* the text has escapes: its value is not known */
};

/* Begins before the first token of source, which is borrowed. */
void lexer_init(struct lexer *lexer, struct str source);
/* Moves to the next token; LEXER_END at the end, again and again. */
void lexer_next(struct lexer *lexer);

/* Whether the code names a path such as "tm.avro", with dots or brackets. */
bool lexer_has_path(struct str source, const char *path);

/* Whether a number has a dot between groups of three digits: "10.000" is ten
 * for Lua, and ten thousand for many people. */
bool lexer_is_grouped(struct str number);

static inline bool lexer_is_sign(const struct lexer *lexer, char sign)
{
    return lexer->kind == LEXER_SIGN && lexer->sign == sign;
}

static inline bool lexer_is_word(const struct lexer *lexer, const char *word)
{
    return lexer->kind == LEXER_NAME && str_eq(lexer->text, str_of(word));
}

#endif
