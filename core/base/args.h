/* args.h - the command line: nouns, verbs, options, operands.
 *
 * A command is a line in a table: its name ("topic create"), what it takes, a
 * sentence, an example, and the function that does it. Usage, --help and the
 * complaints about what is wrong come from the same table. Exit codes of every
 * command: 0 done, 1 failed, 2 misused. */
#ifndef BASE_ARGS_H
#define BASE_ARGS_H

#include "base/arena.h"

enum { ARGS_DONE = 0, ARGS_FAILED = 1, ARGS_MISUSED = 2 };

/* For operands_max: as many as the system lets a command line have. */
#define ARGS_ANY SIZE_MAX

struct args;

struct args_option {
    const char *name;  /* "server", for --server */
    const char *value; /* "HOST:PORT"; NULL: a flag */
    const char *about; /* may have several lines */
};

struct args_command {
    const char *name;
    const char *operands; /* "TOPIC..."; NULL: none */
    size_t operands_min;
    size_t operands_max;
    const char *about;
    const char *example;
    const struct args_option *options;
    size_t option_count;
    int (*run)(const struct args *args); /* gives the exit code */
    bool misuse_fails; /* misuse exits with 1, because 2 means something else */
    bool deletes_by_age; /* so "6M" is misuse in a script too */
};

/* Commands of one module. */
struct args_group {
    const struct args_command *commands;
    size_t count;
};

struct args_given {
    const struct args_option *option;
    const char *value;
};

/* The options and operands of a command line; texts are borrowed from argv. */
struct args {
    const struct args_command *command;
    const char **operands;
    size_t operand_count;
    struct args_given *given;
    size_t given_count;
    struct arena *arena; /* lives until the command has run */
};

/* Finds the command, checks the rest and runs it; gives the exit code. Output
 * that could not be written makes it ARGS_FAILED, with a line on stderr; a
 * reader that closed its end of a pipe does not. about: the program in a
 * sentence. version: what --version prints. */
int args_run(const struct args_group *groups, size_t count, const char *about,
             const char *version, int argc, char **argv);

/* Writes out the rest of the output. Gives the exit code: code, or ARGS_FAILED
 * in place of ARGS_DONE when output was lost. args_run() does it, too. */
int args_output(int code);

/* The value of an option, the last one where it was given twice; NULL when it
 * was not given. name: one of the command's. */
const char *args_value(const struct args *args, const char *name);
bool args_has(const struct args *args, const char *name);
/* All values of an option, in their order; in the arena of args. */
const char *const *args_values(const struct args *args, const char *name,
                               size_t *count);
/* The value as a number from min to max; otherwise where it was not given.
 * False, and a line on stderr, when the value is not such a number. */
MUST_USE bool args_number(const struct args *args, const char *name,
                          int64_t min, int64_t max, int64_t otherwise,
                          int64_t *out);
/* "tidemark topic create: text; see ..." on stderr; gives ARGS_MISUSED. */
int args_misused(const struct args_command *command, const char *format, ...)
    PRINTF_LIKE(2, 3);
/* Reports a likely slip that scripts may rely on: as misuse if a person gave
 * the command, on a terminal or in the console, and otherwise as a warning.
 * Gives ARGS_MISUSED or ARGS_DONE. */
MUST_USE int args_doubt(const struct args_command *command, const char *option,
                        const char *text);
/* The commands of this process come from the console. */
void args_refuse_doubts(void);
/* Whether a person gave the command. */
bool args_is_by_person(void);

/* The verb of a command: "list" of "topic list"; null where it has none. */
struct str args_verb(const struct args_command *command);
/* The first sentence of what a command does, without its full stop. */
struct str args_sentence(const struct args_command *command);

/* "Did you mean": finds the name that is nearest to what was typed. Set typed
 * and offer all names; nearest is then the best one, or null when none is
 * near. */
struct args_guess {
    struct str typed;
    struct str nearest;
    unsigned distance; /* of nearest */
};

/* name: compared. meant: what to suggest for it, borrowed. */
void args_guess(struct args_guess *guess, struct str name, struct str meant);

#endif
