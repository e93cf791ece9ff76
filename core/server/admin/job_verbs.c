/* job_verbs.c - the verbs that run as jobs: their members, rights and limits.
 *
 * core/tools/job/README.md says how to add one. */
#include "server/admin/jobs.h"

#include "plugin/attach/plugin_manager.h"

static void job_start_sql(struct admin_call *call)
{
    static const struct job_kind kind = {.filters_rows = true,
                                         .gives_way = true};

    job_start(call, &kind);
}

/* It keeps its priority, because a plan must end in time on a busy broker. */
static void job_start_plan(struct admin_call *call)
{
    static const struct job_kind kind = {.filters_rows = true,
                                         .gets_secrets = true};

    job_start(call, &kind);
}

static void job_start_export(struct admin_call *call)
{
    static const struct job_kind kind = {.filters_rows = true};

    job_start(call, &kind);
}

static void job_start_doctor(struct admin_call *call)
{
    static const struct job_member members[] = {
        {"listeners", JOB_FLAG}, {"keys", JOB_FLAG}, {0}};
    static const struct job_kind kind = {.members = members, .gives_way = true};

    job_start(call, &kind);
}

static void job_start_records(struct admin_call *call)
{
    static const struct job_member members[] = {
        {"topic", JOB_OWN},  {"partition", JOB_OWN}, {"from", JOB_OWN},
        {"before", JOB_OWN}, {"count", JOB_OWN},     {"where", JOB_OWN},
        {"follow", JOB_OWN}, {"whole", JOB_OWN},     {0}};
    static const struct job_kind page = {
        .members = members, .on_topic = ACL_READ, .gives_way = true};
    static const struct job_kind tail = {.members = members,
                                         .on_topic = ACL_READ,
                                         .is_long = true,
                                         .gives_way = true};
    bool follows = jsontree_member(call->request, "follow")->whole != 0;

    job_start(call, follows ? &tail : &page);
}

static void job_start_produce(struct admin_call *call)
{
    static const struct job_member members[] = {
        {"topic", JOB_OPERAND},      {"partition", JOB_OPTION},
        {"compression", JOB_OPTION}, {"acks", JOB_OPTION},
        {"records", JOB_OWN},        {0}};
    static const struct job_kind kind = {.command = "produce --records --json",
                                         .members = members,
                                         .on_topic = ACL_WRITE};

    job_start(call, &kind);
}

/* A plugin as text: see tools/plugin/kit_sent.h. */
#define JOB_PLUGIN_MEMBERS                                                     \
    {"source", JOB_OWN}, {"name", JOB_OWN}, {"options", JOB_OWN},              \
    {                                                                          \
        "files", JOB_OWN                                                       \
    }

static void job_start_plugin_try(struct admin_call *call)
{
    static const struct job_member members[] = {
        {"topic", JOB_OPTION}, {"last", JOB_OPTION}, JOB_PLUGIN_MEMBERS, {0}};
    static const struct job_kind kind = {.command = "plugin replay",
                                         .members = members,
                                         .on_topic = ACL_READ,
                                         .gives_way = true};

    job_start(call, &kind);
}

/* Starts a job on the dead letters of "topic". A fix needs alter on the
 * cluster, because the sandbox is not made for hostile authors. */
static void job_start_on_letters(struct admin_call *call,
                                 const struct job_kind *kind)
{
    struct str topic = admin_text(call, "topic");
    struct str letters;
    struct str group;

    if (topic.len == 0 || !str_is_null(topic_name_without_dlq(topic))) {
        admin_fail(call, "the request needs a \"topic\", without \".dlq\"");
        return;
    }
    letters = arena_printf(&call->arena, "%.*s.dlq", STR_ARG(topic));
    group = arena_printf(&call->arena, "tidemark.dlq.%.*s", STR_ARG(topic));
    if (admin_require(call, (struct access){ACL_READ, ACL_TOPIC, letters}) &&
        admin_require(call, (struct access){ACL_READ, ACL_GROUP, group}) &&
        (admin_member(call, "source") == NULL ||
         admin_require(call, access_to_cluster(ACL_ALTER)))) {
        job_start(call, kind);
    }
}

