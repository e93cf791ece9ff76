/* jsonwrite.c - writes JSON.
 *
 * An answer can have millions of members. So each call locks the stream once,
 * and integers do without fprintf(). */
#include "base/jsonwrite.h"
#include "base/base64.h"
#include "base/decimal.h"
#include "base/memtext.h"
#include "base/text.h"
#include <math.h>

static void jsonwrite_member(struct json *json,
                             const struct json_member *member);

static void jsonwrite_put(FILE *out, struct str text)
{
    fwrite_unlocked(text.ptr, 1, text.len, out);
}

/* The number of leading ASCII characters that need no escape. */
static size_t jsonwrite_plain(struct str text)
{
    size_t i = 0;

    while (i < text.len && text.ptr[i] >= 0x20 && text.ptr[i] < 0x7f &&
           text.ptr[i] != '"' && text.ptr[i] != '\\') {
        i++;
    }
    return i;
}

static void jsonwrite_escape(FILE *out, struct str text)
{
    for (size_t i = 0; i < text.len;) {
        struct str rest = str_sub(text.ptr + i, text.len - i);
        size_t plain = jsonwrite_plain(rest);
        size_t bytes = plain > 0 ? plain : text_character(rest);
        unsigned char c = (unsigned char)text.ptr[i];

        if (bytes == 0) {
            fputs("\\ufffd", out);
            bytes = 1;
        } else if (c == '"' || c == '\\') {
            fprintf(out, "\\%c", c);
        } else if (c == '\n') {
            fputs("\\n", out);
        } else if (c == '\t') {
            fputs("\\t", out);
        } else if (c < 0x20 || c == 0x7f) {
            fprintf(out, "\\u%04x", c);
        } else {
            jsonwrite_put(out, str_sub(rest.ptr, bytes));
        }
        i += bytes;
    }
}

static void jsonwrite_quote(FILE *out, struct str text)
{
    putc_unlocked('"', out);
    jsonwrite_escape(out, text);
    putc_unlocked('"', out);
}

static void jsonwrite_digits(FILE *out, bool is_negative, uint64_t number)
{
    char room[DECIMAL_BYTES_MAX];

    jsonwrite_put(out, decimal_print_whole(is_negative, number, room));
}

static void jsonwrite_comma(struct json *json)
{
    if (json->has_members) {
        putc_unlocked(',', json->out);
    }
    json->has_members = true;
}

/* Writes all that comes before a value. suffix: is appended to the name. */
static void jsonwrite_name(struct json *json, struct str name,
                           const char *suffix)
{
    jsonwrite_comma(json);
    if (json->closer == '}' || (json->closer == 0 && !str_is_null(name))) {
        putc_unlocked('"', json->out);
        jsonwrite_escape(json->out, name);
        for (; *suffix != '\0'; suffix++) {
            putc_unlocked(*suffix, json->out);
        }
        putc_unlocked('"', json->out);
        putc_unlocked(':', json->out);
    }
}

struct json jsonwrite_open(struct json *outer, struct str name, bool is_object)
{
    flockfile(outer->out);
    jsonwrite_name(outer, name, "");
    putc_unlocked(is_object ? '{' : '[', outer->out);
    funlockfile(outer->out);
    return (struct json){.out = outer->out, .closer = is_object ? '}' : ']'};
}

static bool jsonwrite_is_null(const struct json_member *member)
{
    switch (member->kind) {
    case JSONWRITE_TEXT:
    case JSONWRITE_BYTES:
    case JSONWRITE_RAW:
        return str_is_null(member->text);
    case JSONWRITE_SIGNED_OR_NULL:
        return member->whole == -1;
    case JSONWRITE_FIXED:
        return !isfinite(member->fixed.number);
    case JSONWRITE_TREE:
        return member->tree == NULL || member->tree->kind == JSONTREE_NULL ||
               member->tree->kind == JSONTREE_REAL;
    default:
        return false;
    }
}

/* Writes a value that is not null and holds no other values. */
static void jsonwrite_scalar(FILE *out, const struct json_member *member)
{
    char id[UUID_TEXT_BYTES];

    switch (member->kind) {
    case JSONWRITE_TEXT:
        jsonwrite_quote(out, member->text);
        break;
    case JSONWRITE_BASE64:
        putc_unlocked('"', out);
        base64_write(out, member->text);
        putc_unlocked('"', out);
        break;
    case JSONWRITE_UUID:
        uuid_text(member->uuid, id);
        jsonwrite_quote(out, str_of(id));
        break;
    case JSONWRITE_SIGNED:
    case JSONWRITE_SIGNED_OR_NULL:
        jsonwrite_digits(out, member->whole < 0, (uint64_t)member->whole);
        break;
    case JSONWRITE_UNSIGNED:
        jsonwrite_digits(out, false, member->natural);
        break;
    case JSONWRITE_FIXED:
        fprintf(out, "%.*f", member->fixed.digits, member->fixed.number);
        break;
    case JSONWRITE_BOOL:
        jsonwrite_put(out, str_of(member->is_true ? "true" : "false"));
        break;
    default:
        must(member->kind == JSONWRITE_RAW);
        jsonwrite_put(out, member->text);
    }
}

static void jsonwrite_text_or_base64(struct json *json, struct str name,
                                     struct str bytes)
{
    bool is_text = text_utf8(bytes) == bytes.len;

    jsonwrite_name(json, name, is_text ? "" : "_base64");
    jsonwrite_scalar(json->out, is_text ? &JSON_TEXT(NULL, bytes)
                                        : &JSON_BASE64(NULL, bytes));
}

