/* metadata.c - the Metadata request (api key 3).
 *
 * Happy path: find the topics that are named, or take all; make those that are
 * missing, when the client allows it and the settings too, and wait until they
 * serve; answer with brokers, topics, partitions and leaders.
 *
 * Source: protocol guide, "Metadata"; KIP-78 (cluster id), KIP-361 (automatic
 *         creation), KIP-430, KIP-516 (topic ids); protocol/api-versions 5. */
#include "server/api/directory.h"
#include "server/api/dispatch.h"
#include "server/api/handover.h"
#include "server/api/lookup.h"
#include "server/api/narrow.h"
#include "cluster/controller/topic_create.h"
#include "wire/metadata.h"
#include "metadata/model/defaults_core.h"
#include "plugin/attach/plugin_attach.h"

/* Topics that one request may make by asking for them; for the others it is
 * asked again. */
enum { METADATA_CREATES_MAX = 100 };

struct metadata;

/* A topic that is made because somebody asked for it. */
struct metadata_create {
    struct metadata *metadata;
    struct topic_create create;
    struct topic_create_spec spec;
    struct plugin_attach lanes; /* of a topic with a partitioner */
    struct plugin_attach_lineup none;
    struct call plugins; /* waits for the topic's declared partitioner */
    enum err err;
};

/* A topic that the request names, once. */
struct metadata_item {
    struct lookup_topic named;
    enum err refused;               /* what it names is no topic's name */
    enum err denied;                /* to describe it, or to create it */
    struct metadata_create *create; /* NULL: it is not made */
};

struct metadata {
    struct api_request *r;
    struct metadata_request body;
    bool all;
    struct metadata_item *items;
    int32_t items_count;
    int32_t creates_count;
    uint32_t pending;
    struct directory directory;
    struct metadata_response response;
};

static enum flow_verdict metadata_gather(struct flow *flow);
static enum flow_verdict metadata_make(struct flow *flow);
static enum flow_verdict metadata_respond(struct flow *flow);

static const struct flow_step metadata_steps[] = {
    {"gather", metadata_gather, NULL},   /* what is named, each once */
    {"make", metadata_make, NULL},       /* topics that are missing */
    {"respond", metadata_respond, NULL}, /* always runs, exactly once */
};

/* A broker that is cut off or stuck does not learn the new leaders, and clients
 * keep asking over the connection that they have. Closing it makes them try
 * another broker. A new connection is answered, so that it learns of those. */
static bool metadata_is_better_elsewhere(const struct api_request *r)
{
    enum { NEW_CONNECTION_MS = 1000 };

    return !controller_may_lead(r->api->options.controller) &&
           conn_age_ms(r->request->conn) >= NEW_CONNECTION_MS;
}

void handle_metadata(struct api_request *r)
{
    struct metadata *m = ARENA_NEW(r->arena, struct metadata);

    m->r = r;
    if (!API_DECODE(r, metadata, &m->body)) {
        return;
    }
    if (metadata_is_better_elsewhere(r)) {
        api_close(r);
        return;
    }
    /* Version 0 has no null: there an empty list means all. */
    m->all = m->body.topics_count < 0 ||
             (r->version == 0 && m->body.topics_count == 0);
    r->own = m;
    flow_start(&r->flow, metadata_steps, ARRAY_COUNT(metadata_steps));
}

/* From version 12 on an id says which topic, whatever the name beside it;
 * before there are none, and a name is a must. To name nothing at all is an
 * accident for Kafka: -1, where others would do better. */
static enum err metadata_refuse(const struct metadata *m,
                                const struct metadata_request_topic *in)
{
    bool has_id = !uuid_is_zero(in->topic_id);

    if (m->r->version >= 12) {
        return str_is_null(in->name) && !has_id ? ERR_UNKNOWN_SERVER_ERROR
                                                : ERR_NONE;
    }
    return str_is_null(in->name) || has_id ? ERR_INVALID_REQUEST : ERR_NONE;
}

/* The topic that is meant; NULL: there is none, or none for this client. */
static const struct topic *metadata_find(const struct metadata *m,
                                         const struct metadata_item *item)
{
    return item->refused == ERR_NONE && item->denied == ERR_NONE
               ? lookup_topic(m->r, &item->named)
               : NULL;
}

