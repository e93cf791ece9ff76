/* sift_serializers.c - runs a topic's serializers over a produced batch, counts
 * their verdicts, and turns them into homes or into a refusal. */
#include "plugin/route/sift.h"

#include "plugin/attach/policy.h"
#include "base/trace.h"
#include "metadata/model/pipeline_core.h"
#include "plugin/host/chain.h"

/* The serializers that take part, in their order. */
struct sift_chain {
    struct runner *runners[LINEUP_SERIALIZERS_MAX];
    struct runner_call calls[LINEUP_SERIALIZERS_MAX];
    struct chain_member members[LINEUP_SERIALIZERS_MAX];
    int32_t count;
    struct chain_input input;
    struct chain_result result;
};

/* A pipeline may write masked data, so the log gets no reason about its output.
 */
static bool sift_is_by_pipeline(const struct sift *sift)
{
    return attachment_matches(STR_LIT("User:" PIPELINE_ID_PREFIX "*"),
                              sift->asker->context.principal);
}

static void sift_note_absence(struct sift *sift, struct sift_chain *chain,
                              int32_t at, const struct why *why)
{
    if (chain->members[at].plugin == NULL) {
        chain->members[at].absence = arena_printf(
            &sift->arena, "serializer %s is not running: %s",
            runner_attachment(chain->runners[at])->plugin.ptr, why->text);
    }
}

/* Adds the serializer to the chain if it has a hook that `flags` name. */
static void sift_enter(struct sift *sift, struct sift_chain *chain,
                       struct runner *runner, int32_t flags)
{
    const struct attachment *attachment = runner_attachment(runner);
    struct chain_member *member = &chain->members[chain->count];
    struct runner_call *call = &chain->calls[chain->count];
    struct why why;

    flags &= attachment->flags;
    if (flags == 0 ||
        (sift->is_retry && attachment->mode == ATTACHMENT_SHADOW) ||
        runner_skips(runner, sift->job->now_ms,
                     sift->records.payload_header.record_count)) {
        return;
    }
    chain->runners[chain->count++] = runner;
    *call = (struct runner_call){.now_ms = sift->job->now_ms,
                                 .thread = env_compute_thread(),
                                 .partition = sift->asker->partition,
                                 .context = &sift->asker->context};
    *member = policy_member(attachment, false);
    member->plugin = runner_enter(runner, call, &why);
    if ((flags & ATTACHMENT_RUNS_ON_PRODUCE) != 0) {
        member->hooks |= PLUGIN_BIT(PLUGIN_ON_PRODUCE);
    }
    if ((flags & ATTACHMENT_HAS_CODEC) != 0) {
        member->hooks |= PLUGIN_BIT(PLUGIN_ENCODE);
    }
    sift_note_absence(sift, chain, chain->count - 1, &why);
}

static void sift_count(struct runner *runner, const struct chain_tally *tally)
{
    runner_add(runner, RUNNER_BATCHES, 1);
    runner_add(runner, RUNNER_RECORDS, tally->records);
    runner_add(runner, RUNNER_CHANGED, tally->changed);
    runner_add(runner, RUNNER_MARKED, tally->fates[CHAIN_MARKED]);
    runner_add(runner, RUNNER_DROPPED, tally->fates[CHAIN_DROP]);
    runner_add(runner, RUNNER_REJECTED, tally->fates[CHAIN_REJECT]);
    runner_add(runner, RUNNER_DEAD_LETTERS, tally->fates[CHAIN_DEAD_LETTER]);
}

static void sift_leave(struct sift *sift, struct sift_chain *chain, int32_t at)
{
    const struct chain_member *member = &chain->members[at];
    const struct chain_tally *tally = &member->tally;
    struct runner_call *call = &chain->calls[at];

    call->records = tally->records;
    call->cpu_ns = tally->cpu_ns;
    call->failures = tally->failures;
    call->reasons = tally->reasons;
    call->timed_out = tally->overruns.count > 0;
    /* The records of a retry have passed once, so their size is no excuse. */
    call->ran_away =
        sift->is_retry ? call->timed_out : tally->overruns.runaways > 0;
    call->message = tally->reasons != NULL && sift_is_by_pipeline(sift)
                        ? "see `tidemark plugin errors`"
                        : tally->failure.ptr;
    runner_leave(chain->runners[at], call);
    if (!sift->is_retry && !sift->asker->is_dry) {
        sift_count(chain->runners[at], tally);
    }
    if (!member->is_shadow) {
        sift->timed_out |= call->timed_out;
        sift->memo.is_changed |=
            (member->hooks & PLUGIN_BIT(PLUGIN_ON_PRODUCE)) != 0 &&
            (tally->changed > 0 || tally->fates[CHAIN_MARKED] > 0);
    }
}

enum err sift_reject(struct sift *sift, int32_t index, struct runner *runner,
                     const struct chain_verdict *verdict)
{
    struct why text;

    why_set(&text, ERR_NONE, "%s %s %.64s: %s",
            verdict->is_failure ? "error in" : "rejected by",
            verdict->hook == PLUGIN_PARTITION ? "partitioner" : "serializer",
            runner_attachment(runner)->plugin.ptr, verdict->reason.ptr);
    refusal_blame(&sift->job->refusal, &sift->job->arena, index, text.text);
    /* Many clients do not show the text. The runner has logged failures. */
    if (sift->job->refusal.errors_count == 1 && !verdict->is_failure &&
        !sift_is_by_pipeline(sift) && !sift->asker->is_dry &&
        runner_may_log(runner, sift->job->now_ms)) {
        trace(TRACE_WARN, "%s: a batch of client \"%.*s\" was %s",
              sift->job->topic->name.ptr,
              STR_ARG(sift->asker->context.client_id), text.text);
    }
    if (verdict->is_too_large) {
        return ERR_MESSAGE_TOO_LARGE;
    }
    return sift->asker->rules.produce_version < REFUSAL_PRODUCE_VERSION
               ? ERR_POLICY_VIOLATION
               : ERR_INVALID_RECORD;
}

