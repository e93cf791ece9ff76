/* registry_script.h - runs one request of the schema registry's REST API in the
 * built-in Lua. It only decides: the caller stores the change, if there is one.
 *
 * A script belongs to one thread, which it may keep busy for two seconds. */
#ifndef PLUGIN_REGISTRY_SCRIPT_H
#define PLUGIN_REGISTRY_SCRIPT_H

#include "base/arena.h"
#include "metadata/model/registry_core.h"

/* JSON's escapes make a body longer than its schema. */
enum { REGISTRY_BODY_BYTES_MAX = 4 * REGISTRY_SCHEMA_BYTES_MAX };

struct registry_request {
    struct str method; /* "POST" */
    struct str target; /* "/subjects/a%2Fb/versions?deleted=true" */
    struct str body;   /* JSON; may be null */
    /* It comes from a config file, and may change a READONLY subject. That
     * needs REGISTRY_ALTER. */
    bool is_declared;
};

/* The right on a subject that a request needs. */
enum registry_right {
    REGISTRY_READ,   /* any user has it */
    REGISTRY_WRITE,  /* adds a version */
    REGISTRY_ALTER,  /* sets the level or mode */
    REGISTRY_DELETE, /* deletes versions */
};

struct registry_answer {
    int status;      /* of HTTP */
    struct str body; /* JSON, or the text of a schema */
    /* The answer holds once this change is stored. NULL: there is none. */
    struct command_change_registry *change;
    enum registry_right right;
    struct str subject;  /* of that right; may be REGISTRY_DEFAULTS */
    bool overrides_mode; /* it also needs REGISTRY_ALTER */
    /* The cluster need not confirm it: a schema by its id, or an unknown path.
     */
    bool is_final;
};

struct registry_script;

struct registry_script *registry_script_open(void);
/* script: NULL is accepted. */
void registry_script_close(struct registry_script *script);
/* Every failure is an answer too. The answer lies in the arena. */
struct registry_answer registry_script_run(
    struct registry_script *script, const struct registry *registry,
    const struct registry_request *request, struct arena *arena);
/* The same with less time. False: the request has exceeded a limit. */
bool registry_script_try(struct registry_script *script,
                         const struct registry *registry,
                         const struct registry_request *request, int limit_ms,
                         struct arena *arena, struct registry_answer *out);

/* An error of the API, in the arena. code: such as 40301. */
struct registry_answer registry_script_error(struct arena *arena, int code,
                                             const char *message);
/* `before`, the subject as one segment of a path, and `after`; in the arena. */
struct str registry_script_target(struct arena *arena, const char *before,
                                  struct str subject, const char *after);

#endif
