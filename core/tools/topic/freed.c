/* freed.c - see freed.h. */
#include "tools/topic/freed.h"

#include "base/memtext.h"
#include "base/units.h"
#include "tools/client/ask.h"

struct freed_answer {
    struct freed *items;
    int32_t first;
    int32_t count; /* 0: one item sums up all partitions */
};

static void freed_take(void *arg, const struct jsontree *row, struct str text)
{
    const struct freed_answer *answer = arg;
    int64_t at = jsontree_number(row, "partition") - answer->first;
    struct freed *sum;

    (void)text;
    if (at < 0 || (answer->count > 0 && at >= answer->count)) {
        return;
    }
    sum = &answer->items[answer->count > 0 ? at : 0];
    sum->is_known = true;
    sum->stored_bytes += jsontree_number(row, "bytes");
    sum->bytes += jsontree_number(row, "freed_bytes");
    sum->held_bytes += jsontree_number(row, "held_bytes");
    sum->held_end = MAX(sum->held_end, jsontree_number(row, "held_end"));
    sum->committed =
        MAX(sum->committed, jsontree_number(row, "high_watermark"));
    sum->uncommitted_bytes +=
        MAX(jsontree_number(row, "uncommitted_bytes"), INT64_C(0));
}

static void freed_ask(struct cli *cli, struct str topic,
                      struct json_member keep, struct freed_answer *answer)
{
    struct why why;
    const char *place = cli_place_of_client(cli, &why);

    if (place != NULL) {
        (void)!ask(place,
                   JSON_PRINT(cli->args->arena, JSON_WORD("verb", "live.space"),
                              JSON_TEXT("topic", topic), keep),
                   freed_take, answer, &why);
    }
}

struct freed freed_by_deletion(struct cli *cli, struct str topic)
{
    struct freed sum = {0};

    freed_ask(cli, topic, JSON_NONE, &(struct freed_answer){.items = &sum});
    return sum;
}

struct freed *freed_by_trim(struct cli *cli, struct str topic, int32_t first,
                            const int64_t *keep, int32_t count)
{
    struct freed_answer answer = {
        .items =
            arena_array(cli->args->arena, (size_t)count, sizeof(struct freed)),
        .first = first,
        .count = count};
    struct memtext text;
    struct json offsets = jsonwrite_bare(memtext_open(&text));

    for (int32_t i = -first; i < count; i++) {
        JSON_ADD(&offsets, JSON_NUMBER(NULL, i < 0 ? 0 : keep[i]));
    }
    freed_ask(cli, topic, JSON_ARRAY("keep", JSON_SPLICE(memtext_get(&text))),
              &answer);
    memtext_free(&text);
    for (int32_t i = 0; i < count; i++) {
        if (answer.items[i].held_end > answer.items[i].committed) {
            answer.items[i].held_end = 0;
        }
    }
    return answer.items;
}

const char *freed_text(const struct freed *freed, struct arena *arena)
{
    if (!freed->is_known) {
        return "";
    }
    return freed->bytes == 0
               ? "; this frees no disk space"
               : arena_printf(arena, "; this frees %s",
                              units_size_about(arena, freed->bytes))
                     .ptr;
}
