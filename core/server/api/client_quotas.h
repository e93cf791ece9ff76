/* client_quotas.h - Kafka's words in the two requests about quotas. */
#ifndef API_CLIENT_QUOTAS_H
#define API_CLIENT_QUOTAS_H

#define QUOTA_TYPE_USER      "user"
#define QUOTA_TYPE_CLIENT_ID "client-id"
#define QUOTA_TYPE_IP        "ip"
#define QUOTA_KEY_PRODUCE    "producer_byte_rate"
#define QUOTA_KEY_CONSUME    "consumer_byte_rate"
#define QUOTA_KEY_PERCENTAGE "request_percentage"

#endif
