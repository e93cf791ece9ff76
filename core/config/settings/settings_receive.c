/* settings_receive.c - makes settings from the bytes that settings_sent.c
 * writes. They come from the network, so each count and depth is bounded. */
#include "config/settings/settings_sent.h"

#include "base/mem.h"
#include "metadata/model/registry_core.h"
#include "plugin/lua/evaluate.h"

enum {
    SENT_FILES_MAX = EVALUATE_FILES_MAX + 1 + REGISTRY_VERSIONS_MAX,
    SENT_DEPTH_MAX = EVALUATE_DEPTH_MAX + 2,
};

/* Never null; a NUL follows it. */
static struct str receive_text(struct settings_received *received,
                               struct reader *r)
{
    struct str text = reader_bytes(r, true);

    return arena_str(&received->arena, text.len == 0 ? STR_LIT("") : text);
}

static const char *receive_file(struct settings_received *received,
                                struct reader *r)
{
    int32_t number = reader_varint(r);

    if (number == received->files_count && number < SENT_FILES_MAX) {
        const char *name = receive_text(received, r).ptr;

        received->files[received->files_count++] = name;
        (void)map_put(&received->full_paths, str_of(name),
                      (void *)(uintptr_t)receive_text(received, r).ptr);
    }
    if (number >= received->files_count) {
        reader_fail(r);
        return NULL;
    }
    return number < 0 ? NULL : received->files[number];
}

static void receive_value(struct settings_received *received, struct reader *r,
                          int depth, struct value *out);

static void receive_table(struct settings_received *received, struct reader *r,
                          int depth, struct value *out)
{
    size_t count = reader_uvarint(r);

    received->values_count += count;
    if (depth > SENT_DEPTH_MAX || count > reader_left(r) ||
        received->values_count > 2 * (size_t)EVALUATE_VALUES_MAX ||
        (count == 0 && out->kind == VALUE_LIST)) {
        reader_fail(r);
        return;
    }
    out->table.count = count;
    out->table.keys = arena_array(&received->arena, count, sizeof(struct str));
    out->table.items =
        arena_array(&received->arena, count, sizeof(struct value));
    for (size_t i = 0; i < count && !r->failed; i++) {
        out->table.keys[i] = receive_text(received, r);
        receive_value(received, r, depth + 1, &out->table.items[i]);
    }
}

static void receive_value(struct settings_received *received, struct reader *r,
                          int depth, struct value *out)
{
    out->kind = (enum value_kind)reader_u8(r);
    out->place.file = receive_file(received, r);
    out->place.line = reader_varint(r);
    if (out->place.line < 0 || out->place.line > EVALUATE_CODE_BYTES_MAX) {
        reader_fail(r);
    }
    if (out->place.file == NULL) {
        out->place.file = received->files[0];
    }
    switch (out->kind) {
    case VALUE_BOOL:
        out->flag = reader_bool(r);
        break;
    case VALUE_INT:
        out->integer = reader_varlong(r);
        break;
    case VALUE_NUMBER:
        out->number = reader_f64(r);
        break;
    case VALUE_TEXT:
    case VALUE_SECRET:
    case VALUE_INLINE:
    case VALUE_OTHER:
        out->text = receive_text(received, r);
        break;
    case VALUE_LIST:
    case VALUE_MAP:
        receive_table(received, r, depth, out);
        break;
    default:
        reader_fail(r);
    }
}

static void receive_plugin(struct settings_received *received, struct reader *r)
{
    struct plugin_files *files =
        ARENA_NEW(&received->arena, struct plugin_files);
    struct str key = receive_text(received, r);

    files->count = reader_varint(r);
    if (files->count < 1 || files->count > PLUGIN_FILES_MAX) {
        reader_fail(r);
        return;
    }
    files->items = arena_array(&received->arena, (size_t)files->count,
                               sizeof(files->items[0]));
    for (int32_t i = 0; i < files->count; i++) {
        files->items[i].name = receive_text(received, r);
        files->items[i].text = receive_text(received, r);
    }
    (void)map_put(&received->plugins, key, files);
}

/* Gives their number. */
static int32_t receive_names(struct settings_received *received,
                             struct reader *r, const struct str **out)
{
    int32_t count = reader_varint(r);
    struct str *names;

    if (count < 0 || (size_t)count > reader_left(r)) {
        reader_fail(r);
        return 0;
    }
    *out = names = arena_array(&received->arena, (size_t)count, sizeof(*names));
    for (int32_t i = 0; i < count; i++) {
        names[i] = receive_text(received, r);
    }
    return count;
}

static void receive_description(struct settings_received *received,
                                struct reader *r)
{
    struct settings_plugin *plugin =
        ARENA_NEW(&received->arena, struct settings_plugin);

    (void)map_put(&received->descriptions, receive_text(received, r), plugin);
    plugin->spec.version = receive_text(received, r);
    plugin->spec.is_by_key = reader_bool(r);
    plugin->spec.flags = reader_varint(r);
    plugin->secrets_count = receive_names(received, r, &plugin->secrets);
    plugin->tables_count = receive_names(received, r, &plugin->tables);
}

static void receive_entries(struct settings_received *received,
                            struct reader *r)
{
    for (uint8_t kind; (kind = reader_u8(r)) != SETTINGS_SENT_END;) {
        if (kind == SETTINGS_SENT_SOURCE) {
            receive_plugin(received, r);
        } else if (kind == SETTINGS_SENT_DESCRIPTION) {
            receive_description(received, r);
        } else {
            reader_fail(r);
        }
    }
}

/* "~" must mean something, though no such path is opened. */
static const char *receive_env(const char *name)
{
    return strcmp(name, "HOME") == 0 ? "/nonexistent" : NULL;
}

enum err settings_receive(struct str bytes,
                          const struct settings_secret *allowed,
                          struct settings_received *received,
                          struct settings **out, char **report)
{
    struct settings_input input = {.env = receive_env, .received = received};
    struct str warnings;
    struct reader r;
    enum err err;

    *received = (struct settings_received){.allowed = allowed};
    received->files = (const char **)arena_array(
        &received->arena, SENT_FILES_MAX, sizeof(char *));
    reader_init(&r, bytes.ptr, bytes.len);
    if (reader_u8(&r) != SETTINGS_SENT_VERSION) {
        reader_fail(&r);
    }
    input.config_path = receive_file(received, &r);
    input.machine_bytes = reader_uvarlong(&r);
    receive_value(received, &r, 0, &received->root);
    receive_entries(received, &r);
    warnings = receive_text(received, &r);
    if (reader_finish(&r) != ERR_NONE || input.config_path == NULL ||
        input.machine_bytes > INT64_MAX / 100 ||
        received->root.kind != VALUE_MAP) {
        *report = mem_dupz("the broker cannot read the evaluated config: use "
                           "the broker's version of tidemark\n");
        return ERR_INVALID;
    }
    err = settings_load(&input, out, report);
    if (!err) {
        (*out)->warnings = warnings.ptr;
        (*out)->is_received = true;
    }
    return err;
}

void settings_received_fini(struct settings_received *received)
{
    map_fini(&received->full_paths);
    map_fini(&received->plugins);
    map_fini(&received->descriptions);
    arena_reset(&received->arena);
}
