/* render.c - turns stored batches into the batches that a consumer gets. */
#include "route/render.h"

#include "aborts/aborted_set_core.h"
#include "attach/policy.h"
#include "route/render_batch.h"
#include "script/watchdog.h"

enum {
    RENDER_READ_BYTES = 1 << 20,
    RENDER_CPU_NS = 20000000, /* then producers get the thread */
    RENDER_MEMBERS_MAX = LINEUP_SERIALIZERS_MAX + 1, /* and a former codec */
};

/* The plugins that one batch passes through. */
struct render_chain {
    struct runner *runners[RENDER_MEMBERS_MAX];
    struct runner_call calls[RENDER_MEMBERS_MAX];
    struct chain_member members[RENDER_MEMBERS_MAX];
    int32_t count;
};

static void render_enter(struct render *render, struct render_chain *chain,
                         struct runner *runner, enum plugin_hook hook)
{
    int32_t at = chain->count++;
    struct chain_member *member = &chain->members[at];
    struct why why;

    chain->runners[at] = runner;
    chain->calls[at] = (struct runner_call){.now_ms = render->now_ms,
                                            .thread = env_compute_thread(),
                                            .partition = render->partition,
                                            .context = &render->context};
    *member = policy_member(runner_attachment(runner), true);
    member->plugin = runner_enter(runner, &chain->calls[at], &why);
    member->absence = STR_LIT("the plugin is not running");
    member->hooks = PLUGIN_BIT(hook);
    if (member->plugin == NULL && !member->is_shadow) {
        render->absent = runner_attachment(runner)->plugin;
    }
}

static void render_leave(struct render_chain *chain, int32_t at)
{
    const struct chain_tally *tally = &chain->members[at].tally;
    struct runner_call *call = &chain->calls[at];
    struct runner *runner = chain->runners[at];

    call->records = tally->records;
    call->cpu_ns = tally->cpu_ns;
    call->failures = tally->failures;
    call->failed_record = tally->failed_record;
    call->failed_key = tally->failed_key;
    call->is_stored = true;
    call->failed_offset = tally->failed_offset;
    call->timed_out = tally->overruns.count > 0;
    /* One slow record is read again and again. It must not disable the plugin,
     * which would cost all consumers the values of good records. */
    call->ran_away = tally->overruns.runaways > 1;
    call->message = tally->failure.ptr;
    runner_leave(runner, call);
    runner_add(runner, RUNNER_BATCHES, 1);
    runner_add(runner, RUNNER_RECORDS, tally->records);
    runner_add(runner, RUNNER_CHANGED, tally->changed);
    runner_add(runner, RUNNER_MARKED, tally->fates[CHAIN_MARKED]);
}

static enum err render_one(struct render *render, struct str stored,
                           const struct batch_header *header,
                           struct arena *arena, struct str *out)
{
    const struct plugin_set *plugins = render->plugins;
    int32_t codec = lineup_find_codec(plugins->lineup, render->partition,
                                      header->leader_epoch);
    struct render_chain chain = {0};
    struct chain_input input = {.members = chain.members,
                                .header = header,
                                .context = &render->context,
                                .partition = render->partition};
    enum err err;

    if ((header->attributes & BATCH_CONTROL) != 0 ||
        header->record_count == 0) {
        *out = stored;
        return ERR_NONE;
    }
    if (aborted_set_find(&render->aborted, header->producer_id,
                         header->base_offset) != NULL) {
        return render_batch_placeholder(header, arena, out);
    }
    for (int32_t i = 0; i < plugins->lineup->count; i++) {
        if ((plugins->lineup->items[i].flags & ATTACHMENT_HAS_ON_FETCH) != 0 &&
            !runner_skips(plugins->items[i], render->now_ms,
                          header->record_count)) {
            render_enter(render, &chain, plugins->items[i], PLUGIN_ON_FETCH);
        }
    }
    if (codec >= 0) {
        render_enter(render, &chain, plugins->codecs[codec], PLUGIN_DECODE);
    }
    input.members_count = chain.count;
    err = render_batch(stored, &input, arena, out);
    for (int32_t i = 0; i < chain.count; i++) {
        render_leave(&chain, i);
    }
    return err;
}

/* Reads the start of the range: at least its first batch. */
static enum err render_read(struct log_range range, struct arena *arena,
                            struct str *out)
{
    uint8_t prefix[BATCH_PREFIX_BYTES];
    uint32_t all = range.bytes;
    uint8_t *bytes;

    if (all > RENDER_READ_BYTES) {
        range.bytes = sizeof(prefix);
        if (log_range_read(&range, prefix, NULL)) {
            return ERR_DISK;
        }
        range.bytes = MAX(batch_bytes(prefix), (uint32_t)RENDER_READ_BYTES);
        range.bytes = MIN(range.bytes, all);
    }
    bytes = arena_raw(arena, range.bytes);
    *out = str_sub(bytes, range.bytes);
    return log_range_read(&range, bytes, NULL) ? ERR_DISK : ERR_NONE;
}

/* Moves the first batch of `rest` to the output. False: it is cut off, damaged,
 * or does not fit. */
static bool render_next(struct render *render, struct str *rest,
                        struct writer *out)
{
    /* This arena has no budget, which could refuse one batch for ever. The
     * number of plugin threads bounds its memory. */
    struct arena arena = {0};
    size_t written = writer_total(out);
    struct batch_header header;
    struct str batch;
    bool fits = false;

    if (batch_header_parse(rest->ptr, rest->len, &header) ||
        render_one(render, str_sub(rest->ptr, (size_t)header.bytes), &header,
                   &arena, &batch)) {
        render->err = written == 0 ? ERR_DAMAGED : ERR_NONE;
    } else if (written + batch.len <= render->max_bytes ||
               (written == 0 && render->whole_first)) {
        fits = true;
        writer_raw(out, batch.ptr, batch.len);
        render->end_offset = batch_last_offset(&header) + 1;
        *rest =
            str_sub(rest->ptr + header.bytes, rest->len - (size_t)header.bytes);
    }
    arena_reset(&arena);
    return fits;
}

bool render_has_memory(struct budget *budget)
{
    if (!budget_take_large(budget, 1)) {
        return false;
    }
    budget_give(budget, 1);
    return true;
}

void render_run(struct render *render)
{
    struct arena arena = {.budget = render->arena->budget};
    int64_t until_ns = watchdog_cpu_ns() + RENDER_CPU_NS;
    struct str rest = STR_NULL;
    struct writer out;
    bool goes_on;

    if (!render_has_memory(arena.budget)) {
        return;
    }
    render->err = render_read(*render->range, &arena, &rest);
    writer_init(&out, &arena, rest.len);
    goes_on = !render->err;
    while (goes_on) {
        goes_on = render_next(render, &rest, &out) &&
                  render_has_memory(arena.budget) &&
                  watchdog_cpu_ns() < until_ns;
    }
    render->batches = arena_str(render->arena, writer_output(&out));
    arena_reset(&arena);
}
