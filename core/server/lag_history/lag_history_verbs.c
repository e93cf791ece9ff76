/* lag_history_verbs.c - see lag_history_verbs.h.
 *
 * They know no rights on topics and groups: a job filters the rows. */
#include "server/lag_history/lag_history_verbs.h"

#include "coordinator/group/member_walk.h"
#include "server/lag_history/lag_fetch.h"

enum { VERBS_ROW_BYTES = 256 << 10 };

/* In the arena of the call. */
struct verbs_reading {
    struct admin_call *call;
    struct lag_history_read read;
    struct arena arena; /* the disk thread's */
    size_t sent;
    uint64_t next_live; /* the number of a rebalance in memory */
};

static struct verbs_reading *verbs_begin(struct admin_call *call)
{
    struct verbs_reading *own = ARENA_NEW(&call->arena, struct verbs_reading);

    own->call = call;
    own->read.it.arena = &own->arena;
    call->own = own;
    return own;
}

/* With the history turned off, the answer is that of an empty file. */
static void verbs_read(struct verbs_reading *own)
{
    struct lag_history *history = own->call->options->lag_history;

    if (history == NULL) {
        own->read.done(&own->read);
    } else {
        lag_history_read(history, &own->read);
    }
}

static void verbs_end(struct admin_call *call)
{
    arena_reset(&((struct verbs_reading *)call->own)->arena);
    admin_done(call);
}

/* ---- lag_history.periods and lag_history.all ---- */

static bool verbs_period_row(struct admin_call *call)
{
    struct verbs_reading *own = call->own;
    const struct lag_period *period;

    if (own->sent == own->read.it.periods_count) {
        return false;
    }
    period = &own->read.it.periods[own->sent++];
    ADMIN_ROW(call, JSON_NUMBER("period", period->id),
              JSON_NUMBER("first_at", period->first_ms),
              JSON_NUMBER("last_at", period->last_ms),
              JSON_NUMBER("every_ms", period->every_ms),
              JSON_IF(period->is_compact && period->id != 0,
                      JSON_NUMBER("chain", period->chain)),
              JSON_NUMBER("kept_from", own->read.it.since_ms),
              JSON_BOOL("local", !call->is_relayed));
    return true;
}

/* A file that cannot be read is a gap, which another broker may fill. */
static void verbs_send_periods(struct lag_history_read *read)
{
    struct admin_call *call =
        container_of(read, struct verbs_reading, read)->call;

    if (read->err != ERR_NONE) {
        read->it.periods_count = 0;
    }
    if (!call->is_relayed) {
        ADMIN_ROW(
            call, JSON_BOOL("is_off", call->options->lag_history == NULL),
            JSON_IF(read->now_ms != 0, JSON_NUMBER("now_at", read->now_ms)),
            JSON_IF(read->why.text[0] != '\0',
                    JSON_WORD("problem", read->why.text)));
    }
    admin_rows(call, verbs_period_row, verbs_end);
}

static void verbs_periods(struct admin_call *call)
{
    struct verbs_reading *own = verbs_begin(call);

    own->read.select = lag_db_read_periods;
    own->read.done = verbs_send_periods;
    verbs_read(own);
}

/* ---- lag_history.changes and lag_history.last ---- */

static bool verbs_changes_row(struct admin_call *call)
{
    struct verbs_reading *own = call->own;
    struct str changes = own->read.it.changes;
    size_t bytes = MIN(changes.len - own->sent, (size_t)VERBS_ROW_BYTES);

    if (bytes == 0) {
        return false;
    }
    ADMIN_ROW(call, JSON_NUMBER("attached", bytes));
    fwrite(changes.ptr + own->sent, 1, bytes, call->out);
    (void)admin_send_rows(call);
    own->sent += bytes;
    return true;
}

static void verbs_send_changes(struct lag_history_read *read)
{
    struct admin_call *call =
        container_of(read, struct verbs_reading, read)->call;

    if (read->err != ERR_NONE || str_is_null(read->it.changes)) {
        ADMIN_ROW(call, JSON_BOOL("is_gone", true));
        verbs_end(call);
    } else {
        admin_rows(call, verbs_changes_row, verbs_end);
    }
}

