/* verify_ask.c - the requests of `tidemark cluster verify`, and their rows. */
#include "cli_ops/verify_job.h"

#include "admin/ask.h"
#include "client/client_topic.h"
#include <inttypes.h>
#include <poll.h>

enum {
    VERIFY_REQUEST_BYTES = 1 << 30,
    VERIFY_REQUEST_BYTES_MIN = 64 << 10,
    VERIFY_NAMES_BYTES_MAX = 1000, /* the broker's log has the rest */
    VERIFY_NAP_MS = 20,
};

/* more: the members behind the verb and the broker. */
static void
verify_ask(struct verify_broker *broker, const char *verb, struct str more,
           void (*row)(void *arg, const struct jsontree *row, struct str text),
           void *arg)
{
    struct arena arena = {0};
    struct why why;

    if (str_is_null(broker->failure) &&
        ask(broker->run->job.view.folder,
            arena_printf(&arena, "{\"verb\":\"verify.%s\",\"broker\":%d,%.*s}",
                         verb, broker->id, STR_ARG(more)),
            row, arg, &why)) {
        broker->failure = strstr(why.text, "no such verb") != NULL
                              ? STR_LIT("it runs an older version: upgrade it")
                              : arena_str(&broker->arena, str_of(why.text));
    }
    arena_reset(&arena);
}

static struct str verify_name_copy(const struct verify_copy *copy,
                                   struct arena *arena)
{
    const struct topic *topic = copy->partition->topic;
    char id[UUID_TEXT_BYTES];

    uuid_text(topic == NULL ? (struct uuid){0} : topic->id, id);
    return arena_printf(arena, "\"topic_id\":\"%s\",\"partition\":%d", id,
                        copy->partition->index);
}

static void verify_write(struct writer *writer, struct str text)
{
    writer_raw(writer, text.ptr, text.len);
}

static bool verify_has_state(const struct jsontree *row, const char *state)
{
    return str_eq(jsontree_member(row, "state")->text, str_of(state));
}

/* Reads the first numbers of an array; missing ones are 0. */
static void verify_parse_numbers(const struct jsontree *array, int64_t *out,
                                 size_t count)
{
    const struct jsontree *at = array->first;

    for (size_t i = 0; i < count; i++) {
        out[i] = at == NULL ? 0 : at->whole;
        at = at == NULL ? NULL : at->next;
    }
}

struct compare_batch verify_parse_batch(const struct jsontree *entry)
{
    int64_t n[7];

    verify_parse_numbers(entry, n, ARRAY_COUNT(n));
    return (struct compare_batch){n[0], n[1], n[2],     n[3],
                                  n[4], n[5], n[6] != 0};
}

static void verify_note_damage(struct verify_copy *copy, int64_t from,
                               int64_t to)
{
    struct log_damage range = {.from = from, .to = to};

    if (from >= to) {
        return;
    }
    if (copy->damage == NULL) {
        copy->damage = ARENA_NEW(&copy->broker->arena, struct verify_damage);
        copy->damage->found.arena = &copy->broker->arena;
        copy->damage->left.arena = &copy->broker->arena;
        copy->damage->lost.arena = &copy->broker->arena;
    }
    (void)damage_add(&copy->damage->found, &range);
    (void)damage_add(&copy->damage->left, &range);
}

/* ---- verify.copies ---- */

struct verify_asked {
    struct verify_copy *copies[ASK_PARTITIONS_MAX];
    size_t count;
};

static void verify_take_damage(struct verify_copy *copy,
                               const struct jsontree *ranges)
{
    if (copy->damage != NULL) {
        copy->damage->left.count = 0;
        copy->damage->lost.count = 0;
        copy->damage->obstacle = STR_NULL;
        copy->damage->is_stuck = false;
    }
    for (const struct jsontree *at = ranges->first; at != NULL; at = at->next) {
        struct log_damage range = {.from = jsontree_number(at, "from"),
                                   .to = jsontree_number(at, "to")};
        const struct jsontree *obstacle = jsontree_member(at, "state");

        verify_note_damage(copy, range.from, range.to);
        if (copy->damage != NULL && jsontree_member(at, "lost")->whole != 0) {
            (void)damage_add(&copy->damage->lost, &range);
        } else if (copy->damage != NULL && obstacle->kind == JSONTREE_TEXT) {
            copy->damage->obstacle =
                arena_str(&copy->broker->arena, obstacle->text);
            copy->damage->is_stuck = jsontree_member(at, "stuck")->whole != 0;
        }
    }
}

