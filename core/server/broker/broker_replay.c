/* broker_replay.c - replays the write-ahead log at a start.
 *
 * The replay comes before the metadata. If a folder cannot take its appends,
 * the files stay, and the start decides once the metadata is current, before
 * the broker registers in a cluster or opens a log. So a refused start costs
 * the broker no right to lead. */
#include "server/broker/broker_private.h"

#include "base/trace.h"
#include "cluster/controller/replay_core.h"
#include "storage/offline/redo.h"

static int64_t broker_redo(struct server *server, bool skips_gaps)
{
    struct redo_options options = {
        .has_replicas = server->settings->cluster.mesh.peer_count > 1,
        .skips_gaps = skips_gaps};
    struct why why = {""};
    int64_t appends;

    gaps_fini(&server->gaps);
    if (redo_logs(loop_env(loops_at(server->loops, 0))->disk,
                  folder_log_path(server->folder), options, &appends,
                  &server->gaps, &why)) {
        broker_failed(server, &why);
    }
    return appends;
}

void broker_replay(struct server *server)
{
    int64_t appends = broker_redo(server, false);

    if (server->clean_start == 0) {
        server->clean_start = folder_unsealed_start(server->folder, appends);
    }
}

static enum replay_verdict broker_judge_gap(const struct server *server,
                                            size_t index)
{
    return replay_judge(controller_state(server->controller),
                        server->settings->node.id, &server->gaps.items[index]);
}

static void broker_skip_gaps(struct server *server)
{
    for (size_t i = 0; i < server->gaps.count; i++) {
        trace(TRACE_WARN,
              "%s. Starting without them, because %s. The files are kept as "
              "*.wal.cut: delete them when the cluster is healthy",
              server->gaps.items[i].cause,
              broker_judge_gap(server, i) == REPLAY_OBSOLETE
                  ? "the partition was deleted or moved away"
                  : "another replica has them");
    }
    (void)broker_redo(server, true);
}

const char *broker_finish_replay(void *arg)
{
    struct server *server = arg;
    enum replay_verdict worst = REPLAY_OBSOLETE;
    struct why why;

    for (size_t i = 0; i < server->gaps.count; i++) {
        worst = MAX(worst, broker_judge_gap(server, i));
    }
    if (worst < REPLAY_WAIT) {
        if (server->gaps.count > 0) {
            broker_skip_gaps(server);
        }
        return NULL;
    }
    for (size_t i = 0; i < server->gaps.count; i++) {
        if (broker_judge_gap(server, i) >= REPLAY_WAIT &&
            (worst == REPLAY_REFUSE || !server->has_told_gaps)) {
            gap_trace(&server->gaps.items[i]);
        }
    }
    server->has_told_gaps = true;
    if (worst == REPLAY_REFUSE) {
        (void)why_set(&why, ERR_DAMAGED,
                      "cannot start: the write-ahead log has acknowledged "
                      "records for the unavailable folders above. Keep the "
                      "*.wal files, follow the remedy for each folder, and "
                      "start again");
        broker_failed(server, &why);
    }
    return "waiting for another replica to lead the partitions whose folders "
           "are unavailable here: start the other brokers, or follow the "
           "remedy in the log and restart this one";
}
