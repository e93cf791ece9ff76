/* export_subjects.c - writes the latest version of each subject. */
#include "tools/plan/export.h"

#include "base/jsontree.h"
#include "base/jsonwrite.h"
#include "config/plan/subjects.h"
#include "tools/plan/literal.h"

/* A subject in the words of a config. Null texts are left out. */
struct exported {
    struct str name;
    struct str type;
    struct str compatibility;
    struct str mode;
    struct str schema;
    struct str references;
};

static struct exported exported_at(const struct registry *registry,
                                   int32_t place, struct arena *arena)
{
    const struct registry_subject *subject =
        registry_at(registry, REGISTRY_SUBJECTS, place);
    const struct registry_version *latest =
        subjects_latest(registry, subject->name, false);
    struct exported out = {.name = subject->name,
                           .compatibility =
                               subjects_word(subject->compatibility, arena)};

    if (!str_eq(subject->mode, STR_LIT("IMPORT"))) {
        out.mode = subjects_word(subject->mode, arena);
    }
    if (latest != NULL) {
        const struct registry_schema *schema =
            registry_find_schema(registry, latest->schema_id);

        out.type =
            subjects_word(str_of(registry_type_name(schema->type)), arena);
        out.schema = schema->text;
        out.references = schema->references;
    }
    return out;
}

static void exported_write_text(FILE *out, const char *key, struct str text)
{
    if (!str_is_null(text)) {
        fprintf(out, "    %s = ", key);
        literal_text(out, text);
        fputs(",\n", out);
    }
}

/* A reference names its version only if the file has another one. */
static void exported_write_references(const struct registry *registry,
                                      const struct jsontree *list, FILE *out)
{
    fputs("    references = {\n", out);
    for (const struct jsontree *at = list->first; at != NULL; at = at->next) {
        struct str subject = jsontree_member(at, "subject")->text;
        int version = (int)jsontree_number(at, "version");
        const struct registry_version *latest =
            subjects_latest(registry, subject, false);
        bool is_latest = latest != NULL && latest->version == version;

        fputs("      ", out);
        literal_key(out, jsontree_member(at, "name")->text);
        fputs(is_latest ? "" : "{ subject = ", out);
        literal_text(out, subject);
        if (!is_latest) {
            fprintf(out, ", version = %d }", version);
        }
        fputs(",\n", out);
    }
    fputs("    },\n", out);
}

static void exported_write_lua(const struct registry *registry,
                               const struct exported *one, struct arena *arena,
                               FILE *out)
{
    struct jsontree *list;
    struct why why;

    fputs("  ", out);
    literal_key(out, one->name);
    fputs("{\n", out);
    exported_write_text(out, "type", one->type);
    exported_write_text(out, "compatibility", one->compatibility);
    exported_write_text(out, "mode", one->mode);
    exported_write_text(out, "schema", one->schema);
    if (!str_is_null(one->references) &&
        jsontree_parse(one->references, arena, &list, &why) == ERR_NONE) {
        exported_write_references(registry, list, out);
    }
    fputs("  },\n", out);
}

void export_write_subjects(const struct export *export, bool is_json, FILE *out)
{
    static const char head[] =
        "\n-- The latest versions. A new cluster would give them other ids "
        "than those in your\n-- records, so run `tidemark schema import` there "
        "first.\nschemas = {\n";
    const struct registry *registry =
        export->state == NULL || export->patterns_count > 0
            ? NULL
            : export->state->registry;
    struct arena arena = {0};
    size_t written = 0;

    for (int32_t i = 0; i < registry_count(registry, REGISTRY_SUBJECTS); i++) {
        struct exported one = exported_at(registry, i, &arena);

        if (one.type.len + one.compatibility.len + one.mode.len == 0) {
            continue;
        }
        if (is_json) {
            JSON_ROW(
                out, JSON_TEXT("subject", one.name),
                JSON_OPTIONAL(JSON_TEXT("type", one.type)),
                JSON_OPTIONAL(JSON_TEXT("compatibility", one.compatibility)),
                JSON_OPTIONAL(JSON_TEXT("mode", one.mode)),
                JSON_OPTIONAL(JSON_TEXT("schema", one.schema)),
                JSON_OPTIONAL(JSON_RAW("references", one.references)));
        } else {
            fputs(written++ == 0 ? head : "", out);
            exported_write_lua(registry, &one, &arena, out);
        }
    }
    fputs(written > 0 ? "}\n" : "", out);
    arena_reset(&arena);
}
