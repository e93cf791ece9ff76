/* jsonwrite.h - writes JSON. The writer owns commas, quotes and brackets.
 *
 *   JSON_ROW(out, JSON_TEXT("topic", name), JSON_NUMBER("bytes", bytes),
 *            JSON_IF(leader != NULL, JSON_NUMBER("leader", leader->id)));
 *
 * A loop, or another function, adds to an open object or array:
 *
 *   struct json row = JSON_BEGIN(out, JSON_TEXT("topic", name));
 *   struct json files = jsonwrite_array(&row, "files");
 *
 *   for (size_t i = 0; i < count; i++) {
 *       JSON_ADD(&files, JSON_OBJECT(NULL, JSON_WORD("path", paths[i])));
 *   }
 *   jsonwrite_end(&files);
 *   jsonwrite_end_row(&row);
 *
 * Any thread. The output has no blanks. Check the stream for write errors. */
#ifndef BASE_JSONWRITE_H
#define BASE_JSONWRITE_H

#include "base/jsontree.h"
#include "base/uuid.h"
#include <stdio.h>

/* An open object or array. End an inner one before you add to the outer one. */
struct json {
    FILE *out;
    char closer; /* '}' or ']'; 0: see jsonwrite_bare() */
    bool has_members;
};

/* --- Writers. Each takes one member or more, evaluated in any order. --- */

/* An object and a newline. */
#define JSON_ROW(out, ...) jsonwrite_row(out, JSON_LIST(__VA_ARGS__))
/* An object without a newline. */
#define JSON_WRITE(out, ...) jsonwrite_whole(out, JSON_LIST(__VA_ARGS__))
/* The same as a struct str in the arena, with a NUL behind it. */
#define JSON_PRINT(arena, ...) jsonwrite_print(arena, JSON_LIST(__VA_ARGS__))
/* Returns an open object with its first members. */
#define JSON_BEGIN(out, ...) jsonwrite_begin(out, JSON_LIST(__VA_ARGS__))
#define JSON_ADD(json, ...)  jsonwrite_add(json, JSON_LIST(__VA_ARGS__))

/* Each opens a member of `outer`. name: NULL in an array. */
MUST_USE struct json jsonwrite_object(struct json *outer, const char *name);
MUST_USE struct json jsonwrite_array(struct json *outer, const char *name);
/* The same for a name that is not a C string. */
MUST_USE struct json jsonwrite_open(struct json *outer, struct str name,
                                    bool is_object);
/* A writer without brackets, which needs no end: for a single value that is not
 * an object, or for members that JSON_SPLICE() inserts later. */
MUST_USE struct json jsonwrite_bare(FILE *out);
void jsonwrite_end(struct json *json);
/* The same, and a newline. */
void jsonwrite_end_row(struct json *json);
/* Starts a new line for the next member, which must follow. */
void jsonwrite_new_line(struct json *json);

/* --- Members. A name is a C string or a struct str; in an array it is NULL.
 * A member borrows its value, and one that holds other members is valid only
 * in the block that has made it: pass it to a function, but never return it. */

/* A struct str, or a C string. Null and NULL are written as null. Bytes that
 * are not UTF-8 become U+FFFD. */
#define JSON_TEXT(name, str)  JSON_OF(JSONWRITE_TEXT, name, .text = (str))
#define JSON_WORD(name, word) JSON_TEXT(name, str_of(word))
/* The empty text is null too. */
#define JSON_TEXT_OR_NULL(name, str) JSON_TEXT(name, jsonwrite_filled(str))
/* Like JSON_TEXT(), but "NAME_base64":"..." if the bytes are not UTF-8. */
#define JSON_BYTES(name, str)  JSON_OF(JSONWRITE_BYTES, name, .text = (str))
#define JSON_BASE64(name, str) JSON_OF(JSONWRITE_BASE64, name, .text = (str))
#define JSON_UUID(name, id)    JSON_OF(JSONWRITE_UUID, name, .uuid = (id))

/* An integer of any type, signed or not. */
/* clang-format off */
#define JSON_NUMBER(name, number)                                              \
    _Generic((number),                                                         \
             unsigned long: jsonwrite_unsigned,                                \
             unsigned long long: jsonwrite_unsigned,                           \
             default: jsonwrite_signed)(JSON_NAME(name), number)
/* clang-format on */
/* -1 is null. */
#define JSON_NUMBER_OR_NULL(name, number)                                      \
    JSON_OF(JSONWRITE_SIGNED_OR_NULL, name, .whole = (number))
/* A double with so many digits behind the point; null unless it is finite. */
#define JSON_FIXED(name, number, digits)                                       \
    JSON_OF(JSONWRITE_FIXED, name, .fixed = {number, digits})
