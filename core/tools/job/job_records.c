/* job_records.c - the verb records: see core/tools/job/README.md. */
#include "tools/job/job_private.h"

#include "tools/job/browse.h"
#include "tools/cli/cli.h"
#include "tools/cli/folder.h"
#include "tools/cli/input.h"

int job_records(struct job *job)
{
    struct browse_request request;
    struct cli cli = {0};
    enum err err = browse_request_read(job->request, input_now_ms(),
                                       &job->arena, &request, &cli.why);

    err = err ? err : folder_connect(job->folder, &cli.client, &cli.why);
    cli_check(&cli,
              err ? err
                  : browse_run(cli.client, job->folder, &request, &cli.why));
    return cli_end(&cli);
}
