/* store_verbs.c - the verbs live.store and verify.objects. */
#include "server/admin/store_verbs.h"

#include "cluster/tier/tier_verify.h"
#include "server/health/problems_store.h"

void live_store(struct admin_call *call)
{
    const struct admin_options *options = call->options;
    struct tier_status status = tier_status(options->tier);

    ADMIN_ROW(
        call, JSON_WORD("address", status.address),
        JSON_WORD("standing", tier_standing_name(status.standing)),
        JSON_WORD("code", status.failure == NULL ? NULL : status.failure->code),
        JSON_NUMBER("waiting_bytes", problems_store_backlog(options->controller,
                                                            options->replicas)
                                         .led_bytes));
    admin_done(call);
}

/* In the arena of the call. */
struct objects_call {
    struct admin_call *call;
    struct tier_verify verify;
};

static void objects_write(struct tier_verify *verify,
                          const struct tier_damage *damage)
{
    struct admin_call *call =
        container_of(verify, struct objects_call, verify)->call;
    const struct admin_options *options = call->options;

    ADMIN_ROW(call, JSON_NUMBER("last_offset", damage->object->end_offset - 1),
              JSON_BOOL("lost", problems_is_only_copy(
                                    controller_state(options->controller),
                                    options->replicas, options->repair,
                                    damage->object)),
              JSON_WORD("text", damage->failure.why.text));
}

static void objects_end(struct tier_verify *verify, const char *failure)
{
    struct admin_call *call =
        container_of(verify, struct objects_call, verify)->call;

    if (failure != NULL) {
        admin_fail(call, "could not read the store: %s", failure);
        return;
    }
    ADMIN_ROW(call, JSON_NUMBER_OR_NULL("next", verify->offset));
    admin_done(call);
}

void verify_objects(struct admin_call *call)
{
    struct objects_call *own = ARENA_NEW(&call->arena, struct objects_call);
    struct why why;
    struct members members = admin_members(call, &why);
    struct str name = members_text(&members, "topic");
    int64_t index = members_number(&members, "partition", 0, INT32_MAX);
    const struct topic *topic = NULL;

    own->call = call;
    own->verify = (struct tier_verify){
        .offset = members_number(&members, "from", 0, INT64_MAX),
        .only_damaged = members_bool(&members, "only_damaged"),
        .each = objects_write,
        .done = objects_end};
    if (members.err) {
        admin_fail(call, "%s", why.text);
        return;
    }
    topic =
        topics_find(&controller_state(call->options->controller)->topics, name);
    tier_verify(call->options->tier,
                topic == NULL || topic_is_view(topic) ||
                        index >= topic->partitions_count
                    ? NULL
                    : topic->partitions[index].tier,
                &own->verify);
}
