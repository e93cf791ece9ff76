/* settings_policy.c - the parts of `security` that go into the metadata. This
 * file reads the mode, the superusers and the quotas. */
#include "config/settings/settings_policy.h"

#include "base/array.h"
#include "base/mem.h"
#include "base/text.h"
#include "io/loop/file.h"

#include <stdarg.h>

void settings_policy_refuse(struct policy_taken *p,
                            const struct setting_given *given,
                            const char *format, ...)
{
    struct why why;
    va_list args;

    va_start(args, format);
    (void)vsnprintf(why.text, sizeof(why.text), format, args);
    va_end(args);
    complaint_add(&p->work->complaints, given->value->place, given->path, "%s",
                  why.text);
}

static struct str policy_full_path(struct policy_taken *p, const char *file)
{
    struct arena *arena = &p->work->out->arena;
    struct str *path = map_find(&p->files, str_of(file));

    if (path == NULL) {
        path = ARENA_NEW(arena, struct str);
        *path = arena_str(arena, disk_full_path(file, arena));
        (void)map_put(&p->files, str_of(file), path);
    }
    return *path;
}

struct wanted_item *settings_policy_take(struct policy_taken *p,
                                         const struct setting_given *given,
                                         struct auth_change change)
{
    struct why why = {""};

    if (given->source == SETTING_FROM_FILE) {
        change.origin.by.file = policy_full_path(p, given->value->place.file);
        change.origin.by.line = given->value->place.line;
    }
    change.origin.is_declared = given->source != SETTING_NOT_GIVEN;
    if (!text_is_utf8(change.name) || !text_is_utf8(change.quota.user) ||
        !text_is_utf8(change.quota.client_id)) {
        settings_policy_refuse(
            p, given, "a name is not UTF-8: save the file with that encoding");
        return NULL;
    }
    if (auth_change_check(&change, &why) != ERR_NONE) {
        settings_policy_refuse(p, given, "%s", why.text);
        return NULL;
    }
    if (map_put(&p->keys, wanted_key(&change, p->work->complaints.arena), p)) {
        return NULL;
    }
    *ARRAY_PUSH(NULL, p->items, p->count, p->capacity) =
        (struct wanted_item){.change = change};
    return &p->items[p->count - 1];
}

struct setting_given settings_policy_entry(struct policy_taken *p,
                                           const struct setting_given *table,
                                           size_t at)
{
    return (struct setting_given){
        &table->value->table.items[at],
        arena_printf(p->work->complaints.arena, "%s.%.*s", table->path,
                     STR_ARG(table->value->table.keys[at]))
            .ptr,
        table->source};
}

static void policy_refuse_key(struct policy_taken *p,
                              const struct setting_given *table, size_t at,
                              const struct setting *fields, size_t count)
{
    struct arena *arena = p->work->complaints.arena;
    const char **names =
        (const char **)arena_array(arena, count, sizeof(*names));
    struct str key = table->value->table.keys[at];
    struct setting_given given = {&table->value->table.items[at], table->path,
                                  table->source};
    const char *all = "";
    const char *nearest;
    int64_t position;

    for (size_t i = 0; i < count; i++) {
        names[i] = fields[i].path;
        all = arena_printf(arena, "%s%s%s", all, i == 0 ? "" : ", ", names[i])
                  .ptr;
    }
    nearest = complaint_nearest(key, names, count);
    if (str_to_i64(key, &position)) {
        settings_policy_refuse(p, &given,
                               "a value has no name; the keys are %s", all);
    } else if (nearest != NULL) {
        settings_policy_refuse(p, &given,
                               "unknown key \"%.*s\"; did you mean \"%s\"?",
                               STR_ARG(key), nearest);
    } else {
        settings_policy_refuse(p, &given,
                               "unknown key \"%.*s\"; the keys are %s",
                               STR_ARG(key), all);
    }
}

bool settings_policy_take_fields(struct policy_taken *p,
                                 const struct setting_given *table,
                                 const char *example,
                                 const struct setting *fields, size_t count,
                                 struct setting_given *slots)
{
    const struct value *value = table->value;
    bool is_good = value->kind == VALUE_MAP;

