/* quorum_changes.h - part of quorum_world.c: images, changes of the members,
 * hand-overs, closed connections, and the watch over votes. */
#ifndef SIM_QUORUM_CHANGES_H
#define SIM_QUORUM_CHANGES_H

/* Images. The state behind an index is in world->truth, so only the label has
 * to travel. */

struct image {
    struct node *from;
    uint64_t to;
    uint64_t command_index;
    struct arena arena;
    struct str label;
};

static void image_installed(void *arg)
{
    struct node *n = arg;

    world->installs++;
    quorum_install_end(n->quorum, true);
}

static void image_replace(void *arg)
{
    struct image *image = arg;
    struct node *n = node_with(image->to);

    if (world->chaos && below(8) == 0) {
        quorum_install_end(n->quorum, false);
        return;
    }
    if (image->command_index < n->applied) {
        broken("an image takes node %llu back", (unsigned long long)n->id);
    }
    n->applied = image->command_index;
    n->durable = n->applied;
    n->hash = world->truth[n->applied];
    simenv_post_in_us(n->sim, (int64_t)below(3000), image_installed, NULL, n);
    if (world->chaos && below(3) == 0) {
        fault_arm(&n->fault, 1 + below(40));
    }
}

static void image_arrives(void *arg)
{
    struct image *image = arg;
    struct node *n = node_with(image->to);

    if (n->quorum != NULL && n->id == image->to &&
        n->side == image->from->side &&
        quorum_install_begin(n->quorum, image->label, &image->command_index) ==
            ERR_NONE) {
        say("node %llu installs %llu", (unsigned long long)n->id,
            (unsigned long long)image->command_index);
        simenv_post_in_us(n->sim, (int64_t)below(2000), image_replace, NULL,
                          image);
        n->dying |= world->chaos && below(6) == 0;
    }
}

static void image_sent(void *arg)
{
    struct image *image = arg;

    quorum_image_sent(image->from->quorum, image->to);
}

static void node_send_image(void *network, uint64_t to)
{
    struct node *n = network;
    struct image *image = MEM_NEW(struct image);
    uint64_t index = below(2) == 0 ? n->applied : n->durable;

    *image = (struct image){.from = n, .to = to};
    if (quorum_image_label(n->quorum, index, &image->arena, &image->label) ==
        ERR_NONE) {
        simenv_post_in_us(node_with(to)->sim, (int64_t)below(1000000),
                          image_arrives, NULL, image);
    }
    simenv_post_in_us(n->sim, (int64_t)below(1500000), image_sent, NULL, image);
}

/* Members. */

struct move {
    struct quorum_change change;
    uint64_t adds; /* of that node, when the move was proposed */
};

/* Its id is 0 if the node is not a member. */
static struct quorum_member member_at(struct node *leader, struct node *n)
{
    struct quorum_member members[QUORUM_MEMBERS_MAX];
    uint32_t count = quorum_members(leader->quorum, members);

    for (uint32_t i = 0; i < count; i++) {
        if (node_with(members[i].id) == n) {
            return members[i];
        }
    }
    return (struct quorum_member){0};
}

static void move_done(struct quorum_proposal *proposal, enum err err,
                      uint64_t index)
{
    struct move *move = container_of(proposal, struct move, change.proposal);
    struct node *n = node_with(move->change.id);

    if (err == ERR_NONE) {
        say("change %d of node %llu is at %llu", (int)move->change.kind,
            (unsigned long long)move->change.id, (unsigned long long)index);
        world->changes++;
    }
    if (err == ERR_NONE && move->change.kind == QUORUM_REMOVE &&
        n->quorum != NULL && n->adds == move->adds && below(2) == 0) {
        n->loses_disk = true;
        n->dying = true;
    }
    mem_free(move);
}

static void move_member(void *arg)
{
    struct node *leader = arg;
    uint64_t at = below(world->count);
    struct node *n = &world->nodes[at];
    struct quorum_member member = member_at(leader, n);
    struct move *move = MEM_NEW(struct move);

    n->adds += member.id == 0;
    move->adds = n->adds;
    move->change = (struct quorum_change){
        .kind = member.id == 0  ? QUORUM_ADD
                : member.votes  ? QUORUM_REMOVE
                : below(2) == 0 ? QUORUM_PROMOTE_PAIR
                                : QUORUM_PROMOTE,
        .id = member.id != 0 ? member.id : n->id,
        .address = world->voters[at].address,
        .proposal.done = move_done,
    };
    quorum_change(leader->quorum, &move->change);
}

static void hand_over_done(struct quorum_proposal *proposal, enum err err,
                           uint64_t index)
{
    world->transfers += err == ERR_NONE;
    mem_free(proposal);
}

static void hand_over(void *arg)
{
    struct node *n = arg;
    struct quorum_proposal *proposal = MEM_NEW(struct quorum_proposal);

    proposal->done = hand_over_done;
    quorum_transfer(n->quorum, (int32_t)below(world->count + 1) - 1, proposal);
}

static void found_cluster(void *arg)
{
    struct node *n = arg;
    enum err err =
        quorum_form(n->quorum, world->voters, world->first_count, NULL);

    n->dying |= err != ERR_NONE && err != ERR_BUSY;
}

/* Elections. */

static void suspect_leader(void *arg)
{
    struct node *n = arg;

    if (n->quorum != NULL) {
        quorum_suspect(n->quorum, quorum_node_id(quorum_leader(n->quorum)));
    }
}

/* Every node sees its leader's connection close, rightly or not. */
static void close_connections(void)
{
    for (uint32_t i = 0; i < world->count; i++) {
        struct node *n = &world->nodes[i];

        simenv_post_in_us(n->sim, (int64_t)below(200000), suspect_leader, NULL,
                          n);
    }
}

/* A node votes once in a term. Some die right after their vote. */
static void watch_votes(struct node *n, uint64_t to, struct str frame)
{
    struct arena arena = {0};
    struct raft_message m;
    uint64_t term = 0;

    must(transport_decode(frame, &arena, &m) == ERR_NONE);
    arena_reset(&arena);
    if (m.type == RAFT_REQUEST_VOTE && !m.request_vote.pre_vote) {
        term = m.request_vote.term;
        to = n->id;
    } else if (m.type == RAFT_REQUEST_VOTE_RESULT &&
               m.request_vote_result.vote_granted &&
               !m.request_vote_result.pre_vote) {
        term = m.request_vote_result.term;
    } else {
        return;
    }
    if (term < n->vote_term || (term == n->vote_term && to != n->vote)) {
        broken("node %llu votes twice in term %llu", (unsigned long long)n->id,
               (unsigned long long)term);
    }
    n->vote_term = term;
    n->vote = to;
    n->blinks |= world->chaos && below(8) == 0;
}

/* The planted bug: the disk of a dead node has its term, but not its vote. */
static void forget_vote(struct node *n)
{
    struct disk *disk = simdisk_disk(n->disk);
    struct stable_slots slots = {0};
    struct stable_term term;

    if (stable_load_term(disk, "/quorum", &slots, &term, NULL) == ERR_NONE) {
        term.vote = 0;
        must(stable_keep_term(disk, "/quorum", &slots, &term, NULL) ==
                 ERR_NONE ||
             n->is_full);
    }
    stable_close_term(&slots);
}

#endif
