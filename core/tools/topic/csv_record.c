/* csv_record.c - see csv_record.h. */
#include "tools/topic/csv_record.h"

#include "base/args.h"

enum { RECORD_DEPTH_MAX = 32 };

/* Whether the dots of a title separate names: "a.b", but not "No." or "Amt.
 * due". */
static bool record_is_path(struct str title)
{
    size_t dots = 0;

    for (size_t i = 0; i < title.len; i++) {
        if (title.ptr[i] == '.' &&
            (i == 0 || i + 1 == title.len || title.ptr[i + 1] == '.' ||
             title.ptr[i + 1] == ' ' || ++dots == RECORD_DEPTH_MAX)) {
            return false;
        }
    }
    return dots > 0;
}

/* Whether the title is a path in this record, and not the name of one field. */
static bool record_is_split(const struct csv_field *record, struct str title)
{
    return record_is_path(title) &&
           !str_eq(csv_field_find(record, title).name, title);
}

static struct csv_member *record_find_or_add(struct csv_record *record,
                                             struct csv_member *parent,
                                             struct str name)
{
    struct csv_field field = csv_field_find(&parent->field, name);
    struct str spelled = str_is_null(field.name) ? name : field.name;
    struct str id = arena_printf(&record->arena, "%p %.*s", (void *)parent,
                                 STR_ARG(spelled));
    struct csv_member *member = map_find(&record->members, id);

    if (member == NULL) {
        member = ARENA_NEW(&record->arena, struct csv_member);
        member->field = field;
        member->name = arena_str(&record->arena, spelled);
        *(parent->last == NULL ? &parent->first : &parent->last->next) = member;
        parent->last = member;
        map_put(&record->members, id, member);
    }
    return member;
}

static enum err record_place(struct csv_record *record, struct csv_member *at,
                             const struct csv_column *column, struct why *why)
{
    struct str path = column->title;

    if (!record_is_split(&at->field, path)) {
        at = record_find_or_add(record, at, path);
        path = STR_NULL;
    }
    while (!str_is_null(path) && at->column == NULL) {
        at = record_find_or_add(record, at, format_path_next(&path));
    }
    if (at->column != NULL || at->first != NULL) {
        return why_set(why, ERR_INVALID,
                       "column \"%.*s\" and an earlier column both fill the "
                       "field \"%.*s\"; rename or remove one",
                       CSV_SHOWN(column->title), CSV_SHOWN(at->name));
    }
    at->column = column;
    return ERR_NONE;
}

/* The column that an option names. NULL: there is none; see why. */
static struct csv_column *record_find_column(const struct csv_table *table,
                                             const char *title, struct why *why)
{
    struct args_guess guess = {.typed = str_of(title)};
    struct csv_column *found = NULL;

    for (size_t i = 0; i < table->width; i++) {
        struct str own = table->columns[i].title;

        if (str_eq(own, guess.typed) ||
            (found == NULL && csv_is_same_title(own, guess.typed))) {
            found = &table->columns[i];
        }
        args_guess(&guess, own, own);
    }
    if (found == NULL) {
        struct str meant =
            guess.nearest.len > 0 ? guess.nearest : table->columns[0].title;

        why_set(why, ERR_INVALID,
                "the header has no column \"%s\"; choose one such as \"%.*s\"",
                title, CSV_SHOWN(meant));
    }
    return found;
}

static enum err record_lay_out_key(struct csv_record *record,
                                   const struct csv_table *table,
                                   struct why *why)
{
    enum err err = ERR_NONE;

    for (size_t i = 0; !err && i < record->key_count; i++) {
        struct csv_column *column =
            record_find_column(table, record->key_titles[i], why);

        if (column == NULL) {
            return why_wrap(why, ERR_INVALID, "--key-column");
        }
        column->is_key = true;
        if (record->key_count > 1 || record->key.field.type == CSV_NESTED) {
            err = record_place(record, &record->key, column, why);
        } else {
            record->key.column = column;
        }
    }
    return err;
}

