/* policy_json.c - see policy_json.h. */
#include "policy/policy_json.h"

#include "auth/auth_json.h"
#include "base/base64.h"
#include "base/jsonwrite.h"
#include "policy/policy_text.h"

#include <inttypes.h>

static const char *const json_actions[POLICY_ACTIONS] = {
    [POLICY_ADD] = "add",        [POLICY_CHANGE] = "change",
    [POLICY_REMOVE] = "remove",  [POLICY_ADOPT] = "adopt",
    [POLICY_BLOCKED] = "remove", [POLICY_UNMANAGED] = "keep"};

/* The kinds that add and remove an item of each part. */
static const enum auth_change_kind json_kinds[][2] = {
    {AUTH_SET_MODE, AUTH_SET_MODE},
    {AUTH_ADD_SUPERUSER, AUTH_REMOVE_SUPERUSER},
    {AUTH_ADD_USER, AUTH_REMOVE_USER},
    {AUTH_ADD_ROLE, AUTH_REMOVE_ROLE},
    {AUTH_ADD_ACL, AUTH_REMOVE_ACL},
    {AUTH_SET_QUOTA, AUTH_SET_QUOTA},
};

static void json_text(FILE *out, const char *name, struct str text)
{
    if (!str_is_null(text)) {
        fprintf(out, ",\"%s\":", name);
        jsonwrite_text(out, text);
    }
}

static void json_number(FILE *out, const char *name, int64_t number)
{
    if (number > 0) {
        fprintf(out, ",\"%s\":%" PRId64, name, number);
    }
}

static void json_bytes(FILE *out, const char *name, struct str bytes)
{
    fprintf(out, ",\"%s\":\"", name);
    base64_write(out, bytes);
    fputc('"', out);
}

void policy_json_write_keys(const struct scram_keys *keys, bool with_keys,
                            FILE *out)
{
    size_t bytes = scram_key_bytes(keys->mechanism);

    json_number(out, "mechanism", keys->mechanism);
    json_number(out, "iterations", keys->iterations);
    json_bytes(out, "salt", scram_salt(keys));
    if (with_keys) {
        json_bytes(out, "stored_key", str_sub(keys->stored_key, bytes));
        json_bytes(out, "server_key", str_sub(keys->server_key, bytes));
    }
}

/* Leaves the object open. */
static void json_item(const struct policy_item *item, FILE *out)
{
    const struct auth_change *change = &item->change;

    fprintf(out, "{\"kind\":\"%s\",\"action\":\"%s\",\"part\":\"%s\"",
            item->action == POLICY_UNMANAGED ? "unmanaged" : "security",
            json_actions[item->action], policy_part(change->kind));
    switch (change->kind) {
    case AUTH_SET_MODE:
        json_text(out, "mode", str_of(auth_mode_name(change->mode)));
        break;
    case AUTH_ADD_SUPERUSER:
    case AUTH_REMOVE_SUPERUSER:
        json_text(out, "principal", change->name);
        break;
    case AUTH_ADD_ACL:
    case AUTH_REMOVE_ACL:
        fputc(',', out);
        auth_json_write_acl(out, &change->acl);
        break;
    case AUTH_SET_QUOTA:
        json_text(out, "user", change->quota.user);
        json_text(out, "client_id", change->quota.client_id);
        json_number(out, "produce", change->quota.produce);
        json_number(out, "consume", change->quota.consume);
        break;
    default:
        json_text(out, "user", change->name);
        json_text(out, "role", change->role);
        json_text(out, "password", item->reference);
    }
    if (item->action == POLICY_BLOCKED) {
        json_text(out, "needs", STR_LIT("--allow-delete"));
    }
    json_text(out, "file", change->origin.by.file);
    json_number(out, "line", change->origin.by.line);
}

void policy_json_write(const struct policy_plan *plan, FILE *out)
{
    for (size_t i = 0; i < plan->count; i++) {
        struct arena arena = {0};

        if (plan->items[i].action != POLICY_ADOPT) {
            json_item(&plan->items[i], out);
            json_text(out, "text", policy_text(&plan->items[i], &arena));
            fputs("}\n", out);
        }
        arena_reset(&arena);
    }
    for (const struct policy_warning *at = plan->warnings; at; at = at->next) {
        fputs("{\"kind\":\"warning\"", out);
        json_text(out, "principal", at->principal);
        json_text(out, "address", at->address);
        json_text(out, "client_id", at->client_id);
        json_text(out, "why", at->text);
        fputs("}\n", out);
    }
    if (!str_is_null(plan->error)) {
        fputs("{\"kind\":\"error\",\"part\":\"security\"", out);
        json_text(out, "why", plan->error);
        fputs("}\n", out);
    }
}

