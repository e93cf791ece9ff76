/* open_files.c - a ring of files; the hand goes round and closes what was not
 * used since it came by. */
#include "io/loop/open_files.h"

#include "base/must.h"
#include <pthread.h>
#include <stdatomic.h>

/* Files that are looked at for each one that is opened: the hand is faster than
 * what it follows, and nobody waits for a whole round. */
enum { OPEN_FILES_STEPS = 64 };

static struct {
    pthread_mutex_t lock;
    struct list ring; /* the hand is at its head */
    _Atomic uint32_t count;
    _Atomic uint32_t most; /* 0: any number */
    _Atomic uint32_t reserved;
} files = {.lock = PTHREAD_MUTEX_INITIALIZER,
           .ring = {&files.ring, &files.ring}};

void open_files_limit(uint32_t most)
{
    atomic_store(&files.most, most);
}

bool open_files_are_scarce(void)
{
    uint32_t most = atomic_load_explicit(&files.most, memory_order_relaxed);

    return most > 0 &&
           atomic_load_explicit(&files.count, memory_order_relaxed) >=
               most - most / 4;
}

bool open_files_reserve(void)
{
    uint32_t most = atomic_load_explicit(&files.most, memory_order_relaxed);

    if (atomic_fetch_add(&files.reserved, 1) >= most / 2 && most > 0) {
        open_files_unreserve();
        return false;
    }
    return true;
}

void open_files_unreserve(void)
{
    must(atomic_fetch_sub(&files.reserved, 1) > 0);
}

/* Moves the hand on, until no more than most are open. Under the lock. Gives
 * how many were closed. */
static uint32_t open_files_close(uint32_t most)
{
    uint32_t closed = 0;

    for (int i = 0; i < OPEN_FILES_STEPS && files.count > most; i++) {
        struct list *node = list_pop(&files.ring);
        struct open_file *file = container_of(node, struct open_file, node);

        if (file->close(file)) {
            files.count--;
            closed++;
        } else {
            list_push(&files.ring, node);
        }
    }
    return closed;
}

void open_files_add(struct open_file *file)
{
    uint32_t most = atomic_load(&files.most);

    must(pthread_mutex_lock(&files.lock) == 0);
    if (most > 0) {
        (void)open_files_close(most - 1);
    }
    list_push(&files.ring, &file->node);
    files.count++;
    must(pthread_mutex_unlock(&files.lock) == 0);
}

void open_files_remove(struct open_file *file)
{
    must(pthread_mutex_lock(&files.lock) == 0);
    list_remove(&file->node);
    files.count--;
    must(pthread_mutex_unlock(&files.lock) == 0);
}

bool open_files_give_way(void)
{
    uint32_t closed;

    must(pthread_mutex_lock(&files.lock) == 0);
    /* Some were used lately: they may go when the hand comes again. */
    closed = open_files_close(0);
    closed += closed == 0 ? open_files_close(0) : 0;
    must(pthread_mutex_unlock(&files.lock) == 0);
    return closed > 0;
}
