/* cli_options.h - options that several tables of commands share. */
#ifndef CLI_CLI_OPTIONS_H
#define CLI_CLI_OPTIONS_H

#define OPTIONS(list) .options = (list), .option_count = ARRAY_COUNT(list)

#define CLI_PROFILE                                                            \
    {                                                                          \
        "profile", "PROFILE",                                                  \
            "a saved cluster and login (default: that of\nTIDEMARK_PROFILE "   \
            "or of `tidemark profile use`)"                                    \
    }

/* Of commands that use Kafka's protocol: see cli_open_client(). */
#define CLI_SERVER                                                             \
    {"server", "HOST:PORT",                                                    \
     "a broker, or several with commas\n(default: 127.0.0.1:9092)"},           \
        CLI_PROFILE,                                                           \
    {                                                                          \
        "data", "FOLDER",                                                      \
            "the data folder of a broker on this machine, which\nthen asks "   \
            "for no login"                                                     \
    }
#define CLI_JSON                                                               \
    {                                                                          \
        "json", NULL, "print JSON, one object per line"                        \
    }

/* Of commands that send admin verbs: folder_find() reads them. */
#define CLI_LOCAL                                                              \
    {"server", "HOST:PORT",                                                    \
     "a broker on this machine, or several with commas"},                      \
        CLI_PROFILE,                                                           \
    {                                                                          \
        "data", "FOLDER",                                                      \
            "the data folder of the broker (default: that of\nthe config)"     \
    }
#define CLI_DATA                                                               \
    CLI_LOCAL,                                                                 \
    {                                                                          \
        "config", "FILE",                                                      \
            "its config file; by default that of `tidemark serve`"             \
    }

/* Of commands that need a data folder: cli_refuses_profile() reads it. */
#define CLI_NO_PROFILE                                                         \
    {                                                                          \
        "profile", "PROFILE",                                                  \
            "refused: this command works only on local files"                  \
    }

/* Of commands that only check, print or write local files, so that a wrapper
 * can pass --profile to every command. */
#define CLI_IGNORED_PROFILE                                                    \
    {                                                                          \
        "profile", "PROFILE", "ignored: this command asks no broker"           \
    }

#define CLI_DRY_RUN                                                            \
    {                                                                          \
        "dry-run", NULL, "only show what would change"                         \
    }

/* Of commands that show what they would change, and ask. */
#define CLI_CHANGE                                                             \
    CLI_DRY_RUN,                                                               \
    {                                                                          \
        "yes", NULL, "do not ask; required where there is no terminal"         \
    }

#endif
