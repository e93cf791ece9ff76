/* image_transfer.h - carries a copy of meta.db to a member of the quorum that
 * needs entries which the leader has cut.
 *
 * The leader copies its tables on a disk thread and sends the file in chunks,
 * one call at a time. The member gathers them in a file and installs it. After
 * any failure the quorum asks for a new image. Both files are named
 * meta.db-image-* in the data folder; a start removes what a crash has left.
 *
 * Threads: the control loop's. */
#ifndef CLUSTER_IMAGE_TRANSFER_H
#define CLUSTER_IMAGE_TRANSFER_H

#include "cluster/controller/membership.h"

struct image_transfers;

/* Before the quorum opens: cleans up after a crash. Blocks.
 * Errors: ERR_DISK. */
MUST_USE enum err image_transfers_recover(struct env *env, const char *folder,
                                          struct meta *meta, struct why *why);
/* Handles MESH_IMAGE from now on. options: copied. */
struct image_transfers *
image_transfers_open(struct env *env, const struct membership_options *options,
                     struct quorum *quorum);
/* For quorum_options.send_image. */
void image_transfers_send(struct image_transfers *transfers, uint64_t to);
/* Cancels all transfers. done runs when no disk thread works for them any more,
 * possibly within this call. */
void image_transfers_close(struct image_transfers *transfers,
                           void (*done)(void *arg), void *arg);

#endif
