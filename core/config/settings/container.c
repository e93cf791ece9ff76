/* container.c - see container.h. No message shows the value of an ignored
 * variable, because some hold passwords. */
#include "config/settings/container.h"

#include "config/settings/container_private.h"
#include "base/memtext.h"
#include "base/mem.h"
#include "io/loop/file.h"

#include <ctype.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define CONTAINER_DATA   "/var/lib/tidemark"
#define CONTAINER_VOTERS "KAFKA_CONTROLLER_QUORUM_VOTERS"

/* These have their own code. Any other variable is the name of a setting. */
static const char *const container_own[] = {
    "KAFKA_ADVERTISED_LISTENERS",
    "KAFKA_AUTHORIZER_CLASS_NAME",
    "KAFKA_CONTROLLER_LISTENER_NAMES",
    CONTAINER_VOTERS,
    "KAFKA_LISTENERS",
    "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP",
    "KAFKA_LOG_DIR",
    "KAFKA_LOG_DIRS",
    "KAFKA_PROCESS_ROLES",
    "KAFKA_SASL_ENABLED_MECHANISMS",
    "KAFKA_SUPER_USERS",
};

bool container_is_image(void)
{
    return getenv("TIDEMARK_IMAGE") != NULL;
}

static char *container_copy(struct settings_work *work, struct str text)
{
    return memcpy(arena_alloc(work->complaints.arena, text.len + 1), text.ptr,
                  text.len);
}

char *container_get(struct settings_work *work, const char *name)
{
    struct str text = take_trim(str_of(getenv(name)));

    return text.len == 0 ? NULL : container_copy(work, text);
}

static struct taken container_value(struct settings_work *work,
                                    const char *variable, const char *text)
{
    struct value *value = ARENA_NEW(work->complaints.arena, struct value);

    *value = (struct value){
        .kind = VALUE_TEXT, .place = CONTAINER_PLACE, .text = str_of(text)};
    return (struct taken){value, variable, SETTING_FROM_SET};
}

void container_give(struct settings_work *work, struct setting_given *slot,
                    const char *variable, const char *text)
{
    struct taken taken = container_value(work, variable, text);

    take_give(work, slot, &taken);
}

static void container_set(struct settings_work *work, const char *path,
                          const char *variable, const char *text)
{
    container_give(work, take_scalar_slot(work, str_of(path)), variable, text);
}

/* The file system on which the path is, or would be created. */
static dev_t container_find_device(const char *path)
{
    struct stat info = {0};

    mem_free(disk_find_nearest(path, &info));
    return info.st_dev;
}

static bool container_is_on_volume(const char *path)
{
    bool is_in_tmp = strncmp(path, "/tmp/", strlen("/tmp/")) == 0;

    return container_find_device(path) !=
           container_find_device(is_in_tmp ? "/tmp" : "/");
}

/* Prefers a volume at one of Kafka's paths, unless our folder has data. */
static const char *container_choose_volume(void)
{
    static const char *const others[] = {
        "/var/lib/kafka/data", "/tmp/kafka-logs", "/tmp/kraft-combined-logs"};
    bool is_used = access(CONTAINER_DATA "/meta.db", F_OK) == 0;

    for (size_t i = 0; !is_used && i < ARRAY_COUNT(others); i++) {
        if (container_is_on_volume(others[i])) {
            return others[i];
        }
    }
    return CONTAINER_DATA;
}

/* "./data", which the sample config names, would be outside the volume. */
static void container_take_data_dir(struct settings_work *work)
{
    const struct value *given = settings_given(work, "node.data_dir")->value;
    const char *name = container_get(work, "KAFKA_LOG_DIRS") != NULL
                           ? "KAFKA_LOG_DIRS"
                           : "KAFKA_LOG_DIR";
    const char *folder = container_get(work, name);

    if (folder != NULL && (folder[0] != '/' || strchr(folder, ',') != NULL)) {
        complaint_add(&work->complaints, CONTAINER_PLACE, name,
                      "expected one absolute path such as " CONTAINER_DATA
                      ", got \"%s\"",
                      folder);
    } else if (folder != NULL) {
        container_set(work, "node.data_dir", name, folder);
    } else if (given == NULL || (given->kind == VALUE_TEXT &&
                                 str_eq(given->text, STR_LIT("./data")))) {
        container_set(work, "node.data_dir", "TIDEMARK_IMAGE",
                      container_choose_volume());
    }
}

