/* record_json.c - reads and writes a record as `consume --json` prints it.
 *
 * {"topic":"t","partition":0,"offset":7,"timestamp":1766069190000,
 *  "key":null,"value_base64":"//4=","headers":[{"name":"h","value":"1"}]}
 *
 * Headers may also be an object, as in SQL: {"h":"1"}.
 * Bytes that are not UTF-8 are in a member with "_base64" behind its name. */
#include "tools/cli/record_json.h"
#include "base/base64.h"
#include "base/jsonwrite.h"
#include "base/text.h"
#include <inttypes.h>

enum { RECORD_JSON_CUT_HEADERS_MAX = 32 };

enum record_json_member {
    RECORD_JSON_TOPIC,
    RECORD_JSON_PARTITION,
    RECORD_JSON_OFFSET,
    RECORD_JSON_TIMESTAMP,
    RECORD_JSON_HEADERS,
    RECORD_JSON_KEY,
    RECORD_JSON_VALUE,
    RECORD_JSON_MEMBERS, /* their number; also: none of them */
};

/* The name without "_base64" at its end. */
static struct str record_json_plain(struct str name)
{
    static const char tail[] = "_base64";
    size_t bytes = sizeof(tail) - 1;

    if (name.len > bytes &&
        memcmp(name.ptr + name.len - bytes, tail, bytes) == 0) {
        name.len -= bytes;
    }
    return name;
}

/* Which member a name is. */
static enum record_json_member record_json_find(struct str name)
{
    static const char *const names[RECORD_JSON_MEMBERS] = {
        "topic", "partition", "offset", "timestamp", "headers", "key", "value"};
    int i = 0;

    while (i < RECORD_JSON_MEMBERS && !str_eq(name, str_of(names[i]))) {
        i++;
        if (i == RECORD_JSON_KEY) {
            name = record_json_plain(name); /* of key and value alone */
        }
    }
    return (enum record_json_member)i;
}

/* The bytes of a member, which are in base64 where its name says so. */
static enum err record_json_bytes(const struct jsontree *in,
                                  struct arena *arena, struct str *out,
                                  struct why *why)
{
    if (record_json_plain(in->name).len < in->name.len) {
        return in->kind == JSONTREE_TEXT && base64_read(in->text, arena, out)
                   ? ERR_NONE
                   : why_set(why, ERR_INVALID, "\"%.*s\" is not base64",
                             STR_ARG(in->name));
    }
    *out = in->text;
    return in->kind == JSONTREE_TEXT || in->kind == JSONTREE_NULL
               ? ERR_NONE
               : why_set(why, ERR_INVALID,
                         "\"%.*s\" is not a text or null; put quotes around it",
                         STR_ARG(in->name));
}

/* One {"name":..., "value":...}. */
static enum err record_json_header(const struct jsontree *in,
                                   struct arena *arena,
                                   struct record_header *out, struct why *why)
{
    enum err err = ERR_NONE;
    int names = 0;
    int values = 0;
    int others = 0;

    for (const struct jsontree *at = in->first; !err && at != NULL;
         at = at->next) {
        struct str name = record_json_plain(at->name);

        if (str_eq(name, STR_LIT("name"))) {
            names++;
            err = record_json_bytes(at, arena, &out->key, why);
        } else if (str_eq(name, STR_LIT("value"))) {
            values++;
            err = record_json_bytes(at, arena, &out->value, why);
        } else {
            others++;
        }
    }
    if (!err &&
        (names != 1 || values != 1 || others > 0 || str_is_null(out->key))) {
        return why_set(why, ERR_INVALID,
                       "each of \"headers\" must be {\"name\":TEXT,"
                       "\"value\":TEXT}");
    }
    return err;
}

/* One "name":"value" of an object. */
static enum err record_json_named_header(const struct jsontree *in,
                                         struct record_header *out,
                                         struct why *why)
{
    *out = (struct record_header){in->name, in->text};
    return in->kind == JSONTREE_TEXT || in->kind == JSONTREE_NULL
               ? ERR_NONE
               : why_set(why, ERR_INVALID,
                         "the header \"%.*s\" is not a text or null; put "
                         "quotes around it",
                         STR_ARG(in->name));
}

