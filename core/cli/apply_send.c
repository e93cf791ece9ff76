/* apply_send.c - requests {"verb":"apply","steps":[...]} of bounded size.
 *
 * The steps of a topic can be in several requests. After one that fails the
 * broker leaves out the others of its request, and this file those of later
 * ones. */
#include "cli/apply_send.h"

#include "admin/ask.h"
#include "base/map.h"
#include "base/mem.h"
#include "base/must.h"
#include "net/line_server.h"
#include "plan/plan_steps.h"
#include <stdio.h>
#include <stdlib.h>

enum {
    /* A request ends behind this: the broker reads it in one turn, which takes
     * milliseconds then. */
    APPLY_BATCH_BYTES = 128 << 10,
    APPLY_STEP_BYTES_MAX = LINE_SERVER_LINE_BYTES_MAX - APPLY_BATCH_BYTES - 64,
};

/* The request that is being written, and what is known of earlier ones. */
struct apply_batch {
    const struct apply_send *send;
    FILE *out;
    char *text; /* open_memstream()'s */
    size_t bytes;
    const struct plan_item **items; /* its steps */
    size_t count;
    size_t told;
    struct map failed; /* topics with a step that was not done */
};

static void apply_tell(struct apply_batch *batch, const struct plan_item *item,
                       struct str error)
{
    if (!str_is_null(error)) {
        map_put(&batch->failed, item->topic, batch);
    }
    batch->send->told(batch->send->arg, item, error);
}

/* ask()'s row. Rows without a step only say that the broker works on. */
static void apply_row(void *arg, const struct jsontree *row, struct str text)
{
    struct apply_batch *batch = arg;

    (void)text;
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
    fputs("]}", batch->out);
    must(fflush(batch->out) == 0);
    err = ask(batch->send->folder, str_sub(batch->text, batch->bytes),
              apply_row, batch, why);
    if (!err && batch->told < batch->count) {
        err = why_set(why, ERR_MALFORMED,
                      "the broker's answer lacks %zu of %zu steps",
                      batch->count - batch->told, batch->count);
    }
    batch->count = 0;
    batch->told = 0;
    return err;
}

/* Adds the item to the request if it is a step; gives the length of the
 * request. */
static size_t apply_add(struct apply_batch *batch, const struct plan_item *item)
{
    off_t begin;

    if (batch->count == 0) {
        must(fseeko(batch->out, 0, SEEK_SET) == 0);
        fputs("{\"verb\":\"apply\"", batch->out);
        ask_write_author(batch->out);
        fputs(",\"steps\":[", batch->out);
    }
    begin = ftello(batch->out);
    fputs(batch->count == 0 ? "" : ",", batch->out);
    if (!plan_step_write(item, batch->out)) {
        must(fseeko(batch->out, begin, SEEK_SET) == 0);
    } else if (map_find(&batch->failed, item->topic) != NULL) {
        must(fseeko(batch->out, begin, SEEK_SET) == 0);
        apply_tell(batch, item,
                   STR_LIT("left out, because an earlier step of this topic "
                           "failed"));
    } else if (ftello(batch->out) - begin > APPLY_STEP_BYTES_MAX) {
        must(fseeko(batch->out, begin, SEEK_SET) == 0);
        apply_tell(batch, item,
                   STR_LIT("the source of the plugin is too long to be sent to "
                           "the broker"));
    } else {
        batch->items[batch->count++] = item;
    }
    return (size_t)ftello(batch->out);
}

enum err apply_send(const struct apply_send *send, struct why *why)
{
    const struct plan *plan = send->plan;
    struct apply_batch batch = {.send = send};
    enum err err = ERR_NONE;

    batch.items = (const struct plan_item **)mem_alloc(plan->count *
                                                       sizeof(batch.items[0]));
    batch.out = open_memstream(&batch.text, &batch.bytes);
    must(batch.out != NULL);
    for (size_t i = 0; i < plan->count && !err; i++) {
        if (apply_add(&batch, &plan->items[i]) >= APPLY_BATCH_BYTES) {
            err = apply_ask(&batch, why);
        }
    }
    err = err ? err : apply_ask(&batch, why);
    must(fclose(batch.out) == 0);
    free(batch.text);
    mem_free((void *)batch.items);
    map_fini(&batch.failed);
    return err;
}
