/* hold.c - see hold.h. */
#include "tools/backup/hold.h"

#include "tools/client/ask.h"
#include "tools/client/client_topic.h"
#include <poll.h>

enum {
    HOLD_LEASE_MS = 90000, /* in addition to the run's timeout */
    HOLD_TIMEOUT_MS_MAX = 3600000,
    HOLD_RENEW_MS = 5000,
    HOLD_RETRY_MS = 200,
};

static int64_t hold_lease_ms(const struct hold *hold)
{
    return HOLD_LEASE_MS + MIN(hold->timeout_ms, (int64_t)HOLD_TIMEOUT_MS_MAX);
}

static void hold_take_answer(void *arg, const struct jsontree *row,
                             struct str text)
{
    struct hold *hold = arg;

    (void)text;
    hold->id = jsontree_number(row, "id");
    hold->has_lapsed = hold->id == 0;
}

static enum err hold_ask(struct hold *hold, int64_t lease_ms, struct why *why)
{
    struct arena arena = {0};
    struct str request = JSON_PRINT(&arena, JSON_WORD("verb", "backup.hold"),
                                    JSON_NUMBER("id", hold->id),
                                    JSON_NUMBER("lease_ms", lease_ms));
    enum err err = ask(hold->place, request, hold_take_answer, hold, why);

    hold->renew_at_ms = client_now_ms() + HOLD_RENEW_MS;
    arena_reset(&arena);
    return err;
}

/* A broker that does not answer may compact too far. The run notices that when
 * it reads from that broker. */
static void hold_announce(struct hold *hold, const struct brokers *brokers)
{
    struct arena arena = {0};
    struct why why;

    for (int32_t i = 0; i < brokers->count && !client_stop; i++) {
        if (brokers->items[i].state != BROKER_FENCED) {
            struct str request =
                JSON_PRINT(&arena, JSON_WORD("verb", "sync"),
                           JSON_NUMBER("broker", brokers->items[i].id));

            (void)!ask(hold->place, request, NULL, NULL, &why);
            hold_renew(hold);
        }
    }
    arena_reset(&arena);
}

enum err hold_take(struct hold *hold, const struct brokers *brokers,
                   struct why *why)
{
    int64_t began_ms = client_now_ms();
    enum err err = hold_ask(hold, hold_lease_ms(hold), why);

    while (err && !client_stop &&
           client_now_ms() - began_ms < hold->timeout_ms) {
        poll(NULL, 0, HOLD_RETRY_MS);
        err = hold_ask(hold, hold_lease_ms(hold), why);
    }
    if (!err) {
        hold_announce(hold, brokers);
    }
    return err;
}

void hold_renew(struct hold *hold)
{
    struct why why;

    if (hold->id != 0 && client_now_ms() >= hold->renew_at_ms) {
        (void)hold_ask(hold, hold_lease_ms(hold), &why);
    }
}

enum err hold_check(const struct hold *hold, const struct state *state,
                    struct why *why)
{
    if (hold->has_lapsed || (hold->id != 0 && state != NULL &&
                             backup_holds_find(&state->holds, hold->id) < 0)) {
        return why_set(why, ERR_NOT_FOUND,
                       "the run stalled, so its hold on compaction lapsed: run "
                       "`tidemark backup` again (a longer --timeout extends "
                       "the hold)");
    }
    return ERR_NONE;
}

enum err hold_finish(struct hold *hold, struct why *why)
{
    if (hold->id != 0 && hold_ask(hold, hold_lease_ms(hold), why) == ERR_NONE) {
        hold_release(hold);
    }
    return hold_check(hold, NULL, why);
}

void hold_release(struct hold *hold)
{
    struct why why;

    if (hold->id != 0) {
        (void)hold_ask(hold, 0, &why);
        hold->id = 0;
        hold->has_lapsed = false;
    }
}
