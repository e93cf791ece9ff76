/* args.c - the command line: nouns, verbs, options, operands.
 *
 * tidemark NOUN VERB [--OPTION[=VALUE] | --OPTION VALUE | OPERAND]... [-- ...]
 *
 * 1. args_find(): the command whose name the first words are.
 * 2. --help anywhere before "--" prints its options and an example.
 * 3. args_take_all(): each option is one of the command's, with a value exactly
 *    when it wants one; operands are as many as it says.
 * 4. The command runs; its code is the program's.
 * 5. args_output(): output that could not be written is a failure.
 *
 * Misuse gives one line that names the command and the nearest name; the exit
 * code is then ARGS_MISUSED and nothing was done. */
#include "base/args.h"
#include "base/streams.h"
#include "base/must.h"
#include "base/units.h"
#include "base/why.h"
#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <stdarg.h>
#include <stdio.h>
#include <strings.h>
#include <unistd.h>

enum { ARGS_ABOUT_COLUMN = 28 }; /* where the texts of options begin */

int args_misused(const struct args_command *command, const char *format, ...)
{
    va_list args;

    fprintf(stderr, "tidemark %s: ", command->name);
    va_start(args, format);
    vfprintf(stderr, format, args);
    va_end(args);
    fprintf(stderr, "\n(see: tidemark %s --help)\n", command->name);
    return ARGS_MISUSED;
}

void args_guess(struct args_guess *guess, struct str name, struct str meant)
{
    size_t typed = guess->typed.len;
    size_t common = MIN(typed, name.len);
    unsigned limit = typed < 3 ? 2 : typed < 8 ? 3 : 4;
    unsigned distance = str_distance(guess->typed, name, limit);
    bool is_near = distance < limit && distance < common;

    /* The start of a name, a plural, another case. A much shorter name counts
     * only if no other is near: "lag_histroy" is not "lag". */
    if (common >= 2 && strncasecmp(guess->typed.ptr, name.ptr, common) == 0) {
        distance = MIN(distance, name.len + 2 < typed ? limit : 1U);
        is_near = true;
    }
    if (is_near &&
        (str_is_null(guess->nearest) || distance < guess->distance)) {
        guess->nearest = meant;
        guess->distance = distance;
    }
}

/* What --help says of one command. */
static void args_print_usage(const struct args_command *command)
{
    printf("usage: tidemark %s%s%s%s\n\n%s\n", command->name,
           command->option_count > 0 ? " [OPTION]..." : "",
           command->operands == NULL ? "" : " ",
           command->operands == NULL ? "" : command->operands, command->about);
    if (command->option_count > 0) {
        printf("\noptions:\n");
    }
    for (size_t i = 0; i < command->option_count; i++) {
        const struct args_option *option = &command->options[i];
        const char *value = option->value == NULL ? "" : option->value;
        int width = ARGS_ABOUT_COLUMN - 6 - (int)strlen(option->name);

        const char *about = option->about;
        size_t bytes = strcspn(about, "\n");

        printf("  --%s %-*s %.*s\n", option->name, MAX(width, 1), value,
               (int)bytes, about);
        while (about[bytes] != '\0') {
            about += bytes + 1;
            bytes = strcspn(about, "\n");
            printf("%*s%.*s\n", ARGS_ABOUT_COLUMN, "", (int)bytes, about);
        }
    }
    printf("\nexample:\n  %s\n", command->example);
}

struct str args_sentence(const struct args_command *command)
{
    const char *about = command->about;
    size_t bytes = strcspn(about, ".");

    while (about[bytes] != '\0' && strchr(" \n", about[bytes + 1]) == NULL) {
        bytes += 1 + strcspn(about + bytes + 1, "."); /* as in "config.lua" */
    }
    return str_sub(about, bytes);
}

