/* security_verbs.c - the verbs behind `tidemark user`, `acl` and `quota`.
 *
 * One verb makes all changes. It gets salted keys, never a password. */
#include "server/admin/security_verbs.h"

#include "server/admin/admin.h"
#include "metadata/model/auth_json.h"
#include "io/loop/file.h"
#include "security/acl/security_change.h"
#include "config/settings/settings.h"
#include "config/settings/container.h"

/* In the arena of the call. */
struct security_request {
    struct admin_call *call;
    struct security_change change;
};

static void security_changed(struct security_change *change)
{
    struct admin_call *call =
        container_of(change, struct security_request, change)->call;

    security_change_end(change);
    if (change->err != ERR_NONE) {
        admin_fail(call, "%s", change->why.text);
        return;
    }
    ADMIN_ROW(call, JSON_NUMBER("changed", change->changed_count));
    admin_done(call);
}

static enum err security_read_changes(struct admin_call *call,
                                      struct security_change *out)
{
    struct loop *loop = controller_loop(call->options->controller);
    struct members members = admin_members(call, &out->why);
    const struct jsontree *list =
        members_kind(&members, "changes", JSONTREE_ARRAY, "an array");
    struct auth_change *changes =
        arena_array(&call->arena, members_count(list), sizeof(*changes));
    struct author by = admin_author(call);
    int64_t keep_ms = members_find(&members, "keep_old_ms") == NULL
                          ? 0
                          : members_number(&members, "keep_old_ms", 0,
                                           SECURITY_KEEP_OLD_MS_MAX);
    enum err err = members.err;

    out->changes = changes;
    for (const struct jsontree *at = err ? NULL : list->first;
         at != NULL && !err; at = at->next) {
        struct auth_change *change = &changes[out->changes_count++];

        err = auth_json_read_change(at, &call->arena, change, &out->why);
        change->origin.by = by;
        /* The caller's clock may differ from ours. */
        if (change->password.old_end_ms != 0) {
            change->password.old_end_ms = env_wall_ms(loop_env(loop)) + keep_ms;
        }
    }
    return err;
}

static void security_verb_change(struct admin_call *call)
{
    struct security_request *request =
        ARENA_NEW(&call->arena, struct security_request);

    request->call = call;
    request->change.controller = call->options->controller;
    request->change.done = security_changed;
    if (security_read_changes(call, &request->change) != ERR_NONE) {
        admin_fail(call, "%s", request->change.why.text);
    } else {
        security_change_start(&request->change);
    }
}

/* The address that a broker has registered for the listener. */
static const struct broker_listener *
security_find_address(const struct broker *broker, struct str name)
{
    for (int32_t i = 0; broker != NULL && i < broker->listeners_count; i++) {
        if (str_eq(broker->listeners[i].name, name)) {
            return &broker->listeners[i];
        }
    }
    return NULL;
}

static void security_write_others(struct json *row,
                                  const struct brokers *brokers,
                                  const struct broker_listener *own)
{
    struct json others = jsonwrite_array(row, "others");

    for (int32_t i = 0; i < brokers->count; i++) {
        const struct broker_listener *address =
            security_find_address(&brokers->items[i], own->name);

        if (address != NULL && address != own) {
            JSON_ADD(&others,
                     JSON_OBJECT(NULL, JSON_TEXT("host", address->host),
                                 JSON_NUMBER("port", address->port)));
        }
    }
    jsonwrite_end(&others);
}

