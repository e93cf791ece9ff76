/* jsonscan.c - finds values in a JSON text without building a tree.
 *
 * One function for each kind of value. Objects and arrays are read recursively,
 * JSONSCAN_DEPTH_MAX deep at most. */
#include "base/jsonscan.h"

static inline void jsonscan_space(struct jsonscan *s)
{
    while (
        s->at < s->end && *s->at <= ' ' &&
        (*s->at == ' ' || *s->at == '\t' || *s->at == '\n' || *s->at == '\r')) {
        s->at++;
    }
}

static bool jsonscan_fail(struct jsonscan *s)
{
    s->failed = true;
    return false;
}

static bool jsonscan_is_digit(const struct jsonscan *s)
{
    return s->at < s->end && *s->at >= '0' && *s->at <= '9';
}

static bool jsonscan_is_in(char c, const char *set)
{
    return c != '\0' && strchr(set, c) != NULL;
}

/* The escape behind a backslash; false: there is none like that. */
static bool jsonscan_escape(struct jsonscan *s)
{
    if (s->at == s->end) {
        return false;
    }
    if (*s->at != 'u') {
        return jsonscan_is_in(*s->at++, "\"\\/bfnrt");
    }
    s->at++;
    for (int i = 0; i < 4; i++, s->at++) {
        if (s->at == s->end ||
            !jsonscan_is_in(*s->at, "0123456789abcdefABCDEF")) {
            return false;
        }
    }
    return true;
}

typedef uint8_t jsonscan_block __attribute__((vector_size(16)));

/* Finds the next quote, backslash or control character, 16 bytes at a time. */
static const char *jsonscan_skip_letters(const char *at, const char *end)
{
    jsonscan_block block;

    for (; (size_t)(end - at) >= sizeof(block); at += sizeof(block)) {
        uint64_t found[2]; /* the first byte is the lowest */

        memcpy(&block, at, sizeof(block));
        block =
            (jsonscan_block)((block < 0x20) | (block == '"') | (block == '\\'));
        memcpy(found, &block, sizeof(found));
        if ((found[0] | found[1]) != 0) {
            return found[0] != 0 ? at + __builtin_ctzll(found[0]) / 8
                                 : at + 8 + __builtin_ctzll(found[1]) / 8;
        }
    }
    while (at < end && (unsigned char)*at >= 0x20 && *at != '"' &&
           *at != '\\') {
        at++;
    }
    return at;
}

/* At the quote. */
static bool jsonscan_text(struct jsonscan *s, struct jsonscan_value *out)
{
    const char *from = ++s->at;

    out->kind = JSONSCAN_TEXT;
    out->is_escaped = false;
    while ((s->at = jsonscan_skip_letters(s->at, s->end)) < s->end) {
        char c = *s->at++;

        if (c == '"') {
            out->text = str_sub(from, (size_t)(s->at - 1 - from));
            return true;
        }
        if (c != '\\' || !jsonscan_escape(s)) {
            break;
        }
        out->is_escaped = true;
    }
    return jsonscan_fail(s);
}

static bool jsonscan_digits(struct jsonscan *s)
{
    if (!jsonscan_is_digit(s)) {
        return false;
    }
    while (jsonscan_is_digit(s)) {
        s->at++;
    }
    return true;
}

static bool jsonscan_number(struct jsonscan *s, struct jsonscan_value *out)
{
    const char *from = s->at;
    bool is_good;

    out->kind = JSONSCAN_NUMBER;
    out->is_integer = true;
    s->at += *s->at == '-';
    if (s->at < s->end && *s->at == '0') {
        s->at++;
        is_good = true;
    } else {
        is_good = jsonscan_digits(s);
    }
    if (is_good && s->at < s->end && *s->at == '.') {
        s->at++;
        out->is_integer = false;
        is_good = jsonscan_digits(s);
    }
    if (is_good && s->at < s->end && (*s->at == 'e' || *s->at == 'E')) {
        s->at++;
        out->is_integer = false;
        s->at += s->at < s->end && (*s->at == '+' || *s->at == '-');
        is_good = jsonscan_digits(s);
    }
    out->text = str_sub(from, (size_t)(s->at - from));
    return is_good || jsonscan_fail(s);
}

static bool jsonscan_word(struct jsonscan *s, struct str word,
                          enum jsonscan_kind kind, struct jsonscan_value *out)
{
    if ((size_t)(s->end - s->at) < word.len ||
        memcmp(s->at, word.ptr, word.len) != 0) {
        return jsonscan_fail(s);
    }
    out->kind = kind;
    out->text = str_sub(s->at, word.len);
    s->at += word.len;
    return true;
}

