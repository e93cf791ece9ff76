/* subjects.c - tries each request on a private copy of the registry. So a plan
 * has the registry's own verdicts, and later requests see earlier changes. */
#include "config/plan/subjects.h"

#include "base/array.h"
#include "base/diff_json_core.h"
#include "base/jsontree.h"
#include "base/jsonwrite.h"
#include "base/memtext.h"
#include "base/shell_word.h"
#include "config/settings/settings_schemas.h"
#include "metadata/model/feature_core.h"

#include <ctype.h>
#include <stdlib.h>

enum {
    SUBJECTS_DEPTH_MAX = 100, /* of references */
    SUBJECTS_CHANGES_MAX = 1000,
    SUBJECTS_WRONG_VERSION = 42202,
};

/* A declared subject, while it is compared. */
struct subject {
    const struct settings_subject *wanted;
    enum { SUBJECT_WAITS, SUBJECT_BEGUN, SUBJECT_DONE } progress;
    int32_t version; /* of its schema; 0: it gets none */
    bool is_edited;  /* its schema, or one that it refers to */
};

struct subjects_work {
    const struct subjects_input *input;
    struct subjects_plan plan;
    struct arena *arena;
    struct arena scratch; /* for one subject */
    struct map subjects;
    struct registry_script *script;
    const struct registry *registry; /* after the steps so far */
    const struct jsontree *answer;   /* to the last request, or ... */
    struct str refusal;              /* ... its message */
    const struct jsontree *error;    /* the body of that refusal, or NULL */
};

void subjects_add(struct subjects_plan *plan, struct subject_item item,
                  struct arena *arena)
{
    *ARRAY_PUSH_LEAN(arena, plan->items, plan->count) = item;
    plan->counts[item.action]++;
}

struct str subjects_refusal(struct str body, struct arena *arena)
{
    struct jsontree *tree;
    struct why why;

    if (jsontree_parse(body, arena, &tree, &why) != ERR_NONE ||
        str_is_null(jsontree_member(tree, "message")->text)) {
        return STR_LIT("the registry gave no reason");
    }
    return jsontree_number(tree, "error_code") == SUBJECTS_WRONG_VERSION
               ? STR_LIT("the subject has changed since the plan")
               : jsontree_bytes(tree, "message", arena);
}

/* Adds an item, which stays at its address until the next call. */
static struct subject_item *subjects_tell(struct subjects_work *work,
                                          const struct settings_subject *wanted,
                                          enum subject_action action,
                                          const char *part, struct str text)
{
    subjects_add(&work->plan,
                 (struct subject_item){.action = action,
                                       .subject = wanted->name,
                                       .part = part,
                                       .file = wanted->file,
                                       .line = wanted->line,
                                       .text = arena_str(work->arena, text)},
                 work->arena);
    return &work->plan.items[work->plan.count - 1];
}

/* --- the private registry --- */

static struct registry_request
subjects_request(struct subjects_work *work, const char *method,
                 const char *before, struct str subject, const char *after)
{
    return (struct registry_request){
        .method = str_of(method),
        .target = registry_script_target(work->arena, before, subject, after),
        .is_declared = true};
}

static void subjects_use(struct subjects_work *work,
                         const struct registry *registry)
{
    registry_unref(work->registry);
    work->registry = registry;
}

/* Runs the request, and keeps its change. False: see work->refusal. */
static bool subjects_try(struct subjects_work *work,
                         const struct registry_request *request)
{
    struct registry_answer answer = registry_script_run(
        work->script, work->registry, request, &work->scratch);
    const struct registry *after = NULL;
    struct jsontree *tree;
    struct why why;

    work->error = NULL;
    if (answer.status != 200) {
        work->refusal = subjects_refusal(answer.body, &work->scratch);
        if (!jsontree_parse(answer.body, &work->scratch, &tree, &why)) {
            work->error = tree;
        }
        return false;
    }
    if (jsontree_parse(answer.body, &work->scratch, &tree, &why) ||
        (answer.change != NULL &&
         registry_change(work->registry, answer.change, &after, &why))) {
        work->refusal = arena_str(&work->scratch, str_of(why.text));
        return false;
    }
    if (after != NULL) {
        subjects_use(work, after);
    }
    work->answer = tree;
    return true;
}

const struct registry_version *subjects_latest(const struct registry *registry,
                                               struct str subject,
                                               bool with_deleted)
{
    struct registry_version end = {.subject = subject, .version = INT32_MAX};
    int32_t place = registry_seek(registry, REGISTRY_VERSIONS, &end);
    const struct registry_version *at;

    while ((at = registry_at(registry, REGISTRY_VERSIONS, --place)) != NULL &&
           str_eq(at->subject, subject)) {
        if (with_deleted || !at->is_deleted) {
            return at;
        }
    }
    return NULL;
}