static void security_write_listener(struct admin_call *call,
                                    const struct settings_listener *listener)
{
    const struct controller *controller = call->options->controller;
    const struct brokers *brokers = controller_state(controller)->brokers;
    const struct broker_listener *address = security_find_address(
        brokers_find(brokers, controller_node_id(controller)),
        str_of(listener->name));
    const struct tls_config *tls = listener->tls;
    const char *ca =
        arena_printf(&call->arena, "%s/ca.crt", call->options->data_folder).ptr;
    struct json row;
    struct json mechanisms;

    if (listener->is_http || address == NULL) {
        return;
    }
    row = JSON_BEGIN(
        call->out, JSON_TEXT("listener", address->name),
        JSON_WORD("protocol", settings_listener_protocol(listener)),
        JSON_TEXT("host", address->host),
        JSON_NUMBER_OR_NULL("port", address->port),
        JSON_WORD("bind_host", listener->bind_host),
        JSON_NUMBER("bind_port", listener->bind_port),
        JSON_IF(settings_listener_is_private(call->options->settings, listener),
                JSON_BOOL("is_private", true)),
        JSON_IF(container_is_image(), JSON_BOOL("in_container", true)),
        JSON_TEXT("ca", tls != NULL && tls->cert == NULL
                            ? disk_full_path(ca, &call->arena)
                            : STR_NULL),
        JSON_TEXT("cert", tls != NULL && tls->cert != NULL
                              ? disk_full_path(tls->cert, &call->arena)
                              : STR_NULL),
        JSON_BOOL("needs_certificate", tls != NULL && tls->client_ca != NULL));
    mechanisms = jsonwrite_array(&row, "mechanisms");
    for (int i = 0; i < MECHANISM_COUNT; i++) {
        if ((listener->mechanisms & MECHANISM_BIT(i)) != 0) {
            JSON_ADD(&mechanisms,
                     JSON_WORD(NULL, mechanism_name((enum mechanism)i)));
        }
    }
    jsonwrite_end(&mechanisms);
    security_write_others(&row, brokers, address);
    admin_end_row(call, &row);
}

static void security_verb_listeners(struct admin_call *call)
{
    const struct settings *settings = call->options->settings;

    for (size_t i = 0; i < settings->listener_count; i++) {
        const struct settings_listener *listener = &settings->listeners[i];

        if (listener->console != CONSOLE_OFF &&
            str_eq(admin_text(call, "with"), STR_LIT("consoles"))) {
            ADMIN_ROW(call, JSON_WORD("console", listener->name));
        }
        security_write_listener(call, listener);
    }
    admin_done(call);
}

static void security_verb_seal(struct admin_call *call)
{
    const struct controller *controller = call->options->controller;
    const struct image *image = controller_image(controller);

    ADMIN_ROW(call, JSON_NUMBER("id", controller_node_id(controller)),
              JSON_BOOL("is_lost", image->seal.id != image->auth->seal_id));
    admin_done(call);
}

const struct admin_verb admin_security_verbs[] = {
    {"security.change",
     "Applies \"changes\" of users, ACLs and quotas, all or none. With "
     "\"keep_old_ms\", a replaced password stays valid for so long.",
     security_verb_change, ADMIN_HERE, ADMIN_ALTER_CLUSTER},
    {"security.listeners",
     "Lists this broker's listeners for Kafka clients, with their TLS and "
     "login; \"with\":\"consoles\" adds the names of its consoles.",
     security_verb_listeners, ADMIN_HERE,
     ADMIN_DESCRIBE_CLUSTER | ADMIN_CONSOLE_READS},
    {"security.renew_ca",
     "Adds a new CA to ca.crt. With \"finish\", the brokers use it and drop "
     "the old one.",
     security_renew_ca, ADMIN_HERE, ADMIN_ALTER_CLUSTER},
    {"security.seal", "Tells for each broker whether it has lost seal.key.",
     security_verb_seal, ADMIN_REACHABLE, ADMIN_ALTER_CLUSTER},
    {"user.list",
     "Lists the users and superusers. With \"name\": only that user, with its "
     "salts.",
     security_list_users, ADMIN_HERE,
     ADMIN_DESCRIBE_CLUSTER | ADMIN_CONSOLE_READS},
    {"acl.list", "Lists the ACLs; with \"principal\", only its own.",
     security_list_acls, ADMIN_HERE,
     ADMIN_DESCRIBE_CLUSTER | ADMIN_CONSOLE_READS},
    {"acl.check",
     "Decides whether \"principal\" with \"roles\" from \"host\" may do "
     "\"operation\" on \"resource_type\" \"resource\".",
     security_check_acl, ADMIN_HERE,
     ADMIN_DESCRIBE_CLUSTER | ADMIN_CONSOLE_READS},
    {"quota.list", "Lists the quotas.", security_list_quotas, ADMIN_HERE,
     ADMIN_PER_ITEM | ADMIN_CONSOLE_READS},
    {0},
};
