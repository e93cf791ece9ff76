/* browse.c - see browse.h.
 *
 * A round of a tail is a page too: the newest records between its positions and
 * the ends of the logs. So it never reads the older ones that it leaves out. */
#include "tools/job/browse.h"

#include "base/jsonwrite.h"
#include "base/mem.h"
#include "tools/job/pace_core.h"
#include "tools/job/page.h"
#include "tools/client/client_topic.h"

#include <stdio.h>

enum {
    BROWSE_SEARCH_BYTES = 64 << 20,
    BROWSE_SEARCH_MS = 6000, /* a job has 10 s */
    BROWSE_RETRY_MS = 100,
};

/* The topic at one moment. */
struct browse_logs {
    struct metadata_response_topic *topic; /* with all its partitions */
    /* Those that the request names and whose leaders answer. */
    struct metadata_response_topic live;
    struct merge_range *ranges; /* of each partition; -1 if it is not live */
    struct arena arena;
};

struct browse {
    struct client *client;
    const struct browse_request *request;
    struct browse_logs logs;
    struct browse_cursor positions; /* of a tail; from mem_ */
    struct where_miss filter;
    struct schema_lookup schemas;
    int64_t rounds; /* of a tail */
    struct pace_window pace;
    int32_t unavailable_count; /* as it was printed last */
};

/* --- the ends of the logs --- */

static bool browse_names(const struct browse *browse, int32_t partition)
{
    return browse->request->partition < 0 ||
           browse->request->partition == partition;
}

/* Finds the first offsets or the ends. Drops the partitions without an answer
 * from the live ones. */
static enum err browse_find_offsets(struct browse *browse, int64_t place,
                                    struct why *why)
{
    struct browse_logs *logs = &browse->logs;
    int32_t count = logs->live.partitions_count;
    int64_t *found =
        arena_array(&logs->arena, (size_t)count + 1, sizeof(*found));
    enum err err = place_find_known(browse->client, &logs->live, place, found,
                                    &logs->arena, why);

    logs->live.partitions_count = 0;
    for (int32_t i = 0; !err && i < count; i++) {
        struct metadata_response_partition part = logs->live.partitions[i];
        struct merge_range *range = &logs->ranges[part.partition_index];

        if (found[i] < 0) {
            *range = (struct merge_range){BROWSE_NO_OFFSET, BROWSE_NO_OFFSET};
            continue;
        }
        range->to = place == PLACE_FIRST ? range->to : found[i];
        range->from = MIN(found[i], range->to);
        logs->topic->partitions[part.partition_index].leader_id =
            part.leader_id;
        logs->live.partitions[logs->live.partitions_count++] = part;
    }
    /* The next metadata tells whether the topic is gone. */
    return err == ERR_UNKNOWN_TOPIC_OR_PARTITION ? ERR_LEADER_NOT_AVAILABLE
                                                 : err;
}

/* Each range is then empty, and lies at the end of its log. */
static enum err browse_find_ends(struct browse *browse, struct why *why)
{
    const struct browse_request *request = browse->request;
    struct browse_logs *logs = &browse->logs;
    size_t count;
    enum err err;

    arena_reset(&logs->arena);
    err = client_topic_for(browse->client, request->topic, false,
                           CLIENT_NO_LEADERS, &logs->arena, &logs->topic, why);
    if (err) {
        return err;
    }
    count = (size_t)logs->topic->partitions_count;
    logs->ranges = arena_array(&logs->arena, count, sizeof(*logs->ranges));
    logs->live = *logs->topic;
    logs->live.partitions =
        arena_array(&logs->arena, count, sizeof(*logs->live.partitions));
    for (size_t i = 0; i < count; i++) {
        logs->live.partitions[i] = logs->topic->partitions[i];
        logs->ranges[i].from = logs->ranges[i].to = BROWSE_NO_OFFSET;
    }
    if (request->partition >= 0) {
        err = client_choose_partition(&logs->live, request->partition, why);
    }
    return err ? err : browse_find_offsets(browse, PLACE_STABLE_END, why);
}

/* Whether a later try may succeed, as after a change of leader. */
static bool browse_is_retriable(enum err err)
{
    return err == ERR_CLOSED || err == ERR_TIMEOUT ||
           (err_is_retriable(err) && err != ERR_UNKNOWN_TOPIC_OR_PARTITION);
}

