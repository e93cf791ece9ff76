/* render_replay.c - see render_replay.h. Only a plugin knows which readers it
 * exempts, so this runs the masks and compares their results. */
#include "plugin/render/render_replay.h"

#include "plugin/host/reason_core.h"
#include "plugin/letter/letter_masks.h"
#include "plugin/render/render_batch.h"
#include "plugin/render/replay_core.h"
#include "wire/record_edit.h"

#define REPLAY_NOTE "tidemark.dlq."

enum replay_form { FORM_CALLER, FORM_OTHERS, FORM_STORED, FORMS };

static enum err render_replay_form(struct render_chain *chain, struct str batch,
                                   struct chain_input input,
                                   enum replay_form form, struct arena *arena,
                                   struct chain_result *out)
{
    struct chain_member members[RENDER_CHAIN_MAX];
    struct batch_header header = *input.header;
    const struct plugin_context *caller = input.context;
    struct plugin_context nobody = *caller;
    enum err err;

    for (int32_t i = 0; form != FORM_CALLER && i < input.members_count; i++) {
        members[i] = input.members[i];
        if (form == FORM_STORED || members[i].is_shadow) {
            members[i].hooks &= PLUGIN_BIT(PLUGIN_DECODE);
        }
    }
    nobody.principal = STR_LIT("User:");
    nobody.roles_count = 0;
    input.header = &header;
    input.members = form == FORM_CALLER ? input.members : members;
    chain->context = input.context = form == FORM_OTHERS ? &nobody : caller;
    err = form == FORM_STORED
              ? ERR_NONE
              : render_chain_mask(chain, &batch, &header, arena);
    chain->context = caller;
    err = err ? err : render_batch_unpack(batch, &input, arena);
    return err ? err : chain_fetch(&input, arena, out, NULL);
}

static void render_replay_flag(struct record *letter, const char *name,
                               bool is_set, struct arena *arena)
{
    if (is_set) {
        record_edit_add_header(letter, name, STR_LIT("true"), arena);
    }
}

/* One letter with its verdict. forms: by enum replay_form. */
static struct record render_replay_letter(const struct render_replay *replay,
                                          bool may_hash,
                                          const struct record *forms,
                                          struct arena *arena)
{
    const struct record *stored = &forms[FORM_STORED];
    struct replay_facts facts = {.may_read_stored = replay->may_read_stored,
                                 .is_covered = replay->is_covered,
                                 .is_masked_for_caller = letter_masks_differ(
                                     stored, &forms[FORM_CALLER]),
                                 .is_masked_for_others = letter_masks_differ(
                                     stored, &forms[FORM_OTHERS])};
    const struct record *masked =
        &forms[facts.is_masked_for_caller ? FORM_CALLER : FORM_OTHERS];
    enum replay_verdict verdict = replay_decide(facts);
    struct record letter =
        verdict == REPLAY_STORED ? *stored : forms[FORM_CALLER];
    struct record expected = *stored;

    if (verdict == REPLAY_PLAIN) {
        return letter;
    }
    /* Also for a bare tm.NULL: the replay must not send it as a tombstone. */
    if (str_is_null(letter.value) && !str_is_null(stored->value)) {
        record_edit_add_header(&letter, CHAIN_MARK,
                               STR_LIT(REASON_ON_FETCH_FAILED), arena);
    }
    record_edit_add_header(&letter, REPLAY_NOTE REPLAY_NOTE_PLUGIN,
                           replay->mask, arena);
    record_edit_add_header(&letter, REPLAY_NOTE REPLAY_NOTE_VERDICT,
                           str_of(replay_verdict_names[verdict]), arena);
    render_replay_flag(
        &letter, REPLAY_NOTE REPLAY_NOTE_EXEMPT,
        !facts.is_masked_for_caller ||
            (verdict == REPLAY_STORED && reason_is_withheld(masked)),
        arena);
    render_replay_flag(&letter, REPLAY_NOTE REPLAY_NOTE_HASHES, may_hash,
                       arena);
    expected.value = masked->value;
    reason_hide(stored, &expected, arena);
    if (verdict == REPLAY_STORED && !str_is_null(masked->value) &&
        str_eq(expected.headers, masked->headers)) {
        record_edit_add_header(&letter, REPLAY_NOTE REPLAY_NOTE_VALUE,
                               masked->value, arena);
    }
    return letter;
}

enum err render_replay_run(const struct render_replay *replay,
                           struct render_chain *chain, struct str stored,
                           const struct chain_input *input, struct arena *arena,
                           struct str *out)
{
    bool may_hash = letter_masks_may_hash(chain->plugins->masks);
    const struct batch_header *header = input->header;
    struct chain_result result;
    struct record_iter iters[FORMS];
    struct record forms[FORMS];
    struct batch_builder builder;
    int32_t last = -1;
    enum err err;

    for (enum replay_form form = 0; form < FORMS; form++) {
        err = render_replay_form(chain, stored, *input, form, arena, &result);
        if (err) {
            return err;
        }
        record_iter_init(&iters[form], &result.header, result.payload);
    }
    for (int32_t i = 0; i < input->members_count; i++) {
        input->members[i].tally.withheld = 0;
    }
    chain_begin_batch(header, result.payload.len, arena, &builder);
    while (record_iter_next(&iters[FORM_CALLER], &forms[FORM_CALLER]) &&
           record_iter_next(&iters[FORM_OTHERS], &forms[FORM_OTHERS]) &&
           record_iter_next(&iters[FORM_STORED], &forms[FORM_STORED])) {
        struct record letter =
            render_replay_letter(replay, may_hash, forms, arena);

        if (letter.offset_delta <= last) {
            return ERR_CORRUPT;
        }
        last = letter.offset_delta;
        /* Each form may have another base timestamp; `result` is the last. */
        letter.timestamp_delta = forms[FORM_STORED].timestamp_delta;
        chain_add_record(&builder, &result.header, &letter, last);
    }
    builder.last_offset_delta = header->last_offset_delta;
    err = batch_builder_finish(&builder, out);
    return err ? err
               : render_batch_pack(*out, header->attributes & BATCH_CODEC_MASK,
                                   arena, out);
}
