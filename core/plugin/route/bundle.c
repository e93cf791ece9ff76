/* bundle.c - sends many parts in one call, and hands out their results.
 *
 * A bundle is open until it is sent: it is then in its loop's list and takes
 * more parts. It is freed once no part waits for a result and its task has
 * run. The mesh frees the copies of the batches as soon as they have left. */
#include "plugin/route/bundle.h"

#include "base/array.h"
#include "base/mem.h"

struct bundle {
    struct list node; /* in bundles.open, until it is sent */
    struct mesh *mesh;
    struct mesh_call call;
    struct env_task task;
    struct bundle_part **parts; /* NULL: the part has ended */
    int32_t count;
    int32_t capacity;
    int32_t waiting; /* parts that have not ended */
    int32_t holds;   /* by the task, and by callbacks that run */
    size_t bytes;
};

void bundles_init(struct bundles *bundles, struct mesh *mesh,
                  struct budget *budget)
{
    bundles->mesh = mesh;
    bundles->budget = budget;
    list_init(&bundles->open);
}

static void bundle_free_maybe(struct bundle *bundle)
{
    if (bundle->waiting > 0 || bundle->holds > 0) {
        return;
    }
    mesh_call_end(&bundle->call);
    mem_free(bundle->parts);
    mem_free(bundle);
}

static void bundle_release(struct bundle *bundle)
{
    bundle->holds--;
    bundle_free_maybe(bundle);
}

void bundle_remove(struct bundle_part *part)
{
    struct bundle *bundle = part->bundle;

    part->bundle = NULL;
    bundle->parts[part->place] = NULL;
    if (--bundle->waiting == 0) {
        list_remove(&bundle->node);
    }
    bundle_free_maybe(bundle);
}

/* The caller holds the bundle. */
static void bundle_finish_part(struct bundle *bundle, int32_t place,
                               enum err err)
{
    struct bundle_part *part = bundle->parts[place];

    if (part != NULL) {
        bundle_remove(part);
        part->done(part, err);
    }
}

/* The caller holds the bundle. A malformed reply reports nothing. */
static void bundle_take_results(struct bundle *bundle, struct str body)
{
    struct remote_parts_reply reply;
    struct arena arena = {0};
    struct reader reader;
    bool is_valid;

    reader_init(&reader, body.ptr, body.len);
    remote_parts_reply_decode(&reader, &arena, BUNDLE_VERSION, &reply);
    is_valid = reader_finish(&reader) == ERR_NONE;
    for (int32_t i = 0; is_valid && i < reply.results_count; i++) {
        const struct remote_parts_reply_result *result = &reply.results[i];

        if (result->index >= 0 && result->index < bundle->count) {
            bundle_finish_part(bundle, result->index, (enum err)result->error);
        }
    }
    arena_reset(&arena);
}

static void bundle_replied_early(struct mesh_call *call, struct str body)
{
    struct bundle *bundle = container_of(call, struct bundle, call);

    bundle->holds++;
    bundle_take_results(bundle, body);
    bundle_release(bundle);
}

/* Parts that no reply has named fail. */
static void bundle_replied(struct mesh_call *call)
{
    struct bundle *bundle = container_of(call, struct bundle, call);

    bundle->holds++;
    if (!call->err) {
        bundle_take_results(bundle, call->reply);
    }
    for (int32_t i = 0; i < bundle->count; i++) {
        bundle_finish_part(bundle, i,
                           call->err ? call->err : ERR_CORRUPT_MESSAGE);
    }
    bundle_release(bundle);
}

/* Leaves out the parts that were removed, and numbers the others again. */
static void bundle_send(struct bundle *bundle)
{
    struct arena arena = {0};
    struct remote_parts message = {
        .parts = arena_array(&arena, (size_t)bundle->waiting,
                             sizeof(*message.parts))};

    list_remove(&bundle->node);
    for (int32_t i = 0; i < bundle->count; i++) {
        struct bundle_part *part = bundle->parts[i];

        if (part != NULL) {
            part->place = message.parts_count++;
            bundle->parts[part->place] = part;
            message.parts[part->place] = part->body;
        }
    }
    bundle->count = message.parts_count;
    remote_parts_encode(mesh_call_begin(&bundle->call), BUNDLE_VERSION,
                        &message);
    arena_reset(&arena);
    mesh_call(bundle->mesh, &bundle->call);
}

static void bundle_end_turn(struct env_task *task)
{
    struct bundle *bundle = container_of(task, struct bundle, task);

    if (!list_is_empty(&bundle->node)) {
        bundle_send(bundle);
    }
    bundle_release(bundle);
}

/* The open bundle of the link; NULL: there is none. */
static struct bundle *bundle_find(struct bundle_link link)
{
    list_each(node, &link.bundles->open)
    {
        struct bundle *bundle = container_of(node, struct bundle, node);

        if (bundle->call.to == link.to && bundle->call.shard == link.shard) {
            return bundle;
        }
    }
    return NULL;
}

static struct bundle *bundle_open(struct bundle_link link)
{
    struct bundle *bundle = MEM_NEW(struct bundle);

    bundle->mesh = link.bundles->mesh;
    bundle->call = (struct mesh_call){.to = link.to,
                                      .purpose = MESH_PARTS,
                                      .shard = link.shard,
                                      .kind = BUNDLE_KIND,
                                      .budget = link.bundles->budget,
                                      .early = bundle_replied_early,
                                      .done = bundle_replied};
    bundle->task.run = bundle_end_turn;
    bundle->holds = 1;
    list_push(&link.bundles->open, &bundle->node);
    env_soon(loop_env(loop_current()), &bundle->task);
    return bundle;
}

void bundle_flush(struct bundle_link link)
{
    struct bundle *bundle = bundle_find(link);

    if (bundle != NULL) {
        bundle_send(bundle);
    }
}

void bundle_add(struct bundle_link link, struct bundle_part *part)
{
    struct bundle *bundle = bundle_find(link);

    if (bundle != NULL &&
        (bundle->count == BUNDLE_PARTS_MAX ||
         bundle->bytes + part->body.batch.len > BUNDLE_BYTES_MAX)) {
        bundle_send(bundle);
        bundle = NULL;
    }
    if (bundle == NULL) {
        bundle = bundle_open(link);
    }
    part->bundle = bundle;
    part->place = bundle->count;
    *ARRAY_PUSH(NULL, bundle->parts, bundle->count, bundle->capacity) = part;
    bundle->waiting++;
    bundle->bytes += part->body.batch.len;
}
