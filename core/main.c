/* main.c - tidemark: one binary, nouns then verbs. */
#include "base/map.h"
#include "base/must.h"
#include "base/streams.h"
#include "base/version.h"
#include "server/broker/broker.h"
#include "serve.h"
#include "tools/cli/cli.h"
#include "tools/cli/help.h"
#include "tools/cluster/ops_commands.h"
#include "tools/dlq/dlq_verb.h"
#include "tools/plugin/plugin_verb.h"
#include "tools/mirror/mirror_commands.h"
#include "tools/schema/schema_commands.h"
#include "tools/security/security_commands.h"
#include "tools/job/job.h"
#include "tools/pipeline/worker.h"
#include "tools/mirror/mirror.h"
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/random.h>
#include <unistd.h>

enum { VERSION_LINE_MAX = 128 };

/* Before the first map is made. */
static void main_seed_maps(void)
{
    uint64_t key[2];

    must(getrandom(key, sizeof(key), 0) == (ssize_t)sizeof(key));
    map_seed(key[0], key[1]);
}

/* Whoever starts us may have closed standard input, output or error. The next
 * file that is opened would get that number, and what is printed would go into
 * it. Opened the wrong way round, they fail as closed ones do. */
static void main_hold_streams(void)
{
    for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; fd++) {
        int mode = fd == STDIN_FILENO ? O_WRONLY : O_RDONLY;

        if (fcntl(fd, F_GETFD) < 0 && open("/dev/null", mode) != fd) {
            _exit(EXIT_FAILURE); /* there may be nowhere to say it */
        }
    }
}

int main(int argc, char **argv)
{
    const struct args_group groups[] = {
        serve_commands, cli_commands,    ops_commands,    plugin_commands,
        dlq_commands,   schema_commands, mirror_commands, security_commands};
    const struct help help = {.groups = groups,
                              .count = ARRAY_COUNT(groups),
                              .version = "tidemark " BROKER_VERSION};
    char version[VERSION_LINE_MAX];

    main_hold_streams();
    streams_open();
    main_seed_maps();
    if (job_is_meant(argc, argv)) {
        return job_main(groups, ARRAY_COUNT(groups));
    }
    if (job_lag_is_meant(argc, argv)) {
        return job_lag_main();
    }
    if (job_alerts_is_meant(argc, argv)) {
        return job_alerts_main();
    }
    if (worker_is_meant(argc, argv)) {
        return worker_main();
    }
    if (mirror_is_meant(argc, argv)) {
        mirror_main();
    }
    if (argc == 3 && strcmp(argv[1], "help") == 0 &&
        help_print(&help, argv[2])) {
        return args_output(ARGS_DONE);
    }
    (void)snprintf(version, sizeof(version), "%s (commit %s)", help.version,
                   version_commit);
    return args_run(groups, ARRAY_COUNT(groups),
                    "tidemark: a broker for every Apache Kafka client, and "
                    "what it takes to use one.",
                    version, argc, argv);
}