/* Names the variables with which Kafka would form a cluster, and we do not. */
static void container_check_roles(struct settings_work *work)
{
    static const char *const others[] = {
        "KAFKA_ZOOKEEPER_CONNECT", "KAFKA_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS"};
    const char *roles = container_get(work, "KAFKA_PROCESS_ROLES");

    if (roles != NULL && (strstr(roles, "broker") == NULL ||
                          strstr(roles, "controller") == NULL)) {
        complaint_add(&work->complaints, CONTAINER_PLACE, "KAFKA_PROCESS_ROLES",
                      "each node is a broker and a controller: write "
                      "broker,controller, remove the separate controllers, "
                      "and list all brokers in " CONTAINER_VOTERS);
    }
    for (size_t i = 0; i < ARRAY_COUNT(others); i++) {
        const char *servers = container_get(work, others[i]);

        if (servers != NULL && strstr(servers, "localhost:") != servers &&
            container_get(work, CONTAINER_VOTERS) == NULL) {
            complaint_add(&work->warnings, CONTAINER_PLACE, others[i],
                          "does not connect brokers: for a cluster, list them "
                          "all in " CONTAINER_VOTERS);
        }
    }
}

/* A broker that is the only voter needs no peers. */
static void container_take_voters(struct settings_work *work)
{
    const char *voters = container_get(work, CONTAINER_VOTERS);
    const char *id = container_get(work, "KAFKA_NODE_ID");

    if (voters != NULL &&
        (strchr(voters, ',') != NULL ||
         (id != NULL &&
          !str_eq(str_of(id), str_sub(voters, strcspn(voters, "@")))))) {
        container_set(work, "cluster.peers", CONTAINER_VOTERS, voters);
    }
}

static void container_take_rights(struct settings_work *work)
{
    char *users = container_get(work, "KAFKA_SUPER_USERS");

    if (container_get(work, "KAFKA_AUTHORIZER_CLASS_NAME") != NULL) {
        container_set(work, "security.mode", "KAFKA_AUTHORIZER_CLASS_NAME",
                      "enforce");
    }
    if (users != NULL && strchr(users, ',') != NULL) {
        complaint_add(&work->complaints, CONTAINER_PLACE, "KAFKA_SUPER_USERS",
                      "put \";\" between the principals; one with a comma "
                      "belongs in security.superusers of config.lua");
    } else if (users != NULL) {
        for (char *at = strchr(users, ';'); at != NULL; at = strchr(at, ';')) {
            *at = at[1] == '\0' ? '\0' : ',';
        }
        container_set(work, "security.superusers", "KAFKA_SUPER_USERS", users);
    }
}

/* Kafka's users write a huge number for "no limit", and -1 for no idle time.
 * Both become our largest value. */
static const char *container_clamp(struct settings_work *work, const char *name,
                                   const char *key, const char *text)
{
    int64_t number;

    for (size_t i = 0; i < settings_scalar_count; i++) {
        const struct setting *setting = &settings_scalars[i];

        if (str_eq(str_of(setting->kafka), str_of(key)) &&
            (strncmp(setting->path, "limits.", strlen("limits.")) == 0 ||
             strncmp(setting->path, "coordinator.", strlen("coordinator.")) ==
                 0) &&
            str_to_i64(str_of(text), &number) &&
            (number > setting->max ||
             (number == -1 && strcmp(setting->path, "limits.idle") == 0))) {
            text = arena_printf(work->complaints.arena, "%lld",
                                (long long)setting->max)
                       .ptr;
            complaint_add(&work->warnings, CONTAINER_PLACE, name,
                          "Tidemark uses its largest value, %s", text);
        }
    }
    return text;
}

/* KAFKA_NUM_PARTITIONS sets num.partitions. False: the variable is ignored. */
static bool container_take_variable(struct settings_work *work,
                                    const char *name)
{
    const char *text = container_get(work, name);
    struct taken taken;
    char *key = container_copy(work, str_of(strchr(name, '_') + 1));

    for (size_t i = 0; i < ARRAY_COUNT(container_own); i++) {
        if (text == NULL || strcmp(name, container_own[i]) == 0) {
            return true;
        }
    }
    for (char *at = key; *at != '\0'; at++) {
        *at = (char)(*at == '_' ? '.' : tolower((unsigned char)*at));
    }
    if (strstr(key, "ssl.client.auth") != NULL &&
        strcasecmp(text, "required") == 0) {
        complaint_add(
            &work->complaints, CONTAINER_PLACE, name,
            "Java's trust stores are not supported: remove this "
            "variable, and pass --set listeners.N.tls.client_ca=FILE");
        return true;
    }
    if (strcmp(key, "broker.id") == 0 && strcmp(text, "-1") == 0) {
        return false; /* ZooKeeper would choose an id */
    }
    taken = container_value(work, name, container_clamp(work, name, key, text));
    return settings_kafka_hint(str_of(key), SETTING_FROM_SET) == NULL &&
           take_kafka(work, str_of(key), &taken);
}

