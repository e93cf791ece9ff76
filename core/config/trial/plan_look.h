/* plan_look.h - the cluster as a broker on this machine knows it.
 *
 * meta.db has topics, plugins and offsets, and who changed what; the folders of
 * partitions have their sizes and records. Only reads, beside a running broker.
 * Blocks. */
#ifndef TRIAL_PLAN_LOOK_H
#define TRIAL_PLAN_LOOK_H

#include "base/jsontree.h"
#include "metadata/db/db.h"
#include "config/plan/plan.h"
#include "io/loop/file.h"

#include <stdio.h>

struct look_plugin;
struct plan_look;

/* The way to the running broker, and through it to the others. */
struct plan_asker {
    /* Sends a request of admin.sock, and calls row for each row. */
    enum err (*ask)(const struct plan_look *look, struct str request,
                    void (*row)(void *arg, const struct jsontree *row),
                    void *arg, struct why *why);
    /* The logs of another broker, under look->folder. In the arena. */
    struct disk *(*open_disk)(const struct plan_look *look, int64_t broker_id,
                              struct arena *arena);
    /* As db_open_reader(), for the meta.db of look->folder. */
    enum err (*open_meta)(const char *folder, struct db **out, struct why *why);
};

struct plan_look {
    const char *folder;              /* of the broker's data; borrowed */
    const struct settings *settings; /* borrowed */
    struct state state;
    const struct registry *registry; /* for trials; with the planned versions */
    bool is_remote; /* the caller sets it: all logs are on other machines */
    bool allow_reveal; /* likewise: --allow-reveal */
    int64_t now_ms; /* when it was opened; since 1970 */
    struct db *db;  /* private from here on */
    const struct plan_asker *asker;
    struct plan_running *running;
    int64_t broker_id; /* of the asked broker; -1: it is not in a cluster */
    /* Gets each tried plugin, in place of warnings about its paths; or NULL. */
    void (*watch_paths)(void *arg, const struct look_plugin *plugin,
                        int32_t records);
    void *watch_arg;
    struct map
        legacy; /* the addresses of declared plugins that keep those fields */
    struct arena arena;
};

/* Topics get the running broker's defaults, and settings get those of its
 * limits that they do not give. asker: NULL reads only meta.db. On success ends
 * with plan_look_close().
 * Errors: those of the asker, db_open_reader() and db_load(). */
MUST_USE enum err plan_look_open(struct plan_look *look, const char *folder,
                                 struct settings *settings,
                                 const struct plan_asker *asker,
                                 struct why *why);
/* Compares `schemas`, so that later trials know the new versions. The result
 * lives as long as the look. */
struct subjects_plan plan_look_at_subjects(struct plan_look *look,
                                           bool allow_delete);
/* For look of struct plan_input; arg: the struct plan_look. What cannot be read
 * stays unknown. */
void plan_look_at(void *arg, struct plan_item *items, size_t count,
                  struct arena *arena);
/* A part of plan_look_at(), in plan_usage.c: finds the records, keys and
 * readers that the items would affect. */
void plan_look_at_usage(struct plan_look *look, struct plan_item *items,
                        size_t count, struct arena *arena);
/* Whether the file has mirrors that some broker does not run yet. */
bool plan_look_lacks_mirrors(const struct plan_look *look);
/* Adds the settings of the file that are not in force. */
void plan_look_at_settings(const struct plan_look *look, struct plan *plan);
/* Adds the differences in security, and their warnings. Call
 * policy_ask_passwords() first, or each declared password counts as changed. */
void plan_look_at_policy(const struct plan_look *look, bool allow_delete,
                         struct plan *plan);
/* After plan_add_subjects(): warns of readers of fields that a version lacks.
 */
void plan_look_at_readers(const struct plan_look *look, struct plan *plan);
/* Counts again the records that the steps of a saved plan would delete.
 * Errors: ERR_INVALID (a step would delete far more than the plan says). */
MUST_USE enum err plan_look_at_saved(struct plan_look *look,
                                     const struct plan *saved, struct why *why);
void plan_look_close(struct plan_look *look);

#endif
