/* help_bash.c - completion for bash.
 *
 * The functions are fixed; the tables give them the commands, and for each
 * command its options ("--server=HOST:PORT") and its operand ("TOPIC"). What
 * is offered follows from the word for a value: FILE, FOLDER, TOPIC, GROUP,
 * PROFILE, or words with "|" between them. */
#include "tools/cli/help.h"

#include <stdio.h>

static const char bash_start[] =
    "# Completion of tidemark for bash, made by `tidemark help --bash`.\n"
    "\n"
    "# Prints the topics or groups of the broker that the command line names.\n"
    "# Names that a shell would not take as they are are left out: clients\n"
    "# choose the names of groups.\n"
    "_tidemark_names() { # topic|group|profile\n"
    "    local server=() i\n"
    "    for ((i = 1; i < ${#words[@]} - 1; i++)); do\n"
    "        case ${words[i]} in\n"
    "        --server | --profile | --data) server+=(\"${words[@]:i:2}\") ;;\n"
    "        --server=* | --profile=* | --data=*) server+=(\"${words[i]}\") "
    ";;\n"
    "        esac\n"
    "    done\n"
    "    [[ $1 != profile ]] || server=()\n"
    "    timeout 2 \"$program\" \"$1\" list --json \"${server[@]}\" 2> "
    "/dev/null |\n"
    "        sed -n "
    "\"s/^{\\\"$1\\\":\\\"\\([A-Za-z0-9._:/@%+-]*\\)\\\".*/\\1/p\"\n"
    "}\n"
    "\n"
    "# Offers what can stand for KIND: \"FILE\", \"TOPIC...\", \"none|gzip\".\n"
    "_tidemark_offer() { # KIND\n"
    "    local word\n"
    "    case $1 in\n"
    "    FILE*) compopt -o filenames 2> /dev/null\n"
    "        mapfile -t COMPREPLY < <(compgen -f -- \"$cur\") ;;\n"
    "    FOLDER*) compopt -o filenames 2> /dev/null\n"
    "        mapfile -t COMPREPLY < <(compgen -d -- \"$cur\") ;;\n"
    "    *)\n"
    "        while IFS= read -r word; do\n"
    "            [[ -z $word || $word != \"$cur\"* ]] || "
    "COMPREPLY+=(\"$word\")\n"
    "        done < <(\n"
    "            case $1 in\n"
    "            TOPIC*) _tidemark_names topic ;;\n"
    "            PROFILE*) _tidemark_names profile ;;\n"
    "            GROUP*) _tidemark_names group ;;\n"
    "            *'|'*) printf '%s\\n' \"${1//|/$'\\n'}\" ;;\n"
    "            esac\n"
    "        ) ;;\n"
    "    esac\n"
    "}\n"
    "\n"
    "_tidemark() {\n"
    "    local line=${COMP_LINE:0:COMP_POINT} program=${1/#\\~/$HOME}\n"
    "    local cur last kept kind='' operand='' option options=() words\n"
    "\n"
    "    # Bash itself would cut words at \"=\" and \":\".\n"
    "    read -ra words <<< \"$line\"\n"
    "    [[ $line != *[[:blank:]] ]] || words+=('')\n"
    "    cur=${words[-1]} last=${words[-2]}\n"
    "    COMPREPLY=()\n"
    "    case ${#words[@]}:${words[1]} in\n";

static const char bash_middle[] = "    esac\n"
                                  "    case \"${words[1]} ${words[2]-}\" in\n";

static const char bash_end[] =
    "    esac\n"
    "    for option in \"${options[@]}\"; do\n"
    "        if [[ $option == \"$last\"=* ]]; then\n"
    "            kind=${option#*=}\n"
    "            operand=''\n"
    "        elif [[ $option == *=* && $cur == \"${option%%=*}\"=* ]]; then\n"
    "            kind=${option#*=}\n"
    "            cur=${cur#*=}\n"
    "        fi\n"
    "    done\n"
    "    if [[ -z $kind && $cur == -* ]]; then\n"
    "        kind=$(printf '%s|' \"${options[@]%%=*}\" --help)\n"
    "    fi\n"
    "    _tidemark_offer \"${kind:-${operand#\\[}}\"\n"
    "    # Bash replaces what follows the last \"=\" or \":\" of the word.\n"
    "    kept=${cur%\"${cur##*[=:]}\"}\n"
    "    COMPREPLY=(\"${COMPREPLY[@]#\"$kept\"}\")\n"
    "}\n"
    "complete -F _tidemark tidemark\n";

/* "    2:*) kind='serve|config|...' ;;" and one for the verbs of each noun. */
static void bash_names(const struct help *help)
{
    const struct args_command *command;
    const struct args_command *other;

    fputs("    2:*) kind='", stdout);
    for (size_t i = 0; (command = help_command(help, i)) != NULL; i++) {
        if (help_is_first(help, i)) {
            printf("%.*s|", STR_ARG(help_noun(command)));
        }
    }
    fputs("help|--help|--version' ;;\n", stdout);
    for (size_t i = 0; (command = help_command(help, i)) != NULL; i++) {
        if (!help_is_first(help, i) || str_is_null(args_verb(command))) {
            continue;
        }
        printf("    3:%.*s) kind='", STR_ARG(help_noun(command)));
        for (size_t j = i; (other = help_command(help, j)) != NULL; j++) {
            if (str_eq(help_noun(other), help_noun(command))) {
                printf("%.*s|", STR_ARG(args_verb(other)));
            }
        }
        fputs("--help' ;;\n", stdout);
    }
}

static void bash_command(const struct args_command *command)
{
    printf("    '%s'%s)", command->name,
           str_is_null(args_verb(command)) ? "\\ *" : "");
    if (command->option_count > 0) {
        fputs("\n        options=(", stdout);
    }
    for (size_t i = 0; i < command->option_count; i++) {
        const struct args_option *option = &command->options[i];

        printf("%s'--%s%s", i == 0 ? "" : " ", option->name,
               option->value == NULL ? "" : "=");
        help_print_quoted(str_of(option->value));
        putchar('\'');
    }
    fputs(command->option_count > 0 ? ")\n        operand='" : " operand='",
          stdout);
    help_print_quoted(str_of(command->operands));
    fputs("' ;;\n", stdout);
}

void help_print_bash(const struct help *help)
{
    const struct args_command *command;

    fputs(bash_start, stdout);
    bash_names(help);
    fputs(bash_middle, stdout);
    for (size_t i = 0; (command = help_command(help, i)) != NULL; i++) {
        bash_command(command);
    }
    fputs(bash_end, stdout);
}
