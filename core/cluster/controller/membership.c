/* membership.c - see membership.h.
 *
 * The mesh knows node ids, but a vote belongs to a disk. So each frame begins
 * with the full ids of its sender and its receiver, and a node drops frames
 * that were meant for an earlier disk. */
#include "cluster/controller/membership_private.h"

#include "base/mem.h"
#include "cluster/controller/image_transfer.h"
#include "wire/reader.h"

enum { MEMBERSHIP_ELECTION_MS = 500 };

static void membership_send(void *network, uint64_t to, struct str frame)
{
    struct membership *m = network;
    struct arena arena = {0};
    struct writer w;

    writer_init(&w, &arena, 2 * sizeof(to) + frame.len);
    writer_i64(&w, (int64_t)quorum_self(m->quorum));
    writer_i64(&w, (int64_t)to);
    writer_raw(&w, frame.ptr, frame.len);
    (void)mesh_send(m->options.mesh, quorum_node_id(to), MESH_RAFT, 0,
                    writer_output(&w));
    arena_reset(&arena);
}

static void membership_receive(void *arg, int32_t node, uint8_t kind,
                               struct str body)
{
    struct membership *m = arg;
    struct reader r;
    uint64_t from;
    uint64_t to;
    size_t bytes;

    reader_init(&r, body.ptr, body.len);
    from = (uint64_t)reader_i64(&r);
    to = (uint64_t)reader_i64(&r);
    bytes = reader_left(&r);
    if (kind != 0 || quorum_node_id(from) != node) {
        return;
    }
    if (to != quorum_self(m->quorum)) {
        m->reached_by = from;
    } else if (!m->is_wary || membership_ask_trusts(m, node)) {
        quorum_receive(m->quorum, from, str_sub(reader_take(&r, bytes), bytes));
    }
}

static void membership_link_changed(void *arg, int32_t node,
                                    enum mesh_state state)
{
    struct membership *m = arg;

    if (state == MESH_CLOSED) {
        quorum_suspect(m->quorum, node);
    }
}

static void membership_send_image(void *network, uint64_t to)
{
    struct membership *m = network;

    if (m->closed == NULL) {
        image_transfers_send(m->transfers, to);
    }
}

struct quorum_member membership_find(const struct membership *m,
                                     int32_t node_id)
{
    struct quorum_member members[QUORUM_MEMBERS_MAX];
    uint32_t count = quorum_members(m->quorum, members);

    for (uint32_t i = 0; i < count; i++) {
        if (quorum_node_id(members[i].id) == node_id) {
            return members[i];
        }
    }
    return (struct quorum_member){.address = ""};
}

/* Tells the mesh of members that cluster.peers may not list. */
static void membership_share_addresses(struct membership *m)
{
    struct quorum_member members[QUORUM_MEMBERS_MAX];
    uint32_t count = quorum_members(m->quorum, members);

    for (uint32_t i = 0; i < m->known_count; i++) {
        if (membership_find(m, m->known[i]).id == 0) {
            mesh_set_peer(m->options.mesh, m->known[i], NULL);
        }
    }
    m->known_count = 0;
    for (uint32_t i = 0; i < count; i++) {
        int32_t node = quorum_node_id(members[i].id);

        if (node != m->options.node_id &&
            strcmp(members[i].address, QUORUM_NO_ADDRESS) != 0) {
            m->known[m->known_count++] = node;
            mesh_set_peer(m->options.mesh, node, members[i].address);
        }
    }
}

static bool membership_votes(const struct membership *m)
{
    struct quorum_member own = membership_find(m, m->options.node_id);

    return own.id == quorum_self(m->quorum) && own.votes &&
           quorum_members_are_agreed(m->quorum);
}

static void membership_changed(void *network)
{
    struct membership *m = network;

    membership_admit_prune(m);
    if (m->is_over || m->address == NULL) {
        return;
    }
    if (quorum_leader(m->quorum) != 0 && (!m->is_outdated || m->is_excused)) {
        m->is_wary = m->is_outdated = m->is_excused = false;
    }
    membership_share_addresses(m);
    membership_ask_start(m);
    if (!m->is_voter && membership_votes(m)) {
        m->is_voter = true;
        if (m->options.joined != NULL) {
            m->options.joined(m->options.quorum.arg);
        }
    }
}

static void membership_copy_peers(struct membership *m,
                                  const struct membership_peer *peers,
                                  uint32_t count)
{
    struct membership_peer *copy;

    arena_reset(&m->arena);
    copy = arena_array(&m->arena, count, sizeof(*copy));
    m->address = NULL;
    m->peers_digest = 0;
    for (uint32_t i = 0; i < count; i++) {
        copy[i].node_id = peers[i].node_id;
        copy[i].address = arena_str(&m->arena, str_of(peers[i].address)).ptr;
        m->peers_digest = forming_digest(m->peers_digest, peers[i].node_id);
        if (peers[i].node_id == m->options.node_id) {
            m->address = copy[i].address;
        }
    }
    m->options.peers = copy;
    m->options.peers_count = count;
}

