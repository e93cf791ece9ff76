/* job_records.c - the verb records: see browse/README.md. */
#include "job/job_private.h"

#include "browse/browse.h"
#include "cli/cli_private.h"
#include "cli/folder.h"
#include "cli/input.h"

int job_records(struct job *job)
{
    struct client *client = NULL;
    struct browse_request request;
    struct why why = {""};
    enum err err = browse_request_read(job->request, input_now_ms(),
                                       &job->arena, &request, &why);

    err = err ? err : folder_connect(job->folder, &client, &why);
    err = err ? err : browse_run(client, &request, &why);
    client_close(client);
    return err ? cli_failed(&why) : ARGS_DONE;
}
