/* settings_sent.c - see settings_sent.h. In Kafka's compact encodings:
 *
 *   version, path of the config, memory of the machine, the root value,
 *   for each plugin: 1, key, count, the name and text of each file,
 *   for each use of one: 2, path, version, is_by_key, flags, secrets, tables,
 *   0, the warnings
 *
 * A value is its kind, its file, its line and its content. A file is a number;
 * its name and its full path follow where it appears first. */
#include "config/settings/settings_sent.h"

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
    writer_u8(&sender->w, SETTINGS_SENT_VERSION);
    send_file(sender, input->config_path);
    writer_uvarlong(&sender->w, input->machine_bytes);
    send_value(sender, root);
}

void settings_send_plugin(struct settings_sender *sender, struct str key,
                          const struct plugin_files *files)
{
    writer_u8(&sender->w, SETTINGS_SENT_SOURCE);
    send_text(&sender->w, key);
    writer_varint(&sender->w, files->count);
    for (int32_t i = 0; i < files->count; i++) {
        send_text(&sender->w, files->items[i].name);
        send_text(&sender->w, files->items[i].text);
    }
}

static void send_names(struct writer *w, const struct str *names, int32_t count)
{
    writer_varint(w, count);
    for (int32_t i = 0; i < count; i++) {
        send_text(w, names[i]);
    }
}

void settings_send_description(struct settings_sender *sender, const char *path,
                               const struct settings_plugin *plugin)
{
    struct writer *w = &sender->w;

    writer_u8(w, SETTINGS_SENT_DESCRIPTION);
    send_text(w, str_of(path));
    send_text(w, plugin->spec.version);
    writer_bool(w, plugin->spec.is_by_key);
    writer_varint(w, plugin->spec.flags);
    send_names(w, plugin->secrets, plugin->secrets_count);
    send_names(w, plugin->tables, plugin->tables_count);
}

struct str settings_sender_finish(struct settings_sender *sender,
                                  const struct settings *settings)
{
    writer_u8(&sender->w, SETTINGS_SENT_END);
    send_text(&sender->w, str_of(settings->warnings));
    return writer_output(&sender->w);
}

void settings_sender_fini(struct settings_sender *sender)
{
    map_fini(&sender->files);
    arena_reset(&sender->arena);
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

bool settings_received_description(const struct settings_received *received,
                                   const char *path,
                                   struct settings_plugin *plugin)
{
    const struct settings_plugin *sent =
        map_find(&received->descriptions, str_of(path));

    if (sent != NULL) {
        plugin->spec.version = sent->spec.version;
        plugin->spec.is_by_key = sent->spec.is_by_key;
        plugin->spec.flags |= sent->spec.flags;
        plugin->secrets = sent->secrets;
        plugin->secrets_count = sent->secrets_count;
        plugin->tables = sent->tables;
        plugin->tables_count = sent->tables_count;
    }
    return sent != NULL;
}
