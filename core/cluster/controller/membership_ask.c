/* membership_ask.c - a node asks its peers until it is a voter with a leader.
 *
 * Each round reads the newest answers (forming_decide()), acts on them, and
 * calls every peer whose last call has ended. */
#include "cluster/controller/membership_private.h"

#include "base/mem.h"
#include "base/trace.h"
#include "io/loop/stall.h"

enum {
    ASK_ROUND_MS = 100,
    ASK_TIMEOUT_MS = 3000,
    ASK_TELL_MS = 2000,        /* a shorter wait is not logged */
    ASK_TELL_AGAIN_MS = 60000, /* for the same reason */
    /* The cluster needs a moment to notice that an earlier process is dead. */
    ASK_REFUSALS_MAX = 3 * FORMING_SILENT_MS / ASK_ROUND_MS,
    /* Voters that can elect a leader without this node have done so by then. */
    ASK_EXCUSE_MS = 4000,
    ASK_CONTACTS_MAX = 2 * QUORUM_MEMBERS_MAX,
};

struct contact {
    struct membership *membership;
    struct list node;
    struct forming_peer peer;
    char address[MESH_ADDRESS_BYTES];
    struct arena arena; /* holds peer.answer */
    struct mesh_call call;
    bool is_calling;
};

static struct contact *ask_contact(struct list *node)
{
    return container_of(node, struct contact, node);
}

/* NULL: the node is this one, or a contact already. */
static struct contact *ask_add_contact(struct membership *m, int32_t node_id,
                                       struct str address, bool is_listed)
{
    struct contact *c;

    list_each(node, &m->contacts)
    {
        if (ask_contact(node)->peer.node_id == node_id) {
            return NULL;
        }
    }
    if (node_id < 0 || node_id == m->options.node_id || address.len == 0 ||
        m->contacts_count == ASK_CONTACTS_MAX) {
        return NULL;
    }
    c = MEM_NEW(struct contact);
    c->membership = m;
    c->peer = (struct forming_peer){
        .node_id = node_id, .address = c->address, .is_listed = is_listed};
    (void)str_copy(address, c->address, sizeof(c->address));
    list_push(&m->contacts, &c->node);
    m->contacts_count++;
    return c;
}

static void ask_add_contacts(struct membership *m)
{
    const struct membership_peer *peers = m->options.peers;
    struct quorum_member members[QUORUM_MEMBERS_MAX];
    uint32_t count = quorum_members(m->quorum, members);

    for (uint32_t i = 0; i < m->options.peers_count; i++) {
        (void)ask_add_contact(m, peers[i].node_id, str_of(peers[i].address),
                              true);
    }
    for (uint32_t i = 0; i < count; i++) {
        (void)ask_add_contact(m, quorum_node_id(members[i].id),
                              str_of(members[i].address), false);
    }
}

static bool ask_read_answer(struct contact *c)
{
    struct member_answer *answer = &c->peer.answer;
    struct str reply;
    struct reader r;

    arena_reset(&c->arena);
    reply = arena_str(&c->arena, c->call.reply);
    reader_init(&r, reply.ptr, reply.len);
    member_answer_decode(&r, &c->arena, 0, answer);
    return reader_finish(&r) == ERR_NONE && answer->id > 0 &&
           quorum_node_id((uint64_t)answer->id) == c->peer.node_id;
}

/* Compares this node's history with that of the peer. */
static void ask_compare(struct membership *m, struct forming_peer *peer)
{
    const struct member_answer *a = &peer->answer;
    uint64_t own = a->checksum == 0
                       ? 0
                       : quorum_checksum(m->quorum, (uint64_t)a->checked_index);

    peer->is_diverged = own != 0 && own != (uint64_t)a->checksum;
    if (m->is_wary && !peer->is_diverged &&
        disk_misses_run(m->options.disk, a->asker_epoch, a->asker_run)) {
        membership_abstain(m);
    }
}

static void ask_answered(struct mesh_call *call)
{
    struct contact *c = container_of(call, struct contact, call);
    const struct member_answer *answer = &c->peer.answer;
    struct membership *m = c->membership;
    const struct contact *leader;

    c->is_calling = false;
    c->peer.has_answered = call->err == ERR_NONE && ask_read_answer(c);
    mesh_call_end(call);
    if (!c->peer.has_answered) {
        return;
    }
    ask_compare(m, &c->peer);
    /* The leader may be missing in this node's cluster.peers. */
    leader = ask_add_contact(m, quorum_node_id((uint64_t)answer->leader),
                             answer->leader_address, false);
    if (leader != NULL) {
        mesh_set_peer(m->options.mesh, leader->peer.node_id, leader->address);
    }
}

