/* verify_report.c - the output of `tidemark cluster verify`. */
#include "tools/cluster/verify_job.h"

#include "base/streams.h"
#include "base/units.h"
#include "tools/cli/print.h"
#include "tools/client/client_topic.h"
#include <inttypes.h>

enum { REPORT_BAR_MS = 100, REPORT_LINE_MS = 5000 };

/* The worst comes last. */
enum finding_kind {
    FINDING_REBUILT,
    FINDING_REPAIRED,
    FINDING_NOT_CHECKED,
    FINDING_DAMAGED,
    FINDING_METADATA,
    FINDING_CONFLICT,
    FINDING_LOST,
    FINDING_KINDS,
};

static const struct {
    const char *name;  /* in JSON */
    const char *label; /* for people */
    int code;
} finding_kinds[FINDING_KINDS] = {
    [FINDING_REBUILT] = {"rebuilt", "rebuilt", ARGS_DONE},
    [FINDING_REPAIRED] = {"repaired", "repaired", ARGS_DONE},
    [FINDING_NOT_CHECKED] = {"not_checked", "not checked", VERIFY_INCOMPLETE},
    [FINDING_DAMAGED] = {"damaged", "damaged", ARGS_FAILED},
    [FINDING_METADATA] = {"metadata", "metadata", ARGS_FAILED},
    [FINDING_CONFLICT] = {"conflict", "conflict", ARGS_FAILED},
    [FINDING_LOST] = {"lost", "lost", ARGS_FAILED},
};

struct finding {
    enum finding_kind kind;
    const struct verify_partition *partition; /* NULL: a whole broker */
    const int32_t *brokers;
    int32_t brokers_count;
    int64_t from; /* the offsets [from, to); both 0: none */
    int64_t to;
    struct str text; /* may be null */
};

struct verify_report {
    struct verify_run *run;
    struct arena arena;
    int64_t counts[FINDING_KINDS];
    int64_t copies; /* that were checked */
};

void verify_show_progress(struct verify_run *run, const char *step,
                          int64_t done, int64_t total)
{
    struct arena arena = {0};

    if (client_now_ms() - run->shown_ms <
        (run->is_bar ? REPORT_BAR_MS : REPORT_LINE_MS)) {
        return;
    }
    run->shown_ms = client_now_ms();
    total = MAX(MAX(total, done), 1);
    if (run->job.is_json) {
        JSON_ROW(stdout, JSON_WORD("kind", "progress"), JSON_WORD("step", step),
                 JSON_NUMBER("percent", 100 * done / total),
                 JSON_NUMBER("read_bytes", atomic_load(&run->read_bytes)));
        fflush(stdout);
        return;
    }
    if (run->is_bar) {
        streams_clear_line();
    }
    fprintf(stderr,
            run->is_bar ? "[%s] %3d %%  %s, %s read"
                        : "[%s] %3d %%  %s, %s read\n",
            print_bar(&arena, done, total, 20).ptr, (int)(100 * done / total),
            step, units_size_about(&arena, atomic_load(&run->read_bytes)));
    arena_reset(&arena);
}

static void report_json(const struct finding *f)
{
    const struct verify_partition *p = f->partition;

    JSON_ROW(stdout, JSON_WORD("kind", finding_kinds[f->kind].name),
             JSON_INT32S("brokers", f->brokers, f->brokers_count),
             JSON_IF(p != NULL && p->topic != NULL,
                     JSON_TEXT("topic", p->topic->name),
                     JSON_NUMBER("partition", p->index)),
             JSON_IF(f->from < f->to, JSON_NUMBER("first_offset", f->from),
                     JSON_NUMBER("last_offset", f->to - 1)),
             JSON_TEXT("text", f->text));
}

