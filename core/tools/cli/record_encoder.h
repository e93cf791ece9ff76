/* record_encoder.h - --encode: turns the JSON of a record into the formats of
 * the subjects TOPIC-value and TOPIC-key. */
#ifndef CLI_RECORD_ENCODER_H
#define CLI_RECORD_ENCODER_H

#include "plugin/format/decoder.h"
#include "tools/cli/input.h"

struct record_subject {
    struct str name;
    const struct registry *registry;
    const struct registry_schema *newest; /* NULL: it has no live version */
    int32_t versions;                     /* that are live */
};

/* The result borrows from decoder_resolve_subject(). */
struct record_subject record_encoder_find(const struct decoder *decoder,
                                          struct str name,
                                          bool must_be_current);

/* Zero, with the options. */
struct record_encoder {
    struct str message;          /* of a Protobuf value; null: the default */
    bool is_text;                /* all scalars come as strings, as from CSV */
    int32_t key_version;         /* is tried first; 0: none */
    bool has_other_keys;         /* out: some keys fit only another version */
    struct record_subject value; /* out; both hold a reference */
    struct record_subject key;
    struct arena arena; /* private from here on */
    struct validator *validator;
};

/* Looks up both subjects, once for the whole run. `input` then reads its lines
 * for record_encoder_apply(). Errors: ERR_NOT_FOUND (TOPIC-value has no
 * version). */
MUST_USE enum err record_encoder_open(struct record_encoder *encoder,
                                      const struct decoder *decoder,
                                      struct str topic, struct input *input,
                                      struct arena *arena, struct why *why);
/* Replaces the value, and the key if TOPIC-key exists, until the next call.
 * JSON's null becomes a null value. A key may be text without quotes.
 * Errors: ERR_INVALID. */
MUST_USE enum err record_encoder_apply(struct record_encoder *encoder,
                                       struct batch_record *record,
                                       struct why *why);
void record_encoder_fini(struct record_encoder *encoder);

#endif
