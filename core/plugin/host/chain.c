/* chain.c - runs a topic's serializers over one batch.
 *
 * Each hook makes one pass over the records (chain_pass.c) and notes verdicts
 * and changes. The new batch is built once, at the end. */
#include "plugin/host/chain_private.h"

#include "plugin/host/withheld_core.h"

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

/* Runs the hook of each member that has it. */
static enum err chain_run_hook(struct chain_run *run, enum plugin_hook hook,
                               struct why *why)
{
    int32_t count = run->input->members_count;
    enum err err = ERR_NONE;

    for (int32_t i = 0; i < count && !err; i++) {
        struct chain_member *member =
            &run->input->members[run->is_fetch ? count - 1 - i : i];

        if ((member->hooks & PLUGIN_BIT(hook)) != 0) {
            err = chain_pass_run(run, member, hook, why);
        }
    }
    return err;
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
    bool keeps_offsets = run->is_fetch && chain_is_in_order(run->input);
    struct record_iter iter;
    struct record sent;

    record_iter_init(&iter, header, run->input->payload);
    for (int32_t i = 0; record_iter_next(&iter, &sent); i++) {
        const struct record *record =
            run->changes[i] == NULL ? &sent : run->changes[i];

        if (run->input->is_for_copy && run->changes[i] != NULL) {
            withheld_clarify(&sent, run->changes[i], run->arena);
        }
        chain_add_record(builder, header, record,
                         keeps_offsets ? sent.offset_delta : i);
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
    builder.last_offset_delta = header->last_offset_delta;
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

static enum err chain_run_all(struct chain_run *run, struct chain_result *out,
                              struct why *why)
{
    const struct chain_input *input = run->input;
    size_t count = (size_t)input->header->record_count;
    bool is_changed = false;
    enum err err = ERR_NONE;

    *out = (struct chain_result){.header = *input->header,
                                 .payload = input->payload};
    for (int32_t i = 0; i < input->members_count; i++) {
        input->members[i].tally = (struct chain_tally){0};
    }
    if (count > input->payload.len) {
        return why_set(why, ERR_CORRUPT, "the record count is wrong");
    }
    run->reasons.arena = run->arena;
    run->verdicts = arena_array(run->arena, count, sizeof(run->verdicts[0]));
    out->verdicts = run->verdicts;
    if ((input->header->attributes & BATCH_CONTROL) == 0) {
        err = chain_run_hook(
            run, run->is_fetch ? PLUGIN_DECODE : PLUGIN_ON_PRODUCE, why);
        if (!err && input->wants_plain_values) {
            out->plain_values = chain_list_plain_values(run);
        }
        err = err ? err
                  : chain_run_hook(
                        run, run->is_fetch ? PLUGIN_ON_FETCH : PLUGIN_ENCODE,
                        why);
    }
    for (size_t i = 0; i < count; i++) {
        out->fates[run->verdicts[i].fate]++;
        is_changed |= run->changes != NULL && run->changes[i] != NULL;
    }
    return err || !is_changed ? err : chain_rebuild(run, out, why);
}

enum err chain_produce(const struct chain_input *input, struct arena *arena,
                       struct chain_result *out, struct why *why)
{
    struct chain_run run = {.input = input, .arena = arena};

    return chain_run_all(&run, out, why);
}

enum err chain_fetch(const struct chain_input *input, struct arena *arena,
                     struct chain_result *out, struct why *why)
{
    struct chain_run run = {.input = input, .arena = arena, .is_fetch = true};

    return chain_run_all(&run, out, why);
}
