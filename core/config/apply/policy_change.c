/* policy_change.c - see policy_change.h. */
#include "config/apply/policy_change.h"

#include "base/trace.h"
#include "config/plan/policy_text.h"
#include "plugin/lua/value.h"

enum {
    CHANGE_BATCH_BYTES = CONTROLLER_COMMAND_BYTES / 2,
    CHANGE_FIXED_BYTES = 128, /* of one change in a command, at most */
    CHANGE_KEYS_BYTES = 2048, /* the same for a password */
    CHANGE_LOG_LINES_MAX = 100,
};

static size_t change_bytes(const struct policy_change *own,
                           const struct policy_item *item)
{
    const struct auth_change *change = &item->change;
    size_t bytes = CHANGE_FIXED_BYTES + change->name.len + change->role.len +
                   change->acl.name.len + change->acl.principal.len +
                   change->acl.host.len + change->quota.user.len +
                   change->quota.client_id.len + change->origin.by.file.len +
                   own->by.principal.len + own->by.address.len;

    return item->keys == NULL ? bytes : 2 * bytes + CHANGE_KEYS_BYTES;
}

static bool change_has_value(const struct auth_change *change)
{
    return change->kind == AUTH_SET_MODE || change->kind == AUTH_SET_PASSWORD ||
           change->kind == AUTH_SET_QUOTA || change->kind == AUTH_REMOVE_USER;
}

/* Writes one change for each mechanism. */
static void change_add_keys(const struct policy_item *item,
                            struct auth_change *out, struct arena *arena)
{
    for (size_t i = 0; i < AUTH_MECHANISMS; i++) {
        const struct scram_keys *keys = &item->keys[i];

        if (i > 0) {
            out[i] = out[0];
            out[i].condition = AUTH_ALWAYS;
        }
        out[i].password.mechanism = (enum auth_mechanism)keys->mechanism;
        out[i].password.iterations = keys->iterations;
        out[i].password.salt = scram_salt(keys);
        out[i].secret = scram_secret(keys, arena);
    }
}

/* The conditions catch a change that another broker proposes at the same time.
 * stored: of the item now. Gives the number of changes. */
static int32_t change_add(struct policy_change *own,
                          const struct policy_item *item,
                          const struct auth_origin *stored,
                          struct auth_change *out)
{
    /* A moved line does not make the caller the author of the right. */
    const struct author *by =
        item->action == POLICY_ADOPT && stored->is_declared ? &stored->by
                                                            : &own->by;
    struct arena *arena = &own->batch.arena;

    *out = item->change;
    out->origin.by.principal =
        by == &own->by ? by->principal : arena_str(arena, by->principal);
    out->origin.by.address =
        by == &own->by ? by->address : arena_str(arena, by->address);
    if (item->action == POLICY_ADOPT ||
        (change_has_value(out) && item->action != POLICY_REMOVE)) {
        out->condition = stored == NULL ? AUTH_MUST_BE_NEW : AUTH_MUST_EXIST;
    }
    if (out->kind != AUTH_SET_PASSWORD) {
        return 1;
    }
    change_add_keys(item, out, arena);
    return AUTH_MECHANISMS;
}

static enum err change_prepare(struct security_change *batch,
                               const struct auth *auth, struct why *why)
{
    struct policy_change *own =
        container_of(batch, struct policy_change, batch);
    size_t room = 0;
    struct auth_change *changes;

    for (size_t i = own->done_count; i < own->batch_end; i++) {
        room += own->items[i].keys == NULL ? 1 : AUTH_MECHANISMS;
    }
    changes = arena_array(&batch->arena, room, sizeof(*changes));
    batch->changes = changes;
    for (size_t i = own->done_count; i < own->batch_end; i++) {
        const struct policy_item *item = &own->items[i];
        const struct auth_origin *stored;
        struct str now =
            policy_value(auth, &item->change, &batch->arena, &stored);
        bool is_as_seen = str_eq(now, item->seen);

        if ((item->action == POLICY_ADOPT && (!is_as_seen || stored == NULL)) ||
            (item->action == POLICY_REMOVE && stored == NULL)) {
            continue;
        }
        if (!is_as_seen && change_has_value(&item->change)) {
            own->is_outdated = true;
            return why_set(why, ERR_INVALID_REQUEST,
                           "%s has changed since the plan; run `tidemark "
                           "apply` again",
                           policy_subject(item, &batch->arena).ptr);
        }
        batch->changes_count +=
            change_add(own, item, stored, &changes[batch->changes_count]);
    }
    return ERR_NONE;
}

static void change_log_item(const struct policy_change *own,
                            const struct policy_item *item, struct arena *arena)
{
    const struct author *place = &item->change.origin.by;
    struct str by = own->by.principal;

    by = str_is_null(by) ? STR_LIT("this broker") : by;
    if (!str_is_null(own->by.address)) {
        by = arena_printf(arena, "%.*s on %.*s", STR_ARG(by),
                          STR_ARG(own->by.address));
    }
    if (place->line > 0) {
        by = arena_printf(arena, "%.*s, %.*s:%d", STR_ARG(by),
                          STR_ARG(place->file), (int)place->line);
    }
    trace(TRACE_INFO, "applied: %c %s: %s (by %s)", policy_mark(item),
          policy_subject(item, arena).ptr, policy_text(item, arena).ptr,
          value_escape(arena, by).ptr);
}

static void change_log(struct policy_change *own)
{
    size_t omitted = 0;

    for (size_t i = own->done_count; i < own->batch_end; i++) {
        const struct policy_item *item = &own->items[i];

        if (item->action == POLICY_ADOPT) {
            continue;
        }
        if (own->logged++ < CHANGE_LOG_LINES_MAX ||
            item->change.kind == AUTH_SET_MODE) {
            change_log_item(own, item, &own->batch.arena);
        } else {
            omitted++;
        }
    }
    if (omitted > 0) {
        trace(TRACE_INFO, "applied: %zu more changes of security", omitted);
    }
}

static void change_done(struct security_change *batch)
{
    struct policy_change *own =
        container_of(batch, struct policy_change, batch);

    own->err = batch->err;
    own->why = batch->why;
    own->is_outdated |= own->err == ERR_DUPLICATE_RESOURCE ||
                        own->err == ERR_RESOURCE_NOT_FOUND;
    if (own->err == ERR_NONE) {
        change_log(own);
        own->done_count = own->batch_end;
    }
    security_change_end(batch);
    if (own->err == ERR_NONE && own->done_count < own->count) {
        policy_change_start(own);
    } else {
        own->done(own);
    }
}

void policy_change_start(struct policy_change *change)
{
    size_t bytes = 0;

    while (change->batch_end < change->count && bytes < CHANGE_BATCH_BYTES) {
        bytes += change_bytes(change, &change->items[change->batch_end++]);
    }
    change->batch = (struct security_change){.controller = change->controller,
                                             .prepare = change_prepare,
                                             .done = change_done};
    security_change_start(&change->batch);
}
