/* csv_field.h - finds the field of a schema that a column of CSV fills. */
#ifndef TOPIC_CSV_FIELD_H
#define TOPIC_CSV_FIELD_H

#include "plugin/format/schema_cache.h"

enum csv_type {
    CSV_UNTYPED, /* no schema says what it is */
    CSV_TEXT,
    CSV_NUMBER,
    CSV_BOOL,
    CSV_NESTED, /* a record, a list or a map */
};

/* Zero: there is no schema. A field borrows from its loaded schema. */
struct csv_field {
    struct str name; /* as the schema spells it; null: it has no such field */
    enum csv_type type;
    bool is_binary; /* of Avro or Protobuf, whose encoder converts text */
    /* Of a number of Avro that may be written as a date or time; or NULL. */
    const struct logical_type *time;
    bool is_wrapped;     /* a cell may also have its Protobuf message as JSON */
    bool takes_fraction; /* of a number */
    bool is_closed;      /* it may refuse a member that it does not name */
    bool is_nullable;
    bool is_optional; /* of a JSON Schema that does not require it */
    const struct avro_type *avro; /* private from here on */
    const struct protobuf_type *protobuf;
    const struct jsontree *json;
    const struct jsontree *definitions;
};

/* Each returns the field that stands for a whole key or value. */
struct csv_field csv_field_of_avro(const struct avro_type *type);
struct csv_field csv_field_of_protobuf(const struct protobuf_type *message);
/* form: as in struct registry_schema. */
struct csv_field csv_field_of_json(const struct jsontree *form);

/* The field with this name in a record. If there is none, "Order ID" also finds
 * order_id and orderId. */
struct csv_field csv_field_find(const struct csv_field *record,
                                struct str name);

#endif
