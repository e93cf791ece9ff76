/* spelling.c - takes notes for decoders, and finds them for encoders.
 *
 * A note names its table by address. The collector can give that address to a
 * new table, so a table with a copy of its notes is named by its address plus
 * one: a new table has no copy, and never finds them by place. */
#include "plugin/tm/spelling.h"

#include "base/checksum.h"
#include "base/decimal.h"
#include "base/text.h"
#include "plugin/tm/tm.h"
#include <lauxlib.h>

/* A userdata: a table's notes, followed by their texts. */
struct spelling_copy {
    uint64_t call; /* the last call whose list had these notes */
    uint32_t count;
    bool is_array;
    struct note notes[];
};

/* Its address is the registry's key for the copies, by weak tables. */
static const char spelling_copies = 0;

static struct spellings *spelling_state(lua_State *lua)
{
    return &tm_host_of(lua)->spellings;
}

void spelling_end_call(struct spellings *spellings)
{
    if (spellings->call.kinds != 0) {
        notes_clear(&spellings->call);
        spellings->calls++;
    }
}

void spelling_end_load(struct spellings *spellings)
{
    notes_fini(&spellings->load);
    spellings->load = spellings->call;
    spellings->call = (struct notes){0};
    spellings->calls++;
    spellings->is_lenient = false;
}

void spelling_fini(struct spellings *spellings)
{
    notes_fini(&spellings->call);
    notes_fini(&spellings->load);
}

static uint64_t spelling_hash(struct str name)
{
    return checksum_xxh64(name, 0);
}

static enum note_kind spelling_kind(lua_State *lua, int index)
{
    switch (lua_type(lua, index)) {
    case LUA_TNUMBER:
        return lua_isinteger(lua, index) ? NOTE_INTEGER : NOTE_FLOAT;
    case LUA_TSTRING:
        return NOTE_STRING;
    default:
        return NOTE_MEMBER;
    }
}

/* The value at index, as a note has it. */
static uint64_t spelling_value(lua_State *lua, int index, enum note_kind kind)
{
    double number;
    uint64_t bits;

    switch (kind) {
    case NOTE_FLOAT:
        number = lua_tonumber(lua, index);
        memcpy(&bits, &number, sizeof(bits));
        return bits;
    case NOTE_INTEGER:
        return (uint64_t)lua_tointeger(lua, index);
    case NOTE_STRING:
        return spelling_hash(tm_check_str(lua, index));
    default:
        return (uintptr_t)lua_topointer(lua, index) +
               (uint64_t)lua_type(lua, index) * 2 +
               (uint64_t)lua_toboolean(lua, index);
    }
}

/* --- decoding --- */

struct spelling_source spelling_begin(lua_State *lua)
{
    return (struct spelling_source){.table = (uintptr_t)lua_topointer(lua, -1),
                                    .first = spelling_state(lua)->call.count};
}

void spelling_note(lua_State *lua, struct spelling_source *in,
                   lua_Integer index, enum note_form form, struct str text)
{
    struct spellings *state = spelling_state(lua);
    enum note_kind kind = spelling_kind(lua, -1);
    struct note note = {
        .value = spelling_value(lua, -1, kind),
        .kind = (uint8_t)(form == NOTE_REPEATED ? NOTE_MEMBER : kind),
        .form = (uint8_t)form};

    if (state->is_off) {
        return;
    }
    if (in != NULL) {
        note.table = in->table;
        note.key = index != 0 ? (uint64_t)index
                              : spelling_value(lua, -2, spelling_kind(lua, -2));
        in->needs_copy |= form != NOTE_PLAIN;
    }
    notes_add(&state->call, &note, text);
}

/* Whether only the input can tell if the value at the top equals another one.
 * Equal floats may have had different digits. */
static bool spelling_needs_text(lua_State *lua)
{
    return lua_istable(lua, -1) || spelling_kind(lua, -1) == NOTE_FLOAT;
}

