/* produce_report.c - tells the user what became of the records. */
#include "tools/cli/print.h"
#include "tools/topic/produce_job.h"
#include <inttypes.h>

static void produce_note_blanks(const struct input *input)
{
    if (input->blank_records > 0) {
        fprintf(stderr,
                "note: %" PRId64
                " blank line%s; `grep '[^[:space:]]'` removes them\n",
                input->blank_records,
                input->blank_records == 1 ? " became a record"
                                          : "s became records");
    }
}

/* Scripts parse the line on standard output, so these go to standard error. */
static void produce_warn_of_plugins(const struct produce_job *job,
                                    const char *topic)
{
    const struct sender_report *report = sender_report(job->sender);

    if (report->dead_letters > 0) {
        fprintf(stderr,
                "warning: %" PRId64 " dead letter%s to \"%s.dlq\"; %s %" PRId64
                ": ",
                report->dead_letters, report->dead_letters == 1 ? "" : "s",
                topic, job->source == NULL ? "value" : "line",
                MAX(report->line, 1));
        print_field(stderr, str_of(report->reason.text));
        fprintf(stderr, "; see `tidemark dlq show %s`\n", topic);
    }
    if (report->dropped > 0) {
        fprintf(stderr, "note: %" PRId64 " dropped by a plugin\n",
                report->dropped);
    }
    if (report->is_incomplete) {
        fprintf(stderr, "note: an answer of the broker was lost, so the count "
                        "of records may include dead letters or dropped "
                        "records; see `tidemark plugin stats`\n");
    }
}

static void produce_print_json(const struct produce_job *job, int64_t stored)
{
    const struct sender_report *report = sender_report(job->sender);
    struct sender_partition_totals part;
    struct json row;
    struct json list;

    row = JSON_BEGIN(
        stdout, JSON_WORD("topic", job->cli.args->operands[0]),
        JSON_NUMBER("records", stored),
        JSON_IF(report->dead_letters > 0,
                JSON_NUMBER("dead_letters", report->dead_letters)),
        JSON_IF(report->dropped > 0, JSON_NUMBER("dropped", report->dropped)));
    list = jsonwrite_array(&row, "partitions");
    for (int32_t i = 0; sender_partition_totals(job->sender, i, &part); i++) {
        /* The broker answers less than -1 if records have moved. */
        struct json_member first =
            JSON_NULL_IF(part.first_offset < -1,
                         JSON_NUMBER("first_offset", part.first_offset));

        if (part.records > 0) {
            JSON_ADD(&list,
                     JSON_OBJECT(
                         NULL, JSON_NUMBER("partition", part.partition), first,
                         JSON_NUMBER("records", part.records - part.diverted)));
        }
    }
    jsonwrite_end(&list);
    jsonwrite_end_row(&row);
}

void produce_report(const struct produce_job *job)
{
    const struct args *args = job->cli.args;
    const char *topic = args->operands[0];
    const struct sender_report *report = sender_report(job->sender);
    int64_t stored = sender_totals(job->sender).records - report->dead_letters -
                     report->dropped;

    produce_note_blanks(&job->input);
    if (job->encoder.has_other_keys) {
        fprintf(stderr,
                "warning: the topic's latest keys have version %d of %s; some "
                "new keys do not fit it, and got another schema id\n",
                job->encoder.key_version, job->encoder.key.name.ptr);
    }
    produce_warn_of_plugins(job, topic);
    if (args_has(args, "json")) {
        produce_print_json(job, stored);
    } else {
        printf("%" PRId64 " record%s to topic \"%s\"\n", stored,
               stored == 1 ? "" : "s", topic);
    }
}