static const struct job_member job_dlq_members[] = {
    {"topic", JOB_OPERAND}, {"since", JOB_OPTION}, {0}};

static void job_start_dlq_list(struct admin_call *call)
{
    static const struct job_kind kind = {.command = "dlq list --json",
                                         .members = job_dlq_members,
                                         .gives_way = true};

    job_start_on_letters(call, &kind);
}

static void job_start_dlq_reasons(struct admin_call *call)
{
    static const struct job_kind kind = {.command = "dlq reasons --json",
                                         .members = job_dlq_members,
                                         .gives_way = true};

    job_start_on_letters(call, &kind);
}

static void job_start_dlq_show(struct admin_call *call)
{
    static const struct job_member members[] = {{"topic", JOB_OPERAND},
                                                {"since", JOB_OPTION},
                                                {"reason", JOB_OPTION},
                                                {"count", JOB_OPTION},
                                                {"all", JOB_FLAG},
                                                JOB_PLUGIN_MEMBERS,
                                                {0}};
    static const struct job_kind kind = {
        .command = "dlq show --json", .members = members, .gives_way = true};

    job_start_on_letters(call, &kind);
}

static void job_start_dlq_replay(struct admin_call *call)
{
    static const struct job_member members[] = {
        {"topic", JOB_OPERAND},      {"since", JOB_OPTION},
        {"compression", JOB_OPTION}, {"dry_run", JOB_FLAG},
        {"force", JOB_FLAG},         {"drop_held", JOB_FLAG},
        JOB_PLUGIN_MEMBERS,          {0}};
    static const struct job_kind kind = {.command = "dlq replay --json",
                                         .members = members,
                                         .on_topic = ACL_WRITE,
                                         .is_long = true};

    job_start_on_letters(call, &kind);
}

/* The command only asks group.offsets, which checks the rights on topics. */
static void job_start_group_preview(struct admin_call *call)
{
    static const struct job_member of_reset[] = {{"group", JOB_OPERAND},
                                                 {"change", JOB_OWN},
                                                 {"to", JOB_OPTION},
                                                 {"shift", JOB_OPTION},
                                                 {"topic", JOB_OPTIONS},
                                                 {"partition", JOB_OPTION},
                                                 {0}};
    static const struct job_member of_others[] = {
        {"group", JOB_OPERAND}, {"change", JOB_OWN}, {0}};
    static const struct {
        const char *change;
        struct job_kind kind;
    } previews[] = {
        {"reset",
         {.command = "group reset --dry-run --json", .members = of_reset}},
        {"undo",
         {.command = "group undo --dry-run --json", .members = of_others}},
        {"delete",
         {.command = "group delete --dry-run --json", .members = of_others}},
    };

    if (!admin_require(call, (struct access){ACL_DESCRIBE, ACL_GROUP,
                                             admin_text(call, "group")})) {
        return;
    }
    for (size_t i = 0; i < ARRAY_COUNT(previews); i++) {
        if (str_eq(admin_text(call, "change"), str_of(previews[i].change))) {
            job_start(call, &previews[i].kind);
            return;
        }
    }
    admin_fail(call, "\"change\" must be reset, undo or delete");
}

static void job_start_acl_why(struct admin_call *call)
{
    static const struct job_member members[] = {{"principal", JOB_OPERAND},
                                                {"since", JOB_OPTION},
                                                {"last", JOB_OPTION},
                                                {0}};
    static const struct job_kind kind = {
        .command = "acl why --json", .members = members, .gives_way = true};

    job_start(call, &kind);
}

/* As in Kafka, create or delete on the cluster covers every topic. Without
 * that, a deletion also needs describe. */
static bool job_require_topic_or_cluster(struct admin_call *call,
                                         enum acl_operation operation)
{
    return admin_allows(call, access_to_cluster(operation)) ||
           (admin_require_topic(call, operation) &&
            (operation != ACL_DELETE ||
             admin_require_topic(call, ACL_DESCRIBE)));
}