static void verbs_changes(struct admin_call *call)
{
    struct verbs_reading *own = verbs_begin(call);

    own->read.select = lag_db_read_changes;
    own->read.done = verbs_send_changes;
    own->read.it.period_id = jsontree_number(call->request, "period");
    own->read.it.first_ms = jsontree_number(call->request, "first_at");
    own->read.it.group_hash = jsontree_number(call->request, "group_hash");
    own->read.it.reads_compact =
        jsontree_member(call->request, "compact")->whole != 0;
    verbs_read(own);
}

static void verbs_last(struct admin_call *call)
{
    struct verbs_reading *own = verbs_begin(call);

    own->read.select = lag_db_read_last;
    own->read.done = verbs_send_changes;
    verbs_read(own);
}

/* ---- lag_history.fetch ---- */

static void verbs_fetch(struct admin_call *call)
{
    struct lag_history *history = call->options->lag_history;

    if (history != NULL) {
        struct lag_fetch *fetch = lag_history_fetch(history);

        if (jsontree_member(call->request, "start")->whole != 0) {
            lag_fetch_request(fetch);
        }
        ADMIN_ROW(call, JSON_BOOL("fetching", lag_fetch_is_under_way(fetch)),
                  JSON_IF(fetch->failure.text[0] != '\0',
                          JSON_WORD("problem", fetch->failure.text)));
    }
    admin_done(call);
}

/* ---- live.rebalances ---- */

static const struct rebalances *verbs_live(const struct admin_call *call)
{
    return coordinator_rebalances(call->options->coordinator);
}

/* The stored rebalances come first, then those in memory. */
static bool verbs_rebalance_row(struct admin_call *call)
{
    struct verbs_reading *own = call->own;
    struct lag_db_read *stored = &own->read.it;
    const struct rebalance *rebalance =
        stored->rebalances_count > 0
            ? &stored->rebalances[--stored->rebalances_count]
            : rebalances_next(verbs_live(call), &own->next_live);

    if (rebalance == NULL) {
        return false;
    }
    ADMIN_ROW(call, JSON_NUMBER_OR_NULL("at", rebalance->at_ms),
              JSON_TEXT("group_id", rebalance->group_id),
              JSON_NUMBER_OR_NULL("generation", rebalance->generation),
              JSON_WORD("reason", rebalance->reason),
              JSON_NUMBER("members", rebalance->members),
              JSON_NUMBER_OR_NULL("duration_ms", rebalance->duration_ms));
    return true;
}

/* A file that cannot be read must not hide the rebalances in memory. */
static void verbs_send_rebalances(struct lag_history_read *read)
{
    admin_rows(container_of(read, struct verbs_reading, read)->call,
               verbs_rebalance_row, verbs_end);
}

static void verbs_rebalances(struct admin_call *call)
{
    struct verbs_reading *own = verbs_begin(call);

    if (rebalances_next(verbs_live(call), &own->next_live) != NULL) {
        own->next_live--;
    }
    own->read.select = lag_db_read_rebalances;
    own->read.done = verbs_send_rebalances;
    own->read.it.first_live = own->next_live;
    verbs_read(own);
}

const struct admin_verb lag_history_verbs[] = {
    {"lag_history.periods",
     "Lists the periods of which this broker has samples of lag.",
     verbs_periods, ADMIN_HERE, ADMIN_ALTER_CLUSTER | ADMIN_OR_JOB},
    {"lag_history.all", "Lists these periods of all brokers that answer.",
     verbs_periods, ADMIN_CAPABLE, ADMIN_ALTER_CLUSTER | ADMIN_OR_JOB},
    {"lag_history.changes",
     "Gives the stored changes of the \"period\" that begins at \"first_at\"; "
     "\"group_hash\" selects one group.",
     verbs_changes, ADMIN_HERE, ADMIN_ALTER_CLUSTER | ADMIN_OR_JOB},
    {"lag_history.last", "Gives the states of this broker's last sample.",
     verbs_last, ADMIN_HERE, ADMIN_ALTER_CLUSTER},
    {"lag_history.fetch",
     "Tells whether this broker is fetching samples of other brokers; "
     "\"start\":true makes it look for missing samples.",
     verbs_fetch, ADMIN_HERE, ADMIN_ALTER_CLUSTER},
    {"live.rebalances",
     "Lists the last rebalances of consumer groups, the oldest first.",
     verbs_rebalances, ADMIN_ALL,
     ADMIN_ALTER_CLUSTER | ADMIN_OR_JOB | ADMIN_CONSOLE_READS},
    {0},
};
