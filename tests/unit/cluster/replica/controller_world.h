/* controller_world.h - a node's metadata on real loops and a real disk, with
 * topics that are created and deleted. */
#ifndef UNIT_REPLICA_CONTROLLER_WORLD_H
#define UNIT_REPLICA_CONTROLLER_WORLD_H

#include "unit/cluster/replica/loops_world.h"

#include "cluster/controller/topic_create.h"
#include "unit/cluster/replica/node_start.h"

struct node {
    struct loops_world world;
    struct replicas *replicas;
    struct controller *controller;
    struct controller_options options;
    struct controller_report report;
    struct broker_listener listener;
    struct errand *booting;
    struct errand *closing;
    _Atomic int failures;
    struct why why;
};

static inline void node_failed(void *arg, const struct why *why)
{
    struct node *node = arg;

    node->why = *why;
    if (atomic_fetch_add(&node->failures, 1) == 0 && node->booting != NULL) {
        errand_end(node->booting);
        node->booting = NULL;
    }
}

static inline void node_ready(void *arg, const struct controller_report *report)
{
    struct node *node = arg;

    node->report = *report;
    errand_end(node->booting);
    node->booting = NULL;
}

static inline void node_do_boot(struct errand *errand)
{
    struct node *node = errand->arg;

    node->booting = errand;
    node->replicas = replicas_open(loop_env(loop_current()), NULL);
    node_start_controller(&node->options, node->replicas, node_ready,
                          &node->controller);
}

static inline void node_init(struct node *node, unsigned loops)
{
    *node = (struct node){.listener = {.name = STR_LIT("PLAINTEXT"),
                                       .host = STR_LIT("127.0.0.1"),
                                       .port = 9092},
                          .options = {.node_id = 1,
                                      .listeners_count = 1,
                                      .partitions_max = 10000,
                                      .failed = node_failed}};
    loops_world_open(&node->world, loops);
    node->options.loops = node->world.loops;
    node->options.data_folder = node->world.folder;
    node->options.listeners = &node->listener;
    node->options.arg = node;
    topic_settings_init(&node->options.topic_defaults);
}

static inline void node_boot(struct node *node)
{
    loops_world_do(&node->world, 0, node_do_boot, node);
    if (atomic_load(&node->failures) > 0) {
        fail_msg("%s", node->why.text);
    }
}

static inline void node_open(struct node *node, unsigned loops)
{
    node_init(node, loops);
    node_boot(node);
}

static inline void node_controller_closed(void *arg)
{
    struct node *node = arg;

    replicas_close(node->replicas, errand_end, node->closing);
}

static inline void node_do_close(struct errand *errand)
{
    struct node *node = errand->arg;

    node->closing = errand;
    controller_close(node->controller, node_controller_closed, node);
}

static inline void node_shut(struct node *node)
{
    loops_world_do(&node->world, 0, node_do_close, node);
    assert_int_equal(atomic_load(&node->failures), 0);
}

static inline void node_close(struct node *node)
{
    node_shut(node);
    loops_world_close(&node->world);
}

/* ---- changes ---- */

struct one_create {
    struct topic_create create;
    struct topic_create_spec spec;
    struct errand errand;
    enum err err;
    struct uuid id;
    bool found; /* on the loop that asked, when it was answered */
    struct node *node;
};

static inline void create_done(struct controller_change *change)
{
    struct one_create *c =
        container_of(change, struct one_create, create.change);
    int32_t last = change->command.create_topic.partitions_count - 1;

    c->err = change->err;
    c->id = c->create.topic_id;
    c->found = image_find_topic(controller_image(c->node->controller),
                                c->spec.name) != NULL &&
               replicas_find(c->node->replicas, c->id, last) != NULL;
    controller_change_end(change);
    errand_end(&c->errand);
}

static inline void create_run(struct errand *errand)
{
    struct one_create *c = errand->arg;

    topic_create_start(&c->create, loop_env(loop_current()));
}

static inline void create_fill(struct node *node, struct one_create *c,
                               const char *name, int32_t partitions)
{
    *c = (struct one_create){.node = node};
    c->spec = (struct topic_create_spec){.name = str_of(name),
                                         .partitions = partitions,
                                         .replication_factor = -1,
                                         .source = "client"};
    c->create.spec = &c->spec;
    c->create.defaults = (struct topic_create_defaults){
        .partitions = 1, .replication_factor = -1, .partitions_max = 1000};
    c->create.change.controller = node->controller;
    c->create.change.done = create_done;
}

static inline void create_start(struct node *node, struct one_create *c,
                                unsigned loop, const char *name,
                                int32_t partitions)
{
    create_fill(node, c, name, partitions);
    errand_start(&node->world, loop, &c->errand, create_run, c);
}

static inline enum err create(struct node *node, unsigned loop,
                              const char *name, int32_t partitions,
                              struct uuid *id)
{
    struct one_create c;

    create_start(node, &c, loop, name, partitions);
    errand_wait(&c.errand);
    if (id != NULL) {
        *id = c.id;
    }
    assert_int_equal(c.found, c.err == ERR_NONE);
    return c.err;
}

struct one_delete {
    struct controller_change change;
    struct errand errand;
    enum err err;
    struct uuid id;
};

static inline void delete_done(struct controller_change *change)
{
    struct one_delete *d = container_of(change, struct one_delete, change);

    d->err = change->err;
    controller_change_end(change);
    errand_end(&d->errand);
}

static inline void delete_run(struct errand *errand)
{
    struct one_delete *d = errand->arg;

    d->change.command =
        (struct command){.type = COMMAND_DELETE_TOPIC,
                         .delete_topic = {.topic_id = d->id, .at_ms = 1}};
    controller_change(&d->change);
}

static inline void delete_start(struct node *node, struct one_delete *d,
                                unsigned loop, struct uuid id)
{
    *d = (struct one_delete){.id = id};
    d->change.controller = node->controller;
    d->change.done = delete_done;
    errand_start(&node->world, loop, &d->errand, delete_run, d);
}

static inline enum err delete_topic(struct node *node, unsigned loop,
                                    struct uuid id)
{
    struct one_delete d;

    delete_start(node, &d, loop, id);
    errand_wait(&d.errand);
    return d.err;
}

#endif
