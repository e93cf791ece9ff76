/* letter_masks.h - runs the masks of a topic over its dead letters.
 *
 * A mask sees a letter as the client sent it, without the broker's notes. Bad
 * records are normal here, so a letter that a mask fails for stops no reader:
 * it is withheld. So is a letter that lacks the changes which a mask expects
 * from other serializers. On a plugin or view thread. */
#ifndef LETTER_LETTER_MASKS_H
#define LETTER_LETTER_MASKS_H

#include "plugin/attach/plugin_set.h"

/* The value and the mark of a withheld letter. */
#define LETTER_UNREADABLE "withheld: serializers may hide a part of this letter"

struct letter_masks {
    struct plugin_context context; /* of the reader, or of the producer */
    const struct batch_header *header;
    int32_t partition;
    unsigned thread; /* as in struct runner_call */
    int64_t now_ms;  /* monotonic */
    /* The letters are about to be stored. Only `redact` on produce runs then,
     * because other masks may change a value each time, as a hash does.
     * Behind a change it does not: a replay needs the fields to repeat that. */
    bool is_for_storing;
    bool keeps_unreadable; /* such a letter stays as it is */
    /* Out: a mask that is disabled or not loaded; null: none. From the set. */
    struct str absent;

    const struct plugin_set *set; /* private from here on */
    struct letter_masks *inner;   /* of set->masks; owned */
    int32_t count;
    struct runner *runners[LINEUP_SERIALIZERS_MAX];
    struct runner_call calls[LINEUP_SERIALIZERS_MAX];
    struct plugin *plugins[LINEUP_SERIALIZERS_MAX];
};

/* Takes this thread's Lua states. letter_masks_leave() must follow.
 * set: the `masks` of TOPIC.dlq; for storing, the topic's own set. */
void letter_masks_enter(struct letter_masks *masks,
                        const struct plugin_set *set);
/* Changes the key, value and headers of a letter of masks->header, and hides a
 * reason that quotes the lost data. The new texts are in the arena. */
void letter_masks_apply(struct letter_masks *masks, struct record *letter,
                        struct arena *arena);
void letter_masks_leave(struct letter_masks *masks);

/* Whether two forms of a letter have another key, value or header. */
bool letter_masks_differ(const struct record *a, const struct record *b);
/* Whether one of these masks may change a value each time that it is produced.
 * set: may be NULL. */
bool letter_masks_may_hash(const struct plugin_set *set);

#endif