static enum err record_json_headers(const struct jsontree *in,
                                    struct arena *arena,
                                    struct batch_record *out, struct why *why)
{
    struct record_header *headers;
    size_t count = 0;
    enum err err = ERR_NONE;

    if (in->kind != JSONTREE_ARRAY && in->kind != JSONTREE_OBJECT) {
        return why_set(why, ERR_INVALID,
                       "\"headers\" is not a list, or an object such as "
                       "{\"tenant\":\"a\"}");
    }
    for (const struct jsontree *at = in->first; at != NULL; at = at->next) {
        count++;
    }
    headers = arena_array(arena, count, sizeof(*headers));
    out->headers = headers;
    out->headers_count = (int32_t)count;
    for (const struct jsontree *at = in->first; !err && at != NULL;
         at = at->next) {
        err = in->kind == JSONTREE_OBJECT
                  ? record_json_named_header(at, headers++, why)
                  : record_json_header(at, arena, headers++, why);
    }
    return err;
}

/* A whole number from min to max. */
static enum err record_json_number(const struct jsontree *in, int64_t min,
                                   int64_t max, struct why *why)
{
    if (in->kind != JSONTREE_WHOLE || in->whole < min || in->whole > max) {
        return why_set(why, ERR_INVALID,
                       "\"%.*s\" is not a whole number from %" PRId64
                       " to %" PRId64,
                       STR_ARG(in->name), min, max);
    }
    return ERR_NONE;
}

/* One member of the record. */
static enum err record_json_take(const struct jsontree *in,
                                 enum record_json_member member,
                                 struct arena *arena, struct record_json *out,
                                 struct why *why)
{
    struct batch_record *record = &out->record;

    switch (member) {
    case RECORD_JSON_KEY:
        return record_json_bytes(in, arena, &record->key, why);
    case RECORD_JSON_VALUE:
        return record_json_bytes(in, arena, &record->value, why);
    case RECORD_JSON_HEADERS:
        return record_json_headers(in, arena, record, why);
    case RECORD_JSON_TIMESTAMP:
        record->timestamp = in->whole;
        out->has_timestamp = true;
        return record_json_number(in, -1, INT64_MAX, why);
    case RECORD_JSON_PARTITION:
        out->partition = (int32_t)in->whole;
        return record_json_number(in, 0, INT32_MAX, why);
    case RECORD_JSON_TOPIC:
        out->topic = in->text;
        return ERR_NONE;
    case RECORD_JSON_OFFSET:
        return ERR_NONE;
    case RECORD_JSON_MEMBERS:
        break;
    }
    if (str_eq(in->name, STR_LIT("decoded"))) {
        out->decoded = in->text;
        return ERR_NONE;
    }
    if (str_eq(in->name, STR_LIT("decoded_key"))) {
        out->decoded_key = in->text;
        return ERR_NONE;
    }
    return why_set(why, ERR_INVALID,
                   "\"%.*s\" is not part of a record: it has key, value, "
                   "headers, timestamp and partition",
                   STR_ARG(in->name));
}

enum err record_json_read(struct str line, struct arena *arena,
                          struct record_json *out, struct why *why)
{
    int seen[RECORD_JSON_MEMBERS + 1] = {0};
    struct jsontree *tree;
    enum err err = jsontree_parse(line, arena, &tree, why);

