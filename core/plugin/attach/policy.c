/* policy.c - a serializer's settings, as its chain takes them. */
#include "plugin/attach/policy.h"

static enum chain_on_error policy_on_error(enum attachment_on_error word)
{
    switch (word) {
    case ATTACHMENT_DEAD_LETTER:
        return CHAIN_ON_ERROR_DEAD_LETTER;
    case ATTACHMENT_MARK:
        return CHAIN_ON_ERROR_MARK;
    case ATTACHMENT_DROP:
        return CHAIN_ON_ERROR_DROP;
    case ATTACHMENT_PASS:
        return CHAIN_ON_ERROR_PASS;
    default:
        return CHAIN_ON_ERROR_DEFAULT;
    }
}

struct chain_member policy_member(const struct attachment *attachment,
                                  bool is_fetch)
{
    return (struct chain_member){
        .on_error = policy_on_error(is_fetch ? attachment->on_fetch_error
                                             : attachment->on_error),
        .allows_key_change =
            (attachment->flags & ATTACHMENT_ALLOWS_KEY_CHANGE) != 0,
        .is_shadow = attachment->mode == ATTACHMENT_SHADOW};
}

enum chain_on_error policy_of_codecs(const struct lineup *lineup)
{
    for (int32_t i = 0; i < lineup->count; i++) {
        if ((lineup->items[i].flags & ATTACHMENT_HAS_CODEC) != 0) {
            return policy_on_error(lineup->items[i].on_fetch_error);
        }
    }
    return CHAIN_ON_ERROR_DEFAULT;
}
