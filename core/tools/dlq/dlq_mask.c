/* dlq_mask.c - see dlq_mask.h. */
#include "tools/dlq/dlq_mask.h"

#include "plugin/host/reason_core.h"
#include "tools/cli/folder.h"
#include "tools/client/ask.h"
#include "tools/dlq/dlq_copies_core.h"
#include "tools/dlq/dlq_letter_core.h"
#include "wire/record_edit.h"
#include <inttypes.h>

enum replay_verdict dlq_mask_verdict(const struct record *letter)
{
    struct str word = dlq_letter_note(letter, REPLAY_NOTE_VERDICT);

    for (enum replay_verdict i = 0; i < REPLAY_VERDICTS; i++) {
        if (str_eq(word, str_of(replay_verdict_names[i]))) {
            return i;
        }
    }
    return str_is_null(word) ? REPLAY_PLAIN : REPLAY_DENIED;
}

bool dlq_mask_use_socket(struct dlq_replay *replay)
{
    struct client *reader;
    const char *place;
    struct why why;

    if (replay->has_tried_socket || ask_is_in_job()) {
        return false;
    }
    replay->has_tried_socket = true;
    place = cli_place_of_client(replay->cli, &why);
    if (place == NULL || ask_is_remote(place) ||
        folder_connect(place, &reader, &why)) {
        return false;
    }
    client_set_id(reader, STR_LIT(REPLAY_CLIENT "local"));
    client_set_stop(reader, NULL); /* a replay still counts after Ctrl-C */
    replay->dlq.reader = reader;
    return true;
}

static bool dlq_mask_has_same_key_and_headers(const struct batch_record *a,
                                              const struct batch_record *b)
{
    bool is_same =
        str_eq(a->key, b->key) && a->headers_count == b->headers_count;

    for (int32_t i = 0; is_same && i < a->headers_count; i++) {
        is_same = str_eq(a->headers[i].key, b->headers[i].key) &&
                  str_eq(a->headers[i].value, b->headers[i].value);
    }
    return is_same;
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
    return !dlq_mask_has_same_key_and_headers(fixed, &masked->record) ||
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

/* The record as JSON, and the names of the topic's masked fields in it. */
static struct dlq_copies_side dlq_mask_side(struct dlq_replay *replay,
                                            struct batch_record record,
                                            struct arena *arena)
{
    const struct decoder decoder = schema_lookup_decoder(&replay->fix.schemas);
    struct str fields = arena_str(arena, replay->masked_fields);
    const struct record whole = record_edit_of(&record, arena);
    struct str value =
        decoder_identify(&decoder, &whole, SCHEMA_VALUE, arena).bytes;
    bool has_struct = false;
    struct writer paths;

    writer_init(&paths, arena, fields.len);
    for (size_t at = 0; at < fields.len; at++) {
        const struct mask_rule rule = {
            .path = str_sub(fields.ptr + at, strcspn(fields.ptr + at, ","))};
        struct mask_names names =
            masker_names(&replay->fix.masker, &decoder, value, &rule);

        for (size_t i = 0; i < names.count; i++) {
            writer_raw(&paths, ",", writer_total(&paths) > 0);
            writer_raw(&paths, names.paths[i].ptr, names.paths[i].len);
        }
        has_struct |= names.has_struct;
        at += rule.path.len;
    }
    record.value = decoder_read(&decoder, &whole, SCHEMA_VALUE, arena);
    return (struct dlq_copies_side){record, writer_output(&paths), has_struct};
}

/* The topic may mask fields that its letters show. */
static enum err dlq_mask_check_copies(struct dlq_replay *replay,
                                      const struct dlq_item *item,
                                      struct arena *arena, struct why *why)
{
    struct batch_record letter;
    struct str path;

    if (replay->masked_fields.len == 0 || replay->fix.kit.plugin == NULL ||
        item->fixed.fate != DLQ_SEND) {
        return ERR_NONE;
    }
    letter = dlq_letter_strip(&item->letter, item->timestamp, arena);
    path = dlq_copies_find(dlq_mask_side(replay, letter, arena),
                           dlq_mask_side(replay, item->fixed.record, arena));
    if (str_is_null(path) || replay->sends_masked) {
        replay->exposed += !str_is_null(path);
        return ERR_NONE;
    }
    replay->needs_force = true;
    return why_set(
        why, ERR_INVALID,
        "\"%.*s\" masks the field \"%.*s\", and the fix copies it to "
        "an unmasked place at partition %" PRId32 ", offset %" PRId64
        ": remove that copy or mask it too; or send it with --force",
        STR_ARG(replay->dlq.topic), STR_ARG(path), item->partition,
        item->offset);
}

enum err dlq_mask_check(struct dlq_replay *replay, struct dlq_item *item,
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
            return dlq_mask_check_copies(replay, item, arena, why);
        }
        is_withheld =
            !dlq_mask_is_exempt(item) && str_is_null(masked.record.value);
    }
    /* Even --force sends no withheld value, because it would be a tombstone. */
    if (is_withheld || !replay->sends_masked) {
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
