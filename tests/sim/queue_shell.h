/* queue_shell.h - the leaders, clients and faults of queue_world.c. Each read
 * and write takes two or more events, so that others come between. */
#ifndef SIM_QUEUE_SHELL_H
#define SIM_QUEUE_SHELL_H

#include "sim/queue_model.h"

static int32_t up_to(int32_t most)
{
    return 1 + (int32_t)below((uint64_t)most);
}

static void note_death(const struct leader *l, struct shadow *r)
{
    r->may_die |= r->failures - r->excused >= l->settings.deliveries;
    r->may_finish |= r->may_die && !l->settings.has_dead_letters;
}

static void note_failure(const struct leader *l, struct shadow *r,
                         bool backs_off)
{
    r->holder = NULL;
    r->is_given_up = false;
    r->failures++;
    r->failed_ms = backs_off ? w.now_ms : 0;
    note_death(l, r);
}

static void note_verdict(struct leader *l, struct routed item)
{
    struct shadow *r = &l->records[item.first];
    bool has_failed = item.verdict == ROUTED_FAILED;
    bool stays = has_failed && !l->settings.has_dead_letters;

    if (item.verdict == ROUTED_OPEN || r->key == UNKNOWN_KEY ||
        (stays && item.first >= w.log_start)) {
        r->key = item.key;
    }
    r->may_finish |= item.verdict == ROUTED_DROPPED;
    r->may_die |= item.verdict == ROUTED_DEAD || (has_failed && !stays);
    note_death(l, r);
}

/* --- leaders --- */

static void leader_close(struct leader *l)
{
    if (l->queue != NULL) {
        queue_close(l->queue);
    }
    for (int c = 0; c < CLIENTS; c++) {
        must(l->sessions[c].taken == 0);
    }
    memset(l, 0, sizeof(*l));
}

/* The last leader goes on until one of its changes is refused. */
static void leader_replace(void)
{
    struct leader *l = &w.leaders[w.current == w.leaders];
    struct queue_range ranges[RECORDS];
    struct queue_change stored = {
        MAX(w.stored.next, 0), 0, {ranges, w.stored.ranges_count}};

    say("leader %td loads up to %ld", l - w.leaders, stored.next);
    leader_close(l);
    w.current = l;
    l->settings = w.settings;
    l->plugins = w.plugins;
    l->number = w.stored.number;
    stored_queue_copy(&w.stored, ranges);
    each_offset(o, stored.ranges)
    {
        l->records[o] = (struct shadow){
            .failures = ranges[i].deliveries,
            .excused = ranges[i].excused,
            .failed_ms = ranges[i].skips_backoff
                             ? 0
                             : MIN(ranges[i].failed_at_ms - WALL_MS, w.now_ms),
            .key = UNKNOWN_KEY,
            .may_die = ranges[i].death != QUEUE_ALIVE};
        note_death(l, &l->records[o]);
    }
    l->queue = queue_open(&stored, &l->settings, clock_of(l));
}

static void choose_settings(void)
{
    w.settings = (struct queue_settings){
        .lock_ms = 200 + up_to(1000),
        .deliveries = up_to(6),
        .window = up_to(80),
        .per_member = chance(25) ? up_to(3) : 0,
        .may_renew = true,
        .has_dead_letters = chance(50),
        .backoff_ms = {up_to(200), up_to(900)},
        .backoff_count = up_to(3) - 1,
    };
    if (chance(60)) {
        w.plugins = chance(75) ? up_to(1000) : 0;
    }
    w.settings.router = w.plugins == 0 ? NULL : (const void *)&w;
}

static void leader_configure(struct leader *l, bool has_new_plugins)
{
    say("new settings, plugins %d", w.plugins);
    l->settings = w.settings;
    l->plugins = w.plugins;
    queue_configure(l->queue, &l->settings,
                    has_new_plugins && w.bug != NO_REROUTE, clock_of(l));
    for (int64_t o = 0; o < RECORDS; o++) {
        l->records[o].key = has_new_plugins ? UNKNOWN_KEY : l->records[o].key;
        /* A new back-off does not end a reservation. */
        l->records[o].failed_ms = is_taken(l, o) ? 0 : l->records[o].failed_ms;
        note_death(l, &l->records[o]);
    }
    for (int c = 0; has_new_plugins && c < CLIENTS; c++) {
        struct session *s = &l->sessions[c];

        if (s->reservation.ranges.count > 0) {
            s->reservation.ranges = queue_deliver(
                s->member, &(struct routed_list){0}, clock_of(l), &w.arena);
        }
    }
    l->asked.count = has_new_plugins ? 0 : l->asked.count;
}