#define JSON_BOOL(name, is) JSON_OF(JSONWRITE_BOOL, name, .is_true = (is))
#define JSON_NULL(name)     JSON_TEXT(name, STR_NULL)

/* A value that is JSON already; a null text is written as null. */
#define JSON_RAW(name, str) JSON_OF(JSONWRITE_RAW, name, .text = (str))
/* Members that are JSON already, without brackets; the text may be empty. */
#define JSON_SPLICE(str) JSON_OF(JSONWRITE_SPLICE, NULL, .text = (str))
/* A number that jsontree does not keep is null. */
#define JSON_TREE(name, root) JSON_OF(JSONWRITE_TREE, name, .tree = (root))

/* Arrays of int32_t and of struct str. */
#define JSON_INT32S(name, items, count)                                        \
    JSON_OF(JSONWRITE_INT32S, name, .int32s = {items, (size_t)(count)})
#define JSON_TEXTS(name, items, count)                                         \
    JSON_OF(JSONWRITE_TEXTS, name, .texts = {items, (size_t)(count)})
#define JSON_OBJECT(name, ...)                                                 \
    JSON_OF(JSONWRITE_OBJECT, name, .members = JSON_LIST(__VA_ARGS__))
#define JSON_ARRAY(name, ...)                                                  \
    JSON_OF(JSONWRITE_ARRAY, name, .members = JSON_LIST(__VA_ARGS__))

/* No member, and several members as one. */
#define JSON_NONE JSON_SPLICE(STR_NULL)
#define JSON_GROUP(...)                                                        \
    JSON_OF(JSONWRITE_GROUP, NULL, .members = JSON_LIST(__VA_ARGS__))
/* The members are evaluated and written only if the condition holds. */
#define JSON_IF(condition, ...)                                                \
    ((condition) ? JSON_GROUP(__VA_ARGS__) : JSON_NONE)
/* Leaves the member out if it would be null. */
#define JSON_OPTIONAL(member) jsonwrite_optional(member)
/* Writes null in place of the value, which is evaluated in any case. */
#define JSON_NULL_IF(condition, member) jsonwrite_null_if(condition, member)

/* --- The rest serves the macros. --- */

enum jsonwrite_kind {
    JSONWRITE_END, /* of a list */
    JSONWRITE_TEXT,
    JSONWRITE_BYTES,
    JSONWRITE_BASE64,
    JSONWRITE_UUID,
    JSONWRITE_SIGNED,
    JSONWRITE_SIGNED_OR_NULL,
    JSONWRITE_UNSIGNED,
    JSONWRITE_FIXED,
    JSONWRITE_BOOL,
    JSONWRITE_RAW,
    JSONWRITE_SPLICE,
    JSONWRITE_TREE,
    JSONWRITE_INT32S,
    JSONWRITE_TEXTS,
    JSONWRITE_OBJECT,
    JSONWRITE_ARRAY,
    JSONWRITE_GROUP,
};

struct json_member {
    enum jsonwrite_kind kind;
    struct str name;
    union {
        struct str text;
        struct uuid uuid;
        int64_t whole;
        uint64_t natural;
        bool is_true;
        const struct jsontree *tree;
        const struct json_member *members;
        struct {
            double number;
            int digits;
        } fixed;
        struct {
            const int32_t *items;
            size_t count;
        } int32s;
        struct {
            const struct str *items;
            size_t count;
        } texts;
    };
};

#define JSON_LIST(...) ((const struct json_member[]){__VA_ARGS__, {0}})
#define JSON_NAME(name)                                                        \
    _Generic((name), struct str : jsonwrite_same, default : str_of)(name)
#define JSON_OF(its_kind, its_name, ...)                                       \
    ((struct json_member){                                                     \
        .kind = its_kind, .name = JSON_NAME(its_name), __VA_ARGS__})

static inline struct str jsonwrite_same(struct str text)
{
    return text;
}

static inline struct str jsonwrite_filled(struct str text)
{
    return text.len == 0 ? STR_NULL : text;
}

struct json_member jsonwrite_signed(struct str name, int64_t number);
struct json_member jsonwrite_unsigned(struct str name, uint64_t number);
struct json_member jsonwrite_optional(struct json_member member);
struct json_member jsonwrite_null_if(bool is_null, struct json_member member);
void jsonwrite_add(struct json *json, const struct json_member *members);
MUST_USE struct json jsonwrite_begin(FILE *out,
                                     const struct json_member *members);
void jsonwrite_whole(FILE *out, const struct json_member *members);
void jsonwrite_row(FILE *out, const struct json_member *members);
struct str jsonwrite_print(struct arena *arena,
                           const struct json_member *members);

#endif
