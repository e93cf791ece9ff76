/* help_man.c - the page tidemark(1).
 *
 * The texts of the tables are plain: paragraphs, and lines that begin with two
 * blanks, which stay as they are. */
#include "tools/cli/help.h"

#include <stdio.h>
#include <stdlib.h>
#include <time.h>

/* Text of one line, with all that has a meaning for troff escaped. */
static void man_text(struct str text)
{
    static const struct {
        char c;
        const char *escaped;
    } signs[] = {{'\\', "\\e"},  {'-', "\\-"},   {'\'', "\\(aq"},
                 {'`', "\\(ga"}, {'^', "\\(ha"}, {'~', "\\(ti"}};

    if (text.len > 0 && text.ptr[0] == '.') {
        fputs("\\&", stdout);
    }
    for (size_t i = 0; i < text.len; i++) {
        const char *escaped = NULL;

        for (size_t j = 0; j < ARRAY_COUNT(signs); j++) {
            if (text.ptr[i] == signs[j].c) {
                escaped = signs[j].escaped;
            }
        }
        if (escaped == NULL) {
            putchar(text.ptr[i]);
        } else {
            fputs(escaped, stdout);
        }
    }
}

/* A text of several lines. */
static void man_lines(const char *text)
{
    bool is_table = false;

    while (*text != '\0') {
        struct str line = str_sub(text, strcspn(text, "\n"));
        bool is_row = line.len > 2 && memcmp(line.ptr, "  ", 2) == 0;

        if (is_row != is_table) {
            puts(is_row ? ".nf" : ".fi");
            is_table = is_row;
        }
        if (line.len == 0) {
            puts(".PP");
        } else {
            man_text(line);
            putchar('\n');
        }
        text += line.len + (text[line.len] == '\n');
    }
    if (is_table) {
        puts(".fi");
    }
}

static void man_command(const struct args_command *command)
{
    fputs(".SS ", stdout);
    man_text(str_of(command->name));
    if (command->option_count > 0) {
        fputs(" [OPTION]...", stdout);
    }
    if (command->operands != NULL) {
        putchar(' ');
        man_text(str_of(command->operands));
    }
    putchar('\n');
    man_lines(command->about);
    for (size_t i = 0; i < command->option_count; i++) {
        const struct args_option *option = &command->options[i];

        fputs(".TP\n\\fB\\-\\-", stdout);
        man_text(str_of(option->name));
        fputs("\\fR", stdout);
        if (option->value != NULL) {
            fputs(" \\fI", stdout);
            man_text(str_of(option->value));
            fputs("\\fR", stdout);
        }
        putchar('\n');
        man_lines(option->about);
    }
    fputs(".PP\nExample:\n.PP\n.RS 4\n.nf\n", stdout);
    man_text(str_of(command->example));
    fputs("\n.fi\n.RE\n", stdout);
}

static const char man_start[] =
    ".SH NAME\n"
    "tidemark \\- event broker that speaks the Apache Kafka protocol\n"
    ".SH SYNOPSIS\n"
    "\\fBtidemark\\fR \\fICOMMAND\\fR [\\fIOPTION\\fR]... "
    "[\\fIOPERAND\\fR]...\n"
    ".PP\n"
    "\\fBtidemark\\fR \\fICOMMAND\\fR \\fB\\-\\-help\\fR\n"
    ".SH DESCRIPTION\n"
    "\\fBtidemark serve\\fR is a broker for every Apache Kafka client.\n"
    "The other commands are clients of a broker, and check its config, files\n"
    "and plugins.\n"
    ".PP\n"
    "An option and its value may be one word: \\fB\\-\\-count=3\\fR.\n"
    "Options end at \\fB\\-\\-\\fR.\n"
    ".SH COMMANDS\n";

static const char man_end[] =
    ".SH EXIT STATUS\n"
    "0 when the command has done its work, 1 when it has failed, 2 when it "
    "was\n"
    "not understood.\n"
    ".SH SIGNALS\n"
    "A broker stops at SIGTERM and SIGINT.\n"
    "At SIGHUP it reads its config again: it creates new topics, applies\n"
    "changes to plugins, and logs which other changes need a restart.\n"
    "At SIGUSR1 it logs the requests in progress.\n"
    ".SH ENVIRONMENT\n"
    ".TP\n"
    "\\fBTIDEMARK_PROFILE\\fR\n"
    "names the default profile, in place of that of\n"
    "\\fBtidemark profile use\\fR.\n"
    "If it is empty, there is no default.\n"
    ".SH FILES\n"
    ".TP\n"
    "\\fI$XDG_CONFIG_HOME/tidemark/profiles.json\\fR\n"
    "holds your profiles and their passwords.\n"
    "Without that variable it is in \\fI~/.config/tidemark\\fR.\n"
    ".TP\n"
    "\\fI./config.lua\\fR\n"
    "is read if it exists.\n"
    ".TP\n"
    "\\fI/etc/tidemark/config.lua\\fR\n"
    "is the config of the service, and is read where there is no\n"
    "\\fI./config.lua\\fR.\n"
    "\\fBtidemark config list\\fR explains all settings.\n"
    ".TP\n"
    "\\fI/etc/tidemark/plugins\\fR\n"
    "holds your plugins, and \\fI/usr/share/tidemark/plugins\\fR those that\n"
    "come with Tidemark.\n"
    ".TP\n"
    "\\fI/var/lib/tidemark\\fR\n"
    "holds the data of the service.\n"
    "SQLite can read \\fImeta.db\\fR in it while the broker runs.\n"
    ".SH SEE ALSO\n"
    "\\fBtidemark\\-broker\\fR starts and stops clusters for tests.\n"
    "Without arguments, it lists its verbs.\n"
    ".PP\n"
    ".BR systemctl (1),\n"
    ".BR journalctl (1),\n"
    ".BR sqlite3 (1)\n";

/* When the page was made: at SOURCE_DATE_EPOCH, which makes builds repeatable,
 * or now. */
static void man_date(char *text, size_t size)
{
    const char *given = getenv("SOURCE_DATE_EPOCH");
    int64_t seconds;
    time_t now = time(NULL);
    struct tm utc;

    if (given != NULL && str_to_i64(str_of(given), &seconds)) {
        now = (time_t)seconds;
    }
    if (gmtime_r(&now, &utc) == NULL ||
        strftime(text, size, "%Y-%m-%d", &utc) == 0) {
        text[0] = '\0';
    }
}

void help_print_man(const struct help *help)
{
    const struct args_command *command;
    char date[32];

    man_date(date, sizeof(date));
    printf(".TH TIDEMARK 1 \"%s\" \"%s\"\n%s", date, help->version, man_start);
    for (size_t i = 0; (command = help_command(help, i)) != NULL; i++) {
        man_command(command);
    }
    fputs(man_end, stdout);
}
