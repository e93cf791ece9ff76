/* letter_masks.c - see letter_masks.h. Each hook gets a batch of one letter. */
#include "plugin/letter/letter_masks.h"

#include "base/mem.h"
#include "plugin/attach/policy.h"
#include "plugin/host/chain.h"
#include "plugin/host/reason_core.h"
#include "plugin/host/traits_core.h"
#include "wire/record_edit.h"

enum { LETTER_MASKS_BYTES_MAX = 256 << 20 }; /* Produce accepts no more */

/* A letter, divided at the first of the broker's notes. */
struct letter_parts {
    struct record sent;
    struct str notes;
    int32_t notes_count;
    struct str client_id;
    struct str principal;
    bool is_job; /* of a queue, so it has passed on_produce() already */
    bool has_lost_key;
};

enum letter_outcome { LETTER_PASSED, LETTER_REFUSED, LETTER_FAILED };

static bool letter_masks_is_constant(const struct attachment *a)
{
    return traits_of_name(a->plugin).hides;
}

static bool letter_masks_runs_before_storing(const struct attachment *a)
{
    return a->mode == ATTACHMENT_LIVE && letter_masks_is_constant(a) &&
           (a->flags & ATTACHMENT_HAS_ON_FETCH) == 0;
}

bool letter_masks_differ(const struct record *a, const struct record *b)
{
    return str_is_null(a->key) != str_is_null(b->key) ||
           str_is_null(a->value) != str_is_null(b->value) ||
           !str_eq(a->key, b->key) || !str_eq(a->value, b->value) ||
           !str_eq(a->headers, b->headers);
}

bool letter_masks_may_hash(const struct plugin_set *set)
{
    for (int32_t i = 0; set != NULL && i < set->lineup->count; i++) {
        const struct attachment *a = &set->lineup->items[i];

        if ((a->flags & ATTACHMENT_HAS_ON_PRODUCE) != 0 &&
            !letter_masks_is_constant(a)) {
            return true;
        }
    }
    return set != NULL && letter_masks_may_hash(set->masks);
}

void letter_masks_enter(struct letter_masks *masks,
                        const struct plugin_set *set)
{
    int32_t end = set == NULL             ? 0
                  : masks->is_for_storing ? set->before_change
                                          : set->lineup->count;

    if (!masks->is_for_storing && set != NULL && set->masks != NULL) {
        struct letter_masks *inner = MEM_NEW(struct letter_masks);

        *inner = *masks;
        letter_masks_enter(inner, set->masks);
        masks->inner = inner;
        masks->absent = inner->absent;
    }
    masks->set = set;
    for (int32_t i = 0; i < end; i++) {
        const struct attachment *a = &set->lineup->items[i];
        int32_t at = masks->count;
        struct why why;

        if (masks->is_for_storing && !letter_masks_runs_before_storing(a)) {
            continue;
        }
        masks->count++;
        masks->context.topic = set->lineup->topic;
        masks->runners[at] = set->items[i];
        masks->calls[at] = (struct runner_call){.now_ms = masks->now_ms,
                                                .thread = masks->thread,
                                                .partition = masks->partition};
        masks->plugins[at] =
            runner_enter(set->items[i], &masks->calls[at], &why);
        if (masks->plugins[at] == NULL) {
            masks->absent = a->plugin;
        }
    }
}

/* It reports no failure, because they say nothing about the plugin here. */
void letter_masks_leave(struct letter_masks *masks)
{
    for (int32_t i = 0; i < masks->count; i++) {
        runner_leave(masks->runners[i], &masks->calls[i]);
    }
    masks->count = 0;
    if (masks->inner != NULL) {
        letter_masks_leave(masks->inner);
        mem_free(masks->inner);
        masks->inner = NULL;
    }
}

/* Each time that a record becomes a letter, its new notes begin with this. */
static bool letter_masks_begins_notes(const struct record_header *header)
{
    return str_eq(header->key, STR_LIT("tidemark.dlq.topic"));
}

