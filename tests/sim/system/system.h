/* system.h - simulated machines that run the unchanged program `tidemark`.
 *
 * The program's calls of libc for threads, time, memory, files and sockets end
 * in this folder. All processes share one real thread, one clock and one seed.
 * A thread runs until it waits, and computing takes no time. */
#ifndef SIM_SYSTEM_H
#define SIM_SYSTEM_H

#include "base/str.h"
#include "lib/simclock.h"
#include "lib/simdisk.h"

enum { MACHINES_MAX = 6, PROCESS_KILLED = 137 };

/* Machine N has the address 127.0.0.N. The world's threads run on machine 0.
 * The world injects faults by changing these fields. */
struct machine {
    int id;
    struct simdisk *disk;
    int64_t skew_ms;           /* of the wall clock */
    int64_t paused_until_ms;   /* no thread runs before that */
    int64_t sync_us;           /* a sync takes up to so long */
    const char *failing_sync;  /* the next sync of a path with this end fails */
    bool is_cut[MACHINES_MAX]; /* packets to these machines are held back */
    bool is_off;               /* it neither sends nor answers */
};

/* The caller's view of a process. */
struct program {
    struct machine *machine;
    /* Gets each line of standard output and standard error. */
    void (*print)(struct program *program, const char *line);
    struct process *process; /* NULL once it has ended */
    int status;
};

struct system {
    struct simclock clock;
    struct machine machines[MACHINES_MAX];
    /* Called before and after a process cuts, removes or replaces a path. */
    void (*before_removal)(struct machine *machine, const char *path);
    void (*after_removal)(struct machine *machine);
    /* Called first in each call with a path. Gives the disk that has it, and
     * may wait. NULL: the call fails. */
    struct simdisk *(*reach)(struct machine *machine, const char *path);
    void (*aborted)(struct program *program); /* must not return */
};

extern struct system sys;

/* Takes over stdout and stderr. Call it once in a real process. */
void system_open(uint64_t seed);

static inline int64_t now_ms(void)
{
    return sys.clock.now_us / 1000;
}

static inline int64_t true_wall_ms(void)
{
    return sys.clock.wall_start_ms + now_ms();
}

static inline int random_below(int64_t limit)
{
    return (int)simclock_random_below(&sys.clock, (uint64_t)limit);
}

/* Runs `tidemark` with the arguments, which blanks separate. */
void program_start(struct program *program, const char *arguments);
/* Does nothing if the program has ended. */
void program_signal(struct program *program, int number);
/* Ends its processes without closing their connections, and loses some of the
 * unsynced data. The next program_start() switches the machine on. */
void machine_cut_power(struct machine *machine);

/* The world's threads block in the calls below, so a client is a plain loop. */
void world_thread_start(void *(*run)(void *arg), void *arg);
void sleep_ms(int64_t ms);
/* Always gives a descriptor. If the connection fails, a later call does. */
int world_connect(int machine, uint16_t port);
bool world_send(int fd, struct str bytes);
bool world_receive(int fd, void *into, size_t bytes, int64_t deadline_ms);
void world_close(int fd);

#endif
