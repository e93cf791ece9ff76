/* schema_commands.c - the table of `tidemark schema`. */
#include "tools/schema/schema_commands.h"

#include "tools/cli/cli_options.h"

static const struct args_option schema_options[] = {CLI_JSON, CLI_DATA};

static const struct args_option schema_file_options[] = {
    {"type", "TYPE", "avro, protobuf or json (default: see above)"},
    {"reference", "NAME=SUBJECT",
     "the import NAME is this subject's latest\nversion; NAME= drops it; may "
     "be repeated"},
    CLI_JSON,
    CLI_DATA,
};

static const struct args_option schema_rollback_options[] = {
    CLI_CHANGE, CLI_JSON, CLI_DATA};

static const struct args_option schema_import_options[] = {
    {"user", "NAME", "log in at the source as this user or API key"},
    {"password-file", "FILE", "a file with its password; - is standard input"},
    {"ca", "FILE", "the source's CA (default: the CAs of the system)"},
    {"timeout", "DURATION",
     "for each answer of the source, and again for\nits retries (default: "
     "30s)"},
    CLI_JSON,
    CLI_DATA,
};

static const struct args_command schema_table[] = {
    {.name = "schema list",
     .operands = "[PREFIX]",
     .operands_max = 1,
     .about = "Lists the subjects of the schema registry. Each row shows the "
              "latest version.",
     .example = "tidemark schema list orders",
     OPTIONS(schema_options),
     .run = schema_verb_list},
    {.name = "schema show",
     .operands = "SUBJECT [VERSION]",
     .operands_min = 1,
     .operands_max = 2,
     .about = "Prints a schema of a subject. The default is its latest "
              "version. The values of\n"
              "the topic orders usually have the subject orders-value.",
     .example = "tidemark schema show orders-value 2",
     OPTIONS(schema_options),
     .run = schema_verb_show},
    {.name = "schema check",
     .operands = "SUBJECT FILE",
     .operands_min = 2,
     .operands_max = 2,
     .about = "Tests whether a schema is compatible with a subject. It "
              "registers nothing.\n\n"
              "A file named *.avsc is Avro, and *.proto is Protobuf. Any other "
              "file has the\n"
              "type of the subject's latest version. The file gets the "
              "references of that\n"
              "version too; --reference changes them.\n\n"
              "Exits with 1 if the schema is invalid or incompatible, or if "
              "the subject does\nnot exist.",
     .example = "tidemark schema check orders-value order.avsc",
     OPTIONS(schema_file_options),
     .run = schema_verb_check},
    {.name = "schema register",
     .operands = "SUBJECT FILE",
     .operands_min = 2,
     .operands_max = 2,
     .about = "Adds a schema to a subject. It prints the version and the id, "
              "also if the\n"
              "subject has this schema already. The values of the topic orders "
              "have the\n"
              "subject orders-value, and its keys orders-key.\n\n"
              "A file named *.avsc is Avro, and *.proto is Protobuf. Any other "
              "file has the\n"
              "type of the subject, or else of its content. Register an "
              "imported file first,\n"
              "and name its subject with --reference. Later versions keep the "
              "references.\n\n"
              "Exits with 1 if the schema is invalid or incompatible.",
     .example = "tidemark schema register orders-value order.avsc",
     OPTIONS(schema_file_options),
     .run = schema_verb_register},
    {.name = "schema rollback",
     .operands = "SUBJECT VERSION",
     .operands_min = 2,
     .operands_max = 2,
     .about = "Makes an earlier version of a subject the latest again. It "
              "deletes all later\n"
              "versions softly, also in a READONLY subject. Their records stay "
              "readable, but\n"
              "producers no longer find these versions.",
     .example = "tidemark schema rollback orders-value 1",
     OPTIONS(schema_rollback_options),
     .run = schema_verb_rollback},
    {.name = "schema import",
     .operands = "URL",
     .operands_min = 1,
     .operands_max = 1,
     .about = "Copies another schema registry with its ids. It keeps version "
              "numbers,\n"
              "references, softly deleted versions, compatibility levels and "
              "READONLY modes.\n"
              "It only reads the source. Run it again to resume, or to copy "
              "newer versions.\n\n"
              "Import before producers register schemas here. If an id or a "
              "version already\n"
              "means another schema, a first import copies nothing.\n\n"
              "Exits with 1 unless everything was copied. Ids that it cannot "
              "copy are reserved.",
     .example = "tidemark schema import http://registry.example:8081",
     OPTIONS(schema_import_options),
     .run = schema_verb_import},
};

const struct args_group schema_commands = {schema_table,
                                           ARRAY_COUNT(schema_table)};
