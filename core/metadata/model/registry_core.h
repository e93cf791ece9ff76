/* registry_core.h - the schemas, versions and subjects of the schema registry,
 * at one moment.
 *
 * A struct registry never changes and is counted atomically. A change makes
 * another one, which shares all untouched items. NULL is the empty registry.
 * Items are borrowed as long as their registry. Pure; any thread. */
#ifndef METADATA_REGISTRY_CORE_H
#define METADATA_REGISTRY_CORE_H

#include "base/err.h"
#include "base/str.h"
#include "metadata/model/sorted_list_core.h"

struct command_change_registry;
struct jsontree;

enum {
    REGISTRY_LEVEL = 9,                  /* the feature level that it needs */
    REGISTRY_SCHEMA_BYTES_MAX = 1 << 20, /* a text with its references */
    REGISTRY_VERSIONS_MAX = 20000,       /* also of subjects */
    REGISTRY_BYTES_MAX = 64 << 20,
    REGISTRY_GUID_BYTES = 16,
};

/* The subject whose level and mode are the defaults. It has no versions. */
#define REGISTRY_DEFAULTS "*"

/* These numbers are stored. */
enum registry_type { REGISTRY_AVRO, REGISTRY_PROTOBUF, REGISTRY_JSON };
enum { REGISTRY_TYPES = 3 };

/* A permanently deleted schema keeps its id, type and fingerprint, so that no
 * other schema ever gets the id. Its other texts are null. */
struct registry_schema {
    int32_t id;
    enum registry_type type;
    struct str fingerprint; /* in hexadecimal; the same for equal schemas */
    struct str text;        /* the first spelling */
    struct str references;  /* the JSON array of the REST API; null: none */
    /* The schema with all its references: the JSON of one Avro schema, a
     * FileDescriptorSet that ends with this file, or one JSON Schema. */
    struct str form;
    uint8_t hash[REGISTRY_GUID_BYTES]; /* registry_put_schema() sets it */
};

struct registry_version {
    struct str subject;
    int32_t version;
    int32_t schema_id;
    bool is_deleted; /* softly */
};

/* A subject exists while it has a version or a setting. */
struct registry_subject {
    struct str name;
    struct str compatibility; /* "BACKWARD"; null: the default applies */
    struct str mode;          /* "READONLY"; null: the default applies */
    struct str normalize;     /* "true", "false"; null: the default applies */
};

/* The id means another schema at the mirror's source, so in its copies. */
struct registry_conflict {
    struct str mirror;
    int32_t id;
    uint64_t mirror_key; /* registry_put_conflict() sets it */
};

/* The sorted lists of a registry, with their order. */
enum registry_list {
    REGISTRY_SCHEMAS,      /* schemas: id */
    REGISTRY_FINGERPRINTS, /* the same schemas: fingerprint, id */
    REGISTRY_HASHES,       /* the same schemas: hash, id */
    REGISTRY_VERSIONS,     /* versions: subject, version */
    REGISTRY_USES,         /* the same versions: schema_id, subject, version */
    REGISTRY_SUBJECTS,     /* subjects: name */
    REGISTRY_CONFLICTS,    /* conflicts: mirror_key, id */
    REGISTRY_LISTS,
};

struct registry {
    int64_t revision; /* counts the changes */
    int32_t last_id;  /* new schemas get higher ids */
    int64_t bytes;    /* of all schemas */

    struct sorted_list lists[REGISTRY_LISTS]; /* private from here on */
    _Atomic uint32_t refs;
};

const struct registry *registry_ref(const struct registry *registry);
void registry_unref(const struct registry *registry);
int64_t registry_revision(const struct registry *registry);
int32_t registry_last_id(const struct registry *registry);
/* The share of the state's digest; 0 for NULL. */
uint64_t registry_digest(const struct registry *registry);

/* Makes the registry after a change, and gives a reference.
 * Errors: ERR_BUSY (the change was made for another revision), ERR_TOO_LARGE,
 *         ERR_INVALID (an id would change its meaning, or is unknown). */
MUST_USE enum err registry_change(const struct registry *before,
                                  const struct command_change_registry *change,
                                  const struct registry **after,
                                  struct why *why);

/* A writable copy, with one reference. It must not change once another thread
 * can see it. */
struct registry *registry_draft(const struct registry *from);
/* Each stores a deep copy in place of the item with the same key. */
void registry_put_schema(struct registry *draft,
                         const struct registry_schema *schema);
void registry_put_version(struct registry *draft,
                          const struct registry_version *version);
void registry_put_subject(struct registry *draft,
                          const struct registry_subject *subject);
void registry_put_conflict(struct registry *draft,
                           const struct registry_conflict *conflict);

int32_t registry_count(const struct registry *registry,
                       enum registry_list list);
/* The item at a place, from 0; NULL outside of the list. */
const void *registry_at(const struct registry *registry,
                        enum registry_list list, int32_t place);
/* The place of the first item that is not below `key`, which is an item. */
int32_t registry_seek(const struct registry *registry, enum registry_list list,
                      const void *key);
/* The item with the key of `key`; NULL: there is none. */
const void *registry_find(const struct registry *registry,
                          enum registry_list list, const void *key);
/* NULL: the id is unknown, or its schema was deleted permanently. */
const struct registry_schema *
registry_find_schema(const struct registry *registry, int32_t id);

/* A record's header names a schema by one of two guids. The registry's answers
 * give the first 12 bytes of its fingerprint and then its id, because neither
 * ever changes. A client that gets no guid computes registry_hash().
 * NULL: as for registry_find_schema(). Of equal hashes, the lowest id wins. */
const struct registry_schema *
registry_find_guid(const struct registry *registry, struct str guid);
/* The guid of Confluent's registry and Java client: the MD5 of the text, and of
 * the name, subject and version of each item of the array `references`. */
void registry_hash(struct str text, const struct jsontree *references,
                   uint8_t out[REGISTRY_GUID_BYTES]);

/* Stands for a mirror's name where a text would need an owner. Never 0. */
uint64_t registry_mirror_key(struct str mirror);
enum { REGISTRY_ANY_MIRROR = 2 }; /* a key that no name has */
/* mirror_key: 0 has no conflict. */
bool registry_has_conflict(const struct registry *registry, uint64_t mirror_key,
                           int32_t id);
#define REGISTRY_CONFLICT_REMEDY                                               \
    "register a changed version of the schema, which gets a new id"

/* "AVRO", "PROTOBUF" or "JSON". */
const char *registry_type_name(enum registry_type type);
/* False: no type has this name. */
MUST_USE bool registry_type_of(struct str name, enum registry_type *out);

#endif
