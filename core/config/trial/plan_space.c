/* plan_space.c - the disk space that a shorter retention frees.
 *
 * Each replica has its own segments, so each is asked, as `topic trim` does. */
#include "config/trial/plan_look_private.h"

#include "base/jsonwrite.h"
#include "base/memtext.h"

struct space_answer {
    struct look_space *items;
    int32_t count;
};

static void space_take(void *arg, const struct jsontree *row)
{
    const struct space_answer *answer = arg;
    int64_t index = jsontree_number(row, "partition");
    struct look_space *sum;

    if (index < 0 || index >= answer->count) {
        return;
    }
    sum = &answer->items[index];
    sum->freed_bytes += jsontree_number(row, "freed_bytes");
    sum->held_bytes += jsontree_number(row, "held_bytes");
    sum->held_end = MAX(sum->held_end, jsontree_number(row, "held_end"));
    sum->log_end = MAX(sum->log_end, jsontree_number(row, "log_end"));
}

struct look_space *plan_space_ask(const struct plan_look *look,
                                  const struct topic *topic,
                                  const int64_t *keep, struct arena *arena)
{
    struct space_answer answer = {
        .items = arena_array(arena, (size_t)topic->partitions_count,
                             sizeof(struct look_space)),
        .count = topic->partitions_count};
    struct memtext text;
    struct json request =
        JSON_BEGIN(memtext_open(&text), JSON_WORD("verb", "live.space"),
                   JSON_TEXT("topic", topic->name));
    struct json offsets = jsonwrite_array(&request, "keep");

    for (int32_t i = 0; i < answer.count; i++) {
        JSON_ADD(&offsets, JSON_NUMBER(NULL, keep[i]));
    }
    jsonwrite_end(&offsets);
    jsonwrite_end(&request);
    /* Replicas without an answer do not count. */
    (void)!look->asker->ask(look, memtext_get(&text), space_take, &answer,
                            NULL);
    memtext_free(&text);
    return answer.items;
}

void plan_space_count(const struct plan_look *look,
                      const struct look_topic *used,
                      const int64_t *at_once_ends, const int64_t *ends,
                      struct plan_loss *loss, struct arena *arena)
{
    const struct look_space *now =
        plan_space_ask(look, used->topic, at_once_ends, arena);
    const struct look_space *all =
        plan_space_ask(look, used->topic, ends, arena);

    for (int32_t i = 0; i < used->topic->partitions_count; i++) {
        int64_t held =
            all[i].freed_bytes + all[i].held_bytes - now[i].freed_bytes;
        int64_t end = MAX(all[i].held_end, ends[i]);

        if (ends[i] == 0) {
            continue;
        }
        loss->freed_bytes += now[i].freed_bytes;
        loss->held_bytes += MAX(held, INT64_C(0));
        /* A trim refuses an offset above the high watermark. */
        if (held > loss->most_held.bytes && end <= used->partitions[i].end) {
            loss->most_held.bytes = held;
            loss->most_held.end = end;
            loss->most_held.partition = i;
        }
    }
}
