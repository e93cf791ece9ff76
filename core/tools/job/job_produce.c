/* job_produce.c - the verb produce: its "records" are the command's input. */
#include "tools/job/job_private.h"

#include "base/jsonwrite.h"
#include "tools/cli/cli_private.h"
#include "tools/cli/folder.h"
#include "tools/cli/record_json.h"
#include "tools/client/client_topic.h"

#include <sys/mman.h>
#include <unistd.h>

/* Writes a line for each record. It checks them all, so that a mistake in one
 * record writes none. */
static enum err produce_write_lines(const struct jsontree *records, FILE *out,
                                    struct why *why)
{
    enum err err = ERR_NONE;
    size_t number = 0;

    if (records->kind != JSONTREE_ARRAY || records->first == NULL) {
        return why_set(why, ERR_INVALID,
                       "the request needs \"records\", such as "
                       "[{\"key\":\"a\",\"value\":\"b\"}]");
    }
    for (const struct jsontree *at = records->first; !err && at != NULL;
         at = at->next) {
        struct arena arena = {0};
        struct record_json record;
        struct memtext line;
        struct json json = jsonwrite_bare(memtext_open(&line));

        number++;
        JSON_ADD(&json, JSON_TREE(NULL, at));
        err = record_json_read(memtext_get(&line), &arena, &record, why);
        fprintf(out, "%.*s\n", STR_ARG(memtext_get(&line)));
        memtext_free(&line);
        arena_reset(&arena);
    }
    return err ? why_wrap(why, err, "record %zu", number) : ERR_NONE;
}

/* The broker takes a job for a local client, whose typo would create a topic.
 * But the job's caller may be anywhere. */
static enum err produce_require_topic(struct job *job, struct why *why)
{
    struct metadata_response_topic *topic;
    struct client *client = NULL;
    enum err err = folder_connect(job->folder, &client, why);

    if (!err) {
        err = client_topic_for(
            client, jsontree_member(job->request, "topic")->text, false,
            CLIENT_NO_LEADERS, &job->arena, &topic, why);
    }
    client_close(client);
    return err;
}

int job_produce(struct job *job)
{
    int fd = memfd_create("records", MFD_CLOEXEC);
    FILE *lines = fdopen(fd, "w");
    struct why why = {""};
    enum err err;

    must(lines != NULL && dup2(fd, STDIN_FILENO) == STDIN_FILENO);
    err = produce_write_lines(jsontree_member(job->request, "records"), lines,
                              &why);
    must(fclose(lines) == 0 && lseek(STDIN_FILENO, 0, SEEK_SET) == 0);
    err = err ? err : produce_require_topic(job, &why);
    return err ? cli_failed(&why) : job_command(job);
}