static void report_line(struct verify_report *report, const struct finding *f)
{
    const struct verify_partition *p = f->partition;

    printf("%-12s ", finding_kinds[f->kind].label);
    if (p != NULL && p->topic != NULL) {
        printf("%s-%d on ", p->topic->name.ptr, p->index);
    }
    printf("broker%s %s", f->brokers_count == 1 ? "" : "s",
           print_ids(&report->arena, f->brokers, f->brokers_count).ptr);
    if (f->from < f->to) {
        printf(", offsets %" PRId64 " to %" PRId64, f->from, f->to - 1);
    }
    if (!str_is_null(f->text)) {
        fputs(": ", stdout);
        print_field(stdout, f->text);
    }
    fputc('\n', stdout);
}

static void report_add(struct verify_report *report, struct finding finding)
{
    report->counts[finding.kind]++;
    if (report->run->job.is_json) {
        report_json(&finding);
    } else {
        report_line(report, &finding);
    }
    arena_reset(&report->arena);
}

static struct finding report_about(const struct verify_copy *copy,
                                   enum finding_kind kind, struct str text)
{
    return (struct finding){.kind = kind,
                            .partition = copy->partition,
                            .brokers = &copy->broker->id,
                            .brokers_count = 1,
                            .text = text};
}

/* The ranges of the list, without those of the other list. */
static void report_ranges(struct verify_report *report, struct finding finding,
                          const struct damage_list *ranges,
                          const struct damage_list *without)
{
    struct damage_list list = {0};

    damage_copy(&list, ranges);
    for (uint32_t i = 0; without != NULL && i < without->count; i++) {
        (void)damage_remove(&list, without->ranges[i].from,
                            without->ranges[i].to);
    }
    for (uint32_t i = 0; i < list.count; i++) {
        finding.from = list.ranges[i].from;
        finding.to = list.ranges[i].to;
        report_add(report, finding);
    }
    damage_fini(&list);
}

static void report_damage(struct verify_report *report,
                          const struct verify_copy *copy)
{
    struct verify_damage *damage = copy->damage;

    (void)damage_remove(&damage->found, 0, copy->start);
    report_ranges(report, report_about(copy, FINDING_REPAIRED, STR_NULL),
                  &damage->found, &damage->left);
    report_ranges(report,
                  report_about(copy, FINDING_DAMAGED,
                               str_is_null(damage->obstacle)
                                   ? STR_LIT("the repair has not ended yet")
                                   : damage->obstacle),
                  &damage->left, &damage->lost);
    report_ranges(report,
                  report_about(copy, FINDING_LOST, STR_LIT("no copy has them")),
                  &damage->lost, NULL);
}

static void report_copy(struct verify_report *report,
                        const struct verify_copy *copy)
{
    if (copy->is_gone) {
        return;
    }
    if (!str_is_null(copy->rebuilt)) {
        report_add(report, report_about(copy, FINDING_REBUILT, copy->rebuilt));
    }
    if (copy->damage != NULL) {
        report_damage(report, copy);
    }
    if (!str_is_null(copy->failure)) {
        report_add(report,
                   report_about(copy, FINDING_NOT_CHECKED, copy->failure));
    } else if (verify_is_readable(copy) && copy->sum_to < copy->partition->to) {
        struct finding finding =
            report_about(copy, FINDING_NOT_CHECKED,
                         STR_LIT("the copy is behind the others"));

        finding.from = copy->sum_to;
        finding.to = copy->partition->to;
        report_add(report, finding);
    }
    report->copies += copy->partition->topic != NULL &&
                      verify_is_readable(copy) && copy->has_files_checked &&
                      copy->next >= copy->scan_to;
}

static void report_conflict(struct verify_report *report,
                            const struct verify_partition *p)
{
    int32_t brokers[COMPARE_COPIES_MAX];
    struct finding finding = {
        .kind = FINDING_CONFLICT,
        .partition = p,
        .brokers = brokers,
        .from = p->conflict_from,
        .to = p->conflict_to,
        .text = STR_LIT("the copies differ, and no majority agrees")};

    for (int32_t i = 0; i < p->count; i++) {
        if ((p->conflict_copies >> i & 1) != 0) {
            brokers[finding.brokers_count++] = p->copies[i].broker->id;
        }
    }
    report_add(report, finding);
}