/* It may stop early. The result is valid until the next call. */
static struct routed_list read_log(int plugins, struct queue_ranges wanted)
{
    static struct routed items[RECORDS];
    struct routed_list list = {.items = items};

    each_offset(o, wanted)
    {
        struct routed *item = &items[list.count];

        if (chance(4)) {
            return list;
        }
        list.end = o + 1;
        if (o < w.log_start || is_marker(o)) {
            continue;
        }
        if (plugins == 0 && item > items && item[-1].last == o - 1 && o % 8) {
            item[-1].last = o;
            continue;
        }
        *item = route(plugins, o, wanted.items[i].deliveries);
        item->at_ms = w.bug == NO_AT ? 0 : item->at_ms;
        item->key = w.bug == NO_KEY ? 0 : item->key;
        list.count++;
    }
    return list;
}

static void leader_scan(struct leader *l)
{
    struct queue_stats before = queue_stats(l->queue);
    struct queue_range range = {.first = MAX(before.next - 2, 0),
                                .last = w.log_end - 1};
    struct routed_list list;

    if (queue_room(l->queue) == 0) {
        return;
    }
    list = read_log(l->plugins, (struct queue_ranges){&range, 1});
    queue_admit(l->queue, &list, clock_of(l));
    for (int64_t o = before.next; o < queue_stats(l->queue).next; o++) {
        note_verdict(l, route(o < w.log_start ? 0 : l->plugins, o, 0));
    }
    expect(queue_stats(l->queue).open <= l->settings.window, before.next,
           "overfills the window");
}

static void leader_route(struct leader *l)
{
    struct routed_list list = read_log(l->plugins, l->asked);

    each_offset(o, l->asked)
    {
        struct queue_row row;

        if (o < list.end && o >= w.log_start &&
            queue_row_at(l->queue, o, clock_of(l), &row) && row.first == o) {
            say("routes %ld", o);
            note_verdict(l, route(l->plugins, o, l->asked.items[i].deliveries));
        }
    }
    queue_route(l->queue, l->asked, &list, clock_of(l));
    l->asked = queue_unrouted(l->queue, up_to(40), &w.arena);
    check_ascending(l->asked, w.log_end);
    must((l->asked.count > 0) == queue_has_unrouted(l->queue));
}

static void apply_change(const struct leader *l)
{
    const struct stored_queue_edit edit = {.queue = &w.stored};

    say("stores %d ranges up to %ld", l->change.ranges.count, l->change.next);
    stored_queue_set_next(&edit, l->change.next);
    for (int32_t i = 0; i < l->change.ranges.count; i++) {
        stored_queue_update(&edit, l->change.ranges.items[i]);
    }
    w.stored.number = l->number;
    check_stored(l);
}

/* A lost command or answer leaves the change to be sent again. */
static void leader_store(struct leader *l)
{
    if (!l->is_writing && queue_has_changes(l->queue)) {
        int32_t max_ranges = up_to(chance(50) ? 3 : 100);

        l->change = queue_take_change(l->queue, max_ranges, &w.arena);
        must(l->change.ranges.count <= max_ranges);
        check_ascending(l->change.ranges, l->change.next);
        l->is_writing = true;
        l->number++;
        if (w.bug == EARLY_STORED) {
            queue_stored(l->queue, clock_of(l));
        }
    } else if (!l->is_writing || fault(LOSE, 10)) {
        return;
    } else if (l != w.current && w.bug != NO_FENCE) {
        if (chance(10)) {
            leader_close(l);
        }
    } else if (w.stored.number != l->number) {
        apply_change(l);
    } else {
        l->is_writing = false;
        queue_stored(l->queue, clock_of(l));
        for (int64_t o = 0, upto = queue_stored_ticket(l->queue); o < w.log_end;
             o++) {
            expect(l->records[o].ticket == 0 || w.is_finished[o] ||
                       l->records[o].ticket > upto + (w.bug == EARLY_ANSWER),
                   o, "is acknowledged, but not stored");
        }
    }
}