static enum err browse_find_ranges(struct browse *browse, int64_t deadline_ms,
                                   struct why *why)
{
    for (;;) {
        enum err err = browse_find_ends(browse, why);

        err = err ? err : browse_find_offsets(browse, PLACE_FIRST, why);
        if (!browse_is_retriable(err) || client_now_ms() > deadline_ms) {
            return err;
        }
        client_sleep(browse->client, BROWSE_RETRY_MS);
    }
}

/* The request's "from" as a cursor; in the arena of the logs. */
static enum err browse_find_from(struct browse *browse,
                                 struct browse_cursor *out, struct why *why)
{
    struct browse_logs *logs = &browse->logs;
    size_t count = (size_t)logs->topic->partitions_count;
    int64_t *found = arena_array(&logs->arena, count, sizeof(*found));
    enum err err;

    *out = browse->request->from;
    if (!browse->request->has_place) {
        return ERR_NONE;
    }
    err = place_offsets(browse->client, &logs->live, &browse->request->place,
                        false, found, &logs->arena, why);
    *out = (struct browse_cursor){
        arena_array(&logs->arena, count, sizeof(*out->offsets)), count};
    for (size_t i = 0; i < count; i++) {
        out->offsets[i] = BROWSE_NO_OFFSET;
    }
    for (int32_t i = 0; !err && i < logs->live.partitions_count; i++) {
        out->offsets[logs->live.partitions[i].partition_index] = found[i];
    }
    return err;
}

static int64_t browse_clamp(int64_t offset, struct merge_range log)
{
    return MAX(log.from, MIN(offset, log.to));
}

/* --- rows --- */

static void browse_add_cursor(struct json *row, const char *name,
                              const int64_t *offsets, size_t count)
{
    struct json list = jsonwrite_array(row, name);

    for (size_t i = 0; i < count; i++) {
        JSON_ADD(&list, JSON_NUMBER_OR_NULL(NULL, MAX(offsets[i], -1)));
    }
    jsonwrite_end(&list);
}

static bool browse_is_unavailable(const struct browse *browse,
                                  int32_t partition)
{
    return browse_names(browse, partition) &&
           browse->logs.ranges[partition].to < 0;
}

/* Prints the partitions without a leader when their number changes. */
static void browse_print_unavailable(struct browse *browse)
{
    int32_t count = 0;
    struct json row;
    struct json list;

    for (int32_t i = 0; i < browse->logs.topic->partitions_count; i++) {
        count += browse_is_unavailable(browse, i);
    }
    if (count == browse->unavailable_count) {
        return;
    }
    browse->unavailable_count = count;
    row = JSON_BEGIN(stdout, JSON_NONE);
    list = jsonwrite_array(&row, "unavailable");
    for (int32_t i = 0; i < browse->logs.topic->partitions_count; i++) {
        if (browse_is_unavailable(browse, i)) {
            JSON_ADD(&list, JSON_NUMBER(NULL, i));
        }
    }
    jsonwrite_end(&list);
    jsonwrite_end_row(&row);
}

/* --- a page --- */

/* A page for the whole logs; its ranges are a copy. */
static struct page browse_new_page(struct browse *browse, int64_t deadline_ms)
{
    struct browse_logs *logs = &browse->logs;
    size_t count = (size_t)logs->topic->partitions_count;
    struct page page = {
        .client = browse->client,
        .topic = logs->topic,
        .filter = &browse->filter,
        .schemas = &browse->schemas,
        .field_bytes_max = browse->request->field_bytes_max,
        .is_backward = true,
        .wanted = browse->request->count,
        .fetched_bytes_max = BROWSE_SEARCH_BYTES,
        .deadline_ms = deadline_ms,
        .ranges = arena_array(&logs->arena, count, sizeof(*page.ranges))};

    memcpy(page.ranges, logs->ranges, count * sizeof(*page.ranges));
    return page;
}

/* A cursor with the offsets at which open transactions begin, in the arena of
 * the logs. NULL: there are none, or the leaders do not tell. */
static const int64_t *browse_find_held(struct browse *browse)
{
    struct browse_logs *logs = &browse->logs;
    size_t count = (size_t)logs->topic->partitions_count;
    int64_t *ends = arena_array(&logs->arena, count, sizeof(*ends));
    int64_t *stable = arena_array(&logs->arena, count, sizeof(*stable));
    int64_t *held = arena_array(&logs->arena, count, sizeof(*held));
    bool is_held = false;
    struct why why;

    /* In this order, an append in between does not look like a transaction. */
    if (place_find_known(browse->client, &logs->live, PLACE_END, ends,
                         &logs->arena, &why) ||
        place_find_known(browse->client, &logs->live, PLACE_STABLE_END, stable,
                         &logs->arena, &why)) {
        return NULL;
    }
    for (size_t i = 0; i < count; i++) {
        held[i] = BROWSE_NO_OFFSET;
    }
    for (int32_t i = 0; i < logs->live.partitions_count; i++) {
        if (stable[i] >= 0 && stable[i] < ends[i]) {
            held[logs->live.partitions[i].partition_index] = stable[i];
            is_held = true;
        }
    }
    return is_held ? held : NULL;
}

