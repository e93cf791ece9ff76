/* intake.c - see intake.h. */
#include "cluster/controller/intake.h"

#include "base/digest.h"
#include "base/mem.h"
#include "cluster/controller/controller_private.h"

enum {
    /* With less left on the volume, a vital command releases the reserve. */
    ROOM_BYTES = 1 << 20,
    ROOM_MS = 1000,
    ALTERED_MAX = 65536, /* subjects whose last change is remembered */
};

struct intake {
    struct controller *controller;
    struct list altering;     /* items with a subject that are not applied */
    struct map altered;       /* by subject: the index of its last change */
    uint64_t forgotten_index; /* `altered` lacks changes up to this index */
    struct map tickets;       /* by origin: its highest number in this term */
    int64_t room_until_ms;    /* then the volume is looked at again */
};

/* A command of another node, in the arena of its request. */
struct intake_guest {
    struct intake_item item;
    struct mesh_request *request;
};

/* Both maps hold numbers above 0 in place of pointers. */
_Static_assert(sizeof(void *) >= sizeof(uint64_t), "an index fits a pointer");

static struct str intake_key(const struct intake_item *item)
{
    return str_sub((const char *)&item->subject, sizeof(item->subject));
}

/* Stands in for the id of a topic that may not exist. */
static struct uuid intake_name_id(struct str name)
{
    uint8_t digest[DIGEST_SHA256_BYTES];
    struct uuid id = {0};

    digest_sha256(name, digest);
    memcpy(id.bytes, digest, sizeof(id.bytes));
    return id;
}

static struct intake_subject intake_subject(const struct command *command)
{
    if (command->type == COMMAND_ALTER_TOPIC) {
        return (struct intake_subject){command->alter_topic.topic_id,
                                       command->type};
    }
    if (command->type == COMMAND_ALTER_DEFAULTS &&
        str_is_null(command->alter_defaults.group_id)) {
        return (struct intake_subject){intake_name_id(STR_LIT("")),
                                       command->type};
    }
    if (command->type == COMMAND_ATTACH_PLUGIN) {
        return (struct intake_subject){command->attach_plugin.topic_id,
                                       command->type};
    }
    if (command->type == COMMAND_ADD_PARTITIONS &&
        command->add_partitions.partitioner.len > 0) {
        return (struct intake_subject){command->add_partitions.topic_id,
                                       COMMAND_ATTACH_PLUGIN};
    }
    if (command->type == COMMAND_SET_LINEUP) {
        return (struct intake_subject){
            intake_name_id(command->set_lineup.topic), command->type};
    }
    if (command->type == COMMAND_SET_VIEW) { /* it sets a lineup too */
        return (struct intake_subject){intake_name_id(command->set_view.name),
                                       COMMAND_SET_LINEUP};
    }
    return (struct intake_subject){0};
}

/* Whether another command replaces the state that this item expects. */
static bool intake_is_contested(const struct intake *intake,
                                const struct intake_item *item)
{
    uint64_t altered = (uintptr_t)map_find(&intake->altered, intake_key(item));

    list_each(node, &intake->altering)
    {
        if (str_eq(intake_key(container_of(node, struct intake_item, node)),
                   intake_key(item))) {
            return true;
        }
    }
    return MAX(altered, intake->forgotten_index) > item->seen_index;
}

static void intake_forget(struct intake *intake)
{
    map_fini(&intake->altered);
    intake->forgotten_index = controller_state(intake->controller)->index;
}

/* A commit of offsets mostly replaces an older one, and a consumer that cannot
 * commit does not give up its partitions: its whole group would read nothing
 * until its rebalance time-out is over. New offsets do grow, so they stop
 * before the space that deleting a topic needs. */
static bool intake_is_frugal(enum command_type type)
{
    return type == COMMAND_COMMIT_OFFSETS || type == COMMAND_CORRECT_GROUPS ||
           type == COMMAND_CHANGE_TRANSACTIONS || type == COMMAND_CHANGE_QUEUES;
}

/* An open transaction holds consumers back, so it can always end. A start
 * or a promotion may have to skip schema ids. */
static bool intake_is_vital(const struct command *command)
{
    const struct command_change_transactions *c = &command->change_transactions;
    const struct command_change_registry *r = &command->change_registry;

    if (command->type == COMMAND_CHANGE_REGISTRY) {
        return r->schemas_count + r->versions_count + r->subjects_count == 0;
    }
    if (command->type != COMMAND_CHANGE_TRANSACTIONS) {
        return command_is_vital(command->type);
    }
    for (int32_t i = 0; i < c->steps_count; i++) {
        if (!txn_step_is_vital((enum txn_step_kind)c->steps[i].kind)) {
            return false;
        }
    }
    return true;
}

void intake_give_reserve(const struct controller *controller)
{
    const struct controller_options *options = &controller->options;

    if (options->make_room != NULL &&
        disk_free_bytes(controller->env->disk, controller->log_folder) <
            ROOM_BYTES) {
        options->make_room(options->arg);
    }
}

/* Looks at most once a second. */
static void intake_make_room(struct intake *intake)
{
    int64_t now_ms = env_now_ms(intake->controller->env);

    if (now_ms >= intake->room_until_ms) {
        intake->room_until_ms = now_ms + ROOM_MS;
        intake_give_reserve(intake->controller);
    }
}

static void intake_explain_full(const struct controller *controller,
                                struct why *why)
{
    uint64_t left =
        disk_free_bytes(controller->env->disk, controller->quorum_folder);

