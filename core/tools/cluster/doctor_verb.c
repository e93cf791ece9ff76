/* doctor_verb.c - doctor: prints what keeps clients from records, and what to
 * do about it. */
#include "tools/client/ask.h"
#include "base/jsonwrite.h"
#include "base/mem.h"
#include "tools/cli/cli_private.h"
#include "tools/cli/folder.h"
#include "tools/cli/print.h"
#include "tools/cluster/doctor.h"
#include "tools/cluster/ops_commands.h"
#include "tools/client/client_topic.h"
#include <stdio.h>

enum { DOCTOR_ANSWER_MS = 3000, DOCTOR_CLUSTER_ID_BYTES = 64 };

struct doctor_out {
    bool json;
    bool has_problem;
};

/* struct doctor's tell */
static void doctor_print(void *arg, const struct doctor_finding *finding)
{
    static const char *const names[] = {[DOCTOR_OK] = "ok",
                                        [DOCTOR_PROBLEM] = "problem",
                                        [DOCTOR_ADVICE] = "advice",
                                        [DOCTOR_SKIPPED] = "skipped"};
    struct doctor_out *out = arg;

    out->has_problem |= finding->status == DOCTOR_PROBLEM;
    if (out->json) {
        JSON_ROW(stdout, JSON_WORD("check", finding->check),
                 JSON_WORD("status", names[finding->status]),
                 JSON_TEXT("text", finding->text),
                 JSON_TEXT("remedy", finding->remedy));
    } else {
        printf("%-9s", names[finding->status]);
        print_field(stdout, finding->text);
        if (!str_is_null(finding->remedy)) {
            fputs("\n         -> ", stdout);
            print_field(stdout, finding->remedy);
        }
        fputc('\n', stdout);
    }
    fflush(stdout); /* the next check may take seconds */
}

/* Each server of the list. Gives the cluster of the last that answers. */
static struct str doctor_servers(struct doctor *doctor, const char *servers)
{
    struct str cluster = STR_NULL;

    while (*servers != '\0' && !client_stop) {
        size_t bytes = strcspn(servers, ", ");
        struct str found = STR_NULL;
        struct str host;
        uint16_t port;

        /* Read once already. */
        if (credentials_parse_server(str_sub(servers, bytes), &host, &port,
                                     NULL) == ERR_NONE) {
            doctor_check_server(doctor, host, port, &found);
            doctor->checked_port = port;
        }
        cluster = str_is_null(found) ? cluster : found;
        servers += bytes + strspn(servers + bytes, ", ");
    }
    return cluster;
}

static char *doctor_folder(const struct args *args, bool has_answered)
{
    char *folder = NULL;

    if (has_answered && args_has(args, "server") && !args_has(args, "data") &&
        !args_has(args, "config")) {
        folder = folder_of_server(args_value(args, "server"), NULL);
    }
    return folder != NULL ? folder : folder_of_config(args);
}

/* --server, else the running broker of the named folder, else the default. */
static const char *doctor_choose_servers(struct doctor *doctor,
                                         const struct args *args, char *named)
{
    struct str address =
        named != NULL ? doctor_read_address(doctor, named) : STR_NULL;

    if (args_has(args, "server")) {
        return args_value(args, "server");
    }
    if (str_is_null(address) && !args_has(args, "data")) {
        folder_warn_of_other_broker(args_value(args, "config"));
    }
    return str_is_null(address) ? CLI_DEFAULT_SERVER : address.ptr;
}

static void doctor_take_cluster(void *arg, const struct jsontree *row,
                                struct str text)
{
    struct str id = jsontree_member(row, "cluster_id")->text;

    (void)text;
    if (id.len > 0) {
        (void)str_copy(id, arg, DOCTOR_CLUSTER_ID_BYTES);
    }
}

/* The checks that ask a broker, not a listener. */
static void doctor_check_place(struct doctor *doctor, char *place,
                               struct str cluster)
{
    bool has_controller = doctor_check_cluster(doctor, place, cluster);

    doctor_check_certificates(doctor, place);
    if (!has_controller) {
        doctor_tell(doctor, "groups", DOCTOR_SKIPPED,
                    STR_LIT("consumer groups and partitioners were not "
                            "checked: that needs the controller"),
                    STR_NULL);
    } else if (doctor_check_groups(doctor, place, cluster)) {
        doctor_check_partitioners(doctor, place);
        /* The console asks often, and this check reads records. */
        if (!ask_is_in_job()) {
            doctor_check_keys(doctor, place);
        }
    }
}

/* On the machine of a broker whose listeners would ask for a login, or in its
 * container. False: the command does not name such a broker. */