static void ask_call_all(struct membership *m, const struct forming_plan *plan)
{
    struct member_hello hello = {
        .id = (int64_t)quorum_self(m->quorum),
        .address = str_of(m->address),
        .term = quorum_term(m->quorum),
        .has_data = quorum_last(m->quorum) > 0,
        .is_following = quorum_leader(m->quorum) != 0,
        .leader = (int64_t)plan->leader,
        .applied = (int64_t)meta_applied(m->options.meta),
        .is_outdated = m->is_outdated && !m->is_excused,
        .is_unreached = m->reached_by != plan->leader,
        .is_diverged = plan->action == FORMING_DIVERGED,
        .has_partitions = m->options.disk->has_partitions,
        .supported_level = STATE_SCHEMA_VERSION,
    };

    list_each(node, &m->contacts)
    {
        struct contact *c = ask_contact(node);

        if (!c->is_calling) {
            c->is_calling = true;
            c->call = (struct mesh_call){.to = c->peer.node_id,
                                         .purpose = MESH_MEMBERS,
                                         .timeout_ms = ASK_TIMEOUT_MS,
                                         .done = ask_answered};
            member_hello_encode(mesh_call_begin(&c->call), 0, &hello);
            mesh_call(m->options.mesh, &c->call);
        }
    }
}

static struct forming_view ask_view(struct membership *m,
                                    struct forming_peer peers[ASK_CONTACTS_MAX])
{
    struct forming_view view = {
        .id = quorum_self(m->quorum),
        .has_data = quorum_last(m->quorum) > 0,
        .has_partitions = m->options.disk->has_partitions,
        .is_outdated = m->is_outdated,
        .is_excused = m->is_excused,
        .applied = (int64_t)meta_applied(m->options.meta),
        .last = (int64_t)quorum_last(m->quorum),
        .peers_digest = m->peers_digest,
        .peers = peers};

    list_each(node, &m->contacts)
    {
        peers[view.peers_count++] = ask_contact(node)->peer;
    }
    return view;
}

static struct forming_plan ask_decide(struct membership *m)
{
    struct forming_peer peers[ASK_CONTACTS_MAX];
    struct forming_view view = ask_view(m, peers);

    return forming_decide(&view);
}

bool membership_ask_trusts(struct membership *m, int32_t node_id)
{
    struct forming_peer peers[ASK_CONTACTS_MAX];
    struct forming_view view = ask_view(m, peers);

    return view.peers_count > 0 && forming_trusts(&view, node_id);
}

/* An old folder may vote when all voters answer and still elect nobody, as when
 * all folders were restored. The newest entries that exist are then known. */
static void ask_review_excuse(struct membership *m)
{
    int64_t now_ms = env_now_ms(m->env);

    list_each(node, &m->contacts)
    {
        const struct forming_peer *peer = &ask_contact(node)->peer;
        struct quorum_member member = membership_find(m, peer->node_id);

        if (member.votes && !(peer->has_answered && peer->answer.has_data)) {
            m->incomplete_ms = now_ms;
        }
    }
    m->is_excused =
        m->is_outdated && now_ms - m->incomplete_ms >= ASK_EXCUSE_MS;
}

/* tell: options.left, options.replaced or options.quorum.failed. */
static void ask_give_up(struct membership *m,
                        void (*tell)(void *arg, const struct why *why),
                        const struct why *why)
{
    m->is_over = true;
    membership_ask_stop(m);
    tell(m->options.quorum.arg, why);
}

static void ask_found(struct membership *m)
{
    struct quorum_voter voters[ASK_CONTACTS_MAX + 1] = {
        {.id = quorum_self(m->quorum), .address = m->address}};
    uint32_t count = 1;
    struct why why;
    enum err err;

    list_each(node, &m->contacts)
    {
        const struct forming_peer *peer = &ask_contact(node)->peer;

        if (peer->is_listed) {
            voters[count++] = (struct quorum_voter){
                .id = (uint64_t)peer->answer.id, .address = peer->address};
        }
    }
    err = quorum_form(m->quorum, voters, count, &why);
    if (err == ERR_NONE) {
        trace(TRACE_INFO,
              "cluster: every peer is empty; forming a new cluster");
    } else if (err != ERR_BUSY) {
        why_wrap(&why, err, "cannot form the cluster");
        ask_give_up(m, m->options.quorum.failed, &why);
    }
}

