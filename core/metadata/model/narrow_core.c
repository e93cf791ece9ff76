/* narrow_core.c - which clients see fewer partitions, and where their records
 * go if the plugin does not place them. */
#include "metadata/model/narrow_core.h"

#include "base/checksum.h"
#include "base/jsonscan.h"
#include "base/murmur2.h"
#include "metadata/model/attachment_core.h"
#include "wire/own_clients.h"

int32_t narrow_listed(struct str narrow, const struct narrow_client *client)
{
    int64_t count = 1;

    if (str_is_null(narrow) ||
        str_eq(client->software, STR_LIT(OWN_CLIENT_CLI)) ||
        (!attachment_list_matches(narrow, STR_LIT("client_ids"), client->id) &&
         !attachment_list_matches(narrow, STR_LIT("principals"),
                                  client->principal))) {
        return 0;
    }
    if (!str_to_i64(jsonscan_get(narrow, STR_LIT("partitions")).text, &count)) {
        return 1;
    }
    return (int32_t)MIN(MAX(count, 1), INT32_MAX);
}

bool narrow_is_crc32(struct str narrow, bool is_librdkafka)
{
    struct str hash = jsonscan_get(narrow, STR_LIT("hash")).text;

    return str_is_null(hash) ? is_librdkafka : str_eq(hash, STR_LIT("crc32"));
}

/* librdkafka treats an empty key as none, and Java hashes it. */
int32_t narrow_choose(const struct narrow_choice *choice, struct str key)
{
    if (str_is_null(key) || (choice->is_crc32 && key.len == 0)) {
        return choice->unkeyed;
    }
    return choice->is_crc32
               ? (int32_t)(checksum_crc32(key) % (uint32_t)choice->partitions)
               : murmur2_partition(key, choice->partitions);
}
