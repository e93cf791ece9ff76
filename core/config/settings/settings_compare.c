/* settings_compare.c - what a config says that a running broker does not do.
 *
 * The table of settings knows the field of each. Fields are compared as they
 * are stored, so "1GiB" and 1073741824 are the same. */
#include "config/settings/settings_private.h"

struct settings_comparison {
    void (*each)(void *arg, const char *path);
    void *arg;
    struct arena arena;
};

static bool compare_texts(const char *a, const char *b)
{
    return a == b || (a != NULL && b != NULL && strcmp(a, b) == 0);
}

static bool compare_scalar(const struct setting *setting,
                           const struct settings *a, const struct settings *b)
{
    const void *x = (const char *)a + setting->offset;
    const void *y = (const char *)b + setting->offset;

    if (setting->type == SETTING_TEXT || setting->type == SETTING_TEXTS ||
        setting->type == SETTING_SECRET) {
        return compare_texts(*(const char *const *)x, *(const char *const *)y);
    }
    return memcmp(x, y, setting->bytes) == 0;
}

static bool compare_tls(const struct tls_config *a, const struct tls_config *b)
{
    if (a == NULL || b == NULL) {
        return a == b;
    }
    return compare_texts(a->cert, b->cert) && compare_texts(a->key, b->key) &&
           compare_texts(a->client_ca, b->client_ca) &&
           a->principal == b->principal;
}

static bool compare_listeners(const struct settings *a,
                              const struct settings *b)
{
    bool is_same = a->listener_count == b->listener_count;

    for (size_t i = 0; is_same && i < a->listener_count; i++) {
        const struct settings_listener *x = &a->listeners[i];
        const struct settings_listener *y = &b->listeners[i];

        is_same =
            compare_texts(x->name, y->name) &&
            compare_texts(x->bind_host, y->bind_host) &&
            x->bind_port == y->bind_port && x->is_http == y->is_http &&
            x->console == y->console && x->is_registry == y->is_registry &&
            compare_texts(x->advertise_host, y->advertise_host) &&
            x->advertise_port == y->advertise_port &&
            x->advertises_https == y->advertises_https &&
            x->mechanisms == y->mechanisms && compare_tls(x->tls, y->tls) &&
            x->tls_name_count == y->tls_name_count;
        for (size_t j = 0; is_same && j < x->tls_name_count; j++) {
            is_same = str_eq(x->tls_names[j], y->tls_names[j]);
        }
    }
    return is_same;
}

/* A default config by the name that most write: storage.segment. */
static void compare_tell_config(struct settings_comparison *c, const char *name)
{
    for (size_t i = 0; i < settings_scalar_count; i++) {
        if (settings_scalars[i].type == SETTING_CONFIG &&
            strcmp(settings_scalars[i].config, name) == 0) {
            c->each(c->arg, settings_scalars[i].path);
            return;
        }
    }
    c->each(c->arg, arena_printf(&c->arena, "defaults.config.%s", name).ptr);
}

/* Two lists that are sorted by name. */
static void compare_configs(struct settings_comparison *c,
                            const struct settings_configs *a,
                            const struct settings_configs *b)
{
    size_t i = 0;
    size_t j = 0;

    while (i < a->count || j < b->count) {
        int order = i == a->count ? 1
                    : j == b->count
                        ? -1
                        : strcmp(a->items[i].name, b->items[j].name);

        if (order != 0 || strcmp(a->items[i].value, b->items[j].value) != 0) {
            compare_tell_config(c, order <= 0 ? a->items[i].name
                                              : b->items[j].name);
        }
        i += order <= 0;
        j += order >= 0;
    }
}

bool settings_is_of_file(const struct setting *setting)
{
    return setting->offset == offsetof(struct settings, strict) ||
           setting->offset == offsetof(struct settings, cluster.id);
}

/* A single node that gets peers takes all settings of the mesh as it runs. */
static bool compare_is_adopted(const struct setting *setting,
                               const struct settings *before,
                               const struct settings *after)
{
    size_t start = offsetof(struct settings, cluster.mesh);

    return before->cluster.mesh.peer_count == 0 &&
           after->cluster.mesh.peer_count > 0 && setting->offset >= start &&
           setting->offset < start + sizeof(struct mesh_config);
}

/* A node of a cluster takes other peers as it runs. It takes another secret
 * only if the running one stays accepted. */
static void compare_mesh(struct settings_comparison *c,
                         const struct mesh_config *before,
                         const struct mesh_config *after)
{
    if (before->peer_count == 0) {
        return;
    }
    if (after->peer_count == 0) {
        c->each(c->arg, "cluster.peers");
    } else if (!mesh_config_accepts(after, before->secret)) {
        c->each(c->arg, "cluster.secret");
    }
}

void settings_compare(const struct settings *before,
                      const struct settings *after,
                      void (*each)(void *arg, const char *path), void *arg)
{
    struct settings_comparison comparison = {.each = each, .arg = arg};

    for (size_t i = 0; i < settings_scalar_count; i++) {
        if ((settings_scalars[i].type < SETTING_CONFIG ||
             settings_scalars[i].type == SETTING_TEXTS ||
             (settings_scalars[i].type == SETTING_SECRET &&
              settings_scalars[i].bytes > 0)) &&
            !settings_is_of_file(&settings_scalars[i]) &&
            !settings_is_metadata(&settings_scalars[i]) &&
            !compare_is_adopted(&settings_scalars[i], before, after) &&
            !compare_scalar(&settings_scalars[i], before, after)) {
            each(arg, settings_scalars[i].path);
        }
    }
    if (!compare_listeners(before, after)) {
        each(arg, "listeners");
    }
    compare_mesh(&comparison, &before->cluster.mesh, &after->cluster.mesh);
    compare_configs(&comparison, &before->defaults.configs,
                    &after->defaults.configs);
    arena_reset(&comparison.arena);
}
