/* help.h - the man page and the completions of shells, made of the tables of
 * commands.
 *
 *   tidemark help --man    the page tidemark(1)
 *   tidemark help --bash   completion for bash, --zsh: for zsh
 *
 * `make install` puts them where man and the shells look. No command is listed
 * anywhere else: one that is new in its table is in all of them. */
#ifndef HELP_HELP_H
#define HELP_HELP_H

#include "base/args.h"

struct help {
    const struct args_group *groups;
    size_t count;
    const char *version; /* "tidemark 0.1.0" */
};

/* Prints the page that an option asks for ("--man"); false: there is no such
 * page. */
bool help_print(const struct help *help, const char *option);

/* The command of this number over all groups; NULL: there are no more. */
const struct args_command *help_command(const struct help *help, size_t number);
/* "topic" of "topic create". */
struct str help_noun(const struct args_command *command);
/* Whether it is the first command of its noun. */
bool help_is_first(const struct help *help, size_t number);
/* Prints what belongs between single quotes of a shell, on one line. */
void help_print_quoted(struct str text);
/* Prints one word of a shell command, in quotes if it needs them. */
void help_print_word(struct str text);

/* The pages. */
void help_print_man(const struct help *help);
void help_print_bash(const struct help *help);
void help_print_zsh(const struct help *help);

#endif