/* What stands for a topic among those named: its id, where there is one. */
static struct str metadata_key(const struct metadata *m,
                               const struct metadata_item *item)
{
    const struct lookup_topic *named = &item->named;
    const struct topic *topic = metadata_find(m, item);

    if (topic != NULL || named->by_id) {
        return lookup_key(
            m->r->arena,
            str_sub(topic != NULL ? topic->id.bytes : named->id.bytes,
                    sizeof(struct uuid)),
            1);
    }
    return lookup_key(m->r->arena, named->name, 0);
}

/* Ten thousand times the same large topic is one: the answer is never larger
 * than the cluster. */
static enum flow_verdict metadata_gather(struct flow *flow)
{
    struct metadata *m = api_own(flow);
    int32_t count = MAX(m->body.topics_count, 0);
    struct map by_key = {0};

    m->items = arena_array(m->r->arena, (size_t)count, sizeof(*m->items));
    for (int32_t i = 0; i < count; i++) {
        const struct metadata_request_topic *in = &m->body.topics[i];
        struct metadata_item *item = &m->items[m->items_count];
        struct str key;

        item->named = (struct lookup_topic){
            .name = in->name,
            .id = in->topic_id,
            .by_id = m->r->version >= 12 && !uuid_is_zero(in->topic_id)};
        item->refused = metadata_refuse(m, in);
        item->denied = item->refused == ERR_NONE
                           ? authorize_topic(m->r, &item->named, NULL)
                           : ERR_NONE;
        key = metadata_key(m, item);
        if (map_find(&by_key, key) == NULL) {
            map_put(&by_key, key, item);
            m->items_count++;
        }
    }
    map_fini(&by_key);
    return FLOW_NEXT;
}

static void metadata_await_plugins(struct call *call)
{
    const struct metadata_create *make =
        container_of(call, struct metadata_create, plugins);
    const struct api_options *options = &make->metadata->r->api->options;

    if (make->err == ERR_NONE && options->await_auto_create != NULL) {
        options->await_auto_create(options->arg, make->spec.name, call);
    } else {
        call_return(call);
    }
}

static void metadata_create_done(struct call *call)
{
    struct metadata *m =
        container_of(call, struct metadata_create, plugins)->metadata;

    if (--m->pending == 0) {
        flow_resume(&m->r->flow, ERR_NONE);
    }
}

/* After an error, the controller creates the lanes later. */
static void metadata_made_lanes(struct plugin_attach *lanes)
{
    struct metadata_create *make =
        container_of(lanes, struct metadata_create, lanes);

    make->plugins.run = metadata_await_plugins;
    make->plugins.done = metadata_create_done;
    call_start(&make->plugins, controller_loop(lanes->controller));
}

static void metadata_made(struct controller_change *change)
{
    struct metadata_create *make =
        container_of(change, struct metadata_create, create.change);
    struct controller *controller = change->controller;

    /* If two clients ask at once, both get the topic of the first. */
    make->err =
        change->err == ERR_TOPIC_ALREADY_EXISTS ? ERR_NONE : change->err;
    controller_change_end(change);
    make->none = (struct plugin_attach_lineup){.topic = make->spec.name};
    make->lanes = (struct plugin_attach){.controller = controller,
                                         .lineup = &make->none,
                                         .keeps_lineup = true,
                                         .done = metadata_made_lanes};
    if (make->err || str_is_null(make->spec.partitioner.plugin)) {
        metadata_made_lanes(&make->lanes);
    } else {
        plugin_attach_start(
            &make->lanes,
            loop_env(conn_loop(make->metadata->r->request->conn)));
    }
}

static enum err metadata_expect(void *arg, const struct state *state,
                                struct why *why)
{
    struct metadata_create *make = arg;
    const struct api_options *options = &make->metadata->r->api->options;

    (void)state;
    if (options->prepare_auto_create == NULL ||
        options->prepare_auto_create(options->arg, &make->spec,
                                     &make->create.change.arena)) {
        return ERR_NONE;
    }
    return why_set(why, ERR_LEADER_NOT_AVAILABLE,
                   "the topic's serializers are not stored yet");
}

static bool metadata_wants(const struct metadata *m,
                           const struct metadata_item *item)
{
    return !item->named.by_id && item->refused == ERR_NONE &&
           item->denied == ERR_NONE &&
           m->creates_count < METADATA_CREATES_MAX &&
           metadata_find(m, item) == NULL;
}

