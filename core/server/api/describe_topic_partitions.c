/* describe_topic_partitions.c - the DescribeTopicPartitions request (api key
 * 75): what Metadata tells of topics, in pages.
 *
 * A page has the topics in the order of their names, from the cursor on, until
 * it has as many partitions as the client or PAGE_PARTITIONS_MAX allow; its
 * cursor then names the next partition. Of a million names only those of one
 * page are sorted: candidates are gathered, and cut to the lowest of them
 * whenever there are twice as many as a page can take.
 *
 * Source: KIP-966. */
#include "server/api/configs.h"
#include "server/api/directory.h"
#include "server/api/dispatch.h"
#include "server/api/lookup.h"
#include "wire/describe_topic_partitions.h"

#include <stdlib.h>

enum {
    PAGE_PARTITIONS_MAX = CONFIGS_PAGE_PARTITIONS_MAX,
    PAGE_TOPICS_MAX = PAGE_PARTITIONS_MAX,
    PAGE_CANDIDATES_MAX = 2 * (PAGE_TOPICS_MAX + 1),
};

struct page {
    struct api_request *r;
    struct directory directory;
    struct describe_topic_partitions_response *response;
    struct str from; /* lower names are on an earlier page */
    struct str *names;
    size_t count;
    size_t room;
    int32_t partitions_left;
    bool is_list; /* of all topics, and already filtered */
};

static int page_compare(const void *a, const void *b)
{
    return str_cmp(*(const struct str *)a, *(const struct str *)b);
}

/* Sorts the candidates and drops doubles, and all that lie behind the page and
 * the first name of the next one. */
static void page_sort(struct page *page)
{
    size_t kept = 0;

    if (page->count == 0) {
        return;
    }
    qsort(page->names, page->count, sizeof(*page->names), page_compare);
    for (size_t i = 1; i < page->count; i++) {
        if (!str_eq(page->names[i], page->names[kept])) {
            page->names[++kept] = page->names[i];
        }
    }
    page->count = MIN(kept + 1, (size_t)PAGE_TOPICS_MAX + 1);
}

static void page_add(struct page *page, struct str name)
{
    if (str_cmp(name, page->from) < 0) {
        return;
    }
    if (page->count == page->room) {
        page_sort(page);
    }
    page->names[page->count++] = name;
}

static void page_add_topic(struct topic *topic, void *arg)
{
    struct page *page = arg;

    if (authorize_lists(page->r, ACL_TOPIC, topic->name)) {
        page_add(page, topic->name);
    }
}

static void page_gather(struct page *page,
                        const struct describe_topic_partitions_request *body)
{
    const struct image *image =
        controller_image(page->r->api->options.controller);
    size_t all = body->topics_count > 0 ? (size_t)body->topics_count
                                        : (size_t)image->topics_count;

    page->room = MIN(all, (size_t)PAGE_CANDIDATES_MAX);
    page->names = arena_array(page->r->arena, page->room, sizeof(struct str));
    page->is_list = body->topics_count == 0;
    if (page->is_list) {
        image_each_topic(image, page_add_topic, page);
    }
    for (int32_t i = 0; i < body->topics_count; i++) {
        page_add(page, body->topics[i].name);
    }
    page_sort(page);
}

static void page_set_next(struct page *page, struct str topic,
                          int32_t partition)
{
    struct describe_topic_partitions_response_cursor *next = ARENA_NEW(
        page->r->arena, struct describe_topic_partitions_response_cursor);

    next->topic_name = topic;
    next->partition_index = partition;
    page->response->next_cursor = next;
}

static void page_describe_partition(
    const struct directory *directory, const struct topic_partition *in,
    int32_t index, struct describe_topic_partitions_response_partition *out)
{
    describe_topic_partitions_response_partition_init(out);
    out->partition_index = index;
    out->leader_id = directory_leader(directory, in);
    out->error_code =
        err_wire(out->leader_id < 0 ? ERR_LEADER_NOT_AVAILABLE : ERR_NONE);
    out->leader_epoch = in->leader_epoch;
    out->replica_nodes = (int32_t *)(uintptr_t)in->replicas;
    out->replica_nodes_count = in->replicas_count;
    out->isr_nodes = (int32_t *)(uintptr_t)in->isr;
    out->isr_nodes_count = in->isr_count;
    out->eligible_leader_replicas = (int32_t *)(uintptr_t)in->elr;
    out->eligible_leader_replicas_count = in->elr_count;
    out->last_known_elr_count = 0; /* and not null */
    out->offline_replicas_count =
        directory_offline(directory, in, &out->offline_replicas);
}

