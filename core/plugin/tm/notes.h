/* notes.h - a list of notes about decoded values, found by place or by value.
 *
 * Adding is cheap, because most notes are never read. The first search builds
 * the index. spelling.h explains what the notes are for. */
#ifndef TM_NOTES_H
#define TM_NOTES_H

#include "base/str.h"

/* How the input wrote a value. */
enum note_form {
    NOTE_PLAIN,    /* as an encoder writes it anyway */
    NOTE_JSON,     /* as the note's text */
    NOTE_FLOAT32,  /* MessagePack's short float */
    NOTE_BINARY,   /* MessagePack's bin */
    NOTE_REPEATED, /* its name came before, with another value */
};

enum note_kind { NOTE_FLOAT, NOTE_INTEGER, NOTE_STRING, NOTE_MEMBER };

struct note {
    uint64_t value;   /* a number's bits, or a string's hash */
    uintptr_t table;  /* 0: the value was decoded alone */
    uint64_t key;     /* an index, or a name's hash */
    uint32_t text_at; /* in the list's texts */
    uint32_t text_bytes;
    uint8_t kind;  /* enum note_kind */
    uint8_t form;  /* enum note_form */
    bool has_twin; /* an earlier note has this Lua value for other data */
};

/* Zero is an empty list. */
struct notes {
    struct note *items;
    uint32_t count;
    unsigned kinds; /* a bit for each enum note_kind in the list */
    bool is_full;   /* a note was left out */
    /* private from here on */
    uint32_t capacity;
    char *texts;
    size_t texts_bytes;
    size_t texts_capacity;
    uint32_t *slots;
    uint32_t slots_count;
    uint32_t indexed;
};

/* Copies the note and its text, or sets is_full. */
void notes_add(struct notes *notes, const struct note *note, struct str text);
/* Valid until the next notes_add(). */
struct str notes_text(const struct notes *notes, const struct note *note);
/* The value of a NOTE_FLOAT. */
double notes_number(const struct note *note);

/* The latest note with the kind, value, table and key of `like`, or NULL. */
const struct note *notes_find_place(struct notes *notes,
                                    const struct note *like);
/* The latest note with the kind and value of `like`, or NULL. */
const struct note *notes_find_value(struct notes *notes,
                                    const struct note *like);
/* Whether two notes of one Lua value stand for different data. */
bool notes_differ(const struct note *a, struct str a_text, const struct note *b,
                  struct str b_text);

/* Empties the list, and frees its memory if that has grown large. */
void notes_clear(struct notes *notes);
void notes_fini(struct notes *notes);

#endif
