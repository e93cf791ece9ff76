/* ca_verb.c - the verb security.renew_ca, which replaces the automatic CA.
 *
 * The first call adds a new CA behind the one in use, so that clients can learn
 * to trust it. The call with "finish" drops the old one. */
#include "server/admin/security_verbs.h"

#include "io/net/tls_ca.h"
#include "metadata/model/feature_core.h"
#include "security/acl/seal.h"
#include "security/acl/security_change.h"

/* In the arena of the call. */
struct ca_renewal {
    struct admin_call *call;
    struct security_change change;
    struct auth_change replacement;
    bool finishes;
};

static enum err renewal_open_ca(struct security_change *change,
                                const struct auth *auth, struct tls_pair *out,
                                struct why *why)
{
    const struct image *image = controller_image(change->controller);

    if (feature_require(image->feature_level, STATE_SCHEMA_OF_AGREEMENTS, why,
                        "a new CA needs")) {
        return ERR_UNSUPPORTED_VERSION;
    }
    if (str_is_null(auth->ca_certificate)) {
        return why_set(
            why, ERR_NOT_FOUND,
            "the cluster has no CA, because no listener has tls = \"auto\"");
    }
    out->certificate = auth->ca_certificate;
    return seal_open_ca(&image->seal, auth, &change->arena, &out->key, why);
}

static enum err renewal_prepare(struct security_change *change,
                                const struct auth *auth, struct why *why)
{
    struct ca_renewal *renewal =
        container_of(change, struct ca_renewal, change);
    struct controller *controller = change->controller;
    struct tls_pair ca = {0};
    enum err err = renewal_open_ca(change, auth, &ca, why);

    if (err) {
        return err;
    }
    if (renewal->finishes && !tls_ca_has_next(ca.certificate)) {
        return why_set(
            why, ERR_NOT_FOUND,
            "no new CA is waiting: run `tidemark cluster renew-ca` first");
    }
    if (renewal->finishes) {
        ca = tls_ca_next(ca);
    } else if (!tls_ca_has_next(ca.certificate)) {
        /* A waiting CA stays, because clients may have it already. */
        err =
            tls_ca_add_next(controller_state(controller)->cluster_id,
                            env_wall_ms(loop_env(controller_loop(controller))),
                            &change->arena, &ca, why);
    }
    renewal->replacement.certificate =
        arena_str(&change->arena, ca.certificate);
    renewal->replacement.secret = ca.key;
    return err;
}

static void renewal_done(struct security_change *change)
{
    struct admin_call *call =
        container_of(change, struct ca_renewal, change)->call;
    struct str path =
        arena_printf(&call->arena, "%s/ca.crt", call->options->data_folder);

    security_change_end(change);
    if (change->err != ERR_NONE) {
        admin_fail(call, "%s", change->why.text);
        return;
    }
    ADMIN_ROW(call, JSON_TEXT("ca", disk_full_path(path.ptr, &call->arena)));
    admin_done(call);
}

void security_renew_ca(struct admin_call *call)
{
    struct ca_renewal *renewal = ARENA_NEW(&call->arena, struct ca_renewal);

    *renewal = (struct ca_renewal){
        .call = call,
        .change = {.controller = call->options->controller,
                   .changes = &renewal->replacement,
                   .changes_count = 1,
                   .prepare = renewal_prepare,
                   .done = renewal_done},
        .replacement = {.kind = AUTH_REPLACE_CA,
                        .origin.by = admin_author(call)},
        .finishes = jsontree_member(call->request, "finish")->whole != 0};
    security_change_start(&renewal->change);
}