void spelling_set(lua_State *lua, struct spelling_source *in)
{
    bool is_repeated;
    bool is_equal;

    lua_pushvalue(lua, -2);
    is_repeated = lua_rawget(lua, -4) != LUA_TNIL;
    is_equal = lua_rawequal(lua, -1, -2);
    lua_pop(lua, 1);
    if (is_repeated && spelling_needs_text(lua)) {
        in->must_compare = true;
    } else if (is_repeated && !is_equal) {
        spelling_note(lua, in, 0, NOTE_REPEATED, STR_NULL);
    }
    lua_rawset(lua, -3);
}

void spelling_compare(lua_State *lua, struct spelling_source *in,
                      struct str text)
{
    lua_Integer hash = (lua_Integer)spelling_hash(text);
    bool differs;

    lua_pushvalue(lua, -1);
    differs = lua_rawget(lua, -3) != LUA_TNIL && lua_tointeger(lua, -1) != hash;
    lua_pop(lua, 1);
    lua_pushvalue(lua, -1);
    lua_rawget(lua, -4);
    if (differs && spelling_needs_text(lua)) {
        spelling_note(lua, in, 0, NOTE_REPEATED, STR_NULL);
    }
    lua_pop(lua, 1);
    lua_pushinteger(lua, hash);
    lua_rawset(lua, -3);
}

/* Pushes a copy of the table's notes, and renames the table in them. */
static struct spelling_copy *
spelling_push_copy(lua_State *lua, struct notes *notes,
                   const struct spelling_source *in)
{
    struct spelling_copy *copy;
    size_t bytes = sizeof(*copy);
    uint32_t count = 0;
    uint32_t text_at = 0;

    for (uint32_t i = in->first; i < notes->count; i++) {
        if (notes->items[i].table == in->table) {
            bytes += sizeof(struct note) + notes->items[i].text_bytes;
            count++;
        }
    }
    copy = lua_newuserdatauv(lua, bytes, 0);
    copy->count = 0;
    for (uint32_t i = in->first; i < notes->count; i++) {
        struct note *note = &notes->items[i];

        if (note->table == in->table) {
            note->table++;
            memcpy((char *)&copy->notes[count] + text_at,
                   notes_text(notes, note).ptr, note->text_bytes);
            copy->notes[copy->count] = *note;
            copy->notes[copy->count++].text_at = text_at;
            text_at += note->text_bytes;
        }
    }
    return copy;
}

void spelling_end(lua_State *lua, const struct spelling_source *in,
                  bool is_array)
{
    struct spellings *state;
    struct spelling_copy *copy;

    if (!in->needs_copy) {
        return;
    }
    state = spelling_state(lua);
    tm_push_weak_table(lua, &spelling_copies);
    lua_pushvalue(lua, -2);
    copy = spelling_push_copy(lua, &state->call, in);
    copy->call = state->calls;
    copy->is_array = is_array;
    lua_rawset(lua, -3);
    lua_pop(lua, 1);
    state->has_copies = true;
}

/* --- encoding --- */

/* Adds "items.0.name" to the buffer, with bytes that are not UTF-8 as "?". */
static void spelling_add_path(luaL_Buffer *out,
                              const struct spelling_field *field)
{
    if (field->parent->parent != NULL) {
        spelling_add_path(out, field->parent);
        luaL_addchar(out, '.');
    }
    if (str_is_null(field->name)) {
        lua_pushinteger(out->L, field->index - 1);
        luaL_addvalue(out);
    }
    for (struct str rest = field->name; rest.len > 0;) {
        size_t bytes = rest.ptr[0] == '\0' ? 0 : text_character(rest);

        luaL_addlstring(out, bytes == 0 ? "?" : rest.ptr, MAX(bytes, 1));
        rest = str_sub(rest.ptr + MAX(bytes, 1), rest.len - MAX(bytes, 1));
    }
}

int spelling_refuse(lua_State *lua, const struct spelling_field *field,
                    const char *format, ...)
{
    const char *reason;
    luaL_Buffer path;
    va_list arguments;

    luaL_checkstack(lua, 8, "an error");
    va_start(arguments, format);
    reason = lua_pushvfstring(lua, format, arguments);
    va_end(arguments);
    if (field == NULL || field->parent == NULL) {
        return luaL_error(lua, "%s", reason);
    }
    luaL_buffinit(lua, &path);
    spelling_add_path(&path, field);
    luaL_pushresult(&path);
    return luaL_error(lua, "field \"%s\": %s", lua_tostring(lua, -1), reason);
}