static void metadata_start(struct metadata *m, struct metadata_item *item)
{
    const struct api_options *options = &m->r->api->options;
    struct metadata_create *make =
        ARENA_NEW(m->r->arena, struct metadata_create);

    item->create = make;
    make->metadata = m;
    make->spec = (struct topic_create_spec){.name = item->named.name,
                                            .partitions = -1,
                                            .replication_factor = -1,
                                            .source = "auto",
                                            .by = api_author(m->r)};
    if (options->specify != NULL) {
        options->specify(options->settings, m->r->arena, &make->spec);
    }
    make->create.spec = &make->spec;
    make->create.defaults = options->topic_defaults;
    make->create.change.controller = options->controller;
    make->create.change.expect = metadata_expect;
    make->create.change.expect_arg = make;
    make->create.change.done = metadata_made;
    m->creates_count++;
    m->pending++;
    topic_create_start(&make->create, loop_env(conn_loop(m->r->request->conn)));
}

/* Whether this client may create topics by asking for them. */
static bool metadata_may_make(const struct metadata *m)
{
    const struct api_options *options = &m->r->api->options;
    struct str stored =
        defaults_in_force(controller_image(options->controller)->configs,
                          STR_LIT(DEFAULT_AUTO_CREATE), m->r->arena);
    bool for_all = str_is_null(stored) ? options->auto_create
                                       : str_eq(stored, STR_LIT("true"));
    bool for_local = str_is_null(stored) ? options->auto_create_local
                                         : str_eq(stored, STR_LIT("loopback"));

    return m->body.allow_auto_topic_creation &&
           (for_all || (for_local && conn_is_local(m->r->request->conn)));
}

static enum flow_verdict metadata_make(struct flow *flow)
{
    struct metadata *m = api_own(flow);

    if (!metadata_may_make(m)) {
        return FLOW_NEXT;
    }
    m->pending = 1; /* this step's own */
    for (int32_t i = 0; i < m->items_count; i++) {
        struct metadata_item *item = &m->items[i];

        if (!metadata_wants(m, item)) {
            continue;
        }
        item->denied = authorize_creation(m->r, item->named.name);
        if (item->denied == ERR_NONE) {
            metadata_start(m, item);
        }
    }
    return --m->pending == 0 ? FLOW_NEXT : FLOW_WAIT;
}

/* kafkajs, which asks with version 6, returns to its first broker after a close
 * and ignores answers with an error. It leaves a broker that is cut off only if
 * an answer without errors does not list that broker. */
static bool metadata_hides_self(const struct directory *directory)
{
    return !directory->may_lead && directory->count > 1 &&
           directory->r->version <= 6;
}

static void metadata_answer_partition(const struct directory *directory,
                                      const struct topic_partition *in,
                                      int32_t index,
                                      struct metadata_response_partition *out)
{
    metadata_response_partition_init(out);
    out->partition_index = index;
    out->leader_id = directory_leader(directory, in);
    if (out->leader_id < 0 && !metadata_hides_self(directory)) {
        out->error_code = err_wire(ERR_LEADER_NOT_AVAILABLE);
    }
    out->leader_epoch = in->leader_epoch;
    out->replica_nodes = (int32_t *)(uintptr_t)in->replicas;
    out->replica_nodes_count = in->replicas_count;
    out->isr_nodes = (int32_t *)(uintptr_t)in->isr;
    out->isr_nodes_count = in->isr_count;
    out->offline_replicas_count =
        directory_offline(directory, in, &out->offline_replicas);
}

static void metadata_answer_topic(const struct metadata *m,
                                  const struct topic *topic,
                                  struct metadata_response_topic *out)
{
    const struct topic *source = lookup_resolve(m->r, topic);
    int32_t listed = narrow_count_for(m->r, topic);
    int32_t count = listed > 0 ? listed : source->partitions_count;

    metadata_response_topic_init(out);
    out->name = topic->name;
    out->topic_id = topic->id;
    out->partitions_count = count;
    out->partitions =
        arena_array(m->r->arena, (size_t)count, sizeof(*out->partitions));
    for (int32_t i = 0; i < count; i++) {
        metadata_answer_partition(&m->directory, &source->partitions[i], i,
                                  &out->partitions[i]);
    }
    if (m->body.include_topic_authorized_operations) {
        out->topic_authorized_operations =
            authorize_operations(m->r, ACL_TOPIC, topic->name);
    }
}

