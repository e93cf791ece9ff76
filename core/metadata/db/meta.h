/* meta.h - the metadata of this node: state, tables and image, kept together.
 *
 * The door to this folder for whoever applies commands and whoever reads. A
 * command that the quorum has agreed on goes to meta_apply(): the state
 * changes, the image that all loops read is replaced, the tables follow on a
 * disk thread. Reading from the control loop: meta_state(). From any loop:
 * meta_image().
 *
 * Threads: the control loop's, meta_image() apart. */
#ifndef META_META_H
#define META_META_H

#include "metadata/db/db_copy.h"
#include "metadata/state/image.h"

struct meta;

struct meta_options {
    const char *path;                      /* of meta.db; copied */
    const struct topic_settings *defaults; /* of topics; copied */
    uint64_t wal_bytes;                    /* see struct db_options */
    /* After a command was applied and its image published; result: borrowed
     * for the call. NULL: not told. */
    void (*on_apply)(void *arg, const struct state_result *result);
    /* The node cannot go on: SQLite failed, or a command is from the future. */
    void (*failed)(void *arg, const struct why *why);
    void (*lacks_room)(void *arg); /* optional; see struct db_options */
    void *arg;                     /* of all three */
};

/* Opens meta.db and reads it. Blocks.
 * Errors: of db_open() and db_load(). */
MUST_USE enum err meta_open(struct env *env, const struct meta_options *options,
                            struct meta **out, struct why *why);

/* The index of the last command that the tables and so the state had at open,
 * or that was applied since; 0: none. */
uint64_t meta_applied(const struct meta *meta);
/* The next agreed command. What was applied already is skipped. command:
 * borrowed for the call. */
void meta_apply(struct meta *meta, uint64_t index, int32_t term,
                struct str command);
/* What became of the command at index, which must be the last one applied:
 * until the next meta_apply(). */
const struct state_result *meta_result(const struct meta *meta, uint64_t index);

/* Borrowed until the next meta_apply() or install. */
const struct state *meta_state(const struct meta *meta);
/* Any loop; until the end of the turn. */
const struct image *meta_image(struct meta *meta);
/* Who leads the quorum, for the image; -1: nobody. */
void meta_set_controller(struct meta *meta, int32_t broker_id);
/* See images_await_queues(). */
void meta_await_queues(struct meta *meta, uint64_t index);
/* What waits to be written to the tables. */
size_t meta_backlog_bytes(const struct meta *meta);
/* See db_unwritten_bytes(). */
uint64_t meta_unwritten_bytes(const struct meta *meta);
/* See db_postponed(). */
enum err meta_postponed(const struct meta *meta);
/* db.h says what it promises. */
void meta_checkpoint(struct meta *meta, struct db_checkpoint *checkpoint);
/* The same. */
void meta_wait_db(struct meta *meta, struct db_wait *wait);
/* The same. */
struct db_wal meta_db_wal(const struct meta *meta);

/* Writes seal.key, and gives the key to the images. Blocks.
 * Errors: those of seal_key_write(). */
MUST_USE enum err meta_store_seal(struct meta *meta, const struct seal_key *key,
                                  struct why *why);

/* Copies the tables into a file: db_copy_out(). */
void meta_copy(struct meta *meta, struct db_copy *copy);

/* Caller's memory, in use until done. */
struct meta_install {
    const char *path; /* of another node's meta_copy() */
    uint64_t index;   /* that the copy must have */
    /* Errors: those of db_copy_in(); ERR_UNKNOWN_OUTCOME follows failed(). */
    void (*done)(struct meta_install *install, enum err err,
                 const struct why *why);
    struct meta *meta; /* private from here on */
    struct state *state;
    struct db_copy copy;
};

/* Replaces the tables, the state and the image; on_apply is not called. Nothing
 * may be applied, checkpointed or closed until done. */
void meta_install(struct meta *meta, struct meta_install *install);
/* db_sync(). */
MUST_USE enum err meta_sync(struct meta *meta, struct why *why);

/* Why options.failed was called. */
enum meta_fault {
    META_OTHER,
    META_DAMAGED, /* the file meta.db */
    META_DIFFERS, /* the state, from that of most other brokers */
};

enum meta_fault meta_fault(const struct meta *meta);
/* Applies no more commands, and calls options.failed. */
void meta_fail(struct meta *meta, enum meta_fault fault, const struct why *why);

/* Writes what waits and frees all; readers of images must have stopped. */
void meta_close(struct meta *meta, void (*done)(void *arg), void *arg);

#endif
