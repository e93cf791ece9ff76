/* apply_send.c - requests {"verb":"apply","steps":[...]} of bounded size.
 *
 * The steps of a topic and its views travel together, so that the broker can
 * try its plugins before it creates or grows the topic. Only huge plugins split
 * them. After a step that fails, the broker leaves out the topic's other steps
 * in its request, and this file those in later requests. */
#include "tools/plan/apply_send.h"

#include "base/memtext.h"
#include "base/streams.h"
#include "base/units.h"
#include "tools/client/ask.h"
#include "base/array.h"
#include "base/map.h"
#include "base/mem.h"
#include "base/must.h"
#include "io/net/line_server.h"
#include "config/plan/plan_steps.h"
#include "config/plan/plan_wait_core.h"
#include <stdio.h>
#include <unistd.h>

enum {
    /* A request ends behind this: the broker reads it in one turn, which takes
     * milliseconds then. */
    APPLY_BATCH_BYTES = 128 << 10,
    APPLY_REQUEST_BYTES_MAX = LINE_SERVER_LINE_BYTES_MAX - 64,
};

/* The request that is being written, and what is known of earlier ones. */
struct apply_batch {
    const struct apply_send *send;
    struct memtext text;
    struct json request;
    struct json steps;
    const struct plan_item **items; /* its steps */
    size_t count;
    size_t told;
    struct plan_unapplied failed;
    struct map skipped;  /* ids of brokers that were warned of */
    struct map progress; /* the last line of each changing topic, from mem_ */
};

static void apply_tell(struct apply_batch *batch, const struct plan_item *item,
                       struct str error)
{
    if (!str_is_null(error)) {
        plan_unapplied_add_item(&batch->failed, item);
    }
    batch->send->told(batch->send->arg, item, error);
}

static void apply_warn_of_broker(struct apply_batch *batch, int64_t broker_id)
{
    if (map_put(&batch->skipped, str_sub(&broker_id, sizeof(broker_id)),
                batch) == NULL) {
        fprintf(stderr,
                "warning: broker %d is down or does not answer, so it has not "
                "loaded the plugins: run `tidemark doctor` when it is back\n",
                (int)broker_id);
    }
}

/* Prints a line when a topic with keep_order waits for something new. */
static void apply_show_barrier(struct apply_batch *batch,
                               const struct jsontree *row)
{
    struct str topic = jsontree_member(row, "changing")->text;
    struct order_barrier barrier = {.problem =
                                        jsontree_member(row, "problem")->text};
    const char *before = map_find(&batch->progress, topic);
    struct arena arena = {0};
    struct str *names = NULL;
    struct str text;

    for (const struct jsontree *at = jsontree_member(row, "readers")->first;
         at != NULL; at = at->next) {
        *ARRAY_PUSH_LEAN(&arena, names, barrier.awaited.count) = at->text;
    }
    barrier.awaited.items = names;
    if (barrier_phase_find(jsontree_member(row, "phase")->text,
                           &barrier.phase)) {
        text = barrier_describe(&barrier, &arena);
        if (before == NULL || strcmp(before, text.ptr) != 0) {
            if (isatty(STDERR_FILENO)) {
                streams_clear_line();
            }
            if (isatty(STDERR_FILENO) && map_count(&batch->progress) == 0) {
                fputs("Ctrl-C cancels a change before its step 3. A later one "
                      "goes on: see `tidemark topic describe`.\n",
                      stderr);
            }
            fprintf(stderr, "%.*s: %s\n", STR_ARG(topic), text.ptr);
            mem_free(map_put(&batch->progress, topic, str_dup(text)));
        }
    }
    arena_reset(&arena);
}

/* ask()'s row. Other rows only say that the broker works on. */
static void apply_row(void *arg, const struct jsontree *row, struct str text)
{
    struct apply_batch *batch = arg;
    int64_t skipped = jsontree_number(row, "skipped_broker");

    (void)text;
    if (skipped >= 0) {
        apply_warn_of_broker(batch, skipped);
    }
    if (jsontree_member(row, "changing")->text.len > 0) {
        apply_show_barrier(batch, row);
    }
    if (row->first != NULL && str_eq(row->first->name, STR_LIT("step")) &&
        row->first->next != NULL && batch->told < batch->count) {
        apply_tell(batch, batch->items[batch->told++], row->first->next->text);
    }
}

static enum err apply_ask(struct apply_batch *batch, struct why *why)
{
    enum err err;

    if (batch->count == 0) {
        return ERR_NONE;
    }
    jsonwrite_end(&batch->steps);
    jsonwrite_end(&batch->request);
    err = ask(batch->send->folder, memtext_get(&batch->text), apply_row, batch,
              why);
    if (!err && batch->told < batch->count) {
        err = why_set(why, ERR_MALFORMED,
                      "the broker's answer lacks %zu of %zu steps",
                      batch->count - batch->told, batch->count);
    }
    batch->count = 0;
    batch->told = 0;
    return err;
}

/* False: the step needs a new request. */
static bool apply_add_step(struct apply_batch *batch,
                           const struct plan_item *item, struct str step)
{
    size_t bytes =
        (size_t)ftello(batch->text.out) + (batch->count > 0) + step.len;
    struct why why;

    if (plan_must_wait(plan_change_of(item, NULL), &batch->failed, &why)) {
        apply_tell(batch, item, str_of(why.text));
    } else if (bytes <= APPLY_REQUEST_BYTES_MAX) {
        JSON_ADD(&batch->steps, JSON_RAW(NULL, step));
        batch->items[batch->count++] = item;
    } else if (batch->count > 0) {
        return false;
    } else {
        apply_tell(batch, item,
                   STR_LIT("the source of the plugin is too long to be sent to "
                           "the broker"));
    }
    return true;
}

