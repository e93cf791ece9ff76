/* store_answer_core.c - see store_answer_core.h. */
#include "io/store/store_answer_core.h"

#include "base/date.h"
#include "base/jsonscan.h"
#include "io/store/store_url_core.h"

#include <stdio.h>

enum {
    ANSWER_STATUS_BYTES = 3,
    ANSWER_RENEW_EARLY_MS = 10 * 60 * 1000,
    ANSWER_RENEW_AGAIN_MS = 60 * 1000,
};

#define ANSWER_ENDPOINT                                                        \
    "the bucket is at another endpoint, and brokers follow no redirect; put "  \
    "the endpoint of the bucket's region into tier.url"
#define ANSWER_REGION                                                          \
    "the store expects another region; set tier.region to that of the bucket"
#define ANSWER_TOKEN                                                           \
    "the keys have expired, or their token is not valid; a role gets new "     \
    "keys automatically, and other temporary keys do not work"
#define ANSWER_BUSY                                                            \
    "the store is busy or has a fault; if it lasts, check the store"

static const struct {
    const char *code;
    const char *cause;
} answer_causes[] = {
    {"NoSuchKey", "the object does not exist"},
    {"NoSuchBucket",
     "the bucket does not exist; create it, or correct tier.url"},
    {"InvalidBucketName", "the bucket's name is not valid; correct tier.url"},
    {"InvalidAccessKeyId", "the store does not know the access key; correct "
                           "tier.access_key, or check the role"},
    {"SignatureDoesNotMatch",
     "the signature is wrong; correct tier.secret_key, and check tier.region "
     "and that no proxy changes the host or the path"},
    {"AccessDenied",
     "access is denied; allow these keys s3:GetObject, s3:PutObject and "
     "s3:DeleteObject below the prefix, and s3:ListBucket on the bucket"},
    {"AuthorizationHeaderMalformed", ANSWER_REGION},
    {"IllegalLocationConstraintException", ANSWER_REGION},
    {"InvalidRegion", ANSWER_REGION},
    {"RequestTimeTooSkewed", "this machine's clock differs too much from the "
                             "store's; synchronize both, for example with NTP"},
    {"InvalidObjectState",
     "the object is in an archive class; restore it there, and remove the "
     "lifecycle rule that archives objects below the prefix"},
    {"ExpiredToken", ANSWER_TOKEN},
    {"InvalidToken", ANSWER_TOKEN},
    {"BadDigest", "the bytes changed on their way to the store; if it happens "
                  "again, check the network and this machine's memory"},
    {"RequestTimeout", "the upload was too slow for the store; if it happens "
                       "again, check the network"},
    {"SlowDown", ANSWER_BUSY},
};

static struct str answer_trim(struct str text)
{
    while (text.len > 0 && (uint8_t)text.ptr[text.len - 1] <= ' ') {
        text.len--;
    }
    while (text.len > 0 && (uint8_t)text.ptr[0] <= ' ') {
        text = str_sub(text.ptr + 1, text.len - 1);
    }
    return text;
}

/* Removes the start, which is in lower case, if the text has it in any case. */
static bool answer_skip(struct str *text, const char *start)
{
    size_t len = strlen(start);

    if (text->len < len) {
        return false;
    }
    for (size_t i = 0; i < len; i++) {
        char c = text->ptr[i];

        if ((c >= 'A' && c <= 'Z' ? c - 'A' + 'a' : c) != start[i]) {
            return false;
        }
    }
    *text = str_sub(text->ptr + len, text->len - len);
    return true;
}

/* Removes a number and the byte that ends it. */
static bool answer_take_number(struct str *text, char end, int64_t *out)
{
    const char *at = memchr(text->ptr, end, text->len);
    struct str digits;

    if (at == NULL) {
        return false;
    }
    digits = str_sub(text->ptr, (size_t)(at - text->ptr));
    *text = str_sub(at + 1, text->len - digits.len - 1);
    return str_to_i64(digits, out) && *out >= 0;
}

/* "bytes 0-99/1000" */
static bool answer_take_range(struct store_answer *answer, struct str text)
{
    answer->total = -1;
    return answer_skip(&text, "bytes ") &&
           answer_take_number(&text, '-', &answer->first) &&
           answer_take_number(&text, '/', &answer->last) &&
           answer->first <= answer->last &&
           (str_eq(text, STR_LIT("*")) ||
            (str_to_i64(text, &answer->total) && answer->total > answer->last));
}