static void job_start_topic_create(struct admin_call *call)
{
    static const struct job_member members[] = {
        {"topic", JOB_OPERAND},
        {"partitions", JOB_OPTION},
        {"replication_factor", JOB_OPTION},
        {"config", JOB_OPTIONS},
        {0}};
    static const struct job_kind kind = {.command = "topic create --json",
                                         .members = members};

    if (job_require_topic_or_cluster(call, ACL_CREATE)) {
        job_start(call, &kind);
    }
}

static void job_start_topic_configs(struct admin_call *call)
{
    static const struct job_member members[] = {{"topic", JOB_OPERAND}, {0}};
    static const struct job_kind kind = {.command = "topic configs --json",
                                         .members = members,
                                         .on_topic = ACL_DESCRIBE_CONFIGS};

    job_start(call, &kind);
}

/* It checks both rights first, so that a denial changes nothing. */
static void job_start_topic_alter(struct admin_call *call)
{
    static const struct job_member members[] = {{"topic", JOB_OPERAND},
                                                {"partitions", JOB_OPTION},
                                                {"config", JOB_OPTIONS},
                                                {"delete_config", JOB_OPTIONS},
                                                {"dry_run", JOB_FLAG},
                                                {"allow_delete", JOB_FLAG},
                                                {0}};
    static const struct job_kind kind = {.command = "topic alter --yes --json",
                                         .members = members,
                                         .filters_rows = true};
    bool adds_partitions = admin_member(call, "partitions") != NULL;
    bool alters_configs = !adds_partitions ||
                          admin_member(call, "config") != NULL ||
                          admin_member(call, "delete_config") != NULL;

    if ((!adds_partitions || admin_require_topic(call, ACL_ALTER)) &&
        (!alters_configs || admin_require_topic(call, ACL_ALTER_CONFIGS))) {
        job_start(call, &kind);
    }
}

static void job_start_topic_trim(struct admin_call *call)
{
    static const struct job_member members[] = {
        {"topic", JOB_OPERAND},    {"before", JOB_OPTION},
        {"partition", JOB_OPTION}, {"limit", JOB_OPTIONS},
        {"dry_run", JOB_FLAG},     {0}};
    static const struct job_kind kind = {.command = "topic trim --yes --json",
                                         .members = members,
                                         .on_topic = ACL_DELETE,
                                         .filters_rows = true};

    job_start(call, &kind);
}

static void job_start_topic_delete(struct admin_call *call)
{
    static const struct job_member members[] = {
        {"topic", JOB_OPERAND}, {"dry_run", JOB_FLAG}, {0}};
    static const struct job_kind kind = {.command = "topic delete --yes --json",
                                         .members = members,
                                         .filters_rows = true};

    if (job_require_topic_or_cluster(call, ACL_DELETE)) {
        job_start(call, &kind);
    }
}

/* Requires the right that a part of the change needs on each of its topics. */
static bool job_require_for_part(struct admin_call *call, const char *part,
                                 enum acl_operation operation)
{
    const struct jsontree *at = jsontree_member(call->request, "topics")->first;

    if (admin_member(call, part) == NULL ||
        (operation == ACL_DELETE &&
         admin_allows(call, access_to_cluster(ACL_DELETE)))) {
        return true;
    }
    while (at != NULL &&
           (at->text.len == 0 ||
            admin_require(call,
                          (struct access){operation, ACL_TOPIC, at->text}))) {
        at = at->next;
    }
    return at == NULL;
}

static void job_start_consequences(struct admin_call *call)
{
    static const struct job_member members[] = {{"topics", JOB_OWN},
                                                {"config", JOB_OWN},
                                                {"partitions", JOB_OWN},
                                                {"delete", JOB_OWN},
                                                {"keep", JOB_OWN},
                                                {"changes", JOB_OWN},
                                                {0}};
    static const struct job_kind kind = {
        .members = members, .filters_rows = true, .gives_way = true};

    if (job_require_for_part(call, "config", ACL_ALTER_CONFIGS) &&
        job_require_for_part(call, "partitions", ACL_ALTER) &&
        job_require_for_part(call, "delete", ACL_DELETE) &&
        (admin_member(call, "changes") == NULL ||
         admin_require(call, access_to_cluster(ACL_ALTER)))) {
        job_start(call, &kind);
    }
}

