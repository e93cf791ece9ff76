/* steps_narrow.c - lists the connections of all brokers, and shows each to the
 * changes of `narrow`. */
#include "config/apply/steps_narrow.h"

#include "base/mem.h"
#include "config/apply/steps_ask.h"
#include "io/net/net.h"
#include "metadata/model/narrow_core.h"

struct narrow_step {
    struct step *step;
    struct narrow_change change;
    struct narrow_step *next;
};

struct narrow_look {
    struct steps_run *run;
    void (*done)(void *arg);
    void *arg;
    struct arena arena;
    struct narrow_step *steps;
    struct net_page page;
    uint32_t pending;   /* brokers */
    struct str silence; /* not null: a broker did not list its clients */
};

struct narrow_peer {
    struct steps_ask ask;
    struct narrow_look *look;
};

static void narrow_meet(struct narrow_look *look,
                        const struct narrow_client *client)
{
    for (struct narrow_step *at = look->steps; at != NULL; at = at->next) {
        narrow_change_meet(&at->change, client);
    }
}

/* One broker has listed its clients. */
static void narrow_count(struct narrow_look *look)
{
    void (*done)(void *) = look->done;
    void *arg = look->arg;

    if (--look->pending > 0) {
        return;
    }
    for (struct narrow_step *at = look->steps; at != NULL; at = at->next) {
        struct str error = at->change.named_count > 0
                               ? narrow_change_refusal(&at->change)
                               : look->silence;

        if (!str_is_null(error)) {
            at->step->err = ERR_INVALID_CONFIG;
            at->step->error = arena_str(look->run->arena, error);
        }
    }
    arena_reset(&look->arena);
    mem_free(look);
    done(arg);
}

static void narrow_take_page(struct net_page *page)
{
    struct narrow_look *look = container_of(page, struct narrow_look, page);

    for (uint32_t i = 0; i < page->count; i++) {
        const struct net_connection *at = &page->items[i];

        narrow_meet(look, &(struct narrow_client){at->client_id, at->principal,
                                                  at->software});
    }
    arena_reset(&page->arena);
    if (page->is_last || !net_list(look->run->options.net, page)) {
        narrow_count(look);
    }
}

static void narrow_take_row(struct steps_ask *ask, const struct jsontree *row)
{
    narrow_meet(container_of(ask, struct narrow_peer, ask)->look,
                &(struct narrow_client){
                    .id = jsontree_member(row, "client_id")->text,
                    .principal = jsontree_member(row, "principal")->text,
                    .software = jsontree_member(row, "software")->text});
}

static void narrow_peer_done(struct steps_ask *ask)
{
    struct narrow_look *look = container_of(ask, struct narrow_peer, ask)->look;

    if (ask->outcome != STEPS_ASK_DONE && ask->outcome != STEPS_ASK_DOWN) {
        look->silence = arena_printf(
            &look->arena,
            "narrow cannot change without the clients of broker %d: %s",
            ask->to, ask->why.text);
    }
    narrow_count(look);
}

static void narrow_ask_peers(struct narrow_look *look)
{
    struct controller *controller = look->run->options.controller;
    const struct brokers *brokers = controller_state(controller)->brokers;

    for (int32_t i = 0; i < brokers->count; i++) {
        const struct broker *broker = &brokers->items[i];
        struct narrow_peer *peer;

        if (broker->state != BROKER_LIVE ||
            broker->id == controller_node_id(controller)) {
            continue;
        }
        peer = ARENA_NEW(&look->arena, struct narrow_peer);
        peer->look = look;
        peer->ask = (struct steps_ask){
            .controller = controller,
            .to = broker->id,
            .request = STR_LIT("{\"verb\":\"live.connections\"}"),
            .row = narrow_take_row,
            .done = narrow_peer_done};
        look->pending++;
        steps_ask_start(&peer->ask);
    }
}

/* No client has seen the partitions of a topic that does not exist yet. */
static void narrow_add(struct narrow_look *look, struct step *step)
{
    const struct state *state = controller_state(look->run->options.controller);
    const struct topic *topic = topics_find(&state->topics, step->topic);
    struct narrow_change change = {.arena = &look->arena};
    struct narrow_step *added;

    if (step->kind != STEP_ATTACH || step_is_shadow(step) || step->err ||
        topic == NULL || state->schema_version < STATE_SCHEMA_OF_NARROW) {
        return;
    }
    change.after = step->to.attach.wanted.narrow;
    if (topic->partitioner != NULL) {
        change.before = arena_str(&look->arena, topic->partitioner->narrow);
    }
    if (!str_eq(change.before, change.after)) {
        added = ARENA_NEW(&look->arena, struct narrow_step);
        *added = (struct narrow_step){step, change, look->steps};
        look->steps = added;
    }
}

void steps_narrow(struct steps_run *run, void (*done)(void *arg), void *arg)
{
    struct narrow_look *look = MEM_NEW(struct narrow_look);

    look->run = run;
    look->done = done;
    look->arg = arg;
    look->pending = 1;
    look->page.done = narrow_take_page;
    for (size_t i = 0; i < run->count; i++) {
        narrow_add(look, &run->steps[i]);
    }
    if (look->steps != NULL) {
        narrow_ask_peers(look);
    }
    if (look->steps == NULL || !net_list(run->options.net, &look->page)) {
        narrow_count(look);
    }
}
