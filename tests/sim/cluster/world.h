/* world.h - what the parts of the cluster's world share. */
#ifndef SIM_CLUSTER_WORLD_H
#define SIM_CLUSTER_WORLD_H

#include "base/array.h"
#include "base/mem.h"
#include "sim/system/system.h"

#include <stdio.h>
#include <string.h>

#define DAY_MS INT64_C(86400000)
#define STORE  "/tier"

enum {
    PARTITIONS_MAX = 32,
    KAFKA_PORT = 9092,
    SEGMENT_MS = 3000,
    TOMBSTONE_MS = 2000, /* delete.retention.ms */
    KEEP_DELETED_MS = 5000,
    UNFINISHED_MS = 15000, /* the same for unfinished uploads; see bugs.lua */
};

/* A topic as its owner means it, whatever a broker believes. */
struct topic_intent {
    const char *name;
    int partitions;
    int replicas;
    int64_t retention_ms;       /* 0: the default, which outlasts the run */
    int64_t retention_bytes;    /* 0: no limit */
    int64_t local_retention_ms; /* 0: it is not tiered */
    bool is_forced; /* elections give up all records that the store lacks */
    bool is_compacted;
    bool has_append_time;
    bool rolls_rarely; /* in some seeds it keeps one segment */
};

/* A record that the producer has sent. Its index is its sequence number. */
struct sent {
    int64_t time_ms;
    int64_t bytes_before; /* of all earlier batches */
    int64_t offset;       /* -1 until it is acknowledged or read */
    int key;
    bool is_tombstone;
    bool is_replaced; /* a later record has its key */
    bool is_accepted; /* by a worker, whatever the answer was */
    int finished_by;  /* the broker that confirmed that; 0: none */
    int64_t finished_ms;
};

struct partition {
    const struct topic_intent *topic;
    int index;
    char name[32];
    char folder[64];
    struct sent *records;
    int record_count;
    int64_t sent_bytes;
    int64_t acknowledged_end;
    int64_t trim_asked;
    int64_t trim_done;
    int64_t unverified_until_ms; /* a broker may send a flipped bit unseen */
    /* As of the newest metadata that any broker has applied: */
    int leader;
    int64_t log_start; /* these three are 0 unless it is tiered */
    int64_t local_start;
    int64_t tiered_end;
    bool is_switched_off;
};

/* A record in a file or in an answer. */
struct found {
    int id;
    int64_t offset;
};

struct found_list {
    struct found *items;
    int count;
    int64_t end; /* behind the last batch */
};

struct node {
    struct program program;
    int id;
    int64_t down_until_ms;
    const char *wrong_setting; /* for its next start; NULL: none */
    bool is_harmed;            /* its files may lack any record */
    bool has_served;           /* since its last start */
};

struct world {
    int node_count;
    struct node nodes[MACHINES_MAX]; /* from 1 on */
    struct partition partitions[PARTITIONS_MAX];
    int partition_count;
    int write_pause_ms; /* of each producer */
    int fault_count;
    bool has_workers;
    bool has_store;
    bool holds_level;    /* brokers start at the previous feature level */
    bool had_slow_clock; /* by more than an hour */
    bool had_fast_clock;
    bool has_damage; /* a fault has harmed a file, or a write has failed */
};

extern struct world world;

#define each_node(node)                                                        \
    for (struct node *node = &world.nodes[1];                                  \
         node <= &world.nodes[world.node_count]; node++)
#define each_partition(p)                                                      \
    for (struct partition *p = world.partitions;                               \
         p < world.partitions + world.partition_count; p++)
#define ANY_OF(array) ((array)[random_below(ARRAY_COUNT(array))])

static inline bool chance(int percent)
{
    return random_below(100) < percent;
}

static inline struct node *any_node(void)
{
    return &world.nodes[1 + random_below(world.node_count)];
}