/* A key's column is also in the value, unless its schema could refuse it. */
static bool record_is_in_value(const struct csv_record *record,
                               const struct csv_column *column)
{
    const struct csv_field *value = &record->value.field;
    struct str path = column->title;
    struct str name =
        record_is_split(value, path) ? format_path_next(&path) : path;

    return name.len > 0 && (!column->is_key || !value->is_closed ||
                            !str_is_null(csv_field_find(value, name).name));
}

enum err csv_record_lay_out(struct csv_record *record, struct csv_table *table,
                            struct why *why)
{
    enum err err = record_lay_out_key(record, table, why);

    for (size_t i = 0; !err && i < record->text_count; i++) {
        struct csv_column *column =
            record_find_column(table, record->text_titles[i], why);

        if (column == NULL) {
            return why_wrap(why, ERR_INVALID, "--text");
        }
        column->is_text = true;
    }
    for (size_t i = 0; !err && i < table->width; i++) {
        if (record_is_in_value(record, &table->columns[i])) {
            err = record_place(record, &record->value, &table->columns[i], why);
        }
    }
    memtext_open(&record->json);
    return err;
}

// NOLINTNEXTLINE(misc-no-recursion): RECORD_DEPTH_MAX bounds it
static bool record_is_empty(const struct csv_member *member)
{
    const struct csv_member *at = member->first;

    while (at != NULL && record_is_empty(at)) {
        at = at->next;
    }
    return member->column == NULL ? at == NULL : member->column->cell.len == 0;
}

// NOLINTNEXTLINE(misc-no-recursion): RECORD_DEPTH_MAX bounds it
static enum err record_write_member(const struct csv_member *member,
                                    struct json *out, struct arena *arena,
                                    struct why *why)
{
    const struct csv_field *field = &member->field;
    enum err err = ERR_NONE;
    struct json object;

    if (member->column != NULL) {
        return csv_column_write(member->column, field, member->name, out, arena,
                                why);
    }
    if ((field->is_nullable || field->is_optional) && member->name.len > 0 &&
        record_is_empty(member)) {
        JSON_ADD(out, JSON_IF(field->is_nullable, JSON_NULL(member->name)));
        return ERR_NONE;
    }
    object = jsonwrite_open(out, member->name, true);
    for (const struct csv_member *at = member->first; !err && at != NULL;
         at = at->next) {
        err = record_write_member(at, &object, arena, why);
    }
    jsonwrite_end(&object);
    return err;
}

static enum err record_print(struct csv_record *record,
                             const struct csv_member *root, struct arena *arena,
                             struct str *out, struct why *why)
{
    struct json bare = jsonwrite_bare(record->json.out);
    enum err err;

    must(fseek(record->json.out, 0, SEEK_SET) == 0);
    err = record_write_member(root, &bare, arena, why);
    *out = arena_str(arena, memtext_get(&record->json));
    return err;
}

enum err csv_record_write(struct csv_record *record, struct arena *arena,
                          struct str *key, struct str *value, struct why *why)
{
    enum err err = record_print(record, &record->value, arena, value, why);

    *key = STR_NULL;
    if (err || record->key_count == 0) {
        return err;
    }
    if (record_is_empty(&record->key)) {
        return why_set(why, ERR_INVALID,
                       "column \"%s\" is empty, but it is the key; fill it in, "
                       "or remove the row",
                       record->key_titles[0]);
    }
    if (record->key.column != NULL && record->key.field.type == CSV_UNTYPED) {
        *key = record->key.column->cell;
        return ERR_NONE;
    }
    return record_print(record, &record->key, arena, key, why);
}

void csv_record_fini(struct csv_record *record)
{
    if (record->json.out != NULL) {
        memtext_free(&record->json);
    }
    map_fini(&record->members);
    arena_reset(&record->arena);
}
