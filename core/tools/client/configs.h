/* configs.h - configs of topics: as options have them, as brokers tell them. */
#ifndef CLIENT_CONFIGS_H
#define CLIENT_CONFIGS_H

#include "base/args.h"
#include "tools/client/client.h"
#include "wire/describe_configs.h"

enum { CONFIGS_RESOURCE_TOPIC = 2 }; /* DescribeConfigs' number for topics */

enum {
    CONFIGS_SOURCE_TOPIC = 1,   /* config_source: set for this topic */
    CONFIGS_SOURCE_CLUSTER = 3, /* a default that was set at run time */
    CONFIGS_SOURCE_BROKER = 4,  /* by the settings of the broker */
    CONFIGS_SOURCE_DEFAULT = 5,
};

/* Read-only configs of Tidemark: the definition of a view, or "" if its source
 * is hidden; and the views of a topic, which only configs_ask_one() gets. */
#define CONFIGS_VIEW  STR_LIT("tidemark.view")
#define CONFIGS_VIEWS STR_LIT("tidemark.views")

/* Splits a --config KEY=VALUE and turns "7d" and "16MiB" into numbers. The
 * value may be in the arena. False: misuse, which was reported. */
MUST_USE bool configs_parse(const struct args *args, const char *text,
                            struct arena *arena, struct str *name,
                            struct str *value);

/* All configs of the topic, in the arena; an empty list where the broker does
 * not offer DescribeConfigs or refuses it. */
MUST_USE enum err configs_ask(struct client *client, struct str topic,
                              struct arena *arena,
                              struct describe_configs_response_result *out,
                              struct why *why);

/* All configs of the topic with their documentation, in the arena. A refusal
 * is in out->error_code. */
MUST_USE enum err configs_ask_documented(
    struct client *client, struct str topic, struct arena *arena,
    struct describe_configs_response_result *out, struct why *why);

/* One config of the topic, in the arena; null: the broker does not tell it. */
struct str configs_ask_one(struct client *client, struct str topic,
                           struct str name, struct arena *arena);

/* For each topic whether it is a view, in the arena. It needs only the right to
 * describe the topics. False also if the broker does not tell. */
const bool *configs_ask_views(struct client *client, const struct str *topics,
                              size_t count, struct arena *arena);

/* The broker's answer about several topics, in the arena. */
MUST_USE enum err configs_ask_all(struct client *client,
                                  const struct str *topics, size_t count,
                                  struct arena *arena,
                                  struct describe_configs_response *out,
                                  struct why *why);

/* The value of one of them; null: it is not there. */
struct str configs_value(const struct describe_configs_response_result *configs,
                         struct str name);
/* The same for another product's answer, in our terms. For Redpanda, -1 turns a
 * limit off. Kafka before 4.0 has one limit for timestamps in both directions,
 * which counts unless a newer one is set (KIP-937). */
struct str
configs_translate(const struct describe_configs_response_result *there,
                  struct str name);

#endif
