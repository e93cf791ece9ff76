/* mesh_book.c - the addresses of nodes. */
#include "cluster/rpc/mesh_private.h"

#include "base/mem.h"

struct mesh_entry *mesh_book_find(struct mesh *mesh, int32_t node)
{
    list_each(at, &mesh->book)
    {
        struct mesh_entry *entry = container_of(at, struct mesh_entry, node);

        if (entry->id == node) {
            return entry;
        }
    }
    return NULL;
}

/* The caller holds the lock. */
static void book_write(struct mesh *mesh, int32_t node, enum mesh_source source,
                       const char *address)
{
    struct mesh_entry *entry = mesh_book_find(mesh, node);

    if (entry == NULL) {
        entry = MEM_NEW(struct mesh_entry);
        entry->id = node;
        list_push(&mesh->book, &entry->node);
    }
    mem_free(entry->addresses[source]);
    entry->addresses[source] = str_dup(str_of(address));
}

void mesh_book_put(struct mesh *mesh, int32_t node, enum mesh_source source,
                   const char *address)
{
    pthread_mutex_lock(&mesh->lock);
    book_write(mesh, node, source, address);
    pthread_mutex_unlock(&mesh->lock);
}

void mesh_book_configure(struct mesh *mesh, const struct mesh_config *config)
{
    pthread_mutex_lock(&mesh->lock);
    list_each(at, &mesh->book)
    {
        book_write(mesh, container_of(at, struct mesh_entry, node)->id,
                   FROM_CONFIG, NULL);
    }
    for (size_t i = 0; i < config->peer_count; i++) {
        book_write(mesh, config->peers[i].id, FROM_CONFIG,
                   config->peers[i].address);
    }
    pthread_mutex_unlock(&mesh->lock);
}

bool mesh_book_is_peer(struct mesh *mesh, int32_t node)
{
    const struct mesh_entry *entry = mesh_book_find(mesh, node);

    return entry != NULL && (entry->addresses[FROM_CONFIG] != NULL ||
                             entry->addresses[FROM_MEMBERSHIP] != NULL);
}

bool mesh_address(struct mesh *mesh, int32_t node,
                  char address[MESH_ADDRESS_BYTES])
{
    const struct mesh_entry *entry;
    bool is_known = false;

    pthread_mutex_lock(&mesh->lock);
    entry = mesh_book_find(mesh, node);
    for (int i = 0; entry != NULL && !is_known && i < MESH_SOURCES; i++) {
        is_known =
            entry->addresses[i] != NULL &&
            str_copy(str_of(entry->addresses[i]), address, MESH_ADDRESS_BYTES);
    }
    pthread_mutex_unlock(&mesh->lock);
    return is_known;
}

void mesh_book_free(struct mesh *mesh)
{
    list_each_safe(at, &mesh->book)
    {
        struct mesh_entry *entry = container_of(at, struct mesh_entry, node);

        for (int i = 0; i < MESH_SOURCES; i++) {
            mem_free(entry->addresses[i]);
        }
        mem_free(entry);
    }
}
