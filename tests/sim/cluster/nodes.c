/* nodes.c - runs the brokers as a service manager does, and their commands. */
#include "sim/cluster/world.h"

#include <signal.h>
#include <stdarg.h>
#include <stdlib.h>

enum { LOOK_MS = 20, RESTART_MS = 500, HANG_MS = 300000, OUTPUT_BYTES = 65536 };

char command_output[OUTPUT_BYTES];

static char last_line[512];

static void node_print(struct program *program, const char *line)
{
    snprintf(last_line, sizeof(last_line), "%s", line);
    say("  %d| %s", program->machine->id, line);
    check_log_line(line);
    if (strstr(line, " serves at ") != NULL) {
        world.nodes[program->machine->id].has_served = true;
    }
}

static void node_aborted(struct program *program)
{
    wrong("a process of machine %d aborts: %s", program->machine->id,
          last_line);
}

static void node_write_config(const struct node *node)
{
    char *text = mem_printf(
        "local id, peers = %d, {}\n"
        "for n = 1, %d do peers[n] = n .. '@127.0.0.' .. n .. ':9093' end\n"
        "node = { id = id, data_dir = '/data' }\n"
        "cluster = { peers = peers, secret = secret('env:SECRET') }\n"
        "listeners = { { bind = '127.0.0.' .. id .. ':%d' } }\n"
        "limits = { loops = %d, connections = 1000 }\n"
        "storage = { retention_check = '1s' }\n"
        "history = { keep = 0 }\n" /* its samples need a child process */
        "defaults = { config = { ['retention.ms'] = '30d' } }\n"
        "cluster.max_feature_level = %d\n"
        "tier = %s and { folder = '" STORE "', keep_deleted = '%dms' } or nil\n"
        "%s\n",
        node->id, world.node_count, KAFKA_PORT,
        chance(70) ? 1 : 2 + random_below(2), world.holds_level ? 8 : 0,
        world.has_store ? "true" : "false", KEEP_DELETED_MS,
        node->wrong_setting == NULL ? "" : node->wrong_setting);
    enum err err =
        disk_replace(node_disk(node), "/config.lua", text, strlen(text), NULL);

    must(err == ERR_NONE || err == ERR_FULL);
    mem_free(text);
}

static void *node_supervise(void *arg)
{
    struct node *node = arg;

    for (;; sleep_ms(LOOK_MS)) {
        if (node->program.process == NULL && now_ms() >= node->down_until_ms) {
            say("broker %d starts", node->id);
            node->down_until_ms = now_ms() + RESTART_MS;
            node->has_served = false;
            node_write_config(node);
            program_start(&node->program, "serve --config /config.lua");
        }
    }
    return NULL;
}

void nodes_start(void)
{
    setenv("SECRET", "known to all simulated brokers", 1);
    sys.aborted = node_aborted;
    each_node(node)
    {
        node->id = (int)(node - world.nodes);
        node->program = (struct program){.machine = &sys.machines[node->id],
                                         .print = node_print};
        world_thread_start(node_supervise, node);
    }
}

static void program_await(const struct program *program, const char *what)
{
    for (int64_t end_ms = now_ms() + HANG_MS; program->process != NULL;
         sleep_ms(LOOK_MS)) {
        if (now_ms() > end_ms) {
            wrong("%s hangs on machine %d", what, program->machine->id);
        }
    }
}

void node_stop(struct node *node, int signal, int64_t down_ms)
{
    node->down_until_ms = INT64_MAX;
    program_signal(&node->program, signal);
    program_await(&node->program, "a stop");
    node->down_until_ms = now_ms() + down_ms;
}

static void command_print(struct program *program, const char *line)
{
    size_t used = strlen(command_output);

    snprintf(command_output + used, OUTPUT_BYTES - used, "%s\n", line);
    node_print(program, line);
}

int node_command(struct node *node, const char *format, ...)
{
    struct program program = {.machine = node->program.machine,
                              .print = command_print};
    char arguments[512];
    va_list args;

    va_start(args, format);
    vsnprintf(arguments, sizeof(arguments), format, args);
    va_end(args);
    say("machine %d runs: tidemark %s", node->id, arguments);
    command_output[0] = '\0';
    program_start(&program, arguments);
    program_await(&program, arguments);
    return program.status;
}