static inline struct disk *node_disk(const struct node *node)
{
    return simdisk_disk(node->program.machine->disk);
}

static inline bool partition_is_tiered(const struct partition *p)
{
    return p->topic->local_retention_ms > 0;
}

static inline bool partition_has_workers(const struct partition *p)
{
    return world.has_workers && !partition_is_tiered(p);
}

/* cluster_world.c */
void say(const char *format, ...) PRINTF_LIKE(1, 2); /* adds to the trace */
_Noreturn void wrong(const char *format, ...) PRINTF_LIKE(1, 2);
bool world_has_bug(const char *names);

/* nodes.c */
void nodes_start(void);
/* Sends the signal, and waits for the end. The node stays down for down_ms. */
void node_stop(struct node *node, int signal, int64_t down_ms);
/* Runs a command of `tidemark` on the node's machine, and gives its status.
 * command_output has its output until the next call. */
int node_command(struct node *node, const char *format, ...) PRINTF_LIKE(2, 3);
extern char command_output[];

/* clients.c */
void clients_start(struct partition *p);
/* A bit for each broker that has a replica; 0 if nobody answers. */
unsigned client_replicas(const struct partition *p);
int64_t client_start_offset(const struct partition *p); /* -1: no answer */
/* Reads from the start up to the acknowledged records. False: time is up. */
bool client_read_all(struct partition *p, int64_t end_ms);
void client_trim(struct partition *p, int64_t offset);
void client_elect(const struct partition *p);
void client_move(const struct partition *p, int32_t *replicas);

/* workers.c */
void workers_start(struct partition *p);

/* folders.c */
struct paths {
    char **items; /* sorted */
    int count;
};
/* All files below the folder whose names end so. */
struct paths folder_files(struct disk *disk, const char *folder,
                          const char *suffix, struct arena *arena);
struct str folder_read(struct disk *disk, const char *path,
                       struct arena *arena);
void folder_remove(struct disk *disk, const char *folder);
/* Replaces the folder of `to`. */
void folder_copy(struct disk *from, struct disk *to, const char *folder);
void folder_sync_all(struct disk *disk);

/* records.c */
/* Adds the records of all intact batches. */
void records_parse(struct str bytes, struct found_list *into,
                   struct arena *arena);
bool records_have(const struct found_list *list, const struct partition *p,
                  int id);
struct found_list records_on_disk(const struct node *node,
                                  const struct partition *p,
                                  struct arena *arena);

/* checks.c */
void checks_open(void);
void check_log_line(const char *line);
/* A client has learnt the record's offset. */
void check_committed(struct partition *p, struct found found);
/* A broker says that the list has all records from `from` up to its end. */
void check_complete(const struct partition *p, int64_t from,
                    const struct found_list *list, int broker);
/* Waits until the cluster is healthy, then checks all replicas. */
void check_cluster(void);

/* store.c */
enum store_fault {
    STORE_WELL,
    STORE_AWAY,     /* an empty folder takes its place */
    STORE_FLAPPING, /* it does so now and then */
    STORE_FAILING,
    STORE_SLOW,
};
void store_mount(void);
struct disk *store_disk(void);
void store_set_fault(const struct node *node, enum store_fault fault);
/* Another cluster takes the store over, or gives it back. */
void store_set_claimed(bool is_claimed);
int64_t store_claimed_ms(void); /* since when; INT64_MAX: it is not */

/* objects.c */
void world_observe(const void *state);
void objects_check_removal(const struct machine *machine, const char *path);
void objects_end_removal(void);
/* Waits until uploads and deletions have caught up. */
void objects_await_work(int64_t end_ms);

/* faults.c */
/* Chooses the kinds of this seed. False: they can destroy a whole disk. */
bool faults_choose(const char *left_out);
/* Injects faults for a while, then ends them all. */
void faults_run_round(void);
/* A round in which the feature level rises. */
void faults_run_upgrade(void);
void faults_cut_all_power(void);

#endif
