/* render_chain.c - see render_chain.h. */
#include "plugin/render/render_chain.h"

#include "plugin/attach/policy.h"
#include "plugin/letter/letter_masks.h"
#include "plugin/render/render_batch.h"

/* out: a sealed batch without compression; null: no letter has changed. */
static enum err render_chain_mask_all(struct letter_masks *masks,
                                      struct str payload, struct arena *arena,
                                      struct str *out)
{
    const struct batch_header *header = masks->header;
    struct batch_builder builder;
    struct record_iter iter;
    struct record stored;
    bool is_changed = false;
    int32_t last = -1;

    chain_begin_batch(header, payload.len, arena, &builder);
    record_iter_init(&iter, header, payload);
    while (record_iter_next(&iter, &stored)) {
        struct record letter = stored;
        struct arena scratch = {0};

        if (stored.offset_delta <= last) {
            return ERR_CORRUPT;
        }
        last = stored.offset_delta;
        letter_masks_apply(masks, &letter, &scratch);
        is_changed |= letter_masks_differ(&stored, &letter);
        chain_add_record(&builder, header, &letter, last);
        arena_reset(&scratch);
    }
    if (record_iter_finish(&iter) || last > header->last_offset_delta) {
        return ERR_CORRUPT;
    }
    builder.last_offset_delta = header->last_offset_delta;
    *out = STR_NULL;
    return is_changed ? batch_builder_finish(&builder, out) : ERR_NONE;
}

enum err render_chain_mask(struct render_chain *chain, struct str *batch,
                           struct batch_header *header, struct arena *arena)
{
    struct chain_input input = {.header = header};
    struct letter_masks masks;
    struct str plain = STR_NULL;
    enum err err;

    if (chain->plugins == NULL || chain->plugins->masks == NULL) {
        return ERR_NONE;
    }
    masks = (struct letter_masks){.context = *chain->context,
                                  .header = header,
                                  .partition = chain->partition,
                                  .thread = chain->thread,
                                  .now_ms = chain->now_ms,
                                  .keeps_unreadable = chain->keeps_unreadable};
    letter_masks_enter(&masks, chain->plugins->masks);
    chain->absent = masks.absent;
    err = str_is_null(masks.absent) ? render_batch_unpack(*batch, &input, arena)
                                    : ERR_POLICY_VIOLATION;
    err =
        err ? err : render_chain_mask_all(&masks, input.payload, arena, &plain);
    letter_masks_leave(&masks);
    if (err || str_is_null(plain)) {
        return err;
    }
    err = render_batch_pack(plain, header->attributes & BATCH_CODEC_MASK, arena,
                            batch);
    return err ? err : batch_header_parse(batch->ptr, batch->len, header);
}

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
        chain->members[chain->count - 1].on_error =
            policy_of_codecs(plugins->lineup);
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
