/* mirror_convert.c - fuzzes the answers of a mirror's source.
 *
 * Two bytes choose the copy's end and the fetch offset. Batches get a right
 * checksum, so that their records are reached. */
#include "base/must.h"
#include "tools/mirror/convert_core.h"
#include "wire/batch.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes);

static void seal_all(uint8_t *at, size_t left)
{
    struct batch_header h;

    for (; !batch_header_parse(at, left, &h); left -= (size_t)h.bytes) {
        batch_seal(at);
        at += h.bytes;
    }
}

/* Returns the end of whole batches without a gap. */
static int64_t end_of(struct str batches, int64_t end)
{
    struct batch_header h;

    for (size_t at = 0; at < batches.len; at += (size_t)h.bytes) {
        must(batch_parse(batches.ptr + at, batches.len - at, &h) == ERR_NONE);
        must(h.base_offset == end);
        end = batch_last_offset(&h) + 1;
    }
    return end;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes)
{
    static const struct describe_producers_response_producer_state open[2];
    struct convert convert = {.producers = open, .producers_count = 2};
    struct arena arena = {0};
    struct str out;
    uint8_t *answer;

    if (bytes < 2) {
        return 0;
    }
    convert.end = data[0];
    convert.last.offset = data[0] - 1;
    convert.fetch_offset = data[0] + data[1] - 1;
    answer = memcpy(arena_raw(&arena, bytes - 2), data + 2, bytes - 2);
    seal_all(answer, bytes - 2);
    if (!convert_answer(&convert, str_sub(answer, bytes - 2),
                        data[1] % 2 ? 200 : INT64_MAX, &arena, &out, NULL)) {
        must(end_of(out, data[0]) == convert.end);
    }
    arena_reset(&arena);
    return 0;
}