void store_answer_take_line(struct store_answer *answer, struct str line)
{
    int64_t status;

    if (answer_skip(&line, "http/1.1 ") || answer_skip(&line, "http/1.0 ")) {
        line.len = MIN(line.len, (size_t)ANSWER_STATUS_BYTES);
        *answer = (struct store_answer){
            .status = str_to_i64(line, &status) ? (int)status : 0};
    } else if (answer_skip(&line, "etag:")) {
        answer->has_etag = true;
    } else if (answer_skip(&line, "content-length:") ||
               answer_skip(&line, "transfer-encoding:")) {
        answer->has_length = true;
    } else if (answer_skip(&line, "content-range:")) {
        answer->has_range = answer_take_range(answer, answer_trim(line));
    } else if (answer_skip(&line, "x-amz-bucket-region:") &&
               store_url_is_name(answer_trim(line), "-_")) {
        (void)str_copy(answer_trim(line), answer->region,
                       sizeof(answer->region));
    }
}

/* The text behind the first such tag, up to the next tag; null: there is none.
 */
static struct str answer_find_element(struct str xml, const char *tag)
{
    const char *start =
        xml.len == 0 ? NULL : memmem(xml.ptr, xml.len, tag, strlen(tag));
    const char *end;

    if (start == NULL) {
        return STR_NULL;
    }
    start += strlen(tag);
    end = memchr(start, '<', (size_t)(xml.ptr + xml.len - start));
    return end == NULL ? STR_NULL
                       : answer_trim(str_sub(start, (size_t)(end - start)));
}

void store_answer_name_error(const struct store_answer *answer,
                             struct store_failure *failure)
{
    struct str code = answer_find_element(answer->text, "<Code>");

    /* With a lower status, the content may be somebody's records. */
    if (answer->status < STORE_HTTP_REDIRECT || !store_url_is_name(code, ".") ||
        !str_copy(code, failure->code, sizeof(failure->code))) {
        (void)snprintf(failure->code, sizeof(failure->code), "HTTP%d",
                       answer->status);
    }
}

static const char *answer_find_cause(int status, const char *code)
{
    for (size_t i = 0; i < ARRAY_COUNT(answer_causes); i++) {
        if (strcmp(answer_causes[i].code, code) == 0) {
            return answer_causes[i].cause;
        }
    }
    if (status >= STORE_HTTP_SERVER_ERROR) {
        return ANSWER_BUSY;
    }
    if (status / 100 == STORE_HTTP_REDIRECT / 100) {
        return ANSWER_ENDPOINT;
    }
    return strncmp(code, "HTTP", strlen("HTTP")) == 0
               ? "the server does not answer like S3; check the scheme, host, "
                 "port and bucket of tier.url"
               : "the store has refused the request; look the code up in its "
                 "manual";
}

/* For a status that the operation does not expect. */
static enum err answer_refuse(const struct store_answer *answer,
                              struct store_failure *failure)
{
    store_answer_name_error(answer, failure);
    return why_set(
        &failure->why, ERR_DISK, "%s (%s%s%s)",
        answer_find_cause(answer->status, failure->code), failure->code,
        answer->region[0] == '\0' ? "" : "; the bucket is in ", answer->region);
}

static enum err answer_fail(struct store_failure *failure, enum err err,
                            const char *code, const char *cause)
{
    (void)str_copy(str_of(code), failure->code, sizeof(failure->code));
    return why_set(&failure->why, err, "%s", cause);
}

/* A 404 alone may be about the bucket, or come from a proxy. */
static enum err answer_refuse_object(const struct store_answer *answer,
                                     struct store_failure *failure)
{
    enum err err = answer_refuse(answer, failure);

    return answer->status == STORE_HTTP_NOT_FOUND &&
                   strcmp(failure->code, "NoSuchKey") == 0
               ? ERR_NOT_FOUND
               : err;
}

enum err store_answer_check_put(const struct store_answer *answer,
                                struct store_failure *failure)
{
    /* Some web servers answer every request with 200. */
    return answer->status == STORE_HTTP_OK && answer->has_etag
               ? ERR_NONE
               : answer_refuse(answer, failure);
}

enum err store_answer_check_range(const struct store_answer *answer,
                                  struct store_range range,
                                  struct store_failure *failure)
{
    uint64_t end = range.position + range.bytes;
    bool is_partial = answer->status == STORE_HTTP_PARTIAL;

