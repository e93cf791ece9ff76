/* state_private.h - what the files that apply commands share. */
#ifndef META_STATE_PRIVATE_H
#define META_STATE_PRIVATE_H

#include "metadata/model/author_core.h"
#include "metadata/model/partitioning_core.h"
#include "metadata/state/state_core.h"

enum {
    STATE_DELETED_GROUPS_MAX = 10000, /* so does deleted_groups */
    STATE_PLUGIN_ERRORS_MAX = 100,    /* so does plugin_errors */
    /* A recovery or restore skips so many ids, which clients may still hold. */
    STATE_PRODUCER_ID_GAP = 1000000000,
};

/* What the functions of one command pass around. */
struct state_step {
    struct state *state;
    struct rows *rows;
    struct state_result *result;
    bool has_new_defaults; /* so a draft replaces even an unchanged topic */
    bool is_switch;        /* see state_check_order() */
};

/* The topic that the command would change, for the guards of pipelines and
 * mirrors. Null if they need not check the command. */
struct str state_changed_topic(const struct topics *topics,
                               const struct command *c);
/* Adds a topic to result->changes, with references of its own. */
void state_note_change(struct state_result *result, struct topic *before,
                       struct topic *after);

/* Adds an entry to result->refusals. */
void state_refuse(struct state_result *result, uint32_t entry, enum err err);
/* Sets the ids from state->producer_id_next on aside. False: too few are left.
 */
bool state_take_producer_ids(struct state_step *step,
                             const struct command_allocate_producer_ids *c);

/* One function for each command; as all of them, they refuse by result->why and
 * have changed nothing then. */

/* state_barriers_core.c */
enum err state_change_barrier(struct state_step *step,
                              const struct command_change_barrier *c);
/* Refuses a partitioning that needs a barrier, unless the command names the
 * topic's change, and that is ready for the switch. Then it sets
 * step->is_switch. */
enum err state_check_order(struct state_step *step, const struct topic *topic,
                           const struct partitioning *after, int64_t switch_of);
/* After the command of such a step has succeeded. */
void state_raise_barrier(struct state_step *step);
/* After the topic was deleted. */
void state_forget_barrier(struct state_step *step, const struct topic *topic);

/* state_brokers_core.c */
/* Runs the elections of all partitions, after a change of their rules. */
void state_settle_all_topics(struct state_step *step);
/* Gives the brokers and all topics the defaults that are now in force.
 * starting_id: a broker that has not opened its logs yet; -1: none. */
void state_follow_defaults(struct state_step *step, int32_t starting_id);
enum err state_register_broker(struct state_step *step,
                               const struct command_register_broker *c);
enum err state_set_throttles(struct state_step *step,
                             const struct command_set_throttles *c);
enum err state_change_broker(struct state_step *step,
                             const struct command_change_broker *c);
/* Refuses unless the broker is registered with this epoch; -1: with any. */
enum err state_check_broker(struct state_step *step, int32_t id, int64_t epoch);

/* state_partitions_core.c */
enum err state_alter_isr(struct state_step *step,
                         const struct command_alter_isr *c);
enum err state_elect_leaders(struct state_step *step,
                             const struct command_elect_leaders *c);
enum err state_raise_start(struct state_step *step,
                           const struct command_raise_start *c);
enum err state_mark_damage(struct state_step *step,
                           const struct command_mark_damage *c);
enum err state_reassign(struct state_step *step,
                        const struct command_reassign *c);
/* Fits result->topic_after to the brokers as they are now, which its proposer
 * could not know, and stores its replication factor. */
void state_settle_topic(struct state_step *step, int16_t replication_factor);

/* state_defaults_core.c */
enum err state_alter_defaults(struct state_step *step,
                              const struct command_alter_defaults *c);
enum err state_report_defaults(struct state_step *step,
                               const struct command_report_defaults *c);
/* After the broker was unregistered. */
void state_forget_report(struct state_step *step, int32_t broker_id);

/* state_mirrors_core.c */
/* Whether a mirror has committed this offset. offset: may be NULL. */
bool state_is_copied(const struct state *state, const struct topic *topic,
                     const struct offset *offset);

