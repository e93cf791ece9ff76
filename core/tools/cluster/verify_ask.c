/* verify_ask.c - the requests of `tidemark cluster verify`, and their rows. */
#include "tools/cluster/verify_job.h"

#include "tools/client/ask.h"
#include "tools/client/client_topic.h"
#include <poll.h>

enum {
    VERIFY_REQUEST_BYTES = 1 << 30,
    VERIFY_REQUEST_BYTES_MIN = 64 << 10,
    VERIFY_NAMES_BYTES_MAX = 1000, /* the broker's log has the rest */
    VERIFY_NAP_MS = 20,
};

/* more: the members behind the verb and the broker. */
static void verify_ask(struct verify_broker *broker, const char *verb,
                       struct json_member more,
                       void (*row)(void *arg, const struct jsontree *row,
                                   struct str text),
                       void *arg)
{
    struct arena arena = {0};
    struct why why;
    enum err err;

    if (!str_is_null(broker->failure)) {
        return;
    }
    err = ask(broker->run->job.view.folder,
              JSON_PRINT(&arena, JSON_WORD("verb", verb),
                         JSON_NUMBER("broker", broker->id), more),
              row, arg, &why);
    if (err) {
        broker->failure = err == ERR_UNKNOWN_VERB
                              ? STR_LIT("it runs an older version: upgrade it")
                              : arena_str(&broker->arena, str_of(why.text));
    }
    arena_reset(&arena);
}

/* The id of zeros stands for the broker's metadata. */
static struct json_member verify_topic_id(const struct verify_copy *copy)
{
    const struct topic *topic = copy->partition->topic;
    struct uuid id = topic == NULL ? (struct uuid){0} : topic->id;

    return JSON_UUID("topic_id", id);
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
    struct memtext text;
    struct json bare = jsonwrite_bare(memtext_open(&text));
    struct json copies = jsonwrite_array(&bare, "copies");

    for (size_t i = 0; i < asked->count; i++) {
        const struct verify_copy *copy = asked->copies[i];

        JSON_ADD(&copies,
                 JSON_OBJECT(NULL, verify_topic_id(copy),
                             JSON_NUMBER("partition", copy->partition->index)));
    }
    jsonwrite_end(&copies);
    verify_ask(broker, "verify.copies", JSON_SPLICE(memtext_get(&text)),
               verify_take_copy, asked);
    memtext_free(&text);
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

static void verify_add_range(struct json *copies,
                             const struct verify_copy *copy,
                             const struct scrub_range *range)
{
    JSON_ADD(copies,
             JSON_OBJECT(NULL, verify_topic_id(copy),
                         JSON_NUMBER("partition", copy->partition->index),
                         JSON_BOOL("files", range->checks_files),
                         JSON_NUMBER("from", range->from),
                         JSON_NUMBER("to", range->to),
                         JSON_NUMBER("detail", range->detail),
                         JSON_IF(range->detail == SCRUB_SUMS,
                                 JSON_NUMBER("sum_from", range->sum_from),
                                 JSON_NUMBER("sum_to", range->sum_to),
                                 JSON_NUMBER("sum_width", range->sum_width))));
}

static void verify_send_read(struct verify_read *read)
{
    struct verify_broker *broker = read->broker;
    int64_t rate = broker->run->rate;
    int64_t bytes = rate == 0 ? VERIFY_REQUEST_BYTES
                              : MAX(rate / 4, VERIFY_REQUEST_BYTES_MIN);
    struct memtext text;
    struct json bare = jsonwrite_bare(memtext_open(&text));
    struct json copies;

    JSON_ADD(&bare, JSON_NUMBER("bytes", bytes));
    copies = jsonwrite_array(&bare, "copies");
    for (size_t i = 0; i < read->count; i++) {
        verify_add_range(&copies, read->copies[i], &read->ranges[i]);
    }
    jsonwrite_end(&copies);
    read->ticket = -1;
    verify_ask(broker, "verify.read", JSON_SPLICE(memtext_get(&text)),
               verify_take_slice, read);
    memtext_free(&text);
    while (read->ticket >= 0 && !client_stop) {
        int64_t ticket = read->ticket;

        read->ticket = -1;
        verify_ask(broker, "verify.wait", JSON_NUMBER("ticket", ticket),
                   verify_take_slice, read);
    }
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
    verify_ask(copy->broker, "verify.mark",
               JSON_GROUP(verify_topic_id(copy),
                          JSON_NUMBER("partition", copy->partition->index),
                          JSON_NUMBER("from", from), JSON_NUMBER("to", to),
                          JSON_BOOL("conflict", is_conflict)),
               NULL, NULL);
    if (!is_conflict) {
        verify_note_damage(copy, from, to);
    }
}