static int32_t letter_masks_count_notes(const struct record *letter)
{
    struct record_header header;
    struct reader in;
    int32_t count = 0;

    reader_init(&in, letter->headers.ptr, letter->headers.len);
    while (reader_left(&in) > 0 && record_header_next(&in, &header)) {
        count += letter_masks_begins_notes(&header);
    }
    return count;
}

/* depth: 1 divides it at its last notes, 2 at those before them. */
static struct letter_parts letter_masks_divide(const struct record *letter,
                                               int32_t depth)
{
    struct letter_parts parts = {.sent = *letter};
    int32_t left = letter_masks_count_notes(letter);
    struct record_header header;
    struct reader in;

    reader_init(&in, letter->headers.ptr, letter->headers.len);
    for (int32_t i = 0; i < letter->headers_count; i++) {
        struct str rest = str_sub(in.at, reader_left(&in));

        if (!record_header_next(&in, &header)) {
            break;
        }
        if (letter_masks_begins_notes(&header)) {
            if (left < depth && parts.notes_count > 0) {
                break;
            }
            parts =
                (struct letter_parts){.sent = *letter,
                                      .notes = rest,
                                      .notes_count = letter->headers_count - i};
            parts.sent.headers.len -= rest.len;
            parts.sent.headers_count = i;
            left--;
        } else if (str_eq(header.key, STR_LIT("tidemark.dlq.client_id"))) {
            parts.client_id = header.value;
        } else if (str_eq(header.key, STR_LIT("tidemark.dlq.principal"))) {
            parts.principal = header.value;
        } else if (str_eq(header.key, STR_LIT("__dlq.errors.group"))) {
            parts.is_job = parts.notes_count > 0 && left == depth - 1;
        }
    }
    return parts;
}

/* Runs one hook of the mask `at`. */
static enum letter_outcome
letter_masks_call(struct letter_masks *masks, int32_t at, enum plugin_hook hook,
                  const struct plugin_context *context, struct record *record,
                  struct arena *arena)
{
    bool is_fetch = hook == PLUGIN_ON_FETCH;
    struct chain_member member =
        policy_member(runner_attachment(masks->runners[at]), is_fetch);
    struct batch_header header;
    struct chain_input input = {.members = &member,
                                .members_count = 1,
                                .header = &header,
                                .context = context,
                                .partition = masks->partition,
                                .record_bytes_max = LETTER_MASKS_BYTES_MAX,
                                .bytes_max = LETTER_MASKS_BYTES_MAX};
    struct batch_builder builder;
    struct chain_result result = {0};
    struct record_iter iter;
    struct record changed;
    struct str batch;

    member.plugin = masks->plugins[at];
    member.hooks = PLUGIN_BIT(hook);
    chain_begin_batch(masks->header, record->value.len, arena, &builder);
    chain_add_record(&builder, masks->header, record, record->offset_delta);
    if (member.plugin == NULL || batch_builder_finish(&builder, &batch) ||
        batch_header_parse(batch.ptr, batch.len, &header)) {
        return LETTER_FAILED;
    }
    input.payload =
        str_sub(batch.ptr + BATCH_HEADER_BYTES, batch.len - BATCH_HEADER_BYTES);
    if ((is_fetch ? chain_fetch : chain_produce)(&input, arena, &result,
                                                 NULL) ||
        member.tally.withheld > 0) {
        return LETTER_FAILED;
    }
    if (result.verdicts[0].fate > CHAIN_MARKED) {
        return result.verdicts[0].is_failure ? LETTER_FAILED : LETTER_REFUSED;
    }
    record_iter_init(&iter, &result.header, result.payload);
    if (!record_iter_next(&iter, &changed)) {
        return LETTER_FAILED;
    }
    changed.offset_delta = record->offset_delta;
    changed.timestamp_delta = record->timestamp_delta;
    *record = changed;
    return LETTER_PASSED;
}