static bool doctor_run_local(struct doctor *doctor, const struct args *args)
{
    char cluster[DOCTOR_CLUSTER_ID_BYTES] = "";
    char *folder;
    bool is_local;

    if (args_has(args, "server")) {
        return false;
    }
    folder = args_has(args, "data")
                 ? folder_of_config(args)
                 : folder_of_socket_only(args_value(args, "config"));
    is_local = folder != NULL && folder_needs_socket(folder) &&
               ask(folder, STR_LIT("{\"verb\":\"cluster.quorum\"}"),
                   doctor_take_cluster, cluster, NULL) == ERR_NONE;
    if (is_local) {
        doctor_check_listeners(doctor, folder);
        doctor_check_place(doctor, folder, str_of(cluster));
    }
    mem_free(folder);
    return is_local;
}

static void doctor_run_profile(struct doctor *doctor,
                               const struct profile *profile)
{
    char *place = folder_of_profile(profile);
    struct str cluster;

    doctor->credentials = &profile->credentials;
    cluster = doctor_servers(doctor, profile->servers);
    if (!client_stop && !str_is_null(cluster)) {
        doctor_check_place(doctor, place, cluster);
    }
    mem_free(place);
}

static bool doctor_is_of_cluster(const char *folder, struct str cluster)
{
    char own[DOCTOR_CLUSTER_ID_BYTES] = "";

    return ask(folder, STR_LIT("{\"verb\":\"cluster.quorum\"}"),
               doctor_take_cluster, own, NULL) == ERR_NONE &&
           str_eq(str_of(own), cluster);
}

static void doctor_run_plain(struct doctor *doctor, const struct args *args,
                             char *named)
{
    struct str cluster =
        doctor_servers(doctor, doctor_choose_servers(doctor, args, named));
    char *folder =
        client_stop ? NULL : doctor_folder(args, !str_is_null(cluster));

    if (folder != NULL && str_is_null(cluster)) {
        doctor_find_server(doctor, folder);
    } else if (folder != NULL) {
        if (!args_has(args, "server") &&
            doctor_is_of_cluster(folder, cluster)) {
            doctor_check_listeners(doctor, folder);
        }
        doctor_check_place(doctor, folder, cluster);
    }
    mem_free(folder);
}

/* Without a profile. False: the config has errors, which it has printed. */
static bool doctor_run(struct doctor *doctor, const struct args *args)
{
    bool is_named = !args_has(args, "server") &&
                    (args_has(args, "data") || args_has(args, "config"));
    char *named = is_named ? folder_of_config(args) : NULL;

    if (is_named && named == NULL) {
        return false;
    }
    if (!(is_named && doctor_check_stall(doctor, named)) &&
        !doctor_run_local(doctor, args)) {
        doctor_run_plain(doctor, args, named);
    }
    mem_free(named);
    return true;
}

static struct doctor doctor_for(struct doctor_out *out)
{
    return (struct doctor){.names = {doctor_names_resolve, NULL},
                           .answer_ms = DOCTOR_ANSWER_MS,
                           .stop = &client_stop,
                           .tell = doctor_print,
                           .arg = out};
}

int doctor_in_job(char *folder, const struct jsontree *request)
{
    struct doctor doctor = doctor_for(&(struct doctor_out){.json = true});
    char cluster[DOCTOR_CLUSTER_ID_BYTES] = "";
    struct why why = {{0}};

    if (ask(folder, STR_LIT("{\"verb\":\"cluster.quorum\"}"),
            doctor_take_cluster, cluster, &why)) {
        return cli_failed(&why);
    }
    if (jsontree_member(request, "listeners")->whole != 0) {
        doctor_check_listeners(&doctor, folder);
    } else if (jsontree_member(request, "keys")->whole != 0) {
        doctor_check_keys(&doctor, folder);
    } else {
        doctor_check_place(&doctor, folder, str_of(cluster));
    }
    arena_reset(&doctor.arena);
    return ARGS_DONE;
}

int doctor_verb(const struct args *args)
{
    struct doctor_out out = {.json = args_has(args, "json")};
    struct doctor doctor = doctor_for(&out);
    struct cli cli = {.args = args};
    struct client *client = NULL;
    const struct profile *profile;

    if (cli_take_code(&cli, profile_choose_unless_config(args, &profile)) &&
        args_has(args, "server") &&
        client_open(args_value(args, "server"), &client, &cli.why)) {
        cli_misuse(&cli, "--server: %s", cli.why.text);
    }
    client_close(client); /* it has checked --server */
    if (!cli_is_ok(&cli)) {
        return cli_end(&cli);
    }
    cli_catch_signals();
    if (profile != NULL) {
        doctor_run_profile(&doctor, profile);
    } else if (!doctor_run(&doctor, args)) {
        out.has_problem = true;
    }
    arena_reset(&doctor.arena);
    cli_take_code(&cli,
                  out.has_problem || client_stop ? ARGS_FAILED : ARGS_DONE);
    return cli_end(&cli);
}
