/* compact_turn.c - see compact_turn.h. */
#include "storage/log/compact_turn.h"

#include "base/must.h"
#include <pthread.h>

static struct {
    pthread_mutex_t lock; /* also guards the private fields of each turn */
    const struct compact_turn *holder; /* it compacts, or has mail; or NULL */
    struct list waiting;
    size_t count;
} compact_turns = {.lock = PTHREAD_MUTEX_INITIALIZER,
                   .waiting = {&compact_turns.waiting, &compact_turns.waiting}};

static void compact_turns_lock(void)
{
    must(pthread_mutex_lock(&compact_turns.lock) == 0);
}

static void compact_turns_unlock(void)
{
    must(pthread_mutex_unlock(&compact_turns.lock) == 0);
}

static void compact_turn_dequeue(struct compact_turn *turn)
{
    if (turn->is_waiting) {
        list_remove(&turn->node);
        turn->is_waiting = false;
        compact_turns.count--;
    }
}

/* Makes the first waiting log the holder, and gives it; NULL: none waits. */
static struct compact_turn *compact_turn_advance(void)
{
    struct compact_turn *next = NULL;

    if (compact_turns.count > 0) {
        next =
            container_of(compact_turns.waiting.next, struct compact_turn, node);
        compact_turn_dequeue(next);
    }
    compact_turns.holder = next;
    return next;
}

bool compact_turn_take(struct compact_turn *turn)
{
    struct compact_turn *next;

    compact_turns_lock();
    if (!turn->is_waiting && compact_turns.holder != turn) {
        list_init(&turn->node);
        list_push(&compact_turns.waiting, &turn->node);
        turn->is_waiting = true;
        compact_turns.count++;
    }
    next = compact_turns.holder == NULL ? compact_turn_advance() : NULL;
    compact_turns_unlock();
    if (next != NULL && next != turn) {
        env_post(next->env, &next->mail);
    }
    return next == turn;
}

void compact_turn_pass(struct compact_turn *turn)
{
    struct compact_turn *next;

    compact_turns_lock();
    must(compact_turns.holder == turn);
    next = compact_turn_advance();
    compact_turns_unlock();
    if (next != NULL) {
        env_post(next->env, &next->mail);
    }
}

bool compact_turn_leave(struct compact_turn *turn)
{
    bool has_mail;

    compact_turns_lock();
    compact_turn_dequeue(turn);
    has_mail = compact_turns.holder == turn;
    compact_turns_unlock();
    return !has_mail;
}

void compact_turn_abandon(struct compact_turn *turn)
{
    compact_turns_lock();
    compact_turn_dequeue(turn);
    if (compact_turns.holder == turn) {
        compact_turns.holder = NULL;
    }
    compact_turns_unlock();
}

size_t compact_turn_waiting(void)
{
    size_t count;

    compact_turns_lock();
    count = compact_turns.count;
    compact_turns_unlock();
    return count;
}