static void report_objects(struct verify_report *report,
                           const struct verify_partition *p)
{
    struct finding finding = {.kind = FINDING_NOT_CHECKED,
                              .partition = p,
                              .brokers = &p->objects.broker,
                              .brokers_count = 1,
                              .text = p->objects.failure};

    if (!str_is_null(finding.text)) {
        report_add(report, finding);
    }
    for (const struct cluster_objects *at = p->objects.first; at != NULL;
         at = at->next) {
        finding.kind = at->is_lost ? FINDING_LOST : FINDING_DAMAGED;
        finding.brokers = &at->broker;
        finding.from = at->from;
        finding.to = at->to;
        finding.text = at->text;
        report_add(report, finding);
    }
}

static void report_broker(struct verify_report *report,
                          const struct verify_broker *broker)
{
    const struct verify_copy *metadata = &broker->metadata_copy;

    if (!str_is_null(broker->failure)) {
        report_add(report, report_about(metadata, FINDING_NOT_CHECKED,
                                        broker->failure));
    }
    if (!str_is_null(broker->metadata_fault)) {
        report_add(report, report_about(metadata, FINDING_METADATA,
                                        broker->metadata_fault));
    }
    report_copy(report, metadata);
}

static void report_summary(struct verify_report *report, int code,
                           bool is_interrupted)
{
    struct verify_run *run = report->run;
    struct arena *arena = &report->arena;
    int64_t bytes = atomic_load(&run->read_bytes);
    bool was_mended =
        report->counts[FINDING_REBUILT] + report->counts[FINDING_REPAIRED] > 0;

    if (run->job.is_json) {
        struct json row = JSON_BEGIN(
            stdout, JSON_WORD("kind", "summary"),
            JSON_WORD("status", code == ARGS_DONE     ? "ok"
                                : code == ARGS_FAILED ? "failed"
                                                      : "incomplete"),
            JSON_NUMBER("partitions", run->count),
            JSON_NUMBER("copies", report->copies),
            JSON_NUMBER("read_bytes", bytes));

        for (size_t i = 0; i < FINDING_KINDS; i++) {
            JSON_ADD(&row,
                     JSON_NUMBER(finding_kinds[i].name, report->counts[i]));
        }
        jsonwrite_end_row(&row);
        return;
    }
    printf("Checked %s cop%s of %s partition%s, and read %s.\n%s\n",
           print_number(arena, report->copies).ptr,
           report->copies == 1 ? "y" : "ies",
           print_number(arena, (int64_t)run->count).ptr,
           run->count == 1 ? "" : "s", units_size_about(arena, bytes),
           code == ARGS_FAILED
               ? "Problems remain: `tidemark cluster status` has the remedies."
           : is_interrupted    ? "Interrupted. Repairs that have begun go on."
           : code != ARGS_DONE ? "Some copies were not checked."
           : was_mended        ? "All copies are intact and equal now."
                               : "All copies are intact and equal.");
}

int verify_report(struct verify_run *run, bool is_interrupted)
{
    struct verify_report report = {.run = run};
    int code = is_interrupted ? VERIFY_INCOMPLETE : ARGS_DONE;

    if (run->is_bar) {
        streams_clear_line();
    }
    for (size_t i = 0; i < run->count; i++) {
        const struct verify_partition *p = &run->partitions[i];

        for (int32_t k = 0; k < p->count; k++) {
            report_copy(&report, &p->copies[k]);
        }
        if (p->conflict_copies != 0) {
            report_conflict(&report, p);
        }
        report_objects(&report, p);
    }
    for (size_t i = 0; i < run->brokers_count; i++) {
        report_broker(&report, &run->brokers[i]);
    }
    for (size_t i = 0; i < FINDING_KINDS; i++) {
        if (report.counts[i] > 0 && finding_kinds[i].code != ARGS_DONE) {
            code = finding_kinds[i].code;
        }
    }
    report_summary(&report, code, is_interrupted);
    arena_reset(&report.arena);
    return code;
}