static bool letter_masks_has(const struct letter_masks *masks, int32_t at,
                             int32_t flag)
{
    return (runner_attachment(masks->runners[at])->flags & flag) != 0;
}

/* `redact` refuses a key that equals a hidden field. Such a key must stay off
 * the disk too, because no mask could recognize it once the field is gone. */
static bool letter_masks_produce(struct letter_masks *masks, int32_t at,
                                 struct letter_parts *parts,
                                 struct arena *arena)
{
    struct plugin_context producer = masks->context;
    enum letter_outcome outcome;

    producer.client_id = parts->client_id;
    producer.principal = parts->principal;
    producer.roles_count = 0;
    outcome = letter_masks_call(masks, at, PLUGIN_ON_PRODUCE, &producer,
                                &parts->sent, arena);
    if (outcome == LETTER_REFUSED && masks->is_for_storing &&
        !str_is_null(parts->sent.key)) {
        parts->sent.key = STR_NULL;
        parts->has_lost_key = true;
        outcome = letter_masks_call(masks, at, PLUGIN_ON_PRODUCE, &producer,
                                    &parts->sent, arena);
    }
    return outcome == LETTER_PASSED;
}

/* The hooks run in the order in which a good record passes them. */
static bool letter_masks_run(struct letter_masks *masks,
                             struct letter_parts *parts, struct arena *arena)
{
    for (int32_t i = 0; !parts->is_job && i < masks->count; i++) {
        if (masks->set->follows_change ||
            (letter_masks_has(masks, i, ATTACHMENT_RUNS_ON_PRODUCE) &&
             !letter_masks_produce(masks, i, parts, arena))) {
            parts->sent.key = STR_NULL; /* it may equal a hidden field */
            return false;
        }
    }
    for (int32_t i = masks->count - 1; i >= 0; i--) {
        if (letter_masks_has(masks, i, ATTACHMENT_HAS_ON_FETCH) &&
            letter_masks_call(masks, i, PLUGIN_ON_FETCH, &masks->context,
                              &parts->sent, arena) != LETTER_PASSED) {
            return false;
        }
    }
    return true;
}

/* Applies the masks of one topic. False: the letter is withheld. */
static bool letter_masks_apply_own(struct letter_masks *masks,
                                   struct record *letter, struct arena *arena)
{
    struct letter_parts parts =
        letter_masks_divide(letter, MAX(masks->set->depth, 1));
    bool is_readable = letter_masks_run(masks, &parts, arena);
    struct record *masked = &parts.sent;
    struct writer headers;

    if (!is_readable && masks->keeps_unreadable) {
        return true;
    }
    if (!is_readable) {
        masked->value = masked->headers = STR_NULL;
        masked->headers_count = 0;
    }
    writer_init(&headers, arena, masked->headers.len + parts.notes.len);
    writer_raw(&headers, masked->headers.ptr, masked->headers.len);
    writer_raw(&headers, parts.notes.ptr, parts.notes.len);
    masked->headers = writer_output(&headers);
    masked->headers_count += parts.notes_count;
    reason_hide(letter, masked, arena);
    if (parts.has_lost_key) {
        record_edit_add_header(masked, "tidemark.dlq.key_removed",
                               STR_LIT("true"), arena);
    }
    if (!is_readable) {
        masked->value = STR_LIT(LETTER_UNREADABLE);
        record_edit_add_header(masked, CHAIN_MARK, masked->value, arena);
    }
    *letter = *masked;
    return is_readable;
}

/* The masks of the first topic come first. False: the letter is withheld. */
static bool letter_masks_apply_all(struct letter_masks *masks,
                                   struct record *letter, struct arena *arena)
{
    return masks == NULL || masks->count == 0 ||
           (letter_masks_apply_all(masks->inner, letter, arena) &&
            letter_masks_apply_own(masks, letter, arena));
}

void letter_masks_apply(struct letter_masks *masks, struct record *letter,
                        struct arena *arena)
{
    (void)letter_masks_apply_all(masks, letter, arena);
}
