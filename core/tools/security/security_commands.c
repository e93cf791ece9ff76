/* security_commands.c - the table of `tidemark user`, `acl`, `quota` and
 * `profile`. */
#include "tools/security/security_commands.h"

#include "tools/cli/cli_options.h"

#define USER_PASSWORD                                                          \
    {                                                                          \
        "password-file", "FILE",                                               \
            "a file with the password; - is standard input\n(default: a "      \
            "random password, printed once)"                                   \
    }
#define USER_ROLE                                                              \
    {                                                                          \
        "role", "ROLE", "gives it the ACLs of Role:ROLE; may be repeated"      \
    }
#define USER_SUPERUSER                                                         \
    {                                                                          \
        "superuser", NULL, "allows it everything"                              \
    }
#define SECURITY_YES                                                           \
    {                                                                          \
        "yes", NULL, "do not ask on a terminal"                                \
    }

#define ACL_RESOURCES                                                          \
    {"topic", "TOPIC", "a topic"}, {"group", "GROUP", "a consumer group"},     \
        {"transactional-id", "ID", "a transactional id"},                      \
    {                                                                          \
        "cluster", NULL, "the cluster"                                         \
    }

#define ACL_ABOUT                                                              \
    "\n\nPRINCIPAL is User:NAME, Role:NAME or User:* (everybody).\n"           \
    "OPERATION is read, write, create, delete, alter, describe,\n"             \
    "describe_configs, alter_configs or all.\n"                                \
    "A name that ends with * is a prefix. Resources may be repeated."

#define QUOTA_ENTITY                                                           \
    {"user", "NAME", "this user; '*': each without a quota of its own"},       \
    {                                                                          \
        "client-id", "ID",                                                     \
            "this client id; '*': each without a quota of its own"             \
    }

#define SECURITY_ALLOW_REVEAL                                                  \
    {                                                                          \
        "allow-reveal", NULL, "also if masked data gets a new reader"          \
    }

static const struct args_option user_add_options[] = {
    {"write", "TOPIC",
     "allows it to write this topic; 'orders*' is a\nprefix; may be repeated"},
    {"read", "TOPIC", "allows it to read this topic, in the same way"},
    {"group", "GROUP", "allows it to consume in this group, in the same way"},
    USER_ROLE,
    USER_SUPERUSER,
    USER_PASSWORD,
    {"no-password", NULL, "for a user with a client certificate or a token"},
    SECURITY_ALLOW_REVEAL,
    CLI_DRY_RUN,
    CLI_JSON,
    CLI_DATA,
};

static const struct args_option user_passwd_options[] = {
    USER_PASSWORD,
    {"keep-old", "DURATION",
     "the old password stays valid for so long, e.g. 1d"},
    CLI_JSON,
    CLI_DATA,
};

static const struct args_option user_alter_options[] = {
    USER_ROLE,
    {"remove-role", "ROLE", "takes this role away; may be repeated"},
    USER_SUPERUSER,
    {"no-superuser", NULL, "leaves it only the rights of its ACLs"},
    SECURITY_ALLOW_REVEAL,
    CLI_DRY_RUN,
    CLI_JSON,
    CLI_DATA,
};

static const struct args_option user_delete_options[] = {
    SECURITY_YES, SECURITY_ALLOW_REVEAL, CLI_DRY_RUN, CLI_JSON, CLI_DATA,
};

static const struct args_option user_forget_options[] = {
    {"force", NULL, "go on although a broker does not answer"},
    SECURITY_YES,
    CLI_JSON,
    CLI_DATA,
};

static const struct args_option security_list_options[] = {
    CLI_JSON,
    CLI_DATA,
};

static const struct args_option acl_add_options[] = {
    ACL_RESOURCES,
    {"host", "ADDRESS",
     "only for clients from this address or network,\ne.g. 10.0.0.0/8"},
    SECURITY_ALLOW_REVEAL,
    CLI_DRY_RUN,
    CLI_JSON,
    CLI_DATA,
};

static const struct args_option acl_remove_options[] = {
    ACL_RESOURCES,
    {"host", "ADDRESS", "only ACLs with this host"},
    {"deny", NULL,
     "remove denials instead; not needed if operation\nand resource match only "
     "denials"},
    SECURITY_YES,
    SECURITY_ALLOW_REVEAL,
    CLI_DRY_RUN,
    CLI_JSON,
    CLI_DATA,
};

static const struct args_option acl_list_options[] = {
    ACL_RESOURCES,
    CLI_JSON,
    CLI_DATA,
};

static const struct args_option acl_check_options[] = {
    ACL_RESOURCES,
    {"host", "ADDRESS",
     "the client's IP address (default: ACLs for certain\nhosts do not count)"},
    {"role", "ROLE", "a role that its token gives; may be repeated"},
    CLI_JSON,
    CLI_DATA,
};