/* state_mirror_facts_core.c */
enum err state_note_copies(struct state_step *step,
                           const struct command_note_copies *c);
/* After a promotion with --force. */
void state_note_forced(struct state_step *step);
/* After the topic was deleted. */
void state_forget_facts(struct state_step *step, const struct topic *topic);

/* state_groups_core.c */
enum err state_commit_offsets(struct state_step *step,
                              const struct command_commit_offsets *c);
enum err state_save_group(struct state_step *step,
                          const struct command_save_group *c);
enum err state_change_groups(struct state_step *step,
                             const struct command_change_groups *c);
/* epoch -1: whoever asks need not be the coordinator. */
bool state_is_coordinator(const struct state *state, struct str group_id,
                          int32_t epoch);
/* The refusal where it is another one. */
enum err state_fenced(struct state_step *step, struct str group_id);

/* The pace of an offset once a reader has committed `next` there. */
struct pace state_pace(const struct state *state,
                       const struct offset_place *place,
                       const struct offset *next);
/* Its progress after that commit. */
struct offset_progress state_progress(const struct state *state,
                                      const struct offset_place *place,
                                      const struct offset *next);
/* Its progress after a reset. */
struct offset_progress
state_progress_of_reset(const struct state *state,
                        const struct offset_place *place);

/* state_growth_core.c */
/* Gives groups the offset 0 in the partitions that the command has added. */
void state_grow_groups(struct state_step *step, const struct topic *grown,
                       const struct command_add_partitions *c);

/* state_queues_core.c */
enum err state_change_queues(struct state_step *step,
                             const struct command_change_queues *c);
/* Commits or resets an offset. The queue of a share group starts anew there. */
void state_put_offset(struct state_step *step, const struct offset_place *place,
                      const struct offset *value, struct str metadata);
/* After that, for a copied offset: finishes the records that the source's queue
 * has finished above it. */
void state_copy_queue(struct state_step *step, const struct offset_place *place,
                      const struct command_commit_offsets_partition *p);
/* Gives each offset of a new share group its queue. */
void state_start_queues(struct state_step *step, struct str group_id);
/* Call it before a group or its offsets are deleted, so that no late change
 * creates their queues again. */
void state_fence_queues(struct state_step *step, struct str group_id);
/* Leaves open and unread records as they are.
 * Errors: ERR_GROUP_ID_NOT_FOUND (there is no such queue),
 *         ERR_INVALID_RECORD_STATE (a dead record is not finished yet). */
enum err state_reopen_jobs(struct state_step *step,
                           const struct command_reopen_jobs *c);

/* state_losses_core.c */
enum err state_note_losses(struct state_step *step,
                           const struct command_note_losses *c);
/* Sets state->awaits_apply, if the cluster has a lineup or a queue. */
void state_await_apply(struct state_step *step);
enum err state_note_apply(struct state_step *step,
                          const struct command_note_apply *c);
enum err state_accept_losses(struct state_step *step,
                             const struct command_accept_losses *c);
/* Call these before the offset changes: by a queue's leader, by the commit of a
 * transaction, or by a reset. They ignore consumer groups. */
void state_losses_follow_queue(struct state_step *step,
                               const struct offset_place *place, int64_t at_ms,
                               const struct command_change_queues_queue *c);
void state_losses_follow_commit(struct state_step *step,
                                const struct offset_place *place,
                                const struct txn_offset *commit);
void state_losses_follow_reset(struct state_step *step,
                               const struct offset_place *place, int64_t at_ms,
                               int64_t offset);

/* state_transactions_core.c */
enum err state_change_transactions(struct state_step *step,
                                   const struct command_change_transactions *c);
/* An offset was committed, reset or deleted. That wins over the offsets that
 * open transactions have stored for this place. */
void state_supersede(struct state_step *step, const struct offset_place *place);
/* Lowers the offset that this transaction has pending there. */
void state_lower_pending(struct state_step *step, struct str transaction,
                         const struct offset_place *place, int64_t to);
/* state_supersede() for a deleted group. False: it has no pending offsets. */
bool state_supersede_group(struct state_step *step, struct str group_id);

