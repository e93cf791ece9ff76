/* export_server_security.c - reads the ACLs and quotas of any Kafka cluster.
 *
 * The topics are of use without them, so a refusal is only noted. */
#include "tools/plan/export.h"

#include "metadata/model/auth_change_core.h"
#include "tools/client/acl_list.h"
#include "wire/describe_client_quotas.h"

struct server_security {
    struct export *export;
    struct auth *auth;
    struct export_note **end;
    struct arena_cleanup cleanup;
};

static void server_leave_out(struct server_security *s, struct str text)
{
    *s->end = ARENA_NEW(&s->export->arena, struct export_note);
    (*s->end)->text = text;
    s->end = &(*s->end)->next;
    s->export->left_out_count++;
}

static void server_store(struct server_security *s,
                         const struct auth_change *change)
{
    struct arena *arena = &s->export->arena;
    struct why why = {""};

    if (auth_apply(s->auth, change, NULL, &why) != ERR_NONE) {
        server_leave_out(s, arena_printf(arena, "%s: %s",
                                         auth_change_text(change, arena).ptr,
                                         why.text));
    }
}

static void server_note_refusal(struct server_security *s, const char *what,
                                int16_t code)
{
    enum err err = client_error(code);

    if (code != 0 && err != ERR_SECURITY_DISABLED) {
        server_leave_out(s, arena_printf(&s->export->arena,
                                         "all %s, which the broker does not "
                                         "describe: %s",
                                         what, err_text(err)));
    }
}

static enum err server_read_acls(struct server_security *s,
                                 struct client *client, struct why *why)
{
    struct acl_list acls;
    enum err err = acl_list_ask(client, &s->export->arena, &acls, why);

    server_note_refusal(s, "ACLs", acls.error_code);
    for (size_t i = 0; i < acls.count; i++) {
        server_store(s, &(struct auth_change){.kind = AUTH_ADD_ACL,
                                              .acl = acls.items[i]});
    }
    return err;
}

static void server_take_quota(
    struct server_security *s,
    const struct describe_client_quotas_response_entry_data *entry)
{
    struct auth_change change = {.kind = AUTH_SET_QUOTA};
    struct arena *arena = &s->export->arena;
    struct str entity = STR_LIT("");
    bool is_known = true;

    for (int32_t i = 0; i < entry->entity_count; i++) {
        struct str type = entry->entity[i].entity_type;
        struct str name = entry->entity[i].entity_name;

        is_known = is_known && !str_eq(name, STR_LIT("*"));
        name = str_is_null(name) ? STR_LIT("*") : name;
        entity = arena_printf(arena, "%s %.*s \"%.*s\"", entity.ptr,
                              STR_ARG(type), STR_ARG(name));
        if (str_eq(type, STR_LIT("user"))) {
            change.quota.user = name;
        } else if (str_eq(type, STR_LIT("client-id"))) {
            change.quota.client_id = name;
        } else {
            is_known = false;
        }
    }
    for (int32_t i = 0; i < entry->values_count; i++) {
        struct str key = entry->values[i].key;
        double value = entry->values[i].value;
        int64_t *rate =
            str_eq(key, STR_LIT("producer_byte_rate"))   ? &change.quota.produce
            : str_eq(key, STR_LIT("consumer_byte_rate")) ? &change.quota.consume
                                                         : NULL;

        if (is_known && rate != NULL && value >= 1 && value < 0x1p63) {
            *rate = (int64_t)value;
        } else {
            server_leave_out(s, arena_printf(arena,
                                             "the quota %.*s = %g of%s, which "
                                             "Tidemark does not enforce",
                                             STR_ARG(key), value, entity.ptr));
        }
    }
    if (change.quota.produce > 0 || change.quota.consume > 0) {
        server_store(s, &change);
    }
}

static enum err server_read_quotas(struct server_security *s,
                                   struct client *client, struct why *why)
{
    struct describe_client_quotas_request request = {0};
    struct describe_client_quotas_response response;
    struct exchange x = {.arena = &s->export->arena};
    enum err err = client_exchange(client, CLIENT_ANY, &x,
                                   API_DESCRIBE_CLIENT_QUOTAS, 1, why);

    err = err ? err
              : EXCHANGE_ASK(describe_client_quotas, &x, &request, &response,
                             why);
    if (err != ERR_NONE) {
        return err == ERR_UNSUPPORTED ? ERR_NONE : err;
    }
    server_note_refusal(s, "quotas", response.error_code);
    for (int32_t i = 0; i < response.entries_count; i++) {
        server_take_quota(s, &response.entries[i]);
    }
    return ERR_NONE;
}

static void server_free_auth(struct arena_cleanup *cleanup)
{
    auth_unref(container_of(cleanup, struct server_security, cleanup)->auth);
}

enum err export_read_server_security(struct export *export,
                                     struct client *client, struct why *why)
{
    struct server_security *s =
        ARENA_NEW(&export->arena, struct server_security);
    enum err err;

    *s = (struct server_security){.export = export,
                                  .auth = auth_new(),
                                  .end = &export->left_out,
                                  .cleanup.run = server_free_auth};
    arena_on_reset(&export->arena, &s->cleanup);
    export->auth = s->auth;
    err = server_read_acls(s, client, why);
    return err ? err : server_read_quotas(s, client, why);
}
