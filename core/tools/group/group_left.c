/* group_left.c - see group_left.h. */
#include "tools/group/group_left.h"

#include "metadata/model/pipeline_core.h"
#include "tools/client/ask.h"

struct group_left_topic {
    struct str group_id;
    struct str topic;
    struct group_left_topic *next;
};

static void group_left_take(void *arg, const struct jsontree *row,
                            struct str text)
{
    struct group_left *left = arg;
    struct arena *arena = left->cli->args->arena;
    struct group_left_topic *item = ARENA_NEW(arena, struct group_left_topic);

    (void)text;
    *item = (struct group_left_topic){jsontree_bytes(row, "group_id", arena),
                                      jsontree_bytes(row, "topic", arena),
                                      left->first};
    left->first = item;
}

static void group_left_ask(struct group_left *left)
{
    struct why why;
    const char *place = cli_place_of_client(left->cli, &why);

    left->is_asked = true;
    if (place != NULL) {
        (void)!ask(place, STR_LIT("{\"verb\":\"live.left_offsets\"}"),
                   group_left_take, left, &why);
    }
}

struct str group_left_mark(struct group_left *left,
                           struct described_group *state)
{
    struct str id = state->group->group_id;
    struct str topic = STR_NULL;

    if (str_is_null(pipeline_of_group(id))) {
        return topic;
    }
    if (!left->is_asked) {
        group_left_ask(left);
    }
    for (const struct group_left_topic *at = left->first; at != NULL;
         at = at->next) {
        for (size_t i = 0;
             str_eq(at->group_id, id) && i < state->partitions_count; i++) {
            struct group_partition *part = &state->partitions[i];

            if (str_eq(part->topic, at->topic)) {
                part->is_gone = true;
                part->end = -1;
                topic = at->topic;
            }
        }
    }
    return topic;
}