/* Whether the stored bytes show no more than a consumer gets. */
static bool job_is_unmasked(const struct admin_call *call, struct str name)
{
    const struct topic *topic =
        image_find_topic(controller_image(call->options->controller), name);

    return topic != NULL &&
           !plugin_manager_masks_letters(call->options->plugins, topic) &&
           (topic->serializers == NULL ||
            (topic->serializers->flags & ATTACHMENT_HAS_ON_FETCH) == 0);
}

/* A job asks it, so that its denials are decided and recorded like all others.
 */
static void job_require(struct admin_call *call)
{
    struct str topic = admin_text(call, "topic");
    enum acl_operation operation =
        acl_operation_of(admin_text(call, "operation"));

    if (!str_is_null(topic)) {
        struct access alter = access_to_cluster(ACL_ALTER);

        /* No consumer can read a journal. */
        if (admin_require(call, (struct access){ACL_READ, ACL_TOPIC, topic}) &&
            (!topic_name_is_lanes(topic) || admin_require(call, alter))) {
            ADMIN_ROW(call, JSON_BOOL("stored", job_is_unmasked(call, topic) ||
                                                    admin_allows(call, alter)));
            admin_done(call);
        }
    } else if (operation == ACL_DESCRIBE_CONFIGS) {
        if (admin_require_cluster_configs(call)) {
            admin_done(call);
        }
    } else if (operation != ACL_DESCRIBE && operation != ACL_ALTER) {
        admin_fail(call, "expected a \"topic\", or the \"operation\" describe, "
                         "describe_configs or alter");
    } else if (admin_require(call, access_to_cluster(operation))) {
        admin_done(call);
    }
}

