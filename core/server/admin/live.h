/* live.h - what the files of live.* verbs share. */
#ifndef ADMIN_LIVE_H
#define ADMIN_LIVE_H

#include "server/admin/admin.h"

/* The topics that a request asks about, sorted by name, as they were when it
 * came: one that is deleted meanwhile stays in memory. Valid as long as the
 * call. */
struct live_topics {
    const struct topic **items;
    size_t count;
    const struct image *image; /* that has them */
    bool has_views;
};

/* Finds the topics that the member "topic" names, a text or an array of texts,
 * or all topics where it is not there; unknown ones are left out, and so are
 * views unless has_views. Calls next in a later turn, or fails the call. */
void live_find_topics(struct admin_call *call, bool has_views,
                      void (*next)(struct admin_call *call,
                                   const struct live_topics *topics));
/* The same on any thread. names: the member "topic"; NULL: all topics. The
 * topics are the image's, the list is in the arena. */
struct live_topics live_sort_topics(const struct image *image,
                                    const struct jsontree *names,
                                    bool has_views, struct arena *arena);

/* Offsets in 1,000 seconds, because jsontree keeps no fractions; -1: unknown.
 */
int64_t live_rate(double per_second);

struct tls_server_state;

/* False: the listener with this index has no TLS. */
bool live_certificate(const struct admin_options *options, size_t listener,
                      struct tls_server_state *out);

/* The verbs, each in the file of its name. */
void live_partitions(struct admin_call *call);
void live_members(struct admin_call *call);
void live_rates(struct admin_call *call);        /* live_members.c */
void live_left_offsets(struct admin_call *call); /* the same */
void live_space(struct admin_call *call);
void live_status(struct admin_call *call);
void live_configs(struct admin_call *call);
void live_connections(struct admin_call *call);
void live_audit(struct admin_call *call);
void live_producers(struct admin_call *call);
void live_pipelines(struct admin_call *call);
void live_queues(struct admin_call *call);
void live_mirrors(struct admin_call *call);
void live_check_mirror(struct admin_call *call); /* live_mirrors.c */
void live_problems(struct admin_call *call);     /* problems.c */
void log_aborted(struct admin_call *call);
void log_files(struct admin_call *call);
void log_render(struct admin_call *call);
void log_tiered(struct admin_call *call);
void mirror_topics_list(struct admin_call *call);
void mirror_store(struct admin_call *call);         /* mirror_store.c */
void pipeline_checkpoint(struct admin_call *call);  /* pipeline_verbs.c */
void pipeline_accept_loss(struct admin_call *call); /* the same */
void registry_decoder(struct admin_call *call);
void cluster_accept_loss(struct admin_call *call); /* in live_problems.c */

/* The member "broker", unless admin_end_row() adds it. */
struct json_member live_name_broker(const struct admin_call *call);

/* A verb waits this long for the store: less than a relay for its answer. */
enum { LIVE_STORE_WAIT_MS = 5000 };

/* The cause and the remedy of a failed read or search; a static text. */
const char *live_explain_read(const struct log *log, enum err err);

struct problems;
struct queue_survey;

/* problems_gather() for the broker of these options, in the arena of a
 * complete survey. */
void live_gather_problems(struct problems *problems,
                          const struct admin_options *options,
                          const struct queue_survey *survey);

#endif
