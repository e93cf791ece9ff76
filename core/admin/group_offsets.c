/* group_offsets.c - the verb group.offsets: what a group has committed, beside
 * where its partitions begin and end, to choose other offsets by.
 *
 *   group_listing_fill: the partitions, and their numbers as of this turn
 *   listing_search, only with "time": finds records on a disk thread
 *   listing_head, listing_row: the answer
 *
 * The answer begins with a row for the group. */
#include "admin/groups.h"

#include "admin/live.h"
#include "coord/correct.h"
#include <inttypes.h>

static void listing_number(const struct group_listing *o, const char *before,
                           int64_t number)
{
    live_number(o->call, before, number);
}

/* The group itself. refusal: why it cannot be changed now. */
static void listing_head(const struct group_listing *o)
{
    struct admin_call *call = o->call;
    const struct state *state = controller_state(call->options->controller);
    const struct correction *last =
        corrections_find(&state->corrections, o->group_id);
    struct why why = {{0}};
    bool refused = correct_check_group(call->options->coordinator, o->group_id,
                                       &why) != ERR_NONE;

    live_text(call, "{\"group\":", o->group_id);
    fprintf(call->out, ",\"exists\":%s",
            groups_find(&state->groups, o->group_id) != NULL ||
                    offsets_find_group(&state->offsets, o->group_id) != NULL
                ? "true"
                : "false");
    live_text(call, ",\"refusal\":", refused ? str_of(why.text) : STR_NULL);
    live_text(call, ",\"last_change\":",
              str_of(last == NULL ? NULL : correction_kind_name(last->kind)));
    listing_number(o, ",\"changed_at\":", last == NULL ? -1 : last->at_ms);
    fprintf(call->out, ",\"lost\":%zu}", o->lost);
    admin_end_row(call);
}

/* admin_rows()'s row */
static bool listing_row(struct admin_call *call)
{
    struct group_listing *o = call->own;
    const struct group_listed *item;

    if (o->written == o->count) {
        return false;
    }
    item = &o->items[o->written++];
    live_text(call, "{\"topic\":", item->topic);
    listing_number(o, ",\"partition\":", item->partition);
    listing_number(o, ",\"committed\":", item->committed);
    listing_number(o, ",\"first\":", item->first);
    listing_number(o, ",\"end\":", item->end);
    if (item->stable < item->end) {
        listing_number(o, ",\"stable\":", item->stable);
    }
    if (o->time != NULL) {
        listing_number(o, ",\"found\":", item->found);
    }
    if (o->undo) {
        listing_number(o, ",\"before\":", item->before);
    }
    fputc('}', call->out);
    admin_end_row(call);
    return true;
}

/* On a disk thread. */
static void listing_search(struct work *work)
{
    struct group_listing *o = container_of(work, struct group_listing, work);

    for (size_t i = 0; i < o->count; i++) {
        struct group_listed *item = &o->items[i];
        struct log_found found;

        if (item->log != NULL) {
            item->err = log_find_time(item->log, o->time->whole, &found, NULL);
            item->found = item->err == ERR_NONE ? found.offset : -1;
        }
    }
}

static void listing_searched(struct work *work)
{
    struct group_listing *o = container_of(work, struct group_listing, work);
    enum err err = ERR_NONE;

    for (size_t i = 0; i < o->count; i++) {
        group_listed_unpin(&o->items[i]);
        err = err == ERR_NONE ? o->items[i].err : err;
    }
    if (err != ERR_NONE) {
        admin_fail(o->call, "could not search for the time: %s", err_text(err));
        return;
    }
    listing_head(o);
    admin_rows(o->call, listing_row, admin_done);
}

void admin_group_offsets(struct admin_call *call)
{
    struct group_listing *o = ARENA_NEW(&call->arena, struct group_listing);
    const struct jsontree *undo = admin_member(call, "undo");

    o->call = call;
    o->group_id = admin_text(call, "group");
    o->time = admin_member(call, "time");
    o->undo = undo != NULL && undo->whole != 0;
    call->own = o;
    if (o->group_id.len == 0 ||
        (o->time != NULL && o->time->kind != JSONTREE_WHOLE)) {
        admin_fail(call, "\"group\" must be a text, and \"time\" a number of "
                         "milliseconds since 1970");
        return;
    }
    if (!admin_require(call,
                       (struct access){ACL_DESCRIBE, ACL_GROUP, o->group_id}) ||
        !group_listing_fill(o)) {
        return;
    }
    o->work = (struct work){.run = listing_search,
                            .done = listing_searched,
                            .key = (uint64_t)(uintptr_t)o};
    if (o->time != NULL) {
        env_work(loop_env(controller_loop(call->options->controller)),
                 &o->work);
    } else {
        listing_searched(&o->work);
    }
}