void policy_json_write_step(const struct policy_item *item, FILE *out)
{
    json_item(item, out);
    fputs(item->change.origin.is_declared ? ",\"declared\":true" : "", out);
    json_text(out, "seen", item->seen);
    for (size_t i = 0; item->keys != NULL && i < AUTH_MECHANISMS; i++) {
        fprintf(out, "%s{\"name\":\"%s\"", i == 0 ? ",\"keys\":[" : ",",
                scram_name(item->keys[i].mechanism));
        policy_json_write_keys(&item->keys[i], true, out);
        fputs(i + 1 == AUTH_MECHANISMS ? "}]" : "}", out);
    }
    fputc('}', out);
}

void policy_json_write_passwords(const struct auth_wanted *wanted, FILE *out)
{
    const char *comma = "";

    fputc('[', out);
    for (size_t i = 0; i < wanted->count; i++) {
        const struct wanted_item *item = &wanted->items[i];

        if (item->change.kind == AUTH_SET_PASSWORD) {
            fprintf(out, "%s{\"stored\":%s", comma,
                    item->is_stored ? "true" : "false");
            json_text(out, "password", item->reference);
            fputc('}', out);
            comma = ",";
        }
    }
    fputc(']', out);
}

/* --- reading --- */

/* Null: it is missing, or not a text. */
static struct str json_read(const struct jsontree *object, const char *name)
{
    const struct jsontree *member = jsontree_member(object, name);

    return member->kind == JSONTREE_TEXT ? member->text : STR_NULL;
}

void policy_json_read_passwords(const struct jsontree *passwords,
                                struct auth_wanted *wanted)
{
    const struct jsontree *at = passwords->first;

    for (size_t i = 0; i < wanted->count && at != NULL; i++) {
        struct wanted_item *item = &wanted->items[i];

        if (item->change.kind == AUTH_SET_PASSWORD) {
            item->is_stored = jsontree_member(at, "stored")->whole != 0;
            item->reference = json_read(at, "password");
            at = at->next;
        }
    }
}

/* Gives the number of bytes; 0: the member is wrong, or has more than room. */
static size_t json_read_bytes(const struct jsontree *object, const char *name,
                              uint8_t *into, size_t room)
{
    struct str text = json_read(object, name);
    struct arena arena = {0};
    struct str bytes = STR_NULL;

    if (text.len == 0 || !base64_read(text, &arena, &bytes) ||
        bytes.len > room) {
        bytes.len = 0;
    } else {
        memcpy(into, bytes.ptr, bytes.len);
    }
    arena_reset(&arena);
    return bytes.len;
}

bool policy_json_read_keys(const struct jsontree *object, bool with_keys,
                           struct scram_keys *out)
{
    int64_t mechanism = jsontree_number(object, "mechanism");
    int64_t iterations = jsontree_number(object, "iterations");
    size_t bytes;

    if ((mechanism != SCRAM_SHA_256 && mechanism != SCRAM_SHA_512) ||
        iterations < SCRAM_ITERATIONS_MIN ||
        iterations > SCRAM_ITERATIONS_MAX) {
        return false;
    }
    *out = (struct scram_keys){.mechanism = (enum scram_mechanism)mechanism,
                               .iterations = (int32_t)iterations};
    bytes = scram_key_bytes(out->mechanism);
    out->salt_bytes =
        (uint32_t)json_read_bytes(object, "salt", out->salt, sizeof(out->salt));
    return out->salt_bytes > 0 &&
           (!with_keys || (json_read_bytes(object, "stored_key",
                                           out->stored_key, bytes) == bytes &&
                           json_read_bytes(object, "server_key",
                                           out->server_key, bytes) == bytes));
}

static bool json_read_password(const struct jsontree *step, struct arena *arena,
                               struct policy_item *out)
{
    const struct jsontree *at = jsontree_member(step, "keys")->first;