/* A topic that is named and not there: which error that is. */
static enum err metadata_missing(const struct metadata_item *item)
{
    const struct lookup_topic *named = &item->named;

    if (item->refused != ERR_NONE) {
        return item->refused;
    }
    if (item->denied != ERR_NONE) {
        return item->denied;
    }
    if (!named->by_id && topic_name_check(named->name, NULL) != ERR_NONE) {
        return ERR_INVALID_TOPIC_EXCEPTION;
    }
    if (item->create == NULL || item->create->err == ERR_NONE) {
        return lookup_unknown(named);
    }
    /* All clients ask again after this one. */
    return err_is_retriable(item->create->err) ? ERR_LEADER_NOT_AVAILABLE
                                               : item->create->err;
}

static void metadata_answer_named(struct metadata *m)
{
    struct metadata_response *response = &m->response;

    response->topics_count = m->items_count;
    response->topics = arena_array(m->r->arena, (size_t)m->items_count,
                                   sizeof(*response->topics));
    for (int32_t i = 0; i < m->items_count; i++) {
        const struct metadata_item *item = &m->items[i];
        const struct topic *topic = metadata_find(m, item);
        struct metadata_response_topic *out = &response->topics[i];

        if (topic != NULL) {
            metadata_answer_topic(m, topic, out);
            continue;
        }
        metadata_response_topic_init(out);
        out->error_code = err_wire(metadata_missing(item));
        out->topic_id = item->named.id;
        if (!item->named.by_id || item->refused != ERR_NONE) {
            out->name =
                str_is_null(item->named.name) ? STR_LIT("") : item->named.name;
        }
        if (m->body.include_topic_authorized_operations && !item->named.by_id &&
            item->refused == ERR_NONE && item->denied == ERR_NONE) {
            out->topic_authorized_operations =
                authorize_operations(m->r, ACL_TOPIC, out->name);
        }
    }
}

static void metadata_answer_one_of_all(struct topic *topic, void *arg)
{
    struct metadata *m = arg;

    if (authorize_lists(m->r, ACL_TOPIC, topic->name)) {
        metadata_answer_topic(m, topic,
                              &m->response.topics[m->response.topics_count++]);
    }
}

static void metadata_answer_broker(struct metadata_response *response,
                                   const struct directory_broker *broker)
{
    response->brokers[response->brokers_count++] =
        (struct metadata_response_broker){.node_id = broker->id,
                                          .host = broker->host,
                                          .port = broker->port,
                                          .rack = broker->rack};
}

/* An admin client that will call every broker names no topic, so it gets no
 * former coordinator. */
static void metadata_answer_brokers(struct metadata *m)
{
    struct metadata_response *response = &m->response;
    struct directory_broker formers[HANDOVER_LISTED_MAX];
    int32_t formers_count =
        m->items_count > 0 ? handover_list_former(&m->directory, formers) : 0;

    response->controller_id = m->directory.controller_id;
    response->brokers_count = 0;
    response->brokers = arena_array(
        m->r->arena, (size_t)m->directory.count + (size_t)formers_count,
        sizeof(*response->brokers));
    for (int32_t i = 0; i < m->directory.count; i++) {
        const struct directory_broker *broker = &m->directory.brokers[i];

        if (broker->id != m->r->api->options.node_id ||
            !metadata_hides_self(&m->directory)) {
            metadata_answer_broker(response, broker);
        }
    }
    for (int32_t i = 0; i < formers_count; i++) {
        metadata_answer_broker(response, &formers[i]);
    }
}

static enum flow_verdict metadata_respond(struct flow *flow)
{
    struct metadata *m = api_own(flow);
    const struct image *image = controller_image(m->r->api->options.controller);
    struct metadata_response *response = &m->response;

    metadata_response_init(response);
    response->cluster_id = str_of(image->cluster_id);
    directory_load(&m->directory, m->r);
    metadata_answer_brokers(m);
    if (m->all) {
        response->topics = arena_array(m->r->arena, (size_t)image->topics_count,
                                       sizeof(*response->topics));
        image_each_topic(image, metadata_answer_one_of_all, m);
    } else {
        metadata_answer_named(m);
    }
    if (m->body.include_cluster_authorized_operations) {
        response->cluster_authorized_operations =
            authorize_operations(m->r, ACL_CLUSTER, STR_LIT(ACL_CLUSTER_NAME));
    }
    API_ANSWER(m->r, metadata, response, 1024);
    return FLOW_NEXT;
}
