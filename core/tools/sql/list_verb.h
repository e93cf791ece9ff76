/* list_verb.h - the commands that list a noun with one query. */
#ifndef SQL_LIST_VERB_H
#define SQL_LIST_VERB_H

#include "base/args.h"

int list_verb_brokers(const struct args *args);
int list_verb_mirrors(const struct args *args);
int list_verb_pipelines(const struct args *args);
int list_verb_queues(const struct args *args);
int list_verb_views(const struct args *args);

#endif
