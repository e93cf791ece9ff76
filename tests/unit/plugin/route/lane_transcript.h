/* lane_transcript.h - a lane's life as text: what happened, what it wanted.
 *
 * A transcript has a line for each event and below it, indented, the effects.
 * replay() reads the events out of the text, plays them, writes the same text
 * anew, and compares it whole.
 *
 *   lane [clients=N] [expiration=MS] [journal=BYTES] [note=BYTES] [full=BYTES]
 *        [free=N] [runs]      before the first event; the partition is 0
 *        [detached]           its topic has no plugins any more
 *   memory PERCENT            of limits.producer_memory that others use
 *   down 1    up 1            the metadata says whether a home takes writes
 *   arrive r [id=7] [epoch=0] [seq=0] [n=1] [early]   r names the request
 *            [wary]           it follows a refusal
 *            [txn=1]          the serial of its open gate
 *            [kip890]         each transaction has its own epoch
 *            [crc=5]          the checksum of its records
 *            [late]           it may be a late retry
 *            [old]            its client may skip a rejected batch
 *   closed id=7 txn=1 [epoch=0]           that gate closes; the markers' epoch
 *   stays r    rejected r     what the plugin says, or:
 *   split r 1:0-2 2:3,5 x:4   records of each home; x: of another topic
 *   deferred r                the plugin cannot be asked now
 *   hopeless r                a retry can never be cut
 *   written r at=10    stored r at=10    failed r     a whole batch
 *   journaled N        unjournaled N                  a write of the journal
 *   sent r I stored    part I; also: written refused busy deleted
 *                             ended lost
 *   probed 1 id=7 [epoch=0] last=4        a home's last committed part; or:
 *   probed 1 id=7 unknown [since=MS]      also: busy unsupported deleted
 *   ready 1                   a home that was busy
 *   leave r    tick    abandon
 *   after MS                  time passes
 *   restart [id=7 txn=1]      the lane is gone; its journal has what was
 *                             journaled, and this gate is open. Then what its
 *                             log knows; open=N: a transaction is open at N
 *   log id=7 [epoch=0] seq=0 n=3 at=0 [seen=MS]   a whole batch
 *   log part=7 [epoch=0] seq=0 n=3        a part that the lane sent itself
 *   seeded
 *
 * Homes are partitions of the lane's topic. 1@0.5 is a part for partition 1
 * with epoch 0 and sequence 5. */
#ifndef UNIT_ROUTE_LANE_TRANSCRIPT_H
#define UNIT_ROUTE_LANE_TRANSCRIPT_H

#include "plugin/route/lane_core.h"

#include "base/mem.h"
#include "base/must.h"
#include "lib/fixture.h"
#include "wire/lane_id.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    TRANSCRIPT_BYTES = 32768,
    TRANSCRIPT_PARTS = 4,
    TRANSCRIPT_RUNS = 8,
    TRANSCRIPT_REQUESTS = 32,
    TRANSCRIPT_WRITES = 64,
    TRANSCRIPT_PERCENT_BYTES = 1 << 20, /* far more than the lane takes */
};

struct transcript_request {
    struct lane_request lane; /* first */
    char name[8];
};

struct transcript {
    struct lane *lane;
    struct lane_options options;
    struct lane_effects effects;
    struct transcript_request requests[TRANSCRIPT_REQUESTS];
    int requests_count;
    struct str journal[TRANSCRIPT_WRITES]; /* by offset */
    struct str writes[TRANSCRIPT_WRITES];  /* not there yet, by number */
    int journal_count;
    int journal_start;
    int64_t open_id; /* of the gate that is open at a restart */
    int64_t open_serial;
    int64_t now_ms;
    struct producer_memory memory;
    int64_t others_bytes; /* of it */
    uint32_t down;        /* a bit for each partition */
    bool is_detached;
    char text[TRANSCRIPT_BYTES];
    size_t len;
};

static void PRINTF_LIKE(2, 3)
    transcript_say(struct transcript *t, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    t->len += (size_t)vsnprintf(t->text + t->len, sizeof(t->text) - t->len,
                                format, args);
    va_end(args);
    must(t->len < sizeof(t->text));
}

/* The number of " key=" in the line. */
static int64_t transcript_number(const char *line, const char *key,
                                 int64_t otherwise)
{
    char what[32];
    const char *at;

    snprintf(what, sizeof(what), " %s=", key);
    at = strstr(line, what);
    return at == NULL ? otherwise : strtoll(at + strlen(what), NULL, 10);
}

