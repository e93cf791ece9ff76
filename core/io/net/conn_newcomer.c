/* conn_newcomer.c - bounds the number and the time of connections that have not
 * finished their handshake and login: rule 5 of conn.h.
 *
 * Invariant: net_loop->newcomers is sorted by opened_ms. */
#include "io/net/net_private.h"

#include "base/must.h"

enum {
    NEWCOMERS_MAX = 1024, /* of all loops */
    LOOP_NEWCOMERS_MIN = 32,
    /* A handshake or a login is slow after this part of its time limit. */
    SLOW_PART = 6,
};

/* Each may hold one block. Together they leave most of the budget to others. */
static uint32_t newcomer_limit(const struct net *net)
{
    uint64_t all = MIN((uint64_t)NEWCOMERS_MAX,
                       net->options.budget->limit_bytes / 4 / BLOCK_BYTES_MIN);

    all = MIN(all, (uint64_t)net->options.limits.connections / 2);
    return MAX((uint32_t)all / net->loops_count, (uint32_t)LOOP_NEWCOMERS_MIN);
}

/* It has sent nothing, or is slow. One that waits for the broker is neither. */
static bool newcomer_is_stalled(const struct conn *conn)
{
    if (conn->running > 0 || !list_is_empty(&conn->handshake_node)) {
        return false;
    }
    return (conn->tls == NULL && conn->request_count == 0) ||
           conn_now(conn) - conn->stage_begun_ms >=
               conn_options(conn)->limits.half_frame_ms / SLOW_PART;
}

/* The oldest newcomer that is stalled, or whose address has far more of them
 * than conn's. An address never displaces one that has fewer. Otherwise conn
 * itself: if each arrival of a rush ended a running login, none would finish.
 */
static struct conn *newcomer_choose_victim(struct conn *conn)
{
    uint32_t own = *conn->peer_newcomers - 1;

    list_each(node, &conn->net_loop->newcomers)
    {
        struct conn *other = container_of(node, struct conn, newcomer_node);
        uint32_t count = *other->peer_newcomers;

        if (count > 2 * (own + 1) ||
            (count >= own && newcomer_is_stalled(other))) {
            return other;
        }
    }
    return conn;
}

void conn_newcomer_add(struct conn *conn)
{
    struct net_loop *net_loop = conn->net_loop;
    struct peers *peers = &net_loop->newcomer_peers;

    must(peers_add(peers, &conn->peer_key, UINT32_MAX));
    conn->peer_newcomers = peers_count(peers, &conn->peer_key);
    conn->stage_begun_ms = conn->opened_ms;
    conn->is_newcomer = true;
    list_push(&net_loop->newcomers, &conn->newcomer_node);
    if (++net_loop->newcomers_count > newcomer_limit(net_loop->net)) {
        struct conn *victim = newcomer_choose_victim(conn);

        trace_gated(&net_loop->refusals, conn_now(conn), REFUSALS_A_SECOND,
                    "closed %s: too many connections have not finished their "
                    "TLS handshake or login",
                    victim->peer);
        conn_close(victim);
    }
}

void conn_admit(struct conn *conn)
{
    if (conn->is_newcomer) {
        conn->is_newcomer = false;
        conn->net_loop->newcomers_count--;
        list_remove(&conn->newcomer_node);
        peers_remove(&conn->net_loop->newcomer_peers, &conn->peer_key);
    }
}

int64_t conn_newcomer_due_ms(const struct net_loop *net_loop)
{
    if (list_is_empty(&net_loop->newcomers)) {
        return INT64_MAX;
    }
    return container_of(net_loop->newcomers.next, struct conn, newcomer_node)
               ->opened_ms +
           net_loop->net->options.limits.half_frame_ms;
}

void conn_newcomer_reap(struct net_loop *net_loop)
{
    while (conn_newcomer_due_ms(net_loop) <= env_now_ms(net_loop->env)) {
        struct conn *conn =
            container_of(net_loop->newcomers.next, struct conn, newcomer_node);
        struct why why;

        why_set(&why, ERR_TIMEOUT,
                "it did not finish its %s in %lld ms (limits.frame_wait)",
                conn->is_in_handshake ? "TLS handshake" : "login",
                (long long)conn_options(conn)->limits.half_frame_ms);
        conn_log_closing(conn, &why);
        conn_close(conn);
    }
}