static void leader_write_letters(struct leader *l)
{
    int64_t end = fault(LOSE, 8) ? up_to(RECORDS) : RECORDS;

    each_offset(o, l->dead)
    {
        expect(w.history[o].death != QUEUE_ALIVE, o, "is not stored as dead");
        l->records[o].may_finish |= o < end;
    }
    queue_finish_dead(l->queue, l->dead, w.bug == NO_LETTER ? RECORDS : end);
    l->dead = queue_dead(l->queue, up_to(5), &w.arena).ranges;
    must((l->dead.count > 0) == queue_has_dead(l->queue));
}

static void leader_tick(struct leader *l)
{
    if (w.now_ms < l->tick_at_ms || w.bug == NO_TIMER) {
        return;
    }
    queue_tick(l->queue, clock_of(l));
    for (int64_t o = 0; o < w.log_end; o++) {
        if (l->records[o].holder && l->records[o].lock_end_ms <= w.now_ms) {
            say("the lock of %ld ends", o);
            note_failure(l, &l->records[o], true);
        }
    }
}

/* --- clients --- */

static void client_reserve(const struct leader *l, struct session *s)
{
    struct queue_reservation *r = &s->reservation;
    bool has_ready = queue_has_ready_for(s->member);
    int64_t before = s->taken;

    /* librdkafka has no strict limit. */
    *r = (struct queue_reservation){.answer = ++s->answers,
                                    .max_records = up_to(12),
                                    .to_batch_end = s->client_id[0] == 'r',
                                    .is_first = chance(80)};
    queue_reserve(s->member, r, &w.arena);
    must(!r->is_first || has_ready == (r->ranges.count > 0));
    check_ascending(r->ranges, w.log_end);
    each_offset(o, r->ranges)
    {
        int failures = r->ranges.items[i].deliveries;
        int64_t count = s->taken - before;

        expect(count <= r->max_records + (r->to_batch_end ? 7 : 0) &&
                   (l->settings.per_member == 0 ||
                    s->taken <= l->settings.per_member),
               o, "exceeds a limit");
        expect(failures == 0 || failures + 1 < l->settings.deliveries ||
                   (r->is_alone && r->is_first && count == 1),
               o, "is not alone in its last delivery");
    }
}

static void client_receive(struct leader *l, struct session *s)
{
    struct routed_list list = read_log(0, s->reservation.ranges);
    struct queue_ranges got;

    list.end = w.bug == SHORT_READ ? RECORDS : list.end;
    got = queue_deliver(s->member, &list, clock_of(l), &w.arena);
    s->reservation.ranges.count = 0;
    check_ascending(got, list.end); /* otherwise Java loses records */
    each_offset(o, got)
    {
        say("%s gets %ld from leader %td", s->client_id, o, l - w.leaders);
        check_delivery(l, s, o, got.items[i].deliveries);
        l->records[o].holder = s;
        l->records[o].answer = s->answers;
        l->records[o].lock_end_ms = w.now_ms + l->settings.lock_ms;
        s->has[o] = !fault(FAIL, 100);
    }
}

static void note_ack(struct leader *l, int64_t o, int type, int64_t ticket)
{
    struct shadow *r = &l->records[o];

    say("%ld is acknowledged with %d", o, type);
    if (type == QUEUE_ACK_RENEW) {
        r->lock_end_ms = w.now_ms + l->settings.lock_ms;
    } else if (type <= QUEUE_ACK_ACCEPT) {
        r->holder = NULL;
        r->may_finish = true;
        r->ticket = ticket;
    } else if (type == QUEUE_ACK_RELEASE && r->holder->is_closing) {
        r->is_given_up = true;
    } else {
        r->may_die |= type == QUEUE_ACK_REJECT;
        note_failure(l, r, true);
    }
}

