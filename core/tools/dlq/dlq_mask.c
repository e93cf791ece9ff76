/* dlq_mask.c - see dlq_mask.h. */
#include "tools/dlq/dlq_mask.h"

#include "plugin/host/reason_core.h"
#include "tools/dlq/dlq_letter_core.h"
#include "wire/record_edit.h"
#include <inttypes.h>

static enum replay_verdict dlq_mask_verdict(const struct record *letter)
{
    struct str word = dlq_letter_note(letter, REPLAY_NOTE_VERDICT);

    for (enum replay_verdict i = 0; i < REPLAY_VERDICTS; i++) {
        if (str_eq(word, str_of(replay_verdict_names[i]))) {
            return i;
        }
    }
    return str_is_null(word) ? REPLAY_PLAIN : REPLAY_DENIED;
}

static struct replay_pair dlq_mask_decode(struct dlq_fix *fix,
                                          struct record stored,
                                          struct record masked,
                                          struct arena *arena)
{
    const struct decoder decoder = schema_lookup_decoder(&fix->schemas);

    return (struct replay_pair){
        decoder_read(&decoder, &stored, SCHEMA_VALUE, arena),
        decoder_read(&decoder, &masked, SCHEMA_VALUE, arena)};
}

/* Whether the fix may have moved hidden data to a place that no mask covers.
 * masked: gets its result for the masked value. If that value is unknown, every
 * change counts. */
static bool dlq_mask_is_bypassed(struct dlq_fix *fix,
                                 const struct dlq_item *item,
                                 struct arena *arena, struct dlq_fixed *masked)
{
    struct record letter = item->letter;
    const struct receiver_record in = {.partition = item->partition,
                                       .offset = item->offset,
                                       .timestamp_ms = item->timestamp,
                                       .record = &letter};
    const struct batch_record *fixed = &item->fixed.record;

    if (fix->kit.plugin == NULL || item->fixed.fate != DLQ_SEND) {
        return false;
    }
    letter.value = dlq_letter_note(&letter, REPLAY_NOTE_VALUE);
    if (str_is_null(letter.value)) {
        masked->record = dlq_letter_strip(&letter, item->timestamp, arena);
    } else {
        reason_hide(&item->letter, &letter, arena);
        *masked = dlq_fix_predict(fix, &in, arena);
    }
    return !dlq_letter_has_same_key_and_headers(fixed, &masked->record) ||
           !replay_fix_is_confined(
               dlq_mask_decode(fix, item->letter, letter, arena),
               dlq_mask_decode(fix, record_edit_of(fixed, arena),
                               record_edit_of(&masked->record, arena), arena));
}

static bool dlq_mask_is_exempt(const struct dlq_item *item)
{
    return !str_is_null(dlq_letter_note(&item->letter, REPLAY_NOTE_EXEMPT));
}

static enum err dlq_mask_refuse(const struct dlq_replay *replay,
                                const struct dlq_item *item, struct why *why)
{
    static const char *const reasons[REPLAY_VERDICTS] = {
        [REPLAY_STORED] =
            "the fix may expose the hidden data: let it leave that data in its "
            "fields, or detach the mask for the replay",
        [REPLAY_DENIED] =
            "you may not read it as stored: replay on a broker's machine, with "
            "alter on the cluster, or as a user that the mask exempts",
        [REPLAY_EXPOSED] = "the topic would show the hidden data: give the "
                           "topic the same mask"};
    enum replay_verdict verdict = dlq_mask_verdict(&item->letter);
    struct str mask = dlq_letter_note(&item->letter, REPLAY_NOTE_PLUGIN);
    const char *forced = dlq_mask_is_exempt(item)
                             ? "send it unmasked with --force"
                             : "send it masked with --force";

    return why_set(why, ERR_INVALID,
                   "the mask %.*s of \"%.*s\" hides %s at partition %" PRId32
                   ", offset %" PRId64 ", and %s; or %s",
                   STR_ARG(mask), STR_ARG(replay->dlq.name),
                   replay->needs_force ? "a part of the letter" : "the value",
                   item->partition, item->offset, reasons[verdict],
                   replay->needs_force ? forced
                                       : "drop that record with --fix");
}

static enum err dlq_mask_check_verdict(struct dlq_replay *replay,
                                       struct dlq_item *item,
                                       struct arena *arena, struct why *why)
{
    enum replay_verdict verdict = dlq_mask_verdict(&item->letter);
    bool is_withheld = dlq_letter_is_withheld(&item->letter);
    struct dlq_fixed masked = item->fixed;

    if (verdict == REPLAY_PLAIN || verdict == REPLAY_STORED) {
        if (is_withheld) {
            return why_set(
                why, ERR_INVALID,
                "a serializer of \"%.*s\" hides the value at partition "
                "%" PRId32 ", offset %" PRId64 ": detach it for the replay, "
                "or drop that record with --fix (also if it was too large "
                "for its letter)",
                STR_ARG(replay->dlq.name), item->partition, item->offset);
        }
        if (verdict == REPLAY_PLAIN ||
            !dlq_mask_is_bypassed(&replay->fix, item, arena, &masked)) {
            return ERR_NONE;
        }
        is_withheld =
            !dlq_mask_is_exempt(item) && str_is_null(masked.record.value);
    }
    /* Even --force sends no withheld value, and hashes no pseudonym twice. */
    is_withheld |=
        !dlq_mask_is_exempt(item) &&
        !str_is_null(dlq_letter_note(&item->letter, REPLAY_NOTE_HASHES));
    if (is_withheld || !replay->is_forced) {
        replay->needs_force = !is_withheld;
        return dlq_mask_refuse(replay, item, why);
    }
    if (dlq_mask_is_exempt(item)) {
        replay->exposed += item->fixed.fate == DLQ_SEND;
    } else {
        item->fixed = masked;
        replay->masked++;
    }
    return ERR_NONE;
}

enum err dlq_mask_check(struct dlq_replay *replay, struct dlq_item *item,
                        struct arena *arena, struct why *why)
{
    enum err err = dlq_mask_check_verdict(replay, item, arena, why);

    if (err || replay->is_forced || item->fixed.fate != DLQ_SEND ||
        !str_is_null(item->fixed.record.key) ||
        str_is_null(dlq_letter_note(&item->letter, "key_removed"))) {
        return err;
    }
    replay->needs_force = true;
    return why_set(why, ERR_INVALID,
                   "the letter at partition %" PRId32 ", offset %" PRId64
                   " of \"%.*s\" has lost its key, which was equal to a hidden "
                   "field: give it another key with --fix, or send it without "
                   "one with --force",
                   item->partition, item->offset, STR_ARG(replay->dlq.name));
}
