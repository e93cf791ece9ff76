/* notes.c - a list of notes about decoded values, found by place or by value.
 *
 * The index is one table with open addressing. Each note is in it twice. A slot
 * is 0, or twice the note's position from 1, plus 1 for an entry by place. */
#include "plugin/tm/notes.h"

#include "base/array.h"
#include "base/checksum.h"
#include "base/decimal.h"
#include "base/mem.h"

enum {
    NOTES_MAX = 1 << 19, /* twice the floats that 1 MiB of JSON can have */
    NOTES_TEXTS_BYTES_MAX = 8 << 20,
    NOTES_KEPT = 2048, /* room that notes_clear() keeps */
    NOTES_KEPT_BYTES = 64 << 10,
    NOTES_MIN = 16,
};

void notes_add(struct notes *notes, const struct note *note, struct str text)
{
    size_t end = notes->texts_bytes + text.len;
    struct note *added;

    notes->kinds |= 1u << note->kind;
    if (notes->count == NOTES_MAX || end > NOTES_TEXTS_BYTES_MAX) {
        notes->is_full = true;
        return;
    }
    if (end > notes->texts_capacity) {
        notes->texts_capacity = end * 2;
        notes->texts = mem_realloc(notes->texts, notes->texts_capacity);
    }
    added = ARRAY_PUSH(NULL, notes->items, notes->count, notes->capacity);
    *added = *note;
    added->text_at = (uint32_t)notes->texts_bytes;
    added->text_bytes = (uint32_t)text.len;
    if (text.len > 0) {
        memcpy(notes->texts + notes->texts_bytes, text.ptr, text.len);
        notes->texts_bytes = end;
    }
}

struct str notes_text(const struct notes *notes, const struct note *note)
{
    return note->text_bytes == 0
               ? STR_LIT("")
               : str_sub(notes->texts + note->text_at, note->text_bytes);
}

double notes_number(const struct note *note)
{
    double number;

    memcpy(&number, &note->value, sizeof(number));
    return number;
}

/* Whether the Lua value alone says all that the input said. */
static bool notes_is_exact(const struct note *note, struct str text)
{
    return note->form != NOTE_JSON ||
           (note->kind == NOTE_FLOAT &&
            decimal_is_shortest(text, notes_number(note)));
}

bool notes_differ(const struct note *a, struct str a_text, const struct note *b,
                  struct str b_text)
{
    if (str_eq(a_text, b_text)) {
        return false;
    }
    if (a->kind == NOTE_FLOAT && a->form == NOTE_JSON && b->form == NOTE_JSON) {
        return !decimal_equal(a_text, b_text);
    }
    return !notes_is_exact(a, a_text) || !notes_is_exact(b, b_text);
}

/* The slot that has the note's entry, or the free slot for it. No deadline can
 * interrupt a search, so the hash has a seed that clients do not know. */
static uint32_t *notes_slot(const struct notes *notes, const struct note *like,
                            bool by_place)
{
    const uint64_t words[] = {like->value, like->table, like->key};
    uint64_t at = checksum_xxh64(
        str_sub(words, by_place ? sizeof(words) : sizeof(words[0])),
        (uintptr_t)notes->slots);

    for (;; at++) {
        uint32_t *slot = &notes->slots[at & (notes->slots_count - 1)];
        const struct note *note;

        if (*slot == 0) {
            return slot;
        }
        note = &notes->items[*slot / 2 - 1];
        if (*slot % 2 == by_place && note->value == like->value &&
            note->kind == like->kind &&
            (!by_place ||
             (note->table == like->table && note->key == like->key))) {
            return slot;
        }
    }
}

/* Enters the notes that were added since the last search. */
static void notes_index(struct notes *notes)
{
    if (notes->slots_count < notes->count * 4) {
        notes->slots_count = NOTES_MIN;
        while (notes->slots_count < notes->count * 4) {
            notes->slots_count *= 2;
        }
        mem_free(notes->slots);
        notes->slots = mem_zalloc(notes->slots_count * sizeof(uint32_t));
        notes->indexed = 0;
    }
    while (notes->indexed < notes->count) {
        struct note *note = &notes->items[notes->indexed++];
        uint32_t *slot = notes_slot(notes, note, false);
        const struct note *before =
            *slot == 0 ? NULL : &notes->items[*slot / 2 - 1];

        note->has_twin =
            before != NULL &&
            (before->has_twin || notes_differ(before, notes_text(notes, before),
                                              note, notes_text(notes, note)));
        *slot = notes->indexed * 2;
        *notes_slot(notes, note, true) = notes->indexed * 2 + 1;
    }
}

static const struct note *notes_find(struct notes *notes,
                                     const struct note *like, bool by_place)
{
    uint32_t slot;

    if (notes->count == 0) {
        return NULL;
    }
    notes_index(notes);
    slot = *notes_slot(notes, like, by_place);
    return slot == 0 ? NULL : &notes->items[slot / 2 - 1];
}

const struct note *notes_find_place(struct notes *notes,
                                    const struct note *like)
{
    return notes_find(notes, like, true);
}

const struct note *notes_find_value(struct notes *notes,
                                    const struct note *like)
{
    return notes_find(notes, like, false);
}

void notes_clear(struct notes *notes)
{
    if (notes->capacity > NOTES_KEPT ||
        notes->texts_capacity > NOTES_KEPT_BYTES) {
        notes_fini(notes);
        return;
    }
    notes->count = 0;
    notes->kinds = 0;
    notes->is_full = false;
    notes->texts_bytes = 0;
    notes->slots_count = 0;
}

void notes_fini(struct notes *notes)
{
    mem_free(notes->items);
    mem_free(notes->texts);
    mem_free(notes->slots);
    *notes = (struct notes){0};
}