/* --- the newer side wins --- */

static bool subjects_is_edited(const struct subjects_input *input,
                               struct str name, enum declared_part part)
{
    return input->declared == NULL ||
           declared_since(input->declared, name, part) >=
               input->declared->revision;
}

/* Whether the schema with this id may become the subject's next version. */
static bool subjects_may_add(const struct subjects_input *input,
                             const struct subject *subject, int32_t id)
{
    const struct registry *stored = input->registry;
    struct str name = subject->wanted->name;
    struct registry_version key = {.subject = name, .schema_id = id};
    const struct registry_version *use = registry_at(
        stored, REGISTRY_USES, registry_seek(stored, REGISTRY_USES, &key));

    if (input->declared == NULL) {
        return true;
    }
    if (subjects_latest(stored, name, true) != NULL) {
        bool is_deleted =
            subjects_latest(stored, name, false) == NULL ||
            (use != NULL && use->schema_id == id && str_eq(use->subject, name));

        return subject->is_edited && !is_deleted;
    }
    /* A permanently deleted subject leaves only the ids of its schemas. */
    return subject->is_edited || stored == NULL || id > stored->last_id ||
           (input->declared->is_first &&
            registry_find_schema(stored, id) != NULL);
}

/* --- the level and the mode --- */

struct str subjects_word(struct str word, struct arena *arena)
{
    char *lower = arena_alloc(arena, word.len + 1);

    for (size_t i = 0; i < word.len; i++) {
        lower[i] = (char)tolower((unsigned char)word.ptr[i]);
    }
    return str_is_null(word) ? word : str_sub(lower, word.len);
}

static void subjects_compare_setting(struct subjects_work *work,
                                     const struct settings_subject *wanted,
                                     enum declared_part part)
{
    const struct registry_subject key = {.name = wanted->name};
    const struct registry_subject *found =
        registry_find(work->input->registry, REGISTRY_SUBJECTS, &key);
    const struct registry_subject *stored = found == NULL ? &key : found;
    bool is_mode = part == DECLARED_SUBJECT_MODE;
    const char *name = is_mode ? "mode" : "compatibility";
    struct str from = subjects_word(
        is_mode ? stored->mode : stored->compatibility, &work->scratch);
    struct str to = is_mode ? wanted->mode : wanted->compatibility;
    struct registry_request request;
    struct str text;

    if (str_is_null(to) || str_eq(from, to)) {
        return;
    }
    text = arena_printf(&work->scratch, "%s %s -> %s", name,
                        str_is_null(from) ? "default" : from.ptr, to.ptr);
    request = subjects_request(work, "PUT", is_mode ? "/mode/" : "/config/",
                               wanted->name, "");
    request.body = JSON_PRINT(work->arena, JSON_TEXT(name, to));
    if (!str_is_null(from) &&
        (work->input->keeps_settings ||
         !subjects_is_edited(work->input, wanted->name, part))) {
        subjects_tell(work, wanted, SUBJECT_BLOCKED, name, text);
    } else if (subjects_try(work, &request)) {
        subjects_tell(work, wanted, SUBJECT_CHANGE, name, text)->request =
            request;
    } else {
        subjects_tell(work, wanted, SUBJECT_ERROR, name, work->refusal);
    }
}

/* --- the schema --- */

/* The declared subject that gives a reference its version; NULL: the version
 * is stored already, or the config has no schema for it. */
static struct subject *subjects_source(const struct subjects_work *work,
                                       const struct settings_reference *to)
{
    struct subject *source = map_find(&work->subjects, to->subject);
    struct registry_version key = {.subject = to->subject,
                                   .version = to->version};

    return source == NULL || str_is_null(source->wanted->schema) ||
                   registry_find(work->input->registry, REGISTRY_VERSIONS, &key)
               ? NULL
               : source;
}