/* Whether an item of the array at index is not the value that was noted. */
static bool spelling_is_shifted(lua_State *lua, int index,
                                const struct spelling_copy *copy)
{
    bool is_shifted = false;

    for (uint32_t i = 0; i < copy->count && !is_shifted; i++) {
        const struct note *note = &copy->notes[i];

        lua_rawgeti(lua, index, (lua_Integer)note->key);
        is_shifted = spelling_kind(lua, -1) != note->kind ||
                     spelling_value(lua, -1, note->kind) != note->value;
        lua_pop(lua, 1);
    }
    return is_shifted;
}

/* Adds the notes of a table from an earlier call to those of this call. */
static void spelling_recall(struct spellings *state, struct spelling_copy *copy)
{
    const char *texts = (const char *)&copy->notes[copy->count];

    for (uint32_t i = 0; i < copy->count; i++) {
        const struct note *note = &copy->notes[i];

        notes_add(&state->call, note,
                  str_sub(texts + note->text_at, note->text_bytes));
    }
    copy->call = state->calls;
}

struct spelling_field spelling_enter(lua_State *lua, int index,
                                     const struct spelling_field *field)
{
    struct spellings *state = spelling_state(lua);
    struct spelling_field member = {.parent = field,
                                    .in.table =
                                        (uintptr_t)lua_topointer(lua, index),
                                    .depth = field->depth + 1};
    struct spelling_copy *copy;

    if (field->depth >= TM_DEPTH_MAX) {
        luaL_error(lua, "tables in tables, more than %d deep", TM_DEPTH_MAX);
    }
    luaL_checkstack(lua, 8, "a table");
    if (!state->has_copies || state->is_off) {
        return member;
    }
    tm_push_weak_table(lua, &spelling_copies);
    lua_pushvalue(lua, index);
    lua_rawget(lua, -2);
    copy = lua_touserdata(lua, -1);
    lua_pop(lua, 2); /* the table keeps its copy alive */
    if (copy != NULL) {
        if (copy->call != state->calls) {
            spelling_recall(state, copy);
        }
        member.in.table++;
        member.in.is_shifted =
            copy->is_array && spelling_is_shifted(lua, index, copy);
    }
    return member;
}

static struct spelling spelling_of(const struct notes *notes,
                                   const struct note *note)
{
    return note == NULL
               ? (struct spelling){.form = NOTE_PLAIN}
               : (struct spelling){note->form, notes_text(notes, note)};
}

/* Whether the input had more than its Lua value can hold. */
static bool spelling_is_lossy(const struct note *note, struct str text)
{
    return note->form == NOTE_JSON && (note->kind != NOTE_FLOAT ||
                                       !decimal_fits(text, notes_number(note)));
}

/* Whether the script's own round number could be mistaken for this long one,
 * as 0.1 for 0.10000000000000000001. A number that the script asked for by its
 * path is taken as meant. */
static bool spelling_may_be_own(const struct note *note, struct str text)
{
    return note->kind == NOTE_FLOAT && note->table != 0 &&
           spelling_is_lossy(note, text) &&
           decimal_is_round(notes_number(note));
}

/* Whether a value of this call could be mistaken for one of the plugin's load.
 * An option 0.1 must not fail the records of a producer that prints this float
 * as 0.10000000000000001. */
static bool spelling_clashes(const struct spellings *state,
                             const struct note *recent,
                             const struct note *loaded)
{
    struct str a = notes_text(&state->call, recent);
    struct str b = notes_text(&state->load, loaded);

    return loaded->has_twin ||
           (notes_differ(recent, a, loaded, b) &&
            (spelling_is_lossy(recent, a) || spelling_is_lossy(loaded, b)));
}

static void spelling_refuse_doubt(lua_State *lua, const struct note *like,
                                  const struct spelling_field *field)
{
    if (!spelling_state(lua)->is_lenient) {
        spelling_refuse(lua, field,
                        "this %s may stand for several values of the input "
                        "that Lua cannot tell apart; leave them in their "
                        "places, or use tm.json.edit",
                        like->kind == NOTE_FLOAT ? "number" : "string");
    }
}