static const struct args_option acl_why_options[] = {
    {"since", "DURATION", "how far to look back (default: 1d)"},
    {"last", "N", "only the latest N entries (default: 50; with --json all)"},
    CLI_JSON,
    CLI_DATA,
};

static const struct args_option acl_suggest_options[] = {
    {"since", "DURATION",
     "only the traffic of this time, e.g. 2h (default: all)"},
    CLI_JSON,
    CLI_DATA,
};

static const struct args_option quota_set_options[] = {
    QUOTA_ENTITY,
    {"produce", "SIZE", "bytes a second that it may write, e.g. 10MiB"},
    {"consume", "SIZE", "bytes a second that it may read"},
    CLI_JSON,
    CLI_DATA,
};

static const struct args_option quota_remove_options[] = {
    QUOTA_ENTITY,
    {"produce", NULL, "only the limit for writing"},
    {"consume", NULL, "only the limit for reading"},
    CLI_JSON,
    CLI_DATA,
};

static const struct args_option profile_add_options[] = {
    {"server", "HOST:PORT", "a broker, or several with commas; required"},
    {"command-config", "FILE",
     "takes the server, the login and the CA from the\nproperties of a Java or "
     "librdkafka client"},
    {"ca", "FILE",
     "the CA of the brokers, e.g. a copy of data/ca.crt\n(default: the CAs of "
     "the system)"},
    {"user", "NAME", "log in as this user"},
    {"password-file", "FILE",
     "a file with its password; - is standard input\n(default: ask on the "
     "terminal)"},
    {"mechanism", "NAME",
     "SCRAM-SHA-512, SCRAM-SHA-256 or PLAIN (default: the\nfirst of these that "
     "the broker offers)"},
    {"token-file", "FILE",
     "log in with the OAuth token in this file, which is\nread again for each "
     "login"},
    {"cert", "FILE", "a client certificate, in PEM"},
    {"key", "FILE", "its private key (default: in the same file)"},
    {"tls", NULL,
     "use TLS; --ca, --cert, --token-file and a --user on\nanother machine "
     "imply it"},
    {"no-tls", NULL, "do not use TLS, not even for a login"},
    {"allow-insecure", NULL,
     "allow PLAIN and a token without TLS, where others\ncan read them; a "
     "login then does not imply TLS"},
    CLI_JSON,
    CLI_IGNORED_PROFILE,
};

static const struct args_option profile_use_options[] = {
    {"none", NULL, "use no profile by default"},
    CLI_JSON,
    CLI_IGNORED_PROFILE,
};

static const struct args_option profile_list_options[] = {
    CLI_JSON,
    CLI_IGNORED_PROFILE,
};

