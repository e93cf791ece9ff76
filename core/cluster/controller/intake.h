/* intake.h - the controller takes commands into the quorum: its own, and those
 * that other nodes forward.
 *
 * It decides which commands may use the reserve of the disk, refuses the later
 * one of two changes that expect the same state, and proposes a forwarded
 * ticket only once. Private to the controller. Control loop. */
#ifndef CLUSTER_INTAKE_H
#define CLUSTER_INTAKE_H

#include "metadata/model/command_core.h"
#include "cluster/quorum/quorum.h"

struct controller;
struct intake;
struct mesh_request;

/* The configs or the plugin of a topic. Zero: neither. */
struct intake_subject {
    struct uuid topic_id;
    int64_t type; /* of the command that changes it */
};

/* Caller's memory, in use until done. */
struct intake_item {
    struct str bytes; /* the command, perhaps in an envelope */
    /* Refused with ERR_BUSY if another command changes its subject above
     * seen_index, which is the index of the state that it was made for. */
    bool is_exclusive;
    uint64_t seen_index;
    /* Right after the command was applied here, or with an error, perhaps
     * inside intake_propose(). */
    void (*done)(struct intake_item *item);
    enum err err; /* out: ERR_BUSY, or those of quorum_propose() */
    struct why why;
    uint64_t index;

    struct intake *intake; /* private from here on */
    struct intake_subject subject;
    struct quorum_proposal proposal;
    struct list node;
};

struct intake *intake_new(struct controller *controller);
/* After the quorum is closed. */
void intake_free(struct intake *intake);

/* command: the one in item->bytes; borrowed for the call. */
void intake_propose(struct intake *intake, struct intake_item *item,
                    const struct command *command);
/* Frees data/.reserve if the volume is nearly exhausted. A deletion of records
 * needs a little space before it frees any. */
void intake_give_reserve(const struct controller *controller);
/* Answers a ControlPropose. */
void intake_serve(struct intake *intake, struct mesh_request *request);
/* This node begins a term as the controller. */
void intake_lead(struct intake *intake);

#endif
