/* brokers_core.h - who is in the cluster: a list that never changes.
 *
 * A change makes another list, and there are few brokers: so a whole copy each
 * time. References are counted atomically; see topic_core.h for why.
 * Pure; any thread. */
#ifndef META_BROKERS_CORE_H
#define META_BROKERS_CORE_H

#include "base/arena.h"
#include "base/uuid.h"
#include "wire/throttle_config_core.h"
#include <stdatomic.h>

/* An address that a broker has. */
struct broker_listener {
    struct str name;
    struct str host;
    int32_t port;
};

enum broker_state {
    BROKER_LIVE,
    /* In an orderly stop. It still leads the partitions that have no other
     * in-sync replica, and is in no other ISR. */
    BROKER_STOPPING,
    /* Unreachable. It leads nothing, is in no ISR, and is hidden from clients.
     */
    BROKER_FENCED,
};

/* Why a broker has stepped back: see election_core.h. The numbers are stored in
 * commands, and travel in heartbeats. */
enum broker_fault {
    BROKER_FAULT_NONE,
    BROKER_FAULT_SLOW,
    BROKER_FAULT_FULL,
    BROKER_FAULT_FAILING, /* its reads fail */
    BROKER_FAULTS,
};

struct broker {
    int32_t id;
    struct str rack; /* null: none */
    struct uuid incarnation;
    int64_t epoch; /* the index of the command that registered it */
    int64_t registered_at_ms;
    const struct broker_listener *listeners;
    int32_t listeners_count;
    enum broker_state state;
    enum broker_fault fault; /* of its disk, in this run */
    bool is_leaving;    /* its replicas move away; this outlasts a restart */
    int64_t disk_id;    /* the generation of its data folder */
    int32_t min_insync; /* its default for topics; 0: not set */
    bool is_async;      /* its default for topics is flush = "async" */
    int64_t throttles[THROTTLE_RATES]; /* 0: none; they outlast a restart */
};

struct brokers {
    _Atomic uint32_t refs; /* private */
    int32_t count;
    struct broker *items; /* sorted by id */
    struct arena arena;   /* private: holds the items */
};

/* A copy of the list in which broker is added, or in its old self's place.
 * list: NULL is an empty one. broker: copied. Gives a reference. */
struct brokers *brokers_with(const struct brokers *list,
                             const struct broker *broker);
/* A copy of the list without this broker. Gives a reference. */
struct brokers *brokers_without(const struct brokers *list, int32_t id);
struct brokers *brokers_ref(struct brokers *list);
/* list: NULL is accepted. */
void brokers_unref(struct brokers *list);
/* NULL when there is none. list: may be NULL. */
const struct broker *brokers_find(const struct brokers *list, int32_t id);
/* Whether the broker is registered and BROKER_LIVE. list: may be NULL. */
bool brokers_is_live(const struct brokers *list, int32_t id);
/* Whether the broker is registered and not leaving. list: may be NULL. */
bool brokers_is_staying(const struct brokers *list, int32_t id);
/* Whether the broker is registered and has a fault. list: may be NULL. */
bool brokers_has_stepped_back(const struct brokers *list, int32_t id);
/* How many brokers are not leaving, live or not. list: may be NULL. */
int32_t brokers_count_staying(const struct brokers *list);

/* "b1:9092" or "[::1]:9092", in the arena. */
struct str broker_address_text(struct arena *arena, struct str host,
                               int32_t port);

/* "live", "stopping" or "fenced". */
const char *broker_state_name(enum broker_state state);
/* The reverse; false for any other name. */
MUST_USE bool broker_state_find(struct str name, enum broker_state *out);

/* "slow", "full" or "failing"; NULL for BROKER_FAULT_NONE. */
const char *broker_fault_name(enum broker_fault fault);
/* The reverse; BROKER_FAULT_NONE for any other name. */
enum broker_fault broker_fault_find(struct str name);

/* Whether id is among ids: the replicas of a partition, its ISR, ... */
static inline bool broker_ids_have(const int32_t *ids, int32_t count,
                                   int32_t id)
{
    for (int32_t i = 0; i < count; i++) {
        if (ids[i] == id) {
            return true;
        }
    }
    return false;
}

/* Whether two such lists are equal, also in their order. */
bool broker_ids_eq(const int32_t *a, int32_t a_count, const int32_t *b,
                   int32_t b_count);

/* Returns h with the broker mixed in; see base/fingerprint.h. */
uint64_t broker_fingerprint(uint64_t h, const struct broker *broker);

#endif
