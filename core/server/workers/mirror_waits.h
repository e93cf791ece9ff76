/* mirror_waits.h - holds back the schemas and pipelines of a standby.
 *
 * One file declares them for both clusters. Here they must not take the ids and
 * topics that a mirror is about to copy. Control loop. */
#ifndef WORKERS_MIRROR_WAITS_H
#define WORKERS_MIRROR_WAITS_H

#include "base/arena.h"

struct pipeline;
struct workers;
struct workers_entry;

/* Whether declared schemas must wait, because a mirror without copies has not
 * tried its source yet. */
bool mirror_waits_for_schemas(const struct workers *workers);
/* After a change of the mirrors or their reports: holds or frees schema ids. */
void mirror_waits_update(struct workers *workers);

/* Whether the pipeline must not start. Its status then has the reason. */
bool mirror_waits_hold(struct workers_entry *entry,
                       const struct pipeline *pipeline);
/* The topics that such pipelines would write to, if the source lacks them. */
size_t mirror_waits_list(struct workers *workers, struct arena *arena,
                         struct str **out);

#endif
