/* broker_folder.c - a broker whose data folder was old or replaced. */
#include "server/broker/broker_private.h"

#include "base/mem.h"
#include "base/trace.h"

#include <limits.h>
#include <stdio.h>
#include <unistd.h>

enum { COMMAND_LINE_BYTES_MAX = 1 << 17 };

static void broker_tell_old_partition(const struct server *server,
                                      const struct topic *topic, int32_t index)
{
    const struct topic_partition *p = &topic->partitions[index];
    struct replica *replica = replicas_find(server->replicas, topic->id, index);

    if (replica != NULL && p->replicas_count == 1) {
        trace(TRACE_WARN,
              "%s-%d has its only replica in this old data folder: any records "
              "from offset %lld on are missing, and new records reuse their "
              "offsets",
              topic->name.ptr, index,
              (long long)log_end_offset(replica_log(replica)));
    }
}

void broker_tell_old_partitions(const struct server *server)
{
    const struct state *state = controller_state(server->controller);
    struct topic *topic;

    if (!controller_had_old_folder(server->controller)) {
        return;
    }
    for (size_t at = 0; topics_next(&state->topics, &at, &topic);) {
        for (int32_t i = 0; !topic->is_lanes && i < topic->partitions_count;
             i++) {
            broker_tell_old_partition(server, topic, i);
        }
    }
}

/* The arguments of this process, ended by NULL; none if they cannot be read. */
static char **broker_arguments(struct arena *arena)
{
    char *text = arena_alloc(arena, COMMAND_LINE_BYTES_MAX + 1);
    FILE *file = fopen("/proc/self/cmdline", "re");
    size_t bytes = 0;
    size_t count = 0;
    char **arguments;

    if (file != NULL) {
        bytes = fread(text, 1, COMMAND_LINE_BYTES_MAX, file);
        (void)fclose(file);
    }
    arguments = arena_array(arena, bytes + 1, sizeof(*arguments));
    for (size_t at = 0; at < bytes && bytes < COMMAND_LINE_BYTES_MAX;
         at += strlen(text + at) + 1) {
        arguments[count++] = text + at;
    }
    return arguments;
}

/* The process keeps its id, so a service manager notices nothing. The next
 * start treats this run as one that crashed. */
void broker_restart(void *arg)
{
    struct arena arena = {0};
    char **arguments = broker_arguments(&arena);
    char program[PATH_MAX] = "";

    fflush(NULL);
    if (arguments[0] != NULL &&
        readlink("/proc/self/exe", program, sizeof(program) - 1) > 0) {
        signals_restore(&((struct server *)arg)->signals);
        (void)execv(program, arguments);
    }
    arena_reset(&arena);
    broker_failed(arg, &(struct why){"could not restart: start the broker "
                                     "again, and it joins the cluster"});
}
