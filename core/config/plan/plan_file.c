/* plan_file.c - a line with the format and a checksum, then one JSON object:
 *
 *   tidemark plan 2 SHA256
 *   {"cluster":"...","text":"...","json":"...","blocked":0,"blocked_losses":0,
 *    "blocked_reveals":0,"blocked_deletions":0,"force":false,"blocked_users":0,
 *    "seen":{"TOPIC":"SHA256"},
 *    "steps":[{"kind":0,"topic":"a","part":null,"file":"config.lua","line":3,
 *    "step":"{\"do\":...}"}],"auth_version":17,"policy":[{...}],
 *    "blocked_subjects":0,"subjects":[{...}],"blocked_alerts":0,
 *    "alerts":[{...}]}
 *
 * The checksum finds damage. It does not stop somebody who may write the file.
 */
#include "config/plan/plan_file.h"

#include "base/array.h"
#include "base/digest.h"
#include "base/jsonwrite.h"
#include "base/mem.h"
#include "base/memtext.h"
#include "base/text.h"
#include "config/plan/alert_plan_write.h"
#include "config/plan/plan_json.h"
#include "config/plan/plan_print.h"
#include "config/plan/plan_steps.h"
#include "config/plan/plan_text.h"
#include "config/plan/policy_json.h"
#include "config/plan/subjects_write.h"
#include "config/settings/settings_schemas.h"
#include "config/settings/settings_stored.h"

#include <inttypes.h>
#include <sys/stat.h>

#define FILE_MARK   "tidemark plan "
#define FILE_FORMAT FILE_MARK "2 "
/* These begin names in "seen". No topic's name has a blank. */
#define FILE_SUBJECT "subject "
#define FILE_ALERT   "alert "

enum {
    FILE_BYTES_MAX = 256 << 20,
    FILE_HASH_BYTES = 2 * DIGEST_SHA256_BYTES + 1,
};

static_assert(PLAN_DELETE == 8 && PLAN_PIPELINE == 9,
              "the file stores kinds: raise FILE_FORMAT");

#define FILE_LOSS(loss)                                                        \
    JSON_IF((loss) != NULL, JSON_NUMBER("deletes", (loss)->records),           \
            JSON_OPTIONAL(JSON_TEXT("deletes_in", (loss)->part_names)))

static void file_hash(struct str text, char hash[FILE_HASH_BYTES])
{
    uint8_t digest[DIGEST_SHA256_BYTES];

    digest_sha256(text, digest);
    for (size_t i = 0; i < sizeof(digest); i++) {
        snprintf(&hash[2 * i], 3, "%02x", digest[i]);
    }
}

/* Hashes all that a config can declare about a topic; "": the assignors.
 * Leaders, records and offsets do not count. */
static void file_hash_topic(const struct state *state, struct str name,
                            char hash[FILE_HASH_BYTES])
{
    const struct topic *topic = topics_find(&state->topics, name);
    struct memtext text;
    FILE *out = memtext_open(&text);

    fprintf(out, "%" PRIu64 "\n",
            lineup_index(topics_find_lineup(&state->topics, name)));
    if (topic != NULL) {
        fwrite(topic->id.bytes, 1, sizeof(topic->id.bytes), out);
        fprintf(out, "%" PRIu64 "\n",
                topic->partitioner == NULL ? 0 : topic->partitioner->index);
        fprintf(out, "%" PRIu64 "\n",
                topic->shadow == NULL ? 0 : topic->shadow->index);
        for (int32_t i = 0; i < topic->partitions_count; i++) {
            fprintf(out, "%d,",
                    (int)topic_partition_target_count(&topic->partitions[i]));
        }
        for (int32_t i = 0; i < topic->overrides_count; i++) {
            fprintf(out, "\n%.*s=%.*s", STR_ARG(topic->overrides[i].name),
                    STR_ARG(topic->overrides[i].value));
        }
    }
    file_hash(memtext_get(&text), hash);
    memtext_free(&text);
}