    why_set(why, ERR_FULL,
            "the volume of \"%s\" has %llu KiB left, and %llu KiB are kept "
            "free: delete topics, or free some space",
            controller->quorum_folder, (unsigned long long)left >> 10,
            (unsigned long long)controller->options.reserve_bytes >> 10);
    if (controller->is_clustered) {
        why_wrap(why, ERR_FULL, "on broker %d", controller->options.node_id);
    }
}

static void intake_proposed(struct quorum_proposal *proposal, enum err err,
                            uint64_t index)
{
    struct intake_item *item =
        container_of(proposal, struct intake_item, proposal);
    struct intake *intake = item->intake;

    list_remove(&item->node);
    if (err == ERR_NONE && item->subject.type != 0) {
        if (map_count(&intake->altered) >= ALTERED_MAX) {
            intake_forget(intake);
        }
        map_put(&intake->altered, intake_key(item), (void *)(uintptr_t)index);
    } else if (err == ERR_FULL) {
        intake_explain_full(intake->controller, &item->why);
    }
    item->err = err;
    item->index = index;
    item->done(item);
}

/* Whether a single node cannot start without this command. It skips schema ids
 * after it has opened its logs. */
static bool intake_is_for_start(const struct intake *intake,
                                const struct command *command)
{
    const struct controller *controller = intake->controller;
    bool is_skip =
        controller->ready != NULL && command->type == COMMAND_CHANGE_REGISTRY;

    return !controller->is_clustered && (!controller->opened || is_skip);
}

void intake_propose(struct intake *intake, struct intake_item *item,
                    const struct command *command)
{
    item->intake = intake;
    item->subject = intake_subject(command);
    list_init(&item->node);
    if (item->subject.type != 0) {
        if (item->is_exclusive && intake_is_contested(intake, item)) {
            item->err = why_set(&item->why, ERR_BUSY,
                                "somebody else changes this topic at the same "
                                "time: try again");
            item->done(item);
            return;
        }
        list_push(&intake->altering, &item->node);
    }
    item->proposal =
        (struct quorum_proposal){.command = item->bytes,
                                 .vital = intake_is_vital(command),
                                 .frugal = intake_is_frugal(command->type),
                                 .done = intake_proposed};
    item->proposal.recurs = command->type == COMMAND_COMMIT_OFFSETS;
    item->proposal.yields = command->type == COMMAND_CHANGE_QUEUES;
    item->proposal.waits_for_room = intake_is_for_start(intake, command);
    if (item->proposal.vital) {
        intake_make_room(intake);
    }
    quorum_propose(intake->controller->quorum, &item->proposal);
}

static void intake_guest_done(struct intake_item *item)
{
    controller_peers_reply(
        container_of(item, struct intake_guest, item)->request, item->err,
        item->why.text, item->index);
}

/* Whether this term has seen neither the ticket nor a later one. */
static bool intake_take_ticket(struct intake *intake,
                               const struct command_envelope *envelope)
{
    struct str key =
        str_sub((const char *)&envelope->origin, sizeof(envelope->origin));

    if (envelope->ticket <= (intptr_t)map_find(&intake->tickets, key)) {
        return false;
    }
    map_put(&intake->tickets, key, (void *)(intptr_t)envelope->ticket);
    return true;
}

/* A command that cannot be read must not reach the log: it would stop every
 * node that applies it. */
static enum err intake_unwrap(struct str bytes, struct arena *arena,
                              struct command *outer, struct command *inner,
                              struct why *why)
{
    enum err err = command_decode(bytes, arena, outer, why);

    if (err != ERR_NONE) {
        return err;
    }
    if (outer->type != COMMAND_ENVELOPE) {
        return ERR_MALFORMED;
    }
    err = command_decode(outer->envelope.command, arena, inner, why);
    return err == ERR_NONE && inner->type == COMMAND_ENVELOPE ? ERR_MALFORMED
                                                              : err;
}

void intake_serve(struct intake *intake, struct mesh_request *request)
{
    struct arena *arena = &request->arena;
    struct intake_guest *guest = ARENA_NEW(arena, struct intake_guest);
    struct intake_item *item = &guest->item;
    struct control_propose asked;
    struct command outer = {0};
    struct command inner = {0};
    struct reader reader;

    guest->request = request;
    reader_init(&reader, request->body.ptr, request->body.len);
    control_propose_decode(&reader, arena, 0, &asked);
    item->err = reader_finish(&reader);
    if (item->err == ERR_NONE) {
        item->err = asked.term == controller_term(intake->controller)
                        ? intake_unwrap(asked.envelope, arena, &outer, &inner,
                                        &item->why)
                        : ERR_NOT_CONTROLLER;
    }
    if (item->err != ERR_NONE) {
        intake_guest_done(item);
    } else if (intake_take_ticket(intake, &outer.envelope)) {
        item->bytes = asked.envelope;
        item->is_exclusive = asked.is_exclusive;
        item->seen_index = (uint64_t)outer.envelope.index;
        item->done = intake_guest_done;
        intake_propose(intake, item, &inner);
    } else {
        /* If the ticket was proposed, it comes before this read. */
        catch_up_confirm(intake->controller, request);
    }
}

void intake_lead(struct intake *intake)
{
    intake_forget(intake);
    map_fini(&intake->tickets);
}

struct intake *intake_new(struct controller *controller)
{
    struct intake *intake = MEM_NEW(struct intake);

    intake->controller = controller;
    list_init(&intake->altering);
    return intake;
}

void intake_free(struct intake *intake)
{
    map_fini(&intake->altered);
    map_fini(&intake->tickets);
    mem_free(intake);
}
