/* status_core.h - whether a reader runs, and whether it keeps up: the one rule
 * behind the SQL table lag_status, and behind each command that asks this.
 *
 * A missing member does not prove a stop, because a consumer may choose its own
 * partitions. One moment does not prove a stall, because a reader commits only
 * from time to time. Pure. */
#ifndef META_STATUS_CORE_H
#define META_STATUS_CORE_H

#include "metadata/state/state_core.h"

enum status {
    STATUS_OK,
    STATUS_NEW,
    /* It advances, but old records wait. status_with_trend() decides. */
    STATUS_LATE,
    STATUS_FALLING_BEHIND,
    STATUS_STALLED,
    STATUS_STOPPED,
    STATUS_COUNT,
};

extern const char *const status_names[STATUS_COUNT];

/* A group in one partition. */
struct status_reader {
    const struct state *state;
    struct str group_id;
    const struct topic *source;  /* that has the log */
    const struct offset *offset; /* NULL: it has not committed there */
    bool has_owner;              /* a member has the partition */
    int64_t now_ms;              /* wall time */
};

/* The records that a read_committed consumer could get at its position. */
enum status_unread {
    STATUS_UNREAD_NONE,
    STATUS_UNREAD_YOUNG,
    /* Their age is unknown, but they are fewer than the partition gets in
     * status_patience_ms(). */
    STATUS_UNREAD_FEW,
    STATUS_UNREAD_OLD, /* one has waited so long */
};

/* Whether the reader is known to be gone: its pipeline is paused, or its group
 * has no member, and no reader has committed here since the last member left,
 * since a reset, or since the promotion of a mirror. */
bool status_has_left(const struct status_reader *reader);
/* Whether a consumer without a membership still commits here. */
bool status_commits_alone(const struct status_reader *reader);
int64_t status_patience_ms(const struct status_reader *reader);
/* Never gives STATUS_FALLING_BEHIND. */
enum status status_of(const struct status_reader *reader,
                      enum status_unread unread);

/* The sums of a consumer's late and stalled partitions. Zero is valid. */
struct status_trend {
    double produced; /* offsets a second, like the next */
    double consumed;
    bool advances; /* in one of them */
};

/* Adds a partition. A rate of -1 is unknown. */
void status_add_to_trend(struct status_trend *trend, enum status status,
                         double produced, double consumed);
/* A consumer often works through its backlogs one after another. So while it
 * advances in one, the others are not stalled. Never gives STATUS_LATE. */
enum status status_with_trend(enum status status,
                              const struct status_trend *trend);

#endif