/* The word at this place of the line, from 0. */
static const char *transcript_word(const char *line, int place, char out[32])
{
    for (; place > 0; place--) {
        line += strcspn(line, " ");
        line += strspn(line, " ");
    }
    snprintf(out, 32, "%.*s", (int)strcspn(line, " "), line);
    return line;
}

static struct lane_request *transcript_request(struct transcript *t,
                                               const char *line)
{
    char name[32];

    transcript_word(line, 1, name);
    for (int i = t->requests_count - 1; i >= 0; i--) {
        if (strcmp(t->requests[i].name, name) == 0) {
            return &t->requests[i].lane;
        }
    }
    must(t->requests_count < TRANSCRIPT_REQUESTS);
    snprintf(t->requests[t->requests_count].name, sizeof(t->requests[0].name),
             "%.7s", name);
    return &t->requests[t->requests_count++].lane;
}

static void transcript_home(struct transcript *t, struct receipt_home home)
{
    if (uuid_is_zero(home.topic)) {
        transcript_say(t, "%d", home.partition);
    } else {
        transcript_say(t, "x");
    }
}

static void transcript_journal(struct transcript *t,
                               const struct lane_effect *effect)
{
    struct arena arena = {0};
    struct receipt_entry entry;
    const struct receipt_restart *restart = &entry.restart;

    must(effect->write < TRANSCRIPT_WRITES);
    must(receipt_decode(effect->value, &arena, &entry, NULL) == ERR_NONE);
    mem_free((void *)(uintptr_t)t->writes[effect->write].ptr);
    t->writes[effect->write] = str_sub(
        mem_dup(effect->value.ptr, effect->value.len), effect->value.len);
    transcript_say(t, "    journal %d: ", (int)effect->write);
    if (entry.kind == RECEIPT_BATCH) {
        transcript_say(t, "receipt of %d for %d", (int)entry.batch.producer_id,
                       entry.batch.base_sequence);
        if (entry.batch.serial != 0) {
            transcript_say(t, " txn=%d", (int)entry.batch.serial);
        }
        for (int32_t i = 0; i < entry.batch.parts_count; i++) {
            const struct receipt_part *part = &entry.batch.parts[i];

            transcript_say(t, " ");
            transcript_home(t, part->home);
            transcript_say(t, "@%d.%d", part->epoch, part->sequence);
        }
    } else if (entry.kind == RECEIPT_RESTART) {
        transcript_say(t, "restart of %d ", (int)restart->producer_id);
        transcript_home(t, restart->home);
        transcript_say(t, "@%d.%d as %d.0", restart->old_epoch,
                       restart->old_sequence, restart->new_epoch);
    } else {
        transcript_say(t, "note %d%s of", entry.note.index,
                       entry.note.is_last ? ", the last," : "");
        for (int32_t i = 0; i < entry.note.clients_count; i++) {
            transcript_say(t, " %d", (int)entry.note.clients[i].producer_id);
        }
    }
    transcript_say(t, "\n");
    arena_reset(&arena);
}

static void transcript_effect(struct transcript *t,
                              const struct lane_effect *effect)
{
    const char *name =
        effect->request == NULL
            ? NULL
            : ((struct transcript_request *)effect->request)->name;
    const struct receipt_part *part =
        effect->parts == NULL ? NULL : &effect->parts[effect->index];

    switch (effect->kind) {
    case LANE_ASK:
        transcript_say(t, "    ask about %s\n", name);
        break;
    case LANE_CUT:
        must(effect->parts != NULL);
        transcript_say(t, "    cut %s:", name);
        for (int32_t i = 0; i < effect->parts_count; i++) {
            transcript_say(t, " ");
            transcript_home(t, effect->parts[i].home);
            transcript_say(t,
                           effect->parts[i].is_stored ? " has %d" : " gets %d",
                           effect->parts[i].count);
        }
        transcript_say(t, "\n");
        break;
    case LANE_WRITE:
        transcript_say(t, "    write %s\n", name);
        break;
    case LANE_JOURNAL:
        transcript_journal(t, effect);
        break;
    case LANE_SEND:
        must(part != NULL);
        transcript_say(t, "    send part %d of %s to ", effect->index, name);
        transcript_home(t, part->home);
        if (effect->producer_id >= 0) {
            must(effect->producer_id >= LANE_ID_FIRST);
            transcript_say(t, "@%d.%d", part->epoch, part->sequence);
        }
        transcript_say(t, "\n");
        break;
    case LANE_PROBE:
        transcript_say(t, "    probe ");
        transcript_home(t, effect->home);
        transcript_say(t, " for %d\n",
                       (int)lane_id_client(effect->producer_id));
        break;
    case LANE_ANSWER:
        transcript_say(t, "    %s: ", name);
        if (effect->err != ERR_NONE) {
            transcript_say(t, "%s\n", err_name(effect->err));
        } else if (effect->moved) {
            transcript_say(t, "ok, moved\n");
        } else {
            transcript_say(t, "ok, at %d\n", (int)effect->offset);
        }
        break;
    case LANE_RELEASE:
        transcript_say(t, "    release %s\n", name);
        break;
    case LANE_TRIM:
        transcript_say(t, "    trim the journal to %d\n", (int)effect->offset);
        t->journal_start = (int)effect->offset;
        break;
    }
}