/* Anything but an object or an array. */
static bool jsonscan_plain(struct jsonscan *s, struct jsonscan_value *out)
{
    switch (*s->at) {
    case '"':
        return jsonscan_text(s, out);
    case 't':
        return jsonscan_word(s, STR_LIT("true"), JSONSCAN_TRUE, out);
    case 'f':
        return jsonscan_word(s, STR_LIT("false"), JSONSCAN_FALSE, out);
    case 'n':
        return jsonscan_word(s, STR_LIT("null"), JSONSCAN_NULL, out);
    default:
        return *s->at == '-' || jsonscan_is_digit(s) ? jsonscan_number(s, out)
                                                     : jsonscan_fail(s);
    }
}

/* The name of a member and its colon. */
static bool jsonscan_name(struct jsonscan *s, struct jsonscan_value *out)
{
    jsonscan_space(s);
    if (s->at == s->end || *s->at != '"' || !jsonscan_text(s, out)) {
        return jsonscan_fail(s);
    }
    jsonscan_space(s);
    if (s->at == s->end || *s->at != ':') {
        return jsonscan_fail(s);
    }
    s->at++;
    return true;
}

/* Returns the place for the size of the next object or array, or NULL. */
static uint8_t *jsonscan_add_size(struct jsonscan_sizes *sizes)
{
    return sizes != NULL && sizes->count < JSONSCAN_SIZES_MAX
               ? &sizes->members[sizes->count++]
               : NULL;
}

/* Reads an object or an array, starting at its opening bracket. */
static bool jsonscan_container(struct jsonscan *s, struct jsonscan_value *out)
{
    const char *from = s->at;
    bool is_object = *s->at++ == '{';
    char close = is_object ? '}' : ']';
    uint8_t *size = jsonscan_add_size(s->sizes);
    size_t members = 0;
    struct jsonscan_value inner;

    if (++s->depth > JSONSCAN_DEPTH_MAX) {
        return jsonscan_fail(s);
    }
    jsonscan_space(s);
    if (s->at < s->end && *s->at == close) {
        s->at++;
    } else {
        char behind;

        do {
            if ((is_object && !jsonscan_name(s, &inner)) ||
                !jsonscan_read(s, &inner)) {
                return jsonscan_fail(s);
            }
            members++;
            jsonscan_space(s);
            behind = s->at < s->end ? *s->at : '\0';
            s->at += s->at < s->end;
        } while (behind == ',');
        if (behind != close) {
            return jsonscan_fail(s);
        }
    }
    if (size != NULL) {
        *size = (uint8_t)MIN(members, (size_t)UINT8_MAX);
    }
    s->depth--;
    out->kind = is_object ? JSONSCAN_OBJECT : JSONSCAN_ARRAY;
    out->text = str_sub(from, (size_t)(s->at - from));
    return true;
}

bool jsonscan_read(struct jsonscan *s, struct jsonscan_value *out)
{
    *out = (struct jsonscan_value){0};
    jsonscan_space(s);
    if (s->at == s->end) {
        return jsonscan_fail(s);
    }
    return *s->at == '{' || *s->at == '[' ? jsonscan_container(s, out)
                                          : jsonscan_plain(s, out);
}

bool jsonscan_ends(struct jsonscan *s)
{
    jsonscan_space(s);
    return s->at == s->end;
}

bool jsonscan_next(struct jsonscan *s, struct jsonscan_value *key,
                   struct jsonscan_value *out)
{
    bool is_first = s->depth == 0;

    jsonscan_space(s);
    if (s->failed || s->at == s->end) {
        return jsonscan_fail(s);
    }
    if (!is_first && (*s->at == ']' || *s->at == '}')) {
        return false;
    }
    if (!is_first && *s->at != ',') {
        return jsonscan_fail(s);
    }
    s->at++;
    s->depth = 1; /* inside the outermost */
    jsonscan_space(s);
    if (is_first && s->at < s->end && (*s->at == ']' || *s->at == '}')) {
        return false;
    }
    return (key == NULL || jsonscan_name(s, key)) && jsonscan_read(s, out);
}

bool jsonscan_enter(struct jsonscan *s, struct jsonscan_level *out)
{
    jsonscan_space(s);
    if (s->at == s->end || (*s->at != '{' && *s->at != '[') ||
        s->depth >= JSONSCAN_DEPTH_MAX) {
        return false;
    }
    *out = (struct jsonscan_level){.is_object = *s->at++ == '{'};
    s->depth++;
    return true;
}