/* Hashes the level, the mode and the versions of a subject. */
static void file_hash_subject(const struct registry *registry, struct str name,
                              char hash[FILE_HASH_BYTES])
{
    const struct registry_subject *subject = registry_find(
        registry, REGISTRY_SUBJECTS, &(struct registry_subject){.name = name});
    int32_t place = registry_seek(registry, REGISTRY_VERSIONS,
                                  &(struct registry_version){.subject = name});
    const struct registry_version *at;
    struct memtext text;

    JSON_WRITE(memtext_open(&text),
               JSON_IF(subject != NULL,
                       JSON_TEXT("level", subject->compatibility),
                       JSON_TEXT("mode", subject->mode)));
    while ((at = registry_at(registry, REGISTRY_VERSIONS, place++)) != NULL &&
           str_eq(at->subject, name)) {
        fprintf(text.out, "%d %d %d\n", at->version, at->schema_id,
                at->is_deleted);
    }
    file_hash(memtext_get(&text), hash);
    memtext_free(&text);
}

/* An alert needs no hash: the index of its last change tells its versions
 * apart. */
static int64_t file_alert_index(const struct state *state, struct str name)
{
    const struct alert *alert = alerts_find(&state->alerts, name);

    return alert == NULL ? 0 : alert->index;
}

static bool file_starts(struct str text, struct str start)
{
    return text.len >= start.len && memcmp(text.ptr, start.ptr, start.len) == 0;
}

/* --- secrets --- */

static enum err file_check_plugin(const struct settings_plugin *plugin,
                                  struct why *why)
{
    struct str name = settings_find_plain_secret(plugin);

    if (str_is_null(name)) {
        return ERR_NONE;
    }
    return why_set(why, ERR_INVALID,
                   "%.*s:%d: the option %.*s of %.*s is a secret, and "
                   "a saved plan would hold its value: write secret "
                   "\"env:NAME\" or secret \"file:PATH\"",
                   STR_ARG(plugin->spec.by.file), (int)plugin->spec.by.line,
                   STR_ARG(name), STR_ARG(plugin->spec.plugin));
}

enum err plan_file_allows(const struct plan *plan, struct why *why)
{
    enum err err = ERR_NONE;

    for (size_t i = 0; i < plan->count && !err; i++) {
        const struct plan_item *item = &plan->items[i];

        for (size_t j = 0; j < item->chain_count && !err; j++) {
            if (item->chain[j].wanted != NULL) {
                err = file_check_plugin(item->chain[j].wanted, why);
            }
        }
    }
    return err;
}

/* --- writing --- */

/* Writes the text as the value of a member, and frees it. */
static void file_write_member(struct json *object, const char *name,
                              struct memtext *text)
{
    JSON_ADD(object, JSON_TEXT(name, memtext_get(text)));
    memtext_free(text);
}

static void file_write_printed(struct json *body, const struct plan *plan,
                               const char *title)
{
    struct arena arena = {0};
    struct memtext text;

    fprintf(memtext_open(&text), "%s\n", title);
    plan_print(plan, false, text.out);
    fprintf(text.out, "%s\n", plan_summary(plan, &arena).ptr);
    file_write_member(body, "text", &text);
    (void)memtext_open(&text);
    subjects_write_json(&plan->subjects, text.out);
    for (size_t i = 0; i < plan->count; i++) {
        plan_json_write(&plan->items[i], text.out);
        fputc('\n', text.out);
    }
    alert_plan_write_json(&plan->alerts, text.out);
    policy_json_write(&plan->policy, text.out);
    file_write_member(body, "json", &text);
    arena_reset(&arena);
}

/* Counts the topics, the views, the pipelines, then the assignors. */
static const char *file_declared_at(const struct settings *settings, size_t i)
{
    if (i < settings->topic_count) {
        return settings->topics[i].name;
    }
    i -= settings->topic_count;
    if (i < settings->view_count) {
        return settings->views[i].name;
    }
    i -= settings->view_count;
    return i < settings->pipeline_count ? settings->pipelines[i].name : "";
}

static void file_write_seen(struct json *body, const struct plan_input *input)
{
    const struct settings *settings = input->settings;
    size_t count = settings->topic_count + settings->view_count +
                   settings->pipeline_count + (settings->assignors != NULL);
    char hash[FILE_HASH_BYTES];
    struct json seen;

    jsonwrite_new_line(body);
    seen = jsonwrite_object(body, "seen");
    for (size_t i = 0; i < count; i++) {
        struct str name = str_of(file_declared_at(settings, i));

        file_hash_topic(input->state, name, hash);
        jsonwrite_new_line(&seen);
        JSON_ADD(&seen, JSON_WORD(name, hash));
    }
    for (size_t i = 0; i < settings->subject_count; i++) {
        struct str name = settings->subjects[i].name;
        char *key = mem_printf(FILE_SUBJECT "%s", name.ptr);

        file_hash_subject(input->state->registry, name, hash);
        jsonwrite_new_line(&seen);
        JSON_ADD(&seen, JSON_WORD(key, hash));
        mem_free(key);
    }
    for (size_t i = 0; i < settings->alert_count; i++) {
        struct str name = settings->alerts[i].rule.name;
        char *key = mem_printf(FILE_ALERT "%s", name.ptr);

        jsonwrite_new_line(&seen);
        JSON_ADD(&seen, JSON_NUMBER(key, file_alert_index(input->state, name)));
        mem_free(key);
    }
    jsonwrite_end(&seen);
}