/* The reference's version; -1: the latest. 0: an item says why it has none. */
static int32_t subjects_resolve(struct subjects_work *work,
                                struct subject *subject,
                                const struct settings_reference *to)
{
    const struct subject *source = subjects_source(work, to);
    enum subject_action action = SUBJECT_NOTE;
    const char *problem;

    if (work->input->level == 0 && (source == NULL || to->version > 0)) {
        problem = "must be in the cluster: `tidemark plan` checks this schema";
    } else if (source == NULL || to->version > 0) {
        return to->version > 0 ? to->version : -1;
    } else if (source->progress != SUBJECT_DONE) {
        action = SUBJECT_ERROR;
        problem =
            "is in a cycle, or in a chain of over 100: remove a reference";
    } else if (source->version == 0) {
        problem = "is left out, and so is this schema";
    } else {
        subject->is_edited |= source->is_edited;
        return source->version;
    }
    subjects_tell(work, subject->wanted, action, "schema",
                  arena_printf(&work->scratch, "the reference \"%s\" %s",
                               to->subject.ptr, problem));
    return 0;
}

/* The body names the next version, so that the registry refuses it if a client
 * was first. Null: a reference has no version. */
static struct str subjects_body(struct subjects_work *work,
                                struct subject *subject)
{
    const struct settings_subject *wanted = subject->wanted;
    const struct registry_version *last =
        subjects_latest(work->input->registry, wanted->name, true);
    struct memtext text;
    struct json body = JSON_BEGIN(
        memtext_open(&text), JSON_TEXT("schema", wanted->schema),
        JSON_WORD("schemaType", registry_type_name(wanted->type)),
        JSON_NUMBER("version", last == NULL ? 1 : last->version + 1));
    struct json list = jsonwrite_array(&body, "references");
    int32_t version = -1;
    struct str out;

    for (size_t i = 0; i < wanted->references_count && version != 0; i++) {
        const struct settings_reference *to = &wanted->references[i];

        version = subjects_resolve(work, subject, to);
        JSON_ADD(&list, JSON_OBJECT(NULL, JSON_TEXT("name", to->name),
                                    JSON_TEXT("subject", to->subject),
                                    JSON_NUMBER("version", version)));
    }
    jsonwrite_end(&list);
    jsonwrite_end(&body);
    out = version == 0 ? STR_NULL : arena_str(work->arena, memtext_get(&text));
    memtext_free(&text);
    return out;
}

/* Compares a member of two answers: as JSON if it is that, else by lines. */
static void subjects_diff_member(struct diff *diff, const char *name,
                                 const struct jsontree *const answers[2])
{
    struct jsonscan_value values[2];

    for (int i = 0; i < 2; i++) {
        const struct jsontree *member = jsontree_member(answers[i], name);
        struct str text =
            JSON_PRINT(diff->arena, member->kind == JSONTREE_NULL
                                        ? JSON_RAW(name, STR_LIT("[]"))
                                        : JSON_TREE(name, member));
        struct jsonscan scan = {.at = text.ptr, .end = text.ptr + text.len};
        struct jsonscan_value key;

        must(jsonscan_next(&scan, &key, &values[i]));
    }
    diff_json(diff, str_of(name), &values[0], &values[1]);
}

/* Compares an older version with the one in work->answer. */
static const struct diff *subjects_diff(struct subjects_work *work,
                                        const struct registry_version *old)
{
    struct registry_request request = subjects_request(
        work, "GET", "/subjects/", old->subject,
        arena_printf(&work->scratch, "/versions/%d", old->version).ptr);
    const struct jsontree *answers[2] = {NULL, work->answer};
    struct diff *diff = ARENA_NEW(work->arena, struct diff);

    *diff = (struct diff){.arena = work->arena,
                          .count_max = SUBJECTS_CHANGES_MAX,
                          .pairs_by_name = true};
    if (work->input->declared == NULL && subjects_try(work, &request)) {
        answers[0] = work->answer;
        subjects_diff_member(diff, "schema", answers);
        if (diff->count == 0) { /* fields may have moved */
            diff->pairs_by_name = false;
            subjects_diff_member(diff, "schema", answers);
        }
        diff->pairs_by_name = true;
        subjects_diff_member(diff, "references", answers);
    }
    return diff;
}

/* The error's line becomes a place in the included file. */
static void subjects_refuse_schema(struct subjects_work *work,
                                   const struct subject *subject)
{
    const struct settings_subject *wanted = subject->wanted;
    /* Only the cluster knows whether the latest version has the flaw too. */
    bool may_pass = work->input->level == 0 && work->error != NULL &&
                    jsontree_member(work->error, "is_flaw")->whole;
    struct subject_item *item =
        subjects_tell(work, wanted, may_pass ? SUBJECT_NOTE : SUBJECT_ERROR,
                      "schema", work->refusal);

    work->plan.new_errors += subject->is_edited;
    if (wanted->schema_file != NULL && work->error != NULL &&
        jsontree_number(work->error, "line") > 0) {
        item->file = wanted->schema_file;
        item->line = (int)jsontree_number(work->error, "line");
        item->text = jsontree_bytes(work->error, "reason", work->arena);
    }
    if (may_pass) {
        item->text = arena_printf(work->arena,
                                  "%s; `tidemark plan` refuses this unless the "
                                  "subject was imported with it",
                                  item->text.ptr);
    }
}

