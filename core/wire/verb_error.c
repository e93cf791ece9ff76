/* verb_error.c - see verb_error.h. */
#include "wire/verb_error.h"

#include "base/jsonwrite.h"

void verb_error_write(FILE *out, enum err err, struct str reason)
{
    JSON_ROW(out, JSON_TEXT("error", reason),
             JSON_IF(err == ERR_DENIED, JSON_BOOL("denied", true)),
             JSON_WORD("code", err_name(err)));
}

/* Older brokers send no code. Only this function reads their words. */
static enum err verb_error_guess(const struct jsontree *line, const char *text)
{
    if (jsontree_member(line, "denied")->whole != 0) {
        return ERR_DENIED;
    }
    if (strstr(text, VERB_ERROR_UNKNOWN) == text) {
        return ERR_UNKNOWN_VERB;
    }
    return strstr(text, "needs feature level") != NULL ? ERR_UNSUPPORTED_VERSION
                                                       : ERR_INVALID;
}

enum err verb_error_read(const struct jsontree *line, struct why *why)
{
    static const enum err known[] = {ERR_UNKNOWN_VERB, ERR_DENIED,
                                     ERR_UNSUPPORTED_VERSION};
    struct str code = jsontree_member(line, "code")->text;
    struct why reason;
    enum err err = why_set(&reason, ERR_INVALID, "%.*s",
                           STR_ARG(jsontree_member(line, "error")->text));

    if (code.len == 0) {
        err = verb_error_guess(line, reason.text);
    }
    for (size_t i = 0; i < ARRAY_COUNT(known); i++) {
        if (str_eq(code, str_of(err_name(known[i])))) {
            err = known[i];
        }
    }
    return why_set(why, err, "%s", reason.text);
}
