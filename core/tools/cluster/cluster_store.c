/* cluster_store.c - see cluster_store.h. */
#include "tools/cluster/cluster_store.h"

#include "base/units.h"
#include "tools/cli/print.h"
#include "tools/client/ask.h"
#include "tools/client/client_topic.h"

struct store_summary {
    struct cluster_view *view;
    bool is_json;
    struct str address;
    struct str standing;
    bool differs; /* between the brokers */
    int64_t waiting_bytes;
};

/* A row of live.store. */
static void store_take_status(void *arg, const struct jsontree *row,
                              struct str line)
{
    struct store_summary *sum = arg;
    struct arena *arena = &sum->view->arena;
    struct str address = jsontree_member(row, "address")->text;
    struct str standing = jsontree_member(row, "standing")->text;
    int64_t broker = jsontree_number(row, "broker");

    (void)line;
    sum->differs |= sum->standing.len > 0 && !str_eq(sum->standing, standing);
    sum->standing = arena_str(arena, standing);
    sum->waiting_bytes += jsontree_number(row, "waiting_bytes");
    if (address.len == 0) {
        return;
    }
    sum->address = arena_str(arena, address);
    if (sum->is_json) {
        JSON_ROW(stdout, JSON_WORD("kind", "store"),
                 JSON_NUMBER("broker", broker < 0 ? sum->view->self : broker),
                 JSON_TEXT("address", address), JSON_TEXT("standing", standing),
                 JSON_TEXT_OR_NULL("code", jsontree_member(row, "code")->text),
                 JSON_NUMBER("waiting_bytes",
                             jsontree_number(row, "waiting_bytes")));
    }
}

static const char *store_describe_pauses(struct cluster_view *view)
{
    const struct topic *first = NULL;
    struct topic *topic;
    int count = 0;

    for (size_t at = 0; topics_next(&view->state.topics, &at, &topic);) {
        if (topic->settings.is_tiered && topic->settings.pauses_uploads &&
            !topic->is_lanes && !topic_is_view(topic)) {
            first = count++ == 0 ? topic : first;
        }
    }
    return first == NULL
               ? ""
               : arena_printf(
                     &view->arena, "; remote.log.copy.disable pauses %s%s",
                     first->name.ptr,
                     count == 1
                         ? ""
                         : arena_printf(&view->arena, " and %d more", count - 1)
                               .ptr)
                     .ptr;
}

struct str cluster_store_describe(struct cluster_view *view, bool is_json)
{
    struct store_summary sum = {.view = view, .is_json = is_json};
    int64_t objects =
        view->state.tier.objects_count - view->state.tier.deleting.count;
    struct arena *arena = &view->arena;

    if (view->is_running && !view->is_stalled &&
        !uuid_is_zero(view->state.tier.id)) {
        (void)!ask(view->folder, STR_LIT("{\"verb\":\"live.store\"}"),
                   store_take_status, &sum, NULL);
    }
    if (sum.address.len == 0) {
        return STR_NULL;
    }
    return arena_printf(
        arena, "store %s: %s, %s object%s, %s wait for their upload%s",
        sum.address.ptr,
        sum.differs ? "not the same for all brokers" : sum.standing.ptr,
        print_number(arena, objects).ptr, objects == 1 ? "" : "s",
        units_size_about(arena, sum.waiting_bytes),
        store_describe_pauses(view));
}

struct store_walk {
    struct cluster_view *view;
    const struct cluster_partition *p;
    int32_t broker;
    int64_t next;
    struct cluster_objects **found; /* by the place of the object */
};

/* A row of verify.objects. Objects that are newer than the view do not count.
 */
static void store_take_object(void *arg, const struct jsontree *row,
                              struct str line)
{
    struct store_walk *walk = arg;
    const struct tier_partition *tier = walk->p->is->tier;
    int64_t last = jsontree_number(row, "last_offset");
    const struct tier_object *object = tier_partition_find(tier, last);
    bool is_lost = jsontree_member(row, "lost")->whole != 0;
    struct cluster_objects **at;

    (void)line;
    walk->next = jsontree_number(row, "next");
    if (last < 0 || object == NULL) {
        return;
    }
    at = &walk->found[tier_partition_seek(tier, last)];
    if (*at == NULL || (is_lost && !(*at)->is_lost)) {
        *at = ARENA_NEW(&walk->view->arena, struct cluster_objects);
        **at = (struct cluster_objects){
            .from = MAX(object->first_offset, tier->log_start),
            .to = object->end_offset,
            .count = 1,
            .broker = walk->broker,
            .is_lost = is_lost,
            .text = arena_str(&walk->view->arena,
                              jsontree_member(row, "text")->text)};
    }
}

static enum err store_walk_broker(struct store_walk *walk, bool only_damaged,
                                  struct why *why)
{
    struct arena arena = {0};
    enum err err = ERR_NONE;

    for (walk->next = 0; !err && walk->next >= 0 && !client_stop;) {
        err = ask(walk->view->folder,
                  JSON_PRINT(&arena, JSON_WORD("verb", "verify.objects"),
                             JSON_NUMBER("broker", walk->broker),
                             JSON_TEXT("topic", walk->p->topic->name),
                             JSON_NUMBER("partition", walk->p->index),
                             JSON_NUMBER("from", walk->next),
                             JSON_BOOL("only_damaged", only_damaged)),
                  store_take_object, walk, why);
        arena_reset(&arena);
    }
    return err;
}

static struct cluster_objects *store_join(const struct store_walk *walk)
{
    struct cluster_objects *first = NULL;

    for (int32_t i = walk->p->is->tier->objects.count; i > 0; i--) {
        struct cluster_objects *at = walk->found[i - 1];

        if (at == NULL) {
            continue;
        }
        at->next = first;
        if (first != NULL && first->from == at->to &&
            first->is_lost == at->is_lost && first->broker == at->broker) {
            at->to = first->to;
            at->count += first->count;
            at->next = first->next;
        }
        first = at;
    }
    for (struct cluster_objects *at = first; at != NULL; at = at->next) {
        if (at->count > 1) {
            at->text = arena_printf(
                &walk->view->arena, "%s, and %d more %s damaged or missing",
                at->text.ptr, at->count - 1, at->count == 2 ? "is" : "are");
        }
    }
    return first;
}

struct cluster_objects_check
cluster_store_check(struct cluster_view *view,
                    const struct cluster_partition *p)
{
    const struct brokers *brokers = view->state.brokers;
    struct cluster_objects_check check = {
        .broker = p->is->leader >= 0 ? p->is->leader : view->self};
    struct store_walk walk = {.view = view, .p = p, .broker = check.broker};
    struct why why;

    if (!tier_has_objects(p->is->tier)) {
        return check;
    }
    walk.found = (struct cluster_objects **)arena_array(
        &view->arena, (size_t)p->is->tier->objects.count,
        sizeof(walk.found[0]));
    if (store_walk_broker(&walk, false, &why)) {
        check.failure = arena_str(&view->arena, str_of(why.text));
    }
    for (int32_t i = 0; i < brokers->count; i++) {
        walk.broker = brokers->items[i].id;
        if (walk.broker != check.broker &&
            brokers->items[i].state == BROKER_LIVE) {
            (void)!store_walk_broker(&walk, true, &why);
        }
    }
    check.first = store_join(&walk);
    return check;
}
