/* dlq_ledger_core.c - the offsets that replays have finished. */
#include "tools/dlq/dlq_ledger_core.h"

#include <inttypes.h>
#include <stdio.h>

#define DLQ_LEDGER_TAG "dlq"

/* Takes the text up to the next space, and the space. */
static struct str dlq_ledger_take_word(struct str *text)
{
    struct str word = str_sub(text->ptr, 0);

    while (word.len < text->len && word.ptr[word.len] != ' ') {
        word.len++;
    }
    *text = word.len == text->len
                ? STR_LIT("")
                : str_sub(text->ptr + word.len + 1, text->len - word.len - 1);
    return word;
}

static bool dlq_ledger_take_offset(struct str *text, int64_t base, int64_t *out)
{
    int64_t step;

    if (!str_to_i64(dlq_ledger_take_word(text), &step) || step <= 0 ||
        step > INT64_MAX - base) {
        return false;
    }
    *out = base + step;
    return true;
}

void dlq_ledger_read(struct dlq_ledger *ledger, int64_t offset,
                     struct str metadata)
{
    struct dlq_range range = {0, MAX(offset, (int64_t)0)};

    ledger->done[0] = range;
    ledger->count = 1;
    if (!str_eq(dlq_ledger_take_word(&metadata), STR_LIT(DLQ_LEDGER_TAG))) {
        return;
    }
    while (ledger->count < DLQ_LEDGER_RANGES_MAX &&
           dlq_ledger_take_offset(&metadata, range.end, &range.from) &&
           dlq_ledger_take_offset(&metadata, range.from, &range.end)) {
        ledger->done[ledger->count++] = range;
    }
}

struct str dlq_ledger_write(const struct dlq_ledger *ledger,
                            char into[DLQ_LEDGER_TEXT_BYTES])
{
    const struct dlq_range *done = ledger->done;
    size_t len = 0;

    for (int32_t i = 1; i < ledger->count; i++) {
        len += (size_t)snprintf(
            into + len, DLQ_LEDGER_TEXT_BYTES - len, "%s %" PRId64 " %" PRId64,
            i == 1 ? DLQ_LEDGER_TAG : "", done[i].from - done[i - 1].end,
            done[i].end - done[i].from);
        if (len >= DLQ_LEDGER_TEXT_BYTES) {
            return STR_NULL;
        }
    }
    return len == 0 ? STR_LIT("") : str_sub(into, len);
}

bool dlq_ledger_add(struct dlq_ledger *ledger, struct dlq_range range)
{
    struct dlq_range *done = ledger->done;
    int32_t first = 0;
    int32_t next;

    if (range.from >= range.end) {
        return true;
    }
    while (first < ledger->count && done[first].end < range.from) {
        first++;
    }
    for (next = first; next < ledger->count && done[next].from <= range.end;
         next++) {
        range.from = MIN(range.from, done[next].from);
        range.end = MAX(range.end, done[next].end);
    }
    if (next == first && ledger->count == DLQ_LEDGER_RANGES_MAX) {
        return false;
    }
    memmove(done + first + 1, done + next,
            (size_t)(ledger->count - next) * sizeof(*done));
    done[first] = range;
    ledger->count += first + 1 - next;
    return true;
}

bool dlq_ledger_find_gap(const struct dlq_ledger *ledger,
                         struct dlq_range within, struct dlq_range *out)
{
    *out = within;
    for (int32_t i = 0; i < ledger->count; i++) {
        if (ledger->done[i].from > out->from) {
            out->end = MIN(out->end, ledger->done[i].from);
            break;
        }
        out->from = MAX(out->from, ledger->done[i].end);
    }
    return out->from < out->end;
}