static void verify_take_copy(void *arg, const struct jsontree *row,
                             struct str text)
{
    const struct verify_asked *asked = arg;
    size_t index = (size_t)jsontree_number(row, "copy");
    struct verify_copy *copy;

    (void)text;
    if (index >= asked->count) {
        return;
    }
    copy = asked->copies[index];
    copy->is_gone = verify_has_state(row, "gone");
    copy->is_closed = verify_has_state(row, "closed");
    if (verify_has_state(row, "open")) {
        copy->start = jsontree_number(row, "start");
        copy->committed = jsontree_number(row, "committed");
        copy->end = jsontree_number(row, "end");
        copy->bytes = jsontree_number(row, "bytes");
        copy->has_conflict = jsontree_member(row, "conflict")->whole != 0;
        verify_take_damage(copy, jsontree_member(row, "damage"));
    }
}

static void verify_send_copies(struct verify_broker *broker,
                               struct verify_asked *asked)
{
    struct arena arena = {0};
    struct writer text;

    writer_init(&text, &arena, 4096);
    verify_write(&text, STR_LIT("\"copies\":["));
    for (size_t i = 0; i < asked->count; i++) {
        verify_write(
            &text,
            arena_printf(&arena, "%s{%s}", i == 0 ? "" : ",",
                         verify_name_copy(asked->copies[i], &arena).ptr));
    }
    verify_write(&text, STR_LIT("]"));
    verify_ask(broker, "copies", writer_output(&text), verify_take_copy, asked);
    arena_reset(&arena);
    asked->count = 0;
}

void verify_ask_copies(struct verify_run *run,
                       bool (*is_wanted)(const struct verify_copy *copy))
{
    struct verify_asked asked = {.count = 0};

    for (size_t b = 0; b < run->brokers_count; b++) {
        struct verify_broker *broker = &run->brokers[b];

        for (size_t i = 0; i < broker->count; i++) {
            struct verify_copy *copy = broker->copies[i];

            if (copy->partition->topic != NULL && verify_is_readable(copy) &&
                is_wanted(copy)) {
                asked.copies[asked.count++] = copy;
            }
            if (asked.count == ASK_PARTITIONS_MAX) {
                verify_send_copies(broker, &asked);
            }
        }
        if (asked.count > 0) {
            verify_send_copies(broker, &asked);
        }
    }
}

/* ---- verify.read ---- */

static void verify_note_slice(struct verify_copy *copy,
                              const struct jsontree *row)
{
    struct str names = jsontree_member(row, "text")->text;

    if (names.len > 0 && copy->rebuilt.len < VERIFY_NAMES_BYTES_MAX) {
        copy->rebuilt = arena_printf(
            &copy->broker->arena, "%.*s%s%.*s", STR_ARG(copy->rebuilt),
            copy->rebuilt.len > 0 ? ", " : "", STR_ARG(names));
    }
    copy->has_files_checked = true;
    copy->is_compacted =
        copy->is_compacted || jsontree_member(row, "compacted")->whole != 0;
    verify_note_damage(copy, jsontree_number(row, "damaged"),
                       jsontree_number(row, "next"));
    for (const struct jsontree *at = jsontree_member(row, "lacks")->first;
         at != NULL; at = at->next) {
        int64_t range[2];

        verify_parse_numbers(at, range, ARRAY_COUNT(range));
        verify_note_damage(copy, range[0], range[1]);
    }
}

static void verify_take_slice(void *arg, const struct jsontree *row,
                              struct str line)
{
    struct verify_read *read = arg;
    struct arena *arena = &read->broker->arena;
    size_t index = (size_t)jsontree_number(row, "copy");
    struct str text = jsontree_member(row, "text")->text;
    struct verify_copy *copy;

