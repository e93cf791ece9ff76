/* consumer_topics_core.c - from a member's names and expression to the topics
 * that it may read.
 *
 * Members with the same expression share its matches. Rights are checked for
 * each member, because members of one group may be different users. */
#include "coordinator/consumer/consumer_private.h"

#include "base/array.h"
#include "base/fingerprint.h"
#include "base/mem.h"

#include <stdlib.h>

/* Each change of topics or rights checks all matches of all members in one
 * turn. So the denied ones have a limit too: this multiple of `subscriptions`.
 */
enum { CONSUMER_DENIED_FACTOR = 4 };

/* An expression that some member subscribes with. */
struct consumer_pattern {
    struct str expression; /* follows this struct */
    uint32_t members;
    bool is_matched;
    struct consumer_profile matches; /* only its names are used */
    void *texts;                     /* of the matches */
    uint64_t bytes;                  /* as counted in the group's */
    struct list unasked;             /* in the group's */
};

static struct str consumer_topics_key(const struct uuid *id)
{
    return str_sub(id, sizeof(*id));
}

struct consumer_followed *
consumer_topics_find(const struct consumer_group *group, struct uuid id)
{
    return map_find(&group->topics, consumer_topics_key(&id));
}

static struct consumer_followed *
consumer_topics_follow(struct consumer_group *group,
                       const struct consumer_topic *topic)
{
    struct consumer_followed *followed = consumer_topics_find(group, topic->id);

    if (followed == NULL) {
        followed = mem_zalloc(sizeof(*followed) + topic->name.len);
        followed->topic.id = topic->id;
        followed->topic.name =
            str_sub(memcpy(followed + 1, topic->name.ptr, topic->name.len),
                    topic->name.len);
        map_put(&group->topics, consumer_topics_key(&topic->id), followed);
    }
    group->partitions_count +=
        topic->partitions_count - followed->topic.partitions_count;
    followed->topic.partitions_count = topic->partitions_count;
    followed->members++;
    return followed;
}

static void consumer_topics_unfollow(struct consumer_group *group,
                                     struct consumer_followed *followed)
{
    if (--followed->members == 0) {
        group->partitions_count -= followed->topic.partitions_count;
        map_remove(&group->topics, consumer_topics_key(&followed->topic.id));
        mem_free(followed);
    }
}

/* Gives the member a new list of topics, which it takes over. */
static void consumer_topics_replace(struct consumer_group *group,
                                    struct consumer_member *member,
                                    struct consumer_followed **topics,
                                    int32_t count, uint64_t digest)
{
    for (int32_t i = 0; i < member->topics_count; i++) {
        consumer_topics_unfollow(group, member->topics[i]);
    }
    mem_free(member->topics);
    group->subscriptions += (uint32_t)(count - member->topics_count);
    group->members_digest += digest - member->digest;
    if (digest != member->digest) {
        consumer_owner_set_stable(group, member, false);
    }
    member->topics = topics;
    member->topics_count = count;
    member->digest = digest;
}

static int consumer_topics_compare(const void *a, const void *b)
{
    return uuid_cmp((*(struct consumer_followed *const *)a)->topic.id,
                    (*(struct consumer_followed *const *)b)->topic.id);
}

/* It is stored, and compared by the next coordinator. A static member counts by
 * its instance id, so that its restart changes nothing. */
static uint64_t consumer_topics_digest(const struct consumer_profile *profile,
                                       struct consumer_followed *const *topics,
                                       int32_t count)
{
    uint64_t digest = 0;

    fingerprint_text(&digest, str_is_null(profile->instance_id)
                                  ? profile->id
                                  : profile->instance_id);
    for (int32_t i = 0; i < count; i++) {
        fingerprint_uuid(&digest, topics[i]->topic.id);
        fingerprint_int(&digest, topics[i]->topic.partitions_count);
    }
    return digest;
}

/* Merges two sorted lists: takes the least name from those that have it. */
static struct str consumer_topics_take_name(struct consumer_profile *a,
                                            struct consumer_profile *b)
{
    int order = a->names_count == 0   ? 1
                : b->names_count == 0 ? -1
                                      : str_cmp(*a->names, *b->names);
    struct str name = order <= 0 ? *a->names : *b->names;

    if (order <= 0) {
        a->names++;
        a->names_count--;
    }
    if (order >= 0) {
        b->names++;
        b->names_count--;
    }
    return name;
}

static void consumer_topics_forget_denied(struct consumer_group *group,
                                          struct consumer_member *member)
{
    group->denied_count -= (uint32_t)member->denied_count;
    member->denied_count = 0;
}

/* Counts a topic that the member may not describe. False: there is no room. */
static bool consumer_topics_count_denied(struct consumer_group *group,
                                         struct consumer_member *member)
{
    if (group->denied_count / CONSUMER_DENIED_FACTOR >=
        group->context->limits.subscriptions) {
        return false;
    }
    group->denied_count++;
    member->denied_count++;
    return true;
}

/* matched: the names that its expression matches. */
static void consumer_topics_resolve(struct consumer_group *group,
                                    struct consumer_member *member,
                                    struct consumer_profile matched)
{
    const struct consumer_context *context = group->context;
    struct consumer_profile named = member->record.profile;
    int64_t room =
        member->topics_count +
        (context->is_memory_spent
             ? 0
             : (int64_t)context->limits.subscriptions - group->subscriptions);
    struct consumer_followed **topics = mem_alloc(
        (size_t)(named.names_count + matched.names_count) * sizeof(*topics));
    int32_t count = 0;