static void ask_tell_reason(struct membership *m, const struct why *why)
{
    int64_t now_ms = env_now_ms(m->env);
    bool is_new = strcmp(why->text, m->told.text) != 0;

    /* A healthy start passes through alarming reasons for a moment. */
    if (strcmp(why->text, m->reason.text) != 0) {
        m->reason = *why;
        m->reason_ms = now_ms;
    }
    if (stall_of_control_loop(ASK_TELL_MS).lasted_ms > 0) {
        return; /* the peers only seem silent */
    }
    if ((is_new && now_ms - MAX(m->reason_ms, m->told_ms) >= ASK_TELL_MS) ||
        now_ms - m->told_ms >= ASK_TELL_AGAIN_MS) {
        m->told = *why;
        m->told_ms = now_ms;
        trace(TRACE_WARN, "cluster: %s", why->text);
    }
}

static void ask_perform(struct membership *m, const struct forming_plan *plan)
{
    static const struct why slow_disk = {
        .text =
            "this broker waits, because its disk is too slow for the "
            "election of a controller: check the volume of its data folder"};

    m->refusals = plan->action == FORMING_REFUSED ? m->refusals + 1 : 0;
    if (plan->action == FORMING_FOUND) {
        ask_found(m);
    } else if (plan->action == FORMING_LEFT) {
        ask_give_up(m, m->options.left, &plan->why);
    } else if (plan->action == FORMING_REJOIN) {
        ask_give_up(m, m->options.replaced, &plan->why);
    } else if (m->refusals > ASK_REFUSALS_MAX) {
        ask_give_up(m, m->options.quorum.failed, &plan->why);
    } else {
        if (quorum_is_term_overdue(m->quorum)) {
            ask_tell_reason(m, &slow_disk);
        } else if (plan->action != FORMING_REFUSED) {
            ask_tell_reason(m, &plan->why);
        }
        ask_call_all(m, plan);
    }
}

static bool ask_has_reason(const struct membership *m)
{
    return !m->is_voter || m->is_outdated || quorum_leader(m->quorum) == 0 ||
           strcmp(membership_find(m, m->options.node_id).address, m->address) !=
               0;
}

static void ask_round(struct env_timer *timer)
{
    struct membership *m = container_of(timer, struct membership, timer);
    struct forming_plan plan;

    if (!ask_has_reason(m)) {
        membership_ask_stop(m);
        return;
    }
    env_timer_set(m->env, timer, ASK_ROUND_MS);
    if (quorum_is_leader(m->quorum)) { /* its address has changed */
        membership_admit_change(m, QUORUM_ADD, quorum_self(m->quorum),
                                str_of(m->address));
        return;
    }
    ask_add_contacts(m);
    ask_review_excuse(m);
    plan = ask_decide(m);
    ask_perform(m, &plan);
}

bool membership_has_lost_disk(const struct membership *m, int32_t node_id)
{
    list_each(node, &m->contacts)
    {
        const struct forming_peer *peer = &ask_contact(node)->peer;

        if (peer->node_id == node_id && peer->has_answered) {
            return (uint64_t)peer->answer.id != membership_find(m, node_id).id;
        }
    }
    return false;
}

void membership_ask_start(struct membership *m)
{
    if (m->is_asking || m->address == NULL || !ask_has_reason(m)) {
        return;
    }
    m->is_asking = true;
    m->refusals = 0;
    m->told.text[0] = '\0';
    m->told_ms = env_now_ms(m->env);
    m->timer.fire = ask_round;
    env_timer_set(m->env, &m->timer, 0);
}

void membership_ask_stop(struct membership *m)
{
    struct list *node;

    m->is_asking = false;
    m->contacts_count = 0;
    env_timer_stop(m->env, &m->timer);
    while ((node = list_pop(&m->contacts)) != NULL) {
        struct contact *c = ask_contact(node);

        mesh_call_end(&c->call);
        arena_reset(&c->arena);
        mem_free(c);
    }
}
