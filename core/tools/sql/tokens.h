/* tokens.h - splits the text of a query into SQLite's tokens. */
#ifndef SQL_TOKENS_H
#define SQL_TOKENS_H

#include "base/arena.h"

enum token_kind {
    TOKEN_END,
    TOKEN_WORD,   /* a keyword, a name without quotes, or a parameter */
    TOKEN_QUOTED, /* "name", `name` or [name] */
    TOKEN_STRING,
    TOKEN_NUMBER,
    TOKEN_BLOB,
    TOKEN_SIGN,     /* an operator, a parenthesis, a comma and the like */
    TOKEN_UNCLOSED, /* the text ends inside quotes or inside a comment */
};

struct token {
    enum token_kind kind;
    struct str text; /* as typed; borrowed */
};

/* Removes the next token from the text, with the blanks and comments before
 * it. Accepts any bytes. */
struct token token_take(struct str *text);
/* Whether the token is one of these keywords or signs, in any case.
 * words: separated by single blanks. */
bool token_is(struct token token, const char *words);
/* The name or string without its quotes; NUL-terminated, in the arena. */
struct str token_value(struct token token, struct arena *arena);

#endif