static enum err sift_take_verdicts(struct sift *sift,
                                   const struct sift_chain *chain)
{
    const struct chain_result *result = &chain->result;
    enum err first = ERR_NONE;

    for (int32_t i = 0; i < result->header.record_count; i++) {
        const struct chain_verdict *verdict = &result->verdicts[i];
        int32_t index = cut_index(&sift->records, i);

        if (verdict->fate == CHAIN_KEEP || verdict->fate == CHAIN_MARKED) {
            continue;
        }
        if (verdict->fate == CHAIN_REJECT || sift->is_retry) {
            enum err err = sift_reject(
                sift, index, chain->runners[verdict->member], verdict);

            first = first ? first : err;
        } else if (verdict->fate == CHAIN_DROP) {
            sift->plan.homes[index] = CUT_DROPPED;
        } else {
            sift_divert(sift, index, chain->runners[verdict->member],
                        (enum plugin_hook)verdict->hook, verdict->reason);
        }
    }
    if (!str_is_null(result->batch)) {
        sift->records.batch = NULL;
        sift->records.payload = result->payload;
        sift->records.payload_header = result->header;
    }
    return first;
}

static enum err sift_take_first_turn(struct sift *sift,
                                     struct sift_chain *chain)
{
    const struct route_append *asker = sift->asker;

    chain->input = (struct chain_input){
        .members = chain->members,
        .members_count = chain->count,
        .header = &sift->records.payload_header,
        .payload = sift->records.payload,
        .context = &asker->context,
        .partition = asker->partition,
        .record_bytes_max = (size_t)asker->rules.batch_bytes_max,
        .bytes_max = asker->rules.payload_bytes_max,
        .wants_plain_values = sift_has_partitioners(sift->job),
        .spares_tombstones = sift->job->awaits_apply,
        .may_pause = true};
    return chain_produce(&chain->input, &sift->arena, &chain->result,
                         &sift->job->refusal.why);
}

/* Errors: those of chain_resume(); ERR_NOT_LEADER_OR_FOLLOWER (too late). */
static enum err sift_take_next_turn(struct sift *sift, struct sift_chain *chain)
{
    struct job *job = sift->job;

    if (sift_is_given_up(job)) {
        struct runner *slow =
            chain->runners[chain_paused_member(&chain->result)];

        runner_note_mishap(slow, RUNNER_LATE, sift->plan.count, job->now_ms);
        return why_set(&job->refusal.why, ERR_NOT_LEADER_OR_FOLLOWER,
                       "serializer %s was too slow for the request's timeout, "
                       "so no record was stored",
                       runner_attachment(slow)->plugin.ptr);
    }
    for (int32_t i = 0; i < chain->count; i++) {
        struct why why;

        if (chain->members[i].plugin != NULL) {
            chain->calls[i].thread = env_compute_thread();
            chain->members[i].plugin =
                runner_resume(chain->runners[i], &chain->calls[i], &why);
            sift_note_absence(sift, chain, i, &why);
        }
    }
    return chain_resume(&chain->result, &job->refusal.why);
}

void sift_end_serializers(struct sift *sift)
{
    for (int32_t i = 0; sift->chain != NULL && i < sift->chain->count; i++) {
        sift_leave(sift, sift->chain, i);
    }
    sift->chain = NULL;
}

/* Returns NULL if no serializer takes part. */
static struct sift_chain *sift_enter_all(struct sift *sift, int32_t flags)
{
    const struct plugin_set *plugins = sift->job->plugins;
    struct sift_chain *chain;

    if (plugins == NULL || lineup_count(plugins->lineup) == 0) {
        return NULL;
    }
    chain = ARENA_NEW(&sift->arena, struct sift_chain);
    for (int32_t i = 0; i < plugins->lineup->count; i++) {
        sift_enter(sift, chain, plugins->items[i], flags);
    }
    return chain->count == 0 ? NULL : chain;
}

enum err sift_run_serializers(struct sift *sift, int32_t flags)
{
    bool is_first = sift->chain == NULL;
    struct sift_chain *chain =
        is_first ? sift_enter_all(sift, flags) : sift->chain;
    enum err err;

    if (chain == NULL) {
        return ERR_NONE;
    }
    sift->chain = chain;
    err = is_first ? sift_take_first_turn(sift, chain)
                   : sift_take_next_turn(sift, chain);
    if (!err && chain->result.paused != NULL) {
        return ERR_NONE;
    }
    sift_end_serializers(sift);
    if (err == ERR_NOT_LEADER_OR_FOLLOWER) {
        return err;
    }
    if (err) {
        return err == ERR_TOO_LARGE ? ERR_MESSAGE_TOO_LARGE
                                    : ERR_POLICY_VIOLATION;
    }
    sift->plain_values = chain->result.plain_values;
    return sift_take_verdicts(sift, chain);
}