bool jsonscan_member(struct jsonscan *s, struct jsonscan_level *level,
                     struct jsonscan_value *name)
{
    jsonscan_space(s);
    if (s->failed || s->at == s->end) {
        return jsonscan_fail(s);
    }
    if (*s->at == (level->is_object ? '}' : ']')) {
        s->at++;
        s->depth--;
        return false;
    }
    if (level->count++ > 0 && *s->at++ != ',') {
        return jsonscan_fail(s);
    }
    return !level->is_object || jsonscan_name(s, name);
}

/* Like jsonscan_text() for a checked text, but faster if it has no escape. */
static bool jsonscan_checked_text(struct jsonscan *s,
                                  struct jsonscan_value *out)
{
    const char *from = s->at + 1;
    const char *quote = memchr(from, '"', (size_t)(s->end - from));

    if (quote == NULL || memchr(from, '\\', (size_t)(quote - from)) != NULL) {
        return jsonscan_text(s, out);
    }
    out->kind = JSONSCAN_TEXT;
    out->text = str_sub(from, (size_t)(quote - from));
    s->at = quote + 1;
    return true;
}

bool jsonscan_token(struct jsonscan *s, struct jsonscan_value *out)
{
    const char *at = s->at;

    while (at < s->end && (*at <= ' ' || *at == ',' || *at == ':')) {
        at++;
    }
    s->at = at;
    *out = (struct jsonscan_value){0};
    if (at == s->end) {
        return false;
    }
    switch (*at) {
    case '}':
    case ']':
        s->at++;
        return false;
    case '{':
    case '[':
        out->kind = *at == '{' ? JSONSCAN_OBJECT : JSONSCAN_ARRAY;
        out->text = str_sub(s->at++, 1);
        return true;
    case '"':
        return jsonscan_checked_text(s, out);
    default:
        return jsonscan_plain(s, out);
    }
}

static size_t jsonscan_take(const char **at, const char *end, char *into);

/* Whether the name, as it is written, is the one that is looked for. */
static bool jsonscan_is_named(const struct jsonscan_value *key, struct str name)
{
    const char *at = key->text.ptr;
    const char *end = at + key->text.len;

    if (!key->is_escaped) {
        return str_eq(key->text, name);
    }
    while (at < end) {
        char plain[JSONSCAN_CHARACTER_BYTES];
        size_t bytes = jsonscan_take(&at, end, plain);

        if (name.len < bytes || memcmp(name.ptr, plain, bytes) != 0) {
            return false;
        }
        name = str_sub(name.ptr + bytes, name.len - bytes);
    }
    return name.len == 0;
}

/* The member of the name, or the element of the number. */
static bool jsonscan_step(const struct jsonscan_value *in, struct str name,
                          struct jsonscan_value *out, bool *failed)
{
    struct jsonscan scan = {.at = in->text.ptr,
                            .end = in->text.ptr + in->text.len};
    struct jsonscan_value key;
    int64_t wanted = 0;
    bool is_object = in->kind == JSONSCAN_OBJECT;

    if (!is_object &&
        (in->kind != JSONSCAN_ARRAY || !str_to_i64(name, &wanted))) {
        return false;
    }
    for (int64_t i = 0; jsonscan_next(&scan, is_object ? &key : NULL, out);
         i++) {
        if (is_object ? jsonscan_is_named(&key, name) : i == wanted) {
            return true;
        }
    }
    *failed = scan.failed;
    return false;
}

struct jsonscan_value jsonscan_get(struct str object, struct str name)
{
    struct jsonscan_value key, value;

    if (object.len > 0) {
        struct jsonscan scan = {.at = object.ptr,
                                .end = object.ptr + object.len};

        while (jsonscan_next(&scan, &key, &value)) {
            if (str_eq(key.text, name)) {
                return value;
            }
        }
    }
    return (struct jsonscan_value){0};
}