/* A command and the first sentence of what it does. */
static void args_print_line(FILE *to, const struct args_command *command)
{
    struct str sentence = args_sentence(command);

    fprintf(to, "  tidemark %-15s  ", command->name);
    for (size_t i = 0; i < sentence.len; i++) {
        fputc(sentence.ptr[i] == '\n' ? ' ' : sentence.ptr[i], to);
    }
    fputc('\n', to);
}

/* Whether two commands have the same noun: "topic list", "topic create". */
static bool args_same_noun(const struct args_command *a,
                           const struct args_command *b)
{
    size_t bytes = strcspn(a->name, " ");

    return strcspn(b->name, " ") == bytes &&
           memcmp(a->name, b->name, bytes) == 0;
}

/* All commands by noun, with an example for each noun. */
static void args_print_all(const struct args_group *groups, size_t count,
                           const char *about)
{
    printf("%s\n", about);
    for (size_t i = 0; i < count; i++) {
        const struct args_command *first = NULL;

        for (size_t j = 0; j < groups[i].count; j++) {
            const struct args_command *command = &groups[i].commands[j];

            if (first == NULL || !args_same_noun(first, command)) {
                first = command;
                printf("\n");
            }
            args_print_line(stdout, command);
            if (j + 1 == groups[i].count ||
                !args_same_noun(first, command + 1)) {
                printf("      example: %s\n", first->example);
            }
        }
    }
    printf("\ntidemark COMMAND --help shows its options and an example.\n");
}

/* How many of argv the command's name takes; 0: it is another command. */
static int args_match(const struct args_command *command, int argc, char **argv)
{
    const char *at = command->name;
    int words = 0;

    while (*at != '\0') {
        size_t bytes = strcspn(at, " ");

        if (words >= argc || strlen(argv[words]) != bytes ||
            memcmp(at, argv[words], bytes) != 0) {
            return 0;
        }
        words++;
        at += bytes + strspn(at + bytes, " ");
    }
    return words;
}

static const struct args_command *args_find(const struct args_group *groups,
                                            size_t count, int argc, char **argv,
                                            int *words)
{
    for (size_t i = 0; i < count; i++) {
        for (size_t j = 0; j < groups[i].count; j++) {
            *words = args_match(&groups[i].commands[j], argc, argv);
            if (*words > 0) {
                return &groups[i].commands[j];
            }
        }
    }
    return NULL;
}

static bool args_is_help(const char *text)
{
    return strcmp(text, "--help") == 0 || strcmp(text, "-h") == 0 ||
           strcmp(text, "help") == 0;
}

/* Prints the commands that begin with this noun, with their examples; false
 * when there are none. */
static bool args_print_verbs(FILE *to, const struct args_group *groups,
                             size_t count, const char *noun)
{
    size_t bytes = strlen(noun);
    bool found = false;

    for (size_t i = 0; i < count; i++) {
        for (size_t j = 0; j < groups[i].count; j++) {
            const struct args_command *command = &groups[i].commands[j];

            if (strncmp(command->name, noun, bytes) == 0 &&
                command->name[bytes] == ' ') {
                args_print_line(to, command);
                fprintf(to, "      example: %s\n", command->example);
                found = true;
            }
        }
    }
    return found;
}

/* A noun without a verb: lists its verbs; false when it is not a noun. */
static bool args_noun(const struct args_group *groups, size_t count, int argc,
                      char **argv, int *code)
{
    bool asked = argc > 1 && args_is_help(argv[1]);
    FILE *to = asked ? stdout : stderr;

    if (argc > 1 && !asked) {
        return false;
    }
    *code = asked ? ARGS_DONE : ARGS_MISUSED;
    return args_print_verbs(to, groups, count, argv[0]);
}

struct str args_verb(const struct args_command *command)
{
    const char *blank = strchr(command->name, ' ');

    return str_of(blank == NULL ? NULL : blank + 1);
}

