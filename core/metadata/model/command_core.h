/* command_core.h - a command of the metadata, as bytes and as a struct.
 *
 * schema/commands/commands.wire has the bodies and says what each is for. In
 * front stand an int16 type and an int16 version.
 * Pure; any thread. */
#ifndef META_COMMAND_CORE_H
#define META_COMMAND_CORE_H

#include "wire/commands.h"

/* All commands. The columns are:
 *
 *   number   stored, so it is never changed or reused
 *   TYPE     gives COMMAND_TYPE
 *   member   its body is struct command_member; state_member() applies it
 *   since    the feature level that it needs
 *   version  the version that is written; a log may hold any from 0 up. It may
 *            depend on the cluster's `level`, as in: level >= 9 ? 4 : 3
 *   vital    see command_is_vital() */
#define COMMANDS(COMMAND)                                                      \
    COMMAND(1, MIGRATE, migrate, 0, 0, true)                                   \
    COMMAND(2, INIT_CLUSTER, init_cluster, 1, 0, true)                         \
    COMMAND(3, REGISTER_BROKER, register_broker, 1, level >= 8 ? 4 : 3, true)  \
    COMMAND(4, CREATE_TOPIC, create_topic, 1, level >= 10 ? 3 : 2, false)      \
    COMMAND(5, DELETE_TOPIC, delete_topic, 1, 1, true)                         \
    COMMAND(6, ALLOCATE_PRODUCER_IDS, allocate_producer_ids, 1, 0, false)      \
    COMMAND(7, SET_COORDINATORS, set_coordinators, 1, 0, true)                 \
    COMMAND(8, COMMIT_OFFSETS, commit_offsets, 1,                              \
            level >= 10  ? 3                                                   \
            : level >= 8 ? 2                                                   \
                         : 1,                                                  \
            false)                                                             \
    COMMAND(9, DELETE_OFFSETS, delete_offsets, 1, 1, true)                     \
    COMMAND(10, SAVE_GROUP, save_group, 1, 0, true)                            \
    COMMAND(11, DELETE_GROUP, delete_group, 1, 1, true)                        \
    COMMAND(12, PUT_PLUGIN, put_plugin, 3, 0, false)                           \
    COMMAND(13, ATTACH_PLUGIN, attach_plugin, 3, level >= 11 ? 1 : 0, false)   \
    COMMAND(14, NOTE_PLUGIN_ERRORS, note_plugin_errors, 3, level >= 8, false)  \
    COMMAND(15, ALTER_TOPIC, alter_topic, 3, 0, true)                          \
    COMMAND(16, ADD_PARTITIONS, add_partitions, 3, level >= 11, false)         \
    COMMAND(17, CORRECT_GROUPS, correct_groups, 5, 0, false)                   \
    COMMAND(18, CHANGE_BROKER, change_broker, 6, 0, true)                      \
    COMMAND(19, ALTER_ISR, alter_isr, 6, level >= 8 ? 1 : 0, true)             \
    COMMAND(20, ELECT_LEADERS, elect_leaders, 6, level >= 11 ? 2 : level >= 8, \
            true)                                                              \
    COMMAND(21, REASSIGN, reassign, 6, level >= 8, true)                       \
    COMMAND(22, SHOW_DIGEST, show_digest, 6, 0, true)                          \
    COMMAND(23, ENVELOPE, envelope, 6, 0, true)                                \
    COMMAND(24, SET_LINEUP, set_lineup, 7, level >= 11 ? 2 : level >= 9,       \
            false)                                                             \
    COMMAND(25, MARK_DAMAGE, mark_damage, 8, 0, true)                          \
    COMMAND(26, SET_THROTTLES, set_throttles, 8, 0, true)                      \
    COMMAND(27, CHANGE_SECURITY, change_security, 8, level >= 9, true)         \
    COMMAND(28, CREATE_SEAL_KEY, create_seal_key, 8, 0, false)                 \
    COMMAND(29, CHANGE_TRANSACTIONS, change_transactions, 8, 0, false)         \
    COMMAND(30, SET_VIEW, set_view, 8, 0, false)                               \
    COMMAND(31, CHANGE_GROUPS, change_groups, 8, level >= 10 ? 2 : level >= 9, \
            true)                                                              \
    COMMAND(32, RAISE_START, raise_start, 9, 0, true)                          \
    COMMAND(33, ALTER_DEFAULTS, alter_defaults, 9, level >= 10, true)          \
    COMMAND(34, REPORT_DEFAULTS, report_defaults, 9, 0, true)                  \
    COMMAND(35, CHANGE_REGISTRY, change_registry, 9, level >= 10, false)       \
    COMMAND(36, CHANGE_QUEUES, change_queues, 9, level >= 10, false)           \
    COMMAND(37, NOTE_LOSSES, note_losses, 10, 0, true)                         \
    COMMAND(38, ACCEPT_LOSSES, accept_losses, 10, 0, true)                     \
    COMMAND(39, CHANGE_HOLD, change_hold, 10, 0, true)                         \
    COMMAND(40, NOTE_COPIES, note_copies, 10, 0, true)                         \
    COMMAND(41, DETACH_KEPT, detach_kept, 11, 0, false)                        \
    COMMAND(42, CHANGE_BARRIER, change_barrier, 11, 0, true)                   \
    COMMAND(43, SET_ALERT, set_alert, 11, 0, true)                             \
    COMMAND(44, NOTE_ALERT, note_alert, 11, 0, true)                           \
    COMMAND(45, BEGIN_UPLOAD, begin_upload, 11, 0, true)                       \
    COMMAND(46, FINISH_UPLOAD, finish_upload, 11, 0, true)                     \
    COMMAND(47, RAISE_LOCAL, raise_local, 11, 0, true)                         \
    COMMAND(48, LOSE_OBJECTS, lose_objects, 11, 0, true)                       \
    COMMAND(49, FORGET_OBJECTS, forget_objects, 11, 0, true)                   \
    COMMAND(50, SET_STORE, set_store, 11, 0, true)                             \
    COMMAND(51, NOTE_OWNER, note_owner, 11, 0, true)                           \
    COMMAND(52, NOTE_APPLY, note_apply, 12, 0, true)                           \
    COMMAND(53, REOPEN_JOBS, reopen_jobs, 12, 0, false)

