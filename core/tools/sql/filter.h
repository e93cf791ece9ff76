/* filter.h - gives a query only the rows that its viewer may see.
 *
 * The query does not run on meta.db. It runs on a database in memory with the
 * same tables and views, all empty. Before each query, the tables that it opens
 * get the permitted rows from meta.db, through a second connection that no
 * query can reach. So no name, view or pragma leads to another row. The rows of
 * the broker are filtered as they arrive. */
#ifndef SQL_FILTER_H
#define SQL_FILTER_H

#include "tools/sql/source.h"
#include "tools/sql/viewer.h"

struct filter;
struct sqlite3;

/* Creates the tables of `stored` in `copy`. It takes over `stored`, also after
 * an error; the rest is borrowed. Ends with filter_close(). Errors: ERR_DISK.
 */
MUST_USE enum err filter_open(struct sqlite3 *stored, struct sqlite3 *copy,
                              const struct sql_source *source,
                              const struct sql_viewer *viewer,
                              struct filter **out, struct why *why);
/* filter: NULL is accepted. */
void filter_close(struct filter *filter);

/* The source without the rows that the viewer may not see. */
const struct sql_source *filter_source(const struct filter *filter);
/* Checks the right on a table that a query opens, and fills it if it is stored.
 * Errors: ERR_DENIED (it has no rule), ERR_TOO_LARGE, ERR_DISK, and those of
 *         the viewer. */
MUST_USE enum err filter_admit(struct filter *filter, const char *table,
                               bool is_stored, struct why *why);
/* Whether the viewer may see a config of a topic or group that it may describe.
 * viewer: NULL sees all. */
bool filter_shows_config(const struct sql_viewer *viewer,
                         enum acl_resource resource, struct str name,
                         bool is_label);
/* Whether the query has opened a table of topics or groups, and the viewer may
 * describe none. If so, note says it. */
bool filter_hides_all(const struct filter *filter, struct why *note);
/* Forgets the tables of a query that has ended. */
void filter_forget(struct filter *filter);

#endif
