/* policy_json.c - see policy_json.h. */
#include "config/plan/policy_json.h"

#include "metadata/model/auth_json.h"
#include "base/base64.h"
#include "config/plan/policy_text.h"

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

void policy_json_write_keys(const struct scram_keys *keys, bool with_keys,
                            struct json *object)
{
    size_t bytes = scram_key_bytes(keys->mechanism);

    JSON_ADD(
        object,
        JSON_IF(keys->mechanism > 0, JSON_NUMBER("mechanism", keys->mechanism)),
        JSON_IF(keys->iterations > 0,
                JSON_NUMBER("iterations", keys->iterations)),
        JSON_BASE64("salt", scram_salt(keys)));
    if (with_keys) {
        JSON_ADD(object,
                 JSON_BASE64("stored_key", str_sub(keys->stored_key, bytes)),
                 JSON_BASE64("server_key", str_sub(keys->server_key, bytes)));
    }
}

static void json_item(const struct policy_item *item, struct json *object)
{
    const struct auth_change *change = &item->change;
    const struct auth_quota *quota = &change->quota;
    const struct author *by = &change->origin.by;

    JSON_ADD(object,
             JSON_WORD("kind", item->action == POLICY_UNMANAGED ? "unmanaged"
                                                                : "security"),
             JSON_WORD("action", json_actions[item->action]),
             JSON_WORD("part", policy_part(change->kind)));
    switch (change->kind) {
    case AUTH_SET_MODE:
        JSON_ADD(object, JSON_OPTIONAL(
                             JSON_WORD("mode", auth_mode_name(change->mode))));
        break;
    case AUTH_ADD_SUPERUSER:
    case AUTH_REMOVE_SUPERUSER:
        JSON_ADD(object, JSON_OPTIONAL(JSON_TEXT("principal", change->name)));
        break;
    case AUTH_ADD_ACL:
    case AUTH_REMOVE_ACL:
        auth_json_write_acl(object, &change->acl);
        break;
    case AUTH_SET_QUOTA:
        JSON_ADD(
            object, JSON_OPTIONAL(JSON_TEXT("user", quota->user)),
            JSON_OPTIONAL(JSON_TEXT("client_id", quota->client_id)),
            JSON_IF(quota->produce > 0, JSON_NUMBER("produce", quota->produce)),
            JSON_IF(quota->consume > 0,
                    JSON_NUMBER("consume", quota->consume)));
        break;
    default:
        JSON_ADD(object, JSON_OPTIONAL(JSON_TEXT("user", change->name)),
                 JSON_OPTIONAL(JSON_TEXT("role", change->role)),
                 JSON_OPTIONAL(JSON_TEXT("password", item->reference)));
    }
    JSON_ADD(object,
             JSON_IF(item->action == POLICY_BLOCKED,
                     JSON_WORD("needs", "--allow-delete")),
             JSON_OPTIONAL(JSON_TEXT("file", by->file)),
             JSON_IF(by->line > 0, JSON_NUMBER("line", by->line)));
}

void policy_json_write(const struct policy_plan *plan, FILE *out)
{
    for (size_t i = 0; i < plan->count; i++) {
        struct arena arena = {0};

        if (plan->items[i].action != POLICY_ADOPT) {
            struct json row = JSON_BEGIN(out, JSON_NONE);

            json_item(&plan->items[i], &row);
            JSON_ADD(&row, JSON_OPTIONAL(JSON_TEXT(
                               "text", policy_text(&plan->items[i], &arena))));
            jsonwrite_end_row(&row);
        }
        arena_reset(&arena);
    }
    for (const struct policy_warning *at = plan->warnings; at; at = at->next) {
        JSON_ROW(out, JSON_WORD("kind", "warning"),
                 JSON_OPTIONAL(JSON_TEXT("principal", at->principal)),
                 JSON_OPTIONAL(JSON_TEXT("address", at->address)),
                 JSON_OPTIONAL(JSON_TEXT("client_id", at->client_id)),
                 JSON_OPTIONAL(JSON_TEXT("why", at->text)),
                 JSON_IF(at->reveals, JSON_BOOL("reveals", true)));
    }
    if (!str_is_null(plan->error)) {
        JSON_ROW(out, JSON_WORD("kind", "error"), JSON_WORD("part", "security"),
                 JSON_TEXT("why", plan->error));
    }
}

void policy_json_write_step(const struct policy_item *item, struct json *steps)
{
    struct json step = jsonwrite_object(steps, NULL);

    json_item(item, &step);
    JSON_ADD(
        &step,
        JSON_IF(item->change.origin.is_declared, JSON_BOOL("declared", true)),
        JSON_OPTIONAL(JSON_TEXT("seen", item->seen)));
    if (item->keys != NULL) {
        struct json list = jsonwrite_array(&step, "keys");

        for (size_t i = 0; i < AUTH_MECHANISMS; i++) {
            struct json keys = jsonwrite_object(&list, NULL);

            JSON_ADD(&keys,
                     JSON_WORD("name", scram_name(item->keys[i].mechanism)));
            policy_json_write_keys(&item->keys[i], true, &keys);
            jsonwrite_end(&keys);
        }
        jsonwrite_end(&list);
    }
    jsonwrite_end(&step);
}

void policy_json_write_passwords(const struct auth_wanted *wanted,
                                 struct json *request)
{
    struct json list = jsonwrite_array(request, "passwords");

    for (size_t i = 0; i < wanted->count; i++) {
        const struct wanted_item *item = &wanted->items[i];

        if (item->change.kind == AUTH_SET_PASSWORD) {
            JSON_ADD(&list,
                     JSON_OBJECT(NULL, JSON_BOOL("stored", item->is_stored),
                                 JSON_OPTIONAL(
                                     JSON_TEXT("password", item->reference))));
        }
    }
    jsonwrite_end(&list);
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