bool jsonscan_find(struct str text, struct str path, struct jsonscan_value *out,
                   bool *failed)
{
    struct jsonscan_value in = {.text = text};
    const char *at = text.ptr;
    const char *end = text.ptr + text.len;

    *failed = false;
    if (path.len == 0) {
        struct jsonscan scan = {.at = at, .end = end};

        *failed = !jsonscan_read(&scan, out);
        return !*failed;
    }
    while (at < end &&
           (*at == ' ' || *at == '\t' || *at == '\n' || *at == '\r')) {
        at++;
    }
    if (at == end || (*at != '{' && *at != '[')) {
        *failed = true;
        return false;
    }
    in.kind = *at == '{' ? JSONSCAN_OBJECT : JSONSCAN_ARRAY;
    in.text = str_sub(at, (size_t)(end - at));
    for (;;) {
        const char *dot = memchr(path.ptr, '.', path.len);
        size_t bytes = dot == NULL ? path.len : (size_t)(dot - path.ptr);

        if (!jsonscan_step(&in, str_sub(path.ptr, bytes), out, failed)) {
            return false;
        }
        if (dot == NULL) {
            return true;
        }
        path = str_sub(dot + 1, path.len - bytes - 1);
        in = *out;
    }
}

static unsigned jsonscan_hex(const char *at)
{
    unsigned value = 0;

    for (int i = 0; i < 4; i++) {
        unsigned c = (unsigned char)at[i];

        value = value << 4 | (c <= '9' ? c - '0' : (c | 0x20) - 'a' + 10);
    }
    return value;
}

/* Writes the character as UTF-8; gives how many bytes. */
static size_t jsonscan_put(unsigned c, char *into)
{
    if (c < 0x80) {
        into[0] = (char)c;
        return 1;
    }
    if (c < 0x800) {
        into[0] = (char)(0xc0 | c >> 6);
        into[1] = (char)(0x80 | (c & 0x3f));
        return 2;
    }
    if (c < 0x10000) {
        into[0] = (char)(0xe0 | c >> 12);
        into[1] = (char)(0x80 | (c >> 6 & 0x3f));
        into[2] = (char)(0x80 | (c & 0x3f));
        return 3;
    }
    into[0] = (char)(0xf0 | c >> 18);
    into[1] = (char)(0x80 | (c >> 12 & 0x3f));
    into[2] = (char)(0x80 | (c >> 6 & 0x3f));
    into[3] = (char)(0x80 | (c & 0x3f));
    return 4;
}

/* The character behind "\u", and what belongs to it; moves behind. */
static unsigned jsonscan_unicode(const char **at, const char *end)
{
    unsigned c = jsonscan_hex(*at);

    *at += 4;
    if (c >= 0xd800 && c < 0xdc00 && end - *at >= 6 && (*at)[0] == '\\' &&
        (*at)[1] == 'u') {
        unsigned low = jsonscan_hex(*at + 2);

        if (low >= 0xdc00 && low < 0xe000) {
            *at += 6;
            return 0x10000 + ((c - 0xd800) << 10) + (low - 0xdc00);
        }
    }
    return c >= 0xd800 && c < 0xe000 ? 0xfffd : c;
}

/* Writes a byte, or the character of an escape; moves behind it. */
static size_t jsonscan_take(const char **at, const char *end, char *into)
{
    static const char from[] = "bfnrt";
    static const char to[] = "\b\f\n\r\t";
    const char *known;
    char c = *(*at)++;

    if (c == '\\') {
        c = *(*at)++;
        if (c == 'u') {
            return jsonscan_put(jsonscan_unicode(at, end), into);
        }
        known = strchr(from, c); /* c is not a NUL: the text was read */
        c = known == NULL ? c : to[known - from];
    }
    into[0] = c;
    return 1;
}

size_t jsonscan_unescape_start(struct str *rest, char *into, size_t room)
{
    const char *at = rest->ptr;
    const char *end = rest->ptr + rest->len;
    size_t bytes = 0;

    while (at < end && room - bytes >= JSONSCAN_CHARACTER_BYTES) {
        bytes += jsonscan_take(&at, end, into + bytes);
    }
    *rest = str_sub(at, (size_t)(end - at));
    return bytes;
}

size_t jsonscan_unescape(struct str text, char *into)
{
    return jsonscan_unescape_start(&text, into, SIZE_MAX);
}

bool jsonscan_has_half_pair(struct str text)
{
    const char *at = text.ptr;
    const char *end = text.ptr + text.len;

    while ((at = memchr(at, '\\', (size_t)(end - at))) != NULL) {
        at += 2;
        if (at[-1] == 'u') {
            bool is_surrogate = (jsonscan_hex(at) & 0xf800) == 0xd800;

            if (jsonscan_unicode(&at, end) == 0xfffd && is_surrogate) {
                return true;
            }
        }
    }
    return false;
}