    if (!is_good && value->kind != VALUE_MISSING) {
        settings_policy_refuse(p, table, "expected a table such as %s, got %s",
                               example, value_kind_name(value->kind));
    }
    for (size_t i = 0; value->kind == VALUE_MAP && i < value->table.count;
         i++) {
        struct setting_given *slot =
            take_field(fields, count, slots, value->table.keys[i]);

        if (slot == NULL) {
            policy_refuse_key(p, table, i, fields, count);
        } else {
            *slot = settings_policy_entry(p, table, i);
        }
        is_good = is_good && slot != NULL && slot->value->kind != VALUE_MISSING;
    }
    return is_good;
}

size_t settings_policy_count_entries(struct policy_taken *p,
                                     const struct setting_given *list,
                                     const char *example)
{
    const struct value *value = list->value;

    if (list->source == SETTING_NOT_GIVEN || value->kind == VALUE_MISSING ||
        (value->kind == VALUE_MAP && value->table.count == 0)) {
        return 0;
    }
    if (value->kind != VALUE_LIST) {
        settings_policy_refuse(
            p, list, "%s a list of tables such as { %s }",
            list->source == SETTING_FROM_SET
                ? "cannot be given with --set: in config.lua, write"
                : "expected",
            example);
        return 0;
    }
    return value->table.count;
}

/* The parts of "a,b". */
static size_t policy_split(struct str text, struct arena *arena,
                           struct str **out)
{
    size_t count = 0;

    *out = arena_array(arena, text.len + 1, sizeof(**out));
    for (const char *at = text.ptr; *at != '\0';) {
        size_t bytes = strcspn(at, ",");

        (*out)[count++] = arena_str(arena, take_trim(str_sub(at, bytes)));
        at += bytes + (at[bytes] == ',');
    }
    return count;
}

size_t settings_policy_take_texts(struct policy_taken *p,
                                  const struct setting_given *given,
                                  const struct setting *field, struct str **out)
{
    struct arena *arena = &p->work->out->arena;
    const struct value *value = given->value;
    const struct value *items = value;
    size_t count = 1;

    if (given->source == SETTING_NOT_GIVEN) {
        return 0;
    }
    if (given->source == SETTING_FROM_SET && value->kind == VALUE_TEXT) {
        return policy_split(value->text, arena, out);
    }
    if (value->kind == VALUE_LIST ||
        (value->kind == VALUE_MAP && value->table.count == 0)) {
        items = value->table.items;
        count = value->table.count;
    }
    *out = arena_array(arena, count, sizeof(**out));
    for (size_t i = 0; i < count; i++) {
        if (items[i].kind == VALUE_MISSING) {
            return 0;
        }
        if (items[i].kind != VALUE_TEXT || !text_is_utf8(items[i].text)) {
            settings_policy_refuse(p, given,
                                   "expected UTF-8 text, as in %s = %s",
                                   field->path, field->example);
            return 0;
        }
        (*out)[i] = arena_str(arena, take_trim(items[i].text));
    }
    return count;
}

/* --- the mode --- */

/* With "enforce", the clients of such a listener would lose all rights. */
static void policy_refuse_open_listeners(struct policy_taken *p)
{
    struct settings_work *work = p->work;

    for (size_t i = 0; i < work->listener_count; i++) {
        const struct settings_listener *listener = &work->out->listeners[i];
        const struct setting_given *own =
            &work->listeners[i].fields[LISTENER_ALLOW_INSECURE];

        if (listener->allow_insecure && !listener->is_http &&
            !settings_listener_has_login(listener) &&
            (own->source != SETTING_NOT_GIVEN || !listener->loopback)) {
            complaint_add(
                &work->complaints, work->listeners[i].place, "security.mode",
                "must be written, because listener %zu has allow_insecure and "
                "another one has a login: write security = { mode = \"audit\" "
                "} to keep serving its clients, or \"enforce\" to give them "
                "only the rights of User:ANONYMOUS",
                i + 1);
            return;
        }
    }
}

static void policy_take_mode(struct policy_taken *p)
{
    const struct settings *out = p->work->out;
    const struct setting_given *given =
        settings_given(p->work, "security.mode");
    struct auth_change change = {.kind = AUTH_SET_MODE};

    if (given->source != SETTING_NOT_GIVEN) {
        change.mode = (enum auth_mode)(AUTH_MODE_OFF + out->security.mode_word);
    } else if (settings_has_login(out)) {
        change.mode = AUTH_MODE_ENFORCE;
        policy_refuse_open_listeners(p);
    } else {
        return;
    }
    (void)settings_policy_take(p, given, change);
}

