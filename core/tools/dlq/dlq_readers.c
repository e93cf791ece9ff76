/* dlq_readers.c - see dlq_readers.h. */
#include "tools/dlq/dlq_readers.h"

#include "base/array.h"
#include "metadata/model/pipeline_core.h"
#include "tools/cli/print.h"
#include "tools/client/configs.h"
#include "tools/client/group_state.h"
#include "tools/dlq/dlq_letter_core.h"
#include <stdlib.h>

enum { DLQ_GROUPS_AT_ONCE = 100 };

void dlq_readers_note(struct dlq_readers *readers, struct dlq_topic *dlq,
                      const struct record *letter)
{
    struct str group = dlq_letter_note(letter, "errors.group");

    if (group.len == 0) {
        return;
    }
    if (readers->jobs++ == 0) {
        readers->owner = arena_str(&dlq->arena, group);
    } else if (!str_eq(readers->owner, group)) {
        readers->owner = STR_NULL;
    }
}

/* topics: each name has a comma on both sides. */
static bool dlq_readers_match(const struct described_group *state,
                              const char *topics, struct arena *arena)
{
    for (size_t i = 0; i < state->partitions_count; i++) {
        struct str name =
            arena_printf(arena, ",%.*s,", STR_ARG(state->partitions[i].topic));

        if (strstr(topics, name.ptr) != NULL) {
            return true;
        }
    }
    return false;
}

/* A pipeline that has never run has no group yet. */
static void dlq_readers_ask_pipelines(struct dlq_readers *readers,
                                      struct dlq_topic *dlq)
{
    struct str ids = configs_ask_one(
        dlq->client, dlq->topic, STR_LIT("tidemark.pipelines"), &dlq->arena);

    for (size_t at = 0; at < ids.len;) {
        const char *comma = memchr(ids.ptr + at, ',', ids.len - at);
        size_t end = comma == NULL ? ids.len : (size_t)(comma - ids.ptr);
        struct str id = str_sub(ids.ptr + at, end - at);
        bool is_new = !str_is_null(pipeline_of_group(id));

        for (int32_t i = 0; is_new && i < readers->groups_count; i++) {
            is_new = !str_eq(readers->groups[i], id);
        }
        if (is_new) {
            *ARRAY_PUSH_LEAN(&dlq->arena, readers->groups,
                             readers->groups_count) = id;
        }
        at = end + 1;
    }
}

static void dlq_readers_ask_node(struct dlq_readers *readers,
                                 struct dlq_topic *dlq, int32_t node,
                                 const char *topics)
{
    struct list_groups_response list;

    if (group_state_list(dlq->client, node, &dlq->arena, &list, NULL)) {
        readers->is_incomplete = true;
        return;
    }
    for (int32_t at = 0; at < list.groups_count; at += DLQ_GROUPS_AT_ONCE) {
        int32_t count = MIN(list.groups_count - at, DLQ_GROUPS_AT_ONCE);
        struct group_query queries[DLQ_GROUPS_AT_ONCE];
        struct arena arena = {0};

        for (int32_t i = 0; i < count; i++) {
            queries[i].name = list.groups[at + i].group_id;
        }
        group_state_ask_node(dlq->client, node, true, queries, (size_t)count,
                             &arena);
        for (const struct group_query *q = queries; q < queries + count; q++) {
            if (q->err) {
                readers->is_incomplete |=
                    q->err != ERR_GROUP_ID_NOT_FOUND &&
                    q->err != ERR_GROUP_AUTHORIZATION_FAILED;
            } else if (!str_eq(q->name, readers->owner) &&
                       dlq_readers_match(&q->state, topics, &arena)) {
                *ARRAY_PUSH_LEAN(&dlq->arena, readers->groups,
                                 readers->groups_count) = q->name;
            }
        }
        arena_reset(&arena);
    }
}

static int dlq_readers_compare(const void *a, const void *b)
{
    return str_cmp(*(const struct str *)a, *(const struct str *)b);
}

void dlq_readers_ask(struct dlq_readers *readers, struct dlq_topic *dlq)
{
    static const struct client_topics none = {.count = 0};
    struct metadata_response cluster;
    struct str views;
    struct str topics;

    if (readers->jobs == 0) {
        return;
    }
    if (client_metadata(dlq->client, &none, &dlq->arena, &cluster, NULL)) {
        readers->is_incomplete = true;
        return;
    }
    views =
        configs_ask_one(dlq->client, dlq->topic, CONFIGS_VIEWS, &dlq->arena);
    views = str_is_null(views) ? STR_LIT("") : views;
    topics = arena_printf(&dlq->arena, ",%.*s,%.*s,", STR_ARG(dlq->topic),
                          STR_ARG(views));
    for (int32_t i = 0; i < cluster.brokers_count; i++) {
        dlq_readers_ask_node(readers, dlq, cluster.brokers[i].node_id,
                             topics.ptr);
    }
    dlq_readers_ask_pipelines(readers, dlq);
    if (readers->groups_count > 1) {
        qsort(readers->groups, (size_t)readers->groups_count,
              sizeof(*readers->groups), dlq_readers_compare);
    }
}

void dlq_readers_print(const struct dlq_readers *readers, bool is_dry)
{
    if (readers->jobs == 0) {
        return;
    }
    printf("Every reader of the topic %s get the dead jobs again%s\n",
           is_dry ? "would" : "will",
           readers->groups_count > 0 ? ", also:" : ".");
    for (int32_t i = 0; i < readers->groups_count; i++) {
        struct str id = readers->groups[i];
        struct str pipeline = pipeline_of_group(id);

        fputs(pipeline.len > 0 ? "  pipeline " : "  group ", stdout);
        print_field(stdout, pipeline.len > 0 ? pipeline : id);
        fputc('\n', stdout);
    }
    if (readers->is_incomplete) {
        puts("A broker did not list its groups; see `tidemark group list`.");
    }
}