static void file_write_steps(struct json *body, const struct plan *plan)
{
    struct json steps;

    jsonwrite_new_line(body);
    steps = jsonwrite_array(body, "steps");
    for (size_t i = 0; i < plan->count; i++) {
        const struct plan_item *item = &plan->items[i];
        struct memtext step;

        if (plan_step_write(item, memtext_open(&step))) {
            jsonwrite_new_line(&steps);
            JSON_ADD(&steps,
                     JSON_OBJECT(NULL, JSON_NUMBER("kind", item->kind),
                                 JSON_TEXT("topic", item->name),
                                 JSON_TEXT("view_of", item->view.source),
                                 JSON_BOOL("is_pipeline",
                                           item->resource == RESOURCE_PIPELINE),
                                 JSON_WORD("part", item->part),
                                 JSON_IF(item->protects_count > 0,
                                         JSON_TEXTS("protects", item->protects,
                                                    item->protects_count),
                                         JSON_TEXTS("reading_roles",
                                                    item->reading_roles,
                                                    item->reading_roles_count)),
                                 JSON_WORD("file", item->file),
                                 JSON_NUMBER("line", item->line),
                                 FILE_LOSS(plan_item_deleted(item)),
                                 JSON_TEXT("step", memtext_get(&step))));
        }
        memtext_free(&step);
    }
    jsonwrite_end(&steps);
}

/* The steps say where a password is, and hold nothing that is made from it. */
static void file_write_policy(struct json *body,
                              const struct policy_plan *policy,
                              const struct plan_input *input)
{
    size_t count = policy_count_steps(policy);
    struct json steps;

    if (count == 0 && input->settings->security.wanted->count == 0) {
        return;
    }
    jsonwrite_new_line(body);
    JSON_ADD(body, JSON_NUMBER("auth_version", input->state->auth->version));
    steps = jsonwrite_array(body, "policy");
    for (size_t i = 0; i < count; i++) {
        jsonwrite_new_line(&steps);
        policy_json_write_step(&policy->items[i], &steps);
    }
    jsonwrite_end(&steps);
}

/* A slip such as --out config.lua must not destroy that file. */
static enum err file_check_target(const char *path, struct why *why)
{
    char start[sizeof(FILE_MARK)] = "";
    struct stat info;
    FILE *old;

    if (stat(path, &info) != 0 ||
        (S_ISREG(info.st_mode) && info.st_size == 0)) {
        return ERR_NONE;
    }
    old = S_ISREG(info.st_mode) ? fopen(path, "re") : NULL;
    if (old != NULL) {
        (void)!fread(start, 1, sizeof(start) - 1, old);
        (void)fclose(old);
    }
    return strcmp(start, FILE_MARK) == 0
               ? ERR_NONE
               : why_set(why, ERR_INVALID,
                         "%s exists and is not a saved plan: choose another "
                         "name, or remove it",
                         path);
}

enum err plan_file_write(const char *path, struct str text, struct why *why)
{
    enum err err = file_check_target(path, why);

    return err ? err : disk_replace(disk_real(), path, text.ptr, text.len, why);
}

/* Frees the body. Returns the whole file, from mem_. */
static char *file_finish(struct memtext *body)
{
    char hash[FILE_HASH_BYTES];
    char *whole;

    file_hash(memtext_get(body), hash);
    whole = mem_printf(FILE_FORMAT "%s\n%s\n", hash, body->text);
    memtext_free(body);
    return whole;
}