static void policy_take_superusers(struct policy_taken *p)
{
    static const struct setting field = {.path = "superusers",
                                         .example = "{ \"User:boss\" }"};
    const struct setting_given *given =
        settings_given(p->work, "security.superusers");
    struct str *names = NULL;
    size_t count = settings_policy_take_texts(p, given, &field, &names);
    struct why why = {""};

    for (size_t i = 0; i < count; i++) {
        if (wanted_check_superuser(names[i], &why) != ERR_NONE) {
            settings_policy_refuse(p, given, "%s", why.text);
        } else {
            (void)settings_policy_take(
                p, given,
                (struct auth_change){.kind = AUTH_ADD_SUPERUSER,
                                     .name = names[i]});
        }
    }
}

/* --- quotas --- */

#define POLICY_QUOTA_EXAMPLE "{ user = \"shop\", produce = \"10MiB\" }"

static void policy_take_quota(struct policy_taken *p,
                              const struct setting_given *entry)
{
    struct setting_given slots[QUOTA_FIELDS] = {0};
    struct quota_given quota = {0};
    size_t complaints = p->work->complaints.count;
    bool is_good = settings_policy_take_fields(
        p, entry, POLICY_QUOTA_EXAMPLE, settings_of_quota, QUOTA_FIELDS, slots);

    for (size_t i = 0; i < QUOTA_FIELDS; i++) {
        if (slots[i].source != SETTING_NOT_GIVEN) {
            is_good &= settings_store(p->work, &settings_of_quota[i], &slots[i],
                                      &quota);
        }
    }
    if (!is_good) {
        return;
    }
    if ((quota.user == NULL && quota.client_id == NULL) ||
        (quota.produce == 0 && quota.consume == 0)) {
        settings_policy_refuse(
            p, entry,
            "needs user or client_id, and produce or consume, as in "
            "%s",
            POLICY_QUOTA_EXAMPLE);
    } else if (quota.user != NULL && strncmp(quota.user, "User:", 5) == 0) {
        settings_policy_refuse(p, &slots[QUOTA_USER],
                               "write \"%s\", without \"User:\"",
                               quota.user + 5);
    } else if (settings_policy_take(
                   p, entry,
                   (struct auth_change){
                       .kind = AUTH_SET_QUOTA,
                       .quota = {.user = str_of(quota.user),
                                 .client_id = str_of(quota.client_id),
                                 .produce = quota.produce,
                                 .consume = quota.consume}}) == NULL &&
               p->work->complaints.count == complaints) {
        settings_policy_refuse(
            p, entry,
            "an earlier quota is for the same clients: write produce "
            "and consume in one table");
    }
}

static void policy_take_quotas(struct policy_taken *p)
{
    const struct setting_given *list =
        settings_given(p->work, "security.quotas");
    size_t count = settings_policy_count_entries(p, list, POLICY_QUOTA_EXAMPLE);

    for (size_t i = 0; i < count; i++) {
        struct setting_given entry = settings_policy_entry(p, list, i);

        policy_take_quota(p, &entry);
    }
}

/* The items end with the arena of the settings. */
struct policy_kept {
    struct auth_wanted wanted;
    struct arena_cleanup cleanup;
};

static void policy_free_items(struct arena_cleanup *cleanup)
{
    mem_free(container_of(cleanup, struct policy_kept, cleanup)->wanted.items);
}

void settings_check_policy(struct settings_work *work)
{
    struct arena *arena = &work->out->arena;
    struct policy_kept *kept = ARENA_NEW(arena, struct policy_kept);
    struct policy_taken p = {.work = work};

    policy_take_mode(&p);
    policy_take_superusers(&p);
    settings_users_take(&p);
    settings_acls_take(&p);
    policy_take_quotas(&p);
    kept->wanted = (struct auth_wanted){.items = p.items,
                                        .count = p.count,
                                        .has_table = work->has_security,
                                        .is_incomplete = work->is_incomplete};
    if (work->input->config_path != NULL) {
        kept->wanted.file = policy_full_path(&p, work->input->config_path);
    }
    kept->cleanup.run = policy_free_items;
    arena_on_reset(arena, &kept->cleanup);
    work->out->security.wanted = &kept->wanted;
    map_fini(&p.keys);
    map_fini(&p.files);
}