    consumer_topics_forget_denied(group, member);
    while (named.names_count + matched.names_count > 0) {
        struct str name = consumer_topics_take_name(&named, &matched);
        struct consumer_topic topic;
        bool is_allowed;

        if (!context->find_topic(context, name, &topic)) {
            continue;
        }
        is_allowed = context->may_describe(context, &named.client, name);
        if (is_allowed && count < room) {
            topics[count++] = consumer_topics_follow(group, &topic);
        } else if (is_allowed || !consumer_topics_count_denied(group, member)) {
            group->is_cut = true;
            break;
        }
    }
    topics = mem_realloc(topics, (size_t)(count + 1) * sizeof(*topics));
    qsort(topics, (size_t)count, sizeof(*topics), consumer_topics_compare);
    consumer_topics_replace(group, member, topics, count,
                            consumer_topics_digest(&named, topics, count));
}

/* NULL for the null expression. */
static struct consumer_pattern *
consumer_topics_hold_pattern(struct consumer_group *group,
                             struct str expression)
{
    struct consumer_pattern *pattern;

    if (str_is_null(expression)) {
        return NULL;
    }
    pattern = map_find(&group->patterns, expression);
    if (pattern == NULL) {
        pattern = mem_zalloc(sizeof(*pattern) + expression.len);
        pattern->expression =
            str_sub(memcpy(pattern + 1, expression.ptr, expression.len),
                    expression.len);
        map_put(&group->patterns, expression, pattern);
        list_push(&group->unasked, &pattern->unasked);
        group->unmatched_count++;
    }
    pattern->members++;
    return pattern;
}

static void consumer_topics_drop_pattern(struct consumer_group *group,
                                         struct consumer_pattern *pattern)
{
    if (pattern == NULL || --pattern->members > 0) {
        return;
    }
    map_remove(&group->patterns, pattern->expression);
    list_remove(&pattern->unasked);
    group->unmatched_count -= !pattern->is_matched;
    group->matched_bytes -= pattern->bytes;
    mem_free(pattern->texts);
    mem_free(pattern);
}

void consumer_topics_subscribe(struct consumer_group *group,
                               struct consumer_member *member, bool is_stranger)
{
    struct consumer_pattern *pattern =
        consumer_topics_hold_pattern(group, member->record.profile.expression);

    consumer_topics_drop_pattern(group, member->pattern);
    member->pattern = pattern;
    if (pattern == NULL) {
        consumer_topics_resolve(group, member, (struct consumer_profile){0});
    } else if (pattern->is_matched || is_stranger) {
        consumer_topics_resolve(group, member, pattern->matches);
    }
}

void consumer_topics_unsubscribe(struct consumer_group *group,
                                 struct consumer_member *member)
{
    consumer_topics_replace(group, member, NULL, 0, 0);
    consumer_topics_forget_denied(group, member);
    consumer_topics_drop_pattern(group, member->pattern);
    member->pattern = NULL;
}

bool consumer_topics_allow(const struct consumer_member *member,
                           struct uuid topic_id)
{
    struct consumer_followed wanted = {.topic.id = topic_id};
    struct consumer_followed *key = &wanted;

    if (member->topics == NULL) {
        return true; /* not known before the first match */
    }
    return bsearch(&key, member->topics, (size_t)member->topics_count,
                   sizeof(key), consumer_topics_compare) != NULL;
}

struct consumer_partitions
consumer_group_list_shared(const struct consumer_member *member,
                           struct arena *arena)
{
    struct consumer_partitions all = {0};

    for (int32_t t = 0; t < member->topics_count; t++) {
        const struct consumer_topic *topic = &member->topics[t]->topic;

        for (int32_t i = 0; i < topic->partitions_count; i++) {
            *ARRAY_PUSH_LEAN(arena, all.items, all.count) =
                (struct consumer_partition){.topic_id = topic->id, .index = i};
        }
    }
    return all;
}

struct str consumer_group_take_expression(struct consumer_group *group)
{
    struct list *node = list_pop(&group->unasked);

    if (node == NULL) {
        return STR_NULL;
    }
    return container_of(node, struct consumer_pattern, unasked)->expression;
}

/* Keeps as many of the names as the group has room for. */
static void consumer_topics_keep_matches(struct consumer_group *group,
                                         struct consumer_pattern *pattern,
                                         const struct str *names, int32_t count)
{
    struct consumer_profile found = {0};
    struct arena arena = {0};
    uint64_t bytes_max = group->context->is_memory_spent
                             ? group->matched_bytes
                             : group->context->limits.bytes;

    consumer_profile_set_names(&found, names, count, &arena);
    group->matched_bytes -= pattern->bytes;
    pattern->bytes = 0;
    for (int32_t i = 0; i < found.names_count; i++) {
        uint64_t bytes = sizeof(struct str) + found.names[i].len;

        if (group->matched_bytes + bytes > bytes_max) {
            group->is_cut = true;
            found.names_count = i;
            break;
        }
        group->matched_bytes += bytes;
        pattern->bytes += bytes;
    }
    mem_free(pattern->texts);
    pattern->texts = mem_alloc(consumer_profile_bytes(&found));
    pattern->matches = consumer_profile_copy(&found, pattern->texts);
    arena_reset(&arena);
}

void consumer_topics_match(struct consumer_group *group, struct str expression,
                           const struct str *names, int32_t count)
{
    struct consumer_pattern *pattern = map_find(&group->patterns, expression);

    if (pattern == NULL) {
        return;
    }
    consumer_topics_keep_matches(group, pattern, names, count);
    list_remove(&pattern->unasked);
    group->unmatched_count -= !pattern->is_matched;
    pattern->is_matched = true;
    for (uint32_t i = 0; i < group->members_count; i++) {
        if (group->members[i]->pattern == pattern) {
            consumer_topics_resolve(group, group->members[i], pattern->matches);
        }
    }
}