/* Whether "NOUN list" was typed, and the command is "NOUN status". */
static bool args_is_its_list(const struct args_command *command,
                             struct str noun, struct str typed)
{
    return str_eq(args_verb(command), STR_LIT("status")) &&
           typed.len > noun.len && str_eq(str_sub(typed.ptr, noun.len), noun) &&
           str_eq(str_sub(typed.ptr + noun.len, typed.len - noun.len),
                  STR_LIT(" list"));
}

/* "; did you mean: ..." with the command whose name is nearest, or else with
 * all commands that have the nearest verb ("list", "create orders"). first: the
 * first word that was typed; both: with the second one. */
static void args_suggest(const struct args_group *groups, size_t count,
                         struct str first, struct str both)
{
    struct args_guess name = {.typed = both};
    struct args_guess word = {.typed = first};
    const char *before = "; did you mean: ";

    for (size_t i = 0; i < count; i++) {
        for (size_t j = 0; j < groups[i].count; j++) {
            const struct args_command *command = &groups[i].commands[j];
            struct str whole = str_of(command->name);
            struct str noun = str_sub(whole.ptr, strcspn(whole.ptr, " "));

            args_guess(&name, whole, whole);
            args_guess(&word, noun, noun);
            if (args_is_its_list(command, noun, both)) {
                name.nearest = whole;
                name.distance = 0;
            }
            if (!str_is_null(args_verb(command))) {
                args_guess(&word, args_verb(command), args_verb(command));
            }
        }
    }
    if (!str_is_null(name.nearest)) {
        word.nearest = name.nearest;
    }
    for (size_t i = 0; i < count; i++) {
        for (size_t j = 0; j < groups[i].count; j++) {
            const struct args_command *command = &groups[i].commands[j];

            if (str_is_null(name.nearest) && !str_is_null(word.nearest) &&
                str_eq(args_verb(command), word.nearest)) {
                fprintf(stderr, "%stidemark %s", before, command->name);
                before = " or ";
            }
        }
    }
    if (before[0] == ';' && !str_is_null(word.nearest)) {
        fprintf(stderr, "%stidemark %.*s", before, STR_ARG(word.nearest));
    }
    fputs(str_is_null(word.nearest) ? "" : "?", stderr);
}

/* "no such command", with the nearest ones. */
static int args_unknown(const struct args_group *groups, size_t count, int argc,
                        char **argv)
{
    struct arena arena = {0};
    struct str first = str_of(argv[0]);
    struct str both = first;

    if (argc > 1 && argv[1][0] != '-') {
        both = arena_printf(&arena, "%s %s", argv[0], argv[1]);
    }
    if (argv[0][0] == '-') {
        fprintf(stderr, "tidemark: %s: options follow the command", argv[0]);
    } else {
        fprintf(stderr, "tidemark: no such command: %s", both.ptr);
        args_suggest(groups, count, first, both);
    }
    fprintf(stderr, "\n(see: tidemark --help)\n");
    arena_reset(&arena);
    return ARGS_MISUSED;
}

static const struct args_option *
args_option_find(const struct args_command *command, struct str name)
{
    for (size_t i = 0; i < command->option_count; i++) {
        if (str_eq(name, str_of(command->options[i].name))) {
            return &command->options[i];
        }
    }
    return NULL;
}

static bool args_refuses_doubts;

void args_refuse_doubts(void)
{
    args_refuses_doubts = true;
}

bool args_is_by_person(void)
{
    return args_refuses_doubts || isatty(STDIN_FILENO);
}

int args_doubt(const struct args_command *command, const char *option,
               const char *text)
{
    if (args_is_by_person()) {
        return args_misused(command, "--%s: %s", option, text);
    }
    fprintf(stderr, "warning: --%s: %s\n", option, text);
    return ARGS_DONE;
}

