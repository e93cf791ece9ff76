/* replica_manager_gates.c - tells the partitions that this node leads about
 * their transactions.
 *
 * A command costs one mail for each loop with a partition that it concerns. A
 * replica gets all its gates together with its role, from an index of the
 * transactions by partition.
 *
 * Every mail names the leader epoch that the state has. So an old leader never
 * hears of a transaction that joined after the election of its successor, who
 * would take the records for an orphan. */
#include "cluster/replica/replica_manager_private.h"

#include "base/mem.h"

/* --- the index --- */

/* Has no padding: its bytes are the key of a map. */
struct joined_key {
    struct uuid topic_id;
    int64_t partition;
};

/* The producers whose transactions have joined a partition; at least one. */
struct joined {
    uint32_t count;
    int64_t producer_ids[];
};

static void joined_add(struct map *index, struct txn_partition partition,
                       int64_t producer_id)
{
    struct joined_key key = {partition.topic_id, partition.index};
    struct joined *joined = map_find(index, str_sub(&key, sizeof(key)));
    uint32_t count = joined == NULL ? 0 : joined->count;

    joined =
        mem_realloc(joined, sizeof(*joined) + (count + 1) * sizeof(int64_t));
    joined->producer_ids[count] = producer_id;
    joined->count = count + 1;
    map_put(index, str_sub(&key, sizeof(key)), joined);
}

static void joined_remove(struct map *index, struct txn_partition partition,
                          int64_t producer_id)
{
    struct joined_key key = {partition.topic_id, partition.index};
    struct joined *joined = map_find(index, str_sub(&key, sizeof(key)));

    for (uint32_t i = 0; joined != NULL && i < joined->count; i++) {
        if (joined->producer_ids[i] == producer_id) {
            joined->producer_ids[i] = joined->producer_ids[--joined->count];
            break;
        }
    }
    if (joined != NULL && joined->count == 0) {
        mem_free(map_remove(index, str_sub(&key, sizeof(key))));
    }
}

void replica_manager_free_joined(struct replica_manager *manager)
{
    struct str key;
    void *joined;

    for (size_t at = 0; map_next(&manager->joined, &at, &key, &joined);) {
        mem_free(joined);
    }
    map_fini(&manager->joined);
    manager->joined = (struct map){0};
}

static void joined_rebuild(struct replica_manager *manager)
{
    const struct transactions *all =
        &controller_state(manager->controller)->transactions;
    const struct transaction *txn = NULL;

    replica_manager_free_joined(manager);
    while ((txn = transactions_next_active(all, txn)) != NULL) {
        for (int32_t i = 0; i < txn->partitions_count; i++) {
            joined_add(&manager->joined, txn->partitions[i],
                       txn->head.writer.id);
        }
    }
}

/* --- all gates of a partition --- */

/* The epoch in which the state lets this node lead; -1: it does not. */
static int32_t gates_leader_epoch(const struct replica_manager *manager,
                                  const struct topic *topic, int32_t partition)
{
    return topic != NULL && partition >= 0 &&
                   partition < topic->partitions_count &&
                   topic->partitions[partition].leader == manager->node_id
               ? topic->partitions[partition].leader_epoch
               : -1;
}

struct local_gates replica_manager_list_gates(const struct local_topic *local,
                                              int32_t partition)
{
    const struct replica_manager *manager = local->manager;
    const struct state *state = controller_state(manager->controller);
    struct joined_key key = {local->topic->id, partition};
    struct local_gates gates = {
        .leader_epoch = gates_leader_epoch(
            manager, topics_find_id(&state->topics, key.topic_id), partition)};
    const struct joined *joined =
        gates.leader_epoch < 0
            ? NULL
            : map_find(&manager->joined, str_sub(&key, sizeof(key)));

    if (joined == NULL) {
        return gates;
    }
    gates.txns = mem_alloc(joined->count * sizeof(*gates.txns));
    for (uint32_t i = 0; i < joined->count; i++) {
        gates.txns[gates.count++] = gate_txn_of(transactions_find_producer(
            &state->transactions, joined->producer_ids[i]));
    }
    return gates;
}

void replica_manager_load_gates(struct replica *replica,
                                struct local_gates *gates)
{
    if (replica != NULL) {
        gate_load(replica, gates->leader_epoch, gates->txns, gates->count);
    }
    mem_free(gates->txns);
}

/* --- mail --- */

struct gates_mail_item {
    struct replica *replica;
    struct local_gates gates; /* of a change, only the leader epoch */
    struct gate_txn change;
    bool is_change;
};

/* Keeps its order with the calls that assign and close the replicas. */
struct gates_mail {
    struct mail mail;
    uint32_t count;
    uint32_t capacity;
    struct gates_mail_item items[];
};

