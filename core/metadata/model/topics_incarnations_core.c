/* topics_incarnations_core.c - numbers the topics that share one NAME.dlq.
 *
 * NAME.dlq outlives NAME and remembers the producers of its dead letters, so
 * each new topic of that name needs a number that no predecessor had. The
 * number changes only when NAME is created, and is kept until both topics are
 * deleted. */
#include "base/fingerprint.h"
#include "metadata/model/topics_private.h"

#include "base/mem.h"

static uint64_t topics_incarnation_fingerprint(struct str name, int64_t number)
{
    uint64_t h = 0;

    fingerprint_text(&h, name);
    fingerprint_int(&h, number);
    return h;
}

int64_t topics_find_incarnation(const struct topics *topics, struct str name)
{
    const int64_t *number = map_find(&topics->incarnations, name);

    return number == NULL ? 0 : *number;
}

void topics_put_incarnation(struct topics *topics, struct str name,
                            int64_t number)
{
    int64_t *stored = map_remove(&topics->incarnations, name);

    if (stored != NULL) {
        topics->digest -= topics_incarnation_fingerprint(name, *stored);
        mem_free(stored);
    }
    if (number != 0) {
        stored = MEM_NEW(int64_t);
        *stored = number;
        map_put(&topics->incarnations, name, stored);
        topics->digest += topics_incarnation_fingerprint(name, number);
    }
}

static bool topics_have_dlq(const struct topics *topics, struct str name)
{
    char room[TOPIC_NAME_BYTES_MAX];
    struct str dlq = topic_name_of_dead_letters(name, room);

    return !str_is_null(dlq) && topics_find(topics, dlq) != NULL;
}

void topics_raise_incarnation(struct topics *topics, struct str name,
                              struct rows *rows)
{
    int64_t number = topics_find_incarnation(topics, name) + 1;

    if (topics_have_dlq(topics, name)) {
        topics_put_incarnation(topics, name, number);
        rows_add(rows, ROW_INCARNATION_PUT);
        rows_text(rows, name);
        rows_i64(rows, number);
    }
}

void topics_forget_incarnation(struct topics *topics, struct str name,
                               struct rows *rows)
{
    if (!str_is_null(name) && topics_find_incarnation(topics, name) != 0 &&
        topics_find(topics, name) == NULL && !topics_have_dlq(topics, name)) {
        topics_put_incarnation(topics, name, 0);
        rows_add(rows, ROW_INCARNATION_DELETE);
        rows_text(rows, name);
    }
}

void topics_free_incarnations(struct topics *topics)
{
    size_t at = 0;
    struct str name;
    void *number;

    while (map_next(&topics->incarnations, &at, &name, &number)) {
        mem_free(number);
    }
    map_fini(&topics->incarnations);
}
