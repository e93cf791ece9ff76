/* initial_core.c - see initial_core.h. */
#include "security/sasl/initial_core.h"

enum { BEARER_SEPARATOR = 1 };

/* Takes the text before the separator, and drops the separator. */
static bool initial_take(struct str *text, char separator, struct str *out)
{
    const char *at =
        text->len == 0 ? NULL : memchr(text->ptr, separator, text->len);

    if (at == NULL) {
        return false;
    }
    *out = str_sub(text->ptr, (size_t)(at - text->ptr));
    *text = str_sub(at + 1, text->len - out->len - 1);
    return true;
}

/* Drops a prefix, in whatever case the text has its letters. */
static bool initial_skip(struct str *text, struct str prefix)
{
    if (text->len < prefix.len) {
        return false;
    }
    for (size_t i = 0; i < prefix.len; i++) {
        char c = text->ptr[i];

        if ((c >= 'A' && c <= 'Z' ? c - 'A' + 'a' : c) != prefix.ptr[i]) {
            return false;
        }
    }
    *text = str_sub(text->ptr + prefix.len, text->len - prefix.len);
    return true;
}

bool initial_read_plain(struct str message, struct str *user,
                        struct str *password)
{
    struct str identity;

    if (!initial_take(&message, 0, &identity) ||
        !initial_take(&message, 0, user)) {
        return false;
    }
    *password = message;
    return user->len > 0 && message.len > 0 &&
           memchr(message.ptr, 0, message.len) == NULL &&
           (identity.len == 0 || str_eq(identity, *user));
}

bool initial_read_bearer(struct str message, struct str *identity,
                         struct str *token)
{
    struct str pair;

    if (!initial_skip(&message, STR_LIT("n,")) ||
        !initial_take(&message, ',', identity) ||
        (identity->len > 0 && !initial_skip(identity, STR_LIT("a=")))) {
        return false;
    }
    while (initial_take(&message, BEARER_SEPARATOR, &pair)) {
        if (initial_skip(&pair, STR_LIT("auth=bearer "))) {
            while (initial_skip(&pair, STR_LIT(" "))) {
            }
            *token = pair;
            return pair.len > 0;
        }
    }
    return false;
}