/* One mail for each loop; zero is empty. */
struct gates_post {
    struct gates_mail *mails[LOOPS_MAX];
};

static void gates_mail_deliver(struct mail *mail)
{
    struct gates_mail *own = container_of(mail, struct gates_mail, mail);

    for (uint32_t i = 0; i < own->count; i++) {
        struct gates_mail_item *item = &own->items[i];

        if (item->is_change) {
            gate_change(item->replica, item->gates.leader_epoch, &item->change);
        } else {
            replica_manager_load_gates(item->replica, &item->gates);
        }
    }
    mem_free(own);
}

static void gates_post_add(struct gates_post *post,
                           const struct gates_mail_item *item)
{
    struct gates_mail **mail =
        &post->mails[loop_index(replica_loop(item->replica))];
    uint32_t count = *mail == NULL ? 0 : (*mail)->count;

    if (*mail == NULL || count == (*mail)->capacity) {
        uint32_t capacity = MAX(count * 2, 4U);

        *mail = mem_realloc(*mail, sizeof(**mail) + capacity * sizeof(*item));
        (*mail)->capacity = capacity;
    }
    (*mail)->items[count] = *item;
    (*mail)->count = count + 1;
}

static void gates_post_send(const struct replica_manager *manager,
                            struct gates_post *post)
{
    struct loops *loops = manager->options.loops;

    for (unsigned i = 0; i < loops_count(loops); i++) {
        struct gates_mail *mail = post->mails[i];

        if (mail != NULL && loop_is_current(loops_at(loops, i))) {
            gates_mail_deliver(&mail->mail); /* as call_start() does */
        } else if (mail != NULL) {
            mail->mail.deliver = gates_mail_deliver;
            mail_send(loops_at(loops, i), &mail->mail);
        }
    }
}

static void gates_post_load(struct gates_post *post,
                            const struct local_topic *local, int32_t partition)
{
    struct gates_mail_item item = {.replica = local->replicas[partition]};

    if (item.replica == NULL) {
        return;
    }
    item.gates = replica_manager_list_gates(local, partition);
    if (item.gates.leader_epoch >= 0) {
        gates_post_add(post, &item);
    }
}

void replica_manager_resend_gates(const struct local_topic *local,
                                  int32_t partition)
{
    struct gates_post post = {0};

    gates_post_load(&post, local, partition);
    gates_post_send(local->manager, &post);
}

void replica_manager_rebuild_gates(struct replica_manager *manager)
{
    struct gates_post post = {0};
    struct str name;
    void *found;

    manager->txn_commands++;
    joined_rebuild(manager);
    for (size_t at = 0; map_next(&manager->topics, &at, &name, &found);) {
        const struct local_topic *local = found;

        for (int32_t i = 0; i < local->topic->partitions_count; i++) {
            gates_post_load(&post, local, i);
        }
    }
    gates_post_send(manager, &post);
}

/* --- changes --- */

static void gates_post_change(struct gates_post *post,
                              const struct replica_manager *manager,
                              struct txn_partition partition,
                              const struct gate_txn *change)
{
    const struct topic *topic = topics_find_id(
        &controller_state(manager->controller)->topics, partition.topic_id);
    int32_t leader_epoch = gates_leader_epoch(manager, topic, partition.index);
    const struct local_topic *local =
        leader_epoch < 0 ? NULL : map_find(&manager->topics, topic->name);

    if (local != NULL && uuid_eq(local->topic->id, topic->id) &&
        partition.index < local->topic->partitions_count &&
        local->replicas[partition.index] != NULL) {
        gates_post_add(post, &(struct gates_mail_item){
                                 .replica = local->replicas[partition.index],
                                 .gates.leader_epoch = leader_epoch,
                                 .change = *change,
                                 .is_change = true});
    }
}

void replica_manager_change_gates(struct replica_manager *manager,
                                  const struct state_result *result)
{
    struct gates_post post = {0};

    manager->txn_commands++;
    for (uint32_t i = 0; i < result->txn_changes_count; i++) {
        const struct txn_change *change = &result->txn_changes[i];
        struct gate_txn txn = gate_txn_of_change(change);

        for (int32_t j = 0; j < change->partitions_count; j++) {
            struct txn_partition partition = change->partitions[j];

            if (change->kind == TXN_CHANGE_JOINED) {
                joined_add(&manager->joined, partition, txn.producer_id);
            } else if (change->kind == TXN_CHANGE_COMPLETED) {
                joined_remove(&manager->joined, partition, txn.producer_id);
            }
            gates_post_change(&post, manager, partition, &txn);
        }
    }
    gates_post_send(manager, &post);
}