enum command_type {
#define COMMAND_NUMBER(number, TYPE, ...) COMMAND_##TYPE = (number),
    COMMANDS(COMMAND_NUMBER)
#undef COMMAND_NUMBER
};

/* Of change_broker. These numbers are stored too. A change that is in effect
 * already is accepted and does nothing.
 * Refusals: ERR_BROKER_ID_NOT_REGISTERED, ERR_STALE_BROKER_EPOCH,
 *           ERR_INVALID_REQUEST (see below). */
enum broker_change {
    BROKER_CHANGE_FENCE = 1,
    BROKER_CHANGE_UNFENCE = 2,    /* no effect on a broker that is stopping */
    BROKER_CHANGE_STOP = 3,       /* no effect on a broker that is fenced */
    BROKER_CHANGE_LEAVE = 4,      /* refused if no other broker stays */
    BROKER_CHANGE_STAY = 5,       /* takes LEAVE back */
    BROKER_CHANGE_UNREGISTER = 6, /* refused while it holds replicas */
    /* Plus an enum broker_fault, from feature level 11 on. */
    BROKER_CHANGE_FAULT = 16,
};

/* Of alter_isr: a follower has records that its leader lacks. These numbers are
 * stored too. */
enum conflict_kind {
    CONFLICT_NONE,
    CONFLICT_STALE, /* the leader has committed nothing in their place */
    CONFLICT_FORK,  /* it has, so an operator must choose */
    /* The follower has the leader's whole log and more, so it should lead. */
    CONFLICT_SHORTER,
};

struct command {
    enum command_type type;
    union {
#define COMMAND_BODY(number, TYPE, member, ...) struct command_##member member;
        COMMANDS(COMMAND_BODY)
#undef COMMAND_BODY
    };
};

/* The bytes to propose, in the arena, in the version of this feature level.
 * Errors: ERR_TOO_LARGE (a text over 32,767 bytes, or all over INT32_MAX). */
MUST_USE enum err command_encode(const struct command *command, int32_t level,
                                 struct arena *arena, struct str *out);

/* Texts and bytes of *out are slices of bytes, arrays lie in the arena.
 * Errors: ERR_UNSUPPORTED (an unknown type or version), ERR_MALFORMED. */
MUST_USE enum err command_decode(struct str bytes, struct arena *arena,
                                 struct command *out, struct why *why);

/* The feature level that a command needs. */
int32_t command_level(enum command_type type);

/* "create_topic"; for traces. */
const char *command_name(enum command_type type);

/* Whether the command is accepted when free disk space is below the reserve.
 * Vital commands free space (alter_topic may shorten retention), let brokers
 * start and fail over, or let the members of a group come and go, so that they
 * can read. A right can always be revoked, and an alert can always fire.
 * Offsets and transactions have rules of their own in cluster/intake.c. */
bool command_is_vital(enum command_type type);

#endif