static const struct registry_schema *
subjects_copy_schema(struct subjects_work *work, int32_t id)
{
    const struct registry_schema *found =
        registry_find_schema(work->registry, id);
    struct registry_schema *copy =
        ARENA_NEW(work->arena, struct registry_schema);

    if (found == NULL) {
        return NULL;
    }
    *copy = (struct registry_schema){
        .id = id,
        .type = found->type,
        .fingerprint = arena_str(work->arena, found->fingerprint),
        .form = arena_str(work->arena, found->form)};
    return copy;
}

/* With a strict file, later versions are a difference that apply leaves. */
static void subjects_note_later(struct subjects_work *work,
                                const struct subject *subject, int32_t latest)
{
    struct str name = subject->wanted->name;
    struct str text = arena_printf(&work->scratch,
                                   "the file has version %d; the latest is %d",
                                   subject->version, latest);

    if (work->input->settings->strict) {
        work->plan.outdated++;
        text = arena_printf(
            &work->scratch,
            "%s\nto withdraw the later versions: tidemark schema rollback %s%s "
            "%d",
            text.ptr, name.ptr[0] == '-' ? "-- " : "",
            shell_word(&work->scratch, name, "SUBJECT").ptr, subject->version);
    }
    subjects_tell(work, subject->wanted, SUBJECT_NOTE, "schema", text)
        ->version = subject->version;
}

/* False: a broker must not add the version. */
static bool subjects_compare_schema(struct subjects_work *work,
                                    struct subject *subject)
{
    const struct settings_subject *wanted = subject->wanted;
    const struct registry_version *latest =
        subjects_latest(work->input->registry, wanted->name, false);
    struct registry_request find =
        subjects_request(work, "POST", "/subjects/", wanted->name, "");
    struct registry_request add =
        subjects_request(work, "POST", "/subjects/", wanted->name, "/versions");
    struct subject_item *item;

    add.body = find.body = subjects_body(work, subject);
    if (str_is_null(add.body)) {
        return true;
    }
    if (latest != NULL && subjects_try(work, &find)) {
        subject->version = (int32_t)jsontree_number(work->answer, "version");
        if (subject->version < latest->version) {
            subjects_note_later(work, subject, latest->version);
        }
    } else if (!subjects_try(work, &add)) {
        subjects_refuse_schema(work, subject);
    } else if (subjects_may_add(work->input, subject,
                                (int32_t)jsontree_number(work->answer, "id"))) {
        subject->version = (int32_t)jsontree_number(work->answer, "version");
        item = subjects_tell(
            work, wanted, latest == NULL ? SUBJECT_CREATE : SUBJECT_CHANGE,
            "schema",
            arena_printf(&work->scratch, "new version %d", subject->version));
        item->version = subject->version;
        item->request = add;
        if (jsontree_member(work->answer, "warning")->text.len > 0) {
            *ARRAY_PUSH_LEAN(work->arena, item->warnings,
                             item->warnings_count) =
                jsontree_bytes(work->answer, "warning", work->arena);
        }
        if (latest != NULL) {
            item->before = subjects_copy_schema(work, latest->schema_id);
            item->after = subjects_copy_schema(
                work, (int32_t)jsontree_number(work->answer, "id"));
            item->diff = subjects_diff(work, latest);
        }
    } else {
        return false;
    }
    return true;
}

/* --- the order --- */

/* Notes a new subject that probably lacks its "-value". */
static void subjects_check_name(struct subjects_work *work,
                                const struct settings_subject *wanted)
{
    struct str usual =
        arena_printf(&work->scratch, "%s-value", wanted->name.ptr);

    if (settings_find_topic(work->input->settings, wanted->name) != NULL &&
        map_find(&work->subjects, usual) == NULL &&
        subjects_latest(work->input->registry, wanted->name, true) == NULL) {
        subjects_tell(work, wanted, SUBJECT_NOTE, NULL,
                      arena_printf(&work->scratch,
                                   "a topic has this name, but its serializers "
                                   "use another subject: did you mean \"%s\"?",
                                   usual.ptr));
    }
}

/* The mode and the level come first, because they decide on the version. */
static void subjects_compare_one(struct subjects_work *work,
                                 struct subject *subject)
{
    const struct settings_subject *wanted = subject->wanted;
    const struct registry *registry = registry_ref(work->registry);
    struct subjects_plan plan = work->plan;