/* False: the flag is not a duration within the limit. */
static bool apply_read_wait(const struct args *args, int64_t *wait_ms)
{
    return units_duration(str_of(args_value(args, "wait")), wait_ms) &&
           *wait_ms >= 1000 && *wait_ms <= BARRIER_WAIT_MS_MAX;
}

enum err apply_send_check(const struct args *args, struct why *why)
{
    int64_t wait_ms;

    return !args_has(args, "wait") || apply_read_wait(args, &wait_ms)
               ? ERR_NONE
               : why_set(why, ERR_INVALID,
                         "--wait needs a duration from 1s to 1h, such as 5m");
}

static void apply_write_order(const struct args *args, struct json *request)
{
    size_t count = 0;
    const char *const *groups = args_values(args, "ignore-group", &count);
    struct json list = jsonwrite_array(request, "ignored_groups");
    int64_t wait_ms;

    for (size_t i = 0; i < count; i++) {
        JSON_ADD(&list, JSON_TEXT(NULL, str_of(groups[i])));
    }
    jsonwrite_end(&list);
    if (args_has(args, "wait") && apply_read_wait(args, &wait_ms)) {
        JSON_ADD(request, JSON_NUMBER("wait_ms", wait_ms));
    }
}

/* Adds the item to the request if it is a step. False: it needs a new request.
 */
static bool apply_add(struct apply_batch *batch, const struct plan_item *item)
{
    struct memtext step;
    bool is_done;

    if (batch->count == 0) {
        must(fseeko(batch->text.out, 0, SEEK_SET) == 0);
        batch->request =
            JSON_BEGIN(batch->text.out, JSON_WORD("verb", "apply"));
        ask_write_author(&batch->request);
        apply_write_order(batch->send->args, &batch->request);
        batch->steps = jsonwrite_array(&batch->request, "steps");
    }
    is_done = !plan_step_write(item, memtext_open(&step)) ||
              apply_add_step(batch, item, memtext_get(&step));
    memtext_free(&step);
    return is_done;
}

/* A declared NAME.dlq travels with NAME, because it must be created first. */
static struct str apply_family(const struct plan_item *item)
{
    struct str topic = plan_item_stored_topic(item);
    struct str owner = topic_name_without_dlq(topic);

    return str_is_null(owner) ? topic : owner;
}

/* An item, and the next one of its topic. */
struct apply_link {
    const struct plan_item *item;
    struct apply_link *next;
    bool is_follower;
};

/* One link for each item; from mem_. */
static struct apply_link *apply_link_topics(const struct plan *plan)
{
    struct apply_link *links = mem_zalloc((plan->count + 1) * sizeof(*links));
    struct map last = {0};

    for (size_t i = 0; i < plan->count; i++) {
        struct apply_link *before;

        links[i].item = &plan->items[i];
        if (plan->items[i].resource == RESOURCE_PIPELINE) {
            map_fini(&last); /* it overtakes no step, and none overtakes it */
            continue;
        }
        before = map_put(&last, apply_family(&plan->items[i]), &links[i]);
        if (before != NULL) {
            before->next = &links[i];
            links[i].is_follower = true;
        }
    }
    map_fini(&last);
    return links;
}

static enum err apply_add_topic(struct apply_batch *batch,
                                const struct apply_link *link, struct why *why)
{
    enum err err = ERR_NONE;

    while (link != NULL && !err) {
        if (apply_add(batch, link->item)) {
            link = link->next;
        } else {
            err = apply_ask(batch, why);
        }
    }
    return !err && ftello(batch->text.out) >= APPLY_BATCH_BYTES
               ? apply_ask(batch, why)
               : err;
}

enum err apply_send(const struct apply_send *send, struct why *why)
{
    const struct plan *plan = send->plan;
    struct apply_batch batch = {.send = send,
                                .failed.cause = PLAN_REQUEST_FAILED};
    struct apply_link *links = apply_link_topics(plan);
    struct str topic;
    void *line;
    enum err err = ERR_NONE;

    batch.items = (const struct plan_item **)mem_alloc(plan->count *
                                                       sizeof(batch.items[0]));
    (void)memtext_open(&batch.text);
    for (size_t i = 0; i < plan->count && !err; i++) {
        if (!links[i].is_follower) {
            err = apply_add_topic(&batch, &links[i], why);
        }
    }
    err = err ? err : apply_ask(&batch, why);
    memtext_free(&batch.text);
    mem_free((void *)batch.items);
    mem_free(links);
    plan_unapplied_clear(&batch.failed);
    map_fini(&batch.skipped);
    for (size_t at = 0; map_next(&batch.progress, &at, &topic, &line);) {
        mem_free(line);
    }
    map_fini(&batch.progress);
    return err;
}

struct str apply_send_subject(const char *folder,
                              const struct registry_request *request,
                              struct arena *arena)
{
    struct registry_answer answer;
    struct why why;

    if (ask_registry(folder, request, arena, &answer, &why)) {
        return arena_str(arena, str_of(why.text));
    }
    return answer.status == 200 ? STR_NULL
                                : subjects_refusal(answer.body, arena);
}
