/* encoder.h - writes a key or value in the format of a subject of the registry,
 * with the prefix. It is the inverse of decoder.h, and registers nothing. Equal
 * values give equal bytes. Any thread. */
#ifndef FORMAT_ENCODER_H
#define FORMAT_ENCODER_H

#include "plugin/format/decoder.h"

struct datum;

/* A JSON Schema needs the JSON. Avro and Protobuf need either member. */
struct encoder_value {
    struct str json;
    const struct datum *datum; /* if NULL, the encoder makes it of the JSON */
};

struct encoder_options {
    struct str subject;
    int32_t version;    /* 0: the newest live version that the value fits */
    struct str message; /* of Protobuf; null: the datum's, or the default */
    /* The strings are cells of CSV, and stand for whatever type their field
     * has. An empty cell is null, else an empty string, else the default. Only
     * for Avro and Protobuf. */
    bool is_text;
    bool takes_any_time; /* for plugins with legacy fields */
    /* Optional. Runs before a schema is tried; it may fill in the value, and
     * may longjmp. ERR_INVALID says that the value does not fit. Without
     * plugin/host/validator.h here, any JSON fits a JSON Schema. */
    enum err (*prepare)(void *arg, const struct registry *registry,
                        const struct registry_schema *schema,
                        struct encoder_value *value, struct why *why);
    void *arg;
};

/* The bytes are in the arena.
 * Errors: ERR_NOT_FOUND (the subject or the version), ERR_TOO_LARGE,
 *         ERR_INVALID (why has the field's path and the expected type). */
MUST_USE enum err encoder_write(const struct decoder *schemas,
                                const struct encoder_options *options,
                                struct encoder_value *value,
                                struct arena *arena, struct str *out,
                                struct why *why);
/* The first message of the oldest live version, so that a registration cannot
 * change it. A version counts only if the newest schema still has that message.
 * In the arena; null if there is none. */
struct str encoder_default_message(const struct registry *registry,
                                   struct str subject,
                                   const struct registry_schema *newest,
                                   struct arena *arena);

#endif
