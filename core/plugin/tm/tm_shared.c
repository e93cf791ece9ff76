/* tm_shared.c - what the states of a plugin have in common. */
#include "plugin/tm/tm_shared.h"

#include "base/mem.h"
#include "base/must.h"

struct tm_shared *tm_shared_new(void)
{
    struct tm_shared *shared = MEM_NEW(struct tm_shared);

    shared->refs = 1;
    must(pthread_mutex_init(&shared->lock, NULL) == 0);
    list_init(&shared->oldest);
    list_init(&shared->series);
    return shared;
}

struct tm_shared *tm_shared_ref(struct tm_shared *shared)
{
    must(pthread_mutex_lock(&shared->lock) == 0);
    shared->refs++;
    must(pthread_mutex_unlock(&shared->lock) == 0);
    return shared;
}

/* Out of the list, which has its node first in each of them. */
static void tm_shared_free_all(struct list *list)
{
    struct list *node;

    while ((node = list_pop(list)) != NULL) {
        mem_free(node);
    }
}

void tm_shared_unref(struct tm_shared *shared)
{
    uint32_t refs;

    if (shared == NULL) {
        return;
    }
    must(pthread_mutex_lock(&shared->lock) == 0);
    refs = --shared->refs;
    must(pthread_mutex_unlock(&shared->lock) == 0);
    if (refs > 0) {
        return;
    }
    must(pthread_mutex_destroy(&shared->lock) == 0);
    map_fini(&shared->entries);
    map_fini(&shared->series_by_text);
    map_fini(&shared->names);
    tm_shared_free_all(&shared->oldest);
    tm_shared_free_all(&shared->series);
    mem_free(shared);
}

/* --- tm.kv --- */

static size_t tm_entry_bytes(struct str key, struct str text)
{
    return TM_KV_ENTRY_BYTES + key.len + text.len;
}

static void tm_shared_forget(struct tm_shared *shared, struct tm_entry *entry)
{
    shared->bytes -= tm_entry_bytes(entry->key, entry->text);
    map_remove(&shared->entries, entry->key);
    list_remove(&entry->node);
    mem_free(entry);
}

void tm_shared_remove(struct tm_shared *shared, struct str key)
{
    struct tm_entry *entry = map_find(&shared->entries, key);

    if (entry != NULL) {
        tm_shared_forget(shared, entry);
    }
}

struct tm_entry *tm_shared_find(struct tm_shared *shared, struct str key,
                                int64_t now_ms)
{
    struct tm_entry *entry = map_find(&shared->entries, key);

    if (entry != NULL && entry->until_ms <= now_ms) {
        tm_shared_forget(shared, entry);
        return NULL;
    }
    return entry;
}

bool tm_shared_put(struct tm_shared *shared, struct str key, struct str text,
                   int64_t number, int64_t until_ms)
{
    size_t bytes = tm_entry_bytes(key, text);
    struct tm_entry *entry;
    char *at;

    if (bytes > TM_KV_BYTES_MAX) {
        return false;
    }
    tm_shared_remove(shared, key);
    while (shared->bytes + bytes > TM_KV_BYTES_MAX) {
        tm_shared_forget(
            shared, container_of(shared->oldest.next, struct tm_entry, node));
    }
    entry = mem_alloc(sizeof(*entry) + key.len + text.len);
    at = (char *)(entry + 1);
    *entry = (struct tm_entry){.until_ms = until_ms, .number = number};
    memcpy(at, key.ptr, key.len);
    entry->key = str_sub(at, key.len);
    if (!str_is_null(text)) {
        memcpy(at + key.len, text.ptr, text.len);
        entry->text = str_sub(at + key.len, text.len);
    }
    list_push(&shared->oldest, &entry->node);
    must(map_put(&shared->entries, entry->key, entry) == NULL);
    shared->bytes += bytes;
    return true;
}

/* --- tm.metric --- */

struct tm_series *tm_shared_series(struct tm_shared *shared,
                                   enum tm_series_kind kind, struct str name,
                                   struct str labels)
{
    char *text = mem_printf("%.*s%.*s", STR_ARG(name), STR_ARG(labels));
    struct str key = str_sub(text, name.len + labels.len);
    struct tm_series *series = map_find(&shared->series_by_text, key);
    uintptr_t count = (uintptr_t)map_find(&shared->names, name);
    bool is_other = str_eq(labels, TM_LABELS_OTHER);

    if (series == NULL && !is_other && count >= TM_SERIES_LABELS_MAX - 1) {
        mem_free(text);
        return tm_shared_series(shared, kind, name, TM_LABELS_OTHER);
    }
    if (series == NULL && count < TM_SERIES_LABELS_MAX &&
        (count > 0 || map_count(&shared->names) < TM_SERIES_NAMES_MAX)) {
        series = mem_zalloc(sizeof(*series) + key.len);
        series->kind = kind;
        memcpy(series + 1, text, key.len);
        series->name = str_sub(series + 1, name.len);
        series->labels = str_sub(series->name.ptr + name.len, labels.len);
        list_push(&shared->series, &series->node);
        map_put(&shared->series_by_text, key, series);
        /* The count takes the place of a pointer: it is not 0. */
        map_put(&shared->names, name, (void *)(count + 1));
    }
    mem_free(text);
    return series != NULL && series->kind == kind ? series : NULL;
}
