/* quorum_image.c - images of the machine, for members that are too far behind.
 *
 * An image holds only committed commands, so it is valid in any term and from
 * any sender. Its label has the bytes of a checkpoint file. The library does
 * not see the install: it is stopped before, and afterwards starts from the new
 * checkpoint. The leader's next heartbeat then finds the member there (G9). */
#include "base/must.h"
#include "cluster/quorum/quorum_private.h"

enum {
    /* After an image, the member has this many election time-outs to fetch the
     * entries that came meanwhile. */
    IMAGE_CATCH_UP_ELECTIONS = 10,
};

/* Guard G6: the library asks again at each heartbeat. */
void quorum_image_request(struct quorum *q, uint64_t to)
{
    struct quorum_images *images = &q->images;

    for (uint32_t i = 0; i < images->count; i++) {
        if (images->to[i] == to) {
            return;
        }
    }
    if (q->options.send_image != NULL && images->count < QUORUM_MEMBERS_MAX) {
        images->to[images->count++] = to;
        q->options.send_image(q->options.network, to);
    }
}

void quorum_image_sent(struct quorum *q, uint64_t to)
{
    struct quorum_images *images = &q->images;

    for (uint32_t i = 0; i < images->count; i++) {
        if (images->to[i] == to) {
            images->to[i] = images->to[--images->count];
        }
    }
    images->keep_log_until_ms =
        env_now_ms(q->env) +
        IMAGE_CATCH_UP_ELECTIONS * (int64_t)q->options.limits.election_ms;
}

bool quorum_image_needs_log(const struct quorum *q)
{
    return q->images.count > 0 ||
           env_now_ms(q->env) < q->images.keep_log_until_ms;
}

enum err quorum_image_label(const struct quorum *q, uint64_t command_index,
                            struct arena *arena, struct str *label)
{
    const struct stable_checkpoint *last = storage_checkpoint(q->storage);
    struct stable_checkpoint c = {.index = MAX(command_index, last->index),
                                  .command_index = command_index};

    if (command_index < last->command_index || c.index > q->applied) {
        return ERR_BUSY;
    }
    c.term = storage_term_of(q->storage, c.index);
    c.voters = members_at(q, c.index, &c.voters_index);
    *label = stable_encode_checkpoint(&c, arena);
    return ERR_NONE;
}

static enum err quorum_install_check(const struct quorum *q,
                                     const struct stable_checkpoint *c)
{
    if (q->broken || q->closing) {
        return ERR_STOPPING;
    }
    /* A log that has the image's last entry may have acknowledged later ones,
     * so it must stay. */
    if (q->lead_term != 0 || c->index <= q->applied ||
        storage_term_of(q->storage, c->index) == c->term) {
        return ERR_EXISTS;
    }
    return q->started && !q->checkpointing && storage_is_quiet(q->storage)
               ? ERR_NONE
               : ERR_BUSY;
}

/* The node cannot go on while the note of a dropped install may be on disk. */
static void quorum_install_drop(struct quorum *q)
{
    struct why why;

    if (storage_install_drop(q->storage, &why) != ERR_NONE) {
        quorum_fail(q, &why);
    }
}

enum err quorum_install_begin(struct quorum *q, struct str label,
                              uint64_t *command_index)
{
    struct stable_checkpoint c = {0};
    struct arena arena = {0};
    enum err err = stable_decode_checkpoint(label, &arena, &c)
                       ? quorum_install_check(q, &c)
                       : ERR_MALFORMED;

    arena_reset(&arena);
    if (err != ERR_NONE) {
        return err;
    }
    err = storage_install_begin(q->storage, label, NULL);
    if (err != ERR_NONE) {
        quorum_install_drop(q);
        return err;
    }
    step_stop(q);
    q->images.is_installing = true;
    *command_index = c.command_index;
    return ERR_NONE;
}

void quorum_install_end(struct quorum *q, bool is_replaced)
{
    const struct stable_checkpoint *c = storage_checkpoint(q->storage);
    struct why why;

    must(q->images.is_installing && !q->closing);
    q->images.is_installing = false;
    if (q->broken) {
        return;
    }
    if (!is_replaced) {
        quorum_install_drop(q);
    } else if (storage_install_finish(q->storage, &why) != ERR_NONE) {
        quorum_fail(q, &why);
    } else {
        q->applied = c->index;
        q->last_command = c->command_index;
        q->grown_bytes = 0;
    }
    q->start_due = !q->broken;
    env_soon(q->env, &q->turn);
}