    (void)line;
    read->ticket = jsontree_number(row, "ticket");
    if (index >= read->count || verify_has_state(row, "closed")) {
        return;
    }
    copy = read->copies[index];
    read->has_advanced = true;
    read->bytes += jsontree_number(row, "bytes");
    if (verify_has_state(row, "gone")) {
        copy->is_gone = true;
    } else if (verify_has_state(row, "damaged")) {
        read->broker->metadata_fault = arena_str(arena, text);
        copy->has_files_checked = true;
    } else if (verify_has_state(row, "failed")) {
        copy->failure = arena_str(arena, text);
    } else {
        verify_note_slice(copy, row);
        read->take(read, copy, row);
    }
}

static struct str verify_name_range(const struct verify_copy *copy,
                                    const struct scrub_range *range,
                                    struct arena *arena)
{
    struct str sums =
        arena_printf(arena,
                     ",\"sum_from\":%" PRId64 ",\"sum_to\":%" PRId64
                     ",\"sum_width\":%" PRId64,
                     range->sum_from, range->sum_to, range->sum_width);

    return arena_printf(arena,
                        "{%s,\"files\":%s,\"from\":%" PRId64 ",\"to\":%" PRId64
                        ",\"detail\":%d%s}",
                        verify_name_copy(copy, arena).ptr,
                        range->checks_files ? "true" : "false", range->from,
                        range->to, (int)range->detail,
                        range->detail == SCRUB_SUMS ? sums.ptr : "");
}

static void verify_send_read(struct verify_read *read)
{
    struct verify_broker *broker = read->broker;
    int64_t rate = broker->run->rate;
    struct arena arena = {0};
    struct writer text;

    writer_init(&text, &arena, 4096);
    verify_write(&text,
                 arena_printf(&arena, "\"bytes\":%" PRId64 ",\"copies\":[",
                              rate == 0
                                  ? VERIFY_REQUEST_BYTES
                                  : MAX(rate / 4, VERIFY_REQUEST_BYTES_MIN)));
    for (size_t i = 0; i < read->count; i++) {
        verify_write(&text, i == 0 ? STR_LIT("") : STR_LIT(","));
        verify_write(&text, verify_name_range(read->copies[i], &read->ranges[i],
                                              &arena));
    }
    verify_write(&text, STR_LIT("]"));
    read->ticket = -1;
    verify_ask(broker, "read", writer_output(&text), verify_take_slice, read);
    while (read->ticket >= 0 && !client_stop) {
        struct str ticket =
            arena_printf(&arena, "\"ticket\":%" PRId64, read->ticket);

        read->ticket = -1;
        verify_ask(broker, "wait", ticket, verify_take_slice, read);
    }
    arena_reset(&arena);
}

void verify_ask_read(struct verify_read *read)
{
    struct verify_broker *broker = read->broker;
    struct verify_run *run = broker->run;
    int64_t began_ms;

    while ((began_ms = client_now_ms()) < broker->rested_ms && !client_stop) {
        (void)poll(NULL, 0, VERIFY_NAP_MS);
    }
    if (client_stop) {
        return;
    }
    read->bytes = 0;
    read->has_advanced = false;
    verify_send_read(read);
    (void)atomic_fetch_add(&run->read_bytes, read->bytes);
    if (read->has_advanced) {
        broker->busy_ms = 0;
        broker->rested_ms =
            began_ms + (run->rate == 0 ? 0 : read->bytes * 1000 / run->rate);
        return;
    }
    broker->rested_ms = client_now_ms() + VERIFY_NAP_MS;
    broker->busy_ms += broker->rested_ms - began_ms;
    if (broker->busy_ms >= run->job.timeout_ms) {
        broker->busy_ms = 0;
        for (size_t i = 0; i < read->count; i++) {
            read->copies[i]->failure =
                STR_LIT("the copy was closed or busy for too long");
        }
    }
}

void verify_ask_mark(struct verify_copy *copy, int64_t from, int64_t to,
                     bool is_conflict)
{
    struct arena arena = {0};

    verify_ask(copy->broker, "mark",
               arena_printf(&arena,
                            "%s,\"from\":%" PRId64 ",\"to\":%" PRId64
                            ",\"conflict\":%s",
                            verify_name_copy(copy, &arena).ptr, from, to,
                            is_conflict ? "true" : "false"),
               NULL, NULL);
    arena_reset(&arena);
    if (!is_conflict) {
        verify_note_damage(copy, from, to);
    }
}