/* Options of Kafka's tools and of kcat, and ours for the same purpose. */
static const struct {
    const char *typed;  /* each with a blank on both sides */
    const char *option; /* NULL: the command's operands have `hint` */
    const char *hint;
} args_habits[] = {
    {" -b --bootstrap-servers --broker-list --brokers --zookeeper ", "server",
     "--server HOST:PORT"},
    {" -F -X --command-config --consumer.config --producer.config "
     "--command-property ",
     "profile",
     "--profile NAME, after `tidemark profile add NAME --command-config FILE`"},
    {" -t --topic ", NULL, "TOPIC"},
    {" --group ", NULL, "GROUP"},
    {" --allow-principal --deny-principal --operation ", NULL, "PRINCIPAL"},
    {" -o --offset --from-beginning ", "from",
     "--from first, or another position"},
    {" --to-earliest --to-latest --to-offset --to-datetime --by-duration ",
     "shift", "--to POSITION"},
    {" --shift-by ", "shift", "--shift N"},
    {" -c --max-messages ", "count", "--count N"},
    {" -e --timeout-ms ", "from", "--to end"},
    {" -G ", "group", "--group GROUP"},
    {" -K --property ", "keys", "--keys"},
    {" -p ", "partition", "--partition N"},
    {" -y --execute ", "yes", "--yes"},
    {" --add-config ", "delete-config", "--config KEY=VALUE"},
    {" --replication-factor ", "delete-config",
     "replication_factor in config.lua, and `tidemark apply`"},
    {" --if-not-exists ", "if-absent", "--if-absent"},
    {" --if-exists ", "if-present", "--if-present"},
};

/* Reports misuse with our way to say it. False: the word is not such a habit.
 */
static bool args_tell_habit(const struct args_command *command,
                            const char *word)
{
    char padded[64];
    int bytes = (int)strcspn(word, "=");

    snprintf(padded, sizeof(padded), " %.*s ", bytes, word);
    for (size_t i = 0; i < ARRAY_COUNT(args_habits); i++) {
        const char *option = args_habits[i].option;
        const char *hint = args_habits[i].hint;

        if (strstr(args_habits[i].typed, padded) == NULL) {
            continue;
        }
        if (option != NULL &&
            args_option_find(command, str_of(option)) != NULL) {
            (void)args_misused(command, "unknown option %.*s; use %s", bytes,
                               word, hint);
            return true;
        }
        if (option == NULL && command->operands != NULL &&
            strstr(command->operands, hint) != NULL) {
            (void)args_misused(command,
                               "unknown option %.*s; write: tidemark %s %s",
                               bytes, word, command->name, command->operands);
            return true;
        }
    }
    return false;
}

static int args_check_duration(const struct args_command *command,
                               const struct args_option *option,
                               const char *value)
{
    struct why why;

    if (value == NULL ||
        (strcmp(option->value, "DURATION") != 0 &&
         strcmp(option->value, "POSITION") != 0 &&
         strcmp(option->value, "TIME") != 0) ||
        units_check_months(str_of(value), &why) == ERR_NONE) {
        return ARGS_DONE;
    }
    return command->deletes_by_age
               ? args_misused(command, "--%s: %s", option->name, why.text)
               : args_doubt(command, option->name, why.text);
}

/* Misuse, with the nearest option of this command. */
static int args_unknown_option(const struct args_command *command,
                               struct str name)
{
    struct args_guess guess = {.typed = name};

    for (size_t i = 0; i < command->option_count; i++) {
        struct str option = str_of(command->options[i].name);

        args_guess(&guess, option, option);
    }
    if (!str_is_null(guess.nearest)) {
        return args_misused(command,
                            "unknown option --%.*s; did you mean --%.*s?",
                            STR_ARG(name), STR_ARG(guess.nearest));
    }
    return args_misused(command, "unknown option --%.*s", STR_ARG(name));
}

