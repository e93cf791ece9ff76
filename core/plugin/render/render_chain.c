/* render_chain.c - see render_chain.h. */
#include "plugin/render/render_chain.h"

#include "plugin/attach/policy.h"

static void render_chain_add(struct render_chain *chain, struct runner *runner,
                             enum plugin_hook hook)
{
    int32_t at = chain->count++;
    struct chain_member *member = &chain->members[at];
    struct why why;

    chain->runners[at] = runner;
    chain->calls[at] = (struct runner_call){.now_ms = chain->now_ms,
                                            .thread = chain->thread,
                                            .partition = chain->partition,
                                            .context = chain->context};
    *member = policy_member(runner_attachment(runner), true);
    member->plugin = runner_enter(runner, &chain->calls[at], &why);
    member->absence = STR_LIT("the plugin is not running");
    member->hooks = PLUGIN_BIT(hook);
    member->may_hide = chain->may_hide;
    if (member->plugin == NULL && !member->is_shadow) {
        chain->absent = runner_attachment(runner)->plugin;
    }
}

void render_chain_enter(struct render_chain *chain,
                        const struct batch_header *header)
{
    const struct plugin_set *plugins = chain->plugins;
    int32_t codec;

    chain->absent = STR_NULL;
    if (plugins == NULL) {
        return;
    }
    for (int32_t i = 0; i < plugins->lineup->count; i++) {
        const struct attachment *a = &plugins->lineup->items[i];

        if ((a->flags & ATTACHMENT_HAS_ON_FETCH) != 0 && !chain->only_decodes &&
            (chain->runs_shadows || a->mode != ATTACHMENT_SHADOW) &&
            !runner_skips(plugins->items[i], chain->now_ms,
                          header->record_count)) {
            render_chain_add(chain, plugins->items[i], PLUGIN_ON_FETCH);
        }
    }
    codec = lineup_find_codec(plugins->lineup, chain->partition,
                              header->leader_epoch);
    if (codec >= 0) {
        render_chain_add(chain, plugins->codecs[codec], PLUGIN_DECODE);
    }
}

static void render_chain_report(struct render_chain *chain, int32_t at)
{
    const struct chain_tally *tally = &chain->members[at].tally;
    struct runner_call *call = &chain->calls[at];
    struct runner *runner = chain->runners[at];

    call->records = tally->records;
    call->cpu_ns = tally->cpu_ns;
    call->failures = tally->failures;
    call->withheld = tally->withheld;
    call->stop = tally->stop;
    call->reasons = tally->reasons;
    call->timed_out = tally->overruns.count > 0;
    /* One slow record is read again and again. It must not disable the plugin,
     * which would stop the readers of all partitions. */
    call->ran_away = tally->overruns.runaways > 1;
    call->message = tally->failure.ptr;
    runner_leave(runner, call);
    runner_add(runner, RUNNER_BATCHES, 1);
    runner_add(runner, RUNNER_RECORDS, tally->records);
    runner_add(runner, RUNNER_CHANGED, tally->changed);
    runner_add(runner, RUNNER_MARKED, tally->fates[CHAIN_MARKED]);
    /* A record that it failed for is hidden too, but counts as a failure. */
    runner_add(runner, RUNNER_DROPPED,
               tally->fates[CHAIN_DROP] - tally->failures);
}

void render_chain_leave(struct render_chain *chain)
{
    for (int32_t i = 0; i < chain->count; i++) {
        render_chain_report(chain, i);
    }
    chain->count = 0;
}