static struct spelling spelling_find_copied(lua_State *lua,
                                            const struct note *like,
                                            const struct spelling_field *field)
{
    struct spellings *state = spelling_state(lua);
    const struct note *recent = notes_find_value(&state->call, like);
    const struct note *loaded = notes_find_value(&state->load, like);
    const struct note *note = recent != NULL ? recent : loaded;
    struct spelling found =
        spelling_of(recent != NULL ? &state->call : &state->load, note);

    if (state->call.is_full) {
        spelling_refuse(lua, field,
                        "this call decoded too many numbers to keep their "
                        "digits; decode less, or use tm.json.edit");
    }
    if (note != NULL &&
        (note->has_twin || spelling_may_be_own(note, found.text) ||
         (recent != NULL && loaded != NULL &&
          spelling_clashes(state, recent, loaded)))) {
        spelling_refuse_doubt(lua, like, field);
    }
    return found;
}

/* The note that a value of this kind would have at the field's place. */
static struct note spelling_like(lua_State *lua, int index, enum note_kind kind,
                                 const struct spelling_field *field)
{
    struct note like = {.value = spelling_value(lua, index, kind),
                        .table = field->in.table,
                        .kind = (uint8_t)kind};

    if (like.table != 0) {
        like.key = str_is_null(field->name) ? (uint64_t)field->index
                                            : spelling_hash(field->name);
    }
    return like;
}

/* Raises if the field still has the last value of a repeated name. */
static void spelling_check_repeats(lua_State *lua, int index,
                                   const struct spelling_field *field)
{
    struct spellings *state = spelling_state(lua);
    struct note like =
        spelling_like(lua, index, spelling_kind(lua, index), field);

    like.kind = NOTE_MEMBER;
    if (!state->is_lenient && notes_find_place(&state->call, &like) != NULL) {
        spelling_refuse(lua, field,
                        "the input repeats this name, and a table holds only "
                        "its last value; use tm.json.edit or tm.json.rewrite");
    }
}

struct spelling spelling_find(lua_State *lua, int index,
                              const struct spelling_field *field)
{
    struct spellings *state = spelling_state(lua);
    unsigned kinds = state->is_off ? 0 : state->call.kinds | state->load.kinds;
    enum note_kind kind = kinds == 0 ? NOTE_MEMBER : spelling_kind(lua, index);
    const struct note *note = NULL;
    struct spelling found;
    struct note like;

    if ((kinds & 1u << NOTE_MEMBER) != 0) {
        spelling_check_repeats(lua, index, field);
    }
    if (kind == NOTE_MEMBER || (kinds & 1u << kind) == 0) {
        return spelling_of(NULL, NULL);
    }
    like = spelling_like(lua, index, kind, field);
    /* The only noted integer is -0, and no other 0 shall get its sign. */
    if (like.table != 0 || kind == NOTE_INTEGER) {
        note = notes_find_place(&state->call, &like);
    }
    if (note != NULL && field->in.is_shifted &&
        notes_find_value(&state->call, &like)->has_twin) {
        spelling_refuse_doubt(lua, &like, field);
    }
    if (note != NULL || kind == NOTE_INTEGER) {
        return spelling_of(&state->call, note);
    }
    found = spelling_find_copied(lua, &like, field);
    /* A text that equals some bin of the input may well be another field. */
    if (found.form == NOTE_BINARY && like.table != 0 &&
        text_is_utf8(tm_check_str(lua, index))) {
        found.form = NOTE_PLAIN;
    }
    return found;
}

struct spelling spelling_find_name(lua_State *lua,
                                   const struct spelling_field *field)
{
    const struct spellings *state = spelling_state(lua);
    struct note like = {.kind = NOTE_STRING};

    if (state->is_off ||
        ((state->call.kinds | state->load.kinds) & 1u << NOTE_STRING) == 0) {
        return spelling_of(NULL, NULL);
    }
    like.value = spelling_hash(field->name);
    return spelling_find_copied(lua, &like, field);
}
