/* mirror_core.c - see mirror_core.h. */
#include "metadata/model/mirror_core.h"

#include "base/jsontree.h"
#include "metadata/model/topic_core.h"

/* An adoption is stored as a stop with this reason. It is a part of the stored
 * format, so it must not be reworded. */
#define MIRROR_ADOPTION_MARK STR_LIT("the mirror is adopting the empty topic")

const char *mirror_state_name(enum mirror_state state)
{
    static const char *const names[] = {[MIRROR_NONE] = "",
                                        [MIRROR_COPYING] = "copying",
                                        [MIRROR_STOPPED] = "stopped",
                                        [MIRROR_PROMOTED] = "promoted",
                                        [MIRROR_ADOPTING] = "stopped"};

    return names[state];
}

static enum mirror_state mirror_state_of(struct str name)
{
    for (enum mirror_state i = MIRROR_COPYING; i <= MIRROR_PROMOTED; i++) {
        if (str_eq(name, str_of(mirror_state_name(i)))) {
            return i;
        }
    }
    return MIRROR_NONE;
}

/* Takes a word and the blank behind it from the text. */
static struct str mirror_take_word(struct str *text)
{
    const char *blank = memchr(text->ptr, ' ', text->len);
    struct str word = str_sub(
        text->ptr, blank == NULL ? text->len : (size_t)(blank - text->ptr));
    size_t taken = MIN(word.len + 1, text->len);

    *text = str_sub(text->ptr + taken, text->len - taken);
    return word;
}

struct str mirror_of_source(struct str source)
{
    if (!attachment_matches(STR_LIT(MIRROR_BY_WORKER "*"), source)) {
        return STR_NULL;
    }
    (void)mirror_take_word(&source);
    return source;
}

bool mirror_copies_config(struct str name)
{
    struct str patterns = STR_LIT(
        "min.cleanable.dirty.ratio segment.bytes segment.ms max.message.bytes "
        "message.timestamp.* compression.* " TOPIC_COMMITTED_ONLY);
    bool copies = topic_config_deletes_records(name);

    while (!copies && patterns.len > 0) {
        copies = attachment_matches(mirror_take_word(&patterns), name);
    }
    return copies && topic_config_find(name) != NULL;
}

struct mirror_config mirror_config_parse(struct str text)
{
    struct mirror_config config = {0};

    if (text.len == 0) {
        return config;
    }
    config.name = mirror_take_word(&text);
    if (!uuid_parse(mirror_take_word(&text), &config.source_id)) {
        return config;
    }
    config.state = mirror_state_of(mirror_take_word(&text));
    if (config.state == MIRROR_STOPPED && str_eq(text, MIRROR_ADOPTION_MARK)) {
        config.state = MIRROR_ADOPTING;
    } else {
        config.reason = text;
    }
    return config;
}

struct str mirror_config_text(const struct mirror_config *config,
                              struct arena *arena)
{
    struct str reason = config->state == MIRROR_ADOPTING ? MIRROR_ADOPTION_MARK
                                                         : config->reason;
    char id[UUID_TEXT_BYTES];

    uuid_text(config->source_id, id);
    return arena_printf(arena, "%.*s %s %s%s%.*s", STR_ARG(config->name), id,
                        mirror_state_name(config->state),
                        reason.len > 0 ? " " : "", STR_ARG(reason));
}

bool mirror_matches(const struct jsontree *patterns, struct str name)
{
    for (const struct jsontree *at = patterns->first; at != NULL;
         at = at->next) {
        if (attachment_matches(at->text, name)) {
            return true;
        }
    }
    return false;
}

bool mirror_chooses(const struct jsontree *setting, struct str topic)
{
    return mirror_matches(jsontree_member(setting, "topics"), topic) &&
           !mirror_matches(jsontree_member(setting, "except"), topic);
}