    out->change.kind = AUTH_SET_PASSWORD;
    if (at == NULL) {
        return true;
    }
    out->keys = arena_array(arena, AUTH_MECHANISMS, sizeof(out->keys[0]));
    for (unsigned i = 0; i < AUTH_MECHANISMS; i++, at = at->next) {
        if (at == NULL || at->kind != JSONTREE_OBJECT ||
            !policy_json_read_keys(at, true, &out->keys[i]) ||
            out->keys[i].mechanism != i + 1) {
            return false;
        }
    }
    return true;
}

static void json_read_change(const struct jsontree *step,
                             struct auth_change *out)
{
    switch (out->kind) {
    case AUTH_SET_MODE:
        out->mode = auth_mode_of(json_read(step, "mode"));
        break;
    case AUTH_ADD_SUPERUSER:
    case AUTH_REMOVE_SUPERUSER:
        out->name = json_read(step, "principal");
        break;
    case AUTH_ADD_ACL:
    case AUTH_REMOVE_ACL:
        out->acl = auth_json_read_acl(step);
        break;
    case AUTH_SET_QUOTA:
        out->quota = (struct auth_quota){
            .user = json_read(step, "user"),
            .client_id = json_read(step, "client_id"),
            .produce = MAX(jsontree_number(step, "produce"), 0),
            .consume = MAX(jsontree_number(step, "consume"), 0)};
        break;
    default:
        out->name = json_read(step, "user");
        out->role = json_read(step, "role");
    }
    out->origin.by.file = json_read(step, "file");
    out->origin.by.line =
        (int32_t)MIN(MAX(jsontree_number(step, "line"), 0), INT32_MAX);
    out->origin.is_declared = jsontree_member(step, "declared")->whole != 0;
}

static enum err json_read_step(const struct jsontree *step, struct arena *arena,
                               struct policy_item *out, struct why *why)
{
    while (
        out->action <= POLICY_ADOPT &&
        !str_eq(json_read(step, "action"), str_of(json_actions[out->action]))) {
        out->action++;
    }
    for (size_t i = 0; i < ARRAY_COUNT(json_kinds); i++) {
        if (str_eq(json_read(step, "part"),
                   str_of(policy_part(json_kinds[i][0])))) {
            out->change.kind = json_kinds[i][out->action == POLICY_REMOVE];
        }
    }
    if (out->action > POLICY_ADOPT || out->change.kind == 0) {
        return why_set(why, ERR_INVALID, "its action or part is unknown");
    }
    json_read_change(step, &out->change);
    out->seen = json_read(step, "seen");
    if (auth_change_check(&out->change, why) != ERR_NONE) {
        return ERR_INVALID;
    }
    if (out->change.kind == AUTH_ADD_USER) {
        out->reference = json_read(step, "password");
    }
    return str_is_null(out->reference) || json_read_password(step, arena, out)
               ? ERR_NONE
               : why_set(why, ERR_INVALID, "its keys are malformed");
}

enum err policy_json_read_steps(const struct jsontree *steps,
                                struct arena *arena, struct policy_plan *out,
                                struct why *why)
{
    size_t count = 0;

    *out = (struct policy_plan){0};
    if (steps->kind != JSONTREE_ARRAY && steps->kind != JSONTREE_NULL) {
        return why_set(why, ERR_INVALID, "steps: expected an array");
    }
    for (const struct jsontree *at = steps->first; at != NULL; at = at->next) {
        if (at->kind != JSONTREE_OBJECT || at->first == NULL) {
            return why_set(why, ERR_INVALID, "steps[%zu]: expected a step",
                           count);
        }
        if (++count > POLICY_STEPS_MAX) {
            return why_set(why, ERR_INVALID, "steps: expected at most %d",
                           POLICY_STEPS_MAX);
        }
    }
    out->items = arena_array(arena, count, sizeof(out->items[0]));
    for (const struct jsontree *at = steps->first; at != NULL; at = at->next) {
        struct policy_item *item = &out->items[out->count];

        if (json_read_step(at, arena, item, why) != ERR_NONE) {
            return why_wrap(why, ERR_INVALID, "steps[%zu]", out->count);
        }
        out->counts[item->action]++;
        out->count++;
    }
    return ERR_NONE;
}
