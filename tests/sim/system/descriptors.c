/* descriptors.c - the calls that take any descriptor, and waiting for events.
 */
#include "sim/system/system_private.h"

#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/syscall.h>
#include <unistd.h>

int descriptor_add(struct descriptor *descriptor,
                   const struct descriptor_ops *ops, bool is_nonblocking)
{
    int fd = FD_FIRST;

    while (current->descriptors[fd] != NULL) {
        fd++;
        must(fd < FD_END);
    }
    *descriptor = (struct descriptor){
        .ops = ops, .process = current, .is_nonblocking = is_nonblocking};
    list_init(&descriptor->watched);
    current->descriptors[fd] = descriptor;
    return fd;
}

struct descriptor *descriptor_find(int fd, const struct descriptor_ops *ops)
{
    struct descriptor *found =
        fd >= 0 && fd < FD_END ? current->descriptors[fd] : NULL;

    return found != NULL && (ops == NULL || found->ops == ops) ? found : NULL;
}

static void descriptor_remove(struct process *process, int fd)
{
    struct descriptor *descriptor = process->descriptors[fd];

    process->descriptors[fd] = NULL;
    list_remove(&descriptor->watched);
    descriptor->process = NULL;
    descriptor->ops->close(descriptor);
}

int descriptor_close(int fd)
{
    if (descriptor_find(fd, NULL) == NULL) {
        return failure(EBADF);
    }
    descriptor_remove(current, fd);
    return 0;
}
REPLACE(close, descriptor_close);

void descriptors_close_all(struct process *process)
{
    for (int fd = FD_FIRST; fd < FD_END; fd++) {
        if (process->descriptors[fd] != NULL) {
            descriptor_remove(process, fd);
        }
    }
}

/* libuv closes in this way, and does without io_uring. */
static long descriptor_syscall(long number, long first)
{
    return number == SYS_close ? descriptor_close((int)first) : failure(ENOSYS);
}
REPLACE(syscall, descriptor_syscall);

ssize_t descriptor_read(int fd, void *into, size_t bytes)
{
    struct descriptor *from = descriptor_find(fd, NULL);

    if (from == NULL || from->ops->read == NULL) {
        return failure(EBADF);
    }
    while ((from->ops->events(from) & EPOLLIN) == 0) {
        if (from->is_nonblocking) {
            return failure(EAGAIN);
        }
        thread_wait(from, NEVER);
    }
    return from->ops->read(from, into, bytes);
}
REPLACE(read, descriptor_read);
REPLACE(__read_chk, descriptor_read);

ssize_t descriptor_write(int fd, const void *from, size_t bytes)
{
    struct descriptor *to = descriptor_find(fd, NULL);

    if (fd == STDOUT_FILENO || fd == STDERR_FILENO) {
        return (ssize_t)fwrite(from, 1, bytes, stdout);
    }
    return to == NULL || to->ops->write == NULL
               ? failure(EBADF)
               : to->ops->write(to, from, bytes);
}
REPLACE(write, descriptor_write);
REPLACE(send, descriptor_write);

ssize_t descriptor_writev(int fd, const struct iovec *parts, int count)
{
    ssize_t total = 0;

    for (int i = 0; i < count; i++) {
        if (descriptor_write(fd, parts[i].iov_base, parts[i].iov_len) < 0) {
            return -1;
        }
        total += (ssize_t)parts[i].iov_len;
    }
    return total;
}
REPLACE(writev, descriptor_writev);

/* Locks never conflict: only the broker writes to its files. */
static int descriptor_fcntl(int fd, int command, void *arg)
{
    struct descriptor *descriptor = descriptor_find(fd, NULL);

    if (descriptor == NULL) {
        return fd >= 0 && fd <= STDERR_FILENO ? 0 : failure(EBADF);
    }
    switch (command) {
    case F_DUPFD_CLOEXEC:
        return files_duplicate(fd);
    case F_GETFL:
        return O_RDWR | (descriptor->is_nonblocking ? O_NONBLOCK : 0);
    case F_SETFL:
        descriptor->is_nonblocking = ((intptr_t)arg & O_NONBLOCK) != 0;
        return 0;
    case F_GETLK:
        ((struct flock *)arg)->l_type = F_UNLCK;
        return 0;
    case F_GETFD:
    case F_SETFD:
        return 0;
    case F_SETLK:
        return descriptor->is_read_only &&
                       ((struct flock *)arg)->l_type == F_WRLCK
                   ? failure(EBADF)
                   : 0;
    default:
        return failure(EINVAL);
    }
}
REPLACE(fcntl, descriptor_fcntl);
REPLACE(fcntl64, descriptor_fcntl);

