/* job_command.c - runs a command in a job, and turns its output into rows. */
#include "tools/job/job_private.h"

#include "base/members.h"
#include "base/jsonwrite.h"
#include "tools/client/exchange.h"

enum { COMMAND_MESSAGES_BYTES_MAX = 16 << 10 };

struct command_output {
    struct job *job;
    struct memtext line; /* of stdout, until its end comes */
    char messages[COMMAND_MESSAGES_BYTES_MAX]; /* the end of stderr */
    size_t messages_bytes;
    bool has_long_row;
};

static bool command_begins_with(struct str line, const char *start)
{
    return str_eq(str_sub(line.ptr, MIN(line.len, strlen(start))),
                  str_of(start));
}

static void command_send_line(struct command_output *output, struct str line)
{
    FILE *out = output->job->rows.out;

    if (!command_begins_with(line, "{\"")) {
        JSON_WRITE(out, JSON_TEXT("line", line));
    } else if (command_begins_with(line, "{\"error\"") ||
               command_begins_with(line, "{\"done\"") ||
               command_begins_with(line, "{\"attached\"")) {
        /* As a first member, these names have a meaning in an answer. */
        fputs("{\"row\":true,", out);
        fwrite(line.ptr + 1, 1, line.len - 1, out);
    } else {
        fwrite(line.ptr, 1, line.len, out);
    }
    output->has_long_row |= !job_end_row(output->job);
}

/* The write function of stdout. */
static ssize_t command_print(void *cookie, const char *bytes, size_t count)
{
    struct command_output *output = cookie;

    for (size_t at = 0; at < count;) {
        const char *end = memchr(bytes + at, '\n', count - at);
        size_t part = end == NULL ? count - at : (size_t)(end - bytes) - at;

        fwrite(bytes + at, 1, part, output->line.out);
        at += part + 1;
        if (end != NULL) {
            command_send_line(output, memtext_get(&output->line));
            must(fseeko(output->line.out, 0, SEEK_SET) == 0);
        }
    }
    job_send(output->job);
    return (ssize_t)count;
}

/* The write function of stderr. A tail may print for days, so it keeps only the
 * end. */
static ssize_t command_tell(void *cookie, const char *bytes, size_t count)
{
    struct command_output *output = cookie;
    size_t added = MIN(count, sizeof(output->messages));
    size_t kept = MIN(output->messages_bytes, sizeof(output->messages) - added);

    memmove(output->messages, output->messages + output->messages_bytes - kept,
            kept);
    memcpy(output->messages + kept, bytes + count - added, added);
    output->messages_bytes = kept + added;
    return (ssize_t)count;
}

/* Writes stderr without the program's name and the pointer to --help. */
static void command_write_messages(const struct command_output *output,
                                   FILE *out)
{
    struct str rest = str_sub(output->messages, output->messages_bytes);
    const char *before = "";

    while (rest.len > 0) {
        const char *end = memchr(rest.ptr, '\n', rest.len);
        size_t bytes = end == NULL ? rest.len : (size_t)(end - rest.ptr);
        const char *colon = memmem(rest.ptr, bytes, ": ", 2);
        size_t skipped = colon != NULL && command_begins_with(rest, "tidemark")
                             ? (size_t)(colon - rest.ptr) + 2
                             : 0;

        if (!command_begins_with(rest, "(see: ")) {
            fprintf(out, "%s%.*s", before, (int)(bytes - skipped),
                    rest.ptr + skipped);
            before = "\n";
        }
        bytes += end != NULL;
        rest = str_sub(rest.ptr + bytes, rest.len - bytes);
    }
}

/* False: it has written an error. */
static bool command_end(const struct command_output *output, int code)
{
    FILE *out = output->job->rows.out;
    struct memtext text;
    bool has_failed;

    command_write_messages(output, memtext_open(&text));
    if (output->has_long_row) {
        fputs("a row exceeds 15 MiB: use the command line", text.out);
        code = ARGS_FAILED;
    }
    has_failed = code != ARGS_DONE && memtext_get(&text).len > 0;
    if (memtext_get(&text).len > 0) {
        JSON_WRITE(out, JSON_TEXT(has_failed ? "error" : "message",
                                  memtext_get(&text)));
        if (!has_failed) { /* the broker ends an error: see JOB_EXIT_ANSWERED */
            (void)job_end_row(output->job);
        }
    } else if (code != ARGS_DONE) {
        JSON_WRITE(out, JSON_NUMBER("exit", code));
        (void)job_end_row(output->job);
    }
    memtext_free(&text);
    return !has_failed;
}

bool job_run_rows(struct job *job, int (*run)(struct job *job))
{
    struct command_output output = {.job = job};
    FILE *real_out = stdout;
    FILE *real_error = stderr;
    int code;

    (void)memtext_open(&output.line);
    stdout = fopencookie(&output, "w",
                         (cookie_io_functions_t){.write = command_print});
    stderr = fopencookie(&output, "w",
                         (cookie_io_functions_t){.write = command_tell});
    must(stdout != NULL && stderr != NULL);
    setvbuf(stdout, NULL, _IOLBF, 0);
    code = run(job);
    must(fclose(stdout) == 0 && fclose(stderr) == 0);
    stdout = real_out;
    stderr = real_error;
    memtext_free(&output.line);
    return command_end(&output, code);
}

int job_command(struct job *job)
{
    const struct jsontree *words = jsontree_member(job->input, "words");
    char **argv = (char **)arena_array(&job->arena, members_count(words) + 1,
                                       sizeof(*argv));
    struct str client_id = jsontree_bytes(job->input, "client_id", &job->arena);
    int argc = 0;

    if (client_id.len > 0) {
        exchange_set_default_id(client_id.ptr);
    }
    for (const struct jsontree *at = words->first; at != NULL; at = at->next) {
        argv[argc] = arena_alloc(&job->arena, at->text.len + 1);
        (void)str_copy(at->text, argv[argc++], at->text.len + 1);
    }
    return args_run(job->groups, job->groups_count, "", "", argc, argv);
}

/* A copy of a command that runs another function. */
struct command_copy {
    struct args_command command; /* first, so that args leads to the copy */
    int (*run)(const struct args *args, const struct jsontree *request);
    const struct jsontree *request;
};

static int command_run_copy(const struct args *args)
{
    const struct command_copy *copy =
        (const struct command_copy *)args->command;

    return copy->run(args, copy->request);
}

int job_command_with(struct job *job, const char *name,
                     int (*run)(const struct args *args,
                                const struct jsontree *request))
{
    struct command_copy *copy = ARENA_NEW(&job->arena, struct command_copy);
    struct args_group *only = ARENA_NEW(&job->arena, struct args_group);

    for (size_t i = 0; i < job->groups_count; i++) {
        for (size_t j = 0; j < job->groups[i].count; j++) {
            if (strcmp(job->groups[i].commands[j].name, name) == 0) {
                *copy = (struct command_copy){job->groups[i].commands[j], run,
                                              job->request};
            }
        }
    }
    must(copy->run != NULL);
    copy->command.run = command_run_copy;
    *only = (struct args_group){&copy->command, 1};
    job->groups = only;
    job->groups_count = 1;
    return job_command(job);
}
