/* receipt_text_core.c - entries of a journal as lines for people. */
#include "plugin/route/receipt_core.h"

#include "wire/writer.h"

static void receipt_say(struct writer *w, struct str text)
{
    writer_raw(w, text.ptr, text.len);
}

/* "partition 3", or "partition 3 of topic AAAA". */
static struct str receipt_home_text(struct arena *arena,
                                    struct receipt_home home)
{
    char topic[UUID_TEXT_BYTES];

    if (uuid_is_zero(home.topic)) {
        return arena_printf(arena, "partition %d", home.partition);
    }
    uuid_text(home.topic, topic);
    return arena_printf(arena, "partition %d of topic %s", home.partition,
                        topic);
}

static void receipt_say_part(struct writer *w, const struct receipt_part *part)
{
    receipt_say(w, arena_printf(w->arena, "; %s ",
                                receipt_home_text(w->arena, part->home).ptr));
    if (part->is_stored) {
        receipt_say(w, arena_printf(w->arena, "has %d", part->count));
    } else {
        receipt_say(w, STR_LIT("gets "));
    }
    for (int32_t i = 0; i < part->runs_count; i++) {
        const struct receipt_run *run = &part->runs[i];

        receipt_say(
            w, arena_printf(w->arena, "%s%d", i == 0 ? "" : ",", run->first));
        if (run->count > 1) {
            receipt_say(
                w, arena_printf(w->arena, "-%d", run->first + run->count - 1));
        }
    }
    receipt_say(w, arena_printf(w->arena, " as epoch %d sequence %d",
                                part->epoch, part->sequence));
}

static void receipt_say_serial(struct writer *w, int64_t serial)
{
    if (serial != 0) {
        receipt_say(w, arena_printf(w->arena, ", in transaction %lld",
                                    (long long)serial));
    }
}

static void receipt_say_batch(struct writer *w, const struct receipt *receipt)
{
    int32_t count = 0;

    receipt_say(w,
                arena_printf(w->arena,
                             "receipt: producer %lld epoch %d sequence %d, "
                             "%d record%s, plugin attached at log index %lld",
                             (long long)receipt->producer_id,
                             receipt->producer_epoch, receipt->base_sequence,
                             receipt->count, receipt->count == 1 ? "" : "s",
                             (long long)receipt->generation));
    receipt_say_serial(w, receipt->serial);
    for (int32_t i = 0; i < receipt->parts_count; i++) {
        receipt_say_part(w, &receipt->parts[i]);
        count += receipt->parts[i].count;
    }
    if (count < receipt->count) {
        receipt_say(
            w, arena_printf(w->arena, "; %d dropped", receipt->count - count));
    }
}

static void receipt_say_client(struct writer *w,
                               const struct receipt_client *client)
{
    receipt_say(w, arena_printf(w->arena,
                                "; producer %lld epoch %d next sequence %d",
                                (long long)client->producer_id,
                                client->producer_epoch, client->next_sequence));
    receipt_say_serial(w, client->serial);
    for (int32_t i = 0; i < client->streams_count; i++) {
        const struct receipt_stream *stream = &client->streams[i];

        receipt_say(w,
                    arena_printf(w->arena, ", %s next epoch %d sequence %d",
                                 receipt_home_text(w->arena, stream->home).ptr,
                                 stream->epoch, stream->next_sequence));
    }
    for (int32_t i = 0; i < client->receipts_count; i++) {
        receipt_say(w, STR_LIT(" ["));
        receipt_say_batch(w, &client->receipts[i]);
        receipt_say(w, STR_LIT("]"));
    }
}

static void receipt_say_restart(struct writer *w,
                                const struct receipt_restart *restart)
{
    receipt_say(w, arena_printf(w->arena,
                                "restart: producer %lld, %s: epoch %d sequence "
                                "%d becomes epoch %d sequence 0",
                                (long long)restart->producer_id,
                                receipt_home_text(w->arena, restart->home).ptr,
                                restart->old_epoch, restart->old_sequence,
                                restart->new_epoch));
}

struct str receipt_explain(const struct receipt_entry *entry,
                           struct arena *arena)
{
    struct writer w;

    writer_init(&w, arena, 256);
    switch (entry->kind) {
    case RECEIPT_BATCH:
        receipt_say_batch(&w, &entry->batch);
        break;
    case RECEIPT_RESTART:
        receipt_say_restart(&w, &entry->restart);
        break;
    case RECEIPT_NOTE:
        receipt_say(&w,
                    arena_printf(arena, "note, entry %d%s: %d client%s",
                                 entry->note.index + 1,
                                 entry->note.is_last ? ", the last" : "",
                                 entry->note.clients_count,
                                 entry->note.clients_count == 1 ? "" : "s"));
        for (int32_t i = 0; i < entry->note.clients_count; i++) {
            receipt_say_client(&w, &entry->note.clients[i]);
        }
        break;
    }
    return writer_output(&w);
}
