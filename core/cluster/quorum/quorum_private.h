/* quorum_private.h - the insides of a quorum, for the files of this folder.
 *
 * quorum.c             proposals, life and end
 * quorum_checkpoint.c  when the log may be cut
 * quorum_image.c       images for members that are too far behind
 * members.c            the membership and its changes
 * progress.c           what the leader knows of each member
 * election.c           quick elections, and votes of standbys
 * transfer.c           the leader hands over
 * step.c               one event into the library, and what it wants done
 * transport.c          frames in and out, and the guards before the library
 *
 * Invariants: (1) raft_step() is called from step.c alone and never from
 * inside itself: callbacks of the owner run between steps, and what they ask
 * for is put off to the end of the turn; (2) the machine is never ahead of what
 * is on disk here; (3) `submitted` is not empty only while this node leads, in
 * one term, and its indexes do not fall. */
#ifndef QUORUM_QUORUM_PRIVATE_H
#define QUORUM_QUORUM_PRIVATE_H

#include "cluster/quorum/quorum.h"
#include "cluster/quorum/storage.h"
#include "cluster/quorum/voters_core.h"
#include <raft.h>

/* 0.15 loses committed entries, and what is read of struct raft may move. */
#if !defined(RAFT_VERSION_NUMBER) || RAFT_VERSION_NUMBER < 2201 ||             \
    RAFT_VERSION_NUMBER >= 2300
#error "libraft >= 0.22.1 and < 0.23 is needed (scripts/libraft brings it)"
#endif

/* Another member, as the leader sees it in its current term. */
struct progress {
    uint64_t id;
    bool votes;
    bool has_answered;
    int64_t heard_ms;
    int64_t current_ms;   /* when it last reached its goal */
    uint64_t goal;        /* the commit index at its previous answer */
    uint64_t told_commit; /* by progress_send_commit() */
};

struct election {
    int32_t heard_term;       /* of the last message from a leader */
    int64_t trusted_until_ms; /* that leader counts as alive until then */
    struct env_timer hurry;
    int32_t hurry_term;
    int64_t hurry_until_ms;
};

struct transfer {
    struct quorum_proposal *proposal; /* NULL: none is under way */
    int32_t node_id;
    bool is_told; /* the successor */
    struct env_timer deadline;
};

struct transport_frame {
    uint64_t to;
    struct str bytes;
};

/* Frames that wait until the term and the vote are on disk. */
struct transport_waiting {
    int64_t since_ms; /* when the first write began */
    struct arena arena;
    struct transport_frame *frames;
    uint32_t count;
    uint32_t capacity;
};

struct quorum_images {
    uint64_t to[QUORUM_MEMBERS_MAX]; /* members that are being sent one */
    uint32_t count;
    int64_t keep_log_until_ms;
    bool is_installing;
};

/* The rhythm of the proposals that recur. */
struct quorum_rhythm {
    int64_t proposed_ms; /* the last one */
    int64_t due_ms;      /* the next one is prompt until then */
    bool is_prompt;      /* the last one was */
    struct env_timer timer;
};

struct quorum {
    struct env *env;
    struct quorum_options options; /* limits: with the defaults filled in */
    struct storage *storage;
    struct raft raft;
    bool start_due; /* at the end of the turn */
    bool started;   /* raft is open */
    bool stepping;  /* inside of step_run() */
    bool broken;
    enum err read_err; /* of the entry that broke it */
    bool closing;
    bool has_changed;       /* options.on_change is due */
    struct env_timer timer; /* raft's */
    struct quorum_rhythm rhythm;
    struct env_task turn; /* refusals, submits, checkpoints, the end */
    uint64_t applied;     /* the machine has it, or it is no command */
    uint64_t last_command;
    uint64_t confirmed; /* memberships up to here were confirmed to raft */
    int32_t lead_term;  /* the term in which raft leads; 0: it does not */
    bool leads;         /* an entry of that term is applied */
    uint64_t leader;    /* as it was told to the owner */
    uint64_t told_applied;
    struct progress progress[QUORUM_MEMBERS_MAX];
    uint32_t progress_count; /* 0 unless raft leads */
    int32_t leader_term;     /* as it was told to the owner */
    struct election election;
    struct transfer transfer;
    struct transport_waiting waiting;
    int64_t appended_ms; /* when the last write began */
    struct quorum_images images;
    struct list queued; /* proposals that no entry was made of yet */
    struct list submitted;
    struct list answered; /* done is to be called, with their err */
    uint32_t open_count;  /* of queued and submitted */
    uint64_t open_bytes;
    struct quorum_checkpoint checkpoint;
    struct storage_save save; /* the same, on its way to the disk */
    uint64_t checkpoint_command;
    unsigned checkpoint_trailing; /* entries kept below it */
    bool checkpoint_due;
    bool checkpointing;   /* the machine is at it, or the disk */
    uint64_t grown_bytes; /* applied since the last one was asked for */
    void (*checkpoint_done)(void *arg, enum err err);
    void *checkpoint_arg;
    bool checkpoint_over; /* tell checkpoint_done */
    enum err checkpoint_err;
    bool storage_closing;
    void (*closed)(void *arg);
    void *closed_arg;
};

/* quorum.c */

/* The node cannot go on: tells the owner, once. */
void quorum_fail(struct quorum *quorum, const struct why *why);
void quorum_fail_text(struct quorum *quorum, enum err err, const char *format,
                      ...) PRINTF_LIKE(3, 4);
