/* command_core.c - the two numbers in front, and which body they mean. */
#include "metadata/model/command_core.h"

/* The version in which a command is written at a feature level; -1: the type is
 * unknown. */
static int16_t command_version(int type, int32_t level)
{
    const int16_t versions[] = {-1,
#define COMMAND_VERSION(number, TYPE, member, since, version, vital)           \
    [number] = (version),
                                COMMANDS(COMMAND_VERSION)
#undef COMMAND_VERSION
    };

    (void)level; /* only some rows use it */
    return (size_t)type < ARRAY_COUNT(versions) ? versions[type] : -1;
}

int32_t command_level(enum command_type type)
{
    static const int32_t levels[] = {
#define COMMAND_LEVEL(number, TYPE, member, since, ...) [number] = (since),
        COMMANDS(COMMAND_LEVEL)
#undef COMMAND_LEVEL
    };

    return levels[type];
}

static void command_write(struct writer *w, int16_t version,
                          const struct command *command)
{
    writer_i16(w, (int16_t)command->type);
    writer_i16(w, version);
    switch (command->type) {
#define COMMAND_WRITE(number, TYPE, member, ...)                               \
    case COMMAND_##TYPE:                                                       \
        command_##member##_encode(w, version, &command->member);               \
        break;
        COMMANDS(COMMAND_WRITE)
#undef COMMAND_WRITE
    }
}

enum err command_encode(const struct command *command, int32_t level,
                        struct arena *arena, struct str *out)
{
    struct writer w;

    writer_init(&w, arena, 256);
    command_write(&w, command_version((int)command->type, level), command);
    *out = writer_output(&w);
    return w.failed ? ERR_TOO_LARGE : ERR_NONE;
}

/* False if this program does not know this type in this version. */
static bool command_read(struct reader *r, struct arena *arena, int16_t type,
                         int16_t version, struct command *out)
{
    if (version < 0 || version > command_version(type, INT32_MAX)) {
        return false;
    }
    switch (type) {
#define COMMAND_READ(number, TYPE, member, ...)                                \
    case COMMAND_##TYPE:                                                       \
        out->type = COMMAND_##TYPE;                                            \
        command_##member##_decode(r, arena, version, &out->member);            \
        return true;
        COMMANDS(COMMAND_READ)
#undef COMMAND_READ
    default:
        return false;
    }
}

enum err command_decode(struct str bytes, struct arena *arena,
                        struct command *out, struct why *why)
{
    struct reader r;
    int16_t type;
    int16_t version;

    reader_init(&r, bytes.ptr, bytes.len);
    type = reader_i16(&r);
    version = reader_i16(&r);
    if (r.failed) {
        return why_set(why, ERR_MALFORMED,
                       "a command of %zu bytes has no type and version",
                       bytes.len);
    }
    if (!command_read(&r, arena, type, version, out)) {
        return why_set(why, ERR_UNSUPPORTED,
                       "this version does not know command %d in version %d: "
                       "it was written by a newer one",
                       type, version);
    }
    if (reader_finish(&r) != ERR_NONE) {
        return why_set(why, ERR_MALFORMED,
                       "the command \"%s\" of %zu bytes cannot be read",
                       command_name(out->type), bytes.len);
    }
    return ERR_NONE;
}

const char *command_name(enum command_type type)
{
    switch (type) {
#define COMMAND_NAME(number, TYPE, member, ...)                                \
    case COMMAND_##TYPE:                                                       \
        return #member;
        COMMANDS(COMMAND_NAME)
#undef COMMAND_NAME
    }
    return "unknown";
}

bool command_is_vital(enum command_type type)
{
    static const bool is_vital[] = {
#define COMMAND_VITAL(number, TYPE, member, since, version, vital)             \
    [number] = (vital),
        COMMANDS(COMMAND_VITAL)
#undef COMMAND_VITAL
    };

    return (size_t)type < ARRAY_COUNT(is_vital) && is_vital[type];
}
