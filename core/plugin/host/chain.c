/* chain.c - runs a topic's serializers over one batch.
 *
 * Each hook makes one pass over the records (chain_pass.c) and notes verdicts
 * and changes. The new batch is built once, at the end. */
#include "plugin/host/chain_private.h"

const char *chain_fate_name(enum chain_fate fate)
{
    static const char *const names[CHAIN_FATES] = {[CHAIN_KEEP] = "keep",
                                                   [CHAIN_MARKED] = "mark",
                                                   [CHAIN_DROP] = "drop",
                                                   [CHAIN_DEAD_LETTER] =
                                                       "dead_letter",
                                                   [CHAIN_REJECT] = "reject"};

    return names[fate];
}

/* Whether offsets rise from record to record, as a batch builder requires. */
static bool chain_is_in_order(const struct chain_input *input)
{
    struct record_iter iter;
    struct record record;
    int32_t last = -1;

    record_iter_init(&iter, input->header, input->payload);
    while (record_iter_next(&iter, &record)) {
        if (record.offset_delta <= last) {
            return false;
        }
        last = record.offset_delta;
    }
    return last <= input->header->last_offset_delta;
}

void chain_add_record(struct batch_builder *builder,
                      const struct batch_header *header,
                      const struct record *record, int32_t offset_delta)
{
    batch_builder_add_at(
        builder, offset_delta,
        &(struct batch_record){.timestamp = record_timestamp(header, record),
                               .key = record->key,
                               .value = record->value,
                               .headers_count = record->headers_count,
                               .headers_encoded = record->headers});
}

/* Kafka accepts offsets in any order and renumbers them, as this does. */
static void chain_add_records(const struct chain_run *run,
                              struct batch_builder *builder)
{
    const struct batch_header *header = run->input->header;
    bool keeps_offsets =
        run->may_cut || (run->is_fetch && chain_is_in_order(run->input));
    struct record_iter iter;
    struct record sent;

    record_iter_init(&iter, header, run->input->payload);
    for (int32_t i = 0; i < run->end && record_iter_next(&iter, &sent); i++) {
        struct record *changed = run->changes == NULL ? NULL : run->changes[i];

        if (changed != NULL && run->withheld != NULL &&
            str_is_null(changed->value)) {
            changed->value = run->withheld[i];
        }
        if (i >= run->first) {
            chain_add_record(builder, header, changed == NULL ? &sent : changed,
                             keeps_offsets ? sent.offset_delta : i);
        }
    }
}

void chain_begin_batch(const struct batch_header *header, size_t bytes,
                       struct arena *arena, struct batch_builder *out)
{
    const struct batch_options options = {
        .base_offset = header->base_offset,
        .leader_epoch = header->leader_epoch,
        .attributes = (int16_t)(header->attributes & ~BATCH_CODEC_MASK),
        .producer_id = header->producer_id,
        .producer_epoch = header->producer_epoch,
        .base_sequence = header->base_sequence};

    batch_builder_init(out, arena, &options, bytes);
    if ((header->attributes & BATCH_DELETE_HORIZON) != 0) {
        batch_builder_set_base(out, header->base_timestamp);
    }
}

static enum err chain_rebuild(const struct chain_run *run,
                              struct chain_result *out, struct why *why)
{
    const struct batch_header *header = run->input->header;
    struct batch_builder builder;

    chain_begin_batch(header, run->input->payload.len, run->arena, &builder);
    chain_add_records(run, &builder);
    /* Compaction may have removed the last records. */
    if (run->end == header->record_count) {
        builder.last_offset_delta = header->last_offset_delta;
    }
    if (batch_builder_finish(&builder, &out->batch) ||
        batch_header_parse(out->batch.ptr, out->batch.len, &out->header)) {
        return why_set(why, ERR_TOO_LARGE, "the changed batch is too large");
    }
    out->payload = str_sub(out->batch.ptr + BATCH_HEADER_BYTES,
                           out->batch.len - BATCH_HEADER_BYTES);
    return ERR_NONE;
}

/* Lists the current value of each record. NULL if no member encodes. */
static struct str *chain_list_plain_values(const struct chain_run *run)
{
    const struct chain_input *input = run->input;
    struct record_iter iter;
    struct record sent;
    struct str *values;
    unsigned hooks = 0;

    for (int32_t i = 0; i < input->members_count; i++) {
        hooks |= input->members[i].hooks;
    }
    if ((hooks & PLUGIN_BIT(PLUGIN_ENCODE)) == 0) {
        return NULL;
    }
    values = arena_array(run->arena, (size_t)input->header->record_count,
                         sizeof(*values));
    record_iter_init(&iter, input->header, input->payload);
    for (int32_t i = 0; record_iter_next(&iter, &sent); i++) {
        bool is_changed = run->changes != NULL && run->changes[i] != NULL;

        values[i] = is_changed ? run->changes[i]->value : sent.value;
    }
    return values;
}