/* One "--name", "--name=value" or "--name value" at argv[*at]. */
static int args_take_option(struct args *args, int argc, char **argv, int *at)
{
    const struct args_command *command = args->command;
    const char *text = argv[*at] + 2;
    const char *equal = strchr(text, '=');
    struct str name =
        equal == NULL ? str_of(text) : str_sub(text, (size_t)(equal - text));
    const struct args_option *option = args_option_find(
        command,
        str_eq(name, STR_LIT("bootstrap-server")) ? STR_LIT("server") : name);
    const char *value = equal == NULL ? NULL : equal + 1;

    if (option == NULL) {
        return args_tell_habit(command, argv[*at])
                   ? ARGS_MISUSED
                   : args_unknown_option(command, name);
    }
    if (option->value == NULL && value != NULL) {
        return args_misused(command, "--%s takes no value", option->name);
    }
    if (option->value != NULL && value == NULL) {
        if (*at + 1 >= argc) {
            return args_misused(command, "--%s needs a value: %s", option->name,
                                option->value);
        }
        value = argv[++*at];
    }
    args->given[args->given_count++] = (struct args_given){option, value};
    return args_check_duration(command, option, value);
}

/* Whether the word is an option. One with several lines is an operand, unless
 * it begins with the name of an option: it may be SQL that begins with a
 * comment. */
static bool args_is_option(const struct args_command *command, const char *word)
{
    return strncmp(word, "--", 2) == 0 &&
           (strchr(word, '\n') == NULL ||
            args_option_find(
                command, str_sub(word + 2, strcspn(word + 2, "="))) != NULL);
}

/* argv without the command's own words; "--" ends the options. */
static int args_take_all(struct args *args, int argc, char **argv)
{
    bool options = true;
    int code;

    for (int i = 0; i < argc; i++) {
        if (options && strcmp(argv[i], "--") == 0) {
            options = false;
        } else if (options && args_is_option(args->command, argv[i])) {
            code = args_take_option(args, argc, argv, &i);
            if (code != ARGS_DONE) {
                return code;
            }
        } else if (options && argv[i][0] == '-' && argv[i][1] != '\0' &&
                   argv[i][1] != '-') {
            return args_tell_habit(args->command, argv[i])
                       ? ARGS_MISUSED
                       : args_misused(args->command,
                                      "unknown option %s; write -- in front of "
                                      "operands that begin with \"-\"",
                                      argv[i]);
        } else if (args->operand_count >= args->command->operands_max) {
            return args_misused(args->command, "unexpected \"%s\"", argv[i]);
        } else {
            args->operands[args->operand_count++] = argv[i];
        }
    }
    if (args->operand_count < args->command->operands_min) {
        return args_misused(args->command, "%s is missing",
                            args->command->operands);
    }
    return ARGS_DONE;
}

/* Whether the reader of standard output has closed its end of the pipe. */
static bool args_reader_gone(void)
{
    struct pollfd poller = {.fd = STDOUT_FILENO};

    return poll(&poller, 1, 0) > 0 && (poller.revents & POLLERR) != 0;
}

int args_output(int code)
{
    bool failed = ferror(stdout) != 0;
    int earlier = failed ? streams_output_error() : 0;
    int error = fflush(stdout) == 0 ? earlier : errno;

    if ((!failed && error == 0) || error == EPIPE || args_reader_gone()) {
        return code;
    }
    fprintf(stderr, "tidemark: could not write to standard output%s%s\n",
            error == 0 ? "" : ": ", error == 0 ? "" : strerror(error));
    return code == ARGS_DONE ? ARGS_FAILED : code;
}