/* The partitions of a topic from first on, as many as the page has room for. */
static void
page_describe_topic(struct page *page, const struct topic *topic, int32_t first,
                    struct describe_topic_partitions_response_topic *out)
{
    const struct topic *source = lookup_resolve(page->r, topic);
    int32_t rest = MAX(source->partitions_count - first, 0);
    int32_t count = MIN(rest, page->partitions_left);

    out->topic_id = topic->id;
    out->partitions_count = count;
    out->partitions =
        arena_array(page->r->arena, (size_t)count, sizeof(*out->partitions));
    for (int32_t i = 0; i < count; i++) {
        page_describe_partition(&page->directory,
                                &source->partitions[first + i], first + i,
                                &out->partitions[i]);
    }
    page->partitions_left -= count;
    if (count < rest) {
        page_set_next(page, topic->name, first + count);
    }
}

static enum err page_unknown(struct str name)
{
    return topic_name_check(name, NULL) == ERR_NONE
               ? ERR_UNKNOWN_TOPIC_OR_PARTITION
               : ERR_INVALID_TOPIC_EXCEPTION;
}

/* first: the partition at which the cursor's topic goes on. */
static void page_describe(struct page *page, int32_t first)
{
    struct describe_topic_partitions_response *response = page->response;

    for (size_t i = 0; i < page->count && response->next_cursor == NULL; i++) {
        struct lookup_topic named = {.name = page->names[i]};
        const struct topic *topic = lookup_topic(page->r, &named);
        struct describe_topic_partitions_response_topic *out =
            &response->topics[response->topics_count];

        if (page->partitions_left == 0 || i == PAGE_TOPICS_MAX) {
            page_set_next(page, named.name, 0);
            return;
        }
        response->topics_count++;
        describe_topic_partitions_response_topic_init(out);
        out->name = named.name;
        if (!page->is_list) {
            out->error_code =
                err_wire(authorize(page->r, ACL_TOPIC, named.name, NULL));
        }
        if (out->error_code != 0) {
            continue;
        }
        out->topic_authorized_operations =
            authorize_operations(page->r, ACL_TOPIC, named.name);
        if (topic == NULL) {
            out->error_code = err_wire(page_unknown(named.name));
        } else {
            page_describe_topic(
                page, topic, str_eq(named.name, page->from) ? first : 0, out);
        }
    }
}

/* A cursor that no answer to this request can have given. */
static bool
page_cursor_is_wrong(const struct page *page,
                     const struct describe_topic_partitions_request *body)
{
    return body->cursor != NULL &&
           (body->cursor->partition_index < 0 ||
            (body->topics_count > 0 &&
             (page->count == 0 || !str_eq(page->names[0], page->from))));
}

static void page_refuse(struct page *page,
                        const struct describe_topic_partitions_request *body)
{
    int32_t count = MIN(body->topics_count, (int32_t)PAGE_TOPICS_MAX);

    page->response->topics_count = count;
    for (int32_t i = 0; i < count; i++) {
        struct describe_topic_partitions_response_topic *out =
            &page->response->topics[i];

        describe_topic_partitions_response_topic_init(out);
        out->name = body->topics[i].name;
        out->error_code = err_wire(ERR_INVALID_REQUEST);
    }
}

void handle_describe_topic_partitions(struct api_request *r)
{
    struct describe_topic_partitions_request body;
    struct describe_topic_partitions_response response;
    struct page page = {.r = r, .response = &response, .from = STR_LIT("")};

    if (!API_DECODE(r, describe_topic_partitions, &body)) {
        return;
    }
    page.partitions_left = MIN(MAX(body.response_partition_limit, 1),
                               (int32_t)PAGE_PARTITIONS_MAX);
    if (body.cursor != NULL) {
        page.from = body.cursor->topic_name;
    }
    page_gather(&page, &body);
    directory_load(&page.directory, r);
    describe_topic_partitions_response_init(&response);
    response.topics =
        arena_array(r->arena, MIN(page.room, (size_t)PAGE_TOPICS_MAX),
                    sizeof(*response.topics));
    if (page_cursor_is_wrong(&page, &body)) {
        page_refuse(&page, &body);
    } else {
        page_describe(&page,
                      body.cursor == NULL ? 0 : body.cursor->partition_index);
    }
    API_ANSWER(r, describe_topic_partitions, &response, 1024);
}