/* Runs the hook of the current step, if its member has it. */
static enum err chain_run_step(struct chain_run *run, struct why *why)
{
    static const enum plugin_hook hooks[2][2] = {
        {PLUGIN_ON_PRODUCE, PLUGIN_ENCODE}, {PLUGIN_DECODE, PLUGIN_ON_FETCH}};
    int32_t count = run->input->members_count;
    int32_t at = run->step % count;
    enum plugin_hook hook = hooks[run->is_fetch][run->step / count];
    struct chain_member *member =
        &run->input->members[run->is_fetch ? count - 1 - at : at];

    return (member->hooks & PLUGIN_BIT(hook)) == 0
               ? ERR_NONE
               : chain_pass_run(run, member, hook, why);
}

/* Counts the records below first_offset, but never the last record. */
static int32_t chain_count_early(const struct chain_input *input)
{
    int64_t first = input->first_offset - input->header->base_offset;
    struct record_iter iter;
    struct record record;
    int32_t count = 0;

    record_iter_init(&iter, input->header, input->payload);
    while (count + 1 < input->header->record_count &&
           record_iter_next(&iter, &record) && record.offset_delta < first) {
        count++;
    }
    return count;
}

static enum err chain_run_steps(struct chain_run *run, struct chain_result *out,
                                struct why *why)
{
    const struct chain_input *input = run->input;
    int32_t count = input->header->record_count;
    bool is_changed = false;
    enum err err = ERR_NONE;

    out->paused = NULL;
    while (!err && run->step < 2 * input->members_count &&
           (input->header->attributes & BATCH_CONTROL) == 0) {
        err = chain_run_step(run, why);
        if (run->pass.is_paused && !err) {
            out->paused = run;
            return ERR_NONE;
        }
        if (++run->step == input->members_count && !err &&
            input->wants_plain_values) {
            out->plain_values = chain_list_plain_values(run);
        }
    }
    for (int32_t i = 0; i < count; i++) {
        out->fates[run->verdicts[i].fate]++;
        is_changed |= run->changes != NULL && run->changes[i] != NULL;
    }
    /* The hooks have not seen the records that were cut off. */
    is_changed |= run->end - run->first < count;
    out->is_stopped = run->is_stopped && run->end <= chain_count_early(input);
    return err || !is_changed || out->is_stopped ? err
                                                 : chain_rebuild(run, out, why);
}

/* first: the index of the first record for the hooks. */
static enum err chain_start(const struct chain_input *input, bool is_fetch,
                            int32_t first, struct arena *arena,
                            struct chain_result *out, struct why *why)
{
    size_t count = (size_t)input->header->record_count;
    struct chain_run *run;

    *out = (struct chain_result){.header = *input->header,
                                 .payload = input->payload};
    for (int32_t i = 0; i < input->members_count; i++) {
        input->members[i].tally = (struct chain_tally){0};
    }
    if (count > input->payload.len) {
        return why_set(why, ERR_CORRUPT, "the record count is wrong");
    }
    run = ARENA_NEW(arena, struct chain_run);
    *run = (struct chain_run){
        .input = input,
        .arena = arena,
        .is_fetch = is_fetch,
        .verdicts = arena_array(arena, count, sizeof(run->verdicts[0])),
        .reasons.arena = arena,
        .may_cut = input->may_cut && chain_is_in_order(input),
        .first = first,
        .end = input->header->record_count};
    out->verdicts = run->verdicts;
    return chain_run_steps(run, out, why);
}

enum err chain_produce(const struct chain_input *input, struct arena *arena,
                       struct chain_result *out, struct why *why)
{
    return chain_start(input, false, 0, arena, out, why);
}

enum err chain_resume(struct chain_result *result, struct why *why)
{
    return chain_run_steps(result->paused, result, why);
}

int32_t chain_paused_member(const struct chain_result *result)
{
    return result->paused->step % result->paused->input->members_count;
}

enum err chain_fetch(const struct chain_input *input, struct arena *arena,
                     struct chain_result *out, struct why *why)
{
    enum err err = chain_start(input, true, 0, arena, out, why);
    bool gives_nothing =
        out->is_stopped ||
        (out->header.record_count < input->header->record_count &&
         batch_last_offset(&out->header) < input->first_offset);
    int32_t early = gives_nothing ? chain_count_early(input) : 0;

    /* Only a hook that is slow or fails skips the earlier records, so the
     * results of others do not depend on where the reader begins. */
    return err || early == 0 || !input->may_cut
               ? err
               : chain_start(input, true, early, arena, out, why);
}