/* Some of the client's records, newest first, as franz-go may send them. */
static int32_t choose_acks(struct session *s, struct queue_ack *acks,
                           int8_t *types)
{
    int32_t count = 0;

    for (int64_t o = w.log_end - 1; o >= 0; o--) {
        struct queue_ack *ack = &acks[count];

        if (!s->has[o] || chance(30)) {
            continue;
        }
        types[o] = (int8_t)(fault(FAIL, 15)   ? QUEUE_ACK_RELEASE
                            : fault(FAIL, 15) ? below(5)
                                              : QUEUE_ACK_ACCEPT);
        s->has[o] = types[o] == QUEUE_ACK_RENEW;
        if (count == 0 || (--ack)->first != o + 1) {
            acks[count++] = (struct queue_ack){o, o, &types[o], 1};
            continue;
        }
        ack->first = o;
        ack->types = &types[o];
        if (ack->types_count > 1 || types[o] != types[o + 1] || chance(20)) {
            ack->types_count = (int32_t)(ack->last - o + 1);
        }
    }
    return count;
}

static void client_acknowledge(struct leader *l, struct session *s)
{
    static const int64_t far[] = {INT64_MIN, -1, RECORDS, INT64_MAX, 0};
    struct queue_ack items[RECORDS + 1] = {0};
    int8_t types[RECORDS] = {0};
    struct {
        struct queue_ack *items;
        int32_t count;
    } acks = {items, choose_acks(s, items, types)};
    int64_t start = queue_stats(l->queue).start;
    bool is_valid = true;
    enum err err;

    each_offset(o, acks)
    {
        is_valid &= o < start || l->records[o].holder == s;
    }
    if (fault(GARBLE, 100)) {
        items[acks.count] = (struct queue_ack){far[below(5)], 0, types, 1};
        items[acks.count++].last = far[below(4)];
        is_valid = false;
    }
    err = queue_acknowledge(s->member, items, acks.count, clock_of(l));
    if (is_valid != (err == ERR_NONE)) {
        wrong("an acknowledgement gets error %d", err);
    }
    acks.count = is_valid ? acks.count : 0;
    each_offset(o, acks)
    {
        if (o >= start) {
            note_ack(l, o, types[o], queue_ticket(l->queue));
        }
    }
}

/* The oldest answer's only held record, or -1. */
static int64_t find_suspect(const struct leader *l, const struct session *s)
{
    int64_t oldest = INT64_MAX;
    int64_t suspect = -1;

    for (int64_t o = 0; o < w.log_end; o++) {
        const struct shadow *r = &l->records[o];

        if (r->holder == s && r->answer <= oldest) {
            suspect = r->answer < oldest ? o : -1;
            oldest = r->answer;
        }
    }
    return suspect;
}

static void client_leave(struct leader *l, struct session *s)
{
    bool is_elsewhere = chance(30);
    struct queue_exit exit = {.may_excuse = w.bug != NO_EXCUSE,
                              .is_crash = chance(50),
                              .elsewhere_ms = is_elsewhere ? w.now_ms : 0};
    int64_t suspect;

    say("%s %s", s->client_id, exit.is_crash ? "disconnects" : "closes");
    s->is_closing = !exit.is_crash;
    if (s->is_closing) {
        queue_exit_begin(s->member);
        client_acknowledge(l, s);
    }
    queue_exit_add(&exit, s->member);
    queue_leave(s->member, &exit, clock_of(l));
    suspect = find_suspect(l, s);
    for (int64_t o = 0; o < w.log_end; o++) {
        struct shadow *r = &l->records[o];

        if (r->holder != s) {
            continue;
        }
        if (o != suspect || is_elsewhere) {
            r->excused += l->settings.deliveries > 1 &&
                          r->excused < (o == suspect ? 20 : 100);
        } else if (exit.is_crash && r->answer == 1 &&
                   r->failures + 1 >= l->settings.deliveries) {
            r->excused = 0;
        }
        note_failure(l, r, r->is_given_up);
    }
    s->member = NULL;
    s->reservation.ranges.count = 0;
    s->answers = 0;
    s->is_closing = false;
}

