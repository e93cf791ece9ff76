/* throttle_config_core.c - see throttle_config_core.h. */
#include "wire/throttle_config_core.h"

static const char *const throttle_config_rate_names[THROTTLE_RATES] = {
    [THROTTLE_LEADER] = "leader.replication.throttled.rate",
    [THROTTLE_FOLLOWER] = "follower.replication.throttled.rate",
    [THROTTLE_LOG_DIRS] = "replica.alter.log.dirs.io.max.bytes.per.second",
};

const char *throttle_config_rate_name(enum throttle_rate rate)
{
    return throttle_config_rate_names[rate];
}

enum throttle_rate throttle_config_rate_find(struct str name)
{
    enum throttle_rate rate = 0;

    while (rate < THROTTLE_RATES &&
           !str_eq(name, str_of(throttle_config_rate_names[rate]))) {
        rate++;
    }
    return rate;
}

/* Cuts the leading c, if there is one, with the blanks around it. */
static bool throttle_take(struct str *text, char c)
{
    bool is_found = false;

    while (text->len > 0 &&
           (text->ptr[0] == ' ' || (text->ptr[0] == c && !is_found))) {
        is_found = is_found || text->ptr[0] == c;
        *text = str_sub(text->ptr + 1, text->len - 1);
    }
    return is_found;
}

static bool throttle_config_take_number(struct str *text, int32_t *out)
{
    int64_t number = 0;
    size_t digits = 0;

    while (digits < text->len && text->ptr[digits] >= '0' &&
           text->ptr[digits] <= '9' && number <= INT32_MAX) {
        number = number * 10 + (text->ptr[digits++] - '0');
    }
    if (digits == 0 || number > INT32_MAX) {
        return false;
    }
    *text = str_sub(text->ptr + digits, text->len - digits);
    *out = (int32_t)number;
    return true;
}

bool throttle_config_list_next(struct str *list, int32_t *partition,
                               int32_t *broker)
{
    struct str rest = *list;

    (void)throttle_take(&rest, ' ');
    if (!throttle_config_take_number(&rest, partition) ||
        !throttle_take(&rest, ':') ||
        !throttle_config_take_number(&rest, broker) ||
        (!throttle_take(&rest, ',') && rest.len > 0)) {
        return false;
    }
    *list = rest;
    return true;
}

bool throttle_config_list_is_all(struct str list)
{
    return throttle_take(&list, '*') && list.len == 0;
}

bool throttle_config_list_is_valid(struct str list)
{
    int32_t partition;
    int32_t broker;

    if (throttle_config_list_is_all(list)) {
        return true;
    }
    while (list.len > 0) {
        if (!throttle_config_list_next(&list, &partition, &broker)) {
            return false;
        }
    }
    return true;
}

bool throttle_config_list_has(struct str list, int32_t partition,
                              int32_t broker)
{
    int32_t listed_partition;
    int32_t listed_broker;

    if (throttle_config_list_is_all(list)) {
        return true;
    }
    while (
        throttle_config_list_next(&list, &listed_partition, &listed_broker)) {
        if (listed_partition == partition && listed_broker == broker) {
            return true;
        }
    }
    return false;
}