const struct admin_verb admin_job_verbs[] = {
    {"sql",
     "Runs a \"query\" with the caller's rights; \"timeout_ms\", "
     "\"memory_bytes\" and \"rows\" may lower its limits, and \"only_topic\" "
     "and \"only_group\" leave out the stored rows of others. With the "
     "\"format\" json, csv or raw_csv, it formats one query with "
     "\"params\" for /sql.",
     job_start_sql, ADMIN_UNRELAYED, ADMIN_PER_ITEM | ADMIN_CONSOLE_READS},
    {"sql.require",
     "Fails unless SQL may show the caller the records of a \"topic\", or the "
     "caller may do an \"operation\" on the cluster. A row says whether it may "
     "see them as \"stored\".",
     job_require, ADMIN_UNRELAYED, ADMIN_PER_ITEM},
    {"topic.create",
     "Creates a \"topic\" with \"partitions\", \"replication_factor\" and "
     "\"config\", an object.",
     job_start_topic_create, ADMIN_UNRELAYED,
     ADMIN_PER_ITEM | ADMIN_CONSOLE_CHANGES},
    {"topic.configs",
     "Lists all configs of a \"topic\", each with its source and meaning.",
     job_start_topic_configs, ADMIN_UNRELAYED,
     ADMIN_PER_ITEM | ADMIN_CONSOLE_READS},
    {"topic.alter",
     "Gives a \"topic\" more \"partitions\", sets the object \"config\", and "
     "resets the names in \"delete_config\"; \"dry_run\" only warns. Deleting "
     "records needs \"allow_delete\".",
     job_start_topic_alter, ADMIN_UNRELAYED,
     ADMIN_PER_ITEM | ADMIN_CONSOLE_CHANGES},
    {"topic.trim",
     "Deletes the records of a \"topic\", or of one \"partition\", \"before\" "
     "a position, up to the offsets in the object \"limit\"; \"dry_run\" only "
     "counts them.",
     job_start_topic_trim, ADMIN_UNRELAYED,
     ADMIN_PER_ITEM | ADMIN_CONSOLE_CHANGES},
    {"topic.delete",
     "Deletes a \"topic\" and its records; \"dry_run\" only counts them.",
     job_start_topic_delete, ADMIN_UNRELAYED,
     ADMIN_PER_ITEM | ADMIN_CONSOLE_CHANGES},
    {"consequences",
     "Gives the plan's warnings for a \"config\", \"partitions\" or a "
     "\"delete\" of \"topics\", or for \"changes\" of security.",
     job_start_consequences, ADMIN_UNRELAYED, ADMIN_PER_ITEM},
    {"plan",
     "Compares an evaluated \"config\", or a \"saved\" plan, with the cluster.",
     job_start_plan, ADMIN_UNRELAYED, ADMIN_ALTER_CLUSTER},
    {"export",
     "Prints the topics that match \"patterns\" as a config file, or as "
     "\"json\".",
     job_start_export, ADMIN_UNRELAYED, ADMIN_ALTER_CLUSTER},
    {"doctor",
     "Runs the checks of `tidemark doctor` that ask this broker; with "
     "\"listeners\", those that connect to its advertised addresses; with "
     "\"keys\", the one that reads records.",
     job_start_doctor, ADMIN_UNRELAYED,
     ADMIN_ALTER_CLUSTER | ADMIN_CONSOLE_READS},
    {"records",
     "Gives the latest \"count\" records of a \"topic\" as a consumer gets "
     "them, or those \"from\" a position; \"partition\" and \"where\" narrow "
     "them, and \"follow\" waits for more.",
     job_start_records, ADMIN_UNRELAYED, ADMIN_PER_ITEM | ADMIN_CONSOLE_READS},
    {"produce",
     "Writes \"records\", each as `consume --json` prints it, to a \"topic\"; "
     "\"partition\", \"compression\" and \"acks\" are the command's options.",
     job_start_produce, ADMIN_UNRELAYED,
     ADMIN_PER_ITEM | ADMIN_CONSOLE_CHANGES},
    {"plugin.try",
     "Runs the Lua \"source\" with \"options\" on the \"last\" records of a "
     "\"topic\", and changes nothing.",
     job_start_plugin_try, ADMIN_UNRELAYED,
     ADMIN_ALTER_CLUSTER | ADMIN_CONSOLE_READS},
    {"dlq.list",
     "Counts the waiting and the replayed dead letters of a \"topic\".",
     job_start_dlq_list, ADMIN_UNRELAYED, ADMIN_PER_ITEM | ADMIN_CONSOLE_READS},
    {"dlq.reasons", "Counts the waiting dead letters of a \"topic\" by reason.",
     job_start_dlq_reasons, ADMIN_UNRELAYED,
     ADMIN_PER_ITEM | ADMIN_CONSOLE_READS},
    {"dlq.show",
     "Lists waiting dead letters of a \"topic\", and what the fix in "
     "\"source\" would make of each.",
     job_start_dlq_show, ADMIN_UNRELAYED, ADMIN_PER_ITEM | ADMIN_CONSOLE_READS},
    {"dlq.replay",
     "Sends the dead letters of a \"topic\" again, through the fix in "
     "\"source\" if there is one; \"dry_run\" only counts.",
     job_start_dlq_replay, ADMIN_UNRELAYED,
     ADMIN_PER_ITEM | ADMIN_CONSOLE_CHANGES},
    {"group.preview",
     "Lists the old and new offsets of a \"change\" (reset, undo, delete) of a "
     "\"group\", and changes nothing; \"to\", \"shift\", \"topic\" and "
     "\"partition\" are the options of `group reset`.",
     job_start_group_preview, ADMIN_UNRELAYED,
     ADMIN_PER_ITEM | ADMIN_CONSOLE_READS},
    {"acl.why",
     "Lists denials and failed logins with their remedies; \"principal\", "
     "\"since\" and \"last\" narrow them as in `acl why`.",
     job_start_acl_why, ADMIN_UNRELAYED,
     ADMIN_ALTER_CLUSTER | ADMIN_CONSOLE_READS},
    {0},
};
