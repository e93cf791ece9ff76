/* settings_sent.c - see settings_sent.h. In Kafka's compact encodings:
 *
 *   version, path of the config, memory of the machine, the root value,
 *   for each plugin: true, key, count, the name and text of each file,
 *   false, the warnings
 *
 * A value is its kind, its file, its line and its content. A file is a number;
 * its name and its full path follow where it appears first. */
#include "settings/settings_sent.h"

#include "base/mem.h"
#include "script/evaluate.h"

enum {
    SENT_VERSION = 1,
    SENT_FILES_MAX = EVALUATE_FILES_MAX + 1,
    SENT_DEPTH_MAX = EVALUATE_DEPTH_MAX + 2,
};

/* --- the caller --- */

static void send_text(struct writer *w, struct str text)
{
    writer_bytes(w, true, false, text);
}

static void send_file(struct settings_sender *sender, const char *name)
{
    int32_t *number = map_find(&sender->files, str_of(name));

    if (name == NULL || number != NULL) {
        writer_varint(&sender->w, name == NULL ? -1 : *number);
        return;
    }
    number = ARENA_NEW(&sender->arena, int32_t);
    *number = (int32_t)map_count(&sender->files);
    (void)map_put(&sender->files, str_of(name), number);
    writer_varint(&sender->w, *number);
    send_text(&sender->w, str_of(name));
    send_text(&sender->w, disk_full_path(name, &sender->arena));
}

static void send_value(struct settings_sender *sender,
                       const struct value *value)
{
    struct writer *w = &sender->w;

    writer_u8(w, (uint8_t)value->kind);
    send_file(sender, value->place.file);
    writer_varint(w, value->place.line);
    if (value->kind == VALUE_BOOL) {
        writer_bool(w, value->flag);
    } else if (value->kind == VALUE_INT) {
        writer_varlong(w, value->integer);
    } else if (value->kind == VALUE_NUMBER) {
        writer_f64(w, value->number);
    } else if (value_is_table(value)) {
        writer_uvarint(w, (uint32_t)value->table.count);
        for (size_t i = 0; i < value->table.count; i++) {
            send_text(w, value->table.keys[i]);
            send_value(sender, &value->table.items[i]);
        }
    } else if (value->kind != VALUE_MISSING) {
        send_text(w, value->text);
    }
}

void settings_send_root(const struct settings_input *input,
                        const struct value *root)
{
    struct settings_sender *sender = input->sender;

    writer_init(&sender->w, &sender->arena, 4096);
    writer_u8(&sender->w, SENT_VERSION);
    send_file(sender, input->config_path);
    writer_uvarlong(&sender->w, input->machine_bytes);
    send_value(sender, root);
}

void settings_send_plugin(struct settings_sender *sender, struct str key,
                          const struct plugin_files *files)
{
    writer_bool(&sender->w, true);
    send_text(&sender->w, key);
    writer_varint(&sender->w, files->count);
    for (int32_t i = 0; i < files->count; i++) {
        send_text(&sender->w, files->items[i].name);
        send_text(&sender->w, files->items[i].text);
    }
}

struct str settings_sender_finish(struct settings_sender *sender,
                                  const struct settings *settings)
{
    writer_bool(&sender->w, false);
    send_text(&sender->w, str_of(settings->warnings));
    return writer_output(&sender->w);
}

void settings_sender_fini(struct settings_sender *sender)
{
    map_fini(&sender->files);
    arena_reset(&sender->arena);
}

/* --- the broker's job --- */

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

enum err settings_received_plugin(const struct settings_received *received,
                                  struct str key, struct plugin_files *out,
                                  struct why *why)
{
    const struct plugin_files *files = map_find(&received->plugins, key);

    if (files == NULL) {
        return why_set(why, ERR_INVALID,
                       "the source of the plugin was not sent: use the "
                       "broker's version of tidemark");
    }
    *out = *files;
    return ERR_NONE;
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
    if (reader_u8(&r) != SENT_VERSION) {
        reader_fail(&r);
    }
    input.config_path = receive_file(received, &r);
    input.machine_bytes = reader_uvarlong(&r);
    receive_value(received, &r, 0, &received->root);
    while (reader_bool(&r)) {
        receive_plugin(received, &r);
    }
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
    arena_reset(&received->arena);
}