/* Prints the cursors for the pages before and after this one. start: where it
 * has begun in each partition. A partition that is away keeps its offset. */
static void browse_print_ends(struct browse *browse, const struct page *page,
                              const int64_t *start, const int64_t *held)
{
    struct browse_logs *logs = &browse->logs;
    size_t count = (size_t)logs->topic->partitions_count;
    int64_t *stop = arena_array(&logs->arena, count, sizeof(*stop));
    const int64_t *older = page->is_backward ? stop : start;
    const int64_t *newer = page->is_backward ? start : stop;
    struct str cause = where_miss_explain(&browse->filter);
    bool has_older = false;
    bool has_newer = false;
    struct json row = JSON_BEGIN(stdout, JSON_NONE);

    for (size_t i = 0; i < count; i++) {
        stop[i] = page->is_backward ? page->ranges[i].to : page->ranges[i].from;
        if (logs->ranges[i].to < 0) {
            stop[i] = start[i];
        } else {
            has_older |= older[i] > logs->ranges[i].from;
            has_newer |= newer[i] < logs->ranges[i].to;
        }
    }
    browse_add_cursor(&row, "older", older, count);
    browse_add_cursor(&row, "newer", newer, count);
    if (held != NULL) {
        browse_add_cursor(&row, "held", held, count);
    }
    JSON_ADD(&row, JSON_BOOL("has_older", has_older),
             JSON_BOOL("has_newer", has_newer),
             JSON_NUMBER("searched", page->searched_count),
             JSON_BOOL("is_partial", page->is_partial),
             JSON_IF(!str_is_null(cause), JSON_TEXT("cause", cause)));
    jsonwrite_end_row(&row);
}

/* from: without offsets, the page has the newest records. */
static enum err browse_page(struct browse *browse,
                            const struct browse_cursor *from,
                            int64_t deadline_ms, struct why *why)
{
    struct browse_logs *logs = &browse->logs;
    struct page page = browse_new_page(browse, deadline_ms);
    const struct browse_cursor *cursor =
        from->offsets != NULL ? from : &browse->request->before;
    int32_t count = logs->topic->partitions_count;
    int64_t *start = arena_array(&logs->arena, (size_t)count, sizeof(*start));
    const int64_t *held = browse_find_held(browse);
    enum err err;

    page.is_backward = from->offsets == NULL;
    for (int32_t i = 0; i < count; i++) {
        struct merge_range *range = &page.ranges[i];

        start[i] = cursor->offsets != NULL ? browse_cursor_offset(cursor, i)
                                           : range->to;
        /* No earlier page has read a partition that had no leader then. */
        if (page.is_backward && start[i] < 0 && (size_t)i < cursor->count) {
            start[i] = range->to;
        }
        if (range->to >= 0) {
            start[i] = browse_clamp(start[i], *range);
            *(page.is_backward ? &range->to : &range->from) = start[i];
        }
    }
    err = page_read(&page, why);
    if (err) {
        page_drop(&page);
        return err;
    }
    page_print(&page);
    browse_print_ends(browse, &page, start, held);
    return ERR_NONE;
}

/* --- a tail --- */

/* Gives each partition a position, and returns the offsets behind them. A new
 * partition is read from its start, and one that was away from its end. */
static int64_t browse_backlog(struct browse *browse)
{
    struct browse_cursor *positions = &browse->positions;
    size_t count = (size_t)browse->logs.topic->partitions_count;
    int64_t backlog = 0;

    positions->offsets = mem_realloc(
        positions->offsets, MAX(count, positions->count) * sizeof(int64_t));
    for (size_t i = 0; i < count; i++) {
        int64_t *position = &positions->offsets[i];
        int64_t end = browse->logs.ranges[i].to;

        if (i >= positions->count) {
            *position = browse_names(browse, (int32_t)i) ? 0 : BROWSE_NO_OFFSET;
        }
        if (end >= 0) {
            *position = *position < 0 ? end : MIN(*position, end);
            backlog += end - *position;
        }
    }
    positions->count = count;
    return backlog;
}

