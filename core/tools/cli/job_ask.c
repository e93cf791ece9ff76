/* job_ask.c - see job_ask.h. */
#include "tools/cli/job_ask.h"

#include "tools/client/ask.h"
#include "base/base64.h"
#include "base/memtext.h"
#include "base/streams.h"
#include "io/net/line_server.h"

/* In the arena of the answer. */
struct job_text {
    struct str name;
    struct memtext parts;
    struct job_text *next;
};

static struct job_text *job_find_text(const struct job_answer *answer,
                                      struct str name)
{
    struct job_text *at = answer->texts;

    while (at != NULL && !str_eq(at->name, name)) {
        at = at->next;
    }
    return at;
}

static void job_take_row(void *arg, const struct jsontree *row, struct str line)
{
    struct job_answer *answer = arg;
    struct str name = jsontree_member(row, "text")->text;
    struct job_text *text = job_find_text(answer, name);
    struct arena scratch = {0};
    struct str part;

    (void)line;
    if (jsontree_number(row, "exit") >= 0) {
        answer->code = (int)MIN(jsontree_number(row, "exit"), (int64_t)2);
    }
    if (name.len == 0) {
        return;
    }
    if (text == NULL) {
        text = ARENA_NEW(&answer->arena, struct job_text);
        text->name = arena_str(&answer->arena, name);
        text->next = answer->texts;
        answer->texts = text;
        (void)memtext_open(&text->parts);
    }
    if (base64_read(jsontree_member(row, "base64")->text, &scratch, &part)) {
        fwrite(part.ptr, 1, part.len, text->parts.out);
    }
    arena_reset(&scratch);
}

enum err job_ask(const char *place, struct str request, struct job_answer *out,
                 struct why *why)
{
    enum err err;

    *out = (struct job_answer){.code = -1};
    if (request.len >= LINE_SERVER_LINE_BYTES_MAX) {
        return why_set(why, ERR_TOO_LARGE,
                       "the file with its plugins is too large for another "
                       "machine (the limit is %d MiB): split it, or run the "
                       "command on the machine of a broker",
                       LINE_SERVER_LINE_BYTES_MAX >> 20);
    }
    err = ask(place, request, job_take_row, out, why);
    return err || out->code >= 0
               ? err
               : why_set(why, ERR_MALFORMED,
                         "the broker's answer lacks its exit code");
}

struct str job_answer_text(const struct job_answer *answer, const char *name)
{
    struct job_text *text = job_find_text(answer, str_of(name));

    return text == NULL ? STR_LIT("") : memtext_get(&text->parts);
}

/* The length of the colour at the start, such as "\033[32m"; 0: there is none.
 * text: a NUL follows it. */
static size_t job_colour_bytes(const char *text)
{
    size_t digits = text[0] == '\033' && text[1] == '['
                        ? strspn(text + 2, "0123456789")
                        : 0;

    return (digits == 1 || digits == 2) && text[2 + digits] == 'm' ? digits + 3
                                                                   : 0;
}

void job_answer_print(const struct job_answer *answer, bool has_colours)
{
    struct str text = job_answer_text(answer, "stdout");
    size_t printed = 0;

    for (size_t at = 0; has_colours && at < text.len; at++) {
        size_t bytes = job_colour_bytes(text.ptr + at);
        char colour[8];

        if (bytes > 0) {
            fwrite(text.ptr + printed, 1, at - printed, stdout);
            (void)str_copy(str_sub(text.ptr + at, bytes), colour,
                           sizeof(colour));
            streams_control(stdout, colour);
            printed = at + bytes;
        }
    }
    fwrite(text.ptr + printed, 1, text.len - printed, stdout);
    fflush(stdout);
    text = job_answer_text(answer, "stderr");
    fwrite(text.ptr, 1, text.len, stderr);
}

void job_answer_fini(struct job_answer *answer)
{
    for (struct job_text *at = answer->texts; at != NULL; at = at->next) {
        memtext_free(&at->parts);
    }
    arena_reset(&answer->arena);
}