char *plan_file_text(const struct plan *plan, const struct plan_input *input,
                     const char *title)
{
    struct memtext text;
    struct json body = JSON_BEGIN(
        memtext_open(&text), JSON_WORD("cluster", input->state->cluster_id),
        JSON_NUMBER("blocked", plan->blocked),
        JSON_NUMBER("blocked_losses", plan->blocked_losses),
        JSON_NUMBER("blocked_reveals", plan->blocked_reveals),
        JSON_NUMBER("blocked_deletions", plan->blocked_deletions),
        JSON_BOOL("force", input->force),
        JSON_NUMBER("blocked_users", plan->blocked_users),
        JSON_NUMBER("blocked_subjects", plan->blocked_subjects),
        JSON_NUMBER("blocked_alerts", plan->blocked_alerts),
        JSON_NUMBER("early_policy", plan->policy.early_count));

    file_write_printed(&body, plan, title);
    file_write_seen(&body, input);
    file_write_steps(&body, plan);
    file_write_policy(&body, &plan->policy, input);
    subjects_write_steps(&plan->subjects, &body);
    alert_plan_write_steps(&plan->alerts, &body);
    jsonwrite_end(&body);
    return file_finish(&text);
}

/* Writes a saved step without its plugins. */
static void file_write_excerpt_of_step(struct json *steps,
                                       const struct plan_item *item)
{
    struct arena arena = {0};
    struct jsontree *tree;
    struct memtext step;
    struct json bare = jsonwrite_bare(memtext_open(&step));
    struct why why;

    if (jsontree_parse(item->saved_step, &arena, &tree, &why) == ERR_NONE) {
        for (struct jsontree *at = tree->first; at != NULL; at = at->next) {
            if (str_eq(at->name, STR_LIT("files")) ||
                str_eq(at->name, STR_LIT("plugins")) ||
                str_eq(at->name, STR_LIT("options"))) {
                at->kind = JSONTREE_NULL;
            }
        }
        JSON_ADD(&bare, JSON_TREE(NULL, tree));
    }
    JSON_ADD(steps,
             JSON_OBJECT(
                 NULL, JSON_NUMBER("kind", item->kind), JSON_WORD("file", ""),
                 JSON_BOOL("is_pipeline", item->resource == RESOURCE_PIPELINE),
                 JSON_TEXT("topic", item->name),
                 JSON_TEXT("view_of", item->view.source),
                 FILE_LOSS(plan_item_deleted(item)),
                 JSON_TEXT("step", memtext_get(&step))));
    memtext_free(&step);
    arena_reset(&arena);
}

char *plan_file_excerpt(const struct plan_file *file)
{
    struct memtext text;
    struct json body = JSON_BEGIN(
        memtext_open(&text), JSON_WORD("text", ""), JSON_WORD("json", ""),
        JSON_BOOL("force", file->is_forced),
        JSON_NUMBER("auth_version", file->auth_version),
        JSON_TEXT("cluster", file->cluster_id), JSON_TREE("seen", file->seen));
    struct json steps = jsonwrite_array(&body, "steps");

    for (size_t i = 0; i < file->plan.count; i++) {
        file_write_excerpt_of_step(&steps, &file->plan.items[i]);
    }
    jsonwrite_end(&steps);
    jsonwrite_end(&body);
    return file_finish(&text);
}

/* --- reading --- */

/* The file's text without line ends at its end. Git and editors may have
 * changed its encoding and its line ends. */
static struct str file_decode(struct str bytes, struct arena *arena)
{
    struct text text = {.cr_ends_line = true};
    char *decoded = arena_raw(arena, TEXT_ROOM(bytes.len) + TEXT_ROOM(0));
    size_t size = text_decode(&text, bytes.ptr, bytes.len, decoded);

    size += text_decode_end(&text, decoded + size);
    while (size > 0 && decoded[size - 1] == '\n') {
        size--;
    }
    return str_sub(decoded, size);
}

/* The format has no member for the resource, but the other members tell it. */
static enum resource file_find_resource(const struct jsontree *step,
                                        const struct plan_item *item)
{
    if (item->kind == PLAN_PIPELINE ||
        jsontree_member(step, "is_pipeline")->whole != 0) {
        return RESOURCE_PIPELINE;
    }
    if (!str_is_null(item->view.source)) {
        return RESOURCE_VIEW;
    }
    if (item->name.len > 0) {
        return RESOURCE_TOPIC;
    }
    return item->kind == PLAN_CONFIGS ? RESOURCE_DEFAULTS : RESOURCE_GROUPS;
}

static struct str *file_read_names(const struct jsontree *list,
                                   struct arena *arena, size_t *out_count)
{
    struct str *names = NULL;
    size_t count = 0;

