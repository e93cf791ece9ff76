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

static bool narrow_change_affects(const struct narrow_change *change,
                                  const struct narrow_client *client)
{
    int32_t listed = narrow_listed(change->before, client);

    return listed != narrow_listed(change->after, client) ||
           (listed > 0 &&
            !str_eq(jsonscan_get(change->before, STR_LIT("hash")).text,
                    jsonscan_get(change->after, STR_LIT("hash")).text));
}

void narrow_change_meet(struct narrow_change *change,
                        const struct narrow_client *client)
{
    enum { NAMES_MAX = 5, ID_BYTES_MAX = 64 };
    char name[ID_BYTES_MAX + 3] = "\"";
    size_t bytes = 1;

    if (change->has_more || !narrow_change_affects(change, client)) {
        return;
    }
    for (size_t i = 0; i < MIN(client->id.len, (size_t)ID_BYTES_MAX); i++) {
        char c = client->id.ptr[i];

        name[bytes++] = (char)(c >= ' ' && c <= '~' ? c : '?');
    }
    name[bytes] = '"';
    if (change->named_count > 0 && strstr(change->names.ptr, name) != NULL) {
        return;
    }
    change->has_more = change->named_count == NAMES_MAX;
    change->names = arena_printf(
        change->arena, "%.*s%s%s", STR_ARG(change->names),
        change->named_count == 0 ? "" : ", ", change->has_more ? "..." : name);
    change->named_count++;
}

struct str narrow_change_refusal(const struct narrow_change *change)
{
    if (change->named_count == 0) {
        return STR_NULL;
    }
    return arena_printf(
        change->arena,
        "narrow would change for the connected client%s %s, and a running "
        "producer could then fail or reorder records: stop %s first, or list "
        "a new client id in narrow and deploy %s with that",
        change->named_count == 1 ? "" : "s", change->names.ptr,
        change->named_count == 1 ? "it" : "them",
        change->named_count == 1 ? "it" : "them");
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
