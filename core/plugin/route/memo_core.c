/* memo_core.c - a memo as bytes (schema/commands/receipts.wire). */
#include "plugin/route/memo_core.h"

#include "base/crc32c.h"
#include "wire/receipts.h"

enum { MEMO_VERSION = 0, MEMO_CAUSE_BYTES = 20 /* without its texts */ };

static uint32_t memo_add_field(uint32_t crc, struct str field)
{
    return str_is_null(field)
               ? crc + 1
               : crc32c(crc ^ (uint32_t)field.len, field.ptr, field.len);
}

uint32_t memo_checksum(const struct cut_source *sent)
{
    struct record_iter iter;
    struct record record;
    uint32_t crc = 0;

    record_iter_init(&iter, &sent->payload_header, sent->payload);
    while (record_iter_next(&iter, &record)) {
        crc = memo_add_field(crc, record.key);
        crc = memo_add_field(crc, record.value);
        crc = memo_add_field(crc, record.headers);
    }
    return crc;
}

static bool memo_repeats(const struct journal_memo_cause *last,
                         const struct letter_cause *cause)
{
    return last != NULL && str_eq(last->reason, cause->reason) &&
           str_eq(last->plugin, cause->plugin) &&
           str_eq(last->stage, cause->stage);
}

static void memo_list_causes(const struct memo *memo,
                             const struct cut_plan *plan, struct arena *arena,
                             struct journal_memo *out)
{
    size_t room =
        MIN((size_t)plan->count, (size_t)MEMO_BYTES_MAX / MEMO_CAUSE_BYTES);
    struct journal_memo_cause *last = NULL;
    size_t bytes = 0;

    out->causes = arena_array(arena, room, sizeof(*out->causes));
    for (int32_t i = 0; i < plan->count; i++) {
        const struct letter_cause *cause = &memo->causes[i];

        if (plan->homes[i] != CUT_DEAD_LETTER) {
            continue;
        }
        if (memo_repeats(last, cause)) {
            last->count++;
            continue;
        }
        bytes += MEMO_CAUSE_BYTES + cause->stage.len + cause->plugin.len +
                 cause->version.len + cause->reason.len;
        if (bytes > MEMO_BYTES_MAX) {
            return;
        }
        last = &out->causes[out->causes_count++];
        *last = (struct journal_memo_cause){.count = 1,
                                            .stage = cause->stage,
                                            .plugin = cause->plugin,
                                            .plugin_version = cause->version,
                                            .reason = cause->reason};
    }
}

struct str memo_encode(const struct memo *memo, const struct cut_plan *plan,
                       struct arena *arena)
{
    struct journal_memo out = {.checksum = (int32_t)memo->checksum,
                               .is_changed = memo->is_changed};
    struct writer w;

    if (memo->causes != NULL) {
        memo_list_causes(memo, plan, arena, &out);
    }
    writer_init(&w, arena, 256);
    journal_memo_encode(&w, MEMO_VERSION, &out);
    return writer_output(&w);
}

/* The cause of the next dead letter. *at: the place in in->causes. */
static struct letter_cause memo_take_cause(struct journal_memo *in, int32_t *at)
{
    struct journal_memo_cause *cause;

    while (*at < in->causes_count && in->causes[*at].count <= 0) {
        ++*at;
    }
    if (*at >= in->causes_count) {
        return (struct letter_cause){
            .reason = STR_LIT("the reason was lost in a retry: replay the "
                              "record to see it")};
    }
    cause = &in->causes[*at];
    cause->count--;
    return (struct letter_cause){.stage = cause->stage,
                                 .plugin = cause->plugin,
                                 .version = cause->plugin_version,
                                 .reason = cause->reason};
}

enum err memo_decode(struct str bytes, const struct cut_plan *plan,
                     struct arena *arena, struct memo *out)
{
    struct journal_memo in;
    struct reader r;
    int32_t at = 0;

    reader_init(&r, bytes.ptr, bytes.len);
    journal_memo_decode(&r, arena, MEMO_VERSION, &in);
    if (reader_finish(&r) != ERR_NONE) {
        return ERR_MALFORMED;
    }
    *out = (struct memo){.checksum = (uint32_t)in.checksum,
                         .is_changed = in.is_changed};
    for (int32_t i = 0; i < plan->count; i++) {
        if (plan->homes[i] != CUT_DEAD_LETTER) {
            continue;
        }
        if (out->causes == NULL) {
            out->causes =
                arena_array(arena, (size_t)plan->count, sizeof(*out->causes));
        }
        out->causes[i] = memo_take_cause(&in, &at);
    }
    return ERR_NONE;
}
