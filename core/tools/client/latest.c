/* latest.c - chooses the latest records of a topic, as a sample. */
#include "tools/client/latest.h"

#include "tools/client/place.h"

enum err latest_place(struct receiver *receiver,
                      const struct metadata_response_topic *topic,
                      int64_t count, bool is_exact, struct arena *arena,
                      struct why *why)
{
    size_t partitions = (size_t)topic->partitions_count;
    int64_t *first = arena_array(arena, partitions, sizeof(*first));
    int64_t *end = arena_array(arena, partitions, sizeof(*end));
    enum err err =
        place_find(receiver->client, topic, PLACE_FIRST, first, arena, why);
    double all = 0;
    double most = 0;
    double carried = 0; /* what the earlier partitions have rounded away */

    err = err ? err
              : place_find(receiver->client, topic, PLACE_STABLE_RECORDS_END,
                           end, arena, why);
    if (err) {
        return err;
    }
    for (size_t i = 0; i < partitions; i++) {
        all += (double)(end[i] - first[i]);
        most = MAX(most, (double)(end[i] - first[i]));
    }
    is_exact = is_exact || 2 * most * (double)count < all;
    receiver->partitions =
        arena_array(arena, partitions, sizeof(*receiver->partitions));
    receiver->partition_count = topic->partitions_count;
    for (size_t i = 0; i < partitions; i++) {
        double share = all <= (double)count ? 1 : (double)count / all;
        double wanted = (double)(end[i] - first[i]) * share + carried;
        int64_t records = MIN((int64_t)(wanted + 0.5), end[i] - first[i]);

        carried = is_exact ? wanted - (double)records : 0;
        receiver->partitions[i] = (struct receiver_partition){
            .index = topic->partitions[i].partition_index,
            .leader = topic->partitions[i].leader_id,
            .position = end[i] - records,
            .end = end[i]};
    }
    return ERR_NONE;
}
