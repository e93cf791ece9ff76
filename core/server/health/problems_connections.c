/* problems_connections.c - connections that the listeners have refused. A
 * client sees only that its connection is closed. */
#include "server/health/problems.h"

#include "config/settings/settings.h"
#include "io/net/net.h"

enum { CONNECTIONS_SHOWN_MS = 60000 }; /* after the last refusal */

#define CONNECTIONS_FIND "close unused ones (see the SQL table `connections`)"
#define CONNECTIONS_ULIMIT                                                     \
    "raise ulimit -n (LimitNOFILE in systemd) and restart the broker"

static struct problem connections_describe(const struct problems *problems,
                                           const struct net_refusals *refusals,
                                           enum net_refusal kind)
{
    const struct settings *settings = problems->options->settings;
    bool is_capped = refusals->limit < settings->limits.connections;

    if (kind == NET_REFUSAL_DESCRIPTORS) {
        return (struct problem){
            .cause = "descriptors",
            .text = STR_LIT("no file descriptors were left"),
            .remedy = STR_LIT(CONNECTIONS_ULIMIT
                              ", or lower limits.connections; if the whole "
                              "machine has none left, raise fs.file-max")};
    }
    if (kind == NET_REFUSAL_ADDRESS) {
        return (struct problem){
            .cause = "address",
            .text = arena_printf(
                problems->arena,
                "%u are allowed from one address (limits.connections_per_ip), "
                "and the last came from %s",
                settings->limits.connections_per_ip, refusals->address),
            .remedy = STR_LIT(CONNECTIONS_FIND
                              ", or raise limits.connections_per_ip and "
                              "restart the broker")};
    }
    return (struct problem){
        .cause = is_capped ? "files" : "limit",
        .text = arena_printf(
            problems->arena, "%u are allowed (%s)", refusals->limit,
            is_capped ? "half of ulimit -n" : "limits.connections"),
        .remedy = str_of(is_capped ? CONNECTIONS_FIND ", or " CONNECTIONS_ULIMIT
                                   : CONNECTIONS_FIND
                             ", or raise limits.connections and restart the "
                             "broker")};
}

void problems_find_refused_connections(struct problems *problems)
{
    const struct problems_options *options = problems->options;
    int64_t now_ms = env_now_ms(loop_env(controller_loop(options->controller)));
    struct net_refusals refusals;

    if (options->net == NULL) {
        return;
    }
    refusals = net_refusals(options->net);
    for (enum net_refusal kind = 0; kind < NET_REFUSALS; kind++) {
        struct problem problem;

        if (refusals.at_ms[kind] == 0 ||
            now_ms - refusals.at_ms[kind] >= CONNECTIONS_SHOWN_MS) {
            continue;
        }
        problem = connections_describe(problems, &refusals, kind);
        problem.kind = PROBLEM_CONNECTIONS;
        problem.text = arena_printf(
            problems->arena,
            "broker %d has refused connections in the last minute: %s",
            (int)controller_node_id(options->controller), problem.text.ptr);
        problems_add(problems, &problem);
    }
}
