/* render.c - turns stored batches into the batches that a consumer gets. */
#include "plugin/render/render.h"

#include "storage/producer/aborted_set_core.h"
#include "plugin/render/render_batch.h"
#include "plugin/render/render_chain.h"
#include "plugin/render/render_replay.h"
#include "plugin/lua/watchdog.h"

enum {
    RENDER_READ_BYTES = 1 << 20,
    RENDER_CPU_NS = 20000000, /* then producers get the thread */
};

/* Runs the masks that dead letters inherit. A replay does that by itself. */
static enum err render_mask_letters(struct render *render,
                                    struct render_chain *chain,
                                    struct str *batch,
                                    struct batch_header *header,
                                    struct arena *arena)
{
    const char *stored = batch->ptr;
    enum err err;

    chain->keeps_unreadable = render->replay.shows_unreadable;
    err = render_chain_mask(chain, batch, header, arena);
    if (!str_is_null(chain->absent)) {
        render->absent = chain->absent;
    }
    render->is_masked |= render->is_for_mirror && batch->ptr != stored;
    return err;
}

static enum err render_one(struct render *render, struct str stored,
                           const struct batch_header *stored_header,
                           struct arena *arena, struct str *out)
{
    struct batch_header own_header = *stored_header;
    struct batch_header *header = &own_header;
    bool is_replay = !str_is_null(render->replay.mask);
    struct render_chain chain = {.plugins = render->plugins,
                                 .context = &render->context,
                                 .partition = render->partition,
                                 .now_ms = render->now_ms,
                                 .thread = env_compute_thread(),
                                 .runs_shadows = true};
    struct chain_input input = {.members = chain.members,
                                .header = header,
                                .context = &render->context,
                                .partition = render->partition,
                                .may_cut = !render->is_for_mirror && !is_replay,
                                .may_stop = !is_replay,
                                .first_offset = render->first_offset};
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
    err = is_replay
              ? ERR_NONE
              : render_mask_letters(render, &chain, &stored, header, arena);
    if (err) {
        return err;
    }
    render_chain_enter(&chain, header);
    if (!str_is_null(chain.absent)) {
        render->absent = chain.absent;
    }
    input.members_count = chain.count;
    if (!is_replay) {
        err = render_batch(stored, &input, arena, out);
    } else if (str_is_null(chain.absent)) {
        err = render_replay_run(&render->replay, &chain, stored, &input, arena,
                                out);
    } else {
        err = ERR_POLICY_VIOLATION;
    }
    for (int32_t i = 0; render->is_for_mirror && i < chain.count; i++) {
        struct chain_member *member = &chain.members[i];

        if (!member->is_shadow &&
            (member->plugin == NULL || member->tally.overruns.count > 0)) {
            /* The mirror's retries must not disable it for all consumers. */
            member->tally.overruns.runaways = 0;
            err = ERR_POLICY_VIOLATION;
        }
        render->is_masked |= !member->is_shadow &&
                             member->hooks == PLUGIN_BIT(PLUGIN_ON_FETCH) &&
                             member->tally.changed + member->tally.withheld > 0;
    }
    render_chain_leave(&chain);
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
 * does not fit, or a slow hook has left its end for the next fetch. */
static bool render_next(struct render *render, struct str *rest,
                        struct writer *out)
{
    /* This arena has no budget, which could refuse one batch for ever. The
     * number of plugin threads bounds its memory. */
    struct arena arena = {0};
    size_t written = writer_total(out);
    struct batch_header header;
    struct str batch;
    bool is_done = false;
    enum err err = batch_header_parse(rest->ptr, rest->len, &header);

    err = err ? err
              : render_one(render, str_sub(rest->ptr, (size_t)header.bytes),
                           &header, &arena, &batch);
    if (err) {
        err = err == ERR_POLICY_VIOLATION ? err : ERR_DAMAGED;
        render->err = written == 0 ? err : ERR_NONE;
    } else if (written + batch.len <= render->max_bytes ||
               (written == 0 && render->whole_first)) {
        writer_raw(out, batch.ptr, batch.len);
        render->end_offset = render_batch_end_offset(batch);
        is_done = render->end_offset > batch_last_offset(&header);
        *rest =
            str_sub(rest->ptr + header.bytes, rest->len - (size_t)header.bytes);
    }
    arena_reset(&arena);
    return is_done;
}

/* Whether the reader waits at a record for which a plugin has just overrun. */
static bool render_must_pause(const struct render *render)
{
    struct runner *runner;
    int32_t place = 0;

    while ((runner = plugin_set_next(render->plugins, &place)) != NULL) {
        if (runner_has_overrun(runner, render->partition, render->first_offset,
                               render->now_ms)) {
            return true;
        }
    }
    return false;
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
    render->err = render_must_pause(render)
                      ? ERR_POLICY_VIOLATION
                      : render_read(*render->range, &arena, &rest);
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