    *out = (struct record_json){.partition = -1, .record.timestamp = -1};
    if (err) {
        return why_wrap(why, err, "not a record in JSON");
    }
    if (tree->kind != JSONTREE_OBJECT) {
        return why_set(why, ERR_INVALID,
                       "not a record in JSON: it must begin with \"{\"");
    }
    for (const struct jsontree *at = tree->first; at != NULL; at = at->next) {
        seen[record_json_find(at->name)]++;
    }
    out->complete = true;
    for (int i = 0; i < RECORD_JSON_MEMBERS; i++) {
        out->complete = out->complete && seen[i] > 0;
    }
    if (seen[RECORD_JSON_KEY] > 1 || seen[RECORD_JSON_VALUE] > 1) {
        return why_set(why, ERR_INVALID,
                       "\"%s\" is there twice, with and without \"_base64\"",
                       seen[RECORD_JSON_KEY] > 1 ? "key" : "value");
    }
    for (const struct jsontree *at = tree->first; !err && at != NULL;
         at = at->next) {
        err = record_json_take(at, record_json_find(at->name), arena, out, why);
    }
    if (!err && seen[RECORD_JSON_VALUE] == 0) {
        return why_set(why, ERR_INVALID,
                       "the record has no \"value\"; a record without one has "
                       "\"value\":null");
    }
    return err;
}

/* A cut text ends with a whole character. Cut binary data stays base64. */
static void record_json_write_cut(struct json *object, const char *name,
                                  struct str bytes, size_t bytes_max)
{
    char long_name[sizeof("decoded_key_base64")];
    struct str start;

    if (bytes.len <= bytes_max) {
        JSON_ADD(object, JSON_BYTES(name, bytes));
        return;
    }
    start = str_sub(bytes.ptr, bytes_max);
    if (text_is_utf8(bytes)) {
        JSON_ADD(object, JSON_TEXT(name, str_sub(start.ptr, text_utf8(start))));
    } else {
        snprintf(long_name, sizeof(long_name), "%s_base64", name);
        JSON_ADD(object, JSON_BASE64(long_name, start));
    }
    snprintf(long_name, sizeof(long_name), "%s_bytes", name);
    JSON_ADD(object, JSON_NUMBER(long_name, bytes.len));
}

void record_json_write_fields(struct json *row, const struct record *record,
                              size_t bytes_max)
{
    int32_t count =
        bytes_max == RECORD_JSON_WHOLE
            ? record->headers_count
            : MIN(record->headers_count, (int32_t)RECORD_JSON_CUT_HEADERS_MAX);
    struct record_header header;
    struct reader headers;
    struct json list;

    record_json_write_cut(row, "key", record->key, bytes_max);
    record_json_write_cut(row, "value", record->value, bytes_max);
    list = jsonwrite_array(row, "headers");
    reader_init(&headers, record->headers.ptr, record->headers.len);
    for (int32_t i = 0; i < count && record_header_next(&headers, &header);
         i++) {
        struct json object = jsonwrite_object(&list, NULL);

        record_json_write_cut(&object, "name", header.key, bytes_max / 8);
        record_json_write_cut(&object, "value", header.value, bytes_max / 8);
        jsonwrite_end(&object);
    }
    jsonwrite_end(&list);
    if (count < record->headers_count) {
        JSON_ADD(row, JSON_NUMBER("headers_count", record->headers_count));
    }
}

void record_json_write_decoded(struct json *row, const struct record *record,
                               const struct record *decoded, size_t bytes_max)
{
    if (decoded->key.ptr != record->key.ptr) {
        record_json_write_cut(row, "decoded_key", decoded->key, bytes_max);
    }
    if (decoded->value.ptr != record->value.ptr) {
        record_json_write_cut(row, "decoded", decoded->value, bytes_max);
    }
}

void record_json_write(FILE *out, struct str topic,
                       const struct receiver_record *record,
                       const struct record *decoded, size_t bytes_max)
{
    struct json row =
        JSON_BEGIN(out, JSON_TEXT("topic", topic),
                   JSON_NUMBER("partition", record->partition),
                   JSON_NUMBER("offset", record->offset),
                   JSON_NUMBER("timestamp", record->timestamp_ms));

    record_json_write_fields(&row, record->record, bytes_max);
    record_json_write_decoded(&row, record->record, decoded, bytes_max);
    jsonwrite_end_row(&row);
}
