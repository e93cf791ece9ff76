/* plugin_sources_core.c - sources are shared, lists are copied. */
#include "metadata/model/plugin_sources_core.h"

#include "base/mem.h"
#include "base/fingerprint.h"
#include "base/must.h"

static uint64_t plugin_source_fingerprint(const struct plugin_source *source)
{
    uint64_t h = 0;

    fingerprint_text(&h, source->name);
    fingerprint_int(&h, source->generation);
    fingerprint_text(&h, source->kind);
    fingerprint_text(&h, source->version);
    fingerprint_text(&h, source->sha256);
    fingerprint_int(&h, source->put_at_ms);
    for (int32_t i = 0; i < source->files_count; i++) {
        fingerprint_text(&h, source->files[i].name);
        fingerprint_text(&h, source->files[i].text);
    }
    return h;
}

struct plugin_source *plugin_source_new(const struct plugin_source *from)
{
    struct plugin_source *source = MEM_NEW(struct plugin_source);
    struct arena *arena = &source->arena;
    struct plugin_source_file *files =
        arena_array(arena, (size_t)from->files_count, sizeof(*files));

    atomic_init(&source->refs, 1);
    source->generation = from->generation;
    source->name = arena_str(arena, from->name);
    source->kind = arena_str(arena, from->kind);
    source->version = arena_str(arena, from->version);
    source->sha256 = arena_str(arena, from->sha256);
    source->put_at_ms = from->put_at_ms;
    for (int32_t i = 0; i < from->files_count; i++) {
        files[i].name = arena_str(arena, from->files[i].name);
        files[i].text = arena_str(arena, from->files[i].text);
    }
    source->files = files;
    source->files_count = from->files_count;
    source->fingerprint = plugin_source_fingerprint(source);
    return source;
}

struct plugin_source *plugin_source_ref(struct plugin_source *source)
{
    uint32_t before =
        atomic_fetch_add_explicit(&source->refs, 1, memory_order_relaxed);

    must(before > 0);
    return source;
}

void plugin_source_unref(struct plugin_source *source)
{
    if (source != NULL && atomic_fetch_sub_explicit(
                              &source->refs, 1, memory_order_acq_rel) == 1) {
        arena_reset(&source->arena);
        mem_free(source);
    }
}

static int plugin_source_cmp(const struct plugin_source *a,
                             const struct plugin_source *b)
{
    int order = str_cmp(a->name, b->name);

    return order != 0 ? order : a->generation - b->generation;
}

static struct plugin_sources *plugin_sources_room(int32_t count)
{
    struct plugin_sources *list = mem_zalloc(
        sizeof(*list) + (size_t)count * sizeof(struct plugin_source *));

    atomic_init(&list->refs, 1);
    return list;
}

struct plugin_sources *plugin_sources_with(const struct plugin_sources *list,
                                           struct plugin_source *source)
{
    int32_t count = list == NULL ? 0 : list->count;
    struct plugin_sources *copy = plugin_sources_room(count + 1);
    int32_t at = 0;

    while (at < count && plugin_source_cmp(list->items[at], source) < 0) {
        copy->items[copy->count++] = plugin_source_ref(list->items[at++]);
    }
    copy->items[copy->count++] = source;
    while (at < count) {
        copy->items[copy->count++] = plugin_source_ref(list->items[at++]);
    }
    return copy;
}

struct plugin_sources *plugin_sources_without(const struct plugin_sources *list,
                                              const struct plugin_source *gone)
{
    struct plugin_sources *copy = plugin_sources_room(list->count);

    for (int32_t i = 0; i < list->count; i++) {
        if (list->items[i] != gone) {
            copy->items[copy->count++] = plugin_source_ref(list->items[i]);
        }
    }
    return copy;
}

struct plugin_sources *plugin_sources_ref(struct plugin_sources *list)
{
    uint32_t before =
        atomic_fetch_add_explicit(&list->refs, 1, memory_order_relaxed);

    must(before > 0);
    return list;
}

void plugin_sources_unref(struct plugin_sources *list)
{
    if (list == NULL ||
        atomic_fetch_sub_explicit(&list->refs, 1, memory_order_acq_rel) != 1) {
        return;
    }
    for (int32_t i = 0; i < list->count; i++) {
        plugin_source_unref(list->items[i]);
    }
    mem_free(list);
}

struct plugin_source *plugin_sources_find(const struct plugin_sources *list,
                                          struct str name, int32_t generation)
{
    struct plugin_source *found = NULL;

    for (int32_t i = 0; list != NULL && i < list->count; i++) {
        struct plugin_source *source = list->items[i];

        if (str_eq(source->name, name) &&
            (generation == 0 || source->generation == generation)) {
            found = source; /* the newest comes last */
        }
    }
    return found;
}

int32_t plugin_sources_match(const struct plugin_sources *all, struct str name,
                             const struct plugin_source_file *files,
                             int32_t count)
{
    int32_t generation = 0;

    for (int32_t i = 0; all != NULL && i < all->count; i++) {
        const struct plugin_source *source = all->items[i];
        bool is_same =
            str_eq(source->name, name) && source->files_count == count;

        for (int32_t j = 0; is_same && j < count; j++) {
            is_same = str_eq(source->files[j].name, files[j].name) &&
                      str_eq(source->files[j].text, files[j].text);
        }
        generation = is_same ? source->generation : generation;
    }
    return generation;
}