static int descriptor_ioctl(int fd, unsigned long request, const int *arg)
{
    struct descriptor *descriptor = descriptor_find(fd, NULL);

    if (descriptor == NULL || request != FIONBIO) {
        return failure(ENOTTY);
    }
    descriptor->is_nonblocking = *arg != 0;
    return 0;
}
REPLACE(ioctl, descriptor_ioctl);

/* ---- waiting ---- */

void descriptor_changed(struct descriptor *descriptor)
{
    struct process *process = descriptor->process;

    if (process != NULL && descriptor->epoll != NULL) {
        threads_wake(process, descriptor->epoll);
    } else if (process != NULL) {
        threads_wake(process, descriptor);
        threads_wake(process, process->descriptors); /* in poll() */
    }
}

static int64_t deadline_after(int timeout_ms)
{
    return timeout_ms < 0 ? NEVER
                          : sys.clock.now_us + timeout_ms * INT64_C(1000);
}

static int descriptor_poll(struct pollfd *fds, nfds_t count, int timeout_ms)
{
    int64_t deadline_us = deadline_after(timeout_ms);
    int ready = 0;

    do {
        for (nfds_t i = 0; i < count; i++) {
            struct descriptor *at = descriptor_find(fds[i].fd, NULL);

            fds[i].revents =
                at == NULL ? 0 : fds[i].events & (short)at->ops->events(at);
            ready += fds[i].revents != 0;
        }
    } while (ready == 0 && thread_wait(current->descriptors, deadline_us));
    return ready;
}
REPLACE(poll, descriptor_poll);
REPLACE(__poll_chk, descriptor_poll);

static void descriptor_free(struct descriptor *descriptor)
{
    mem_free(descriptor);
}

static const struct descriptor_ops epoll_ops = {.close = descriptor_free};

static int epoll_open(void)
{
    return descriptor_add(MEM_NEW(struct descriptor), &epoll_ops, false);
}
REPLACE(epoll_create1, epoll_open);

static int epoll_change(int epoll_fd, int change, int fd,
                        const struct epoll_event *interest)
{
    struct descriptor *epoll = descriptor_find(epoll_fd, &epoll_ops);
    struct descriptor *descriptor = descriptor_find(fd, NULL);

    if (epoll == NULL || descriptor == NULL) {
        return failure(EBADF);
    }
    if ((change == EPOLL_CTL_ADD) == (descriptor->epoll == epoll)) {
        return failure(change == EPOLL_CTL_ADD ? EEXIST : ENOENT);
    }
    list_remove(&descriptor->watched);
    descriptor->epoll = NULL;
    if (change != EPOLL_CTL_DEL) {
        descriptor->epoll = epoll;
        descriptor->interest = *interest;
        list_push(&epoll->watched, &descriptor->watched);
    }
    return 0;
}
REPLACE(epoll_ctl, epoll_change);

static int epoll_collect(struct descriptor *epoll, struct epoll_event *events,
                         int capacity)
{
    int count = 0;

    list_each(node, &epoll->watched)
    {
        struct descriptor *at = container_of(node, struct descriptor, watched);
        uint32_t ready = at->ops->events(at) & at->interest.events;

        if (ready != 0 && count < capacity) {
            events[count++] = (struct epoll_event){ready, at->interest.data};
        }
    }
    return count;
}

/* Each call lets some time pass, so that a busy loop cannot stop the clock. */
static int epoll_await(int fd, struct epoll_event *events, int capacity,
                       int timeout_ms)
{
    struct descriptor *epoll = descriptor_find(fd, &epoll_ops);
    int64_t deadline_us = deadline_after(
        epoll_collect(epoll, events, capacity) > 0 ? 0 : timeout_ms);
    bool has_time;
    int count;

    do {
        has_time = thread_wait(epoll, deadline_us);
        count = epoll_collect(epoll, events, capacity);
    } while (count == 0 && has_time);
    return count;
}
REPLACE(epoll_wait, epoll_await);
REPLACE(epoll_pwait, epoll_await);

/* ---- eventfd ---- */

struct counter {
    struct descriptor descriptor;
    uint64_t count;
};

static ssize_t counter_read(struct descriptor *from, void *into, size_t bytes)
{
    struct counter *counter = (struct counter *)from;

    memcpy(into, &counter->count, sizeof(counter->count));
    counter->count = 0;
    return sizeof(counter->count);
}

static ssize_t counter_write(struct descriptor *to, const void *from,
                             size_t bytes)
{
    ((struct counter *)to)->count++;
    descriptor_changed(to);
    return (ssize_t)bytes;
}

static uint32_t counter_events(struct descriptor *descriptor)
{
    return ((struct counter *)descriptor)->count > 0 ? EPOLLIN : 0;
}

static int counter_open(void)
{
    static const struct descriptor_ops ops = {counter_read, counter_write,
                                              counter_events, descriptor_free};

    return descriptor_add(&MEM_NEW(struct counter)->descriptor, &ops, true);
}
REPLACE(eventfd, counter_open);