    for (const struct jsontree *at = list->first; at != NULL; at = at->next) {
        if (at->kind == JSONTREE_TEXT) {
            *ARRAY_PUSH_LEAN(arena, names, count) = at->text;
        }
    }
    *out_count = count;
    return names;
}

/* False: the object is not a step. */
static bool file_read_step(const struct jsontree *step, struct arena *arena,
                           struct plan_item *out)
{
    int64_t kind = jsontree_number(step, "kind");

    *out = (struct plan_item){
        .kind = (enum plan_kind)kind,
        .name = arena_str(arena, jsontree_member(step, "topic")->text),
        .view.source = jsontree_member(step, "view_of")->text,
        .part = arena_str(arena, jsontree_member(step, "part")->text).ptr,
        .file = arena_str(arena, jsontree_member(step, "file")->text).ptr,
        .line = (int)jsontree_number(step, "line"),
        .saved_step = jsontree_member(step, "step")->text};
    out->resource = file_find_resource(step, out);
    out->protects = file_read_names(jsontree_member(step, "protects"), arena,
                                    &out->protects_count);
    out->reading_roles = file_read_names(jsontree_member(step, "reading_roles"),
                                         arena, &out->reading_roles_count);
    if (jsontree_number(step, "deletes") >= 0) {
        struct plan_loss *loss = ARENA_NEW(arena, struct plan_loss);

        loss->records = jsontree_number(step, "deletes");
        loss->part_names =
            arena_str(arena, jsontree_member(step, "deletes_in")->text);
        *(kind == PLAN_DELETE ? &out->contents : &out->loss) = loss;
    }
    return kind >= 0 && kind < PLAN_ERROR && !str_is_null(out->name) &&
           (out->name.len > 0 || kind == PLAN_CONFIGS || kind == PLAN_LINEUP) &&
           out->file != NULL && !str_is_null(out->saved_step);
}

static bool file_read_body(struct str body, struct plan_file *out)
{
    struct arena *arena = &out->plan.arena;
    const struct jsontree *steps;
    struct plan_item *items;
    struct jsontree *root;
    struct why why;
    size_t count = 0;

    if (jsontree_parse(body, arena, &root, &why) != ERR_NONE ||
        !subjects_read_steps(root, arena, &out->plan.subjects) ||
        !alert_plan_read_steps(root, arena, &out->plan.alerts) ||
        policy_json_read_steps(jsontree_member(root, "policy"), arena,
                               &out->plan.policy, &why) != ERR_NONE) {
        return false;
    }
    out->plan.policy.early_count =
        MIN((size_t)MAX(jsontree_number(root, "early_policy"), 0),
            policy_count_changes(&out->plan.policy));
    out->auth_version = jsontree_number(root, "auth_version");
    out->cluster_id = jsontree_member(root, "cluster")->text;
    out->text = jsontree_member(root, "text")->text;
    out->json = jsontree_member(root, "json")->text;
    out->plan.blocked = (size_t)MAX(jsontree_number(root, "blocked"), 0);
    out->plan.blocked_losses =
        (size_t)MAX(jsontree_number(root, "blocked_losses"), 0);
    out->plan.blocked_reveals =
        (size_t)MAX(jsontree_number(root, "blocked_reveals"), 0);
    out->plan.blocked_deletions =
        (size_t)MAX(jsontree_number(root, "blocked_deletions"), 0);
    out->plan.blocked_users =
        (size_t)MAX(jsontree_number(root, "blocked_users"), 0);
    out->plan.blocked_subjects =
        (size_t)MAX(jsontree_number(root, "blocked_subjects"), 0);
    out->plan.blocked_alerts =
        (size_t)MAX(jsontree_number(root, "blocked_alerts"), 0);
    out->is_forced = jsontree_member(root, "force")->whole != 0;
    out->seen = jsontree_member(root, "seen");
    steps = jsontree_member(root, "steps");
    for (const struct jsontree *at = steps->first; at != NULL; at = at->next) {
        count++;
    }
    items = arena_array(arena, count, sizeof(*items));
    out->plan.items = items;
    for (const struct jsontree *at = steps->first; at != NULL; at = at->next) {
        if (!file_read_step(at, arena, &items[out->plan.count])) {
            return false;
        }
        out->plan.kinds[items[out->plan.count++].kind]++;
    }
    return !str_is_null(out->cluster_id) && !str_is_null(out->text) &&
           !str_is_null(out->json) && out->seen->kind == JSONTREE_OBJECT;
}

