/* subjects_write.c - see subjects_write.h. */
#include "config/plan/subjects_write.h"

#include "config/plan/plan_private.h"
#include "plugin/lua/value.h"

const char *subjects_line(const struct subject_item *item, struct str text,
                          struct arena *arena)
{
    struct str line = arena_printf(arena, "%s:%d: schemas.%s: %s", item->file,
                                   item->line, item->subject.ptr, text.ptr);

    for (char *at = strchr((char *)line.ptr, '\n'); at != NULL;
         at = strchr(at, '\n')) {
        *at = ' ';
    }
    return value_escape(arena, line).ptr;
}

void subjects_write_json(const struct subjects_plan *plan, FILE *out)
{
    static const char *const actions[SUBJECT_ACTIONS] = {
        "add", "change", "remove", "remove", NULL, "keep"};

    for (size_t i = 0; i < plan->count; i++) {
        const struct subject_item *item = &plan->items[i];
        bool is_error = item->action == SUBJECT_ERROR;
        struct json row = JSON_BEGIN(
            out, JSON_WORD("kind", is_error ? "error" : "subject"),
            JSON_TEXT("subject", item->subject),
            JSON_OPTIONAL(JSON_WORD("action", actions[item->action])),
            JSON_OPTIONAL(JSON_WORD("part", item->part)),
            JSON_IF(item->version > 0, JSON_NUMBER("version", item->version)),
            JSON_TEXT(is_error ? "why" : "text", item->text),
            JSON_IF(item->action == SUBJECT_BLOCKED,
                    JSON_WORD("needs", "--allow-delete")),
            JSON_WORD("file", item->file), JSON_NUMBER("line", item->line));

        if (item->warnings_count > 0) {
            JSON_ADD(&row, JSON_TEXTS("warnings", item->warnings,
                                      item->warnings_count));
        }
        if (item->diff != NULL) {
            plan_diff_write(item->diff, &row);
        }
        jsonwrite_end_row(&row);
    }
}

void subjects_write_steps(const struct subjects_plan *plan, struct json *file)
{
    struct json steps = jsonwrite_array(file, "subjects");

    for (size_t i = 0; i < plan->count; i++) {
        const struct subject_item *item = &plan->items[i];

        if (item->action <= SUBJECT_DELETE) {
            jsonwrite_new_line(&steps);
            JSON_ADD(&steps,
                     JSON_OBJECT(NULL, JSON_NUMBER("action", item->action),
                                 JSON_TEXT("subject", item->subject),
                                 JSON_WORD("part", item->part),
                                 JSON_WORD("file", item->file),
                                 JSON_NUMBER("line", item->line),
                                 JSON_TEXT("method", item->request.method),
                                 JSON_TEXT("target", item->request.target),
                                 JSON_TEXT("body", item->request.body)));
        }
    }
    jsonwrite_end(&steps);
}

bool subjects_read_steps(const struct jsontree *file, struct arena *arena,
                         struct subjects_plan *out)
{
    for (const struct jsontree *at = jsontree_member(file, "subjects")->first;
         at != NULL; at = at->next) {
        int64_t action = jsontree_number(at, "action");
        struct subject_item item = {
            .action = (enum subject_action)action,
            .subject = jsontree_bytes(at, "subject", arena),
            .part = jsontree_bytes(at, "part", arena).ptr,
            .file = jsontree_bytes(at, "file", arena).ptr,
            .line = (int)jsontree_number(at, "line"),
            .request = {.method = jsontree_member(at, "method")->text,
                        .target = jsontree_member(at, "target")->text,
                        .body = jsontree_member(at, "body")->text}};

        if (action < 0 || action > SUBJECT_DELETE || item.file == NULL ||
            str_is_null(item.subject)) {
            return false;
        }
        subjects_add(out, item, arena);
    }
    return true;
}
