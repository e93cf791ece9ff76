/* claim_verb.c - tier.claim: follows a claim of cluster/tier/tier_claim.h.
 *
 * A row of progress goes out each second, so a long check does not time out. */
#include "server/admin/claim_verb.h"

#include "cluster/tier/tier_claim.h"
#include "security/audit/change_audit.h"

enum { CLAIM_TICK_MS = 20, CLAIM_TICKS_A_ROW = 50 };

struct claiming {
    struct admin_call *call;
    const struct tier_claim *claim;
    struct env *env;
    struct env_timer timer;
    bool is_preview;
    int64_t ticks;
};

static void claiming_audit(struct admin_call *call,
                           const struct tier_claim *claim)
{
    struct controller *controller = call->options->controller;
    struct author by = admin_author(call);

    if (controller_state(controller)->auth->mode > AUTH_MODE_OFF) {
        change_audit_record(controller_audit(controller), &by, call->verb->name,
                            ACL_ALTER, ACL_CLUSTER, STR_LIT(ACL_CLUSTER_NAME),
                            arena_printf(&call->arena,
                                         "claim the store, whose owner was %s",
                                         claim->found));
    }
}

static void claiming_answer(struct admin_call *call,
                            const struct tier_claim *claim)
{
    static const char *const actions[] = {[TIER_CLAIM_NONE] = "none",
                                          [TIER_CLAIM_TAKE] = "take",
                                          [TIER_CLAIM_MEND] = "mend",
                                          [TIER_CLAIM_NEW] = "new"};
    int64_t faults = MIN(claim->missing_count + claim->unread_count,
                         (int64_t)TIER_CLAIM_FAULTS_MAX);

    for (int64_t i = 0; i < faults; i++) {
        ADMIN_ROW(call, JSON_WORD("kind", "object"),
                  JSON_WORD("text", claim->faults[i].text));
    }
    ADMIN_ROW(call, JSON_WORD("kind", "store"),
              JSON_WORD("address", tier_status(call->options->tier).address),
              JSON_WORD("action", actions[claim->kind]),
              JSON_WORD("owner", claim->found),
              JSON_NUMBER("objects", claim->objects_count),
              JSON_NUMBER("missing_objects", claim->missing_count),
              JSON_NUMBER("unread_objects", claim->unread_count),
              JSON_NUMBER("later_objects", claim->later_count),
              JSON_NUMBER("later_bytes", claim->later_bytes),
              JSON_IF(claim->copy_fault.text[0] != '\0',
                      JSON_WORD("metadata_problem", claim->copy_fault.text)));
}

static void claiming_end(struct claiming *job)
{
    const struct tier_claim *claim = job->claim;
    struct admin_call *call = job->call;
    bool has_succeeded = claim->has_ended && !claim->err;
    struct why why = {"the broker is stopping: run the command again"};

    if (claim->has_changed) {
        claiming_audit(call, claim);
    }
    if (has_succeeded) {
        claiming_answer(call, claim);
    } else if (claim->has_ended) {
        why = claim->why;
    }
    tier_claim_leave(call->options->tier);
    if (has_succeeded) {
        admin_done(call);
    } else {
        admin_fail(call, "%s", why.text);
    }
}

/* A change goes on without its caller, so that the audit log gets it. */
static void claiming_tick(struct env_timer *timer)
{
    struct claiming *job = container_of(timer, struct claiming, timer);
    struct admin_call *call = job->call;
    bool is_closing = call->options->net == NULL;

    if (job->claim->has_ended || is_closing ||
        (call->is_gone && job->is_preview)) {
        claiming_end(job);
        return;
    }
    if (++job->ticks % CLAIM_TICKS_A_ROW == 0) {
        ADMIN_ROW(call, JSON_WORD("kind", "progress"),
                  JSON_NUMBER("checked", job->claim->checked_count),
                  JSON_NUMBER("objects", job->claim->objects_count));
        (void)admin_send_rows(call);
    }
    env_timer_set(job->env, timer, CLAIM_TICK_MS);
}

static void claiming_begin(struct admin_call *call)
{
    struct claiming *job = ARENA_NEW(&call->arena, struct claiming);
    struct str found = admin_text(call, "owner");
    struct why why;

    if (tier_claim_begin(call->options->tier, found, &job->claim, &why)) {
        admin_fail(call, "%s", why.text);
        return;
    }
    job->call = call;
    job->env = loop_env(controller_loop(call->options->controller));
    job->is_preview = found.len == 0;
    job->timer.fire = claiming_tick;
    env_timer_set(job->env, &job->timer, CLAIM_TICK_MS);
}

const struct admin_verb admin_claim_verbs[] = {
    {"tier.claim",
     "Checks the store and its objects. With the \"owner\" of that answer, it "
     "makes this cluster the store's owner.",
     claiming_begin, ADMIN_UNRELAYED, ADMIN_ALTER_CLUSTER},
    {0},
};
