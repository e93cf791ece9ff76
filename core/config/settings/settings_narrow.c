/* settings_narrow.c - checks the setting `narrow` of a partitioner. */
#include "config/settings/settings_private.h"

#include "base/jsonscan.h"

#define NARROW_EXAMPLE "{ client_ids = { \"checkout*\" } }"

/* Consumers have such ids too, and could no longer read the topic. */
static const char *const narrow_default_ids[] = {
    "rdkafka",
    "producer-1",
    "consumer-1",
    "adminclient-1",
    "console-producer",
    "console-consumer",
    "kafka-python-producer-1",
    "kafka-python-2.0.2",
    "kafka-python-3.0.0",
    "aiokafka-producer-1",
    "aiokafka-0.12.0",
    "kafkajs",
    "sarama",
    "kgo",
    "",
};

static void narrow_refuse(struct plugin_taken *p, const struct value *at,
                          const char *key, struct str text)
{
    struct arena *arena = p->work->complaints.arena;

    p->is_wrong = true;
    if (at->kind != VALUE_MISSING) {
        complaint_add(&p->work->complaints, at->place,
                      arena_printf(arena, "%s.narrow%s%s", p->given->path,
                                   key[0] == '\0' ? "" : ".", key)
                          .ptr,
                      "%.*s", STR_ARG(text));
    }
}

/* Whether some id matches both this pattern and one of keep.client_ids. */
static bool narrow_overlaps(struct str keep, struct str pattern,
                            struct arena *arena)
{
    struct str list = jsonscan_get(keep, STR_LIT("client_ids")).text;
    struct jsonscan scan = {.at = list.ptr};
    struct jsonscan_value item;

    if (attachment_list_matches(keep, STR_LIT("client_ids"), pattern)) {
        return true;
    }
    scan.end = str_is_null(list) ? NULL : list.ptr + list.len;
    while (!str_is_null(list) && jsonscan_next(&scan, NULL, &item)) {
        char *text = arena_raw(arena, item.text.len + 1);

        if (attachment_matches(
                pattern, str_sub(text, jsonscan_unescape(item.text, text)))) {
            return true;
        }
    }
    return false;
}

/* The fault of a pattern for client ids; null: it has none. */
static struct str narrow_judge_id(const struct plugin_taken *p, struct str id)
{
    struct arena *arena = p->work->complaints.arena;

    for (size_t i = 0; i < ARRAY_COUNT(narrow_default_ids); i++) {
        if (attachment_matches(id, str_of(narrow_default_ids[i]))) {
            return arena_printf(
                arena,
                "matches \"%s\", a default id of clients, which consumers may "
                "have too: give the producers a client id of their own",
                narrow_default_ids[i]);
        }
    }
    if (narrow_overlaps(p->out->spec.keep, id, arena)) {
        return STR_LIT("overlaps with keep.client_ids: a client can be in "
                       "only one of the two lists");
    }
    return STR_NULL;
}

/* The same for principals. */
static struct str narrow_judge_principal(const struct plugin_taken *p,
                                         struct str principal)
{
    (void)p;
    if (attachment_matches(principal, STR_LIT("User:ANONYMOUS"))) {
        return STR_LIT("matches every client without a login, also consumers: "
                       "name the producers' own user");
    }
    return attachment_matches(STR_LIT("User:*"), principal)
               ? STR_NULL
               : STR_LIT("is not a user: write it like \"User:checkout\"");
}

static void narrow_check_list(struct plugin_taken *p, const char *key,
                              const struct value *list,
                              struct str (*judge)(const struct plugin_taken *p,
                                                  struct str pattern))
{
    struct arena *arena = p->work->complaints.arena;
    bool is_right =
        list->kind == VALUE_LIST && list->table.count <= SETTINGS_PATTERNS_MAX;

    for (size_t i = 0; is_right && i < list->table.count; i++) {
        const struct value *item = &list->table.items[i];
        struct str fault;

        is_right = item->kind == VALUE_TEXT;
        fault = is_right ? judge(p, item->text) : STR_NULL;
        if (is_right && item->text.len > 1 &&
            memchr(item->text.ptr, '*', item->text.len - 1) != NULL) {
            fault = STR_LIT("has a * before its end: only a final * stands "
                            "for any text");
        }
        if (!str_is_null(fault)) {
            narrow_refuse(p, item, key,
                          arena_printf(arena, "%s %s",
                                       value_show(arena, item).ptr, fault.ptr));
        }
    }
    if (!is_right) {
        narrow_refuse(p, list, key,
                      arena_printf(arena,
                                   "expected a list of 1 to %d texts, such as "
                                   "{ \"%scheckout*\" }",
                                   SETTINGS_PATTERNS_MAX,
                                   judge == narrow_judge_id ? "" : "User:"));
    }
}