void membership_set_peers(struct membership *m,
                          const struct membership_peer *peers, uint32_t count)
{
    if (count > 0 && !m->is_over) {
        membership_ask_stop(m);
        membership_copy_peers(m, peers, count);
        membership_ask_start(m);
    }
    m->has_new_peers = true;
    membership_admit_prune(m);
}

/* For an empty folder with peers. The node may have lost an earlier disk, whose
 * votes and entries the others still count on. */
static uint64_t membership_new_id(const struct membership *m)
{
    uint32_t random;

    env_random(m->env, &random, sizeof(random));
    return (uint64_t)(1 + random % INT32_MAX) << 32 |
           quorum_id(m->options.node_id);
}

static void membership_abandoned(void *arg)
{
    (void)arg;
}

/* Standbys do not count: they remain of a growth that was given up. */
static enum err membership_check_alone(struct membership *m, struct why *why)
{
    struct quorum_member members[QUORUM_MEMBERS_MAX];
    uint32_t count = quorum_members(m->quorum, members);
    bool is_alone = count > 0;

    for (uint32_t i = 0; i < count; i++) {
        is_alone &=
            members[i].votes == (members[i].id == quorum_self(m->quorum));
    }
    if (is_alone) {
        return ERR_NONE;
    }
    quorum_close(m->quorum, membership_abandoned, NULL);
    return why_set(why, ERR_INVALID,
                   "\"%s\" belongs to a cluster of several brokers, but "
                   "cluster.peers is not set: set it again, or choose another "
                   "data folder. If the other brokers are lost, see `tidemark "
                   "help cluster recover`",
                   m->options.data_folder);
}

static enum err membership_open_quorum(struct membership *m, struct why *why)
{
    struct quorum_options options = m->options.quorum;
    struct quorum_voter alone = {.id = quorum_id(m->options.node_id),
                                 .address = QUORUM_NO_ADDRESS};
    bool is_alone = m->options.peers_count == 0;
    enum err err;

    options.id = is_alone ? alone.id : membership_new_id(m);
    options.voters = &alone;
    options.voter_count = is_alone ? 1 : 0;
    options.send = membership_send;
    options.send_image = membership_send_image;
    options.on_change = membership_changed;
    options.network = m;
    if (options.limits.election_ms == 0) {
        options.limits.election_ms = MEMBERSHIP_ELECTION_MS;
    }
    err = quorum_open(m->env, &options, &m->quorum, why);
    if (err != ERR_NONE) {
        return err;
    }
    m->is_voter = is_alone || membership_votes(m);
    m->is_wary = !is_alone && m->is_voter;
    return is_alone ? membership_check_alone(m, why) : ERR_NONE;
}

enum err membership_open(struct env *env,
                         const struct membership_options *options,
                         struct membership **out, struct why *why)
{
    struct membership *m = MEM_NEW(struct membership);
    struct mesh_handler frames = {.message = membership_receive,
                                  .changed = membership_link_changed,
                                  .arg = m};
    struct mesh_handler calls = {.request = membership_admit_request, .arg = m};
    enum err err =
        image_transfers_recover(env, options->data_folder, options->meta, why);

    m->env = env;
    m->options = *options;
    list_init(&m->contacts);
    if (err == ERR_NONE) {
        err = membership_open_quorum(m, why);
    }
    if (err != ERR_NONE) {
        mem_free(m);
        return err;
    }
    m->transfers = image_transfers_open(env, options, m->quorum);
    m->options.data_folder = NULL; /* the caller's */
    mesh_handle(options->mesh, MESH_RAFT, &frames);
    mesh_handle(options->mesh, MESH_MEMBERS, &calls);
    membership_set_peers(m, options->peers, options->peers_count);
    *out = m;
    return ERR_NONE;
}

static void membership_quorum_closed(void *arg)
{
    struct membership *m = arg;
    void (*closed)(void *arg) = m->closed;
    void *closed_arg = m->closed_arg;

    arena_reset(&m->arena);
    mem_free(m);
    closed(closed_arg);
}

static void membership_transfers_closed(void *arg)
{
    struct membership *m = arg;

    quorum_close(m->quorum, membership_quorum_closed, m);
}

void membership_close(struct membership *m, void (*done)(void *arg), void *arg)
{
    m->is_over = true;
    m->closed = done;
    m->closed_arg = arg;
    membership_ask_stop(m);
    mesh_handle(m->options.mesh, MESH_RAFT, NULL);
    mesh_handle(m->options.mesh, MESH_MEMBERS, NULL);
    image_transfers_close(m->transfers, membership_transfers_closed, m);
}

struct quorum *membership_quorum(const struct membership *m)
{
    return m->quorum;
}

bool membership_is_voter(const struct membership *m)
{
    return m->is_voter;
}

void membership_abstain(struct membership *m)
{
    if (!m->is_outdated && !m->is_over) {
        m->is_wary = m->is_outdated = true;
        m->incomplete_ms = env_now_ms(m->env);
        membership_ask_start(m);
    }
}

int32_t membership_diverged_peer(const struct membership *m)
{
    return env_now_ms(m->env) < m->diverged_until_ms ? m->diverged_node : -1;
}
