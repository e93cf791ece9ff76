/* seating_core.c - searches in a seating, and the rules for a valid plan. */
#include "plugin/tm/seating_core.h"

#include <inttypes.h>
#include <stdlib.h>

static int seating_compare_texts(const void *a, const void *b)
{
    return str_cmp(*(const struct str *)a, *(const struct str *)b);
}

static int seating_compare_numbers(const void *a, const void *b)
{
    int32_t x = *(const int32_t *)a;
    int32_t y = *(const int32_t *)b;

    return (x > y) - (x < y);
}

void seating_sort(void *items, int32_t count, size_t item_bytes)
{
    qsort(items, (size_t)count, item_bytes, seating_compare_texts);
}

void seating_sort_topics(struct seating_member *member)
{
    int32_t *topics = member->topics;
    int32_t kept = 0;

    qsort(topics, (size_t)member->topics_count, sizeof(*topics),
          seating_compare_numbers);
    for (int32_t i = 0; i < member->topics_count; i++) {
        if (kept == 0 || topics[kept - 1] != topics[i]) {
            topics[kept++] = topics[i];
        }
    }
    member->topics_count = kept;
}

struct str seating_trim_host(struct str host)
{
    return host.len > 0 && host.ptr[0] == '/'
               ? str_sub(host.ptr + 1, host.len - 1)
               : host;
}

static int64_t seating_count_partitions(const struct seating *seating)
{
    int64_t total = 0;

    for (int32_t t = 0; t < seating->topics_count; t++) {
        total += seating->topics[t].count;
    }
    return total;
}

enum err seating_lay_out(struct seating *seating, struct arena *arena,
                         struct why *why)
{
    int64_t total = seating_count_partitions(seating);

    if (total > SEATING_ITEMS_MAX) {
        return why_set(why, ERR_TOO_LARGE,
                       "the group reads %" PRId64
                       " partitions; assignors handle at most %d",
                       total, SEATING_ITEMS_MAX);
    }
    seating_lay_out_any(seating, arena);
    return ERR_NONE;
}

void seating_lay_out_any(struct seating *seating, struct arena *arena)
{
    int64_t total = seating_count_partitions(seating);

    seating->partitions =
        arena_array(arena, (size_t)total, sizeof(*seating->partitions));
    for (int32_t t = 0; t < seating->topics_count; t++) {
        seating->topics[t].first = seating->partitions_count;
        for (int32_t id = 0; id < seating->topics[t].count; id++) {
            seating->partitions[seating->partitions_count++] =
                (struct seating_partition){.id = id,
                                           .topic = t,
                                           .owner = SEATING_NONE,
                                           .planned = SEATING_NONE,
                                           .leader = -1,
                                           .end_offset = -1,
                                           .committed = -1,
                                           .lag = -1,
                                           .rate = -1};
        }
    }
}

int32_t seating_find_member(const struct seating *seating, struct str id)
{
    const struct seating_member *found =
        bsearch(&id, seating->members, (size_t)seating->members_count,
                sizeof(*found), seating_compare_texts);

    return found == NULL ? SEATING_NONE : (int32_t)(found - seating->members);
}

int32_t seating_find_topic(const struct seating *seating, struct str name)
{
    const struct seating_topic *found =
        bsearch(&name, seating->topics, (size_t)seating->topics_count,
                sizeof(*found), seating_compare_texts);

    return found == NULL ? SEATING_NONE : (int32_t)(found - seating->topics);
}

int32_t seating_find_partition(const struct seating *seating, int32_t topic,
                               int64_t id)
{
    const struct seating_partition *found;
    int32_t key = (int32_t)id;

    if (topic == SEATING_NONE || key != id) {
        return SEATING_NONE;
    }
    found = bsearch(&key, seating->partitions + seating->topics[topic].first,
                    (size_t)seating->topics[topic].count, sizeof(*found),
                    seating_compare_numbers);
    return found == NULL ? SEATING_NONE
                         : (int32_t)(found - seating->partitions);
}

bool seating_subscribes(const struct seating *seating, int32_t member,
                        int32_t topic)
{
    const struct seating_member *m = &seating->members[member];

    return bsearch(&topic, m->topics, (size_t)m->topics_count, sizeof(topic),
                   seating_compare_numbers) != NULL;
}

void seating_clear_plan(struct seating *seating)
{
    for (int32_t p = 0; p < seating->partitions_count; p++) {
        seating->partitions[p].planned = SEATING_NONE;
    }
}

enum err seating_give(struct seating *seating, int32_t member, struct str topic,
                      int64_t id, struct why *why)
{
    struct str member_id = seating->members[member].id;
    int32_t t = seating_find_topic(seating, topic);
    int32_t p = seating_find_partition(seating, t, id);
    int32_t other;

    if (!seating_subscribes(seating, member, t)) {
        return why_set(why, ERR_INVALID,
                       "%.*s-%" PRId64
                       " given to %.*s, which does not subscribe to that topic",
                       STR_ARG(topic), id, STR_ARG(member_id));
    }
    if (p == SEATING_NONE) {
        return why_set(why, ERR_INVALID,
                       "%.*s-%" PRId64 " does not exist: the topic has %" PRId32
                       " partitions, counted from 0",
                       STR_ARG(topic), id, seating->topics[t].count);
    }
    other = seating->partitions[p].planned;
    if (other != SEATING_NONE && other != member) {
        return why_set(why, ERR_INVALID,
                       "%.*s-%" PRId64 " given to both %.*s and %.*s",
                       STR_ARG(topic), id,
                       STR_ARG(seating->members[MIN(other, member)].id),
                       STR_ARG(seating->members[MAX(other, member)].id));
    }
    seating->partitions[p].planned = member;
    return ERR_NONE;
}

int32_t seating_count_moves(const struct seating *seating)
{
    int32_t moves = 0;

    for (int32_t i = 0; i < seating->partitions_count; i++) {
        const struct seating_partition *p = &seating->partitions[i];

        moves += p->owner != SEATING_NONE && p->owner != p->planned;
    }
    return moves;
}

struct seating_lists seating_list_plan(const struct seating *seating,
                                       struct arena *arena)
{
    struct seating_lists lists = {
        arena_array(arena, (size_t)seating->members_count, sizeof(int32_t)),
        arena_array(arena, (size_t)seating->partitions_count, sizeof(int32_t))};

    for (int32_t m = 0; m < seating->members_count; m++) {
        lists.first[m] = SEATING_NONE;
    }
    for (int32_t p = seating->partitions_count - 1; p >= 0; p--) {
        int32_t m = seating->partitions[p].planned;

        if (m != SEATING_NONE) {
            lists.next[p] = lists.first[m];
            lists.first[m] = p;
        }
    }
    return lists;
}