static void client_act(struct leader *l)
{
    static const char *const ids[] = {"java", "rdkafka", "go-1", "go-2"};
    struct session *s = &l->sessions[below(CLIENTS)];

    if (s->member == NULL) {
        s->client_id = ids[s - l->sessions];
        s->member = queue_join(l->queue, str_of(s->client_id),
                               str_of(s->client_id), &s->taken);
        queue_confirm(l->queue, s->member);
    } else if (fault(CRASH, 300)) { /* it may still send its old answers */
        client_leave(l, s);
    } else if (chance(30)) {
        client_acknowledge(l, s);
    } else if (s->reservation.ranges.count > 0) {
        client_receive(l, s);
    } else if (s->client_id[0] == 'g' || s->taken == 0 || chance(20)) {
        client_reserve(l, s); /* franz-go fetches ahead */
    }
}

/* --- the course of a run --- */

static void disturb(struct leader *l)
{
    if (fault(REPLACE, 200)) {
        leader_replace();
    } else if (fault(CONFIGURE, 150)) {
        choose_settings();
        leader_configure(l, l->plugins != w.plugins);
    } else if (fault(TRIM, 100)) {
        w.log_start += up_to(20);
        w.log_start = MIN(w.log_start, w.log_end);
        say("the log starts at %ld", w.log_start);
    } else if (fault(JUMP, 60)) {
        l->skew_ms = up_to(6000) - 3000;
    } else if (chance(8)) {
        w.log_end += w.is_calm ? 0 : up_to(20);
        w.log_end = MIN(w.log_end, RECORDS);
    } else if (chance(30)) {
        queue_trim(l->queue, w.log_start);
        check_rows(l);
    }
}

static void step(uint64_t choice)
{
    static void (*const events[])(struct leader *) = {
        disturb,      leader_scan,  leader_route, leader_write_letters,
        leader_store, leader_store, leader_tick,  client_act,
        client_act,   client_act,   client_act,   client_act};
    struct leader *l = &w.leaders[below(LEADERS)];

    l = l->queue == NULL ? w.current : l;
    w.steps++;
    w.now_ms += up_to(4);
    events[choice % ARRAY_COUNT(events)](l);
    if (l->queue != NULL) {
        int64_t wait_ms = queue_wait_ms(l->queue, clock_of(l));

        l->tick_at_ms = wait_ms < 0 ? INT64_MAX : w.now_ms + wait_ms;
    }
}

static void begin(uint64_t seed, bool is_loud, int bug)
{
    w = (struct world){.seed = seed,
                       .random = seed * 0x9e3779b97f4a7c15 | 1,
                       .loud = is_loud,
                       .bug = (enum bug)bug,
                       .log_end = 20,
                       .stored.next = -1};
    for (int kind = 0; kind < FAULT_COUNT; kind++) {
        w.rates[kind] = chance(70) ? (unsigned)up_to(6) : 0;
    }
    choose_settings();
    leader_replace();
}

/* Without faults, all records get finished, and then the queue is idle. */
static void end(void)
{
    struct queue *empty =
        queue_open(&(struct queue_change){0}, &w.settings, clock_of(w.current));
    struct leader *l = w.current;

    say("the faults end");
    w.is_calm = true;
    w.settings = l->settings;
    w.plugins = l->plugins;
    for (long limit = w.steps + 200000;
         w.stored.next < w.log_end || w.stored.open > 0 || l->is_writing;) {
        struct queue_stats stats = queue_stats(l->queue);

        expect(w.steps < limit, stats.start, "is never finished");
        if (stats.open > 0 && stats.states[QUEUE_FAILED] == stats.open) {
            w.settings.has_dead_letters = true;
            leader_configure(l, false);
        }
        step(below(1200));
    }
    must(queue_wait_ms(l->queue, clock_of(l)) == -1);
    must(queue_stats(l->queue).bytes == queue_stats(empty).bytes);
    queue_close(empty);
    leader_close(&w.leaders[0]);
    leader_close(&w.leaders[1]);
    stored_queue_clear(&(struct stored_queue_edit){.queue = &w.stored});
    arena_reset(&w.arena);
}

#endif
