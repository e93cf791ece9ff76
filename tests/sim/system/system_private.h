/* system_private.h - processes, threads and descriptors. */
#ifndef SIM_SYSTEM_PRIVATE_H
#define SIM_SYSTEM_PRIVATE_H

#include "base/list.h"
#include "base/mem.h"
#include "base/must.h"
#include "sim/system/system.h"

#include <errno.h>
#include <signal.h>
#include <sys/epoll.h>

/* The program's calls of `name` go to `function`. See the script `link`. */
#define REPLACE(name, function)                                                \
    extern __typeof__(function) __wrap_##name __attribute__((alias(#function)))

#define NEVER INT64_MAX

enum {
    PROCESSES_MAX = 16,
    /* A call that is not replaced cannot reach a real descriptor. */
    FD_FIRST = 512,
    FD_END = 4096,
    MEMORY_CLASSES = 32,
};

struct memory {
    char *next;
    char *end;
    void *free_blocks[MEMORY_CLASSES];
};

struct process {
    struct program *program; /* NULL: this slot is free */
    struct machine *machine;
    struct list threads;
    struct memory memory;
    char *globals; /* while those of another process are in place */
    struct descriptor *descriptors[FD_END];
    void (*handlers[NSIG])(int number);
    char line[4096]; /* output that is not printed yet */
    size_t line_bytes;
};

/* Any of these but `close` may be NULL. */
struct descriptor_ops {
    ssize_t (*read)(struct descriptor *from, void *into, size_t bytes);
    ssize_t (*write)(struct descriptor *to, const void *from, size_t bytes);
    uint32_t (*events)(struct descriptor *descriptor); /* EPOLLIN, EPOLLOUT */
    void (*close)(struct descriptor *descriptor);
};

struct descriptor {
    const struct descriptor_ops *ops;
    struct process *process; /* NULL: it has no number */
    bool is_nonblocking;
    bool is_read_only;
    struct descriptor *epoll; /* that watches it */
    struct list watched;      /* in that epoll's list, or the list itself */
    struct epoll_event interest;
};

static inline int failure(int number)
{
    errno = number;
    return -1;
}

/* process.c */
extern struct process *current;
void process_enter(struct process *process);

/* threads.c */
void threads_open(void);
struct thread *thread_start(struct process *process, void *(*run)(void *arg),
                            void *arg);
/* A channel is any address. False: the deadline has passed. */
bool thread_wait(const void *channel, int64_t deadline_us);
void thread_sleep_us(int64_t us);
void threads_wake(struct process *process, const void *channel);
/* Does not return if a thread of that process calls it. */
void threads_end(struct process *process);

/* memory.c */
void memory_open(void);
void memory_reset(struct memory *memory, size_t slot);
void *memory_take(struct memory *memory, size_t bytes);

/* files.c */
int files_duplicate(int fd);

/* descriptors.c */
int descriptor_add(struct descriptor *descriptor,
                   const struct descriptor_ops *ops, bool is_nonblocking);
/* NULL if the current process has no such descriptor. ops: NULL for any. */
struct descriptor *descriptor_find(int fd, const struct descriptor_ops *ops);
/* Wakes the threads that wait for its events. */
void descriptor_changed(struct descriptor *descriptor);
ssize_t descriptor_read(int fd, void *into, size_t bytes);
ssize_t descriptor_write(int fd, const void *from, size_t bytes);
ssize_t descriptor_writev(int fd, const struct iovec *parts, int count);
int descriptor_close(int fd);
void descriptors_close_all(struct process *process);

/* sockets.c */
bool socket_is_bound(const char *path);

#endif