    subjects_compare_setting(work, wanted, DECLARED_SUBJECT_MODE);
    subjects_compare_setting(work, wanted, DECLARED_SUBJECT_LEVEL);
    if (!str_is_null(wanted->schema) &&
        !subjects_compare_schema(work, subject)) {
        /* A deleted subject must not get its mode and level back either. */
        work->plan = plan;
        subjects_use(work, registry_ref(registry));
        subjects_tell(work, wanted, SUBJECT_BLOCKED, "schema",
                      STR_LIT("a new version, which could undo a deletion or a "
                              "later change"));
    }
    registry_unref(registry);
    subjects_check_name(work, wanted);
    arena_reset(&work->scratch);
}

/* Compares a subject after those that it refers to. subject: may be NULL. */
static void subjects_visit(struct subjects_work *work, struct subject *subject,
                           int depth)
{
    if (subject == NULL || subject->progress != SUBJECT_WAITS ||
        subject->wanted->absent || depth > SUBJECTS_DEPTH_MAX) {
        return;
    }
    subject->progress = SUBJECT_BEGUN;
    for (size_t i = 0; i < subject->wanted->references_count; i++) {
        subjects_visit(work,
                       subjects_source(work, &subject->wanted->references[i]),
                       depth + 1);
    }
    subjects_compare_one(work, subject);
    subject->progress = SUBJECT_DONE;
}

/* Tries each deletion. Returns whether any passed: that may free a subject that
 * it referred to. is_last: a refusal is an error. */
static bool subjects_delete(struct subjects_work *work, bool is_last)
{
    const struct subjects_input *input = work->input;
    size_t before = work->plan.count;

    for (size_t i = 0; i < input->settings->subject_count; i++) {
        const struct settings_subject *wanted = &input->settings->subjects[i];
        struct registry_request request;

        if (!wanted->absent ||
            subjects_latest(work->registry, wanted->name, false) == NULL) {
            continue;
        }
        request =
            subjects_request(work, "DELETE", "/subjects/", wanted->name, "");
        if (subjects_try(work, &request)) {
            subjects_tell(
                work, wanted,
                input->allow_delete ? SUBJECT_DELETE : SUBJECT_BLOCKED, NULL,
                STR_LIT("state = \"absent\"; its schemas stay readable by id"))
                ->request = request;
        } else if (is_last) {
            subjects_tell(work, wanted, SUBJECT_ERROR, NULL, work->refusal);
        }
        arena_reset(&work->scratch);
    }
    return work->plan.count > before;
}

struct subjects_plan subjects_compare(const struct subjects_input *input,
                                      struct arena *arena)
{
    const struct settings_subject *wanted = input->settings->subjects;
    size_t count = input->settings->subject_count;
    struct subjects_work work = {.input = input, .arena = arena};
    struct subject *all = arena_array(arena, count, sizeof(*all));
    struct why why;

    if (count > 0 && input->level > 0 &&
        feature_require(input->level, REGISTRY_LEVEL, &why, "schemas need")) {
        subjects_tell(&work, wanted, SUBJECT_ERROR, NULL,
                      arena_str(arena, str_of(why.text)));
        return work.plan;
    }
    work.script = registry_script_open();
    work.registry = registry_ref(input->registry);
    for (size_t i = 0; i < count; i++) {
        all[i].wanted = &wanted[i];
        all[i].is_edited =
            subjects_is_edited(input, wanted[i].name, DECLARED_SUBJECT_SCHEMA);
        (void)map_put(&work.subjects, wanted[i].name, &all[i]);
    }
    subjects_visit(&work, map_find(&work.subjects, STR_LIT(REGISTRY_DEFAULTS)),
                   0);
    for (size_t i = 0; i < count; i++) {
        subjects_visit(&work, &all[i], 0);
    }
    if (input->lacks_mirrors &&
        registry_last_id(input->registry) < STATE_SCHEMA_ID_GAP &&
        registry_last_id(work.registry) > registry_last_id(input->registry)) {
        subjects_tell(
            &work, wanted, SUBJECT_ERROR, NULL,
            STR_LIT("a new schema could take an id of the mirror's source: put "
                    "`mirrors` in force first, with SIGHUP"));
    }
    if (input->after != NULL) {
        *input->after = registry_ref(work.registry);
    }
    while (subjects_delete(&work, false)) {
    }
    (void)subjects_delete(&work, true);
    map_fini(&work.subjects);
    registry_unref(work.registry);
    registry_script_close(work.script);
    return work.plan;
}
