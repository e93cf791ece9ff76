/* narrow.c - finds out whether `narrow` names a request's client, and refuses
 * its reads. */
#include "server/api/narrow.h"

#include "metadata/model/narrow_core.h"
#include "plugin/attach/plugin_manager.h"
#include "plugin/lua/watchdog.h"
#include "plugin/route/route.h"
#include "server/api/session.h"

int32_t narrow_count_for(const struct api_request *r, const struct topic *topic)
{
    if (topic == NULL || topic->partitioner == NULL ||
        str_is_null(topic->partitioner->narrow)) {
        return 0;
    }
    return MIN(narrow_listed(topic->partitioner->narrow,
                             &(struct narrow_client){
                                 .id = r->client_id,
                                 .principal = api_principal(r)->name,
                                 .software = conn_software(r->request->conn)}),
               topic->partitions_count);
}

struct narrow_search {
    const struct api_request *r;
    struct regex_search names; /* without a regex, every name matches */
    const struct topic *found;
};

/* image_each_topic()'s each */
static void narrow_visit(struct topic *topic, void *arg)
{
    struct narrow_search *search = arg;

    if (search->found == NULL && narrow_count_for(search->r, topic) > 0 &&
        (search->names.regex == NULL ||
         regex_match(&search->names, topic->name) == REGEX_MATCH)) {
        search->found = topic;
    }
}

static const struct topic *narrow_find(const struct api_request *r,
                                       struct regex *regex)
{
    struct narrow_search search = {
        .r = r, .names = {.regex = regex, .cpu_ns = watchdog_cpu_ns}};

    image_each_topic(controller_image(r->api->options.controller), narrow_visit,
                     &search);
    return search.found;
}

bool narrow_names_client(const struct api_request *r)
{
    return narrow_find(r, NULL) != NULL;
}

enum err narrow_check_reader(const struct api_request *r,
                             const struct topic *topic, struct str *text)
{
    struct plugin_set *plugins;

    if (narrow_count_for(r, topic) == 0) {
        return ERR_NONE;
    }
    plugins =
        plugin_manager_find(route_plugins(r->api->options.route), topic->id);
    if (plugins != NULL && plugins->partitioner != NULL) {
        runner_note_reader(plugins->partitioner, r->client_id,
                           env_now_ms(loop_env(conn_loop(r->request->conn))));
    }
    plugin_set_unref(plugins);
    if (text != NULL) {
        *text = arena_printf(r->arena,
                             "this client cannot consume topic \"%s\", "
                             "because " RUNNER_READER_CAUSE
                             ": " RUNNER_READER_REMEDY,
                             topic->name.ptr);
    }
    return ERR_TOPIC_AUTHORIZATION_FAILED;
}

enum err narrow_check_name(const struct api_request *r, struct str topic,
                           struct str *text)
{
    return narrow_check_reader(
        r,
        image_find_topic(controller_image(r->api->options.controller), topic),
        text);
}

enum err narrow_check_regex(const struct api_request *r, struct regex *regex,
                            struct str *text)
{
    return narrow_check_reader(r, narrow_find(r, regex), text);
}
