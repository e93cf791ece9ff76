/* page.c - see page.h. merge_core.h decides which chunks are fetched. */
#include "tools/job/page.h"

#include "base/mem.h"
#include "base/memtext.h"
#include "tools/cli/record_json.h"

enum {
    PAGE_WAIT_MS = 100,
    /* A fetch asks for so much for each offset of a chunk, within bounds. */
    PAGE_OFFSET_BYTES = 256,
    PAGE_PARTITION_BYTES_MIN = 16 << 10,
    PAGE_PARTITION_BYTES_MAX = 1 << 20,
};

struct page_search {
    struct page *page;
    struct merge merge;
    struct receiver_partition *parts; /* room for all */
    struct memtext line;
    bool is_unreadable; /* the last poll got KAFKA_STORAGE_ERROR */
};

/* receiver_cb */
static bool page_take(void *arg, const struct receiver_record *in)
{
    struct page_search *search = arg;
    struct page *page = search->page;
    struct merge_row *row;
    struct record decoded;
    const struct where_record tested = {
        in->record, &decoded, &page->schemas->key_marks, &page->schemas->marks};
    struct str line;

    if (!merge_see(&search->merge, in->partition, in->offset,
                   in->timestamp_ms)) {
        return true;
    }
    page->searched_count++;
    decoded = schema_lookup_decode(page->schemas, in->record);
    if (!where_miss_test(page->filter, &tested)) {
        return true;
    }
    must(fseeko(search->line.out, 0, SEEK_SET) == 0);
    record_json_write(search->line.out, page->topic->name, in, &decoded,
                      page->field_bytes_max);
    line = memtext_get(&search->line);
    row = mem_alloc(sizeof(*row) + line.len);
    row->offset = in->offset;
    row->timestamp_ms = in->timestamp_ms;
    row->bytes = line.len;
    memcpy(row->text, line.ptr, line.len);
    merge_add(&search->merge, in->partition, row);
    return true;
}

/* A receiver for the chunks that are planned. */
static struct receiver page_receiver(struct page_search *search)
{
    const struct metadata_response_topic *topic = search->page->topic;
    struct receiver receiver = {.client = search->page->client,
                                .topic = topic->name,
                                .partitions = search->parts,
                                .take = page_take,
                                .arg = search};
    int64_t span = PAGE_PARTITION_BYTES_MIN / PAGE_OFFSET_BYTES;

    for (int32_t i = 0; i < topic->partitions_count; i++) {
        struct merge_range chunk = search->merge.parts[i].chunk;

        if (chunk.from < chunk.to) {
            span = MAX(span, chunk.to - chunk.from);
            search->parts[receiver.partition_count++] =
                (struct receiver_partition){.index = i,
                                            .leader =
                                                topic->partitions[i].leader_id,
                                            .position = chunk.from,
                                            .end = chunk.to};
        }
    }
    receiver.partition_bytes =
        (int32_t)MIN(span,
                     (int64_t)PAGE_PARTITION_BYTES_MAX / PAGE_OFFSET_BYTES) *
        PAGE_OFFSET_BYTES;
    return receiver;
}

static enum err page_read_chunks(struct page_search *search, struct why *why)
{
    struct receiver receiver = page_receiver(search);
    struct page *page = search->page;
    enum err err;

    do {
        err = receiver_poll(&receiver, PAGE_WAIT_MS, why);
    } while (!err && !receiver_is_done(&receiver) &&
             client_now_ms() < page->deadline_ms);
    for (int32_t i = 0; i < receiver.partition_count; i++) {
        const struct receiver_partition *part = &receiver.partitions[i];

        merge_end_chunk(&search->merge, part->index,
                        part->position >= part->end);
    }
    page->fetched_bytes += receiver.fetched_bytes;
    search->is_unreadable = receiver.refused == ERR_KAFKA_STORAGE_ERROR;
    return err ? err : schema_lookup_check(page->schemas, why);
}

static void page_take_rows(struct page_search *search)
{
    struct page *page = search->page;
    struct merge_row *row;

    while ((row = merge_take(&search->merge, page->is_partial)) != NULL) {
        if (page->is_backward) {
            list_push_first(&page->rows, &row->node);
        } else {
            list_push(&page->rows, &row->node);
        }
        page->rows_count++;
    }
}

enum err page_read(struct page *page, struct why *why)
{
    int32_t count = page->topic->partitions_count;
    struct page_search search = {
        .page = page,
        .parts = mem_alloc((size_t)count * sizeof(*search.parts))};
    enum err err = ERR_NONE;

    list_init(&page->rows);
    (void)memtext_open(&search.line);
    merge_init(&search.merge, page->ranges, count, page->is_backward,
               page->wanted);
    for (bool is_first = true;
         !err && !page->is_partial && merge_plan(&search.merge);
         is_first = false) {
        page->is_partial =
            !is_first && (page->fetched_bytes >= page->fetched_bytes_max ||
                          client_now_ms() >= page->deadline_ms);
        if (!page->is_partial) {
            err = page_read_chunks(&search, why);
        }
        page_take_rows(&search);
    }
    if (search.is_unreadable && page->rows_count == 0) {
        err = why_set(why, ERR_KAFKA_STORAGE_ERROR,
                      "the broker could not read the records from its disk, or "
                      "from the store of tiered storage: see `tidemark cluster "
                      "status`");
    }
    for (int32_t i = 0; i < count; i++) {
        page->ranges[i] = merge_rest(&search.merge, i);
    }
    merge_fini(&search.merge);
    memtext_free(&search.line);
    mem_free(search.parts);
    return err;
}

void page_print(struct page *page)
{
    list_each(node, &page->rows)
    {
        const struct merge_row *row =
            container_of(node, struct merge_row, node);

        fwrite(row->text, 1, row->bytes, stdout);
    }
    page_drop(page);
}

void page_drop(struct page *page)
{
    list_each_safe(node, &page->rows)
    {
        mem_free(container_of(node, struct merge_row, node));
    }
    list_init(&page->rows);
}
