/* lookalike.c - characters that look like ASCII and are not. */
#include "plugin/lua/lookalike.h"
#include "base/text.h"
#include "plugin/lua/lexer.h"

/* Characters from first to last look like ascii. */
struct lookalike {
    uint32_t first;
    uint32_t last;
    char ascii[LOOKALIKE_BYTES];
};

/* A space stands for each blank, "" for what has no width. */
static const struct lookalike lookalikes[] = {
    {0x0085, 0x0085, " "},  {0x00a0, 0x00a0, " "},   {0x1680, 0x1680, " "},
    {0x2000, 0x200a, " "},  {0x2028, 0x2029, " "},   {0x202f, 0x202f, " "},
    {0x205f, 0x205f, " "},  {0x3000, 0x3000, " "},   {0x00ad, 0x00ad, ""},
    {0x200b, 0x200f, ""},   {0x202a, 0x202e, ""},    {0x2060, 0x2069, ""},
    {0xfeff, 0xfeff, ""},   {0x00ab, 0x00ab, "\""},  {0x00bb, 0x00bb, "\""},
    {0x201c, 0x201f, "\""}, {0x2033, 0x2033, "\""},  {0x301d, 0x301f, "\""},
    {0x00b4, 0x00b4, "'"},  {0x02bc, 0x02bc, "'"},   {0x2018, 0x201b, "'"},
    {0x2032, 0x2032, "'"},  {0x2039, 0x203a, "'"},   {0x2010, 0x2015, "-"},
    {0x2212, 0x2212, "-"},  {0x2026, 0x2026, "..."}, {0x2044, 0x2044, "/"},
    {0x2215, 0x2215, "/"},  {0x2236, 0x2236, ":"},   {0x3001, 0x3001, ","},
    {0x3002, 0x3002, "."},  {0x0391, 0x0391, "A"},   {0x0392, 0x0392, "B"},
    {0x0395, 0x0395, "E"},  {0x0397, 0x0397, "H"},   {0x0399, 0x0399, "I"},
    {0x039a, 0x039a, "K"},  {0x039c, 0x039c, "M"},   {0x039d, 0x039d, "N"},
    {0x039f, 0x039f, "O"},  {0x03a1, 0x03a1, "P"},   {0x03a4, 0x03a4, "T"},
    {0x03a5, 0x03a5, "Y"},  {0x03a7, 0x03a7, "X"},   {0x03b1, 0x03b1, "a"},
    {0x03b9, 0x03b9, "i"},  {0x03bd, 0x03bd, "v"},   {0x03bf, 0x03bf, "o"},
    {0x03c1, 0x03c1, "p"},  {0x0405, 0x0405, "S"},   {0x0406, 0x0406, "I"},
    {0x0408, 0x0408, "J"},  {0x0410, 0x0410, "A"},   {0x0412, 0x0412, "B"},
    {0x0415, 0x0415, "E"},  {0x041a, 0x041a, "K"},   {0x041c, 0x041c, "M"},
    {0x041d, 0x041d, "H"},  {0x041e, 0x041e, "O"},   {0x0420, 0x0420, "P"},
    {0x0421, 0x0421, "C"},  {0x0422, 0x0422, "T"},   {0x0423, 0x0423, "Y"},
    {0x0425, 0x0425, "X"},  {0x0430, 0x0430, "a"},   {0x0435, 0x0435, "e"},
    {0x043a, 0x043a, "k"},  {0x043e, 0x043e, "o"},   {0x0440, 0x0440, "p"},
    {0x0441, 0x0441, "c"},  {0x0443, 0x0443, "y"},   {0x0445, 0x0445, "x"},
    {0x0455, 0x0455, "s"},  {0x0456, 0x0456, "i"},   {0x0458, 0x0458, "j"},
    {0x04bb, 0x04bb, "h"},  {0x0501, 0x0501, "d"},   {0x051b, 0x051b, "q"},
    {0x051d, 0x051d, "w"},
};

/* ASCII from "!" to "~" in the same order, as wide as a Chinese character. */
enum { FULL_WIDTH_FIRST = 0xff01, FULL_WIDTH_LAST = 0xff5e };

/* The code point of a character of so many bytes. */
static uint32_t lookalike_code(struct str character)
{
    uint32_t code = (uint8_t)character.ptr[0];

    if (character.len > 1) {
        code &= 0x7fu >> character.len;
    }
    for (size_t i = 1; i < character.len; i++) {
        code = code << 6 | ((uint8_t)character.ptr[i] & 0x3f);
    }
    return code;
}

bool lookalike_ascii(struct str text, char ascii[LOOKALIKE_BYTES])
{
    size_t bytes = text_character(text);
    uint32_t code;

    if (bytes < 2) {
        return false;
    }
    code = lookalike_code(str_sub(text.ptr, bytes));
    if (code >= FULL_WIDTH_FIRST && code <= FULL_WIDTH_LAST) {
        ascii[0] = (char)(code - FULL_WIDTH_FIRST + '!');
        ascii[1] = '\0';
        return true;
    }
    for (size_t i = 0; i < ARRAY_COUNT(lookalikes); i++) {
        if (code >= lookalikes[i].first && code <= lookalikes[i].last) {
            memcpy(ascii, lookalikes[i].ascii, LOOKALIKE_BYTES);
            return true;
        }
    }
    return false;
}

size_t lookalike_clean(char *source, size_t bytes)
{
    struct lexer lexer;
    char *out = source;
    const char *from = source; /* not copied yet: never before out */
    size_t rest;

    lexer_init(&lexer, str_sub(source, bytes));
    for (lexer_next(&lexer); lexer.kind != LEXER_END; lexer_next(&lexer)) {
        struct str text =
            str_sub(lexer.begin, (size_t)(lexer.end - lexer.begin));
        char ascii[LOOKALIKE_BYTES];
        size_t kept = (size_t)(lexer.begin - from);
        size_t character;

        if (lexer.kind != LEXER_SIGN || !lookalike_ascii(text, ascii) ||
            ascii[0] > ' ') {
            continue;
        }
        character = text_character(text);
        memmove(out, from, kept);
        out += kept;
        if (ascii[0] == ' ') {
            *out++ = ' ';
        }
        lexer.at = lexer.begin + character;
        from = lexer.at;
    }
    rest = (size_t)(source + bytes - from);
    memmove(out, from, rest);
    return (size_t)(out - source) + rest;
}

const char *lookalike_remark(struct arena *arena, struct str text)
{
    for (size_t at = 0; at < text.len;) {
        struct str rest = str_sub(text.ptr + at, text.len - at);
        size_t bytes = text_character(rest);
        char ascii[LOOKALIKE_BYTES];

        if (lookalike_ascii(rest, ascii)) {
            struct str character = str_sub(rest.ptr, bytes);
            unsigned code = lookalike_code(character);

            if (ascii[0] <= ' ') {
                return arena_printf(arena,
                                    "; it holds the invisible character "
                                    "U+%04X: type it again",
                                    code)
                    .ptr;
            }
            return arena_printf(arena,
                                "; \"%.*s\" in it is the character U+%04X, not "
                                "%s",
                                STR_ARG(character), code, ascii)
                .ptr;
        }
        at += bytes == 0 ? 1 : bytes;
    }
    return "";
}