static int container_compare_names(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

/* Takes the variables sorted by name. Then _MS overrides _MINUTES, and that
 * overrides _HOURS, as in Kafka. */
static void container_take_variables(struct settings_work *work)
{
    struct arena *arena = work->complaints.arena;
    struct memtext ignored;
    FILE *out = memtext_open(&ignored);
    const char **names;
    size_t count = 0;

    while (environ[count] != NULL) {
        count++;
    }
    names = (const char **)arena_array(arena, count, sizeof(*names));
    for (size_t i = 0; i < count; i++) {
        names[i] =
            container_copy(work, str_sub(environ[i], strcspn(environ[i], "=")));
    }
    qsort((void *)names, count, sizeof(*names), container_compare_names);
    for (size_t i = 0; i < count; i++) {
        if (strcmp(names[i], "CLUSTER_ID") == 0 ||
            (strncmp(names[i], "KAFKA_", strlen("KAFKA_")) == 0 &&
             !container_take_variable(work, names[i]))) {
            fprintf(out, " %s", names[i]);
        }
    }
    if (memtext_get(&ignored).len > 0) {
        complaint_add(&work->warnings, CONTAINER_PLACE, NULL,
                      "Tidemark ignores these variables:%s",
                      memtext_get(&ignored).ptr);
    }
    memtext_free(&ignored);
}

void settings_take_container(struct settings_work *work)
{
    container_take_data_dir(work);
    if (work->input->reads_secrets) {
        work->is_all_plaintext = container_take_listeners(work);
        container_check_roles(work);
        container_take_voters(work);
        container_take_rights(work);
        container_take_variables(work);
    } else if (container_get(work, "KAFKA_LISTENERS") != NULL ||
               container_get(work, "KAFKA_ADVERTISED_LISTENERS") != NULL) {
        /* A plan must not count on listeners that the broker has replaced. */
        work->listener_count = 0;
    }
}

/* Kafka's variables have no secret. If they leave every port open to anybody,
 * a secret would protect nothing, so a well-known text stands in for it. */
static void container_waive_secret(struct settings_work *work)
{
    if (work->has_security ||
        settings_given(work, "cluster.peers")->source != SETTING_FROM_SET ||
        settings_given(work, "cluster.secret")->source != SETTING_NOT_GIVEN ||
        settings_given(work, "security.mode")->source != SETTING_NOT_GIVEN) {
        return;
    }
    container_set(work, "cluster.secret", CONTAINER_VOTERS,
                  "a PLAINTEXT cluster has no secret");
    complaint_add(&work->warnings, CONTAINER_PLACE, CONTAINER_VOTERS,
                  "anybody who reaches these ports can join the cluster; to "
                  "prevent that, pass --set cluster.secret=file:PATH");
}

void settings_check_container(struct settings_work *work)
{
    const struct settings *out = work->out;
    bool is_open = work->is_all_plaintext;
    bool is_reachable = false;

    for (size_t i = 0; i < out->listener_count; i++) {
        is_open &= !settings_listener_has_login(&out->listeners[i]) &&
                   out->listeners[i].tls == NULL;
        is_reachable |=
            !out->listeners[i].is_http && !out->listeners[i].loopback;
    }
    if (is_open) {
        container_waive_secret(work);
    }
    if (work->input->is_for_broker &&
        !container_is_on_volume(out->node.data_dir)) {
        complaint_add(
            &work->warnings, CONTAINER_PLACE, NULL,
            "the data folder %s is not a volume, so its records are lost with "
            "this container: mount one there, or use " CONTAINER_DATA,
            out->node.data_dir);
    }
    if (!is_reachable && work->input->is_for_broker) {
        complaint_add(&work->warnings, CONTAINER_PLACE, NULL,
                      "clients outside this container cannot connect, because "
                      "the broker listens only on loopback: bind 0.0.0.0, for "
                      "a trial with "
                      "KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://127.0.0.1:9092");
    }
}
