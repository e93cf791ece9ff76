/* client_topic.c - looks up a topic and waits for its leaders. */
#include "tools/client/client_topic.h"

#include "base/args.h"
#include "base/map.h"
#include <inttypes.h>
#include <stdlib.h>

volatile bool client_stop;

enum err client_topic_error(enum err err, struct str topic, struct str detail,
                            struct why *why)
{
    if (err == ERR_TOPIC_ALREADY_EXISTS) {
        return why_set(why, err, "topic \"%.*s\" exists already",
                       STR_ARG(topic));
    }
    if (err == ERR_LEADER_NOT_AVAILABLE && detail.len == 0) {
        detail =
            STR_LIT("a partition has no leader: see `tidemark cluster status`");
    }
    if (detail.len > 0) {
        return why_set(why, err, "topic \"%.*s\": %.*s%s", STR_ARG(topic),
                       STR_ARG(detail), client_remedy(err));
    }
    return why_set(why, err, "topic \"%.*s\": %s (%s)%s", STR_ARG(topic),
                   err_text(err), err_name(err), client_remedy(err));
}

enum err client_topic_unknown(struct client *client, struct str topic,
                              bool create, struct why *why)
{
    static const struct client_topics all = {.count = -1};
    struct args_guess guess = {.typed = topic};
    struct metadata_response response;
    struct arena arena = {0};

    if (client_metadata(client, &all, &arena, &response, NULL) == ERR_NONE) {
        for (int32_t i = 0; i < response.topics_count; i++) {
            if (!response.topics[i].is_internal) {
                args_guess(&guess, response.topics[i].name,
                           response.topics[i].name);
            }
        }
    }
    if (!str_is_null(guess.nearest)) {
        (void)why_set(why, ERR_UNKNOWN_TOPIC_OR_PARTITION,
                      "topic \"%.*s\" does not exist; did you mean \"%.*s\"?",
                      STR_ARG(topic), STR_ARG(guess.nearest));
    } else if (create) {
        (void)why_set(why, ERR_UNKNOWN_TOPIC_OR_PARTITION,
                      "topic \"%.*s\" does not exist; create it with "
                      "`tidemark topic create %.*s`",
                      STR_ARG(topic), STR_ARG(topic));
    } else {
        (void)why_set(why, ERR_UNKNOWN_TOPIC_OR_PARTITION,
                      "topic \"%.*s\" does not exist", STR_ARG(topic));
    }
    arena_reset(&arena);
    return ERR_UNKNOWN_TOPIC_OR_PARTITION;
}

/* Whether the topic is there and the needed partitions have a leader. */
static enum err client_topic_ready(const struct metadata_response_topic *topic,
                                   int32_t needed)
{
    if (topic->error_code != 0) {
        return client_error(topic->error_code);
    }
    for (int32_t i = 0; i < topic->partitions_count; i++) {
        if (topic->partitions[i].leader_id < 0 &&
            (needed == CLIENT_ALL_LEADERS ||
             needed == topic->partitions[i].partition_index)) {
            return ERR_LEADER_NOT_AVAILABLE;
        }
    }
    return topic->partitions_count > 0 ? ERR_NONE : ERR_LEADER_NOT_AVAILABLE;
}

static int client_compare_partitions(const void *a, const void *b)
{
    const struct metadata_response_partition *x = a;
    const struct metadata_response_partition *y = b;

    return x->partition_index < y->partition_index ? -1 : 1;
}

void client_sort_partitions(const struct metadata_response_topic *topic)
{
    qsort(topic->partitions, (size_t)topic->partitions_count,
          sizeof(*topic->partitions), client_compare_partitions);
}

enum err client_topic(struct client *client, struct str name, bool create,
                      struct arena *arena,
                      struct metadata_response_topic **topic, struct why *why)
{
    return client_topic_for(client, name, create, CLIENT_ALL_LEADERS, arena,
                            topic, why);
}

enum err client_topic_for(struct client *client, struct str name, bool create,
                          int32_t needed, struct arena *arena,
                          struct metadata_response_topic **topic,
                          struct why *why)
{
    struct client_topics wanted = {
        .names = &name, .count = 1, .create = create};
    int64_t deadline_ms = client_now_ms() + 10000;
    enum err err;

    for (;;) {
        struct metadata_response response;

        err = client_metadata(client, &wanted, arena, &response, why);
        if (err) {
            return err;
        }
        if (response.topics_count != 1) {
            return why_set(why, ERR_MALFORMED,
                           "topic \"%.*s\": the broker answered for %" PRId32
                           " topics instead of this one",
                           STR_ARG(name), response.topics_count);
        }
        *topic = response.topics; /* the arena's */
        err = client_topic_ready(*topic, needed);
        if (!err) {
            client_sort_partitions(*topic);
            return ERR_NONE;
        }
        /* A topic that is just being created is unknown for a moment. */
        if (!(err == ERR_LEADER_NOT_AVAILABLE ||
              (create && err == ERR_UNKNOWN_TOPIC_OR_PARTITION)) ||
            client_now_ms() > deadline_ms || client_stop) {
            return err == ERR_UNKNOWN_TOPIC_OR_PARTITION
                       ? client_topic_unknown(client, name, true, why)
                       : client_topic_error(err, name, STR_NULL, why);
        }
        client_try_another(client);
        client_sleep(client, 100);
    }
}

enum err client_topic_many(struct client *client, const struct str *names,
                           size_t count, struct arena *arena,
                           struct metadata_response_topic **out,
                           struct why *why)
{
    struct client_topics wanted = {.names = names, .count = (int32_t)count};
    struct metadata_response response;
    struct map answered = {0};
    enum err err = client_metadata(client, &wanted, arena, &response, why);

    for (int32_t i = 0; !err && i < response.topics_count; i++) {
        (void)map_put(&answered, response.topics[i].name, &response.topics[i]);
    }
    for (size_t i = 0; !err && i < count; i++) {
        enum err state = ERR_MALFORMED;

        out[i] = map_find(&answered, names[i]);
        if (out[i] != NULL) {
            state = client_topic_ready(out[i], CLIENT_NO_LEADERS);
        }
        if (state == ERR_NONE) {
            client_sort_partitions(out[i]);
        } else if (state == ERR_UNKNOWN_TOPIC_OR_PARTITION) {
            out[i] = NULL;
        } else {
            /* This call waits for a new topic, and explains other errors. */
            err = client_topic_for(client, names[i], false, CLIENT_NO_LEADERS,
                                   arena, &out[i], why);
        }
    }
    map_fini(&answered);
    return err;
}

enum err client_choose_partition(struct metadata_response_topic *topic,
                                 int32_t partition, struct why *why)
{
    for (int32_t i = 0; i < topic->partitions_count; i++) {
        if (topic->partitions[i].partition_index == partition) {
            topic->partitions[0] = topic->partitions[i];
            topic->partitions_count = 1;
            return ERR_NONE;
        }
    }
    return why_set(why, ERR_INVALID, "topic \"%.*s\" has no partition %" PRId32,
                   STR_ARG(topic->name), partition);
}

bool client_is_first_of_leader(const struct metadata_response_topic *topic,
                               int32_t partition)
{
    int32_t leader = topic->partitions[partition].leader_id;

    for (int32_t i = 0; i < partition; i++) {
        if (topic->partitions[i].leader_id == leader) {
            return false;
        }
    }
    return leader >= 0;
}
