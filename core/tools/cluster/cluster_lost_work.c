/* cluster_lost_work.c - see cluster_lost_work.h. */
#include "tools/cluster/cluster_lost_work.h"

#include "base/array.h"
#include "metadata/model/losses_core.h"
#include "metadata/state/readers_core.h"
#include "tools/client/ask.h"
#include <stdio.h>
#include <stdlib.h>

enum { LOST_WORK_SHOWN = 20 };

static int lost_work_compare(const void *left, const void *right)
{
    const struct loss *a = left;
    const struct loss *b = right;
    int order = a->place.partition - b->place.partition;

    return order != 0 ? order : (a->end > b->end) - (a->end < b->end);
}

static void lost_work_show(const struct loss *rows, size_t count,
                           struct arena *arena)
{
    for (size_t i = 0; i < count && i < LOST_WORK_SHOWN; i++) {
        const struct loss *row = &rows[i];

        fprintf(stderr, "  %s lost offsets %lld to %lld of %s-%d (%s)\n",
                readers_name(arena, row->place.group_id), (long long)row->first,
                (long long)row->end - 1, row->place.topic_name.ptr,
                row->place.partition, loss_causes[row->cause]);
    }
    if (count > LOST_WORK_SHOWN) {
        fprintf(stderr, "  and %zu more ranges\n", count - LOST_WORK_SHOWN);
    }
    fputs("They stay in the SQL table `losses`, but will no longer be reported "
          "as a problem.\n",
          stderr);
}

/* last: of its partition. Offsets that are lost meanwhile stay a problem. */
static enum err lost_work_send(struct cluster_verb *job,
                               const struct loss *last)
{
    struct json_member range =
        JSON_GROUP(JSON_TEXT("topic", last->place.topic_name),
                   JSON_NUMBER("partition", last->place.partition),
                   JSON_NUMBER("end_offset", last->end));
    enum err err = ask_change(
        job->cli.place,
        JSON_GROUP(JSON_WORD("verb", "cluster.accept_lost_work"), range), NULL,
        NULL, &job->cli.why);

    if (!err && job->is_json) {
        JSON_ROW(stdout, range);
    } else if (!err) {
        printf("The lost work in %s-%d is accepted, up to offset %lld.\n",
               last->place.topic_name.ptr, last->place.partition,
               (long long)last->end - 1);
    }
    return err;
}

enum err cluster_lost_work_accept(struct cluster_verb *job, int64_t partition,
                                  bool *found)
{
    const struct sorted_list *all = &job->view.state.losses;
    struct loss *rows = NULL;
    size_t count = 0;
    enum err err = ERR_NONE;

    for (int32_t i = 0; i < all->count; i++) {
        const struct loss *row = sorted_list_at(all, i);

        if (row->accepted_at_ms == LOSS_OPEN &&
            str_eq(row->place.topic_name, str_of(job->cli.args->operands[0])) &&
            (partition < 0 || partition == row->place.partition)) {
            *ARRAY_PUSH_LEAN(&job->view.arena, rows, count) = *row;
        }
    }
    *found = rows != NULL;
    if (rows == NULL) {
        return ERR_NONE;
    }
    qsort(rows, count, sizeof(*rows), lost_work_compare);
    lost_work_show(rows, count, &job->view.arena);
    if (!cluster_agree(&job->cli, "accept the lost work?")) {
        return ERR_NONE;
    }
    for (size_t i = 0; !err && i < count; i++) {
        if (i + 1 == count ||
            rows[i + 1].place.partition != rows[i].place.partition) {
            err = lost_work_send(job, &rows[i]);
        }
    }
    return err;
}
