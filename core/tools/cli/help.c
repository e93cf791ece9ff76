/* help.c - see help.h. */
#include "tools/cli/help.h"

#include <ctype.h>
#include <stdio.h>

bool help_print(const struct help *help, const char *option)
{
    static const struct {
        const char *option;
        void (*print)(const struct help *help);
    } pages[] = {{"--man", help_print_man},
                 {"--bash", help_print_bash},
                 {"--zsh", help_print_zsh}};

    for (size_t i = 0; i < ARRAY_COUNT(pages); i++) {
        if (strcmp(option, pages[i].option) == 0) {
            pages[i].print(help);
            return true;
        }
    }
    return false;
}

const struct args_command *help_command(const struct help *help, size_t number)
{
    for (size_t i = 0; i < help->count; i++) {
        if (number < help->groups[i].count) {
            return &help->groups[i].commands[number];
        }
        number -= help->groups[i].count;
    }
    return NULL;
}

struct str help_noun(const struct args_command *command)
{
    return str_sub(command->name, strcspn(command->name, " "));
}

bool help_is_first(const struct help *help, size_t number)
{
    struct str noun = help_noun(help_command(help, number));

    for (size_t i = 0; i < number; i++) {
        if (str_eq(help_noun(help_command(help, i)), noun)) {
            return false;
        }
    }
    return true;
}

void help_print_quoted(struct str text)
{
    for (size_t i = 0; i < text.len; i++) {
        if (text.ptr[i] == '\'') {
            fputs("'\\''", stdout);
        } else {
            putchar(text.ptr[i] == '\n' ? ' ' : text.ptr[i]);
        }
    }
}

void help_print_word(struct str text)
{
    bool is_plain = text.len > 0;

    for (size_t i = 0; i < text.len; i++) {
        is_plain = is_plain && (isalnum((uint8_t)text.ptr[i]) ||
                                strchr("._-:/", text.ptr[i]) != NULL);
    }
    fputs(is_plain ? "" : "'", stdout);
    help_print_quoted(text);
    fputs(is_plain ? "" : "'", stdout);
}