/* More than the topic has would change the clients' list when it grows. */
static void narrow_check_partitions(struct plugin_taken *p,
                                    const struct value *count)
{
    int32_t most = p->owner.partitions > 0 ? p->owner.partitions : 1;

    if (count->kind != VALUE_INT || count->integer < 1 ||
        count->integer > most) {
        narrow_refuse(p, count, "partitions",
                      arena_printf(p->work->complaints.arena,
                                   "expected a number from 1 to the %s "
                                   "partitions of the topic, which are %d",
                                   p->owner.partitions == p->topic->partitions
                                       ? "declared"
                                       : "active",
                                   most));
    }
}

/* Returns whether the member names clients. */
static bool narrow_check_member(struct plugin_taken *p, struct str key,
                                const struct value *value)
{
    if (str_eq(key, STR_LIT("client_ids"))) {
        narrow_check_list(p, "client_ids", value, narrow_judge_id);
        return true;
    }
    if (str_eq(key, STR_LIT("principals"))) {
        narrow_check_list(p, "principals", value, narrow_judge_principal);
        return true;
    }
    if (str_eq(key, STR_LIT("partitions"))) {
        narrow_check_partitions(p, value);
    } else if (!str_eq(key, STR_LIT("hash"))) {
        narrow_refuse(
            p, value, "",
            arena_printf(p->work->complaints.arena,
                         "unknown key \"%.*s\"; there are client_ids, "
                         "principals, partitions and hash",
                         STR_ARG(key)));
        return true; /* it may be one of these, misspelled */
    } else if (value->kind != VALUE_TEXT ||
               (!str_eq(value->text, STR_LIT("murmur2")) &&
                !str_eq(value->text, STR_LIT("crc32")))) {
        narrow_refuse(p, value, "hash",
                      STR_LIT("expected \"murmur2\" or \"crc32\""));
    }
    return false;
}

static void narrow_check(struct plugin_taken *p, const struct value *narrow)
{
    bool names_clients = false;

    if (!str_eq(p->out->spec.words.mode, STR_LIT("live"))) {
        narrow_refuse(p, narrow, "",
                      STR_LIT("is only for the live partitioner, because no "
                              "other plugin moves records: remove it here"));
        return;
    }
    for (size_t i = 0; narrow->kind == VALUE_MAP && i < narrow->table.count;
         i++) {
        names_clients |= narrow_check_member(p, narrow->table.keys[i],
                                             &narrow->table.items[i]);
    }
    if (!names_clients) {
        narrow_refuse(p, narrow, "",
                      STR_LIT("expected a table that names the producers, such "
                              "as " NARROW_EXAMPLE));
    }
}

/* A plugin's init() may fail without its options, or with wrong ones. So it
 * gets both tries. */
static bool narrow_is_own_option(const struct plugin_taken *p)
{
    struct plugin_spec spec = settings_plugin_spec(
        p->work->out, p->owner.topic, p->out,
        p->owner.partitions > 0 ? p->owner.partitions
                                : p->work->out->defaults.partitions);
    struct plugin_program *program = NULL;
    const struct plugin_manifest *manifest;
    const struct value *refused;
    bool is_own = false;

    spec.is_check = true;
    if (plugin_program_new(&spec, &program, NULL) != ERR_NONE) {
        spec.options =
            value_json(p->work->complaints.arena, &p->options, &refused);
        if (refused != NULL || plugin_program_new(&spec, &program, NULL)) {
            return false;
        }
    }
    manifest = plugin_program_manifest(program);
    for (size_t i = 0; i < manifest->options_count; i++) {
        is_own |= str_eq(manifest->options[i].name, STR_LIT("narrow"));
    }
    plugin_program_unref(program);
    return is_own;
}

void settings_take_narrow(struct plugin_taken *p)
{
    struct value *options = &p->options;
    size_t at = 0;
    struct value narrow;
    const struct value *refused;

    while (at < options->table.count &&
           !str_eq(options->table.keys[at], STR_LIT("narrow"))) {
        at++;
    }
    if (at == options->table.count || narrow_is_own_option(p)) {
        return;
    }
    narrow = options->table.items[at];
    for (options->table.count--; at < options->table.count; at++) {
        options->table.items[at] = options->table.items[at + 1];
        options->table.keys[at] = options->table.keys[at + 1];
    }
    narrow_check(p, &narrow);
    if (!p->is_wrong) {
        p->out->spec.narrow =
            arena_str(&p->work->out->arena,
                      value_json(p->work->complaints.arena, &narrow, &refused));
    }
}