enum err plan_file_parse(const char *path, struct str bytes,
                         struct plan_file *out, struct why *why)
{
    size_t head = strlen(FILE_FORMAT) + FILE_HASH_BYTES;
    char hash[FILE_HASH_BYTES];
    struct str text;
    struct str body;

    *out = (struct plan_file){0};
    text = file_decode(bytes, &out->plan.arena);
    if (!file_starts(text, STR_LIT(FILE_MARK))) {
        return why_set(why, ERR_INVALID,
                       "%s is not a saved plan: make one with `tidemark plan "
                       "--out FILE`, or name a config with --config",
                       path);
    }
    if (text.len > head && !file_starts(text, STR_LIT(FILE_FORMAT))) {
        return why_set(why, ERR_INVALID,
                       "%s was saved by another version of Tidemark: run "
                       "`tidemark plan --out` again",
                       path);
    }
    body =
        str_sub(text.ptr + MIN(head, text.len), text.len - MIN(head, text.len));
    file_hash(body, hash);
    if (body.len == 0 ||
        memcmp(hash, text.ptr + strlen(FILE_FORMAT), strlen(hash)) != 0 ||
        !file_read_body(body, out)) {
        return why_set(why, ERR_DAMAGED,
                       "%s is damaged or was edited: run `tidemark plan --out` "
                       "again",
                       path);
    }
    return ERR_NONE;
}

enum err plan_file_read(const char *path, struct plan_file *out,
                        struct why *why)
{
    char *bytes;
    size_t count;
    enum err err =
        disk_read_all(disk_real(), path, FILE_BYTES_MAX, &bytes, &count, why);

    *out = (struct plan_file){0};
    if (err == ERR_NONE) {
        err = plan_file_parse(path, str_sub(bytes, count), out, why);
        mem_free(bytes);
    }
    return err;
}

/* seen: a member whose name begins with FILE_ALERT. */
static enum err file_check_alert(const struct jsontree *seen,
                                 const struct state *state, struct why *why)
{
    struct str name = str_sub(seen->name.ptr + strlen(FILE_ALERT),
                              seen->name.len - strlen(FILE_ALERT));

    return seen->whole == file_alert_index(state, name)
               ? ERR_NONE
               : why_set(why, ERR_INVALID,
                         "the saved plan is stale: alert \"%.*s\" has changed "
                         "since; run `tidemark plan --out` again",
                         STR_ARG(name));
}

enum err plan_file_check(const struct plan_file *file,
                         const struct state *state, struct why *why)
{
    char hash[FILE_HASH_BYTES];

    if (!str_eq(file->cluster_id, str_of(state->cluster_id))) {
        return why_set(why, ERR_INVALID,
                       "the saved plan is for the cluster %.*s, but the broker "
                       "belongs to the cluster %s: name the right broker with "
                       "--server or --data",
                       STR_ARG(file->cluster_id), state->cluster_id);
    }
    if (file->auth_version >= 0 && file->auth_version != state->auth->version) {
        return why_set(why, ERR_INVALID,
                       "the saved plan is stale: users, ACLs, quotas or the "
                       "mode have changed since; run `tidemark plan --out` "
                       "again");
    }
    for (const struct jsontree *at = file->seen->first; at; at = at->next) {
        bool is_subject = file_starts(at->name, STR_LIT(FILE_SUBJECT));
        size_t start = is_subject ? strlen(FILE_SUBJECT) : 0;
        struct str name = str_sub(at->name.ptr + start, at->name.len - start);

        if (file_starts(at->name, STR_LIT(FILE_ALERT))) {
            if (file_check_alert(at, state, why) != ERR_NONE) {
                return ERR_INVALID;
            }
            continue;
        }
        if (is_subject) {
            file_hash_subject(state->registry, name, hash);
        } else {
            file_hash_topic(state, name, hash);
        }
        if (str_eq(at->text, str_of(hash))) {
            continue;
        }
        return name.len == 0
                   ? why_set(
                         why, ERR_INVALID,
                         "the saved plan is stale: assignors or queues have "
                         "changed since; run `tidemark plan --out` again")
                   : why_set(why, ERR_INVALID,
                             "the saved plan is stale: %s \"%.*s\" has changed "
                             "since; run `tidemark plan --out` again",
                             is_subject ? "subject" : "topic", STR_ARG(name));
    }
    return ERR_NONE;
}

void plan_file_close(struct plan_file *file)
{
    arena_reset(&file->plan.arena);
}
