/* promote_core.h - finds all reasons to refuse a promotion, from two checks of
 * the source that lie some seconds apart. Pure. */
#ifndef MIRROR_PROMOTE_CORE_H
#define MIRROR_PROMOTE_CORE_H

#include "base/jsontree.h"

struct promote_refusal {
    struct str topic;  /* null: the mirror has no topic */
    const char *word;  /* "lag" */
    struct str reason; /* with the remedy */
};

/* A topic that is to be promoted. */
struct promote_topic {
    struct str name;
    const char *state;  /* such as "stopped"; NULL: it is being copied */
    struct str problem; /* of that state */
    struct str masked;  /* the broker's warning of that cause; null: none */
};

struct promote_input {
    const struct promote_topic *topics;
    size_t count;
    const struct jsontree *before; /* two rows "check" of one worker */
    const struct jsontree *after;
};

struct promote_verdict {
    struct promote_refusal *refusals;
    size_t count; /* 0: the topics can be promoted */
};

/* The verdict lies in the arena, and borrows from the input. */
struct promote_verdict promote_judge(const struct promote_input *input,
                                     struct arena *arena);

#endif
