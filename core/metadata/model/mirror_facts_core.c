/* mirror_facts_core.c - the cluster's id follows the struct of an item. */
#include "metadata/model/mirror_facts_core.h"

#include "base/fingerprint.h"

struct command_note_copies_partition mirror_facts_none(struct uuid topic_id,
                                                       int32_t index)
{
    struct command_note_copies_partition facts;

    command_note_copies_partition_init(&facts);
    facts.topic_id = topic_id;
    facts.index = index;
    facts.cluster_id = STR_LIT("");
    return facts;
}

static int mirror_facts_compare(const void *item, const void *key)
{
    const struct command_note_copies_partition *a = item;
    const struct command_note_copies_partition *b = key;
    int order = uuid_cmp(a->topic_id, b->topic_id);

    return order != 0 ? order : (a->index > b->index) - (a->index < b->index);
}

int32_t mirror_facts_seek(const struct sorted_list *list, struct uuid topic_id,
                          int32_t index)
{
    struct command_note_copies_partition key = {.topic_id = topic_id,
                                                .index = index};

    return sorted_list_seek(list, mirror_facts_compare, &key);
}

const struct command_note_copies_partition *
mirror_facts_at(const struct sorted_list *list, int32_t place,
                struct uuid topic_id)
{
    const struct command_note_copies_partition *at =
        sorted_list_at(list, place);

    return at != NULL && uuid_eq(at->topic_id, topic_id) ? at : NULL;
}

struct command_note_copies_partition
mirror_facts_find(const struct sorted_list *list, struct uuid topic_id,
                  int32_t index)
{
    const struct command_note_copies_partition *at = mirror_facts_at(
        list, mirror_facts_seek(list, topic_id, index), topic_id);

    return at != NULL && at->index == index
               ? *at
               : mirror_facts_none(topic_id, index);
}

void mirror_facts_put(struct sorted_list *list,
                      const struct command_note_copies_partition *facts)
{
    const int64_t numbers[] = {
        facts->index,          facts->epoch,        facts->epoch_offset,
        facts->complete_at_ms, facts->gap_end,      facts->promoted_end,
        facts->is_masked,      facts->is_overtaken, facts->cut_epoch};
    int32_t place = mirror_facts_seek(list, facts->topic_id, facts->index);
    const void *before = sorted_list_at(list, place);
    struct command_note_copies_partition *copy =
        sorted_list_item_new(sizeof(*copy) + facts->cluster_id.len + 1);
    uint64_t hash = 0;

    *copy = *facts;
    copy->cluster_id.ptr =
        memcpy(copy + 1, facts->cluster_id.ptr, facts->cluster_id.len);
    fingerprint_uuid(&hash, copy->topic_id);
    fingerprint_text(&hash, copy->cluster_id);
    for (size_t i = 0; i < ARRAY_COUNT(numbers); i++) {
        fingerprint_int(&hash, numbers[i]);
    }
    if (before != NULL && mirror_facts_compare(before, copy) == 0) {
        sorted_list_remove(list, place);
    }
    sorted_list_insert(list, place, copy, hash);
}

bool mirror_facts_merge(struct command_note_copies_partition *facts,
                        const struct command_note_copies_partition *news)
{
    if (facts->cluster_id.len == 0) {
        facts->cluster_id = news->cluster_id;
    } else if (news->cluster_id.len > 0 &&
               !str_eq(facts->cluster_id, news->cluster_id)) {
        return false;
    }
    if (news->epoch > facts->epoch) {
        facts->epoch = news->epoch;
        facts->epoch_offset = news->epoch_offset;
    }
    if (facts->promoted_end < 0) {
        facts->promoted_end = news->promoted_end;
    }
    facts->complete_at_ms = MAX(facts->complete_at_ms, news->complete_at_ms);
    facts->gap_end = MAX(facts->gap_end, news->gap_end);
    facts->is_masked |= news->is_masked;
    facts->is_overtaken |= news->is_overtaken;
    return true;
}
