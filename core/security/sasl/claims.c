/* claims.c - see claims.h. Source: RFC 7519, 4.1. */
#include "security/sasl/claims.h"

#include "metadata/model/names_core.h"
#include "base/jsonscan.h"
#include "base/jsontree.h"

#include <stdlib.h>

enum { NAME_BYTES_MAX = 1000, SHOWN_BYTES_MAX = 200 };

/* Later times count as this one, so that their milliseconds fit. */
#define SECONDS_MAX 1e12

/* The whole name goes first, because Auth0's claims are URLs with dots. */
static const struct jsontree *claims_find(const struct jsontree *object,
                                          const char *name, struct arena *arena)
{
    const struct jsontree *found = jsontree_member(object, name);
    const char *dot;

    while (found->kind == JSONTREE_NULL && (dot = strchr(name, '.')) != NULL) {
        object = jsontree_member(
            object, arena_str(arena, str_sub(name, (size_t)(dot - name))).ptr);
        name = dot + 1;
        found = jsontree_member(object, name);
    }
    return found;
}

/* Read from the text, because the tree does not keep fractions.
 * False: the claim is missing, or is not a number. */
static bool claims_time(struct str json, const char *name, struct arena *arena,
                        int64_t *out_ms)
{
    struct jsonscan_value value;
    bool failed;
    double seconds;

    if (!jsonscan_find(json, str_of(name), &value, &failed) ||
        value.kind != JSONSCAN_NUMBER) {
        return false;
    }
    seconds = strtod(arena_str(arena, value.text).ptr, NULL);
    *out_ms = (int64_t)(1000 * MAX(MIN(seconds, SECONDS_MAX), 0.0));
    return true;
}

static enum err claims_check_times(struct str json, bool has_start,
                                   int64_t now_ms, struct arena *arena,
                                   int64_t *lifetime_ms, struct why *why)
{
    int64_t start_ms = 0;
    int64_t end_ms;

    if (!claims_time(json, "exp", arena, &end_ms) ||
        (has_start && !claims_time(json, "nbf", arena, &start_ms))) {
        return why_set(
            why, ERR_DENIED,
            "the token lacks exp, or its exp or nbf is not a number");
    }
    if (end_ms + CLAIMS_LEEWAY_MS <= now_ms) {
        return why_set(why, ERR_DENIED, "the token expired %lld s ago",
                       (long long)(now_ms - end_ms) / 1000);
    }
    if (start_ms - CLAIMS_LEEWAY_MS > now_ms) {
        return why_set(why, ERR_DENIED,
                       "the token becomes valid only in %lld s; compare the "
                       "clocks of the broker and the issuer",
                       (long long)(start_ms - now_ms) / 1000);
    }
    *lifetime_ms = end_ms - now_ms + (end_ms > now_ms ? 0 : CLAIMS_LEEWAY_MS);
    return ERR_NONE;
}

static bool claims_is(const struct jsontree *claim, const char *text)
{
    return claim->kind == JSONTREE_TEXT && str_eq(claim->text, str_of(text));
}

static bool claims_has_audience(const struct jsontree *claim,
                                const char *audience)
{
    for (const struct jsontree *at = claim->first;
         claim->kind == JSONTREE_ARRAY && at != NULL; at = at->next) {
        if (claims_is(at, audience)) {
            return true;
        }
    }
    return claims_is(claim, audience);
}

/* Shows the value, or the first of a list: it is most often nearly right. */
static enum err claims_differ(const struct jsontree *claim, const char *name,
                              const char *setting, struct why *why)
{
    struct str text = (claim->first != NULL ? claim->first : claim)->text;

    text = text.len == 0
               ? STR_LIT("")
               : str_sub(text.ptr, MIN(text.len, (size_t)SHOWN_BYTES_MAX));
    return why_set(why, ERR_DENIED,
                   "the token's %s is \"%.*s\", which is not the broker's "
                   "security.oauth.%s",
                   name, STR_ARG(text), setting);
}

/* A NUL would cut the name short, and so make it another one. */
static bool claims_is_name(const struct jsontree *claim)
{
    return claim->kind == JSONTREE_TEXT && claim->text.len > 0 &&
           claim->text.len <= NAME_BYTES_MAX &&
           memchr(claim->text.ptr, 0, claim->text.len) == NULL;
}

/* No role is skipped, because an ACL may deny something to it. */
static bool claims_read_roles(const struct jsontree *claim, struct arena *arena,
                              struct claims *out)
{
    struct str *roles = arena_array(arena, CLAIMS_ROLES_MAX, sizeof(*roles));

    out->roles = roles;
    if (claim->kind == JSONTREE_TEXT && claim->text.len > 0) {
        roles[out->roles_count++] = claim->text;
        return claims_is_name(claim);
    }
    for (const struct jsontree *at = claim->first; at != NULL; at = at->next) {
        if (out->roles_count == CLAIMS_ROLES_MAX || !claims_is_name(at)) {
            return false;
        }
        roles[out->roles_count++] = at->text;
    }
    return claim->kind == JSONTREE_ARRAY || claim->kind == JSONTREE_NULL ||
           claim->kind == JSONTREE_TEXT;
}

static bool claims_has_free_names(const struct claims *claims, struct why *why)
{
    enum err err = names_check_user(claims->user, why);

    for (int32_t i = 0; err == ERR_NONE && i < claims->roles_count; i++) {
        err = names_check_role(claims->roles[i], why);
    }
    return err == ERR_NONE;
}

enum err claims_check(struct str json, const struct claims_rules *rules,
                      int64_t now_ms, struct arena *arena, struct claims *out,
                      struct why *why)
{
    struct jsontree *root;
    const struct jsontree *user;

    *out = (struct claims){0};
    if (jsontree_parse(json, arena, &root, NULL) != ERR_NONE ||
        root->kind != JSONTREE_OBJECT) {
        return why_set(why, ERR_DENIED,
                       "the token's claims are not a JSON object");
    }
    user = claims_find(root, rules->user_claim, arena);
    out->user = claims_is_name(user) ? user->text : STR_NULL;
    if (!claims_is(jsontree_member(root, "iss"), rules->issuer)) {
        return claims_differ(jsontree_member(root, "iss"), "iss", "issuer",
                             why);
    }
    if (!claims_has_audience(jsontree_member(root, "aud"), rules->audience)) {
        return claims_differ(jsontree_member(root, "aud"), "aud", "audience",
                             why);
    }
    if (str_is_null(out->user)) {
        return why_set(why, ERR_DENIED,
                       "the token has no user name in its claim \"%s\" "
                       "(security.oauth.user_claim)",
                       rules->user_claim);
    }
    if (rules->roles_claim[0] != '\0' &&
        !claims_read_roles(claims_find(root, rules->roles_claim, arena), arena,
                           out)) {
        return why_set(why, ERR_DENIED,
                       "the token's claim \"%s\" is not a list of at most %d "
                       "names (security.oauth.roles_claim)",
                       rules->roles_claim, CLAIMS_ROLES_MAX);
    }
    if (!claims_has_free_names(out, why)) {
        return why_wrap(why, ERR_DENIED, "the token is refused");
    }
    return claims_check_times(
        json, jsontree_member(root, "nbf")->kind != JSONTREE_NULL, now_ms,
        arena, &out->lifetime_ms, why);
}