static const struct args_command security_table[] = {
    {.name = "user add",
     .operands = "NAME",
     .operands_min = 1,
     .operands_max = 1,
     .about = "Adds a user with a password and rights. Prints the settings "
              "that its clients\nneed. A consumer needs --read and --group.",
     .example = "tidemark user add shop --write 'orders*' --read prices "
                "--group 'shop*'",
     OPTIONS(user_add_options),
     .run = user_verb_add},
    {.name = "user passwd",
     .operands = "NAME",
     .operands_min = 1,
     .operands_max = 1,
     .about = "Gives a user a new password. Connections that logged in with "
              "the old one are\nclosed: at once, or when --keep-old is over.",
     .example = "tidemark user passwd shop --keep-old 1d",
     OPTIONS(user_passwd_options),
     .run = user_verb_passwd},
    {.name = "user alter",
     .operands = "NAME",
     .operands_min = 1,
     .operands_max = 1,
     .about = "Changes the roles of a user, or whether it is a superuser.",
     .example = "tidemark user alter shop --role eu",
     OPTIONS(user_alter_options),
     .run = user_verb_alter},
    {.name = "user delete",
     .operands = "NAME...",
     .operands_min = 1,
     .operands_max = ARGS_ANY,
     .about = "Deletes users and closes their connections. Also removes the "
              "ACLs that allow\nthem something, so that a later user of the "
              "same name does not inherit rights.\nDenials stay.",
     .example = "tidemark user delete shop",
     OPTIONS(user_delete_options),
     .run = user_verb_delete},
    {.name = "user list",
     .about = "Lists the users with their roles, and the superusers.",
     .example = "tidemark user list",
     OPTIONS(security_list_options),
     .run = user_verb_list},
    {.name = "user forget-passwords",
     .about =
         "Starts over after seal.key was lost on all brokers and in all "
         "backups. Drops\nall passwords and the CA of tls = \"auto\". Users, "
         "roles and ACLs stay. It is\nrefused while a broker has the key, or "
         "does not answer.",
     .example = "tidemark user forget-passwords --yes",
     OPTIONS(user_forget_options),
     .run = user_verb_forget_passwords},
    {.name = "acl allow",
     .operands = "PRINCIPAL OPERATION...",
     .operands_min = 2,
     .operands_max = ARGS_ANY,
     .about = "Allows operations on topics, groups or the cluster." ACL_ABOUT,
     .example = "tidemark acl allow User:shop write --topic 'orders*'",
     OPTIONS(acl_add_options),
     .run = acl_verb_allow},
    {.name = "acl deny",
     .operands = "PRINCIPAL OPERATION...",
     .operands_min = 2,
     .operands_max = ARGS_ANY,
     .about = "Denies operations, even if another ACL allows them. It does not "
              "apply to\nsuperusers." ACL_ABOUT,
     .example = "tidemark acl deny Role:eu all --topic orders.us",
     OPTIONS(acl_add_options),
     .run = acl_verb_deny},
    {.name = "acl remove",
     .operands = "PRINCIPAL [OPERATION...]",
     .operands_min = 1,
     .operands_max = ARGS_ANY,
     .about =
         "Removes ACLs of a principal. Write operations and resources as "
         "`tidemark acl\nlist` shows them; without any, all of them match.",
     .example = "tidemark acl remove User:shop write --topic 'orders*'",
     OPTIONS(acl_remove_options),
     .run = acl_verb_remove},
    {.name = "acl list",
     .operands = "[PRINCIPAL]",
     .operands_max = 1,
     .about = "Lists the ACLs and where each came from. With a resource, it "
              "lists those that\napply to it.",
     .example = "tidemark acl list --topic orders",
     OPTIONS(acl_list_options),
     .run = acl_verb_list},
    {.name = "acl check",
     .operands = "PRINCIPAL OPERATION",
     .operands_min = 2,
     .operands_max = 2,
     .about = "Tells whether an operation is allowed, and which ACL decides "
              "it.\n\nExits with 0 if it is allowed, 1 if it is denied.",
     .example = "tidemark acl check User:shop write --topic orders",
     OPTIONS(acl_check_options),
     .run = acl_verb_check},
    {.name = "acl why",
     .operands = "[PRINCIPAL]",
     .operands_max = 1,
     .about = "Lists recent denials and failed logins of all brokers, with the "
              "command that\nwould allow each request.",
     .example = "tidemark acl why User:shop",
     OPTIONS(acl_why_options),
     .run = acl_verb_why},
    {.name = "acl suggest",
     .operands = "[PRINCIPAL]",
     .operands_max = 1,
     .about = "Prints the ACLs that the recorded traffic still needs, for "
              "config.lua. Brokers\nrecord it with security.mode = \"audit\".",
     .example = "tidemark acl suggest --since 7d",
     OPTIONS(acl_suggest_options),
     .run = acl_verb_suggest},
    {.name = "quota set",
     .about =
         "Limits the bytes a second of a user or a client id. Each broker "
         "counts on its\nown, and slows down a client that is over its limit.",
     .example = "tidemark quota set --user shop --produce 10MiB",
     OPTIONS(quota_set_options),
     .run = quota_verb_set},
    {.name = "quota remove",
     .about = "Removes a quota.",
     .example = "tidemark quota remove --user shop",
     OPTIONS(quota_remove_options),
     .run = quota_verb_remove},
    {.name = "quota list",
     .about = "Lists the quotas.",
     .example = "tidemark quota list",
     OPTIONS(security_list_options),
     .run = quota_verb_list},
    {.name = "profile add",
     .operands = "NAME",
     .operands_min = 1,
     .operands_max = 1,
     .about =
         "Saves a cluster and a login under a name. Commands use it with "
         "--profile NAME.\nIt replaces a profile of the same name, and warns "
         "if the login fails.\n\nProfiles "
         "are in ~/.config/tidemark/profiles.json, which only you can read. "
         "It\ncontains the password, and the paths of all other files.",
     .example = "tidemark profile add prod --server broker1:9092 --ca ca.crt "
                "--user shop",
     OPTIONS(profile_add_options),
     .run = profile_verb_add},
    {.name = "profile use",
     .operands = "[PROFILE]",
     .operands_max = 1,
     .about = "Makes a profile the default. TIDEMARK_PROFILE, --profile and "
              "--data come\nbefore it. Its login is not sent to a --server "
              "that it does not list.\n\nWhile the broker of ./config.lua "
              "runs, a command with --yes refuses this\ndefault, because it "
              "could mean either cluster.",
     .example = "tidemark profile use prod",
     OPTIONS(profile_use_options),
     .run = profile_verb_use},
    {.name = "profile list",
     .about = "Lists the profiles, without passwords.",
     .example = "tidemark profile list",
     OPTIONS(profile_list_options),
     .run = profile_verb_list},
    {.name = "profile remove",
     .operands = "PROFILE",
     .operands_min = 1,
     .operands_max = 1,
     .about =
         "Removes a profile from this machine. Its user stays in the cluster.",
     .example = "tidemark profile remove prod",
     OPTIONS(profile_list_options),
     .run = profile_verb_remove},
};

const struct args_group security_commands = {security_table,
                                             ARRAY_COUNT(security_table)};
