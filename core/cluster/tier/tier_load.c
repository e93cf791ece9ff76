/* tier_load.c - loads a trailer or a block, on a store thread.
 *
 * A block goes into a memfd, so that it leaves by sendfile() like a segment.
 * Each block gets a new one, because sockets may still refer to its pages. */
#include "cluster/tier/tier_private.h"

#include "base/mem.h"

#include <errno.h>
#include <stdio.h>
#include <sys/mman.h>
#include <unistd.h>

/* One failure is common, and wrong bytes may come from the network. */
enum { TIER_LOAD_TRIES = 2 };

/* A missing or changed object is damage only in the cluster's own store. */
static void tier_load_judge(struct cached_part *part,
                            struct store_client *client)
{
    struct store_failure failure;

    if (part->err == ERR_DAMAGED &&
        !tier_is_readable(
            tier_ask_owner(part->object->tier, client, &part->own, &failure))) {
        part->failure = failure;
        part->err = ERR_DISK;
    }
    if (part->err && part->err != ERR_DAMAGED) {
        part->err = ERR_DISK;
    }
}

void tier_load_trailer(struct store_job *job, struct store_client *client)
{
    struct cached_part *part = container_of(job, struct cached_part, job);
    struct cached_object *object = part->object;
    int tries = 0;

    do {
        part->err =
            tier_count(object->tier, TIER_GET,
                       tier_get_trailer(client, object->row, &object->trailer,
                                        &part->failure),
                       object->row->trailer_bytes);
    } while (part->err && ++tries < TIER_LOAD_TRIES);
    tier_load_judge(part, client);
}

static enum err tier_load_keep(struct cached_block *block, const uint8_t *bytes,
                               size_t count)
{
    struct store_failure *failure = &block->part.failure;
    int fd = memfd_create("tier-block", MFD_CLOEXEC);
    size_t done = 0;

    while (fd >= 0 && done < count) {
        ssize_t wrote = pwrite(fd, bytes + done, count - done, (off_t)done);

        if (wrote <= 0) {
            break;
        }
        done += (size_t)wrote;
    }
    block->file.fd = fd;
    if (done == count) {
        return ERR_NONE;
    }
    (void)snprintf(failure->code, sizeof(failure->code), "NoMemory");
    return why_set(&failure->why, ERR_DISK,
                   "could not keep a block in memory: %s; raise ulimit -n, or "
                   "lower tier.cache",
                   strerror(errno));
}

void tier_load_block(struct store_job *job, struct store_client *client)
{
    struct cached_part *part = container_of(job, struct cached_part, job);
    struct cached_block *block = container_of(part, struct cached_block, part);
    const struct cached_object *object = part->object;
    struct tier_block_get get = {
        .object = object->row, .block = &object->trailer.blocks[block->number]};
    int tries = 0;

    get.bytes = mem_alloc(get.block->bytes);
    do {
        part->err = tier_count(object->tier, TIER_GET,
                               tier_get_block(client, &get, &part->failure),
                               get.block->bytes);
    } while (part->err && ++tries < TIER_LOAD_TRIES);
    block->batches = get.batches;
    if (!part->err) {
        part->err = tier_load_keep(block, get.bytes, get.block->bytes);
    }
    mem_free(get.bytes);
    tier_load_judge(part, client);
}
