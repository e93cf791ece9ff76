/* doctor.h - finds out why clients do not get through to a broker, or do not
 * get its records. Connects only to the servers that it is given, and to the
 * addresses that these tell their clients. */
#ifndef CLI_OPS_DOCTOR_H
#define CLI_OPS_DOCTOR_H

#include "base/jsontree.h"
#include "tools/cluster/doctor_reach.h"

enum doctor_status {
    DOCTOR_OK,
    DOCTOR_PROBLEM,
    DOCTOR_ADVICE,  /* a warning that does not change the exit code */
    DOCTOR_SKIPPED, /* it could not be checked; text says why */
};

struct doctor_finding {
    /* "server", "advertised", "cluster", "tls", "groups", "partitioners",
     * "keys", "fields" */
    const char *check;
    enum doctor_status status;
    struct str text;
    struct str remedy; /* null: there is nothing to do */
};

struct doctor {
    uint16_t checked_port;     /* doctor_check_listeners() skips it; 0: none */
    struct doctor_names names; /* how hosts become addresses */
    int answer_ms;             /* how long a server may be silent */
    const volatile bool *stop; /* borrowed; NULL: never stops */
    const struct credentials *credentials; /* borrowed; NULL: none */
    /* Gets each finding, valid until it returns. */
    void (*tell)(void *arg, const struct doctor_finding *finding);
    void *arg;
    struct arena arena; /* of the texts; the caller resets it */
};

/* Whether clients that are given this server get through to its brokers.
 * cluster: gets the id of its cluster, in the arena; null: unknown. */
void doctor_check_server(struct doctor *doctor, struct str host, uint16_t port,
                         struct str *cluster);

/* A listener with TLS or a login, of the broker on this machine. */
struct doctor_listener {
    struct str name;
    struct str host; /* as advertised */
    uint16_t port;
    const char *trusted; /* its CA or its own certificate; NULL: no TLS */
    bool needs_certificate;
};

/* Whether clients get as far as the login. */
void doctor_check_listener(struct doctor *doctor,
                           const struct doctor_listener *listener);
/* Checks each Kafka listener of the broker of that data folder. */
void doctor_check_listeners(struct doctor *doctor, const char *folder);
/* Whether groups have left records out because they began at the end. folder:
 * the data folder of a broker on this machine; it is asked only if it is of the
 * cluster. False: it could not be asked. */
bool doctor_check_groups(struct doctor *doctor, char *folder,
                         struct str cluster);
/* The same for the problems that `cluster status` reports. Says nothing about a
 * single broker. False: the broker runs, but has no controller. */
bool doctor_check_cluster(struct doctor *doctor, const char *folder,
                          struct str cluster);
/* If the broker of that data folder runs but does not answer in time, tells the
 * problems that `cluster status` reports, and returns true. */
bool doctor_check_stall(struct doctor *doctor, const char *folder);
/* Tells when the certificates of the broker's listeners expire. Those that are
 * due are problems of the cluster. */
void doctor_check_certificates(struct doctor *doctor, const char *folder);
/* Passes on the brokers' advice about partitioners that split batches badly. */
void doctor_check_partitioners(struct doctor *doctor, const char *folder);
/* Whether keys lie where Kafka Streams and the readers of tables look for them,
 * and plugins find their fields. Says nothing if they do. place: as for ask().
 */
void doctor_check_keys(struct doctor *doctor, const char *place);

/* HOST:PORT of the broker of that data folder, in the doctor's arena; null if
 * it does not run. */
struct str doctor_read_address(struct doctor *doctor, char *folder);
/* Reports that address. */
void doctor_find_server(struct doctor *doctor, char *folder);

/* For the verb `doctor`: prints the findings about the broker of that data
 * folder as `doctor --json` does. The request's member "listeners" selects the
 * checks that connect to its listeners, and "keys" the check that reads
 * records. Without them, all other checks run. Returns an exit code. */
int doctor_in_job(char *folder, const struct jsontree *request);

/* Tells a finding. Texts: in the arena, or constant. */
void doctor_tell(struct doctor *doctor, const char *check,
                 enum doctor_status status, struct str text, struct str remedy);

#endif