static void transcript_arrive(struct transcript *t, const char *line)
{
    struct lane_request *request = transcript_request(t, line);

    *request = (struct lane_request){
        .producer_id = transcript_number(line, "id", -1),
        .producer_epoch = (int16_t)transcript_number(line, "epoch", 0),
        .base_sequence = (int32_t)transcript_number(line, "seq", 0),
        .count = (int32_t)transcript_number(line, "n", 1),
        .serial = transcript_number(line, "txn", 0),
        .records_crc = (uint32_t)transcript_number(line, "crc", 0),
        .may_retry_late = strstr(line, " late") != NULL,
        .begins_at_zero = strstr(line, " kip890") != NULL,
        .may_skip = strstr(line, " old") != NULL,
        .is_detached = t->is_detached,
        .bytes = 100,
        .follows_refusal = strstr(line, " wary") != NULL,
        .answer_written = strstr(line, " early") != NULL};
    lane_arrive(t->lane, request, t->now_ms, &t->effects);
}

/* "1:0-2,4 2:3": homes and their records. */
static void transcript_split(struct transcript *t, const char *line)
{
    struct receipt_run runs[TRANSCRIPT_PARTS][TRANSCRIPT_RUNS];
    struct receipt_part parts[TRANSCRIPT_PARTS] = {0};
    struct lane_decision decision = {
        .verdict = LANE_SPLIT, .now_ms = t->now_ms, .parts = parts};
    char word[32];
    const char *at = transcript_word(line, 2, word);

    for (; word[0] != '\0'; at = transcript_word(at, 1, word)) {
        struct receipt_part *part = &parts[decision.parts_count];
        char *text = strchr(word, ':');

        part->runs = runs[decision.parts_count++];
        part->home.partition = word[0] == 'x' ? 0 : atoi(word);
        part->home.topic.bytes[0] = word[0] == 'x' ? 1 : 0;
        while (text != NULL && *text != '\0') {
            int32_t first = (int32_t)strtol(text + 1, &text, 10);
            int32_t last =
                *text == '-' ? (int32_t)strtol(text + 1, &text, 10) : first;

            part->runs[part->runs_count++] =
                (struct receipt_run){first, last - first + 1};
        }
    }
    lane_decided(t->lane, transcript_request(t, line), &decision, &t->effects);
}

static void transcript_sent(struct transcript *t, const char *line)
{
    static const char *const results[] = {
        "written", "stored", "refused", "busy", "deleted", "ended", "lost"};
    char word[32];
    int result = 0;
    int32_t index;

    transcript_word(line, 2, word);
    index = atoi(word);
    transcript_word(line, 3, word);
    while (strcmp(word, results[result]) != 0) {
        must(++result < (int)ARRAY_COUNT(results));
    }
    lane_sent(t->lane, transcript_request(t, line), index,
              (enum lane_part_result)result, &t->effects);
}

static void transcript_probed(struct transcript *t, const char *line)
{
    struct lane_probe probe = {
        .epoch = (int16_t)transcript_number(line, "epoch",
                                            strstr(line, " last=") ? 0 : -1),
        .last_sequence = (int32_t)transcript_number(line, "last", 0),
        .since_ms = transcript_number(line, "since", 0)};
    char word[32];

    probe.result = strstr(line, " busy")          ? LANE_PROBE_BUSY
                   : strstr(line, " unsupported") ? LANE_PROBE_UNSUPPORTED
                   : strstr(line, " deleted")     ? LANE_PROBE_DELETED
                                                  : LANE_PROBE_ANSWERED;
    transcript_word(line, 1, word);
    lane_probed(
        t->lane, lane_id_of(0, transcript_number(line, "id", 0)),
        (struct receipt_home){.partition = (int32_t)strtol(word, NULL, 10)},
        &probe, &t->effects);
}

