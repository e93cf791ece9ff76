/* dlq_readers.c - see dlq_readers.h. */
#include "tools/dlq/dlq_readers.h"

#include "tools/client/configs.h"
#include "tools/client/group_state.h"

enum { DLQ_GROUPS_AT_ONCE = 100 };

struct dlq_search {
    struct dlq_topic *dlq;
    struct str owner;
    const char *topics; /* each name has a comma on both sides */
    struct str found;
};

static enum err dlq_readers_judge(struct dlq_search *search,
                                  const struct group_query *query,
                                  struct arena *arena, struct why *why)
{
    if (query->err == ERR_GROUP_ID_NOT_FOUND ||
        query->err == ERR_GROUP_AUTHORIZATION_FAILED ||
        str_eq(query->name, search->owner)) {
        return ERR_NONE;
    }
    if (query->err) {
        return why_set(why, query->err, "could not describe group \"%.*s\": %s",
                       STR_ARG(query->name), err_text(query->err));
    }
    for (size_t i = 0; i < query->state.partitions_count; i++) {
        struct str name = arena_printf(
            arena, ",%.*s,", STR_ARG(query->state.partitions[i].topic));

        if (strstr(search->topics, name.ptr) != NULL) {
            search->found = query->name;
        }
    }
    return ERR_NONE;
}

static enum err dlq_readers_ask_node(struct dlq_search *search, int32_t node,
                                     struct why *why)
{
    struct dlq_topic *dlq = search->dlq;
    struct list_groups_response list;
    enum err err = group_state_list(dlq->client, node, &dlq->arena, &list, why);

    for (int32_t at = 0; !err && at < list.groups_count;
         at += DLQ_GROUPS_AT_ONCE) {
        int32_t count = MIN(list.groups_count - at, DLQ_GROUPS_AT_ONCE);
        struct group_query queries[DLQ_GROUPS_AT_ONCE];
        struct arena arena = {0};

        for (int32_t i = 0; i < count; i++) {
            queries[i].name = list.groups[at + i].group_id;
        }
        group_state_ask_node(dlq->client, node, true, queries, (size_t)count,
                             &arena);
        for (int32_t i = 0; !err && i < count; i++) {
            err = dlq_readers_judge(search, &queries[i], &arena, why);
        }
        arena_reset(&arena);
    }
    return err;
}

/* A pipeline that has never run has no group yet. */
static struct str dlq_readers_find_pipeline(struct dlq_topic *dlq)
{
    struct str ids = configs_ask_one(
        dlq->client, dlq->topic, STR_LIT("tidemark.pipelines"), &dlq->arena);
    const char *comma = ids.len == 0 ? NULL : memchr(ids.ptr, ',', ids.len);

    if (comma != NULL) {
        ids.len = (size_t)(comma - ids.ptr);
    }
    return ids.len == 0 ? STR_NULL : ids;
}

enum err dlq_readers_find(struct dlq_topic *dlq, struct str owner,
                          struct str *out, struct why *why)
{
    static const struct client_topics none = {.count = 0};
    struct str views =
        configs_ask_one(dlq->client, dlq->topic, CONFIGS_VIEWS, &dlq->arena);
    struct dlq_search search = {dlq, owner,
                                .found = dlq_readers_find_pipeline(dlq)};
    struct metadata_response cluster;
    enum err err =
        client_metadata(dlq->client, &none, &dlq->arena, &cluster, why);

    views = str_is_null(views) ? STR_LIT("") : views;
    search.topics = arena_printf(&dlq->arena, ",%.*s,%.*s,",
                                 STR_ARG(dlq->topic), STR_ARG(views))
                        .ptr;
    for (int32_t i = 0;
         !err && str_is_null(search.found) && i < cluster.brokers_count; i++) {
        err = dlq_readers_ask_node(&search, cluster.brokers[i].node_id, why);
    }
    *out = search.found;
    return err;
}