/* Finds the command and runs it. */
static int args_dispatch(const struct args_group *groups, size_t count,
                         const char *about, const char *version, int argc,
                         char **argv)
{
    struct arena arena = {0};
    struct args args = {.arena = &arena};
    int words = 0;
    int code;

    if (argc < 2 || args_is_help(argv[1])) {
        args_print_all(groups, count, about);
        return argc < 2 ? ARGS_MISUSED : ARGS_DONE;
    }
    if (strcmp(argv[1], "--version") == 0) {
        printf("%s\n", version);
        return ARGS_DONE;
    }
    args.command = args_find(groups, count, argc - 1, argv + 1, &words);
    if (args.command == NULL &&
        args_noun(groups, count, argc - 1, argv + 1, &code)) {
        return code;
    }
    if (args.command == NULL) {
        return args_unknown(groups, count, argc - 1, argv + 1);
    }
    for (int i = 1 + words; i < argc && strcmp(argv[i], "--") != 0; i++) {
        if (strcmp(argv[i], "--help") == 0 || strcmp(argv[i], "-h") == 0) {
            args_print_usage(args.command);
            return ARGS_DONE;
        }
    }
    args.operands = (const char **)arena_array(&arena, (size_t)argc,
                                               sizeof(*args.operands));
    args.given = arena_array(&arena, (size_t)argc, sizeof(*args.given));
    code = args_take_all(&args, argc - 1 - words, argv + 1 + words);
    if (code == ARGS_DONE) {
        code = args.command->run(&args);
    } else if (args.command->misuse_fails) {
        code = ARGS_FAILED;
    }
    arena_reset(&arena);
    return code;
}

/* Makes "help topic create" into "topic create --help". */
static char **args_help_last(struct arena *arena, int argc, char **argv)
{
    static char help[] = "--help";
    char **out = arena_array(arena, (size_t)argc + 1, sizeof(*out));

    out[0] = argv[0];
    memcpy(out + 1, argv + 2, ((size_t)argc - 2) * sizeof(*out));
    out[argc - 1] = help;
    return out;
}

int args_run(const struct args_group *groups, size_t count, const char *about,
             const char *version, int argc, char **argv)
{
    struct arena arena = {0};
    int code;

    if (argc > 2 && args_is_help(argv[1])) {
        argv = args_help_last(&arena, argc, argv);
    }
    code =
        args_output(args_dispatch(groups, count, about, version, argc, argv));
    arena_reset(&arena);
    return code;
}

const char *args_value(const struct args *args, const char *name)
{
    const char *value = NULL;

    must(args_option_find(args->command, str_of(name)) != NULL);
    for (size_t i = 0; i < args->given_count; i++) {
        if (strcmp(args->given[i].option->name, name) == 0) {
            value = args->given[i].value;
        }
    }
    return value;
}

bool args_has(const struct args *args, const char *name)
{
    must(args_option_find(args->command, str_of(name)) != NULL);
    for (size_t i = 0; i < args->given_count; i++) {
        if (strcmp(args->given[i].option->name, name) == 0) {
            return true;
        }
    }
    return false;
}

const char *const *args_values(const struct args *args, const char *name,
                               size_t *count)
{
    const char **out = (const char **)arena_array(
        args->arena, args->given_count, sizeof(*out));

    must(args_option_find(args->command, str_of(name)) != NULL);
    *count = 0;
    for (size_t i = 0; i < args->given_count; i++) {
        if (strcmp(args->given[i].option->name, name) == 0) {
            out[(*count)++] = args->given[i].value;
        }
    }
    return out;
}

bool args_number(const struct args *args, const char *name, int64_t min,
                 int64_t max, int64_t otherwise, int64_t *out)
{
    const char *text = args_value(args, name);

    *out = otherwise;
    if (text == NULL ||
        (str_to_i64(str_of(text), out) && *out >= min && *out <= max)) {
        return true;
    }
    if (max == INT32_MAX || max == INT64_MAX) {
        args_misused(args->command,
                     "--%s: expected a whole number >= %" PRId64 ", got \"%s\"",
                     name, min, text);
    } else {
        args_misused(args->command,
                     "--%s: expected a whole number from %" PRId64
                     " to %" PRId64 ", got \"%s\"",
                     name, min, max, text);
    }
    return false;
}
