/* policy.h - a serializer's settings, as its chain takes them. Any thread. */
#ifndef ATTACH_POLICY_H
#define ATTACH_POLICY_H

#include "metadata/model/lineup_core.h"
#include "plugin/host/chain.h"

/* A member with the attachment's settings for a produce or a fetch. The caller
 * sets its plugin and its hooks. */
struct chain_member policy_member(const struct attachment *attachment,
                                  bool is_fetch);
/* The on_fetch_error of the attached codec, which covers former codecs too. */
enum chain_on_error policy_of_codecs(const struct lineup *lineup);

#endif
