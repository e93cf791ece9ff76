/* subjects.h - the differences between `schemas` of a config and the registry,
 * as requests of its REST API. */
#ifndef PLAN_SUBJECTS_H
#define PLAN_SUBJECTS_H

#include "config/plan/declared_core.h"
#include "plugin/registry/registry_script.h"

enum subject_action {
    SUBJECT_CREATE, /* these three are steps */
    SUBJECT_CHANGE,
    SUBJECT_DELETE,
    SUBJECT_BLOCKED, /* it needs --allow-delete; for a broker, an apply */
    SUBJECT_ERROR,
    SUBJECT_NOTE,
    SUBJECT_ACTIONS,
};

/* A NUL follows each text. The texts are not escaped. */
struct subject_item {
    enum subject_action action;
    struct str subject;
    const char *part; /* "schema", "compatibility", "mode"; NULL: all of it */
    const char *file;
    int line;
    struct str text;                 /* an error may have several lines */
    int32_t version;                 /* of the declared schema; 0: none */
    const struct diff *diff;         /* from the latest version; may be NULL */
    struct registry_request request; /* of a step */
    /* Of a later version: the latest schema, and the new one. Both have only a
     * type, a fingerprint and a form. */
    const struct registry_schema *before;
    const struct registry_schema *after;
    struct str *warnings;
    size_t warnings_count;
};

struct subjects_plan {
    struct subject_item *items; /* references first, deletions last */
    size_t count;
    size_t counts[SUBJECT_ACTIONS];
    size_t new_errors; /* for a broker: those of edited schemas */
    size_t outdated;   /* if strict: schemas that are not the latest version */
};

struct subjects_input {
    const struct settings *settings;
    const struct registry *registry;
    int level; /* the cluster's feature level; 0: there is no cluster to ask */
    bool allow_delete;
    bool lacks_mirrors; /* those of the file are not in force */
    /* For a broker, which must not undo later changes. NULL: for an apply. */
    const struct declared *declared;
    bool keeps_settings; /* even an edit replaces no stored level or mode */
    /* Gets a reference to the registry with the new versions. May be NULL. */
    const struct registry **after;
};

static inline size_t subjects_count_steps(const struct subjects_plan *plan)
{
    return plan->counts[SUBJECT_CREATE] + plan->counts[SUBJECT_CHANGE] +
           plan->counts[SUBJECT_DELETE];
}

/* Runs the registry's Lua, so a loop must not call it. The plan is in the
 * arena, and borrows from the settings. */
struct subjects_plan subjects_compare(const struct subjects_input *input,
                                      struct arena *arena);
void subjects_add(struct subjects_plan *plan, struct subject_item item,
                  struct arena *arena);
/* The message in the body of a step's refusal. In the arena. */
struct str subjects_refusal(struct str body, struct arena *arena);
/* NULL: the subject has no such version. */
const struct registry_version *subjects_latest(const struct registry *registry,
                                               struct str subject,
                                               bool with_deleted);
/* A stored word as a config spells it, in the arena. Null stays null. */
struct str subjects_word(struct str word, struct arena *arena);

#endif