static void transcript_journaled(struct transcript *t, const char *line,
                                 bool is_ok)
{
    char word[32];
    int write;

    transcript_word(line, 1, word);
    write = atoi(word);
    if (is_ok) {
        t->journal[t->journal_count] = t->writes[write];
        t->writes[write] = STR_NULL;
    }
    lane_journaled(t->lane, (uint64_t)write,
                   is_ok ? ERR_NONE : ERR_KAFKA_STORAGE_ERROR,
                   is_ok ? t->journal_count++ : -1, &t->effects);
}

static void transcript_wrote(struct transcript *t, const char *line, char verb)
{
    struct lane_wrote wrote = {.err = verb == 'f' ? ERR_KAFKA_STORAGE_ERROR
                                                  : ERR_NONE,
                               .is_stored = verb == 's',
                               .offset = transcript_number(line, "at", -1),
                               .append_time_ms = -1};

    lane_wrote(t->lane, transcript_request(t, line), &wrote, &t->effects);
}

static int64_t transcript_open_serial(const void *arg, int64_t producer_id)
{
    const struct transcript *t = arg;

    return producer_id == t->open_id ? t->open_serial : 0;
}

static void transcript_restart(struct transcript *t, const char *line)
{
    lane_close(t->lane);
    t->lane = lane_open(&t->options);
    t->open_id = transcript_number(line, "id", -1);
    t->open_serial = transcript_number(line, "txn", 0);
    lane_seed_gates(t->lane, &(struct lane_gates){transcript_open_serial, t});
    for (int i = t->journal_start; i < t->journal_count; i++) {
        must(lane_seed_journal(t->lane, t->journal[i], NULL) == ERR_NONE);
    }
}

static void transcript_log(struct transcript *t, const char *line)
{
    int64_t part = transcript_number(line, "part", -1);
    int32_t count = (int32_t)transcript_number(line, "n", 1);
    int64_t at = transcript_number(line, "at", 0);
    struct producer_entry entry = {
        .producer_id =
            part >= 0 ? lane_id_of(0, part) : transcript_number(line, "id", 0),
        .epoch = (int16_t)transcript_number(line, "epoch", 0),
        .seen_ms = transcript_number(line, "seen", t->now_ms),
        .txn_first_offset = transcript_number(line, "open", -1),
        .count = 1,
        .batches = {{.last_sequence =
                         (int32_t)transcript_number(line, "seq", 0) + count - 1,
                     .offset_delta = count - 1,
                     .last_offset = at + count - 1}}};

    lane_seed_log(t->lane, &entry);
}

static bool transcript_takes_writes(const void *arg, struct receipt_home home)
{
    const struct transcript *t = arg;

    return (t->down >> home.partition & 1) == 0;
}

static void transcript_use_memory(struct transcript *t, int64_t percent)
{
    int64_t bytes = percent * TRANSCRIPT_PERCENT_BYTES;

    producer_memory_charge(&t->memory, bytes - t->others_bytes);
    t->others_bytes = bytes;
}

static void transcript_open(struct transcript *t, const char *line)
{
    budget_init(&t->memory.budget, UINT64_C(100) * TRANSCRIPT_PERCENT_BYTES);
    t->is_detached = strstr(line, " detached") != NULL;
    t->options.memory = &t->memory;
    t->options.homes = (struct lane_homes){transcript_takes_writes, t};
    t->options.saves_runs = strstr(line, " runs") != NULL;
    t->options.entries_free = (uint32_t)transcript_number(line, "free", 0);
    t->options.expiration_ms = transcript_number(line, "expiration", 1000000);
    t->options.clients_max = (uint32_t)transcript_number(line, "clients", 1000);
    t->options.journal_bytes =
        (uint64_t)transcript_number(line, "journal", 1 << 20);
    t->options.note_bytes = (uint32_t)transcript_number(line, "note", 1 << 20);
    t->options.bytes_max = (uint64_t)transcript_number(line, "full", 1 << 20);
    t->lane = lane_open(&t->options);
    lane_seeded(t->lane, t->now_ms);
}

static void transcript_decide(struct transcript *t, const char *line,
                              enum lane_verdict verdict)
{
    struct lane_decision decision = {
        .verdict = verdict, .err = ERR_INVALID_RECORD, .now_ms = t->now_ms};

    if (line[0] == 'd') {
        decision.err = ERR_NOT_ENOUGH_REPLICAS;
    }
    lane_decided(t->lane, transcript_request(t, line), &decision, &t->effects);
}

