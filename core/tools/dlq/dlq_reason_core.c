/* dlq_reason_core.c - groups dead letters by their reason. */
#include "tools/dlq/dlq_reason_core.h"

#include "base/text.h"

static bool dlq_pattern_is_digit(char c)
{
    return c >= '0' && c <= '9';
}

static bool dlq_pattern_is_in_word(char c)
{
    return dlq_pattern_is_digit(c) || c == '_' || (c >= 'a' && c <= 'z') ||
           (c >= 'A' && c <= 'Z');
}

/* The length of "FILE.lua:LINE:" at the start, or 0. */
static size_t dlq_pattern_place_bytes(struct str reason)
{
    const struct str mark = STR_LIT(".lua:");
    size_t at = 0;

    while (at < reason.len && reason.ptr[at] != ':') {
        at++;
    }
    at++;
    if (at < mark.len || at > reason.len ||
        !str_eq(str_sub(reason.ptr + at - mark.len, mark.len), mark)) {
        return 0;
    }
    while (at < reason.len && dlq_pattern_is_digit(reason.ptr[at])) {
        at++;
    }
    return at;
}

/* Takes a quoted text, a word or a character from rest, which is not empty.
 * Returns its form in the pattern. */
static struct str dlq_pattern_take(struct str *rest)
{
    struct str piece = str_sub(rest->ptr, 0);
    bool has_digit = false;
    struct str out;

    while (piece.len < rest->len &&
           (dlq_pattern_is_in_word(rest->ptr[piece.len]) ||
            (has_digit && piece.len + 1 < rest->len &&
             (rest->ptr[piece.len] == '.' || rest->ptr[piece.len] == '-') &&
             dlq_pattern_is_in_word(rest->ptr[piece.len + 1])))) {
        has_digit |= dlq_pattern_is_digit(rest->ptr[piece.len++]);
    }
    if (piece.len > 0) {
        out = has_digit ? STR_LIT("*") : piece;
    } else if (rest->ptr[0] == '"') {
        const char *end = memchr(rest->ptr + 1, '"', rest->len - 1);

        piece.len = end == NULL ? rest->len : (size_t)(end - rest->ptr) + 1;
        out = STR_LIT("\"*\"");
    } else {
        piece.len = text_character(*rest);
        out = piece.len == 0 || rest->ptr[0] == '\0' ? STR_LIT("?") : piece;
        piece.len = MAX(piece.len, (size_t)1);
    }
    *rest = str_sub(rest->ptr + piece.len, rest->len - piece.len);
    return out;
}

struct str dlq_pattern_of(struct str reason, struct dlq_pattern *out)
{
    struct str place = str_sub(reason.ptr, dlq_pattern_place_bytes(reason));

    out->bytes = 0;
    if (place.len > 0 && place.len <= sizeof(out->text) &&
        text_is_utf8(place) && memchr(place.ptr, '\0', place.len) == NULL) {
        memcpy(out->text, place.ptr, place.len);
        out->bytes = place.len;
        reason = str_sub(reason.ptr + place.len, reason.len - place.len);
    }
    while (reason.len > 0) {
        struct str piece = dlq_pattern_take(&reason);

        if (piece.len > sizeof(out->text) - out->bytes) {
            break;
        }
        memcpy(out->text + out->bytes, piece.ptr, piece.len);
        out->bytes += piece.len;
    }
    return str_sub(out->text, out->bytes);
}

void dlq_groups_add(struct dlq_groups *groups, struct str reason, int64_t at_ms)
{
    struct dlq_group group = {.first_at_ms = at_ms, .last_at_ms = at_ms};
    struct str pattern = dlq_pattern_of(reason, &group.pattern);
    struct dlq_group *items = groups->items;
    int32_t i = 0;

    while (i < groups->count &&
           !str_eq(pattern,
                   str_sub(items[i].pattern.text, items[i].pattern.bytes))) {
        i++;
    }
    if (i == DLQ_GROUPS_MAX) {
        groups->others++;
        return;
    }
    if (i == groups->count) {
        groups->count++;
    } else {
        group = items[i];
    }
    group.letters++;
    group.first_at_ms = MIN(group.first_at_ms, at_ms);
    group.last_at_ms = MAX(group.last_at_ms, at_ms);
    for (; i > 0 && items[i - 1].letters < group.letters; i--) {
        items[i] = items[i - 1];
    }
    items[i] = group;
}