/* Calls done at the end of the turn. The proposal is in no list. */
void quorum_answer_later(struct quorum *quorum,
                         struct quorum_proposal *proposal, enum err err);
/* Answers the proposals that are done with index. */
void quorum_applied_to(struct quorum *quorum, uint64_t index);
/* raft leads no more: what is open is answered at the end of the turn. */
void quorum_lost_lead(struct quorum *quorum);

/* quorum_checkpoint.c */

/* None is due, none under way. */
void quorum_checkpoint_init(struct quorum *quorum);
/* At the end of a turn: asks the machine, when that is due. */
void quorum_checkpoint_begin(struct quorum *quorum);
/* At the end of a turn: tells whoever asked that it is over. */
void quorum_checkpoint_answer(struct quorum *quorum);

/* quorum_image.c */

/* Asks the owner to send an image, unless one is on its way. */
void quorum_image_request(struct quorum *quorum, uint64_t to);
/* Whether a member will soon need the entries that follow an image. */
bool quorum_image_needs_log(const struct quorum *quorum);

/* members.c */

/* The membership in force at index, which is not below the checkpoint. *since:
 * the index of its entry; 0: there is none. */
struct str members_at(const struct quorum *quorum, uint64_t index,
                      uint64_t *since);
/* The membership at the end of the log. */
void members_last(const struct quorum *quorum, struct voters *out);
/* On the leader: the entry that adds this member is not committed yet. */
bool members_is_pending(const struct quorum *quorum, uint64_t id);
/* The bytes of an entry. False: the list is not a valid membership. */
bool members_encode(const struct voters *voters, struct arena *arena,
                    struct str *bytes);
/* The entry for a change. Errors: those of quorum_change(). */
MUST_USE enum err members_plan(const struct quorum *quorum,
                               const struct quorum_change *change,
                               struct arena *arena, struct str *bytes);
/* Appends entry 1. Raft starts when the entry is on disk; after a crash before
 * that the node is empty again. Errors: those of quorum_form(). */
MUST_USE enum err members_store_first(struct quorum *quorum,
                                      const struct quorum_voter *first,
                                      uint32_t count, struct why *why);

/* progress.c */

/* Follows a change of lead_term or of the members. */
void progress_rebuild(struct quorum *quorum);
/* NULL: this node itself, not a member, or this node does not lead. */
const struct progress *progress_find(const struct quorum *quorum, uint64_t id);
/* The last index on a member's disk; 0: not known. */
uint64_t progress_stored(const struct quorum *quorum, uint64_t id);
/* Whether the member has answered within an election time-out. */
bool progress_answers(const struct quorum *quorum, uint64_t id);
void progress_note_answer(struct quorum *quorum,
                          const struct raft_message *message);
/* Tells members of a new commit index; the library waits for a heartbeat. */
void progress_send_commit(struct quorum *quorum);
/* Sends one entry to all members. */
void progress_send_entry(struct quorum *quorum, uint64_t index);

/* election.c */

/* A message from the leader of term has come. */
void election_note_leader(struct quorum *quorum, int32_t term);
/* How much longer than the library's time-out this node waits for a leader. */
uint32_t election_backoff_ms(const struct quorum *quorum);
/* Campaigns soon. rank: the number of voters that try first. */
void election_hurry(struct quorum *quorum, uint32_t rank);
/* Answers a request for a vote (true), or prepares it for the library. */
bool election_take_request(struct quorum *quorum, struct raft_message *message);

/* transfer.c */

/* At each tick: a leader hands over if its write takes too long. */
void transfer_if_stalled(struct quorum *quorum);
/* These two do nothing unless quorum_transfer() is under way. */
void transfer_advance(struct quorum *quorum);
void transfer_end(struct quorum *quorum, enum err err);

/* step.c */

/* Opens raft with what the storage has; a node that is the only voter gets a
 * term of its own first. */
void step_start(struct quorum *quorum);
/* The same, with a new term and vote, which are stored first. */
void step_start_in(struct quorum *quorum, int32_t term, uint64_t vote);
/* Closes raft, if it is open. It does not lead, and no write is out. */
void step_stop(struct quorum *quorum);
/* Whether raft takes events. */
bool step_is_running(const struct quorum *quorum);
/* Lets the election time-out expire now. */
void step_campaign(struct quorum *quorum);
/* One event, and everything that follows from it. Gives what raft_step() gave:
 * only a submit may be refused, anything else has failed the quorum. */
int step_run(struct quorum *quorum, struct raft_event *event);
/* Entries up to index are on disk. */
void step_persisted(void *arg, uint64_t index);
/* Sends the frames that waited, and restarts the election time-out. */
void step_term_stored(void *arg);
void step_timer_fire(struct env_timer *timer);
/* This node leads, and there is nobody else. */
bool step_is_alone(const struct quorum *quorum);
/* It follows, and is the only one who votes (consensus guard G2). */
bool step_is_lone_follower(struct quorum *quorum);
/* Confirms a membership that another node knows to be committed. */
void step_confirm_early(struct quorum *quorum,
                        const struct tail_change *change);

/* transport.c */

/* The index of a membership that the leader has not synced yet, and so does not
 * send (guard G8); 0: none. */
uint64_t transport_held(const struct quorum *quorum);
/* Serialises the message now, because it lives only until the next step. */
void transport_send(struct quorum *quorum, const struct raft_message *message);
/* The term and the vote are on disk. */
void transport_send_waiting(struct quorum *quorum);

#endif
