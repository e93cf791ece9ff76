/* help_zsh.c - completion for zsh, with what each command and option does.
 *
 * As help_bash.c, but zsh's own _arguments reads the options. */
#include "tools/cli/help.h"

#include <stdio.h>

static const char zsh_start[] =
    "#compdef tidemark\n"
    "# Completion of tidemark for zsh, made by `tidemark help --zsh`.\n"
    "\n"
    "# Offers the topics or groups of the broker that the command line names.\n"
    "_tidemark_names() { # topic|group|profile\n"
    "    local -a names server\n"
    "    local at option\n"
    "    [[ $1 == profile ]] || for option in --server --profile --data; do\n"
    "        at=${words[(I)$option]}\n"
    "        (( at == 0 )) || server+=($option \"${(Q)words[at + 1]}\")\n"
    "        at=${words[(I)$option=*]}\n"
    "        (( at == 0 )) || server+=(\"${(Q)words[at]}\")\n"
    "    done\n"
    "    names=(${(f)\"$(timeout 2 $program $1 list --json $server "
    "2> /dev/null |\n"
    "        sed -n "
    "\"s/^{\\\"$1\\\":\\\"\\([^\\\"\\\\\\\\]*\\)\\\".*/\\1/p\")\"})\n"
    "    compadd -a names\n"
    "}\n"
    "_tidemark_topics() { _tidemark_names topic }\n"
    "_tidemark_groups() { _tidemark_names group }\n"
    "_tidemark_profiles() { _tidemark_names profile }\n"
    "\n"
    "_tidemark() {\n"
    "    local program=${words[1]/#\\~/$HOME}\n"
    "    local -a names\n"
    "    case $CURRENT:$words[2] in\n"
    "    2:*) names=(\n";

static const char zsh_end[] = "    esac\n"
                              "}\n"
                              "\n"
                              "# The file is a function of fpath, or is read "
                              "by source.\n"
                              "if [[ $funcstack[1] == _tidemark ]]; then\n"
                              "    _tidemark \"$@\"\n"
                              "else\n"
                              "    compdef _tidemark tidemark\n"
                              "fi\n";

/* What offers values for a word such as "FILE..."; "": nothing does. */
static void zsh_print_action(const char *value)
{
    static const struct {
        const char *begin;
        const char *action;
    } actions[] = {{"FILE", "_files"},
                   {"FOLDER", "_files -/"},
                   {"TOPIC", "_tidemark_topics"},
                   {"GROUP", "_tidemark_groups"},
                   {"PROFILE", "_tidemark_profiles"}};

    value += value[0] == '['; /* it may be left out */
    for (size_t i = 0; i < ARRAY_COUNT(actions); i++) {
        if (strncmp(value, actions[i].begin, strlen(actions[i].begin)) == 0) {
            fputs(actions[i].action, stdout);
            return;
        }
    }
    if (strchr(value, '|') != NULL) {
        putchar('(');
        for (; *value != '\0'; value++) {
            putchar(*value == '|' ? ' ' : *value);
        }
        putchar(')');
    }
}

/* Part of a specification of _arguments, where some signs have a meaning. */
static void zsh_print_part(const char *text, const char *signs)
{
    for (; *text != '\0'; text++) {
        if (strchr(signs, *text) != NULL) {
            putchar('\\');
        }
        help_print_quoted(str_sub(text, 1));
    }
}

static void zsh_command(const struct args_command *command)
{
    bool has_verb = !str_is_null(args_verb(command));

    printf("    '%s'%s)\n        shift %d words\n        (( CURRENT -= %d ))\n"
           "        _arguments \\\n",
           command->name, has_verb ? "" : "\\ *", has_verb ? 2 : 1,
           has_verb ? 2 : 1);
    for (size_t i = 0; i < command->option_count; i++) {
        const struct args_option *option = &command->options[i];

        printf("            '%s--%s%s[", option->value == NULL ? "" : "*",
               option->name, option->value == NULL ? "" : "=");
        zsh_print_part(option->about, "[]\\");
        putchar(']');
        if (option->value != NULL) {
            putchar(':');
            zsh_print_part(option->value, ":\\");
            putchar(':');
            zsh_print_action(option->value);
        }
        fputs("' \\\n", stdout);
    }
    if (command->operands != NULL) {
        fputs("            '*:", stdout);
        zsh_print_part(command->operands, ":\\");
        putchar(':');
        zsh_print_action(command->operands);
        fputs("' \\\n", stdout);
    }
    fputs("            '--help[show the options and an example]' ;;\n", stdout);
}

/* 'create:Creates topics' */
static void zsh_name(struct str name, struct str about)
{
    printf("        '%.*s:", STR_ARG(name));
    help_print_quoted(about);
    fputs("'\n", stdout);
}

/* 'topic:create, list, delete' */
static void zsh_noun(const struct help *help, size_t number)
{
    const struct args_command *first = help_command(help, number);
    const struct args_command *command;

    if (str_is_null(args_verb(first))) {
        zsh_name(help_noun(first), args_sentence(first));
        return;
    }
    printf("        '%.*s:", STR_ARG(help_noun(first)));
    for (size_t i = number; (command = help_command(help, i)) != NULL; i++) {
        if (str_eq(help_noun(command), help_noun(first))) {
            printf("%s%.*s", i == number ? "" : ", ",
                   STR_ARG(args_verb(command)));
        }
    }
    fputs("'\n", stdout);
}

static void zsh_verbs(const struct help *help, struct str noun)
{
    const struct args_command *command;

    printf("    3:%.*s) names=(\n", STR_ARG(noun));
    for (size_t i = 0; (command = help_command(help, i)) != NULL; i++) {
        if (str_eq(help_noun(command), noun)) {
            zsh_name(args_verb(command), args_sentence(command));
        }
    }
    fputs("        ) ;;\n", stdout);
}

void help_print_zsh(const struct help *help)
{
    const struct args_command *command;

    fputs(zsh_start, stdout);
    for (size_t i = 0; help_command(help, i) != NULL; i++) {
        if (help_is_first(help, i)) {
            zsh_noun(help, i);
        }
    }
    zsh_name(STR_LIT("help"), STR_LIT("Shows a command"));
    fputs("        ) ;;\n", stdout);
    for (size_t i = 0; (command = help_command(help, i)) != NULL; i++) {
        if (help_is_first(help, i) && !str_is_null(args_verb(command))) {
            zsh_verbs(help, help_noun(command));
        }
    }
    fputs("    esac\n"
          "    if (( $#names )); then\n"
          "        _describe command names\n"
          "        return\n"
          "    fi\n"
          "    case \"$words[2] $words[3]\" in\n",
          stdout);
    for (size_t i = 0; (command = help_command(help, i)) != NULL; i++) {
        zsh_command(command);
    }
    fputs(zsh_end, stdout);
}