/* state_deletions_core.c */
enum err state_delete_offsets(struct state_step *step,
                              const struct command_delete_offsets *c);
enum err state_delete_group(struct state_step *step,
                            const struct command_delete_group *c);

/* Deletions by one command, for deleted_groups and offsets_history. */
struct deletion {
    struct state_step *step;
    struct author by;
    struct str source; /* "client", "cli" */
    int64_t at_ms;

    bool noted;                   /* private: somebody asked */
    int64_t count;                /* rows of deleted_groups */
    struct correcting correcting; /* the group */
};
void deletion_begin(struct deletion *d);
/* Deletes the group and its offsets; false when there is nothing of it. */
bool deletion_remove_group(struct deletion *d, struct str group_id);
void deletion_end(const struct deletion *d);

/* state_corrections_core.c */
enum err state_correct_groups(struct state_step *step,
                              const struct command_correct_groups *c);
/* Completes what the caller knows of a correction. Before the table is there,
 * nothing is noted. */
struct correcting state_correcting(const struct state_step *step,
                                   const struct correcting *known);
/* The offset that the group has committed there; -1: none. */
int64_t state_committed(const struct state *state,
                        const struct offset_place *place);

/* state_plugins_core.c */
enum err state_put_plugin(struct state_step *step,
                          const struct command_put_plugin *c);
enum err state_attach_plugin(struct state_step *step,
                             const struct command_attach_plugin *c);
/* The partitioner that a create_topic or add_partitions gives its topic. */
struct state_first_partitioner {
    bool is_set;                      /* false: the command has none */
    struct attachment attachment;     /* its plugin is null: it detaches */
    struct command_put_plugin source; /* without files: it is stored already */
    struct author by;
};
/* Checks it, and changes nothing. */
enum err state_read_first_partitioner(struct state_step *step,
                                      const struct command_create_topic *c,
                                      struct state_first_partitioner *out);
enum err state_read_grown_partitioner(struct state_step *step,
                                      const struct command_add_partitions *c,
                                      struct state_first_partitioner *out);
enum err state_detach_kept(struct state_step *step,
                           const struct command_detach_kept *c);
/* Drops the kept partitioners of a name that a view or a pipeline takes. */
void state_drop_kept(struct state_step *step, struct str name);
/* Gives the topic with its kept attachments and this partitioner, borrowed. */
struct topic *state_attach_first(struct state_step *step, struct topic *topic,
                                 struct state_first_partitioner *first);
bool state_first_has_dead_letters(const struct command_create_topic *c);
enum err state_note_plugin_errors(struct state_step *step,
                                  const struct command_note_plugin_errors *c);
/* The topic is deleted: its partitioners are kept, unless an apply did it. */
void state_detach_deleted(struct state_step *step, const struct topic *topic,
                          const struct command_delete_topic *c);
/* Drops the old generations of a plugin that nothing needs. name: may be null.
 */
void state_prune_plugin(struct state_step *step, struct str name);
/* Refuses unless the state has the source of the attachment. */
enum err state_check_source(struct state_step *step,
                            const struct attachment *a);
/* Adds the cells that an attachment has in every schema to the current row. */
void state_attachment_cells(struct str topic, const struct attachment *a,
                            const struct author *by, struct rows *rows);
/* Gives `next` the legacy fields of `before`, if it keeps them. before: may be
 * NULL. principal: of the command; null for a start or SIGHUP. */
void state_inherit_legacy_fields(const struct state_step *step,
                                 struct attachment *next,
                                 const struct attachment *before,
                                 struct str principal);
/* Completes the row of an attachment that was just written. */
void state_note_legacy_fields(struct state_step *step, struct str topic,
                              int32_t place, const struct attachment *a);

/* state_views_core.c */
enum err state_set_view(struct state_step *step,
                        const struct command_set_view *c);
/* The topic has grown: notes its views as changed, and updates their rows. */
void state_grow_views(struct state_step *step, const struct topic *source);

/* state_pipelines_core.c */
/* Refuses a command about a topic that would break a pipeline. */
enum err state_guard_pipelines(const struct state *state,
                               const struct command *c, struct why *why);

/* state_registry_core.c */
enum err state_change_registry(struct state_step *step,
                               const struct command_change_registry *c);