    if (answer->status == STORE_HTTP_BAD_RANGE ||
        (is_partial && answer->has_range && answer->total >= 0 &&
         (uint64_t)answer->total < end)) {
        return answer_fail(failure, ERR_TORN, "InvalidRange",
                           "the object is shorter than expected");
    }
    if (!is_partial && answer->status != STORE_HTTP_OK) {
        return answer_refuse_object(answer, failure);
    }
    if (!is_partial || !answer->has_range ||
        (uint64_t)answer->first != range.position ||
        (uint64_t)answer->last != end - 1 ||
        answer->sunk_bytes != range.bytes) {
        return answer_fail(
            failure, ERR_DISK, "WrongRange",
            "the server did not send the requested range; check "
            "tier.url, and that no proxy drops the header Range");
    }
    return ERR_NONE;
}

enum err store_answer_check_get(const struct store_answer *answer,
                                struct store_failure *failure)
{
    return answer->status == STORE_HTTP_OK && answer->has_length
               ? ERR_NONE
               : answer_refuse_object(answer, failure);
}

enum err store_answer_check_delete(const struct store_answer *answer,
                                   struct store_failure *failure)
{
    /* Google sends NoSuchKey for an object that is gone already. */
    return answer->status == STORE_HTTP_NO_CONTENT ||
                   answer_refuse_object(answer, failure) == ERR_NOT_FOUND
               ? ERR_NONE
               : ERR_DISK;
}

bool store_answer_rejects_keys(const struct store_answer *answer)
{
    struct store_failure failure;

    store_answer_name_error(answer, &failure);
    return answer->status == STORE_HTTP_FORBIDDEN ||
           strcmp(failure.code, "ExpiredToken") == 0 ||
           strcmp(failure.code, "InvalidToken") == 0;
}

bool store_answer_is_key(struct str text)
{
    for (size_t i = 0; i < text.len; i++) {
        if ((uint8_t)text.ptr[i] <= ' ' || (uint8_t)text.ptr[i] > '~') {
            return false;
        }
    }
    return text.len > 0;
}

/* Null: the text has an entity that no key needs. */
static struct str answer_decode_xml(struct str text, char *into)
{
    static const char *const entities[] = {"&&amp;",   "<&lt;",   ">&gt;",
                                           "\"&quot;", "'&apos;", "\"&#34;",
                                           "'&#39;",   "+&#43;"};
    size_t len = 0;

    while (text.len > 0) {
        size_t i = 0;

        if (text.ptr[0] != '&') {
            into[len++] = text.ptr[0];
            text = str_sub(text.ptr + 1, text.len - 1);
            continue;
        }
        while (!answer_skip(&text, entities[i] + 1)) {
            if (++i == ARRAY_COUNT(entities)) {
                return STR_NULL;
            }
        }
        into[len++] = entities[i][0];
    }
    return str_sub(into, len);
}

/* NULL: it is missing, or cannot go into a header. */
static const char *answer_read_member(struct str text, bool is_xml,
                                      const char *name, struct arena *arena)
{
    struct jsonscan_value member;
    struct str value = STR_NULL;
    bool failed;

    if (is_xml) {
        value =
            answer_find_element(text, arena_printf(arena, "<%s>", name).ptr);
        value = answer_decode_xml(value, arena_alloc(arena, value.len));
    } else if (text.len > 0 &&
               jsonscan_find(text, str_of(name), &member, &failed) &&
               member.kind == JSONSCAN_TEXT) {
        char *into = arena_alloc(arena, member.text.len);

        value = str_sub(into, jsonscan_unescape(member.text, into));
    }
    return store_answer_is_key(value) ? arena_str(arena, value).ptr : NULL;
}

bool store_answer_read_keys(struct str text, bool is_xml, struct arena *arena,
                            struct store_keys *out)
{
    const char *expiration =
        answer_read_member(text, is_xml, "Expiration", arena);
    struct date date;

    if (expiration == NULL || !date_parse(expiration, &date)) {
        return false;
    }
    *out = (struct store_keys){
        .access_key = answer_read_member(text, is_xml, "AccessKeyId", arena),
        .secret_key =
            answer_read_member(text, is_xml, "SecretAccessKey", arena),
        .token = answer_read_member(text, is_xml,
                                    is_xml ? "SessionToken" : "Token", arena),
        .expires_ms = date.ms};
    return out->access_key != NULL && out->secret_key != NULL &&
           out->token != NULL;
}

/* A service may hand out the same keys until shortly before their end. */
int64_t store_answer_renew_ms(int64_t left_ms)
{
    int64_t again_ms = MIN(left_ms / 4, (int64_t)ANSWER_RENEW_AGAIN_MS);

    again_ms = MAX(again_ms, (int64_t)STORE_RENEW_MS_MIN);
    return MAX(left_ms - ANSWER_RENEW_EARLY_MS, again_ms);
}
