/* replay_core.h - decides whether `dlq replay` gets a masked dead letter as it
 * is stored. The broker adds its verdict to the letter as notes, so the command
 * needs only Fetch. Pure; any thread. */
#ifndef RENDER_REPLAY_CORE_H
#define RENDER_REPLAY_CORE_H

#include "metadata/model/lineup_core.h"
#include "wire/own_clients.h"

struct plugin_sources;

/* Client ids that begin with this ask for verdicts. That gives no right. */
#define REPLAY_CLIENT OWN_CLIENT_REPLAY "stored-"

/* The notes, which follow "tidemark.dlq." in the name of a header. */
#define REPLAY_NOTE_PLUGIN  "mask.plugin"
#define REPLAY_NOTE_VERDICT "mask.verdict"
/* With REPLAY_STORED: the masked value. Absent if that is null, or if the mask
 * changes other headers than the reason. */
#define REPLAY_NOTE_VALUE "mask.value"
/* Present if the letter has no masked form for the caller: no mask changes it,
 * or with REPLAY_STORED no mask can read it. */
#define REPLAY_NOTE_EXEMPT "mask.exempt"
/* Present if the topic may mask the masked form again, as a hash does. */
#define REPLAY_NOTE_HASHES "mask.hashes"

enum replay_verdict {
    REPLAY_PLAIN,   /* no mask changes the letter; it gets no notes */
    REPLAY_STORED,  /* the caller gets it unmasked */
    REPLAY_DENIED,  /* masked: the caller may not read it as stored */
    REPLAY_EXPOSED, /* as the caller reads it: the topic lacks the mask */
    REPLAY_VERDICTS,
};

extern const char *const replay_verdict_names[REPLAY_VERDICTS];

struct replay_facts {
    bool may_read_stored; /* the caller has alter on the cluster, as for SQL */
    bool is_covered;      /* replay_covers() each mask of TOPIC.dlq itself */
    bool is_masked_for_caller;
    bool is_masked_for_others; /* for a reader that no mask exempts */
};

enum replay_verdict replay_decide(struct replay_facts facts);

/* Whether a topic's serializers hide all fields that a mask of its dead letters
 * hides. Their `except` does not matter: those readers already get these fields
 * in all other records. serializers, sources: may be NULL. */
bool replay_covers(const struct lineup *serializers,
                   const struct attachment *mask,
                   const struct plugin_sources *sources);

/* A value with and without its hidden fields. */
struct replay_pair {
    struct str stored;
    struct str masked;
};

/* Whether a fix keeps hidden data in the hidden fields: its two outputs differ
 * only in JSON fields in which its two inputs differ. */
bool replay_fix_is_confined(struct replay_pair input,
                            struct replay_pair output);

#endif