/* The depth is that of the text which was read, and jansson bounds that. */
static void jsonwrite_node(struct json *json, struct str name,
                           const struct jsontree *tree)
{
    if (tree->kind == JSONTREE_BOOL) {
        JSON_ADD(json, JSON_BOOL(name, tree->whole != 0));
    } else if (tree->kind == JSONTREE_WHOLE) {
        JSON_ADD(json, JSON_NUMBER(name, tree->whole));
    } else if (tree->kind == JSONTREE_TEXT) {
        JSON_ADD(json, JSON_TEXT(name, tree->text));
    } else {
        struct json inner =
            jsonwrite_open(json, name, tree->kind == JSONTREE_OBJECT);

        for (const struct jsontree *at = tree->first; at != NULL;
             at = at->next) {
            jsonwrite_member(&inner, &JSON_TREE(at->name, at));
        }
        jsonwrite_end(&inner);
    }
}

static void jsonwrite_nested(struct json *json,
                             const struct json_member *member)
{
    struct json inner =
        jsonwrite_open(json, member->name, member->kind == JSONWRITE_OBJECT);

    if (member->kind == JSONWRITE_INT32S) {
        for (size_t i = 0; i < member->int32s.count; i++) {
            JSON_ADD(&inner, JSON_NUMBER(NULL, member->int32s.items[i]));
        }
    } else if (member->kind == JSONWRITE_TEXTS) {
        for (size_t i = 0; i < member->texts.count; i++) {
            JSON_ADD(&inner, JSON_TEXT(NULL, member->texts.items[i]));
        }
    } else {
        jsonwrite_add(&inner, member->members);
    }
    jsonwrite_end(&inner);
}

/* The caller has locked the stream. */
static void jsonwrite_member(struct json *json,
                             const struct json_member *member)
{
    if (jsonwrite_is_null(member)) {
        jsonwrite_name(json, member->name, "");
        jsonwrite_put(json->out, STR_LIT("null"));
        return;
    }
    switch (member->kind) {
    case JSONWRITE_GROUP:
        jsonwrite_add(json, member->members);
        break;
    case JSONWRITE_SPLICE:
        if (member->text.len > 0) {
            jsonwrite_comma(json);
            jsonwrite_put(json->out, member->text);
        }
        break;
    case JSONWRITE_BYTES:
        jsonwrite_text_or_base64(json, member->name, member->text);
        break;
    case JSONWRITE_TREE:
        jsonwrite_node(json, member->name, member->tree);
        break;
    case JSONWRITE_INT32S:
    case JSONWRITE_TEXTS:
    case JSONWRITE_OBJECT:
    case JSONWRITE_ARRAY:
        jsonwrite_nested(json, member);
        break;
    default:
        jsonwrite_name(json, member->name, "");
        jsonwrite_scalar(json->out, member);
    }
}

struct json_member jsonwrite_signed(struct str name, int64_t number)
{
    return JSON_OF(JSONWRITE_SIGNED, name, .whole = number);
}

struct json_member jsonwrite_unsigned(struct str name, uint64_t number)
{
    return JSON_OF(JSONWRITE_UNSIGNED, name, .natural = number);
}

struct json_member jsonwrite_optional(struct json_member member)
{
    return jsonwrite_is_null(&member) ? JSON_NONE : member;
}

struct json_member jsonwrite_null_if(bool is_null, struct json_member member)
{
    return is_null ? JSON_NULL(member.name) : member;
}

void jsonwrite_add(struct json *json, const struct json_member *members)
{
    flockfile(json->out);
    for (; members->kind != JSONWRITE_END; members++) {
        jsonwrite_member(json, members);
    }
    funlockfile(json->out);
}

struct json jsonwrite_bare(FILE *out)
{
    return (struct json){.out = out};
}

struct json jsonwrite_object(struct json *outer, const char *name)
{
    return jsonwrite_open(outer, str_of(name), true);
}

struct json jsonwrite_array(struct json *outer, const char *name)
{
    return jsonwrite_open(outer, str_of(name), false);
}

struct json jsonwrite_begin(FILE *out, const struct json_member *members)
{
    struct json bare = jsonwrite_bare(out);
    struct json json = jsonwrite_object(&bare, NULL);

    jsonwrite_add(&json, members);
    return json;
}

void jsonwrite_end(struct json *json)
{
    must(json->closer != 0);
    fputc(json->closer, json->out);
    json->closer = 0;
}

void jsonwrite_end_row(struct json *json)
{
    jsonwrite_end(json);
    fputc('\n', json->out);
}

void jsonwrite_new_line(struct json *json)
{
    fputs(json->has_members ? ",\n" : "\n", json->out);
    json->has_members = false;
}

void jsonwrite_whole(FILE *out, const struct json_member *members)
{
    struct json json = jsonwrite_begin(out, members);

    jsonwrite_end(&json);
}

/* The lock keeps the rows of two threads apart. */
void jsonwrite_row(FILE *out, const struct json_member *members)
{
    flockfile(out);
    jsonwrite_whole(out, members);
    putc_unlocked('\n', out);
    funlockfile(out);
}

struct str jsonwrite_print(struct arena *arena,
                           const struct json_member *members)
{
    struct memtext text;
    struct str copy;

    jsonwrite_whole(memtext_open(&text), members);
    copy = arena_str(arena, memtext_get(&text));
    memtext_free(&text);
    return copy;
}