/* Raises the last id by STATE_SCHEMA_ID_GAP. */
enum err state_skip_schema_ids(struct state_step *step);

/* state_security_core.c */
enum err state_change_security(struct state_step *step,
                               const struct command_change_security *c);
enum err state_create_seal_key(struct state_step *step,
                               const struct command_create_seal_key *c);

/* state_history_core.c */
/* Add a row to created_topics, or to deleted_topics. */
void state_note_created(struct state_step *step, const struct topic *topic,
                        const struct author *by);
void state_note_deleted(struct state_step *step, const struct topic *topic,
                        const struct command_delete_topic *c);
/* Add rows to config_history, from feature level 8 on. before: may be NULL. */
void state_audit_replicas(struct state_step *step, const struct topic *before,
                          const struct topic_partition *after,
                          const struct command_reassign *c);
void state_audit_partitioner(struct state_step *step, struct str topic,
                             const struct attachment *before,
                             const struct attachment *after,
                             const struct author *by);
void state_audit_lineup(struct state_step *step, const struct lineup *before,
                        const struct lineup *after,
                        const struct command_set_lineup *c);
/* Notes a changed definition. A deletion also goes to deleted_topics, so that
 * an old config file does not undo it. */
void state_audit_pipeline(struct state_step *step, const struct lineup *before,
                          const struct lineup *after,
                          const struct command_set_lineup *c);

/* state_holds_core.c */
enum err state_change_hold(struct state_step *step,
                           const struct command_change_hold *c);

/* state_lineups_core.c */
enum err state_set_lineup(struct state_step *step,
                          const struct command_set_lineup *c);
/* The same for a view, which need not exist yet. It always has a lineup, whose
 * index is that of the view's last change. */
enum err state_set_view_lineup(struct state_step *step,
                               const struct command_set_lineup *c);
/* The view is deleted. Unlike a topic, it leaves no serializers to its name. */
void state_detach_view(struct state_step *step, const struct topic *view,
                       const struct command_delete_topic *c);
/* The topic is deleted: its name keeps the serializers, without their past. */
void state_forget_codecs(struct state_step *step, const struct topic *topic,
                         int64_t at_ms);
/* After a topic was created or altered. A mirror stores decoded records, so the
 * codec of a copy begins at its promotion. */
void state_time_codec(struct state_step *step, int64_t at_ms);
/* state_plugin_history_core.c. Call these behind the rows of
 * plugin_attachments. before: may be NULL. */
void state_keep_plugin_change(struct state_step *step, struct str topic,
                              const struct attachment *before,
                              const struct attachment *after,
                              const struct author *by);
/* The state still has the lineup that `after` replaces. */
void state_keep_lineup_changes(struct state_step *step,
                               const struct lineup *after, int64_t at_ms,
                               const struct author *by);
/* For a name that has no plugins any more. topic: the deleted one, or NULL. */
void state_forget_plugin_history(struct state_step *step, struct str name,
                                 const struct topic *topic);

/* Deletes the rows of plugin_attachments that the topic has at this stage. */
void state_delete_places(struct rows *rows, struct str topic,
                         enum attachment_stage stage);
/* If the command has created lanes that a topic waits for, hands them over. */
void state_link_lanes(struct state_step *step);

/* state_tier_core.c */
enum err state_begin_upload(struct state_step *step,
                            const struct command_begin_upload *c);
enum err state_finish_upload(struct state_step *step,
                             const struct command_finish_upload *c);
enum err state_raise_local(struct state_step *step,
                           const struct command_raise_local *c);
enum err state_lose_objects(struct state_step *step,
                            const struct command_lose_objects *c);
enum err state_forget_objects(struct state_step *step,
                              const struct command_forget_objects *c);
enum err state_set_store(struct state_step *step,
                         const struct command_set_store *c);
enum err state_note_owner(struct state_step *step,
                          const struct command_note_owner *c);

/* state_alerts_core.c */
enum err state_set_alert(struct state_step *step,
                         const struct command_set_alert *c);
enum err state_note_alert(struct state_step *step,
                          const struct command_note_alert *c);

#endif