/* Sends the newest records of the backlog, and moves the positions behind it.
 * page: its ranges begin at the first offsets. */
static enum err browse_send_newest(struct browse *browse, struct page *page,
                                   struct why *why)
{
    struct browse_cursor *positions = &browse->positions;
    int64_t left_out = 0;
    struct json row;
    enum err err;

    for (size_t i = 0; i < positions->count; i++) {
        page->ranges[i].from =
            browse_clamp(positions->offsets[i], page->ranges[i]);
    }
    err = page_read(page, why);
    /* A leader that has just failed is no reason to leave records out. */
    if (err || (page->is_partial && page->fetched_bytes == 0)) {
        page_drop(page);
        return err;
    }
    for (size_t i = 0; i < positions->count; i++) {
        left_out += page->ranges[i].to - page->ranges[i].from;
        if (browse->logs.ranges[i].to >= 0) {
            positions->offsets[i] = browse->logs.ranges[i].to;
        }
    }
    if (left_out > 0) {
        JSON_ROW(stdout, JSON_NUMBER("left_out", left_out));
    }
    page_print(page);
    row = JSON_BEGIN(stdout, JSON_NONE);
    browse_add_cursor(&row, "newer", positions->offsets, positions->count);
    jsonwrite_end_row(&row);
    return ERR_NONE;
}

/* Ends with the pause before the next round. */
static enum err browse_round(struct browse *browse, struct why *why)
{
    struct page page = {0};
    enum err err = browse_find_ends(browse, why);
    int32_t allowance =
        err ? 0 : pace_allowance(&browse->pace, browse_backlog(browse));

    if (allowance > 0) {
        err = browse_find_offsets(browse, PLACE_FIRST, why);
    }
    if (!err) {
        browse_print_unavailable(browse);
    }
    if (!err && allowance > 0) {
        page = browse_new_page(browse, client_now_ms() + BROWSE_SEARCH_MS);
        page.wanted = allowance;
        page.fetched_bytes_max = PACE_BYTES_A_SECOND;
        err = browse_send_newest(browse, &page, why);
    }
    if (err && !browse_is_retriable(err)) {
        return err;
    }
    client_sleep(browse->client,
                 pace_end_round(&browse->pace, page.rows_count,
                                page.fetched_bytes,
                                (int32_t)browse->positions.count));
    return ERR_NONE;
}

/* from: without offsets, it begins at the ends that were found last. */
static enum err browse_tail(struct browse *browse,
                            const struct browse_cursor *from, struct why *why)
{
    struct browse_cursor *positions = &browse->positions;
    enum err err = ERR_NONE;

    positions->count = from->offsets != NULL
                           ? from->count
                           : (size_t)browse->logs.topic->partitions_count;
    positions->offsets = mem_alloc((positions->count + 1) * sizeof(int64_t));
    for (size_t i = 0; i < positions->count; i++) {
        positions->offsets[i] = from->offsets != NULL
                                    ? from->offsets[i]
                                    : browse->logs.ranges[i].to;
    }
    while (!err) {
        browse->rounds++;
        err = browse_round(browse, why);
    }
    mem_free(positions->offsets);
    return err;
}

enum err browse_run(struct client *client, const char *place,
                    const struct browse_request *request, struct why *why)
{
    struct browse browse = {.client = client,
                            .request = request,
                            .filter.where = &request->where,
                            .schemas = {.place = place,
                                        .topic = request->topic,
                                        .fetches = &browse.rounds}};
    int64_t deadline_ms = client_now_ms() + BROWSE_SEARCH_MS;
    struct browse_cursor from = {0};
    enum err err = browse_find_ranges(&browse, deadline_ms, why);

    err = err ? err : browse_find_from(&browse, &from, why);
    if (!err) {
        browse_print_unavailable(&browse);
    }
    if (!err && (!request->follows || from.offsets == NULL)) {
        err = browse_page(&browse, &from, deadline_ms, why);
    }
    if (!err && request->follows) {
        err = browse_tail(&browse, &from, why);
    }
    schema_lookup_fini(&browse.schemas);
    where_miss_fini(&browse.filter);
    arena_reset(&browse.logs.arena);
    return err == ERR_TOPIC_AUTHORIZATION_FAILED
               ? client_topic_error(err, request->topic, STR_NULL, why)
               : err;
}
