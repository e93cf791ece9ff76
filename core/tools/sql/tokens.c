/* tokens.c - see tokens.h. The rules are those of SQLite's tokenize.c. */
#include "tools/sql/tokens.h"

#include <strings.h>

static bool token_is_digit(char c)
{
    return c >= '0' && c <= '9';
}

static bool token_is_letter(char c)
{
    return ((c | 0x20) >= 'a' && (c | 0x20) <= 'z') || c == '_' || c == '$' ||
           (c & 0x80) != 0;
}

static bool token_begins(struct str text, const char *begin)
{
    return text.len >= strlen(begin) &&
           memcmp(text.ptr, begin, strlen(begin)) == 0;
}

static struct token token_cut(struct str *text, enum token_kind kind,
                              size_t bytes)
{
    struct token token = {kind, str_sub(text->ptr, bytes)};

    *text = str_sub(text->ptr + bytes, text->len - bytes);
    return token;
}

/* The length of the blank or comment that the text begins with; 0: it begins
 * with a token, or with a comment that is not closed. */
static size_t token_blank(struct str text)
{
    const char *end;

    if (token_begins(text, "--")) {
        end = memchr(text.ptr, '\n', text.len);
        return end == NULL ? text.len : (size_t)(end - text.ptr);
    }
    if (token_begins(text, "/*")) {
        end = memmem(text.ptr + 2, text.len - 2, "*/", 2);
        return end == NULL ? 0 : (size_t)(end + 2 - text.ptr);
    }
    if (token_begins(text, "\xef\xbb\xbf")) {
        return 3;
    }
    return text.len > 0 &&
           (text.ptr[0] == ' ' || (text.ptr[0] >= '\t' && text.ptr[0] <= '\r'));
}

/* Takes a token whose opening quote is at this position. */
static struct token token_quoted(struct str *text, enum token_kind kind,
                                 size_t open)
{
    char close = text->ptr[open] == '[' ? ']' : text->ptr[open];

    for (size_t i = open + 1; i < text->len; i++) {
        if (text->ptr[i] != close) {
            continue;
        }
        if (close == ']' || kind == TOKEN_BLOB || i + 1 == text->len ||
            text->ptr[i + 1] != close) {
            return token_cut(text, kind, i + 1);
        }
        i++; /* a doubled quote */
    }
    return token_cut(text, TOKEN_UNCLOSED, text->len);
}

static size_t token_number_bytes(struct str text)
{
    bool is_hex = text.len > 1 && (text.ptr[1] | 0x20) == 'x';
    size_t i = 1;

    for (; i < text.len; i++) {
        char c = text.ptr[i];
        bool is_exponent_sign = !is_hex && (c == '+' || c == '-') &&
                                (text.ptr[i - 1] | 0x20) == 'e';

        if (!token_is_digit(c) && !token_is_letter(c) && c != '.' &&
            !is_exponent_sign) {
            break;
        }
    }
    return i;
}

/* ?1, :name, @name, #name, $name, and Tcl's $a::b(c); 0: it is none. */
static size_t token_parameter_bytes(struct str text)
{
    bool is_named = text.ptr[0] != '?';
    size_t i = 1;

    if (text.ptr[0] == '\0' || strchr("?:@#$", text.ptr[0]) == NULL) {
        return 0;
    }
    while (i < text.len) {
        struct str rest = str_sub(text.ptr + i, text.len - i);
        const char *close;

        if (token_is_digit(*rest.ptr) ||
            (is_named && token_is_letter(*rest.ptr))) {
            i++;
        } else if (is_named && token_begins(rest, "::")) {
            i += 2;
        } else if (is_named && i > 1 && *rest.ptr == '(') {
            close = memchr(rest.ptr, ')', rest.len);
            return close == NULL ? text.len : (size_t)(close + 1 - text.ptr);
        } else {
            break;
        }
    }
    return i;
}

static size_t token_sign_bytes(struct str text)
{
    static const char *const signs[] = {
        "->>", "->", "||", "<=", ">=", "<>", "!=", "==", "<<", ">>"};

    for (size_t i = 0; i < ARRAY_COUNT(signs); i++) {
        if (token_begins(text, signs[i])) {
            return strlen(signs[i]);
        }
    }
    return 1;
}

struct token token_take(struct str *text)
{
    size_t bytes;
    char first;
    char second;

    while ((bytes = token_blank(*text)) > 0) {
        (void)token_cut(text, TOKEN_END, bytes);
    }
    if (text->len == 0) {
        return (struct token){TOKEN_END, *text};
    }
    first = text->ptr[0];
    second = text->len > 1 ? text->ptr[1] : '\0';
    if (first == '/' && second == '*') {
        return token_cut(text, TOKEN_UNCLOSED, text->len);
    }
    if (first == '\'' || first == '"' || first == '`' || first == '[') {
        return token_quoted(text, first == '\'' ? TOKEN_STRING : TOKEN_QUOTED,
                            0);
    }
    if ((first | 0x20) == 'x' && second == '\'') {
        return token_quoted(text, TOKEN_BLOB, 1);
    }
    if (token_is_digit(first) || (first == '.' && token_is_digit(second))) {
        return token_cut(text, TOKEN_NUMBER, token_number_bytes(*text));
    }
    if ((bytes = token_parameter_bytes(*text)) > 0) {
        return token_cut(text, TOKEN_WORD, bytes);
    }
    while (bytes < text->len && (token_is_letter(text->ptr[bytes]) ||
                                 token_is_digit(text->ptr[bytes]))) {
        bytes++;
    }
    return bytes > 0 ? token_cut(text, TOKEN_WORD, bytes)
                     : token_cut(text, TOKEN_SIGN, token_sign_bytes(*text));
}

bool token_is(struct token token, const char *words)
{
    if (token.kind != TOKEN_WORD && token.kind != TOKEN_SIGN) {
        return false;
    }
    while (*words != '\0') {
        size_t bytes = strcspn(words, " ");

        if (bytes == token.text.len &&
            strncasecmp(words, token.text.ptr, bytes) == 0) {
            return true;
        }
        words += bytes + (words[bytes] == ' ');
    }
    return false;
}

struct str token_value(struct token token, struct arena *arena)
{
    struct str text = token.text;
    size_t bytes = 0;
    char *value;

    if (token.kind != TOKEN_QUOTED && token.kind != TOKEN_STRING) {
        return arena_str(arena, text);
    }
    value = arena_raw(arena, text.len);
    for (size_t i = 1; i + 1 < text.len; i++) {
        value[bytes++] = text.ptr[i];
        i += text.ptr[i] == text.ptr[0] && text.ptr[0] != '[';
    }
    value[bytes] = '\0';
    return str_sub(value, bytes);
}
