/* tm.h - declarations that the modules of the Lua library "tm" share. Only for
 * files that use Lua.
 *
 * Each module is a file tm_<module>.c with one table of functions. The table
 * makes both the library and its types for editors (plugin/host/types.c), so a
 * function cannot be without a signature and a sentence. */
#ifndef TM_TM_H
#define TM_TM_H

#include "base/arena.h"
#include "base/trace.h"
#include "plugin/format/decoder.h"
#include "plugin/format/json_origins.h"
#include "plugin/tm/spelling.h"
#include <lua.h>

struct tm_function {
    const char *name;
    lua_CFunction call;
    const char *signature; /* for editors: "(text: string): integer" */
    const char *sentence;
};

/* What a plugin must list in its "needs" before it can call the functions: a
 * bit each. */
enum tm_need {
    TM_NEEDS_NOTHING = 0,
    TM_NEEDS_TIME = 1,
    TM_NEEDS_RANDOM = 2,
    TM_NEEDS_KV = 4,
    TM_NEEDS_STATE = 8,
};

struct tm_module {
    const char *name; /* "hash"; "": functions of tm itself */
    const char *sentence;
    enum tm_need need;
    const struct tm_function *functions;
    size_t count;
};

extern const struct tm_module tm_assign;
extern const struct tm_module tm_avro;
extern const struct tm_module tm_base64;
extern const struct tm_module tm_gzip;
extern const struct tm_module tm_hash;
extern const struct tm_module tm_hex;
extern const struct tm_module tm_json;
extern const struct tm_module tm_kv;
extern const struct tm_module tm_log;
extern const struct tm_module tm_metric;
extern const struct tm_module tm_msgpack;
extern const struct tm_module tm_own;
extern const struct tm_module tm_pipeline;
extern const struct tm_module tm_protobuf;
extern const struct tm_module tm_random;
extern const struct tm_module tm_re;
extern const struct tm_module tm_schema;
extern const struct tm_module tm_setup;
extern const struct tm_module tm_state;
extern const struct tm_module tm_time;
extern const struct tm_module tm_verdict;

#define TM_ONLY_PROCESSORS "works only in on_record and on_due of a processor"

struct masker;
struct tm_call;
struct tm_shared;

enum {
    TM_LOG_GATES = 64,
    TM_WARNINGS_MAX = 16,   /* different ones of a Lua state */
    TM_BYTES_MAX = 1 << 20, /* of what a function makes */
    TM_DEPTH_MAX = 100,     /* of tables in it */
};

/* Bytes that a function of tm is writing. */
struct tm_out {
    char *ptr;
    size_t bytes;
    size_t capacity;
};

/* The state of tm_schema.c. */
struct tm_schemas {
    struct decoder decoder; /* of the running hook */
    bool has_own; /* so record:json() must not use the registry's schemas */
    /* The hook's record, whose headers may name schemas; or NULL. */
    const struct record *record;
    enum schema_part last_part; /* of it that the script has read */
    struct arena framed;        /* of tm_schema_identify() */
    /* The last bytes that were decoded. Scripts read them field by field. */
    uint32_t input;
    struct str bytes;
    struct str json;
    struct json_origins origins;
    struct arena arena;
    /* The kept results of tm.schema.of(). */
    int64_t revision;
    size_t kept_bytes;
    struct arena encoding; /* of tm.schema.encode() */
    /* For origins.h. */
    bool never_encodes;
    bool has_origins;
    uint32_t number_input; /* 1 + the last input that had NaN or an infinity */
};

/* What the functions of tm find of their plugin: vm_of(lua)->host. */
struct tm_host {
    unsigned needs;         /* of enum tm_need; nothing while the file runs */
    const char *plugin;     /* its name, for the log */
    bool is_silent;         /* tm.log writes nothing */
    bool logs_all;          /* tm.log has no limit of lines a second */
    bool has_legacy_fields; /* as in struct attachment */
    struct tm_shared *shared;
    struct tm_call *call; /* NULL outside the hooks of a processor */
    uint64_t random;      /* state of tm.random */
    struct trace_gate gates[TM_LOG_GATES];
    uint64_t warned[TM_WARNINGS_MAX]; /* hashes of tm_log_pitfall()'s lines */
    size_t warned_count;
    bool has_made_verdict; /* for the current record */
    struct tm_out out;     /* kept here, so that an error does not lose it */
    size_t bytes_max;      /* raises TM_BYTES_MAX, for built-in scripts */
    struct arena scratch;
    struct spellings spellings;
    struct tm_schemas schemas;
    struct masker *masker; /* NULL until tm_mask.c needs it */
    /* For the current record, the script has read JSON behind a registry's
     * prefix, and has called tm.json.encode(). */
    bool has_read_prefixed;
    bool has_encoded;
};

struct tm_host *tm_host_of(lua_State *lua);
/* The limit for JSON input, and for the output. */
size_t tm_bytes_max(lua_State *lua);
/* Finds or creates a table with weak keys in Lua's registry. MAY_LJMP. */
void tm_push_weak_table(lua_State *lua, const void *key);
/* Gives memory back that a rare call needed. */
void tm_host_trim(struct tm_host *host);
void tm_host_fini(struct tm_host *host);

/* The argument at index as bytes; raises where it is neither text nor a number.
 * MAY_LJMP. */
struct str tm_check_str(lua_State *lua, int index);

/* Of a clock that does not go back. */
int64_t tm_now_ms(void);
/* Lua's print(), into the log. */
int tm_log_print(lua_State *lua);
/* Logs a mistake of the script that is not an error, once for each text. */
void tm_log_pitfall(lua_State *lua, const char *format, ...) PRINTF_LIKE(2, 3);

/* The one output of a state: begin, add, push. Adding raises above TM_BYTES_MAX
 * in all. MAY_LJMP. */
void tm_out_begin(lua_State *lua);
/* Gives room for so many bytes, which count as written. */
char *tm_out_room(lua_State *lua, size_t bytes);
void tm_out_add(lua_State *lua, struct str text);
void tm_out_push(lua_State *lua);

#endif