/* Events of the lane's surroundings. False: the line is not one of them. */
static bool transcript_change(struct transcript *t, const char *verb,
                              const char *word)
{
    int64_t number = strtoll(word, NULL, 10);

    if (strcmp(verb, "after") == 0) {
        t->now_ms += number;
    } else if (strcmp(verb, "memory") == 0) {
        transcript_use_memory(t, number);
    } else if (strcmp(verb, "down") == 0) {
        t->down |= 1U << number;
    } else if (strcmp(verb, "up") == 0) {
        t->down &= ~(1U << number);
    } else {
        return false;
    }
    return true;
}

static void transcript_event(struct transcript *t, const char *line)
{
    char verb[32];
    char word[32];

    transcript_word(line, 0, verb);
    transcript_word(line, 1, word);
    if (strcmp(verb, "lane") == 0) {
        transcript_open(t, line);
    } else if (strcmp(verb, "arrive") == 0) {
        transcript_arrive(t, line);
    } else if (strcmp(verb, "stays") == 0) {
        transcript_decide(t, line, LANE_STAYS);
    } else if (strcmp(verb, "rejected") == 0 || strcmp(verb, "deferred") == 0) {
        transcript_decide(t, line, LANE_REJECTED);
    } else if (strcmp(verb, "hopeless") == 0) {
        transcript_decide(t, line, LANE_FAILED);
    } else if (strcmp(verb, "split") == 0) {
        transcript_split(t, line);
    } else if (strcmp(verb, "written") == 0 || strcmp(verb, "stored") == 0 ||
               strcmp(verb, "failed") == 0) {
        transcript_wrote(t, line, verb[0]);
    } else if (strcmp(verb, "journaled") == 0) {
        transcript_journaled(t, line, true);
    } else if (strcmp(verb, "unjournaled") == 0) {
        transcript_journaled(t, line, false);
    } else if (strcmp(verb, "sent") == 0) {
        transcript_sent(t, line);
    } else if (strcmp(verb, "probed") == 0) {
        transcript_probed(t, line);
    } else if (strcmp(verb, "ready") == 0) {
        lane_home_ready(t->lane, (struct receipt_home){.partition = atoi(word)},
                        &t->effects);
    } else if (strcmp(verb, "leave") == 0) {
        lane_leave(t->lane, transcript_request(t, line), &t->effects);
    } else if (strcmp(verb, "closed") == 0) {
        lane_gate_closed(t->lane, transcript_number(line, "id", 0),
                         transcript_number(line, "txn", 0),
                         (int16_t)transcript_number(line, "epoch", 0),
                         &t->effects);
    } else if (strcmp(verb, "tick") == 0) {
        lane_tick(t->lane, t->now_ms, &t->effects);
    } else if (strcmp(verb, "abandon") == 0) {
        lane_abandon(t->lane, ERR_NOT_LEADER_OR_FOLLOWER, &t->effects);
    } else if (strcmp(verb, "restart") == 0) {
        transcript_restart(t, line);
    } else if (strcmp(verb, "log") == 0) {
        transcript_log(t, line);
    } else if (!transcript_change(t, verb, word)) {
        must(strcmp(verb, "seeded") == 0);
        lane_seeded(t->lane, t->now_ms);
    }
}

/* Plays the events of the text, and writes it anew. */
static void transcript_play(struct transcript *t, const char *at)
{
    t->options = LANE_OPTIONS;
    t->now_ms = 1000;
    while (*at != '\0') {
        size_t len = strcspn(at, "\n");
        char line[256];

        must(len < sizeof(line));
        snprintf(line, sizeof(line), "%.*s", (int)len, at);
        at += len + (at[len] == '\n' ? 1 : 0);
        if (line[0] == ' ') {
            continue;
        }
        transcript_say(t, "%s\n", line);
        transcript_event(t, line);
        for (uint32_t i = 0; i < t->effects.count; i++) {
            transcript_effect(t, &t->effects.list[i]);
        }
        lane_effects_clear(&t->effects);
        if (lane_is_full(t->lane)) {
            transcript_say(t, "    the lane is full\n");
        }
        if (strncmp(line, "abandon", 7) != 0) {
            lane_check(t->lane);
        }
    }
}

static void replay(const char *text)
{
    struct transcript *t = MEM_NEW(struct transcript);

    transcript_play(t, text);
    assert_string_equal(t->text, text);
    lane_close(t->lane);
    assert_int_equal(producer_memory_used(&t->memory), t->others_bytes);
    lane_effects_fini(&t->effects);
    for (int i = 0; i < TRANSCRIPT_WRITES; i++) {
        mem_free((void *)(uintptr_t)t->writes[i].ptr);
        mem_free((void *)(uintptr_t)t->journal[i].ptr);
    }
    mem_free(t);
}

#endif
