/* interleave_core.c - see interleave_core.h. */
#include "tools/client/interleave_core.h"

#include "base/mem.h"
#include "base/must.h"

/* Timestamps can make records wait for each other in a circle. */
enum { INTERLEAVE_WAITS_MAX = 32 };

struct interleave_record {
    struct receiver_record out;
    struct record record;
    size_t bytes;
    struct interleave_key *key; /* NULL: it has none */
    struct interleave_record *next;
    struct interleave_record *next_of_key; /* in the same queue */
    char texts[];
};

/* The records of one key in one queue. */
struct interleave_run {
    int32_t queue;
    struct interleave_record *first;
    struct interleave_record *last;
    struct interleave_run *next;
};

struct interleave_key {
    struct interleave_run *runs;
};

struct interleave_queue {
    struct interleave_record *first;
    struct interleave_record *last;
    size_t bytes;
    bool has_ended;
};

void interleave_init(struct interleave *merge, int32_t count, size_t look_bytes)
{
    *merge = (struct interleave){
        .queues = mem_zalloc((size_t)count * sizeof(*merge->queues)),
        .count = count,
        .open = count,
        .hungry = count,
        .look_bytes = look_bytes};
}

bool interleave_needs(const struct interleave *merge, int32_t queue)
{
    return !merge->queues[queue].has_ended &&
           merge->queues[queue].bytes < merge->look_bytes;
}

void interleave_end(struct interleave *merge, int32_t queue)
{
    merge->hungry -= interleave_needs(merge, queue);
    merge->open -= !merge->queues[queue].has_ended;
    merge->queues[queue].has_ended = true;
}

static void interleave_resize(struct interleave *merge, int32_t queue,
                              size_t bytes)
{
    merge->hungry -= interleave_needs(merge, queue);
    merge->queues[queue].bytes = bytes;
    merge->hungry += interleave_needs(merge, queue);
}

/* The link to the key's run in this queue, or the end of its list. */
static struct interleave_run **interleave_find_run(struct interleave_key *key,
                                                   int32_t queue)
{
    struct interleave_run **at = &key->runs;

    while (*at != NULL && (*at)->queue != queue) {
        at = &(*at)->next;
    }
    return at;
}

static void interleave_add_key(struct interleave *merge, int32_t queue,
                               struct interleave_record *record)
{
    struct interleave_run **run;

    record->key = map_find(&merge->keys, record->record.key);
    if (record->key == NULL) {
        record->key = MEM_NEW(struct interleave_key);
        (void)map_put(&merge->keys, record->record.key, record->key);
    }
    run = interleave_find_run(record->key, queue);
    if (*run == NULL) {
        *run = MEM_NEW(struct interleave_run);
        (*run)->queue = queue;
        (*run)->first = record;
    } else {
        (*run)->last->next_of_key = record;
    }
    (*run)->last = record;
}

static struct str interleave_copy(char **room, struct str text)
{
    if (str_is_null(text)) {
        return text;
    }
    text.ptr = memcpy(*room, text.ptr, text.len);
    *room += text.len;
    return text;
}

void interleave_add(struct interleave *merge, int32_t queue,
                    const struct receiver_record *record)
{
    const struct record *in = record->record;
    struct interleave_queue *to = &merge->queues[queue];
    size_t bytes = sizeof(struct interleave_record) + in->key.len +
                   in->value.len + in->headers.len;
    struct interleave_record *copy = mem_alloc(bytes);
    char *room = copy->texts;

    *copy = (struct interleave_record){
        .out = *record, .record = *in, .bytes = bytes};
    copy->out.record = &copy->record;
    copy->out.batch = NULL;
    copy->record.key = interleave_copy(&room, in->key);
    copy->record.value = interleave_copy(&room, in->value);
    copy->record.headers = interleave_copy(&room, in->headers);
    *(to->first == NULL ? &to->first : &to->last->next) = copy;
    to->last = copy;
    interleave_resize(merge, queue, to->bytes + bytes);
    if (!str_is_null(in->key)) {
        interleave_add_key(merge, queue, copy);
    }
}

static struct interleave_record *interleave_pop(struct interleave *merge,
                                                int32_t queue)
{
    struct interleave_queue *from = &merge->queues[queue];
    struct interleave_record *record = from->first;
    struct interleave_run **link;
    struct interleave_run *run;

    from->first = record->next;
    interleave_resize(merge, queue, from->bytes - record->bytes);
    if (record->key == NULL) {
        return record;
    }
    link = interleave_find_run(record->key, queue);
    run = *link;
    must(run != NULL);
    run->first = record->next_of_key;
    if (run->first == NULL) {
        *link = run->next;
        mem_free(run);
    }
    if (record->key->runs == NULL) {
        mem_free(map_remove(&merge->keys, record->record.key));
    }
    return record;
}

static bool interleave_is_older(const struct interleave_record *a,
                                const struct interleave_record *b)
{
    return a->out.timestamp_ms != b->out.timestamp_ms
               ? a->out.timestamp_ms < b->out.timestamp_ms
               : a->out.partition < b->out.partition;
}

/* The queue with the oldest first record; -1: all are empty. When all records
 * are queued, time need not keep the queues together, so they go one by one. */
static int32_t interleave_choose(const struct interleave *merge)
{
    int32_t best = -1;

    for (int32_t i = 0; i < merge->count && (best < 0 || merge->open > 0);
         i++) {
        const struct interleave_record *first = merge->queues[i].first;

        if (first != NULL &&
            (best < 0 ||
             interleave_is_older(first, merge->queues[best].first))) {
            best = i;
        }
    }
    return best;
}

/* The queue in which the key of this queue's first record has to go on. */
static int32_t interleave_find_oldest(const struct interleave *merge,
                                      int32_t queue)
{
    const struct interleave_record *oldest = merge->queues[queue].first;

    for (const struct interleave_run *run =
             oldest->key == NULL ? NULL : oldest->key->runs;
         run != NULL; run = run->next) {
        if (interleave_is_older(run->first, oldest)) {
            oldest = run->first;
            queue = run->queue;
        }
    }
    return queue;
}

const struct receiver_record *interleave_next(struct interleave *merge)
{
    int32_t queue = merge->hungry > 0 ? -1 : interleave_choose(merge);

    mem_free(merge->given);
    merge->given = NULL;
    if (queue < 0) {
        return NULL;
    }
    for (int32_t i = 0, last = -1; i < INTERLEAVE_WAITS_MAX && queue != last;
         i++) {
        last = queue;
        queue = interleave_find_oldest(merge, last);
    }
    merge->given = interleave_pop(merge, queue);
    return &merge->given->out;
}

void interleave_fini(struct interleave *merge)
{
    for (int32_t i = 0; i < merge->count; i++) {
        while (merge->queues[i].first != NULL) {
            mem_free(interleave_pop(merge, i));
        }
    }
    mem_free(merge->given);
    mem_free(merge->queues);
    map_fini(&merge->keys);
}
